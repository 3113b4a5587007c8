// The znodes, with everything that must be updated when one of them changes: digest, list counts,
// sets by kind, sizes, running dumps. tree.ts decides what a transaction does; apart from the
// loader, only tree.ts calls the methods that change something.
//
//   Tree (transactions) → TreeView (reading) → NodeStore (this file) → Nodes (links, names, data)
//     → Records (fixed fields) and Slab (variable bytes)

import { crc32, CRC32_START } from "../../base/crc32.ts";
import type { SessionId, Zxid } from "../../base/ids.ts";
import { encodeUnits } from "../../codec/bytes/output.ts";
import type { ACL, StatPersisted } from "../../codec/records/data.ts";
import { AclStore } from "./acl_store.ts";
import { DigestSum, InDigest, intChange, longChange } from "./digest.ts";
import { HighCounters } from "./high_counters.ts";
import { NodeRing } from "./node_ring.ts";
import { At, Nodes, ROOT, type Znode } from "./nodes.ts";
import { kindOfOwner, type OwnerOptions } from "./owner.ts";

const SLASH = 0x2f;
const SLASH_ALONE = Uint8Array.of(SLASH);
/** A scratch buffer larger than this is not kept. */
const SCRATCH_KEEP = 1 << 16;

/** A running dump. It is informed before changes that would affect what it still has to write. */
export interface DumpListener {
  removing(node: Znode): void;
  /** The node is about to be removed by a transaction that does not name it. */
  removingUnlisted(node: Znode): void;
  /** The node is about to get another access list. */
  changingAcl(node: Znode): void;
}

export interface NodeStoreOptions extends OwnerOptions {
  /** Whether the tree digest is computed. */
  readonly digest: boolean;
}

export class NodeStore {
  readonly nodes: Nodes = new Nodes();
  readonly acls: AclStore = new AclStore();
  readonly options: NodeStoreOptions;
  readonly ephemerals: Map<SessionId, NodeRing> = new Map();
  readonly containers: NodeRing = new NodeRing(this.nodes);
  readonly ttls: NodeRing = new NodeRing(this.nodes);
  /** How many TTL nodes txns have created, and how many were removed. */
  ttlsCreated = 0;
  ttlsRemoved = 0;
  readonly dumps: Set<DumpListener> = new Set();
  readonly digestSum: DigestSum = new DigestSum();
  readonly highCounters: HighCounters = new HighCounters();
  ephemeralCount = 0;
  /** Characters of all paths plus bytes of all data. */
  dataSize = 0;
  /** The node `/zookeeper`; 0 until it exists. */
  zookeeper: Znode = 0;
  /** The highest czxid of all nodes created so far. */
  newest: Zxid = 0n;

  /** The result of {@link locate}: the parent and the node; 0 if it does not exist. */
  parent: Znode = 0;
  node: Znode = 0;
  #nameStart = 0;
  #end = 0;
  #sum = 0;
  #scratch = new Uint8Array(1024);
  /** The path that `#scratch`, `#end` and `#sum` belong to, if {@link pathSum} has set them. */
  #summed: string | null = null;
  /** The parent of the node that was located or removed last, and the checksum of its path. */
  #above: Znode = ROOT;
  #aboveSum = CRC32_START;

  constructor(options: NodeStoreOptions) {
    this.options = options;
    this.nodes.setData(ROOT, new Uint8Array(0));
    this.updateDigest(ROOT, "");
  }

  /** CRC-32 of a path, signed. A lookup of the same path right afterwards uses it again. */
  pathSum(path: string): number {
    if (path !== this.#summed) {
      this.#end = this.#encode(path);
      this.#sum = crc32(CRC32_START, this.#scratch, 0, this.#end) | 0;
      this.#summed = path;
    }
    return this.#sum;
  }

