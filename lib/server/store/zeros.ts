// Finds where zeros begin and end in a file. A log that was not closed ends in up to 64 MiB of them
// by default, and a start must make sure that no record hides there.

import type { ReadingDisk } from "./reading_disk.ts";
import { fileSource } from "./window.ts";

/** Bytes that one step compares. */
const STEP = 32;

/** The number of zeros at the start of `bytes`. */
export function leadingZeros(bytes: Uint8Array): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const lastStep = bytes.length - STEP;
  let at = 0;
  while (at <= lastStep && (bitsOf16(view, at) | bitsOf16(view, at + 16)) === 0) at += STEP;
  while (at < bytes.length && bytes[at] === 0) at += 1;
  return at;
}

/** Zero only if all 16 bytes at `at` are zero. */
const bitsOf16 = (view: DataView, at: number): number =>
  view.getInt32(at, true) | view.getInt32(at + 4, true) |
  view.getInt32(at + 8, true) | view.getInt32(at + 12, true);

/** Position of the first non-zero byte, from `from` on; null if there is none. */
export function firstNonZero(disk: ReadingDisk, path: string, from: number): number | null {
  const source = fileSource(disk, path, from, true);
  for (let at = from, piece = source(); piece !== null; at += piece.length, piece = source()) {
    const zeros = leadingZeros(piece);
    if (zeros < piece.length) return at + zeros;
  }
  return null;
}

/** Position after the last non-zero byte, from `from` on; `from` if there is none. */
export function endOfData(disk: ReadingDisk, path: string, from: number): number {
  const source = fileSource(disk, path, from, true);
  let end = from;
  for (let at = from, piece = source(); piece !== null; at += piece.length, piece = source()) {
    const length = trimmedLength(piece);
    if (length > 0) end = at + length;
  }
  return end;
}

/** No log has this many zeros among its records, unless jute.maxbuffer is raised. */
const PADDING_PROOF = 1 << 20;

/** The length of a log without its padding. It reads a few pieces, and not all of the padding. */
export function unpaddedSize(disk: ReadingDisk, path: string): number {
  let [data, padding] = [0, disk.size(path) ?? 0];
  const lengthAt = (from: number, length: number): number =>
    trimmedLength(disk.read(path, from, length));
  if (padding === 0 || lengthAt(padding - 1, 1) === 1) return padding;
  while (padding - data > PADDING_PROOF) {
    const middle = Math.floor((data + padding) / 2);
    const length = lengthAt(middle, PADDING_PROOF);
    if (length === 0) padding = middle;
    else data = middle + length;
  }
  return data >= padding ? data : data + lengthAt(data, padding - data);
}

/** The length without the zeros at the end. */
function trimmedLength(bytes: Uint8Array): number {
  if (leadingZeros(bytes) === bytes.length) return 0;
  let length = bytes.length;
  while (bytes[length - 1] === 0) length -= 1;
  return length;
}
