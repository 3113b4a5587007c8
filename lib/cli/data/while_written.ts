// Reading a backup while an observer writes it. The observer gives finished files their final names
// and deletes old ones.

import { isFault } from "../../base/errors.ts";
import type { Disk } from "../../ports.ts";

const TRIES_MAX = 5;

/** Begins again when a file has gone since its folder was listed. */
export async function whileWritten<T>(disk: Disk, read: () => T | Promise<T>): Promise<T> {
  for (let tries = 1;; tries++) {
    try {
      return await read();
    } catch (error) {
      const path = isFault(error, "DISK") ? error.detail.where : undefined;
      if (tries === TRIES_MAX || path === undefined || disk.size(path) !== null) throw error;
    }
  }
}
