// Collects the bytes of a socket until a message is complete: a queue of chunks, and the frames of
// the client and election ports (client.md 2.1, quorum.md 1.6), which are an int length and that
// many bytes.
//
// Bytes that arrived in one chunk are returned as a view. Only a message that spans chunks is
// copied, once, when it is complete. So a claimed length allocates nothing before its bytes arrive.
// Limits must agree with Java's NIOServerCnxn.readLength and QuorumCnxManager.PACKETMAXSIZE.

import { assert, AssertionError } from "../../base/assert.ts";
import { Fault } from "../../base/errors.ts";

/** Longest notification that is accepted, inclusive (quorum.md 1.6). */
export const NOTIFICATION_MAX = 512 * 1024;
/** Default of `jute.maxbuffer`: the longest frame that a client may send. */
export const CLIENT_FRAME_MAX = 0xfffff;

/**
 * Chunks below this size are copied into shared blocks, so that many small chunks stay cheap.
 */
const SMALL = 512;
/** The first block has at least this size. Each further one is twice as large as the one before. */
const FIRST_BLOCK = 256;
const BLOCK = 8192;
const NO_BYTES = new Uint8Array(0);

/**
 * Bytes in the order of arrival. The queue owns the chunks pushed to it. Views that it returned
 * stay valid, because no byte is written twice.
 * @internal
 */
export class ByteQueue {
  /** The block that has the next byte, and the offset of that byte. */
  #first: Uint8Array = NO_BYTES;
  #at = 0;
  /** The blocks after it. Most chunks end with a message, and then there are none. */
  readonly #later: Uint8Array[] = [];
  #size = 0;
  /** The memory of the last block while the queue may still append to it. */
  #tail: Uint8Array | null = null;
  #filled = 0;

