// Lets the readers of logs and snapshots, which are synchronous, work on a disk that must not be
// waited for. A reader gets its answers from memory. When one is missing, the reader is interrupted,
// the disk is asked, and the reader runs again.

import { type Fault, isFault } from "../../base/errors.ts";
import type { Ask } from "./asking.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import { PIECE } from "./window.ts";
import { leadingZeros } from "./zeros.ts";

/** A reader that goes on where its last extent ends gets twice as much, up to this. */
const AHEAD = 8 * PIECE;

/** The answer to one read. Fewer bytes than `length`: the file ends there. */
interface Extent {
  readonly path: string;
  readonly from: number;
  readonly length: number;
  readonly bytes: Uint8Array | Fault;
}

/** Interrupts a reader. Readers let everything pass that is not a Fault. */
class Missing {
  readonly fetch: (fetched: () => void) => void;

  constructor(fetch: (fetched: () => void) => void) {
    this.fetch = fetch;
  }
}

/** Each answer is from the time of its first use, so a file that grows needs a new object. */
export class ReadAhead implements ReadingDisk {
  readonly #ask: Ask;
  readonly #names = new Map<string, string[] | null | Fault>();
  readonly #sizes = new Map<string, number | null | Fault>();
  #extents: Extent[] = [];
  /** Stands for every extent of a log's padding, which may be long. */
  #zeros: Uint8Array | null = null;

  constructor(ask: Ask) {
    this.#ask = ask;
  }

  /**
   * Calls `read` until it returns, or throws a Fault. `read` uses this object as its disk, and must
   * bear an interruption at each call of it. `done` may be called from within this call.
   */
  run<T>(read: () => T, done: (result: T | Fault) => void): void {
    let result: T | Fault;
    try {
      result = read();
    } catch (error) {
      if (error instanceof Missing) return error.fetch(() => this.run(read, done));
      if (!isFault(error)) throw error;
      result = error;
    }
    this.#extents = this.#extents.slice(-1); // the next run may go on in it
    done(result);
  }

  list(dir: string): string[] | null {
    return known(this.#names, dir, (done) => this.#ask("list", [dir], done));
  }

  size(path: string): number | null {
    return known(this.#sizes, path, (done) => this.#ask("size", [path], done));
  }

  /** The bytes must not be changed. */
  read(path: string, from = 0, length: number = this.size(path) ?? 0): Uint8Array {
    const extent = this.#extents.findLast((each) =>
      each.path === path && each.from <= from && from + length <= each.from + each.length
    );
    if (extent === undefined) {
      throw new Missing((fetched) => this.#fetch(path, from, length, fetched));
    }
    if (isFault(extent.bytes)) throw extent.bytes;
    return extent.bytes.subarray(from - extent.from, from - extent.from + length);
  }

  #fetch(path: string, from: number, wanted: number, fetched: () => void): void {
    const last = this.#extents.at(-1);
    const goesOn = wanted === PIECE && last?.path === path && last.from + last.length === from;
    const length = goesOn ? Math.max(wanted, Math.min(2 * last.length, AHEAD)) : wanted;
    this.#ask("read", [path, from, length], (bytes) => {
      if (length === AHEAD && !isFault(bytes) && leadingZeros(bytes) === AHEAD) {
        bytes = this.#zeros ??= bytes;
      }
      this.#extents.push({ path, from, length, bytes });
      fetched();
    });
  }
}

function known<T>(
  answers: Map<string, T | Fault>,
  path: string,
  ask: (done: (answer: T | Fault) => void) => void,
): T {
  const answer = answers.get(path);
  if (isFault(answer)) throw answer;
  if (answer !== undefined) return answer;
  throw new Missing((fetched) =>
    ask((answer) => {
      answers.set(path, answer);
      fetched();
    })
  );
}
