// A hash table from path checksums to znodes. It grows one bucket at a time (linear hashing), so
// that no insertion has to rebuild a table with millions of entries. The checksums and the links
// of the chains are kept here and not in the records of the nodes, so that a lookup reads less
// memory.

const PAGE_BITS = 14;
const PAGE_SIZE = 1 << PAGE_BITS;
const PAGE_MASK = PAGE_SIZE - 1;
const ENTRY_BITS = 12;
const ENTRY_MASK = (1 << ENTRY_BITS) - 1;
const START_BITS = 10;
/**
 * Buckets hold one entry on average; a longer chain than this is no accident (about 1 in 10^36).
 */
const CHAIN_MAX = 32;

/** CRC-32 is linear: the sums of numbered names follow a pattern. This spreads them evenly. */
export function spread(hash: number): number {
  const product = Math.imul(hash, 0x9e3779b1);
  return product ^ (product >>> 15);
}

export class PathIndex {
  /** Two words for each node: its hash, and the next node of its chain. */
  readonly #entries: Int32Array[] = [];
  /** The first node of each chain. */
  readonly #pages: Int32Array[] = [new Int32Array(PAGE_SIZE)];
  #mask = (1 << START_BITS) - 1;
  /** Buckets below this one have already been split in the current round. */
  #split = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** First node of the chain that contains nodes with this hash; 0 for none. */
  head(hash: number): number {
    const bucket = this.#bucket(hash);
    return this.#pages[bucket >>> PAGE_BITS][bucket & PAGE_MASK];
  }

  /** The next node of the same chain; 0 for none. */
  next(node: number): number {
    return this.#entries[node >>> ENTRY_BITS][2 * (node & ENTRY_MASK) + 1];
  }

  /** The hash that {@link add} got for this node, signed. */
  hashOf(node: number): number {
    return this.#entries[node >>> ENTRY_BITS][2 * (node & ENTRY_MASK)];
  }

  #setNext(node: number, next: number): void {
    this.#entries[node >>> ENTRY_BITS][2 * (node & ENTRY_MASK) + 1] = next;
  }

  #isFull(hash: number): boolean {
    let node = this.head(hash);
    for (let length = 1; node !== 0; length++) {
      if (length === CHAIN_MAX) return true;
      node = this.next(node);
    }
    return false;
  }

  /** False: the chain has reached its maximum length, and the node is not in it. */
  add(node: number, hash: number): boolean {
    const entries = this.#entries[node >>> ENTRY_BITS] ??= new Int32Array(2 << ENTRY_BITS);
    entries[2 * (node & ENTRY_MASK)] = hash;
    if (this.#isFull(hash)) return false;
    this.#push(this.#bucket(hash), node);
    this.#size += 1;
    if (this.#size > this.#mask + 1 + this.#split) this.#grow();
    return true;
  }

  remove(node: number): void {
    const bucket = this.#bucket(this.hashOf(node));
    const page = this.#pages[bucket >>> PAGE_BITS];
    this.#size -= 1;
    let at = page[bucket & PAGE_MASK];
    if (at === node) {
      page[bucket & PAGE_MASK] = this.next(node);
      return;
    }
    for (;;) {
      const next = this.next(at);
      if (next === node) break;
      at = next;
    }
    this.#setNext(at, this.next(node));
  }

  #bucket(hash: number): number {
    const mixed = spread(hash);
    const bucket = mixed & this.#mask;
    return bucket < this.#split ? mixed & (2 * this.#mask + 1) : bucket;
  }

  #push(bucket: number, node: number): void {
    const page = this.#pages[bucket >>> PAGE_BITS];
    this.#setNext(node, page[bucket & PAGE_MASK]);
    page[bucket & PAGE_MASK] = node;
  }

  #grow(): void {
    const from = this.#split;
    const buckets = this.#mask + 1 + from;
    if (buckets >>> PAGE_BITS === this.#pages.length) this.#pages.push(new Int32Array(PAGE_SIZE));
    const page = this.#pages[from >>> PAGE_BITS];
    let node = page[from & PAGE_MASK];
    page[from & PAGE_MASK] = 0;
    this.#split += 1;
    while (node !== 0) {
      const next = this.next(node);
      this.#push(this.#bucket(this.hashOf(node)), node);
      node = next;
    }
    if (this.#split === this.#mask + 1) {
      this.#mask = 2 * this.#mask + 1;
      this.#split = 0;
    }
  }
}
