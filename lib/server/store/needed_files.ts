// Knows which files a start needs to give this server's tree again, and finds those that somebody has
// removed, moved, cut or replaced. They are the newest snapshot, the logs after it, and a member's
// epoch files, `myid` and pair (emptiness.ts). No purge removes one. file_keeper.ts writes them anew.
//
// A file is known by its last bytes, which have a checksum or a digest. So a look reads a few bytes
// of each file, and never waits for the disk.

import { equals } from "@std/bytes";
import { isFault } from "../../base/errors.ts";
import type { Epoch, Zxid } from "../../base/ids.ts";
import type { Disk } from "../../ports.ts";
import type { DataDirs } from "./data_dirs.ts";
import type { EpochName } from "./epochs.ts";
import { LOG_MAGIC } from "./log/reader.ts";
import { type FileEnd, type LogEnding, TAIL_BYTES } from "./file_end.ts";
import { join } from "./names.ts";

export type Needed =
  | { readonly kind: "log"; readonly path: string; readonly end: LogEnding }
  | { readonly kind: "snapshot"; readonly path: string; readonly end: FileEnd; readonly zxid: Zxid }
  | {
    readonly kind: "epoch";
    readonly path: string;
    readonly name: EpochName;
    readonly epoch: Epoch;
  }
  | { readonly kind: "pair"; readonly path: string }
  | { readonly kind: "myid"; readonly path: string; readonly bytes: Uint8Array };

/** The names that the folders had when a look began. */
export type Listing = Pick<Disk, "list">;

type Of<Kind> = Extract<Needed, { kind: Kind }>;
/** A file that cannot be read at this moment is not known to be missing. */
type Answer = (isMissing: boolean) => void;

/** The longest epoch file that a start reads. */
const EPOCH_BYTES = 64;

export class NeededFiles {
  readonly #disk: Disk;
  /** The log that gets the next record; null if that begins a new one. */
  readonly #openLog: () => string | null;
  readonly #pair: () => readonly string[];
  #snapshot: Of<"snapshot"> | null = null;
  readonly #logs = new Map<string, LogEnding>();
  readonly #epochs = new Map<EpochName, Of<"epoch">>();
  readonly #epochsInFlight = new Set<Needed>();
  #myid: Of<"myid"> | null = null;

  constructor(disk: Disk, openLog: () => string | null, pair: () => readonly string[]) {
    this.#pair = pair;
    this.#disk = disk;
    this.#openLog = openLog;
  }

  /** The disk was read, and these files gave the tree. Waits for the disk. Fault DISK. */
  recovered(
    snapshot: { readonly path: string; readonly size: number; readonly zxid: Zxid } | null,
    logs: readonly Omit<LogEnding, "tail">[],
  ): void {
    const tailOf = ({ path, size }: Omit<FileEnd, "tail">): Uint8Array =>
      this.#disk.read(path, Math.max(0, size - TAIL_BYTES), Math.min(size, TAIL_BYTES));
    this.#snapshot = null;
    this.#logs.clear();
    if (snapshot !== null) {
      this.snapshotTaken({ ...snapshot, tail: tailOf(snapshot) }, snapshot.zxid);
    }
    for (const log of logs) this.logged({ ...log, tail: tailOf(log) });
  }

