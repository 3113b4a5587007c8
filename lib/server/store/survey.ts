// Judges a data directory, and only reads it (storage.md 7): the newest readable snapshot, then the
// transactions after it. Checks seals, checksums, the order without gaps, and the tree digests
// (storage.md 5.4). A start, a restore and `inspect` all rely on this one judgement. Every file that
// is passed over gets a warning. mend.ts carries out the proposed repairs.
//
// Must agree with FileTxnSnapLog.restore and ZKDatabase.loadDataBase. The caller handles ephemerals
// of sessions that no longer exist (client.md 7.6).

import { Deque } from "../../base/deque.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { counterOf, type Epoch, epochOf, hex, type Zxid } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { TreeLoader } from "../tree/loader.ts";
import { charsetOfDigest, type LocaleCharset } from "../tree/locale_digest.ts";
import { Tree, type TreeOptions } from "../tree/tree.ts";
import { compactTxn, copyTxn, type Txn } from "../../codec/txn/txn.ts";
import { noteStrays, refuseRicherCopies } from "./copies.ts";
import type { DataDirs } from "./data_dirs.ts";
import type { LogEnding } from "./file_end.ts";
import { Bridge, refuseHole, Seams } from "./hidden_gaps.ts";
import { LogHistory } from "./log/history.ts";
import { LOG_HEADER_SIZE, LogReader, type LogRecord } from "./log/reader.ts";
import type { Repair } from "./mend.ts";
import {
  type DataFile,
  filesFrom,
  filesOf,
  finalOf,
  LOG,
  logName,
  SNAPSHOT,
  TEMPORARY,
} from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import { filesBeside } from "./set_aside.ts";
import { reachOfTail, readSnapshotSteps, wholeSnapshots } from "./snapshot/reader.ts";
import { unnamedSnapshot } from "./unnamed_snapshot.ts";

export interface SurveyOptions {
  /** Stop at this zxid. Later files are not judged, and no repairs are proposed. */
  readonly upTo?: Zxid;
  /** Paths of snapshots that must not be loaded. */
  readonly without?: ReadonlySet<string>;
  /** Number of newest transactions that are kept in {@link Survey.recent}. */
  readonly commitLogCount?: number;
  /** Their bytes at most. */
  readonly commitLogBytes?: number;
  /** Replay logs without a snapshot (`snapshot.trust.empty`). */
  readonly snapshotTrustEmpty?: boolean;
  readonly allowDiscontinuousProposals?: boolean;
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

export interface Survey {
  /**
   * Why no server may start on the folder, with file, position and what to do. The other fields
   * then describe what was read until this was found.
   */
  readonly damage: Fault | null;
  /** What a start must do before it writes, in this order. Empty with damage. */
  readonly repairs: readonly Repair[];
  /** Snapshots that were passed over, and whose zxid the logs do not reach. */
  readonly unreached: readonly DataFile[];
  readonly tree: Tree;
  /** Zxid of the last transaction on disk; null when the disk is empty. */
  readonly lastZxid: Zxid | null;
  /** Whether a transaction is neither in the snapshot nor replayed. */
  readonly lacks: (zxid: Zxid) => boolean;
  /** The newest transactions, oldest first. */
  readonly recent: Txn[];
  readonly replayed: number;
  /** The logs of the replayed transactions, each up to the last of those. */
  readonly logs: readonly Omit<LogEnding, "tail">[];
  /** The snapshot that was loaded. */
  readonly snapshot: LoadedSnapshot | null;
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

export interface LoadedSnapshot extends DataFile {
  /** Transactions went on while it was written. It shows signs of them up to this zxid. */
  readonly reach: Zxid;
  /** Whether the file says at which zxid it ended. Otherwise it may go beyond `reach`. */
  readonly hasEnd: boolean;
  /** The digest of the server's tree at that end, if the file has it. */
  readonly digest: bigint | null;
  /** Java writes the access lists first, so a later write may need one that the file lacks. */
  readonly lacksAcls: boolean;
}

export const NO_LOGS = "there is no transaction log; the server may have had newer states";

/** Transactions that are applied in one step. */
const STEP = 1000;
/** A step also ends after this much of a log. */
const STEP_BYTES = 1 << 20;

/** What the folders hold. Fault DISK. */
export function survey(
  disk: ReadingDisk,
  dirs: DataDirs,
  treeOptions: TreeOptions,
  options: SurveyOptions = {},
): Steps<Survey> {
  return new Surveyor(disk, dirs, treeOptions, options).run();
}

/** The tree of one snapshot. Faults: those of {@link readSnapshotSteps}. */
export function* loadSnapshot(
  disk: ReadingDisk,
  file: DataFile,
  treeOptions: TreeOptions,
): Steps<{ readonly tree: Tree; readonly snapshot: LoadedSnapshot }> {
  const loader = new TreeLoader(treeOptions);
  const tail = yield* readSnapshotSteps(disk, file.path, loader);
  const tree = loader.finish();
  tree.lastZxid = file.zxid;
  const { digest, lastZxid } = tail;
  if (treeOptions.digest && digest !== null) {
    tree.check.loadedWith(file.zxid, digest.zxid, digest.digestVersion, digest.digest);
    tree.check.mixesUntil(tail.newestChange);
  }
  const atEnd = digest !== null && digest.zxid > 0n ? digest.digest : null;
  const hasEnd = lastZxid !== null || atEnd !== null;
  const reach = reachOfTail(file.zxid, tail);
  return { tree, snapshot: { ...file, reach, hasEnd, digest: atEnd, lacksAcls: loader.lacksAcls } };
}

class Surveyor {
  readonly #disk: ReadingDisk;
  readonly #dirs: DataDirs;
  readonly #treeOptions: TreeOptions;
  readonly #options: SurveyOptions;
  readonly #note: Trace["note"];
  #snapshot: LoadedSnapshot | null = null;
  /** Snapshots that are newer than the loaded one, oldest first. */
  readonly #skipped: DataFile[] = [];
  /** Those of them that look complete but cannot be read. */
  readonly #unreadable: DataFile[] = [];
  readonly #recent = new Deque<Txn>();
  #recentBytes = 0;
  /** The last replayed zxid of each epoch before the tree's. */
  readonly #epochEnds = new Map<Epoch, Zxid>();
  #replayed = 0;
  /** The logs of the first and of the last replayed record, and where that record ends. */
  #firstLog: DataFile | null = null;
  #lastLog: DataFile | null = null;
  #end = 0;
  readonly #earlierLogs: Omit<LogEnding, "tail">[] = [];
  #digest: DigestReport = { compared: 0, mismatches: 0, firstMismatch: null, charset: null };

