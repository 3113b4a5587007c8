// Finds the folders of one server, for the commands that change them, and checks who else uses them.

import { dirname } from "node:path";
import { type HistoryFolder, isBackup } from "../../backup/histories.ts";
import { warningForRoot } from "../../host/ownership.ts";
import type { DataDirs } from "../../store/data_dirs.ts";
import type { ReadingDisk } from "../../store/reading_disk.ts";
import { readable } from "../../text/safe.ts";
import { inUseAt } from "../../wiring/folder_user.ts";
import { refuseJavaServer } from "../../wiring/java_servers.ts";
import { sourceAt, type SourceOptions } from "../../wiring/saved_state.ts";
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
