// Waits until one of many handles is readable: see epoll(7).

import { type Libc, systemError } from "./libc.ts";

const EPOLL_CLOEXEC = 0x80000;
const EPOLL_CTL_ADD = 1;
const EPOLL_CTL_DEL = 2;
const EPOLLIN = 1;
/** An `epoll_event` has its flags, then two words of ours. The first of those is the handle. */
const EVENT_WORDS = 3;
const EVENTS_MAX = 256;

export class Epoll {
  readonly #libc: Libc;
  readonly #handle: number;
  readonly #request = Int32Array.of(EPOLLIN, 0, 0);
  readonly #events = new Int32Array(EVENTS_MAX * EVENT_WORDS);
  readonly #readers = new Map<number, () => void>();

  constructor(libc: Libc) {
    this.#libc = libc;
    this.#handle = libc.call.epoll_create1(EPOLL_CLOEXEC);
    if (this.#handle < 0) throw systemError("epoll_create1", libc.errno);
  }

  /** False: the system has refused. */
  add(handle: number, read: () => void): boolean {
    if (!this.#control(EPOLL_CTL_ADD, handle)) return false;
    this.#readers.set(handle, read);
    return true;
  }

  remove(handle: number): void {
    if (this.#readers.delete(handle)) this.#control(EPOLL_CTL_DEL, handle);
  }

  /** Returns the number of readable handles, or -1 if the wait was interrupted. */
  wait(millis: number): number {
    return this.#libc.call.epoll_wait(this.#handle, this.#events, EVENTS_MAX, millis);
  }

  /** Calls the reader of a handle that the last wait has found, unless it was removed since. */
  read(index: number): void {
    this.#readers.get(this.#events[index * EVENT_WORDS + 1])?.();
  }

  #control(operation: number, handle: number): boolean {
    this.#request[1] = handle;
    return this.#libc.call.epoll_ctl(this.#handle, operation, handle, this.#request) === 0;
  }
}
