// The files `acceptedEpoch` and `currentEpoch` (storage.md 9, quorum.md 9). They are read and
// checked when a member starts, and replaced when it accepts or establishes an epoch. Must agree
// with QuorumPeer.loadDataBase. The files that Java leaves after a crash are used as well:
// `updatingEpoch` (3.4.6 to 3.4.14) and `currentEpoch.tmp`.

import { Fault, isFault } from "../../base/errors.ts";
import { type Epoch, epochOf, hex, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk, Done } from "../../ports.ts";
import { join, TEMPORARY } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";

export const EPOCH_STORED_LATE = "a crash came before the current epoch was stored; stored now";

export type EpochName = "acceptedEpoch" | "currentEpoch";
const UPDATING = "updatingEpoch";

export interface Epochs {
  readonly accepted: Epoch;
  readonly current: Epoch;
}

/** Null if a file is missing or damaged. Fault DISK. */
export function epochsIn(disk: ReadingDisk, dir: string): Epochs | null {
  try {
    const [accepted, current] = ["acceptedEpoch", "currentEpoch"].map((name) =>
      readEpoch(disk, join(dir, name))
    );
    return accepted === null || current === null ? null : { accepted, current };
  } catch (error) {
    if (!isFault(error, "CORRUPT")) throw error;
    return null;
  }
}

/** A restore skips these, for elections while the backup was down, or since it was copied. */
export const UNSEEN_EPOCHS = 10_000n;

/** Whether a restore has written them, and the member has joined no leader since. */
export const isOfRestore = ({ accepted, current }: Epochs): boolean =>
  accepted - current >= UNSEEN_EPOCHS;

const encoder = new TextEncoder();

export class EpochFiles {
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #note: Trace["note"];
  #isAnnounced = false;

  constructor(disk: Disk, dir: string, note: Trace["note"]) {
    this.#disk = disk;
    this.#dir = dir;
    this.#note = note;
  }

  /**
   * The accepted and the current epoch. Missing files are written; remains of a crash are used and
   * removed. Fault CORRUPT when the files contradict each other or the log.
   */
  recover(lastZxid: Zxid): Epochs {
    const ofLog = lastZxid < 0n ? 0n : epochOf(lastZxid);
    const accepted = this.#read("acceptedEpoch");
    const current = this.#current(ofLog, accepted, lastZxid);
    const epochs = { accepted: accepted ?? this.#fill("acceptedEpoch", ofLog), current };
    if (epochs.accepted < epochs.current) {
      throw new Fault(
        "CORRUPT",
        `the accepted epoch ${hex(epochs.accepted)} is below the current epoch ${hex(current)}`,
        { where: this.#path("acceptedEpoch"), hint: HINT },
      );
    }
    for (const name of [UPDATING, `currentEpoch${TEMPORARY}`, `acceptedEpoch${TEMPORARY}`]) {
      if (this.#disk.size(join(this.#dir, name)) !== null) this.#disk.remove(join(this.#dir, name));
    }
    return epochs;
  }

  /** Replaces a file. After `done(null)`, the new epoch survives a crash. */
  save(name: EpochName, epoch: Epoch, done: Done): void {
    this.#disk.rename(this.#write(name, epoch), this.#path(name), (fault) => {
      if (fault === null && name === "currentEpoch" && this.#isAnnounced) {
        this.#isAnnounced = false;
        this.#disk.discard(this.#path(UPDATING), () => {});
      }
      done(fault);
    });
  }

  /** Writes a file that somebody has removed. It is in order with {@link save}. */
  writeAgain(name: EpochName, epoch: Epoch, done: Done): void {
    this.#disk.rename(this.#write(name, epoch), this.#path(name), done);
  }

  /**
   * Writes the files that Java servers have while they change `currentEpoch`. If the log ends in
   * this epoch, any server that starts on this folder then uses it as the current one (storage.md
   * 9).
   */
  announce(epoch: Epoch, done: Done): void {
    this.#isAnnounced = true;
    const temporary = this.#write("currentEpoch", epoch);
    const updating = this.#path(UPDATING);
    this.#disk.flush(temporary, (fault) => {
      if (fault === null) this.#disk.flush(updating, done);
      else done(fault);
      this.#disk.release(updating);
    });
    this.#disk.release(temporary);
  }

  /** Writes the file under a temporary name, and returns that name. */
  #write(name: EpochName, epoch: Epoch): string {
    const temporary = this.#path(name) + TEMPORARY;
    const bytes = encoder.encode(String(epoch));
    this.#disk.write(temporary, 0, bytes);
    this.#disk.resize(temporary, bytes.length);
    return temporary;
  }

  #current(ofLog: Epoch, accepted: Epoch | null, lastZxid: Zxid): Epoch {
    const current = this.#read("currentEpoch");
    if (current === null) return this.#fill("currentEpoch", ofLog);
    if (ofLog <= current) return current;
    const left = this.#leftover(ofLog);
    const repaired = left !== null && left >= ofLog ? left : this.#promised(ofLog, accepted);
    if (repaired === null) {
      throw new Fault(
        "CORRUPT",
        `the current epoch, ${hex(current)}, is older than the last zxid, ${hex(lastZxid)}`,
        { where: this.#path("currentEpoch"), hint: HINT },
      );
    }
    this.#note("warn", "store", EPOCH_STORED_LATE, {
      was: hex(current),
      now: hex(repaired),
    });
    this.#disk.replaceNow(this.#path("currentEpoch"), encoder.encode(String(repaired)));
    return repaired;
  }

  /** The epoch that a server was storing when it ended, or null. */
  #leftover(ofLog: Epoch): Epoch | null {
    if (this.#disk.size(join(this.#dir, UPDATING)) !== null) return ofLog;
    try {
      return this.#read(`currentEpoch${TEMPORARY}`);
    } catch {
      return null; // not written completely, which counts as missing
    }
  }

  /**
   * The crash came between storing a leader's history and storing its epoch. A leader sends
   * transactions of its epoch only to servers that accepted it, after the whole history before
   * them. So a log that contains one of them also contains that history.
   */
  #promised(ofLog: Epoch, accepted: Epoch | null): Epoch | null {
    return accepted !== null && accepted >= ofLog ? ofLog : null;
  }

  #fill(name: EpochName, epoch: Epoch): Epoch {
    this.#note("info", "store", `${name} is missing; taken from the last zxid`, {
      epoch: hex(epoch),
    });
    this.#disk.replaceNow(this.#path(name), encoder.encode(String(epoch)));
    return epoch;
  }

  #read(name: string): Epoch | null {
    return readEpoch(this.#disk, this.#path(name));
  }

  #path(name: string): string {
    return join(this.#dir, name);
  }
}

/** Null when there is no such file. Faults: CORRUPT, DISK. */
export function readEpoch(disk: ReadingDisk, path: string): Epoch | null {
  if (disk.size(path) === null) return null;
  const text = new TextDecoder().decode(disk.read(path, 0, 64)).split("\n", 1)[0].trim();
  if (!/^-?[0-9]{1,19}$/.test(text)) {
    throw new Fault("CORRUPT", `${JSON.stringify(text)} is not an epoch number`, {
      where: path,
      hint: HINT,
    });
  }
  return BigInt(text);
}

const HINT = "files of different times are mixed; restore the whole data directory, or move it " +
  "away and let the server copy from the leader";
