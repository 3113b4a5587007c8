// How a file ends that this server has written. needed_files.ts recognizes the file by that.

import type { Zxid } from "../../base/ids.ts";
import { Blocks } from "../../codec/bytes/blocks.ts";

/** Enough for the digest of a txn, and for the last checksum of a snapshot. */
export const TAIL_BYTES = 32;

export interface FileEnd {
  readonly path: string;
  /** Without the padding of a log. */
  readonly size: number;
  /** The bytes just before `size`. */
  readonly tail: Uint8Array;
}

export interface LogEnding extends FileEnd {
  readonly lastZxid: Zxid;
}

/** Each flush of a log takes a tail. */
const tails = new Blocks(64 * TAIL_BYTES);

/** A copy of the last bytes. */
export const tailOf = (bytes: Uint8Array): Uint8Array => tails.copy(bytes.subarray(-TAIL_BYTES));
