// The fixed fields of a znode. Many znodes are never changed, and most never get a child or an owner.
// So each has a main record, and gets a second one for the rest of its stat only when it needs one.
//
//   main, 56 bytes    the words of {@link Word}; czxid, ctime
//   short, 20 bytes   mzxid, mtime, version
//   full, 56 bytes    the same; cversion, aversion, owner, pzxid; the words of {@link Full}
//
// A field that a znode lacks still has its initial value: czxid, ctime, or 0. Words have the
// byte order of this machine, fields of the stat that of the wire.

import { copyRange } from "../base/copy.ts";
import { crc32OfInts } from "../base/crc32.ts";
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
  /** The number of its short record, or minus that of its full record; 0 for neither. */
  rest: 9,
} as const;

/** Words of a full record. */
const Full = { first: 11, childCount: 12, kind: 13 } as const;

/** Offsets of fields in the stat. Snapshots and replies have mzxid before ctime. */
export const At = {
  czxid: 0,
  ctime: 8,
  mzxid: 16,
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
/** Where the stat begins in a main record, in bytes. */
const IN_MAIN = 40;

/** The stat of the current znode, in one piece. */
const statWords = new Int32Array(STORED_SIZE >> 2);
const statView = new DataView(statWords.buffer);
/** The ints of the stat in the order of a digest (storage.md 5.1). */
const DIGEST_ORDER = Uint8Array.from([
  ...[At.czxid, At.mzxid, At.pzxid, At.ctime, At.mtime].flatMap((at) => [at, at + 4]),
  ...[At.version, At.cversion, At.aversion, At.owner, At.owner + 4],
]);

const KINDS: readonly NodeKind[] = ["persistent", "ephemeral", "container", "ttl"];
const Flag = { uncounted: 1, live: 2 } as const;
const FLAG_BITS = 2;

export class Records {
  readonly #main = new RecordPages(IN_MAIN + At.mzxid);
  readonly #short = new RecordPages(At.cversion - At.mzxid);
  readonly #full = new RecordPages(4 * (Full.kind + 1));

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
    return this.#main.reserved + this.#short.reserved + this.#full.reserved;
  }

  /** A record of zeros, with null data. */
  protected takeRecord(nameLength: number): Znode {
    const node = this.#main.take();
    this.setWord(node, Word.name, (nameLength << FLAG_BITS) | Flag.live);
    this.setWord(node, Word.dataLength, -1);
    return node;
  }

  protected giveRecord(node: Znode): void {
    this.#replaceRest(node, 0);
    this.setWord(node, Word.name, 0);
    this.#main.give(node);
  }

  protected word(node: Znode, field: number): number {
    return this.#main.word(node, field);
  }

  protected setWord(node: Znode, field: number, value: number): void {
    this.#main.setWord(node, field, value);
  }

  #replaceRest(node: Znode, rest: number): number {
    const old = this.word(node, Word.rest);
    if (old > 0) this.#short.give(old);
    else if (old < 0) this.#full.give(-old);
    this.setWord(node, Word.rest, rest);
    return rest;
  }

  #fullWord(node: Znode, field: number): number {
    const rest = this.word(node, Word.rest);
    return rest < 0 ? this.#full.word(-rest, field) : 0;
  }

  /** The number of the node's full record, which is added if necessary. */
  #ownFull(node: Znode): number {
    const rest = this.word(node, Word.rest);
    if (rest < 0) return -rest;
    this.#gather(node);
    const full = -this.#replaceRest(node, -this.#full.take());
    this.#scatter(node);
    return full;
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
    return KINDS[this.#fullWord(node, Full.kind)];
  }

  setKind(node: Znode, kind: NodeKind): void {
    this.#full.setWord(this.#ownFull(node), Full.kind, KINDS.indexOf(kind));
  }

  /** First child; 0 for none. */
  first(node: Znode): Znode {
    return this.#fullWord(node, Full.first);
  }

  protected setFirst(node: Znode, child: Znode): void {
    this.#full.setWord(this.#ownFull(node), Full.first, child);
  }

  childCount(node: Znode): number {
    return this.#fullWord(node, Full.childCount);
  }

  protected countChildren(node: Znode, change: number): void {
    const full = this.#ownFull(node);
    this.#full.setWord(full, Full.childCount, this.#full.word(full, Full.childCount) + change);
  }

  // Single fields of the stat. `at` is one of {@link At}. czxid and ctime cannot be set here.

  int(node: Znode, at: number): number {
    const rest = this.word(node, Word.rest);
    if (rest >= 0) return this.#gather(node).getInt32(at);
    return this.#full.view(-rest).getInt32(this.#full.start(-rest) + at - At.mzxid);
  }

  setInt(node: Znode, at: number, value: number): void {
    const full = this.#ownFull(node);
    this.#full.view(full).setInt32(this.#full.start(full) + at - At.mzxid, value);
  }

  long(node: Znode, at: number): bigint {
    const rest = this.word(node, Word.rest);
    if (rest >= 0 || at < At.mzxid) return this.#gather(node).getBigInt64(at);
    return this.#full.view(-rest).getBigInt64(this.#full.start(-rest) + at - At.mzxid);
  }

  setLong(node: Znode, at: number, value: bigint): void {
    const full = this.#ownFull(node);
    this.#full.view(full).setBigInt64(this.#full.start(full) + at - At.mzxid, value);
  }

  isCreatedAfter(node: Znode, zxid: bigint): boolean {
    return this.#main.view(node).getBigInt64(this.#main.start(node) + IN_MAIN) > zxid;
  }

  /** Sets the fields that change with the data. */
  setModified(node: Znode, mzxid: bigint, mtime: bigint, version: number): void {
    const rest = this.word(node, Word.rest) || this.#replaceRest(node, this.#short.take());
    const pages = rest > 0 ? this.#short : this.#full;
    const view = pages.view(Math.abs(rest));
    const at = pages.start(Math.abs(rest)) - At.mzxid;
    view.setBigInt64(at + At.mzxid, mzxid);
    view.setBigInt64(at + At.mtime, mtime);
    view.setInt32(at + At.version, version);
  }

  // The whole stat.

  stat(node: Znode): StatPersisted {
    this.#gather(node);
    return {
      czxid: statView.getBigInt64(At.czxid),
      mzxid: statView.getBigInt64(At.mzxid),
      ctime: statView.getBigInt64(At.ctime),
      mtime: statView.getBigInt64(At.mtime),
      version: statView.getInt32(At.version),
      cversion: statView.getInt32(At.cversion),
      aversion: statView.getInt32(At.aversion),
      ephemeralOwner: statView.getBigInt64(At.owner),
      pzxid: statView.getBigInt64(At.pzxid),
    };
  }

  setStat(node: Znode, stat: StatPersisted): void {
    statView.setBigInt64(At.czxid, stat.czxid);
    statView.setBigInt64(At.mzxid, stat.mzxid);
    statView.setBigInt64(At.ctime, stat.ctime);
    statView.setBigInt64(At.mtime, stat.mtime);
    statView.setInt32(At.version, stat.version);
    statView.setInt32(At.cversion, stat.cversion);
    statView.setInt32(At.aversion, stat.aversion);
    statView.setBigInt64(At.owner, stat.ephemeralOwner);
    statView.setBigInt64(At.pzxid, stat.pzxid);
    this.#scatter(node);
  }

  /** Copies the stat from a snapshot. */
  loadStat(node: Znode, from: DataView, start: number): void {
    copyRange(from, start, start + STORED_SIZE, statView, 0);
    swapLongs(At.ctime, At.mzxid);
    this.#scatter(node);
  }

  /** Writes the stat as a snapshot has it. */
  writeStoredStat(node: Znode, out: Output): void {
    this.#gather(node);
    swapLongs(At.ctime, At.mzxid);
    const to = out.run(STORED_SIZE);
    copyRange(statView, 0, STORED_SIZE, out.dataView, to);
  }

  /** Writes the stat as clients see it: cversion and owner are converted (client.md 1.4). */
  writeStat(node: Znode, out: Output): void {
    this.#gather(node);
    swapLongs(At.ctime, At.mzxid);
    let children = 0;
    if (this.word(node, Word.rest) < 0) {
      children = this.childCount(node);
      statView.setInt32(At.cversion, 2 * statView.getInt32(At.cversion) - children);
      const kind = this.kind(node);
      if (kind === "container" || kind === "ttl") statView.setBigInt64(At.owner, 0n);
    }
    const to = out.run(STAT_SIZE);
    const view = out.dataView;
    copyRange(statView, 0, At.pzxid, view, to);
    view.setInt32(to + At.pzxid, this.dataLength(node));
    view.setInt32(to + At.pzxid + 4, children);
    copyRange(statView, At.pzxid, STORED_SIZE, view, to + At.pzxid + 8);
  }

  /** Continues a CRC-32 with the stat. */
  protected sumStat(node: Znode, before: number): number {
    this.#gather(node);
    return crc32OfInts(before, statView, DIGEST_ORDER);
  }

  /** Puts the stat of a node into {@link statView}. */
  #gather(node: Znode): DataView {
    const ints = this.#main.ints(node);
    const first = this.#main.start(node) >> 2;
    const rest = ints[first + Word.rest];
    const at = first + (IN_MAIN >> 2);
    const words = statWords;
    words[0] = words[4] = words[13] = ints[at]; // czxid, mzxid, pzxid
    words[1] = words[5] = words[14] = ints[at + 1];
    words[2] = words[6] = ints[at + 2]; // ctime, mtime
    words[3] = words[7] = ints[at + 3];
    for (let i = At.version >> 2; i < At.pzxid >> 2; i++) words[i] = 0;
    if (rest === 0) return statView;
    const pages = rest > 0 ? this.#short : this.#full;
    const more = pages.ints(Math.abs(rest));
    const base = (pages.start(Math.abs(rest)) - At.mzxid) >> 2;
    for (let i = At.mzxid >> 2, end = endOf(rest); i < end; i++) words[i] = more[base + i];
    return statView;
  }

  /** Stores {@link statView} as the stat of a node. */
  #scatter(node: Znode): void {
    const ints = this.#main.ints(node);
    const at = (this.#main.start(node) + IN_MAIN) >> 2;
    for (let i = 0; i < At.mzxid >> 2; i++) ints[at + i] = statWords[i];
    let rest = this.word(node, Word.rest);
    if (rest >= 0 && needsFull()) rest = this.#replaceRest(node, -this.#full.take());
    else if (rest === 0 && isModified()) rest = this.#replaceRest(node, this.#short.take());
    if (rest === 0) return;
    const pages = rest > 0 ? this.#short : this.#full;
    const more = pages.ints(Math.abs(rest));
    const base = (pages.start(Math.abs(rest)) - At.mzxid) >> 2;
    for (let i = At.mzxid >> 2, end = endOf(rest); i < end; i++) more[base + i] = statWords[i];
  }
}

/** The word of the stat before which a second record ends. */
const endOf = (rest: number): number => (rest > 0 ? At.cversion : STORED_SIZE) >> 2;

// The rest works on {@link statView}.

const wordAt = (at: number): number => statWords[at >> 2];

const longsDiffer = (a: number, b: number): boolean =>
  wordAt(a) !== wordAt(b) || wordAt(a + 4) !== wordAt(b + 4);

const isModified = (): boolean =>
  wordAt(At.version) !== 0 || longsDiffer(At.mzxid, At.czxid) || longsDiffer(At.mtime, At.ctime);

const needsFull = (): boolean =>
  (wordAt(At.cversion) | wordAt(At.aversion) | wordAt(At.owner) | wordAt(At.owner + 4)) !== 0 ||
  longsDiffer(At.pzxid, At.czxid);

function swapLongs(a: number, b: number): void {
  for (let i = 0; i < 2; i++) {
    const word = statWords[(a >> 2) + i];
    statWords[(a >> 2) + i] = statWords[(b >> 2) + i];
    statWords[(b >> 2) + i] = word;
  }
}
