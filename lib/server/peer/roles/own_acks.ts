// Measures how long this member takes to acknowledge proposals: from the creation of a txn on the
// leader until it is in our log. Txns of the same millisecond share one entry of its queue.
//
// Must agree with AckRequestProcessor, SendAckRequestProcessor and Leader.processAck.

import { Deque } from "../../../base/deque.ts";
import { minOf, numberOf, type Sid, type Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Tally } from "../../requests/stats.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { RoleContext } from "./role.ts";

/** Adds the age of each txn. Consecutive txns of the same millisecond need only one call. */
export function addAges(tally: Tally, txns: readonly Txn[], wall: Millis): void {
  for (let start = 0, end = 0; start < txns.length; start = end) {
    const { time } = txns[start].header;
    do end += 1; while (end < txns.length && txns[end].header.time === time);
    addSince(tally, time, wall, end - start);
  }
}

/** The age is negative if the clocks differ, and then not counted. */
function addSince(tally: Tally, time: bigint, wall: Millis, times: number): void {
  const age = wall - numberOf(time);
  if (age >= 0) tally.add(age, times);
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
    addSince(this.#latency, time, wall, 1);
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

  logged(txns: readonly Txn[]): void {
    let run = this.#unflushed.last();
    for (const { header: { zxid, time } } of txns) {
      if (run !== undefined && run.time === time && zxid === run.last + 1n) run.last = zxid;
      else this.#unflushed.push(run = { time, first: zxid, last: zxid });
    }
  }

  durable(upTo: Zxid, wall: Millis): void {
    for (let run = this.#unflushed.first(); run !== undefined; run = this.#unflushed.first()) {
      const last = minOf(run.last, upTo);
      if (last < run.first) return;
      addSince(this.#latency, run.time, wall, numberOf(last - run.first) + 1);
      for (const _ of this.#sampled?.within(run.first, last) ?? []) {
        this.#sampled?.add(run.time, wall);
      }
      run.first = last + 1n;
      if (last < run.last) return;
      this.#unflushed.shift();
    }
  }
}
