// Reading Jute: a cursor over one Uint8Array and one DataView (client.md 1). Everything is
// big-endian. A record that ends too early is a Fault "SHORT", never a RangeError of the view. An
// impossible length is a Fault "LENGTH"; nothing is allocated for it.
//
// Must agree with Java's BinaryInputArchive, and for text with its UTF-8 decoder (client.md 1.3).

import { Buffer } from "node:buffer";
import { assert } from "../../base/assert.ts";
import { Fault } from "../../base/errors.ts";

/** Up to this length, a loop over the characters is faster than a call into the runtime. */
const SHORT_TEXT = 24;
/**
 * For each short length, the bytes decoded last and their text; null unless they are ASCII.
 * Many texts come again and again, such as the scheme and id of an access list.
 */
const UNITS = Array.from({ length: SHORT_TEXT + 1 }, (_, length) => [...new Uint8Array(length)]);
const TEXTS = UNITS.map((units): string | null => String.fromCharCode(...units));

/** Reads Jute values from bytes, one after another. Faults: SHORT, LENGTH. */
export class Input {
  /** The bytes that are read. */
  bytes: Uint8Array;
  /** Covers the whole memory that `bytes` is a view of; kept while frames of one chunk are read. */
  dataView: DataView;
  /** That memory. To ask a view for its buffer is a call into the runtime. */
  #buffer: ArrayBufferLike;
  /** Where `bytes` starts in that memory. */
  #base: number;
  /** Index of the next byte. */
  at: number;
  /** Index after the last byte that may be read. */
  end: number;
  /** Longest buffer or string that is accepted, in bytes (`jute.maxbuffer` and its extra). */
  limit: number;

  /** Reads `bytes[start..end)`, and refuses a buffer or string that is longer than `limit`. */
  constructor(bytes: Uint8Array, start = 0, end = bytes.length, limit = 0x7fffffff) {
    assert(end <= bytes.length, "an input ends within its bytes");
    this.bytes = bytes;
    this.#buffer = bytes.buffer;
    this.dataView = new DataView(this.#buffer);
    this.#base = bytes.byteOffset;
    this.at = start;
    this.end = end;
    this.limit = limit;
  }

  /** Points this cursor at other bytes. The DataView is kept when they are in the same chunk. */
  reset(bytes: Uint8Array, start = 0, end = bytes.length): this {
    assert(end <= bytes.length, "an input ends within its bytes");
    if (bytes !== this.bytes) {
      this.bytes = bytes;
      this.#base = bytes.byteOffset;
      const { buffer } = bytes;
      if (buffer !== this.#buffer) {
        this.#buffer = buffer;
        this.dataView = new DataView(buffer);
      }
    }
    this.at = start;
    this.end = end;
    return this;
  }

  /** How many bytes are unread. */
  get left(): number {
    return this.end - this.at;
  }

  /** One signed byte. */
  byte(): number {
    const at = this.at;
    if (at + 1 > this.end) this.#short(1);
    this.at = at + 1;
    return (this.bytes[at] << 24) >> 24;
  }

  /** Any non-zero byte is true. */
  boolean(): boolean {
    const at = this.at;
    if (at + 1 > this.end) this.#short(1);
    this.at = at + 1;
    return this.bytes[at] !== 0;
  }

  /** A signed number of four bytes. */
  int(): number {
    return this.dataView.getInt32(this.run(4));
  }

  /** A signed number of eight bytes. */
  long(): bigint {
    return this.dataView.getBigInt64(this.run(8));
  }

  /** Skips a long and returns whether its two signed words are these. Creates no bigint. */
  longIs(hi: number, lo: number): boolean {
    const at = this.run(8);
    return this.dataView.getInt32(at) === hi && this.dataView.getInt32(at + 4) === lo;
  }

  /** A floating-point number of four bytes. */
  float(): number {
    return this.dataView.getFloat32(this.run(4));
  }

  /** A floating-point number of eight bytes. */
  double(): number {
    return this.dataView.getFloat64(this.run(8));
  }

  /**
   * Skips `length` bytes of fixed-size fields; returns where they start in {@link dataView}.
   * Generated readers use it, to check the bounds once for several fields.
   */
  run(length: number): number {
    const at = this.at;
    if (at + length > this.end) this.#short(length);
    this.at = at + length;
    return at + this.#base;
  }

  /** A view into this input's bytes. Copy it to keep it. */
  buffer(): Uint8Array | null {
    const length = this.#length("buffer");
    if (length < 0) return null;
    const at = this.at;
    this.at = at + length;
    return this.#view(at, length);
  }

  /** A length and UTF-8 text. The length −1 is null. */
  ustring(): string | null {
    const length = this.#length("string");
    if (length < 0) return null;
    const at = this.at;
    this.at = at + length;
    return decodeText(this.bytes, at, at + length);
  }

  /** Item count of a vector: −1 for null; any other negative count reads as empty. */
  count(): number {
    const count = this.int();
    return count === -1 ? -1 : count < 0 ? 0 : count;
  }

  /** A count and that many items. The count −1 is null. */
  vector<T>(item: (input: Input) => T): T[] | null {
    const count = this.count();
    if (count < 0) return null;
    if (count === 1) return [item(this)]; // push() would allocate room for 17 items
    const items: T[] = []; // grows as items arrive: a false count allocates nothing
    for (let i = 0; i < count; i++) items.push(item(this));
    return items;
  }

  /** `length` bytes as a view, or a Fault when there are fewer. */
  take(length: number): Uint8Array {
    const at = this.at;
    if (length > this.end - at) this.#short(length);
    this.at = at + length;
    return this.#view(at, length);
  }

  /** The unread bytes as a view. They stay unread. */
  rest(): Uint8Array {
    return this.#view(this.at, this.left);
  }

  /** A view of a Buffer must be a Buffer too, so that case needs the slower subarray(). */
  #view(at: number, length: number): Uint8Array {
    const { bytes } = this;
    if (bytes.constructor !== Uint8Array) return bytes.subarray(at, at + length);
    return new Uint8Array(this.#buffer, this.#base + at, length);
  }

  #length(what: string): number {
    const start = this.at;
    const length = this.int();
    if (length === -1) return -1;
    if (length < 0 || length > this.limit) {
      this.at = start;
      throw new Fault("LENGTH", `Unreasonable length = ${length} of a ${what}`, {
        where: `byte ${start}`,
        length,
        limit: this.limit,
      });
    }
    if (length > this.end - this.at) this.#short(length);
    return length;
  }