  /** The node at a path; 0 when it does not exist. Both "" and "/" are the root. */
  find(path: string): Znode {
    if (path.length <= 1 && (path === "" || path === "/")) return ROOT;
    const sum = this.pathSum(path);
    return this.nodes.find(this.#scratch, this.#end, sum);
  }

  /**
   * Finds the node at a path and its parent, and stores them in {@link parent} and {@link node}.
   */
  locate(path: string): void {
    this.#locate(this.#encode(path));
  }

  /** The same for a path in a view. False, without a result, unless the path is ASCII. */
  locateAscii(view: DataView, start: number, length: number): boolean {
    const bytes = this.#scratchFor(length);
    let all = 0;
    for (let i = 0; i < length; i++) all |= bytes[i] = view.getUint8(start + i);
    if (all >= 0x80) return false;
    this.#locate(length);
    return true;
  }

  #locate(end: number): void {
    const bytes = this.#scratch;
    let slash = end - 1;
    while (slash >= 0 && bytes[slash] !== SLASH) slash -= 1;
    this.parent = 0;
    this.node = 0;
    if (slash < 0) return;
    this.#aboveSum = crc32(CRC32_START, bytes, 0, slash) | 0;
    this.#above = this.parent = this.nodes.find(bytes, slash, this.#aboveSum);
    this.#nameStart = slash + 1;
    this.#end = end;
    this.#sum = crc32(this.#aboveSum, bytes, slash, end) | 0;
    if (this.parent === 0) return;
    this.node = end === 1
      ? ROOT
      : this.nodes.findChild(this.parent, bytes, slash + 1, end, this.#sum);
  }

  #encode(path: string): number {
    return encodeUnits(path, this.#scratchFor(3 * path.length), 0);
  }

  #scratchFor(size: number): Uint8Array {
    this.#summed = null;
    if (size > this.#scratch.length) {
      this.#scratch = new Uint8Array(size);
    } else if (this.#scratch.length > SCRATCH_KEEP && size <= 4096) {
      this.#scratch = new Uint8Array(4096);
    }
    return this.#scratch;
  }

  /**
   * Creates the node that {@link locate} did not find. `acl` is a list number whose use was already
   * counted. The caller updates the parent's stat, except for the number of children.
   */
  make(path: string, data: Uint8Array | null, acl: number, stat: StatPersisted): Znode {
    const node = this.#insert(path.length, data === null ? 0 : data.length);
    this.nodes.setData(node, data);
    this.nodes.setStat(node, acl, stat);
    this.highCounters.changed(node, 0, stat.cversion);
    this.#count(node, stat.czxid, stat.ephemeralOwner);
    return node;
  }

  /**
   * The same after {@link locateAscii}, from the bytes of a snapshot. `dataAt` is where the length
   * of the data is.
   */
  load(view: DataView, dataAt: number, acl: number, statAt: number): void {
    const length = view.getInt32(dataAt);
    const node = this.#insert(this.#end, Math.max(0, length));
    this.nodes.loadData(node, view, dataAt + 4, length);
    this.nodes.loadStat(node, acl, view, statAt);
    this.highCounters.changed(node, 0, view.getInt32(statAt + At.cversion));
    this.#count(node, view.getBigInt64(statAt + At.czxid), view.getBigInt64(statAt + At.owner));
  }

