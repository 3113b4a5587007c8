// Decides which files of a backup are not needed any more. Every state of the kept time can still
// be restored: the newest snapshot from before that time is kept, with all later logs. Older files
// are removed when all files together exceed the wanted size.
//
// The last state of a history is the newest one known until the next history begins. So its time
// counts from then, however long the backup was down in between. While a loss is open, the
// history before it stays whole, and each later one keeps its last state.

import { isFault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Disk } from "../../ports.ts";
import { type DataFile, filesFrom } from "../../server/store/names.ts";
import {
  coversPath,
  historiesOf,
  type HistoryFolder,
  logsOf,
  readCovers,
  snapshotsOf,
} from "./histories.ts";
import { isAfter, lossFilesOf, openLosses } from "./losses.ts";

export interface KeepOptions {
  /** How far back the backup reaches. */
  readonly keepMs: Millis;
  /** Older files are kept while all files together are not larger than this. */
  readonly keepBytes: number;
}

/** Files that are needed for the same states only, in the order in which they must be removed. */
type Group = readonly Pick<DataFile, "path">[];

/** The paths to remove, in this order. After any of them, what is left can be restored. */
export function planKeep(
  disk: Disk,
  backup: string,
  now: Millis,
  { keepMs, keepBytes }: KeepOptions,
): string[] {
  const histories = historiesOf(disk, backup);
  const cutoff = now - keepMs;
  const atCutoff = histories.findLastIndex((history) =>
    (readCovers(disk, history).from ?? Infinity) <= cutoff &&
    snapshotsOf(disk, history.files).length > 0
  );
  const losses = openLosses(disk, histories);
  const groups = histories.flatMap((history, index) => {
    const isGood = losses.some((loss) =>
      !isAfter(history, loss) && history.number >= (loss.facts?.good.history ?? 0)
    );
    const isReplaced = index < atCutoff && !losses.some((loss) => isAfter(history, loss));
    return isGood ? [] : spare(disk, history, cutoff, isReplaced);
  });
  const sizeOf = (path: string): number => disk.size(path) ?? 0;
  let total = 0;
  for (const { files } of histories) {
    for (const file of [...snapshotsOf(disk, files), ...logsOf(disk, files)]) {
      total += sizeOf(file.path);
    }
  }
  const remove: string[] = [];
  for (const group of groups) {
    if (total <= keepBytes) break;
    for (const { path } of group) {
      total -= sizeOf(path);
      remove.push(path);
    }
  }
  return remove;
}

/** The files that no state after `cutoff` needs, oldest first. */
function spare(disk: Disk, history: HistoryFolder, cutoff: Millis, isReplaced: boolean): Group[] {
  const covers = readCovers(disk, history);
  const snapshots = snapshotsOf(disk, history.files);
  let logs = logsOf(disk, history.files);
  const isOver = isReplaced && (covers.to ?? 0) < cutoff;
  // A snapshot without a time may be from after the cutoff.
  const isOld = ({ name }: DataFile): boolean => (covers.snapshots.get(name) ?? Infinity) <= cutoff;
  const base = isOver ? snapshots.length : snapshots.findLastIndex(isOld);
  const groups: Group[] = [];
  for (const [index, snapshot] of snapshots.slice(0, Math.max(0, base)).entries()) {
    const next = snapshots[index + 1];
    const needed = next === undefined ? [] : filesFrom(logs, next.zxid + 1n);
    groups.push([snapshot, ...logs.filter((log) => !needed.includes(log))]);
    logs = needed;
  }
  const hasFiles = snapshots.length > 0 || logs.length > 0;
  if (isOver && (hasFiles || disk.size(coversPath(history)) !== null)) {
    const marks = [...lossFilesOf(disk, history), coversPath(history)];
    groups.push([...logs, ...marks.map((path) => ({ path }))]);
  }
  return groups;
}

/** Removes files one after another; a file that cannot be removed is tried again the next time. */
export function removeAll(disk: Disk, paths: readonly string[], failed: (why: string) => void) {
  for (const path of paths) {
    try {
      disk.remove(path);
    } catch (error) {
      if (!isFault(error)) throw error;
      return failed(error.message);
    }
  }
}
