// Replaces the files of a damaged data directory by one snapshot, and keeps the originals in a
// subfolder. The snapshot is in place before the first original leaves. So after a crash, a server
// still refuses to start, or it has at least the repaired state.

import * as fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { Fault, isFault } from "../../base/errors.ts";
import { type Epoch, epochOf, maxOf, type Zxid } from "../../base/ids.ts";
import { copyFile } from "../../host/disk/disk.ts";
import { processThatWrites } from "../../host/system/open_files.ts";
import { diskFault } from "../../host/system_errors.ts";
import type { Disk } from "../../ports.ts";
import type { DataDirs } from "../../server/store/data_dirs.ts";
import { type Epochs, readEpoch } from "../../server/store/epochs.ts";
import { MARK } from "../../server/store/mark.ts";
import { filesOf, LOG } from "../../server/store/names.ts";
import { filesBeside } from "../../server/store/set_aside.ts";
import type { Tree } from "../../server/tree/tree.ts";
import { written } from "../../host/wiring/saved_state.ts";

export const foldersOf = (
  { snapshots, logs }: DataDirs,
): string[] => [...new Set([snapshots, logs])];

/** Changes when a server writes. Java servers take no lock. */
export const fingerprint = (dirs: DataDirs): string =>
  foldersOf(dirs).flatMap((dir) =>
    fs.readdirSync(dir).filter((name) => /^(log|snapshot)\./.test(name)).sort().map((name) =>
      `${name} ${fs.statSync(join(dir, name), { throwIfNoEntry: false })?.mtimeMs}`
    )
  ).join();

/** The lowest epochs that fit the files; null for a standalone server, which has none. */
export function epochsOf(
  disk: Disk,
  dir: string,
  lastZxid: Zxid,
): { readonly epochs: Epochs | null; readonly problems: string[] } {
  const problems: string[] = [];
  const [accepted, current] = ["acceptedEpoch", "currentEpoch"].map((name): Epoch | null => {
    try {
      return readEpoch(disk, join(dir, name));
    } catch (error) {
      if (!isFault(error, "CORRUPT")) throw error;
      problems.push(`${join(dir, name)} does not hold a number`);
      return null;
    }
  });
  if (accepted === null && current === null && problems.length === 0) {
    return { epochs: null, problems };
  }
  const ofLog = epochOf(lastZxid);
  const least = maxOf(current ?? ofLog, ofLog);
  if ((current ?? ofLog) < ofLog) problems.push("currentEpoch is older than the last zxid");
  if ((accepted ?? ofLog) < least) problems.push("acceptedEpoch is below the current epoch");
  return { epochs: { current: least, accepted: maxOf(accepted ?? least, least) }, problems };
}

/** Resolves to the folders with the originals. `seen` is a fingerprint. Faults: DATA_DIR, DISK. */
export async function replaceFiles(
  disk: Disk,
  dirs: DataDirs,
  tree: Tree,
  epochs: Epochs | null,
  seen: string,
): Promise<string[]> {
  let number = 1;
  const keptIn = (dir: string): string => join(dir, `before-repair-${number}`);
  while (foldersOf(dirs).some((dir) => disk.list(keptIn(dir)) !== null)) number += 1;
  const keepCopy = (name: string): string => {
    const [path, copy] = [join(dirs.snapshots, name), join(keptIn(dirs.snapshots), name)];
    if (disk.size(path) === null) return path;
    copyFile(path, `${copy}.part`);
    disk.move(`${copy}.part`, copy);
    return path;
  };
  const draft = join(dirs.snapshots, "repair-draft");
  const removeDraft = (): void => fs.rmSync(draft, { recursive: true, force: true });
  try {
    removeDraft();
    const snapshot = await written(disk, draft, tree, 0n);
    const pid = processThatWrites(filesOf(disk, dirs.logs, LOG).map(({ path }) => path));
    if (pid !== null || fingerprint(dirs) !== seen) {
      const who = pid === null ? "another process" : `process ${pid}`;
      throw new Fault("DATA_DIR", `${who} uses this data directory`, {
        where: dirs.logs,
        hint: "stop it first",
      });
    }
    for (const dir of foldersOf(dirs)) disk.makeDir(keptIn(dir));
    for (const [name, epoch] of Object.entries(epochs ?? {})) {
      disk.replaceNow(keepCopy(`${name}Epoch`), new TextEncoder().encode(String(epoch)));
    }
    const name = basename(snapshot.path);
    const path = keepCopy(name);
    disk.move(snapshot.path, path);
    for (const file of filesBeside(disk, dirs, { path, name, zxid: tree.lastZxid })) {
      disk.move(file.path, join(keptIn(dirname(file.path)), file.name));
      disk.remove(file.path); // a move flushes only the folder of the new name
    }
    disk.remove(keepCopy(MARK));
    return foldersOf(dirs).map(keptIn);
  } catch (error) {
    throw isFault(error) ? error : diskFault(error, "repairing", dirs.snapshots);
  } finally {
    removeDraft();
  }
}
