// Reads the disk at the start (storage.md 7): the newest readable snapshot, then every transaction
// after it. Checks seals, checksums, the order without gaps, and the tree digests in transactions
// (storage.md 5.4). An error is a Fault that names file, position and what to do. Only what a crash
// can leave is repaired automatically.
//
// Must agree with FileTxnSnapLog.restore and ZKDatabase.loadDataBase. The caller handles ephemerals
// of sessions that no longer exist (client.md 7.6).

import { Deque } from "../base/deque.ts";
import { Fault, isFault } from "../base/errors.ts";
import { hex, type Zxid } from "../base/ids.ts";
import type { Disk, Millis, Trace } from "../ports.ts";
import type { SnapshotDigest } from "../records/disk.ts";
import { TreeLoader } from "../tree/loader.ts";
import { charsetOfDigest, type LocaleCharset } from "../tree/locale_digest.ts";
import { Tree, type TreeOptions } from "../tree/tree.ts";
import { copyTxn, type Txn } from "../txn/txn.ts";
import type { DataDirs } from "./data_dirs.ts";
import { LogHistory, type OddEnd } from "./log/history.ts";
import { LOG_HEADER_SIZE, type LogRecord } from "./log/reader.ts";
import { type DataFile, filesFrom, filesOf, LOG, SNAPSHOT, TEMPORARY } from "./names.ts";
import { filesBeside, setAside } from "./set_aside.ts";
import { readSnapshot, wholeSnapshots } from "./snapshot/reader.ts";
import { nameSnapshot } from "./unnamed_snapshot.ts";

export interface RecoveryOptions {
  /** Number of newest transactions that are kept for learners (`commitLogCount`). */
  readonly commitLogCount: number;
  /** Replay logs without a snapshot (`snapshot.trust.empty`). */
  readonly snapshotTrustEmpty: boolean;
  readonly allowDiscontinuousProposals: boolean;
  /** Monotonic time, to tell how long reading took. */
  readonly now?: () => Millis;
}

export interface DigestReport {
  readonly compared: number;
  readonly mismatches: number;
  /** The first transaction after which our tree differed from the leader's. */
  readonly firstMismatch: Zxid | null;
  /**
   * The charset that explains the mismatches: the tree is correct, but a Java server's locale was
   * not UTF-8.
   */
  readonly charset: LocaleCharset | null;
}

export interface Recovered {
  readonly tree: Tree;
  /** Zxid of the last transaction on disk; null when the disk is empty. */
  readonly lastZxid: Zxid | null;
  /** The newest transactions, oldest first. */
  readonly recent: Txn[];
  readonly replayed: number;
  /** The snapshot that was loaded. */
  readonly snapshot: DataFile | null;
  readonly digest: DigestReport;
  /**
   * The snapshot may contain effects of transactions up to this zxid that are not in the log. Null:
   * the tree is exact. It becomes exact when a leader sends the missing transactions.
   */
  readonly fuzzyUntil: Zxid | null;
  /** How long it took to load the snapshot, and to read and apply the logs. */
  readonly snapshotMillis: Millis;
  readonly logMillis: Millis;
}

/**
 * More than any batch of one flush. Everything before the last batch of a log was flushed
 * successfully.
 */
const REWRITE_MAX = 64 << 20;

interface Loaded {
  readonly tree: Tree;
  readonly file: DataFile;
  readonly digest: SnapshotDigest | null;
  /** Newer snapshots that look complete but cannot be read. */
  readonly unreadable: readonly DataFile[];
}

