// The fixed fields of a znode: records of 104 bytes in pages that never move, outside the
// garbage-collected heap. First int words in the byte order of this machine, then the stat, 68
// bytes in the byte order of the wire.
//
//   words 0..8    links, digest, cell, list number, flags (see nodes.ts)
//   bytes 36..103 the stat as a client sees it, but with the stored cversion and ephemeralOwner
//                 (client.md 1.4); they are converted when the stat is written out.

import { copyRange } from "../base/copy.ts";
import type { StatPersisted } from "../records/data.ts";
import type { NodeKind } from "./owner.ts";

declare const handle: unique symbol;
/** A znode's handle, valid until the node is deleted. Never 0. */
export type Znode = number & { readonly [handle]?: "znode" };

const PAGE_BITS = 12;
const PAGE_NODES = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_NODES - 1;
/**
 * The first page starts with this many records and grows to a full page. It is enough for small
 * trees.
 */
const FIRST_NODES = 1 << 8;
const WORDS = 26;
const RECORD = WORDS * 4;
/** Where the stat starts in a record, in bytes. */
const STAT = 36;
export const STAT_SIZE = 68;

/** Words of a record. */
export const Word = {
  parent: 0,
  first: 1,
  next: 2,
  prev: 3,
  digest: 4,
  cell: 5,
  acl: 6,
  nameLength: 7,
  flags: 8,
} as const;

/** Offsets of fields in the stat. */
export const At = {
  czxid: 0,
  mzxid: 8,
  ctime: 16,
  mtime: 24,
  version: 32,
  cversion: 36,
  aversion: 40,
  owner: 44,
  dataLength: 52,
  numChildren: 56,
  pzxid: 60,
} as const;

const KINDS: readonly NodeKind[] = ["persistent", "ephemeral", "container", "ttl"];
const KIND_MASK = 3;
const Flag = { nullData: 4, uncounted: 8, live: 16 } as const;

export class Records {
  readonly #ints: Int32Array[] = [];
  readonly #views: DataView[] = [];
  #fresh = 1;
  #free = 0;
  #count = 0;

  /** Records in use. */
  get count(): number {
    return this.#count;
  }

  /** Greater than every znode handle so far. */
  get bound(): Znode {
    return this.#fresh;
  }

  /** Bytes allocated from the system. */
  get reservedRecords(): number {
    return this.#ints.reduce((sum, ints) => sum + ints.byteLength, 0);
  }

  /** A record of zeros, with null data. */
  protected takeRecord(): Znode {
    const node = this.#free !== 0 ? this.#reuse() : this.#open();
    this.setWord(node, Word.flags, Flag.live | Flag.nullData);
    this.#count += 1;
    return node;
  }

  protected giveRecord(node: Znode): void {
    this.setWord(node, Word.flags, 0);
    this.setWord(node, Word.next, this.#free);
    this.#free = node;
    this.#count -= 1;
  }

  #reuse(): Znode {
    const node = this.#free;
    this.#free = this.word(node, Word.next);
    this.#ints[node >>> PAGE_BITS].fill(0, this.#base(node), this.#base(node) + WORDS);
    return node;
  }

  #open(): Znode {
    const node = this.#fresh++;
    const page = node >>> PAGE_BITS;
    if (page === this.#ints.length) this.#page(page, page === 0 ? FIRST_NODES : PAGE_NODES);
    else if (this.#base(node) === this.#ints[page].length) this.#page(page, 2 * (node & PAGE_MASK));
    return node;
  }

  /** Creating a node may move a page, so nobody may keep a page's memory across that. */
  #page(page: number, nodes: number): void {
    const ints = new Int32Array(nodes * WORDS);
    if (page < this.#ints.length) ints.set(this.#ints[page]);
    this.#ints[page] = ints;
    this.#views[page] = new DataView(ints.buffer);
  }

  #base(node: Znode): number {
    return (node & PAGE_MASK) * WORDS;
  }

  word(node: Znode, field: number): number {
    return this.#ints[node >>> PAGE_BITS][(node & PAGE_MASK) * WORDS + field];
  }

  protected setWord(node: Znode, field: number, value: number): void {
    this.#ints[node >>> PAGE_BITS][(node & PAGE_MASK) * WORDS + field] = value;
  }

