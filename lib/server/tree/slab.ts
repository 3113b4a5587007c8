// Memory for names and data: cells of a few sizes, cut from pages outside the garbage-collected
// heap. A million small Uint8Arrays would need several times the memory of their content, and every
// full collection would visit them. A page holds cells of one size; an empty page can be used for
// another size. Pages never move, so a cell is identified by its page and its number there.
// gap_closer.ts moves cells out of pages that are mostly free.

import { assert } from "../../base/assert.ts";
import { copyRange } from "../../base/copy.ts";

const PAGE_BITS = 18;
const PAGE_SIZE = 1 << PAGE_BITS;
/** With this, the numbers of a page and of a cell in it fit into one int32. */
const CELL_BITS = 14;
const CELL_MASK = (1 << CELL_BITS) - 1;
const CELL_MIN = PAGE_SIZE >> CELL_BITS;
/** The first pages of each size are short: a tree needs many sizes, but little of most. */
const SHORT_SIZE = PAGE_SIZE >> 4;
/** Longer content gets an array of its own. */
const CELL_MAX = PAGE_SIZE >> 3;
/**
 * Up to this size, cell sizes are multiples of 4. Above, there are 16 sizes per doubling.
 */
const FINE_MAX = 256;
const STEP_BITS = 4;
const UNIT_BITS = 2;
const FINE_CLASSES = FINE_MAX >> UNIT_BITS;
/** With this many empty pages, no more memory is adopted. */
const SPARE_PAGES = 8;
/** Further empty pages go back to the system. */
const EMPTY_BYTES_MAX = 16 * PAGE_SIZE;
/** An empty page is not used for a size that would waste more of its end. */
const TAIL_SHARE_MAX = 1 / 64;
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
  /** With room, a page is in the list of its size. A vacated one gets no more cells. */
  state: "room" | "full" | "vacated";
}

/** Identifies a piece of memory: page and number, or the complement of an index of large arrays. */
export type Cell = number;

export class Slab {
  /** Hears of lent memory that is no longer a cell. */
  lentDropped: ((memory: ArrayBufferLike) => void) | null = null;
  readonly #pages: Page[] = [];
  /** For each cell size: pages with room. The last one is used first. */
  readonly #room: number[][] = [];
  /** For each cell size: the cells that are taken. */
  readonly #live = new Int32Array(classOf(CELL_MAX) + 1);
  readonly #empty: number[] = [];
  /** Numbers of pages whose memory went back to the system. */
  readonly #released: number[] = [];
  readonly #pagesMax: number;
  readonly #large: (Uint8Array | null)[] = [];
  readonly #largeFree: number[] = [];
  readonly #lent = new WeakSet<Uint8Array>();
  #largeBytes = 0;
  #pageBytes = 0;
  #cellBytes = 0;
  #openBytes = 0;
  #freedBytes = 0;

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

  /** How much of the 32 GiB of pages is in use. */
  get paged(): number {
    return this.#openBytes;
  }

  /** Bytes of all cells that were ever given back to a page. */
  get freed(): number {
    return this.#freedBytes;
  }

  /** Bytes allocated from the system. */
  get reserved(): number {
    return this.#pageBytes + this.#largeBytes;
  }

  /** A cell of at least `size` bytes. Its content is arbitrary. */
  take(size: number, isMove = false): Cell {
    if (size > CELL_MAX) return this.#takeLarge(size);
    const klass = classOf(size);
    const room = this.#room[klass] ??= [];
    if (room.length === 0 && this.#empty.length === 0 && !this.#mayAddPage) {
      return this.#takeLarge(size);
    }
    const index = room.length > 0 ? room[room.length - 1] : this.#open(klass, room, isMove);
    const page = this.#pages[index];
    let place = page.free;
    if (place !== NONE) {
      page.free = page.view.getInt32(place * page.cellSize);
    } else {
      place = page.fresh;
      page.fresh += 1;
    }
    page.live += 1;
    this.#live[klass] += 1;
    this.#cellBytes += page.cellSize;
    if (page.free === NONE && (page.fresh + 1) * page.cellSize > page.bytes.length) {
      room.pop();
      page.state = "full";
    }
    return (index << CELL_BITS) | place;
  }

  give(cell: Cell): void {
    if (cell < 0) return this.#giveLarge(~cell);
    this.#freedBytes += this.#pages[cell >>> CELL_BITS].cellSize;
    this.#free(cell);
  }

