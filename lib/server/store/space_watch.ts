// Watches the free space of both folders, so that writes are refused while there is still room to
// finish what has begun. Java notices a full disk only when a write fails, and cannot recover from
// that.
//
// A server that does not wait for its disk (asking.ts) works with the latest answers.

import { type DiskObstacle, Fault, isFault } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Disk } from "../../ports.ts";
import type { Tree } from "../tree/tree.ts";
import { type Ask, askNow, Question } from "./asking.ts";
import type { DataDirs } from "./data_dirs.ts";

const EVERY: Millis = 1000;
/**
 * A look costs more than a hundred reads. So it holds for `ms`, unless we write `ownBytes`, or
 * others could fill the disk sooner at `bytesPerMs`.
 */
const TRUSTED = { ms: 10_000, ownBytes: 256 * 1024, bytesPerMs: 1 << 20 };
/** Clients and probes wait for the end of a shortage. */
const EVERY_WHILE_LOW: Millis = 250;
/** Writes are accepted again when the free space is this many times the reserve. */
const RELIEF = 1.25;

/** The size of a znode in a snapshot, without its path and data. */
const NODE_BYTES = 80;

/** About the size of a snapshot without compression. */
export const snapshotBytes = (tree: Tree): number => tree.dataSize + NODE_BYTES * tree.nodeCount;

export class SpaceWatch {
  /** Bytes that should stay free; 0: nothing is ever refused. */
  readonly reserve: number;
  readonly #disk: Disk;
  readonly #ask: Ask;
  readonly #freeQuestion = new Question<DataDirs>((dirs, done) => this.#askFree(dirs, done));
  readonly #logsQuestion = new Question<DataDirs>((dirs, done) => this.#askLogs(dirs, done));
  readonly #obstacleQuestion = new Question<DataDirs>((dirs, done) =>
    this.#askFree(dirs, () => this.#askObstacle(dirs, done))
  );
  /** Null before the first answer. A number is infinite when the disk does not tell it. */
  #free: { readonly logs: number; readonly snapshots: number } | null = null;
  #obstacle: DiskObstacle | null = null;
  #isLow = false;
  #next: Millis = 0;
  /** When the latest look began, if it has found room; and what we have written since. */
  #lookedAt: Millis = -Infinity;
  #writtenBytes = 0;

  constructor(disk: Disk, reserve: number, ask: Ask = askNow(disk)) {
    this.#disk = disk;
    this.#ask = ask;
    this.reserve = reserve;
  }

  get isLow(): boolean {
    return this.#isLow;
  }

  /** With this many free bytes, a disk is not low, whatever it was before. */
  get relief(): number {
    return this.reserve * RELIEF;
  }

  get deadline(): Millis {
    return this.#writtenBytes > 0 ? this.#next : Math.max(this.#next, this.#trustedUntil);
  }

  wrote(bytes: number): void {
    this.#writtenBytes += bytes;
  }

  /** The next look is due within a second, however much room the last one has found. */
  distrust(): void {
    this.#lookedAt = -Infinity;
  }

  /** Checks the space when it is time, and calls `changed` when the result has changed. */
  tick(now: Millis, dirs: DataDirs, changed: (isLow: boolean, free: number) => void): void {
    if (now < this.deadline) return;
    this.#next = now + (this.#isLow ? EVERY_WHILE_LOW : EVERY);
    if (now < this.#trustedUntil && this.#writtenBytes < TRUSTED.ownBytes) return;
    this.#writtenBytes = 0;
    // While the folder of the snapshots hangs, the log goes on, and may fill its own disk.
    const isHeldUp = this.#freeQuestion.isOpen && dirs.snapshots !== dirs.logs;
    (isHeldUp ? this.#logsQuestion : this.#freeQuestion).renew(dirs, () => {
      const free = this.#least;
      const isLow = this.#isLow ? free < this.relief : free < this.reserve;
      this.#lookedAt = Number.isFinite(free) && !isLow ? now : -Infinity;
      if (isLow === this.#isLow) return;
      this.#isLow = isLow;
      this.#next = now + (isLow ? EVERY_WHILE_LOW : EVERY);
      changed(isLow, free);
    });
  }

  /** Free bytes in the fuller of the two folders; infinite when unknown. Asks the disk again. */
  free(dirs: DataDirs): number {
    this.#freeQuestion.renew(dirs);
    return this.#least;
  }

  /** What prevented a new file in one of the two folders at the latest look, or null. */
  get obstacle(): DiskObstacle | null {
    return this.#least === 0 ? "full" : this.#obstacle;
  }

  /** Creates and removes a file in each folder. A later call replaces a `done` that waits. */
  lookForObstacle(dirs: DataDirs, done?: () => void): void {
    this.#obstacleQuestion.renew(dirs, done);
  }

  /** The reason why a snapshot of about `size` bytes must not be started, or null. */
  refuse(dirs: DataDirs, size: number): Fault | null {
    this.#freeQuestion.renew(dirs);
    const free = this.#free?.snapshots ?? Infinity;
    if (this.reserve === 0 || free >= size + this.reserve) return null;
    return new Fault("DISK_FULL", "not enough space for a snapshot", {
      where: dirs.snapshots,
      free,
      needed: size + this.reserve,
      isEarly: true,
      hint: `free ${size + this.reserve - free} bytes; the log is still being written`,
    });
  }

  /** Probes and metrics ask the disk too, and a lower answer ends the trust sooner. */
  get #trustedUntil(): Millis {
    return this.#lookedAt + Math.min(TRUSTED.ms, (this.#least - this.relief) / TRUSTED.bytesPerMs);
  }

  get #least(): number {
    return Math.min(this.#free?.logs ?? Infinity, this.#free?.snapshots ?? Infinity);
  }

  /** The first look is a part of the start, and its election needs the answer. */
  #askFree(dirs: DataDirs, done: () => void): void {
    const ask = this.#free === null ? askNow(this.#disk) : this.#ask;
    const freeIn = (dir: string, then: (bytes: number) => void): void =>
      ask("free", [dir], (bytes) => then(typeof bytes === "number" ? bytes : Infinity));
    freeIn(dirs.logs, (logs) => {
      const told = (snapshots: number): void => {
        this.#free = { logs, snapshots };
        done();
      };
      if (dirs.snapshots === dirs.logs) told(logs);
      else freeIn(dirs.snapshots, told);
    });
  }

  #askLogs(dirs: DataDirs, done: () => void): void {
    this.#ask("free", [dirs.logs], (logs) => {
      if (typeof logs === "number" && this.#free !== null) this.#free = { ...this.#free, logs };
      done();
    });
  }

  #askObstacle({ logs, snapshots }: DataDirs, done: () => void): void {
    const told = (found: DiskObstacle | Fault | null): void => {
      this.#obstacle = isFault(found) ? null : found;
      done();
    };
    this.#ask("obstacle", [logs], (found) => {
      if (found !== null || snapshots === logs) told(found);
      else this.#ask("obstacle", [snapshots], told);
    });
  }
}
