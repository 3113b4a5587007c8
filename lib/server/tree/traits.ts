// Three fields that most znodes have in common with many others: the access list, the epoch of the
// creation, and the upper half of its time, which changes every 50 days. Each combination is stored
// once, with a count of its znodes, and a znode holds only its number.

import { PathIndex, spread } from "./path_index.ts";
import { RecordPages } from "./record_pages.ts";

/** Words of a record. `acl` is one more than the number of the list. */
const Trait = { acl: 0, epoch: 1, era: 2, uses: 3 } as const;

/** Number 0 needs no record: all its words are 0, and its list is the open one. */
export class Traits {
  readonly #records = new RecordPages(4 * (Trait.uses + 1));
  readonly #index = new PathIndex();
  /** The next znode mostly has the traits of the one before. */
  #last = 0;

  /** Bytes allocated from the system. */
  get reserved(): number {
    return this.#records.reserved;
  }

  /** Returns the number of a combination and counts one more use. */
  use(acl: number, epoch: number, era: number): number {
    if (!this.#has(this.#last, acl, epoch, era)) this.#last = this.#findOrAdd(acl, epoch, era);
    if (this.#last !== 0) this.#count(this.#last, 1);
    return this.#last;
  }

  /** Counts one use less. An unused combination is removed. */
  drop(traits: number): void {
    if (traits === 0 || this.#count(traits, -1) > 0) return;
    this.#index.remove(traits, hashOf(this.acl(traits), this.epoch(traits), this.era(traits)));
    this.#records.give(traits);
    if (this.#last === traits) this.#last = 0;
  }

  acl(traits: number): number {
    return this.#records.word(traits, Trait.acl) - 1;
  }

  epoch(traits: number): number {
    return this.#records.word(traits, Trait.epoch);
  }

  era(traits: number): number {
    return this.#records.word(traits, Trait.era);
  }

  #has(traits: number, acl: number, epoch: number, era: number): boolean {
    return this.acl(traits) === acl && this.epoch(traits) === epoch && this.era(traits) === era;
  }

  #count(traits: number, change: number): number {
    const uses = this.#records.word(traits, Trait.uses) + change;
    this.#records.setWord(traits, Trait.uses, uses);
    return uses;
  }

  #findOrAdd(acl: number, epoch: number, era: number): number {
    const index = this.#index;
    const hash = hashOf(acl, epoch, era);
    for (let known = index.find(hash); known !== 0; known = index.find(hash, known)) {
      if (this.#has(known, acl, epoch, era)) return known;
    }
    const traits = this.#records.take();
    this.#records.setWord(traits, Trait.acl, acl + 1);
    this.#records.setWord(traits, Trait.epoch, epoch);
    this.#records.setWord(traits, Trait.era, era);
    index.add(traits, hash); // if the index refuses it, the record is merely not shared
    return traits;
  }
}

const hashOf = (acl: number, epoch: number, era: number): number =>
  spread(spread(spread(era) ^ epoch) ^ acl);
