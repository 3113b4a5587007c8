// Tells sockets that they are ready, in tasks between the turns of the runtime's event loop. Timers,
// files and TLS stay with that loop. One poller serves the whole process.
//
// The runtime cannot wait for our sockets, so there are three ways to wait:
//
//   the runtime has tasks        look at the sockets once in each turn, without waiting
//   events come in quick order   wait here, and give the runtime a turn after each millisecond
//   otherwise                    let a thread wait, which costs two more wake-ups for an event
//
// The second way delays the runtime's own events by up to that millisecond. So it is not used while
// loop_work.ts knows that one is expected.
//
// The events of clients are handled while their server's turn has time. The rest wait in their order.
// The sockets of members do not wait behind them: they are then tried in each turn.

import { setImmediate } from "node:timers";
import { assert } from "../../../base/assert.ts";
import type { ClientTurns } from "../../../base/client_turns.ts";
import type { Millis } from "../../../ports.ts";
import { loopWork } from "../../loop_work.ts";
import { Change, Events, EVENTS_MAX, type Libc } from "./libc.ts";

/** An event may be out of date, or meant for an earlier socket with the same handle. */
export type Ready = (events: number) => void;

const WAIT: Millis = 1;
/** Events are in quick order while fewer waits than this have passed between them. */
const WAITS_MAX = 4;
/** The most that one socket gives at a time. */
const READ_BYTES = 128 * 1024;
/** The same for a client of a crowded server, whose requests may have to wait in memory. */
const CROWDED_READ_BYTES = 64 * 1024;
/**
 * Short chunks share blocks, because an array with memory of its own is expensive. A chunk that is
 * kept also keeps its block, so blocks are small.
 */
const BLOCK_BYTES = 8 * 1024;
const SHARED_MAX = BLOCK_BYTES / 8;

export class Poller {
  readonly libc: Libc;
  readonly #epoll: number;
  /** Ends the wait of the thread when the last socket is closed, so that the process can end. */
  readonly #bell: number;
  /** By handle. */
  readonly #watched: (Ready | undefined)[] = [];
  /** By handle, for the sockets of clients. */
  readonly #turns: (ClientTurns | undefined)[] = [];
  /** All other sockets, with the events that they want. */
  readonly #urgent = new Map<number, number>();
  #sockets = 0;
  /** The events of the latest wait, and the first one that has not been handled. */
  #count = 0;
  #next = 0;
  #waitsLeft = 0;
  #isScheduled = false;
  #isThreadWaiting = false;
  #idleSince: Millis = 0;
  readonly #incoming = new Uint8Array(READ_BYTES);
  readonly #incomingHead = this.#incoming.subarray(0, CROWDED_READ_BYTES);
  #block = new ArrayBuffer(BLOCK_BYTES);
  #filled = 0;

  /** `epoll` and `bell` are new handles of those kinds. */
  constructor(libc: Libc, epoll: number, bell: number) {
    this.libc = libc;
    this.#epoll = epoll;
    this.#bell = bell;
    libc.change(epoll, Change.add, bell, Events.IN);
    // Without a socket, the bell must go on ringing until the thread has heard it.
    this.#watched[bell] = () => this.#sockets > 0 && libc.silence(bell);
    loopWork.beforeTask = this.#schedule;
  }

