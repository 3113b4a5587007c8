// Tells the operator which limit has refused something, and what to do. A client gets only an error
// code, and may try a thousand times a second.

import { Rarely } from "../base/rarely.ts";
import type { Millis, Trace } from "../ports.ts";
import { ErrorCode } from "../txn/opcodes.ts";
import type { Limits } from "./limits.ts";

export type Limit = Exclude<keyof Limits, "requestBytes" | "diffBytes">;

/** The protocol has no code for this. Every client knows this one. */
export const NO_ROOM = ErrorCode.SYSTEMERROR;

const MORE_MEMORY = "give the server more memory";
const FEWER_LISTS = "delete znodes that have access lists or quotas of their own";

/** For each limit: what has happened, and what to do. */
const TEXTS: Record<Limit | "quorum", readonly [string, string]> = {
  dataBytes: [
    "a write: the znodes fill their share of the memory",
    `delete znodes, ${MORE_MEMORY}, or raise maxDataMemory`,
  ],
  heldBytes: [
    "a write: the znodes and the gaps between them fill the memory",
    `restart the members one by one to close the gaps, or ${MORE_MEMORY}`,
  ],
  pagedBytes: [
    "a write: names and short data have reached maxPagedMemory",
    "delete znodes; a restart frees pages that are partly empty",
  ],
  tableSize: ["a write: a table has maxTableSize entries", `${FEWER_LISTS}, or raise maxTableSize`],
  tableBytes: ["a write: a table fills its share of the heap", `${FEWER_LISTS}, or ${MORE_MEMORY}`],
  ephemerals: [
    "a write: its session has too many ephemerals",
    "spread them over several sessions; the heap and maxTableSize set the limit",
  ],
  changes: [
    "a write: too many changes are under way",
    `send fewer large multis at once, or ${MORE_MEMORY}`,
  ],
  quorum: [
    "a write: no quorum has room in its memory",
    "delete znodes, or give more memory to the members that have zk_memory_low 1",
  ],
  watchBytes: [
    "a watch: the watches fill their share of the memory",
    `spread the clients over more members, ${MORE_MEMORY}, or raise maxWatchMemory`,
  ],
  sessions: [
    "a session: there are too many",
    "find the client that does not close its sessions; the heap and maxSessions set the limit",
  ],
  connections: [
    "a connection: the connections fill their share of the heap",
    `spread the clients over more members, or ${MORE_MEMORY}`,
  ],
  listBytes: [
    "a list: it is too long for one reply",
    "spread the znodes over several parents; zkpeer shell --from lists them from a snapshot",
  ],
};

export class Refusals {
  readonly #limits: Limits;
  readonly #note: Trace["note"];
  readonly #rarely = new Rarely(10_000);

  constructor(limits: Limits, note: Trace["note"]) {
    this.#limits = limits;
    this.#note = note;
  }

  /** `who` names the client or its session. */
  tell(reached: Limit | "quorum", now: Millis, who: Record<string, string>): void {
    const times = this.#rarely.happened(reached, now);
    if (times === 0) return;
    const [what, hint] = TEXTS[reached];
    const limit = reached === "quorum" ? null : { limit: this.#limits[reached] };
    this.#note("error", "server", `refused ${what}`, { ...limit, ...who, times, hint });
  }
}