  /** A member that has got its id in another way has no such file. Waits for the disk. */
  includeMyid(dataDir: string): void {
    const path = join(dataDir, "myid");
    if (this.#disk.size(path) === null) return;
    this.#myid = { kind: "myid", path, bytes: this.#disk.read(path) };
  }

  snapshotTaken(end: FileEnd, zxid: Zxid): void {
    this.#snapshot = { kind: "snapshot", path: end.path, end, zxid };
    for (const log of this.#logs.values()) if (!this.#isNeeded(log)) this.#logs.delete(log.path);
  }

  logged(end: LogEnding): void {
    this.#logs.set(end.path, end);
  }

  /** The newest snapshot is the whole history now. */
  forgetLogs(): void {
    this.#logs.clear();
  }

  /** An epoch file is being written. Call the returned function when it is on disk. */
  savingEpoch(dir: string, name: EpochName, epoch: Epoch): () => void {
    const file = { kind: "epoch", path: join(dir, name), name, epoch } as const;
    this.#epochs.set(name, file);
    this.#epochsInFlight.add(file);
    return () => void this.#epochsInFlight.delete(file);
  }

  /** The value that was last given to the disk. */
  epoch(name: EpochName): Epoch | null {
    return this.#epochs.get(name)?.epoch ?? null;
  }

  /** The listing is null if a folder cannot be read. */
  findMissing(dirs: DataDirs, done: (missing: Needed[], listing: Listing | null) => void): void {
    this.#disk.later("list", [dirs.snapshots], (snapshots) => {
      this.#disk.later("list", [dirs.logs], (logs) => {
        const listing = isFault(snapshots) || isFault(logs)
          ? null
          : { list: (dir: string) => dir === dirs.logs ? logs : snapshots };
        this.#lookAtAll((missing) => done(missing, listing));
      });
    });
  }

  /** Looks at one file after the other. What is no longer needed at the end does not count. */
  #lookAtAll(done: (missing: Needed[]) => void): void {
    const left = this.#all();
    const missing: Needed[] = [];
    const next = (): void => {
      const file = left.shift();
      if (file === undefined) return done(missing.filter((one) => this.#stillCounts(one)));
      this.#lookAt(file, (isMissing) => {
        if (isMissing) missing.push(file);
        next();
      });
    };
    next();
  }

  #all(): Needed[] {
    const logs = [...this.#logs.values()].filter((log) => this.#isNeeded(log));
    return [
      ...logs.map((end) => ({ kind: "log", path: end.path, end } as const)),
      ...[this.#snapshot, this.#myid].filter((file) => file !== null),
      ...this.#pair().map((path) => ({ kind: "pair", path } as const)),
      ...[...this.#epochs.values()].filter((file) => !this.#epochsInFlight.has(file)),
    ];
  }

  #isNeeded({ path, lastZxid }: LogEnding): boolean {
    return lastZxid > (this.#snapshot?.zxid ?? -1n) || path === this.#openLog();
  }

  #stillCounts(file: Needed): boolean {
    if (file.kind === "log") return this.#logs.has(file.path);
    if (file.kind === "epoch") return this.#epochs.get(file.name) === file;
    return file.kind === "pair" || file === this.#snapshot || file === this.#myid;
  }

  #lookAt(file: Needed, answer: Answer): void {
    this.#disk.later("size", [file.path], (size) => {
      if (size === null) return answer(true);
      if (isFault(size)) return answer(size.detail.system === "ENOTDIR"); // a file replaces its folder
      switch (file.kind) {
        case "pair":
          return answer(false);
        case "myid":
          return answer(false); // an operator may change it for the next start
        case "epoch":
          return this.#read(file.path, 0, EPOCH_BYTES, answer, (bytes) => {
            answer(new TextDecoder().decode(bytes).split("\n", 1)[0].trim() !== `${file.epoch}`);
          });
        case "snapshot":
          return size === file.end.size ? this.#lookAtEnd(file.end, answer) : answer(true);
        case "log":
          return this.#lookAtLog(file.end, answer);
      }
    });
  }

  #lookAtLog(end: LogEnding, answer: Answer): void {
    // After `> log.1`, later records are in their places, and zeros come before them.
    this.#read(end.path, 0, 4, answer, (head) => {
      const isLog = head.length === 4 &&
        new DataView(head.buffer, head.byteOffset).getInt32(0) === LOG_MAGIC;
      if (!isLog) return answer(true);
      this.#lookAtEnd(end, (isMissing) => {
        const isOpen = (): boolean => end.path === this.#openLog();
        if (isMissing || !isOpen() || !this.#disk.isReplaced) return answer(isMissing);
        // An exact copy has all records so far, but it will not get the next one.
        this.#disk.isReplaced(end.path, (isReplaced) => answer(isReplaced && isOpen()));
      });
    });
  }

  #lookAtEnd({ path, size, tail }: FileEnd, answer: Answer): void {
    this.#read(path, size - tail.length, tail.length, answer, (bytes) => {
      answer(!equals(bytes, tail));
    });
  }

  #read(
    path: string,
    from: number,
    length: number,
    answer: Answer,
    then: (bytes: Uint8Array) => void,
  ): void {
    this.#disk.later("read", [path, from, length], (bytes) => {
      if (isFault(bytes)) answer(false);
      else then(bytes);
    });
  }
}
