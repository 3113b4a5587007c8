// Numbers for paths, found by their bytes: the hot path counts a million messages without building
// a string for each. Bounded: when the table is full, all new paths get the same number.

import { decodeText } from "../codec/input.ts";

const PATHS_MAX = 1 << 18;
const ARENA_MAX = 32 << 20;
const ENCODER = new TextEncoder();

/** The numbers for no path, and for any path after the table was full. */
export const NO_PATH = 0;
export const OTHER_PATH = 1;

/** @internal */
export class PathTable {
  #slots = new Int32Array(1 << 12);
  #hashes = new Int32Array(1 << 11);
  #starts = new Int32Array(1 << 11);
  #arena = new Uint8Array(1 << 16);
  #arenaView = viewOf(this.#arena);
  /** A view reads four bytes at once. Most paths are in the same chunk as the one before. */
  #source: Uint8Array = this.#arena;
  #sourceView = this.#arenaView;
  /** Numbers given so far; the first two are taken. */
  #count = 2;
  #used = 0;

  constructor() {
    this.#slots.fill(-1);
  }

  get size(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count >= PATHS_MAX || this.#used >= ARENA_MAX;
  }

  /** The number of the path `bytes[start..end)`. Without `adds`, a new path gets none of its own. */
  numberOf(bytes: Uint8Array, start: number, end: number, adds: boolean = true): number {
    if (bytes !== this.#source) [this.#source, this.#sourceView] = [bytes, viewOf(bytes)];
    const view = this.#sourceView;
    const hash = hashOf(view, start, end);
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (;; slot = (slot + 1) & mask) {
      const found = this.#slots[slot];
      if (found === -1) break;
      if (this.#hashes[found] === hash && this.#isSame(found, view, start, end)) return found;
    }
    if (!adds || this.isFull) return OTHER_PATH;
    return this.#add(slot, hash, bytes, start, end);
  }

  numberOfText(path: string): number {
    const bytes = ENCODER.encode(path);
    return this.numberOf(bytes, 0, bytes.length);
  }

  text(number: number): string {
    if (number === NO_PATH) return "";
    if (number === OTHER_PATH) return "(other paths)";
    return decodeText(this.#arena, this.#starts[number], this.#endOf(number));
  }

  #endOf(number: number): number {
    return number + 1 < this.#count ? this.#starts[number + 1] : this.#used;
  }

  #isSame(number: number, view: DataView, start: number, end: number): boolean {
    const arena = this.#arenaView;
    let at = this.#starts[number];
    if (this.#endOf(number) - at !== end - start) return false;
    let from = start;
    for (; from + 4 <= end; from += 4, at += 4) {
      if (arena.getInt32(at, true) !== view.getInt32(from, true)) return false;
    }
    for (; from < end; from++, at++) if (arena.getUint8(at) !== view.getUint8(from)) return false;
    return true;
  }

  #add(slot: number, hash: number, bytes: Uint8Array, start: number, end: number): number {
    const number = this.#count++;
    if (number === this.#starts.length) {
      this.#starts = wider(this.#starts);
      this.#hashes = wider(this.#hashes);
    }
    while (this.#used + end - start > this.#arena.length) {
      const arena = new Uint8Array(this.#arena.length * 2);
      arena.set(this.#arena);
      this.#arena = arena;
      this.#arenaView = viewOf(arena);
    }
    this.#starts[number] = this.#used;
    this.#hashes[number] = hash;
    this.#arena.set(bytes.subarray(start, end), this.#used);
    this.#used += end - start;
    this.#slots[slot] = number;
    if (this.#count * 2 > this.#slots.length) this.#rehash();
    return number;
  }

  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * 2).fill(-1);
    const mask = slots.length - 1;
    for (let number = 2; number < this.#count; number++) {
      let slot = this.#hashes[number] & mask;
      while (slots[slot] !== -1) slot = (slot + 1) & mask;
      slots[slot] = number;
    }
    this.#slots = slots;
  }
}

const viewOf = ({ buffer, byteOffset, length }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, length);

function wider(array: Int32Array): Int32Array<ArrayBuffer> {
  const next = new Int32Array(array.length * 2);
  next.set(array);
  return next;
}

function hashOf(view: DataView, start: number, end: number): number {
  let hash = end - start;
  let at = start;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul(hash ^ view.getInt32(at), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  for (; at < end; at++) hash = Math.imul(hash ^ view.getUint8(at), 0x85ebca6b);
  return hash ^ (hash >>> 13);
}
