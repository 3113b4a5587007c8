// Tells the operator and the leader how full the memory of this server is. Only a leader can refuse
// a write: a follower must apply whatever is committed.

import { MIB } from "../base/memory.ts";
import { Rarely } from "../base/rarely.ts";
import type { Millis, Trace } from "../ports.ts";
import type { Limits } from "../server/limits.ts";
import { reachedBy } from "../server/write_room.ts";
import type { Tree } from "../tree/tree.ts";

/** The server warns when its tree could not grow by this share. */
const MARGIN = 1 / 4;
const LAG_BYTES_MIN = 16 * MIB;

interface Watched {
  readonly tree: Tree | null;
  readonly limits: Limits;
}

export class MemoryWatch {
  readonly #watched: Watched;
  readonly #note: Trace["note"];
  readonly #rarely = new Rarely(600_000);

  constructor(watched: Watched, note: Trace["note"]) {
    this.#watched = watched;
    this.#note = note;
  }

  /** Whether this server would refuse more data if it led. */
  get isLow(): boolean {
    const { tree, limits } = this.#watched;
    return tree !== null && reachedBy(tree, limits) !== null;
  }

  /** The bytes of committed txns that may wait for one learner. */
  get lagBytesMax(): number {
    const { tree, limits: { heldBytes } } = this.#watched;
    return Math.max(LAG_BYTES_MIN, heldBytes / 16, (heldBytes - (tree?.memory.held ?? 0)) / 3);
  }

  /** Call this about once a second. */
  look(now: Millis): void {
    const { tree, limits } = this.#watched;
    if (tree === null) return;
    const near = reachedBy(tree, limits, MARGIN * tree.usedBytes);
    if (near === null) return;
    const text = `the memory for znodes is ${this.isLow ? "full" : "nearly full"}`;
    if (this.#rarely.happened(text, now) === 0) return;
    this.#note(this.isLow ? "error" : "warn", "server", text, {
      used: tree.usedBytes,
      limit: limits[near],
      hint: "delete znodes or give the server more memory; docs/sizing.md has the limits",
    });
  }

  *gauges(): Iterable<readonly [string, number]> {
    const { tree, limits } = this.#watched;
    yield ["memory_low", this.isLow ? 1 : 0];
    yield ["memory_data_bytes", tree?.usedBytes ?? 0];
    yield ["memory_data_limit_bytes", limits.dataBytes];
    yield ["memory_watch_bytes", tree?.watches.usedBytes ?? 0];
    yield ["memory_watch_limit_bytes", limits.watchBytes];
  }
}
