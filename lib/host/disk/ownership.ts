// Files and folders of another owner. The system decides what this user may do with them, because
// groups, access lists, capabilities and read-only mounts all count.

import * as fs from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { runTool } from "../system/tools.ts";

/** Throws the system's error unless this user may write the file or folder. Changes nothing. */
export function checkWritable(path: string): void {
  // Deno's own check knows only the bits of the owner and of everybody.
  if (process.versions.deno !== undefined && fs.existsSync(path) && !path.startsWith("/dev/")) {
    const { status } = runTool("test", ["-w", fs.realpathSync(path)]);
    if (status === 0) return;
    if (status === 1) throw Object.assign(new Error("permission denied"), { code: "EACCES" });
  }
  fs.accessSync(path, fs.constants.W_OK);
}

/** Whether every user of this machine can read a snapshot or a log in this folder. */
export function isOpenToAll(dir: string): boolean {
  const grants = (path: string, right: number): boolean => (fs.statSync(path).mode & right) !== 0;
  const mayEnter = (path: string): boolean =>
    grants(path, fs.constants.S_IXOTH) && (path === dirname(path) || mayEnter(dirname(path)));
  try {
    const names = fs.readdirSync(dir).filter((name) => /^(snapshot|log)\./.test(name));
    return mayEnter(fs.realpathSync(dir)) &&
      names.some((name) => grants(join(dir, name), fs.constants.S_IROTH));
  } catch {
    return false; // A start reports a folder that it cannot read.
  }
}

/** The warning for root before it writes into the folders of another user or group, else null. */
export function warningForRoot(dirs: readonly string[]): string | null {
  if (process.getuid?.() !== 0) return null;
  for (const dir of dirs.flatMap((dir) => [dir, dirname(dir)])) {
    if (!fs.existsSync(dir)) continue;
    const { uid, gid, mode } = fs.statSync(dir);
    const isOfGroup = gid !== 0 && (mode & fs.constants.S_IWGRP) !== 0;
    if (uid === 0 && !isOfGroup) continue;
    const [owner, cure] = uid === 0
      ? [`group ${gid}`, `chgrp -R ${gid} ${dir} && chmod -R g+w`]
      : [`user ${uid}`, `chown -R ${uid}`];
    return `${dir} belongs to ${owner}, but new files will belong to root, and the server ` +
      `could not use them later; run zkpeer as the server's user, or afterwards: ${cure} ${dir}`;
  }
  return null;
}
