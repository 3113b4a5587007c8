// Reads a saved state on this machine: a snapshot, a data directory, the folders of a zoo.cfg, or a
// moment of a backup. Nothing there is changed, and a backup may be running.

import { Buffer } from "node:buffer";
import { statSync } from "node:fs";
import { basename } from "node:path";
import { setImmediate } from "node:timers/promises";
import { noBackup, type Target } from "../../tools/backup/contents.ts";
import { historiesIn, isBackup, logsOf } from "../../tools/backup/histories.ts";
import { writeDataDir } from "../../tools/backup/rebuild.ts";
import { type Lookup, type Source, stateSteps } from "../../tools/backup/state.ts";
import { Fault, isFault } from "../../base/errors.ts";
import type { Epoch } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Trace } from "../../base/trace.ts";
import { dataFoldersIn } from "../../server/config/data_folders.ts";
import { HostDisk } from "../disk/disk.ts";
import { wholePath } from "../system/whole_path.ts";
import type { Disk } from "../../ports.ts";
import { versionDirs } from "../../server/store/data_dirs.ts";
import { SNAPSHOT, zxidOfName } from "../../server/store/names.ts";
import { packingOf } from "../../server/store/snapshot/reader.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";
import { SNAPSHOT_MAGIC } from "../../server/store/snapshot/reader.ts";
import type { SnapshotInfo } from "../../server/store/snapshot/writer.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { followingRenames, whileWritten } from "./while_written.ts";

/** This much of a file is read to find out whether it is a zoo.cfg. */
const CONFIG_BYTES_MAX = 1 << 20;

export interface SourceOptions {
  /** The base of relative paths, also of those in a zoo.cfg. */
  readonly cwd: string;
  /** The folder with the logs of a data directory. It overrides a zoo.cfg. */
  readonly dataLogDir?: string | null;
}

export interface StateOptions extends SourceOptions {
  /** The newest state by default. */
  readonly target?: Target;
  /** Hears of each file that is passed over. A command must show this. */
  readonly note: Trace["note"];
  readonly signal: AbortSignal;
}

/**
 * The tree that `path` has, or the nearest states if it lacks the target. Null when `signal` ended
 * the work. Faults: CONFIG for a wrong path, DISK, CORRUPT and its kinds.
 */
export function readState(path: string, options: StateOptions): Promise<Lookup | null> {
  const { target = { kind: "latest" }, note, signal } = options;
  const disk = followingRenames(new HostDisk());
  return whileWritten(
    disk,
    () => finished(stateSteps(disk, sourceAt(disk, path, options), target, note), signal),
  );
}

/** What a path stands for. Faults: CONFIG, DISK. */
export function sourceAt(disk: ReadingDisk, name: string, options: SourceOptions): Source {
  const { cwd, dataLogDir = null } = options;
  const path = wholePath(cwd, name);
  if (disk.size(path) === null || statSync(path).isDirectory()) {
    return folderAt(disk, path, dataLogDir === null ? null : wholePath(cwd, dataLogDir));
  }
  const head = Buffer.from(disk.read(path, 0, CONFIG_BYTES_MAX));
  const zxid = zxidOfName(basename(path), SNAPSHOT);
  const hasMagic = head.length >= 4 && head.readUInt32BE(0) === SNAPSHOT_MAGIC;
  if (hasMagic || zxid >= 0n || packingOf(disk, path) !== "none") {
    if (dataLogDir !== null) throw takesNoLogs(path);
    return { kind: "snapshot", file: { path, name: basename(path), zxid: zxid < 0n ? 0n : zxid } };
  }
  const folders = dataFoldersIn(head.toString("latin1"));
  if (folders === null) {
    throw new Fault("CONFIG", "this file is neither a snapshot nor a zoo.cfg with a dataDir", {
      where: path,
      hint: "for a transaction log, name its data directory",
    });
  }
  const logs = dataLogDir ?? folders.dataLogDir;
  const dataDir = wholePath(cwd, folders.dataDir);
  if (logs !== null) return folderAt(disk, dataDir, wholePath(cwd, logs));
  // The file tells that the logs are in no other folder, even if there are none.
  const { histories } = folderAt(disk, dataDir, null);
  return { kind: "folder", histories: histories.map((each) => ({ ...each, logs: each.files })) };
}

function folderAt(
  disk: ReadingDisk,
  path: string,
  dataLogDir: string | null,
): Source & { readonly kind: "folder" } {
  if (disk.list(path) === null) {
    throw new Fault("CONFIG", "there is no such file or folder", { where: path });
  }
  const histories = historiesIn(disk, path);
  if (histories.length === 0) throw noBackup(path);
  if (dataLogDir === null) return { kind: "folder", histories };
  const [history] = histories;
  if (isBackup(disk, history)) throw takesNoLogs(path);
  const below = versionDirs(path, dataLogDir).logs;
  const logs = disk.list(below) === null ? dataLogDir : below;
  if (logs !== below && logsOf(disk, logs).length === 0) {
    throw new Fault("CONFIG", "there is no transaction log in this folder", {
      where: dataLogDir,
      hint:
        "name the dataLogDir of the server, or mount its volume. If its logs are gone for good, " +
        `create the folder ${below}`,
    });
  }
  const misplaced = logs === history.files ? undefined : logsOf(disk, history.files).at(-1);
  if (misplaced !== undefined) {
    throw new Fault("CONFIG", "dataDir has log files, but dataLogDir is another folder", {
      where: misplaced.path,
      hint: "name the folder with the snapshots first, and keep all logs in one folder",
    });
  }
  return { kind: "folder", histories: [{ ...history, logs }] };
}

const takesNoLogs = (where: string): Fault =>
  new Fault("CONFIG", "only the data directory of a server has a dataLogDir", { where });

/** The result of `steps`; other work continues between them; null when `signal` ended it. */
export async function finished<T>(
  steps: Steps<T>,
  signal: AbortSignal,
): Promise<T | null> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await setImmediate();
    if (signal.aborted) return null;
  }
}

/** {@link writeDataDir} as a promise. Rejects with its fault. */
export function written(
  disk: Disk,
  files: string,
  tree: Tree,
  promised: Epoch,
): Promise<SnapshotInfo> {
  return new Promise((done, failed) =>
    writeDataDir(disk, files, tree, promised, (result) => {
      if (isFault(result)) failed(result);
      else done(result);
    })
  );
}
