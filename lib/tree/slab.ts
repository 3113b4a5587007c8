// Memory for names and data: cells of a few sizes, cut from pages outside the garbage-collected
// heap. A million small Uint8Arrays would need several times the memory of their content, and every
// full collection would visit them. A page holds cells of one size; an empty page can be used for
// another size. Pages never move, so a cell is identified by its page and its number there.

import { assert } from "../base/assert.ts";

const PAGE_BITS = 18;
const PAGE_SIZE = 1 << PAGE_BITS;
/** With this, the numbers of a page and of a cell in it fit into one int32. */
const CELL_BITS = 14;
const CELL_MASK = (1 << CELL_BITS) - 1;
const CELL_MIN = PAGE_SIZE >> CELL_BITS;
/** The first page of each size is short: a small tree needs many sizes, but little of each. */
const SHORT_SIZE = PAGE_SIZE >> 4;
/** Longer content gets an array of its own. */
const CELL_MAX = PAGE_SIZE >> 3;
/**
 * Up to this size, cell sizes are multiples of 4. Above, there are eight sizes per doubling.
 */
const FINE_MAX = 256;
const UNIT_BITS = 2;
const FINE_CLASSES = FINE_MAX >> UNIT_BITS;
/** With this many empty pages, no more memory is adopted. */
const SPARE_PAGES = 8;
/** Further empty pages go back to the system. */
const EMPTY_PAGES_MAX = 16;
const NONE = -1;
const NO_BYTES = new Uint8Array(0);
/** How many pages fit into a positive int32 beside the number of a cell. */
const PAGES_MAX = 1 << (31 - CELL_BITS);

interface Page {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  klass: number;
  cellSize: number;
  /** The first free cell. The first int of a free cell names the next one. */
  free: number;
  /** Cells from here on have never been used. */
  fresh: number;
  live: number;
  /** Whether the page is in the list of pages with room for its size. */
  listed: boolean;
}

/** Identifies a piece of memory: page and number, or the complement of an index of large arrays. */
export type Cell = number;

export class Slab {
  readonly #pages: Page[] = [];
  /** For each cell size: pages with room. The last one is used first. */
  readonly #room: number[][] = [];
  readonly #empty: number[] = [];
  /** Numbers of pages whose memory went back to the system. */
  readonly #released: number[] = [];
  readonly #pagesMax: number;
  readonly #large: (Uint8Array | null)[] = [];
  readonly #largeFree: number[] = [];
  #largeBytes = 0;
  #pageBytes = 0;
  #cellBytes = 0;

  /**
   * When all pages are in use, each further cell gets an array of its own. That is slow, so our
   * leaders refuse writes earlier. But a Java leader knows no such limit.
   */
  constructor(pagesMax: number = PAGES_MAX) {
    this.#pagesMax = pagesMax;
  }

  /** Bytes of the cells that are taken. */
  get used(): number {
    return this.#cellBytes + this.#largeBytes;
  }

