// Gives the state that a person asks for, from a backup, a data directory or one snapshot.
// contents.ts finds the zxid of a moment, and rebuild.ts builds its tree.

import { Fault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { refuseNewerStrays } from "../../server/store/copies.ts";
import { readMark, shortfall } from "../../server/store/mark.ts";
import type { DataFile } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { loadSnapshot } from "../../server/store/survey.ts";
import { charsetOfDigest } from "../../server/tree/locale_digest.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import {
  find,
  type Missing,
  type Point,
  pointOf,
  type Range,
  rangesOf,
  savedAt,
  type Target,
} from "./contents.ts";
import { looksRestored } from "./epoch.ts";
import { isBrokenSeam } from "./gaps.ts";
import { dirsOf, hasBegun, type HistoryFolder, isBackup, logsOf, readCovers } from "./histories.ts";
import { offlineTreeOptions, rebuildSteps } from "./rebuild.ts";

export type Source =
  /** The zxid of the file is 0 if its name has none. */
  | { readonly kind: "snapshot"; readonly file: DataFile }
  /** At least one history, oldest first. */
  | { readonly kind: "folder"; readonly histories: readonly HistoryFolder[] };

export interface State {
  readonly tree: Tree;
  readonly point: Point;
  /** Null for one snapshot. */
  readonly history: HistoryFolder | null;
  /** The first transaction that is not in this state; null at the end of a history. */
  readonly next: Txn | null;
  /** The end of the state's history; null if the files do not tell. */
  readonly until: Millis | null;
  /** False only for a snapshot without its logs that may mix several states. */
  readonly isExact: boolean;
}

/** `ranges` is what the source has; empty for one snapshot. */
export type Lookup = (State | Missing) & { readonly ranges: readonly Range[] };

/** `note` hears of each file that is passed over. Faults: CONFIG, DISK, CORRUPT and its kinds. */
export function* stateSteps(
  disk: ReadingDisk,
  source: Source,
  target: Target,
  note: Trace["note"],
): Steps<Lookup> {
  if (source.kind === "snapshot") return yield* ofSnapshot(disk, source.file, target, note);
  const { histories } = source;
  if (target.kind === "latest") return yield* latest(disk, histories, target, note);
  const ranges = rangesOf(disk, histories, note);
  const found = find(disk, ranges, target, note);
  if (!("point" in found)) return { ...found, ranges };
  const { range, next } = found;
  const { history, until } = range;
  let { point } = found;
  // A time or --before names the state by what follows it, so nothing may be missing in between.
  if (target.kind !== "zxid" && next !== null) {
    const nearest = [point, pointOf(next)] as const;
    if (yield* isBrokenSeam(disk, history, ...nearest)) {
      const start = target.kind === "before" ? savedAt(disk, range, target.zxid - 1n) : null;
      if (start === null) return { nearest, ranges };
      point = start;
    }
  }
  const tree = yield* rebuildSteps(disk, history, point.zxid, note);
  return { tree, point, history, next, until, isExact: true, ranges };
}

function* latest(
  disk: ReadingDisk,
  histories: readonly HistoryFolder[],
  { isStrict }: Target,
  note: Trace["note"],
): Steps<Lookup> {
  const history = histories.findLast((each) => hasBegunOrWarn(disk, each, note)) ?? histories[0];
  const { logs } = dirsOf(history);
  refuseUnknownLogs(disk, history, isStrict);
  const { toZxid } = readCovers(disk, history); // before the logs, which may grow
  const mark = readMark(disk, { snapshots: history.files, logs });
  const tree = yield* rebuildSteps(disk, history, null, note);
  refuseNewerStrays(disk, logs, tree.lastZxid);
  const less = shortfall(mark, { lastZxid: tree.lastZxid, lacks: () => false });
  if (less !== null) {
    const left = hex(tree.lastZxid);
    const hint = "another member or a backup may have them; " +
      `for the state that is left, use --to ${left}, or in the shell --at ${left}`;
    throw new Fault("CORRUPT", less, { where: logs, hint });
  }
  if (toZxid !== null && toZxid > tree.lastZxid) {
    note("warn", "backup", "the backup has saved newer states than these files have", {
      in: logs,
      saved: hex(toZxid),
      hint: "if this is a copy, the original may have the newest logs",
    });
  }
  // The ranges are read afterwards, so that they include the tree while a backup is written.
  const ranges = rangesOf(disk, histories, note);
  const own = ranges.filter((range) => range.history === history);
  const found = find(disk, own, { kind: "zxid", zxid: tree.lastZxid });
  const { point, next } = "point" in found
    ? found
    : { point: { zxid: tree.lastZxid, time: null }, next: null };
  const until = own.at(-1)?.until ?? null;
  return { tree, point, history, next, until, isExact: true, ranges };
}

/** Fault CONFIG for a folder that may be the dataDir of a server whose logs are elsewhere. */
export function refuseUnknownLogs(disk: ReadingDisk, history: HistoryFolder, isStrict = false) {
  const { logs } = dirsOf(history);
  if (history.logs !== null || logsOf(disk, logs).length > 0 || isBackup(disk, history)) return;
  if (!isStrict && looksRestored(disk, history)) return;
  throw new Fault("CONFIG", "this folder has no transaction log, so its newest state is unknown", {
    where: logs,
    hint: "name the server's zoo.cfg, or its dataLogDir with --data-log-dir; " +
      "if there are no logs, name the newest snapshot file",
  });
}

function hasBegunOrWarn(disk: ReadingDisk, history: HistoryFolder, note: Trace["note"]): boolean {
  const isBegun = hasBegun(disk, history);
  if (!isBegun) note("warn", "backup", "a newer history has no snapshot yet", { in: history.path });
  return isBegun;
}

function* ofSnapshot(
  disk: ReadingDisk,
  file: DataFile,
  target: Target,
  note: Trace["note"],
): Steps<Lookup> {
  const { tree, snapshot } = yield* loadSnapshot(disk, file, offlineTreeOptions(note));
  const { reach, digest } = snapshot;
  tree.lastZxid = reach;
  const point = { zxid: reach, time: null };
  const isWanted = target.kind === "latest" || (target.kind === "zxid" && target.zxid === reach);
  if (!isWanted) return { nearest: [point], ranges: [] };
  const hasItsZnodes = digest === null
    ? reach === file.zxid
    : digest === tree.digest() || charsetOfDigest(tree, digest) !== null;
  // The digest does not cover access lists.
  const isExact = hasItsZnodes && !snapshot.lacksAcls;
  if (!isExact) {
    const text = `without its logs, a snapshot may mix the states up to ${hex(reach)}`;
    note("warn", "backup", text, { file: file.path });
  } else if (!snapshot.hasEnd) {
    const text = "a snapshot does not say when it ended; it may show later deletions";
    note("warn", "backup", text, { file: file.path });
  }
  return { tree, point, history: null, next: null, until: null, isExact, ranges: [] };
}
