// Writes one history of a backup: every transaction to its logs, and from time to time a snapshot of
// the observer's tree. Each finished snapshot is read back before it counts.

import { Fault, isFault } from "../../base/errors.ts";
import { type Epoch, hex, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Clock, Disk } from "../../ports.ts";
import { readSnapshotSteps } from "../../server/store/snapshot/reader.ts";
import { type SnapshotInfo, SnapshotWriter } from "../../server/store/snapshot/writer.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { Coverage } from "./coverage.ts";
import {
  type Covers,
  type HistoryFolder,
  readCovers,
  snapshotsOf,
  writeCovers,
} from "./histories.ts";
import { LogFiles } from "./log_files.ts";

/** A log is finished after this time or size: other programs copy only finished files. */
const LOG_MS = 5 * 60_000;
const LOG_BYTES = 64 << 20;
/**
 * A snapshot is due when the logs after the last one are this long, and longer than that snapshot.
 */
const LOGS_BYTES = 256 << 20;
const COVERS_MS = 60_000;

export interface BackupPorts {
  newClock(): Clock;
  readonly disk: Disk;
  readonly note: Trace["note"];
}

export interface HistoryOptions {
  readonly snapshotEveryMs: Millis;
  /** How long the observer waits for a silent leader, if that may be over 20 s. */
  readonly patienceMs?: Millis;
  /** False if the observer's tree differs from its leader's. Then no snapshot is written. */
  isTreeRight(): boolean;
}

export interface HistoryHandler {
  /** The disk failed or is full. Nothing is written any more. */
  failed(fault: Fault): void;
  /** A snapshot is complete, so that older files may not be needed any more. */
  snapshotTaken(): void;
}

export class HistoryWriter {
  readonly folder: HistoryFolder;
  readonly #ports: BackupPorts;
  readonly #options: HistoryOptions;
  readonly #handler: HistoryHandler;
  readonly #clock: Clock;
  readonly #logs: LogFiles;
  readonly #coverage: Coverage;
  #covers: Covers;
  #tree: Tree | null = null;
  #snapshot: SnapshotWriter | null = null;
  #isChecking = false;
  #lastSnapshot: { readonly zxid: Zxid; readonly size: number } | null = null;
  /** Bytes of logs since the last snapshot, without the current file. */
  #logged = 0;
  #logBegun: Millis | null = null;
  #hasFailed = false;

