// What a Java server takes for its state, and where it reads it at a start: ZKDatabase,
// FileTxnSnapLog and FileSnap (storage.md 6.3, 7 and 8).
//
//   start        the newest snapshot that can be read, then every log record above it
//   TRUNC        cuts the log, never a snapshot; then the same start again
//   SNAP         replaces memory and adds a snapshot; the log stays as it is
//   committedLog the newest transactions, kept in memory for learners, holes and all

import { Deque } from "../../base/deque.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { epochOf, hex, type Zxid } from "../../base/ids.ts";
import { Output } from "../../codec/bytes/output.ts";
import type { Disk } from "../../ports.ts";
import {
  filesOf,
  join,
  LOG,
  SNAPSHOT,
  snapshotName,
  TEMPORARY,
  zxidOfName,
} from "../../server/store/names.ts";
import { looksWhole, readSnapshot } from "../../server/store/snapshot/reader.ts";
import { writeSnapshotHead, writeSnapshotTail } from "../../server/store/snapshot/writer.ts";
import { adler32, ADLER32_START } from "../../base/adler32.ts";
import type { Trace } from "../../base/trace.ts";
import { TreeLoader } from "../../server/tree/loader.ts";
import { Tree, type TreeOptions } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { JavaLogReader } from "./log_reader.ts";
import type { Release } from "./release.ts";

export interface JavaDatabaseOptions {
  readonly treeOptions: TreeOptions;
  readonly release: Release;
  /** `zookeeper.commitLogCount`. */
  readonly commitLogCount: number;
  /** `zookeeper.snapshotSizeFactor`; 0: no limit, below: the log on disk is not read for learners. */
  readonly snapshotSizeFactor: number;
}

/** Bytes that are written at a time. The tree keeps changing in between. */
const SNAPSHOT_SLICE = 1 << 11;

export class JavaDatabase {
  tree: Tree;
  isLoaded = false;
  /**
   * The last txn that the tree may show after a TRUNC: the one before it. The log keeps the first
   * record above a txn that it does not have, and a snapshot that was written while later txns were
   * applied shows them too (quorum.md 6.11).
   */
  mayShowUpTo: Zxid = 0n;
  readonly #disk: Disk;
  readonly #dir: string;
  readonly #options: JavaDatabaseOptions;
  readonly #note: Trace["note"];
  readonly #closed: (path: string) => void;
  readonly #committed = new Deque<Txn>();

  /** `closed` gets each file that is never flushed: the system writes it back at any time. */
  constructor(
    disk: Disk,
    dir: string,
    options: JavaDatabaseOptions,
    closed: (path: string) => void,
  ) {
    this.#disk = disk;
    this.#dir = dir;
    this.#options = options;
    this.#note = options.treeOptions.note;
    this.#closed = closed;
    this.tree = new Tree(options.treeOptions);
  }

  get lastZxid(): Zxid {
    return this.tree.lastZxid;
  }

  /** The transactions that memory holds for learners, oldest first. */
  get committed(): Iterable<Txn> {
    return this.#committed;
  }

  get minCommitted(): Zxid {
    return this.#committed.first()?.header.zxid ?? this.lastZxid;
  }

  get maxCommitted(): Zxid {
    return this.#committed.last()?.header.zxid ?? this.lastZxid;
  }

  get hasCommitted(): boolean {
    return this.#committed.size > 0;
  }

