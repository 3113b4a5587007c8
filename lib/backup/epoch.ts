// Chooses the epoch that a restored ensemble has accepted. Its first leader takes the next one. A
// server refuses a client that has seen a later zxid than its own, and a client can see the zxid at
// which an epoch begins, even if nobody ever writes in that epoch.

import { type Epoch, epochOf, maxOf, type Zxid } from "../base/ids.ts";
import type { Disk } from "../ports.ts";
import { readEpoch } from "../store/epochs.ts";
import { join } from "../store/names.ts";
import type { Range } from "./contents.ts";
import { readCovers } from "./histories.ts";

/** Elections that may have passed while the backup was down, or since it was copied. */
const UNSEEN_EPOCHS = 10_000n;

/** The same files always give the same epoch, so each member may restore for itself. */
export function epochAfter(disk: Disk, ranges: readonly Range[], restored: Zxid): Epoch {
  const seen = ranges.flatMap(({ history, last }) => [
    epochOf(last.zxid),
    readCovers(disk, history).epoch ?? 0n,
    readEpoch(disk, join(history.files, "acceptedEpoch")) ?? 0n,
  ]);
  return seen.reduce(maxOf, epochOf(restored)) + UNSEEN_EPOCHS;
}
