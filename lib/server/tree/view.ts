// Reading from a tree by znode: stats, data, children, lists, counts, digests. A Znode is valid
// until the node is deleted; a view of data is valid until the next change.
//
// Must agree with Java's DataTree and DataNode in every number that a client or operator sees.

import { SHORT_COPY } from "../../base/copy.ts";
import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Output } from "../../codec/bytes/output.ts";
import type { ACL, StatPersisted } from "../../codec/records/data.ts";
import type { AclStore } from "./acl_store.ts";
import type { HighCounters } from "./high_counters.ts";
import type { NodeRing } from "./node_ring.ts";
import type { DumpListener, NodeStore } from "./node_store.ts";
import { At, type Nodes, ROOT, type Znode } from "./nodes.ts";
import { type NodeKind, ttlOf } from "./owner.ts";

const OPEN: readonly ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

const MANY_CHILDREN = 10_000;
/** One long name says little about the others. */
const GUESSED_NAME_MAX = 128;

/**
 * What a walk in slices may read of the znodes.
 * @internal
 */
export type NodeLinks = Pick<
  Nodes,
  | "first"
  | "next"
  | "parent"
  | "childCount"
  | "kind"
  | "long"
  | "ctimeLow"
  | "dataLength"
  | "name"
  | "nameStart"
  | "nameLength"
  | "cellBytes"
>;

export class TreeView {
  protected readonly store: NodeStore;

  constructor(store: NodeStore) {
    this.store = store;
  }

  /** The node at a path; both "" and "/" are the root. Valid until the node is deleted. */
  get(path: string): Znode | undefined {
    const node = this.store.find(path);
    return node === 0 ? undefined : node;
  }

  /** The number of znodes as Java counts them, with the root twice. */
  get nodeCount(): number {
    return this.store.nodes.count + 1;
  }

  get ephemeralCount(): number {
    return this.store.ephemeralCount;
  }

  /** Characters of all paths plus bytes of all data. */
  get dataSize(): number {
    return this.store.dataSize;
  }

  /** Distinct access lists in use. */
  get aclCount(): number {
    return this.store.acls.size;
  }

  /** Bytes allocated from the system for znodes. */
  get reservedBytes(): number {
    return this.store.nodes.reserved;
  }

  get memory(): Pick<Nodes, "held" | "idle" | "paged" | "collisions"> {
    return this.store.nodes;
  }

  get acls(): Pick<AclStore, "size" | "heapBytes" | "hasList"> {
    return this.store.acls;
  }

  pathOf(node: Znode): string {
    return this.store.nodes.path(node);
  }

  pathsOf(several: Iterable<Znode>): string[] {
    return Array.from(several, this.pathMaker());
  }

  /**
   * Like {@link pathOf}, but siblings that follow one another cost less. Valid until a node is
   * created.
   */
  pathMaker(): (node: Znode) => string {
    const { nodes } = this.store;
    let parent = ROOT;
    let above = "/";
    return (node) => {
      if (node === ROOT) return "/";
      if (nodes.parent(node) !== parent) {
        parent = nodes.parent(node);
        above = parent === ROOT ? "/" : `${nodes.path(parent)}/`;
      }
      return above + nodes.name(node);
    };
  }

  /** In bytes: at least as many as the path has characters. */
  pathLength(node: Znode): number {
    return this.store.nodes.pathLength(node);
  }

  parentOf(node: Znode): Znode {
    return this.store.nodes.parent(node);
  }

  persisted(node: Znode): StatPersisted {
    return this.store.nodes.stat(node);
  }

  czxidOf(node: Znode): Zxid {
    return this.store.nodes.long(node, At.czxid);
  }

  mzxidOf(node: Znode): Zxid {
    return this.store.nodes.long(node, At.mzxid);
  }

  pzxidOf(node: Znode): Zxid {
    return this.store.nodes.long(node, At.pzxid);
  }

  /** Wall-clock milliseconds. */
  mtimeOf(node: Znode): number {
    return Number(this.store.nodes.long(node, At.mtime));
  }

  /** How many children were ever created below the node. */
  createdChildren(node: Znode): number {
    return this.store.nodes.int(node, At.cversion);
  }

  /** The znodes that have had so many children that their sequence numbers run out. */
  get highCounters(): Pick<HighCounters, "near" | "full" | "size"> {
    return this.store.highCounters;
  }

  /** Writes the stat as clients see it: 68 bytes. */
  writeStat(node: Znode, out: Output): void {
    this.store.nodes.writeStat(node, out);
  }

  /** Writes the data as a Jute buffer. */
  writeData(node: Znode, out: Output): void {
    const { nodes } = this.store;
    if (nodes.hasNullData(node)) return out.int(-1);
    const start = nodes.dataStart(node);
    const length = nodes.dataLength(node);
    out.int(length);
    if (length > SHORT_COPY) out.rawRange(nodes.cellBytes(node), start, start + length);
    else out.rawView(nodes.cellView(node), start, start + length);
  }

  /** Writes the names of the children as a Jute vector. Stops with false after `bytesMax`. */
  writeChildren(node: Znode, out: Output, bytesMax = Infinity): boolean {
    const { nodes } = this.store;
    const count = nodes.childCount(node);
    const end = out.size + bytesMax;
    // To grow step by step would take longer than to write the names.
    if (count > MANY_CHILDREN) out.expect(Math.min(bytesMax, this.guessListBytes(node)));
    out.int(count);
    for (let child = nodes.first(node); child !== 0; child = nodes.next(child)) {
      const start = nodes.nameStart(child);
      const length = nodes.nameLength(child);
      if (out.size + 4 + length > end) return false;
      out.int(length);
      out.rawView(nodes.cellView(child), start, start + length);
    }
    return true;
  }