  /** `last` is the newest zxid in the folder, or that of the tree if the folder is new. */
  constructor(
    ports: BackupPorts,
    folder: HistoryFolder,
    last: Zxid,
    options: HistoryOptions,
    handler: HistoryHandler,
  ) {
    this.folder = folder;
    this.#ports = ports;
    this.#options = options;
    this.#handler = handler;
    this.#clock = ports.newClock();
    this.#coverage = new Coverage(this.#clock.now().wall, options.patienceMs);
    this.#covers = readCovers(ports.disk, folder);
    const newest = snapshotsOf(ports.disk, folder.files)
      .findLast(({ name }) => this.#covers.snapshots.has(name));
    if (newest) this.#lastSnapshot = { zxid: newest.zxid, size: ports.disk.size(newest.path) ?? 0 };
    this.#logs = new LogFiles(ports.disk, ports.newClock(), folder.files, last, (fault) => {
      this.#fail(fault);
    });
  }

  append(txn: Txn): void {
    const { mono, wall } = this.#clock.now();
    this.#logBegun ??= mono;
    this.#coverage.received(Number(txn.header.time), wall);
    this.#logs.append(txn);
  }

  /** The tree with exactly the appended transactions; null while there is none. */
  follow(tree: Tree | null): void {
    if (this.#tree !== null) this.#coverUntil(this.#coverage.until(this.#clock.now().wall));
    this.#tree = tree;
    if (tree !== null) return this.tick();
    this.#snapshot?.cancel(); // its tree may get transactions that the ensemble removes
    this.#snapshot = null;
  }

  /** Bytes of transactions that are not on disk yet. */
  get backlog(): number {
    return this.#logs.backlog;
  }

  /** Calls `go` when the current state is on disk. Without a first snapshot, it is never called. */
  whenSaved(go: () => void): void {
    if (this.#covers.from !== null) this.#logs.afterDurable(this.#logs.appended, go);
  }

  sawEpoch(epoch: Epoch): void {
    if (epoch > (this.#covers.epoch ?? 0n)) this.#cover({ ...this.#covers, epoch });
  }

  /** Call this every few seconds. */
  tick(): void {
    if (this.#hasFailed) return;
    const { mono, wall } = this.#clock.now();
    const isOld = this.#logBegun !== null && mono - this.#logBegun >= LOG_MS;
    if (isOld || this.#logs.size >= LOG_BYTES) this.finishLog(() => {});
    if (this.#tree === null) return;
    if (this.#isSnapshotDue(wall)) this.#takeSnapshot(this.#tree);
    const until = this.#coverage.until(wall);
    if (until - (this.#covers.to ?? 0) >= COVERS_MS) this.#coverUntil(until);
  }

  /** Gives the current log its final name. */
  finishLog(done: () => void): void {
    this.#logged += this.#logs.size;
    this.#logBegun = null;
    this.#logs.finish(done);
  }

  /** Completes the files. `done` is not called after a fault. */
  close(done: () => void): void {
    this.follow(null);
    this.finishLog(done);
  }

  #isSnapshotDue(wall: Millis): boolean {
    if (this.#snapshot !== null || this.#isChecking) return false;
    const { from, snapshots } = this.#covers;
    if (from === null) return true;
    if (this.#logs.appended <= (this.#lastSnapshot?.zxid ?? -1n)) return false;
    const newest = Math.max(from, ...snapshots.values());
    const logged = this.#logged + this.#logs.size;
    return wall - newest >= this.#options.snapshotEveryMs ||
      logged > Math.max(LOGS_BYTES, this.#lastSnapshot?.size ?? 0);
  }

  #takeSnapshot(tree: Tree): void {
    if (!this.#options.isTreeRight()) {
      const text = "no snapshot was taken: this tree is not the one that the leader has";
      return this.#ports.note("error", "backup", text, { zxid: hex(tree.lastZxid) });
    }
    const { disk } = this.#ports;
    const options = {
      compression: "none",
      digest: true,
      lastZxid: true,
      afterDurable: (zxid: Zxid, go: () => void) => this.#logs.afterDurable(zxid, go),
    } as const;
    this.#snapshot = new SnapshotWriter(disk, this.folder.files, tree, options, (result) => {
      this.#snapshot = null;
      if (isFault(result)) this.#fail(result);
      else this.#check(result);
    });
    this.#snapshot.start();
  }

  /** Reads a snapshot back in steps, so that the observer can do its other work in between. */
  #check(info: SnapshotInfo): void {
    const { disk, newClock } = this.#ports;
    const steps = readSnapshotSteps(disk, info.path, { session() {}, acl() {}, node() {} });
    const clock = newClock();
    this.#isChecking = true;
    const next = (): void => {
      try {
        if (steps.next().done !== true) return clock.wakeAt(clock.now().mono, next);
      } catch (error) {
        if (!isFault(error)) throw error;
        return this.#fail(
          new Fault("DISK", `what was written cannot be read back: ${error.message}`, {
            hint: "check the device",
          }),
        );
      }
      this.#isChecking = false;
      this.#taken(info);
    };
    next();
  }

  #taken({ path, zxid, size, nodes }: SnapshotInfo): void {
    if (this.#hasFailed) return;
    const { wall } = this.#clock.now();
    const name = path.slice(path.lastIndexOf("/") + 1);
    this.#lastSnapshot = { zxid, size };
    this.#logged = 0;
    this.#cover({
      ...this.#covers,
      from: this.#covers.from ?? wall,
      to: this.#covers.to ?? wall,
      toZxid: this.#covers.to === null ? this.#logs.appended : this.#covers.toZxid,
      snapshots: new Map([...this.#covers.snapshots, [name, wall]]),
    });
    const facts = { file: path, znodes: nodes, bytes: size };
    this.#ports.note("info", "backup", "a snapshot is complete", facts);
    this.#handler.snapshotTaken();
  }

  /** Records that the files have every transaction until this time, once they are on disk. */
  #coverUntil(until: Millis): void {
    const toZxid = this.#logs.appended;
    this.#logs.afterDurable(toZxid, () => {
      const { from, to } = this.#covers;
      if (from !== null && until > (to ?? from)) {
        this.#cover({ ...this.#covers, to: until, toZxid });
      }
    });
  }

  #cover(covers: Covers): void {
    if (this.#hasFailed) return;
    this.#covers = covers;
    try {
      writeCovers(this.#ports.disk, this.folder, covers);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#fail(error);
    }
  }

  #fail(fault: Fault): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#snapshot?.cancel();
    this.#handler.failed(fault);
  }
}
