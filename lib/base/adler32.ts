// Adler-32 (RFC 1950), incremental: the checksum of log records and snapshot seals.

const MODULUS = 65521;
/** How many bytes may be summed before the sums must be reduced, to stay below 2^31. */
const RUN = 3800;

export const ADLER32_START = 1;

/** The checksum of what `sum` covers followed by `bytes[start..end)`; an unsigned 32-bit number. */
export function adler32(sum: number, bytes: Uint8Array, start = 0, end = bytes.length): number {
  let a = sum & 0xffff;
  let b = sum >>> 16;
  let at = start;
  while (at < end) {
    const stop = at + RUN < end ? at + RUN : end;
    while (at < stop) {
      a += bytes[at++];
      b += a;
    }
    a %= MODULUS;
    b %= MODULUS;
  }
  return ((b << 16) | a) >>> 0;
}

/** The same, twice as fast, for a caller that has a DataView: it reads whole words. */
export function adler32OfView(sum: number, view: DataView, start: number, end: number): number {
  let a = sum & 0xffff;
  let b = sum >>> 16;
  let at = start;
  while (at < end) {
    const stop = at + RUN < end ? at + RUN : end;
    for (; stop - at >= 8; at += 8) {
      // Each of these four numbers has two bytes in its halves. A multiplication by two weights
      // leaves the weighted sum of the bytes in its upper half. The weights for `b` are 8 to 1.
      const first = view.getInt32(at, true);
      const second = view.getInt32(at + 4, true);
      const bytes02 = first & 0xff00ff;
      const bytes13 = (first >>> 8) & 0xff00ff;
      const bytes46 = second & 0xff00ff;
      const bytes57 = (second >>> 8) & 0xff00ff;
      const weighted = Math.imul(bytes02, 0x80006) + Math.imul(bytes13, 0x70005) +
        Math.imul(bytes46, 0x40002) + Math.imul(bytes57, 0x30001);
      b = (b + (a << 3) + (weighted >>> 16)) | 0;
      a = (a + (Math.imul(bytes02 + bytes13 + bytes46 + bytes57, 0x10001) >>> 16)) | 0;
    }
    while (at < stop) {
      a += view.getUint8(at++);
      b += a;
    }
    a %= MODULUS;
    b %= MODULUS;
  }
  return ((b << 16) | a) >>> 0;
}
