// Renames files that are no longer part of this server's history but must not be deleted: they were
// replaced by a snapshot from a leader or an operator, or truncated by a leader. No server reads
// the new names, Java's included, so nobody can start from these files or send them to others.
//
//   before-restore-<zxid>.<name>   kept until somebody removes them
//   before-sync-<zxid>.<name>      kept for three zxids at most, and purged with snapshots (retention.ts)
//   lost-history-<n>/<name>        committed data that a sync replaced; kept until somebody removes it

import type { Fault } from "../../base/errors.ts";
import { maxOf, type Zxid } from "../../base/ids.ts";
import type { Disk, Done } from "../../ports.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import type { DataDirs } from "./data_dirs.ts";
import {
  type DataFile,
  filesAndCopiesOf,
  filesFrom,
  filesOf,
  hexOf,
  isCopyOfSnapshot,
  join,
  LOG,
  SNAPSHOT,
  zxidOfHex,
  zxidOfName,
} from "./names.ts";
import { wholeSnapshots } from "./snapshot/reader.ts";

/** The reason for the replacement: an operator's restore, or a leader's sync. */
export type Replacement = "restore" | "sync";

const COPY_PIECE = 1 << 20;
/** The files `before-sync-<zxid>.*` are kept for so many zxids. */
const SETS_MAX = 3;

const prefixOf = (by: Replacement): string => `before-${by}-`;

/** The new name of a file. `zxid` is where the new history continues. */
export const asideName = (by: Replacement, zxid: Zxid, name: string): string =>
  `${prefixOf(by)}${hexOf(zxid)}.${name}`;

/** Renames one file. May be repeated for a file that has reappeared after a crash. */
export function setAside(disk: Disk, { path, name }: DataFile, by: Replacement, zxid: Zxid): void {
  const dir = path.slice(0, path.length - name.length);
  disk.move(path, join(dir, asideName(by, zxid, name)));
}

/** Copies a file that is about to be replaced by one of the same name. */
export function copyAside(
  disk: Disk,
  { path, name }: DataFile,
  by: Replacement,
  zxid: Zxid,
  done: Done,
): void {
  const dir = path.slice(0, path.length - name.length);
  let copy = join(dir, asideName(by, zxid, name));
  for (let count = 2; disk.size(copy) !== null; count++) {
    copy = join(dir, asideName(by, zxid, `${count}.${name}`));
  }
  copyFile(disk, path, copy, done);
}

function copyFile(disk: Disk, path: string, copy: string, done: Done): void {
  const failed = (fault: Fault): void => {
    disk.release(copy);
    disk.discard(copy, () => done(fault));
  };
  const next = (at: number): void => {
    const piece = disk.read(path, at, COPY_PIECE);
    if (piece.length > 0) {
      return disk.write(copy, at, piece, (fault) => {
        if (fault === null) next(at + piece.length);
        else failed(fault);
      });
    }
    disk.flush(copy, (fault) => fault === null ? done(null) : failed(fault));
    disk.release(copy);
  };
  next(0);
}

/**
 * All logs and snapshots except `keep`, in the order in which they must be renamed, so that the
 * server can start after a crash in between: first newer snapshots, then logs from the newest on.
 */
export function filesBeside(disk: ReadingDisk, dirs: DataDirs, keep: DataFile): DataFile[] {
  const snapshots = filesAndCopiesOf(disk, dirs.snapshots, SNAPSHOT).filter(({ path }) =>
    path !== keep.path
  );
  const newer = snapshots.filter(({ zxid }) => zxid >= keep.zxid);
  const older = snapshots.filter(({ zxid }) => zxid < keep.zxid);
  return [...newer, ...filesAndCopiesOf(disk, dirs.logs, LOG).reverse(), ...older.reverse()];
}

