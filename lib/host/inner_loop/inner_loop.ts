// An event loop that runs inside one callback of the runtime, for a moment after a short
// flush. It waits for sockets, flushes and alarms itself. A write wakes an ensemble's members about a
// dozen times, and each pass through Deno's loop costs more than our own work for that event.
//
// All other callbacks wait meanwhile, such as signals and promises. So a run is short, and it ends
// as soon as the runtime is known to have work.

import type { Server, Socket } from "node:net";
import { performance } from "node:perf_hooks";
import { Deque } from "../../base/deque.ts";
import type { Closable, Millis } from "../../ports.ts";
import { type EventLoop, type Flushed, RUNTIME_LOOP, type SharedSocket } from "../event_loop.ts";
import { usesReadBuffer } from "../read_buffer.ts";
import { Alarms } from "./alarms.ts";
import { DirectSocket, type SocketOwner } from "./direct_socket.ts";
import { Epoll } from "./epoll.ts";
import { FlushRing } from "./flush_ring.ts";
import { type Libc, systemError } from "./libc.ts";

export interface LoopLimits {
  /** A run begins no wait after this time. */
  readonly runMs: Millis;
  /** No run begins for this long after the runtime was needed. */
  readonly pauseMs: Millis;
  /** A socket is shared only if its second handle gets a lower number. */
  readonly handles: number;
}

export class InnerLoop implements EventLoop, SocketOwner {
  readonly libc: Libc;
  readonly epoll: Epoll;
  readonly #ring: FlushRing;
  readonly #limits: LoopLimits;
  readonly #soon = new Deque<() => void>();
  readonly #afterEvent = new Deque<() => void>();
  readonly #alarms = new Alarms();
  /** Open sockets that only the runtime reads. A run would keep their clients waiting. */
  #unshared = 0;
  #state: "idle" | "due" | "running" = "idle";
  #isRuntimeNeeded = false;
  #pausedUntil: Millis = 0;
  /**
   * The runtime has read a socket since the last run. Deno rarely polls while it has callbacks to
   * run, so runs that followed each other at once would starve its timers and threads.
   */
  #hasRuntimePolled = false;

  /** Throws if the system refuses. The loop keeps two handles until the process ends. */
  constructor(libc: Libc, limits: LoopLimits) {
    this.libc = libc;
    this.#limits = limits;
    this.#ring = new FlushRing(libc);
    this.epoll = new Epoll(libc);
    if (!this.epoll.add(this.#ring.handle, this.#ring.collect)) {
      throw systemError("epoll_ctl", libc.errno);
    }
  }

  get blocksRuntime(): boolean {
    return this.#state === "running";
  }

  soon(task: () => void): void {
    if (this.#state === "idle") RUNTIME_LOOP.soon(task);
    else this.#soon.push(task);
  }

  afterEvent(task: () => void): void {
    if (this.#state === "running") this.#afterEvent.push(task);
    else RUNTIME_LOOP.afterEvent(task);
  }

  backUpTimer(ring: () => void, due: Millis | null): void {
    this.#alarms.set(ring, due);
  }

  flush(handle: number, done: Flushed): void {
    if (this.#state !== "idle") {
      if (this.#ring.begin(handle, done)) return;
      this.needRuntime();
    }
    RUNTIME_LOOP.flush(handle, done);
  }

  expectEvents(): void {
    if (this.#state !== "idle" || !this.#hasRuntimePolled || this.#unshared > 0) return;
    if (performance.now() < this.#pausedUntil) return;
    this.#state = "due";
    this.#isRuntimeNeeded = false;
    RUNTIME_LOOP.soon(this.#run);
  }

  needRuntime(): void {
    this.#isRuntimeNeeded = true;
    this.#pausedUntil = performance.now() + this.#limits.pauseMs;
  }

  share(socket: Socket): SharedSocket | null {
    const handle = usesReadBuffer(socket) ? this.#secondHandle(socket) : null;
    if (handle !== null) return new DirectSocket(this, socket, handle);
    this.#unshared += 1;
    socket.once("close", () => this.#unshared -= 1);
    return null;
  }

  watchListener(server: Server): Closable | null {
    let handle = this.#secondHandle(server);
    if (handle === null) return null;
    this.epoll.add(handle, () => this.needRuntime());
    return {
      close: () => {
        if (handle === null) return;
        this.epoll.remove(handle);
        this.libc.call.close(handle);
        handle = null;
        this.needRuntime();
      },
    };
  }

  /** Deno hides the handle of a socket, but makes a duplicate to pass it to a child process. */
  #secondHandle(socket: Socket | Server): number | null {
    const handle: number = Reflect.get(socket, "_handle")?.fdForIpc?.() ?? -1;
    if (handle < 0) return null;
    if (handle < this.#limits.handles) return handle;
    this.libc.call.close(handle);
    return null;
  }

  heard(): void {
    this.#hasRuntimePolled = true;
  }

  readonly #run = (): void => {
    this.#state = "running";
    try {
      let now = performance.now();
      const until = now + this.#limits.runMs;
      while (now < until && !this.#isRuntimeNeeded) {
        this.#step(now, until);
        now = performance.now();
      }
    } finally {
      this.#handBack();
    }
  };

  /** Waits once. Sockets come before alarms, so that a session is heard before it can expire. */
  #step(now: Millis, until: Millis): void {
    const wakeAt = this.#soon.size > 0 ? now : Math.min(until, this.#alarms.next);
    const ready = this.epoll.wait(Math.max(0, Math.ceil(wakeAt - now)));
    for (let i = 0; i < ready; i++) {
      this.epoll.read(i);
      this.#endEvent();
    }
    this.#ring.collect(); // the end of a flush often interrupts the wait, without an event
    this.#endEvent();
    for (let count = this.#soon.size; count > 0; count--) {
      this.#soon.shift()?.();
      this.#endEvent();
    }
    this.#alarms.takeDue(now)?.();
    this.#endEvent();
  }

  #endEvent(): void {
    while (this.#afterEvent.size > 0) this.#afterEvent.shift()?.();
  }

  /** Passes all unfinished work to the runtime. */
  #handBack(): void {
    this.#state = "idle";
    this.#hasRuntimePolled = false;
    for (let task = this.#afterEvent.shift(); task; task = this.#afterEvent.shift()) {
      RUNTIME_LOOP.afterEvent(task);
    }
    for (let task = this.#soon.shift(); task; task = this.#soon.shift()) RUNTIME_LOOP.soon(task);
    this.#ring.collectLater();
  }
}
