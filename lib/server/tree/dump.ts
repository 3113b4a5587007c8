// Writes the tree in slices while transactions continue (storage.md 4.1 parts 2 to 4, quorum.md
// 6.6): sessions, access lists, nodes with parents before children, and the path "/" as the end.
//
// Guarantees, for a dump that began at zxid Z:
// - sessions and access lists are those of the beginning;
// - a node that exists from the beginning to the end is written exactly once, in its state at that
//   moment; a node deleted before it was written is missing; a node created after Z is missing too,
//   because its list may not be in the table (replay from Z + 1 creates it);
// - exception: a node that a closing session deleted without listing it, after its parent was
//   written, is written in its last state. Replay must find it, or nothing would update the parent's
//   pzxid (before 3.6 closeSession had no list);
// - a node whose list changed before it was written keeps its old list here, for the same reason.
//
// Must agree with Java's SerializeUtils.serializeSnapshot and DataTree.serialize, and is stricter.

import type { SessionId, Zxid } from "../../base/ids.ts";
import { Output } from "../../codec/bytes/output.ts";
import { writeACL } from "../../codec/records/data.ts";
import type { NumberedList } from "./acl_store.ts";
import type { DumpListener, NodeStore } from "./node_store.ts";
import { ROOT, type Znode } from "./nodes.ts";

/** The cost of skipping a node, in bytes: a slice is limited by work as well as by size. */
const STEP_COST = 16;
const SLASH = 0x2f;
/** Stands for a list that is newer than the dump. No list has this number, and none has 0. */
const UNLISTED = -2;

type Part = "sessions" | "acls" | "nodes" | "done";

export class TreeDump implements DumpListener {
  /** The dump contains every transaction up to this zxid. */
  readonly zxid: Zxid;
  readonly #store: NodeStore;
  readonly #newest: Zxid;
  readonly #sessions: readonly SessionId[];
  readonly #timeouts: readonly number[];
  readonly #lists: readonly NumberedList[];
  readonly #listsAdded: number;
  /** For each node: its old list number if its list has changed since the beginning, else 0. */
  #oldAcl: Int32Array | null = null;
  #part: Part = "sessions";
  /** How many entries of the current table are written; −1 until its count is written. */
  #at = -1;
  /** The next node to visit; 0 when all have been visited. */
  #next: Znode = ROOT;
  #written = 0;
  /** The path of the parent of the node that was written last. Its siblings mostly follow. */
  readonly #above = new Output();
  #parent: Znode = ROOT;
  /** A bit for each znode that was written. */
  readonly #seen: Uint8Array;
  /** Deleted nodes that must still be written, after all others; null when there are none. */
  #late: Output | null = null;
  #lateAt = 0;

  constructor(store: NodeStore, zxid: Zxid, sessions: ReadonlyMap<SessionId, number>) {
    this.zxid = zxid;
    this.#store = store;
    this.#newest = store.newest > zxid ? store.newest : zxid;
    this.#sessions = [...sessions.keys()];
    this.#timeouts = [...sessions.values()];
    this.#lists = store.acls.entries();
    this.#listsAdded = store.acls.added;
    this.#seen = new Uint8Array((store.nodes.bound >>> 3) + 1);
    store.dumps.add(this);
  }

  /** Nodes written so far. */
  get nodesWritten(): number {
    return this.#written;
  }