  /** Bytes pushed and not yet taken. */
  get size(): number {
    return this.#size;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    if (this.#size > 0 && chunk.length < SMALL) return this.#gather(chunk);
    this.#tail = null;
    if (this.#size === 0) this.#first = chunk;
    else this.#later.push(chunk);
    this.#size += chunk.length;
  }

  /** The byte `offset` places after the next one. It must have arrived. */
  byteAt(offset: number): number {
    let at = this.#at + offset;
    if (at < this.#first.length) return this.#first[at];
    at -= this.#first.length;
    for (const block of this.#later) {
      if (at < block.length) return block[at];
      at -= block.length;
    }
    throw new AssertionError("bytes are read after they have arrived");
  }

  /** The signed int at `offset`. Its four bytes must have arrived. */
  intAt(offset: number): number {
    const at = this.#at + offset;
    const block = this.#first;
    if (at + 4 <= block.length) {
      return (block[at] << 24) | (block[at + 1] << 16) | (block[at + 2] << 8) | block[at + 3];
    }
    return (this.byteAt(offset) << 24) | (this.byteAt(offset + 1) << 16) |
      (this.byteAt(offset + 2) << 8) | this.byteAt(offset + 3);
  }

  /**
   * The first chunk that has bytes; {@link headAt} is where they start. Null when the queue is
   * empty.
   */
  get head(): Uint8Array | null {
    return this.#size > 0 ? this.#first : null;
  }

  get headAt(): number {
    return this.#at;
  }

  /** Takes `length` bytes, which must have arrived. Returns a view if they are in one chunk. */
  take(length: number): Uint8Array {
    assert(length <= this.#size, "bytes are taken after they have arrived");
    if (length === 0) return new Uint8Array(0);
    const block = this.#first;
    const at = this.#at;
    if (at + length <= block.length) {
      this.skip(length);
      return block.subarray(at, at + length);
    }
    const whole = new Uint8Array(length);
    for (let filled = 0; filled < length;) {
      const from = this.#first;
      const count = Math.min(length - filled, from.length - this.#at);
      whole.set(from.subarray(this.#at, this.#at + count), filled);
      filled += count;
      this.skip(count);
    }
    return whole;
  }

  /** Drops `length` bytes, which must have arrived. */
  skip(length: number): void {
    this.#size -= length;
    this.#at += length;
    while (this.#at >= this.#first.length && this.#later.length > 0) {
      this.#at -= this.#first.length;
      this.#first = this.#later.shift() ?? NO_BYTES;
    }
    if (this.#size > 0) return;
    this.#first = NO_BYTES;
    this.#at = 0;
    this.#tail = null;
  }

  #gather(chunk: Uint8Array): void {
    if (this.#tail !== null && this.#filled + chunk.length <= this.#tail.length) {
      this.#tail.set(chunk, this.#filled);
      this.#filled += chunk.length;
      const longer = this.#tail.subarray(0, this.#filled);
      if (this.#later.length === 0) this.#first = longer;
      else this.#later[this.#later.length - 1] = longer;
    } else {
      const size = this.#tail === null
        ? Math.max(FIRST_BLOCK, 2 * chunk.length)
        : Math.min(2 * this.#tail.length, BLOCK);
      this.#tail = new Uint8Array(size);
      this.#tail.set(chunk);
      this.#filled = chunk.length;
      this.#later.push(this.#tail.subarray(0, this.#filled));
    }
    this.#size += chunk.length;
  }
}

/** Splits a stream into length-prefixed frames. */
export class FrameSplitter {
  /** The bytes that were pushed and not yet taken. */
  readonly queue: ByteQueue;
  readonly #limit: number;
  readonly #where: string;
  readonly #min: number;

  /**
   * `limit` is the longest frame accepted, inclusive, and `shortest` the shortest: an empty
   * election message is refused, an empty client frame is accepted. Pass the `queue` of a greeting
   * that came before the frames.
   */
  constructor(limit: number, where = "", queue = new ByteQueue(), shortest = 0) {
    this.#limit = limit;
    this.#where = where;
    this.queue = queue;
    this.#min = shortest;
  }

  /** Adds the next bytes of the stream. The splitter owns the chunk from here on. */
  push(chunk: Uint8Array): void {
    this.queue.push(chunk);
  }

  /**
   * How many bytes are missing until the next frame is complete; 0 when it is. While the length
   * itself is incomplete: how many bytes of it are missing.
   *
   * Faults: LENGTH for a length below the shortest, FRAME_TOO_LONG above the limit.
   */
  missing(): number {
    const { size } = this.queue;
    if (size < 4) return 4 - size;
    return Math.max(0, 4 + this.#checked(this.queue.intAt(0)) - size);
  }

  /**
   * Where the frame that begins at `at` of a chunk ends, for a reader that takes frames out of a
   * chunk without pushing it. -1 when the rest is to be pushed: the frame is not whole, or its
   * length is one that {@link missing} refuses.
   */
  endIn(chunk: Uint8Array, at: number): number {
    if (chunk.length - at < 4) return -1;
    const length = (chunk[at] << 24) | (chunk[at + 1] << 16) | (chunk[at + 2] << 8) | chunk[at + 3];
    const end = at + 4 + length;
    return this.#isAllowed(length) && end <= chunk.length ? end : -1;
  }

  /** The next frame without its length, or null while it is incomplete. */
  next(): Uint8Array | null {
    const { queue } = this;
    if (queue.size < 4) return null;
    const length = this.#checked(queue.intAt(0));
    if (queue.size < 4 + length) return null;
    queue.skip(4);
    return queue.take(length);
  }

  /** The next four bytes as text if they are lower-case letters, as in a four-letter word. */
  peekWord(): string | null {
    if (this.queue.size < 4) return null;
    let word = "";
    for (let i = 0; i < 4; i++) {
      const letter = this.queue.byteAt(i);
      if (letter < 0x61 || letter > 0x7a) return null;
      word += String.fromCharCode(letter);
    }
    return word;
  }

  #isAllowed(length: number): boolean {
    return length >= this.#min && length <= this.#limit;
  }

  #checked(length: number): number {
    if (this.#isAllowed(length)) return length;
    const where = this.#where === "" ? {} : { where: this.#where };
    if (length < this.#min) {
      throw new Fault("LENGTH", `a frame cannot have ${length} bytes`, { ...where, length });
    }
    throw new Fault("FRAME_TOO_LONG", `a frame of ${length} bytes is longer than ${this.#limit}`, {
      ...where,
      length,
      limit: this.#limit,
      hint:
        "if such requests are intended, start all members and clients with a larger -Djute.maxbuffer",
    });
  }
}
