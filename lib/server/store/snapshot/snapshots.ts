// Takes snapshots of the attached tree, one at a time: later requests wait, and snapshots are
// cancelled when their tree is replaced. writer.ts writes the files.

import { assert } from "../../../base/assert.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import { hex, type Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Tree } from "../../tree/tree.ts";
import type { StoreOptions, StorePorts } from "../options.ts";
import { SnapshotPace } from "./pace.ts";
import { type SnapshotInfo, SnapshotWriter } from "./writer.ts";

export type SnapshotDone = (result: SnapshotInfo | Fault) => void;

interface Running {
  readonly writer: SnapshotWriter;
  readonly pace: SnapshotPace;
  readonly done: SnapshotDone;
}

export class Snapshots {
  tree: Tree | null = null;
  last: SnapshotInfo | null = null;
  /** Called before a snapshot has a file. */
  onBegun?: (zxid: Zxid) => void;
  /** Called after a snapshot, with the time it took and its last bytes. */
  onTaken: (snapshot: SnapshotInfo, millis: Millis, tail: Uint8Array) => void = () => {};
  readonly #ports: StorePorts;
  readonly #options: StoreOptions;
  #running: Running | null = null;
  #waiting: SnapshotDone[] = [];
  /** Number of unfinished files that are being removed. */
  #removing = 0;
  #whenRemoved: (() => void) | null = null;

  constructor(ports: StorePorts, options: StoreOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Takes a snapshot now, or after the one in progress. */
  take(dir: string, afterDurable: (zxid: Zxid, go: () => void) => void, done: SnapshotDone): void {
    if (this.#running !== null) {
      this.#waiting.push((result) =>
        isFault(result) ? done(result) : this.take(dir, afterDurable, done)
      );
      return;
    }
    const { tree } = this;
    assert(tree !== null, "snapshots are taken of an attached tree");
    const { disk, clock, note } = this.#ports;
    const begun = clock.now().mono;
    const options = {
      compression: this.#options.snapshotCompression || "none",
      digest: this.#options.digestEnabled,
      lastZxid: this.#options.serializeLastProcessedZxid,
      afterDurable,
      pace: new SnapshotPace(clock, tree),
    } as const;
    const writer: SnapshotWriter = new SnapshotWriter(disk, dir, tree, options, (result) => {
      this.#running = null;
      if (!isFault(result)) {
        this.last = result;
        const millis = Math.round(clock.now().mono - begun);
        this.onTaken(result, millis, writer.tail);
        note("info", "store", "snapshot taken", {
          file: result.path,
          bytes: result.size,
          znodes: result.nodes,
          millis,
        });
      }
      const waiting = this.#waiting;
      this.#waiting = [];
      done(result);
      for (const next of waiting) next(result);
    });
    this.#running = { writer, pace: options.pace, done };
    this.onBegun?.(writer.zxid);
    writer.start();
  }

  /** The log was flushed, and the replies were sent: a good moment for a slice. */
  lull(): void {
    this.#running?.pace.lull();
  }

  /**
   * Calls `done` when no unfinished file is left. Another server may use the folder then, and write
   * a file of the same name.
   */
  whenRemoved(done: () => void): void {
    if (this.#removing === 0) return done();
    this.#whenRemoved = done;
  }

  /** Cancels the snapshot in progress and the waiting ones, because their tree was replaced. */
  cancel(why: string): void {
    const running = this.#running;
    if (running === null) return;
    this.#removing += 1;
    running.writer.cancel(() => {
      this.#removing -= 1;
      if (this.#removing === 0) this.#whenRemoved?.();
    });
    this.#running = null;
    const fault = new Fault("PROTOCOL", `the snapshot was cancelled: ${why}`, {
      where: hex(running.writer.zxid),
    });
    const waiting = this.#waiting;
    this.#waiting = [];
    running.done(fault);
    for (const each of waiting) each(fault);
  }
}
