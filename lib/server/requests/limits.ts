// How much a server may hold, for the memory that it has. Znodes, watches and sessions share one
// budget. The other limits are walls of the runtime or of a format, keys of the operator, and
// windows behind which requests wait. write_room.ts and client_room.ts apply them, and
// docs/operate/sizing.md states them all.
//
// Java has no such limits: it continues until its heap is full, mostly on all members at once.

import { budgetIn, GIB, MIB } from "../../base/memory.ts";

/** For a server that does not know its memory, as in the simulator. */
const AMPLE_MEMORY = 1024 * GIB;

/** Clients always have this share of the budget, so that a full tree keeps no operator out. */
export const CLIENT_SHARE: number = 1 / 16;

export interface LimitSettings {
  /** 0: only the budget. */
  readonly maxDataMemoryKb: number;
  readonly maxWatchMemoryKb: number;
  readonly maxPagedMemoryKb: number;
  readonly maxTableSize: number;
  readonly maxSessions: number;
}

export interface Limits {
  /** Znodes, watches, sessions and connections together. */
  readonly budgetBytes: number;
  /** The part of them that is in V8's heap. */
  readonly heapBytes: number;
  readonly dataBytes: number;
  readonly watchBytes: number;
  readonly pagedBytes: number;
  /** Entries of one table in the heap. */
  readonly tableSize: number;
  /** Of one session. Its end must fit into the heap. */
  readonly ephemerals: number;
  readonly sessions: number;
  readonly connections: number;
  /** One list of children or ephemerals, for a client or an operator. */
  readonly listBytes: number;
  /** Txns that are proposed and not applied, with their changes. More wait at the leader. */
  readonly proposedBytes: number;
  /** Requests that are read and not answered. More wait in their sockets. */
  readonly requestBytes: number;
  /** Requests and replies in transit, if the budget is full. More wait (client_memory.ts). */
  readonly inTransitBytes: number;
  /** Longer data and lists are shared by the replies that have them. Shorter ones are copied. */
  readonly sharedFromBytes: number;
  /** Logs that are sent in place of a snapshot. The learner keeps all their txns in its heap. */
  readonly diffBytes: number;
}

/** `memory`: the bytes that the process may use. `engineHeap`: those that V8 allows for objects. */
export function limitsFor(
  settings: LimitSettings,
  memory: number = AMPLE_MEMORY,
  engineHeap: number = memory,
): Limits {
  const { floor, max, min } = Math;
  const [data, watches] = [1024 * settings.maxDataMemoryKb, 1024 * settings.maxWatchMemoryKb];
  // An operator who sets these keys gets that much.
  const budgetBytes = floor(max(budgetIn(memory), (data + watches) / (1 - CLIENT_SHARE)));
  const heap = min(engineHeap, memory);
  return {
    budgetBytes,
    heapBytes: floor(heap * 3 / 4),
    dataBytes: data || Infinity,
    watchBytes: watches || 16 * GIB,
    pagedBytes: 1024 * settings.maxPagedMemoryKb,
    tableSize: settings.maxTableSize,
    ephemerals: min(settings.maxTableSize, floor(heap / 512)),
    sessions: settings.maxSessions,
    connections: 1_000_000,
    listBytes: min(256 * MIB, floor(memory / 16)),
    proposedBytes: min(64 * MIB, floor(heap / 64)),
    requestBytes: min(8 * MIB, floor(memory / 512)),
    inTransitBytes: floor(memory / 32),
    sharedFromBytes: 32 * 1024,
    diffBytes: floor(min(heap / 16, memory / 32)),
  };
}

/** For a server without a configuration. */
export const WIDE_LIMITS: Limits = limitsFor({
  maxDataMemoryKb: 0,
  maxWatchMemoryKb: 0,
  maxPagedMemoryKb: Infinity,
  maxTableSize: Infinity,
  maxSessions: Infinity,
});
