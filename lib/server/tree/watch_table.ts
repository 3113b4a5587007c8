// One table of watches, keyed by path. It has no index by connection, which would cost more memory
// than the watches. The watches of an ended connection stop counting at once, and a sweep frees them
// in slices.

import type { Zxid } from "../../base/ids.ts";
import type { ACL } from "../../codec/records/data.ts";
import { Counts } from "./counts.ts";
import { PathWatches, SLOTS_MAX } from "./path_watches.ts";

/** The part of a client connection that watches need. */
export interface Watcher {
  /** `zxid` is −1 for events that setWatches produces. */
  notify(type: number, path: string, zxid: Zxid): void;
  /** Whether this connection may READ a node with this access list; null is open to the world. */
  canRead(acl: readonly ACL[] | null): boolean;
}

export const EventType = {
  NodeCreated: 1,
  NodeDeleted: 2,
  NodeDataChanged: 3,
  NodeChildrenChanged: 4,
} as const;
export type EventType = (typeof EventType)[keyof typeof EventType];

/** Bits: a connection may have several modes on one path. */
export const WatchMode = { standard: 1, persistent: 2, recursive: 4 } as const;
export type WatchMode = (typeof WatchMode)[keyof typeof WatchMode];

export const ALL_MODES = WatchMode.standard | WatchMode.persistent | WatchMode.recursive;

/** What has a slot. It keeps the slot until its last watch has left the table. */
interface Owner {
  readonly slot: number;
  /** Null after its connection has ended. */
  watcher: Watcher | null;
  /** The number of paths that have its slot. */
  paths: number;
  /** The characters of those paths. */
  text: number;
}

/** Words to sweep for a new watch and for an ended connection, so that the sweep outruns both. */
const SWEPT_FOR_WATCH = 4;
const SWEPT_FOR_DROP = 64;
/** What it costs the sweep to pass a number without a path. */
const FREE_NUMBER_WORDS = 1 / 16;

/** What a watched path needs beside its text. */
const PATH_BYTES = 40;

export class WatchTable {
  /** Called with the number of watches that an event fired. */
  onFired: (type: EventType, count: number) => void = () => {};
  #paths = new PathWatches();
  readonly #byWatcher = new Map<Watcher, Owner>();
  readonly #bySlot: Owner[] = [];
  readonly #free: Owner[] = [];
  #watches = 0;
  /** Watches of ended connections that the table still has. */
  #ended = 0;
  /** The number of the path that the sweep visited last. */
  #swept = 0;
  /** Words that the sweep may visit; negative after a path with many. */
  #credit = 0;
  /**
   * Lengths of the paths that have recursive watches. Ancestors of other lengths need no lookup,
   * which saves most lookups for a very deep path.
   */
  readonly #recursive = new Counts();

  /** Number of pairs of path and connection. */
  get size(): number {
    return this.#watches;
  }

  /** Includes paths that wait for the sweep. */
  get pathCount(): number {
    return this.#paths.count;
  }

  get watcherCount(): number {
    return this.#byWatcher.size;
  }

  get usedBytes(): number {
    return this.#paths.used;
  }

  get idleBytes(): number {
    return this.#paths.idle;
  }

  get heapBytes(): number {
    return this.#paths.heapBytes;
  }

  get needsSweep(): boolean {
    return this.#ended > 0;
  }

  /** About the bytes that the watches of a connection would need if nobody shared their paths. */
  bytesOf(watcher: Watcher): number {
    const owner = this.#byWatcher.get(watcher);
    return owner === undefined ? 0 : owner.text + PATH_BYTES * owner.paths;
  }

  /** The number of paths that a connection watches. */
  countOf(watcher: Watcher): number {
    return this.#byWatcher.get(watcher)?.paths ?? 0;
  }

  watchers(): IterableIterator<Watcher> {
    return this.#byWatcher.keys();
  }

  add(path: string, watcher: Watcher, mode: WatchMode): void {
    this.sweep(SWEPT_FOR_WATCH + (path.length >> 6)); // a long path leaves more behind
    const owner = this.#byWatcher.get(watcher) ?? this.#newOwner(watcher);
    const entry = this.#paths.findOrAdd(path);
    const modes = this.#paths.modesOf(entry, owner.slot);
    if ((modes & mode) !== 0) return;
    if (modes === 0) {
      this.#watches += 1;
      owner.paths += 1;
      owner.text += path.length;
    }
    if (mode === WatchMode.recursive) this.#recursive.add(path.length);
    this.#paths.set(entry, owner.slot, modes | mode);
  }

  modes(path: string, watcher: Watcher): number {
    const owner = this.#byWatcher.get(watcher);
    return owner === undefined ? 0 : this.#paths.modesOf(this.#paths.find(path), owner.slot);
  }

  /** Removes modes; false when none of them was set. */
  remove(path: string, watcher: Watcher, modes: number): boolean {
    const entry = this.#paths.find(path);
    const owner = this.#byWatcher.get(watcher);
    if (entry === 0 || owner === undefined) return false;
    const before = this.#paths.modesOf(entry, owner.slot);
    if ((before & modes) === 0) return false;
    this.#paths.set(entry, owner.slot, this.#take(path.length, owner, before, modes));
    return true;
  }

