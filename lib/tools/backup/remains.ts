// Repairs the files of a writer that was killed. Its last log loses its torn end and gets its final
// name. An unfinished snapshot is removed.

import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import { LOG_HEADER_SIZE, LogReader } from "../../server/store/log/reader.ts";
import { filesOf, LOG, SNAPSHOT, TEMPORARY } from "../../server/store/names.ts";
import { historiesOf } from "./histories.ts";

/** Call this before the backup is read or continued. Faults: DISK, DISK_FULL. */
export function finishRemains(disk: Disk, backup: string, note: Trace["note"]): void {
  for (const { files } of historiesOf(disk, backup)) {
    for (const { path, name } of filesOf(disk, files, SNAPSHOT)) {
      if (name.endsWith(TEMPORARY)) disk.remove(path);
    }
    for (const { path, name } of filesOf(disk, files, LOG)) {
      if (name.endsWith(TEMPORARY)) finishLog(disk, path, note);
    }
  }
}

function finishLog(disk: Disk, path: string, note: Trace["note"]): void {
  const reader = new LogReader(disk, path);
  while (reader.next() !== null);
  const end = reader.end?.at ?? 0;
  if (reader.end?.kind === "damaged") {
    note("warn", "backup", "the last log is damaged, and loses the records from there on", {
      file: path,
      at: end,
      hint: "unless the machine has lost its power, check the device",
    });
  }
  if (end <= LOG_HEADER_SIZE) return disk.remove(path);
  if (end < (disk.size(path) ?? 0)) {
    note("info", "backup", "the torn end of the last log is cut off", { file: path, at: end });
    disk.truncate(path, end);
  }
  disk.rewrite(path, 0, end); // readable is not durable after a crash
  disk.move(path, path.slice(0, -TEMPORARY.length));
}