  /**
   * Takes a new socket; with `turns`, one for clients. Returns minus an errno if that fails; the
   * caller must then close it.
   */
  add(handle: number, events: number, ready: Ready, turns?: ClientTurns): number {
    const result = this.libc.change(this.#epoll, Change.add, handle, atMostOnceIfNone(events));
    if (result < 0) return result;
    this.#watched[handle] = ready;
    this.#turns[handle] = turns;
    if (turns === undefined) this.#urgent.set(handle, events);
    this.#sockets += 1;
    this.#schedule();
    return 0;
  }

  /** From now on, `ready` hears of these events. */
  watch(handle: number, events: number, ready: Ready): void {
    const result = this.libc.change(this.#epoll, Change.modify, handle, atMostOnceIfNone(events));
    assert(result === 0, "epoll knows each open socket");
    this.#watched[handle] = ready;
    if (this.#turns[handle] === undefined) this.#urgent.set(handle, events);
  }

  close(handle: number): void {
    // Closing alone would not remove it while a process that is being started has a copy.
    this.libc.change(this.#epoll, Change.remove, handle, 0);
    this.libc.close(handle);
    this.#watched[handle] = this.#turns[handle] = undefined;
    this.#urgent.delete(handle);
    this.#sockets -= 1;
    if (this.#sockets === 0 && this.#isThreadWaiting) this.libc.ring(this.#bell);
  }

  /** Reads once. Returns a chunk for the caller to keep, 0 at the end, or minus an errno. */
  read(handle: number): Uint8Array | number {
    const incoming = this.#turns[handle]?.isCrowded === true ? this.#incomingHead : this.#incoming;
    const length = this.libc.receive(handle, incoming);
    if (length <= 0) return length;
    if (length > SHARED_MAX) return incoming.slice(0, length);
    if (this.#filled + length > BLOCK_BYTES) {
      this.#block = new ArrayBuffer(BLOCK_BYTES);
      this.#filled = 0;
    }
    const chunk = new Uint8Array(this.#block, this.#filled, length);
    chunk.set(incoming.subarray(0, length));
    this.#filled += length;
    return chunk;
  }

  readonly #schedule = (): void => {
    if (this.#isScheduled || this.#sockets === 0) return;
    this.#isScheduled = true;
    setImmediate(this.#turn);
  };

  readonly #turn = (): void => {
    const mayWait = this.#waitsLeft > 0 && loopWork.tasks === 0 && loopWork.awaited === 0;
    const hasOldEvents = this.#next < this.#count;
    if (!hasOldEvents) {
      this.#next = 0;
      this.#count = this.libc.wait(this.#epoll, mayWait ? WAIT : 0);
    }
    if (hasOldEvents || this.#count === EVENTS_MAX) this.#tryUrgent();
    if (this.#count > 0) this.#handleEvents();
    else if (mayWait) this.#waitsLeft -= 1;
    // The tasks that the events have caused are queued by now, so the next turn comes after them.
    this.#isScheduled = false;
    if (this.#count > 0 || mayWait || loopWork.tasks > 0) this.#schedule();
    else this.#waitInThread();
  };

  /** The events that do not fit into this turn come first in the next, so no socket is left out. */
  #handleEvents(): void {
    if (this.#waitsLeft > 0 || performance.now() - this.#idleSince < WAITS_MAX * WAIT) {
      this.#waitsLeft = WAITS_MAX;
    }
    while (this.#next < this.#count) {
      const handle = this.libc.handleOf(this.#next);
      if (this.#turns[handle]?.hasTime === false) return;
      const events = this.libc.eventsOf(this.#next++);
      this.#watched[handle]?.(events);
    }
  }

  /** A socket that is not ready takes this for an event that is out of date. */
  #tryUrgent(): void {
    for (const [handle, events] of [...this.#urgent]) {
      if (events !== 0) this.#watched[handle]?.(events);
    }
  }

  #waitInThread(): void {
    if (this.#isThreadWaiting || this.#sockets === 0) return;
    this.#isThreadWaiting = true;
    this.#idleSince = performance.now();
    this.libc.waitInThread(this.#epoll).then(this.#woken);
  }

  readonly #woken = (): void => {
    this.#isThreadWaiting = false;
    this.libc.silence(this.#bell);
    this.#schedule();
  };
}

/** Linux reports a reset even if nothing is watched, and would do so again in every wait. */
const atMostOnceIfNone = (events: number): number => events === 0 ? Events.ONCE : events;
