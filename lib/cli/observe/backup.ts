// `zkpeer observe --backup DIR`: passes the observer's transactions to a backup (lib/backup). The
// observer starts with the newest state of the backup, so the leader sends only what came after it.

import { join } from "node:path";
import { Backup } from "../../backup/backup.ts";
import { rangesIn } from "../../backup/contents.ts";
import { Continuity } from "../../backup/continuity.ts";
import { historiesOf } from "../../backup/histories.ts";
import { rebuildSteps } from "../../backup/rebuild.ts";
import { finishRemains } from "../../backup/remains.ts";
import { type Fault, isFault } from "../../base/errors.ts";
import { epochOf, hex, type Zxid } from "../../base/ids.ts";
import { HostClock } from "../../host/clock.ts";
import { HostDisk } from "../../host/disk.ts";
import { exitCodeOf } from "../../host/process.ts";
import type { Peer } from "../../peer/peer.ts";
import type { Millis, Trace } from "../../ports.ts";
import type { Tree } from "../../tree/tree.ts";
import type { Txn } from "../../txn/txn.ts";
import { finished, written } from "../../wiring/saved_state.ts";
import type { OptionRow } from "../frame/args.ts";
import type { View, ViewContext } from "./observation.ts";
import { type ClaimedFolder, claimedFolder } from "../../host/claimed_folder.ts";

const HOUR_MS = 3_600_000;
const KEEP = "7d";
const UNITS: Readonly<Record<string, number>> = { m: 60_000, h: HOUR_MS, d: 24 * HOUR_MS };
const SIZES: Readonly<Record<string, number>> = { M: 2 ** 20, G: 2 ** 30, T: 2 ** 40 };

export const BACKUP_OPTIONS = [
  {
    name: "backup",
    value: "DIR",
    help: "write a continuous backup into this folder; zkpeer restore reads it",
  },
  {
    name: "keep",
    value: "TIME",
    help: `with --backup: how far back you can restore: 12h, 30d (default ${KEEP})`,
  },
  {
    name: "keep-size",
    value: "SIZE",
    help: "with --backup: also keep older states, up to this size of all files: 500M, 20G",
  },
] as const satisfies readonly OptionRow[];

export interface BackupOrder {
  readonly path: string;
  readonly keepMs: Millis;
  readonly keepBytes: number;
}

/** The settings of the backup, null without `--backup`, or an error message. */
export function backupOrder(
  options: Readonly<Record<"backup" | "keep" | "keep-size" | "data-dir", string | null>>,
): BackupOrder | null | string {
  const { backup: path, keep, "keep-size": size } = options;
  if (path === null) {
    const lone = keep !== null ? "--keep" : size !== null ? "--keep-size" : null;
    return lone === null ? null : `${lone} needs --backup`;
  }
  if (options["data-dir"] !== null) {
    return "--backup keeps its own data: leave out --data-dir";
  }
  const keepMs = amount(keep ?? KEEP, UNITS);
  if (keepMs === null) return `--keep wants a time such as 90m, 12h or 30d, not ${keep}`;
  const keepBytes = size === null ? 0 : amount(size, SIZES);
  if (keepBytes === null) return `--keep-size wants a size such as 500M, 20G or 1T, not ${size}`;
  return { path, keepMs, keepBytes };
}

function amount(text: string, units: Readonly<Record<string, number>>): number | null {
  const match = /^(\d{1,6})([a-zA-Z])$/.exec(text);
  const unit = units[match?.[2] ?? ""];
  return match === null || unit === undefined || Number(match[1]) === 0
    ? null
    : Number(match[1]) * unit;
}

/** Writes the backup, besides what another view shows. */
export class BackupView implements View {
  readonly ownsOutput: boolean;
  readonly #order: BackupOrder;
  readonly #context: ViewContext;
  readonly #shown: View;
  readonly #disk = new HostDisk();
  readonly #note: Trace["note"];
  #folder: ClaimedFolder | null = null;
  #backup: Backup | null = null;
  #peer: Peer | null = null;
  /** Null while no history can be continued. */
  #continuity: Continuity | null = null;
  /** Why the next history begins; empty for the first. */
  #why = "";
  #hasFailed = false;
  #whenFailed: () => void = () => {};

  constructor(context: ViewContext, order: BackupOrder, shown: View) {
    this.ownsOutput = shown.ownsOutput;
    this.#context = context;
    this.#order = order;
    this.#shown = shown;
    this.#note = context.ports.note;
  }

