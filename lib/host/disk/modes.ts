// Who may read what zkpeer creates. Its files have the data of znodes, whatever their access lists
// say, so other users get no rights. The umask decides for the group, through which a container with
// a random user reads the files of the one before.

import { closeSync, openSync, writeFileSync } from "node:fs";

export const FILE_MODE = 0o660;
export const FOLDER_MODE = 0o770;
/** For a folder that only one process uses, or whose earlier mode is unknown. */
export const PRIVATE_FOLDER_MODE = 0o700;

/** As writeFileSync with {@link FILE_MODE}. Given a mode, that of Deno would ignore the umask. */
export function writeClosedFile(path: string, content: string | Uint8Array): void {
  const handle = openSync(path, "w", FILE_MODE);
  try {
    writeFileSync(handle, content);
  } finally {
    closeSync(handle);
  }
}
