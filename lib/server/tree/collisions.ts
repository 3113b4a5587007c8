// Znodes with colliding path checksums. Many collisions do not happen by chance: a client must have
// chosen the names for it, and every request would then search a long way in the index. Such nodes
// are kept here by their whole path, in a Map of the runtime, whose hash nobody outside can
// predict. This table is nearly always empty.

import { assert } from "../../base/assert.ts";
import { Counts } from "./counts.ts";
import type { Znode } from "./records.ts";
import { type HeapTable, keyBytes, TextMap } from "./text_map.ts";

export class Collisions implements HeapTable {
  heapBytes = 0;
  readonly #byPath = new TextMap<Znode>();
  /** How many nodes have each checksum. A path with another checksum needs no lookup as text. */
  readonly #sums = new Counts();

  get size(): number {
    return this.#byPath.size;
  }

  /** Whether a node with this checksum may be in this table. */
  hasSum(sum: number): boolean {
    return this.#sums.has(sum | 0);
  }

  get(path: string): Znode {
    return this.#byPath.get(path) ?? 0;
  }

  add(path: string, sum: number, node: Znode): void {
    this.#byPath.set(path, node);
    this.heapBytes += keyBytes(path);
    this.#sums.add(sum | 0);
  }

  remove(path: string, sum: number): void {
    const wasHere = this.#byPath.delete(path);
    assert(wasHere, "a znode that the index lacks is among the collisions");
    this.heapBytes -= keyBytes(path);
    this.#sums.remove(sum | 0);
  }
}
