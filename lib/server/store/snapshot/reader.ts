// Reads snapshot files (storage.md 4): header, sessions, access lists, nodes, seals and the
// optional sections after them. The length of the rest after the first seal shows which sections
// exist, so settings do not matter and a file of any version can be loaded. Must agree with
// FileSnap and SnapStream of Java.

import { ADLER32_START, adler32OfView } from "../../../base/adler32.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import type { SessionId, Zxid } from "../../../base/ids.ts";
import { Input } from "../../../codec/bytes/input.ts";
import type { ReadingDisk } from "../reading_disk.ts";
import { type ACL, readStatPersisted, type StatPersisted } from "../../../codec/records/data.ts";
import {
  readAclEntry,
  readSnapshotDigest,
  type SnapshotDigest,
} from "../../../codec/records/disk.ts";
import { CONFIG_PATH } from "../../tree/tree.ts";
import { gunzipSource } from "./inflate.ts";
import {
  type Compression,
  compressionOf,
  type DataFile,
  filesOf,
  SNAPSHOT,
  TEMPORARY,
  zxidOfName,
} from "../names.ts";
import { SNAPPY_MAGIC, unsnappySource } from "./snappy.ts";
import { fileSource, RecyclingWindow, type Source, type Window } from "../window.ts";

export const SNAPSHOT_MAGIC = 0x5a4b534e;
export const SNAPSHOT_VERSION = 2;
export const SNAPSHOT_DBID = -1n;
const HEADER_SIZE = 16;
/** A seal: a checksum, and "/" with its length. */
export const SEAL_SIZE = 13;
const DIGEST_SIZE = 20;
const LAST_ZXID_SIZE = 8;
const STAT_AND_ACL_SIZE = 68;
const MZXID_FROM_END = 52;
const PZXID_FROM_END = 8;
const CONFIG_BYTES = new TextEncoder().encode(CONFIG_PATH);
/** At most this many of the newest snapshots are checked. */
const CANDIDATES = 100;

/** Receives the content of a snapshot in the order of the file, for example a TreeLoader. */
export interface SnapshotSink {
  session(id: SessionId, timeoutMs: number): void;
  acl(id: bigint, list: readonly ACL[] | null): void;
  /** `data` is a view that is valid only during the call. */
  node(path: string, data: Uint8Array | null, aclId: bigint, stat: StatPersisted): void;
  /** Gets each node before it is decoded. True: the sink has taken it, and `node` is not called. */
  record?(view: DataView, at: number): boolean;
}

/** For a reader that only checks the file. */
export const NO_SINK: SnapshotSink = { session() {}, acl() {}, node() {}, record: () => true };

export interface SnapshotTail {
  /** Zxid and tree digest at the end of the dump; null when the file has no such section. */
  readonly digest: SnapshotDigest | null;
  readonly lastZxid: Zxid | null;
  /** Unpacked length. */
  readonly length: number;
  /** The highest zxid in the stats. Java 3.5 and older write neither a digest nor the last zxid. */
  readonly newestChange: Zxid;
}

/** The highest zxid of which the snapshot with the name `zxid` shows a sign. */
export const reachOfTail = (zxid: Zxid, { digest, lastZxid, newestChange }: SnapshotTail): Zxid =>
  [digest?.zxid ?? zxid, lastZxid ?? zxid, newestChange].reduce((a, b) => a > b ? a : b, zxid);

/**
 * Reads a whole snapshot into `sink` and checks every seal. Faults name the file and the position
 * in the unpacked data: BAD_MAGIC, SHORT, LENGTH, CHECKSUM, TRAILING, CORRUPT.
 */
export function readSnapshot(
  disk: ReadingDisk,
  path: string,
  sink: SnapshotSink,
  progress: (offset: number) => void = () => {},
): SnapshotTail {
  const steps = readSnapshotSteps(disk, path, sink);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    progress(step.value);
  }
}

/**
 * The same in steps of some thousand nodes. Each step yields the position, and the caller can do
 * other work in between.
 */
export function* readSnapshotSteps(
  disk: ReadingDisk,
  path: string,
  sink: SnapshotSink,
): Generator<number, SnapshotTail, void> {
  const packing = packingOf(disk, path);
  const source = unpackedSource(disk, path, packing);
  const reader = new SnapshotReader(source, disk.size(path) ?? 0, path, packing);
  try {
    return yield* reader.read(sink);
  } catch (error) {
    if (!isFault(error) || error.detail.where?.startsWith(path)) throw error;
    throw new Fault(error.code, `the snapshot cannot be read: ${error.message}`, {
      where: `${path}, byte ${reader.offset}${reader.isPacked ? " unpacked" : ""}`,
      cause: error,
    });
  }
}