  #free(cell: Cell): void {
    const index = cell >>> CELL_BITS;
    const page = this.#pages[index];
    const place = cell & CELL_MASK;
    page.view.setInt32(place * page.cellSize, page.free);
    page.free = place;
    page.live -= 1;
    this.#live[page.klass] -= 1;
    this.#cellBytes -= page.cellSize;
    assert(page.live >= 0, "a cell is given back once");
    const room = this.#room[page.klass];
    if (page.state === "full") {
      page.state = "room";
      room.push(index);
    }
    if (page.live > 0 || (page.state === "room" && room.length === 1)) return;
    if (page.state === "room") room.splice(room.lastIndexOf(index), 1);
    this.#close(index);
  }

  /**
   * Chooses the pages whose cells {@link settle} will move. False: it has chosen none, because they
   * would free less than `worthBytes`.
   */
  vacate(worthBytes: number): boolean {
    const pages = this.#pages;
    const counts = this.#room.map((room, klass) => this.#sortForVacating(room, klass));
    const chosen = this.#room.flatMap((room, klass) => room.slice(0, counts[klass]));
    if (chosen.reduce((sum, index) => sum + pages[index].bytes.length, 0) < worthBytes) {
      return false;
    }
    this.#room.forEach((room, klass) => room.splice(0, counts[klass]));
    for (const index of chosen) {
      pages[index].state = "vacated";
      if (pages[index].live === 0) this.#close(index);
    }
    return true;
  }

  /** Puts the emptiest pages first, and returns how many of them the others make unnecessary. */
  #sortForVacating(room: number[], klass: number): number {
    const pages = this.#pages;
    room.sort((a, b) => fullness(pages[a]) - fullness(pages[b]));
    let spare = room.reduce((sum, index) => sum + capacity(pages[index]) - pages[index].live, 0);
    // A long page of a rare size gives way to short ones.
    const spareMax = 2 * this.#lengthFor(klass) / sizeOf(klass);
    let count = 0;
    while (count < room.length && spare >= Math.min(spareMax, capacity(pages[room[count]]))) {
      spare -= capacity(pages[room[count++]]);
    }
    return count;
  }

  /** The same cell, or a new one with its content if its page is being vacated. */
  settle(cell: Cell): Cell {
    if (cell < 0 || this.#pages[cell >>> CELL_BITS].state !== "vacated") return cell;
    const { view, cellSize } = this.#pages[cell >>> CELL_BITS];
    const moved = this.take(cellSize, true);
    const from = this.start(cell);
    copyRange(view, from, from + cellSize, this.view(moved), this.start(moved));
    this.#free(cell);
    return moved;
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

  /**
   * Promises that this memory is never written again, so that a socket can send it without a copy.
   * False for a cell in a page, which others use after it.
   */
  lend(cell: Cell): boolean {
    if (cell < 0) this.#lent.add(this.bytes(cell));
    return cell < 0;
  }

  isLent(cell: Cell): boolean {
    return cell < 0 && this.#lent.has(this.bytes(cell));
  }

  /** Whether content of this size may go into this cell, or needs another one. */
  fits(cell: Cell, size: number): boolean {
    if (cell < 0) return this.bytes(cell).length === size && !this.isLent(cell);
    return size <= CELL_MAX && this.#pages[cell >>> CELL_BITS].klass === classOf(size);
  }

  /** The length of a new page: whole cells, and a quarter of what this size has. */
  #lengthFor(klass: number): number {
    const size = sizeOf(klass);
    const length = Math.min(PAGE_SIZE, Math.max(SHORT_SIZE, size, size * (this.#live[klass] >> 2)));
    return length - length % size;
  }

  #open(klass: number, room: number[], isMove: boolean): number {
    const length = this.#lengthFor(klass);
    let index = this.#empty.pop();
    if (index !== undefined) {
      const had = this.#pages[index].bytes.length;
      if (had % sizeOf(klass) > had * TAIL_SHARE_MAX || (isMove && had > 2 * length)) {
        this.#release(index);
        index = undefined;
      }
    }
    index ??= this.#addPage(new Uint8Array(length));
    const page = this.#pages[index];
    page.klass = klass;
    page.cellSize = sizeOf(klass);
    page.free = NONE;
    page.fresh = 0;
    page.state = "room";
    this.#openBytes += page.bytes.length;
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

  #close(index: number): void {
    this.#openBytes -= this.#pages[index].bytes.length;
    if (this.#pageBytes - this.#openBytes <= EMPTY_BYTES_MAX) this.#empty.push(index);
    else this.#release(index);
  }

  #release(index: number): void {
    this.#pageBytes -= this.#pages[index].bytes.length;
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
    const bytes = this.#large[index] as Uint8Array;
    if (this.#lent.has(bytes)) this.lentDropped?.(bytes.buffer);
    this.#largeBytes -= bytes.length;
    this.#large[index] = null;
    this.#largeFree.push(index);
  }
}

function newPage(bytes: Uint8Array): Page {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return { bytes, view, klass: 0, cellSize: 0, free: NONE, fresh: 0, live: 0, state: "full" };
}

const capacity = ({ bytes, cellSize }: Page): number => Math.floor(bytes.length / cellSize);
const fullness = (page: Page): number => page.live / capacity(page);

/** Number of the smallest cell size that holds `size` bytes. */
function classOf(size: number): number {
  if (size <= FINE_MAX) return (Math.max(size, CELL_MIN) - 1) >> UNIT_BITS;
  const power = 31 - Math.clz32(size - 1); // 2^power < size <= 2^(power + 1)
  const step = (size - 1 - (1 << power)) >> (power - STEP_BITS);
  return FINE_CLASSES + ((power - 8) << STEP_BITS) + step;
}

function sizeOf(klass: number): number {
  if (klass < FINE_CLASSES) return (klass + 1) << UNIT_BITS;
  const power = 8 + ((klass - FINE_CLASSES) >> STEP_BITS);
  const steps = (klass - FINE_CLASSES) % (1 << STEP_BITS) + 1;
  return (1 << power) + (steps << (power - STEP_BITS));
}
