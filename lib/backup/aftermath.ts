// What the logs show after a saved state. An undo may take back only what the accident did, and the
// accident is the work of the first session that changes the subtree.

import { equals } from "@std/bytes";
import { maxOf, type SessionId, type Zxid } from "../base/ids.ts";
import type { Stat } from "../records/data.ts";
import { isSequential, parentOf } from "../tree/paths.ts";
import type { Tree } from "../tree/tree.ts";
import type { Txn } from "../txn/txn.ts";
import { type Change, partsOf } from "./subtree_changes.ts";

const NO_DATA = new Uint8Array();

export class Aftermath {
  /** The last transaction that was read: at the end of the files, or a day after the state. */
  end: Zxid;
  /** By the accident; also what the server has removed, as a container or at the end of a TTL. */
  readonly deleted = new Set<string>();
  /** Only by the accident. */
  readonly #taken = new Set<string>();
  readonly #tree: Tree;
  /** The accident's last write of each znode. */
  readonly #written = new Map<string, Zxid>();
  /** Znodes that were created again, and not by a restore: their data was not the saved one. */
  readonly #defaults = new Map<string, Zxid>();
  /** How many children each znode of the state has lost in its life, if that has changed. */
  readonly #losses = new Map<string, number>();
  #session: SessionId | null = null;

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
      if (!isSaved) this.#defaults.set(path, zxid);
    }
    if (change === null) return;
    for (const { path } of change.expired) this.deleted.add(path);
    if (change.expired.length > 0 || session !== (this.#session ??= session)) return;
    for (const { path } of change.deleted) {
      this.deleted.add(path);
      this.#taken.add(path);
    }
    for (const { path } of change.set) this.#written.set(path, zxid);
  }

  /** Whether this live znode has the accident's data, or that of an application that missed it. */
  explains(path: string, live: Pick<Stat, "czxid" | "mzxid" | "version">): boolean {
    return live.mzxid <= (this.#written.get(path) ?? -1n) ||
      (this.deleted.has(path) && (live.version === 0 || this.#defaults.get(path) === live.czxid));
  }

  /** Whether the accident has deleted this item of a queue but not the queue, as a consumer does. */
  mayBeConsumed(path: string): boolean {
    const parent = parentOf(path) || "/";
    if (!isSequential(path) || !this.#taken.has(path) || this.#taken.has(parent)) return false;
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

  #lose(path: string): void {
    const parent = parentOf(path) || "/";
    if (this.#tree.get(parent) !== undefined) this.#losses.set(parent, this.lossesOf(parent) + 1);
    if (this.#tree.get(path) !== undefined) this.#losses.set(path, 0);
  }
}
