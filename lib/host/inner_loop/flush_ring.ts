// Lets the kernel flush one file at a time in the background: see io_uring(7). The inner loop can
// wait for such a flush together with its sockets. It cannot wait for the runtime's thread pool.

import { fdatasync } from "node:fs";
import { constants } from "node:os";
import type { Flushed } from "../event_loop.ts";
import { type Libc, systemError } from "./libc.ts";

const SYS_IO_URING_SETUP = 425;
const SYS_IO_URING_ENTER = 426;
const IORING_FEAT_NATIVE_WORKERS = 1 << 9;
const IORING_OFF_SQES = 0x10000000;
const IORING_OP_FSYNC = 3;
const IORING_FSYNC_DATASYNC = 1;
const POLLIN = 1;

// Sizes of the kernel's structures and positions of their fields, in words of 32 bits.
const PARAMS = { size: 30, features: 5, sqTail: 11, cqHead: 20, cqTail: 21, cqes: 25 };
const SUBMISSION = { size: 16, opcode: 0, handle: 1, fsyncFlags: 7 };
const COMPLETION = { size: 4, result: 2 };
/** A ring with one submission has room for two completions. */
const COMPLETIONS = 2;

/** A thread waits no longer, because the inner loop may have taken the result in the meantime. */
const THREAD_WAIT_MS = 100;

export class FlushRing {
  /** Readable when a flush has ended. */
  readonly handle: number;
  readonly #libc: Libc;
  readonly #ring: Int32Array;
  /** Positions in `#ring`. */
  readonly #at: Readonly<Record<"sqTail" | "cqHead" | "cqTail" | "cqes", number>>;
  readonly #submission: Int32Array;
  readonly #pollRequest: Int32Array;
  #done: Flushed | null = null;
  #isThreadWaiting = false;

  /** Throws if the system does not offer io_uring. */
  constructor(libc: Libc) {
    this.#libc = libc;
    const params = new Int32Array(PARAMS.size);
    this.handle = libc.call.syscallWithBuffer(SYS_IO_URING_SETUP, 1, params);
    if (this.handle < 0) throw systemError("io_uring_setup", libc.errno);
    this.#at = {
      sqTail: params[PARAMS.sqTail] / 4,
      cqHead: params[PARAMS.cqHead] / 4,
      cqTail: params[PARAMS.cqTail] / 4,
      cqes: params[PARAMS.cqes] / 4,
    };
    try {
      if ((params[PARAMS.features] & IORING_FEAT_NATIVE_WORKERS) === 0) {
        throw new Error("Linux is older than 5.12");
      }
      this.#ring = libc.map(this.handle, 0, 4 * (this.#at.cqes + COMPLETIONS * COMPLETION.size));
      this.#submission = libc.map(this.handle, IORING_OFF_SQES, 4 * SUBMISSION.size);
    } catch (error) {
      libc.call.close(this.handle);
      throw error;
    }
    this.#submission[SUBMISSION.opcode] = IORING_OP_FSYNC;
    this.#submission[SUBMISSION.fsyncFlags] = IORING_FSYNC_DATASYNC;
    this.#pollRequest = Int32Array.of(this.handle, POLLIN);
  }

  get isBusy(): boolean {
    return this.#done !== null;
  }

  /** Begins an `fdatasync`. False: the ring is busy, or the kernel has refused. */
  begin(file: number, done: Flushed): boolean {
    if (this.isBusy) return false;
    this.#submission[SUBMISSION.handle] = file;
    this.#ring[this.#at.sqTail] += 1;
    if (this.#libc.call.syscall(SYS_IO_URING_ENTER, this.handle, 1, 0, 0, null, null) !== 1) {
      this.#ring[this.#at.sqTail] -= 1;
      return false;
    }
    this.#done = done;
    return true;
  }

  /** Reports the result of the flush, if it has ended. */
  readonly collect = (): void => {
    const done = this.#done;
    if (done === null || !this.#hasResult) return;
    const { cqHead, cqes } = this.#at;
    const head = this.#ring[cqHead];
    const completion = cqes + (head & (COMPLETIONS - 1)) * COMPLETION.size;
    const errno = -this.#ring[completion + COMPLETION.result];
    Atomics.store(this.#ring, cqHead, head + 1);
    this.#done = null;
    // A cancelled flush has never run: the kernel could not start a thread for it.
    if (errno === constants.errno.ECANCELED) fdatasync(this.#submission[SUBMISSION.handle], done);
    else done(errno === 0 ? null : systemError("fdatasync", errno));
  };

  /** Lets the runtime report the result of the running flush. */
  collectLater(): void {
    if (!this.isBusy || this.#isThreadWaiting) return;
    this.#isThreadWaiting = true;
    this.#libc.call.pollInThread(this.#pollRequest, 1, THREAD_WAIT_MS).then(() => {
      this.#isThreadWaiting = false;
      if (this.#hasResult) this.collect();
      else this.collectLater();
    });
  }

  get #hasResult(): boolean {
    return this.#ring[this.#at.cqHead] !== Atomics.load(this.#ring, this.#at.cqTail);
  }
}
