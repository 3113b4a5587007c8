// Fills a tree from a snapshot file or from a leader's stream: sessions, access lists and nodes, in
// the order of the file. Sets by kind, quotas and use counts are built along the way.
//
// Must agree with Java's SerializeUtils.deserializeSnapshot and DataTree.deserialize. A node whose
// access list is missing is kept, and only a super user has access to it (storage.md 7.3). A later
// transaction repairs it.

import { Fault } from "../../base/errors.ts";
import type { SessionId } from "../../base/ids.ts";
import type { ACL, StatPersisted } from "../../codec/records/data.ts";
import { OPEN_ACL_ID } from "./acl_store.ts";
import { NodeStore } from "./node_store.ts";
import { ROOT } from "./nodes.ts";
import { Tree, type TreeOptions } from "./tree.ts";

export class TreeLoader {
  readonly #options: TreeOptions;
  readonly #store: NodeStore;
  readonly #sessions: [SessionId, number][] = [];
  readonly #aclIds = new Map<bigint, number>();
  /** Most nodes have the list of the node before. */
  #lastAcl: { id: bigint; known: number | undefined } = { id: -1n, known: OPEN_ACL_ID };
  #hasRoot = false;
  #lost = 0;

  constructor(options: TreeOptions) {
    this.#options = options;
    this.#store = new NodeStore(options);
  }

  /** Whether a node refers to an access list that the snapshot does not have. */
  get lacksAcls(): boolean {
    return this.#lost > 0;
  }

  session(id: SessionId, timeoutMs: number): void {
    this.#sessions.push([id, timeoutMs]);
  }

  /** An entry of the ACL table. A null list is treated as an open one. */
  acl(id: bigint, list: readonly ACL[] | null): void {
    this.#aclIds.set(id, list === null ? OPEN_ACL_ID : this.#store.acls.load(id, list));
  }

  /**
   * A node, after its parent; the root has the path "". `data` is copied. Faults: CORRUPT for a
   * node without a parent and for a path that occurs twice.
   */
  node(path: string, data: Uint8Array | null, aclId: bigint, stat: StatPersisted): void {
    const store = this.#store;
    if (path === "") return this.#root(data, aclId, stat);
    store.locate(path);
    if (store.parent === 0 || !this.#hasRoot) {
      throw new Fault("CORRUPT", "a znode precedes its parent", { where: path });
    }
    if (store.node !== 0) throw new Fault("CORRUPT", "a znode occurs twice", { where: path });
    store.make(path, data, this.#useAcl(aclId), stat);
  }

  /**
   * Takes an ordinary node straight from its complete record in a snapshot. False for any other
   * node, which must go to {@link node}: the root, a path beyond ASCII, a node that is misplaced.
   */
  record(view: DataView, at: number): boolean {
    const store = this.#store;
    const pathLength = view.getInt32(at);
    if (!this.#hasRoot || !store.locateAscii(view, at + 4, pathLength)) return false;
    if (store.parent === 0 || store.node !== 0) return false;
    const dataAt = at + 4 + pathLength;
    const aclAt = dataAt + 4 + Math.max(0, view.getInt32(dataAt));
    store.load(view, dataAt, this.#useAcl(view.getBigInt64(aclAt)), aclAt + 8);
    return true;
  }

  /** The tree. The caller must set `lastZxid`. */
  finish(): Tree {
    if (!this.#hasRoot) throw new Fault("CORRUPT", "the snapshot has no root znode");
    this.#store.acls.purge();
    if (this.#lost > 0) {
      this.#options.note("warn", "tree", "some znodes refer to a missing access list", {
        znodes: this.#lost,
      });
    }
    const tree = new Tree(this.#options, this.#store);
    for (const [id, timeoutMs] of this.#sessions) tree.sessions.set(id, timeoutMs);
    tree.quotas.rebuild();
    tree.check.loaded();
    return tree;
  }

  #root(data: Uint8Array | null, aclId: bigint, stat: StatPersisted): void {
    if (this.#hasRoot) throw new Fault("CORRUPT", "a znode occurs twice", { where: "the root" });
    const store = this.#store;
    this.#hasRoot = true;
    store.setData(ROOT, data);
    store.nodes.setStat(ROOT, this.#useAcl(aclId), stat);
    store.highCounters.changed(ROOT, 0, stat.cversion);
    store.updateDigest(ROOT, "");
  }

  #useAcl(id: bigint): number {
    if (id !== this.#lastAcl.id) {
      this.#lastAcl = { id, known: id === -1n ? OPEN_ACL_ID : this.#aclIds.get(id) };
    }
    const { known } = this.#lastAcl;
    if (known === undefined) {
      this.#lost += 1;
      return this.#store.acls.useLost();
    }
    this.#store.acls.useAgain(known);
    return known;
  }
}
