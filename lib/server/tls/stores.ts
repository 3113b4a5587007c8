// Reads key stores and trust stores as operators have them (tls-sasl.md 3): PEM, JKS and PKCS12.
// The result is private keys with their chains, or the certificates to trust. A wrong password, or a
// key that does not belong to its certificate, is reported here, before the store is used.
//
// Must agree with Java's FileKeyStoreLoader, X509KeyManagerImpl and PKIXParameters.

import { equals } from "@std/bytes";
import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { Buffer } from "node:buffer";
import type { CertificateLife } from "../../base/certificate_life.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { type Certificate, parseCertificate, type Side, useProblem } from "./certificate.ts";
import { Der } from "./der.ts";
import { isJks, readJks } from "./jks.ts";
import { decryptKey } from "./password_encryption.ts";
import { pemBlocks, pemKey, pemText } from "./pem.ts";
import { pemCertificates } from "./pem_certificates.ts";
import { readPkcs12 } from "./pkcs12.ts";

/** The format of a key store or trust store. */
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

/** Every key that the password opens, at least one. Throws a Fault that says what is wrong. */
export function readKeyStore(bytes: Uint8Array, type: StoreType, password: string): KeyMaterial[] {
  const found: KeyMaterial[] = [];
  let problem = new Fault("CONFIG", "it has no private key");
  for (const { key, certificates } of keyEntries(bytes, type, password)) {
    try {
      found.push(...materials(key(), certificates));
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      problem = error; // as in Java, the other entries still count
    }
  }
  if (found.length === 0) throw problem;
  return found;
}

/** The first of the keys that fit best. As in Java, a wrong purpose is worse than a wrong date. */
export function chooseKey<Key extends KeyMaterial>(
  keys: readonly Key[],
  side: Side,
  now: number,
): Key | undefined {
  const fitting = keys.filter(({ chain }) => useProblem(chain[0], side) === null);
  const candidates = fitting.length > 0 ? fitting : keys;
  return candidates.find(({ chain: [own] }) => own.notBefore <= now && now <= own.notAfter) ??
    candidates[0];
}

/** The certificate entries of a store: each is an anchor. Throws a Fault that says what is wrong. */
export function readTrustStore(
  bytes: Uint8Array,
  type: StoreType,
  password: string,
): Certificate[] {
  const found = trusted(bytes, type, password);
  if (found.length > 0) return found.map(parseCertificate);
  const hint = "the certificate of a key entry does not count; add one with keytool -importcert";
  throw new Fault("CONFIG", "it has no certificate to trust", type === "PEM" ? {} : { hint });
}

/** `start`, continued with as many of its issuers as `others` has. */
export function withIssuers(
  start: readonly Certificate[],
  others: readonly Certificate[],
): Certificate[] {
  const chain = [...start];
  for (let last = chain[chain.length - 1]; last.issuer !== last.subject;) {
    const issuer = others.find((one) => one.subject === last.issuer && !chain.includes(one));
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer;
  }
  return chain;
}

/** The lives on which a chain depends: up to the certificate that an anchor has issued. */
export function livesOf(
  chain: readonly Certificate[],
  anchors: readonly Certificate[],
): CertificateLife[] {
  const last = chain.findIndex(({ issuer }) => anchors.some(({ subject }) => subject === issuer));
  return chain.slice(0, last < 0 ? undefined : last + 1)
    .map((one, at) => ({ beginsAt: one.notBefore, endsAt: one.notAfter, isIssuer: at > 0 }));
}

interface KeyEntry {
  readonly key: () => KeyObject;
  readonly certificates: readonly Uint8Array[];
}

function keyEntries(bytes: Uint8Array, type: StoreType, password: string): KeyEntry[] {
  if (type === "PEM") {
    const text = pemKey(bytes);
    if (text === null) return [];
    return [{ key: () => keyOfPem(text, password), certificates: pemCertificates(bytes) }];
  }
  const entry = (open: () => Uint8Array, certificates: readonly Uint8Array[]): KeyEntry => ({
    key: () => keyOfPem(pemText("PRIVATE KEY", open()), ""),
    certificates,
  });
  // As in Java, a file of either form may have either type or suffix.
  if (isJks(bytes)) {
    return readJks(bytes, password).flatMap(({ key, chain }) =>
      key === null ? [] : [entry(key, chain)]
    );
  }
  const { keys, certificates } = readPkcs12(bytes, password);
  // A trusted entry may be an earlier certificate of the same key, so those come last.
  const sorted = [...certificates].sort((a, b) => Number(a.isTrusted) - Number(b.isTrusted));
  return keys.map((key) => entry(key, sorted.map(({ der }) => der)));
}

function trusted(bytes: Uint8Array, type: StoreType, password: string): readonly Uint8Array[] {
  if (type === "PEM") return pemCertificates(bytes);
  if (isJks(bytes)) {
    return readJks(bytes, password).flatMap(({ key, chain }) => key === null ? chain : []);
  }
  const { keys, certificates } = readPkcs12(bytes, password);
  const marked = certificates.filter(({ isTrusted }) => isTrusted);
  // OpenSSL does not mark certificates. Java does not see any in such a store, and does not start.
  return (marked.length === 0 && keys.length === 0 ? certificates : marked).map(({ der }) => der);
}

function keyOfPem(pem: string, password: string): KeyObject {
  if (!/ENCRYPTED/.test(pem)) return runtimeKey(pem, "its private key cannot be read");
  if (password === "") {
    throw new Fault("CONFIG", "its private key is encrypted, and no password is given");
  }
  const wrong = "its private key cannot be decrypted: the password is wrong";
  const encrypted = { key: pem, passphrase: password };
  const [info] = pemBlocks(Buffer.from(pem), "ENCRYPTED PRIVATE KEY");
  if (info === undefined) return runtimeKey(encrypted, wrong); // OpenSSL's traditional form
  try {
    return runtimeKey(pemText("PRIVATE KEY", decryptKey(Der.only(info), password)), wrong);
  } catch (error) {
    if (!isFault(error, "UNSUPPORTED")) throw error;
    const advice = "check the password, or convert the key with openssl pkcs8 -topk8 -v2 aes256";
    return runtimeKey(encrypted, `${error.message}, and the runtime cannot open it; ${advice}`);
  }
}

function runtimeKey(source: Parameters<typeof createPrivateKey>[0], problem: string): KeyObject {
  try {
    return createPrivateKey(source);
  } catch (error) {
    throw new Fault("CONFIG", problem, { cause: error });
  }
}

/** The key with each certificate of its own and, from the others, the issuers in their order. */
function materials(key: KeyObject, ders: readonly Uint8Array[]): KeyMaterial[] {
  const certificates = ders.map(parseCertificate);
  const publicKey = createPublicKey(key).export({ type: "spki", format: "der" });
  const own = certificates.filter((one) => equals(one.publicKey.whole, publicKey));
  if (own.length === 0) {
    throw new Fault("CONFIG", "none of its certificates belongs to its private key");
  }
  const text = pemOfKey(key);
  return own.map((one) => ({ key: text, chain: withIssuers([one], certificates) }));
}

/** Deno reads an RSA-PSS key, but cannot write it. */
function pemOfKey(key: KeyObject): string {
  try {
    return Buffer.from(key.export({ type: "pkcs8", format: "pem" })).toString("latin1");
  } catch (cause) {
    const hint = "use a plain RSA, EC or Ed25519 key";
    throw new Fault("CONFIG", `the runtime cannot use its ${key.asymmetricKeyType} key`, {
      hint,
      cause,
    });
  }
}