  /** Ends all watches of a connection, in a time that does not depend on their number. */
  drop(watcher: Watcher): void {
    const owner = this.#byWatcher.get(watcher);
    if (owner === undefined) return;
    this.#byWatcher.delete(watcher);
    owner.watcher = null;
    this.#watches -= owner.paths;
    this.#ended += owner.paths;
    this.sweep(SWEPT_FOR_DROP);
  }

  /** Frees watches of ended connections. It goes on where it stopped, for about this many words. */
  sweep(words: number): void {
    if (this.#ended === 0) return;
    if (this.#watches === 0) return this.#clear();
    for (this.#credit += words; this.#credit > 0 && this.#ended > 0;) {
      this.#swept = (this.#swept + 1) % this.#paths.bound;
      const count = this.#paths.wordCount(this.#swept);
      this.#credit -= Math.max(count, FREE_NUMBER_WORDS);
      if (count > 0) this.#visit(this.#swept, 0, () => {});
    }
    this.#credit = Math.min(this.#credit, 0);
  }

  /**
   * Fires the watches on a path. Each connection gets one event, even if several of its modes
   * match. Connections in `skip` get none. All matching connections are added to `notified`.
   */
  trigger(
    type: EventType,
    path: string,
    zxid: Zxid,
    acl: readonly ACL[] | null,
    notified: Set<Watcher> | null,
    skip: ReadonlySet<Watcher> | null,
  ): void {
    if (this.#watches === 0) return;
    const entry = this.#paths.find(path);
    const ancestors = this.#recursive.isEmpty ? null : this.#above(path);
    if (entry === 0 && ancestors === null) return;
    const matched: Watcher[] = [];
    if (entry !== 0) this.#visit(entry, WatchMode.standard, (one) => matched.push(one));
    if (ancestors !== null) {
      for (const watcher of matched) ancestors.delete(watcher);
      for (const watcher of ancestors) matched.push(watcher);
    }
    if (matched.length > 0) this.onFired(type, matched.length);
    for (const watcher of matched) {
      notified?.add(watcher);
      if (skip?.has(watcher) !== true && watcher.canRead(acl)) watcher.notify(type, path, zxid);
    }
  }

  /** Each path with its watchers. The table must not change meanwhile. */
  *entries(): IterableIterator<[string, Watcher[]]> {
    for (let entry = 1; entry < this.#paths.bound; entry++) {
      if (this.#paths.wordCount(entry) === 0) continue;
      const watchers: Watcher[] = [];
      this.#visit(entry, 0, (watcher) => watchers.push(watcher));
      if (watchers.length > 0) yield [this.#paths.path(entry), watchers];
    }
  }

  /** Connections with a recursive watch on a strict ancestor of `path`. */
  #above(path: string): Set<Watcher> | null {
    let found: Set<Watcher> | null = null;
    let slash = path.length > 1 ? path.lastIndexOf("/") : -1;
    while (slash >= 0) {
      const length = slash === 0 ? 1 : slash; // the path of the root is its slash
      const entry = this.#recursive.has(length) ? this.#paths.find(path.slice(0, length)) : 0;
      if (entry !== 0) {
        this.#visit(entry, 0, (watcher, modes) => {
          if ((modes & WatchMode.recursive) !== 0) (found ??= new Set()).add(watcher);
        });
      }
      slash = slash === 0 ? -1 : path.lastIndexOf("/", slash - 1);
    }
    return found;
  }

  /** Shows each live watcher to `use`. Removes the modes `taken`, and all of ended connections. */
  #visit(entry: number, taken: number, use: (watcher: Watcher, modes: number) => void): void {
    const length = this.#paths.pathLength(entry);
    this.#paths.update(entry, (slot, modes) => {
      const owner = this.#bySlot[slot];
      if (owner.watcher !== null) use(owner.watcher, modes);
      return this.#take(length, owner, modes, owner.watcher === null ? ALL_MODES : taken);
    });
  }

  /** Counts the removal of modes, and returns those that are left. */
  #take(pathLength: number, owner: Owner, modes: number, taken: number): number {
    if ((modes & taken & WatchMode.recursive) !== 0) this.#recursive.remove(pathLength);
    if ((modes & ~taken) !== 0) return modes & ~taken;
    if (owner.watcher !== null) this.#watches -= 1;
    else this.#ended -= 1;
    owner.text -= pathLength;
    if (--owner.paths > 0) return 0;
    if (owner.watcher !== null) this.#byWatcher.delete(owner.watcher);
    owner.watcher = null;
    this.#free.push(owner);
    return 0;
  }

  #newOwner(watcher: Watcher): Owner {
    if (this.#free.length === 0 && this.#bySlot.length === SLOTS_MAX) this.sweep(Infinity);
    const owner = this.#free.pop() ?? { slot: this.#bySlot.length, watcher, paths: 0, text: 0 };
    owner.watcher = watcher;
    this.#bySlot[owner.slot] = owner;
    this.#byWatcher.set(watcher, owner);
    return owner;
  }

  #clear(): void {
    this.#paths = new PathWatches();
    this.#recursive.clear();
    this.#bySlot.length = 0;
    this.#free.length = 0;
    this.#ended = 0;
    this.#credit = 0;
  }
}
