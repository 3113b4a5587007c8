// Writes to standard error from another process. A write of this one blocks its timers for as long
// as a pipe is full or a terminal is stopped.

import { spawn } from "node:child_process";

/** Resolves when the line is written, or cannot be. */
export function writeAside(line: string): Promise<void> {
  const child = spawn("/bin/sh", ["-c", 'printf "%s\\n" "$1" >&2', "zkpeer", line], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  return new Promise((done) => child.on("error", () => done()).on("exit", () => done()));
}
