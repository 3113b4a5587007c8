// A socket of node:net as a Link: what is written goes out in pieces, so that its progress is seen;
// reading stops when the handler asks for that. The socket may be a plain one or one of TLS. On the
// link of a client, the pieces take turns with the server's other work.

import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import { type Address, addressText } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import type { ClientTurns } from "../../base/client_turns.ts";
import type { Millis } from "../../base/time.ts";
import type { Closable, Link, LinkHandler } from "../../ports.ts";
import { loopWork, soon } from "../loop_work.ts";
import { onChunk, pauseReading, resumeReading } from "./reading.ts";
import { SendQueue } from "./send_queue.ts";
import { linkFault } from "../system_errors.ts";

/** `write` returns false when more bytes than this wait to be sent. */
export const QUEUE_BYTES = 1 << 20;
/** The same for a client. Its server counts a longer queue, and must hear when that is sent. */
export const CLIENT_QUEUE_BYTES = 8 * 1024;
/**
 * After this many bytes in long chunks, a link lets other events run. A runtime would read
 * megabytes from one socket in a row, which would delay all heartbeats.
 */
const READ_TURN_BYTES = 256 * 1024;
/** A shorter chunk shows that the sender has paused. This is the size of a full record of TLS. */
const LONG_CHUNK_BYTES = 16 * 1024;
/** How long the other side may read nothing of the rest, or not close, after we have ended. */
export const LINGER: Millis = 10_000;
/** Longer writes are split: the runtime reports a write only when all of it was accepted. */
export const PIECE_BYTES = 256 * 1024;
/** TLS keeps a copy of the piece that it sends, for each client that is slow to take it. */
const TLS_PIECE_BYTES = 64 * 1024;

export const queueMax = (turns: ClientTurns | undefined): number =>
  turns === undefined ? QUEUE_BYTES : CLIENT_QUEUE_BYTES;

/** For sockets that are closed: an error without a listener would end the process. */
const ignoreError = (): void => {};

export class SocketLink implements Link {
  readonly remote: Address;
  readonly local: Address;
  readonly certificateName?: string;
  certificateLives?: Link["certificateLives"];
  readonly releasesBytes: boolean;
  readonly isEncrypted: boolean;
  readonly #socket: Socket;
  readonly #below: Socket;
  readonly #lingerMs: Millis;
  readonly #turns: ClientTurns | undefined;
  readonly #pieceBytes: number;
  #handler: LinkHandler | null = null;
  #fault: Fault | null = null;
  /** The bytes after the pieces that the runtime has. */
  #rest: SendQueue | null = null;
  #restBytes = 0;
  /** How many pieces the runtime has not written yet. */
  #pieces = 0;
  #isAwaited = false;
  /** The next piece waits for its turn. */
  #isInLane = false;
  #readInTurn = 0;
  #isHeld = false;
  #isWaitingForDrain = false;
  #hasEnded = false;
  /** Closed. The handler was called, or must not be called. */
  #isOver = false;
  #linger: Closable | null = null;

