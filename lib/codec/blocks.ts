// Memory for many short byte strings that are written once: txns, packets, replies. An array with
// memory of its own takes about a microsecond to allocate and to free, which is more than it takes
// to fill it. So they are written one after another into large blocks, and no byte is written twice.
// A block is freed when nobody uses any part of it.

import { Output } from "./output.ts";

const BLOCK = 64 * 1024;
/** A longer string gets memory of its own. */
const SHARED_MAX = BLOCK / 8;

export class Blocks {
  #block = new Output(BLOCK);
  #start = 0;

  /** Where to write the next string. {@link end} returns it. */
  begin(): Output {
    if (this.#block.size > BLOCK - SHARED_MAX) this.#block = new Output(BLOCK);
    this.#start = this.#block.size;
    return this.#block;
  }

  end(): Uint8Array {
    const bytes = this.#block.viewFrom(this.#start);
    if (this.#block.capacity === BLOCK) return bytes;
    // The block grew for this string, which must not keep all of it.
    this.#block = new Output(BLOCK);
    return bytes.slice();
  }

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > SHARED_MAX) return bytes.slice();
    this.begin().raw(bytes);
    return this.end();
  }

  /** A copy of what was written to `out`, which is reset. */
  take(out: Output): Uint8Array {
    if (out.size > SHARED_MAX) return out.take();
    this.begin().rawView(out.dataView, 0, out.size);
    out.reset();
    return this.end();
  }
}
