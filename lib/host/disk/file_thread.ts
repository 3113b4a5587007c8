// Makes calls on files in worker threads, on Deno. Its thread pool is not enough: `fs.write` runs on
// the event loop, and so does `close`, which also ends every other call on an open file. A network
// file system can hang in both (Deno 2.9). So each driver that is used has a thread, which takes
// about 10 MiB, and serves the whole process.
//
// A handle is valid only in the thread that has opened it.
// Bytes travel as an ArrayBuffer: a message with a Uint8Array costs Deno 0.2 µs for each byte.

import process from "node:process";
import { Worker } from "node:worker_threads";
import { loopWork } from "../loop_work.ts";
import type { Calls, Driver, Ended, FileCalls } from "./file_calls.ts";
import { FlushMailbox, MAILBOX_LAYOUT } from "./flush_mailbox.ts";
import { MEMBER, Patience, STANDALONE } from "./patience.ts";
import { pooledCallsOf } from "./pool.ts";
import {
  type Answer,
  type Request,
  serveMailbox,
  serveRequests,
  waitingCalls,
} from "./thread_program.ts";

/** A thread that makes a flush cannot give up, so it has the limit of a standalone server. */
const program = (): string => `
  import * as fs from "node:fs";
  import { parentPort } from "node:worker_threads";
  const calls = (${waitingCalls})(fs);
  const layout = ${JSON.stringify(MAILBOX_LAYOUT)};
  (${serveRequests})(parentPort, fs, calls, ${serveMailbox}, layout, ${STANDALONE.slowMs});
`;

const threads = new Map<Driver, FileCalls>();

/** Calls of which none holds the event loop for more than 2 ms, whatever the disk does. */
export function callsOffTheLoop(driver: Driver = "log"): FileCalls {
  if (process.versions.deno === undefined) return pooledCallsOf(driver);
  const calls = threads.get(driver) ??
    (canStartThread() ? new FileThread().call : pooledCallsOf(driver));
  threads.set(driver, calls);
  return calls;
}

/** Deno's worker fails at its start if the working folder is deleted, or its name is not UTF-8. */
function canStartThread(): boolean {
  try {
    process.cwd();
    return true;
  } catch {
    return false;
  }
}

class FileThread {
  readonly #worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(program())}`));
  readonly #mailbox = new FlushMailbox((memory) =>
    this.#worker.postMessage([0, "mailbox", [memory]] satisfies Request)
  );
  /** The calls whose answer will come as a message. */
  readonly #open = new Map<number, Ended<unknown>>();
  #lastId = 0;
  readonly #patience = new Patience(MEMBER);

  constructor() {
    this.#worker.on("message", (answer: Answer) => this.#answered(answer));
    this.#worker.unref();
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
    const begun = performance.now();
    const timed: Ended<unknown> = (error, _, callMs) => {
      if (flushes) this.#patience.flushed(begun, performance.now());
      ended(error, undefined, callMs);
    };
    const fitsMailbox = flushes && at !== null && this.#open.size === 0;
    if (!fitsMailbox || !this.#patience.mayWait(bytes.length, begun)) {
      const { buffer } = new Uint8Array(bytes); // a copy, since the caller keeps its memory
      return this.#post("write", [handle, buffer, at, flushes], timed, [buffer]);
    }
    const id = ++this.#lastId;
    if (!this.#mailbox.write(id, handle, bytes, at)) return this.#expect(id, timed);
    this.#patience.afterWait(() => ended(null, undefined));
  }

  #post(name: keyof Calls, args: unknown[], ended: Ended<unknown>, moved?: ArrayBuffer[]): void {
    this.#mailbox.dismissThread();
    this.#expect(++this.#lastId, ended);
    this.#worker.postMessage([this.#lastId, name, args] satisfies Request, moved);
  }

  #expect(id: number, ended: Ended<unknown>): void {
    if (this.#open.size === 0) this.#worker.ref();
    this.#open.set(id, ended);
    loopWork.awaited += 1;
  }

  #answered(answer: Answer): void {
    const [id, error, result, callMs] = typeof answer === "number"
      ? [answer, null, undefined, 0]
      : answer;
    const ended = this.#open.get(id);
    this.#open.delete(id);
    loopWork.awaited -= 1;
    ended?.(error, result instanceof ArrayBuffer ? new Uint8Array(result) : result, callMs);
    if (this.#open.size === 0) this.#worker.unref(); // an idle thread must not keep the process alive
  }
}