  /** `socket` is connected and paused. `below` is the plain socket under one of TLS. */
  constructor(
    socket: Socket,
    lingerMs: Millis,
    certificateName: string | null = null,
    turns?: ClientTurns,
    below = socket,
  ) {
    if (certificateName !== null) this.certificateName = certificateName;
    this.isEncrypted = "encrypted" in socket;
    this.releasesBytes = !this.isEncrypted;
    this.#turns = turns;
    this.#pieceBytes = this.isEncrypted && turns !== undefined ? TLS_PIECE_BYTES : PIECE_BYTES;
    this.#socket = socket;
    this.#below = below;
    this.#lingerMs = lingerMs;
    socket.setNoDelay(true);
    this.remote = { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 };
    this.local = { host: plainHost(socket.localAddress), port: socket.localPort ?? 0 };
    onChunk(socket, (chunk) => {
      // A Uint8Array, because slice() of the runtime's Buffer does not copy.
      this.#handler?.bytes(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength));
      if (chunk.length >= LONG_CHUNK_BYTES) this.#takeTurns(chunk.length);
      loopWork.afterWork(performance.now());
    });
    socket.on("end", () => {
      if (this.#hasEnded || this.#isOver) return;
      if (this.#handler?.ended === undefined) this.end();
      else this.#handler.ended();
    });
    socket.on("error", (error) => {
      this.#fault ??= error instanceof Fault
        ? error
        : linkFault(error, "the link", addressText(this.remote));
    });
    socket.on("close", () => {
      this.#closed();
      // Deno 2.7 and 2.8 never free a socket; without listeners it keeps nothing else alive.
      socket.removeAllListeners();
      socket.on("error", ignoreError);
    });
  }

  get queued(): number {
    return this.#socket.writableLength + this.#restBytes;
  }

  attach(handler: LinkHandler): void {
    const isFirst = this.#handler === null;
    this.#handler = handler;
    if (!isFirst) return;
    if (this.#socket.destroyed) soon(() => this.#closed());
    else if (!this.#isHeld) resumeReading(this.#socket);
  }

  write(bytes: Uint8Array, hasMore = false): boolean {
    if (this.#hasEnded || this.#isOver || this.#socket.destroyed) return true; // the link is closed
    // TLS sends more than one record in several steps, for which the runtime needs its loop.
    const shortMax = this.isEncrypted ? LONG_CHUNK_BYTES : PIECE_BYTES;
    const isLong = bytes.length > Math.min(shortMax, queueMax(this.#turns));
    if (isLong || hasMore || this.queued > 0) {
      (this.#rest ??= new SendQueue()).push(bytes);
      this.#restBytes += bytes.length;
      if (!hasMore && !this.#isInLane) this.#writeRest();
    } else {
      this.#socket.write(bytes);
    }
    if (this.queued <= queueMax(this.#turns)) return true;
    this.#isWaitingForDrain = true;
    return false;
  }

  /** Writes one piece after another while each is accepted at once; `#wrote` continues later. */
  #writeRest(): void {
    const socket = this.#socket;
    let left = this.#turns === undefined ? Infinity : PIECE_BYTES;
    while (left > 0 && (this.#pieces === 0 || socket.writableLength === 0)) {
      const piece = this.#rest?.take(this.#pieceBytes);
      if (piece === undefined) return;
      this.#restBytes -= piece.length;
      left -= piece.length;
      this.#pieces += 1;
      this.#await(true);
      socket.write(piece, this.#wrote);
    }
  }

  /** The end of a write comes through the runtime's loop, also for TLS above epoll. */
  #await(on: boolean): void {
    const isAwaited = on && !this.#socket.destroyed;
    loopWork.awaited += Number(isAwaited) - Number(this.#isAwaited);
    this.#isAwaited = isAwaited;
  }

  readonly #wrote = (): void => {
    this.#pieces -= 1;
    this.#await(this.#pieces > 0);
    if (this.#pieces > 0 || this.#isInLane) return;
    if (this.#turns === undefined || this.#restBytes === 0) return this.#goOn();
    this.#isInLane = true;
    this.#turns.later("sending", this.#goOn);
  };

  readonly #goOn = (): void => {
    this.#isInLane = false;
    if (this.#isOver || this.#socket.destroyed) return;
    this.#writeRest();
    if (this.#hasEnded && this.#restBytes === 0) this.#socket.end();
    if (!this.#isWaitingForDrain || this.#pieces > 0) return;
    this.#isWaitingForDrain = false;
    this.#handler?.drained();
  };

  #takeTurns(length: number): void {
    this.#readInTurn += length;
    if (this.#readInTurn < READ_TURN_BYTES) return;
    this.#readInTurn = 0;
    pauseReading(this.#socket);
    soon(() => this.hold(this.#isHeld));
  }

  hold(on: boolean): void {
    this.#isHeld = on;
    if (this.#handler === null || this.#socket.destroyed) return;
    if (on) pauseReading(this.#socket);
    else resumeReading(this.#socket);
  }

  end(): void {
    if (this.#hasEnded || this.#isOver) return;
    this.#hasEnded = true;
    this.#isWaitingForDrain = false;
    this.#linger = linger(this, this.#lingerMs, () => this.#socket.destroy());
    if (this.#restBytes === 0) this.#socket.end();
    // A close of the other side is only noticed by reading. So a handler that holds back learns of
    // it later.
    if (this.#isHeld || this.#handler === null) {
      this.#handler ??= { bytes() {}, drained() {}, closed() {} };
      this.#isHeld = false;
      resumeReading(this.#socket);
    }
  }

  destroy(): void {
    this.#isOver = true;
    this.#rest = null;
    this.#socket.destroy();
    this.#linger?.close();
  }

  abort(): void {
    // The runtime cannot reset a socket whose end it has begun to send.
    if (!this.#socket.destroyed && !this.#socket.writableEnded) this.#below.resetAndDestroy();
    this.destroy();
  }

  #closed(): void {
    this.#await(false);
    this.#rest = null;
    this.#linger?.close();
    if (this.#isOver || this.#handler === null) return; // attach() will report it to the handler
    this.#isOver = true;
    this.#handler.closed(this.#fault);
  }
}

/** Cuts a link that has ended. A slow reader gets all of the rest, as long as it reads. */
export function linger(link: Pick<Link, "queued">, ms: Millis, cut: () => void): Closable {
  let before = link.queued;
  const look = (): void => {
    if (link.queued >= before) return cut();
    before = link.queued;
    timer = setTimeout(look, ms);
  };
  let timer = setTimeout(look, ms);
  return { close: () => clearTimeout(timer) };
}

/** Turns `::ffff:1.2.3.4`, as a dual-stack listener shows IPv4 addresses, into `1.2.3.4`. */
export function plainHost(host: string | undefined): string {
  if (host === undefined) return "";
  return host.startsWith("::ffff:") && host.includes(".") ? host.slice(7) : host;
}
