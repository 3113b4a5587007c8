// Reads and writes ASN.1 in DER, the form of certificates, keys and PKCS12 stores. Indefinite
// lengths are accepted, because some tools write stores with them. Values are views into the bytes
// that were given; nothing is copied.

import { concat } from "@std/bytes";
import { Fault } from "../../base/errors.ts";

export const Tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  null: 0x05,
  oid: 0x06,
  enumerated: 0x0a,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** `[n]`, with or without elements inside. */
export const contextTag = (n: number, isConstructed: boolean): number =>
  (isConstructed ? 0xa0 : 0x80) | n;

const CONSTRUCTED = 0x20;
/** Most elements of indefinite length inside each other. Each level reads the inner ones again. */
const NESTING_MAX = 16;
const DAY_MS = 86_400_000;

const malformed = (why: string): Fault => new Fault("SHORT", `malformed ASN.1: ${why}`);

/** One element: its tag and what is inside. */
export class Der {
  readonly tag: number;
  readonly content: Uint8Array;
  /** The element with its tag and length, as signatures cover it. */
  readonly whole: Uint8Array;

  constructor(tag: number, content: Uint8Array, whole: Uint8Array) {
    this.tag = tag;
    this.content = content;
    this.whole = whole;
  }

  /** The only element of `bytes`. Zeros may follow it, as some stores are padded. */
  static only(bytes: Uint8Array): Der {
    const { element, end } = elementAt(bytes, 0, 0);
    if (bytes.subarray(end).some((byte) => byte !== 0)) throw malformed("bytes after the end");
    return element;
  }

  /** The first element of `bytes`, whatever follows it. */
  static first(bytes: Uint8Array): Der {
    return elementAt(bytes, 0, 0).element;
  }

  get isConstructed(): boolean {
    return (this.tag & CONSTRUCTED) !== 0;
  }

  /** The elements inside. With `tag`, this element must have that tag. */
  children(tag?: number): Der[] {
    if (tag !== undefined) this.expect(tag);
    if (!this.isConstructed) throw malformed("an element has nothing inside");
    const found: Der[] = [];
    for (let at = 0; at < this.content.length;) {
      const { element, end } = elementAt(this.content, at, 0);
      found.push(element);
      at = end;
    }
    return found;
  }

  expect(tag: number): this {
    if (this.tag === tag) return this;
    throw malformed(`expected tag ${tag.toString(16)}, found ${this.tag.toString(16)}`);
  }

  /** An object identifier in dotted form. */
  get oid(): string {
    const bytes = this.expect(Tag.oid).content;
    const parts: bigint[] = [];
    let part = 0n;
    for (const byte of bytes) {
      part = (part << 7n) | BigInt(byte & 0x7f);
      if (part >> 128n !== 0n) throw malformed("an object identifier has a huge part");
      if ((byte & 0x80) !== 0) continue;
      parts.push(part);
      part = 0n;
    }
    const [first] = parts;
    if (first === undefined || ((bytes.at(-1) ?? 0) & 0x80) !== 0) {
      throw malformed("an object identifier is cut short");
    }
    const root = first < 80n ? first / 40n : 2n;
    return [root, first - 40n * root, ...parts.slice(1)].join(".");
  }

  /** An integer that fits a number exactly, for example a version or a count. */
  get int(): number {
    const { content } = this.expect(Tag.integer);
    if (content.length === 0 || content.length > 6) throw malformed("an integer is out of range");
    const first = content[0] > 127 ? content[0] - 256 : content[0];
    return content.subarray(1).reduce((value, byte) => value * 256 + byte, first);
  }

  get bool(): boolean {
    return this.expect(Tag.boolean).content.some((byte) => byte !== 0);
  }

  /** An octet string; its parts joined where it is written in parts. */
  get octets(): Uint8Array {
    return this.tag === (Tag.octetString | CONSTRUCTED)
      ? concat(this.children().map((part) => part.octets))
      : this.expect(Tag.octetString).content;
  }

