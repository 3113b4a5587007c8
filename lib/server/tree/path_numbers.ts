// Gives numbers to paths that need not exist in the tree, and keeps a few words for each. Paths and
// words are outside the garbage-collected heap, so millions of them cause no pause.

import { copyRange } from "../../base/copy.ts";
import { CRC32_START, crc32OfView } from "../../base/crc32.ts";
import { encodeUnits, Output } from "../../codec/bytes/output.ts";
import { Collisions } from "./collisions.ts";
import { decodeUnits } from "./nodes.ts";
import { INDEX_ENTRY_BYTES, PathIndex } from "./path_index.ts";
import { RecordPages } from "./record_pages.ts";
import { Slab } from "./slab.ts";

/** Words of a record. `size` counts bytes, and `length` characters. */
const Word = { cell: 0, size: 1, length: 2, sum: 3 } as const;
/** The words from this one on belong to the subclass. They start as 0. */
export const FREE_WORD = 4;

export class PathNumbers {
  protected readonly records: RecordPages;
  protected readonly slab: Slab = new Slab();
  readonly #index = new PathIndex((memory) => this.slab.adopt(memory));
  readonly #collisions = new Collisions();
  /** The path of the last lookup, and its checksum. */
  readonly #sought = new Output();
  #sum = 0;

  /** `words`: how many the subclass needs for a path. */
  constructor(words: number) {
    this.records = new RecordPages(4 * (FREE_WORD + words));
  }

  get count(): number {
    return this.records.count;
  }

  /** Greater than every number so far. */
  get bound(): number {
    return this.records.bound;
  }

  /** Bytes that the present paths need. */
  get used(): number {
    const index = INDEX_ENTRY_BYTES * this.count + this.#collisions.heapBytes;
    return this.slab.used + this.records.used + index;
  }

  /** Free records among those in use. */
  get idle(): number {
    return this.records.reserved - this.records.used;
  }

  /** The part of that which is in the heap. */
  get heapBytes(): number {
    return this.#collisions.heapBytes;
  }

  /** 0 for a path without a number. */
  find(path: string): number {
    const sought = this.#sought;
    sought.reset();
    sought.expect(3 * path.length);
    sought.run(encodeUnits(path, sought.bytes, 0));
    const sum = this.#sum = crc32OfView(CRC32_START, sought.dataView, 0, sought.size);
    for (let entry = this.#index.find(sum); entry !== 0; entry = this.#index.find(sum, entry)) {
      if (this.#isSought(entry)) return entry;
    }
    return this.#collisions.size === 0 ? 0 : this.#collisions.get(path);
  }

  findOrAdd(path: string): number {
    const known = this.find(path);
    if (known !== 0) return known;
    const { records, slab } = this;
    const { dataView, size } = this.#sought;
    const entry = records.take();
    const cell = slab.take(size);
    copyRange(dataView, 0, size, slab.view(cell), slab.start(cell));
    records.setWord(entry, Word.cell, cell);
    records.setWord(entry, Word.size, size);
    records.setWord(entry, Word.length, path.length);
    records.setWord(entry, Word.sum, this.#sum);
    if (!this.#index.add(entry, this.#sum)) this.#collisions.add(path, this.#sum, entry);
    return entry;
  }

  path(entry: number): string {
    const cell = this.records.word(entry, Word.cell);
    const start = this.slab.start(cell);
    return decodeUnits(this.slab.bytes(cell), start, start + this.records.word(entry, Word.size));
  }

  pathLength(entry: number): number {
    return this.records.word(entry, Word.length);
  }

  /** Lets the cell in a word of a record move. */
  protected settleCell(entry: number, word: number = Word.cell): void {
    this.records.setWord(entry, word, this.slab.settle(this.records.word(entry, word)));
  }

  protected remove(entry: number): void {
    const sum = this.records.word(entry, Word.sum);
    if (!this.#index.remove(entry, sum)) this.#collisions.remove(this.path(entry), sum);
    this.slab.give(this.records.word(entry, Word.cell));
    this.records.give(entry);
  }

  #isSought(entry: number): boolean {
    const { bytes, size } = this.#sought;
    if (this.records.word(entry, Word.size) !== size) return false;
    const cell = this.records.word(entry, Word.cell);
    const stored = this.slab.bytes(cell);
    const start = this.slab.start(cell);
    for (let i = 0; i < size; i++) if (stored[start + i] !== bytes[i]) return false;
    return true;
  }
}
