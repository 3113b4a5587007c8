// The watches of clients (client.md 6): two tables, keyed by path as the client sent it. A watch
// belongs to a connection and ends with it. A watched path need not exist.
//
// Must agree with Java's WatchManager, WatcherMode and DataTree.setWatches in which watches fire,
// how often, and in which order. The order among connections may differ.

import type { Zxid } from "../../base/ids.ts";
import type { ACL } from "../../codec/records/data.ts";
import { ALL_MODES, EventType, type Watcher, WatchMode, WatchTable } from "./watch_table.ts";

export { EventType, type Watcher, WatchMode };

/** The modes of addWatch (client.md 6.1). */
export const AddWatchMode = { persistent: 0, persistentRecursive: 1 } as const;
/** The types of checkWatches and removeWatches (client.md 6.5). */
export const WatcherType = {
  children: 1,
  data: 2,
  any: 3,
  persistent: 4,
  persistentRecursive: 5,
} as const;

/**
 * Stands for a null path, which addWatch and setWatches2 accept, as in Java. Decoded text never
 * contains half a surrogate pair, so no node can have this path and the watch never fires.
 */
export const NULL_PATH = "\ud800";

/** Words of a table that are swept between two requests: a few milliseconds. */
const SWEPT_AT_ONCE = 10_000;

export class Watches {
  readonly data: WatchTable = new WatchTable();
  readonly child: WatchTable = new WatchTable();

  /** Sets the function that counts fired watches. */
  set onFired(notified: (type: EventType, count: number) => void) {
    this.data.onFired = notified;
    this.child.onFired = notified;
  }

  /** addWatch; false when the mode is unknown. */
  add(path: string, watcher: Watcher, mode: number): boolean {
    if (mode === AddWatchMode.persistent) {
      this.data.add(path, watcher, WatchMode.persistent);
      this.child.add(path, watcher, WatchMode.persistent);
      return true;
    }
    if (mode !== AddWatchMode.persistentRecursive) return false;
    this.data.add(path, watcher, WatchMode.recursive);
    return true;
  }

  /** checkWatches: whether such a watch exists; null when the type is unknown. */
  has(path: string, watcher: Watcher, type: number): boolean | null {
    const data = this.data.modes(path, watcher);
    const child = this.child.modes(path, watcher);
    switch (type) {
      case WatcherType.children:
        return (child & WatchMode.standard) !== 0;
      case WatcherType.data:
        return (data & WatchMode.standard) !== 0;
      case WatcherType.persistent:
        return (data & WatchMode.persistent) !== 0;
      case WatcherType.persistentRecursive:
        return (data & WatchMode.recursive) !== 0;
      case WatcherType.any:
        return (data | child) !== 0;
      default:
        return null;
    }
  }

  /** removeWatches: whether such a watch existed; null when the type is unknown. */
  remove(path: string, watcher: Watcher, type: number): boolean | null {
    switch (type) {
      case WatcherType.children:
        return this.child.remove(path, watcher, WatchMode.standard);
      case WatcherType.data:
        return this.data.remove(path, watcher, WatchMode.standard);
      case WatcherType.persistent:
        return this.#removeBoth(path, watcher, WatchMode.persistent);
      case WatcherType.persistentRecursive:
        return this.data.remove(path, watcher, WatchMode.recursive);
      case WatcherType.any:
        return this.#removeBoth(path, watcher, ALL_MODES);
      default:
        return null;
    }
  }

  /** Removes all watches of a connection that was closed. */
  drop(watcher: Watcher): void {
    this.data.drop(watcher);
    this.child.drop(watcher);
  }

  get usedBytes(): number {
    return this.data.usedBytes + this.child.usedBytes;
  }

  get idleBytes(): number {
    return this.data.idleBytes + this.child.idleBytes;
  }

  get heapBytes(): number {
    return this.data.heapBytes + this.child.heapBytes;
  }

  bytesOf(watcher: Watcher): number {
    return this.data.bytesOf(watcher) + this.child.bytesOf(watcher);
  }

  countOf(watcher: Watcher): number {
    return this.data.countOf(watcher) + this.child.countOf(watcher);
  }

  get needsSweep(): boolean {
    return this.data.needsSweep || this.child.needsSweep;
  }

  /** Frees some watches of ended connections. */
  sweep(): void {
    this.data.sweep(SWEPT_AT_ONCE);
    this.child.sweep(SWEPT_AT_ONCE);
  }

  created(path: string, parent: string, zxid: Zxid, acl: AclOrNull, parentAcl: AclOrNull): void {
    this.data.trigger(EventType.NodeCreated, path, zxid, acl, null, null);
    this.child.trigger(EventType.NodeChildrenChanged, parent, zxid, parentAcl, null, null);
  }

  deleted(path: string, parent: string, zxid: Zxid, acl: AclOrNull, parentAcl: AclOrNull): void {
    const notified = this.data.size > 0 && this.child.size > 0 ? new Set<Watcher>() : null;
    this.data.trigger(EventType.NodeDeleted, path, zxid, acl, notified, null);
    this.child.trigger(EventType.NodeDeleted, path, zxid, acl, null, notified);
    this.child.trigger(EventType.NodeChildrenChanged, parent, zxid, parentAcl, null, null);
  }

  changed(path: string, zxid: Zxid, acl: AclOrNull): void {
    this.data.trigger(EventType.NodeDataChanged, path, zxid, acl, null, null);
  }

  #removeBoth(path: string, watcher: Watcher, modes: number): boolean {
    const fromData = this.data.remove(path, watcher, modes);
    return this.child.remove(path, watcher, modes) || fromData;
  }
}

type AclOrNull = readonly ACL[] | null;
