// Finds transactions that are missing between two epochs. Zxids do not show such a gap, because an
// epoch may end at any counter. Skipped snapshots and tree digests do (storage.md 5.4 and 7.4).

import { Fault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { OddEnd } from "./log/history.ts";
import type { DataFile } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";

/**
 * Loading an older snapshot because a newer one cannot be read is correct only if the logs cover
 * the newer one. They do not if a leader sent it: its content then exists nowhere else, and between
 * two epochs no zxid shows the gap. Java starts with the gap.
 */
export class Bridge {
  readonly #disk: ReadingDisk;
  /** Complete snapshots that cannot be read now. Their content was acknowledged. */
  readonly #unreadable: ReadonlySet<string>;
  /** These, and others that may not have been written completely. */
  readonly #awaited: DataFile[];

  constructor(disk: ReadingDisk, skipped: readonly DataFile[], unreadable: readonly DataFile[]) {
    this.#disk = disk;
    this.#unreadable = new Set(unreadable.map(({ path }) => path));
    this.#awaited = [...skipped];
  }

  /**
   * Called before the next transaction is applied. Returns a skipped snapshot that was not written
   * completely. It may contain transactions that a leader has truncated since, or transactions of a
   * leader that are in no log; the tree digests after it show whether something is missing.
   */
  passes(zxid: Zxid): OddEnd | null {
    let seam: OddEnd | null = null;
    while (this.#awaited.length > 0 && this.#awaited[0].zxid <= zxid) {
      const file = this.#awaited[0];
      const isSkipped = file.zxid !== zxid;
      if (isSkipped && this.#unreadable.has(file.path)) {
        throw this.#hole(file, `the logs skip ${hex(file.zxid)}`);
      }
      const at = this.#disk.size(file.path) ?? 0;
      if (isSkipped) seam ??= { file, end: { kind: "torn", at, why: "", next: null } };
      this.#awaited.shift();
    }
    return seam;
  }

  finish(last: Zxid): void {
    const file = this.#awaited.find(({ path }) => this.#unreadable.has(path));
    if (file !== undefined) throw this.#hole(file, `the logs end at ${hex(last)}`);
  }

  #hole(file: DataFile, why: string): Fault {
    return new Fault("CORRUPT", `a snapshot cannot be read, and nothing leads over it: ${why}`, {
      where: file.path,
      hint: "in an ensemble move the data folder away and let the server copy from the leader; " +
        "alone, restore the file",
    });
  }
}

/**
 * Places where txns may be missing although no zxid shows it: another epoch begins after a torn
 * end, or an unreadable snapshot was skipped. The tree digests decide.
 */
export class Seams {
  /** The latest such place, as long as no digest after it was compared. */
  #latest: OddEnd | null = null;
  /** The tree was correct before this place and always wrong after it, so txns are missing here. */
  #hole: OddEnd | null = null;

  get hole(): OddEnd | null {
    return this.#hole;
  }

  /** The next txn follows such a place. `isRight`: whether the latest digest before it matched. */
  crossed(seam: OddEnd, isRight: boolean): void {
    if (isRight) this.#latest ??= seam;
  }

  /** Digests were compared. */
  compared(isRight: boolean): void {
    this.#hole = isRight ? null : this.#hole ?? this.#latest;
    this.#latest = null;
  }
}

export function refuseHole({ file, end }: OddEnd, firstMismatch: Zxid | null): never {
  throw new Fault("CORRUPT", "transactions are missing: the tree is not the one its leaders had", {
    where: `${file.path} is cut short at byte ${end.at}`,
    firstMismatch: firstMismatch === null ? null : hex(firstMismatch),
    hint: "in an ensemble move the data folder away and let the server copy from the leader; " +
      "alone, restore the file. zookeeper.test.allowDiscontinuousProposals=true starts " +
      "without those transactions",
  });
}
