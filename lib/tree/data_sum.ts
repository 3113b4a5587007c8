// CRC-32 of a znode's data. For long data, the runtime's code is several times as fast as ours.

import * as zlib from "node:zlib";
import { crc32 } from "../base/crc32.ts";

/** For shorter data, the call into the runtime costs more than it saves. */
export const LONG_DATA = 512;

/** Node has it from 20.15 on. */
const native: typeof zlib.crc32 | undefined = zlib.crc32;

/** Continues a checksum with the data. Both checksums are signed. */
export function dataSum(sum: number, data: Uint8Array): number {
  if (data.length < LONG_DATA || native === undefined) return crc32(sum, data) | 0;
  return native(data, sum >>> 0) | 0;
}
