// Chooses the epoch that a restored ensemble has accepted. Its first leader takes the next one. A
// server refuses a client that has seen a later zxid than its own, and a client can see the zxid at
// which an epoch begins, even if nobody ever writes in that epoch.

import { type Epoch, epochOf, maxOf, type Zxid } from "../../base/ids.ts";
import type { Disk } from "../../ports.ts";
import { epochsIn, isOfRestore, readEpoch, UNSEEN_EPOCHS } from "../../server/store/epochs.ts";
import { filesOf, join, SNAPSHOT } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { historiesBeside, type HistoryFolder, readCovers } from "./histories.ts";

interface Reach {
  readonly history: HistoryFolder;
  readonly last: { readonly zxid: Zxid };
}

/** The same files always give the same epoch, so each member may restore for itself. */
export function epochAfter(disk: Disk, ranges: readonly Reach[], restored: Zxid): Epoch {
  const seen = ranges.flatMap(({ history, last }) => [
    epochOf(last.zxid),
    readCovers(disk, history).epoch ?? 0n,
    readEpoch(disk, join(history.files, "acceptedEpoch")) ?? 0n,
    ...historiesBeside(disk, history).map((other) => readCovers(disk, other).epoch ?? 0n),
  ]);
  return seen.reduce(maxOf, epochOf(restored)) + UNSEEN_EPOCHS;
}

/**
 * Whether a folder has only one snapshot and the epoch files of a restore. A member changes these
 * when it joins a leader. A standalone server does not, so it may have logs in another folder.
 */
export function looksRestored(disk: ReadingDisk, { files }: HistoryFolder): boolean {
  if (filesOf(disk, files, SNAPSHOT).length !== 1) return false;
  const epochs = epochsIn(disk, files);
  return epochs !== null && isOfRestore(epochs);
}
