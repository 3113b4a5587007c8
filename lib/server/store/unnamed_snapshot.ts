// Finds a snapshot that is complete but still has its temporary name: its server ended between the
// last flush and the renaming. Java servers since 3.6 load such a file and continue their log after
// it. If it came from a leader, its content is in no log, and removing the file would lose it.

import { isFault } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogReader } from "./log/reader.ts";
import { type DataFile, filesFrom, filesOf, LOG, SNAPSHOT, TEMPORARY } from "./names.ts";
import { looksWhole, NO_SINK, readSnapshot, wholeSnapshots } from "./snapshot/reader.ts";

/** Such a snapshot, if it is the newest one and no log leads up to it. */
export function unnamedSnapshot(disk: ReadingDisk, dirs: DataDirs): DataFile | null {
  const named = wholeSnapshots(disk, dirs.snapshots, 1).at(0)?.zxid ?? 0n;
  const file = filesOf(disk, dirs.snapshots, SNAPSHOT).findLast(({ path, name, zxid }) =>
    name.endsWith(TEMPORARY) && zxid > named && isReadable(disk, path)
  );
  return file === undefined || isLogged(disk, dirs.logs, file.zxid) ? null : file;
}

function isReadable(disk: ReadingDisk, path: string): boolean {
  try {
    if (!looksWhole(disk, path)) return false;
    readSnapshot(disk, path, NO_SINK);
    return true;
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return false;
  }
}

function isLogged(disk: ReadingDisk, dir: string, zxid: Zxid): boolean {
  const file = filesFrom(filesOf(disk, dir, LOG), zxid).at(0);
  if (file === undefined || file.zxid > zxid) return false;
  const reader = new LogReader(disk, file.path);
  let record = reader.next();
  while (record !== null && record.zxid < zxid) record = reader.next();
  return record?.zxid === zxid;
}