  /** How much of the 32 GiB of pages is in use. A short page counts as a whole one. */
  get paged(): number {
    return PAGE_SIZE * (this.#pages.length - this.#empty.length - this.#released.length);
  }

  /** Bytes allocated from the system. */
  get reserved(): number {
    return this.#pageBytes + this.#largeBytes;
  }

  /** A cell of at least `size` bytes. Its content is arbitrary. */
  take(size: number): Cell {
    if (size > CELL_MAX) return this.#takeLarge(size);
    const klass = classOf(size);
    const isFirst = this.#room[klass] === undefined;
    const room = this.#room[klass] ??= [];
    if (room.length === 0 && this.#empty.length === 0 && !this.#mayAddPage) {
      return this.#takeLarge(size);
    }
    const index = room.length > 0 ? room[room.length - 1] : this.#open(klass, room, isFirst);
    const page = this.#pages[index];
    let place = page.free;
    if (place !== NONE) {
      page.free = page.view.getInt32(place * page.cellSize);
    } else {
      place = page.fresh;
      page.fresh += 1;
    }
    page.live += 1;
    this.#cellBytes += page.cellSize;
    if (page.free === NONE && (page.fresh + 1) * page.cellSize > page.bytes.length) {
      room.pop();
      page.listed = false;
    }
    return (index << CELL_BITS) | place;
  }

  give(cell: Cell): void {
    if (cell < 0) return this.#giveLarge(~cell);
    const index = cell >>> CELL_BITS;
    const page = this.#pages[index];
    const place = cell & CELL_MASK;
    page.view.setInt32(place * page.cellSize, page.free);
    page.free = place;
    page.live -= 1;
    this.#cellBytes -= page.cellSize;
    assert(page.live >= 0, "a cell is given back once");
    const room = this.#room[page.klass];
    if (!page.listed) {
      page.listed = true;
      room.push(index);
    }
    const isWhole = page.bytes.length > SHORT_SIZE; // a short page keeps its cell size
    if (page.live === 0 && room.length > 1 && isWhole) this.#close(index, page, room);
  }

  /**
   * Uses memory that its owner no longer needs. If it were freed, it would leave a gap between the
   * pages, and the process would keep that gap.
   */
  adopt(memory: ArrayBufferLike): void {
    if (this.#empty.length >= SPARE_PAGES) return;
    for (let at = 0; memory.byteLength - at >= CELL_MAX && this.#mayAddPage; at += PAGE_SIZE) {
      const length = Math.min(PAGE_SIZE, memory.byteLength - at);
      this.#empty.push(this.#addPage(new Uint8Array(memory, at, length)));
    }
  }

  /** The memory that holds a cell, from {@link start} on. */
  bytes(cell: Cell): Uint8Array {
    return cell < 0 ? this.#large[~cell] as Uint8Array : this.#pages[cell >>> CELL_BITS].bytes;
  }

  /** The same memory as a DataView. */
  view(cell: Cell): DataView {
    return cell < 0 ? new DataView(this.bytes(cell).buffer) : this.#pages[cell >>> CELL_BITS].view;
  }

  start(cell: Cell): number {
    return cell < 0 ? 0 : (cell & CELL_MASK) * this.#pages[cell >>> CELL_BITS].cellSize;
  }

  /** Whether content of this size belongs into this cell, or would get a cell of another size. */
  fits(cell: Cell, size: number): boolean {
    if (cell < 0) return (this.#large[~cell] as Uint8Array).length === size;
    return size <= CELL_MAX && this.#pages[cell >>> CELL_BITS].klass === classOf(size);
  }

  #open(klass: number, room: number[], isFirst: boolean): number {
    let index = this.#empty.pop();
    if (index === undefined) {
      const isShort = isFirst && 4 * sizeOf(klass) <= SHORT_SIZE;
      index = this.#addPage(new Uint8Array(isShort ? SHORT_SIZE : PAGE_SIZE));
    }
    const page = this.#pages[index];
    page.klass = klass;
    page.cellSize = sizeOf(klass);
    page.free = NONE;
    page.fresh = 0;
    page.listed = true;
    room.push(index);
    return index;
  }

  get #mayAddPage(): boolean {
    return this.#released.length > 0 || this.#pages.length < this.#pagesMax;
  }

  #addPage(bytes: Uint8Array): number {
    const index = this.#released.pop() ?? this.#pages.length;
    this.#pages[index] = newPage(bytes);
    this.#pageBytes += bytes.length;
    return index;
  }

  #close(index: number, page: Page, room: number[]): void {
    room.splice(room.indexOf(index), 1);
    page.listed = false;
    if (this.#empty.length < EMPTY_PAGES_MAX) return void this.#empty.push(index);
    this.#pageBytes -= page.bytes.length;
    this.#pages[index] = newPage(NO_BYTES);
    this.#released.push(index);
  }

  #takeLarge(size: number): Cell {
    const bytes = new Uint8Array(size);
    this.#largeBytes += size;
    const index = this.#largeFree.pop() ?? this.#large.length;
    this.#large[index] = bytes;
    return ~index;
  }

  #giveLarge(index: number): void {
    this.#largeBytes -= (this.#large[index] as Uint8Array).length;
    this.#large[index] = null;
    this.#largeFree.push(index);
  }
}

function newPage(bytes: Uint8Array): Page {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return { bytes, view, klass: 0, cellSize: 0, free: NONE, fresh: 0, live: 0, listed: false };
}

/** Number of the smallest cell size that holds `size` bytes. */
function classOf(size: number): number {
  if (size <= FINE_MAX) return (Math.max(size, CELL_MIN) - 1) >> UNIT_BITS;
  const power = 31 - Math.clz32(size - 1); // 2^power < size <= 2^(power + 1)
  const step = 1 << (power - 3);
  const eighth = ((size - 1) - (1 << power)) / step | 0;
  return FINE_CLASSES + ((power - 8) << 3) + eighth;
}

function sizeOf(klass: number): number {
  if (klass < FINE_CLASSES) return (klass + 1) << UNIT_BITS;
  const power = 8 + ((klass - FINE_CLASSES) >> 3);
  return (1 << power) + (((klass - FINE_CLASSES) & 7) + 1) * (1 << (power - 3));
}
