// Holds output lines for a slow reader. They wait in memory up to a limit, and the process
// continues: an observer that waited for its reader would lose its leader.

import { Buffer } from "node:buffer";
import { fstatSync } from "node:fs";
import { Socket } from "node:net";
import process from "node:process";

export interface Outlet {
  /** Calls back when the reader has the text, or the system keeps it for the reader. */
  write(text: string, taken: () => void): void;
}

/** The most that is handed to the system in one write. */
const CHUNK = 1 << 20;

/** A `Place` tells how far a reader is that has a line. */
export class LineQueue<Place> {
  readonly #outlet: Outlet;
  readonly #bytesMax: number;
  /** Called when the reader has everything up to this place. */
  readonly #taken: (place: Place) => void;
  #lines: string[] = [];
  /** The place of each line that is being written or waits. */
  readonly #places: Place[] = [];
  /** Bytes of lines that wait and of those that are being written. */
  #bytes = 0;
  #isWriting = false;
  #whenEmpty: (() => void)[] = [];

  constructor(outlet: Outlet, bytesMax: number, taken: (place: Place) => void = () => {}) {
    this.#outlet = outlet;
    this.#bytesMax = bytesMax;
    this.#taken = taken;
  }

  /**
   * Whether there is room for lines that could also wait elsewhere. The remaining space is kept for
   * new transactions.
   */
  get hasRoom(): boolean {
    return this.#bytes < this.#bytesMax / 2;
  }

  /** False when there is no room: the line is dropped, and the caller must drop all later lines. */
  push(line: string, place: Place): boolean {
    const size = Buffer.byteLength(line) + 1;
    if (this.#bytes > 0 && this.#bytes + size > this.#bytesMax) return false;
    this.#bytes += size;
    this.#lines.push(line);
    this.#places.push(place);
    if (!this.#isWriting) {
      this.#isWriting = true;
      queueMicrotask(() => this.#write()); // lines of one packet leave together
    }
    return true;
  }

  /** A reader that has all lines so far has reached this place too. */
  skipTo(place: Place): void {
    if (this.#places.length === 0) this.#taken(place);
    else this.#places[this.#places.length - 1] = place;
  }

  /** Resolves when the reader has every line. */
  emptied(): Promise<void> {
    return new Promise((done) => {
      if (this.#isWriting) this.#whenEmpty.push(done);
      else done();
    });
  }

  #write(): void {
    let count = 0;
    let length = 0;
    while (count < this.#lines.length && length < CHUNK) length += this.#lines[count++].length;
    if (count === 0) {
      this.#isWriting = false;
      for (const done of this.#whenEmpty.splice(0)) done();
      return;
    }
    const text = this.#lines.splice(0, count).join("\n") + "\n";
    this.#outlet.write(text, () => {
      this.#bytes -= Buffer.byteLength(text);
      this.#taken(this.#places.splice(0, count)[count - 1]);
      this.#write();
    });
  }
}

/**
 * Standard output that never blocks the process. `closed` is called when nobody reads it any more.
 * (On Node, io.ts ends the process then.)
 */
export function processOutlet(closed: () => void): Outlet {
  const stream = isPipe() && "Deno" in globalThis
    ? new Socket({ fd: 1, readable: false, writable: true }) // Deno's process.stdout waits
    : process.stdout;
  stream.on("error", closed);
  return {
    write: (text, taken) =>
      void stream.write(text, (error) => {
        if (error) closed();
        taken();
      }),
  };
}

function isPipe(): boolean {
  const stat = fstatSync(1);
  return stat.isFIFO() || stat.isSocket();
}