  // Flags and list number.

  isLive(node: Znode): boolean {
    return (this.word(node, Word.flags) & Flag.live) !== 0;
  }

  kind(node: Znode): NodeKind {
    return KINDS[this.word(node, Word.flags) & KIND_MASK];
  }

  setKind(node: Znode, kind: NodeKind): void {
    const flags = this.word(node, Word.flags) & ~KIND_MASK;
    this.setWord(node, Word.flags, flags | KINDS.indexOf(kind));
  }

  /** Whether the node is excluded from the tree digest. */
  isUncounted(node: Znode): boolean {
    return (this.word(node, Word.flags) & Flag.uncounted) !== 0;
  }

  setUncounted(node: Znode): void {
    this.setWord(node, Word.flags, this.word(node, Word.flags) | Flag.uncounted);
  }

  hasNullData(node: Znode): boolean {
    return (this.word(node, Word.flags) & Flag.nullData) !== 0;
  }

  protected setNullData(node: Znode, isNull: boolean): void {
    const flags = this.word(node, Word.flags) & ~Flag.nullData;
    this.setWord(node, Word.flags, isNull ? flags | Flag.nullData : flags);
  }

  acl(node: Znode): number {
    return this.word(node, Word.acl);
  }

  setAcl(node: Znode, id: number): void {
    this.setWord(node, Word.acl, id);
  }

  // Stat.

  int(node: Znode, at: number): number {
    return this.#views[node >>> PAGE_BITS].getInt32((node & PAGE_MASK) * RECORD + STAT + at);
  }

  setInt(node: Znode, at: number, value: number): void {
    this.#views[node >>> PAGE_BITS].setInt32((node & PAGE_MASK) * RECORD + STAT + at, value);
  }

  long(node: Znode, at: number): bigint {
    return this.#views[node >>> PAGE_BITS].getBigInt64((node & PAGE_MASK) * RECORD + STAT + at);
  }

  setLong(node: Znode, at: number, value: bigint): void {
    this.#views[node >>> PAGE_BITS].setBigInt64((node & PAGE_MASK) * RECORD + STAT + at, value);
  }

  /** The memory that contains the stat, from {@link statStart} on. */
  statView(node: Znode): DataView {
    return this.#views[node >>> PAGE_BITS];
  }

  statStart(node: Znode): number {
    return (node & PAGE_MASK) * RECORD + STAT;
  }

  stat(node: Znode): StatPersisted {
    const view = this.statView(node);
    const at = this.statStart(node);
    return {
      czxid: view.getBigInt64(at + At.czxid),
      mzxid: view.getBigInt64(at + At.mzxid),
      ctime: view.getBigInt64(at + At.ctime),
      mtime: view.getBigInt64(at + At.mtime),
      version: view.getInt32(at + At.version),
      cversion: view.getInt32(at + At.cversion),
      aversion: view.getInt32(at + At.aversion),
      ephemeralOwner: view.getBigInt64(at + At.owner),
      pzxid: view.getBigInt64(at + At.pzxid),
    };
  }

  setStat(node: Znode, stat: StatPersisted): void {
    const view = this.statView(node);
    const at = this.statStart(node);
    view.setBigInt64(at + At.czxid, stat.czxid);
    view.setBigInt64(at + At.mzxid, stat.mzxid);
    view.setBigInt64(at + At.ctime, stat.ctime);
    view.setBigInt64(at + At.mtime, stat.mtime);
    view.setInt32(at + At.version, stat.version);
    view.setInt32(at + At.cversion, stat.cversion);
    view.setInt32(at + At.aversion, stat.aversion);
    view.setBigInt64(at + At.owner, stat.ephemeralOwner);
    view.setBigInt64(at + At.pzxid, stat.pzxid);
  }

  /** Copies the stat from a snapshot, where it has no lengths of data and children. */
  loadStat(node: Znode, from: DataView, start: number): void {
    const view = this.statView(node);
    const at = this.statStart(node);
    const pzxid = start + At.dataLength;
    copyRange(from, start, pzxid, view, at);
    copyRange(from, pzxid, pzxid + 8, view, at + At.pzxid);
  }
}
