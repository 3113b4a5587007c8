// Finds data that somebody else has put into the folders of a running server: a restored copy, or the
// files of another server. file_keeper.ts must not write over that, although its own files are gone.
//
// Names alone do not tell, because most folders have had a `snapshot.0` and a `log.1`. So a folder is
// ours only while it has our lock's file.

import type { Zxid } from "../base/ids.ts";
import type { DataDirs } from "./data_dirs.ts";
import { type DataFile, filesOf, LOG, SNAPSHOT, TEMPORARY } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";

/** Snapshots that are older than so many of ours count as ours too. */
const REMEMBERED_MAX = 1000;

export class Strangers {
  readonly #disk: Pick<ReadingDisk, "list">;
  readonly #hasLock: (dir: string) => boolean;
  /** The zxids of the snapshots that this server has found at its start or begun, oldest first. */
  #own: Zxid[] = [];
  #forgottenUpTo: Zxid = -1n;

  constructor(disk: Pick<ReadingDisk, "list">, hasLock: (dir: string) => boolean) {
    this.#disk = disk;
    this.#hasLock = hasLock;
  }

  /** The disk was read, so all that it has is ours. Waits for the disk. */
  recovered(dirs: DataDirs): void {
    this.#own = [];
    this.#forgottenUpTo = -1n;
    for (const { zxid } of filesOf(this.#disk, dirs.snapshots, SNAPSHOT)) this.snapshotBegan(zxid);
  }

  snapshotBegan(zxid: Zxid): void {
    if (this.#own.push(zxid) > REMEMBERED_MAX) [this.#forgottenUpTo] = this.#own.splice(0, 1);
  }

  /** One of their files. `isOwnLog`: this log has what we wrote to it. Waits for the disk. */
  find({ snapshots, logs }: DataDirs, isOwnLog: (path: string) => boolean): DataFile | undefined {
    const hasLock = this.#hasLock(snapshots);
    const snapshot = filesOf(this.#disk, snapshots, SNAPSHOT).find(({ name, zxid }) =>
      !name.endsWith(TEMPORARY) &&
      !(hasLock && (zxid <= this.#forgottenUpTo || this.#own.includes(zxid)))
    );
    if (snapshot !== undefined || this.#hasLock(logs)) return snapshot;
    return filesOf(this.#disk, logs, LOG).find(({ path }) => !isOwnLog(path));
  }
}
