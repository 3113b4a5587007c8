// Unpacks a stream of a capture if it is gzip, or zstd where the runtime has that. pcap.ts names
// the compression of a stream that stays packed.

import { concat } from "@std/bytes";
import zlib, { type Gunzip } from "node:zlib";
import { Fault } from "../../../base/errors.ts";
import { compressionOf } from "./pcap.ts";

const MAGIC_SIZE = 4;
const ZSTD_FLUSH = 1;
const FRAMES_HINT = "or it has several frames; then try zstd -dc FILE | zkpeer decode -";

/** Node has zstd since 22.15. Its stream has the same methods as that of gzip. */
const zstd = zlib as {
  createZstdDecompress?(options: { finishFlush: number }): Gunzip;
};

/** Of a file that ends too early, the part that is there is decoded, as of one that is not packed. */
function unpackerOf(compression: string | null): Gunzip | undefined {
  if (compression === "gzip") {
    return zlib.createGunzip({ finishFlush: zlib.constants.Z_SYNC_FLUSH });
  }
  if (compression === "zstd") return zstd.createZstdDecompress?.({ finishFlush: ZSTD_FLUSH });
}

/** A caller that stops early ends the source too. Faults: CORRUPT. */
export async function* unpacked(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = withMagic(source);
  let isPacked = false;
  try {
    const { value: first } = await chunks.next();
    const unpack = unpackerOf(compressionOf(first));
    isPacked = unpack !== undefined;
    if (unpack !== undefined) return yield* inflated(unpack, first, chunks);
    yield first;
    yield* chunks;
  } finally {
    // The unpacking reads ahead. Waiting for that read could take as long as the source is silent.
    const ending = chunks.return(undefined);
    if (isPacked) ending.catch(() => null);
    else await ending;
  }
}

/** The same bytes. There is always a first chunk, and it is long enough to show the format. */
async function* withMagic(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Uint8Array = new Uint8Array(0);
  for await (const chunk of source) {
    if (!(chunk instanceof Uint8Array)) {
      throw new TypeError("a capture is a stream of bytes; open it without an encoding");
    }
    if (head.length >= MAGIC_SIZE) yield chunk;
    else if ((head = concat([head, chunk])).length >= MAGIC_SIZE) yield head;
  }
  if (head.length < MAGIC_SIZE) yield head;
}

async function* inflated(
  unpack: Gunzip,
  first: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const compression = compressionOf(first);
  let written = 0;
  const write = (chunk: Uint8Array): Promise<unknown> => {
    written += chunk.length;
    return new Promise((done) => unpack.write(chunk, done));
  };
  const feed = async (): Promise<void> => {
    await write(first);
    for await (const chunk of rest) await write(chunk);
    unpack.end();
  };
  let ofSource: Error | null = null;
  feed().catch((error: Error) => unpack.destroy(ofSource = error));
  try {
    yield* unpack;
    // Deno 2.9 stops after the first frame, and says nothing.
    if (compression === "zstd" && unpack.bytesWritten < written) throw new Error("bytes are left");
  } catch (error) {
    if (error === ofSource || !(error instanceof Error)) throw error;
    throw new Fault("CORRUPT", `the ${compression} stream is damaged: ${error.message}`, {
      ...compression === "zstd" && { hint: FRAMES_HINT },
      cause: error,
    });
  }
}
