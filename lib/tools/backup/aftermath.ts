// What the logs show after a saved state. An undo may take back only what the accident did, and the
// accident is the work of the first session that changes the subtree.

import { equals } from "@std/bytes";
import { maxOf, type SessionId, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Stat } from "../../codec/records/data.ts";
import { isSequential, parentOf } from "../../server/tree/paths.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { type Change, partsOf } from "./subtree_changes.ts";

const NO_DATA = new Uint8Array();
/** A recursive delete does not pause for longer. If a slow server makes it, the undo only asks. */
const BURST_PAUSE_MS: Millis = 5000;

export class Aftermath {
  /** The last transaction that was read: at the end of the files, or a day after the state. */
  end: Zxid;
  /** By the accident; also what the server has removed, as a container or at the end of a TTL. */
  readonly deleted = new Set<string>();
  /** Created again with their saved data, as a restore does. */
  readonly returned = new Set<string>();
  /** What the accident has deleted, each with the number of its burst. A pause ends a burst. */
  readonly #taken = new Map<string, number>();
  readonly #tree: Tree;
  /** The accident's last write of each znode. */
  readonly #written = new Map<string, Zxid>();
  /** Znodes that were created again, and not by a restore: their data was not the saved one. */
  readonly #defaults = new Map<string, Zxid>();
  /** How many children each znode of the state has lost in its life, if that has changed. */
  readonly #losses = new Map<string, number>();
  #session: SessionId | null = null;
  #burst = 0;
  #deletedAt: Millis = -Infinity;

  constructor(state: Tree) {
    this.#tree = state;
    this.end = state.lastZxid;
  }

  add(txn: Txn, change: Change | null): void {
    const { clientId: session, zxid } = txn.header;
    this.end = maxOf(this.end, zxid);
    if (txn.body.kind === "closeSession") txn.body.paths?.forEach((path) => this.#lose(path ?? ""));
    for (const { body, path } of partsOf(txn)) {
      if (body.kind === "delete") this.#lose(path);
      if (change === null || !("record" in body && "acl" in body.record && "data" in body.record)) {
        continue;
      }
      const saved = this.#tree.get(path);
      if (saved === undefined) continue;
      const isSaved = equals(body.record.data ?? NO_DATA, this.#tree.dataOf(saved) ?? NO_DATA);
      if (isSaved) this.returned.add(path);
      else this.#defaults.set(path, zxid);
    }
    if (change === null) return;
    for (const { path } of change.expired) this.deleted.add(path);
    if (change.expired.length > 0 || session !== (this.#session ??= session)) return;
    for (const { path } of change.deleted) this.#take(path, Number(txn.header.time));
    for (const { path } of change.set) this.#written.set(path, zxid);
  }

  /** Whether this live znode has the accident's data, or that of an application that missed it. */
  explains(path: string, live: Pick<Stat, "czxid" | "mzxid" | "version">): boolean {
    return live.mzxid <= (this.#written.get(path) ?? -1n) ||
      (this.deleted.has(path) && (live.version === 0 || this.#defaults.get(path) === live.czxid));
  }

  /** Whether the accident has deleted this item of a queue, and not the queue in the same burst. */
  mayBeConsumed(path: string): boolean {
    const parent = parentOf(path) || "/";
    const burst = this.#taken.get(path);
    if (!isSequential(path) || burst === undefined || burst === this.#taken.get(parent)) {
      return false;
    }
    // A number that the queue has not given out is a part of the name, such as a time.
    const queue = this.#tree.get(parent);
    return queue !== undefined && Number(path.slice(-10)) < this.#tree.createdChildren(queue);
  }

  /** The children that the znode at this path has lost by {@link end}. */
  lossesOf(path: string): number {
    const [tree, node] = [this.#tree, this.#tree.get(path)];
    return this.#losses.get(path) ??
      (node === undefined ? 0 : tree.createdChildren(node) - tree.childCount(node));
  }

  #take(path: string, now: Millis): void {
    if (now - this.#deletedAt > BURST_PAUSE_MS) this.#burst += 1;
    this.#deletedAt = now;
    this.#taken.set(path, this.#burst);
    this.deleted.add(path);
  }

  #lose(path: string): void {
    const parent = parentOf(path) || "/";
    if (this.#tree.get(parent) !== undefined) this.#losses.set(parent, this.lossesOf(parent) + 1);
    if (this.#tree.get(path) !== undefined) this.#losses.set(path, 0);
  }
}
