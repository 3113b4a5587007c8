// Reads capture files and standard input piece by piece, unpacked when they are gzip.

import { open } from "node:fs/promises";
import process from "node:process";
import { constants as zlib, createGunzip } from "node:zlib";
import { isGzip } from "../../capture/packets/pcap.ts";

/** The bytes of a file, or of standard input for "-". Each piece is only valid until the next. */
export async function* chunksOf(file: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const raw = file === "-" ? stdinChunks(signal) : fileChunks(file, signal);
  try {
    yield* unpacked(raw);
  } finally {
    await raw.return(undefined); // a caller that stops early must not leave the file open
  }
}

async function* unpacked(raw: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  const first = await raw.next();
  if (first.done === true) return;
  const rest = resumed(first.value, raw);
  if (!isGzip(first.value)) return yield* rest;
  // Of a file that ends too early, the part that is there is decoded, as of one that is not packed.
  const unpack = createGunzip({ finishFlush: zlib.Z_SYNC_FLUSH });
  const feed = (async () => {
    for await (const chunk of rest) {
      if (!unpack.write(chunk.slice())) await new Promise((done) => unpack.once("drain", done));
    }
    unpack.end();
  })();
  feed.catch((error: Error) => unpack.destroy(error));
  yield* unpack;
  await feed;
}

async function* resumed(
  first: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  yield first;
  yield* rest;
}

async function* fileChunks(file: string, signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const handle = await open(file);
  const buffer = new Uint8Array(1 << 20);
  try {
    while (!signal.aborted) {
      const { bytesRead } = await handle.read(buffer, 0, buffer.length);
      if (bytesRead === 0) return;
      yield buffer.subarray(0, bytesRead);
    }
  } finally {
    await handle.close();
  }
}

/** Ends at the signal, also while it waits for bytes: a pipe may be open and silent for hours. */
async function* stdinChunks(signal: AbortSignal): AsyncGenerator<Uint8Array> {
  const chunks: AsyncIterator<Uint8Array> = process.stdin[Symbol.asyncIterator]();
  const end: IteratorResult<Uint8Array> = { done: true, value: undefined };
  let stop = (): void => {};
  const abort = (): void => stop();
  signal.addEventListener("abort", abort);
  try {
    while (!signal.aborted) {
      const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        stop = () => resolve(end);
        chunks.next().then(resolve, reject);
      });
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    signal.removeEventListener("abort", abort);
    process.stdin.destroy();
  }
}