/** Everything that is on disk. Faults: CORRUPT, DISK. */
export function recover(
  disk: Disk,
  dirs: DataDirs,
  treeOptions: TreeOptions,
  options: RecoveryOptions,
): Recovered {
  const { note } = treeOptions;
  const { now = () => 0 } = options;
  const began = now();
  nameSnapshot(disk, dirs, note);
  const loaded = loadSnapshot(disk, dirs.snapshots, treeOptions);
  const loadedAt = now();
  const after = loaded?.file.zxid ?? 0n;
  const tree = loaded?.tree ?? new Tree(treeOptions);
  tree.lastZxid = after;
  const logs = filesOf(disk, dirs.logs, LOG);
  const unfinished = filesOf(disk, dirs.snapshots, SNAPSHOT)
    .filter(({ name }) => name.endsWith(TEMPORARY));
  const files = loaded === null ? logs : filesFrom(logs, after + 1n);
  const history = new LogHistory(disk, files, after, {
    allowGaps: options.allowDiscontinuousProposals,
    note,
  });
  const { check } = tree;
  const seams = new Seams();
  check.isReplaying = true;
  if (treeOptions.digest && loaded !== null && loaded.digest !== null) {
    const { zxid, digestVersion, digest } = loaded.digest;
    check.loadedWith(after, zxid, digestVersion, digest);
  }
  const bridge = new Bridge(
    disk,
    dirs.snapshots,
    options.allowDiscontinuousProposals ? null : loaded,
  );
  const recent = new Deque<Txn>();
  let replayed = 0;
  let newest: DataFile | null = null;
  let end = 0;
  let isFirstUsed = false;
  for (let record = history.next(); record !== null; record = history.next()) {
    if (loaded === null && replayed === 0 && !options.snapshotTrustEmpty) {
      throw new Fault("CORRUPT", "No snapshot found, but there are log entries", {
        where: dirs.snapshots,
        hint: "restore the snapshots; for data of a 3.4 server that never had one, " +
          "set zookeeper.snapshot.trust.empty=true for the first start",
      });
    }
    const txn = decode(record, history.file);
    for (const seam of [history.seam, bridge.passes(record.zxid)]) {
      if (seam !== null) seams.crossed(seam, check.isSure && check.missed === null);
    }
    isFirstUsed ||= history.file === files[0];
    newest = history.file;
    end = record.end;
    const { compared } = check;
    tree.apply(txn, false);
    if (check.compared > compared) seams.compared(check.missed === null);
    recent.push(txn);
    if (recent.size > options.commitLogCount) recent.shift();
    replayed += 1;
  }
  check.isReplaying = false;
  const digest = reportDigests(tree, note);
  const isHole = digest.charset === null && !options.allowDiscontinuousProposals;
  if (seams.hole !== null && isHole) refuseHole(seams.hole, digest);
  bridge.finish(tree.lastZxid);
  const beyond = logs.filter(({ zxid }) => zxid > tree.lastZxid);
  cleanUp(disk, history, [...beyond, ...unfinished], note);
  if (newest !== null) makeDurable(disk, newest.path, end);
  const isPassedOver = files.length > 0 && files[0].zxid <= after && !isFirstUsed;
  if (loaded !== null && isPassedOver && !history.hasStart) leaveBehind(disk, dirs, loaded, note);
  const isEmpty = loaded === null && replayed === 0;
  return {
    snapshotMillis: loadedAt - began,
    logMillis: now() - loadedAt,
    tree,
    lastZxid: isEmpty ? null : tree.lastZxid,
    recent: [...recent],
    replayed,
    snapshot: loaded?.file ?? null,
    digest,
    fuzzyUntil: check.fuzzyUntil,
  };
}

/**
 * Loading an older snapshot because a newer one cannot be read is correct only if the logs cover
 * the newer one. They do not if a leader sent it: its content then exists nowhere else, and between
 * two epochs no zxid shows the gap. Java starts with the gap.
 */
class Bridge {
  readonly #disk: Disk;
  /** Complete snapshots that cannot be read now. Their content was acknowledged. */
  readonly #unreadable: ReadonlySet<string>;
  /** These, and others that may not have been written completely. */
  readonly #awaited: DataFile[];

  constructor(disk: Disk, dir: string, loaded: Loaded | null) {
    this.#disk = disk;
    this.#unreadable = new Set((loaded?.unreadable ?? []).map(({ path }) => path));
    this.#awaited = loaded === null
      ? []
      : filesOf(disk, dir, SNAPSHOT).filter(({ name, zxid }) =>
        zxid > loaded.file.zxid && !name.endsWith(TEMPORARY)
      );
  }

