// The subject of a certificate as the text that the x509 scheme uses as its id (tls-sasl.md 5).
// Ids are compared as text, so every character counts.
//
// Must agree with Java's X500Principal.getName(): RFC 2253, the last attribute first.

import { toHex } from "../../base/hex_bytes.ts";
import { type Der, Tag } from "./der.ts";

/** Attributes that have a keyword. All others are written as an OID with a hexadecimal value. */
const KEYWORDS: Readonly<Record<string, string>> = {
  "2.5.4.3": "CN",
  "2.5.4.6": "C",
  "2.5.4.7": "L",
  "2.5.4.8": "ST",
  "2.5.4.10": "O",
  "2.5.4.11": "OU",
  "2.5.4.9": "STREET",
  "0.9.2342.19200300.100.1.25": "DC",
  "0.9.2342.19200300.100.1.1": "UID",
};

const COMMON_NAME = "2.5.4.3";

/** UTF8String, PrintableString, T61String, IA5String, GeneralString, UniversalString, BMPString. */
const STRING_TAGS: ReadonlySet<number> = new Set([0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1c, 0x1e]);

/** `name` is the Name of a certificate: a sequence of sets of attributes. */
export const subjectName = (name: Der): string => nameText(name, escaped);

function nameText(name: Der, written: (value: string) => string): string {
  return name.children(Tag.sequence).map((set) =>
    set.children(Tag.set).map((attribute) => {
      const [type, value] = attribute.children(Tag.sequence);
      const keyword = KEYWORDS[type.oid];
      const text = keyword === undefined ? null : textOf(value);
      return text === null
        ? `${keyword ?? type.oid}=#${toHex(value.whole)}`
        : `${keyword}=${written(text)}`;
    }).join("+")
  ).reverse().join(",");
}

/** A name as names are compared: letter case, blanks and the kind of string do not matter. */
export const comparableName = (name: Der): string =>
  nameText(name, (value) => escaped(value.trim())).toLowerCase().replace(/\s+/g, " ");

/** The last common name of a subject, which host name checks may use. */
export function commonName(name: Der): string | null {
  const all = name.children(Tag.sequence).flatMap((set) =>
    set.children(Tag.set).flatMap((attribute) => {
      const [type, value] = attribute.children(Tag.sequence);
      return type.oid === COMMON_NAME ? [textOf(value)] : [];
    })
  );
  return all.at(-1) ?? null;
}

/** Null when the value is not a string. Java takes the bytes of every kind of string for UTF-8. */
function textOf({ tag, content }: Der): string | null {
  return STRING_TAGS.has(tag)
    ? new TextDecoder("utf-8", { ignoreBOM: true }).decode(content)
    : null;
}

function escaped(text: string): string {
  const inner = text.replace(/[,+"\\<>;=#]/g, "\\$&").replaceAll("\0", "\\00");
  // Java takes a carriage return for a blank.
  const lead = /^[ \r]*/.exec(inner)?.[0].length ?? 0;
  const tail = lead === inner.length ? 0 : inner.length - inner.search(/[ \r]*$/);
  const blanks = (part: string): string => part.replace(/[ \r]/g, "\\$&");
  const end = inner.length - tail;
  return blanks(inner.slice(0, lead)) + inner.slice(lead, end) + blanks(inner.slice(end));
}
