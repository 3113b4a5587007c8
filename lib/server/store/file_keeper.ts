// Writes the files anew that a start needs, when somebody has taken them from a running server
// (needed_files.ts). The tree in memory is then the only whole copy, so no failure here is final.
//
//   foreign files? -> folders, myid -> room? -> close the log -> snapshot -> set aside -> epochs
//
// The order makes a crash in between harmless or loud. A new log after a hole makes a start refuse.
// The epochs come last, because a member with a new epoch and an old tree could win an election.
// After a failure, a standalone server logs nothing until there is room: a failed write would end it.

import { Fault, isFault, orFault, plainReason } from "../../base/errors.ts";
import type { Zxid } from "../../base/ids.ts";
import { MIB } from "../../base/memory.ts";
import type { Done } from "../../ports.ts";
import { sizeText } from "../../base/text/amounts.ts";
import { nameOf } from "../tree/paths.ts";
import type { Tree } from "../tree/tree.ts";
import type { DataDirs } from "./data_dirs.ts";
import type { EpochFiles } from "./epochs.ts";
import type { GroupCommit } from "./log/group_commit.ts";
import { type DataFile, join, logName, SNAPSHOT } from "./names.ts";
import type { Needed, NeededFiles } from "./needed_files.ts";
import type { StorePorts } from "./options.ts";
import { filesBeside, setAside } from "./set_aside.ts";
import type { SnapshotDone } from "./snapshot/snapshots.ts";
import { snapshotBytes } from "./space_watch.ts";
import type { ForeignFiles } from "./foreign_files.ts";

export const FILES_GONE = "files that a start needs were removed or replaced; writing them anew";
export const FILES_WRITTEN = "the files that a start needs are on the disk again";
export const FILES_NOT_WRITTEN = "the missing files cannot be written; a restart would lose data";

/** The snapshot may use the reserve of the disk, but must leave this to the log. */
const LOG_ROOM = MIB;
/** No server reads a file with this name. */
const PROBE = ".zkpeer-room";
/** A warning names so many files. */
const NAMED_MAX = 10;
/** A slash within a word, as in "input/output error", begins no path. */
const PATH = /\B\/\S+/g;

/** An open store whose files are meant to give this tree. */
export interface History {
  readonly dirs: DataDirs;
  readonly tree: Tree;
  readonly commit: GroupCommit;
  readonly epochs: EpochFiles;
}

export interface KeptStore {
  readonly foreignFiles: ForeignFiles;
  /** Null while there is none, while it is replaced or truncated, and after the disk has failed. */
  history(): History | null;
  /** Creates and locks the folders. Faults: DATA_DIR. */
  claimFolders(): void;
  takeSnapshot(done: SnapshotDone): void;
  /** Files were set aside for this zxid. */
  trimSetAside(zxid: Zxid): void;
  /** Nothing is logged until the returned function is called. Null: the log must go on. */
  pauseLog(): (() => void) | null;
}

/** One attempt to write the files. */
interface Attempt extends History {
  readonly missing: readonly Needed[];
  /** The newest zxid in the logs from before the attempt. */
  closedAt: Zxid;
  /** Takes the snapshot. It waits until the tree has the txns of those logs. */
  waiting: (() => void) | null;
  readonly done: () => void;
}

type Step = (attempt: Attempt, done: Done) => void;

export class FileKeeper {
  readonly #ports: StorePorts;
  readonly #needed: NeededFiles;
  readonly #store: KeptStore;
  /** What the latest look has found. */
  #missing: readonly Needed[] = [];
  /**
   * The older logs have a hole or a foreign file among them, even if a later snapshot needs none.
   */
  #areLogsBroken = false;
  #attempt: Attempt | null = null;
  #attempts = 0;
  #failure: Fault | null = null;
  #resumeLog: (() => void) | null = null;
  /** Changes when a look that has begun no longer counts. */
  #round = 0;

  constructor(ports: StorePorts, needed: NeededFiles, store: KeptStore) {
    this.#ports = ports;
    this.#needed = needed;
    this.#store = store;
  }

