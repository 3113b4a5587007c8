// Sends a learner one part of its backlog from the log on disk, as fast as its link takes it
// (quorum.md 6.12). It writes whole packets, so PINGs may come between them.

import type { Zxid } from "../../base/ids.ts";
import type { Millis } from "../../ports.ts";
import type { Txn } from "../../txn/txn.ts";
import type { LeaderEffect } from "../../zab/leader/events.ts";
import { missedPackets } from "../../zab/serving/backlog.ts";
import type { PacketLink } from "./packet_link.ts";
import { SLICE_BYTES, type StreamState } from "./sync_stream.ts";

export interface LogSource {
  durable(): Zxid;
  /** As LogTail.read; null when that fails. */
  read(first: Zxid, last: Zxid): Txn[] | null;
}

export class LogStream {
  readonly #part: LeaderEffect & { type: "streamLog" };
  readonly #wire: PacketLink;
  readonly #log: LogSource;
  #next: Zxid;
  /** Read but not sent, newest first. */
  #txns: Txn[] = [];
  /** When the other side last received bytes. */
  movedAt: Millis;

  constructor(
    part: LeaderEffect & { type: "streamLog" },
    wire: PacketLink,
    log: LogSource,
    now: Millis,
  ) {
    this.#part = part;
    this.#wire = wire;
    this.#log = log;
    this.#next = part.first;
    this.movedAt = now;
  }

  /** Writes until the link is full: one slice in a turn could be less than a turn commits. */
  run(now: Millis): StreamState {
    const { last, form } = this.#part;
    const wire = this.#wire;
    this.movedAt = now;
    // A quorum of others may have committed what our own disk does not have yet.
    if (!wire.flush() || this.#log.durable() < last) return "waiting";
    if (this.#txns.length === 0 && this.#next <= last) {
      const txns = this.#log.read(this.#next, last);
      if (txns === null) return "gap";
      this.#txns = txns.reverse();
    }
    for (let txn = this.#txns.pop(); txn !== undefined; txn = this.#txns.pop()) {
      for (const packet of missedPackets(form, txn, null)) wire.send(packet);
      this.#next += 1n;
      if (wire.out.size >= SLICE_BYTES && !wire.flush()) return "waiting";
    }
    return this.#next > last ? "done" : "more";
  }
}
