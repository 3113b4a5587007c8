// `zkpeer observe --backup DIR`: passes the observer's transactions to a backup (lib/backup). The
// observer starts with the newest state of the backup, so the leader sends only what came after it.

import { join } from "node:path";
import { historiesOf } from "../../backup/histories.ts";
import { Recorder, type RecorderOptions } from "../../backup/recorder.ts";
import { resumeSteps, type Resumption } from "../../backup/resume.ts";
import type { Fault } from "../../base/errors.ts";
import { epochOf, type Zxid } from "../../base/ids.ts";
import { sourceOf } from "../../feed/peer_source.ts";
import { HostDisk } from "../../host/disk.ts";
import { exitCodeOf } from "../../host/process.ts";
import type { Peer } from "../../peer/peer.ts";
import type { Txn } from "../../txn/txn.ts";
import { finished, written } from "../../wiring/saved_state.ts";
import type { OptionRow } from "../frame/args.ts";
import type { View, ViewContext } from "./observation.ts";
import { type ClaimedFolder, claimedFolder } from "../../host/claimed_folder.ts";

const HOUR_MS = 3_600_000;
const KEEP = "7d";
const GIVE_UP = "1h";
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
  {
    name: "give-up",
    value: "TIME",
    help:
      `with --backup: end with an error when nothing can be saved for this long (default ${GIVE_UP})`,
  },
] as const satisfies readonly OptionRow[];

export type BackupOrder = RecorderOptions;

/** The settings of the backup, null without `--backup`, or an error message. */
export function backupOrder(
  options: Readonly<
    Record<"backup" | "keep" | "keep-size" | "give-up" | "data-dir", string | null>
  >,
): BackupOrder | null | string {
  const { backup: path, keep, "keep-size": size, "give-up": giveUp } = options;
  if (path === null) {
    const lone = BACKUP_OPTIONS.find(({ name }) => options[name] !== null);
    return lone === undefined ? null : `--${lone.name} needs --backup`;
  }
  if (options["data-dir"] !== null) {
    return "--backup keeps its own data: leave out --data-dir";
  }
  const keepMs = amount(keep ?? KEEP, UNITS);
  if (keepMs === null) return `--keep wants a time such as 90m, 12h or 30d, not ${keep}`;
  const keepBytes = size === null ? 0 : amount(size, SIZES);
  if (keepBytes === null) return `--keep-size wants a size such as 500M, 20G or 1T, not ${size}`;
  const giveUpMs = amount(giveUp ?? GIVE_UP, UNITS);
  if (giveUpMs === null) return `--give-up wants a time such as 10m or 12h, not ${giveUp}`;
  return { path, keepMs, keepBytes, giveUpMs };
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
  readonly #options: RecorderOptions;
  readonly #context: ViewContext;
  readonly #shown: View;
  readonly #disk = new HostDisk();
  #folder: ClaimedFolder | null = null;
  #resumption: Omit<Resumption, "tree"> | null = null;
  #recorder: Recorder | null = null;

  constructor(context: ViewContext, options: RecorderOptions, shown: View) {
    this.ownsOutput = shown.ownsOutput;
    this.#context = context;
    this.#options = options;
    this.#shown = shown;
  }

  /**
   * Opens the folder, and puts its newest state into the observer's data folder. Faults: DATA_DIR,
   * DISK, DISK_FULL.
   */
  async prepare(signal: AbortSignal): Promise<void> {
    const { path } = this.#options;
    const { config, ports } = this.#context;
    this.#folder = claimedFolder(path, {
      owner: "backup.pid",
      whose: "a backup",
      isOurs: () => historiesOf(this.#disk, path).length > 0,
    });
    const found = await finished(resumeSteps(this.#disk, path, ports.note), signal);
    if (found === null) return;
    const { tree, ...resumption } = found;
    this.#resumption = resumption;
    if (tree === null) return;
    await written(this.#disk, join(config.dataDir, "version-2"), tree, epochOf(tree.lastZxid));
  }

  started(peer: Peer): void {
    this.#shown.started?.(peer);
    if (this.#resumption === null) return;
    const { ports } = this.#context;
    this.#recorder = new Recorder(
      sourceOf(peer, ports.disk),
      this.#resumption,
      this.#options,
      { ...ports, disk: this.#disk },
      (fault) => this.#failed(fault),
    );
  }

  joined(peer: Peer): void {
    this.#shown.joined(peer);
    this.#recorder?.feed.joined();
  }

  left(): void {
    this.#recorder?.feed.left();
    this.#shown.left();
  }

  committed(txn: Txn): void {
    this.#recorder?.feed.committed(txn);
    this.#shown.committed(txn);
  }

  treeReplaced(zxid: Zxid): void {
    this.#recorder?.feed.treeReplaced(zxid);
    this.#shown.treeReplaced?.(zxid);
  }

  /** Completes the files, and lets the next observer use the folder. */
  async finish(asked: Promise<void>): Promise<void> {
    const recorder = this.#recorder;
    const fault = recorder && await new Promise<Fault | null>((done) => recorder.close(done));
    this.#folder?.release();
    await this.#shown.finish?.(asked);
    if (fault !== null) throw fault;
  }

  #failed(fault: Fault): void {
    this.#context.log.note("error", "backup", "the backup ends", {
      why: fault.message,
      hint: "start it again when the cause is gone; it goes on without a gap as long as the " +
        "ensemble still has the transactions that it missed",
    });
    this.#context.end(exitCodeOf(fault));
  }
}
