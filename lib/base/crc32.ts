// CRC-32 (IEEE 802.3, as zlib): the node digest of storage.md 5.1. Eight bytes a step from eight
// tables; a digest is computed on every change of a znode, so this is a hot path.

/** {@link crc32Change} reaches this many bytes at the end of a message. */
const REACH = 64;

/** At `256 * k + byte`: what that byte adds to the checksum when `k` bytes follow it. */
const TERMS = makeTerms();

function makeTerms(): Int32Array {
  const terms = new Int32Array(256 * REACH);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1;
    terms[byte] = crc;
  }
  for (let at = 256; at < terms.length; at++) {
    const previous = terms[at - 256];
    terms[at] = (previous >>> 8) ^ terms[previous & 0xff];
  }
  return terms;
}

export const CRC32_START = 0;

/** The checksum of what `sum` covers followed by `bytes[start..end)`; an unsigned 32-bit number. */
export function crc32(sum: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  const t = TERMS;
  let crc = ~sum;
  let at = start;
  for (; end - at >= 8; at += 8) {
    crc ^= bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
    crc = t[0x300 | bytes[at + 4]] ^ t[0x200 | bytes[at + 5]] ^ t[0x100 | bytes[at + 6]] ^
      t[bytes[at + 7]] ^ t[0x700 | (crc & 0xff)] ^ t[0x600 | ((crc >>> 8) & 0xff)] ^
      t[0x500 | ((crc >>> 16) & 0xff)] ^ t[0x400 | (crc >>> 24)];
  }
  while (at < end) crc = (crc >>> 8) ^ t[(crc ^ bytes[at++]) & 0xff];
  return ~crc >>> 0;
}

/** The same as a signed number, for a caller that has a DataView: it reads whole words. */
export function crc32OfView(sum: number, view: DataView, start: number, end: number): number {
  let crc = ~sum;
  let at = start;
  for (; end - at >= 8; at += 8) {
    crc = afterLong(crc ^ view.getInt32(at, true), view.getInt32(at + 4, true));
  }
  if (end - at >= 4) {
    crc = afterInt(crc ^ view.getInt32(at, true));
    at += 4;
  }
  while (at < end) crc = (crc >>> 8) ^ TERMS[(crc ^ view.getUint8(at++)) & 0xff];
  return ~crc;
}

/** The same for the ints at these offsets of a view. */
export function crc32OfInts(sum: number, view: DataView, offsets: Uint8Array): number {
  let crc = ~sum;
  let i = 0;
  for (; offsets.length - i >= 2; i += 2) {
    crc = afterLong(crc ^ view.getInt32(offsets[i], true), view.getInt32(offsets[i + 1], true));
  }
  if (i < offsets.length) crc = afterInt(crc ^ view.getInt32(offsets[i], true));
  return ~crc;
}

const afterLong = (crc: number, next: number): number =>
  afterInt(next) ^ TERMS[0x700 | (crc & 0xff)] ^ TERMS[0x600 | ((crc >>> 8) & 0xff)] ^
  TERMS[0x500 | ((crc >>> 16) & 0xff)] ^ TERMS[0x400 | (crc >>> 24)];

const afterInt = (crc: number): number =>
  TERMS[0x300 | (crc & 0xff)] ^ TERMS[0x200 | ((crc >>> 8) & 0xff)] ^
  TERMS[0x100 | ((crc >>> 16) & 0xff)] ^ TERMS[crc >>> 24];

/**
 * Which bits of a checksum flip when the bits `flipped` of a big-endian int flip in its message.
 * `following` bytes come after the int, at most 60. CRC-32 is linear, so the rest of the message
 * does not matter.
 */
export function crc32Change(flipped: number, following: number): number {
  let change = 0;
  for (let bits = flipped | 0, row = following << 8; bits !== 0; bits >>>= 8, row += 256) {
    change ^= TERMS[row | (bits & 0xff)];
  }
  return change;
}
