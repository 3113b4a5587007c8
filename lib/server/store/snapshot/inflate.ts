// Unpacks gzip (RFC 1952) synchronously and piece by piece. The runtime only has streams with
// callbacks, or functions for whole buffers; a snapshot may be larger than memory, and recovery must
// be synchronous. Several gzip members in a row are one stream, as for Java's GZIPInputStream.
//
// It calls pako's zlib functions, because pako's class Inflate unpacks all of its input at once.

import {
  Z_NO_FLUSH,
  Z_OK,
  Z_STREAM_END,
  zlibInflate,
  zlibInflateInit2,
  zlibInflateReset,
  ZStream,
} from "pako";
import { Fault } from "../../../base/errors.ts";
import type { Source } from "../window.ts";

/** Unpacked bytes per piece. */
const PIECE = 1 << 17;
/** For zlib: only gzip (16), with a window of 2^15 bytes. */
const GZIP_WINDOW_BITS = 16 + 15;

/** Returns the unpacked bytes of a gzip stream. Faults: CORRUPT, naming the error. */
export function gunzipSource(packed: Source): Source {
  const stream = new ZStream();
  zlibInflateInit2(stream, GZIP_WINDOW_BITS);
  let isAfterMember = false;
  return () => {
    stream.output = new Uint8Array(PIECE);
    stream.next_out = 0;
    stream.avail_out = PIECE;
    while (stream.avail_out > 0) {
      if (!refill(stream, packed)) {
        if (isAfterMember) break;
        throw damaged("the data ends too early");
      }
      if (isAfterMember) zlibInflateReset(stream);
      const status = zlibInflate(stream, Z_NO_FLUSH);
      isAfterMember = status === Z_STREAM_END;
      if (!isAfterMember && status !== Z_OK) throw damaged(stream.msg);
    }
    return stream.next_out === 0 ? null : stream.output.subarray(0, stream.next_out);
  };
}

/** False if no input is left. */
function refill(stream: ZStream, packed: Source): boolean {
  while (stream.avail_in === 0) {
    const piece = packed();
    if (piece === null) return false;
    stream.input = piece;
    stream.next_in = 0;
    stream.avail_in = piece.length;
  }
  return true;
}

const damaged = (what: string): Fault => new Fault("CORRUPT", `damaged gzip stream: ${what}`);
