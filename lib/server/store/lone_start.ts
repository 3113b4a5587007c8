// When a standalone server refuses a folder whose files are undamaged (storage.md 7.6). No other
// server can give it what it lacks, and none would hear of its writes. A Java server starts all the same.

import { Fault } from "../../base/errors.ts";
import { makerOf } from "../../base/ids.ts";
import { Input } from "../../codec/bytes/input.ts";
import { readTxnHeader } from "../../codec/records/txn.ts";
import { shellWord } from "../../base/text/safe.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogReader } from "./log/reader.ts";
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
export function refuseMembersData(
  mark: Mark | null,
  disk: ReadingDisk,
  dirs: DataDirs,
  { dataDir }: StoreOptions,
): void {
  const newest = filesOf(disk, dirs.logs, LOG).at(-1);
  // In epoch 0 it has never had a leader, as after an attempt to grow that was given up. A later log
  // is that of a Java server, which may have stood alone.
  const isMarked = mark !== null && mark.by !== "standalone" && mark.epoch !== 0n &&
    (newest === undefined || newest.zxid <= mark.zxid);
  const isMembers = isMarked ||
    (newest !== undefined && hasMembersFiles(disk, dataDir) && isLogOfMember(disk, newest.path));
  if (!isMembers) return;
  const claim = "this server would stand alone on the data of an ensemble's member, " +
    "and its writes would split the ensemble";
  throw new Fault("CONFIG", claim, {
    where: dirs.snapshots,
    hint: "start it with the member's zoo.cfg. To shrink the ensemble to this server, keep only " +
      "its own server.N line and set standaloneEnabled=false: writes that only the other members " +
      "have are then lost, and those must not run again on their data. " +
      `If this directory will never be a member's again, remove its files currentEpoch and ${MARK}`,
  });
}

/** A member needs these files, and a standalone server does not remove them. */
export const hasMembersFiles = (disk: ReadingDisk, dataDir: string): boolean =>
  ["myid", "version-2/currentEpoch"].every((name) => disk.size(join(dataDir, name)) !== null);

/**
 * Each start begins a new log, and a standalone server makes its sessions as server 1. So a log in
 * which another server makes one is a member's. Java before 3.4.6 may call itself 255.
 */
function isLogOfMember(disk: ReadingDisk, path: string): boolean {
  const reader = new LogReader(disk, path);
  for (let record = reader.next(); record !== null; record = reader.next()) {
    const { type, clientId } = readTxnHeader(new Input(record.entry));
    if (type === OpCode.createSession && ![1n, 255n].includes(makerOf(clientId))) return true;
  }
  return false;
}
