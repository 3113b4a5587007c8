// JKS, the key store that keytool wrote by default before Java 9 (tls-sasl.md 4). Its key protection
// is Sun's own: the key is XORed with a chain of SHA-1 hashes of the password.

import { equals } from "@std/bytes";
import { createHash } from "node:crypto";
import { Buffer } from "node:buffer";
import { Fault } from "../../base/errors.ts";
import { Der, Tag } from "./der.ts";

const MAGIC = 0xfeedfeed;
const SEAL_BYTES = 20;
const SEAL_TEXT = "Mighty Aphrodite";
const PROTECTION = "1.3.6.1.4.1.42.2.17.1.1";
const KEY_ENTRY = 1;
const CERTIFICATE_ENTRY = 2;

export interface JksEntry {
  readonly alias: string;
  /** Decrypts the key to PKCS#8 in DER; null for a certificate without a key. */
  readonly key: (() => Uint8Array) | null;
  /** Certificates in DER, that of the key first. */
  readonly chain: readonly Uint8Array[];
}

export const isJks = (bytes: Uint8Array): boolean =>
  bytes.length > 4 && new DataView(bytes.buffer, bytes.byteOffset).getUint32(0) === MAGIC;

/**
 * Faults: "CHECKSUM" for a wrong password, "SHORT" and "BAD_MAGIC" for bytes that are not a store.
 */
export function readJks(bytes: Uint8Array, password: string): JksEntry[] {
  if (!isJks(bytes)) throw new Fault("BAD_MAGIC", "this is not a JKS store");
  const secret = passwordBytes(password);
  const body = bytes.subarray(0, bytes.length - SEAL_BYTES);
  const seal = createHash("sha1").update(secret).update(SEAL_TEXT, "latin1").update(body).digest();
  if (!equals(seal, bytes.subarray(body.length))) {
    throw new Fault("CHECKSUM", "the password is wrong, or the store is damaged");
  }
  const input = new Cursor(body);
  input.int();
  const version = input.int();
  const entries: JksEntry[] = [];
  for (let left = input.int(); left > 0; left--) {
    const tag = input.int();
    const alias = Buffer.from(input.take(input.short())).toString("utf8");
    input.take(8); // when it was made
    const sealed = tag === KEY_ENTRY ? input.take(input.int()) : null;
    const key = sealed === null ? null : () => unprotected(sealed, secret);
    if (key === null && tag !== CERTIFICATE_ENTRY) {
      throw new Fault("UNSUPPORTED", `entry ${alias} is neither a key nor a certificate`);
    }
    const chain: Uint8Array[] = [];
    for (let count = key === null ? 1 : input.int(); count > 0; count--) {
      if (version > 1) input.take(input.short()); // the type: X.509
      chain.push(input.take(input.int()));
    }
    entries.push({ alias, key, chain });
  }
  return entries;
}

/** The private key (PKCS#8, DER) inside an EncryptedPrivateKeyInfo of Sun's kind. */
function unprotected(bytes: Uint8Array, secret: Uint8Array): Uint8Array {
  const [algorithm, sealed] = Der.only(bytes).children(Tag.sequence);
  const { oid } = algorithm.children(Tag.sequence)[0];
  if (oid !== PROTECTION) throw new Fault("UNSUPPORTED", `a key is protected with ${oid}`);
  const { octets } = sealed;
  const key = octets.slice(SEAL_BYTES, octets.length - SEAL_BYTES);
  let stream = octets.subarray(0, SEAL_BYTES);
  for (let at = 0; at < key.length; at += SEAL_BYTES) {
    stream = createHash("sha1").update(secret).update(stream).digest();
    for (let i = 0; i < SEAL_BYTES && at + i < key.length; i++) key[at + i] ^= stream[i];
  }
  const check = createHash("sha1").update(secret).update(key).digest();
  if (equals(check, octets.subarray(octets.length - SEAL_BYTES))) return key;
  throw new Fault("CHECKSUM", "the key has another password than the store");
}

/** UTF-16BE. */
const passwordBytes = (password: string): Uint8Array =>
  new Uint8Array(Buffer.from(password, "utf16le").swap16());

class Cursor {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  take(length: number): Uint8Array {
    const from = this.#at;
    if (length > this.#bytes.length - from) throw new Fault("SHORT", "the store is cut short");
    this.#at += length;
    return this.#bytes.subarray(from, this.#at);
  }

  int(): number {
    return this.short() * 65536 + this.short();
  }

  short(): number {
    const [high, low] = this.take(2);
    return high * 256 + low;
  }
}
