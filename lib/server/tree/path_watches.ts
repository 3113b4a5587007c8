// The watches on each path, by the slots that watch_table.ts gives to connections. A path loses its
// number with its last watch.
//
// A word has the modes of four neighbouring slots in its low 12 bits, and the number of their group
// above them. The words of a path are sorted. So a watch needs one byte if most connections watch
// the path, and four if few do.

import { copyRange } from "../../base/copy.ts";
import { GapCloser } from "./gap_closer.ts";
import { FREE_WORD, PathNumbers } from "./path_numbers.ts";

const MODE_BITS = 3;
const MODE_MASK = 7;
const GROUP_SHIFT = 12;
const GROUP_MODES = 0xfff;

/** Slots are below this. */
export const SLOTS_MAX = 4 << (32 - GROUP_SHIFT);

/** In the record of a path: the number of its words, and its only word or the cell that has them. */
const COUNT = FREE_WORD;
const WORDS = FREE_WORD + 1;

const shiftOf = (slot: number): number => (slot & 3) * MODE_BITS;

/** Room for 4, 6, 8, 12, 16 … words. A single word needs no cell. */
function cellSizeFor(count: number): number {
  if (count <= 4) return count <= 1 ? 0 : 16;
  const step = 1 << (30 - Math.clz32(count - 1));
  return 4 * ((count + step - 1) & -step);
}

export class PathWatches extends PathNumbers {
  /** The memory of the words that {@link #open} was last called for. */
  #view: DataView = this.records.view(0);
  #start = 0;
  readonly #gaps = new GapCloser(this.slab, this);

  constructor() {
    super(2);
  }

  /** 0 for a number that is not in use. */
  wordCount(entry: number): number {
    return this.records.word(entry, COUNT);
  }

  modesOf(entry: number, slot: number): number {
    const at = this.#search(this.#open(entry), slot >> 2);
    return at < 0 ? 0 : this.#word(at) >>> shiftOf(slot) & MODE_MASK;
  }

  /** 0 removes the slot. */
  set(entry: number, slot: number, modes: number): void {
    const count = this.#open(entry);
    const at = this.#search(count, slot >> 2);
    if (at < 0) {
      if (modes === 0) return;
      this.#resize(entry, count + 1);
      for (let i = count; i > ~at; i--) this.#put(i, this.#word(i - 1));
      return this.#put(~at, slot >> 2 << GROUP_SHIFT | modes << shiftOf(slot));
    }
    const word = this.#word(at) & ~(MODE_MASK << shiftOf(slot)) | modes << shiftOf(slot);
    if ((word & GROUP_MODES) !== 0) return this.#put(at, word);
    for (let i = at + 1; i < count; i++) this.#put(i - 1, this.#word(i));
    this.#resize(entry, count - 1);
  }

  /**
   * Replaces the modes of each slot by what `change` returns, in the order of the slots. `change`
   * must not use this object.
   */
  update(entry: number, change: (slot: number, modes: number) => number): void {
    const count = this.#open(entry);
    let kept = 0;
    for (let at = 0; at < count; at++) {
      const old = this.#word(at);
      const first = old >>> GROUP_SHIFT << 2;
      let word = old & ~GROUP_MODES;
      for (let slot = first; slot < first + 4; slot++) {
        const modes = old >>> shiftOf(slot) & MODE_MASK;
        if (modes !== 0) word |= change(slot, modes) << shiftOf(slot);
      }
      if ((word & GROUP_MODES) !== 0) this.#put(kept++, word);
    }
    if (kept < count) this.#resize(entry, kept);
  }

  /** For the {@link GapCloser}. */
  settle(entry: number): void {
    const count = this.wordCount(entry);
    if (count > 0) this.settleCell(entry);
    if (count > 1) this.settleCell(entry, WORDS);
  }

  /** Finds the words of a path, and returns their number. */
  #open(entry: number): number {
    const { records, slab } = this;
    const count = this.wordCount(entry);
    const cell = records.word(entry, WORDS);
    this.#view = count > 1 ? slab.view(cell) : records.view(entry);
    this.#start = count > 1 ? slab.start(cell) : records.start(entry) + 4 * WORDS;
    return count;
  }

  #word(at: number): number {
    return this.#view.getInt32(this.#start + 4 * at, true);
  }

  #put(at: number, word: number): void {
    this.#view.setInt32(this.#start + 4 * at, word, true);
  }

  /** The index of the group's word, or the complement of the index where it belongs. */
  #search(count: number, group: number): number {
    let low = 0;
    for (let high = count; low < high;) {
      const middle = (low + high) >> 1;
      const found = this.#word(middle) >>> GROUP_SHIFT;
      if (found === group) return middle;
      if (found < group) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  /** Changes the number of words of the open path, and keeps its first ones. */
  #resize(entry: number, count: number): void {
    const { records, slab } = this;
    const before = this.wordCount(entry);
    records.setWord(entry, COUNT, count);
    if (cellSizeFor(count) !== cellSizeFor(before)) {
      const old = records.word(entry, WORDS);
      const [view, start] = [this.#view, this.#start];
      const first = this.#word(0); // the new cell may take its place in the record
      if (count > 1) records.setWord(entry, WORDS, slab.take(cellSizeFor(count)));
      this.#open(entry);
      copyRange(view, start, start + 4 * Math.min(before, count), this.#view, this.#start);
      this.#put(0, first);
      if (before > 1) slab.give(old);
    }
    if (count === 0) this.remove(entry);
    this.#gaps.work();
    this.#open(entry); // its words may have moved
  }
}
