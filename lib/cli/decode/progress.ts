// Shows on a terminal how far a long decode is, in one line that is erased at the end.

import { byteCount } from "../../capture/output/text.ts";
import type { CliIo } from "../frame/io.ts";

const FIRST_MS = 1000;
const EVERY_MS = 200;
const ERASE = "\r\x1b[K";

export class Progress {
  readonly #io: CliIo;
  readonly #total: number | null;
  readonly #now: () => number;
  #due: number;
  #read = 0;
  #isShown = false;

  /** `total`: the size of all files; null for a pipe. */
  constructor(io: CliIo, total: number | null, now: () => number = () => performance.now()) {
    this.#io = io;
    this.#total = total;
    this.#now = now;
    this.#due = io.isTerminal.stderr && io.env.TERM !== "dumb" ? now() + FIRST_MS : Infinity;
  }

  read(bytes: number): void {
    this.#read += bytes;
    if (this.#now() < this.#due) return;
    this.#due = this.#now() + EVERY_MS;
    const total = Math.max(this.#total ?? 0, this.#read);
    const share = this.#total === null ? "" : `${Math.floor(100 * this.#read / total)}% of `;
    this.#io.stderr.write(`${ERASE}decoding: ${share}${byteCount(total)}`);
    this.#isShown = true;
  }

  /** Other text follows. The line stays away while such text keeps coming. */
  erase(): void {
    if (this.#isShown) this.#io.stderr.write(ERASE);
    this.#isShown = false;
    this.#due = Math.max(this.#due, this.#now() + FIRST_MS);
  }
}
