// Decrypts what a password protects: private keys and the parts of PKCS12 stores (RFC 8018, RFC 7292).
// The runtimes lack the old schemes, and those are the only ones that Java reads in PEM files.

import { concat } from "@std/bytes";
import { Buffer } from "node:buffer";
import { createDecipheriv, createHash, getCiphers, pbkdf2Sync } from "node:crypto";
import { Fault } from "../../base/errors.ts";
import { type Der, Tag } from "./der.ts";
import { decryptRc2 } from "./rc2.ts";
import { decryptRc4 } from "./rc4.ts";
import { sha1Again } from "./sha1_rounds.ts";

const Oid = { pbes2: "1.2.840.113549.1.5.13", pbkdf2: "1.2.840.113549.1.5.12" } as const;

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

/** Both block ciphers have blocks of 8 bytes. */
type OldCipher = "des" | "rc2" | "rc4";

/** Schemes with keys of {@link derive}. */
const PKCS12_SCHEMES: Readonly<Record<string, readonly [OldCipher, keyBytes: number]>> = {
  "1.2.840.113549.1.12.1.1": ["rc4", 16],
  "1.2.840.113549.1.12.1.2": ["rc4", 5],
  "1.2.840.113549.1.12.1.3": ["des", 24],
  "1.2.840.113549.1.12.1.4": ["des", 16],
  "1.2.840.113549.1.12.1.5": ["rc2", 16],
  "1.2.840.113549.1.12.1.6": ["rc2", 5],
};
const PBES1_SCHEMES: Readonly<Record<string, readonly [OldCipher, hash: string]>> = {
  "1.2.840.113549.1.5.3": ["des", "md5"],
  "1.2.840.113549.1.5.6": ["rc2", "md5"],
  "1.2.840.113549.1.5.10": ["des", "sha1"],
  "1.2.840.113549.1.5.11": ["rc2", "sha1"],
};
const ROUNDS_MAX = 1_000_000;

export function roundsOf(rounds: Der | undefined): number {
  const count = rounds?.int ?? 1;
  if (count >= 1 && count <= ROUNDS_MAX) return count;
  throw new Fault("UNSUPPORTED", `the store asks for ${count} rounds of hashing`);
}

/** The password as {@link derive} wants it: UTF-16BE with two zero bytes. */
export const wideSecret = (password: string): Uint8Array =>
  new Uint8Array(Buffer.from(`${password}\0`, "utf16le").swap16());

/** The PKCS#8 key in an EncryptedPrivateKeyInfo. Faults: those of {@link decrypt}. */
export function decryptKey(
  info: Der,
  password: string,
  secret: Uint8Array = wideSecret(password),
): Uint8Array {
  const [algorithm, sealed] = info.children(Tag.sequence);
  if (sealed === undefined) throw new Fault("SHORT", "an encrypted key is cut short");
  return decrypt(algorithm, sealed.octets, password, secret);
}

/** Faults: "CHECKSUM" for a wrong password, "UNSUPPORTED" for an unknown scheme. */
export function decrypt(
  algorithm: Der,
  sealed: Uint8Array,
  password: string,
  secret: Uint8Array,
): Uint8Array {
  try {
    const [{ oid }, parameters] = algorithm.children(Tag.sequence);
    if (oid === Oid.pbes2) return decryptPbes2(parameters, sealed, password);
    if (oid in PBES1_SCHEMES) return decryptPbes1(oid, parameters, sealed, password);
    const old = PKCS12_SCHEMES[oid];
    if (old === undefined) throw new Fault("UNSUPPORTED", `the store is encrypted with ${oid}`);
    const [name, keyBytes] = old;
    const [salt, rounds] = parameters.children(Tag.sequence);
    const key = derive("sha1", secret, salt.octets, roundsOf(rounds), 1, keyBytes);
    const iv = derive("sha1", secret, salt.octets, roundsOf(rounds), 2, 8);
    return decipherOld(name, key, iv, sealed);
  } catch (error) {
    if (error instanceof Fault) throw error;
    throw new Fault("CHECKSUM", "the password is wrong, or the store is damaged", { cause: error });
  }
}

function decryptPbes1(
  oid: string,
  parameters: Der,
  sealed: Uint8Array,
  password: string,
): Uint8Array {
  const [cipher, hash] = PBES1_SCHEMES[oid];
  const [salt, rounds] = parameters.children(Tag.sequence);
  let digest: Uint8Array = concat([Buffer.from(password), salt.octets]);
  for (let left = roundsOf(rounds); left > 0; left--) {
    digest = createHash(hash).update(digest).digest();
  }
  return decipherOld(cipher, digest.subarray(0, 8), digest.subarray(8, 16), sealed);
}

function decipherOld(
  cipher: OldCipher,
  key: Uint8Array,
  iv: Uint8Array,
  sealed: Uint8Array,
): Uint8Array {
  if (cipher === "rc4") return decryptRc4(key, sealed);
  if (cipher === "rc2") return decryptRc2(key, iv, sealed);
  // DES with one or two keys is triple DES with the keys repeated.
  return decipher("des-ede3-cbc", concat([key, key, key]).subarray(0, 24), iv, sealed);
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
    throw new Fault(
      "UNSUPPORTED",
      `the store is encrypted with ${[kind.oid, prf ?? [], oid].flat().join(", ")}`,
    );
  }
  const [name, keyBytes] = known;
  if (!getCiphers().includes(name)) {
    throw new Fault("UNSUPPORTED", `the store is encrypted with ${name}`);
  }
  const key = pbkdf2Sync(password, salt.octets, roundsOf(rounds), keyBytes, hash);
  return decipher(name, key, iv.octets, sealed);
}

function decipher(name: string, key: Uint8Array, iv: Uint8Array, sealed: Uint8Array): Uint8Array {
  const made = createDecipheriv(name, key, iv);
  return new Uint8Array(Buffer.concat([made.update(sealed), made.final()]));
}

/** The key derivation of RFC 7292, appendix B.2. `id` is 1 for a key, 2 for an IV, 3 for a seal. */
export function derive(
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