  #insert(pathLength: number, dataLength: number): Znode {
    const { nodes, parent } = this;
    const node = nodes.insert(
      parent,
      this.#scratch,
      this.#nameStart,
      this.#end,
      this.#sum,
      dataLength,
    );
    if (parent === this.zookeeper || nodes.isUncounted(parent)) nodes.setUncounted(node);
    else if (parent === ROOT && nodes.isAt(node, "/zookeeper")) this.zookeeper = node;
    this.dataSize += pathLength + dataLength;
    return node;
  }

  /** The node that was located last is new, and has its data and its stat. */
  #count(node: Znode, czxid: Zxid, owner: bigint): void {
    if (owner !== 0n) this.#enlist(node, owner);
    if (czxid > this.newest) this.newest = czxid;
    this.#computeDigest(node, this.#sum);
  }

  #enlist(node: Znode, owner: bigint): void {
    const kind = kindOfOwner(owner, this.options);
    this.nodes.setKind(node, kind);
    if (kind === "container") {
      this.containers.add(node);
    } else if (kind === "ttl") {
      this.ttls.add(node);
    } else if (kind === "ephemeral") {
      let owned = this.ephemerals.get(owner);
      if (owned === undefined) this.ephemerals.set(owner, owned = new NodeRing(this.nodes));
      owned.add(node);
      this.ephemeralCount += 1;
    }
  }

  /**
   * Removes a node and everything below it. A node with children is deleted only when transactions
   * are replayed over a fuzzy snapshot: the children belong to a later incarnation of the parent,
   * and replay creates them again. `below` is called for each of them with its path and the length
   * of its data.
   */
  remove(node: Znode, path: string, below: (path: string, length: number) => void): void {
    const { nodes } = this;
    let at = nodes.first(node);
    while (at !== 0) { // leaves first
      while (nodes.first(at) !== 0) at = nodes.first(at);
      const above = nodes.parent(at);
      const sibling = nodes.next(at);
      const leaf = nodes.path(at);
      const length = nodes.dataLength(at);
      this.#removeLeaf(at, leaf);
      below(leaf, length);
      at = sibling !== 0 ? sibling : above === node ? 0 : above;
    }
    this.#removeLeaf(node, path);
  }

  /** Call this before removing a node that the transaction does not name. */
  removingUnlisted(node: Znode): void {
    for (const dump of this.dumps) dump.removingUnlisted(node);
  }

  #removeLeaf(node: Znode, path: string): void {
    const { nodes } = this;
    for (const dump of this.dumps) dump.removing(node);
    this.digestSum.subtract(nodes.digest(node));
    this.acls.drop(nodes.acl(node));
    this.dataSize -= path.length + nodes.dataLength(node);
    this.#delist(node);
    this.highCounters.removed(node);
    if (node === this.zookeeper) this.zookeeper = 0;
    nodes.remove(node, this.#sumOf(node));
  }

  /** The checksum of a node's path. The parent's part is computed once for siblings. */
  #sumOf(node: Znode): number {
    const { nodes } = this;
    const parent = nodes.parent(node);
    if (parent !== this.#above) {
      this.#above = parent;
      this.#aboveSum = parent === ROOT ? CRC32_START : this.pathSum(nodes.path(parent));
    }
    const start = nodes.nameStart(node);
    const end = start + nodes.nameLength(node);
    return crc32(crc32(this.#aboveSum, SLASH_ALONE), nodes.cellBytes(node), start, end) | 0;
  }

  #delist(node: Znode): void {
    switch (this.nodes.kind(node)) {
      case "persistent":
        return;
      case "container":
        this.containers.delete(node);
        return;
      case "ttl":
        this.ttls.delete(node);
        this.ttlsRemoved += 1;
        return;
      case "ephemeral": {
        const owner = this.nodes.long(node, At.owner);
        const owned = this.ephemerals.get(owner);
        owned?.delete(node);
        this.ephemeralCount -= 1;
        if (owned?.size === 0) this.ephemerals.delete(owner);
      }
    }
  }

  /** A copy, in the order of their creation. */
  ephemeralsOf(session: SessionId): Int32Array {
    return this.ephemerals.get(session)?.list() ?? new Int32Array(0);
  }

  /**
   * Takes the ephemerals of a session from it, so that they can be removed one by one at less cost.
   * Until then they are plain nodes.
   */
  disown(session: SessionId): Int32Array {
    const nodes = this.ephemeralsOf(session);
    this.ephemerals.delete(session);
    this.ephemeralCount -= nodes.length;
    for (const node of nodes) this.nodes.setKind(node, "persistent");
    return nodes;
  }

  /** Replaces the data. The caller updates the digest, and the stat except for the length. */
  setData(node: Znode, data: Uint8Array | null): void {
    this.dataSize += (data === null ? 0 : data.length) - this.nodes.dataLength(node);
    this.nodes.setData(node, data);
  }

  /** Gives a node another access list. */
  setAcl(node: Znode, list: readonly ACL[] | null): void {
    const id = this.acls.use(list);
    const old = this.nodes.acl(node);
    if (id !== old) { for (const dump of this.dumps) dump.changingAcl(node); }
    this.nodes.setAcl(node, id);
    this.acls.drop(old);
  }

  // These three fields change without the data, so the digest is updated without reading it.

  setCversion(node: Znode, cversion: number): void {
    const before = this.nodes.int(node, At.cversion);
    this.nodes.setInt(node, At.cversion, cversion);
    this.highCounters.changed(node, before, cversion);
    this.#flipDigest(node, intChange(InDigest.cversion, before, cversion));
  }

  setAversion(node: Znode, aversion: number): void {
    const before = this.nodes.int(node, At.aversion);
    this.nodes.setInt(node, At.aversion, aversion);
    this.#flipDigest(node, intChange(InDigest.aversion, before, aversion));
  }

  setPzxid(node: Znode, pzxid: Zxid): void {
    const before = this.nodes.long(node, At.pzxid);
    this.nodes.setLong(node, At.pzxid, pzxid);
    this.#flipDigest(node, longChange(InDigest.pzxid, before, pzxid));
  }

  /** Call this after the data or another field of the stat has changed. */
  updateDigest(node: Znode, path: string): void {
    this.#computeDigest(node, node === ROOT ? CRC32_START : this.pathSum(path)); // "/" counts as ""
  }

  #computeDigest(node: Znode, pathSum: number): void {
    if (this.#hasDigest(node)) this.#setDigest(node, this.nodes.computeDigest(node, pathSum));
  }

  #flipDigest(node: Znode, bits: number): void {
    if (this.#hasDigest(node)) this.#setDigest(node, this.nodes.digest(node) ^ bits);
  }

  #hasDigest(node: Znode): boolean {
    return this.options.digest && !this.nodes.isUncounted(node);
  }

  #setDigest(node: Znode, digest: number): void {
    this.digestSum.subtract(this.nodes.digest(node));
    this.digestSum.add(digest);
    this.nodes.setDigest(node, digest);
  }
}
