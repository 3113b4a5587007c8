// How much a server may hold, for the memory that it has. Each kind of thing has a share of its
// own, so that too many watches do not stop writes, and a full tree keeps no operator out.
// write_room.ts and client_room.ts refuse what would pass a limit. docs/sizing.md states them all.
//
// Java has no such limits: it continues until its heap is full, mostly on all members at once.

import { GIB, MIB, RUNTIME_BYTES } from "../base/memory.ts";

/** For a server that does not know its memory, as in the simulator. */
const AMPLE_MEMORY = 1024 * GIB;

export interface LimitSettings {
  /** 0: a share of the memory. */
  readonly maxDataMemoryKb: number;
  readonly maxWatchMemoryKb: number;
  readonly maxPagedMemoryKb: number;
  readonly maxTableSize: number;
  readonly maxSessions: number;
}

export interface Limits {
  /** Znodes and the tables of the tree. */
  readonly dataBytes: number;
  /** The same with the gaps that deleted znodes have left. */
  readonly heldBytes: number;
  readonly pagedBytes: number;
  /** Entries of one table in the heap, and its bytes. */
  readonly tableSize: number;
  readonly tableBytes: number;
  /** Of one session. Its end must fit into the heap. */
  readonly ephemerals: number;
  /** Changes of znodes that are proposed and not applied. */
  readonly changes: number;
  readonly watchBytes: number;
  readonly sessions: number;
  readonly connections: number;
  /** One list of children or ephemerals, for a client or an operator. */
  readonly listBytes: number;
  /** Requests that are read and not answered. More wait in their sockets. */
  readonly requestBytes: number;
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
  const usable = max(memory - RUNTIME_BYTES, memory / 8);
  const heap = min(engineHeap, memory / 2);
  const dataBytes = 1024 * settings.maxDataMemoryKb || floor(usable * 2 / 3);
  return {
    dataBytes,
    heldBytes: floor(max(dataBytes * 9 / 8, usable * 3 / 4) + min(16 * MIB, usable / 32)),
    pagedBytes: 1024 * settings.maxPagedMemoryKb,
    tableSize: settings.maxTableSize,
    tableBytes: floor(heap / 8),
    ephemerals: min(settings.maxTableSize, floor(heap / 1024)),
    changes: min(4_000_000, floor(heap / 2048)),
    watchBytes: 1024 * settings.maxWatchMemoryKb || min(16 * GIB, floor(usable / 8)),
    sessions: min(settings.maxSessions, floor(heap / 4096)),
    connections: min(1_000_000, floor(heap / 16_384)),
    listBytes: min(256 * MIB, floor(heap / 16)),
    requestBytes: min(8 * MIB, floor(heap / 256)),
    diffBytes: floor(heap / 16),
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
