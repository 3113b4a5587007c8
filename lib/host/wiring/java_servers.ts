// Finds a Java server that runs on a data directory. It takes no lock, and has no file open until
// its first write. So its process must show the folder, in one of three ways:
//
//   1. It writes a log there.
//   2. Its command line names the folder, or a zoo.cfg that does.
//   3. Its folders are unknown, and zkServer.sh wrote its number into this folder at its start.
//
// folder_user.ts also asks the client port, for a server whose process cannot be seen.

import { readFileSync, statSync } from "node:fs";
import { basename, dirname, isAbsolute } from "node:path";
import { Fault } from "../../base/errors.ts";
import { dataFoldersIn } from "../../server/config/data_folders.ts";
import { type DataDirs, versionDirs } from "../../server/store/data_dirs.ts";
import { LOG, zxidOfName } from "../../server/store/names.ts";
import { pathsOf, type Translation } from "../system/mounts.ts";
import { isRefusal, procText } from "../system/proc.ts";
import {
  openFilesOf,
  otherProcesses,
  procTexts,
  startTimeOf,
  wordsOf,
  workingFolderOf,
} from "../system/processes.ts";
import { runTool } from "../system/tools.ts";
import { isSameFile, wholePath } from "../system/whole_path.ts";

const JVM = /^(java|jsvc)/;
const MAIN_CLASS = /\.(QuorumPeerMain|ZooKeeperServerMain)$/;
const PID_FILE = "zookeeper_server.pid";
/** A launcher writes the pid file within this time of the start. */
const PID_FILE_WITHIN_MS = 2000;

export interface JavaServer {
  readonly pid: number;
  /** The `version-2` folder that it uses. */
  readonly dir: string;
  /** How that is known, as the end of a sentence. */
  readonly sign: string;
}

/** Fault DATA_DIR if a Java server runs on one of these `version-2` folders. */
export function refuseJavaServer(dirs: DataDirs): void {
  const server = javaServerOn(dirs);
  if (server !== null) throw inUseBy(server);
}

/** The same for a folder that may be a dataDir, a dataLogDir or the `version-2` of one. */
export function refuseJavaServerIn(folder: string): void {
  refuseJavaServer({ snapshots: versionDirs(folder, folder).snapshots, logs: folder });
}

export const inUseBy = ({ pid, dir, sign }: JavaServer): Fault =>
  new Fault(
    "DATA_DIR",
    `process ${pid} uses this data directory: it is a Java server, and ${sign}`,
    {
      where: dir,
      hint: "stop it first, or work on a copy; zkpeer serve --dry-run is safe beside it",
    },
  );

/** The paths are absolute. */
export function javaServerOn({ snapshots, logs }: DataDirs): JavaServer | null {
  const pids = otherProcesses();
  const names = procTexts(pids.map((pid) => `${pid}/comm`));
  for (const pid of pids.filter((_, at) => JVM.test(names[at]))) {
    const signs = signsOf(pid, snapshots);
    for (const dir of [snapshots, logs]) {
      const sign = signs.find(([used]) => used !== null && isSameFile(used, dir))?.[1];
      if (sign !== undefined) return { pid, dir, sign };
    }
  }
  return null;
}

/** A folder of a server, by our name for it, and what shows that. Null: we cannot reach it. */
type Sign = readonly [dir: string | null, sign: string];

function signsOf(pid: number, snapshots: string): Sign[] {
  const words = wordsOf(pid, "cmdline");
  if (words.length === 0) return []; // it has ended, and waits for its parent
  const toOurs = pathsOf(pid);
  const log = openFilesOf(pid).find(({ target, isWritten }) =>
    isWritten && zxidOfName(basename(target), LOG) >= 0n && dirname(target).endsWith("/version-2")
  )?.target;
  const written: Sign[] = log === undefined ? [] : [[toOurs(dirname(log)), `it writes ${log}`]];
  const named = namedFolders(pid, words, toOurs);
  if (named === null) {
    const file = `${dirname(snapshots)}/${PID_FILE}`;
    return isPidFileOf(pid, file) ? [...written, [snapshots, `${file} names it`]] : written;
  }
  // Somebody has changed the file since the start if the server writes elsewhere.
  const isOutdated = written.some(([dir]) =>
    dir !== null && !named.some(([other]) => other !== null && isSameFile(dir, other))
  );
  return isOutdated ? written : [...written, ...named];
}

/** The folders that the arguments of a server name (operations.md 1.1). Null: unknown. */
function namedFolders(pid: number, words: string[], toOurs: Translation): Sign[] | null {
  const main = words.findIndex((word) => MAIN_CLASS.test(word) && !word.startsWith("-"));
  const [file, dataDir] = words.slice(main + 1);
  if (main < 0 || file === undefined) return null;
  const cwd = workingFolderOf(pid);
  const whole = (path: string): string | null =>
    cwd === null && !isAbsolute(path) ? null : wholePath(cwd ?? "/", path);
  const folders = dataDir === undefined
    ? foldersIn(pid, whole(file), toOurs)
    : { dataDir, dataLogDir: null };
  if (folders === null) return null;
  const [data, logs] = [folders.dataDir, folders.dataLogDir ?? folders.dataDir].map(whole);
  if (data === null || logs === null) return null;
  const sign = `${dataDir === undefined ? `its ${file}` : "its command line"} names this folder`;
  return Object.values(versionDirs(data, logs)).map((dir) => [toOurs(dir), sign]);
}

function foldersIn(
  pid: number,
  file: string | null,
  toOurs: Translation,
): ReturnType<typeof dataFoldersIn> {
  return file === null ? null : dataFoldersIn(textIn(pid, file, toOurs) ?? "");
}

/** The file that a process means by `path`, as ISO-8859-1. Null if it cannot be read. */
export function fileOfProcess(pid: number, path: string): string | null {
  const cwd = isAbsolute(path) ? "/" : workingFolderOf(pid);
  return cwd === null ? null : textIn(pid, wholePath(cwd, path), pathsOf(pid));
}

function textIn(pid: number, file: string, toOurs: Translation): string | null {
  const ours = toOurs(file);
  try {
    // A pipe would never end.
    if (ours !== null && !statSync(ours).isFile()) return null;
    return ours === null ? procText(`${pid}/root${file}`) : readFileSync(ours, "latin1");
  } catch (error) {
    if (ours === null || !isRefusal(error)) return null; // removed or unreadable
    // The file is in a place such as /dev/shm.
    return runTool("test", ["-f", ours]).status === 0 ? procText(`${pid}/root${file}`) : null;
  }
}

/** A stale file is older than the process with its number. A copy was made later. */
function isPidFileOf(pid: number, file: string): boolean {
  try {
    const { mtimeMs, ctimeMs, birthtimeMs } = statSync(file);
    if (Number(readFileSync(file, "latin1")) !== pid) return false;
    const start = startTimeOf(pid);
    return Math.abs(mtimeMs - start) < PID_FILE_WITHIN_MS &&
      (birthtimeMs || ctimeMs) - start < PID_FILE_WITHIN_MS;
  } catch {
    return false;
  }
}
