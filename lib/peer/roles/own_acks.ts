// Measures how long this member takes to acknowledge proposals: from the creation of a txn on the
// leader until it is in our log. Txns of the same millisecond share one entry of its queue.
//
// Must agree with AckRequestProcessor, SendAckRequestProcessor and Leader.processAck.

import { Deque } from "../../base/deque.ts";
import { minOf, numberOf, type Sid, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../ports.ts";
import type { Tally } from "../../server/stats.ts";
import type { Txn } from "../../txn/txn.ts";
import type { RoleContext } from "./role.ts";

/**
 * Adds the time since a txn was created. It is negative if the clocks differ, and then not counted.
 */
export function addAge(tally: Tally, txn: Txn, wall: Millis): void {
  addSince(tally, numberOf(txn.header.time), wall);
}

function addSince(tally: Tally, time: Millis, wall: Millis): void {
  if (wall >= time) tally.add(wall - time);
}

/**
 * Counts how long one voter takes to acknowledge: every 1000th txn, unless
 * `leader.ackLoggingFrequency` says otherwise.
 */
export class AckSample {
  readonly #latency: Tally;
  readonly #every: bigint;

  /** `every`: 0 for none. */
  constructor(context: RoleContext, sid: Sid, every: number) {
    this.#latency = context.keyed("ack_latency", String(sid));
    this.#every = BigInt(every);
  }

  /** The zxids from `first` to `last` that belong to the sample. */
  within(first: Zxid, last: Zxid): Zxid[] {
    const every = this.#every;
    const zxids: Zxid[] = [];
    if (every <= 0n) return zxids;
    for (let zxid = last - last % every; zxid >= first; zxid -= every) zxids.push(zxid);
    return zxids;
  }

  /** `time` is that of the txn. */
  add(time: bigint, wall: Millis): void {
    addSince(this.#latency, numberOf(time), wall);
  }
}

/** Txns with consecutive zxids and the same time. */
interface Run {
  readonly time: bigint;
  first: Zxid;
  last: Zxid;
}

export class OwnAcks {
  readonly #latency: Tally;
  readonly #sampled: AckSample | null;
  readonly #unflushed = new Deque<Run>();

  /** `sampled`: for a leader, whose own acks are counted with those of all voters. */
  constructor(context: RoleContext, sampled: AckSample | null) {
    this.#latency = context.tally("proposal_ack_creation_latency");
    this.#sampled = sampled;
  }

  logged({ header: { zxid, time } }: Txn): void {
    const run = this.#unflushed.last();
    if (run !== undefined && run.time === time && zxid === run.last + 1n) run.last = zxid;
    else this.#unflushed.push({ time, first: zxid, last: zxid });
  }

  durable(upTo: Zxid, wall: Millis): void {
    for (let run = this.#unflushed.first(); run !== undefined; run = this.#unflushed.first()) {
      const last = minOf(run.last, upTo);
      if (last < run.first) return;
      const time = numberOf(run.time);
      for (let i = numberOf(last - run.first); i >= 0; i--) addSince(this.#latency, time, wall);
      for (const _ of this.#sampled?.within(run.first, last) ?? []) {
        this.#sampled?.add(run.time, wall);
      }
      run.first = last + 1n;
      if (last < run.last) return;
      this.#unflushed.shift();
    }
  }
}
