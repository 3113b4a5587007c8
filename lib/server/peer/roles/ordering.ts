// Puts the requests that reach a leader into one order: makes txns of the writes and proposes them
// in batches. Requests wait here during a pause, behind a large write, and for room.

import { Deque } from "../../../base/deque.ts";
import type { Zxid } from "../../../base/ids.ts";
import type { Instant } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type { Prepare } from "../../requests/prepare.ts";
import { LOCAL, type Request } from "../../requests/request.ts";
import { OpCode } from "../../../codec/txn/opcodes.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { MembershipChange } from "../../zab/changeover.ts";
import type { Leader } from "../../zab/leader/leader.ts";
import type { LeaderEffect, LeaderEvent } from "../../zab/leader/events.ts";
import { configOf } from "../../../codec/wire/packets.ts";
import type { MachineLoop } from "../machine_loop.ts";
import { ConnectedLearner } from "./connected_learner.ts";
import { LargeWrites } from "./large_writes.ts";
import type { MemberContext } from "./role.ts";
import { Pause } from "./pause.ts";

const NOTHING = new Uint8Array(0);

export class Ordering {
  readonly #loop: MachineLoop<LeaderEvent, LeaderEffect>;
  readonly #member: MemberContext;
  readonly #large: LargeWrites;
  /** Null unless the leader serves. */
  #prepare: Prepare | null = null;
  #pause: Pause | null = null;
  /** Requests of this server, which are ordered together at the end of the turn. */
  readonly #submitted: Request[] = [];
  /** Requests in their final order, and the size limit of each txn if it is not the usual one. */
  readonly #admitted = new Deque<Request>();
  readonly #sizeLimits = new Deque<number | undefined>();

  constructor(
    leader: Leader,
    loop: MachineLoop<LeaderEvent, LeaderEffect>,
    member: MemberContext,
    note: Trace["note"],
  ) {
    this.#loop = loop;
    this.#member = member;
    this.#large = new LargeWrites(leader, note);
  }

  get isPaused(): boolean {
    return this.#pause !== null;
  }

  get hasWaiting(): boolean {
    return this.#submitted.length > 0 || this.#admitted.size > 0;
  }

  /** From now on, `prepare` makes the txns. */
  open(prepare: Prepare): void {
    this.#prepare = prepare;
  }

  /** The role has ended: nothing more is ordered. */
  close(): void {
    this.#prepare = null;
  }

  /** Requests wait until {@link resume}. */
  pause(): void {
    this.#pause = new Pause();
  }

  resume(now: Instant): void {
    const waited = this.#pause?.waiting ?? [];
    this.#pause = null;
    this.order(waited, now);
  }

  /** Keeps a request of this server for {@link orderSubmitted}. */
  submit(request: Request): void {
    this.#submitted.push(request);
  }

  orderSubmitted(now: Instant): void {
    this.order(this.#submitted.splice(0), now);
  }

  /** A txn that changes nothing, with the next zxid; null when the role has ended. */
  emptyTxn(now: Instant): Txn | null {
    const request = { sessionId: 0n, cxid: 0, op: OpCode.error, body: NOTHING, auth: [] };
    return this.#prepare?.prepare({ ...request, owner: LOCAL }, now) ?? null;
  }

  /** The learners have said how large a write they can read. */
  measured(now: Instant): void {
    this.order(this.#large.measured(), now);
  }

  /** The txns up to this zxid are committed and in the tree. */
  applied(upTo: Zxid): void {
    this.#prepare?.applied(upTo);
  }

  order(requests: readonly Request[], now: Instant): void {
    for (const request of requests) {
      if (this.#prepare === null) return;
      const sizeLimit = this.#admit(request);
      if (sizeLimit === null) continue;
      this.#admitted.push(request);
      this.#sizeLimits.push(sizeLimit);
    }
    if (!this.isPaused) this.#propose(now);
  }

  /** Proposes the writes together. A sync keeps its place among them. */
  #propose(now: Instant): void {
    const loop = this.#loop;
    const admitted = this.#admitted;
    let txns: Txn[] = [];
    let change: MembershipChange | null = null;
    for (let request = admitted.first(); request !== undefined; request = admitted.first()) {
      const prepare = this.#prepare;
      if (prepare === null) return;
      if (prepare.room.delays(request.op)) break;
      admitted.shift();
      const sizeLimit = this.#sizeLimits.shift();
      const learner = request.owner instanceof ConnectedLearner ? request.owner : null;
      if (request.op === OpCode.sync) {
        if (txns.length > 0) loop.step({ type: "proposed", txns, change }, now);
        txns = [];
        loop.step({ type: "syncAsked", link: learner?.link }, now);
        continue;
      }
      const txn = prepare.prepare(request, now, sizeLimit);
      txns.push(txn);
      if (learner !== null) learner.lastRequested = txn.header.zxid;
      if (txn.header.type === OpCode.reconfig) {
        change = this.#member.reconfigProposed(configOf(txn)); // another one is refused from now on
      }
    }
    if (txns.length > 0) loop.step({ type: "proposed", txns, change }, now);
  }

  /** Null when the request must wait; else the size limit of its txn, if it is not the usual one. */
  #admit(request: Request): number | undefined | null {
    if (this.#pause === null) return this.#large.roomFor(request, this.#measure);
    this.#pause.hold(request);
    return null;
  }

  readonly #measure = (size: number): void => this.#loop.step({ type: "measure", size });
}
