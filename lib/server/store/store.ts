// The disk of one server: its content at the start, which transactions are durable (`durable` is
// the only source of acknowledgements), snapshots, epochs, truncation, and the log for learners.
// Each of these has its own file; this one coordinates them.
//
// Any failure to write the log or an epoch is final: `failed` is called once, nothing is
// acknowledged afterwards, and the process must exit with a code other than 0 (Java's exits with 0,
// or continues from memory). Must agree with FileTxnSnapLog and ZKDatabase in the content of the
// files.

import { assert } from "../../base/assert.ts";
import { type DiskObstacle, Fault, isFault } from "../../base/errors.ts";
import { type Epoch, hex, maxOf, type Zxid } from "../../base/ids.ts";
import { MIB } from "../../base/memory.ts";
import { atOnce, type Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import type { Done } from "../../ports.ts";
import type { Tree, TreeOptions } from "../tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { type Ask, askLater, askNow } from "./asking.ts";
import { type DataDirs, openDataDirs, versionDirs } from "./data_dirs.ts";
import { DiskLog } from "./log/disk_log.ts";
import { Emptiness } from "./emptiness.ts";
import { EpochFiles, type EpochName, type Epochs } from "./epochs.ts";
import { FileKeeper, type History } from "./file_keeper.ts";
import { type DirSizes, FolderSizes } from "./folder_sizes.ts";
import { type FlushInfo, GroupCommit } from "./log/group_commit.ts";
import { type DataFile, finalOf, join, snapshotName } from "./names.ts";
import type { StoreOptions, StorePorts } from "./options.ts";
import { LostHistories } from "./lost_histories.ts";
import { NeededFiles } from "./needed_files.ts";
import { refuseLess, refuseMembersData } from "./lone_start.ts";
import { hasHole, Marker, shortfall } from "./mark.ts";
import { mend } from "./mend.ts";
import { type Survey, survey } from "./survey.ts";
import { SnapshotSchedule } from "./retention.ts";
import { truncateTo } from "./rewind.ts";
import {
  copyAside,
  copyAsLost,
  countLost,
  filesBeside,
  keepAsLost,
  type Replacement,
  type SetAside,
  setAside,
  trimSetAside,
} from "./set_aside.ts";
import { wholeSnapshots } from "./snapshot/reader.ts";
import { type SnapshotInfo, SnapshotWriter } from "./snapshot/writer.ts";
import { type SnapshotDone, Snapshots } from "./snapshot/snapshots.ts";
import { snapshotBytes, SpaceWatch } from "./space_watch.ts";
import { ForeignFiles } from "./foreign_files.ts";

export type { DiskLog } from "./log/disk_log.ts";
export type { EpochName, Epochs } from "./epochs.ts";
export type { FlushInfo } from "./log/group_commit.ts";
export type { StoreOptions, StorePorts } from "./options.ts";
export type { SnapshotInfo } from "./snapshot/writer.ts";

export interface StoreRecovered extends Omit<Survey, "lastZxid"> {
  /** −1 when `db.autocreate=false` forbids an empty database, and the server does not wait. */
  readonly lastZxid: Zxid;
  /** False when the database is empty without permission to be. */
  readonly trusted: boolean;
}

/** Free space that is kept: more than what is written between two checks. */
const RESERVE_KB = 64 << 10;
/** How often a member measures its folders, besides when it makes a file or is asked. */
const SIZES_EVERY: Millis = 10_000;
/** A flush that has taken less is at work on a burst, however many bytes wait for the next. */
const OVERRUN_AFTER: Millis = 1000;

/** A stop does not wait longer for the mark, because the folder of the snapshots may hang. */
const LAST_MARK: Millis = 1000;

/** For a process with this memory. A buffer that grows needs up to three times its content. */
export const unflushedBytesMax = (memoryLimit = Infinity): number =>
  Math.min(256 * MIB, memoryLimit / 16);

/** The state between recover and close. */
interface Opened {
  readonly dirs: DataDirs;
  readonly epochs: EpochFiles;
  readonly lastZxid: Zxid;
  readonly sizes: FolderSizes;
  commit: GroupCommit;
}

/** A history that must be kept although a leader replaces it. */
export interface Loss {
  /** It is kept only while there are fewer folders of lost histories than this. */
  readonly foldersMax: number;
  /** Its files, after a snapshot of `zxid` has replaced them. */
  files(zxid: Zxid): readonly SetAside[];
  /** They are in these folders now. */
  kept(dirs: DataDirs): void;
}

/** What a store reports to its server. */
export interface StoreHandler {
  /** Everything up to this zxid is on disk. */
  durable?(upTo: Zxid): void;
  /** The disk failed or is full: acknowledge nothing more, end the process. */
  failed?(fault: Fault): void;
  /**
   * Space is low (true) or available again (false). Refuse writes while it is low, and continue to
   * serve reads.
   */
  spaceChanged?(isLow: boolean, free: number): void;
  flushed?(flush: FlushInfo): void;
  /**
   * More than `unflushedBytesMax` waits for a flush that hangs. Stop appending, or the memory fills.
   * It is called from within {@link Store.append}, once until the log has caught up.
   */
  overrun?(bytes: number): void;
  /** A snapshot was written, in this time. */
  snapshotTaken?(snapshot: SnapshotInfo, millis: Millis): void;
  /** Files were removed, perhaps with the locks: lock the folders again. Fault DATA_DIR. */
  lockAgain?(): void;
  /** False: the file of our lock is no longer in this folder. Waits for the disk. */
  hasLock?(dir: string): boolean;
  /** The zxids of truncations whose files may yet turn out to be a lost history. */
  doubtfulCuts?(): readonly Zxid[];
}

export class Store {
  /** For everything that asks this disk while the server serves. */
  readonly ask: Ask;
  readonly emptiness: Emptiness;
  readonly keeper: FileKeeper;
  readonly lostHistories: LostHistories;
  readonly #ports: StorePorts;
  readonly #options: StoreOptions;
  readonly #handler: StoreHandler;
  /** Whether {@link ask} waits for its answers. */
  readonly #mayWait: boolean;
  readonly #schedule: SnapshotSchedule;
  readonly #space: SpaceWatch;
  readonly #snapshots: Snapshots;
  readonly #needed: NeededFiles;
  readonly #foreignFiles: ForeignFiles;
  readonly #marker: Marker;
  /** Whether this member has lost logs and is not synced yet, and whether its mark says so. */
  #behind: "no" | "unmarked" | "marked" = "no";
  /** The log of the latest flush, and a zxid that no earlier log has. */
  #newestLog: { readonly path: string; readonly zxid: Zxid } | null = null;
  /** The files do not lead to the attached tree, until it is installed or they are read again. */
  #isInFlux = true;
  #opened: Opened | null = null;
  #fault: Fault | null = null;
  /** Transactions that arrived while the history is being replaced. */
  #held: Txn[] | null = null;
  /** The number of open calls of {@link holdBack}, and what waits for their end. */
  #holds = 0;
  #afterHolds: (() => void)[] = [];
  #isOverrun = false;
  #sizesDue: Millis = 0;
  /** The log that was being written when the folders were measured. */
  #measuredLog: string | null = null;
  #lastSnapshotTime: number | null = null;

  constructor(ports: StorePorts, options: StoreOptions, handler: StoreHandler = {}) {
    this.#ports = ports;
    this.#options = options;
    this.#handler = handler;
    this.#schedule = new SnapshotSchedule(ports.random, options);
    const { snapshots, logs } = versionDirs(options.dataDir, options.dataLogDir);
    this.#mayWait = options.mode !== "quorum" && snapshots === logs;
    this.ask = this.#mayWait ? askNow(ports.disk) : askLater(ports.disk);
    this.emptiness = new Emptiness(ports.disk, this.ask, options);
    const reserve = 1024 * (options.diskReserveKb ?? RESERVE_KB);
    this.#space = new SpaceWatch(ports.disk, reserve, this.ask);
    this.#snapshots = new Snapshots(ports, options);
    this.#needed = new NeededFiles(
      ports.disk,
      () => this.#opened?.commit.path ?? null,
      () => this.emptiness.pair,
    );
    this.#foreignFiles = new ForeignFiles((dir) => handler.hasLock?.(dir) ?? true);
    const by = options.mode === "quorum" && !options.isUnlisted ? "member" : "standalone";
    this.#marker = new Marker(ports.disk, { snapshots, logs }, by, ports.note);
    this.keeper = new FileKeeper(ports, this.#needed, {
      foreignFiles: this.#foreignFiles,
      history: () => this.#history(),
      claimFolders: () => this.#claimFolders(),
      takeSnapshot: (done) => this.takeSnapshot(true, done),
      trimSetAside: (zxid) => this.#trimSetAside(this.dirs, zxid),
      // The others have a member's data, and its leader must not wait for it.
      pauseLog: () => options.mode === "quorum" ? null : this.holdBack(),
    });
    this.lostHistories = new LostHistories(ports.disk, { snapshots, logs }, ports.note);
    this.#snapshots.onBegun = (zxid) =>
      this.#foreignFiles.writes(join(snapshots, this.#snapshotName(zxid)));
    this.#snapshots.onTaken = (snapshot, millis, tail) => {
      this.#needed.snapshotTaken({ ...snapshot, tail }, snapshot.zxid);
      this.#lastSnapshotTime = ports.clock.now().wall;
      this.#keepSizes();
      this.#keepMark();
      handler.snapshotTaken?.(snapshot, millis);
    };
  }

  /**
   * Opens the folders, reads everything in them, and attaches the tree. May be called again when no
   * file is in use: after {@link truncate} or {@link settle}.
   * Faults: DATA_DIR, CORRUPT, CONFIG, DISK.
   */
  recover(treeOptions: TreeOptions): StoreRecovered {
    return atOnce(this.recoverSteps(treeOptions), this.#ports.lookAtGarbage);
  }

  /** The same in steps. Nothing else may use the store between them. */
  *recoverSteps(treeOptions: TreeOptions): Steps<StoreRecovered> {
    assert(this.#opened?.commit.isOpen !== true, "recovery happens while no log is in use");
    this.#leaveFiles();
    this.#snapshots.cancel("the disk is read again");
    const { disk, clock, note } = this.#ports;
    const { dataDir, dataLogDir } = this.#options;
    const begun = clock.now().mono;
    const dirs = openDataDirs(disk, dataDir, dataLogDir, this.#options.dataDirAutocreate);
    const mark = this.#marker.read(); // first, because a rehearsal reads beside a running server
    const surveyed = yield* survey(disk, dirs, treeOptions, {
      commitLogCount: this.#options.commitLogCount,
      commitLogBytes: this.#options.commitLogBytes,
      snapshotTrustEmpty: this.#options.snapshotTrustEmpty,
      allowDiscontinuousProposals: this.#options.allowDiscontinuousProposals ?? false,
      now: () => clock.now().mono,
    });
    if (surveyed.damage !== null) throw surveyed.damage;
    const less = shortfall(mark, surveyed);
    if (this.#options.mode === "standalone") {
      refuseMembersData(mark, disk, dirs, this.#options);
      refuseLess(less, dirs, this.#options);
    }
    mend(disk, surveyed.repairs, treeOptions.note);
    const { snapshot } = surveyed;
    if (snapshot !== null && surveyed.repairs.some(({ kind }) => kind === "setAside")) {
      this.#trimSetAside(dirs, snapshot.zxid);
    }
    const found = { ...surveyed, snapshot: snapshot && { ...snapshot, ...finalOf(snapshot) } };
    const recovered = found.lastZxid === null
      ? this.#startEmpty(dirs, found)
      : { ...found, lastZxid: found.lastZxid, trusted: true };
    const hasLess = less !== null;
    if (hasLess) {
      const hint = "if you still have them, stop this server and put them back";
      note("warn", "store", less, { in: dirs.logs, hint });
    }
    // The mark goes before the file `initialize`, or a crash would leave this member waiting again.
    if (hasLess && (!this.#options.waitsWhenEmpty || this.emptiness.isInitialized)) {
      this.#marker.remove();
    }
    this.emptiness.recovered(recovered.trusted, note, hasLess, hasHole(mark, surveyed));
    this.#behind = hasLess && this.emptiness.isEmpty ? "unmarked" : "no";
    const newest = recovered.logs.at(-1);
    this.#newestLog = newest === undefined ? null : { path: newest.path, zxid: newest.lastZxid };
    const { lastZxid } = recovered;
    const epochs = new EpochFiles(disk, dirs.snapshots, note);
    const sizes = new FolderSizes(this.ask, dirs);
    if (!this.#mayWait) sizes.measure(askNow(disk));
    this.#sizesDue = clock.now().mono + SIZES_EVERY;
    this.#opened = { dirs, epochs, lastZxid, sizes, commit: this.#commitFrom(dirs, lastZxid) };
    this.#snapshots.tree = recovered.tree;
    const first = this.#snapshots.last = this.#firstSnapshot(dirs, recovered);
    this.#lastSnapshotTime = first && (this.#ports.fileTime?.(first.path) ?? null);
    this.#needed.recovered(first, recovered.logs);
    this.#foreignFiles.seenWhole(disk, dirs);
    this.#isInFlux = false;
    this.lostHistories.lookNow();
    note("info", "store", "the data directory was read", {
      lastZxid: hex(lastZxid),
      snapshot: recovered.snapshot?.name ?? null,
      replayed: recovered.replayed,
      znodes: recovered.tree.nodeCount,
      digestsCompared: recovered.digest.compared,
      digestMismatches: recovered.digest.mismatches,
      millis: Math.round(clock.now().mono - begun),
    });
    return recovered;
  }

  /** From now on, snapshots are taken of this tree. */
  attach(tree: Tree): void {
    this.#snapshots.tree = tree;
  }

  /** Lets go of the tree, so that its memory can be freed. */
  detach(): void {
    this.#leaveFiles();
    this.#snapshots.cancel("another tree is coming");
    this.#snapshots.tree = null;
  }

  get dirs(): DataDirs {
    return this.#open().dirs;
  }

  /** Makes the attached tree, which no leader has sent, the history of this server. */
  beginEmpty(done: Done): void {
    this.takeSnapshot(true, (taken) => {
      if (isFault(taken)) return done(taken);
      // The file `initialize` goes last, or a crash would leave this member waiting again.
      this.#caughtUp();
      this.#marker.whenIdle(() => {
        this.emptiness.end();
        done(null);
      });
    });
  }

  /**
   * Whether logs or snapshots have come since the directories were read, as on a volume that was
   * mounted late. If so, it locks them again. Waits for the disk. Faults: DISK, DATA_DIR.
   */
  claimLateFiles(): boolean {
    if (this.#foreignFiles.find(this.#ports.disk, this.dirs, []) === undefined) return false;
    this.#handler.lockAgain?.();
    return true;
  }

  /** The highest zxid that was appended, and the highest one on disk. */
  get appended(): Zxid {
    return this.#open().commit.appended;
  }

  get durable(): Zxid {
    return this.#open().commit.durable;
  }

  /** When the flush of the log that is in progress began; null without one. */
  get flushBegan(): Millis | null {
    return this.keeper.isLogPaused ? null : this.#opened?.commit.flushBegan ?? null;
  }

  get fault(): Fault | null {
    return this.#fault;
  }

  get lastSnapshot(): SnapshotInfo | null {
    return this.#snapshots.last;
  }

  /** When that snapshot was written, in wall-clock ms; null when unknown. */
  get lastSnapshotTime(): number | null {
    return this.#lastSnapshotTime;
  }

  /** From {@link StoreHandler.overrun} until the log has caught up. */
  get isOverrun(): boolean {
    return this.#isOverrun;
  }

  /** Whether space is low, as last reported by {@link StoreHandler.spaceChanged}. */
  get isSpaceLow(): boolean {
    return this.#space.isLow;
  }

  /** Asks the system; a server that may not wait gets the previous answer. Null when unknown. */
  freeBytes(): number | null {
    const free = this.#space.free(this.dirs);
    return free === Infinity ? null : free;
  }

  /** For a caller that knows of a change. It may bring {@link deadline} forward. */
  distrustSpace(): void {
    this.#space.distrust();
  }

  /** What prevents writes, as of the latest {@link lookForObstacle}; or null. */
  get diskObstacle(): DiskObstacle | null {
    return this.isSpaceLow ? "full" : this.#space.obstacle;
  }

  /** Creates and removes a file. Of the callbacks that wait for a slow disk, the last is kept. */
  lookForObstacle(done: () => void): void {
    this.#space.lookForObstacle(this.dirs, done);
  }

  /** Bytes that should stay free. */
  get reserveBytes(): number {
    return this.#space.reserve;
  }

  get isSnapshotting(): boolean {
    return this.#snapshots.isRunning;
  }

  /** When {@link tick} must be called next; null when it need not be. */
  get deadline(): Millis | null {
    if (this.#fault !== null || this.#opened === null) return null;
    return Math.min(this.#space.deadline, this.#opened.commit.deadline ?? Infinity);
  }

  tick(now: Millis): void {
    if (this.#fault !== null || this.#opened === null) return;
    this.#space.tick(now, this.#opened.dirs, (isLow, free) => {
      if (this.#opened !== null) this.#handler.spaceChanged?.(isLow, free);
    });
    if (now >= this.#sizesDue) this.#keepSizes();
    this.#keepMark();
    this.#opened.commit.turn();
  }

  /**
   * Appends a transaction, in order of zxid. {@link StoreHandler.durable} reports when it is on
   * disk.
   */
  append(txn: Txn): void {
    if (this.#held !== null) return void this.#held.push(txn);
    const { commit } = this.#open();
    if (this.#behind === "unmarked") this.#keepBehind();
    const size = commit.append(txn);
    this.#space.wrote(size);
    if (size > 0 && this.#schedule.logged(size)) this.#snapshotIsDue(commit);
    if (commit.unflushedBytes > (this.#options.unflushedBytesMax ?? Infinity)) {
      this.#overrun(commit);
    }
  }

  /**
   * No txn and no epoch becomes durable until the returned function is called. So a file that is
   * written meanwhile is on disk before this server acknowledges anything that came after it.
   */
  holdBack(): () => void {
    this.#holds += 1;
    return () => {
      if (--this.#holds === 0) {
        for (const go of this.#afterHolds.splice(0)) {
          this.#whenAllowed(go);
        }
      }
    };
  }

  /** Calls `done` when everything appended is on disk, or with the fault that prevents it. */
  drain(done: Done): void {
    this.keeper.resumeLog();
    this.#open().commit.drain(done);
  }

  /** Call this once per turn: writes what was appended, unless a flush is in progress. */
  commitTurn(): void {
    this.#opened?.commit.turn();
  }

  /**
   * Closes the current log file when everything appended is on disk, or calls `done` with the fault
   * that prevents it. Later transactions start a new file.
   */
  settle(done: Done): void {
    this.#whenStill(done, ({ commit }) => commit.appended);
  }

  /** Cancels the snapshot in progress, because its tree contains what may be truncated. */
  cancelSnapshot(why: string): void {
    this.#snapshots.cancel(why);
  }

  /**
   * The transactions on disk from the newest one up to `from` on, until `upTo`, for a learner that
   * lacks more than memory has. Waits until they are durable. Null when they are not there, or are
   * more than `snapshotSizeFactor` allows. `worthBytes` of them are sent even if a snapshot is
   * smaller.
   */
  readLog(from: Zxid, upTo: Zxid, worthBytes: number, done: (log: DiskLog | null) => void): void {
    const { snapshotSizeFactor: factor, diffBytes = Infinity } = this.#options;
    if (factor < 0 || this.keeper.areLogsBroken) return done(null);
    const bytesMax = (snapshotBytes: number): number => {
      const limit = Math.floor(snapshotBytes * (factor > 1 ? 0.33 : factor));
      return limit === 0 ? Infinity : Math.min(Math.max(limit, worthBytes), diffBytes);
    };
    const { dirs, commit } = this.#open();
    commit.afterDurable(upTo, () => {
      DiskLog.open(this.ask, dirs, { from, upTo, bytesMax }, this.#ports.note, done);
    });
  }

  /** Copies the history to folders that no purge removes. No write may be pending. */
  copyAsLost(done: (kept: DataDirs | Fault) => void): void {
    try {
      copyAsLost(this.#ports.disk, this.dirs, done);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#ports.clock.soon(() => done(error));
    }
  }

  /**
   * Removes everything above `to` from the history on disk, after pending writes. Fault CORRUPT,
   * without changes: `to` cannot be reached, and a snapshot from the leader is needed. Afterwards
   * {@link recover} reads what is left.
   */
  truncate(to: Zxid, done: Done): void {
    const wasInFlux = this.#isInFlux;
    this.keeper.interrupt();
    this.#isInFlux = true;
    const over: Done = (fault) => {
      if (fault !== null) this.#isInFlux = wasInFlux;
      done(fault);
    };
    this.#whenStill(over, ({ dirs }) => {
      truncateTo(this.#ports.disk, dirs, to, this.#ports.note, () => this.#marker.lowerTo(to));
      this.#trimSetAside(dirs, to);
      return to;
    });
  }

  /**
   * Writes a snapshot of the attached tree while that continues to change. It is durable when
   * `done` is called. `isUrgent` is for a tree that was just received; it cancels a snapshot of the
   * previous tree. Fault DISK_FULL with `isEarly`: a snapshot that can wait was not started,
   * because the log needs the space.
   */
  takeSnapshot(isUrgent: boolean, done: SnapshotDone): void {
    const { dirs, commit } = this.#open();
    const { tree } = this.#snapshots;
    if (isUrgent) this.#snapshots.cancel("another tree has come");
    else {
      const refused = tree === null
        ? new Fault("PROTOCOL", "this server is receiving another tree", { hint: "try again" })
        : this.#space.refuse(dirs, snapshotBytes(tree));
      if (refused !== null) return this.#ports.clock.soon(() => done(refused));
    }
    this.#snapshots.take(dirs.snapshots, (zxid, go) => commit.afterDurable(zxid, go), done);
  }

  /**
   * Makes the attached tree the history of this server. Its snapshot is made durable, then all
   * other files get names that no server reads. They belong to another database or have gaps, and a
   * Java server that is started here later would use them. Transactions that are appended in the
   * meantime are written after the snapshot.
   *
   * The tree came from a leader (`sync`) or from an operator (`restore`). With `loss`, the old
   * files have committed data that the leader lacks.
   */
  install(by: Replacement, done: Done, loss: Loss | null = null): void {
    assert(this.#held === null, "one history is installed at a time");
    this.#held = [];
    if (this.#behind === "unmarked") this.#keepBehind();
    this.#leaveFiles();
    const over: Done = (fault) => {
      const held = this.#held ?? [];
      this.#held = null;
      if (fault === null) { for (const txn of held) this.append(txn); }
      done(fault);
    };
    const save = (): void =>
      this.takeSnapshot(true, (taken) => {
        if (isFault(taken)) return over(taken);
        this.#whenStill(over, ({ dirs }) => {
          const { disk, note } = this.#ports;
          const name = taken.path.slice(taken.path.lastIndexOf("/") + 1);
          const files = filesBeside(disk, dirs, { ...taken, name });
          this.#marker.lowerTo(taken.zxid);
          for (const file of files) setAside(disk, file, by, taken.zxid);
          if (loss !== null && countLost(disk, dirs) < loss.foldersMax) {
            loss.kept(keepAsLost(disk, dirs, loss.files(taken.zxid)));
          } else if (files.some(({ zxid }) => by === "restore" || zxid > 0n)) {
            note("warn", "store", `old data files were renamed after the ${by}`, {
              files: `before-${by}-*, ${files.length} of them`,
              in: dirs.snapshots,
              hint: by === "restore"
                ? "remove them when nobody wants the former database back"
                : "the three newest sets are kept, and autopurge removes them by age",
            });
          }
          this.#trimSetAside(dirs, taken.zxid);
          this.#newestLog = null;
          this.#needed.forgetLogs();
          this.#isInFlux = this.#snapshots.tree === null;
          return taken.zxid;
        });
      });
    // The operator may need the former database again.
    const former = by === "restore" || loss !== null ? this.#sameSnapshot() : null;
    if (former === null) return save();
    copyAside(this.#ports.disk, former, by, former.zxid, (fault) => {
      if (fault === null) save();
      else over(fault);
    });
  }

  #trimSetAside(dirs: DataDirs, newest: Zxid): void {
    trimSetAside(this.#ports.disk, dirs, [newest, ...this.#handler.doubtfulCuts?.() ?? []]);
  }

  #snapshotName(zxid: Zxid): string {
    return snapshotName(zxid, this.#options.snapshotCompression || "none");
  }

  /** The snapshot on disk that the next one of the attached tree would replace. */
  #sameSnapshot(): DataFile | null {
    const zxid = this.#snapshots.tree?.lastZxid ?? -1n;
    const name = this.#snapshotName(zxid);
    const path = join(this.dirs.snapshots, name);
    return this.#ports.disk.size(path) === null ? null : { path, name, zxid };
  }

  /**
   * The epochs of this server, checked against the log. Call {@link recover} before. Fault CORRUPT.
   */
  epochs(): Epochs {
    const { epochs, lastZxid, dirs } = this.#open();
    const found = epochs.recover(lastZxid);
    this.#needed.savingEpoch(dirs.snapshots, "acceptedEpoch", found.accepted)();
    this.#needed.savingEpoch(dirs.snapshots, "currentEpoch", found.current)();
    this.#marker.enterEpoch(found.current);
    this.#needed.includeMyid(this.#options.dataDir);
    return found;
  }

  /**
   * `currentEpoch` is saved only after the log. It claims that this server has everything that it
   * reported in the election. If a crash had lost a part of that, the server could win the next
   * election without it.
   */
  saveEpoch(which: EpochName, epoch: Epoch, done: Done): void {
    const { epochs, commit, dirs } = this.#open();
    const save = () =>
      this.#whenAllowed(() => {
        const saved = this.#needed.savingEpoch(dirs.snapshots, which, epoch);
        epochs.save(which, epoch, (fault) => {
          saved();
          if (fault !== null) this.#fail(fault);
          else if (which === "currentEpoch") this.#established();
          done(fault);
        });
      });
    if (which === "acceptedEpoch") save();
    else commit.afterDurable(commit.appended, () => this.#markEpoch(epoch, save));
  }

  /** A mark below `currentEpoch` does not count, so a crash must not leave that file ahead of it. */
  #markEpoch(epoch: Epoch, done: () => void): void {
    this.#marker.whenIdle(() => {
      this.#marker.enterEpoch(epoch);
      if (this.#behind === "no") this.#keepMark();
      this.#marker.whenIdle(done);
    });
  }

  /**
   * From now on, transactions of this epoch may follow in the log before `currentEpoch` is saved:
   * Java servers can also start on the folder after a crash.
   */
  announceEpoch(epoch: Epoch, done: Done): void {
    this.#open().epochs.announce(epoch, (fault) => {
      if (fault !== null) this.#fail(fault);
      done(fault);
    });
  }

  /** Measures the files in both folders; a server that may not wait gets the previous answer. */
  dirSizes(): DirSizes {
    const { sizes } = this.#open();
    sizes.renew();
    return sizes.known;
  }

  /** Closes the store. When `done(null)` is called, everything appended is on disk. */
  close(done: Done): void {
    const opened = this.#opened;
    if (opened === null) return this.#ports.clock.soon(() => done(null));
    const isWhole = this.#isWhole;
    this.#leaveFiles();
    this.#snapshots.cancel("the server ends");
    opened.commit.drain((fault) => {
      this.#opened = null;
      if (fault !== null) return done(fault);
      opened.commit.close((failure) =>
        this.#markLast(
          isWhole && failure === null ? opened.commit.durable : null,
          () => this.#snapshots.whenRemoved(() => this.#whenAllowed(() => done(failure))),
        )
      );
    });
  }

  #established(): void {
    this.emptiness.end();
    this.#caughtUp();
    this.#keepMark();
  }

  #caughtUp(): void {
    if (this.#behind !== "no") this.#marker.caughtUp();
    this.#behind = "no";
  }

  /** The files are ours, and give the tree. */
  get #isWhole(): boolean {
    return !this.#isInFlux && !this.emptiness.isEmpty && this.#fault === null &&
      this.keeper.problem === null;
  }

  /** Without `forceSync`, a power cut may take what counts as durable. */
  #keepMark(): void {
    if (this.#opened === null || !this.#options.forceSync || !this.#isWhole) return;
    const due = maxOf(this.#newestLog?.zxid ?? 0n, (this.#snapshots.last?.zxid ?? 0n) + 1n);
    this.#marker.raise(this.#opened.commit.durable, due);
  }

  #keepBehind(): void {
    this.#behind = "marked";
    this.#marker.keepBehind(this.holdBack());
  }

  #markLast(zxid: Zxid | null, done: () => void): void {
    const { clock } = this.#ports;
    let isOver = false;
    const over = (): void => {
      if (isOver) return;
      isOver = true;
      clock.wakeAt(null, () => {});
      done();
    };
    clock.wakeAt(clock.now().mono + LAST_MARK, over);
    this.#marker.whenIdle(() => {
      if (zxid !== null && !isOver) this.#marker.markLast(zxid);
      this.#marker.whenIdle(over);
    });
  }

  /** The snapshot that was loaded at the start, or just written. */
  #firstSnapshot(dirs: DataDirs, { snapshot, tree }: StoreRecovered): SnapshotInfo | null {
    const { disk } = this.#ports;
    const file = snapshot ?? wholeSnapshots(disk, dirs.snapshots, 1).at(0);
    if (file === undefined) return null;
    const { path, zxid } = file;
    return { path, zxid, size: disk.size(path) ?? 0, nodes: tree.nodeCount };
  }

  #history(): History | null {
    const { tree } = this.#snapshots;
    if (this.#isInFlux || this.emptiness.isEmpty || this.#fault !== null) return null;
    if (this.#opened === null || tree === null) return null;
    return { ...this.#opened, tree };
  }

  #leaveFiles(): void {
    this.#isInFlux = true;
    this.keeper.reset();
  }

  /** Waits for the disk. If `dataDir` itself is gone, only a server that may create it does so. */
  #claimFolders(): void {
    const { disk } = this.#ports;
    const { dataDir, dataLogDir, dataDirAutocreate } = this.#options;
    const mayCreate = dataDirAutocreate ||
      [dataDir, dataLogDir].every((dir) => disk.list(dir) !== null);
    // The mode of the removed folder may have been all that kept other users from the data.
    const folders = {
      list: (dir: string) => disk.list(dir),
      isWritable: (dir: string) => disk.isWritable(dir),
      makeDir: (dir: string) => disk.makeDir(dir, true),
    };
    openDataDirs(folders, dataDir, dataLogDir, mayCreate);
    this.#handler.lockAgain?.();
  }

  #open(): Opened {
    assert(this.#opened !== null, "the store is open between recover and close");
    return this.#opened;
  }

  #commitFrom(dirs: DataDirs, last: Zxid): GroupCommit {
    return new GroupCommit(this.#ports, this.#options, dirs.logs, last, {
      durable: (upTo) => {
        this.#handler.durable?.(upTo);
        this.#snapshots.lull();
        this.keeper.goOn();
        this.#keepMark();
      },
      flushed: (flush) => {
        this.#flushed();
        this.#handler.flushed?.(flush);
      },
      failed: (fault) => this.#fail(fault),
      whenAllowed: (go) => this.#whenAllowed(go),
      begins: (path) => this.#foreignFiles.writes(path),
      logged: (end) => {
        this.#needed.logged(end);
        if (end.path === this.#newestLog?.path) return;
        this.#newestLog = { path: end.path, zxid: end.lastZxid };
      },
      makeFolder: () => this.keeper.makeFolders(),
    });
  }

  #whenAllowed(go: () => void): void {
    if (this.#holds === 0) go();
    else this.#afterHolds.push(go);
  }

  #overrun({ flushBegan, unflushedBytes }: GroupCommit): void {
    if (this.#isOverrun || flushBegan === null) return;
    if (this.#ports.clock.now().mono - flushBegan < OVERRUN_AFTER) return;
    this.#isOverrun = true;
    this.#handler.overrun?.(unflushedBytes);
  }

  #flushed(): void {
    const commit = this.#opened?.commit;
    if (commit === undefined) return;
    if (commit.unflushedBytes <= (this.#options.unflushedBytesMax ?? 0)) this.#isOverrun = false;
    if (commit.path === this.#measuredLog) return;
    this.#measuredLog = commit.path;
    this.#keepSizes();
  }

  /** A server that may not wait for its folders measures them before anybody asks. */
  #keepSizes(): void {
    this.#sizesDue = this.#ports.clock.now().mono + SIZES_EVERY;
    if (!this.#mayWait) this.#opened?.sizes.renew();
  }

  #snapshotIsDue(commit: GroupCommit): void {
    commit.roll();
    if (this.#snapshots.isRunning) {
      return this.#ports.note("warn", "store", "Too busy to snap, skipping");
    }
    this.takeSnapshot(false, (result) => {
      if (!isFault(result) || result.code === "PROTOCOL") return;
      // The log is complete and continues, so nothing is lost. The next snapshot will be due soon.
      const why = result.message;
      this.#ports.note("error", "store", "a snapshot could not be written", { why });
    });
  }

  /**
   * Handles an empty data directory (storage.md 7.5). If it may be empty, `snapshot.0` is written
   * before the `initialize` file is removed, so that a crash in between changes nothing.
   */
  #startEmpty(dirs: DataDirs, found: Survey): StoreRecovered {
    const { disk } = this.#ports;
    const { dbAutocreate, waitsWhenEmpty = false } = this.#options;
    const isMeant = this.emptiness.isInitialized;
    if (waitsWhenEmpty && !isMeant) return { ...found, lastZxid: 0n, trusted: false };
    if (!dbAutocreate && !isMeant) {
      found.tree.lastZxid = -1n;
      return { ...found, lastZxid: -1n, trusted: false };
    }
    SnapshotWriter.writeNow(disk, dirs.snapshots, found.tree, {
      digest: this.#options.digestEnabled,
      lastZxid: this.#options.serializeLastProcessedZxid,
    });
    return { ...found, lastZxid: 0n, trusted: true };
  }

  /**
   * Calls `change` when nothing is being written. The log continues after the zxid that it returns.
   * Its faults leave the files unchanged, except those of the disk, which are final.
   */
  #whenStill(done: Done, change: (opened: Opened) => Zxid): void {
    const opened = this.#open();
    // A mark that is on its way must not arrive after the txns that it names are gone.
    this.#marker.whenIdle(() => this.#changeWhenDrained(opened, done, change));
  }

  #changeWhenDrained(opened: Opened, done: Done, change: (opened: Opened) => Zxid): void {
    opened.commit.drain((fault) => {
      if (fault !== null) return done(fault);
      this.#snapshots.cancel("the history is replaced");
      opened.commit.close((fault) => {
        if (fault !== null) {
          this.#fail(fault);
          return done(fault);
        }
        try {
          opened.commit = this.#commitFrom(opened.dirs, change(opened));
        } catch (error) {
          if (!isFault(error)) throw error;
          if (error.code !== "CORRUPT") this.#fail(error);
          return done(error);
        }
        done(null);
      });
    });
  }

  #fail(fault: Fault): void {
    if (this.#fault !== null) return;
    this.#fault = fault;
    this.#opened?.commit.fail(fault);
    this.keeper.interrupt();
    this.#snapshots.cancel("the disk has failed");
    this.#handler.failed?.(fault);
  }
}
