// Judges the files that operators and tools leave beside logs and snapshots: `log.1.bak`,
// `log.1.fixed`, `snapshot.5.old`. Java reads them like their originals, in no fixed order. We never
// build a tree from them. But a copy that has more than the originals must not be passed over.

import { Fault, isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogReader } from "./log/reader.ts";
import { copiesOf, type DataFile, filesOf, join, LOG, SNAPSHOT } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";

/** Java's name for the snapshot of a database that has no zxid yet. */
const UNNUMBERED = "snapshot.ffffffffffffffff";

/** Names that begin like those of this kind, but that no server writes. */
function strayNames(disk: ReadingDisk, dir: string, prefix: string): string[] {
  const names = disk.list(dir) ?? [];
  // One listing serves both, because a running server adds and renames files.
  const known = new Set(filesOf({ list: () => names }, dir, prefix).map(({ name }) => name));
  known.add(UNNUMBERED);
  return names.filter((name) => name.startsWith(`${prefix}.`) && !known.has(name));
}

export function noteStrays(disk: ReadingDisk, dirs: DataDirs, note: Trace["note"]): void {
  for (const [dir, prefix] of [[dirs.snapshots, SNAPSHOT], [dirs.logs, LOG]]) {
    for (const name of strayNames(disk, dir, prefix)) {
      note("warn", "store", "a file is not used, because no server writes such a name", {
        file: join(dir, name),
        hint: "move it to another folder, or give it the name of the file that it replaces",
      });
    }
  }
}

/**
 * Fault CORRUPT if a copy has a transaction that the tree `lacks`. `after` is the zxid of the
 * tree's snapshot.
 */
export function refuseRicherCopies(
  disk: ReadingDisk,
  dirs: DataDirs,
  after: Zxid,
  lacks: (zxid: Zxid) => boolean,
): void {
  for (const copy of copiesOf(disk, dirs.snapshots, SNAPSHOT)) {
    if (lacks(copy.zxid)) throw richer(copy, `has the state ${hex(copy.zxid)}`);
  }
  for (const copy of copiesOf(disk, dirs.logs, LOG)) {
    const found = firstLacking(disk, copy, lacks);
    if (found === null) continue;
    if (found !== "unreadable") throw richer(copy, `has the transaction ${hex(found)}`);
    // For example, somebody has compressed the log. Only its name tells what it may have.
    const isNeeded = copy.zxid > after
      ? lacks(copy.zxid)
      : !filesOf(disk, dirs.logs, LOG).some(({ zxid }) => copy.zxid <= zxid && zxid <= after + 1n);
    if (isNeeded) throw richer(copy, "cannot be read and may have transactions");
  }
}

/**
 * Fault CORRUPT if a file such as `log.1~` has a transaction after `last`. This is not for a start:
 * Java ignores these names, so they stay in place when a leader truncates the history.
 */
export function refuseNewerStrays(disk: ReadingDisk, dir: string, last: Zxid): void {
  for (const name of strayNames(disk, dir, LOG)) {
    const stray = { path: join(dir, name) };
    const found = firstLacking(disk, stray, (zxid) => zxid > last);
    if (typeof found === "bigint") throw richer(stray, `has the transaction ${hex(found)}`);
  }
}

function firstLacking(
  disk: ReadingDisk,
  copy: Pick<DataFile, "path">,
  lacks: (zxid: Zxid) => boolean,
): Zxid | "unreadable" | null {
  try {
    const reader = new LogReader(disk, copy.path);
    for (let record = reader.next(); record !== null; record = reader.next()) {
      if (lacks(record.zxid)) return record.zxid;
    }
    return reader.end?.kind === "damaged" ? "unreadable" : null;
  } catch (error) {
    if (!isFault(error, "DISK")) throw error;
    return "unreadable"; // a folder, or the file of another user
  }
}

const richer = (copy: Pick<DataFile, "path">, what: string): Fault =>
  new Fault("CORRUPT", `a copied or renamed file ${what}, which the other files lack`, {
    where: copy.path,
    hint:
      "to use it, put it back under its original name; to give it up, move it to another folder",
  });
