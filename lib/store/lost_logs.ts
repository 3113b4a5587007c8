// The file `lost-logs` beside the snapshots: this member has joined an epoch after a quorum had lost
// its logs, so acknowledged writes may be missing (quorum.md 9.5). The file lasts through restarts.
// An operator accepts the loss by removing it. Until then, no purge removes the files from before
// the loss, because the logs may only have been on a volume that was not mounted.

import { isFault } from "../base/errors.ts";
import { type Epoch, epochOf, type Sid, type Zxid } from "../base/ids.ts";
import type { Disk } from "../ports.ts";
import { type Ask, askLater, askNow } from "./asking.ts";
import { join } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";

const LOST_LOGS = "lost-logs";
const FILE_BYTES = 4096;

/** Tells whether a file with this zxid in its name is from before a loss that nobody has accepted. */
export function beforeLoss(disk: ReadingDisk, snapshots: string): (zxid: Zxid) => boolean {
  const path = join(snapshots, LOST_LOGS);
  if (disk.size(path) === null) return () => false;
  const found = /^epoch=(\d{1,19})$/m.exec(
    new TextDecoder().decode(disk.read(path, 0, FILE_BYTES)),
  );
  return (zxid) => found !== null && epochOf(zxid) <= BigInt(found[1]);
}

export class LostLogs {
  readonly #disk: Disk;
  readonly #path: string;
  #sids: readonly Sid[] | null = null;

  constructor(disk: Disk, snapshots: string) {
    this.#disk = disk;
    this.#path = join(snapshots, LOST_LOGS);
  }

  /** The voters that had no logs, as of the latest look; null without the file. */
  get sids(): readonly Sid[] | null {
    return this.#sids;
  }

  /** Waits for the disk, so that a crash after this call cannot hide the loss. Fault DISK. */
  record(sids: readonly Sid[], lastEpoch: Epoch): void {
    const text = `members=${sids.join(",")}\nepoch=${lastEpoch}\n`;
    this.#disk.replaceNow(this.#path, new TextEncoder().encode(text));
    this.#sids = sids;
  }

  /** For a start. */
  lookNow(): void {
    this.#look(askNow(this.#disk), () => {});
  }

  /** Notices that the file was removed. */
  look(done: () => void): void {
    if (this.#sids === null) done();
    else this.#look(askLater(this.#disk), done);
  }

  /** A look that fails changes nothing. */
  #look(ask: Ask, done: () => void): void {
    ask("size", [this.#path], (size) => {
      if (size === null) this.#sids = null;
      if (typeof size !== "number" || this.#sids !== null) return done();
      ask("read", [this.#path, 0, FILE_BYTES], (bytes) => {
        const text = isFault(bytes) ? "" : new TextDecoder().decode(bytes);
        this.#sids = (text.split("\n", 1)[0].match(/\d{1,19}/g) ?? []).map(BigInt);
        done();
      });
    });
  }
}
