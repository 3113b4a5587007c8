// The file `zkpeer.mark` beside the snapshots: a zxid that the logs had on disk (storage.md 7.6). A
// start that loads less has lost logs. Java neither reads nor changes the file.
//
// The mark is never ahead of the files. It rises after a flush, and falls before a leader takes
// txns back. No write waits for it, and it rises only when the loss of a whole file would not show.

import { assert } from "../../base/assert.ts";
import { isFault, orFault } from "../../base/errors.ts";
import { type Epoch, epochOf, hex, maxOf, type Zxid } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import type { Disk } from "../../ports.ts";
import type { DataDirs } from "./data_dirs.ts";
import { readEpoch } from "./epochs.ts";
import { filesOf, join, LOG, TEMPORARY } from "./names.ts";
import type { ReadingDisk } from "./reading_disk.ts";
import type { Survey } from "./survey.ts";

export const MARK = "zkpeer.mark";
const MARK_BYTES = 512;
const ZXID = "0x[0-9a-f]{1,16}";
const FORM = new RegExp(
  `^zxid=(${ZXID})\nepoch=([0-9]{1,19})\nby=(standalone|member|empty)\n` +
    `(?:earlier=(${ZXID}(?: ${ZXID})*)\n)?(?:running=(.+)\n)?`,
);
const EARLIER_MAX = 16;

type Found = Pick<Survey, "lastZxid" | "lacks">;

export interface Mark {
  readonly zxid: Zxid;
  /** The last marks of earlier epochs. A new epoch may follow any zxid, so it hides a lost log. */
  readonly earlier: readonly Zxid[];
  /** The folder's `currentEpoch` at that time, or the one that was about to be saved. */
  readonly epoch: Epoch;
  /** `empty`: a member that has lost logs, and has only a part of its leader's so far. */
  readonly by: "standalone" | "member" | "empty";
  /** The identity of the folder, if a standalone server wrote the mark while it ran there. */
  readonly runningIn: string | null;
}

/**
 * The mark of a folder, or null if it has none that counts. In a later epoch, a leader may have
 * told a Java server to take txns back. Fault DISK.
 */
export function readMark(disk: ReadingDisk, { snapshots: dir, logs }: DataDirs): Mark | null {
  const path = join(dir, MARK);
  if (disk.size(path) === null) return null;
  const found = FORM.exec(new TextDecoder().decode(disk.read(path, 0, MARK_BYTES)));
  if (found === null || currentEpochIn(disk, dir) > BigInt(found[2])) return null;
  const [, zxid, epoch, by, earlier, runningIn = null] = found;
  // `cp` and `tar` list a folder first, so they can miss the log that a later mark is about.
  const isLiveCopy = runningIn !== null && runningIn !== (disk.identity?.(dir) ?? runningIn);
  if (isLiveCopy && filesOf(disk, logs, LOG).length > 0) return null;
  return {
    zxid: BigInt(zxid),
    earlier: earlier?.split(" ").map(BigInt) ?? [],
    epoch: BigInt(epoch),
    by: by as Mark["by"],
    runningIn,
  };
}

/** Why the files have less than the folder once had; null if they do not. */
export function shortfall(mark: Mark | null, { lastZxid, lacks }: Found): string | null {
  if (mark === null) return null;
  if (mark.by === "empty") return "transaction logs were lost, and no leader has replaced them yet";
  if ((lastZxid ?? 0n) < mark.zxid) {
    return `transaction logs are missing: the files end at zxid ${hex(lastZxid ?? 0n)}, ` +
      `but this folder had at least ${hex(mark.zxid)}`;
  }
  const lost = [...mark.earlier, mark.zxid].find(lacks);
  return lost === undefined ? null : `transaction logs are missing: none has zxid ${hex(lost)}`;
}

/** Whether a txn that the mark names is missing, although later ones are there. */
export const hasHole = (mark: Mark | null, { lastZxid, lacks }: Found): boolean =>
  mark !== null &&
  [...mark.earlier, mark.zxid].some((zxid) => zxid < (lastZxid ?? 0n) && lacks(zxid));

/** Only a member must have that file, and it reports a damaged one itself. */
function currentEpochIn(disk: ReadingDisk, dir: string): Epoch {
  const epoch = orFault(() => readEpoch(disk, join(dir, "currentEpoch")));
  return isFault(epoch) ? 0n : epoch ?? 0n;
}

function bytesOf({ zxid, epoch, by, earlier, runningIn }: Mark): Uint8Array {
  const more = (earlier.length === 0 ? "" : `earlier=${earlier.map(hex).join(" ")}\n`) +
    (runningIn === null ? "" : `running=${runningIn}\n`);
  return new TextEncoder().encode(`zxid=${hex(zxid)}\nepoch=${epoch}\nby=${by}\n${more}`);
}

