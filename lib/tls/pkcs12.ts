// PKCS12 stores (RFC 7292), as keytool, OpenSSL and browsers write them, with every kind of
// encryption in use: AES and, from Java 8 and earlier, triple DES and RC2 (tls-sasl.md 4).

import { concat, equals } from "@std/bytes";
import { createDecipheriv, createHash, createHmac, pbkdf2Sync } from "node:crypto";
import { Buffer } from "node:buffer";
import { Fault } from "../base/errors.ts";
import { contextTag, Der, Tag } from "./der.ts";
import { decryptRc2 } from "./rc2.ts";
import { sha1Again } from "./sha1_rounds.ts";

export interface Pkcs12 {
  /** PKCS#8, DER. */
  readonly keys: readonly Uint8Array[];
  readonly certificates: readonly { readonly der: Uint8Array; readonly isTrusted: boolean }[];
}

const Oid = {
  data: "1.2.840.113549.1.7.1",
  encryptedData: "1.2.840.113549.1.7.6",
  keyBag: "1.2.840.113549.1.12.10.1.1",
  shroudedKeyBag: "1.2.840.113549.1.12.10.1.2",
  certBag: "1.2.840.113549.1.12.10.1.3",
  pbes2: "1.2.840.113549.1.5.13",
  pbkdf2: "1.2.840.113549.1.5.12",
  /** The mark by which Java recognises a certificate that it must trust. */
  trustedKeyUsage: "2.16.840.1.113894.746875.1.1",
} as const;

const DIGESTS: Readonly<Record<string, string>> = {
  "1.3.14.3.2.26": "sha1",
  "2.16.840.1.101.3.4.2.1": "sha256",
  "2.16.840.1.101.3.4.2.2": "sha384",
  "2.16.840.1.101.3.4.2.3": "sha512",
};
const PBKDF2_HASHES: Readonly<Record<string, string>> = {
  "1.2.840.113549.2.7": "sha1",
  "1.2.840.113549.2.9": "sha256",
  "1.2.840.113549.2.10": "sha384",
  "1.2.840.113549.2.11": "sha512",
};
const CIPHERS: Readonly<Record<string, readonly [name: string, keyBytes: number]>> = {
  "2.16.840.1.101.3.4.1.2": ["aes-128-cbc", 16],
  "2.16.840.1.101.3.4.1.22": ["aes-192-cbc", 24],
  "2.16.840.1.101.3.4.1.42": ["aes-256-cbc", 32],
  "1.2.840.113549.3.7": ["des-ede3-cbc", 24],
};
/** Encryption with keys of {@link derive}; both block ciphers have blocks of 8 bytes. */
const OLD_CIPHERS: Readonly<Record<string, readonly [name: "des" | "rc2", keyBytes: number]>> = {
  "1.2.840.113549.1.12.1.3": ["des", 24],
  "1.2.840.113549.1.12.1.5": ["rc2", 16],
  "1.2.840.113549.1.12.1.6": ["rc2", 5],
};
const ROUNDS_MAX = 1_000_000;

/** Faults: "CHECKSUM" for a wrong password, "SHORT" and "UNSUPPORTED" for what cannot be read. */
export function readPkcs12(bytes: Uint8Array, password: string): Pkcs12 {
  const [, authSafe, seal] = Der.only(bytes).children(Tag.sequence);
  if (authSafe === undefined) throw new Fault("SHORT", "this is not a PKCS12 store");
  const content = dataOf(authSafe);
  const secret = secretOf(password, content, seal);
  const keys: Uint8Array[] = [];
  const certificates: { der: Uint8Array; isTrusted: boolean }[] = [];
  for (const part of Der.only(content).children(Tag.sequence)) {
    for (const bag of Der.only(partOf(part, password, secret)).children(Tag.sequence)) {
      const [type, holder, attributes] = bag.children(Tag.sequence);
      const value = holder.children(contextTag(0, true))[0];
      if (type.oid === Oid.keyBag) keys.push(value.whole);
      if (type.oid === Oid.shroudedKeyBag) {
        const [algorithm, sealed] = value.children(Tag.sequence);
        keys.push(decrypt(algorithm, sealed.octets, password, secret));
      }
      if (type.oid !== Oid.certBag) continue;
      const der = value.children(Tag.sequence)[1].children(contextTag(0, true))[0].octets;
      const isTrusted = attributes?.children(Tag.set).some((attribute) =>
        attribute.children(Tag.sequence)[0].oid === Oid.trustedKeyUsage
      ) ?? false;
      certificates.push({ der, isTrusted });
    }
  }
  return { keys, certificates };
}

/** The content of a ContentInfo of type data. */
function dataOf(info: Der): Uint8Array {
  const [type, content] = info.children(Tag.sequence);
  if (type.oid === Oid.data) return content.children(contextTag(0, true))[0].octets;
  throw new Fault("UNSUPPORTED", `a part of the store has the type ${type.oid}`);
}

/** The content of a ContentInfo, decrypted where it is encrypted. */
function partOf(info: Der, password: string, secret: Uint8Array): Uint8Array {
  const [type, content] = info.children(Tag.sequence);
  if (type.oid !== Oid.encryptedData) return dataOf(info);
  const [, inner] = content.children(contextTag(0, true))[0].children(Tag.sequence);
  const [, algorithm, sealed] = inner.children(Tag.sequence);
  const octets = sealed.isConstructed
    ? concat(sealed.children().map((piece) => piece.octets))
    : sealed.content;
  return decrypt(algorithm, octets, password, secret);
}