  /**
   * Appends the next part of the dump, about `maxBytes` long (longer if a single record is longer).
   * Returns true when the dump is complete.
   */
  fill(out: Output, maxBytes: number): boolean {
    const limit = out.size + maxBytes;
    if (this.#part === "sessions") this.#fillSessions(out, limit);
    if (this.#part === "acls") this.#fillLists(out, limit);
    if (this.#part === "nodes") this.#fillNodes(out, limit);
    return this.#part === "done";
  }

  /** Cancels the dump. Must be called for a dump that is not completed. */
  cancel(): void {
    this.#store.dumps.delete(this);
    this.#part = "done";
  }

  #fillSessions(out: Output, limit: number): void {
    if (this.#at < 0) {
      out.int(this.#sessions.length);
      this.#at = 0;
    }
    while (this.#at < this.#sessions.length) {
      if (out.size >= limit) return;
      out.long(this.#sessions[this.#at]);
      out.int(this.#timeouts[this.#at++]);
    }
    this.#part = "acls";
    this.#at = -1;
  }

  #fillLists(out: Output, limit: number): void {
    if (this.#at < 0) {
      out.int(this.#lists.length);
      this.#at = 0;
    }
    while (this.#at < this.#lists.length) {
      if (out.size >= limit) return;
      const { id, list } = this.#lists[this.#at++];
      writeAclNumber(out, id);
      out.vector(list, writeACL);
    }
    this.#part = "nodes";
  }

  #fillNodes(out: Output, limit: number): void {
    let passed = 0;
    while (this.#next !== 0) {
      if (out.size + passed * STEP_COST >= limit) return;
      const node = this.#next;
      const acl = this.#aclOf(node);
      if (this.#belongs(node, acl)) {
        this.#writeNode(out, node, acl);
        this.#seen[node >>> 3] |= 1 << (node & 7);
        this.#next = this.#after(node, true);
      } else {
        this.#next = this.#after(node, false);
      }
      passed += 1;
    }
    if (this.#late !== null) {
      const end = Math.min(this.#late.size, this.#lateAt + Math.max(0, limit - out.size));
      out.rawRange(this.#late.bytes, this.#lateAt, end);
      this.#lateAt = end;
      if (end < this.#late.size) return;
    }
    out.ustring("/");
    this.cancel();
  }

  removing(node: Znode): void {
    if (this.#oldAcl !== null) this.#oldAcl[node] = 0;
    if (node === this.#parent) this.#parent = 0; // another node may get its handle
    // Its children, if it had any, were removed before.
    if (node === this.#next) this.#next = this.#after(node, false);
  }

  removingUnlisted(node: Znode): void {
    if (this.#hasSeen(node) || !this.#hasSeen(this.#store.nodes.parent(node))) return;
    const acl = this.#aclOf(node);
    if (this.#belongs(node, acl)) this.#writeNode(this.#late ??= new Output(), node, acl);
  }

  #hasSeen(node: Znode): boolean {
    return ((this.#seen[node >>> 3] ?? 0) & (1 << (node & 7))) !== 0;
  }

  changingAcl(node: Znode): void {
    // The system gives memory only to the parts that are written. Newer nodes fall outside.
    (this.#oldAcl ??= new Int32Array(8 * this.#seen.length))[node] = this.#aclOf(node);
  }

  #belongs(node: Znode, acl: number): boolean {
    return acl !== UNLISTED && !this.#store.nodes.isCreatedAfter(node, this.#newest);
  }

  /** The next node in pre-order, with or without the children of this one. */
  #after(node: Znode, inside: boolean): Znode {
    const { nodes } = this.#store;
    let next = inside ? nodes.first(node) : 0;
    let at = node;
    while (next === 0 && at !== ROOT) {
      next = nodes.next(at);
      if (next === 0) at = nodes.parent(at);
    }
    return next;
  }

  #writeNode(out: Output, node: Znode, acl: number): void {
    const { nodes } = this.#store;
    if (node === ROOT) out.int(0);
    else this.#writePath(out, node);
    if (nodes.hasNullData(node)) {
      out.int(-1);
    } else {
      const start = nodes.dataStart(node);
      out.int(nodes.dataLength(node));
      out.rawView(nodes.cellView(node), start, start + nodes.dataLength(node));
    }
    writeAclNumber(out, acl);
    nodes.writeStoredStat(node, out);
    this.#written += 1;
  }

  #writePath(out: Output, node: Znode): void {
    const { nodes } = this.#store;
    const above = this.#above;
    const parent = nodes.parent(node);
    if (parent !== this.#parent) {
      this.#parent = parent;
      above.reset();
      above.run(nodes.pathLength(parent));
      nodes.pathInto(parent, above.bytes, above.size);
    }
    const start = nodes.nameStart(node);
    const length = nodes.nameLength(node);
    out.int(above.size + 1 + length);
    out.rawView(above.dataView, 0, above.size);
    out.byte(SLASH);
    out.rawView(nodes.cellView(node), start, start + length);
  }

  #aclOf(node: Znode): number {
    const old = this.#oldAcl?.[node] ?? 0;
    if (old !== 0) return old;
    const acl = this.#store.nodes.acl(node);
    return this.#store.acls.hadAt(this.#listsAdded, acl) ? acl : UNLISTED;
  }
}

/** Numbers of access lists are longs; ours are small, and that of the open list is −1. */
const writeAclNumber = (out: Output, id: number): void => out.words(id < 0 ? -1 : 0, id);
