// Makes the key store and the trust store of a client from its TLS options. Any value may be a
// private key, so an error shows only what is clearly a path.

import { Buffer } from "node:buffer";
import { existsSync } from "node:fs";
import { Fault } from "../../base/errors.ts";
import { checkSecret, DATA, type Kind, TEXT } from "../../client/arguments.ts";
import type { CredentialOptions, StoreFile } from "../tls/credentials.ts";
import { type StoreType, typeBySuffix } from "../../server/tls/stores.ts";
import type { ClientTls, Source } from "./client_tls.ts";
import { warnIgnored, warnOfUnknown } from "./ignored_options.ts";

const NAMES: readonly (keyof ClientTls)[] = [
  "ca",
  "cert",
  "key",
  "passphrase",
  "trustStore",
  "trustStorePassword",
  "trustStoreType",
  "keyStore",
  "keyStorePassword",
  "keyStoreType",
  "checksHost",
];

const SOURCE: Kind = ["a path, PEM text or a Buffer", (value) => value !== null && DATA[1](value)];
const PEM_START = "-----BEGIN ";
/** What the body of a key looks like. The shortest keys have 64 characters. */
const LIKE_A_KEY = /\n|-----|[A-Za-z0-9+/=]{60}/;

const isGiven = <T>(value: T): value is NonNullable<T> => value !== undefined && value !== null;

/** Throws a TypeError, or Fault "CONFIG". */
export function storesOf(tls: ClientTls): Pick<CredentialOptions, "trustStore" | "keyStore"> {
  const trustStore = trustStoreOf(tls);
  warnOfUnknown("tls.", tls, NAMES);
  return { trustStore, keyStore: keyStoreOf(tls) };
}

function trustStoreOf(
  { ca, trustStore, trustStorePassword, trustStoreType }: ClientTls,
): StoreFile {
  if (isGiven(trustStore)) {
    if (isGiven(ca)) warnIgnored("tls.ca", "tls.trustStore is given too");
    return storeOf("trustStore", trustStore, trustStorePassword, trustStoreType);
  }
  if (!isGiven(ca)) throw new TypeError("connect: tls must be an object with ca or trustStore");
  return {
    path: "tls.ca",
    type: "PEM",
    password: "",
    passwordPath: null,
    parts: partsOf("ca", ca),
  };
}

function keyStoreOf(tls: ClientTls): StoreFile | null {
  const { cert, key, keyStore } = tls;
  const password = tls.keyStorePassword ?? tls.passphrase;
  if (isGiven(keyStore)) {
    if (isGiven(cert)) warnIgnored("tls.cert", "tls.keyStore is given too");
    if (isGiven(key)) warnIgnored("tls.key", "tls.keyStore is given too");
    return storeOf("keyStore", keyStore, password, tls.keyStoreType);
  }
  if (!isGiven(cert) || !isGiven(key)) {
    if (isGiven(cert)) warnIgnored("tls.cert", "it needs tls.key");
    if (isGiven(key)) warnIgnored("tls.key", "it needs tls.cert");
    return null;
  }
  const keys = partsOf("key", key);
  if (keys.length > 1) warnIgnored("tls.key[1]", "a client has only one key");
  return {
    path: "tls.cert and tls.key",
    type: "PEM",
    password: passwordOf("passphrase", password),
    passwordPath: null,
    parts: [...keys, ...partsOf("cert", cert)],
  };
}

function storeOf(name: string, source: Source, password?: string, given?: StoreType): StoreFile {
  const part = partOf(name, source);
  const secret = { password: passwordOf(`${name}Password`, password), passwordPath: null };
  if (typeof part !== "string") {
    // The reader of PKCS12 also knows JKS.
    const type = given ?? (Buffer.from(part).includes(PEM_START) ? "PEM" : "PKCS12");
    return { path: `tls.${name}`, type, ...secret, parts: [part] };
  }
  const type = given ?? typeBySuffix(part);
  if (type !== null) return { path: part, type, ...secret };
  throw new Fault("CONFIG", "the type of this store cannot be told by its name", {
    where: part,
    hint: "name it .pem, .jks or .p12",
  });
}

function passwordOf(name: string, password: string | undefined): string {
  checkSecret("connect", `tls.${name}`, password ?? "", TEXT);
  return password ?? "";
}

const partsOf = (name: string, sources: Source | readonly Source[]): Source[] =>
  [sources].flat().map((source) => partOf(name, source));

/** A path that errors may show, or a copy of the contents. */
function partOf(name: string, source: Source): Source {
  checkSecret("connect", `tls.${name}`, source, SOURCE);
  if (typeof source !== "string") return new Uint8Array(source);
  if (source.includes(PEM_START)) return new TextEncoder().encode(source);
  const endsLikeAStore = typeBySuffix(source) !== null;
  if (endsLikeAStore || !LIKE_A_KEY.test(source) || existsSync(source)) return source;
  throw new Fault("CONFIG", `tls.${name} is neither PEM text nor the path of a file`, {
    hint: "its value is not shown, because it may be a private key",
  });
}
