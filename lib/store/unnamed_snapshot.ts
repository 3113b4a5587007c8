// Finds a snapshot that is complete but still has its temporary name: its server ended between the
// last flush and the renaming. Java servers since 3.6 load such a file and continue their log after
// it. If it came from a leader, its content is in no log, and removing the file would lose it.

import { isFault } from "../base/errors.ts";
import { hex, type Zxid } from "../base/ids.ts";
import type { Disk, Trace } from "../ports.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogReader } from "./log/reader.ts";
import { filesFrom, filesOf, LOG, SNAPSHOT, TEMPORARY } from "./names.ts";
import { looksWhole, readSnapshot, wholeSnapshots } from "./snapshot/reader.ts";

/** Gives such a snapshot its name, if it is the newest one and no log leads up to it. */
export function nameSnapshot(disk: Disk, dirs: DataDirs, note: Trace["note"]): void {
  const named = wholeSnapshots(disk, dirs.snapshots, 1).at(0)?.zxid ?? 0n;
  const file = filesOf(disk, dirs.snapshots, SNAPSHOT).findLast(({ path, name, zxid }) =>
    name.endsWith(TEMPORARY) && zxid > named && isReadable(disk, path)
  );
  if (file === undefined || isLogged(disk, dirs.logs, file.zxid)) return;
  const path = file.path.slice(0, -TEMPORARY.length);
  disk.rewrite(file.path, 0, disk.size(file.path) ?? 0); // what can be read may not be durable
  disk.move(file.path, path);
  note("warn", "store", "a complete snapshot still had its temporary name; it is used", {
    file: path,
    zxid: hex(file.zxid),
  });
}

function isReadable(disk: Disk, path: string): boolean {
  try {
    if (!looksWhole(disk, path)) return false;
    readSnapshot(disk, path, { session() {}, acl() {}, node() {} });
    return true;
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return false;
  }
}

function isLogged(disk: Disk, dir: string, zxid: Zxid): boolean {
  const file = filesFrom(filesOf(disk, dir, LOG), zxid).at(0);
  if (file === undefined || file.zxid > zxid) return false;
  const reader = new LogReader(disk, file.path);
  let record = reader.next();
  while (record !== null && record.zxid < zxid) record = reader.next();
  return record?.zxid === zxid;
}
