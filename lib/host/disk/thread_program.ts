// What runs in a thread for files (file_thread.ts). The thread gets these functions as text, so that
// no build has to ship a second entry point. So this file imports only types, and no function may
// name another: each gets what it needs as an argument.

import type * as NodeFs from "node:fs";
import type { MessagePort } from "node:worker_threads";
import type { Calls } from "./file_calls.ts";
import type { MailboxLayout } from "./flush_mailbox.ts";

export type Request = readonly [
  id: number,
  name: keyof Calls | "bell" | "mailbox",
  args: readonly unknown[],
];

/** A bare id: the call has succeeded in less than a millisecond, and has no result. */
export type Answer =
  | number
  | readonly [id: number, error: unknown, result?: unknown, callMs?: number];

/** The calls for whoever waits for them: a thread, or the event loop. */
export function waitingCalls(fs: typeof NodeFs): Calls {
  return {
    open: fs.openSync,
    close: fs.closeSync,
    write(handle, bytes, at, flushes) {
      for (let put = 0; put < bytes.length;) {
        put += fs.writeSync(handle, bytes, put, bytes.length - put, at === null ? null : at + put);
      }
      if (flushes) fs.fdatasyncSync(handle);
    },
    read(handle, from, length, spare) {
      const bytes = spare ?? new Uint8Array(length);
      return bytes.subarray(0, length === 0 ? 0 : fs.readSync(handle, bytes, 0, length, from));
    },
    ftruncate: fs.ftruncateSync,
    fdatasync: fs.fdatasyncSync,
    fsync: fs.fsyncSync,
    rename: fs.renameSync,
    rm: fs.rmSync,
    // A message takes only plain objects.
    stat(path) {
      const { size, uid, gid, mode, ino, mtimeMs } = fs.statSync(path);
      return { size, uid, gid, mode, ino, mtimeMs };
    },
    fstat(handle) {
      const { size, uid, gid, mode, ino, mtimeMs } = fs.fstatSync(handle);
      return { size, uid, gid, mode, ino, mtimeMs };
    },
    statfs(path) {
      const facts: ReturnType<Calls["statfs"]> = fs.statfsSync(path);
      const { bsize, frsize, blocks, bavail, files, ffree } = facts;
      return { bsize, frsize, blocks, bavail, files, ffree };
    },
    readdir: fs.readdirSync,
    chmod: fs.chmodSync,
    chown: fs.chownSync,
  };
}

/**
 * The thread waits for the calls that the system's cache usually answers. It also waits for the
 * flush after a write, which saves a second trip, unless the last one took more than `slowMs`. All
 * other calls go on to the pool, so that they do not delay a log in the same folder.
 */
export function serveRequests(
  port: MessagePort,
  fs: typeof NodeFs,
  calls: Calls,
  mailbox: typeof serveMailbox,
  layout: MailboxLayout,
  slowMs: number,
): void {
  let isSlow = false;
  let ring = (): void => {};
  const answer = (id: number, error: unknown, result: unknown, callMs: number): void => {
    if (error) {
      const { code, message, syscall } = error as NodeJS.ErrnoException;
      port.postMessage([id, { code, message, syscall }]);
    } else if (result instanceof Uint8Array) {
      const isWhole = result.length === result.buffer.byteLength;
      const memory = (isWhole ? result : result.slice()).buffer as ArrayBuffer;
      port.postMessage([id, null, memory], [memory]);
    } else port.postMessage(result === undefined && callMs < 1 ? id : [id, null, result, callMs]);
  };
  port.on("message", ([id, name, args]: Request) => {
    if (name === "mailbox") {
      return mailbox(args[0] as SharedArrayBuffer, layout, calls, ring, (id, error) => {
        answer(id, error, undefined, 0);
      });
    }
    const calledAt = performance.now();
    const ended = (error: unknown, result?: unknown): void =>
      answer(id, error, result, performance.now() - calledAt);
    try {
      if (name === "bell") {
        const [library, handle] = args;
        const wanted = { eventfd_write: { parameters: ["i32", "u64"], result: "i32" } };
        const { symbols } = Reflect.get(globalThis as object, "Deno").dlopen(library, wanted);
        ring = () => symbols.eventfd_write(handle, 1n);
        ended(null);
      } else if (name === "write") {
        const [handle, memory, at, flushes] = args as [number, ArrayBuffer, number | null, boolean];
        calls.write(handle, new Uint8Array(memory), at, false);
        if (!flushes) return ended(null);
        const begun = performance.now();
        const flushed = (error: unknown): void => {
          isSlow = performance.now() - begun > slowMs;
          ended(error);
        };
        if (isSlow) return fs.fdatasync(handle, flushed);
        calls.fdatasync(handle);
        flushed(null);
      } else if (name === "read" || name === "stat" || name === "fstat" || name === "statfs") {
        ended(null, Reflect.apply(calls[name], calls, args));
      } else Reflect.apply(fs[name], fs, [...args, ended]);
    } catch (error) {
      ended(error);
    }
  });
}

/** The thread's side of flush_mailbox.ts. While this function runs, the thread reads no messages. */
export function serveMailbox(
  memory: SharedArrayBuffer,
  { ASKED, DURABLE, LEAVE, CALL_AT, BYTES_AT }: MailboxLayout,
  calls: Pick<Calls, "write">,
  ring: () => void,
  failed: (id: number, error: unknown) => void,
): void {
  const state = new Int32Array(memory, 0, 1);
  const call = new Float64Array(memory, CALL_AT, 5);
  for (;;) {
    const flags = Atomics.load(state, 0);
    if ((flags & ASKED) === 0) {
      if ((flags & LEAVE) !== 0) return void Atomics.and(state, 0, ~LEAVE);
      Atomics.wait(state, 0, flags);
      continue;
    }
    const { 0: id, 1: handle, 2: at, 3: length } = call; // brackets would make an iterator
    const calledAt = performance.now();
    try {
      calls.write(handle, new Uint8Array(memory, BYTES_AT, length), at, true);
    } catch (error) {
      Atomics.and(state, 0, ~ASKED);
      failed(id, error);
      continue;
    }
    call[4] = performance.now() - calledAt;
    Atomics.xor(state, 0, ASKED | DURABLE);
    ring();
  }
}