  /** A bit string whose last byte is full. */
  get bits(): Uint8Array {
    const { content } = this.expect(Tag.bitString);
    if (content.length === 0 || content[0] > 7) throw malformed("a bit string is cut short");
    return content.subarray(1);
  }

  /** Milliseconds since 1970. */
  get time(): number {
    const [year, month, day, hour, minute, second] = this.#timeParts();
    return daysSince1970(year, month, day) * DAY_MS + ((hour * 60 + minute) * 60 + second) * 1000;
  }

  /** The day of a time, for people: `2031-01-31`. */
  get day(): string {
    return this.#timeParts().slice(0, 3).map((part) => String(part).padStart(2, "0")).join("-");
  }

  #timeParts(): number[] {
    const isShort = this.tag === Tag.utcTime;
    if (!isShort) this.expect(Tag.generalizedTime);
    const text = String.fromCharCode(...this.content.subarray(0, 32));
    const pattern = isShort
      ? /^(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?Z$/
      : /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(?:\.\d+)?Z$/;
    const found = pattern.exec(text);
    const [year, ...rest] = found?.slice(1).map((part) => Number(part ?? 0)) ?? [];
    // Two digits stand for 1950 to 2049 (RFC 5280).
    const parts = [isShort ? year + (year < 50 ? 2000 : 1900) : year, ...rest];
    if (found === null || !isInCalendar(parts)) {
      throw malformed(`not a time: ${JSON.stringify(text)}`);
    }
    return parts;
  }
}

/** An element with `parts` as its content, of less than 64 KiB. */
export function derOf(tag: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const content = concat(parts);
  const { length } = content;
  const size = length < 128
    ? [length]
    : length < 256
    ? [0x81, length]
    : [0x82, length >> 8, length & 255];
  return concat([Uint8Array.from([tag, ...size]), content]);
}

function elementAt(bytes: Uint8Array, start: number, depth: number): { element: Der; end: number } {
  const tag = bytes[start];
  const first = bytes[start + 1];
  if (tag === undefined || first === undefined) throw malformed("it ends too early");
  if ((tag & 0x1f) === 0x1f) throw malformed("a tag of several bytes");
  if (first === 0x80) return indefinite(bytes, start, depth);
  let at = start + 2;
  let length = first;
  if (first > 0x80) {
    const size = first & 0x7f;
    if (size > 4) throw malformed("an impossible length");
    length = 0;
    for (let i = 0; i < size; i++) length = length * 256 + (bytes[at + i] ?? NaN);
    at += size;
  }
  const end = at + length;
  if (!(end <= bytes.length)) throw malformed("it ends too early");
  return { element: new Der(tag, bytes.subarray(at, end), bytes.subarray(start, end)), end };
}

/** Reads elements until one of two zero bytes ends them. */
function indefinite(
  bytes: Uint8Array,
  start: number,
  depth: number,
): { element: Der; end: number } {
  if ((bytes[start] & CONSTRUCTED) === 0 || depth >= NESTING_MAX) throw malformed("a bad length");
  let at = start + 2;
  while (bytes[at] !== 0 || bytes[at + 1] !== 0) at = elementAt(bytes, at, depth + 1).end;
  const end = at + 2;
  const content = bytes.subarray(start + 2, at);
  return { element: new Der(bytes[start], content, bytes.subarray(start, end)), end };
}

function isInCalendar([year, month, day, hour, minute, second]: readonly number[]): boolean {
  const days = daysSince1970(year, month + 1, 1) - daysSince1970(year, month, 1);
  return month >= 1 && month <= 12 && day >= 1 && day <= days && hour < 24 && minute < 60 &&
    second < 60;
}

/** Days from 1970-01-01 in the Gregorian calendar; years are counted from March. */
function daysSince1970(year: number, month: number, day: number): number {
  const y = month <= 2 ? year - 1 : year;
  const era = Math.floor(y / 400);
  const yearOfEra = y - era * 400;
  const dayOfYear = Math.floor((153 * ((month + 9) % 12) + 2) / 5) + day - 1;
  const dayOfEra = yearOfEra * 365 + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100) +
    dayOfYear;
  return era * 146097 + dayOfEra - 719468;
}
