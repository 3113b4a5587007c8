// Reads key stores and trust stores as operators have them (tls-sasl.md 3): PEM, JKS and PKCS12.
// The result is a private key with its chain, or the certificates to trust. A wrong password, or a
// key that does not belong to its certificate, is reported here, before the store is used.
//
// Must agree with Java's FileKeyStoreLoader and TrustManagerFactory.

import { equals } from "@std/bytes";
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { Buffer } from "node:buffer";
import { Fault } from "../base/errors.ts";
import { type Certificate, parseCertificate } from "./certificate.ts";
import { isJks, readJks } from "./jks.ts";
import { pemBlocks, pemKey, pemText } from "./pem.ts";
import { readPkcs12 } from "./pkcs12.ts";

export type StoreType = "PEM" | "JKS" | "PKCS12";

/** The key and certificates of one side of a TLS link. */
export interface KeyMaterial {
  /** PKCS#8 in PEM, not encrypted. */
  readonly key: string;
  /** Its own certificate first, then those that lead to a root. */
  readonly chain: readonly Certificate[];
}

const SUFFIXES: Readonly<Record<string, StoreType>> = {
  ".jks": "JKS",
  ".pem": "PEM",
  ".p12": "PKCS12",
};

/** The type that a file's name stands for; null when it stands for none. */
export function typeBySuffix(path: string): StoreType | null {
  const suffix = Object.keys(SUFFIXES).find((known) => path.endsWith(known));
  return suffix === undefined ? null : SUFFIXES[suffix];
}

/** Throws a Fault that says what is wrong with the store. */
export function readKeyStore(bytes: Uint8Array, type: StoreType, password: string): KeyMaterial {
  if (type === "PEM") {
    const text = pemKey(bytes);
    if (text === null) throw new Fault("CONFIG", "it has no private key");
    return material(privateKey(text, password), pemBlocks(bytes, "CERTIFICATE"));
  }
  // As in Java, a file of either form may have either type or suffix.
  if (isJks(bytes)) {
    const entry = readJks(bytes, password).find(({ key }) => key !== null);
    if (entry === undefined || entry.key === null) {
      throw new Fault("CONFIG", "it has no private key");
    }
    return material(privateKey(pemText("PRIVATE KEY", entry.key), ""), entry.chain);
  }
  const { keys, certificates } = readPkcs12(bytes, password);
  if (keys.length === 0) throw new Fault("CONFIG", "it has no private key");
  return material(
    privateKey(pemText("PRIVATE KEY", keys[0]), ""),
    certificates.map(({ der }) => der),
  );
}

/** Every certificate in the store: each is an anchor. Throws a Fault that says what is wrong. */
export function readTrustStore(
  bytes: Uint8Array,
  type: StoreType,
  password: string,
): Certificate[] {
  const found = trusted(bytes, type, password);
  if (found.length === 0) throw new Fault("CONFIG", "it has no certificate to trust");
  return found.map(parseCertificate);
}

function trusted(bytes: Uint8Array, type: StoreType, password: string): readonly Uint8Array[] {
  if (type === "PEM") return pemBlocks(bytes, "CERTIFICATE");
  // The certificate of a key is trusted too: many ensembles have one store for both.
  if (isJks(bytes)) return readJks(bytes, password).flatMap(({ chain }) => chain.slice(0, 1));
  const { keys, certificates } = readPkcs12(bytes, password);
  const marked = certificates.filter(({ isTrusted }) => isTrusted).map(({ der }) => der);
  const own = keys.flatMap((key) => {
    const { chain } = material(
      privateKey(pemText("PRIVATE KEY", key), ""),
      certificates.map(({ der }) => der),
    );
    return [chain[0].der];
  });
  const all = [...marked, ...own];
  // OpenSSL does not mark certificates. Java does not see any in such a store, and does not start.
  return all.length > 0 ? all : certificates.map(({ der }) => der);
}

function privateKey(pem: string, password: string): KeyObject {
  const isEncrypted = /ENCRYPTED/.test(pem);
  if (isEncrypted && password === "") {
    throw new Fault("CONFIG", "its private key is encrypted, and no password is given");
  }
  try {
    return createPrivateKey(isEncrypted ? { key: pem, passphrase: password } : pem);
  } catch (error) {
    const why = isEncrypted
      ? "its private key cannot be decrypted: the password is wrong"
      : "its private key cannot be read";
    throw new Fault("CONFIG", why, { cause: error });
  }
}

/** The key with its own certificate and, from the others, the issuers in their order. */
function material(key: KeyObject, ders: readonly Uint8Array[]): KeyMaterial {
  const certificates = ders.map(parseCertificate);
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const own = certificates.find((one) => equals(one.publicKey.whole, publicKey));
  if (own === undefined) {
    throw new Fault("CONFIG", "none of its certificates belongs to its private key");
  }
  const chain = [own];
  for (let last = own; last.issuer !== last.subject;) {
    const issuer = certificates.find((one) => one.subject === last.issuer && !chain.includes(one));
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer;
  }
  const text = key.export({ type: "pkcs8", format: "pem" });
  return { key: Buffer.from(text).toString("latin1"), chain };
}
