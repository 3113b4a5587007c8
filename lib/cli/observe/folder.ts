// The folder of an observer's data: a temporary one, or a named one that only observers use. What a
// leader sends replaces the data there, so the folder of a server is refused.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { Fault, isFault } from "../../base/errors.ts";
import { isAlive } from "../../host/process.ts";
import { diskFault } from "../../host/system_errors.ts";

/** Marks the folder of an observer, and contains the id of the process that uses it now. */
const OWNER = "observer.pid";
const REMOVE = { recursive: true, force: true, maxRetries: 10, retryDelay: 50 };

export interface ObserverFolder {
  readonly path: string;
  /** Removes a temporary folder; lets the next observer use a named one. */
  readonly release: () => void;
}

/** Faults: DATA_DIR. */
export function observerFolder(named: string | null): ObserverFolder {
  if (named !== null) return claimedFolder(named, { owner: OWNER, whose: "an observer" });
  const path = mkdtempSync(join(tmpdir(), "zkpeer-observe-"));
  return { path, release: () => rmSync(path, REMOVE) };
}

export interface Claim {
  /** The name of the file that marks the folder, and has the id of the process that uses it. */
  readonly owner: string;
  /** For messages. */
  readonly whose: string;
  /** Whether a folder without that file is ours all the same, for example a copy. */
  isOurs?(files: readonly string[]): boolean;
}

/** A folder that only one process can use at a time. Faults: DATA_DIR. */
export function claimedFolder(path: string, { owner: name, whose, isOurs }: Claim): ObserverFolder {
  const owner = join(path, name);
  try {
    mkdirSync(path, { recursive: true });
    const files = readdirSync(path);
    if (files.includes(name)) refuseIfUsed(owner);
    else if (files.length > 0 && isOurs?.(files) !== true) {
      throw new Fault("DATA_DIR", `this folder is not empty, and not that of ${whose}`, {
        where: path,
        hint: "name a new folder",
      });
    }
    writeFileSync(owner, String(process.pid));
  } catch (error) {
    if (isFault(error)) throw error;
    throw new Fault("DATA_DIR", diskFault(error, "using", path).message, { cause: error });
  }
  return {
    path,
    release: () => {
      if (existsSync(owner)) truncateSync(owner);
    },
  };
}

function refuseIfUsed(owner: string): void {
  const pid = Number(readFileSync(owner, "utf8"));
  // In a container, the process before this one may have had the same number.
  if (!(pid > 0) || pid === process.pid || !isAlive(pid)) return;
  throw new Fault("DATA_DIR", `process ${pid} uses this folder`, {
    where: owner,
    hint: "name another folder; if that process is not an observer, remove this file",
  });
}
