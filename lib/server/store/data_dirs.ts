// Checks the two `version-2` folders of a server (storage.md 1): they must exist or can be created,
// be writable, and not be mixed up. Every fault here is DATA_DIR, for which the process exits with
// 3. Must agree with FileTxnSnapLog.

import { Fault, isFault } from "../../base/errors.ts";
import type { Disk } from "../../ports.ts";
import { join, LOG, SNAPSHOT } from "./names.ts";

const VERSION_DIR = "version-2";
export const INITIALIZE = "initialize";

export type FolderDisk = Pick<Disk, "list" | "makeDir" | "isWritable">;

export interface DataDirs {
  /** The parent of `version-2` with snapshots and epoch files. */
  readonly snapshots: string;
  /**
   * The parent of `version-2` with transaction logs; the same folder unless `dataLogDir` is set.
   */
  readonly logs: string;
}

/** The `version-2` folders, whether they exist or not. */
export function versionDirs(dataDir: string, dataLogDir: string): DataDirs {
  const [snapshots, logs] = [dataDir, dataLogDir].map((dir) => join(plain(dir), VERSION_DIR));
  return { snapshots, logs };
}

/** Returns the `version-2` folders, after checking or creating them. */
export function openDataDirs(
  disk: FolderDisk,
  dataDir: string,
  dataLogDir: string,
  mayCreate: boolean,
): DataDirs {
  const dirs = versionDirs(dataDir, dataLogDir);
  for (const dir of new Set([dirs.logs, dirs.snapshots])) openDir(disk, dir, mayCreate);
  if (dirs.logs !== dirs.snapshots) {
    refuseFiles(disk, dirs.logs, SNAPSHOT, "dataLogDir", "snapshot files");
    refuseFiles(disk, dirs.snapshots, LOG, "dataDir", "log files");
  }
  return dirs;
}

/** Replaces repeated slashes, as Java's File does. Otherwise one folder could have two names. */
const plain = (dir: string): string => dir.replace(/\/{2,}/g, "/");

/**
 * The places of the marker file that allows an empty database. Java looks next to the logs, its
 * script writes next to the snapshots.
 */
export const initializeFiles = (dataDir: string, dataLogDir: string): readonly string[] => [
  ...new Set([join(dataLogDir, INITIALIZE), join(dataDir, INITIALIZE)]),
];

function openDir(disk: FolderDisk, dir: string, mayCreate: boolean): void {
  let names: string[] | null | undefined;
  try {
    names = disk.list(dir);
    if (names === null && mayCreate) disk.makeDir(dir);
  } catch (cause) {
    if (!isFault(cause)) throw cause;
    const what = names === null && mayCreate ? "create" : "read";
    throw new Fault("DATA_DIR", `Unable to ${what} the data directory: ${cause.message}`, {
      ...(cause.message.includes(dir) ? {} : { where: dir }),
      cause,
    });
  }
  if (names === null && !mayCreate) {
    throw new Fault("DATA_DIR", "Missing data directory", {
      where: dir,
      hint: "mount its volume or create it; zookeeper.datadir.autocreate=true creates it, " +
        "and so starts without the data of a volume that is not mounted",
    });
  }
  if (!disk.isWritable(dir)) {
    throw new Fault("DATA_DIR", "Cannot write to the data directory", {
      where: dir,
      hint: "check its owner and whether the file system is mounted for writing",
    });
  }
}

function refuseFiles(
  disk: FolderDisk,
  dir: string,
  prefix: string,
  key: string,
  what: string,
): void {
  const found = (disk.list(dir) ?? []).find((name) => name.startsWith(`${prefix}.`));
  if (found === undefined) return;
  throw new Fault("DATA_DIR", `${key} has ${what}`, {
    where: join(dir, found),
    hint: "dataDir and dataLogDir are mixed up, or were before: move the files to the right folder",
  });
}
