// Finds the folders of one server, for the commands that change them, and checks who else uses them.

import { existsSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Trace } from "../../base/trace.ts";
import { noteMissingLogs } from "../../tools/backup/contents.ts";
import {
  BACKUP_PID,
  COVERS,
  dirsOf,
  historiesOf,
  type HistoryFolder,
  isBackup,
  logsOf,
} from "../../tools/backup/histories.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { warningForRoot } from "../../host/disk/ownership.ts";
import { isSameFile } from "../../host/system/whole_path.ts";
import type { DataDirs } from "../../server/store/data_dirs.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { readable } from "../../base/text/safe.ts";
import { inUseAt } from "../../host/wiring/folder_user.ts";
import { refuseJavaServer } from "../../host/wiring/java_servers.ts";
import { sourceAt, type SourceOptions } from "../../host/wiring/saved_state.ts";
import { Refusal } from "../frame/command.ts";
import { clientOfFile } from "../frame/config_files.ts";
import type { CliIo } from "../frame/io.ts";

/** `forBackups` says what to do with a backup instead. Faults: CONFIG, DISK. */
export function serverFolders(
  disk: ReadingDisk,
  name: string,
  options: SourceOptions,
  forBackups: string,
): HistoryFolder {
  const source = sourceAt(disk, name, options);
  if (source.kind === "snapshot") {
    throw new Refusal(`${name} is a snapshot; name a data directory or a zoo.cfg`);
  }
  const [history] = source.histories;
  if (isBackup(disk, { ...history, path: dirname(history.files) })) {
    throw new Refusal(`${name} is a backup; ${forBackups}`);
  }
  return history;
}

/** A folder without logs may be the dataDir of a server whose logs are elsewhere. */
export function requireLogs(disk: ReadingDisk, history: HistoryFolder, note: Trace["note"]): void {
  noteMissingLogs(disk, history, note);
  if (history.logs === null && logsOf(disk, dirsOf(history).logs).length === 0) {
    throw new Refusal("name the folder of the logs with --data-log-dir, even if it is this one");
  }
}

/** Refuses a new data directory in a backup. Both paths are absolute. Fault DISK. */
export function refuseBackup(dataDir: string, source: string): void {
  let existing = dataDir;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  for (let folder = realpathSync(existing);; folder = dirname(folder)) {
    const isMarked = [BACKUP_PID, COVERS].some((name) => existsSync(join(folder, name)));
    // A copy has no mark. But a history that was copied to /tmp does not make /tmp a backup.
    const isNamed = isSameFile(folder, source) || isSameFile(folder, dataDir);
    if (isMarked || (isNamed && historiesOf(new HostDisk(), folder).length > 0)) {
      throw new Refusal(`${readable(folder)} is a backup; name a new folder outside it`);
    }
    if (folder === dirname(folder)) return;
  }
}

/** Fault DATA_DIR if a Java server runs there. `name` is the argument: a folder or a zoo.cfg. */
export async function refuseRunning(name: string, dirs: DataDirs, io: CliIo): Promise<void> {
  refuseJavaServer(dirs);
  const fault = await inUseAt(clientOfFile(io, name), dirs);
  if (fault !== null) throw fault;
}

export function warnRoot(dirs: DataDirs, io: CliIo): void {
  const warning = warningForRoot([dirs.snapshots, dirs.logs]);
  if (warning !== null) io.stderr.write(`warning: ${readable(warning)}\n`);
}
