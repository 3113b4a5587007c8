// Cuts one direction of a connection into messages, also where bytes of it are missing. A message
// that lies in one segment is shown in place; one that spans segments is copied together once.
// After a loss the stream continues where the unfinished message should end, or else searches for
// the next place from which messages follow one another without a contradiction: it is "out of
// step" until then. Bytes that belong to no readable message are counted.

import { Carry } from "../packets/bytes.ts";
import { newPiece, type Piece, type Side } from "../packets/piece.ts";
import { Places } from "./places.ts";

/**
 * Where the messages of a protocol begin and end, and who gets them. One reader serves both sides.
 */
export interface MessageReader {
  /**
   * Size of the message at `at`. Negative: not all here, it has at least this many bytes. 0: there
   * is no message. Only called in step, so the reader may remember what comes next.
   */
  measure(side: Side, bytes: Uint8Array, at: number, end: number): number;
  /** Size of an unfinished message from its first `length` bytes; 0 if they do not show it. */
  sizeOf(side: Side, bytes: Uint8Array, length: number): number;
  /**
   * Out of step: size of a message at `at` that is beyond doubt, 0 when there is none, -1 when
   * there may be one that has not all arrived.
   */
  check(side: Side, bytes: Uint8Array, at: number, end: number): number;
  message(piece: Piece): void;
  /** Bytes that were captured but belong to no message that could be read. */
  skipped(side: Side, count: number, time: number): void;
  /** The stream is out of step from here on. */
  outOfStep?(side: Side): void;
  /** The stream continues with the message at `at`. */
  inStep?(side: Side, bytes: Uint8Array, at: number, end: number): void;
}

/** Of a longer message only the first bytes are kept. */
export const KEEP_MAX = 4 << 20;
/**
 * How often an unfinished message gets exactly the bytes that it asks for. After that it gets all
 * that have arrived.
 */
const ASKED_MAX = 4;
/** A search that fails keeps at least this many bytes, and drops at least so many at a time. */
const SEARCH_KEEP = 1 << 18;
const SEARCH_DROP = 3 << 18;

export class MessageStream {
  readonly #reader: MessageReader;
  readonly #side: Side;
  readonly #message: Piece;
  /** Bytes of an unfinished message, or those that are searched. */
  readonly #carry = new Carry();
  #isInStep: boolean;
  readonly #places = new Places();
  /** Bytes of the present message still to come that are not kept; `#size` is then its size. */
  #rest = 0;
  #size = 0;
  #lostBytes = 0;
  /** When the last bytes came. */
  #heard = NaN;

  /** `isInStep`: the first byte begins a message. */
  constructor(reader: MessageReader, side: Side, isInStep: boolean) {
    this.#reader = reader;
    this.#side = side;
    this.#isInStep = isInStep;
    this.#message = newPiece(side);
  }

  /** Memory in use for messages that span segments. */
  get kept(): number {
    return this.#carry.bytes.length;
  }

