// Claims the folder of an observer or of a backup for this process. A file marks the folder as
// ours, so that nobody's other files are overwritten. It has the number of the process, for people
// and scripts. The system's lock on it decides whether the folder is in use.

import * as fs from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { Fault, isFault } from "../../base/errors.ts";
import { lockFile } from "./file_lock.ts";
import { PRIVATE_FOLDER_MODE } from "./modes.ts";
import { isAlive } from "../system/process.ts";
import { diskFault } from "../system_errors.ts";

export interface ClaimedFolder {
  readonly path: string;
  /** Lets the next process use the folder. It may be called again. */
  readonly release: () => void;
}

export interface Claim {
  /** The name of the file that marks the folder. */
  readonly owner: string;
  /** For messages. */
  readonly whose: string;
  /** Whether a folder without that file is ours all the same, for example a copy. */
  isOurs?(): boolean;
}

/** A new folder is private; an existing one keeps its mode. Faults: DATA_DIR. */
export function claimedFolder(path: string, { owner, whose, isOurs }: Claim): ClaimedFolder {
  try {
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.mkdirSync(path, { recursive: true, mode: PRIVATE_FOLDER_MODE });
    const files = fs.readdirSync(path);
    if (files.length > 0 && !files.includes(owner) && isOurs?.() !== true) {
      throw new Fault("DATA_DIR", `this folder is not empty, and not that of ${whose}`, {
        where: path,
        hint: "name a new folder",
      });
    }
    return { path, release: own(join(path, owner)) };
  } catch (error) {
    if (isFault(error)) throw error;
    throw new Fault("DATA_DIR", diskFault(error, "using", path).message, { cause: error });
  }
}

/** Locks the file and writes our number into it. Returns the function that undoes both. */
function own(file: string): () => void {
  const pid = (): number => Number(fs.readFileSync(file, "utf8"));
  let hint = "stop that process first, or name another folder";
  let lock = lockFile(file, () => {
    hint += "; if that process is not an observer, empty this file";
    // In a container, the process before this one may have had the same number.
    return pid() > 0 && pid() !== process.pid && isAlive(pid());
  });
  if (lock === null) {
    const who = pid() > 0 ? `process ${pid()}` : "another process";
    throw new Fault("DATA_DIR", `${who} uses this folder`, { where: file, hint });
  }
  fs.writeFileSync(file, String(process.pid));
  return () => {
    if (lock !== null && fs.existsSync(file)) fs.truncateSync(file);
    lock?.close();
    lock = null;
  };
}
