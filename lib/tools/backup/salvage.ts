// Finds the newest exact state of a damaged data directory, and what the files show of later
// transactions. It never applies a transaction behind a gap: no server ever had such a tree.

import { isFault } from "../../base/errors.ts";
import { maxOf, minOf, type Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Trace } from "../../base/trace.ts";
import { LOG_HEADER_SIZE, LogReader } from "../../server/store/log/reader.ts";
import {
  type DataFile,
  filesAndCopiesOf,
  filesFrom,
  filesOf,
  LOG,
  logName,
  SNAPSHOT,
} from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { type Survey, survey } from "../../server/store/survey.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { dirsOf, type HistoryFolder } from "./histories.ts";
import { offlineTreeOptions, rebuildSteps } from "./rebuild.ts";

/** Readable transactions with consecutive zxids, from byte `at` of a log. */
export interface Run {
  readonly file: DataFile;
  readonly at: number;
  readonly first: Zxid;
  last: Zxid;
}

export interface Salvage {
  /** Null if the files give no exact state. */
  readonly tree: Tree | null;
  /** The rest describes what is newer than the tree. */
  readonly runs: readonly Run[];
  readonly snapshots: readonly DataFile[];
  /** Logs that cannot be read from byte `at` to their end. */
  readonly ends: readonly { readonly file: DataFile; readonly at: number }[];
}

/** Records that are read in one step. */
const STEP = 1000;

/** Fault DISK. */
export function* salvage(
  disk: ReadingDisk,
  history: HistoryFolder,
  note: Trace["note"],
): Steps<Salvage> {
  const dirs = dirsOf(history);
  const { runs, ends } = yield* scan(disk, filesAndCopiesOf(disk, dirs.logs, LOG));
  const tree = yield* newestState(disk, history, runs, note);
  const next = (tree?.lastZxid ?? 0n) + 1n;
  const oldestLog = filesFrom(filesOf(disk, dirs.logs, LOG), next)[0]?.zxid ?? 0n;
  return {
    tree,
    runs: runs.filter(({ last }) => last >= next).map((run) => ({
      ...run,
      first: maxOf(run.first, next),
    })),
    snapshots: filesAndCopiesOf(disk, dirs.snapshots, SNAPSHOT).filter(({ zxid }) => zxid >= next),
    ends: ends.filter(({ file }) => file.zxid >= oldestLog),
  };
}

function* scan(
  disk: ReadingDisk,
  logs: readonly DataFile[],
): Steps<Pick<Salvage, "runs" | "ends">> {
  const runs: Run[] = [];
  const ends: Salvage["ends"][number][] = [];
  for (const file of logs) {
    const reader = new LogReader(disk, file.path);
    for (let count = 1;; count++) {
      if (count % STEP === 0) yield;
      const record = reader.next();
      const { end } = reader;
      if (record !== null) {
        const [run, { zxid, at }] = [runs.at(-1), record];
        if (run?.file === file && (zxid === run.last + 1n || zxid === run.last)) run.last = zxid;
        else runs.push({ file, at, first: zxid, last: zxid });
      } else if (end?.kind === "damaged" && end.next !== null) {
        reader.continueAt(end.next);
      } else {
        if (end?.kind === "damaged") ends.push({ file, at: end.at });
        break;
      }
    }
  }
  return { runs, ends };
}

/** Tries each snapshot, from the newest on. The proof of a state is that of a restore. */
function* newestState(
  disk: ReadingDisk,
  history: HistoryFolder,
  runs: readonly Run[],
  note: Trace["note"],
): Steps<Tree | null> {
  const without = new Set<string>();
  for (const file of filesOf(disk, history.files, SNAPSHOT).reverse()) {
    const view = startingAt(disk, runs.findLast(({ first }) => first <= file.zxid + 1n));
    const found: Survey = yield* survey(view, dirsOf(history), offlineTreeOptions(note), {
      without,
    });
    if (found.snapshot === null) break;
    if (found.snapshot.path !== file.path) continue;
    without.add(file.path);
    const before = (zxid: Zxid): Zxid =>
      runs.filter(({ first }) => first < zxid).map(({ last }) => minOf(last, zxid - 1n)).reduce(
        maxOf,
        file.zxid,
      );
    const { lastZxid } = found.tree;
    const doubts = [found.digest.firstMismatch ?? [], found.unreached.map(({ zxid }) => zxid)]
      .flat();
    const ends = new Set([lastZxid, ...doubts.map(before), found.snapshot.reach]);
    for (const zxid of [...ends].filter((end) => end <= lastZxid).sort((a, b) => Number(b - a))) {
      try {
        return yield* rebuildSteps(view, history, zxid, note);
      } catch (error) {
        if (!isFault(error, "CORRUPT")) throw error;
      }
    }
  }
  return null;
}

/** A disk on which a log begins with `run`. A snapshot covers the records before, damaged or not. */
function startingAt(disk: ReadingDisk, run: Run | undefined): ReadingDisk {
  if (run === undefined || run.at === LOG_HEADER_SIZE) return disk;
  const { path: real, name } = run.file;
  const shownName = logName(run.first);
  const shown = real.slice(0, -name.length) + shownName;
  if (disk.size(shown) !== null) return disk;
  const hidden = run.at - LOG_HEADER_SIZE;
  const size = (disk.size(real) ?? 0) - hidden;
  return {
    list: (dir) => disk.list(dir)?.map((each) => each === name ? shownName : each) ?? null,
    size: (path) => path === shown ? size : disk.size(path),
    read(path, ...part) {
      if (path !== shown) return disk.read(path, ...part);
      const [at = 0, length = size - at, ...rest] = part;
      const bytes = disk.read(real, at + hidden, length, ...rest);
      const header = disk.read(real, 0, LOG_HEADER_SIZE).subarray(at, at + length);
      bytes.set(header);
      return bytes;
    },
  };
}