  /** Why a start would not give this tree, without the name of a file; null if it would. */
  get problem(): string | null {
    if (this.#missing.length === 0) return null;
    const state = this.#failure === null
      ? "it is writing them anew"
      : `it cannot write them anew: ${plainReason(this.#failure).replace(PATH, "a file")}`;
    return `files that its next start needs were removed or replaced, and ${state}`;
  }

  /** How often it has begun to write the files that are missing now. */
  get attempts(): number {
    return this.#attempts;
  }

  /** An attempt waits for txns that are logged, but not applied. */
  get awaitsTree(): boolean {
    return Boolean(this.#attempt?.waiting);
  }

  get isLogPaused(): boolean {
    return this.#resumeLog !== null;
  }

  get areLogsBroken(): boolean {
    return this.#areLogsBroken;
  }

  /**
   * Looks for the files, and writes those that are missing. `looked` is called when {@link problem}
   * is up to date, and `ended` when this look has nothing more to write.
   */
  look(looked: () => void, ended: () => void = () => {}): void {
    this.goOn();
    const end = (): void => {
      looked();
      ended();
    };
    if (this.#attempt !== null) return end();
    this.#find((history) => {
      if (history === null || this.#missing.length === 0) return end();
      this.#begin(history, ended);
      looked();
    });
  }

  /** For a new log that has found no folder. False: it cannot be made. */
  makeFolders(): boolean {
    if (faultOf(() => this.#store.claimFolders()) !== null) return false;
    this.look(() => {});
    return true;
  }

  /** The tree may have applied more txns. */
  goOn(): void {
    const attempt = this.#attempt;
    if (!attempt?.waiting || attempt.tree.lastZxid < attempt.closedAt) return;
    const { waiting } = attempt;
    attempt.waiting = null;
    waiting();
  }

  /** Gives up the look and the attempt that are under way. The next look begins again. */
  interrupt(): void {
    const attempt = this.#attempt;
    this.#round += 1;
    this.#attempt = null;
    attempt?.done();
  }

  /** Other files are the history now. */
  reset(): void {
    this.interrupt();
    this.resumeLog();
    this.#areLogsBroken = false;
  }

  resumeLog(): void {
    const resume = this.#resumeLog;
    this.#resumeLog = null;
    resume?.();
  }

  /** `done` gets null if the result does not count. */
  #find(done: (history: History | null) => void): void {
    const dirs = this.#store.history()?.dirs;
    if (dirs === undefined) return done(null);
    const round = this.#round;
    this.#needed.findMissing(dirs, (missing, listing) => {
      const history = this.#store.history();
      if (history === null || round !== this.#round) return done(null);
      this.#found(missing);
      if (this.#missing.length === 0 && listing) this.#store.foreignFiles.seenWhole(listing, dirs);
      done(history);
    });
  }

  #found(missing: readonly Needed[]): void {
    const { note } = this.#ports;
    const wasWhole = this.#missing.length === 0;
    this.#areLogsBroken ||= missing.some(({ kind }) => kind === "log");
    if (missing.length === 0 && this.#areLogsBroken) return;
    this.#missing = missing;
    if (wasWhole === (missing.length === 0)) return;
    this.#attempts = 0;
    this.#failure = null;
    this.resumeLog();
    if (!wasWhole) return note("info", "store", FILES_WRITTEN);
    note("warn", "store", FILES_GONE, {
      files: missing.slice(0, NAMED_MAX).map(({ path }) => path).join(" "),
      count: missing.length,
      hint: "to free space, use zkpeer purge or autopurge.purgeInterval",
    });
  }

  #begin(history: History, done: () => void): void {
    const missing = this.#missing;
    const attempt: Attempt = { ...history, missing, closedAt: -1n, waiting: null, done };
    const needsSnapshot = this.#areLogsBroken || missing.some(({ kind }) => kind === "snapshot");
    const steps = [
      ...needsSnapshot
        ? [
          this.#refuseForeignFiles,
          this.#claimFolders,
          this.#findRoom,
          this.#closeLog,
          this.#writeSnapshot,
        ]
        : [this.#claimFolders],
      this.#writeEpoch("acceptedEpoch"), // a start refuses a current epoch above this one
      this.#writeEpoch("currentEpoch"),
      ...missing.filter(({ kind }) => kind === "pair").map(({ path }) => this.#writeEmpty(path)),
    ];
    const next: Done = (fault) => {
      if (this.#attempt !== attempt) return;
      const step = steps.shift();
      if (fault === null && step !== undefined) return step(attempt, next);
      if (fault !== null) {
        this.#failed(fault);
        return this.interrupt();
      }
      this.#find(() => this.#attempt === attempt && this.interrupt());
    };
    this.#round += 1;
    this.#attempts += 1;
    this.#attempt = attempt;
    next(null);
  }

  #failed(fault: Fault): void {
    if (fault.code === "PROTOCOL") return; // the end of a role has cancelled the snapshot
    if (fault.code !== this.#failure?.code) {
      this.#ports.note("error", "store", FILES_NOT_WRITTEN, {
        why: fault.message,
        hint: "it tries again by itself; until then, only its memory has all its data",
      });
    }
    this.#failure = fault;
    this.#resumeLog ??= this.#store.pauseLog();
  }

  // ---- the steps ----------------------------------------------------------------------------------

  readonly #refuseForeignFiles: Step = ({ dirs, missing }, done) => {
    const spoiled = missing.map(({ path }) => path);
    const file = orFault(() => this.#store.foreignFiles.find(this.#ports.disk, dirs, spoiled));
    // The next step says what is wrong with a folder that cannot be read.
    if (file === undefined || isFault(file)) return done(null);
    const claim = "the folder has data that this server did not write";
    const hint = "a restart begins from that data, and loses this server's. To keep this " +
      "server's, stop any other server there, and move all logs and snapshots out of the folder";
    done(new Fault("DATA_DIR", claim, { where: file.path, hint }));
  };

  readonly #claimFolders: Step = ({ missing }, done) => {
    const fault = faultOf(() => this.#store.claimFolders());
    const myid = missing.find((file) => file.kind === "myid");
    if (fault !== null || myid === undefined) return done(fault);
    this.#replace(myid.path, myid.bytes, done);
  };

  /** A log that cannot begin its next file ends the server, so the open one stays until then. */
  readonly #findRoom: Step = ({ dirs, tree, commit, missing }, done) => {
    const { disk } = this.#ports;
    const needed = snapshotBytes(tree) + LOG_ROOM;
    const open = missing.find(({ path }) => path === commit.path);
    // A removed file keeps its space until it is closed.
    const held = open?.kind === "log" && dirs.logs === dirs.snapshots ? open.end.size : 0;
    disk.later("free", [dirs.snapshots], (told) => {
      const free = typeof told === "number" ? told : Infinity;
      if (free + held < needed) {
        const claim = `a snapshot needs about ${sizeText(needed)}, and ${sizeText(free)} are free`;
        const hint = "do not stop this server; free some space";
        return done(new Fault("DISK_FULL", claim, { where: dirs.snapshots, hint }));
      }
      if (free < needed) return done(null);
      const probe = join(dirs.logs, PROBE);
      disk.write(probe, 0, Uint8Array.of(10));
      disk.flush(probe, (fault) => {
        disk.release(probe);
        disk.discard(probe, () => done(fault));
      });
    });
  };

  /** The old logs may have txns that are not committed yet. The snapshot must have them too. */
  readonly #closeLog: Step = (attempt, done) => {
    this.resumeLog();
    attempt.closedAt = attempt.commit.appended;
    attempt.commit.finishFile((fault) => {
      if (fault !== null) return done(fault);
      attempt.waiting = () => done(null);
      this.goOn();
    });
  };