/**
 * The password as {@link derive} wants it: UTF-16BE with two zero bytes. For an empty password some
 * tools leave the zero bytes out. The integrity check shows which is meant, and whether the
 * password is right.
 */
function secretOf(password: string, content: Uint8Array, seal: Der | undefined): Uint8Array {
  const secret = new Uint8Array(Buffer.from(`${password}\0`, "utf16le").swap16());
  if (seal === undefined) return secret;
  const [digestInfo, salt, rounds] = seal.children(Tag.sequence);
  const [algorithm, expected] = digestInfo.children(Tag.sequence);
  const { oid } = algorithm.children(Tag.sequence)[0];
  const hash = DIGESTS[oid];
  if (hash === undefined) throw new Fault("UNSUPPORTED", `the store is sealed with ${oid}`);
  const found = [secret, ...(password === "" ? [new Uint8Array(0)] : [])].find((candidate) => {
    const size = createHash(hash).digest().length;
    const key = derive(hash, candidate, salt.octets, roundsOf(rounds), 3, size);
    return equals(createHmac(hash, key).update(content).digest(), expected.octets);
  });
  if (found !== undefined) return found;
  throw new Fault("CHECKSUM", "the password is wrong, or the store is damaged");
}

function roundsOf(rounds: Der | undefined): number {
  const count = rounds?.int ?? 1;
  if (count >= 1 && count <= ROUNDS_MAX) return count;
  throw new Fault("UNSUPPORTED", `the store asks for ${count} rounds of hashing`);
}

function decrypt(
  algorithm: Der,
  sealed: Uint8Array,
  password: string,
  secret: Uint8Array,
): Uint8Array {
  const [{ oid }, parameters] = algorithm.children(Tag.sequence);
  try {
    if (oid === Oid.pbes2) return decryptPbes2(parameters, sealed, password);
    const old = OLD_CIPHERS[oid];
    if (old === undefined) throw new Fault("UNSUPPORTED", `the store is encrypted with ${oid}`);
    const [name, keyBytes] = old;
    const [salt, rounds] = parameters.children(Tag.sequence);
    const key = derive("sha1", secret, salt.octets, roundsOf(rounds), 1, keyBytes);
    const iv = derive("sha1", secret, salt.octets, roundsOf(rounds), 2, 8);
    return name === "rc2" ? decryptRc2(key, iv, sealed) : decipher("des-ede3-cbc", key, iv, sealed);
  } catch (error) {
    if (error instanceof Fault) throw error;
    throw new Fault("CHECKSUM", "the password is wrong, or the store is damaged", { cause: error });
  }
}

function decryptPbes2(parameters: Der, sealed: Uint8Array, password: string): Uint8Array {
  const [derivation, cipher] = parameters.children(Tag.sequence);
  const [kind, settings] = derivation.children(Tag.sequence);
  const [{ oid }, iv] = cipher.children(Tag.sequence);
  const [salt, rounds, ...more] = settings.children(Tag.sequence);
  const prf = more.find(({ tag }) => tag === Tag.sequence)?.children()[0].oid;
  const hash = prf === undefined ? "sha1" : PBKDF2_HASHES[prf];
  const known = CIPHERS[oid];
  if (kind.oid !== Oid.pbkdf2 || hash === undefined || known === undefined) {
    throw new Fault("UNSUPPORTED", `the store is encrypted with ${kind.oid}, ${prf}, ${oid}`);
  }
  const [name, keyBytes] = known;
  const key = pbkdf2Sync(password, salt.octets, roundsOf(rounds), keyBytes, hash);
  return decipher(name, key, iv.octets, sealed);
}

function decipher(name: string, key: Uint8Array, iv: Uint8Array, sealed: Uint8Array): Uint8Array {
  const made = createDecipheriv(name, key, iv);
  return new Uint8Array(Buffer.concat([made.update(sealed), made.final()]));
}

/** The key derivation of RFC 7292, appendix B.2. `id` is 1 for a key, 2 for an IV, 3 for a seal. */
function derive(
  hash: string,
  secret: Uint8Array,
  salt: Uint8Array,
  rounds: number,
  id: number,
  size: number,
): Uint8Array {
  const block = hash === "sha384" || hash === "sha512" ? 128 : 64;
  const filled = (bytes: Uint8Array): Uint8Array =>
    Uint8Array.from(
      { length: block * Math.ceil(bytes.length / block) },
      (_, i) => bytes[i % bytes.length],
    );
  const mixed = concat([filled(salt), filled(secret)]);
  const parts: Uint8Array[] = [];
  for (let made = 0; made < size;) {
    let digest: Uint8Array = createHash(hash).update(new Uint8Array(block).fill(id)).update(mixed)
      .digest();
    if (hash === "sha1") digest = sha1Again(digest, rounds - 1);
    else {
      for (let left = rounds; left > 1; left--) digest = createHash(hash).update(digest).digest();
    }
    parts.push(digest);
    made += digest.length;
    // Each block of `mixed` as a number, plus the digest, plus one.
    for (let start = 0; start < mixed.length; start += block) {
      let carry = 1;
      for (let i = block - 1; i >= 0; i--) {
        carry += mixed[start + i] + digest[i % digest.length];
        mixed[start + i] = carry & 0xff;
        carry >>= 8;
      }
    }
  }
  return concat(parts).subarray(0, size);
}
