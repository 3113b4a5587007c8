// The watches on one path, by the slots that watch_table.ts gives to connections.
//
// A word has the modes of four neighbouring slots in its low 12 bits, and the number of their group
// above them. Words are sorted. So a watch needs one byte if most connections watch the path, and
// four if few do.

const MODE_BITS = 3;
const MODE_MASK = 7;
const GROUP_SHIFT = 12;
const GROUP_MODES = 0xfff;

/** Slots are below this. */
export const SLOTS_MAX = 4 << (32 - GROUP_SHIFT);

const shiftOf = (slot: number): number => (slot & 3) * MODE_BITS;

export class PathWatches {
  readonly path: string;
  /** The number of words. */
  length = 0;
  /** Most paths have one word, which needs no array. */
  #only = 0;
  #words: Uint32Array | null = null;

  constructor(path: string) {
    this.path = path;
  }

  modesOf(slot: number): number {
    const at = this.#find(slot >> 2);
    return at < 0 ? 0 : this.#word(at) >>> shiftOf(slot) & MODE_MASK;
  }

  /** 0 removes the slot. */
  set(slot: number, modes: number): void {
    const at = this.#find(slot >> 2);
    const others = at < 0
      ? slot >> 2 << GROUP_SHIFT
      : this.#word(at) & ~(MODE_MASK << shiftOf(slot));
    const word = others | modes << shiftOf(slot);
    if ((word & GROUP_MODES) !== 0) return at < 0 ? this.#insert(~at, word) : this.#put(at, word);
    if (at < 0) return;
    this.#words?.copyWithin(at, at + 1, this.length);
    this.#shorten(this.length - 1);
  }

  /** Replaces the modes of each slot by what `change` returns, in the order of the slots. */
  update(change: (slot: number, modes: number) => number): void {
    let kept = 0;
    for (let at = 0; at < this.length; at++) {
      const old = this.#word(at);
      const first = old >>> GROUP_SHIFT << 2;
      let word = old & ~GROUP_MODES;
      for (let slot = first; slot < first + 4; slot++) {
        const modes = old >>> shiftOf(slot) & MODE_MASK;
        if (modes !== 0) word |= change(slot, modes) << shiftOf(slot);
      }
      if ((word & GROUP_MODES) !== 0) this.#put(kept++, word);
    }
    this.#shorten(kept);
  }

  #word(at: number): number {
    return this.#words === null ? this.#only : this.#words[at];
  }

  #put(at: number, word: number): void {
    if (this.#words === null) this.#only = word;
    else this.#words[at] = word;
  }

  /** The index of the group's word, or the complement of the index where it belongs. */
  #find(group: number): number {
    let [low, high] = [0, this.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      const found = this.#word(middle) >>> GROUP_SHIFT;
      if (found === group) return middle;
      if (found < group) low = middle + 1;
      else high = middle;
    }
    return ~low;
  }

  #insert(at: number, word: number): void {
    const { length } = this;
    if (length === (this.#words?.length ?? 1)) {
      const wider = new Uint32Array(length + (length >> 1) + 3);
      wider.set(this.#words ?? [this.#only]);
      this.#words = wider;
    }
    if (at < length) this.#words?.copyWithin(at + 1, at, length);
    this.#put(at, word);
    this.length += 1;
  }

  #shorten(length: number): void {
    this.length = length;
    if (this.#words === null || length * 4 >= this.#words.length) return;
    this.#words = length === 0 ? null : this.#words.slice(0, length * 2);
  }
}
