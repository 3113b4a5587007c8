// When a standalone server refuses a folder whose files are undamaged (storage.md 7.6). No other
// server can give it what it lacks, and none would hear of its writes. A Java server starts all the same.

import { Fault } from "../base/errors.ts";
import { shellWord } from "../text/safe.ts";
import type { DataDirs } from "./data_dirs.ts";
import { MARK, type Mark } from "./mark.ts";
import { filesOf, join, LOG } from "./names.ts";
import type { StoreOptions } from "./options.ts";
import type { ReadingDisk } from "./reading_disk.ts";

/** Fault CORRUPT, unless the `shortfall` of the files (mark.ts) is null. */
export function refuseLess(
  shortfall: string | null,
  dirs: DataDirs,
  { dataDir, dataLogDir }: StoreOptions,
): void {
  if (shortfall === null) return;
  throw new Fault("CORRUPT", shortfall, {
    where: dirs.logs,
    hint: "mount their volume, put them back, or restore a backup. To accept the loss, run: " +
      `zkpeer repair ${shellWord(dataDir)} --data-log-dir ${shellWord(dataLogDir)} --yes`,
  });
}

/** Fault CONFIG: the last server that wrote here was a member of an ensemble. */
export function refuseMembersData(mark: Mark | null, disk: ReadingDisk, dirs: DataDirs): void {
  // In epoch 0 it has never had a leader, as after an attempt to grow that was given up.
  if (mark === null || mark.by === "standalone" || mark.epoch === 0n) return;
  // A later log is that of a Java server, which may have stood alone.
  if (filesOf(disk, dirs.logs, LOG).some(({ zxid }) => zxid > mark.zxid)) return;
  const claim = "this server would stand alone on the data of an ensemble's member, " +
    "and its writes would split the ensemble";
  throw new Fault("CONFIG", claim, {
    where: dirs.snapshots,
    hint: "start it with the member's zoo.cfg. If this folder will never be a member's again, " +
      `remove the file ${join(dirs.snapshots, MARK)}`,
  });
}
