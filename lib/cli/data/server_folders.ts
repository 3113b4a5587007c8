// Finds the folders of one server, for the commands that change them.

import { dirname } from "node:path";
import { type HistoryFolder, isBackup } from "../../backup/histories.ts";
import type { ReadingDisk } from "../../store/reading_disk.ts";
import { sourceAt, type SourceOptions } from "../../wiring/saved_state.ts";
import { Refusal } from "../frame/command.ts";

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
