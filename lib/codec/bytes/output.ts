// Writing Jute: a scratch buffer that grows, is handed out once and then reused. Each connection
// has one scratch and writes once per step: reserve four bytes, write the body,
// patch the length.
//
// Must agree with Java's BinaryOutputArchive: text goes out one UTF-16 unit at a time, so a
// character outside the basic plane becomes two three-byte groups (client.md 1.3).

import { Buffer } from "node:buffer";
import { copyOf, copyRange } from "../../base/copy.ts";

const START_SIZE = 256;
/** Longer text goes through the runtime's encoder first, which is fast while the text is ASCII. */
const LONG_TEXT = 48;
/** From this length on, a list of text is joined and encoded in one call. */
const MANY_TEXTS = 16;
/** For a shorter copy, the view costs more than it saves. */
const LONG_COPY = 4096;
/** A scratch that grew larger than this is replaced by a small one. */
const KEEP_SIZE = 1 << 20;

/**
 * Writes text as UTF-8 into at most `room` bytes, whole characters only; returns the byte count.
 */
type WriteUtf8 = (bytes: Uint8Array, text: string, at: number, room: number) => number;

/** As in input.ts: the method behind Buffer's write needs no Buffer around the target. */
const write: unknown = Reflect.get(Buffer.prototype, "utf8Write");
const encoder = new TextEncoder();
const writeUtf8: WriteUtf8 = typeof write === "function"
  ? (bytes, text, at, room) => write.call(bytes, text, at, room)
  : (bytes, text, at, room) => encoder.encodeInto(text, bytes.subarray(at, at + room)).written;

/** Writes Jute values into memory that grows. {@link take} returns the bytes. */
export class Output {
  /** The memory that is written to. It is longer than what was written; for generated writers. */
  bytes: Uint8Array;
  /** A view of {@link bytes}. Both are replaced when the memory grows. */
  dataView: DataView;
  /** The buffer of both. To ask an array for its buffer is a call into the runtime. */
  #buffer: ArrayBufferLike;
  #size = 0;

