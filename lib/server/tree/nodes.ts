// The znodes in memory: each has a record (records.ts), and a slab cell for its name and data.
// There is no object and no string per node, so the garbage collector does not visit them. This
// file finds, links, names and fills nodes. What a change means is decided in tree.ts.
//
// A child list is a ring through `prev`: the first child's `prev` is the last child.

import { copyRange } from "../../base/copy.ts";
import { crc32OfView } from "../../base/crc32.ts";
import { decodeText } from "../../codec/bytes/input.ts";
import { Collisions } from "./collisions.ts";
import { dataSum, LONG_DATA } from "./data_sum.ts";
import { GapCloser } from "./gap_closer.ts";
import { INDEX_ENTRY_BYTES, PathIndex } from "./path_index.ts";
import { Records, Word, type Znode } from "./records.ts";
import { Slab } from "./slab.ts";
import type { HeapTable } from "./text_map.ts";

export { At, STAT_SIZE, type Znode } from "./records.ts";

export const ROOT: Znode = 1;
const SLASH = 0x2f;
const NO_CELL = -0x80000000;
const EMPTY = new Uint8Array(0);
const EMPTY_VIEW = new DataView(EMPTY.buffer);

export class Nodes extends Records {
  childrenChanged: ((parent: Znode) => void) | null = null;
  readonly #slab = new Slab();
  readonly #index = new PathIndex((memory) => this.#slab.adopt(memory));
  readonly #collisions = new Collisions();
  readonly #gaps = new GapCloser(this.#slab, this);

  constructor() {
    super();
    this.#make(0, EMPTY, 0, 0, 0);
  }

  /** Bytes allocated from the system. */
  get reserved(): number {
    return this.#slab.reserved + this.reservedRecords;
  }

  /** Bytes outside the heap that the present znodes need. */
  get used(): number {
    return this.#slab.used + this.usedRecords + INDEX_ENTRY_BYTES * this.count;
  }

  /** The same with the gaps that deleted znodes have left. */
  get held(): number {
    return this.reserved + INDEX_ENTRY_BYTES * this.count;
  }

  /** Free records among those in use. They cannot move, and only new znodes can use them. */
  get idle(): number {
    return this.reservedRecords - this.usedRecords;
  }

  /** See {@link Slab.paged}. */
  get paged(): number {
    return this.#slab.paged;
  }

  get collisions(): HeapTable {
    return this.#collisions;
  }

  // Lookup. Checksums are signed.

  /** The node whose path is `bytes[0..length)` and has this checksum; 0 when it does not exist. */
  find(bytes: Uint8Array, length: number, sum: number): Znode {
    if (length === 0) return ROOT;
    for (let node = this.#index.find(sum); node !== 0; node = this.#index.find(sum, node)) {
      if (this.#hasPath(node, bytes, length)) return node;
    }
    return this.#collisions.size === 0 ? 0 : this.#crowded(bytes, length, sum);
  }

  /**
   * The child of `parent` with the name `bytes[start..end)`. `sum` is the checksum of its path,
   * which is `bytes[0..end)`.
   */
  findChild(parent: Znode, bytes: Uint8Array, start: number, end: number, sum: number): Znode {
    for (let node = this.#index.find(sum); node !== 0; node = this.#index.find(sum, node)) {
      if (this.parent(node) === parent && this.#hasName(node, bytes, start, end)) return node;
    }
    return this.#collisions.size === 0 ? 0 : this.#crowded(bytes, end, sum);
  }

  #crowded(bytes: Uint8Array, length: number, sum: number): Znode {
    return this.#collisions.hasSum(sum) ? this.#collisions.get(decodeUnits(bytes, 0, length)) : 0;
  }

  #hasPath(node: Znode, bytes: Uint8Array, length: number): boolean {
    let end = length;
    for (let at = node; at !== ROOT; at = this.parent(at)) {
      const start = end - this.nameLength(at);
      if (start < 1 || bytes[start - 1] !== SLASH || !this.#hasName(at, bytes, start, end)) {
        return false;
      }
      end = start - 1;
    }
    return end === 0;
  }