  #short(need: number): never {
    throw new Fault("SHORT", `the record ends ${need - this.left} bytes too early`, {
      where: `byte ${this.at} of ${this.end}`,
      need,
      left: this.left,
    });
  }
}

/** Text of `bytes[start..end)` as Java decodes it: UTF-8, malformed parts become U+FFFD. */
export function decodeText(bytes: Uint8Array, start: number, end: number): string {
  if (end <= start) return "";
  if (end - start <= SHORT_TEXT) {
    const text = decodeShort(bytes, start, end);
    if (text !== null) return text;
  }
  const text = decodeUtf8(bytes, start, end);
  // Java decodes some malformed bytes differently. They always show up as U+FFFD here.
  return text.includes("\ufffd") ? decodeWithSurrogates(bytes, start, end) : text;
}

/** Decodes ASCII; null when the bytes are not ASCII. */
function decodeShort(bytes: Uint8Array, start: number, end: number): string | null {
  const units = UNITS[end - start];
  let all = 0;
  let changed = 0;
  for (let i = 0; i < units.length; i++) {
    const byte = bytes[start + i];
    all |= byte;
    changed |= byte ^ units[i];
    units[i] = byte;
  }
  if (changed === 0) return TEXTS[units.length];
  return TEXTS[units.length] = all < 0x80 ? String.fromCharCode.apply(null, units) : null;
}

/**
 * Buffer's toString calls this method on both runtimes. Called directly, it needs no Buffer around
 * the bytes, which would cost as much as the decoding.
 */
const slice: unknown = Reflect.get(Buffer.prototype, "utf8Slice");
const decodeUtf8 = typeof slice === "function"
  ? (bytes: Uint8Array, start: number, end: number): string => slice.call(bytes, start, end)
  : (bytes: Uint8Array, start: number, end: number): string =>
    Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString("utf8");

/**
 * Java decodes an encoded surrogate (ED A0..BF, with or without its third byte) to one U+FFFD, our
 * runtimes decode it to one per byte (client.md 1.3). So such sequences are replaced before
 * decoding.
 */
function decodeWithSurrogates(bytes: Uint8Array, start: number, end: number): string {
  let text = "";
  let from = start;
  let at = start;
  while (at < end) {
    const second = at + 1 < end ? bytes[at + 1] : 0;
    if (bytes[at] !== 0xed || second < 0xa0 || second > 0xbf) {
      at += 1;
      continue;
    }
    text += decodeUtf8(bytes, from, at) + "\ufffd";
    at += at + 2 < end && (bytes[at + 2] & 0xc0) === 0x80 ? 3 : 2;
    from = at;
  }
  return text + decodeUtf8(bytes, from, end);
}