  /** `startSize` is the first size of the memory, in bytes. */
  constructor(startSize = START_SIZE) {
    this.bytes = new Uint8Array(startSize);
    this.#buffer = this.bytes.buffer;
    this.dataView = new DataView(this.#buffer);
  }

  /** Bytes written since the last reset. */
  get size(): number {
    return this.#size;
  }

  /** Bytes that can be written without growing. */
  get capacity(): number {
    return this.bytes.length;
  }

  /** One byte. */
  byte(value: number): void {
    const at = this.run(1);
    this.bytes[at] = value;
  }

  /** One byte, 1 or 0. */
  boolean(value: boolean): void {
    const at = this.run(1);
    this.bytes[at] = value ? 1 : 0;
  }

  /** A signed number of four bytes. */
  int(value: number): void {
    const at = this.run(4);
    this.dataView.setInt32(at, value);
  }

  /** A signed number of eight bytes. */
  long(value: bigint): void {
    const at = this.run(8);
    this.dataView.setBigInt64(at, value);
  }

  /** A long given as its two signed words. */
  words(hi: number, lo: number): void {
    const at = this.run(8);
    this.dataView.setInt32(at, hi);
    this.dataView.setInt32(at + 4, lo);
  }

  /** A floating-point number of four bytes. */
  float(value: number): void {
    const at = this.run(4);
    this.dataView.setFloat32(at, value);
  }

  /** A floating-point number of eight bytes. */
  double(value: number): void {
    const at = this.run(8);
    this.dataView.setFloat64(at, value);
  }

  /** A length and the bytes. Null is the length −1. */
  buffer(value: Uint8Array | null): void {
    if (value === null) return this.int(-1);
    const at = this.run(4 + value.length);
    this.dataView.setInt32(at, value.length);
    this.bytes.set(value, at + 4);
  }

  /** A length and UTF-8 text. Null is the length −1. */
  ustring(value: string | null): void {
    if (value === null) return this.int(-1);
    const length = value.length;
    if (length > LONG_TEXT) {
      // Text that is not ASCII takes more bytes. Four bytes of extra room are enough to notice
      // that.
      const at = this.run(4 + length + 4);
      if (writeUtf8(this.bytes, value, at + 4, length + 4) === length) {
        this.dataView.setInt32(at, length);
        this.#size = at + 4 + length;
        return;
      }
      this.#size = at;
    }
    const at = this.run(4 + 3 * length);
    const stop = length <= LONG_TEXT && encodeAscii(value, this.dataView, at + 4)
      ? at + 4 + length
      : encodeUnits(value, this.bytes, at + 4);
    this.dataView.setInt32(at, stop - at - 4);
    this.#size = stop;
  }

  /** Like {@link ustring}, but with four bytes for a character outside the basic plane. */
  utf8(value: string): void {
    const at = this.run(4 + 3 * value.length);
    this.#size = at + 4 + writeUtf8(this.bytes, value, at + 4, 3 * value.length);
    this.patchLength(at);
  }

  /** A count and the items. Null is the count −1. */
  vector<T>(items: readonly T[] | null, item: (out: Output, value: T) => void): void {
    if (items === null) return this.int(-1);
    this.int(items.length);
    for (let i = 0; i < items.length; i++) item(this, items[i]);
  }

  /** A {@link vector} of text. Many ASCII names go through the runtime's encoder in one call. */
  ustrings(items: readonly (string | null)[] | null): void {
    if (items !== null && items.length >= MANY_TEXTS && !items.includes(null)) {
      // Four characters keep the place of each length.
      const joined = items.join("\0\0\0\0");
      const start = this.run(8 + joined.length + 4);
      if (writeUtf8(this.bytes, joined, start + 8, joined.length + 4) === joined.length) {
        this.dataView.setInt32(start, items.length);
        this.#size = start + 4;
        for (const { length } of items as readonly string[]) {
          this.dataView.setInt32(this.#size, length);
          this.#size += 4 + length;
        }
        return;
      }
      this.#size = start;
    }
    this.vector(items, (out, text) => out.ustring(text));
  }

  /** Writes bytes without a length. */
  raw(bytes: Uint8Array): void {
    if (bytes.length === 0) return;
    const at = this.run(bytes.length);
    this.bytes.set(bytes, at);
  }

  /** Writes `bytes[start..end)` without a length, and without creating a view. */
  rawRange(bytes: Uint8Array, start: number, end: number): void {
    let at = this.run(end - start);
    if (end - start > 128) {
      this.bytes.set(bytes.subarray(start, end), at);
      return;
    }
    const target = this.bytes;
    for (let from = start; from < end; from++) target[at++] = bytes[from];
  }

  /** The same from a DataView, which is faster. */
  rawView(view: DataView, start: number, end: number): void {
    const at = this.run(end - start);
    copyRange(view, start, end, this.dataView, at);
  }

  /** Writes the int 0, to be patched later; returns its position. */
  reserve(): number {
    this.int(0); // the memory may hold an earlier message
    return this.#size - 4;
  }

  /** Writes an int at a position returned by {@link reserve}. */
  patch(at: number, value: number): void {
    this.dataView.setInt32(at, value);
  }

  /** Writes at `at` how many bytes follow it: the length of a frame. */
  patchLength(at: number): void {
    this.dataView.setInt32(at, this.#size - at - 4);
  }

  /** Discards everything written after `size`. */
  rewind(size: number): void {
    this.#size = size;
  }

  /** What was written, valid until the next write or reset. */
  view(): Uint8Array {
    return this.viewFrom(0);
  }

  /**
   * What was written from `at` on, as a view. It stays valid until the scratch is reset or rewound
   * to before its end: later writes go after it.
   */
  viewFrom(at: number): Uint8Array {
    return new Uint8Array(this.#buffer, at, this.#size - at);
  }

  /** A copy of what was written. Resets the scratch. */
  take(): Uint8Array {
    const copy = this.#size > LONG_COPY ? copyOf(this.view()) : this.bytes.slice(0, this.#size);
    this.reset();
    return copy;
  }

  /**
   * What was written, handed over without a copy. The scratch continues with new memory. Used for
   * bytes that a socket keeps until they are sent.
   */
  give(): Uint8Array {
    const bytes = this.bytes.subarray(0, this.#size);
    this.renew();
    return bytes;
  }

  /** Like {@link reset}, but with new memory: views of what was written stay valid. */
  renew(): void {
    this.#allocate(START_SIZE);
    this.#size = 0;
  }

  /** Forgets what was written. */
  reset(): void {
    this.#size = 0;
    if (this.bytes.length > KEEP_SIZE) this.#allocate(START_SIZE);
  }

  /**
   * Makes room for `count` bytes and returns where they start. The caller must write all of them.
   * Generated writers use it, to check the bounds once for several fields.
   */
  run(count: number): number {
    const at = this.#size;
    const size = at + count;
    if (size > this.bytes.length) this.#grow(size);
    this.#size = size;
    return at;
  }

  /** Grows at once for this many further bytes. */
  expect(count: number): void {
    this.rewind(this.run(count));
  }

  #grow(size: number): void {
    const old = this.bytes;
    this.#allocate(Math.max(size, old.length * 2));
    this.bytes.set(old.subarray(0, this.#size));
  }

  #allocate(size: number): void {
    this.bytes = new Uint8Array(size);
    this.#buffer = this.bytes.buffer;
    this.dataView = new DataView(this.#buffer);
  }
}

/** Writes four characters a step. False if one is not ASCII: the bytes are then wrong. */
function encodeAscii(text: string, view: DataView, at: number): boolean {
  const { length } = text;
  let [i, bits] = [0, 0];
  for (; i + 4 <= length; i += 4) {
    const a = text.charCodeAt(i), b = text.charCodeAt(i + 1);
    const c = text.charCodeAt(i + 2), d = text.charCodeAt(i + 3);
    bits |= a | b | c | d;
    view.setInt32(at + i, a | b << 8 | c << 16 | d << 24, true);
  }
  for (; i < length; i++) {
    const unit = text.charCodeAt(i);
    bits |= unit;
    view.setUint8(at + i, unit);
  }
  return bits < 0x80;
}

/** Writes text one UTF-16 unit at a time from `at` on; returns the index after the last byte. */
export function encodeUnits(text: string, bytes: Uint8Array, at: number): number {
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) {
      bytes[at++] = unit;
    } else if (unit < 0x800) {
      bytes[at++] = 0xc0 | (unit >> 6);
      bytes[at++] = 0x80 | (unit & 0x3f);
    } else {
      bytes[at++] = 0xe0 | (unit >> 12);
      bytes[at++] = 0x80 | ((unit >> 6) & 0x3f);
      bytes[at++] = 0x80 | (unit & 0x3f);
    }
  }
  return at;
}
