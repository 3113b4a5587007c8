// Counts how often each number was added, to answer "is there any?": for the lengths of watched
// paths and of paths with quotas, and for colliding checksums.

import { LargeMap } from "./large_map.ts";

export class Counts {
  readonly #of = new LargeMap<number, number>();

  /** Whether no number is present. */
  get isEmpty(): boolean {
    return this.#of.size === 0;
  }

  has(number: number): boolean {
    return this.#of.has(number);
  }

  add(number: number): void {
    this.#of.set(number, (this.#of.get(number) ?? 0) + 1);
  }

  /** Removes one occurrence of a number that was added. */
  remove(number: number): void {
    const left = (this.#of.get(number) ?? 1) - 1;
    if (left === 0) this.#of.delete(number);
    else this.#of.set(number, left);
  }

  clear(): void {
    this.#of.clear();
  }
}
