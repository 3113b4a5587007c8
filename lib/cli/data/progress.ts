// Shows on standard error that long work goes on. A terminal gets one line that changes, and a log
// gets a line every few seconds. Short work prints nothing.

import { numberText } from "../../text/amounts.ts";
import type { CliIo } from "../frame/io.ts";

const EVERY_MS = { terminal: 500, log: 5000 };

export interface Working {
  /** Its writers remove the progress line first. */
  readonly io: CliIo;
  readonly progress: (what: string, done?: number, total?: number) => void;
}

export async function withProgress<T>(
  io: CliIo,
  doing: string,
  work: (working: Working) => Promise<T>,
): Promise<T> {
  const isTerminal = io.isTerminal.stderr;
  const began = performance.now();
  let text = (): string => doing;
  let isShown = false;
  const clear = (): void => {
    if (isShown) io.stderr.write("\r\x1b[K");
    isShown = false;
  };
  const timer = setInterval(() => {
    const line = `${text()} (${Math.round((performance.now() - began) / 1000)} s)`;
    clear();
    io.stderr.write(isTerminal ? line.slice(0, io.columns - 1) : `${line}\n`);
    isShown = isTerminal;
  }, isTerminal ? EVERY_MS.terminal : EVERY_MS.log);
  const [stdout, stderr] = [io.stdout, io.stderr].map((writer) => ({
    write(data: string | Uint8Array): void {
      clear();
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
    clear();
  }
}
