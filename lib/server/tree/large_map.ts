// A map that may get millions of entries. A Map of the runtime copies all its entries when it grows,
// which takes 200 ms for a million. So this one spreads all but its first entries over many Maps.

import { spread } from "./path_index.ts";

const FIRST_MAX = 1 << 14;
const SHARDS = 256;

/** Values must not be undefined. */
export class LargeMap<K extends string | number, V> {
  readonly #first = new Map<K, V>();
  #shards: Map<K, V>[] = [];
  #inShards = 0;

  get size(): number {
    return this.#first.size + this.#inShards;
  }

  get(key: K): V | undefined {
    const value = this.#first.get(key);
    return value !== undefined || this.#inShards === 0 ? value : this.#shardOf(key).get(key);
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  set(key: K, value: V): void {
    const isSmall = this.#inShards === 0 && this.#first.size < FIRST_MAX;
    if (isSmall || this.#first.has(key)) return void this.#first.set(key, value);
    while (this.#shards.length < SHARDS) this.#shards.push(new Map());
    const shard = this.#shardOf(key);
    const before = shard.size;
    this.#inShards += shard.set(key, value).size - before;
  }

  delete(key: K): boolean {
    if (this.#first.delete(key)) return true;
    if (this.#inShards === 0 || !this.#shardOf(key).delete(key)) return false;
    this.#inShards -= 1;
    return true;
  }

  clear(): void {
    this.#first.clear();
    this.#shards = [];
    this.#inShards = 0;
  }

  /** A copy. Only a small map keeps the order of insertion. */
  values(): V[] {
    return [...this.#first.values()].concat(...this.#shards.map((shard) => [...shard.values()]));
  }

  /** The last shard gets twice as many keys as the first, so that they grow at different times. */
  #shardOf(key: K): Map<K, V> {
    const share = (spread(hashOf(key)) >>> 0) / 2 ** 32;
    return this.#shards[Math.floor(SHARDS * Math.log2(1 + share))];
  }
}

/** It needs no secret: keys that were chosen to collide merely share one Map. */
function hashOf(key: string | number): number {
  if (typeof key === "number") return key;
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  return hash;
}