  /**
   * Called before the next transaction is applied. Returns a skipped snapshot that was not written
   * completely. It may contain transactions that a leader has truncated since, or transactions of a
   * leader that are in no log; the tree digests after it show whether something is missing.
   */
  passes(zxid: Zxid): OddEnd | null {
    let seam: OddEnd | null = null;
    while (this.#awaited.length > 0 && this.#awaited[0].zxid <= zxid) {
      const file = this.#awaited[0];
      const isSkipped = file.zxid !== zxid;
      if (isSkipped && this.#unreadable.has(file.path)) {
        throw this.#hole(file, `the logs skip ${hex(file.zxid)}`);
      }
      const at = this.#disk.size(file.path) ?? 0;
      if (isSkipped) seam ??= { file, end: { kind: "torn", at, why: "", next: null } };
      this.#awaited.shift();
    }
    return seam;
  }

  finish(last: Zxid): void {
    const file = this.#awaited.find(({ path }) => this.#unreadable.has(path));
    if (file !== undefined) throw this.#hole(file, `the logs end at ${hex(last)}`);
  }

  #hole(file: DataFile, why: string): Fault {
    return new Fault("CORRUPT", `a snapshot cannot be read, and nothing leads over it: ${why}`, {
      where: file.path,
      hint: "in an ensemble move the data folder away and let the server copy from the leader; " +
        "alone, restore the file",
    });
  }
}

function refuseHole({ file, end }: OddEnd, { firstMismatch }: DigestReport): never {
  throw new Fault("CORRUPT", "transactions are missing: the tree is not the one its leaders had", {
    where: `${file.path} is cut short at byte ${end.at}`,
    firstMismatch: firstMismatch === null ? null : hex(firstMismatch),
    hint: "in an ensemble move the data folder away and let the server copy from the leader; " +
      "alone, restore the file. zookeeper.test.allowDiscontinuousProposals=true starts in spite of it",
  });
}

/**
 * After the crash of a process, the system may still have bytes that are readable but not durable.
 * If a flush had failed, another flush does not change that. So the bytes are rewritten before
 * anything depends on them.
 */
function makeDurable(disk: Disk, path: string, end: number): void {
  disk.rewrite(path, Math.max(0, end - REWRITE_MAX), end);
}

function loadSnapshot(disk: Disk, dir: string, treeOptions: TreeOptions): Loaded | null {
  const { note } = treeOptions;
  const candidates = wholeSnapshots(disk, dir);
  const unreadable: DataFile[] = [];
  let last: unknown = null;
  for (const file of candidates) {
    try {
      const loader = new TreeLoader(treeOptions);
      const { digest } = readSnapshot(disk, file.path, loader);
      return { tree: loader.finish(), file, digest, unreadable };
    } catch (error) {
      if (!isFault(error) || error.code === "DISK") throw error;
      last = error;
      unreadable.push(file);
      note("warn", "store", "a snapshot cannot be read; the next older one is tried", {
        file: file.path,
        why: error.message,
      });
    }
  }
  // A first start that crashed leaves an incomplete snapshot.0, which contained nothing. Any newer
  // snapshot had data: starting without data, as Java does, would lose it.
  const lost = filesOf(disk, dir, SNAPSHOT).filter(({ name, zxid }) =>
    zxid > 0n && !name.endsWith(TEMPORARY)
  );
  if (lost.length === 0 && candidates.length === 0) return null;
  throw new Fault("CORRUPT", "Not able to find valid snapshots", {
    where: lost.at(-1)?.path ?? dir,
    hint: "restore a snapshot, or in an ensemble move the data directory away and let the server " +
      "copy from the leader",
    ...(last === null ? {} : { cause: last }),
  });
}

