// Whether a member may have forgotten what it has acknowledged (quorum.md 9.5): its folders had no
// data at its start, less than their mark says (mark.ts), or a new `dataLogDir`. That lasts until its
// first sync is durable, or an operator allows it to go on with Java's file `initialize`.
//
// A snapshot without logs is also what a restore or a leader's SNAP leaves. So a member with two folders
// puts an empty file into both. If only the folder of the snapshots has it, the other one was lost.
// Java writes no such pair. There, a member that has had a leader must have a log.

import type { Disk } from "../../ports.ts";
import type { Ask } from "./asking.ts";
import { type DataDirs, initializeFiles, versionDirs } from "./data_dirs.ts";
import { epochsIn, isOfRestore } from "./epochs.ts";
import { filesOf, join, LOG } from "./names.ts";
import type { StoreOptions, StorePorts } from "./options.ts";

const PAIR = "zkpeer.pair";
const NOTHING = new Uint8Array();

export class Emptiness {
  readonly #disk: Disk;
  readonly #ask: Ask;
  readonly #waits: boolean;
  readonly #dirs: DataDirs;
  readonly #initializeFiles: readonly string[];
  /** The one beside the logs comes first, and is written first. None with a single folder. */
  readonly #pair: readonly string[];
  #isEmpty = false;
  #lacksLogs = false;
  #hasHole = false;
  #isPaired = false;

  constructor(disk: Disk, ask: Ask, { dataDir, dataLogDir, waitsWhenEmpty }: StoreOptions) {
    this.#disk = disk;
    this.#ask = ask;
    this.#waits = waitsWhenEmpty === true;
    const { logs, snapshots } = this.#dirs = versionDirs(dataDir, dataLogDir);
    this.#initializeFiles = initializeFiles(dataDir, dataLogDir);
    this.#pair = this.#waits && logs !== snapshots ? [join(logs, PAIR), join(snapshots, PAIR)] : [];
  }

  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** It is empty, but its files show that it has had data. So its logs may still be somewhere. */
  get lacksLogs(): boolean {
    return this.#isEmpty && this.#lacksLogs;
  }

  /** Txns are missing in the middle of its history. */
  get hasHole(): boolean {
    return this.#isEmpty && this.#hasHole;
  }

  /** The files of the pair, in the order of writing; none before both were written. */
  get pair(): readonly string[] {
    return this.#isPaired ? this.#pair : [];
  }

  /** Whether an operator has allowed this server to begin without data. Waits for the disk. */
  get isInitialized(): boolean {
    return this.#initializeFiles.some((path) => this.#has(path));
  }

  /** The same without waiting. */
  lookForInitialize(done: (isThere: boolean) => void): void {
    let [left, isThere] = [this.#initializeFiles.length, false];
    for (const path of this.#initializeFiles) {
      this.#ask("size", [path], (size) => {
        isThere ||= typeof size === "number";
        if (--left === 0) done(isThere);
      });
    }
  }

  /**
   * The folders were read. `hasData`: they have a snapshot. `isBehind`: they have less than their
   * mark says; `hasHole`: also before their last txn. Uses up the file `initialize`.
   */
  recovered(hasData: boolean, note: StorePorts["note"], isBehind = false, hasHole = false): void {
    this.#lacksLogs = hasData || isBehind;
    this.#hasHole = hasHole;
    if (this.isInitialized) this.#isEmpty = false;
    else this.#isEmpty ||= this.#waits && (!hasData || isBehind || this.#areLogsLost);
    if (this.#isEmpty && hasData && this.#areLogsLost) {
      const lack = this.#has(this.#pair[1]) ? `lacks ${PAIR}` : "has no transaction log";
      note("warn", "store", `dataLogDir ${lack}, so this server counts its logs as lost`, {
        hint: `mount its volume. If it has all logs, create the file ${this.#pair[0]} and restart`,
      });
    }
    for (const path of this.#isEmpty ? [] : this.#pair) {
      if (!this.#has(path)) this.#disk.replaceNow(path, NOTHING);
    }
    this.#isPaired = !this.#isEmpty;
    for (const path of this.#initializeFiles) if (this.#has(path)) this.#disk.remove(path);
  }

  /** The disk has a history again. */
  end(): void {
    if (!this.#isEmpty) return;
    this.#isEmpty = false;
    this.#writePair(this.#pair, () => this.removeInitialize(() => {}));
  }

  /** On a member with data, that file would allow a vote after the next loss of the data. */
  removeInitialize(done: () => void, paths: readonly string[] = this.#initializeFiles): void {
    const [path, ...rest] = paths;
    if (path === undefined || !this.#waits || this.#isEmpty) return done();
    const next = (): void => this.removeInitialize(done, rest);
    this.#ask("size", [path], (size) => {
      if (typeof size === "number") this.#ask("remove", [path], next);
      else next();
    });
  }

  /** If this fails, the next start writes them. */
  #writePair([first, ...rest]: readonly string[], done: () => void): void {
    if (first === undefined) {
      this.#isPaired = true;
      return done();
    }
    this.#ask("replaceNow", [first, NOTHING], (fault) => {
      if (fault === undefined) this.#writePair(rest, done);
      else done();
    });
  }

  get #areLogsLost(): boolean {
    if (this.#pair.length === 0) return false;
    const [ofLogs, ofSnapshots] = this.#pair;
    if (this.#has(ofLogs)) return false;
    // A log there may be one that the running server began after the loss.
    if (this.#has(ofSnapshots)) return true;
    const epochs = epochsIn(this.#disk, this.#dirs.snapshots);
    return epochs !== null && epochs.current > 0n && !isOfRestore(epochs) &&
      filesOf(this.#disk, this.#dirs.logs, LOG).length === 0;
  }

  #has(path: string): boolean {
    return this.#disk.size(path) !== null;
  }
}
