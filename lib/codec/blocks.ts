// Memory for many short byte strings that are written once: txns, packets, replies. An array with
// memory of its own takes about a microsecond to allocate and to free, which is more than it takes
// to fill it. So they are written one after another into large blocks, and no byte is written twice.
// A block is freed when nobody uses any part of it.

import { Output } from "./output.ts";

export class Blocks {
  readonly #size: number;
  /** A longer copy gets memory of its own. */
  readonly #sharedMax: number;
  #block: Output;
  #start = 0;

  /** `size`: bytes of a block. */
  constructor(size = 64 * 1024) {
    this.#size = size;
    this.#sharedMax = size >> 3;
    this.#block = new Output(size);
  }

  /** Where to write the next string. {@link end} returns it. */
  begin(): Output {
    if (this.#block.size > this.#size - this.#sharedMax) this.#block = new Output(this.#size);
    this.#start = this.#block.size;
    return this.#block;
  }

  end(): Uint8Array {
    const bytes = this.#block.viewFrom(this.#start);
    if (this.#block.capacity === this.#size) return bytes;
    // The block grew for this string, which must not keep all of it.
    this.#block = new Output(this.#size);
    return bytes.slice();
  }

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > this.#sharedMax) return bytes.slice();
    this.begin().raw(bytes);
    return this.end();
  }

  /** A copy of what was written to `out`, which is reset. */
  take(out: Output): Uint8Array {
    if (out.size > this.#sharedMax) return out.take();
    this.begin().rawView(out.dataView, 0, out.size);
    out.reset();
    return this.end();
  }
}
