// The quick way to the thread of file_thread.ts, for a short write that must be flushed. The bytes go
// through shared memory, and the event loop waits for the result. That saves two messages, which cost
// a member a fifth of the time of a single write. The wait has a limit, so a disk that hangs does not
// stop the loop: the result then comes as a message, like that of any other call.
//
// One word of shared memory has the state:
//
//   DONE --loop: write--> ASKED --thread: it is durable--> DONE
//   ASKED --loop: too late, or thread: it has failed--> GIVEN_UP    the thread answers and leaves
//   DONE --loop: another call is coming--> LEAVE                    the thread leaves

import { MEMBER, SHORT_FLUSH } from "./patience.ts";

/** The states, and the offsets of what follows the state: four numbers of the call, and its bytes. */
export const MAILBOX_LAYOUT = {
  DONE: 0,
  ASKED: 1,
  GIVEN_UP: 2,
  LEAVE: 3,
  CALL_AT: 8,
  BYTES_AT: 40,
};
export type MailboxLayout = Readonly<typeof MAILBOX_LAYOUT>;

const { DONE, ASKED, GIVEN_UP, LEAVE, CALL_AT, BYTES_AT } = MAILBOX_LAYOUT;

/** The loop's side. thread_program.ts has the other. */
export class FlushMailbox {
  readonly #memory = new SharedArrayBuffer(BYTES_AT + SHORT_FLUSH);
  readonly #state = new Int32Array(this.#memory, 0, 1);
  readonly #call = new Float64Array(this.#memory, CALL_AT, 4);
  readonly #bytes = new Uint8Array(this.#memory, BYTES_AT);
  readonly #callThread: (memory: SharedArrayBuffer) => void;
  #isServed = false;

  /** `callThread` sends the message that makes the thread run `serveMailbox`. */
  constructor(callThread: (memory: SharedArrayBuffer) => void) {
    this.#callThread = callThread;
  }

  /**
   * For at most {@link SHORT_FLUSH} bytes, while the thread has no other call. True: the bytes are
   * durable. False: the answer to `id` will come as a message.
   */
  write(id: number, handle: number, bytes: Uint8Array, at: number): boolean {
    const state = this.#state;
    this.#call.set([id, handle, at, bytes.length]);
    this.#bytes.set(bytes);
    Atomics.store(state, 0, ASKED);
    if (this.#isServed) Atomics.notify(state, 0);
    else this.#callThread(this.#memory);
    Atomics.wait(state, 0, ASKED, MEMBER.slowMs);
    return this.#isServed = Atomics.compareExchange(state, 0, ASKED, GIVEN_UP) === DONE;
  }

  /** Call this before any other message to the thread. */
  dismissThread(): void {
    if (!this.#isServed) return;
    this.#isServed = false;
    Atomics.store(this.#state, 0, LEAVE);
    Atomics.notify(this.#state, 0);
  }
}
