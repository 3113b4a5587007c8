// Shows on standard error that long work goes on. A terminal gets one line that changes, and a log
// can get a line every few seconds. Short work prints nothing.

import { numberText } from "../../base/text/amounts.ts";
import type { CliIo } from "./io.ts";

const FIRST_MS = 1000;
const EVERY_MS = { terminal: 200, log: 5000 };
const ERASE = "\r\x1b[K";

const canRedraw = (io: CliIo): boolean => io.isTerminal.stderr && io.env.TERM !== "dumb";

/** The line on a terminal. Elsewhere it prints nothing. */
export class ProgressLine {
  readonly #io: CliIo;
  readonly #now: () => number;
  #due: number;
  #isShown = false;

  constructor(io: CliIo, now: () => number = () => performance.now()) {
    this.#io = io;
    this.#now = now;
    this.#due = canRedraw(io) ? now() + FIRST_MS : Infinity;
  }

  /** Calls `text` only when the line is due. */
  show(text: () => string): void {
    if (this.#now() < this.#due) return;
    this.#due = this.#now() + EVERY_MS.terminal;
    // A wrapped line cannot be erased.
    this.#io.stderr.write(ERASE + text().slice(0, (this.#io.columns || 80) - 1));
    this.#isShown = true;
  }

  /** Other text follows. The line stays away while such text keeps coming. */
  erase(): void {
    if (this.#isShown) this.#io.stderr.write(ERASE);
    this.#isShown = false;
    this.#due = Math.max(this.#due, this.#now() + FIRST_MS);
  }
}

export interface Working {
  /** Its writers remove the progress line first. */
  readonly io: CliIo;
  readonly progress: (what: string, done?: number, total?: number) => void;
}

/** Shows the last report of `work` and the time that it has taken, also in a log. */
export async function withProgress<T>(
  io: CliIo,
  doing: string,
  work: (working: Working) => Promise<T>,
  logEveryMs = EVERY_MS.log,
): Promise<T> {
  const line = new ProgressLine(io);
  const began = performance.now();
  let text = (): string => doing;
  const timed = (): string => `${text()} (${Math.round((performance.now() - began) / 1000)} s)`;
  const timer = canRedraw(io)
    ? setInterval(() => line.show(timed), EVERY_MS.terminal)
    : setInterval(() => io.stderr.write(`${timed()}\n`), logEveryMs);
  const [stdout, stderr] = [io.stdout, io.stderr].map((writer) => ({
    write(data: string | Uint8Array): void {
      line.erase();
      writer.write(data);
    },
  }));
  try {
    return await work({
      io: { ...io, stdout, stderr },
      progress(what, done = 0, total = 0) {
        text = () => total === 0 ? what : `${what}: ${numberText(done)} of ${numberText(total)}`;
      },
    });
  } finally {
    clearInterval(timer);
    line.erase();
  }
}
