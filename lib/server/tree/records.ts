// The fixed fields of a znode. Many znodes are never changed, and most never get a child or an owner.
// So each has a main record, and gets a second one for the rest of its stat only when it needs one.
//
//   main, 36 bytes    the words of {@link Word} and {@link Own}
//   short, 24 bytes   digest, mzxid, mtime, version
//   full, 68 bytes    the same; cversion, aversion, owner, pzxid; the words of {@link Full}
//
// A field that a znode lacks still has its initial value: czxid, ctime, or 0. Words have the
// byte order of this machine, fields of the stat that of the wire.

import { copyRange } from "../../base/copy.ts";
import { crc32OfInts } from "../../base/crc32.ts";
import type { Output } from "../../codec/bytes/output.ts";
import type { StatPersisted } from "../../codec/records/data.ts";
import type { NodeKind } from "./owner.ts";
import { RecordPages } from "./record_pages.ts";
import { Traits } from "./traits.ts";

declare const handle: unique symbol;
/** A znode's handle, valid until the node is deleted. Never 0. */
export type Znode = number & { readonly [handle]?: "znode" };

/** Words of a main record. */
export const Word = { next: 0, prev: 1, parent: 2, cell: 3 } as const;

/** Its other words, which only this file uses. */
const Own = {
  /**
   * The upper half is the length of the name, the lower half the length of the data plus one. If
   * they do not fit, the word is minus the number of a record that has both.
   */
  lengths: 4,
  /** The number of its {@link Traits}, above the bits of {@link Flag}. */
  state: 5,
  /** The number of its second record. A znode without one has its digest here. */
  rest: 6,
  /** The lower halves of both fields. Their upper halves are traits. */
  czxid: 7,
  ctime: 8,
} as const;

/** Words of a full record. */
const Full = { first: 12, childCount: 13, kind: 14, before: 15, after: 16 } as const;
/** The first word of both kinds of second record. */
const DIGEST = 0;

/** Words of a record for long lengths. */
const Long = { name: 0, data: 1 } as const;
const SHORT_LENGTH_MAX = 0x7fff;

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
/** Add this to one of {@link At} to get its place in a second record. */
const IN_REST = 4 - At.mzxid;

/** The stat of the current znode, in one piece. */
const statWords = new Int32Array(STORED_SIZE >> 2);
const statView = new DataView(statWords.buffer);
/** The ints of the stat in the order of a digest (storage.md 5.1). */
const DIGEST_ORDER = Uint8Array.from([
  ...[At.czxid, At.mzxid, At.pzxid, At.ctime, At.mtime].flatMap((at) => [at, at + 4]),
  ...[At.version, At.cversion, At.aversion, At.owner, At.owner + 4],
]);

const KINDS: readonly NodeKind[] = ["persistent", "ephemeral", "container", "ttl"];
const Flag = { uncounted: 1, live: 2, short: 4, full: 8 } as const;
const FLAG_BITS = 4;
const FLAGS = (1 << FLAG_BITS) - 1;

