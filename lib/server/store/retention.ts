// Decides when a snapshot is due (storage.md 6.2), and which files are no longer needed (10). Must
// agree with SyncRequestProcessor.shouldSnapshot, PurgeTxnLog and DatadirCleanupManager, except
// that we keep copies of snapshots, and files whose names cannot be parsed; Java deletes them.

import { type Fault, isFault } from "../../base/errors.ts";
import { hex, minOf, type Zxid } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import { type Ask, askNow, sizeOfAll } from "./asking.ts";
import type { DataDirs } from "./data_dirs.ts";
import { copiesOf, type DataFile, filesFrom, filesOf, LOG, SNAPSHOT } from "./names.ts";
import { ReadAhead } from "./read_ahead.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import { removableFiles } from "./set_aside.ts";
import { checkLastSeal } from "./snapshot/last_seal.ts";
import { NO_SINK, readSnapshot, wholeSnapshots } from "./snapshot/reader.ts";

/** At least this many snapshots are kept. */
export const SNAPSHOTS_MIN = 3;
const DAMAGED = "a damaged snapshot does not count";

export interface ScheduleOptions {
  /**
   * At most this many transactions between two snapshots, and at least half of them (`snapCount`).
   */
  readonly snapCount: number;
  /** The same for log bytes; 0 or less for no limit. */
  readonly snapSizeLimitKb: number;
}

/**
 * Decides when the next snapshot is due. The interval is random, so that servers do not all stop at
 * once.
 */
export class SnapshotSchedule {
  readonly #random: Random;
  readonly #count: number;
  readonly #bytes: number;
  #countDue = 0;
  #bytesDue = 0;
  #logged = 0;
  #loggedBytes = 0;

  constructor(random: Random, options: ScheduleOptions) {
    this.#random = random;
    this.#count = Math.max(2, options.snapCount);
    this.#bytes = options.snapSizeLimitKb > 0 ? options.snapSizeLimitKb * 1024 : 0;
    this.#draw();
  }

  /** Counts a logged transaction; returns true when a snapshot is due. */
  logged(bytes: number): boolean {
    this.#logged += 1;
    this.#loggedBytes += bytes;
    const isDue = this.#logged > this.#countDue ||
      (this.#bytes > 0 && this.#loggedBytes > this.#bytesDue);
    if (isDue) this.#draw();
    return isDue;
  }

  /** A snapshot was started for another reason, so counting begins again. */
  restart(): void {
    this.#draw();
  }

  #draw(): void {
    this.#logged = 0;
    this.#loggedBytes = 0;
    this.#countDue = drawn(this.#random, this.#count, "snapshot count");
    this.#bytesDue = this.#bytes > 0 ? drawn(this.#random, this.#bytes, "snapshot size") : 0;
  }
}

/** A random number between half the limit and the limit. */
function drawn(random: Random, limit: number, why: string): number {
  const half = Math.floor(limit / 2);
  return half + (half > 1 ? random.below(half, why) : 0);
}

export interface PurgePlan {
  readonly remove: readonly DataFile[];
  readonly bytes: number;
  /** The oldest snapshot that is kept. Null when there is no valid one; then nothing is removed. */
  readonly oldest: DataFile | null;
}

/**
 * What may be removed when the newest `keep` valid snapshots are kept: older snapshots, logs that
 * no kept snapshot needs, and files that a leader's data replaced before. Logs are removed first,
 * the oldest before the others: a snapshot from a leader may be the only sign that transactions are
 * missing between two of them. `neededFrom`: a learner still needs the log from this zxid on.
 */
export function planPurge(
  disk: Disk,
  dirs: DataDirs,
  keep: number,
  neededFrom: Zxid | null = null,
): PurgePlan {
  return planPurgeBefore(disk, dirs, oldestKept(disk, dirs, keep), neededFrom);
}

const oldestKept = (disk: ReadingDisk, dirs: DataDirs, keep: number, more = 0): DataFile | null =>
  wholeSnapshots(disk, dirs.snapshots, Math.max(SNAPSHOTS_MIN, keep) + more).at(-1) ?? null;

/** Newest first. A damaged snapshot can look complete, and must not displace the last good one. */
export function readableSnapshots(
  disk: Disk,
  dir: string,
  limit: number,
  note: Trace["note"],
): DataFile[] {
  const files: DataFile[] = [];
  for (const file of wholeSnapshots(disk, dir, Infinity)) {
    if (files.length === limit) break;
    try {
      readSnapshot(disk, file.path, NO_SINK);
      files.push(file);
    } catch (error) {
      if (!isFault(error) || error.code === "DISK") throw error;
      note("warn", "store", DAMAGED, { why: error.message });
    }
  }
  return files;
}

/** As {@link planPurge}, for a caller that has chosen the oldest snapshot to keep. */
export function planPurgeBefore(
  disk: Disk,
  dirs: DataDirs,
  oldest: DataFile | null,
  neededFrom: Zxid | null = null,
): PurgePlan {
  const remove = filesBefore(disk, dirs, oldest, neededFrom);
  const bytes = remove.reduce((sum, { path }) => sum + (disk.size(path) ?? 0), 0);
  return { remove, bytes, oldest };
}

