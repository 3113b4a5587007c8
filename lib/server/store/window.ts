// A moving window over bytes that arrive in pieces: large files, unpacked streams. Bytes that were
// returned stay valid, because no piece is written to again. A RecyclingWindow is the exception.

import { concat } from "@std/bytes";
import { Output } from "../../codec/bytes/output.ts";
import type { ReadingDisk } from "./reading_disk.ts";

/** Returns the next piece, or null at the end. Pieces are not empty, and the window owns them. */
export type Source = () => Uint8Array | null;

export const PIECE = 1 << 18;

/**
 * Returns the bytes of a file from `from` on. With `isRecycled`, a piece is valid only until the
 * next one is read. A window over such a source must be a {@link RecyclingWindow}.
 */
export function fileSource(disk: ReadingDisk, path: string, from = 0, isRecycled = false): Source {
  let at = from;
  let spare: Uint8Array | undefined;
  return () => {
    const piece = disk.read(path, at, PIECE, spare);
    if (isRecycled && piece.length === PIECE) spare = piece;
    at += piece.length;
    return piece.length === 0 ? null : piece;
  };
}

export class Window {
  bytes: Uint8Array = new Uint8Array(0);
  /** Index of the next byte in `bytes`. */
  at = 0;
  /** The same bytes. */
  view: DataView = new DataView(this.bytes.buffer);
  /** Position of `bytes[0]` in the whole stream. */
  #base: number;
  readonly #source: Source;
  /** Pieces that were read when the source threw, which read_ahead.ts does to wait for the next. */
  #pieces: Uint8Array[] = [];

  constructor(source: Source, base = 0) {
    this.#source = source;
    this.#base = base;
  }

  /** Position of the next byte in the whole stream. */
  get offset(): number {
    return this.#base + this.at;
  }

  /** Number of bytes available without reading more. */
  get left(): number {
    return this.bytes.length - this.at;
  }

  /** Whether there are `count` more bytes. Reads as many pieces as necessary. */
  has(count: number): boolean {
    if (this.left >= count) return true;
    const bytes = this.extend(this.bytes.subarray(this.at), count, this.#source);
    this.#base += this.at;
    this.at = 0;
    this.#show(bytes);
    return bytes.length >= count;
  }

  /** `rest` with further pieces after it, until there are `count` bytes or no more pieces. */
  protected extend(rest: Uint8Array, count: number, source: Source): Uint8Array {
    let length = this.#pieces.reduce((sum, piece) => sum + piece.length, rest.length);
    while (length < count) {
      const piece = source();
      if (piece === null) break;
      this.#pieces.push(piece);
      length += piece.length;
    }
    const pieces = rest.length === 0 ? this.#pieces : [rest, ...this.#pieces];
    this.#pieces = [];
    return pieces.length === 1 ? pieces[0] : concat(pieces);
  }

  /** The int `ahead` bytes after the current position. Call `has` before. */
  int(ahead = 0): number {
    return this.view.getInt32(this.at + ahead);
  }

  long(ahead = 0): bigint {
    return this.view.getBigInt64(this.at + ahead);
  }

  #show(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }
}

/**
 * A window that uses the same memory again and again: its bytes are valid until it moves. Pieces
 * that are freed while a tree grows leave gaps between its pages, which the process keeps.
 */
export class RecyclingWindow extends Window {
  readonly #memory = new Output();

  protected override extend(rest: Uint8Array, count: number, source: Source): Uint8Array {
    const memory = this.#memory;
    memory.rewind(0);
    memory.raw(rest);
    while (memory.size < count) {
      const piece = source();
      if (piece === null) break;
      memory.raw(piece);
    }
    return memory.view();
  }
}
