// The fixed fields of a znode. Each has a main record. Most znodes never get a child, an owner or
// another access list, so the fields for those are in an extra record, which is added when needed.
// Without one, they are 0, and pzxid equals czxid.
//
//   main, 76 bytes    the words of {@link Word}; czxid, mzxid, ctime, mtime, version
//   extra, 36 bytes   the words of {@link Extra}; cversion, aversion, owner, pzxid
//
// Words have the byte order of this machine. The fields of the stat have the bytes of a snapshot.

import { copyRange } from "../base/copy.ts";
import { crc32OfView } from "../base/crc32.ts";
import type { Output } from "../codec/output.ts";
import type { StatPersisted } from "../records/data.ts";
import type { NodeKind } from "./owner.ts";
import { RecordPages } from "./record_pages.ts";

declare const handle: unique symbol;
/** A znode's handle, valid until the node is deleted. Never 0. */
export type Znode = number & { readonly [handle]?: "znode" };

/** Words of a main record. */
export const Word = {
  next: 0,
  prev: 1,
  digest: 2,
  pathSum: 3,
  parent: 4,
  cell: 5,
  acl: 6,
  /** The length of the name, above the bits of {@link Flag}. */
  name: 7,
  /** −1 for null data. */
  dataLength: 8,
  extra: 9,
} as const;

/** Words of an extra record. */
const Extra = { first: 0, childCount: 1, kind: 2 } as const;

/** Offsets of fields in the stat of a snapshot. */
export const At = {
  czxid: 0,
  mzxid: 8,
  ctime: 16,
  mtime: 24,
  version: 32,
  cversion: 36,
  aversion: 40,
  owner: 44,
  pzxid: 52,
} as const;

/** Bytes of a stat in a snapshot, and in a reply. */
const STORED_SIZE = 60;
export const STAT_SIZE = 68;
/** A field of the stat is at its offset plus one of these, in the record that has it. */
const IN_MAIN = 40;
const IN_EXTRA = 12 - At.cversion;

const KINDS: readonly NodeKind[] = ["persistent", "ephemeral", "container", "ttl"];
const Flag = { uncounted: 1, live: 2 } as const;
const FLAG_BITS = 2;

export class Records {
  readonly #main = new RecordPages(IN_MAIN + At.cversion);
  readonly #extras = new RecordPages(IN_EXTRA + STORED_SIZE);

  /** Znodes in use. */
  get count(): number {
    return this.#main.count;
  }

  /** Greater than every znode handle so far. */
  get bound(): Znode {
    return this.#main.bound;
  }

  /** Bytes allocated from the system. */
  get reservedRecords(): number {
    return this.#main.reserved + this.#extras.reserved;
  }

  /** A record of zeros, with null data. */
  protected takeRecord(nameLength: number): Znode {
    const node = this.#main.take();
    this.setWord(node, Word.name, (nameLength << FLAG_BITS) | Flag.live);
    this.setWord(node, Word.dataLength, -1);
    return node;
  }

  protected giveRecord(node: Znode): void {
    const extra = this.#extra(node);
    if (extra !== 0) this.#extras.give(extra);
    this.setWord(node, Word.extra, 0);
    this.setWord(node, Word.name, 0);
    this.#main.give(node);
  }

  protected word(node: Znode, field: number): number {
    return this.#main.word(node, field);
  }

  protected setWord(node: Znode, field: number, value: number): void {
    this.#main.setWord(node, field, value);
  }

