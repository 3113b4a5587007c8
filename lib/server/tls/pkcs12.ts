// PKCS12 stores (RFC 7292), as keytool, OpenSSL and browsers write them, with every kind of
// encryption in use: AES and, from Java 8 and earlier, triple DES and RC2 (tls-sasl.md 4).

import { concat, equals } from "@std/bytes";
import { createHash, createHmac } from "node:crypto";
import { Fault } from "../../base/errors.ts";
import { contextTag, Der, Tag } from "./der.ts";
import { decrypt, decryptKey, derive, roundsOf, wideSecret } from "./password_encryption.ts";

export interface Pkcs12 {
  /** Each decrypts a key to PKCS#8 in DER. A key may have another password than the store. */
  readonly keys: readonly (() => Uint8Array)[];
  readonly certificates: readonly { readonly der: Uint8Array; readonly isTrusted: boolean }[];
}

const Oid = {
  data: "1.2.840.113549.1.7.1",
  encryptedData: "1.2.840.113549.1.7.6",
  keyBag: "1.2.840.113549.1.12.10.1.1",
  shroudedKeyBag: "1.2.840.113549.1.12.10.1.2",
  certBag: "1.2.840.113549.1.12.10.1.3",
  /** The mark by which Java recognises a certificate that it must trust. */
  trustedKeyUsage: "2.16.840.1.113894.746875.1.1",
} as const;

const DIGESTS: Readonly<Record<string, string>> = {
  "1.3.14.3.2.26": "sha1",
  "2.16.840.1.101.3.4.2.1": "sha256",
  "2.16.840.1.101.3.4.2.2": "sha384",
  "2.16.840.1.101.3.4.2.3": "sha512",
};

/** Faults: "CHECKSUM" for a wrong password, "SHORT" and "UNSUPPORTED" for what cannot be read. */
export function readPkcs12(bytes: Uint8Array, password: string): Pkcs12 {
  const [, authSafe, seal] = Der.only(bytes).children(Tag.sequence);
  if (authSafe === undefined) throw new Fault("SHORT", "this is not a PKCS12 store");
  const content = dataOf(authSafe);
  const secret = secretOf(password, content, seal);
  const keys: (() => Uint8Array)[] = [];
  const certificates: { der: Uint8Array; isTrusted: boolean }[] = [];
  for (const part of Der.only(content).children(Tag.sequence)) {
    for (const bag of Der.only(partOf(part, password, secret)).children(Tag.sequence)) {
      const [type, holder, attributes] = bag.children(Tag.sequence);
      const value = holder.children(contextTag(0, true))[0];
      if (type.oid === Oid.keyBag) keys.push(() => value.whole);
      if (type.oid === Oid.shroudedKeyBag) keys.push(() => decryptKey(value, password, secret));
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
  const secret = wideSecret(password);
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
