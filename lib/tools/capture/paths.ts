// Numbers for paths, found by their bytes: the hot path counts a million messages without building
// a string for each. Bounded: when the table is full, all new paths get the same number.

import { decodeText } from "../../codec/bytes/input.ts";
import { i32 } from "./packets/bytes.ts";

const PATHS_MAX = 1 << 18;
const PATH_BYTES_MAX = 32 << 20;
const ENCODER = new TextEncoder();

/** The numbers for no path, and for any path after the table was full. */
export const NO_PATH = 0;
export const OTHER_PATH = 1;

/** The fields of a record in the arena. They lie together, so a search reads one line of cache. */
const FIELD = { hash: 0, number: 4, length: 8, bytes: 12 } as const;

/** @internal */
export class PathTable {
  /** The places of the records by their hash, or -1, and by their number. */
  #slots = new Int32Array(1 << 12).fill(-1);
  #records = new Int32Array(1 << 11);
  #arena = new Uint8Array(1 << 16);
  #arenaView = viewOf(this.#arena);
  /** A view reads four bytes at once. Most paths are in the same chunk as the one before. */
  #source: Uint8Array = this.#arena;
  #sourceView = this.#arenaView;
  /** Numbers given so far; the first two are taken. */
  #count = 2;
  #used = 0;
  /** A write's path is needed several times in a row: for the proposal to each follower. */
  #lastNumber = NO_PATH;
  #lastText = "";

  get size(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count >= PATHS_MAX || this.#used - FIELD.bytes * this.#count >= PATH_BYTES_MAX;
  }

  /** The number of the path `bytes[start..end)`. Without `adds`, a new path gets none of its own. */
  numberOf(bytes: Uint8Array, start: number, end: number, adds: boolean = true): number {
    if (bytes !== this.#source) [this.#source, this.#sourceView] = [bytes, viewOf(bytes)];
    const view = this.#sourceView;
    const hash = hashOf(view, start, end);
    const mask = this.#slots.length - 1;
    let slot = hash & mask;
    for (;; slot = (slot + 1) & mask) {
      const record = this.#slots[slot];
      if (record === -1) break;
      if (this.#int(record + FIELD.hash) === hash && this.#isSame(record, view, start, end)) {
        return this.#int(record + FIELD.number);
      }
    }
    if (!adds || this.isFull) return OTHER_PATH;
    return this.#add(slot, hash, bytes, start, end);
  }

  /** The same for a Jute string at `at`. It is NO_PATH unless all its bytes lie before `end`. */
  numberAt(bytes: Uint8Array, at: number, end: number, adds: boolean = true): number {
    if (end - at < 4) return NO_PATH;
    const length = i32(bytes, at);
    if (length <= 0 || length > end - at - 4) return NO_PATH;
    return this.numberOf(bytes, at + 4, at + 4 + length, adds);
  }

  numberOfText(path: string): number {
    const bytes = ENCODER.encode(path);
    return this.numberOf(bytes, 0, bytes.length);
  }

  text(number: number): string {
    if (number === NO_PATH) return "";
    if (number === OTHER_PATH) return "(other paths)";
    if (number === this.#lastNumber) return this.#lastText;
    const record = this.#records[number];
    const at = record + FIELD.bytes;
    this.#lastNumber = number;
    return this.#lastText = decodeText(this.#arena, at, at + this.#int(record + FIELD.length));
  }

  #int(at: number): number {
    return this.#arenaView.getInt32(at, true);
  }

  #isSame(record: number, view: DataView, start: number, end: number): boolean {
    if (this.#int(record + FIELD.length) !== end - start) return false;
    const arena = this.#arenaView;
    let at = record + FIELD.bytes;
    let from = start;
    for (; from + 4 <= end; from += 4, at += 4) {
      if (arena.getInt32(at, true) !== view.getInt32(from, true)) return false;
    }
    for (; from < end; from++, at++) if (arena.getUint8(at) !== view.getUint8(from)) return false;
    return true;
  }

  #add(slot: number, hash: number, bytes: Uint8Array, start: number, end: number): number {
    const number = this.#count++;
    if (number === this.#records.length) this.#records = wider(this.#records);
    const record = this.#used;
    this.#used += FIELD.bytes + end - start;
    while (this.#used > this.#arena.length) {
      const arena = new Uint8Array(this.#arena.length * 2);
      arena.set(this.#arena);
      this.#arena = arena;
      this.#arenaView = viewOf(arena);
    }
    this.#arenaView.setInt32(record + FIELD.hash, hash, true);
    this.#arenaView.setInt32(record + FIELD.number, number, true);
    this.#arenaView.setInt32(record + FIELD.length, end - start, true);
    this.#arena.set(bytes.subarray(start, end), record + FIELD.bytes);
    this.#records[number] = this.#slots[slot] = record;
    if (this.#count * 2 > this.#slots.length) this.#rehash();
    return number;
  }

  #rehash(): void {
    const slots = new Int32Array(this.#slots.length * 2).fill(-1);
    const mask = slots.length - 1;
    for (let number = 2; number < this.#count; number++) {
      const record = this.#records[number];
      let slot = this.#int(record + FIELD.hash) & mask;
      while (slots[slot] !== -1) slot = (slot + 1) & mask;
      slots[slot] = record;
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
