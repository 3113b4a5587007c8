// Test files run side by side and share one cache. A lock lets one of them fill an entry, while the
// others wait for it.

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { isFault } from "../../lib/base/errors.ts";
import { lockFolder } from "../../lib/host/disk/folder_lock.ts";
import { cacheRoot } from "./servers/java_dist.ts";
import { eventually } from "./until.ts";

/** Runs `work` while no other process holds the lock of this name. */
export async function withCacheLock<T>(name: string, work: () => Promise<T>): Promise<T> {
  const dir = join(cacheRoot(), "locks", name);
  mkdirSync(dir, { recursive: true });
  const tryLock = () => {
    try {
      return lockFolder(dir);
    } catch (error) {
      if (isFault(error) && error.cause === undefined) return null; // the lock is taken
      throw error;
    }
  };
  const lock = await eventually(tryLock, `the lock ${dir}`, { limitMs: 900_000, everyMs: 200 });
  try {
    return await work();
  } finally {
    lock.close();
  }
}
