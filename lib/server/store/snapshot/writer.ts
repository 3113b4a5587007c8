// Writes a snapshot of a tree that continues to change (storage.md 4.1 and 4.2), in slices. Each
// slice is written when the disk has finished the previous one, so that neither slices nor queues
// grow with the tree. The file gets its final name only when all of it is durable: after a crash
// there is a complete snapshot or none. Java's uncompressed form does not guarantee that.

import { constants, deflateRawSync } from "node:zlib";
import { ADLER32_START, adler32OfView } from "../../../base/adler32.ts";
import { crc32, CRC32_START } from "../../../base/crc32.ts";
import type { Fault } from "../../../base/errors.ts";
import type { Zxid } from "../../../base/ids.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Disk } from "../../../ports.ts";
import {
  writeFileHeader,
  writeSeal,
  writeSnapshotDigest,
  writeSnapshotLastZxid,
} from "../../../codec/records/disk.ts";
import type { Tree } from "../../tree/tree.ts";
import { DIGEST_VERSION } from "../../../codec/txn/txn.ts";
import { tailOf } from "../file_end.ts";
import { type Compression, join, snapshotName, TEMPORARY } from "../names.ts";
import { SNAPSHOT_DBID, SNAPSHOT_MAGIC, SNAPSHOT_VERSION } from "./reader.ts";
import { SLICE, type SnapshotPace } from "./pace.ts";
import { snappyChunks, snappyHeader } from "./snappy.ts";

/**
 * A flush follows after this many bytes, so that a flush of the log never waits for too much data.
 */
const FLUSH_EVERY = 1 << 21;

/** The optional sections to write. */
export interface SnapshotSections {
  readonly digest: boolean;
  /** `serializeLastProcessedZxid.enabled`. */
  readonly lastZxid: boolean;
}

export interface SnapshotOptions extends SnapshotSections {
  readonly compression: Compression;
  /** Without it, one slice follows the other. */
  readonly pace?: SnapshotPace;
  /** Calls `go` when the log is durable up to `zxid`; at once if it is. */
  afterDurable(zxid: Zxid, go: () => void): void;
}

export interface SnapshotInfo {
  readonly path: string;
  readonly zxid: Zxid;
  /** Length of the file. */
  readonly size: number;
  readonly nodes: number;
}

type SnapshotDone = (result: SnapshotInfo | Fault) => void;

export class SnapshotWriter {
  readonly zxid: Zxid;
  /** The last bytes of the file, once it is complete. */
  tail: Uint8Array = new Uint8Array(0);
  readonly #disk: Disk;
  readonly #tree: Tree;
  readonly #dump: ReturnType<Tree["dump"]>;
  readonly #options: SnapshotOptions;
  readonly #path: string;
  readonly #temporary: string;
  readonly #done: SnapshotDone;
  readonly #packer: Packer;
  readonly #out = new Output(SLICE + 4096);
  #sum = ADLER32_START;
  #size = 0;
  #unflushed = 0;
  #isOver = false;

  /** Captures the current state of the tree. Nothing is written before {@link start}. */
  constructor(disk: Disk, dir: string, tree: Tree, options: SnapshotOptions, done: SnapshotDone) {
    this.#disk = disk;
    this.#tree = tree;
    this.#dump = tree.dump();
    this.zxid = this.#dump.zxid;
    this.#options = options;
    this.#path = join(dir, snapshotName(this.zxid, options.compression));
    this.#temporary = this.#path + TEMPORARY;
    this.#done = done;
    this.#packer = packerOf(options.compression);
  }

