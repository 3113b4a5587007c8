// Carries out the repairs that a survey has proposed (survey.ts). They remove only what a crash can
// leave, so a start makes them without asking. Files that appeared after the survey are kept,
// because another server may be using the folder.

import { unreachable } from "../../base/assert.ts";
import { hex } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import { type DataFile, finalOf } from "./names.ts";
import { setAside } from "./set_aside.ts";

export type Repair =
  /** A complete snapshot still has its temporary name. */
  | { readonly kind: "rename"; readonly file: DataFile }
  /** The last log has a torn end from byte `at` on. */
  | { readonly kind: "cut"; readonly file: DataFile; readonly at: number }
  /** An unfinished snapshot, or a log without a record, whose name is needed again. */
  | { readonly kind: "remove"; readonly file: DataFile }
  /**
   * After the crash of a process, the system may have bytes that are readable but not durable. If a
   * flush had failed, another flush does not change that. So the last records are written again.
   */
  | { readonly kind: "rewrite"; readonly file: DataFile; readonly end: number }
  /**
   * The `older` files do not reach the snapshot `file`. A leader sent it, and the server ended before
   * it had renamed them, or it was a Java server, which keeps them. A Java leader with these files
   * would send others these logs and then what follows the snapshot.
   */
  | {
    readonly kind: "setAside";
    readonly file: DataFile;
    readonly older: readonly DataFile[];
    readonly dir: string;
  };

export const LOGS_SET_ASIDE = "logs that do not reach the newest snapshot were renamed";

/** More than any batch of one flush. Everything before the last batch of a log is durable. */
const REWRITE_MAX = 64 << 20;

/** After a crash between two repairs, the next survey proposes the rest. Faults: DISK, DISK_FULL. */
export function mend(disk: Disk, repairs: readonly Repair[], note: Trace["note"]): void {
  for (const repair of repairs) carryOut(disk, repair, note);
}

function carryOut(disk: Disk, repair: Repair, note: Trace["note"]): void {
  const { path, zxid } = repair.file;
  switch (repair.kind) {
    case "rename": {
      const file = finalOf(repair.file).path;
      disk.rewrite(path, 0, disk.size(path) ?? 0); // what can be read may not be durable
      disk.move(path, file);
      const text = "a complete snapshot still had its temporary name; it is used";
      return note("warn", "store", text, { file, zxid: hex(zxid) });
    }
    case "cut": {
      const { at } = repair;
      note("info", "store", "the torn tail of the last log is cut off", { file: path, at });
      return disk.truncate(path, at);
    }
    case "remove":
      return disk.remove(path);
    case "rewrite": {
      const { end } = repair;
      return disk.rewrite(path, Math.max(0, end - REWRITE_MAX), end);
    }
    case "setAside":
      for (const file of repair.older) setAside(disk, file, "sync", zxid);
      return note("warn", "store", LOGS_SET_ASIDE, {
        files: `before-sync-*, ${repair.older.length} of them`,
        in: repair.dir,
        snapshot: finalOf(repair.file).name,
      });
    default:
      return unreachable(repair);
  }
}
