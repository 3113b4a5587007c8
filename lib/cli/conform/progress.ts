// Says every few seconds how far a test is. It writes whole lines to standard error, so that they
// also show in a file and in the log of a CI server.

import type { CaseResult } from "../../tools/conform/results.ts";
import type { CliIo } from "../frame/io.ts";

const EVERY_MS = 5_000;

export class Progress implements Disposable {
  readonly #timer: ReturnType<typeof setInterval>;
  #ended = 0;
  #failed = 0;
  #text: string | null = null;

  /** `count` is the number of cases. */
  constructor(count: number, io: CliIo, everyMs = EVERY_MS) {
    this.#timer = setInterval(() => {
      const first = `${this.#ended} of ${count} cases, ${this.#failed} failed`;
      io.stderr.write(`progress: ${this.#text ?? first}\n`);
    }, everyMs);
  }

  add({ result }: Pick<CaseResult, "result">): void {
    this.#ended++;
    if (result === "failed") this.#failed++;
  }

  /** All cases have ended, and `count` of them run again. */
  repeats(round: number, count: number): void {
    this.show(`repeat ${round}, of ${count} cases`);
  }

  /** Shows this text from now on, in place of the count of cases. */
  show(text: string): void {
    this.#text = text;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
