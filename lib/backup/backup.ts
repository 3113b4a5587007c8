// Writes the continuous backup of an ensemble. An observer passes it every final transaction once
// and in order, and the tree that they lead to. After a gap, it begins a new history.

import { isFault } from "../base/errors.ts";
import { type Epoch, hex, type Zxid } from "../base/ids.ts";
import type { Clock, Millis } from "../ports.ts";
import type { Tree } from "../tree/tree.ts";
import type { Txn } from "../txn/txn.ts";
import { historiesOf, historyFolder } from "./histories.ts";
import {
  type BackupPorts,
  type HistoryHandler,
  type HistoryOptions,
  HistoryWriter,
} from "./history_writer.ts";
import { type KeepOptions, planKeep, removeAll } from "./keep.ts";

const TICK_MS = 5_000;
const HOUR_MS = 3_600_000;
/** Snapshots in the kept time, besides the one from before it. */
const SNAPSHOTS_KEPT = 4;
const SNAPSHOT_MS_MIN = 5 * 60_000;
const SNAPSHOT_MS_MAX = 24 * HOUR_MS;

export interface BackupOptions extends KeepOptions, Omit<HistoryOptions, "snapshotEveryMs"> {}

export class Backup {
  readonly #ports: BackupPorts;
  readonly #path: string;
  readonly #options: BackupOptions;
  readonly #handler: Pick<HistoryHandler, "failed">;
  readonly #clock: Clock;
  #history: HistoryWriter | null = null;
  #purged: Millis;

  constructor(
    ports: BackupPorts,
    path: string,
    options: BackupOptions,
    handler: Pick<HistoryHandler, "failed">,
  ) {
    this.#ports = ports;
    this.#path = path;
    this.#options = options;
    this.#handler = handler;
    this.#clock = ports.newClock();
    this.#purged = this.#clock.now().mono;
    this.#tick();
  }

  /** Continues the newest history after `last`, its newest transaction. */
  resume(last: Zxid): void {
    const newest = historiesOf(this.#ports.disk, this.#path).at(-1);
    if (newest !== undefined) this.#history = this.#writer(newest.number, last);
  }

  /** Begins a history with this tree. Faults: DISK, DISK_FULL. */
  begin(tree: Tree): void {
    const { disk } = this.#ports;
    this.#history?.close(() => {});
    const number = (historiesOf(disk, this.#path).at(-1)?.number ?? 0) + 1;
    disk.makeDir(historyFolder(this.#path, number).files);
    this.#history = this.#writer(number, tree.lastZxid);
  }

  append(txn: Txn): void {
    this.#history?.append(txn);
  }

  /** The tree with exactly the appended transactions; null while there is none. */
  follow(tree: Tree | null): void {
    this.#history?.follow(tree);
  }

  /** Bytes of transactions that are not on disk yet. */
  get backlog(): number {
    return this.#history?.backlog ?? 0;
  }

  /** Calls `go` when the current state can be restored. Not called before the first snapshot. */
  whenSaved(go: () => void): void {
    this.#history?.whenSaved(go);
  }

  /** The ensemble has reached this epoch, perhaps without a transaction. */
  sawEpoch(epoch: Epoch): void {
    this.#history?.sawEpoch(epoch);
  }

  close(done: () => void): void {
    this.#clock.wakeAt(null, () => {});
    if (this.#history === null) done();
    else this.#history.close(done);
  }

  #writer(number: number, last: Zxid): HistoryWriter {
    const { keepMs, isTreeRight, patienceMs } = this.#options;
    const share = keepMs / SNAPSHOTS_KEPT;
    const snapshotEveryMs = Math.min(SNAPSHOT_MS_MAX, Math.max(SNAPSHOT_MS_MIN, share));
    const folder = historyFolder(this.#path, number);
    this.#ports.note("info", "backup", "writing", { in: folder.path, after: hex(last) });
    const options = { snapshotEveryMs, isTreeRight, patienceMs };
    return new HistoryWriter(this.#ports, folder, last, options, {
      failed: (fault) => this.#handler.failed(fault),
      snapshotTaken: () => this.#purge(),
    });
  }

  readonly #tick = (): void => {
    const { mono } = this.#clock.now();
    this.#clock.wakeAt(mono + TICK_MS, this.#tick);
    this.#history?.tick();
    if (mono - this.#purged >= HOUR_MS) this.#purge();
  };

  #purge(): void {
    const { disk, note } = this.#ports;
    const { mono, wall } = this.#clock.now();
    const failed = (why: string): void =>
      note("warn", "backup", "old files could not be removed", { why });
    this.#purged = mono;
    try {
      const paths = planKeep(disk, this.#path, wall, this.#options);
      if (paths.length === 0) return;
      removeAll(disk, paths, failed);
      note("info", "backup", "old files were removed", { files: paths.length });
    } catch (error) {
      if (!isFault(error)) throw error;
      failed(error.message);
    }
  }
}