/**
 * How a snapshot is compressed. A server's file says so in its name, as in Java. One that went
 * through the AdminServer may have any name, so its first bytes decide.
 */
export function packingOf(disk: ReadingDisk, path: string): Compression {
  const named = compressionOf(path);
  if (named !== "none" || zxidOfName(path.split(/[/\\]/).at(-1) ?? "", SNAPSHOT) >= 0n) {
    return named;
  }
  const head = disk.read(path, 0, SNAPPY_MAGIC.length);
  if (head[0] === 0x1f && head[1] === 0x8b) return "gz";
  return SNAPPY_MAGIC.every((byte, i) => head[i] === byte) ? "snappy" : "none";
}

/** The content of a file, unpacked, for a {@link RecyclingWindow}. */
function unpackedSource(disk: ReadingDisk, path: string, packing: Compression): Source {
  const source = fileSource(disk, path);
  switch (packing) {
    case "gz":
      return gunzipSource(source);
    case "snappy":
      return lazily(() => unsnappySource(source));
    case "none":
      return fileSource(disk, path, 0, true);
  }
}

function lazily(make: () => Source): Source {
  let source: Source | null = null;
  return () => (source ??= make())();
}

/**
 * Quickly checks from its first or last bytes whether a file was written completely (storage.md
 * 4.3).
 */
export function looksWhole(disk: ReadingDisk, path: string): boolean {
  const size = disk.size(path) ?? 0;
  if (size < 10) return false;
  switch (compressionOf(path)) {
    case "gz": {
      const [first, second] = disk.read(path, 0, 2);
      return first === 0x1f && second === 0x8b;
    }
    case "snappy":
      return SNAPPY_MAGIC.every((byte, i) => disk.read(path, 0, 8)[i] === byte);
    case "none": {
      const mark = disk.read(path, size - 5, 5);
      return mark[0] === 0 && mark[1] === 0 && mark[2] === 0 && mark[3] === 1 && mark[4] === 0x2f;
    }
  }
}

/** Snapshots that look complete, newest first. */
export function wholeSnapshots(disk: ReadingDisk, dir: string, limit = CANDIDATES): DataFile[] {
  const whole: DataFile[] = [];
  for (const file of filesOf(disk, dir, SNAPSHOT).reverse()) {
    if (whole.length === limit) break;
    // A file that was never renamed was never completed.
    if (!file.name.endsWith(TEMPORARY) && isWhole(disk, file.path)) whole.push(file);
  }
  return whole;
}

/** False as well when a purge removes the file at this moment. */
function isWhole(disk: ReadingDisk, path: string): boolean {
  try {
    return looksWhole(disk, path);
  } catch (error) {
    if (!isFault(error) || disk.size(path) !== null) throw error;
    return false;
  }
}

class SnapshotReader {
  readonly isPacked: boolean;
  readonly #window: Window;
  readonly #limit: number;
  readonly #path: string;
  readonly #input = new Input(new Uint8Array(0));
  #sum = ADLER32_START;
  #newestChange: Zxid = 0n;

  constructor(source: Source, fileSize: number, path: string, packing: Compression) {
    this.#window = new RecyclingWindow(source);
    this.#path = path;
    this.isPacked = packing !== "none";
    // An impossible length must not make us read the whole file to find that out.
    this.#limit = this.isPacked ? 0x7fffffff : fileSize;
  }

  get offset(): number {
    return this.#window.offset;
  }

  *read(sink: SnapshotSink): Generator<number, SnapshotTail, void> {
    this.#header();
    this.#sessions(sink);
    this.#lists(sink);
    let nodes = 0;
    while (this.#node(sink)) {
      nodes += 1;
      if (nodes % 4096 === 0) yield this.offset;
    }
    this.#seal();
    const digest = this.#leavesOneOf(SEAL_SIZE + DIGEST_SIZE, 54) ? this.#digest() : null;
    const lastZxid = this.#leavesOneOf(SEAL_SIZE + LAST_ZXID_SIZE) ? this.#lastZxid() : null;
    if (this.#window.has(1)) this.#fail("TRAILING", "unknown bytes after the last seal");
    return { digest, lastZxid, length: this.offset, newestChange: this.#newestChange };
  }

  #header(): void {
    this.#need(HEADER_SIZE, "its header");
    if (this.#window.int() !== SNAPSHOT_MAGIC) this.#fail("BAD_MAGIC", "not a snapshot");
    this.#take(HEADER_SIZE);
  }

  #sessions(sink: SnapshotSink): void {
    for (let count = this.#count("sessions"); count > 0; count--) {
      this.#need(12, "a session");
      const id = this.#window.long();
      sink.session(id, this.#window.int(8));
      this.#take(12);
    }
  }

  #lists(sink: SnapshotSink): void {
    for (let count = this.#count("access lists"); count > 0; count--) {
      const input = this.#record((input) => readAclEntry(input));
      sink.acl(input.id, input.acl);
    }
  }

  /** Returns false at the path "/", which ends the nodes. */
  #node(sink: SnapshotSink): boolean {
    const window = this.#window;
    this.#need(4, "a path");
    const pathLength = this.#length(window.int(), "path", false);
    if (pathLength === 1) {
      this.#need(5, "a path");
      if (window.bytes[window.at + 4] === 0x2f) {
        this.#take(5);
        return false;
      }
    }
    this.#need(8 + pathLength, "a znode");
    const dataLength = this.#length(window.int(4 + pathLength), "data", true);
    const size = 8 + pathLength + Math.max(0, dataLength) + STAT_AND_ACL_SIZE;
    this.#need(size, "a znode");
    if (sink.record?.(window.view, window.at) !== true) {
      const input = this.#input.reset(window.bytes, window.at, window.at + size);
      const path = input.ustring() ?? "";
      const data = input.buffer();
      const acl = input.long();
      sink.node(path, data, acl, readStatPersisted(input));
    }
    this.#noteChange(size, pathLength);
    this.#take(size);
    return true;
  }