  /** What {@link writeChildren} writes if no name is longer than the first and the last. */
  guessListBytes(node: Znode): number {
    const { nodes } = this.store;
    const first = nodes.first(node);
    if (first === 0) return 4;
    const name = Math.max(nodes.nameLength(first), nodes.nameLength(nodes.last(node)));
    return 4 + nodes.childCount(node) * (4 + Math.min(GUESSED_NAME_MAX, name));
  }

  /** `changed` hears of each child that comes or goes. It replaces the listener before it. */
  onChildrenChanged(changed: (parent: Znode) => void): void {
    this.store.nodes.childrenChanged = changed;
  }

  /**
   * Long data as a view that stays as it is, whatever happens to the znode. Null for shorter data,
   * which shares its memory with other znodes.
   */
  lendData(node: Znode): Uint8Array | null {
    return this.store.nodes.lendData(node);
  }

  /** `dropped` hears of lent data that a write or a delete has removed. It replaces the one before. */
  onLentDropped(dropped: (memory: ArrayBufferLike) => void): void {
    this.store.nodes.onLentDropped(dropped);
  }

  dataLength(node: Znode): number {
    return this.store.nodes.dataLength(node);
  }

  /** The data as a view that the next change may overwrite: copy it to keep it. */
  dataOf(node: Znode): Uint8Array | null {
    return this.store.nodes.data(node);
  }

  /** The access list; null when the node is open to the world. */
  acl(node: Znode): readonly ACL[] | null {
    return this.store.acls.list(this.store.nodes.acl(node));
  }

  /** The access list as getACL returns it. */
  aclShown(node: Znode): readonly ACL[] {
    return this.acl(node) ?? OPEN;
  }

  kindOf(node: Znode): NodeKind {
    return this.store.nodes.kind(node);
  }

  /** The session of an ephemeral; for other kinds see owner.ts. */
  ownerOf(node: Znode): bigint {
    return this.store.nodes.long(node, At.owner);
  }

  /** The time to live in milliseconds of a node of kind "ttl". */
  ttlOf(node: Znode): number {
    return ttlOf(this.store.nodes.long(node, At.owner));
  }

  childCount(node: Znode): number {
    return this.store.nodes.childCount(node);
  }

  /** Calls `use` with the name of each child. `use` must not change the tree. */
  forEachChild(node: Znode, use: (name: string) => void): void {
    const { nodes } = this.store;
    for (let child = nodes.first(node); child !== 0; child = nodes.next(child)) {
      use(nodes.name(child));
    }
  }

  /** How many nodes are below a node, at any depth. */
  descendants(node: Znode): number {
    const { nodes } = this.store;
    if (node === ROOT) return nodes.count - 1;
    let count = 0;
    let at = node;
    for (;;) {
      let next = nodes.first(at);
      while (next === 0) {
        if (at === node) return count;
        next = nodes.next(at);
        if (next === 0) at = nodes.parent(at);
      }
      at = next;
      count += 1;
    }
  }

  /** Calls `use` for every node, children before their parent. `use` must not change the tree. */
  forEachFromLeaves(use: (node: Znode, depth: number) => void): void {
    const { nodes } = this.store;
    let at = ROOT;
    let depth = 0;
    for (;;) {
      for (let child = nodes.first(at); child !== 0; child = nodes.first(at)) {
        at = child;
        depth += 1;
      }
      while (true) {
        use(at, depth);
        if (at === ROOT) return;
        const next = nodes.next(at);
        if (next !== 0) {
          at = next;
          break;
        }
        at = nodes.parent(at);
        depth -= 1;
      }
    }
  }

  /** For a walk in slices: `listener` hears of each removal, until {@link unfollow}. */
  follow(listener: DumpListener): NodeLinks {
    this.store.dumps.add(listener);
    return this.store.nodes;
  }

  unfollow(listener: DumpListener): void {
    this.store.dumps.delete(listener);
  }

  /** 0 if it has none. Those from a snapshot are in the snapshot's order. */
  newestEphemeralOf(session: SessionId): Znode {
    return this.store.ephemerals.get(session)?.last ?? 0;
  }

  ephemeralsOf(session: SessionId): string[] {
    return this.pathsOf(this.ephemeralNodesOf(session));
  }

  /** Valid until the next change. */
  ephemeralNodesOf(session: SessionId): Int32Array {
    return this.store.ephemeralsOf(session);
  }

  ephemeralCountOf(session: SessionId): number {
    return this.store.ephemerals.get(session)?.size ?? 0;
  }

  sessionsWithEphemerals(): IterableIterator<SessionId> {
    return this.store.ephemerals.keys();
  }

  *containers(): IterableIterator<string> {
    for (const node of this.store.containers.list()) yield this.store.nodes.path(node);
  }

  *ttls(): IterableIterator<string> {
    for (const node of this.store.ttls.list()) yield this.store.nodes.path(node);
  }

  /** How many TTL nodes were created and removed since this tree was made. */
  get ttlCounts(): { readonly created: number; readonly removed: number } {
    return { created: this.store.ttlsCreated, removed: this.store.ttlsRemoved };
  }

  /** Nodes that the leader deletes by itself: containers, then TTL nodes. */
  get expirable(): readonly Pick<NodeRing, "size" | "rotate">[] {
    return [this.store.containers, this.store.ttls];
  }

  /** The tree digest, signed; 0 when digests are off. */
  digest(): bigint {
    return this.store.options.digest ? this.store.digestSum.value : 0n;
  }

  /** The digest of a single node, signed; 0 for nodes outside the tree digest. */
  digestOf(node: Znode): number {
    return this.store.nodes.digest(node);
  }

  /** The checksum of a path, signed. The digest of its node continues it. The root's path is "". */
  pathSum(path: string): number {
    return this.store.pathSum(path);
  }
}
