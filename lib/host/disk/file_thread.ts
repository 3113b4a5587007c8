// Makes calls on files in worker threads, on Deno. Its thread pool is not enough: `fs.write` runs on
// the event loop, and so does `close`, which also ends every other call on an open file. A network
// file system can hang in both (Deno 2.9). So each driver that is used has a thread, which takes
// about 10 MiB, and serves the whole process.
//
// A handle is valid only in the thread that has opened it.
// Bytes travel as an ArrayBuffer: a message with a Uint8Array costs Deno 0.2 µs for each byte.

import process from "node:process";
import { Worker } from "node:worker_threads";
import { awaited } from "../loop_work.ts";
import type { Bell } from "../net/epoll/poller.ts";
import { canStartThread } from "../system/process.ts";
import type { Calls, Driver, Ended, FileCalls } from "./file_calls.ts";
import { FlushMailbox, MAILBOX_LAYOUT } from "./flush_mailbox.ts";
import { SHORT_FLUSH, SLOW_FLUSH } from "./patience.ts";
import { pooledCallsOf } from "./pool.ts";
import {
  type Answer,
  type Request,
  serveMailbox,
  serveRequests,
  waitingCalls,
} from "./thread_program.ts";

const program = (): string => `
  import * as fs from "node:fs";
  import { parentPort } from "node:worker_threads";
  const calls = (${waitingCalls})(fs);
  const layout = ${JSON.stringify(MAILBOX_LAYOUT)};
  (${serveRequests})(parentPort, fs, calls, ${serveMailbox}, layout, ${SLOW_FLUSH});
`;

/** Null: the driver has the pool. */
const threads = new Map<Driver, FileThread | null>();

function threadOf(driver: Driver): FileThread | null {
  if (process.versions.deno === undefined) return null;
  if (!threads.has(driver)) threads.set(driver, canStartThread() ? new FileThread() : null);
  return threads.get(driver) ?? null;
}

/** Calls of which none holds the event loop, whatever the disk does. */
export const callsOffTheLoop = (driver: Driver = "log"): FileCalls =>
  threadOf(driver)?.call ?? pooledCallsOf(driver);

/**
 * Lets the log's thread ring `bell` after its short flushes. It needs the permission for native code
 * until `done` is called. If it cannot bind the call, it goes on answering with messages.
 */
export function ringAfterFlushes(bell: Bell, done: () => void): void {
  const thread = threadOf("log");
  if (thread === null) done();
  else thread.learnToRing(bell, done);
}

class FileThread {
  readonly #worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(program())}`));
  /** The calls that are not answered yet. */
  readonly #open = new Map<number, Ended<unknown>>();
  #lastId = 0;
  #quickWay: { readonly mailbox: FlushMailbox; readonly bell: Bell } | null = null;
  /** A thread in a slow flush would delay the other calls, so those flushes go on to its pool. */
  #isSlow = false;

  constructor() {
    this.#worker.on("message", (answer: Answer) => {
      this.#answered(typeof answer === "number" ? [answer, null, undefined, 0] : answer);
    });
    this.#worker.unref();
  }

  learnToRing(bell: Bell, done: () => void): void {
    this.#post("bell", [bell.library, bell.handle], (error) => {
      done();
      if (error !== null) return;
      const mailbox = new FlushMailbox(
        bell,
        (memory) => this.#worker.postMessage([0, "mailbox", [memory]] satisfies Request),
        (id, callMs) => this.#answered([id, null, undefined, callMs]),
      );
      this.#quickWay = { mailbox, bell };
    });
  }

  readonly call: FileCalls = (name, args, ended) => {
    if (name === "write") {
      this.#write(...args as Parameters<Calls["write"]>, ended as Ended<unknown>);
    } else this.#post(name, name === "read" ? args.slice(0, 3) : args, ended as Ended<unknown>);
  };

  #write(
    handle: number,
    bytes: Uint8Array,
    at: number | null,
    flushes: boolean,
    ended: Ended<unknown>,
  ): void {
    const written: Ended<unknown> = (error, _, callMs = 0) => {
      if (flushes) this.#isSlow = callMs > SLOW_FLUSH;
      ended(error, undefined, callMs);
    };
    const isQuick = flushes && bytes.length <= SHORT_FLUSH && !this.#isSlow;
    if (this.#quickWay === null || !isQuick || at === null || this.#open.size > 0) {
      const { buffer } = new Uint8Array(bytes); // a copy, since the caller keeps its memory
      return this.#post("write", [handle, buffer, at, flushes], written, [buffer]);
    }
    const { mailbox, bell } = this.#quickWay;
    bell.expect(true);
    this.#open.set(++this.#lastId, (...result) => {
      bell.expect(false);
      written(...result);
    });
    mailbox.write(this.#lastId, handle, bytes, at);
  }

  #post(name: Request[1], args: unknown[], ended: Ended<unknown>, moved?: ArrayBuffer[]): void {
    this.#quickWay?.mailbox.dismissThread();
    this.#worker.ref();
    this.#open.set(++this.#lastId, awaited(ended));
    this.#worker.postMessage([this.#lastId, name, args] satisfies Request, moved);
  }

  #answered([id, error, result, callMs]: Exclude<Answer, number>): void {
    const ended = this.#open.get(id);
    this.#open.delete(id);
    ended?.(error, result instanceof ArrayBuffer ? new Uint8Array(result) : result, callMs);
    if (this.#open.size === 0) this.#worker.unref(); // an idle thread must not keep the process alive
  }
}
