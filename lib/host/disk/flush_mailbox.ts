// The quick way to the thread of file_thread.ts, for a short write that must be flushed. The bytes go
// through shared memory, and the thread rings a bell that the poller hears among its sockets. That
// saves two messages, and the poller can go on waiting on the main thread.
//
// One word of shared memory has three flags:
//
//   ASKED     set by the loop with the bytes; the thread clears it when it is through with them
//   DURABLE   set by the thread after the flush, before it rings. A failure comes as a message
//   LEAVE     set by the loop, which has a message for the thread; the thread first ends its flush

import type { Millis } from "../../base/time.ts";
import type { Bell } from "../net/epoll/poller.ts";
import { SHORT_FLUSH } from "./patience.ts";

/** The flags, and the offsets of what follows them: five numbers of the call, and its bytes. */
export const MAILBOX_LAYOUT = { ASKED: 1, DURABLE: 2, LEAVE: 4, CALL_AT: 8, BYTES_AT: 48 };
export type MailboxLayout = Readonly<typeof MAILBOX_LAYOUT>;

const { ASKED, DURABLE, LEAVE, CALL_AT, BYTES_AT } = MAILBOX_LAYOUT;

/** The loop's side. thread_program.ts has the other. */
export class FlushMailbox {
  readonly #memory = new SharedArrayBuffer(BYTES_AT + SHORT_FLUSH);
  readonly #state = new Int32Array(this.#memory, 0, 1);
  /** Its id, handle, position and length; and the time that it took. */
  readonly #call = new Float64Array(this.#memory, CALL_AT, 5);
  readonly #bytes = new Uint8Array(this.#memory, BYTES_AT);
  readonly #callThread: (memory: SharedArrayBuffer) => void;
  #isServed = false;

  /** `callThread` sends the message that makes the thread run `serveMailbox`. */
  constructor(
    bell: Pick<Bell, "onRing">,
    callThread: (memory: SharedArrayBuffer) => void,
    durable: (id: number, callMs: Millis) => void,
  ) {
    this.#callThread = callThread;
    bell.onRing(() => {
      const isDurable = (Atomics.and(this.#state, 0, ~DURABLE) & DURABLE) !== 0;
      if (isDurable) durable(this.#call[0], this.#call[4]);
    });
  }

  /** For at most {@link SHORT_FLUSH} bytes, when all earlier calls of the thread are answered. */
  write(id: number, handle: number, bytes: Uint8Array, at: number): void {
    const call = this.#call;
    [call[0], call[1], call[2], call[3]] = [id, handle, at, bytes.length]; // `set` calls the runtime
    this.#bytes.set(bytes);
    Atomics.or(this.#state, 0, ASKED);
    if (this.#isServed) Atomics.notify(this.#state, 0);
    else this.#callThread(this.#memory);
    this.#isServed = true;
  }

  /** Call this before any other message to the thread. */
  dismissThread(): void {
    if (!this.#isServed) return;
    this.#isServed = false;
    Atomics.or(this.#state, 0, LEAVE);
    Atomics.notify(this.#state, 0);
  }
}
