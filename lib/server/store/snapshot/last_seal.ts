// Checks a snapshot beside a running server. The last seal has the checksum of all bytes before it
// (storage.md 4), so nothing is decoded, and the server goes on between two pieces of the file.

import { adler32, ADLER32_START } from "../../../base/adler32.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import type { Disk, Done } from "../../../ports.ts";
import { compressionOf } from "../names.ts";
import { PIECE } from "../window.ts";
import { SEAL_SIZE } from "./reader.ts";

/** A compressed file passes unread, because unpacking cannot pause for the disk. */
export function checkLastSeal(disk: Disk, path: string, done: Done): void {
  if (compressionOf(path) !== "none") return done(null);
  const next = (at: number, sum: number): void =>
    disk.later("read", [path, at, PIECE], (bytes) => {
      if (isFault(bytes)) return done(bytes);
      // The last bytes of a piece may be the seal, so the next piece has them again.
      const end = Math.max(0, bytes.length - SEAL_SIZE);
      const all = adler32(sum, bytes, 0, end);
      if (bytes.length === PIECE) return next(at + end, all);
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
      if (bytes.length >= SEAL_SIZE && view.getBigInt64(end) === BigInt(all)) return done(null);
      done(new Fault("CHECKSUM", "wrong checksum in the last seal", { where: path }));
    });
  next(0, ADLER32_START);
}
