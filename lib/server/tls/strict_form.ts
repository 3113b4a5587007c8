// Decides whether Deno has checked the handshake's signature for a certificate. Deno 2.9.6 counts the
// signature as good when its TLS library, rustls-webpki, cannot parse the certificate (tls-sasl.md 9).
// So this file allows only a form that the library is sure to parse.
//
// The bytes around the signed part count too, because anybody can write them in another way.

import { equals } from "@std/bytes";
import type { Certificate } from "./certificate.ts";
import { contextTag, Der, derOf, Tag } from "./der.ts";

export const STRICT_FORM_HINT = "use a version 3 certificate in strict DER, or run zkpeer on Node";

/** The library reads no element of this size or more. */
const BYTES_LIMIT = 0xffff;
const VERSION_3 = derOf(Tag.integer, Uint8Array.of(2));
/** Version, serial number, algorithm, issuer, validity, subject and key. */
const BODY = [contextTag(0, true), Tag.integer, ...Array<number>(5).fill(Tag.sequence)];
/** The extensions whose value the library opens, with the tag that it expects. */
const VALUE_TAGS: Readonly<Record<string, number>> = {
  "2.5.29.17": Tag.sequence,
  "2.5.29.19": Tag.sequence,
  "2.5.29.30": Tag.sequence,
  "2.5.29.31": Tag.sequence,
  "2.5.29.37": Tag.sequence,
  "1.3.6.1.4.1.11129.2.4.2": Tag.octetString,
};

/** How a certificate departs from version 3 in strict DER; null when it does not. */
export function formProblem({ version, der }: Certificate): string | null {
  if (version !== 3) return `it has X.509 version ${version}`;
  try {
    if (isStrict(der)) return null;
  } catch (error) {
    return `it is not strict DER (${(error as Error).message})`;
  }
  return "it is not strict DER, or has obsolete fields";
}

function isStrict(der: Uint8Array): boolean {
  if (der.length >= BYTES_LIMIT || !isOneElement(der, Tag.sequence)) return false;
  const whole = Der.only(der);
  if (!consistsOf(whole, [Tag.sequence, Tag.sequence, Tag.bitString])) return false;
  const [body, , signature] = whole.children();
  if (!consistsOf(body, BODY) && !consistsOf(body, [...BODY, contextTag(3, true)])) return false;
  const [version, , , , , , key, extensions] = body.children();
  return equals(version.content, VERSION_3) && hasWholeBytes(signature) &&
    consistsOf(key, [Tag.sequence, Tag.bitString]) && hasWholeBytes(key.children()[1]) &&
    (extensions === undefined || areStrictExtensions(extensions));
}

function areStrictExtensions(holder: Der): boolean {
  if (!consistsOf(holder, [Tag.sequence])) return false;
  const extensions = holder.children()[0].children();
  return extensions.length > 0 && extensions.every(isStrictExtension);
}

function isStrictExtension(extension: Der): boolean {
  if (!isOneElement(extension.whole, Tag.sequence)) return false;
  const fields = extension.children();
  if (consistsOf(extension, [Tag.oid, Tag.boolean, Tag.octetString])) {
    const flag = fields[1].content;
    if (flag.length !== 1 || (flag[0] !== 0 && flag[0] !== 0xff)) return false;
  } else if (!consistsOf(extension, [Tag.oid, Tag.octetString])) return false;
  const tag = VALUE_TAGS[fields[0].oid];
  return tag === undefined || isOneElement(fields[fields.length - 1].content, tag);
}

function consistsOf(parent: Der, tags: readonly number[]): boolean {
  const children = parent.children();
  return children.length === tags.length &&
    children.every(({ whole }, at) => isOneElement(whole, tags[at]));
}

/** The element has this tag and the shortest form of its length, and nothing follows it. */
const isOneElement = (bytes: Uint8Array, tag: number): boolean =>
  equals(bytes, derOf(tag, Der.only(bytes).content));

const hasWholeBytes = (bitString: Der): boolean => bitString.content[0] === 0;
