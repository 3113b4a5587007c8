// A TCP socket on epoll as a Link. A write goes to the system at once, and only what the system does
// not take is queued. A held link is not read, so TCP makes its sender wait. The link of a client
// sends long writes in pieces, which take turns with the server's other work.

import { type Address, addressText } from "../../../base/address.ts";
import type { Fault } from "../../../base/errors.ts";
import type { ClientTurns } from "../../../base/client_turns.ts";
import type { Millis } from "../../../base/time.ts";
import type { Closable, Link, LinkHandler } from "../../../ports.ts";
import { soon } from "../../loop_work.ts";
import { SendQueue } from "../send_queue.ts";
import { linger, PIECE_BYTES, plainHost, queueMax } from "../socket_link.ts";
import { errorOf, linkFault } from "../../system_errors.ts";
import { Errno, Events } from "./libc.ts";
import type { Poller } from "./poller.ts";

/** After sending this much of its queue, a member's link lets the others have their turn. */
const SEND_TURN_BYTES = 1 << 20;
const CLOSED = -1;

export class EpollLink implements Link {
  readonly remote: Address;
  readonly local: Address;
  readonly releasesBytes = true;
  queued = 0;
  readonly #poller: Poller;
  readonly #lingerMs: Millis;
  readonly #turns: ClientTurns | undefined;
  /** With more bytes in the queue, `write` returns false. */
  readonly #queuedMax: number;
  /** The system gives a closed handle to the next socket or file, so we must forget it at once. */
  #handle: number;
  #handler: LinkHandler | null = null;
  #fault: Fault | null = null;
  #watched = 0;
  /** The bytes that the system has not taken yet, and how much of the first chunk it has. */
  #rest: SendQueue | null = null;
  #restAt = 0;
  /** The socket has room, and the next piece waits for its turn. */
  #isInLane = false;
  #isHeld = false;
  #isWaitingForDrain = false;
  #hasEnded = false;
  #hasOtherEnded = false;
  /** The handler was told that the link is closed, or must not be told. */
  #isOver = false;
  #linger: Closable | null = null;

