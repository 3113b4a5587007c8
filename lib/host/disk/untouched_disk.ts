// A disk for a rehearsal. It reads the real files, and changes none. A change that the real disk
// would refuse is refused. Every other change is dropped, and an asynchronous one never ends.

import { existsSync, lstatSync, statfsSync, type Stats, statSync } from "node:fs";
import { dirname } from "node:path";
import { type DiskObstacle, Fault } from "../../base/errors.ts";
import type { Disk } from "../../ports.ts";
import { HostDisk } from "./disk.ts";
import { checkWritable } from "./ownership.ts";
import { diskFault } from "../system_errors.ts";

export function untouchedDisk(): Disk {
  const real = new HostDisk();
  const made = new Set<string>();
  /** The file systems on which a removed file would have left room. */
  const freed = new Set<number>();
  const shortageIn = (dir: string): DiskObstacle | null => {
    if (freed.has(statSync(dir).dev)) return null;
    const { files, ffree, blocks, bavail } = statfsSync(dir);
    if (blocks > 0 && bavail === 0) return "full";
    return files > 0 && ffree === 0 ? "no-inodes" : null;
  };
  const nothing = (): void => {};
  const change = (doing: string) => (path: string): void => {
    const dir = nearest(dirname(path));
    try {
      checkWritable(dir);
    } catch (error) {
      throw diskFault(error, doing, dir);
    }
  };
  const create = (path: string): void => {
    change("creating a file")(path);
    const dir = nearest(dirname(path));
    if (shortageIn(dir) !== null) throw diskFault({ code: "ENOSPC" }, "creating a file", dir);
    for (const name of [path, `${path}.tmp`]) refuseFolder(name);
  };
  return {
    list: (dir) => real.list(dir) ?? (made.has(dir) ? [] : null),
    size: (path) => real.size(path),
    identity: (dir) => made.has(dir) ? "" : real.identity(dir),
    read: (...asked) => real.read(...asked),
    obstacle: (dir) => shortageIn(nearest(dir)), // the real check would create a file
    free: (path) => real.free(nearest(path)),
    isWritable(dir) {
      try {
        checkWritable(nearest(dir));
        // Without the right to enter a folder, this fails.
        real.size(`${dir}/.zkpeer-probe`);
        return true;
      } catch {
        return false;
      }
    },
    makeDir(dir) {
      const above = nearest(dir);
      // A link without a target is in the way.
      if (!existsSync(above)) throw diskFault({ code: "ENOENT" }, "following the link", above);
      create(dir);
      made.add(dir);
    },
    replaceNow: create,
    remove(path) {
      change("removing a file")(path);
      refuseFolder(path);
      const file = entryAt(path);
      if (file !== undefined && file.size > 0) freed.add(file.dev);
    },
    move: change("renaming a file"),
    truncate: change("cutting a file"),
    rewrite: change("rewriting a file"),
    write: (path) => refuseFolder(path),
    resize: nothing,
    flush: nothing,
    rename: (_path, to) => refuseFolder(to),
    release: nothing,
    discard: nothing,
    isReplaced: nothing,
    later: nothing,
  };
}

const entryAt = (path: string): Stats | undefined => lstatSync(path, { throwIfNoEntry: false });

/** The path itself if something is there, or else the first folder above it. */
const nearest = (path: string): string =>
  path === dirname(path) || entryAt(path) !== undefined ? path : nearest(dirname(path));

function refuseFolder(path: string): void {
  if (entryAt(path)?.isDirectory() !== true) return;
  throw new Fault("DISK", "a folder has the name of a file", { where: path, hint: "move it away" });
}
