// Purges before a start writes its first byte, if the disk is short of room and autopurge is on.
// The usual purge (retention.ts) runs beside the server, which is too late for the lock file and the
// next epoch. Java's DatadirCleanupManager also begins before its server.

import { isFault } from "../../base/errors.ts";
import { hex } from "../../base/ids.ts";
import { MIB } from "../../base/memory.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import type { DataDirs } from "./data_dirs.ts";
import {
  type AutopurgeOptions,
  planPurge,
  planPurgeBefore,
  readableSnapshots,
  SNAPSHOTS_MIN,
} from "./retention.ts";

/** With less than this, a disk is short of room even if no reserve is configured. */
const START_BYTES = MIB;

export function makeRoom(
  disk: Disk,
  dirs: DataDirs,
  { purgeIntervalMs, snapRetainCount }: AutopurgeOptions,
  reserveBytes: number,
  note: Trace["note"],
): void {
  if (purgeIntervalMs <= 0) return;
  const isShort = (dir: string): boolean =>
    (disk.free(dir) ?? Infinity) < Math.max(reserveBytes, START_BYTES) ||
    disk.obstacle(dir) !== null;
  const keep = Math.max(SNAPSHOTS_MIN, snapRetainCount);
  try {
    if (!isShort(dirs.logs) && !isShort(dirs.snapshots)) return;
    if (planPurge(disk, dirs, keep).remove.length === 0) return;
    // No snapshot has been loaded yet, so only reading them shows that the kept ones are good.
    const oldest = readableSnapshots(disk, dirs.snapshots, keep, note).at(-1);
    if (oldest === undefined) return;
    const { remove, bytes } = planPurgeBefore(disk, dirs, oldest);
    for (const { path } of remove) disk.remove(path);
    note("info", "store", "old snapshots and logs were purged", {
      files: remove.length,
      bytes,
      oldestSnapshot: hex(oldest.zxid),
    });
  } catch (error) {
    if (!isFault(error)) throw error;
    note("warn", "store", "purging old files failed", { why: error.message });
  }
}