  #noteChange(size: number, pathLength: number): void {
    const { view, bytes, at } = this.#window;
    const mzxid = view.getBigInt64(at + size - MZXID_FROM_END);
    const pzxid = view.getBigInt64(at + size - PZXID_FROM_END);
    if (mzxid <= this.#newestChange && pzxid <= this.#newestChange) return;
    // Members also set this znode without a transaction.
    const isConfig = pathLength === CONFIG_BYTES.length &&
      CONFIG_BYTES.every((byte, i) => bytes[at + 4 + i] === byte);
    if (!isConfig) this.#newestChange = mzxid > pzxid ? mzxid : pzxid;
  }

  #seal(): void {
    this.#need(SEAL_SIZE, "a seal");
    const { bytes, at } = this.#window;
    const isRight = this.#window.long() === BigInt(this.#sum);
    if (!isRight) this.#fail("CHECKSUM", "wrong checksum in the seal");
    if (this.#window.int(8) !== 1 || bytes[at + 12] !== 0x2f) {
      this.#fail("CORRUPT", "the seal has no end mark");
    }
    this.#take(SEAL_SIZE);
  }

  #digest(): SnapshotDigest {
    const digest = this.#record((input) => readSnapshotDigest(input));
    this.#seal();
    return digest;
  }

  #lastZxid(): Zxid {
    this.#need(LAST_ZXID_SIZE, "the last zxid");
    const zxid = this.#window.long();
    this.#take(LAST_ZXID_SIZE);
    this.#seal();
    return zxid;
  }

  /** Whether the number of remaining bytes is one of these. */
  #leavesOneOf(...sizes: number[]): boolean {
    this.#window.has(Math.max(...sizes) + 1);
    return sizes.includes(this.#window.left);
  }

  #count(what: string): number {
    this.#need(4, `the number of ${what}`);
    const count = this.#window.int();
    if (count < 0) this.#fail("LENGTH", `${count} ${what}`);
    this.#take(4);
    return count;
  }

  #length(length: number, what: string, isNullable: boolean): number {
    if (length >= 0 && length <= this.#limit) return length;
    if (length === -1 && isNullable) return -1;
    return this.#fail("LENGTH", `impossible length ${length} of a ${what}`);
  }

  /** Reads a record of unknown length: tries again with more bytes until it is complete. */
  #record<T>(read: (input: Input) => T): T {
    const window = this.#window;
    for (let size = 64;; size *= 2) {
      const isAll = !window.has(size);
      const input = this.#input.reset(window.bytes, window.at, window.bytes.length);
      try {
        const record = read(input);
        this.#take(input.at - window.at);
        return record;
      } catch (error) {
        if (isAll || !isFault(error, "SHORT")) throw error;
      }
    }
  }

  #need(count: number, what: string): void {
    if (this.#window.has(count)) return;
    this.#fail("SHORT", `the file ends inside ${what}`);
  }

  #take(count: number): void {
    const { view, at } = this.#window;
    this.#sum = adler32OfView(this.#sum, view, at, at + count);
    this.#window.at = at + count;
  }

  #fail(
    code: "SHORT" | "LENGTH" | "BAD_MAGIC" | "CHECKSUM" | "CORRUPT" | "TRAILING",
    what: string,
  ): never {
    throw new Fault(code, `the snapshot cannot be read: ${what}`, {
      where: `${this.#path}, byte ${this.offset}${this.isPacked ? " unpacked" : ""}`,
    });
  }
}
