// Records the feed of an ensemble into a backup. After a gap it begins a new history. A backup that
// saves nothing must not look alive, so the recorder fails when that lasts too long.

import { Fault, isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { type Consumer, Feed } from "../feed/feed.ts";
import type { Source } from "../feed/source.ts";
import type { Clock, Done } from "../../ports.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { Backup, type BackupOptions } from "./backup.ts";
import type { BackupPorts } from "./history_writer.ts";
import type { Resumption } from "./resume.ts";

/** How many bytes of transactions may wait for the disk, and how many for missed ones. */
const WAITING_BYTES_MAX = 64 << 20;
const LOOK_MS = 30_000;
/** If this many trees of the leader in a row miss its digests, another one will not help. */
const WRONG_TREES_MAX = 3;
const COMPARE = "check the data of the members with zkpeer observe --compare";

export interface RecorderOptions extends Omit<BackupOptions, "isTreeRight"> {
  readonly path: string;
  /** How long the backup may be unable to save. */
  readonly giveUpMs: Millis;
}

export class Recorder {
  /** Tell it what happens to the observer. */
  readonly feed: Feed;
  readonly #source: Source;
  readonly #ports: BackupPorts;
  readonly #options: RecorderOptions;
  #failed: (fault: Fault) => void;
  readonly #backup: Backup;
  readonly #clock: Clock;
  /** Why the next history begins; null for the first. */
  #why: string | null;
  /** Null while the backup lacks transactions of the observer, or the observer has no leader. */
  #tree: Tree | null = null;
  /** Looks since the files were last up to date. A suspended process makes none. */
  #idleLooks = 0;
  /** Where the tree missed the leader's digest at the last look. */
  #wrongAt: Zxid | null = null;
  #wrongTrees = 0;
  #isBehind = false;
  #hasFailed = false;

  /** The source has started with the tree of `resumption`. `failed` is called at most once. */
  constructor(
    source: Source,
    { mark, why }: Omit<Resumption, "tree">,
    options: RecorderOptions,
    ports: BackupPorts,
    failed: (fault: Fault) => void,
  ) {
    this.#source = source;
    this.#ports = ports;
    this.#options = options;
    this.#failed = failed;
    this.#why = why;
    this.#clock = ports.newClock();
    const isTreeRight = (): boolean => !source.missesDigest;
    this.#backup = new Backup(ports, options.path, { ...options, isTreeRight }, {
      failed: (fault) => this.#fail(fault),
    });
    if (mark !== null) this.#backup.resume(mark.zxid);
    const feedOptions = { after: mark, bytesMax: WAITING_BYTES_MAX, needsProof: true };
    this.feed = new Feed(source, this.#consumer(), feedOptions, ports);
    this.#lookLater();
  }

  /** Completes the files, unless the backup has failed. A new fault goes to `done`. */
  close(done: Done): void {
    if (this.#hasFailed) return this.#clock.soon(() => done(null));
    this.#failed = done;
    this.#halt();
    this.#backup.close(() => {
      if (!this.#hasFailed) done(null);
    });
  }

  #consumer(): Consumer {
    return {
      begin: (tree) => this.#begin(tree),
      txn: (txn) => this.#append(txn),
      hasRoom: () => true, // missed transactions are in memory already
      level: (tree) => {
        this.#tree = tree;
        this.#backup.follow(tree);
        const { epoch } = this.#source;
        if (tree !== null && epoch !== null) this.#backup.sawEpoch(epoch);
      },
      gap: ({ why }) => {
        this.#why = why;
        return "begin again";
      },
    };
  }

  #begin(tree: Tree): void {
    if (this.#why !== null) {
      const text = "the backup has a gap, and begins again";
      const hint = "if you did not expect this, check that the address is not of another ensemble";
      this.#ports.note("warn", "backup", text, { at: hex(tree.lastZxid), why: this.#why, hint });
    }
    this.#wrongAt = null;
    try {
      this.#backup.begin(tree);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#fail(error);
    }
  }

  #append(txn: Txn): void {
    this.#backup.append(txn);
    if (this.#isBehind || this.#backup.backlog <= WAITING_BYTES_MAX) return;
    this.#isBehind = true;
    this.#clock.soon(() => {
      this.#isBehind = false;
      const why = "the disk of the backup is slower than the writes";
      this.#source.fellBehind(why, () => this.#backup.backlog === 0);
    });
  }

  #lookLater(): void {
    this.#clock.wakeAt(this.#clock.now().mono + LOOK_MS, () => this.#look());
  }

  #look(): void {
    this.#lookLater();
    this.#idleLooks += 1;
    const tree = this.#tree;
    const isWrong = tree !== null && this.#source.missesDigest;
    if (isWrong) this.#wrong(tree);
    else if (tree !== null) this.#right(tree);
    const { giveUpMs } = this.#options;
    if (this.#idleLooks * LOOK_MS <= giveUpMs) return;
    const hint = tree === null && this.#backup.backlog === 0
      ? "check that the ensemble has a leader and can be reached"
      : isWrong
      ? COMPARE
      : "check the disk of the backup";
    const text = `nothing could be saved for ${Math.round(giveUpMs / 60_000)} min`;
    this.#fail(new Fault("TIMEOUT", text, { where: this.#options.path, hint }));
  }

  #right({ check }: Tree): void {
    this.#wrongAt = null;
    if (check.isSure) this.#wrongTrees = 0;
    this.#backup.whenSaved(() => void (this.#idleLooks = 0));
  }

  /** A restore refuses states that miss their digests. A single wrong digest is tolerated. */
  #wrong({ lastZxid }: Tree): void {
    this.#wrongAt ??= lastZxid;
    if (this.#wrongAt === lastZxid) return;
    const why = `the tree does not have the leader's digest at ${hex(lastZxid)}`;
    if (++this.#wrongTrees < WRONG_TREES_MAX) this.feed.distrust(why);
    else this.#fail(new Fault("CORRUPT", why, { hint: COMPARE }));
  }

  #halt(): void {
    this.#clock.wakeAt(null, () => {});
    this.feed.close();
  }

  #fail(fault: Fault): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#halt();
    this.#backup.close(() => {});
    this.#failed(fault);
  }
}
