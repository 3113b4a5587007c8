// Decides which processes a command has started. Only a system call could make Linux keep them
// together, so this file follows them from one process table to the next. A process counts if
//
// - it counted in the previous table, with the same start time,
// - its parent counts,
// - a process that counts has opened its session, because no process can join a session, or
// - it is an orphan with the command's mark in its environment, as after a double fork.

import type { ProcessRow, ProcessTable } from "./process_table.ts";

/** The ancestors of a command. Linux gives each of its orphans to one of them. */
export function adoptersOf(table: ProcessTable, starter: number): ReadonlySet<number> {
  const adopters = new Set([1, starter]);
  for (const pid of adopters) adopters.add(table.get(pid)?.parent ?? 1);
  return adopters;
}

export class Descendants {
  readonly #adopters: ReadonlySet<number>;
  readonly #isMarked: (pid: number) => boolean;
  readonly #earliestStart: number;
  #known: ProcessTable;
  #sessions: ReadonlySet<number>;

  /** `starter` has just started `command` in a new session. */
  constructor(
    table: ProcessTable,
    { starter, command }: { readonly starter: number; readonly command: number },
    isMarked: (pid: number) => boolean,
  ) {
    this.#adopters = adoptersOf(table, starter);
    this.#isMarked = isMarked;
    this.#earliestStart = table.get(starter)?.startedAt ?? 0;
    this.#known = new Map([...table].filter(([pid]) => pid === command));
    this.#sessions = new Set([command]);
  }

  /** The command and its descendants that still run. */
  follow(table: ProcessTable): ProcessRow[] {
    // A session keeps its number from being used again, but only while it has a process.
    const sessions = new Set([...this.#sessions].filter((session) => {
      const leader = table.get(session);
      return leader === undefined || this.#isKnown(leader);
    }));
    const young = [...table.values()].filter(({ startedAt }) => startedAt >= this.#earliestStart);
    const found = new Map<number, ProcessRow>();
    const add = (row: ProcessRow): void => {
      found.set(row.pid, row);
      if (row.session === row.pid) sessions.add(row.session);
    };
    young.filter((row) => this.#isKnown(row) || this.#isMarkedOrphan(row)).forEach(add);
    for (let count = -1; count < found.size;) {
      count = found.size;
      young.filter(({ parent, session }) => found.has(parent) || sessions.has(session)).forEach(
        add,
      );
    }
    const rows = [...found.values()];
    this.#known = found;
    this.#sessions = new Set(rows.map(({ session }) => session).filter((id) => sessions.has(id)));
    return rows.filter(({ hasEnded }) => !hasEnded);
  }

  #isKnown({ pid, startedAt }: ProcessRow): boolean {
    return this.#known.get(pid)?.startedAt === startedAt;
  }

  /** A service such as atd may copy the mark to a child of its own, which is not an orphan. */
  #isMarkedOrphan({ pid, parent }: ProcessRow): boolean {
    return this.#adopters.has(parent) && this.#isMarked(pid);
  }
}
