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

/** How many bytes may be summed in the halves of an int before the lower half overflows. */
const HALVES_RUN = 88;

/** The same, but faster, for a caller that has a DataView: it reads whole words. */
export function adler32OfView(sum: number, view: DataView, start: number, end: number): number {
  let a = sum & 0xffff;
  let b = sum >>> 16;
  let at = start;
  while (end - at >= 4) {
    const length = Math.min(end - at, HALVES_RUN) & ~3;
    // Each of the four bytes of a word has its own `a` and `b`, in one half of these numbers.
    let a02 = 0, a13 = 0, b02 = 0, b13 = 0;
    for (const stop = at + length; at < stop; at += 4) {
      const word = view.getInt32(at, true);
      b02 = (b02 + a02) | 0;
      b13 = (b13 + a13) | 0;
      a02 = (a02 + (word & 0xff00ff)) | 0;
      a13 = (a13 + ((word >>> 8) & 0xff00ff)) | 0;
    }
    const inWords = 4 * (a02 & 0xffff) + 3 * (a13 & 0xffff) + 2 * (a02 >>> 16) + (a13 >>> 16);
    b = (b + length * a + 4 * (sumOfHalves(b02) + sumOfHalves(b13)) + inWords) % MODULUS;
    a = (a + sumOfHalves(a02) + sumOfHalves(a13)) % MODULUS;
  }
  while (at < end) {
    a += view.getUint8(at++);
    b += a;
  }
  return ((b % MODULUS << 16) | a % MODULUS) >>> 0;
}

const sumOfHalves = (int: number): number => (int & 0xffff) + (int >>> 16);
