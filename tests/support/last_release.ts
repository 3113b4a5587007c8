// The release from which users upgrade. Tests run its code, and that of no older one.

import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { ownPath } from "../../lib/host/paths.ts";

export const LAST_RELEASE = { version: "1.4.0", commit: "515067ae" };

/** Writes its files from the history of this clone into an empty folder. */
export function unpackLastRelease(folder: string): void {
  const script = `git archive ${LAST_RELEASE.commit} | tar -x -C "$0"`;
  execFileSync("sh", ["-c", script, folder], { cwd: ownPath(".") });
  symlinkSync(ownPath("node_modules"), join(folder, "node_modules"));
}