  clear(): void {
    this.tree = new Tree(this.#options.treeOptions);
    this.#committed.clear();
    this.isLoaded = false;
    this.mayShowUpTo = 0n;
  }

  /**
   * Writes to disk what a failed flush left readable, before anything builds on it (spared: Java
   * takes it for written).
   */
  settle(): void {
    const logs = filesOf(this.#disk, this.#dir, LOG);
    // A power cut while the log is rolled can leave an empty file whose name is above the next
    // zxid. At a later start, Java then skips the file before it, and lacks its transactions
    // (spared).
    for (const { path, zxid } of logs) if (zxid > this.lastZxid) this.#disk.remove(path);
    for (const { path } of logs.filter(({ zxid }) => zxid <= this.lastZxid).slice(-1)) {
      const size = this.#disk.size(path) ?? 0;
      if (size > 0) this.#disk.rewrite(path, 0, size);
    }
  }

  /**
   * Java also starts from a complete snapshot that was never renamed. It gets its final name here,
   * because a zkpeer that runs here later would take it for unfinished (spared).
   */
  #nameUnfinished(): void {
    for (const path of this.#candidates()) {
      if (!path.endsWith(TEMPORARY)) continue;
      this.#disk.replaceNow(path.slice(0, -TEMPORARY.length), this.#disk.read(path));
      this.#disk.remove(path);
    }
  }

  /** Fault CORRUPT: Java would not start on this folder. */
  load(): void {
    this.#nameUnfinished();
    const snapshot = this.#newestSnapshot();
    if (snapshot === null) {
      const reader = this.#readLog(0n);
      if (reader.txn !== null) {
        throw new Fault("CORRUPT", "No snapshot found, but there are log entries", {
          where: this.#dir,
        });
      }
      this.tree = new Tree(this.#options.treeOptions);
      this.isLoaded = true;
      return this.#saveEmpty();
    }
    this.tree = snapshot;
    this.fastForward();
    this.isLoaded = true;
  }

  /** Applies every log record above what memory holds. */
  fastForward(): void {
    const reader = this.#readLog(this.lastZxid + 1n);
    for (; reader.txn !== null; reader.next()) {
      this.tree.apply(reader.txn, false);
      this.remember(reader.txn);
    }
  }

  /** A transaction that is in the tree, for learners. Fault CORRUPT: 3.9.4 and later refuse a hole. */
  remember(txn: Txn): void {
    const last = this.#committed.last()?.header.zxid ?? null;
    const { zxid } = txn.header;
    if (last !== null && zxid <= last) return;
    const isHole = last !== null && zxid !== last + 1n && epochOf(zxid) <= epochOf(last);
    if (isHole && this.#options.release.refusesHoles) {
      throw new Fault("CORRUPT", "Committed proposal cached out of order", {
        where: `${hex(zxid)} is not the next proposal of ${hex(last)}`,
      });
    }
    this.#committed.push(txn);
    if (this.#committed.size > this.#options.commitLogCount) this.#committed.shift();
  }

  /** Cuts the log back to `to`, and loads what is then on disk. False: Java ends (code 13). */
  truncate(to: Zxid): boolean {
    const before = this.lastZxid;
    this.clear();
    if (!this.#readLog(to).truncateHere()) return false;
    this.load();
    this.mayShowUpTo = before;
    this.tree.lastZxid = to;
    return true;
  }

  /** As {@link truncate}, but nothing above `to` is left; the log may end before it. */
  truncateExactly(to: Zxid): boolean {
    this.clear();
    this.dropAbove(to);
    this.load();
    return true;
  }

  /** Removes from log and snapshots what is above `to`. */
  dropAbove(to: Zxid): void {
    for (const path of this.#candidates()) {
      if (this.#reachOf(path) > to) this.#disk.remove(path);
    }
    this.#readLog(to + 1n).removeRest();
  }

  /** The highest zxid of which a snapshot may show effects. A damaged one is never loaded. */
  #reachOf(path: string): Zxid {
    const named = zxidOfName(path.slice(path.lastIndexOf("/") + 1), SNAPSHOT) ?? 0n;
    try {
      const ignored = { session() {}, acl() {}, node() {} };
      const { digest, lastZxid } = readSnapshot(this.#disk, path, ignored);
      const ends = [digest?.zxid ?? 0n, lastZxid ?? 0n];
      return ends.reduce((reach, end) => end > reach ? end : reach, named);
    } catch (error) {
      if (!isFault(error) || error.code === "DISK") throw error;
      return named;
    }
  }

  /** Takes the tree of a leader as its own. */
  adopt(tree: Tree, zxid: Zxid): void {
    this.#committed.clear();
    this.tree = tree;
    tree.lastZxid = zxid;
    this.isLoaded = true;
  }

  /**
   * The transactions of the log from `from` on, for a learner. Null when the log does not reach
   * that far back, or is too long to be worth reading. Java does not check it for holes.
   */
  logFrom(from: Zxid): JavaLogReader | null {
    const { snapshotSizeFactor: factor } = this.#options;
    if (factor < 0) return null;
    const newest = this.#candidates()[0];
    const limit = newest === undefined ? 0 : (this.#disk.size(newest) ?? 0) * factor;
    try {
      const reader = new JavaLogReader(this.#disk, this.#dir, from, false);
      if (reader.txn === null || reader.txn.header.zxid > from) return null;
      return limit > 0 && reader.sizeBehind > limit ? null : reader;
    } catch (error) {
      if (!isFault(error)) throw error;
      return null;
    }
  }

  /**
   * Writes a snapshot, named by the zxid that memory has now, while the tree keeps changing. With
   * `isSynced` it is written under another name first, flushed, and renamed. Else it has its own
   * name at once, and the system writes it back at any later time. Spared: a snapshot of the same
   * name is kept until then, for a power cut would leave neither.
   */
  save(isSynced: boolean, done: (fault: Fault | null) => void): void {
    const { tree } = this;
    const dump = tree.dump();
    const path = join(this.#dir, snapshotName(dump.zxid, "none"));
    const isRenamed = isSynced || looksWhole(this.#disk, path);
    const file = isRenamed ? path + TEMPORARY : path;
    const out = new Output(SNAPSHOT_SLICE * 2);
    writeSnapshotHead(out);
    let sum = ADLER32_START;
    let at = 0;
    this.#disk.resize(file, 0);
    const next = (fault: Fault | null): void => {
      if (fault !== null) return done(fault);
      const isLast = dump.fill(out, SNAPSHOT_SLICE);
      if (isLast) writeSnapshotTail(out, sum, tree, { digest: true, lastZxid: true });
      else sum = adler32(sum, out.view());
      const bytes = out.take();
      this.#disk.write(file, at, bytes, isLast ? over : next);
      at += bytes.length;
    };
    const over = (fault: Fault | null): void => {
      if (fault !== null) return done(fault);
      this.#note("info", "java", "snapshot written", { path, isSynced });
      if (isRenamed) return this.#disk.rename(file, path, done);
      this.#disk.release(file);
      this.#closed(file);
      done(null);
    };
    next(null);
  }

  #readLog(from: Zxid): JavaLogReader {
    const { removesEmptyLog } = this.#options.release;
    return new JavaLogReader(this.#disk, this.#dir, from, true, removesEmptyLog);
  }

  /** Snapshots that look complete, newest first, including those that were never renamed. */
  #candidates(): string[] {
    const files = filesOf(this.#disk, this.#dir, SNAPSHOT).reverse();
    return files.map(({ path }) => path).filter((path) => looksWhole(this.#disk, path));
  }

  #newestSnapshot(): Tree | null {
    const candidates = this.#candidates();
    for (const path of candidates) {
      try {
        const loader = new TreeLoader(this.#options.treeOptions);
        const { digest } = readSnapshot(this.#disk, path, loader);
        const tree = loader.finish();
        const name = path.slice(path.lastIndexOf("/") + 1);
        tree.lastZxid = BigInt(`0x${name.split(".")[1]}`);
        if (digest !== null) {
          tree.check.loadedWith(tree.lastZxid, digest.zxid, digest.digestVersion, digest.digest);
        }
        return tree;
      } catch (error) {
        if (!isFault(error) || error.code === "DISK") throw error;
        this.#note("warn", "java", "problem reading snap file", { path, why: error.message });
      }
    }
    if (candidates.length === 0) return null;
    throw new Fault("CORRUPT", "Not able to find valid snapshots", { where: this.#dir });
  }

  #saveEmpty(): void {
    const out = new Output();
    writeSnapshotHead(out);
    const dump = this.tree.dump();
    while (!dump.fill(out, SNAPSHOT_SLICE));
    writeSnapshotTail(out, ADLER32_START, this.tree, { digest: true, lastZxid: true });
    this.#disk.replaceNow(join(this.#dir, snapshotName(0n, "none")), out.take());
  }
}
