// CRC-32 of a znode's data. For long data, the runtime's code is several times as fast as ours.

import * as zlib from "node:zlib";
import { crc32 } from "../../base/crc32.ts";

/** For shorter data, the call into the runtime costs more than it saves. */
export const LONG_DATA = 512;

/** Node has it from 20.15 on. */
const native: typeof zlib.crc32 | undefined = zlib.crc32;

/** Continues a checksum with the data. Both checksums are signed. */
export function dataSum(sum: number, data: Uint8Array): number {
  if (data.length < LONG_DATA || native === undefined) return crc32(sum, data) | 0;
  // In optimized code, Deno 2.3 and 2.4 misread a checksum whose highest bit is set. Our own code
  // goes on until that bit is clear, which takes one byte on average.
  let head = sum | 0;
  let at = 0;
  for (; head < 0 && at < data.length; at++) head = crc32(head, data, at, at + 1) | 0;
  return at === data.length ? head : native(at === 0 ? data : data.subarray(at), head) | 0;
}
