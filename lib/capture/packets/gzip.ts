// Unpacks a stream of a capture if it is gzip.

import { concat } from "@std/bytes";
import { constants as zlib, createGunzip } from "node:zlib";
import { Fault } from "../../base/errors.ts";
import { isGzip } from "./pcap.ts";

const MAGIC_SIZE = 4;

/** A caller that stops early ends the source too. Faults: CORRUPT. */
export async function* unpacked(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const chunks = withMagic(source);
  let isPacked = false;
  try {
    const { value: first } = await chunks.next();
    isPacked = isGzip(first);
    if (isPacked) return yield* inflated(first, chunks);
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
  first: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  // Of a file that ends too early, the part that is there is decoded, as of one that is not packed.
  const unpack = createGunzip({ finishFlush: zlib.Z_SYNC_FLUSH });
  const write = (chunk: Uint8Array): Promise<unknown> =>
    new Promise((done) => unpack.write(chunk, done));
  const feed = async (): Promise<void> => {
    await write(first);
    for await (const chunk of rest) await write(chunk);
    unpack.end();
  };
  feed().catch((error: Error) => unpack.destroy(error));
  try {
    yield* unpack;
  } catch (error) {
    if (!(error instanceof Error && "code" in error && String(error.code).startsWith("Z_"))) {
      throw error;
    }
    throw new Fault("CORRUPT", `the gzip stream is damaged: ${error.message}`, { cause: error });
  }
}
