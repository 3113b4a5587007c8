// Lists the processes of this machine, from Linux's /proc.

import { readdirSync } from "node:fs";
import process from "node:process";
import { isProcSlow, procLink, procStat, procText } from "../system/proc.ts";

export interface ProcessRow {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
  /** In ticks since the boot. It tells a process from a later one with the same pid. */
  readonly startedAt: number;
  /** A process that has ended stays in the table until its parent waits for it. */
  readonly hasEnded: boolean;
}

export type ProcessTable = ReadonlyMap<number, ProcessRow>;

/** A busy machine has new processes at each listing. */
const LISTINGS_MAX = 5;

/** False also if /proc belongs to another pid namespace, whose numbers mean other processes. */
export const hasProcessTable = (): boolean =>
  !isProcSlow() && procLink("self") === String(process.pid);

export function readProcessTable(): ProcessTable {
  const table = new Map<number, ProcessRow>();
  const listed = new Set<string>();
  // A listed process may start another and end before it is read, so the list is read again.
  for (let listings = 0; listings < LISTINGS_MAX; listings++) {
    const names = readdirSync("/proc").filter((name) => /^\d+$/.test(name) && !listed.has(name));
    if (names.length === 0) break;
    for (const name of names) {
      listed.add(name);
      const row = rowOf(Number(name));
      if (row !== null) table.set(row.pid, row);
    }
  }
  return table;
}

/** Whether a process was started with this variable. False if that may not be read. */
export const hasVariable = (pid: number, name: string): boolean =>
  procText(`${pid}/environ`)?.split("\0").some((entry) => entry.startsWith(`${name}=`)) ?? false;

function rowOf(pid: number): ProcessRow | null {
  const fields = procStat(pid);
  if (fields === null) return null;
  const [parent, group, session, threads, startedAt] = [1, 2, 3, 17, 19]
    .map((at) => Number(fields[at]));
  // The state is that of the first thread, which may end before the others.
  const hasEnded = /^[ZX]/.test(fields[0]) && threads <= 1;
  return { pid, parent, group, session, startedAt, hasEnded };
}
