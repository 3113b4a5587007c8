// Reads capture files and standard input piece by piece, unpacked when they are compressed.

import { open, stat } from "node:fs/promises";
import process from "node:process";
import { Fault, isFault } from "../../base/errors.ts";
import { unpacked } from "../../tools/capture/packets/compressed.ts";
import { adviceFor, kindOfFile } from "../frame/file_kinds.ts";

/**
 * The bytes of a file, or of standard input for "-". Each piece is only valid until the next.
 * `onRead` gets the sizes before unpacking.
 */
export function chunksOf(
  file: string,
  signal: AbortSignal,
  onRead?: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  async function* counted(): AsyncGenerator<Uint8Array> {
    for await (const chunk of file === "-" ? stdinChunks(signal) : fileChunks(file, signal)) {
      onRead?.(chunk.length);
      yield chunk;
    }
  }
  return unpacked(counted());
}

/** The size of all files; null unless all are plain files, which can be read twice. */
export async function sizeOf(files: readonly string[]): Promise<number | null> {
  let size = 0;
  for (const file of files) {
    const facts = file === "-" || file.startsWith("/dev/")
      ? null
      : await stat(file).catch(() => null);
    if (facts?.isFile() !== true) return null;
    size += facts.size;
  }
  return size;
}

const READ_ERRORS: ReadonlyMap<string, string> = new Map([
  ["EISDIR", "it is a folder; name capture files"],
  ["ENOENT", "there is no such file"],
  ["EACCES", "permission denied"],
]);

/** The error with the name of the file that caused it. */
export function located(error: unknown, file: string): unknown {
  const name = file === "-" ? "standard input" : file;
  const kind = isFault(error, "BAD_MAGIC") && file !== "-" ? kindOfFile(file) : null;
  if (kind !== null && kind !== "capture") {
    return new Fault("BAD_MAGIC", `${name}: ${adviceFor(kind, file)}`, { cause: error });
  }
  if (error instanceof Fault) {
    return new Fault(error.code, `${name}: ${error.message}`, { cause: error });
  }
  if (error instanceof Error && "code" in error && typeof error.code === "string") {
    const why = READ_ERRORS.get(error.code) ?? error.code;
    return new Fault("DISK", `cannot read ${name}: ${why}`, { cause: error });
  }
  return error;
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
