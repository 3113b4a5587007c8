// Gives lines their priority in systemd's journal. The journal reads it from a prefix such as `<3>`
// on each line, and removes that. Any other reader would see the prefix, so it gets none.

import { fstatSync } from "node:fs";
import type { Level } from "../../base/trace.ts";

type Write = (data: string | Uint8Array, level?: Level) => void;

const PRIORITIES: Readonly<Record<Level, number>> = { error: 3, warn: 4, info: 6, debug: 7 };
/** How commands begin an error outside their log: `error: …`, or `zkpeer serve: …`. */
const ERROR = /^(error\b|zkpeer[a-z -]*: )/;

/**
 * `stream` is the variable JOURNAL_STREAM: the device and inode of the journal's socket. A child
 * inherits the variable also when its output goes to a file or a pipe.
 */
export function isJournal(handle: number, stream: string | undefined): boolean {
  if (stream === undefined) return false;
  try {
    const { dev, ino } = fstatSync(handle);
    return stream === `${dev}:${ino}`;
  } catch {
    return false; // the stream is closed
  }
}

/** All lines of one write have one priority, such as an error and its stack. */
export function withPriorities(write: Write): Write {
  let isInLine = false;
  return (data, level) => {
    if (typeof data !== "string" || data === "") return write(data);
    const prefix = `<${PRIORITIES[level ?? levelOf(data)]}>`;
    write((isInLine ? "" : prefix) + data.replace(/\n(?!$)/g, `\n${prefix}`));
    isInLine = !data.endsWith("\n");
  };
}

const levelOf = (text: string): Level =>
  ERROR.test(text) ? "error" : /^warning\b/.test(text) ? "warn" : "info";
