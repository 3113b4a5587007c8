// Finds the ephemerals of a saved state whose owners may still believe that they have them.

import type { SessionId } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { txnsWithStops } from "./gaps.ts";
import type { State } from "./state.ts";
import { partsOf } from "./subtree_changes.ts";

const STEP_TXNS = 5000;

/** Of `owners`, by path, those whose sessions have neither ended nor deleted them, by the later logs. */
export function* stillOwned(
  disk: ReadingDisk,
  { history, point }: State,
  owners: ReadonlyMap<string, SessionId>,
): Steps<[string, SessionId][]> {
  const [left, living] = [new Map(owners), new Set(owners.values())];
  let count = 0;
  for (const txn of history === null ? [] : txnsWithStops(disk, history, () => {}, point.zxid)) {
    const { clientId, zxid, type } = txn.header;
    if (living.size === 0) break;
    if (++count % STEP_TXNS === 0) yield;
    if (zxid <= point.zxid || !living.has(clientId)) continue;
    if (type === OpCode.closeSession) living.delete(clientId);
    for (const { type, path } of partsOf(txn)) {
      if (type === OpCode.delete && left.get(path) === clientId) left.delete(path);
    }
  }
  return [...left].filter(([, session]) => living.has(session));
}
