// Estimates the memory that the tree of a data directory needs, and does not load it. It counts
// the newest complete snapshot and the later creates, so data that setData has added is missing.

import { isFault } from "../../base/errors.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogReader } from "./log/reader.ts";
import { compressionOf, type DataFile, filesFrom, filesOf, LOG } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import { NO_SINK, readSnapshot, wholeSnapshots } from "./snapshot/reader.ts";

const { create, create2, createContainer, createTTL, multi } = OpCode;
const CREATING: ReadonlySet<number> = new Set([create, create2, createContainer, createTTL, multi]);
const TYPE_IN_ENTRY = 28;

/** In bytes. A znode needs about as much memory as file space (sizing.md). Fault DISK. */
export function loadSize(disk: ReadingDisk, dirs: DataDirs): number {
  const snapshot = wholeSnapshots(disk, dirs.snapshots, 1).at(0);
  const after = snapshot?.zxid ?? 0n;
  let bytes = snapshot === undefined ? 0 : unpackedSize(disk, snapshot);
  for (const { path } of filesFrom(filesOf(disk, dirs.logs, LOG), after + 1n)) {
    const reader = new LogReader(disk, path);
    for (let record = reader.next(); record !== null; record = reader.next()) {
      const { zxid, entry } = record;
      const type = new DataView(entry.buffer, entry.byteOffset).getInt32(TYPE_IN_ENTRY);
      if (zxid > after && CREATING.has(type)) bytes += entry.length;
    }
  }
  return bytes;
}

function unpackedSize(disk: ReadingDisk, { path }: DataFile): number {
  if (compressionOf(path) === "none") return disk.size(path) ?? 0;
  let reached = 0;
  try {
    return readSnapshot(disk, path, NO_SINK, (offset) => reached = offset).length;
  } catch (error) {
    if (!isFault(error) || error.code === "DISK") throw error;
    return reached; // the survey reports the damage
  }
}