export class Records {
  readonly #main = new RecordPages(4 * (Own.ctime + 1));
  readonly #short = new RecordPages(IN_REST + At.cversion);
  readonly #full = new RecordPages(4 * (Full.after + 1));
  readonly #long = new RecordPages(4 * (Long.data + 1));
  readonly #traits = new Traits();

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
    return this.#main.reserved + this.#short.reserved + this.#full.reserved +
      this.#long.reserved + this.#traits.reserved;
  }

  /** Bytes of the records in use. */
  get usedRecords(): number {
    return this.#main.used + this.#short.used + this.#full.used + this.#long.used;
  }

  /** A record of zeros, with null data and an open list. */
  protected takeRecord(nameLength: number): Znode {
    const node = this.#main.take();
    this.setWord(node, Own.state, Flag.live);
    this.#setLengths(node, nameLength, -1);
    return node;
  }

  protected giveRecord(node: Znode): void {
    this.#giveRest(node);
    this.#setLengths(node, 0, -1);
    this.#traits.drop(this.#traitsOf(node));
    this.setWord(node, Own.state, 0);
    this.#main.give(node);
  }

  protected word(node: Znode, field: number): number {
    return this.#main.word(node, field);
  }

  protected setWord(node: Znode, field: number, value: number): void {
    this.#main.setWord(node, field, value);
  }

  // The second record.

  /** The number of its short record, or minus that of its full record; 0 for neither. */
  #rest(node: Znode): number {
    const state = this.word(node, Own.state);
    if ((state & (Flag.short | Flag.full)) === 0) return 0;
    const record = this.word(node, Own.rest);
    return (state & Flag.short) !== 0 ? record : -record;
  }

  /** Gives the node a new second record, which has only its digest. Returns {@link #rest}. */
  #replaceRest(node: Znode, size: typeof Flag.short | typeof Flag.full): number {
    const digest = this.digest(node);
    this.#giveRest(node);
    this.setWord(node, Own.rest, (size === Flag.short ? this.#short : this.#full).take());
    this.setWord(node, Own.state, this.word(node, Own.state) & ~Flag.short | size);
    this.setDigest(node, digest);
    return this.#rest(node);
  }

  #giveRest(node: Znode): void {
    const rest = this.#rest(node);
    if (rest !== 0) this.#pagesOf(rest).give(Math.abs(rest));
  }

  #pagesOf(rest: number): RecordPages {
    return rest > 0 ? this.#short : this.#full;
  }

  #fullWord(node: Znode, field: number): number {
    const rest = this.#rest(node);
    return rest < 0 ? this.#full.word(-rest, field) : 0;
  }

  /** The number of the node's full record, which is added if necessary. */
  #ownFull(node: Znode): number {
    const rest = this.#rest(node);
    if (rest < 0) return -rest;
    this.#gather(node);
    const full = this.#replaceRest(node, Flag.full);
    this.#scatterRest(full);
    return -full;
  }

  // Words.

  isLive(node: Znode): boolean {
    return (this.word(node, Own.state) & Flag.live) !== 0;
  }

  /** Whether the node is excluded from the tree digest. */
  isUncounted(node: Znode): boolean {
    return (this.word(node, Own.state) & Flag.uncounted) !== 0;
  }

  setUncounted(node: Znode): void {
    this.setWord(node, Own.state, this.word(node, Own.state) | Flag.uncounted);
  }

  /** The digest that was last stored, signed; 0 if none was. */
  digest(node: Znode): number {
    const rest = this.#rest(node);
    if (rest === 0) return this.word(node, Own.rest);
    return this.#pagesOf(rest).word(Math.abs(rest), DIGEST);
  }

  setDigest(node: Znode, digest: number): void {
    const rest = this.#rest(node);
    if (rest === 0) this.setWord(node, Own.rest, digest);
    else this.#pagesOf(rest).setWord(Math.abs(rest), DIGEST, digest);
  }

  nameLength(node: Znode): number {
    const lengths = this.word(node, Own.lengths);
    return lengths >= 0 ? lengths >> 16 : this.#long.word(-lengths, Long.name);
  }

  hasNullData(node: Znode): boolean {
    return this.storedLength(node) < 0;
  }

  dataLength(node: Znode): number {
    return Math.max(0, this.storedLength(node));
  }

  /** The length of the data; −1 for null data. */
  protected storedLength(node: Znode): number {
    const lengths = this.word(node, Own.lengths);
    return lengths >= 0 ? (lengths & 0xffff) - 1 : this.#long.word(-lengths, Long.data);
  }

  protected setStoredLength(node: Znode, length: number): void {
    this.#setLengths(node, this.nameLength(node), length);
  }

  #setLengths(node: Znode, name: number, data: number): void {
    const old = this.word(node, Own.lengths);
    if (old < 0) this.#long.give(-old);
    if (name <= SHORT_LENGTH_MAX && data <= SHORT_LENGTH_MAX) {
      return this.setWord(node, Own.lengths, name << 16 | (data + 1));
    }
    const record = this.#long.take();
    this.#long.setWord(record, Long.name, name);
    this.#long.setWord(record, Long.data, data);
    this.setWord(node, Own.lengths, -record);
  }

  acl(node: Znode): number {
    return this.#traits.acl(this.#traitsOf(node));
  }

  setAcl(node: Znode, id: number): void {
    const old = this.#traitsOf(node);
    this.#setTraits(node, id, this.#traits.epoch(old), this.#traits.era(old));
  }

  #traitsOf(node: Znode): number {
    return this.word(node, Own.state) >>> FLAG_BITS;
  }

  #setTraits(node: Znode, acl: number, epoch: number, era: number): void {
    const state = this.word(node, Own.state);
    this.setWord(node, Own.state, this.#traits.use(acl, epoch, era) << FLAG_BITS | state & FLAGS);
    this.#traits.drop(state >>> FLAG_BITS);
  }

  kind(node: Znode): NodeKind {
    return KINDS[this.#fullWord(node, Full.kind)];
  }

  setKind(node: Znode, kind: NodeKind): void {
    this.#full.setWord(this.#ownFull(node), Full.kind, KINDS.indexOf(kind));
  }

  /** The neighbours of a node in its NodeRing. */
  beforeInRing(node: Znode): Znode {
    return this.#fullWord(node, Full.before);
  }

  afterInRing(node: Znode): Znode {
    return this.#fullWord(node, Full.after);
  }

  joinInRing(before: Znode, after: Znode): void {
    this.#full.setWord(this.#ownFull(before), Full.after, after);
    this.#full.setWord(this.#ownFull(after), Full.before, before);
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
    const rest = this.#rest(node);
    if (rest >= 0) return this.#gather(node).getInt32(at);
    return this.#full.view(-rest).getInt32(this.#full.start(-rest) + IN_REST + at);
  }

  setInt(node: Znode, at: number, value: number): void {
    const full = this.#ownFull(node);
    this.#full.view(full).setInt32(this.#full.start(full) + IN_REST + at, value);
  }

  long(node: Znode, at: number): bigint {
    const rest = this.#rest(node);
    if (rest >= 0 || at < At.mzxid) return this.#gather(node).getBigInt64(at);
    return this.#full.view(-rest).getBigInt64(this.#full.start(-rest) + IN_REST + at);
  }

  setLong(node: Znode, at: number, value: bigint): void {
    const full = this.#ownFull(node);
    this.#full.view(full).setBigInt64(this.#full.start(full) + IN_REST + at, value);
  }

  isCreatedAfter(node: Znode, zxid: bigint): boolean {
    statWords[At.czxid >> 2] = this.#traits.epoch(this.#traitsOf(node));
    statWords[(At.czxid >> 2) + 1] = this.word(node, Own.czxid);
    return statView.getBigInt64(At.czxid) > zxid;
  }

  /** The lower half of its ctime, signed. */
  ctimeLow(node: Znode): number {
    statWords[(At.ctime >> 2) + 1] = this.word(node, Own.ctime);
    return statView.getInt32(At.ctime + 4);
  }

  /** Sets the fields that change with the data. */
  setModified(node: Znode, mzxid: bigint, mtime: bigint, version: number): void {
    const rest = this.#rest(node) || this.#replaceRest(node, Flag.short);
    const pages = this.#pagesOf(rest);
    const view = pages.view(Math.abs(rest));
    const at = pages.start(Math.abs(rest)) + IN_REST;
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

  /** Sets the stat and the access list. */
  setStat(node: Znode, acl: number, stat: StatPersisted): void {
    statView.setBigInt64(At.czxid, stat.czxid);
    statView.setBigInt64(At.mzxid, stat.mzxid);
    statView.setBigInt64(At.ctime, stat.ctime);
    statView.setBigInt64(At.mtime, stat.mtime);
    statView.setInt32(At.version, stat.version);
    statView.setInt32(At.cversion, stat.cversion);
    statView.setInt32(At.aversion, stat.aversion);
    statView.setBigInt64(At.owner, stat.ephemeralOwner);
    statView.setBigInt64(At.pzxid, stat.pzxid);
    this.#scatter(node, acl);
  }

  /** The same with the stat from a snapshot. */
  loadStat(node: Znode, acl: number, from: DataView, start: number): void {
    copyRange(from, start, start + STORED_SIZE, statView, 0);
    swapLongs(At.ctime, At.mzxid);
    this.#scatter(node, acl);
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
    if (this.#rest(node) < 0) {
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
    const traits = ints[first + Own.state] >>> FLAG_BITS;
    const words = statWords;
    words[0] = words[4] = words[13] = this.#traits.epoch(traits); // czxid, mzxid, pzxid
    words[1] = words[5] = words[14] = ints[first + Own.czxid];
    words[2] = words[6] = this.#traits.era(traits); // ctime, mtime
    words[3] = words[7] = ints[first + Own.ctime];
    for (let i = At.version >> 2; i < At.pzxid >> 2; i++) words[i] = 0;
    const rest = this.#rest(node);
    if (rest === 0) return statView;
    const pages = this.#pagesOf(rest);
    const more = pages.ints(Math.abs(rest));
    const base = (pages.start(Math.abs(rest)) + IN_REST) >> 2;
    for (let i = At.mzxid >> 2, end = endOf(rest); i < end; i++) words[i] = more[base + i];
    return statView;
  }

  /** Stores {@link statView} as the stat of a node. */
  #scatter(node: Znode, acl: number): void {
    this.#setTraits(node, acl, wordAt(At.czxid), wordAt(At.ctime));
    this.setWord(node, Own.czxid, wordAt(At.czxid + 4));
    this.setWord(node, Own.ctime, wordAt(At.ctime + 4));
    let rest = this.#rest(node);
    if (rest >= 0 && needsFull()) rest = this.#replaceRest(node, Flag.full);
    else if (rest === 0 && isModified()) rest = this.#replaceRest(node, Flag.short);
    if (rest !== 0) this.#scatterRest(rest);
  }

  #scatterRest(rest: number): void {
    const pages = this.#pagesOf(rest);
    const more = pages.ints(Math.abs(rest));
    const base = (pages.start(Math.abs(rest)) + IN_REST) >> 2;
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