  data(piece: Piece): void {
    const { bytes, start, end, time } = piece;
    this.#heard = time;
    if (!this.#isInStep) {
      this.#carry.append(bytes, start, end);
      this.#search(time, false);
      return;
    }
    let at = start;
    if (this.#rest > 0 || this.#carry.length > 0) at = this.#continue(piece);
    if (at < end) this.#messages(bytes, at, end, time);
  }

  /**
   * The next `length` bytes are missing. That may be known only seconds later, at `time`, so a
   * message before the gap gets the time of its last captured bytes.
   */
  lost(length: number, time: number): void {
    const carry = this.#carry;
    if (!this.#isInStep) {
      this.#search(this.#heard, true);
      this.#dropAll(time);
      if (this.#isInStep) this.#loseStep();
      return;
    }
    if (this.#rest === 0) {
      const size = carry.length === 0
        ? 0
        : this.#reader.sizeOf(this.#side, carry.bytes, carry.length);
      if (size <= carry.length) {
        this.#dropAll(time);
        this.#loseStep();
        return;
      }
      this.#size = size;
      this.#rest = size - carry.length;
    }
    const inside = Math.min(length, this.#rest);
    this.#lostBytes += inside;
    this.#rest -= inside;
    if (this.#rest > 0) return;
    this.#showCarried(this.#heard);
    if (length > inside) this.#loseStep();
  }

  /** No more bytes will come: of an unfinished message, the part that is there is shown. */
  end(time: number): void {
    const carry = this.#carry;
    if (!this.#isInStep) {
      this.#search(this.#heard, true);
    } else if (this.#rest === 0 && carry.length > 0) {
      const size = this.#reader.sizeOf(this.#side, carry.bytes, carry.length);
      if (size > carry.length) {
        this.#size = size;
        this.#rest = size - carry.length;
      }
    }
    if (this.#isInStep && this.#rest > 0) {
      this.#lostBytes += this.#rest;
      this.#message.unsent = this.#rest;
      this.#rest = 0;
      this.#showCarried(this.#heard);
    }
    this.#dropAll(time);
    carry.clear(0);
  }

  /** The common case: whole messages in one piece. */
  #messages(bytes: Uint8Array, start: number, end: number, time: number): void {
    const reader = this.#reader;
    const side = this.#side;
    const message = this.#message;
    message.bytes = bytes;
    message.lost = 0;
    message.time = time;
    let at = start;
    while (at < end) {
      const size = reader.measure(side, bytes, at, end);
      if (size <= 0) {
        if (size < 0) this.#keep(bytes, at, end, -size);
        else {
          // What we believed about this stream was wrong.
          this.#carry.append(bytes, at, end);
          this.#startSearch(time);
        }
        return;
      }
      message.start = at;
      at += size;
      message.end = at;
      message.size = size;
      reader.message(message);
    }
  }

  /** Shows the first `length` bytes of the carry as a message of `size` bytes. */
  #show(length: number, size: number, lost: number, time: number): void {
    const message = this.#message;
    message.bytes = this.#carry.bytes;
    message.start = 0;
    message.end = length;
    message.size = size;
    message.lost = lost;
    message.time = time;
    this.#reader.message(message);
  }

  /** Keeps the beginning of a message of at least `size` bytes. */
  #keep(bytes: Uint8Array, start: number, end: number, size: number): void {
    const carry = this.#carry;
    if (size <= KEEP_MAX) {
      carry.append(bytes, start, end);
      return;
    }
    carry.append(bytes, start, Math.min(end, start + KEEP_MAX));
    this.#size = this.#reader.sizeOf(this.#side, carry.bytes, carry.length);
    this.#rest = Math.max(0, this.#size - (end - start));
  }

  /** Continues an unfinished message; returns the index after the bytes that it took. */
  #continue({ bytes, start, end, time }: Piece): number {
    const carry = this.#carry;
    const reader = this.#reader;
    let at = start;
    for (let asked = 0; at < end; asked++) {
      if (this.#rest > 0) {
        const count = Math.min(this.#rest, end - at);
        this.#rest -= count;
        at += count;
        if (this.#rest === 0) this.#showCarried(time);
        if (carry.length === 0) return at;
        continue;
      }
      const need = reader.measure(this.#side, carry.bytes, 0, carry.length);
      if (need === 0) {
        carry.append(bytes, at, end);
        this.#startSearch(time);
        return end;
      }
      if (need > 0) {
        this.#show(need, need, 0, time);
        carry.drop(need);
        if (carry.length === 0) {
          carry.clear();
          return at;
        }
        continue;
      }
      const wanted = Math.max(1, Math.min(-need, KEEP_MAX) - carry.length);
      // The length of a list is known only item by item: asking for each item would take squared
      // time.
      const more = asked < ASKED_MAX ? 0 : KEEP_MAX - carry.length;
      const count = Math.min(Math.max(wanted, more), end - at);
      carry.append(bytes, at, at + count);
      at += count;
      if (carry.length >= KEEP_MAX && -need > KEEP_MAX) {
        this.#size = reader.sizeOf(this.#side, carry.bytes, carry.length);
        this.#rest = Math.max(0, this.#size - carry.length);
        if (this.#rest === 0) {
          this.#startSearch(time);
          carry.append(bytes, at, end);
          return end;
        }
      }
    }
    this.#finishCarried(time);
    return at;
  }

  /** All bytes are in the carry now; the message may be whole. */
  #finishCarried(time: number): void {
    const carry = this.#carry;
    while (this.#rest === 0 && carry.length > 0) {
      const size = this.#reader.measure(this.#side, carry.bytes, 0, carry.length);
      if (size < 0) return;
      if (size === 0) return this.#startSearch(time);
      this.#show(size, size, 0, time);
      carry.drop(size);
      if (carry.length === 0) carry.clear();
    }
  }

  #showCarried(time: number): void {
    const lost = this.#lostBytes;
    this.#lostBytes = 0;
    this.#show(this.#carry.length, this.#size, lost, time);
    this.#carry.clear();
  }

  #startSearch(time: number): void {
    this.#loseStep();
    // No message begins at the place where it failed: search after it.
    this.#places.reset(1);
    this.#search(time, false);
  }

  #loseStep(): void {
    this.#isInStep = false;
    this.#places.reset(0);
    this.#rest = 0;
    this.#lostBytes = 0;
    this.#reader.outOfStep?.(this.#side);
  }

  #dropAll(time: number): void {
    if (this.#carry.length > 0) this.#reader.skipped(this.#side, this.#carry.length, time);
    this.#carry.clear();
    this.#places.reset(0);
  }

  /** Looks for the beginning of a message in the carry; `isLast`: no more bytes follow these. */
  #search(time: number, isLast: boolean): void {
    const carry = this.#carry;
    const { bytes, length } = carry;
    const at = this.#places.find(length, (place) => this.#follow(place, isLast));
    if (at >= 0) {
      if (at > 0) this.#reader.skipped(this.#side, at, time);
      this.#isInStep = true;
      this.#places.reset(0);
      this.#reader.inStep?.(this.#side, bytes, at, length);
      carry.drop(at);
      this.#finishCarried(time);
      return;
    }
    const gone = length - Math.max(SEARCH_KEEP, this.#places.unfinished(length, KEEP_MAX));
    if (gone < SEARCH_DROP) return;
    this.#reader.skipped(this.#side, gone, time);
    carry.drop(gone);
    this.#places.drop(gone);
  }

  /** 1: messages follow from `at` to the end of what is here. 0: they do not. -1: not yet known. */
  #follow(at: number, isLast: boolean): number {
    const { bytes, length } = this.#carry;
    let next = at;
    while (next < length) {
      const size = this.#reader.check(this.#side, bytes, next, length);
      if (size === 0) return 0;
      if (size < 0) return next === at && !isLast ? -1 : next === at ? 0 : 1;
      next += size;
    }
    return 1;
  }
}
