// The part of the tree that a capture shows. Writes change it. Lists and Stats add the znodes from
// before the capture, and correct it where writes were not captured. Its size has a limit, beyond
// which znodes are only counted at their parent.

import { Buffer } from "node:buffer";
import type { SessionId } from "../../../../base/ids.ts";
import { isLockNode, listBytes, sequenceOf } from "../../../../server/usage/state/definitions.ts";
import { DATA_BYTES_MIN } from "../../../../server/usage/state/look.ts";
import { NO_PATH, OTHER_PATH } from "../../paths.ts";
import { type Actor, type ActorKey, keyOf } from "../applications/actors.ts";
import { parentPath } from "../applications/patterns.ts";
import { Below, type Kind, nameOf, type Owner, Znode } from "./znode.ts";

/** In znodes with a short path. Half of the room is reserved for those that can get a row. */
const ROOM = 200_000;
const SHORT_PATH = 128;
const PATH_MAX = 1024;
/** An event, a list and a reply may tell of the same delete, so this many deletes are remembered. */
const GONE_MAX = 4096;

export interface Write {
  readonly actor: Actor;
  readonly zxid: number;
  readonly time: number;
  readonly isBatched: boolean;
}

/** What a reply says about a znode. */
export interface Sighting {
  readonly bytes: number;
  /** Null if the capture lacks the Stat. */
  readonly stat: {
    readonly children: number;
    readonly owner: SessionId | null;
    readonly ctime: number | null;
  } | null;
  readonly address: string | null;
}

export interface Listing {
  readonly actor: Actor;
  readonly count: number;
  readonly bytes: number;
  /** Null if they were not read. */
  readonly names: Iterable<string> | null;
}

export class Picture {
  /** The znodes that have had children, and those with much data. */
  readonly parents = new Map<Znode, Below>();
  readonly large = new Set<Znode>();
  readonly owners = new Map<ActorKey, Owner>();
  /** A znode that could have had a row did not fit. */
  hasOverflowed = false;
  readonly #znodes = new Map<string, Znode>([["/", new Znode("/", null)]]);
  /** By the number of a path. A lookup by its text takes several times as long. */
  readonly #numbered: (Znode | null)[] = [null];
  #gone: readonly [Set<string>, Set<string>] = [new Set(), new Set()];
  readonly #room: number;
  #used = 0;

  constructor(room: number = ROOM) {
    this.#room = room;
  }

  get(path: string, number: number = NO_PATH): Znode | null {
    const numbered = number < this.#numbered.length ? this.#numbered[number] : null;
    return numbered ?? this.#withNumber(this.#znodes.get(path) ?? null, number);
  }

  #withNumber(znode: Znode | null, number: number): Znode | null {
    if (znode === null || number <= OTHER_PATH || znode.number !== NO_PATH) return znode;
    while (this.#numbered.length <= number) this.#numbered.push(null);
    znode.number = number;
    return this.#numbered[number] = znode;
  }

  // ---- writes ---------------------------------------------------------------------------------------

