// The simplest role: one server that orders its own writes. A request is prepared and appended as
// soon as there is room. When the disk has made a txn durable, it is committed, in order.
//
//   submit --> Prepare --> append ... durable(zxid) --> Server.committed
//
// Must agree with Java's chain Prep, Sync, Final.

import { assert } from "../../base/assert.ts";
import { Deque } from "../../base/deque.ts";
import type { Zxid } from "../../base/ids.ts";
import type { Instant } from "../../base/time.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { Prepare } from "./prepare.ts";
import type { Backend, Request } from "./request.ts";

export interface StandaloneDeps {
  readonly prepare: Prepare;
  /** Gives a txn to the log; `durable` is called when it is on disk. */
  readonly append: (txn: Txn) => void;
  readonly committed: (txn: Txn, now: Instant) => void;
  readonly now: () => Instant;
}

export class Standalone implements Backend {
  readonly role = "standalone";
  readonly #deps: StandaloneDeps;
  readonly #proposed = new Deque<Txn>();
  /** Requests that wait for room (write_room.ts). */
  readonly #waiting = new Deque<Request>();
  #durable: Zxid = -1n;
  #isCommitting = false;

  constructor(deps: StandaloneDeps) {
    this.#deps = deps;
  }

  /** Txns that are appended and not committed yet, oldest first. */
  get proposed(): Iterable<Txn> {
    return this.#proposed;
  }

  submit(request: Request, now: Instant = this.#deps.now()): void {
    const mustWait = this.#waiting.size > 0 || this.#deps.prepare.room.delays(request.op);
    if (mustWait) this.#waiting.push(request);
    else this.#propose(request, now);
  }

  #proposeWaiting(now: Instant): void {
    for (let next = this.#waiting.first(); next !== undefined; next = this.#waiting.first()) {
      if (this.#deps.prepare.room.delays(next.op)) return;
      this.#waiting.shift();
      this.#propose(next, now);
    }
  }

  #propose(request: Request, now: Instant): void {
    const txn = this.#deps.prepare.prepare(request, now);
    this.#proposed.push(txn);
    this.#deps.append(txn);
  }

  /** Everything up to this zxid is on disk. */
  durable(upTo: Zxid): void {
    if (upTo > this.#durable) this.#durable = upTo;
    if (this.#isCommitting) return; // a reply let a waiting request in; the loop below continues
    this.#isCommitting = true;
    const now = this.#deps.now();
    for (;;) {
      const txn = this.#proposed.first();
      if (txn === undefined || txn.header.zxid > this.#durable) break;
      this.#proposed.shift();
      this.#deps.committed(txn, now);
      this.#deps.prepare.applied(txn.header.zxid);
      this.#proposeWaiting(now);
    }
    this.#isCommitting = false;
  }

  /** No other server can end a session. */
  provedAt(): number {
    return Infinity;
  }

  revalidate(): void {
    assert(false, "a standalone server knows its sessions");
  }

  sync(): void {
    assert(false, "a standalone server answers syncs itself");
  }
}
