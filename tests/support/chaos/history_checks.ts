// What the histories of a live ensemble's clients must show in addition to judge(): every
// acknowledged node exists exactly once, there are no other nodes, ephemerals exist only for living
// sessions, and sync does what ZooKeeper guarantees.

import { epochOf, type SessionId } from "../../../lib/base/ids.ts";
import { type FinalState, judge } from "../../../lib/sim/history.ts";
import { judgeNodes } from "../../../lib/sim/history_effects.ts";
import type { Operation } from "../../../lib/sim/operation.ts";
import type { Leaf } from "../servers/trees.ts";

export interface Verdict {
  readonly wrong: readonly string[];
  /** Reads after a sync that was answered by a deposed leader. */
  readonly deposed: number;
  readonly counts: Readonly<Record<string, number>>;
}

/** Checks all operations of the clients against the final tree of all members. */
export function verdict(
  ops: readonly Operation[],
  tree: ReadonlyMap<string, Leaf>,
  living: ReadonlySet<SessionId>,
): Verdict {
  const registers = new Map<string, FinalState>();
  for (const [path, leaf] of tree) if (/^\/r\d+$/.test(path)) registers.set(path, leaf);
  const { judged, deposed } = withoutDeposed(ops);
  const made = [...tree.values()].filter(({ path }) => /^\/[nq]\//.test(path));
  const wrong = [...judge(judged, registers), ...judgeNodes(ops, made, living)];
  const counts: Record<string, number> = {};
  for (const { outcome } of ops) counts[outcome] = (counts[outcome] ?? 0) + 1;
  return { wrong, deposed, counts };
}

/**
 * A leader that was cut off or stopped answers a sync by itself until it notices (Java's leader
 * does not ask its quorum first). So such a sync guarantees nothing about writes of a newer epoch.
 */
function withoutDeposed(ops: readonly Operation[]): { judged: Operation[]; deposed: number } {
  const firsts: { at: number; epoch: bigint }[] = [];
  const writes = ops.filter((op) => op.outcome === "ok" && op.stat !== null && op.kind !== "get");
  writes.sort((a, b) => (a.ended ?? 0) - (b.ended ?? 0));
  for (const op of writes) {
    const epoch = epochOf(op.stat?.mzxid ?? 0n);
    if (epoch > (firsts.at(-1)?.epoch ?? -1n)) firsts.push({ at: op.ended ?? 0, epoch });
  }
  let deposed = 0;
  const judged = ops.map((op) => {
    const { afterSync } = op;
    if (afterSync === null || op.outcome !== "ok") return op;
    const newest = firsts.findLast(({ at }) => at < afterSync)?.epoch ?? 0n;
    if (epochOf(op.zxid) >= newest) return op;
    deposed += 1;
    return { ...op, afterSync: null };
  });
  return { judged, deposed };
}