  start(): void {
    this.#disk.resize(this.#temporary, 0); // removes the remains of an earlier attempt
    writeSnapshotHead(this.#out);
    this.#next();
  }

  /** Writes the whole snapshot at once, uncompressed. Only for an almost empty tree. */
  static writeNow(disk: Disk, dir: string, tree: Tree, sections: SnapshotSections): void {
    const out = new Output();
    const dump = tree.dump();
    writeSnapshotHead(out);
    while (!dump.fill(out, SLICE));
    writeSnapshotTail(out, ADLER32_START, tree, sections);
    disk.replaceNow(join(dir, snapshotName(dump.zxid, "none")), out.view());
  }

  /** Cancels the snapshot; `done` is not called. `removed`: the unfinished file is gone. */
  cancel(removed: () => void = () => {}): void {
    if (this.#isOver) return removed();
    this.#isOver = true;
    this.#dump.cancel();
    this.#disk.discard(this.#temporary, removed);
  }

  #next(): void {
    const { pace } = this.#options;
    if (pace === undefined) this.#writeSlice(SLICE);
    else pace.next((size) => this.#writeSlice(size));
  }

  #writeSlice(size: number): void {
    if (this.#isOver) return;
    const out = this.#out;
    const isLast = this.#dump.fill(out, size);
    const isShort = size < SLICE && out.size < SLICE;
    if (isShort && !isLast) return this.#next(); // short slices share one write
    if (isLast) writeSnapshotTail(out, this.#sum, this.#tree, this.#options);
    else this.#sum = adler32OfView(this.#sum, out.dataView, 0, out.size);
    const bytes = this.#packer(out.view(), isLast);
    if (isLast) this.tail = tailOf(bytes);
    const at = this.#size;
    this.#size += bytes.length;
    this.#unflushed += bytes.length;
    this.#disk.write(this.#temporary, at, bytes, (fault) => {
      if (this.#isOver) return;
      if (fault !== null) return this.#failed(fault);
      if (isLast) return this.#finish();
      out.rewind(0); // the disk owned the bytes until now
      if (this.#unflushed < FLUSH_EVERY) return this.#next();
      this.#unflushed = 0;
      this.#disk.flush(this.#temporary, (fault) => {
        if (this.#isOver) return;
        if (fault !== null) this.#failed(fault);
        else this.#next();
      });
    });
  }

  /** The snapshot may contain effects of recent transactions, so the log must be durable first. */
  #finish(): void {
    this.#options.afterDurable(this.#tree.lastZxid, () => {
      if (!this.#isOver) this.#rename();
    });
  }

  #rename(): void {
    this.#disk.rename(this.#temporary, this.#path, (fault) => {
      if (this.#isOver) return;
      if (fault !== null) return this.#failed(fault);
      this.#isOver = true;
      this.#done({
        path: this.#path,
        zxid: this.zxid,
        size: this.#size,
        nodes: this.#dump.nodesWritten,
      });
    });
  }

  #failed(fault: Fault): void {
    this.#disk.release(this.#temporary);
    this.cancel();
    this.#done(fault);
  }
}

export function writeSnapshotHead(out: Output): void {
  writeFileHeader(out, { magic: SNAPSHOT_MAGIC, version: SNAPSHOT_VERSION, dbid: SNAPSHOT_DBID });
}

/**
 * Writes seals and sections after the nodes. `sum` covers everything that was written before `out`.
 */
export function writeSnapshotTail(
  out: Output,
  sum: number,
  tree: Tree,
  sections: SnapshotSections,
): void {
  let summed = 0;
  const seal = () => {
    sum = adler32OfView(sum, out.dataView, summed, out.size);
    summed = out.size;
    writeSeal(out, { checksum: BigInt(sum), mark: "/" });
  };
  seal();
  if (sections.digest) {
    writeSnapshotDigest(out, {
      zxid: tree.lastZxid,
      digestVersion: DIGEST_VERSION,
      digest: tree.digest(),
    });
    seal();
  }
  if (sections.lastZxid) {
    writeSnapshotLastZxid(out, { zxid: tree.lastZxid });
    seal();
  }
}

/** Converts bytes for the file. May return its argument or its own memory. */
type Packer = (bytes: Uint8Array, isLast: boolean) => Uint8Array;

function packerOf(compression: Compression): Packer {
  switch (compression) {
    case "none":
      return (bytes) => bytes;
    case "gz":
      return gzipPacker();
    case "snappy":
      return snappyPacker();
  }
}

/**
 * Writes one gzip member. Each slice is packed separately and ends at a byte boundary (a sync
 * flush), so that slices can be joined and no packer has to keep state.
 */
function gzipPacker(): Packer {
  const header = Uint8Array.of(0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff);
  let isFirst = true;
  let sum = CRC32_START;
  let size = 0;
  return (bytes, isLast) => {
    const packed = deflateRawSync(bytes, {
      level: 4,
      finishFlush: isLast ? constants.Z_FINISH : constants.Z_SYNC_FLUSH,
    });
    sum = crc32(sum, bytes);
    size = (size + bytes.length) >>> 0;
    const before = isFirst ? header.length : 0;
    const whole = new Uint8Array(before + packed.length + (isLast ? 8 : 0));
    if (isFirst) whole.set(header);
    isFirst = false;
    whole.set(packed, before);
    if (isLast) {
      const view = new DataView(whole.buffer);
      view.setUint32(whole.length - 8, sum, true);
      view.setUint32(whole.length - 4, size, true);
    }
    return whole;
  };
}

function snappyPacker(): Packer {
  let isFirst = true;
  return (bytes) => {
    const chunks = snappyChunks(bytes);
    if (!isFirst) return chunks;
    isFirst = false;
    const header = snappyHeader();
    const whole = new Uint8Array(header.length + chunks.length);
    whole.set(header);
    whole.set(chunks, header.length);
    return whole;
  };
}
