// Files in virtual time. A process reads what it has written. After a crash, flushed data is there,
// and a random first part of the rest, possibly with an incomplete last write. Flushes can be slow
// or fail, the disk can be full, and old bytes can change. Must satisfy the same contract as the
// host's files (tests/support/contracts/disk.ts).

import { type DiskObstacle, Fault } from "../base/errors.ts";
import type { Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import { resultOf } from "../server/store/asking.ts";
import { LOG, SNAPSHOT, TEMPORARY, zxidOfName } from "../server/store/names.ts";
import type { Disk, Done, Later, LaterName } from "../ports.ts";
import { type CrashOutcome, LOG_HEADER, SimFile } from "./file.ts";
import { type Begun, type Call, type CallKind, OpenFile } from "./open_file.ts";
import { type Process, ProcessEnded, type SimRandom, type World } from "./world.ts";

export interface DiskHealth {
  readonly flushMin: Millis;
  readonly flushMax: Millis;
  /** One in this many flushes takes `flushSlow`; 0: never. */
  readonly slowOneIn: number;
  readonly flushSlow: Millis;
  /** One in this many flushes fails; 0: never. */
  readonly failOneIn: number;
  /** One in this many synchronous reads fails, as without free file handles; 0: never. */
  readonly readFailOneIn: number;
  /** Maximum total size of all files. */
  readonly capacity: number;
  /** Open files still work, as when the permissions of a folder have changed. */
  readonly refusesNewFiles?: boolean;
  /** The file system takes no new file for this reason. Open files still work. */
  readonly obstacle?: DiskObstacle;
}

export const GOOD_DISK: DiskHealth = {
  flushMin: 0.1,
  flushMax: 2,
  slowOneIn: 0,
  flushSlow: 0,
  failOneIn: 0,
  readFailOneIn: 0,
  capacity: Infinity,
};

const WRITE_BACK_MS: Millis = 100;

/** The content of a server's disk, which survives its processes. */
export class SimStorage {
  readonly world: World;
  readonly name: string;
  readonly files = new Map<string, SimFile>();
  readonly folders = new Set<string>(["/"]);
  /** Files whose removal or replacement is not durable: they may reappear. */
  readonly gone = new Map<string, SimFile>();
  readonly random: SimRandom;
  /** The time of a write in addition to its fixed part. */
  bytesPerMs = Infinity;
  /** While flushes are held, the calls of `later` wait too. */
  isFrozen = false;
  /** How often the disk was replaced by an empty one. */
  wipes = 0;
  /** The highest zxid on one of the replaced disks; its server had acknowledged it. */
  wipedUpTo: Zxid = -1n;
  /** Gets a view of each txn that has become durable in a log, perhaps more than once. */
  logged: ((txn: Uint8Array) => void) | null = null;
  #health: DiskHealth = GOOD_DISK;
  /** Since the current process began. */
  #wasIll = false;
  /** A bit has changed, and the disk was not replaced since. */
  #isRotten = false;
  /** Null: something has changed since it was computed. */
  #durable: Zxid | null = null;
  /** Logs that a crash left without a whole header. */
  readonly #headless: string[] = [];
  #callsLeft = 0;
  #die: (() => void) | null = null;
  /** Null: calls are executed. Otherwise: functions to call when they are executed again. */
  #held: (() => void)[] | null = null;

  constructor(world: World, name: string) {
    this.world = world;
    this.name = name;
    this.random = world.random(`disk ${name}`);
  }

  get health(): DiskHealth {
    return this.#health;
  }

  set health(health: DiskHealth) {
    this.#health = health;
    if (health !== GOOD_DISK) this.#wasIll = true;
  }

  /** Whether the disk has given the current process no reason to stop. */
  get isGood(): boolean {
    return !this.#wasIll && !this.#isRotten;
  }

  /** A process begins to use the disk. */
  begun(): void {
    this.#wasIll = this.#health !== GOOD_DISK;
  }

  get used(): number {
    let sum = 0;
    for (const file of this.files.values()) sum += file.length;
    return sum;
  }

  /** The process died or the power failed: unflushed data is lost in part or completely. */
  crash(random: CrashOutcome = this.random): void {
    this.#durable = null;
    this.release();
    for (const [path, file] of [...this.files]) {
      if (!file.isNamed && random.oneIn(2)) {
        this.files.delete(path);
        continue;
      }
      if (file.crash(random)) this.world.count("torn write at a crash");
      file.isNamed = true;
      if (file.length < LOG_HEADER && factsOf(path).isLog) this.#headless.push(path);
    }
    for (const [path, file] of this.gone) {
      if (!this.files.has(path) && random.oneIn(2)) this.files.set(path, file);
    }
    this.gone.clear();
  }

  /**
   * Removes logs of which a crash left less than a header. Java does not start on them, whoever
   * wrote them (SIMULATION.md, "Java's bugs that it does not have").
   */
  removeHeadless(): void {
    for (const path of this.#headless.splice(0)) {
      if ((this.files.get(path)?.length ?? LOG_HEADER) < LOG_HEADER) this.files.delete(path);
    }
  }

  /** Flushes and later calls wait for {@link release}; what was not flushed is at risk. */
  hold(): void {
    this.#held ??= [];
  }

  /** Like {@link hold}, but reads and looks at the free space wait too. */
  freeze(): void {
    this.hold();
    this.isFrozen = true;
  }

  release(): void {
    this.isFrozen = false;
    const held = this.#held ?? [];
    this.#held = null;
    for (const look of held) look();
  }

  /** Whether a flush must wait. `look` is called when it no longer must. */
  isHeld(look: () => void): boolean {
    this.#held?.push(look);
    return this.#held !== null;
  }

  /**
   * The system writes a file to the device after some time, even if its process has ended. Real
   * systems take seconds, but simulated servers write a snapshot every tenth of a second.
   */
  writeBack(path: string): void {
    const file = this.files.get(path);
    this.world.after(this.random.below(WRITE_BACK_MS), () => {
      if (file === undefined || this.files.get(path) !== file) return;
      file.settled();
      this.touched();
    });
  }

  /** Flips one bit of a file; false when there is none. */
  rot(path: string): boolean {
    const file = this.files.get(path);
    if (file === undefined || file.length === 0) return false;
    this.#isRotten = true;
    const at = this.random.below(file.length);
    file.rot(at, this.random.below(8));
    this.#durable = null;
    return true;
  }

  /** Repairs files with flipped bits, as an operator does from a backup. False if there are none. */
  restore(): boolean {
    this.#durable = null;
    return [...this.files.values()].filter((file) => file.restore()).length > 0;
  }

  /** A new, empty disk. */
  wipe(): void {
    if (this.durable > this.wipedUpTo) this.wipedUpTo = this.durable;
    this.#durable = null;
    this.files.clear();
    this.gone.clear();
    this.wipes += 1;
    this.#isRotten = false;
  }

  /** An operator removes the files of these names, while no process runs. */
  lose(isLost: (path: string) => boolean): void {
    if (this.durable > this.wipedUpTo) this.wipedUpTo = this.durable;
    this.#durable = null;
    for (const path of [...this.files.keys()].filter(isLost)) this.files.delete(path);
    this.gone.clear();
  }

  /** The process dies at a disk call, after `calls` more. */
  dieAfter(calls: number, die: () => void): void {
    this.#callsLeft = calls;
    this.#die = die;
  }

  /** Cancels {@link dieAfter}. */
  spare(): void {
    this.#die = null;
  }

  /** Before each call that changes something; throws when the process died there. */
  called(): void {
    if (this.#die === null || this.#callsLeft-- > 0) return;
    const die = this.#die;
    this.#die = null;
    die();
    throw new ProcessEnded();
  }

  /** Files were created, removed or replaced. */
  touched(): void {
    this.#durable = null;
  }

  /** The last transaction of a file may have changed. */
  tailMoved(path: string, before: Zxid, now: Zxid): void {
    if (before === now || !factsOf(path).isLog) return;
    if (now < before || this.#durable === null) this.#durable = null;
    else if (now > this.#durable) this.#durable = now;
  }

  /** The last zxid that the server would have after a crash. Used at every step. */
  get durable(): Zxid {
    if (this.#durable === null) {
      const { logTail, newestSnapshot } = this;
      this.#durable = logTail > newestSnapshot ? logTail : newestSnapshot;
    }
    return this.#durable;
  }

  /** The last transaction that a flush has made durable in the logs; −1: none. */
  get logTail(): Zxid {
    let tail: Zxid = -1n;
    for (const [path, file] of this.files) {
      if (file.tail > tail && factsOf(path).isLog) tail = file.tail;
    }
    return tail;
  }

  /** The zxid of the newest snapshot under its final name; −1: none. */
  get newestSnapshot(): Zxid {
    let newest: Zxid = -1n;
    for (const path of this.files.keys()) {
      const { snapshot } = factsOf(path);
      if (snapshot > newest) newest = snapshot;
    }
    return newest;
  }

  /** An empty file that is not in a folder yet. */
  newFile(path: string): SimFile {
    return new SimFile(factsOf(path).isLog ? (txn) => this.logged?.(txn) : null);
  }

  /** An operator writes a file. */
  put(path: string, text: string): void {
    const file = new SimFile();
    file.write(0, new TextEncoder().encode(text));
    file.settled();
    this.files.set(path, file);
  }

  /** A small file as text; null when it does not exist. */
  text(path: string): string | null {
    const file = this.files.get(path);
    return file === undefined ? null : new TextDecoder().decode(file.read(0, file.length));
  }
}

/** The disk as one process sees it. */
export class SimDisk implements Disk {
  readonly #storage: SimStorage;
  readonly #proc: Process;
  readonly #open = new Map<string, OpenFile>();

  constructor(storage: SimStorage, proc: Process) {
    this.#storage = storage;
    this.#proc = proc;
  }

  list(dir: string): string[] | null {
    this.#look(dir, "listing the folder");
    const folder = trimmed(dir);
    if (!this.#storage.folders.has(folder)) return null;
    const prefix = folder === "/" ? "/" : `${folder}/`;
    const names = new Set<string>();
    const note = (path: string): void => {
      if (!path.startsWith(prefix) || path === prefix) return;
      const end = path.indexOf("/", prefix.length);
      names.add(path.slice(prefix.length, end === -1 ? path.length : end));
    };
    for (const path of this.#storage.files.keys()) note(path);
    for (const path of this.#storage.folders) note(path);
    return [...names].sort();
  }

  makeDir(dir: string): void {
    let path = "";
    for (const part of trimmed(dir).split("/").slice(1)) {
      path += `/${part}`;
      this.#storage.folders.add(path);
    }
  }

  isWritable(dir: string): boolean {
    return this.#storage.folders.has(trimmed(dir));
  }

  size(path: string): number | null {
    this.#look(path, "reading the size of the file");
    return this.#storage.files.get(path)?.length ?? null;
  }

  read(path: string, from = 0, length?: number): Uint8Array {
    this.#look(path, "reading");
    const file = this.#existing(path, "reading");
    return file.read(from, length === undefined ? file.length : from + length);
  }

  truncate(path: string, length: number): void {
    const file = this.#existing(path, "setting the length");
    this.#storage.called();
    file.resize(length);
    file.rescan();
    file.settled();
    this.#storage.touched();
  }

  rewrite(path: string, from: number, to: number): void {
    const file = this.#existing(path, "rewriting a part of the file");
    this.#storage.called();
    file.write(from, file.read(from, to));
    file.settled();
    this.#storage.touched();
  }

  remove(path: string): void {
    this.#storage.called();
    this.#storage.files.delete(path);
    this.#storage.gone.delete(path);
    this.#storage.touched();
    this.release(path);
  }

  move(path: string, to: string): void {
    const file = this.#existing(path, "renaming");
    this.#storage.called();
    this.#storage.files.delete(path);
    this.#storage.gone.delete(path);
    this.#storage.files.set(to, file);
    this.#storage.touched();
    this.release(path);
  }

  replaceNow(path: string, bytes: Uint8Array): void {
    this.#storage.called();
    const fault = this.#noFolder(path) ?? this.#spaceFor(path, bytes.length);
    if (fault !== null) throw fault;
    const file = this.#storage.newFile(path);
    file.write(0, bytes.slice());
    file.settled();
    this.#storage.files.set(path, file);
    this.#storage.touched();
  }

  free(_path: string): number | null {
    const { capacity } = this.#storage.health;
    return capacity === Infinity ? null : Math.max(0, capacity - this.#storage.used);
  }

  obstacle(dir: string): DiskObstacle | null {
    return this.#storage.health.obstacle ?? (this.free(dir) === 0 ? "full" : null);
  }

  write(path: string, at: number, bytes: Uint8Array, done?: Done): void {
    const takes = 0.01 + bytes.length / this.#storage.bytesPerMs;
    this.#change(path, at + bytes.length, (file) => file.write(at, bytes.slice()), takes, done);
  }

  resize(path: string, length: number): void {
    this.#change(path, length, (file) => file.resize(length), 0.01);
  }

  flush(path: string, done: Done): void {
    this.#submit(path, (open) => this.#flushed(path, open), done, { isFlush: true });
  }

  rename(path: string, to: string, done: Done): void {
    this.#submit(path, (open) => this.#renamed(path, to, open), done, { isFlush: true });
    this.release(path);
  }

  release(path: string): void {
    this.#open.get(path)?.release();
  }

  discard(path: string, done: Done): void {
    this.#submit(path, () => {
      const file = this.#storage.files.get(path);
      this.#storage.files.delete(path);
      if (file !== undefined && file.isNamed) this.#storage.gone.set(path, file);
      this.#storage.touched();
      return { takes: 0.1, fault: null };
    }, done);
    this.release(path);
  }

  isReplaced(path: string, done: (isReplaced: boolean) => void): void {
    this.#proc.after(0, () => {
      const [open, named] = [this.#open.get(path)?.file, this.#storage.files.get(path)];
      done(Boolean(open && named && open !== named));
    });
  }

  later<Name extends LaterName>(...[name, args, done]: Later<Name>): void {
    const run = (): void => {
      if (this.#storage.isFrozen && this.#storage.isHeld(wake)) return;
      done(resultOf(this, name, args));
    };
    const wake = (): void => void this.#proc.after(0, run);
    wake();
  }

  /** A change after which the file has at least this many bytes. */
  #change(
    path: string,
    reach: number,
    change: (file: SimFile) => void,
    takes: Millis,
    done?: Done,
  ): void {
    this.#submit(path, (open) => {
      const length = (open.file ?? this.#storage.files.get(path))?.length ?? 0;
      const fault = this.#noWay(path, open) ?? this.#spaceFor(path, Math.max(0, reach - length));
      if (fault === null) this.#changed(path, this.#opened(path, open), change);
      return { takes, fault };
    }, done);
  }

  #renamed(path: string, to: string, open: OpenFile): Begun {
    const flush = this.#flushed(path, open);
    if (flush.fault !== null) return flush;
    const finish = (): Fault | null => {
      flush.finish?.();
      const file = this.#storage.files.get(path);
      if (file === undefined) return missing(path, "renaming");
      this.#storage.files.delete(path);
      this.#storage.files.set(to, file);
      this.#storage.touched();
      return null;
    };
    return { ...flush, finish };
  }

  /** The data is at risk until the flush ends. */
  #flushed(path: string, open: OpenFile): Begun {
    const { health, random, world } = this.#storage;
    const closed = this.#noWay(path, open);
    if (closed !== null) return { takes: 0, fault: closed };
    const span = health.flushMax - health.flushMin;
    let takes = health.flushMin + span * random.below(1000) / 1000;
    if (random.oneIn(health.slowOneIn)) {
      takes += health.flushSlow;
      world.count("slow flush");
    }
    const file = this.#opened(path, open);
    if (random.oneIn(health.failOneIn)) {
      world.count("failed flush");
      file.failed(random);
      return { takes, fault: new Fault("DISK", "flushing failed", { where: path }) };
    }
    const finish = (): null => {
      this.#changed(path, file, () => file.settled());
      return null;
    };
    return { takes, fault: null, finish };
  }

  #submit(path: string, call: Call, done: Done | undefined, kind: CallKind = {}): void {
    let open = this.#open.get(path);
    if (open === undefined) {
      open = new OpenFile(this.#proc, this.#storage);
      this.#open.set(path, open);
    }
    open.submit(call, done, kind);
  }

  #look(path: string, doing: string): void {
    const { health, random, world } = this.#storage;
    if (!random.oneIn(health.readFailOneIn)) return;
    world.count(`failed call: ${doing}`);
    throw new Fault("DISK", `${doing} failed: too many open files`, { where: path });
  }

  #existing(path: string, doing: string): SimFile {
    const file = this.#storage.files.get(path);
    if (file === undefined) throw missing(path, doing);
    return file;
  }

  /** The open file, or the one that has the path now, or a new one. */
  #opened(path: string, open: OpenFile): SimFile {
    const { files } = this.#storage;
    const file = open.file ?? files.get(path) ?? this.#storage.newFile(path);
    if (open.file === null && !files.has(path)) files.set(path, file);
    open.file = file;
    return file;
  }

  #changed(path: string, file: SimFile, change: (file: SimFile) => void): void {
    const before = file.tail;
    change(file);
    if (this.#storage.files.get(path) === file) this.#storage.tailMoved(path, before, file.tail);
    else this.#storage.world.count("a file without a name was changed");
  }

  #noWay(path: string, open: OpenFile): Fault | null {
    if (open.file !== null) return null;
    const { health, files } = this.#storage;
    const why = health.refusesNewFiles === true ? "permission denied" : health.obstacle;
    return why !== undefined && !files.has(path)
      ? new Fault("DISK", `opening failed: ${why}`, { where: path })
      : this.#noFolder(path);
  }

  #noFolder(path: string): Fault | null {
    return this.#storage.folders.has(factsOf(path).folder) ? null : missing(path, "opening");
  }

  #spaceFor(path: string, more: number): Fault | null {
    const { health } = this.#storage;
    if (health.capacity === Infinity || this.#storage.used + more <= health.capacity) return null;
    return new Fault("DISK_FULL", "no space left on the device", { where: path });
  }
}

/** What the name of a file says. */
interface PathFacts {
  readonly folder: string;
  readonly isLog: boolean;
  /** Of a snapshot under its final name; else −1. */
  readonly snapshot: Zxid;
}

/** Cached, because the same few paths are used at every step. */
const known = new Map<string, PathFacts>();
const KNOWN_MAX = 10_000;

function factsOf(path: string): PathFacts {
  const found = known.get(path);
  if (found !== undefined) return found;
  const slash = path.lastIndexOf("/");
  const name = path.slice(slash + 1);
  const facts: PathFacts = {
    folder: path.slice(0, slash) || "/",
    isLog: zxidOfName(name, LOG) !== -1n,
    snapshot: name.endsWith(TEMPORARY) ? -1n : zxidOfName(name, SNAPSHOT),
  };
  if (known.size >= KNOWN_MAX) known.clear();
  known.set(path, facts);
  return facts;
}

const trimmed = (dir: string): string =>
  dir.length > 1 && dir.endsWith("/") ? dir.slice(0, -1) : dir;

const missing = (path: string, doing: string): Fault =>
  new Fault("DISK", `${doing} ${path}: no such file`, { where: path, system: "ENOENT" });