  /** The extra record for reading. Nodes without one share record 0. */
  #extra(node: Znode): number {
    return this.#main.word(node, Word.extra);
  }

  /** The extra record for writing. */
  #ownExtra(node: Znode): number {
    return this.#extra(node) || this.#addExtra(node);
  }

  #addExtra(node: Znode): number {
    const extra = this.#extras.take();
    this.setWord(node, Word.extra, extra);
    this.setLong(node, At.pzxid, this.long(node, At.czxid));
    return extra;
  }

  // Words.

  isLive(node: Znode): boolean {
    return (this.word(node, Word.name) & Flag.live) !== 0;
  }

  /** Whether the node is excluded from the tree digest. */
  isUncounted(node: Znode): boolean {
    return (this.word(node, Word.name) & Flag.uncounted) !== 0;
  }

  setUncounted(node: Znode): void {
    this.setWord(node, Word.name, this.word(node, Word.name) | Flag.uncounted);
  }

  nameLength(node: Znode): number {
    return this.word(node, Word.name) >>> FLAG_BITS;
  }

  hasNullData(node: Znode): boolean {
    return this.word(node, Word.dataLength) < 0;
  }

  dataLength(node: Znode): number {
    return Math.max(0, this.word(node, Word.dataLength));
  }

  acl(node: Znode): number {
    return this.word(node, Word.acl);
  }

  setAcl(node: Znode, id: number): void {
    this.setWord(node, Word.acl, id);
  }

  kind(node: Znode): NodeKind {
    return KINDS[this.#extras.word(this.#extra(node), Extra.kind)];
  }

  setKind(node: Znode, kind: NodeKind): void {
    this.#extras.setWord(this.#ownExtra(node), Extra.kind, KINDS.indexOf(kind));
  }

  /** First child; 0 for none. */
  first(node: Znode): Znode {
    return this.#extras.word(this.#extra(node), Extra.first);
  }

  protected setFirst(node: Znode, child: Znode): void {
    this.#extras.setWord(this.#ownExtra(node), Extra.first, child);
  }

  childCount(node: Znode): number {
    return this.#extras.word(this.#extra(node), Extra.childCount);
  }

  protected countChildren(node: Znode, change: number): void {
    const extra = this.#ownExtra(node);
    this.#extras.setWord(
      extra,
      Extra.childCount,
      this.#extras.word(extra, Extra.childCount) + change,
    );
  }

  // Single fields of the stat. `at` is one of {@link At}. Only a whole stat may set czxid.

  int(node: Znode, at: number): number {
    if (at < At.cversion) return this.#main.view(node).getInt32(this.#inMain(node) + at);
    const extra = this.#extra(node);
    return this.#extras.view(extra).getInt32(this.#inExtra(extra) + at);
  }

  setInt(node: Znode, at: number, value: number): void {
    if (at < At.cversion) return this.#main.view(node).setInt32(this.#inMain(node) + at, value);
    const extra = this.#ownExtra(node);
    this.#extras.view(extra).setInt32(this.#inExtra(extra) + at, value);
  }

  long(node: Znode, at: number): bigint {
    if (at < At.cversion) return this.#main.view(node).getBigInt64(this.#inMain(node) + at);
    const extra = this.#extra(node);
    if (at === At.pzxid && extra === 0) return this.long(node, At.czxid);
    return this.#extras.view(extra).getBigInt64(this.#inExtra(extra) + at);
  }

  setLong(node: Znode, at: number, value: bigint): void {
    if (at < At.cversion) return this.#main.view(node).setBigInt64(this.#inMain(node) + at, value);
    const extra = this.#ownExtra(node);
    this.#extras.view(extra).setBigInt64(this.#inExtra(extra) + at, value);
  }

  #inMain(node: Znode): number {
    return this.#main.start(node) + IN_MAIN;
  }

  #inExtra(extra: number): number {
    return this.#extras.start(extra) + IN_EXTRA;
  }

  // The whole stat.

  stat(node: Znode): StatPersisted {
    const extra = this.#extra(node);
    const view = this.#main.view(node);
    const at = this.#inMain(node);
    const more = this.#extras.view(extra);
    const moreAt = this.#inExtra(extra);
    const czxid = view.getBigInt64(at + At.czxid);
    return {
      czxid,
      mzxid: view.getBigInt64(at + At.mzxid),
      ctime: view.getBigInt64(at + At.ctime),
      mtime: view.getBigInt64(at + At.mtime),
      version: view.getInt32(at + At.version),
      cversion: more.getInt32(moreAt + At.cversion),
      aversion: more.getInt32(moreAt + At.aversion),
      ephemeralOwner: extra === 0 ? 0n : more.getBigInt64(moreAt + At.owner),
      pzxid: extra === 0 ? czxid : more.getBigInt64(moreAt + At.pzxid),
    };
  }

  setStat(node: Znode, stat: StatPersisted): void {
    const view = this.#main.view(node);
    const at = this.#inMain(node);
    view.setBigInt64(at + At.czxid, stat.czxid);
    view.setBigInt64(at + At.mzxid, stat.mzxid);
    view.setBigInt64(at + At.ctime, stat.ctime);
    view.setBigInt64(at + At.mtime, stat.mtime);
    view.setInt32(at + At.version, stat.version);
    const isPlain = stat.cversion === 0 && stat.aversion === 0 && stat.ephemeralOwner === 0n &&
      stat.pzxid === stat.czxid;
    if (isPlain && this.#extra(node) === 0) return;
    this.setInt(node, At.cversion, stat.cversion);
    this.setInt(node, At.aversion, stat.aversion);
    this.setLong(node, At.owner, stat.ephemeralOwner);
    this.setLong(node, At.pzxid, stat.pzxid);
  }

  /** Copies the stat of a new node from a snapshot. */
  loadStat(node: Znode, from: DataView, start: number): void {
    copyRange(from, start, start + At.cversion, this.#main.view(node), this.#inMain(node));
    if (isPlainStat(from, start)) return;
    const extra = this.#ownExtra(node);
    const at = this.#inExtra(extra) + At.cversion;
    copyRange(from, start + At.cversion, start + STORED_SIZE, this.#extras.view(extra), at);
  }

  /** Writes the stat as a snapshot has it. */
  writeStoredStat(node: Znode, out: Output): void {
    const to = out.run(STORED_SIZE);
    this.#copyStat(node, out.dataView, to, to + At.pzxid);
  }

  /** Writes the stat as clients see it: cversion and owner are converted (client.md 1.4). */
  writeStat(node: Znode, out: Output): void {
    const to = out.run(STAT_SIZE);
    const view = out.dataView;
    const children = this.childCount(node);
    this.#copyStat(node, view, to, to + STORED_SIZE);
    view.setInt32(to + At.pzxid, this.dataLength(node)); // two lengths come before pzxid
    view.setInt32(to + At.pzxid + 4, children);
    if (this.#extra(node) === 0) return;
    view.setInt32(to + At.cversion, 2 * view.getInt32(to + At.cversion) - children);
    const kind = this.kind(node);
    if (kind === "container" || kind === "ttl") view.setBigInt64(to + At.owner, 0n);
  }

  #copyStat(node: Znode, target: DataView, to: number, pzxidTo: number): void {
    const extra = this.#extra(node);
    const view = this.#main.view(node);
    const at = this.#inMain(node);
    const more = this.#extras.view(extra);
    const moreAt = this.#inExtra(extra);
    let i = 0;
    for (; i < At.cversion; i += 4) target.setInt32(to + i, view.getInt32(at + i, true), true);
    for (; i < At.pzxid; i += 4) target.setInt32(to + i, more.getInt32(moreAt + i, true), true);
    const pzxidAt = extra === 0 ? at + At.czxid : moreAt + At.pzxid;
    copyRange(extra === 0 ? view : more, pzxidAt, pzxidAt + 8, target, pzxidTo);
  }

  /** Continues a CRC-32 with the stat, in the order of a digest (storage.md 5.1). */
  protected sumStat(node: Znode, before: number): number {
    const extra = this.#extra(node);
    const view = this.#main.view(node);
    const at = this.#inMain(node);
    const more = this.#extras.view(extra);
    const moreAt = this.#inExtra(extra);
    const pzxidAt = extra === 0 ? at + At.czxid : moreAt + At.pzxid;
    let sum = crc32OfView(before, view, at, at + At.ctime);
    sum = crc32OfView(sum, extra === 0 ? view : more, pzxidAt, pzxidAt + 8);
    sum = crc32OfView(sum, view, at + At.ctime, at + At.cversion);
    return crc32OfView(sum, more, moreAt + At.cversion, moreAt + At.pzxid);
  }
}

/** Whether a stat in a snapshot needs no extra record. */
function isPlainStat(view: DataView, start: number): boolean {
  for (let at = At.cversion; at < At.pzxid; at += 4) {
    if (view.getInt32(start + at) !== 0) return false;
  }
  return view.getInt32(start + At.pzxid) === view.getInt32(start + At.czxid) &&
    view.getInt32(start + At.pzxid + 4) === view.getInt32(start + At.czxid + 4);
}
