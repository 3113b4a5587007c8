// Tells the operator which limit has refused something, and what to do. A client gets only an error
// code, and may try a thousand times a second.

import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import type { Limits } from "./limits.ts";

/** At the other limits, something waits or is done in another way. */
export type Limit = Exclude<
  keyof Limits,
  "proposedBytes" | "requestBytes" | "inTransitBytes" | "sharedFromBytes" | "diffBytes"
>;

/** The protocol has no code for this. Every client knows this one. */
export const NO_ROOM = ErrorCode.SYSTEMERROR;

const MORE_MEMORY = "give the server more memory";
const FEWER_LISTS = "delete znodes that have access lists or quotas of their own";

/** For each limit: why it refuses, and what to do. */
const TEXTS: Record<Limit | "quorum", readonly [string, string]> = {
  budgetBytes: [
    "znodes, watches and sessions fill the memory",
    `delete znodes, spread the clients over more members, or ${MORE_MEMORY}`,
  ],
  heapBytes: [
    "tables and connections fill the heap",
    `${FEWER_LISTS}, spread the clients over more members, or ${MORE_MEMORY}`,
  ],
  dataBytes: ["the znodes fill their share of the memory", "delete znodes, or raise maxDataMemory"],
  pagedBytes: ["names and short data have reached maxPagedMemory", "delete znodes"],
  tableSize: ["a table has maxTableSize entries", `${FEWER_LISTS}, or raise maxTableSize`],
  ephemerals: [
    "its session has too many ephemerals",
    "spread them over several sessions; the heap and maxTableSize set the limit",
  ],
  quorum: [
    "no quorum has room in its memory",
    "delete znodes, start the voters that are down, " +
    "or give more memory to the members that have zk_memory_low 1",
  ],
  watchBytes: [
    "the watches fill their share of the memory",
    "spread the clients over more members, or raise maxWatchMemory",
  ],
  sessions: [
    "there are too many",
    "find the client that does not close its sessions, or raise maxSessions",
  ],
  connections: ["there are too many", "spread the clients over more members"],
  listBytes: [
    "it is too long for one reply",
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
  tell(what: string, reached: Limit | "quorum", now: Millis, who: Record<string, string>): void {
    const times = this.#rarely.happened(what + reached, now);
    if (times === 0) return;
    const [why, hint] = TEXTS[reached];
    const limit = reached === "quorum" ? null : { limit: this.#limits[reached] };
    this.#note("error", "server", `refused ${what}: ${why}`, { ...limit, ...who, times, hint });
  }
}
