// Makes calls on files in a worker thread, for a member of an ensemble on Deno. Deno's thread pool
// is not enough there: `fs.write` runs on the event loop, and so does `close`, which also ends every
// other call on an open file. A network file system can hang in both (Deno 2.9).
//
// A handle is valid only in the thread that has opened it. One thread serves the whole process.
// Bytes travel as an ArrayBuffer: a message with a Uint8Array costs Deno 0.2 µs for each byte.

import process from "node:process";
import { Worker } from "node:worker_threads";
import { type Calls, type Ended, type FileCalls, pooledCalls } from "./file_calls.ts";
import { FlushMailbox, MAILBOX_WAIT, SERVE_MAILBOX } from "./flush_mailbox.ts";
import { loopWork } from "../loop_work.ts";
import { SHORT_FLUSH } from "./patience.ts";

/**
 * The program of the thread. It is text, so that no build has to ship a second entry point.
 *
 * The thread waits for the calls that the system's cache usually answers. It also waits for the
 * flush after a write, which saves a second trip, unless the last such flush was slow. All other
 * calls go on to the pool, so that they do not delay the log.
 */
const PROGRAM = `
import * as fs from "node:fs";
import { parentPort } from "node:worker_threads";

const SLOW_FLUSH_MS = 5;
let isSlow = false;

function writeAll(handle, bytes, at) {
  for (let put = 0; put < bytes.length;) {
    put += fs.writeSync(handle, bytes, put, bytes.length - put, at === null ? null : at + put);
  }
}

const own = {
  write(handle, memory, at, flushes, ended) {
    writeAll(handle, new Uint8Array(memory), at);
    if (!flushes) return ended(null);
    const begun = performance.now();
    const flushed = (error) => {
      isSlow = performance.now() - begun > SLOW_FLUSH_MS;
      ended(error);
    };
    if (isSlow) return fs.fdatasync(handle, flushed);
    fs.fdatasyncSync(handle);
    flushed(null);
  },
  read(handle, from, length, ended) {
    const bytes = new Uint8Array(length);
    const count = fs.readSync(handle, bytes, 0, length, from);
    const memory = count === length ? bytes.buffer : bytes.buffer.slice(0, count);
    ended(null, memory, [memory]);
  },
  stat(path, ended) {
    const { size, uid, gid, mode } = fs.statSync(path);
    ended(null, { size, uid, gid, mode });
  },
  fstat(handle, ended) {
    const { size, uid, gid, mode } = fs.fstatSync(handle);
    ended(null, { size, uid, gid, mode });
  },
  statfs(path, ended) {
    const { bsize, frsize, blocks, bavail, files, ffree } = fs.statfsSync(path);
    ended(null, { bsize, frsize, blocks, bavail, files, ffree });
  },
};

const answerOf = (id) => (error, result, moved) => {
  if (error) {
    const { code, message, syscall } = error;
    parentPort.postMessage([id, { code, message, syscall }]);
  } else parentPort.postMessage(result === undefined ? id : [id, null, result], moved);
};

${SERVE_MAILBOX}

parentPort.on("message", ([id, name, args]) => {
  if (name === "mailbox") return serveMailbox(...args);
  const ended = answerOf(id);
  try {
    (own[name] ?? fs[name])(...args, ended);
  } catch (error) {
    ended(error);
  }
});
`;

/** A bare id: the call has succeeded, and has no result. */
type Answer = number | readonly [id: number, error: unknown, result: unknown];

let thread: FileCalls | null = null;

/** Calls of which none holds the event loop for more than 2 ms, whatever the disk does. */
export function callsOffTheLoop(): FileCalls {
  if (process.versions.deno === undefined) return pooledCalls;
  return thread ??= canStartThread() ? new FileThread().call : pooledCalls;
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
  readonly #worker = new Worker(new URL(`data:text/javascript,${encodeURIComponent(PROGRAM)}`));
  readonly #mailbox = new FlushMailbox((memory) =>
    this.#worker.postMessage([0, "mailbox", [memory]])
  );
  /** The calls whose answer will come as a message. */
  readonly #open = new Map<number, Ended<unknown>>();
  #lastId = 0;
  /** Whether the latest write with a flush has ended in the time that the loop would wait. */
  #isQuick = false;
  /** A flush that follows at once is not waited for, or a chain of them would block the loop. */
  #hasJustWaited = false;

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
    const timed: Ended<unknown> = (error) => {
      if (flushes) this.#isQuick = performance.now() - begun < MAILBOX_WAIT;
      ended(error, undefined);
    };
    const mayWait = this.#isQuick && !this.#hasJustWaited && this.#open.size === 0;
    if (!mayWait || !flushes || at === null || bytes.length > SHORT_FLUSH) {
      const { buffer } = new Uint8Array(bytes); // a copy, since the caller keeps its memory
      return this.#post("write", [handle, buffer, at, flushes], timed, [buffer]);
    }
    const id = ++this.#lastId;
    if (!this.#mailbox.write(id, handle, bytes, at)) return this.#expect(id, timed);
    queueMicrotask(() => {
      this.#hasJustWaited = true;
      ended(null, undefined);
      this.#hasJustWaited = false;
    });
  }

  #post(name: string, args: unknown, ended: Ended<unknown>, moved?: ArrayBuffer[]): void {
    this.#mailbox.dismissThread();
    this.#expect(++this.#lastId, ended);
    this.#worker.postMessage([this.#lastId, name, args], moved);
  }

  #expect(id: number, ended: Ended<unknown>): void {
    if (this.#open.size === 0) this.#worker.ref();
    this.#open.set(id, ended);
    loopWork.awaited += 1;
  }

  #answered(answer: Answer): void {
    const [id, error, result] = typeof answer === "number" ? [answer, null, undefined] : answer;
    const ended = this.#open.get(id);
    this.#open.delete(id);
    loopWork.awaited -= 1;
    ended?.(error, result instanceof ArrayBuffer ? new Uint8Array(result) : result);
    if (this.#open.size === 0) this.#worker.unref(); // an idle thread must not keep the process alive
  }
}
