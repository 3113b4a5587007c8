// Copies a range of bytes. The runtime copies only whole arrays, and to create an array for a short
// range takes longer than to copy the range word by word.

/** The runtime copies longer ranges. */
export const SHORT_COPY = 256;

/** Copies `from[start..end)` to `to[at..]`. The two ranges must not overlap. */
export function copyRange(
  from: DataView,
  start: number,
  end: number,
  to: DataView,
  at: number,
): void {
  const length = end - start;
  if (length > SHORT_COPY) return bytesOf(to, at, length).set(bytesOf(from, start, length));
  let i = 0;
  for (; length - i >= 8; i += 8) {
    to.setInt32(at + i, from.getInt32(start + i, true), true);
    to.setInt32(at + i + 4, from.getInt32(start + i + 4, true), true);
  }
  if (length - i >= 4) {
    to.setInt32(at + i, from.getInt32(start + i, true), true);
    i += 4;
  }
  for (; i < length; i++) to.setUint8(at + i, from.getUint8(start + i));
}

/** `slice` first fills its copy with zeros, which takes a third of its time at 100 kB. */
export const copyOf = (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes);

const bytesOf = (view: DataView, start: number, length: number): Uint8Array =>
  new Uint8Array(view.buffer, view.byteOffset + start, length);