/** Files that a leader's data replaced, with the zxid where the new history continues. */
export function replacedFiles(disk: ReadingDisk, dirs: DataDirs): DataFile[] {
  const prefix = prefixOf("sync");
  return [...new Set([dirs.logs, dirs.snapshots])].flatMap((dir) =>
    (disk.list(dir) ?? []).filter((name) => name.startsWith(prefix)).map((name) => ({
      path: join(dir, name),
      name,
      zxid: zxidOfHex(name.slice(prefix.length).split(".", 1)[0]),
    }))
  ).filter(({ zxid }) => zxid !== -1n);
}

/** Those of them that may be removed at some time. A copy of a snapshot is an operator's file. */
export const removableFiles = (disk: ReadingDisk, dirs: DataDirs): DataFile[] =>
  replacedFiles(disk, dirs).filter(({ name }) =>
    !isCopyOfSnapshot(name.slice(name.indexOf(".") + 1))
  );

const ownZxid = (name: string): Zxid => maxOf(zxidOfName(name, LOG), zxidOfName(name, SNAPSHOT));

/** Removes the oldest sets, without waiting for that. The `needed` ones stay in any case. */
export function trimSetAside(disk: Disk, dirs: DataDirs, needed: readonly Zxid[]): void {
  const files = removableFiles(disk, dirs);
  const highestFirst = files.map(({ zxid }) => zxid).sort((a, b) => Number(b - a));
  const kept = [...needed, ...[...new Set([...needed, ...highestFirst])].slice(0, SETS_MAX)];
  for (const { path, zxid } of files) if (!kept.includes(zxid)) disk.discard(path, () => {});
}

/** The files `before-sync-<zxid>.*`. With `upTo`, only those whose own zxid is not above it. */
export interface SetAside {
  readonly zxid: Zxid;
  readonly upTo: Zxid | null;
}

export const countLost = (disk: ReadingDisk, { snapshots }: DataDirs): number =>
  (disk.list(snapshots) ?? []).filter((name) => name.startsWith("lost-history-")).length;

/** Makes the next folders `lost-history-<n>`. Tools can read these, and no purge does. */
function newLostDirs(disk: Disk, dirs: DataDirs): DataDirs {
  const both = [...new Set([dirs.logs, dirs.snapshots])];
  let number = 1;
  const keptOf = (dir: string): string => join(dir, `lost-history-${number}`);
  while (both.some((dir) => disk.list(keptOf(dir)) !== null)) number++;
  for (const dir of both) disk.makeDir(keptOf(dir));
  return { snapshots: keptOf(dirs.snapshots), logs: keptOf(dirs.logs) };
}

/** Copies the newest snapshot and the logs after it to such folders. */
export function copyAsLost(
  disk: Disk,
  dirs: DataDirs,
  done: (kept: DataDirs | Fault) => void,
): void {
  const kept = newLostDirs(disk, dirs);
  const snapshots = wholeSnapshots(disk, dirs.snapshots, 1);
  const logs = filesFrom(filesOf(disk, dirs.logs, LOG), (snapshots.at(0)?.zxid ?? 0n) + 1n);
  const left = [...snapshots, ...logs];
  const next = (fault: Fault | null): void => {
    const file = left.shift();
    if (fault !== null || file === undefined) return done(fault ?? kept);
    const dir = snapshots.includes(file) ? kept.snapshots : kept.logs;
    copyFile(disk, file.path, join(dir, file.name), next);
  };
  next(null);
}

/** Moves the files to such folders, under their former names. */
export function keepAsLost(disk: Disk, dirs: DataDirs, sets: readonly SetAside[]): DataDirs {
  const kept = newLostDirs(disk, dirs);
  for (const [dir, to] of new Map([[dirs.logs, kept.logs], [dirs.snapshots, kept.snapshots]])) {
    for (const { zxid, upTo } of sets) {
      const prefix = asideName("sync", zxid, "");
      for (const name of (disk.list(dir) ?? []).filter((name) => name.startsWith(prefix))) {
        const former = name.slice(prefix.length);
        if (upTo === null || ownZxid(former) <= upTo) disk.move(join(dir, name), join(to, former));
      }
    }
  }
  return kept;
}