/** Writes the mark of a running server, one write at a time. */
export class Marker {
  readonly #disk: Disk;
  readonly #dirs: DataDirs;
  readonly #path: string;
  readonly #by: Mark["by"];
  readonly #note: Trace["note"];
  #epoch: Epoch = 0n;
  /** Null for a member, which a copy that lacks a log only makes wait, and after a stop. */
  #runningIn: string | null = null;
  /** What the disk had at the start, or was last asked to write. */
  #mark: Mark | null = null;
  #isWriting = false;
  #waiting: (() => void)[] = [];

  constructor(disk: Disk, dirs: DataDirs, by: Mark["by"], note: Trace["note"]) {
    this.#disk = disk;
    this.#dirs = dirs;
    this.#path = join(dirs.snapshots, MARK);
    this.#by = by;
    this.#note = note;
  }

  /** Waits for the disk. Fault DISK. */
  read(): Mark | null {
    const { snapshots } = this.#dirs;
    this.#epoch = currentEpochIn(this.#disk, snapshots);
    if (this.#by === "standalone") this.#runningIn = this.#disk.identity?.(snapshots) ?? null;
    return this.#mark = readMark(this.#disk, this.#dirs);
  }

  /** This `currentEpoch` is on disk, or is about to be saved. */
  enterEpoch(epoch: Epoch): void {
    this.#epoch = epoch;
  }

  /** Marks `durable` if the mark is below `due`, which only the newest file has. */
  raise(durable: Zxid, due: Zxid): void {
    const mark = this.#mark;
    const isValid = mark !== null && mark.by === this.#by && mark.epoch >= this.#epoch;
    if (this.#isWriting || (isValid && (mark.zxid >= due || durable < due))) return;
    if (mark !== null || durable > 0n) this.#write(this.#markOf(durable, this.#by));
  }

  /** The server stops, and its logs end at `zxid`. No write may be under way. */
  markLast(zxid: Zxid): void {
    assert(!this.#isWriting, "the last mark follows all others");
    this.#runningIn = null;
    if (this.#mark?.runningIn) this.#write(this.#markOf(zxid, this.#by));
    else this.raise(zxid, zxid);
  }

  /** The mark of a member that has lost logs must outlast the txns that its leader sends. */
  keepBehind(done: () => void): void {
    this.whenIdle(() => {
      if (this.#mark !== null && this.#mark.by !== "empty") {
        this.#write(this.#markOf(this.#mark.zxid, "empty"));
      }
      this.whenIdle(done);
    });
  }

  /** A member that had lost logs has its leader's history now, which may lack the marked txns. */
  caughtUp(): void {
    this.whenIdle(() => this.#write(this.#markOf(0n, this.#by)));
  }

  /** The files are about to end at `zxid`. Waits for the disk; no write may be under way. */
  lowerTo(zxid: Zxid): void {
    assert(!this.#isWriting, "no write of a higher mark ends after the mark has fallen");
    const mark = readMark(this.#disk, this.#dirs);
    if (mark === null || mark.zxid <= zxid) return;
    this.#mark = { ...mark, zxid, earlier: mark.earlier.filter((one) => one < zxid) };
    this.#disk.replaceNow(this.#path, bytesOf(this.#mark));
  }

  /** Waits for the disk. */
  remove(): void {
    this.#mark = null;
    this.#disk.remove(this.#path);
  }

  whenIdle(go: () => void): void {
    if (this.#isWriting) this.#waiting.push(go);
    else go();
  }

  #markOf(zxid: Zxid, by: Mark["by"]): Mark {
    const known = maxOf(zxid, 0n);
    const former = this.#mark === null ? [] : [...this.#mark.earlier, this.#mark.zxid];
    const earlier = former.filter((one) => epochOf(one) < epochOf(known)).slice(-EARLIER_MAX);
    const epoch = maxOf(this.#epoch, epochOf(known));
    return { zxid: known, earlier, epoch, by, runningIn: this.#runningIn };
  }

  /** After a failure, the former mark stays, and is still true. */
  #write(mark: Mark): void {
    assert(!this.#isWriting, "the mark has one write at a time");
    this.#mark = mark;
    this.#isWriting = true;
    const path = this.#path;
    const over = (): void => {
      this.#isWriting = false;
      for (const go of this.#waiting.splice(0)) this.whenIdle(go);
    };
    this.#disk.later("replaceNow", [path, bytesOf(mark)], (result) => {
      if (!isFault(result)) return over();
      this.#note("info", "store", `${MARK} could not be written`, { why: result.message });
      this.#disk.later("remove", [path + TEMPORARY], over);
    });
  }
}
