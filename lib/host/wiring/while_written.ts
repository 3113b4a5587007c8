// Reading a backup while an observer writes it. The observer gives finished files their final names
// and deletes old ones.

import { isFault } from "../../base/errors.ts";
import { TEMPORARY } from "../../server/store/names.ts";
import type { ReadingDisk } from "../../server/store/reading_disk.ts";

const TRIES_MAX = 5;

/** Begins again when a file has gone since its folder was listed. */
export async function whileWritten<T>(disk: ReadingDisk, read: () => T | Promise<T>): Promise<T> {
  for (let tries = 1;; tries++) {
    try {
      return await read();
    } catch (error) {
      const path = isFault(error, "DISK") ? error.detail.where : undefined;
      if (tries === TRIES_MAX || path === undefined || disk.size(path) !== null) throw error;
    }
  }
}

/** A disk on which a file stays readable under its temporary name after it got its final one. */
export function followingRenames(disk: ReadingDisk): ReadingDisk {
  const renamed = (path: string): string =>
    path.endsWith(TEMPORARY) ? path.slice(0, -TEMPORARY.length) : path;
  return {
    list: (dir) => disk.list(dir),
    identity: disk.identity?.bind(disk),
    size: (path) => disk.size(path) ?? disk.size(renamed(path)),
    read(path, ...part) {
      try {
        return disk.read(path, ...part);
      } catch (error) {
        if (!isFault(error, "DISK") || disk.size(path) !== null) throw error;
        return disk.read(renamed(path), ...part);
      }
    },
  };
}
