// The bytes of a link that wait behind a write. Short chunks are joined in memory of this queue.
// Each would otherwise keep the block that it shares with other links (codec/bytes/blocks.ts), so a
// reader that stops would cost up to 64 KiB for each event of 34 bytes.

import { concat } from "@std/bytes";
import { Deque } from "../../base/deque.ts";

const SHORT_MAX = 8 * 1024;
const JOINED_MAX = 64 * 1024;
const EMPTY = new Uint8Array(0);

export class SendQueue {
  readonly #chunks = new Deque<Uint8Array>();
  /** The short chunks after those. */
  #tail = EMPTY;
  #filled = 0;

  push(bytes: Uint8Array): void {
    const isShort = bytes.length <= SHORT_MAX;
    if (!isShort || this.#filled + bytes.length > JOINED_MAX) this.#closeTail();
    if (!isShort) return this.#chunks.push(bytes);
    const size = this.#filled + bytes.length;
    if (size > this.#tail.length) {
      const wider = new Uint8Array(Math.min(2 * size, JOINED_MAX));
      wider.set(this.#tail);
      this.#tail = wider;
    }
    this.#tail.set(bytes, this.#filled);
    this.#filled = size;
  }

  first(): Uint8Array | undefined {
    if (this.#chunks.size === 0) this.#closeTail();
    return this.#chunks.first();
  }

  /** Removes the chunk that {@link first} has returned. */
  shift(): void {
    this.#chunks.shift();
  }

  /**
   * Removes and returns the next bytes, at most `max`. A short chunk is joined with those after it,
   * so that the header of a long reply needs no packet of its own.
   */
  take(max: number): Uint8Array | undefined {
    const head = this.#cut(max);
    if (head === undefined || head.length > SHORT_MAX) return head;
    const parts = [head];
    for (let left = Math.min(max, JOINED_MAX) - head.length; left > 0;) {
      const next = this.#cut(left);
      if (next === undefined) break;
      parts.push(next);
      left -= next.length;
    }
    return parts.length === 1 ? head : concat(parts);
  }

  #cut(max: number): Uint8Array | undefined {
    const first = this.first();
    if (first === undefined || first.length <= max) return this.#chunks.shift();
    this.#chunks.set(0, first.subarray(max));
    return first.subarray(0, max);
  }

  #closeTail(): void {
    if (this.#filled > 0) this.#chunks.push(this.#tail.subarray(0, this.#filled));
    this.#tail = EMPTY;
    this.#filled = 0;
  }
}
