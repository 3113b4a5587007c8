// The epochs of a Java server on its disk: QuorumPeer.loadDataBase and writeLongToFile (quorum.md 9).

import { Fault } from "../../base/errors.ts";
import { type Epoch, epochOf, hex, type Zxid } from "../../base/ids.ts";
import type { Disk } from "../../ports.ts";
import { join, TEMPORARY } from "../../server/store/names.ts";
import type { Release } from "./release.ts";

export class EpochFiles {
  accepted: Epoch = 0n;
  current: Epoch = 0n;
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #release: Release;
  readonly #ownsFolder: boolean;

  /**
   * `ownsFolder`: the last server on this folder was a Java server. If Java is killed between a
   * DIFF into a later epoch and the write of its epoch file, it refuses its own folder. Spared: it
   * then takes the epoch of the log, as an operator would write it. On a folder that a zkpeer left,
   * the start is refused.
   */
  constructor(disk: Disk, dir: string, release: Release, ownsFolder: boolean) {
    this.#disk = disk;
    this.#dir = dir;
    this.#release = release;
    this.#ownsFolder = ownsFolder;
  }

  /** Fault CORRUPT: Java refuses to start. */
  load(lastZxid: Zxid): void {
    const ofLog = lastZxid < 0n ? 0n : epochOf(lastZxid);
    this.current = this.#read("currentEpoch") ?? this.#write("currentEpoch", ofLog);
    if (ofLog > this.current) this.#write("currentEpoch", this.#unfinished(ofLog));
    this.accepted = this.#read("acceptedEpoch") ?? this.#write("acceptedEpoch", ofLog);
    if (this.accepted >= this.current) return;
    throw this.#refused(`The accepted epoch, ${this.accepted}, is less than ${this.current}`);
  }

  save(file: "acceptedEpoch" | "currentEpoch", epoch: Epoch): void {
    this.#write(file, epoch);
  }

  #unfinished(ofLog: Epoch): Epoch {
    const mark = this.#read(this.#release.epochMark);
    if (mark !== null) return this.#release.epochMark === "updatingEpoch" ? ofLog : mark;
    if (this.#ownsFolder) return ofLog;
    throw this.#refused(
      `The current epoch, ${hex(this.current)}, is older than the last zxid, epoch ${hex(ofLog)}`,
    );
  }

  #refused(why: string): Fault {
    return new Fault("CORRUPT", why, { where: this.#dir });
  }

  #write(name: "acceptedEpoch" | "currentEpoch", epoch: Epoch): Epoch {
    // Java writes the temporary file and renames it, so an older one does not stay.
    this.#disk.remove(join(this.#dir, name + TEMPORARY));
    this.#disk.replaceNow(join(this.#dir, name), new TextEncoder().encode(String(epoch)));
    if (name === "acceptedEpoch") this.accepted = epoch;
    else this.current = epoch;
    return epoch;
  }

  /** Null: there is no such file. An empty one counts as 0 if it is a mark. */
  #read(name: string): Epoch | null {
    const path = join(this.#dir, name);
    if (this.#disk.size(path) === null) return null;
    const text = new TextDecoder().decode(this.#disk.read(path)).trim();
    if (text === "" && name === "updatingEpoch") return 0n;
    if (!/^\d+$/.test(text)) throw this.#refused(`${name} is no number: ${text}`);
    return BigInt(text);
  }
}