  readonly #writeSnapshot: Step = (attempt, done) => {
    this.#store.takeSnapshot((taken) => {
      if (isFault(taken)) return done(taken);
      if (this.#attempt !== attempt) return;
      done(faultOf(() => {
        const { disk } = this.#ports;
        const name = nameOf(taken.path);
        for (const file of filesBeside(disk, attempt.dirs, { ...taken, name })) {
          if (this.#isInTheWay(attempt, file)) setAside(disk, file, "sync", taken.zxid);
        }
        this.#areLogsBroken = false;
        this.#store.trimSetAside(taken.zxid);
      }));
    });
  };

  /** A start would stumble over a spoiled file, and a Java leader would send logs with a hole. */
  #isInTheWay({ missing, closedAt, commit }: Attempt, { path, name, zxid }: DataFile): boolean {
    if (name.startsWith(SNAPSHOT)) return missing.some((file) => file.path === path);
    const isNew = name === logName(zxid) && zxid > closedAt && zxid <= commit.appended;
    return this.#areLogsBroken && !isNew;
  }

  #writeEmpty(path: string): Step {
    return (_, done) => this.#replace(path, new Uint8Array(), done);
  }

  #replace(path: string, bytes: Uint8Array, done: Done): void {
    this.#ports.disk.later("replaceNow", [path, bytes], (result) => {
      done(isFault(result) ? result : null);
    });
  }

  #writeEpoch(name: "acceptedEpoch" | "currentEpoch"): Step {
    return ({ missing, epochs }, done) => {
      const epoch = this.#needed.epoch(name);
      const isMissing = missing.some((file) => file.kind === "epoch" && file.name === name);
      if (epoch !== null && isMissing) epochs.writeAgain(name, epoch, done);
      else done(null);
    };
  }
}

function faultOf(work: () => void): Fault | null {
  const result = orFault(work);
  return isFault(result) ? result : null;
}