  /** The socket is connected, and the poller has it. */
  constructor(
    poller: Poller,
    handle: number,
    remote: Address,
    lingerMs: Millis,
    turns?: ClientTurns,
    queuedMax = queueMax(turns),
  ) {
    this.#queuedMax = queuedMax;
    this.#turns = turns;
    this.#poller = poller;
    this.#handle = handle;
    this.#lingerMs = lingerMs;
    const local = poller.libc.localAddress(handle);
    this.remote = { host: plainHost(remote.host), port: remote.port };
    this.local = { host: plainHost(local.host), port: local.port };
    poller.watch(handle, 0, this.#ready);
  }

  attach(handler: LinkHandler): void {
    this.#handler = handler;
    if (this.#handle === CLOSED) soon(this.#tellClosed);
    else this.#watch();
  }

  write(bytes: Uint8Array, hasMore = false): boolean {
    if (this.#hasEnded || this.#handle === CLOSED || bytes.length === 0) return true;
    const piece = this.#pieceOf(bytes);
    const sent = this.queued === 0 ? this.#send(piece, hasMore && piece === bytes) : 0;
    if (sent === bytes.length || this.#handle === CLOSED) return true;
    (this.#rest ??= new SendQueue()).push(bytes.subarray(sent));
    this.queued += bytes.length - sent;
    if (sent === piece.length) this.#sendInTurn();
    else this.#watch();
    if (this.queued <= this.#queuedMax) return true;
    this.#isWaitingForDrain = true;
    return false;
  }

  hold(on: boolean): void {
    this.#isHeld = on;
    this.#watch();
  }

  end(): void {
    if (this.#hasEnded || this.#handle === CLOSED) return;
    this.#hasEnded = true;
    this.#isWaitingForDrain = false;
    // Only reading shows that the other side has closed too.
    this.#handler ??= { bytes() {}, drained() {}, closed() {} };
    this.#isHeld = false;
    this.#linger = linger(this, this.#lingerMs, () => this.#close(0));
    if (this.queued === 0) this.#stopSending();
    this.#watch();
  }

  destroy(): void {
    this.#isOver = true;
    this.#close(0);
  }

  abort(): void {
    if (this.#handle !== CLOSED) this.#poller.libc.resetOnClose(this.#handle);
    this.destroy();
  }

  get #isReading(): boolean {
    return this.#handler !== null && !this.#isHeld && !this.#hasOtherEnded;
  }

  #watch(): void {
    const needsRoom = this.queued > 0 && !this.#isInLane;
    const wanted = (this.#isReading ? Events.IN : 0) | (needsRoom ? Events.OUT : 0);
    if (wanted === this.#watched || this.#handle === CLOSED) return;
    this.#watched = wanted;
    this.#poller.watch(this.#handle, wanted, this.#ready);
  }

  /** Reading comes first: the other side may have sent its reason before it reset the link. */
  readonly #ready = (events: number): void => {
    const isBroken = (events & (Events.ERROR | Events.HANG_UP)) !== 0;
    if (this.#isReading && (isBroken || (events & Events.IN) !== 0)) this.#read();
    else if (isBroken) this.#closeOnError(this.#poller.libc.takeError(this.#handle));
    if (this.queued > 0 && isBroken) this.#sendRest();
    else if (this.queued > 0 && (events & Events.OUT) !== 0) this.#sendInTurn();
  };

  #sendInTurn(): void {
    if (this.#turns === undefined) return this.#sendRest();
    if (this.#isInLane) return;
    this.#isInLane = true;
    this.#watch();
    this.#turns.later("sending", () => {
      this.#isInLane = false;
      if (this.queued > 0) this.#sendRest();
    });
  }

  #pieceOf(bytes: Uint8Array): Uint8Array {
    const isWhole = this.#turns === undefined || bytes.length <= PIECE_BYTES;
    return isWhole ? bytes : bytes.subarray(0, PIECE_BYTES);
  }

  #read(): void {
    const result = this.#poller.read(this.#handle);
    if (typeof result !== "number") return this.#handler?.bytes(result);
    if (result < 0) return this.#closeOnError(result);
    this.#hasOtherEnded = true;
    this.#watch();
    if (this.#hasEnded) return this.queued === 0 ? this.#close(0) : undefined;
    if (this.#handler?.ended === undefined) this.end();
    else this.#handler.ended();
  }

  /** Returns how many bytes the system has taken. */
  #send(bytes: Uint8Array, hasMore: boolean): number {
    const result = this.#poller.libc.send(this.#handle, bytes, hasMore);
    if (result < 0) this.#closeOnError(result);
    return Math.max(0, result);
  }

  #sendRest(): void {
    for (let left = this.#turns === undefined ? SEND_TURN_BYTES : PIECE_BYTES; left > 0;) {
      const first = this.#rest?.first();
      if (first === undefined) break;
      const piece = this.#pieceOf(first.subarray(this.#restAt));
      const sent = this.#send(piece, piece.length < Math.min(left, this.queued));
      if (this.#handle === CLOSED) return;
      this.queued -= sent;
      this.#restAt += sent;
      left -= sent;
      if (sent < piece.length) return this.#watch();
      if (this.#restAt < first.length) continue;
      this.#rest?.shift();
      this.#restAt = 0;
    }
    if (this.queued > 0) return this.#turns === undefined ? undefined : this.#sendInTurn();
    this.#watch();
    if (this.#hasEnded) return this.#stopSending();
    if (!this.#isWaitingForDrain) return;
    this.#isWaitingForDrain = false;
    this.#handler?.drained();
  }

  /** If the connection is gone by now, the next read says why. */
  #stopSending(): void {
    this.#poller.libc.stopSending(this.#handle);
    if (this.#hasOtherEnded) this.#close(0);
  }

  #closeOnError(result: number): void {
    if (result < 0 && result !== -Errno.EAGAIN && result !== -Errno.EINTR) this.#close(result);
  }

  /** `error` is minus an errno, or 0. The handler is never told from within one of its own calls. */
  #close(error: number): void {
    if (this.#handle === CLOSED) return;
    this.#poller.close(this.#handle);
    this.#handle = CLOSED;
    this.#rest = null;
    this.queued = 0;
    this.#linger?.close();
    if (error < 0) this.#fault = linkFault(errorOf(error), "the link", addressText(this.remote));
    if (!this.#isOver) soon(this.#tellClosed);
  }

  readonly #tellClosed = (): void => {
    if (this.#isOver || this.#handler === null) return; // attach() will tell the handler
    this.#isOver = true;
    this.#handler.closed(this.#fault);
  };
}
