// A map with text keys that clients can choose. The runtime hashes text of up to 16383 characters
// with a secret. For longer text it uses only the length, so that a few thousand long paths of the
// same length would make every lookup a linear search. So this map looks up long text in pieces
// that are short enough.

import { Buffer } from "node:buffer";
import { LargeMap } from "./large_map.ts";

const PIECE = 1 << 13;

/** A table in the garbage-collected heap whose size clients decide. */
export interface HeapTable {
  readonly size: number;
  /** An estimate that errs upwards. */
  readonly heapBytes: number;
}

/** What a key and its entry need at most. */
export const keyBytes = (text: string): number => 160 + 2 * text.length;

/** The long texts that begin with the same piece. */
class Branch<V> {
  value: V | undefined = undefined;
  readonly more = new Map<string, Branch<V>>();
}

/** Values must not be undefined. */
export class TextMap<V> {
  readonly #short = new LargeMap<string, V>();
  readonly #long = new Branch<V>();
  #longCount = 0;

  get size(): number {
    return this.#short.size + this.#longCount;
  }

  get(text: string): V | undefined {
    return text.length <= PIECE ? this.#short.get(text) : this.#find(text)?.value;
  }

  has(text: string): boolean {
    return this.get(text) !== undefined;
  }

  set(text: string, value: V): void {
    if (text.length <= PIECE) return this.#short.set(text, value);
    let branch = this.#long;
    for (let at = 0; at < text.length; at += PIECE) {
      const piece = text.slice(at, at + PIECE);
      let next = branch.more.get(piece);
      if (next === undefined) branch.more.set(unslicedCopy(piece), next = new Branch());
      branch = next;
    }
    if (branch.value === undefined) this.#longCount += 1;
    branch.value = value;
  }

  delete(text: string): boolean {
    if (text.length <= PIECE) return this.#short.delete(text);
    const branches: Branch<V>[] = [];
    let branch: Branch<V> | undefined = this.#long;
    for (let at = 0; at < text.length; at += PIECE) {
      branches.push(branch);
      branch = branch.more.get(text.slice(at, at + PIECE));
      if (branch === undefined) return false;
    }
    if (branch.value === undefined) return false;
    branch.value = undefined;
    this.#longCount -= 1;
    for (let i = branches.length - 1; i >= 0 && isBare(branch); i--) {
      branch = branches[i];
      branch.more.delete(text.slice(i * PIECE, (i + 1) * PIECE));
    }
    return true;
  }

  clear(): void {
    this.#short.clear();
    this.#long.more.clear();
    this.#longCount = 0;
  }

  *values(): IterableIterator<V> {
    yield* this.#short.values();
    const left: Branch<V>[] = [this.#long];
    for (let branch = left.pop(); branch !== undefined; branch = left.pop()) {
      if (branch.value !== undefined) yield branch.value;
      for (const next of branch.more.values()) left.push(next);
    }
  }

  #find(text: string): Branch<V> | undefined {
    let branch: Branch<V> | undefined = this.#long;
    for (let at = 0; at < text.length && branch !== undefined; at += PIECE) {
      branch = branch.more.get(text.slice(at, at + PIECE));
    }
    return branch;
  }
}

const isBare = <V>(branch: Branch<V>): boolean =>
  branch.value === undefined && branch.more.size === 0;

/** A slice keeps the whole original text in memory. This copy does not. */
export function unslicedCopy(piece: string): string {
  const coding = /[\u0100-\uffff]/.test(piece) ? "utf16le" : "latin1"; // bytes per character: 2 or 1
  return Buffer.from(piece, coding).toString(coding);
}
