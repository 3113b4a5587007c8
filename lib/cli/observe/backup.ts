// `zkpeer observe --backup DIR`: passes the observer's transactions to a backup (lib/tools/backup). The
// observer starts with the newest state of the backup, so the leader sends only what came after it.

import { join } from "node:path";
import type { ProcessFamily } from "../../server/admin/prometheus.ts";
import { BACKUP_PID, hasBegun, historiesOf, readCovers } from "../../tools/backup/histories.ts";
import { openLosses } from "../../tools/backup/losses.ts";
import { Recorder, type RecorderOptions } from "../../tools/backup/recorder.ts";
import { resumeSteps, type Resumption } from "../../tools/backup/resume.ts";
import { Fault, isFault } from "../../base/errors.ts";
import { epochOf, type Zxid } from "../../base/ids.ts";
import { sourceOf } from "../../tools/feed/peer_source.ts";
import { HostDisk } from "../../host/disk/disk.ts";
import { exitCodeOf } from "../../host/system/process.ts";
import type { Peer } from "../../server/peer/peer.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { refuseJavaServerIn } from "../../host/wiring/java_servers.ts";
import { finished, written } from "../../host/wiring/saved_state.ts";
import type { View, ViewContext } from "./observation.ts";
import { type ClaimedFolder, claimedFolder } from "../../host/disk/claimed_folder.ts";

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
  #hasJoined = false;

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
    refuseJavaServerIn(path);
    this.#folder = claimedFolder(path, {
      owner: BACKUP_PID,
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
    const { config, ports } = this.#context;
    this.#recorder = new Recorder(
      sourceOf(peer, ports.disk),
      this.#resumption,
      { ...this.#options, patienceMs: config.syncLimitTicks * config.tickTimeMs },
      { ...ports, disk: this.#disk },
      (fault) => this.#failed(fault),
    );
  }

  joined(peer: Peer): void {
    this.#hasJoined = true;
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

  /** They are read from the files, so they promise no more than a restore would find. */
  families(): ProcessFamily[] {
    const gauge = (name: string, value: number): ProcessFamily => (
      { name, type: "gauge", samples: [{ labels: {}, value }] }
    );
    try {
      const histories = historiesOf(this.#disk, this.#options.path);
      const newest = histories.findLast((history) => hasBegun(this.#disk, history));
      const until = newest === undefined ? null : readCovers(this.#disk, newest).to;
      return [
        gauge("backup_saved_timestamp_seconds", Math.floor((until ?? 0) / 1000)),
        gauge("backup_open_losses", openLosses(this.#disk, histories).length),
      ];
    } catch (error) {
      if (!isFault(error)) throw error;
      return [gauge("backup_saved_timestamp_seconds", 0)];
    }
  }

  /** Completes the files, and lets the next observer use the folder. */
  async finish(asked: Promise<void>): Promise<void> {
    const recorder = this.#recorder;
    const fault = recorder && await new Promise<Fault | null>((done) => recorder.close(done));
    this.#folder?.release();
    await this.#shown.finish?.(asked);
    if (fault !== null) throw fault;
    if (!this.#context.io.signal.aborted || this.#hasSaved()) return;
    throw new Fault("TIMEOUT", "the backup was stopped before it had saved the ensemble's data", {
      where: this.#options.path,
      hint: "start it again, and let it run",
    });
  }

  #hasSaved(): boolean {
    const newest = this.#hasJoined ? historiesOf(this.#disk, this.#options.path).at(-1) : undefined;
    return newest !== undefined && hasBegun(this.#disk, newest);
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