function filesBefore(
  disk: ReadingDisk,
  dirs: DataDirs,
  oldest: DataFile | null,
  neededFrom: Zxid | null,
): DataFile[] {
  if (oldest === null) return [];
  const logs = filesOf(disk, dirs.logs, LOG);
  // The newest log at or below the snapshot may hold transactions after it (ZOOKEEPER-2574).
  const needed = new Set(filesFrom(logs, oldest.zxid).map(({ zxid }) => zxid));
  const limit = neededFrom === null
    ? oldest.zxid
    : minOf(oldest.zxid, filesFrom(logs, neededFrom)[0]?.zxid ?? neededFrom);
  // A copy of a log goes with its original, because a Java leader would send a learner its txns,
  // and then those after the gap.
  return [
    ...removableFiles(disk, dirs).filter(({ zxid }) => zxid < limit),
    ...[...copiesOf(disk, dirs.logs, LOG), ...logs].filter(({ zxid }) =>
      zxid < limit && !needed.has(zxid)
    ),
    ...filesOf(disk, dirs.snapshots, SNAPSHOT).filter(({ zxid }) => zxid < limit),
  ];
}

export interface PurgeResult {
  readonly removed: number;
  readonly bytes: number;
  readonly fault: Fault | null;
}

/** Removes the files of a plan, one after another; stops at the first fault. */
export function purge(disk: Disk, plan: PurgePlan, done: (result: PurgeResult) => void): void {
  let removed = 0;
  const next = () => {
    const file = plan.remove[removed];
    if (file === undefined) return done({ removed, bytes: plan.bytes, fault: null });
    disk.discard(file.path, (fault) => {
      if (fault !== null) return done({ removed, bytes: plan.bytes, fault });
      removed += 1;
      next();
    });
  };
  next();
}

export interface AutopurgeOptions {
  /** Number of snapshots to keep (`autopurge.snapRetainCount`). */
  readonly snapRetainCount: number;
  /** Time between purges; 0 for never (`autopurge.purgeInterval`). */
  readonly purgeIntervalMs: number;
}

/** Purges at the start and then at every interval, when {@link tick} is called. */
export class Autopurge {
  readonly #disk: Disk;
  readonly #ask: Ask;
  readonly #dirs: DataDirs;
  readonly #options: AutopurgeOptions;
  readonly #note: Trace["note"];
  #isRunning = false;
  #next: Millis | null;

  constructor(
    disk: Disk,
    dirs: DataDirs,
    options: AutopurgeOptions,
    note: Trace["note"],
    now: Millis,
    ask: Ask = askNow(disk),
  ) {
    this.#ask = ask;
    this.#disk = disk;
    this.#dirs = dirs;
    this.#options = options;
    this.#note = note;
    this.#next = options.purgeIntervalMs > 0 ? now : null;
    if (this.#next === null) note("info", "store", "Purge task is not scheduled.");
  }

  /** When {@link tick} must be called next; null for never. */
  get deadline(): Millis | null {
    return this.#next;
  }

  /** Free space is low: purges at the next tick, if purging is enabled. */
  hurry(now: Millis): void {
    if (this.#next !== null) this.#next = now;
  }

  /** Bytes that a purge would free; null when the folders cannot be read now. */
  reclaimable(done: (bytes: number | null) => void): void {
    this.#plan(null, 0, (plan) => done(plan?.bytes ?? null));
  }

  /** `neededFrom`: as in {@link planPurge}. */
  tick(now: Millis, neededFrom: Zxid | null = null): void {
    if (this.#next === null || now < this.#next) return;
    this.#next = now + this.#options.purgeIntervalMs;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#run(neededFrom, []);
  }

  /** The oldest kept snapshot and its logs give the whole state, so only that one is read. */
  #run(neededFrom: Zxid | null, damaged: readonly string[]): void {
    this.#plan(neededFrom, damaged.length, (plan) => {
      if (!plan?.oldest || plan.remove.length === 0 || damaged.includes(plan.oldest.path)) {
        this.#isRunning = false;
        return;
      }
      const { path } = plan.oldest;
      checkLastSeal(this.#disk, path, (fault) => {
        if (fault === null) return this.#carryOut(plan);
        this.#note("warn", "store", DAMAGED, { why: fault.message });
        this.#run(neededFrom, [...damaged, path]);
      });
    });
  }

  #carryOut(plan: PurgePlan): void {
    purge(this.#disk, plan, ({ removed, bytes, fault }) => {
      this.#isRunning = false;
      if (fault !== null) return this.#failed(fault);
      this.#note("info", "store", "old snapshots and logs were purged", {
        files: removed,
        bytes,
        oldestSnapshot: plan.oldest === null ? null : hex(plan.oldest.zxid),
      });
    });
  }

  /** Null when the folders cannot be read now. Old files can wait. */
  #plan(neededFrom: Zxid | null, damaged: number, done: (plan: PurgePlan | null) => void): void {
    const disk = new ReadAhead(this.#ask);
    disk.run(() => {
      const oldest = oldestKept(disk, this.#dirs, this.#options.snapRetainCount, damaged);
      return { oldest, remove: filesBefore(disk, this.#dirs, oldest, neededFrom) };
    }, (found) => {
      if (isFault(found)) {
        this.#failed(found);
        return done(null);
      }
      const paths = found.remove.map(({ path }) => path);
      sizeOfAll(this.#ask, paths, (bytes) => done({ ...found, bytes }));
    });
  }

  #failed(fault: Fault): void {
    this.#note("warn", "store", "purging old files failed", { why: fault.message });
  }
}
