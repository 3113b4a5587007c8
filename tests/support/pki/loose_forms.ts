// Writes an ASN.1 element in the ways that lenient parsers read and strict ones refuse.

import { Der } from "../../../lib/server/tls/der.ts";
import { type Issued, seq, signed, tlv } from "./certificates.ts";

/** With a longer length than needed, without a length, and with bytes after its end. */
export function looseForms(bytes: Uint8Array): Uint8Array[] {
  const { tag, content, isConstructed } = Der.only(bytes);
  return [
    [tag, 0x83, 0, content.length >> 8, content.length & 255, ...content],
    [...bytes, 0, 0],
    ...(isConstructed ? [[tag, 0x80, ...content, 0, 0]] : []),
    ...(tag === 1 || tag === 3 ? [tlv(tag, [1], content.subarray(1))] : []), // true; unused bits
  ].map((form) => Uint8Array.from(form));
}

/** Every copy of a certificate in which one element is loose, also inside its extensions. */
export function looseCertificates({ der }: Issued, issuer: Issued): Uint8Array[] {
  const [body, algorithm, signature] = Der.only(der).children().map(({ whole }) => whole);
  return [
    ...loosenedEverywhere(body).map((loose) => signed(loose, issuer)),
    // These need no new signature, so anybody can make them.
    ...looseForms(der),
    ...loosenedEverywhere(algorithm).map((loose) => seq(body, loose, signature)),
    ...looseForms(signature).map((loose) => seq(body, algorithm, loose)),
  ];
}

function loosenedEverywhere(bytes: Uint8Array): Uint8Array[] {
  const element = Der.only(bytes);
  const parts = element.isConstructed
    ? element.children().map(({ whole }) => whole)
    : element.tag === 4
    ? [element.content]
    : [];
  const inner = parts.flatMap((part, at) =>
    loosenedEverywhere(part).map((loose) => tlv(element.tag, ...parts.with(at, loose)))
  );
  return [...looseForms(bytes), ...inner];
}