  constructor(disk: ReadingDisk, dirs: DataDirs, treeOptions: TreeOptions, options: SurveyOptions) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#treeOptions = treeOptions;
    this.#options = options;
    this.#note = treeOptions.note;
  }

  *run(): Steps<Survey> {
    const { now = () => 0 } = this.#options;
    const began = now();
    let loadedAt = began;
    let loaded: Tree | null = null;
    let damage: Fault | null = null;
    let repairs: Repair[] = [];
    noteStrays(this.#disk, this.#dirs, this.#note);
    try {
      loaded = yield* this.#load();
      loadedAt = now();
      repairs = yield* this.#readLogs(loaded);
    } catch (error) {
      if (!isFault(error, "CORRUPT")) throw error;
      damage = error;
    }
    const tree = loaded ?? new Tree(this.#treeOptions);
    return {
      damage,
      repairs,
      unreached: this.#skipped.filter(({ zxid }) => this.#lacks(tree, zxid)),
      tree,
      lastZxid: this.#snapshot === null && this.#replayed === 0 ? null : tree.lastZxid,
      lacks: (zxid) => this.#lacks(tree, zxid),
      recent: [...this.#recent],
      replayed: this.#replayed,
      logs: [...this.#earlierLogs, ...this.#lastEnding(tree.lastZxid)],
      snapshot: this.#snapshot,
      digest: this.#digest,
      fuzzyUntil: tree.check.fuzzyUntil,
      snapshotMillis: loadedAt - began,
      logMillis: now() - loadedAt,
    };
  }

  /** The tree of the newest readable snapshot, or an empty one. */
  *#load(): Steps<Tree> {
    const unnamed = unnamedSnapshot(this.#disk, this.#dirs);
    const files = filesOf(this.#disk, this.#dirs.snapshots, SNAPSHOT).filter(({ name, zxid }) =>
      (!name.endsWith(TEMPORARY) || name === unnamed?.name) && this.#isWanted(zxid)
    );
    const whole = wholeSnapshots(this.#disk, this.#dirs.snapshots, Infinity);
    for (const file of files.toReversed()) {
      const looksWhole = [unnamed, ...whole].some((each) => each?.name === file.name);
      const tree = this.#options.without?.has(file.path)
        ? null
        : yield* this.#tryToLoad(file, looksWhole);
      if (tree !== null) return tree;
      this.#skipped.unshift(file);
    }
    // A first start that crashed leaves an incomplete snapshot.0, which contained nothing. Any newer
    // snapshot had data: starting without data, as Java does, would lose it.
    const lost = files.findLast((file) => file.zxid > 0n || this.#unreadable.includes(file));
    if (lost === undefined) return new Tree(this.#treeOptions);
    throw new Fault("CORRUPT", "Not able to find valid snapshots", {
      where: lost.path,
      hint: "restore a snapshot, or in an ensemble move the data directory away and let the " +
        "server copy from the leader",
    });
  }

  *#tryToLoad(file: DataFile, looksWhole: boolean): Steps<Tree | null> {
    let why = "the file is incomplete";
    try {
      if (looksWhole) {
        const { tree, snapshot } = yield* loadSnapshot(this.#disk, file, this.#treeOptions);
        this.#snapshot = snapshot;
        return tree;
      }
    } catch (error) {
      if (!isFault(error) || error.code === "DISK") throw error;
      this.#unreadable.push(file);
      why = error.message;
    }
    const text = "a snapshot cannot be read; the next older one is tried";
    this.#note("warn", "store", text, { file: file.path, why });
    return null;
  }

  *#readLogs(tree: Tree): Steps<Repair[]> {
    const disk = this.#disk;
    const dirs = this.#dirs;
    const snapshot = this.#snapshot;
    const after = snapshot?.zxid ?? 0n;
    const logs = filesOf(disk, dirs.logs, LOG);
    if (logs.length === 0 && after > 0n && dirs.logs !== dirs.snapshots) {
      this.#note("warn", "store", NO_LOGS, { in: dirs.logs }); // its volume may not be mounted
    }
    const unfinished = filesOf(disk, dirs.snapshots, SNAPSHOT)
      .filter(({ name }) => name.endsWith(TEMPORARY) && name !== snapshot?.name);
    const files = snapshot === null ? logs : logsAfter(disk, logs, after);
    const allowGaps = this.#options.allowDiscontinuousProposals ?? false;
    const history = new LogHistory(disk, files, after, { allowGaps, note: this.#note });
    yield* this.#replay(tree, history, allowGaps);
    refuseRicherCopies(disk, dirs, after, (zxid) => this.#lacks(tree, zxid));
    if (this.#options.upTo !== undefined) return [];

    const repairs: Repair[] = [];
    if (snapshot?.name.endsWith(TEMPORARY)) repairs.push({ kind: "rename", file: snapshot });
    const { tail } = history;
    if (tail !== null && tail.end.kind === "torn" && tail.end.at > LOG_HEADER_SIZE) {
      repairs.push({ kind: "cut", file: tail.file, at: tail.end.at });
    }
    const empty = logs.filter((file) => file.zxid > tree.lastZxid && this.#isEmpty(file));
    for (const { path } of unfinished.filter(({ zxid }) => zxid > tree.lastZxid)) {
      this.#note("warn", "store", "an unfinished snapshot is newer than the logs", { file: path });
    }
    for (const file of [...empty, ...unfinished]) repairs.push({ kind: "remove", file });
    if (this.#lastLog !== null) {
      repairs.push({ kind: "rewrite", file: this.#lastLog, end: this.#end });
    }
    const isPassedOver = files.length > 0 && files[0].zxid <= after && !history.hasStart &&
      (this.#firstLog === null || this.#firstLog.zxid > after);
    if (snapshot !== null && isPassedOver) {
      const gone = new Set([...unfinished, finalOf(snapshot)].map(({ path }) => path));
      const older = filesBeside(disk, dirs, snapshot)
        .filter(({ path, zxid }) => zxid <= after && !gone.has(path));
      repairs.push({ kind: "setAside", file: snapshot, older, dir: dirs.logs });
    }
    return repairs;
  }

  *#replay(tree: Tree, history: LogHistory, allowGaps: boolean): Steps<void> {
    const newer = this.#skipped.filter(({ zxid }) => zxid > tree.lastZxid);
    const bridge = new Bridge(this.#disk, allowGaps ? [] : newer, this.#unreadable);
    const seams = new Seams();
    const { check } = tree;
    check.isReplaying = true;
    while (tree.lastZxid !== this.#options.upTo) {
      const record = history.next();
      if (record === null || !this.#isWanted(record.zxid)) break;
      if (this.#snapshot === null && !this.#options.snapshotTrustEmpty) {
        throw noSnapshot(this.#dirs);
      }
      for (const seam of [history.seam, bridge.passes(record.zxid)]) {
        if (seam !== null) seams.crossed(seam, check.isSure && check.missed === null);
      }
      const { compared } = check;
      this.#apply(tree, record, history.file);
      if (check.compared > compared) seams.compared(check.missed === null);
      const endsPiece = record.end % STEP_BYTES < record.end - record.at;
      if (this.#replayed % STEP === 0 || endsPiece) yield;
    }
    check.isReplaying = false;
    const digest = this.#digest = reportDigests(tree, this.#note);
    const isHole = digest.charset === null && !allowGaps;
    if (seams.hole !== null && isHole) refuseHole(seams.hole, digest.firstMismatch);
    bridge.finish(tree.lastZxid);
    const snapshot = this.#snapshot;
    if (snapshot !== null && snapshot.reach > tree.lastZxid && this.#options.upTo === undefined) {
      const text = check.fuzzyUntil === null
        ? "the log ends before the snapshot's newest change"
        : "the log ends before the snapshot's digest";
      this.#note("warn", "store", text, {
        file: snapshot.path,
        lastZxid: hex(tree.lastZxid),
        digestZxid: hex(snapshot.reach),
      });
    }
  }

  #apply(tree: Tree, record: LogRecord, file: DataFile | null): void {
    const txn = decode(record, file);
    const { lastZxid } = tree;
    const epoch = epochOf(lastZxid);
    if (epochOf(record.zxid) !== epoch) this.#epochEnds.set(epoch, lastZxid);
    tree.apply(txn, false);
    this.#firstLog ??= file;
    if (file !== this.#lastLog) this.#earlierLogs.push(...this.#lastEnding(lastZxid));
    this.#lastLog = file;
    this.#end = record.end;
    this.#replayed += 1;
    this.#remember(txn);
  }

  #lastEnding(lastZxid: Zxid): Omit<LogEnding, "tail">[] {
    return this.#lastLog === null ? [] : [{ path: this.#lastLog.path, size: this.#end, lastZxid }];
  }

  #remember(txn: Txn): void {
    const { commitLogCount = 0, commitLogBytes = Infinity } = this.#options;
    const recent = this.#recent;
    recent.push(compactTxn(txn));
    this.#recentBytes += txn.bytes.length;
    while (
      recent.size > commitLogCount || (this.#recentBytes > commitLogBytes && recent.size > 1)
    ) {
      this.#recentBytes -= recent.shift()?.bytes.length ?? 0;
    }
  }

  #isWanted(zxid: Zxid): boolean {
    return this.#options.upTo === undefined || zxid <= this.#options.upTo;
  }

  /** Whether this zxid is wanted, but neither in the snapshot nor replayed. */
  #lacks({ lastZxid }: Tree, zxid: Zxid): boolean {
    if (!this.#isWanted(zxid) || zxid <= (this.#snapshot?.zxid ?? 0n)) return false;
    if (zxid > lastZxid) return true;
    // Counter 0 is the beginning of an epoch, and no transaction.
    if (epochOf(zxid) === epochOf(lastZxid) || counterOf(zxid) === 0n) return false;
    return zxid > (this.#epochEnds.get(epochOf(zxid)) ?? 0n);
  }

  /** For a log whose name is above the last zxid. A running writer may have filled it by now. */
  #isEmpty({ path, zxid }: DataFile): boolean {
    const reader = new LogReader(this.#disk, path);
    const first = reader.next();
    if (first !== null && first.zxid !== zxid) {
      throw new Fault("CORRUPT", `a log has the wrong name: it begins at ${hex(first.zxid)}`, {
        where: path,
        hint: `name it ${logName(first.zxid)}, or move it to another folder if it is a copy`,
      });
    }
    // A torn end has had its warning.
    if (reader.end?.kind === "end") {
      this.#note("warn", "store", "the newest log has no transaction", { file: path });
    }
    return first === null;
  }
}

/** The logs with the transactions after `zxid`. An empty or misnamed one must not hide another. */
function logsAfter(disk: ReadingDisk, logs: readonly DataFile[], zxid: Zxid): DataFile[] {
  let first = logs.length - filesFrom(logs, zxid + 1n).length;
  while (first > 0 && new LogReader(disk, logs[first].path).next()?.zxid !== logs[first].zxid) {
    first -= 1;
  }
  return logs.slice(first);
}

const noSnapshot = (dirs: DataDirs): Fault =>
  new Fault("CORRUPT", "No snapshot found, but there are log entries", {
    where: dirs.snapshots,
    hint: "restore the snapshots; for data of a 3.4 server that never had one, " +
      "set zookeeper.snapshot.trust.empty=true for the first start, which loses the data of " +
      "any snapshot that there was. A member that has lost its dataDir " +
      "copies from the leader if you move the logs away",
  });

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
 * Reports the result of the digests after everything was applied. A tree that never matched since
 * its snapshot is also different.
 */
function reportDigests(tree: Tree, note: Trace["note"]): DigestReport {
  const { compared, differences, missed } = tree.check;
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
  return { compared, mismatches, firstMismatch, charset };
}