  #hasName(node: Znode, bytes: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    if (this.nameLength(node) !== length) return false;
    if (length === 0) return true;
    const cell = this.word(node, Word.cell);
    const name = this.#slab.bytes(cell);
    let at = this.#slab.start(cell);
    for (let i = start; i < end; i++) if (name[at++] !== bytes[i]) return false;
    return true;
  }

  // Creation and removal.

  /**
   * Appends a child to `parent` with the name `bytes[start..end)`, null data, an open list and a
   * stat of zeros. The name must be free. `bytes[0..end)` is the path and `sum` its checksum. The
   * node has room for `dataLength` bytes of data.
   */
  insert(
    parent: Znode,
    bytes: Uint8Array,
    start: number,
    end: number,
    sum: number,
    dataLength: number,
  ): Znode {
    const node = this.#make(parent, bytes, start, end, dataLength);
    this.#link(parent, node);
    if (!this.#index.add(node, sum)) this.#collisions.add(decodeUnits(bytes, 0, end), sum, node);
    return node;
  }

  #make(parent: number, bytes: Uint8Array, start: number, end: number, dataLength: number): Znode {
    const node = this.takeRecord(end - start);
    let cell = NO_CELL;
    if (end > start) {
      cell = this.#slab.take(end - start + dataLength);
      copy(bytes, start, end, this.#slab.bytes(cell), this.#slab.start(cell));
    }
    this.setWord(node, Word.parent, parent);
    this.setWord(node, Word.cell, cell);
    return node;
  }

  /** Removes a node without children and frees its memory. `sum` is the checksum of its path. */
  remove(node: Znode, sum: number): void {
    if (!this.#index.remove(node, sum)) this.#collisions.remove(this.path(node), sum);
    this.#unlink(node);
    const cell = this.word(node, Word.cell);
    if (cell !== NO_CELL) this.#slab.give(cell);
    this.giveRecord(node);
    this.#gaps.work();
  }

  /** For the {@link GapCloser}. */
  settle(node: Znode): void {
    if (!this.isLive(node)) return;
    this.setWord(node, Word.cell, this.#slab.settle(this.word(node, Word.cell)));
  }

  #link(parent: Znode, node: Znode): void {
    const first = this.first(parent);
    if (first === 0) {
      this.setFirst(parent, node);
      this.setWord(node, Word.prev, node);
    } else {
      const last = this.word(first, Word.prev);
      this.setWord(last, Word.next, node);
      this.setWord(node, Word.prev, last);
      this.setWord(first, Word.prev, node);
    }
    this.countChildren(parent, 1);
    this.childrenChanged?.(parent);
  }

  #unlink(node: Znode): void {
    const parent = this.parent(node);
    const first = this.first(parent);
    const next = this.next(node);
    const prev = this.word(node, Word.prev);
    if (node === first) this.setFirst(parent, next);
    else this.setWord(prev, Word.next, next);
    if (next !== 0) this.setWord(next, Word.prev, prev);
    else if (node !== first) this.setWord(first, Word.prev, prev);
    this.countChildren(parent, -1);
    this.childrenChanged?.(parent);
  }

  parent(node: Znode): Znode {
    return this.word(node, Word.parent);
  }

  /** Next child of the same parent; 0 for none. */
  next(node: Znode): Znode {
    return this.word(node, Word.next);
  }

  /** The newest child of a node that has children. */
  last(parent: Znode): Znode {
    return this.word(this.first(parent), Word.prev);
  }

  // Names.

  name(node: Znode): string {
    const length = this.nameLength(node);
    if (length === 0) return "";
    const cell = this.word(node, Word.cell);
    const start = this.#slab.start(cell);
    return decodeUnits(this.#slab.bytes(cell), start, start + length);
  }

  /** The memory that holds the name, from {@link nameStart} on, and the data after it. */
  cellBytes(node: Znode): Uint8Array {
    const cell = this.word(node, Word.cell);
    return cell === NO_CELL ? EMPTY : this.#slab.bytes(cell);
  }

  /** The same memory as a DataView. */
  cellView(node: Znode): DataView {
    const cell = this.word(node, Word.cell);
    return cell === NO_CELL ? EMPTY_VIEW : this.#slab.view(cell);
  }

  nameStart(node: Znode): number {
    const cell = this.word(node, Word.cell);
    return cell === NO_CELL ? 0 : this.#slab.start(cell);
  }

  /** Length of the path in bytes; the root's path is empty. */
  pathLength(node: Znode): number {
    let length = 0;
    for (let at = node; at !== ROOT; at = this.parent(at)) length += 1 + this.nameLength(at);
    return length;
  }

  /** Writes the path so that it ends before `end`; returns where it starts. */
  pathInto(node: Znode, bytes: Uint8Array, end: number): number {
    let start = end;
    for (let at = node; at !== ROOT; at = this.parent(at)) {
      const length = this.nameLength(at);
      start -= length;
      if (length > 0) {
        const cell = this.word(at, Word.cell);
        const from = this.#slab.start(cell);
        copy(this.#slab.bytes(cell), from, from + length, bytes, start);
      }
      bytes[--start] = SLASH;
    }
    return start;
  }

  /**
   * Whether a node has this path. Needs no checksum of it. False for every path with other
   * characters than ASCII.
   */
  isAt(node: Znode, path: string): boolean {
    let end = path.length;
    for (let at = node; at !== ROOT; at = this.parent(at)) {
      const start = end - this.nameLength(at);
      if (start < 1 || path.charCodeAt(start - 1) !== SLASH) return false;
      const bytes = this.cellBytes(at);
      for (let i = start, from = this.nameStart(at); i < end; i++, from++) {
        if (bytes[from] >= 0x80 || bytes[from] !== path.charCodeAt(i)) return false;
      }
      end = start - 1;
    }
    return end === 0;
  }

  /** The path as text; `/` for the root. */
  path(node: Znode): string {
    if (node === ROOT) return "/";
    const length = this.pathLength(node);
    const bytes = new Uint8Array(length);
    this.pathInto(node, bytes, length);
    return decodeUnits(bytes, 0, length);
  }

  // Digest.

  /** Continues the checksum of its path with data and stat: the node's digest, signed. */
  computeDigest(node: Znode, pathSum: number): number {
    const data = this.dataStart(node);
    const end = data + this.dataLength(node);
    const sum = end - data < LONG_DATA
      ? crc32OfView(pathSum, this.cellView(node), data, end)
      : dataSum(pathSum, this.cellBytes(node).subarray(data, end));
    return this.sumStat(node, sum);
  }

  // Data.

  /** The data as a view, valid until the next change of the tree. */
  data(node: Znode): Uint8Array | null {
    if (this.hasNullData(node)) return null;
    const cell = this.word(node, Word.cell);
    if (cell === NO_CELL) return EMPTY;
    const start = this.#slab.start(cell) + this.nameLength(node);
    return this.#slab.bytes(cell).subarray(start, start + this.dataLength(node));
  }

  /** Like {@link data}, but valid for ever. Null unless the node has an array of its own. */
  lendData(node: Znode): Uint8Array | null {
    const cell = this.word(node, Word.cell);
    return cell !== NO_CELL && this.#slab.lend(cell) ? this.data(node) : null;
  }

  onLentDropped(dropped: (memory: ArrayBufferLike) => void): void {
    this.#slab.lentDropped = dropped;
  }

  /** Where the data starts in {@link cellBytes}. Null data has no length field there. */
  dataStart(node: Znode): number {
    return this.nameStart(node) + this.nameLength(node);
  }

  /** Copies `data` into the node. */
  setData(node: Znode, data: Uint8Array | null): void {
    const length = data === null ? -1 : data.length;
    const before = this.storedLength(node);
    if (length !== before || this.#isLent(node)) {
      this.#fitData(node, length);
    }
    if (data !== null) this.cellBytes(node).set(data, this.dataStart(node));
    if (length !== before) this.#gaps.work();
  }

  /** The same from `length` bytes of a view; −1 for null data. */
  loadData(node: Znode, from: DataView, start: number, length: number): void {
    this.#fitData(node, length);
    if (length <= 0) return;
    copyRange(from, start, start + length, this.cellView(node), this.dataStart(node));
  }

  #isLent(node: Znode): boolean {
    const cell = this.word(node, Word.cell);
    return cell !== NO_CELL && this.#slab.isLent(cell);
  }

  #fitData(node: Znode, length: number): void {
    const size = Math.max(0, length);
    const nameLength = this.nameLength(node);
    const cell = this.#resize(this.word(node, Word.cell), nameLength, nameLength + size);
    this.setWord(node, Word.cell, cell);
    this.setStoredLength(node, length);
  }

  #resize(cell: number, keep: number, size: number): number {
    const slab = this.#slab;
    if (cell !== NO_CELL && size > 0 && slab.fits(cell, size)) return cell;
    const wider = size === 0 ? NO_CELL : slab.take(size);
    if (cell === NO_CELL) return wider;
    if (wider !== NO_CELL && keep > 0) {
      const from = slab.start(cell);
      copy(slab.bytes(cell), from, from + keep, slab.bytes(wider), slab.start(wider));
    }
    slab.give(cell);
    return wider;
  }
}

/** For a few bytes, a loop is faster than creating a view. */
function copy(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start > 64) {
    to.set(from.subarray(start, end), at);
    return;
  }
  for (let i = start; i < end; i++) to[at++] = from[i];
}

/** The reverse of encodeUnits, for bytes that it wrote: one to three bytes per UTF-16 unit. */
export function decodeUnits(bytes: Uint8Array, start: number, end: number): string {
  let at = start;
  while (at < end && bytes[at] < 0x80) at += 1;
  let text = decodeText(bytes, start, at);
  while (at < end) {
    const first = bytes[at];
    if (first < 0x80) {
      text += String.fromCharCode(first);
      at += 1;
    } else if (first < 0xe0) {
      text += String.fromCharCode(((first & 0x1f) << 6) | (bytes[at + 1] & 0x3f));
      at += 2;
    } else {
      const unit = ((first & 0x0f) << 12) | ((bytes[at + 1] & 0x3f) << 6) | (bytes[at + 2] & 0x3f);
      text += String.fromCharCode(unit);
      at += 3;
    }
  }
  return text;
}
