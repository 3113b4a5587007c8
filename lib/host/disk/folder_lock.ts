// Allows one server per data directory, by the system's lock on the file zkpeer.lock. The file's
// text says which process has the lock.
//
// The text decides only where the system cannot be asked (file_lock.ts).
// The running process with that number is the one that wrote the text if its start time, the boot
// of the machine and the space of its process numbers are the same.
//
// Java servers ignore this lock; wiring/java_servers.ts finds them.

import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { Fault, isFault } from "../../base/errors.ts";
import type { Closable, FolderLock } from "../../ports.ts";
import { lockFile } from "./file_lock.ts";
import { procLink, procStat, procText } from "../system/proc.ts";
import { isAlive } from "../system/process.ts";
import { diskFault } from "../system_errors.ts";

const NAME = "zkpeer.lock";

interface LockOwner {
  readonly pid: number;
  readonly host: string;
  readonly started: string | null;
  readonly boot: string | null;
  readonly pidSpace: string | null;
  /**
   * The inode of the lock file. A copy of the folder has another one, so the copy is not in use.
   */
  readonly file: string;
}

/**
 * Locks the folder until `close` or the end of this process. Fault DATA_DIR: the folder is in use.
 */
export function lockFolder(dir: string, lock: typeof lockFile = lockFile): FolderLock {
  const path = join(dir, NAME);
  let file: Closable | null;
  let former: LockOwner | null;
  try {
    file = lock(path, () => isRunning(ownerIn(path), path));
    former = ownerIn(path);
  } catch (error) {
    throw unusable(error, path);
  }
  if (file === null) {
    throw new Fault("DATA_DIR", `${nameOf(former)} uses this data directory`, {
      where: dir,
      hint: "stop that server first, or give this one another dataDir and dataLogDir",
    });
  }
  const owner = thisProcess(path);
  write(path, JSON.stringify(owner));
  const isInPlace = (): boolean => {
    try {
      return numberOf(path) === owner.file;
    } catch {
      return false;
    }
  };
  return {
    isInPlace,
    close: () => {
      if (isInPlace()) write(path, "");
      file.close();
    },
  };
}

/** Why the folder cannot be locked now, or null. Changes nothing. */
export function lockedBy(dir: string): Fault | null {
  if (!fs.existsSync(join(dir, NAME))) return null;
  try {
    lockFolder(dir).close();
    return null;
  } catch (error) {
    if (!isFault(error)) throw error;
    return error;
  }
}

/** The process that the lock's text names, if it runs. Neither writes nor takes the lock. */
export function lockHolder(dir: string): number | null {
  const path = join(dir, NAME);
  try {
    const owner = ownerIn(path);
    return isRunning(owner, path) ? owner?.pid ?? null : null;
  } catch {
    return null; // checkLockFile says why
  }
}

/** Fault DATA_DIR: no server could use the lock's file. Only reads. */
export function checkLockFile(dir: string): void {
  const path = join(dir, NAME);
  try {
    if (fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined) ownerIn(path);
  } catch (error) {
    throw unusable(error, path);
  }
}

const unusable = (error: unknown, path: string): Fault =>
  new Fault("DATA_DIR", diskFault(error, "locking", path).message, { cause: error });

/** Only people and machines without locks need the text, so a full disk is no error here. */
function write(path: string, text: string): void {
  try {
    fs.writeFileSync(path, text);
  } catch {
    return;
  }
}

function ownerIn(path: string): LockOwner | null {
  try {
    const owner = JSON.parse(fs.readFileSync(path, "utf8")) as Partial<LockOwner> | null;
    return Number.isInteger(owner?.pid) ? owner as LockOwner : null;
  } catch (error) {
    if (error instanceof SyntaxError) return null; // empty: nobody has the lock
    throw error;
  }
}

const thisProcess = (path: string): LockOwner => ({
  pid: process.pid,
  host: hostname(),
  started: startOf(process.pid),
  boot: procText("sys/kernel/random/boot_id"),
  pidSpace: pidSpace(),
  file: numberOf(path),
});

function isRunning(owner: LockOwner | null, path: string): boolean {
  return owner !== null && owner.boot === procText("sys/kernel/random/boot_id") &&
    owner.pidSpace === pidSpace() && owner.file === numberOf(path) &&
    isAlive(owner.pid) && owner.started === startOf(owner.pid);
}

const numberOf = (path: string): string => String(fs.statSync(path, { bigint: true }).ino);

function nameOf(owner: LockOwner | null): string {
  if (owner === null) return "another process";
  const isNear = owner.host === hostname() && owner.pidSpace === pidSpace();
  return `process ${owner.pid}${isNear ? "" : ` on ${owner.host}`}`;
}

/** When a process began, comparable only on this machine; null if unknown or if it has ended. */
function startOf(pid: number): string | null {
  const fields = procStat(pid);
  if (fields !== null) return fields[0] === "Z" ? null : fields[19];
  if (process.platform === "linux") return null;
  const { stdout } = spawnSync("ps", ["-o", "state=", "-o", "lstart=", "-p", String(pid)], {
    encoding: "utf8",
  });
  return /^[^Z]\S*\s+(.+)/.exec(stdout?.trim() ?? "")?.[1] ?? null;
}

/** Each container has its own process numbers. */
const pidSpace = (): string | null => procLink("self/ns/pid");
