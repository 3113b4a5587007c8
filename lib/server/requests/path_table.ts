// A table of short-lived entries by path. A Map of the runtime is slow for this: it hashes every
// new string, and it rebuilds itself whenever enough entries have come and gone. This table uses
// the checksum that each path needs anyway, and allocates nothing.
//
// Clients can choose paths with equal checksums, so chains are short and the rest goes into a Map.

import { spread } from "../tree/path_index.ts";
import { TextMap } from "../tree/text_map.ts";

/** A few times as many as the writes that are outstanding by default. */
const BUCKETS = 4096;
const CHAIN_MAX = 8;

export interface PathEntry<T> {
  readonly path: string;
  readonly pathSum: number;
  /** Belongs to the table. */
  chain: T | null;
}

export class PathTable<T extends PathEntry<T>> {
  readonly #heads = new Array<T | null>(BUCKETS).fill(null);
  readonly #overflow = new TextMap<T>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(path: string, pathSum: number): T | undefined {
    for (let entry = this.#heads[bucketOf(pathSum)]; entry !== null; entry = entry.chain) {
      if (entry.pathSum === pathSum && entry.path === path) return entry;
    }
    return this.#overflow.size === 0 ? undefined : this.#overflow.get(path);
  }

  /** The table must have no entry with this path. */
  add(entry: T): void {
    const bucket = bucketOf(entry.pathSum);
    const head = this.#heads[bucket];
    this.#size += 1;
    let length = 0;
    for (let other = head; other !== null; other = other.chain) length += 1;
    if (length === CHAIN_MAX) return this.#overflow.set(entry.path, entry);
    entry.chain = head;
    this.#heads[bucket] = entry;
  }

  /** The table must have this entry. */
  remove(entry: T): void {
    const bucket = bucketOf(entry.pathSum);
    this.#size -= 1;
    let before = this.#heads[bucket];
    if (before === entry) {
      this.#heads[bucket] = entry.chain;
    } else {
      while (before !== null && before.chain !== entry) before = before.chain;
      if (before === null) this.#overflow.delete(entry.path);
      else before.chain = entry.chain;
    }
    entry.chain = null;
  }
}

const bucketOf = (pathSum: number): number => spread(pathSum) & (BUCKETS - 1);
