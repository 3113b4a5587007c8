// What the clock, the network and the disk of this machine need from an event loop. The default is
// the runtime's own loop. inner_loop/ has a faster one for a server that has its process to itself.

import { fdatasync } from "node:fs";
import type { Server, Socket } from "node:net";
import { setImmediate } from "node:timers";
import type { Closable, Millis } from "../ports.ts";

/** `error` is null after a successful flush. */
export type Flushed = (error: unknown) => void;

export interface EventLoop {
  /** True while the runtime's own callbacks have to wait, promises included. */
  readonly blocksRuntime: boolean;
  /** Runs `task` after all events that are ready now. */
  soon(task: () => void): void;
  /** Runs `task` before the next event. */
  afterEvent(task: () => void): void;
  /** Calls `ring` at `due` if the runtime's timers are blocked then. Null cancels that. */
  backUpTimer(ring: () => void, due: Millis | null): void;
  /** Like `fs.fdatasync`. */
  flush(handle: number, done: Flushed): void;
  /** Reports that a short flush begins, so that more short events are likely. */
  expectEvents(): void;
  /** Reports work that only the runtime can continue. Otherwise it may wait for 20 ms. */
  needRuntime(): void;
  /** Lets the loop read a connected socket. Null: only the runtime reads it. */
  share(socket: Socket): SharedSocket | null;
  /** Lets the runtime accept at once. The port stays bound until the result is closed. */
  watchListener(server: Server): Closable | null;
}

/** A socket that both the runtime and the loop read. Its `push` gets the chunks of both. */
export interface SharedSocket {
  /** Must be called for each chunk. */
  heard(): void;
  /** Sends what the system accepts now, and returns that length. An error destroys the socket. */
  send(bytes: Uint8Array): number;
  /** The connection stays open until this is called. */
  close(): void;
}

export const RUNTIME_LOOP: EventLoop = {
  blocksRuntime: false,
  soon: (task) => void setImmediate(task),
  afterEvent: (task) => queueMicrotask(task),
  backUpTimer() {},
  flush: (handle, done) => fdatasync(handle, done),
  expectEvents() {},
  needRuntime() {},
  share: () => null,
  watchListener: () => null,
};