function decode(record: LogRecord, file: DataFile | null): Txn {
  try {
    return copyTxn(record.entry);
  } catch (cause) {
    if (!isFault(cause)) throw cause;
    throw new Fault("CORRUPT", `a transaction cannot be decoded: ${cause.message}`, {
      where: `${file?.path}, byte ${record.at}, zxid ${hex(record.zxid)}`,
      cause,
      hint: "it may have been written by a newer version; its checksum is right",
    });
  }
}

/**
 * Removes the remains of a crash: the torn end of the last file, and `leftovers`, which are files
 * without a record whose names are needed again, and unfinished snapshots. Files that appeared
 * while we were reading are kept, because another server may be using this folder.
 */
function cleanUp(
  disk: Disk,
  history: LogHistory,
  leftovers: readonly DataFile[],
  note: Trace["note"],
): void {
  const { tail } = history;
  if (tail !== null && tail.end.kind === "torn" && tail.end.at > LOG_HEADER_SIZE) {
    note("info", "store", "the torn tail of the last log is cut off", {
      file: tail.file.path,
      at: tail.end.at,
    });
    disk.truncate(tail.file.path, tail.end.at);
  }
  for (const { path } of leftovers) disk.remove(path);
}

/**
 * The logs do not reach the snapshot that was loaded: a leader sent it, and the server ended before
 * it had renamed its older files, or it was a Java server, which keeps them. If a Java server
 * became leader with these files, it would send others these logs and then what follows the
 * snapshot.
 */
function leaveBehind(disk: Disk, dirs: DataDirs, { file }: Loaded, note: Trace["note"]): void {
  const older = filesBeside(disk, dirs, file).filter(({ zxid }) => zxid <= file.zxid);
  for (const each of older) setAside(disk, each, "sync", file.zxid);
  note("warn", "store", "logs that do not reach the newest snapshot were renamed", {
    files: `before-sync-*, ${older.length} of them`,
    in: dirs.logs,
    snapshot: file.name,
  });
}

/**
 * Places where txns may be missing although no zxid shows it: another epoch begins after a torn
 * end, or an unreadable snapshot was skipped. The tree digests decide.
 */
class Seams {
  /** The latest such place, as long as no digest after it was compared. */
  #latest: OddEnd | null = null;
  /** The tree was correct before this place and always wrong after it, so txns are missing here. */
  #hole: OddEnd | null = null;

  get hole(): OddEnd | null {
    return this.#hole;
  }

  /** The next txn follows such a place. `isRight`: whether the latest digest before it matched. */
  crossed(seam: OddEnd, isRight: boolean): void {
    if (isRight) this.#latest ??= seam;
  }

  /** Digests were compared. */
  compared(isRight: boolean): void {
    this.#hole = isRight ? null : this.#hole ?? this.#latest;
    this.#latest = null;
  }
}

/**
 * Reports the result of the digests after everything was applied. A tree that never matched since
 * its snapshot is also different.
 */
function reportDigests(tree: Tree, note: Trace["note"]): DigestReport {
  const { compared, differences, missed, fuzzyUntil } = tree.check;
  const { count: mismatches, first: firstMismatch } = differences;
  const charset = missed === null ? null : charsetOfDigest(tree, missed);
  if (firstMismatch !== null) {
    const detail = { since: hex(firstMismatch), comparisons: compared, mismatches };
    if (charset === null) {
      const text = "Digests are not matching: the tree differs from the one its leader had";
      note("error", "store", text, detail);
      tree.options.differs?.({ source: "disk", zxid: firstMismatch });
    } else {
      const text = "digests in the log were computed by a Java server whose locale is not UTF-8";
      note("warn", "store", text, {
        ...detail,
        charset,
        hint: "the data are right; start Java servers with -Dfile.encoding=UTF-8",
      });
    }
  }
  if (fuzzyUntil !== null) {
    note("warn", "store", "the log ends before the snapshot's digest", {
      lastZxid: hex(tree.lastZxid),
      digestZxid: hex(fuzzyUntil),
    });
  }
  return { compared, mismatches, firstMismatch, charset };
}
