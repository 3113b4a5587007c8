// Finds another process that has a file open. Linux shows this for the processes of the same user in
// the same container. Elsewhere, none is found.

import { readdirSync, readlinkSync, realpathSync } from "node:fs";
import process from "node:process";

function orNothing(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return []; // it has gone, or belongs to another user
  }
}

/** The number of a process that has one of these files open, or null. */
export function processWithOpen(paths: readonly string[]): number | null {
  const real = new Set(paths.flatMap((path) => orNothing(() => [realpathSync(path)])));
  const filesOf = (pid: number): string[] =>
    orNothing(() => readdirSync(`/proc/${pid}/fd`))
      .flatMap((handle) => orNothing(() => [readlinkSync(`/proc/${pid}/fd/${handle}`)]));
  return orNothing(() => readdirSync("/proc")).map(Number)
    .find((pid) => pid > 0 && pid !== process.pid && filesOf(pid).some((path) => real.has(path))) ??
    null;
}
