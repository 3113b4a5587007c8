// One table of watches, keyed by path. It has no index by connection, which would cost more memory
// than the watches. The watches of an ended connection stop counting at once, and a sweep frees them
// in slices.

import type { Zxid } from "../base/ids.ts";
import type { ACL } from "../records/data.ts";
import { Counts } from "./counts.ts";
import { PathWatches, SLOTS_MAX } from "./path_watches.ts";
import { TextMap } from "./text_map.ts";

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
}

/** Words to sweep for a new watch and for an ended connection, so that the sweep outruns both. */
const SWEPT_FOR_WATCH = 4;
const SWEPT_FOR_DROP = 512;

export class WatchTable {
  /** Called with the number of watches that an event fired. */
  onFired: (type: EventType, count: number) => void = () => {};
  readonly #byPath = new TextMap<PathWatches>();
  readonly #byWatcher = new Map<Watcher, Owner>();
  readonly #bySlot: Owner[] = [];
  readonly #free: Owner[] = [];
  #watches = 0;
  /** Watches of ended connections that the table still has. */
  #ended = 0;
  #unswept: Iterator<PathWatches> | null = null;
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
    return this.#byPath.size;
  }

  watchers(): IterableIterator<Watcher> {
    return this.#byWatcher.keys();
  }

  add(path: string, watcher: Watcher, mode: WatchMode): void {
    this.sweep(SWEPT_FOR_WATCH + (path.length >> 6)); // a long path leaves more behind
    const owner = this.#byWatcher.get(watcher) ?? this.#newOwner(watcher);
    let watches = this.#byPath.get(path);
    if (watches === undefined) this.#byPath.set(path, watches = new PathWatches(path));
    const modes = watches.modesOf(owner.slot);
    if ((modes & mode) !== 0) return;
    if (modes === 0) {
      this.#watches += 1;
      owner.paths += 1;
    }
    if (mode === WatchMode.recursive) this.#recursive.add(path.length);
    watches.set(owner.slot, modes | mode);
  }

  modes(path: string, watcher: Watcher): number {
    const owner = this.#byWatcher.get(watcher);
    return owner === undefined ? 0 : this.#byPath.get(path)?.modesOf(owner.slot) ?? 0;
  }

  /** Removes modes; false when none of them was set. */
  remove(path: string, watcher: Watcher, modes: number): boolean {
    const watches = this.#byPath.get(path);
    const owner = this.#byWatcher.get(watcher);
    if (watches === undefined || owner === undefined) return false;
    const before = watches.modesOf(owner.slot);
    if ((before & modes) === 0) return false;
    watches.set(owner.slot, this.#take(path, owner, before, modes));
    if (watches.length === 0) this.#byPath.delete(path);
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
      const next = (this.#unswept ??= this.#byPath.values()).next();
      if (next.done) this.#unswept = null;
      else {
        this.#credit -= next.value.length;
        this.#visit(next.value, 0, () => {});
      }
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
    const watches = this.#byPath.get(path);
    const ancestors = this.#recursive.isEmpty ? null : this.#above(path);
    if (watches === undefined && ancestors === null) return;
    const matched: Watcher[] = [];
    if (watches !== undefined) this.#visit(watches, WatchMode.standard, (one) => matched.push(one));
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

  /** Calls `use` for each pair. It must not change the table. */
  forEach(use: (path: string, watcher: Watcher, modes: number) => void): void {
    for (const watches of this.#byPath.values()) {
      this.#visit(watches, 0, (watcher, modes) => use(watches.path, watcher, modes));
    }
  }

  /** Connections with a recursive watch on a strict ancestor of `path`. */
  #above(path: string): Set<Watcher> | null {
    let found: Set<Watcher> | null = null;
    let slash = path.length > 1 ? path.lastIndexOf("/") : -1;
    while (slash >= 0) {
      const length = slash === 0 ? 1 : slash; // the path of the root is its slash
      const watches = this.#recursive.has(length)
        ? this.#byPath.get(path.slice(0, length))
        : undefined;
      if (watches !== undefined) {
        this.#visit(watches, 0, (watcher, modes) => {
          if ((modes & WatchMode.recursive) !== 0) (found ??= new Set()).add(watcher);
        });
      }
      slash = slash === 0 ? -1 : path.lastIndexOf("/", slash - 1);
    }
    return found;
  }

  /** Shows each live watcher to `use`. Removes the modes `taken`, and all of ended connections. */
  #visit(
    watches: PathWatches,
    taken: number,
    use: (watcher: Watcher, modes: number) => void,
  ): void {
    watches.update((slot, modes) => {
      const owner = this.#bySlot[slot];
      if (owner.watcher !== null) use(owner.watcher, modes);
      return this.#take(watches.path, owner, modes, owner.watcher === null ? ALL_MODES : taken);
    });
    if (watches.length === 0) this.#byPath.delete(watches.path);
  }

  /** Counts the removal of modes, and returns those that are left. */
  #take(path: string, owner: Owner, modes: number, taken: number): number {
    if ((modes & taken & WatchMode.recursive) !== 0) this.#recursive.remove(path.length);
    if ((modes & ~taken) !== 0) return modes & ~taken;
    if (owner.watcher !== null) this.#watches -= 1;
    // An iterator that rests would keep every later table of its map in memory.
    else if (--this.#ended === 0) this.#unswept = null;
    if (--owner.paths > 0) return 0;
    if (owner.watcher !== null) this.#byWatcher.delete(owner.watcher);
    owner.watcher = null;
    this.#free.push(owner);
    return 0;
  }

  #newOwner(watcher: Watcher): Owner {
    if (this.#free.length === 0 && this.#bySlot.length === SLOTS_MAX) this.sweep(Infinity);
    const owner = this.#free.pop() ?? { slot: this.#bySlot.length, watcher, paths: 0 };
    owner.watcher = watcher;
    this.#bySlot[owner.slot] = owner;
    this.#byWatcher.set(watcher, owner);
    return owner;
  }

  #clear(): void {
    this.#byPath.clear();
    this.#recursive.clear();
    this.#bySlot.length =
      this.#free.length =
      this.#ended =
      this.#credit =
        0;
    this.#unswept = null;
  }
}
