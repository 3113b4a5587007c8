// Reads and writes a socket of the runtime through a second handle. The runtime still does all the
// rest: it connects, waits for a slow reader, reports the end and closes.
//
// Bytes keep their order, because both sides read in the same thread and pass each chunk on at once.

import type { Socket } from "node:net";
import { constants } from "node:os";
import type { SharedSocket } from "../event_loop.ts";
import { pushCopy, readBuffer } from "../read_buffer.ts";
import type { Epoll } from "./epoll.ts";
import { type Libc, systemError } from "./libc.ts";

const MSG_DONTWAIT = 0x40;
const MSG_NOSIGNAL = 0x4000;

export interface SocketOwner {
  readonly libc: Libc;
  readonly epoll: Epoll;
  heard(): void;
  needRuntime(): void;
}

export class DirectSocket implements SharedSocket {
  readonly #owner: SocketOwner;
  readonly #socket: Socket;
  /** Null after `close`: the system gives the number to another file. */
  #handle: number | null;
  #isWatched = false;
  /**
   * The runtime reads the first chunk. If the other side ends before Deno has read a byte, Deno
   * drops what it still has to send.
   */
  #hasHeard = false;

  /** Takes over `handle`, which is a duplicate of the socket's own. */
  constructor(owner: SocketOwner, socket: Socket, handle: number) {
    this.#owner = owner;
    this.#socket = socket;
    this.#handle = handle;
    this.#watch();
  }

  heard(): void {
    this.#hasHeard = true;
    if (!this.#isWatched) this.#watch();
    this.#owner.heard();
  }

  send(bytes: Uint8Array): number {
    if (this.#handle === null) return 0;
    const { libc } = this.#owner;
    const sent = libc.call.send(this.#handle, bytes, bytes.length, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0) return sent;
    this.#failed("write", libc.errno);
    return 0;
  }

  close(): void {
    if (this.#handle === null) return;
    this.#leaveToRuntime();
    this.#owner.libc.call.close(this.#handle);
    this.#handle = null;
  }

  readonly #read = (): void => {
    const socket = this.#socket;
    const mayRead = this.#hasHeard && !socket.destroyed && socket.readableFlowing === true;
    if (this.#handle === null || !mayRead) return this.#leaveToRuntime();
    const { libc } = this.#owner;
    const length = libc.call.recv(this.#handle, readBuffer, readBuffer.length, MSG_DONTWAIT);
    if (length < 0) this.#failed("read", libc.errno);
    else if (length === 0 || !pushCopy.call(socket, length)) this.#leaveToRuntime();
  };

  /** The system reports an error only once, so the runtime would see an ordinary end. */
  #failed(call: string, errno: number): void {
    if (errno === constants.errno.EAGAIN) return;
    this.#socket.destroy(systemError(call, errno));
    this.#leaveToRuntime();
  }

  #watch(): void {
    this.#isWatched = this.#handle !== null && this.#owner.epoll.add(this.#handle, this.#read);
    if (!this.#isWatched) this.#owner.needRuntime();
  }

  /** Lasts until the runtime delivers a chunk. Unread bytes would otherwise end every wait. */
  #leaveToRuntime(): void {
    if (this.#handle !== null) this.#owner.epoll.remove(this.#handle);
    this.#isWatched = false;
    this.#owner.needRuntime();
  }
}
