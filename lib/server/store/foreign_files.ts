// Finds data that somebody else has put into the folders of a running server: a restored copy, or the
// files of another server. file_keeper.ts must not write over that, although its own files are gone.
//
// Logs and snapshots have one rule. A file is ours if we have written it since the folders were last
// seen whole. An older name proves nothing once our lock's file is gone too, because a copy of the
// folder has the same names.

import type { DataDirs } from "./data_dirs.ts";
import { type DataFile, filesOf, LOG, SNAPSHOT, TEMPORARY } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";

type Lister = Pick<ReadingDisk, "list">;

/** Files that a listing lacks are either newer than it, or were never finished. */
const UNSEEN_MAX = 100;

export class ForeignFiles {
  readonly #hasLock: (dir: string) => boolean;
  /** The paths that were there when the folders were last seen whole. */
  #seen = new Set<string>();
  #written = new Set<string>();

  constructor(hasLock: (dir: string) => boolean) {
    this.#hasLock = hasLock;
  }

  /** With this listing, a start would have given our tree. */
  seenWhole(listing: Lister, dirs: DataDirs): void {
    this.#seen = new Set(dataFiles(listing, dirs).map(({ path }) => path));
    const unseen = [...this.#written].filter((path) => !this.#seen.has(path));
    this.#written = new Set(unseen.slice(-UNSEEN_MAX));
  }

  writes(path: string): void {
    this.#written.add(path);
  }

  /** One of their files. The `spoiled` paths no longer have what we wrote. */
  find(disk: Lister, dirs: DataDirs, spoiled: readonly string[]): DataFile | undefined {
    return dataFiles(disk, dirs).find(({ path, name }) =>
      this.#hasLock(name.startsWith(LOG) ? dirs.logs : dirs.snapshots)
        ? !this.#written.has(path) && !this.#seen.has(path)
        : !this.#written.has(path) || spoiled.includes(path)
    );
  }
}

const dataFiles = (disk: Lister, { snapshots, logs }: DataDirs): DataFile[] =>
  [...filesOf(disk, snapshots, SNAPSHOT), ...filesOf(disk, logs, LOG)]
    .filter(({ name }) => !name.endsWith(TEMPORARY));