  /**
   * Opens the folder, and puts its newest state into the observer's data folder. Faults: DATA_DIR,
   * DISK, DISK_FULL.
   */
  async prepare(signal: AbortSignal): Promise<void> {
    const { path, keepMs, keepBytes } = this.#order;
    this.#folder = claimedFolder(path, {
      owner: "backup.pid",
      whose: "a backup",
      isOurs: () => historiesOf(this.#disk, path).length > 0,
    });
    finishRemains(this.#disk, path, this.#note);
    const last = await this.#newestState(signal);
    if (signal.aborted) return;
    const ports = { disk: this.#disk, newClock: () => new HostClock(), note: this.#note };
    const isTreeRight = (): boolean => this.#peer?.replica.isWrong === false;
    this.#backup = new Backup(ports, path, { keepMs, keepBytes, isTreeRight }, {
      failed: (fault) => this.#failed(fault),
    });
    if (last === null) return;
    this.#backup.resume(last);
    this.#continuity = this.#newContinuity(last);
  }

  started(peer: Peer): void {
    this.#peer = peer;
    this.#shown.started?.(peer);
  }

  joined(peer: Peer): void {
    this.#shown.joined(peer);
    const { tree } = peer;
    if (tree === null || this.#backup === null || this.#hasFailed) return;
    this.#continuity?.established();
    if (this.#continuity === null && !this.#begin(this.#backup, tree)) return;
    this.#backup.follow(tree);
  }

  left(): void {
    this.#continuity?.ended();
    this.#backup?.follow(null);
    this.#shown.left();
  }

  committed(txn: Txn): void {
    this.#continuity?.committed(txn);
    this.#shown.committed(txn);
  }

  treeReplaced(zxid: Zxid): void {
    this.#continuity?.treeReplaced(zxid);
    this.#shown.treeReplaced?.(zxid);
  }

  /** Completes the files, and lets the next observer use the folder. */
  async finish(asked: Promise<void>): Promise<void> {
    const backup = this.#backup;
    if (backup !== null && !this.#hasFailed) {
      await new Promise<void>((done) => {
        this.#whenFailed = done;
        backup.close(done);
      });
    }
    this.#folder?.release();
    await this.#shown.finish?.(asked);
  }

  #failed(fault: Fault): void {
    this.#hasFailed = true;
    this.#whenFailed();
    this.#note("error", "backup", "the backup ends", {
      why: fault.message,
      hint:
        "start it again when the disk has room and works; it goes on without a gap as long as " +
        "the ensemble still has the transactions that it missed",
    });
    this.#context.end(exitCodeOf(fault));
  }

  /** Begins a history with this tree; false when the disk fails. */
  #begin(backup: Backup, tree: Tree): boolean {
    if (this.#why !== "") {
      const text = "the backup has a gap, and begins again";
      this.#note("warn", "backup", text, { at: hex(tree.lastZxid), why: this.#why });
    }
    try {
      backup.begin(tree);
    } catch (error) {
      if (!isFault(error)) throw error;
      this.#failed(error);
      return false;
    }
    this.#continuity = this.#newContinuity(tree.lastZxid);
    this.#continuity.established();
    return true;
  }

  #newContinuity(last: Zxid): Continuity {
    return new Continuity(last, {
      final: (txn) => this.#backup?.append(txn),
      broken: (why) => {
        this.#why = why;
        this.#continuity = null;
        this.#backup?.follow(null);
      },
    });
  }

  /** The zxid of that state. Null: there is none, or it cannot be read. */
  async #newestState(signal: AbortSignal): Promise<Zxid | null> {
    const disk = this.#disk;
    const newest = historiesOf(disk, this.#order.path).at(-1);
    if (newest === undefined) return null;
    try {
      const range = rangesIn(disk, newest.path)[0];
      const { zxid } = range.last;
      const tree = await finished(rebuildSteps(disk, range.history, zxid, this.#note), signal);
      if (tree === null) return null;
      await written(disk, join(this.#context.config.dataDir, "version-2"), tree, epochOf(zxid));
      this.#note("info", "backup", "going on", { after: hex(zxid) });
      return zxid;
    } catch (error) {
      if (!isFault(error) || error.code.startsWith("DISK")) throw error;
      this.#why = `the last state of the backup cannot be used: ${error.message}`;
      return null;
    }
  }
}
