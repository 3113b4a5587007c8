// A hash table from path checksums to znodes, with linear probing. A slot has the checksum beside
// the node, so that a lookup in a large tree misses the processor's cache once. The table has shards
// that grow separately, so that no insertion has to rebuild millions of entries.

const SHARDS = 256;
/** Shards begin with up to half as many slots again, so that they grow at different times. */
const FIRST_SLOTS = 6;
const GROWTH = 1.5;
const LOAD_MAX = 0.75;
/** A shard with more than {@link SHRINKS_FROM} slots shrinks below this load. */
const LOAD_MIN = 0.2;
const SHRINKS_FROM = 256;
/** What an entry needs on average, with its share of the free slots. */
export const INDEX_ENTRY_BYTES = 13;
/** Limits against chosen names: nodes with one checksum, and slots searched for a free one. */
export const SAME_MAX = 32;
export const DISTANCE_MAX = 512;

/** CRC-32 is linear: the sums of numbered names follow a pattern. This spreads them evenly. */
export function spread(hash: number): number {
  const product = Math.imul(hash, 0x9e3779b1);
  return product ^ (product >>> 15);
}

/** Gets memory that the index has outgrown. */
type Recycle = (memory: ArrayBufferLike) => void;

/** Checksums are signed. */
export class PathIndex {
  readonly #shards: (Shard | null)[] = new Array(SHARDS).fill(null);
  readonly #recycle: Recycle;

  constructor(recycle: Recycle = () => {}) {
    this.#recycle = recycle;
  }

  /** The first node with this checksum, or the one that follows `previous`; 0 for none. */
  find(sum: number, previous = 0): number {
    return this.#shards[shardOf(sum)]?.find(sum, previous) ?? 0;
  }

  /** False: too many checksums collide with this one, and the node was not added. */
  add(node: number, sum: number): boolean {
    const shard = shardOf(sum);
    this.#shards[shard] ??= new Shard(FIRST_SLOTS * GROWTH ** (shard / SHARDS), this.#recycle);
    return this.#shards[shard].add(node, sum);
  }

  /** False: the node is not in the index. */
  remove(node: number, sum: number): boolean {
    return this.#shards[shardOf(sum)]?.remove(node, sum) ?? false;
  }
}

const shardOf = (sum: number): number => spread(sum) & (SHARDS - 1);

class Shard {
  /** Two words for each slot: the node, or 0 if the slot is free, and its checksum. */
  #words: Int32Array;
  #slots = 0;
  /** The same before rounding, which would make small shards equal. */
  #exactSlots: number;
  #size = 0;
  /** No entry is more slots than this after its home. It ends searches in a long run of entries. */
  #reach = 0;
  readonly #recycle: Recycle;

  constructor(slots: number, recycle: Recycle) {
    this.#exactSlots = slots;
    this.#slots = slots | 0;
    this.#words = new Int32Array(2 * this.#slots);
    this.#recycle = recycle;
  }

  find(sum: number, previous: number): number {
    const words = this.#words;
    let isPast = previous === 0;
    for (let slot = this.#home(sum), i = 0; i <= this.#reach; slot = this.#after(slot), i++) {
      const node = words[2 * slot];
      if (node === 0) break;
      if (words[2 * slot + 1] !== sum) continue;
      if (isPast) return node;
      isPast = node === previous;
    }
    return 0;
  }

  add(node: number, sum: number): boolean {
    if (this.#size >= LOAD_MAX * this.#slots) this.#recycle(this.#resize(GROWTH));
    const words = this.#words;
    let slot = this.#home(sum);
    let distance = 0;
    for (let same = 0; words[2 * slot] !== 0; slot = this.#after(slot)) {
      if (words[2 * slot + 1] === sum) same += 1;
      if (same === SAME_MAX || ++distance === DISTANCE_MAX) return false;
    }
    this.#put(slot, distance, node, sum);
    this.#size += 1;
    return true;
  }

  remove(node: number, sum: number): boolean {
    for (let slot = this.#home(sum), i = 0; i <= this.#reach; slot = this.#after(slot), i++) {
      if (this.#words[2 * slot] !== node) continue;
      this.#closeGap(slot);
      this.#size -= 1;
      const isSparse = this.#slots > SHRINKS_FROM && this.#size < LOAD_MIN * this.#slots;
      if (isSparse) this.#resize(GROWTH ** -2);
      return true;
    }
    return false;
  }

  /** A search ends at a free slot. So later entries move back if their search would pass it. */
  #closeGap(freed: number): void {
    const words = this.#words;
    let gap = freed;
    for (let slot = this.#after(gap), i = 1; i <= this.#reach; slot = this.#after(slot), i++) {
      if (words[2 * slot] === 0) break;
      const home = this.#home(words[2 * slot + 1]);
      const distance = slot >= home ? slot - home : slot - home + this.#slots;
      if (distance < i) continue;
      this.#put(gap, distance - i, words[2 * slot], words[2 * slot + 1]);
      gap = slot;
      i = 0;
    }
    words[2 * gap] = 0;
  }

  /** Returns the old memory. Homes keep their order, so this works from front to back. */
  #resize(factor: number): ArrayBufferLike {
    const old = this.#words;
    this.#exactSlots *= factor;
    this.#slots = this.#exactSlots | 0;
    this.#reach = 0;
    const words = this.#words = new Int32Array(2 * this.#slots);
    for (let at = 0; at < old.length; at += 2) {
      if (old[at] === 0) continue;
      let slot = this.#home(old[at + 1]);
      let distance = 0;
      for (; words[2 * slot] !== 0; slot = this.#after(slot)) distance += 1;
      this.#put(slot, distance, old[at], old[at + 1]);
    }
    return old.buffer;
  }

  #put(slot: number, distance: number, node: number, sum: number): void {
    this.#words[2 * slot] = node;
    this.#words[2 * slot + 1] = sum;
    if (distance > this.#reach) this.#reach = distance;
  }

  /** The slot at which the search for a checksum begins. */
  #home(sum: number): number {
    return (spread(sum) >>> 0) * 2 ** -32 * this.#slots | 0;
  }

  #after(slot: number): number {
    return slot + 1 === this.#slots ? 0 : slot + 1;
  }
}
