// Tells the operator and the leader how full the memory of this server is. Only a leader can refuse
// a write: a follower must apply whatever is committed.

import { MIB } from "../../base/memory.ts";
import { Rarely } from "../../base/rarely.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Limits } from "../requests/limits.ts";
import { Usage } from "../requests/usage.ts";
import type { Tree } from "../tree/tree.ts";

/** The server warns when only this share of a limit is left. */
const MARGIN = 1 / 5;
const LAG_BYTES_MIN = 16 * MIB;

interface Watched {
  readonly tree: Tree | null;
  readonly limits: Limits;
  readonly server: { readonly ownBytes: number } | null;
}

export class MemoryWatch {
  readonly #watched: Watched;
  readonly #note: Trace["note"];
  readonly #rarely = new Rarely(600_000);

  constructor(watched: Watched, note: Trace["note"]) {
    this.#watched = watched;
    this.#note = note;
  }

  readonly ownBytes = (): number => this.#watched.server?.ownBytes ?? 0;

  /** Whether this server would refuse more data if it led. */
  get isLow(): boolean {
    const usage = this.#usage;
    return usage !== null && usage.roomBelow(usage.nearest) <= 0;
  }

  get hasRoomForSecondTree(): boolean {
    const usage = this.#usage;
    return usage !== null && usage.roomBelow(usage.nearest) >= (this.#watched.tree?.usedBytes ?? 0);
  }

  /** The bytes of committed txns that may wait for one learner. */
  get lagBytesMax(): number {
    const { budgetBytes } = this.#watched.limits;
    const room = budgetBytes - (this.#usage?.bytes ?? budgetBytes);
    return Math.max(LAG_BYTES_MIN, budgetBytes / 20, room / 4);
  }

  /** Call this about once a second. */
  look(now: Millis): void {
    const usage = this.#usage;
    if (usage === null) return;
    const [limit, room] = [this.#watched.limits[usage.nearest], usage.roomBelow(usage.nearest)];
    if (room > MARGIN * limit) return;
    const text = `the memory for znodes is ${this.isLow ? "full" : "nearly full"}`;
    if (this.#rarely.happened(text, now) === 0) return;
    this.#note(this.isLow ? "error" : "warn", "server", text, {
      used: Math.round(limit - room),
      limit,
      hint: "delete znodes or give the server more memory; docs/operate/sizing.md has the limits",
    });
  }

  /** The limit of znodes and of watches is what the others leave of the budget, or its key. */
  *gauges(): Iterable<readonly [string, number]> {
    const { tree, limits } = this.#watched;
    const used = Math.round(this.#usage?.bytes ?? 0);
    const [data, watches] = [tree?.usedBytes ?? 0, tree?.watches.usedBytes ?? 0];
    const room = limits.budgetBytes - used;
    const forClients = Math.round(
      (1 - (this.#usage?.shareForClients("budgetBytes") ?? 0)) * limits.budgetBytes,
    );
    yield ["memory_low", this.isLow ? 1 : 0];
    yield ["memory_used_bytes", used];
    yield ["memory_budget_bytes", limits.budgetBytes];
    yield ["memory_data_bytes", data];
    yield ["memory_data_limit_bytes", Math.min(limits.dataBytes, Math.max(0, data + room))];
    yield ["memory_watch_bytes", watches];
    yield [
      "memory_watch_limit_bytes",
      Math.min(limits.watchBytes, Math.max(0, watches + forClients)),
    ];
  }

  get #usage(): Usage | null {
    const { tree, limits } = this.#watched;
    return tree === null ? null : new Usage(tree, limits, this.ownBytes);
  }
}