  created(path: string, kind: Kind, bytes: number, write: Write): void {
    const { actor, zxid, time, isBatched } = write;
    let znode = this.get(path);
    if (!this.#admits(path) || (znode !== null && znode.createdAt !== null && zxid <= znode.zxid)) {
      return;
    }
    const parent = this.#reach(parentPath(path), true);
    if (parent === null) return;
    // The reply to another client's read may overtake the reply to the create.
    const isCounted = zxid <= Math.max(parent.toldZxid, znode?.toldZxid ?? -1);
    if (znode !== null && !isCounted) {
      this.#remove(znode);
      znode = null;
    }
    const below = this.#below(parent);
    if (znode === null && isCounted && below.unnamed > 0) this.#count(parent, -1, false);
    if (znode?.isFound) this.#setFound(znode, false);
    znode ??= this.#add(parent, path, kind === "ephemeral" || bytes >= DATA_BYTES_MIN);
    parent.zxid = Math.max(parent.zxid, zxid);
    below.adder = actor;
    this.#upFrom(parent, (sums) => {
      sums.fresh += 1;
      if (kind !== "persistent") return;
      sums.persistent += 1;
      if (bytes === 0) sums.empty += 1;
      sums.isBatched ||= isBatched;
      sums.creator = actor;
    });
    if (znode === null) return this.#count(parent, 1, false);
    this.#resize(znode, bytes);
    znode.kind = kind;
    znode.createdAt = time;
    znode.zxid = zxid;
    if (bytes >= DATA_BYTES_MIN) znode.writer = actor;
    if (kind === "ephemeral") this.#own(znode, actor);
  }

  written(path: string, number: number, bytes: number, { actor, zxid }: Write): void {
    const isLarge = bytes >= DATA_BYTES_MIN;
    const znode = this.get(path, number) ?? this.#discover(path, isLarge, number);
    if (znode === null || (bytes === znode.bytes && !isLarge)) return;
    znode.zxid = Math.max(znode.zxid, zxid);
    znode.writer = isLarge ? actor : null;
    this.#resize(znode, bytes);
  }

  /** `kind`: what the delete itself shows. */
  deleted(path: string, kind: Kind, zxid: number): void {
    const known = this.get(path);
    if (!this.#admits(path) || (known === null && this.#gone.some((gone) => gone.has(path)))) {
      return;
    }
    const parent = this.#reach(parentPath(path), true);
    if (parent === null || (known === null && zxid <= parent.toldZxid)) return;
    parent.zxid = Math.max(parent.zxid, zxid);
    const znode = known ?? this.#discover(path, true);
    if (znode === null) {
      if (this.#below(parent).unnamed > 0) this.#count(parent, -1, false);
      return this.#countDelete(parent, kind, false);
    }
    if (znode.kind === "unknown") znode.kind = kind;
    this.#remove(znode);
  }

  /** The session is over. */
  ended(key: ActorKey, zxid: number): void {
    for (const { path } of this.owners.get(key)?.znodes ?? []) {
      this.deleted(path, "ephemeral", zxid);
    }
  }

  // ---- replies, which return false if they are out of date ------------------------------------------

  missing(path: string, zxid: number): boolean {
    const znode = this.get(path);
    if (znode !== null && znode.zxid > zxid) return false;
    if (znode !== null) this.#remove(znode);
    return true;
  }

  sighted(path: string, { bytes, stat, address }: Sighting, zxid: number, number: number): boolean {
    const known = this.get(path, number);
    if (this.#isOutdated(known, path, zxid)) return false;
    const matters = bytes >= DATA_BYTES_MIN ||
      (stat !== null && (stat.owner !== null || stat.children > 0));
    const znode = known ?? this.#discover(path, matters, number);
    if (znode === null) return true;
    this.#resize(znode, bytes);
    if (stat === null) return true;
    znode.ctime = stat.ctime;
    znode.address = address ?? znode.address;
    if (znode.kind === "unknown") znode.kind = stat.owner === null ? "persistent" : "ephemeral";
    if (stat.owner !== null && znode.kind === "ephemeral") this.#own(znode, stat.owner);
    this.#told(znode, stat.children, zxid);
    return true;
  }

  listed(
    path: string,
    { actor, count, bytes, names }: Listing,
    zxid: number,
    number: number = NO_PATH,
  ): boolean {
    const known = this.get(path, number);
    const isCurrent = !this.#isOutdated(known, path, zxid);
    // Each list of a busy znode may be out of date, and the first one still tells its size.
    if (!isCurrent && known?.below?.lister !== null) return false;
    const znode = known ?? this.#discover(path, count > 0, number);
    if (znode === null) return true;
    if (isCurrent && names !== null && count + znode.childCount > 0) this.#named(znode, names);
    this.#told(znode, count, zxid);
    const { below } = znode;
    if (below === null) return true;
    below.lister = actor;
    const rest = bytes - listBytes(count, below.nameBytes);
    below.unnamedLength = below.unnamed > 0 ? Math.max(1, rest / below.unnamed) : null;
    return isCurrent;
  }

  #isOutdated(znode: Znode | null, path: string, zxid: number): boolean {
    if (znode !== null) return Math.max(znode.zxid, znode.toldZxid) > zxid;
    if (!this.#gone.some((gone) => gone.has(path))) return false;
    return (this.get(parentPath(path))?.zxid ?? Infinity) > zxid;
  }

  #named(znode: Znode, names: Iterable<string>): void {
    const prefix = znode.parent === null ? "/" : `${znode.path}/`;
    const present = new Set(Array.from(names, (name) => this.#reach(prefix + name, false)));
    if (znode.below === null) return;
    znode.below.isNamed = true;
    for (const child of znode.below.children) if (!present.has(child)) this.#remove(child);
  }

  #told(znode: Znode, children: number, zxid: number): void {
    const change = Math.max(children - znode.childCount, -(znode.below?.unnamed ?? 0));
    if (change !== 0) this.#count(znode, change, !isCountKnown(znode));
    znode.toldZxid = Math.max(znode.toldZxid, zxid);
  }

  // ---- the tree and its sums ------------------------------------------------------------------------

  /** A znode that exists, although its creation may not have been seen. Null: it has no room. */
  #reach(path: string, matters: boolean): Znode | null {
    return this.get(path) ?? this.#discover(path, matters);
  }

  #discover(path: string, matters: boolean, number: number = NO_PATH): Znode | null {
    if (!this.#admits(path)) return null;
    const parent = this.#reach(parentPath(path), matters);
    const znode = parent && this.#add(parent, path, matters);
    if (parent === null || znode === null) return null;
    const wasCounted = this.#below(parent).unnamed > 0;
    const isFound = wasCounted ? parent.createdAt === null : !isCountKnown(parent);
    if (wasCounted) this.#count(parent, -1, isFound);
    if (isFound) this.#setFound(znode, true);
    if (isLockNode(path)) this.#below(parent).isQueue = true;
    return this.#withNumber(znode, number);
  }

  #admits(path: string): boolean {
    this.hasOverflowed ||= path.length > PATH_MAX;
    return path.length <= PATH_MAX && path[0] === "/" && path[path.length - 1] !== "/";
  }

  #add(parent: Znode, path: string, matters: boolean): Znode | null {
    if (this.#used >= (matters ? this.#room : this.#room / 2)) {
      this.hasOverflowed ||= matters;
      return null;
    }
    const [znode, below] = [new Znode(path, parent), this.#below(parent)];
    this.#used += roomOf(path);
    this.#znodes.set(path, znode);
    below.children.add(znode);
    below.nameBytes += Buffer.byteLength(nameOf(path));
    this.#upFrom(parent, (sums) => sums.znodes += 1);
    return znode;
  }

  #remove(znode: Znode): void {
    const { path, parent, owner } = znode;
    if (parent === null) return;
    if (znode.below !== null) {
      for (const child of znode.below.children) this.#remove(child);
      this.#count(znode, -znode.below.unnamed, false);
      this.parents.delete(znode);
    }
    const below = this.#below(parent);
    this.#resize(znode, 0);
    this.#countDelete(parent, isInLine(znode) ? "ephemeral" : znode.kind, isNewAndPlain(znode));
    this.#upFrom(parent, (sums) => sums.znodes -= 1);
    below.children.delete(znode);
    below.nameBytes -= Buffer.byteLength(nameOf(path));
    this.#znodes.delete(path);
    this.#numbered[znode.number] = null;
    this.#used -= roomOf(path);
    owner?.znodes.delete(znode);
    if (owner?.znodes.size === 0) this.owners.delete(owner.key);
    if (this.#gone[0].add(path).size >= GONE_MAX) this.#gone = [new Set(), this.#gone[0]];
  }

  /** A znode of an unknown kind counts as persistent, so that no growth is made up. */
  #countDelete(parent: Znode, kind: Kind, wasEmpty: boolean): void {
    if (kind !== "persistent" && kind !== "unknown") return;
    this.#upFrom(parent, (sums) => {
      sums.persistent -= 1;
      sums.removed += 1;
      if (wasEmpty) sums.empty -= 1;
    });
  }

  /** Changes the number of children without a name. */
  #count(parent: Znode, change: number, areFound: boolean): void {
    this.#below(parent).unnamed += change;
    if (areFound) this.#below(parent).foundChildren += change;
    this.#upFrom(parent, (sums) => {
      sums.znodes += change;
      if (areFound) sums.found += change;
    });
  }

  #setFound(znode: Znode, isFound: boolean): void {
    const { path, parent, owner } = znode;
    if (parent === null) return;
    const change = isFound ? 1 : -1;
    this.#below(parent).foundChildren += change;
    znode.isFound = isFound;
    this.#upFrom(parent, (sums) => sums.found += change);
    if (sequenceOf(path) !== null) this.#below(parent).foundInLine += change;
    if (owner !== null) owner.found += change;
  }

  #resize(znode: Znode, bytes: number): void {
    const before = znode.bytes;
    if (bytes === before) return;
    const emptied = isNewAndPlain(znode) ? Number(bytes === 0) - Number(before === 0) : 0;
    znode.bytes = bytes;
    this.#upFrom(znode.parent, (sums) => {
      sums.bytes += bytes - before;
      sums.empty += emptied;
    });
    if (bytes >= DATA_BYTES_MIN) this.large.add(znode);
    else if (before >= DATA_BYTES_MIN) this.large.delete(znode);
  }

  #own(znode: Znode, actor: Actor): void {
    const { parent } = znode;
    if (znode.owner !== null || parent === null) return;
    const key = keyOf(actor);
    const owner = this.owners.get(key) ??
      { actor, key, znodes: new Set<Znode>(), found: 0, fresh: 0, path: parent.path };
    this.owners.set(key, owner);
    znode.owner = owner;
    owner.znodes.add(znode);
    if (sequenceOf(znode.path) !== null) this.#below(parent).isQueue = true;
    if (znode.isFound) return void (owner.found += 1);
    owner.fresh += 1;
    owner.path = parent.path;
  }

  #below(znode: Znode): Below {
    if (znode.below === null) this.parents.set(znode, znode.below = new Below());
    return znode.below;
  }

  #upFrom(first: Znode | null, change: (sums: Below) => unknown): void {
    for (let znode = first; znode !== null; znode = znode.parent) change(this.#below(znode));
  }
}

/** A list does not say which children are ephemeral. In a queue, those with a number are taken to be. */
export const isInLine = ({ kind, path, parent }: Znode): boolean =>
  parent?.below?.isQueue === true && (kind === "ephemeral" || kind === "unknown") &&
  sequenceOf(path) !== null;

/** Then any further child is new. */
const isCountKnown = ({ toldZxid, createdAt }: Znode): boolean =>
  toldZxid >= 0 || createdAt !== null;

/** Such a znode is in the sums `persistent` and `empty`. */
const isNewAndPlain = ({ kind, createdAt }: Znode): boolean =>
  kind === "persistent" && createdAt !== null;

const roomOf = (path: string): number => Math.ceil(path.length / SHORT_PATH);
