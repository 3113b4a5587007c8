// Receives a database that an operator sends. It is written to a file as it arrives, then read into
// a tree in steps, between which the server keeps serving. peer.ts puts the tree in place.
//
// Must agree with Java's restore in what it accepts: a snapshot file with its zxid inside. It also
// accepts compressed snapshots and those of older servers.

import { Fault, isFault } from "../../../base/errors.ts";
import type { Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock, Disk } from "../../../ports.ts";
import type { StatPersisted } from "../../../codec/records/data.ts";
import { join } from "../../store/names.ts";
import {
  readSnapshotSteps,
  type SnapshotSink,
  type SnapshotTail,
} from "../../store/snapshot/reader.ts";
import { TreeLoader } from "../../tree/loader.ts";
import type { Tree, TreeOptions } from "../../tree/tree.ts";

export interface Loaded {
  readonly tree: Tree;
  /**
   * The zxid at which the snapshot was taken. An old server does not report it: then it is the
   * lowest possible one.
   */
  readonly zxid: Zxid;
}

/** No server reads a file of this name: it is neither that of a log nor that of a snapshot. */
const NAME = "restore-upload";
/** The magic number and the version. */
const BYTES_MIN = 8;
/** Bytes that wait for the disk before the sender is held. */
const UNWRITTEN_MAX = 4 << 20;
/** How long one reading step may keep others waiting. */
const SLICE: Millis = 10;
const CHECK_EVERY = 16 << 20;

export interface UploadPorts {
  readonly disk: Disk;
  readonly clock: Clock;
}

export interface UploadHandler {
  hold(on: boolean): void;
  /** One of these two is the last call. */
  loaded(loaded: Loaded): void;
  failed(fault: Fault): void;
}

/** Removes the file that an upload left behind when an earlier process ended. */
export function removeUploads(disk: Disk, dir: string): void {
  const path = join(dir, NAME);
  if (disk.size(path) !== null) disk.remove(path);
}

export class Upload {
  readonly #ports: UploadPorts;
  readonly #dir: string;
  readonly #reserve: number;
  readonly #treeOptions: TreeOptions;
  readonly #handler: UploadHandler;
  readonly #path: string;
  #size = 0;
  #unwritten = 0;
  #checked = 0;
  #isHeld = false;
  #isOver = false;

  /** `reserve`: bytes that must stay free on the disk of `dir`. `ports.clock` is the upload's own. */
  constructor(
    ports: UploadPorts,
    dir: string,
    reserve: number,
    treeOptions: TreeOptions,
    handler: UploadHandler,
  ) {
    this.#ports = ports;
    this.#dir = dir;
    this.#reserve = reserve;
    this.#treeOptions = treeOptions;
    this.#handler = handler;
    this.#path = join(dir, NAME);
  }

  /** A piece of the snapshot. It belongs to the upload from now on. */
  bytes(chunk: Uint8Array): void {
    if (!this.#isOver) this.#write(chunk);
  }

  /** The body is complete. */
  ended(): void {
    if (this.#isOver) return;
    if (this.#size < BYTES_MIN) {
      return this.#fail(
        new Fault("SHORT", "no snapshot is as short as that", { length: this.#size }),
      );
    }
    this.#ports.disk.flush(this.#path, (fault) => {
      if (this.#isOver) return;
      if (fault !== null) this.#fail(fault);
      else this.#load();
    });
  }

  /** The sender has disconnected. Calls no handler any more. False: it was over already. */
  cancel(): boolean {
    if (this.#isOver) return false;
    this.#isOver = true;
    this.#ports.clock.wakeAt(null, () => {});
    this.#discard();
    return true;
  }

  #write(chunk: Uint8Array): void {
    const { disk } = this.#ports;
    if (this.#size === 0) disk.resize(this.#path, 0);
    this.#unwritten += chunk.length;
    if (!this.#isHeld && this.#unwritten > UNWRITTEN_MAX) this.#hold(true);
    disk.write(this.#path, this.#size, chunk, (fault) => {
      this.#unwritten -= chunk.length;
      if (this.#isOver) return;
      if (fault !== null) return this.#fail(fault);
      if (this.#isHeld && this.#unwritten < UNWRITTEN_MAX / 2) this.#hold(false);
    });
    this.#size += chunk.length;
    if (this.#size - this.#checked >= CHECK_EVERY) this.#checkSpace();
  }

  /** The log is on the same disk: an upload must not fill it. */
  #checkSpace(): void {
    this.#checked = this.#size;
    this.#ports.disk.later("free", [this.#dir], (free) => {
      if (typeof free === "number" && free < this.#reserve) this.#failForSpace();
    });
  }

  #failForSpace(): void {
    this.#fail(
      new Fault("DISK_FULL", "the disk has no room for the database to be restored", {
        where: this.#dir,
        hint: "free space and try again; nothing was changed",
      }),
    );
  }

  #hold(on: boolean): void {
    this.#isHeld = on;
    this.#handler.hold(on);
  }

  #load(): void {
    const { disk, clock } = this.#ports;
    const sink = new Sink(this.#treeOptions);
    const steps = readSnapshotSteps(disk, this.#path, sink);
    const slice = (): void => {
      if (this.#isOver) return;
      const until = clock.now().mono + SLICE;
      try {
        do {
          const step = steps.next();
          if (step.done === true) return this.#finish(sink, step.value);
        } while (clock.now().mono < until);
      } catch (error) {
        if (!isFault(error)) throw error;
        return this.#fail(error);
      }
      clock.wakeAt(clock.now().mono, slice);
    };
    slice();
  }

  #finish(sink: Sink, tail: SnapshotTail): void {
    const tree = sink.finish();
    const { digest } = tail;
    const zxid = [tail.lastZxid, digest?.zxid ?? null, sink.newest]
      .reduce((max: Zxid, each) => (each !== null && each > max ? each : max), 0n);
    this.#isOver = true;
    this.#discard();
    // A snapshot that was taken while transactions were applied may mix their states. That is not
    // damage (storage.md 4.1).
    if (digest !== null && digest.digest !== tree.digest() && this.#treeOptions.digest) {
      this.#treeOptions.note("warn", "admin", "the snapshot's digest is not its tree's", {
        digest: digest.digest,
        tree: tree.digest(),
        hint: "it was taken while there were writes",
      });
    }
    this.#handler.loaded({ tree, zxid });
  }

  #fail(fault: Fault): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#discard();
    this.#handler.failed(fault);
  }

  #discard(): void {
    if (this.#size === 0) return;
    this.#ports.disk.release(this.#path);
    this.#ports.disk.discard(this.#path, () => {}); // if it stays, the next start removes it
  }
}

/** A loader that also notes the newest zxid among the nodes. */
class Sink implements SnapshotSink {
  newest: Zxid = 0n;
  readonly #loader: TreeLoader;

  constructor(options: TreeOptions) {
    this.#loader = new TreeLoader(options);
  }

  session(id: bigint, timeoutMs: number): void {
    this.#loader.session(id, timeoutMs);
  }

  acl(id: bigint, list: Parameters<TreeLoader["acl"]>[1]): void {
    this.#loader.acl(id, list);
  }

  node(path: string, data: Uint8Array | null, aclId: bigint, stat: StatPersisted): void {
    if (stat.mzxid > this.newest) this.newest = stat.mzxid;
    if (stat.pzxid > this.newest) this.newest = stat.pzxid;
    this.#loader.node(path, data, aclId, stat);
  }

  finish(): Tree {
    return this.#loader.finish();
  }
}
