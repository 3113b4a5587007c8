// Reads the files of one capture in the order of their packets' times, whatever their names. Files
// that overlap are merged. A pipe cannot be read twice, so with one the given order holds.

import { realpath } from "node:fs/promises";
import type { Decoder } from "../../tools/capture/decoder.ts";
import { CaptureReader, type Packet } from "../../tools/capture/packets/pcap.ts";
import { chunksOf, located } from "./files.ts";

/** Packets at the seam of two files of one tcpdump may be out of order by less than this. */
const OVERLAP_NS = 10e6;
/** Of each open file, the packets of this many bytes may wait for their turn. */
const STEP_BYTES = 1 << 16;

export interface CaptureFile {
  readonly name: string;
  /** Nanoseconds from the capture's first packet to this file's; Infinity if that is unknown. */
  readonly start: number;
}

/** Sorts plain files by their first packets, each file once. Empty and unreadable ones come last. */
export async function inTimeOrder(
  names: readonly string[],
  signal: AbortSignal,
): Promise<CaptureFile[]> {
  const found = new Map<string, readonly [name: string, origin: bigint | null]>();
  for (const name of names) found.set(await realpath(name), [name, await originOf(name, signal)]);
  const origins = [...found.values()].flatMap(([, origin]) => origin ?? []);
  const first = origins.reduce((a, b) => a < b ? a : b, origins[0]);
  return [...found.values()]
    .map(([name, origin]) => ({ name, start: origin === null ? Infinity : Number(origin - first) }))
    .sort((a, b) => a.start - b.start || 0);
}

async function originOf(name: string, signal: AbortSignal): Promise<bigint | null> {
  const reader = new CaptureReader({ packet: () => {} });
  try {
    for await (const step of stepsOf(chunksOf(name, signal))) {
      reader.push(step);
      if (reader.origin !== null) break;
    }
  } catch {
    return reader.origin; // the decoder meets the same error, and reports it after what precedes it
  }
  return reader.origin;
}

async function* stepsOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const { buffer, byteOffset, length } of chunks) {
    for (let at = 0; at < length; at += STEP_BYTES) {
      // Not as a Buffer, whose slice() does not copy.
      yield new Uint8Array(buffer, byteOffset + at, Math.min(STEP_BYTES, length - at));
    }
  }
}

/** The times of a file's first and last packet so far. */
interface Span {
  readonly name: string;
  first: number | null;
  last: number;
}

/** A file that is being read. */
interface Source {
  readonly span: Span;
  /** Tells it from the other files that are open, and is used again after it. */
  readonly slot: number;
  readonly steps: AsyncGenerator<Uint8Array>;
  readonly reader: CaptureReader;
  /** Copies of the packets that wait for other files. */
  readonly waiting: Packet[];
  /** The time of its next packet, or of its last if none waits. */
  time: number;
}

export class Merge {
  readonly #decoder: Decoder;
  readonly #spans: Span[] = [];

  constructor(decoder: Decoder) {
    this.#decoder = decoder;
  }

  /** Gives all packets to the decoder. Yields the number of bytes after each piece of a file. */
  async *read(
    files: readonly CaptureFile[],
    signal: AbortSignal,
    onRead?: (bytes: number) => void,
  ): AsyncGenerator<number> {
    const unopened = [...files];
    const open: Source[] = [];
    let horizon = Infinity;
    try {
      while (open.length + unopened.length > 0) {
        const [source, rival] = open.sort((a, b) => a.time - b.time);
        const start = unopened.at(0)?.start ?? Infinity;
        if (source === undefined || start < source.time) {
          const [file] = unopened.splice(0, 1);
          const chunks = chunksOf(file.name, signal, onRead);
          open.push(this.#open(file, chunks, open, () => horizon));
          continue;
        }
        horizon = Math.min(start, rival?.time ?? Infinity);
        const { waiting, reader, steps, span } = source;
        if (waiting.length > 0) {
          do this.#give(source, waiting.splice(0, 1)[0]); while (waiting[0]?.time <= horizon);
        } else {
          try {
            const step = await steps.next();
            if (step.done === true) {
              open.shift();
              this.#decoder.endFile(reader);
            } else {
              reader.push(step.value);
              yield step.value.length;
            }
          } catch (error) {
            throw located(error, span.name);
          }
        }
        source.time = waiting.at(0)?.time ?? source.time;
      }
    } finally {
      for (const { steps } of open) await steps.return(undefined);
    }
  }

  /** The first two files of which the second began before the other had ended. */
  get overlap(): readonly [string, string] | null {
    for (const [i, { name, first }] of this.#spans.entries()) {
      const other = this.#spans.slice(0, i).find(({ last }) => last - (first ?? last) > OVERLAP_NS);
      if (other !== undefined) return [other.name, name];
    }
    return null;
  }

  #open(
    { name, start }: CaptureFile,
    chunks: AsyncIterable<Uint8Array>,
    open: readonly Source[],
    horizon: () => number,
  ): Source {
    let slot = 0;
    while (open.some((other) => other.slot === slot)) slot += 1;
    const waiting: Packet[] = [];
    const reader = this.#decoder.newReader({
      packet: (packet) => {
        if (waiting.length === 0 && packet.time <= horizon()) return this.#give(source, packet);
        const bytes = packet.bytes.slice(packet.start, packet.end);
        waiting.push({ ...packet, bytes, start: 0, end: bytes.length });
      },
    });
    const span = { name, first: null, last: -Infinity };
    this.#spans.push(span);
    const source = { span, slot, steps: stepsOf(chunks), reader, waiting, time: start };
    return source;
  }

  #give(source: Source, packet: Packet): void {
    source.span.first ??= packet.time;
    source.time = source.span.last = packet.time;
    packet.file = source.slot;
    this.#decoder.packet(packet);
  }
}
