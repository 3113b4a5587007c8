// Memory for many short byte strings that are written once: txns, packets, replies. An array with
// memory of its own takes about a microsecond to allocate and to free, which is more than it takes
// to fill it. So they are written one after another into large blocks, and no byte is written twice.
// A block is freed when nobody uses any part of it.

import { copyOf } from "../../base/copy.ts";
import { Output } from "./output.ts";

/** After so many short strings in a row, the next long one is not expected any more. */
const SHORT_RUN = 64;

export class Blocks {
  readonly #size: number;
  /** A longer copy gets memory of its own. */
  readonly #sharedMax: number;
  #block: Output;
  #start = 0;
  /** After a long string, the next ones are written here, so that no further block grows for them. */
  #scratch: Output | null = null;
  #shortOnes = 0;

  /** `size`: bytes of a block. */
  constructor(size = 64 * 1024) {
    this.#size = size;
    this.#sharedMax = size >> 3;
    this.#block = new Output(size);
  }

  /** Where to write the next string. {@link end} returns it. */
  begin(): Output {
    this.#scratch?.reset(); // its last writer may have thrown
    return this.#scratch ?? this.#room();
  }

  end(): Uint8Array {
    const scratch = this.#scratch;
    if (scratch !== null) {
      this.#shortOnes = scratch.size > this.#sharedMax ? 0 : this.#shortOnes + 1;
      if (this.#shortOnes === SHORT_RUN) [this.#scratch, this.#shortOnes] = [null, 0];
      return this.take(scratch);
    }
    const bytes = this.#block.viewFrom(this.#start);
    if (this.#block.capacity === this.#size) return bytes;
    // The block grew for this string, which must not keep all of it.
    [this.#scratch, this.#block] = [this.#block, new Output(this.#size)];
    return copyOf(bytes);
  }

  copy(bytes: Uint8Array): Uint8Array {
    if (bytes.length > this.#sharedMax) return copyOf(bytes);
    this.#room().raw(bytes);
    return this.#block.viewFrom(this.#start);
  }

  /** A copy of what was written to `out`, which is reset. */
  take(out: Output): Uint8Array {
    if (out.size > this.#sharedMax) return out.take();
    this.#room().rawView(out.dataView, 0, out.size);
    out.reset();
    return this.#block.viewFrom(this.#start);
  }

  #room(): Output {
    if (this.#block.size > this.#size - this.#sharedMax) this.#block = new Output(this.#size);
    this.#start = this.#block.size;
    return this.#block;
  }
}
