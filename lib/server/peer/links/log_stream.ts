// Sends a learner one part of its backlog from the log on disk, as fast as its link takes it
// (quorum.md 6.12). It writes whole packets, so PINGs may come between them.

import type { Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import type { LeaderEffect } from "../../zab/leader/events.ts";
import { missedPackets } from "../../zab/serving/backlog.ts";
import type { PacketLink } from "./packet_link.ts";
import { SLICE_BYTES, type StreamState } from "./sync_stream.ts";

export interface LogSource {
  durable(): Zxid;
  /** As LogTail.read; null when that fails. */
  read(first: Zxid, last: Zxid, done: (txns: Txn[] | null) => void): void;
}

export class LogStream {
  readonly #part: LeaderEffect & { type: "streamLog" };
  readonly #wire: PacketLink;
  readonly #log: LogSource;
  readonly #ready: () => void;
  #next: Zxid;
  /** Read but not sent, newest first. Null: the log could not be read. */
  #txns: Txn[] | null = [];
  #isReading = false;
  /** When the other side last received bytes. */
  movedAt: Millis;

  /** `ready` is called when the disk has answered. */
  constructor(
    part: LeaderEffect & { type: "streamLog" },
    wire: PacketLink,
    log: LogSource,
    now: Millis,
    ready: () => void,
  ) {
    this.#ready = ready;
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
    if (!this.#isReading && this.#txns?.length === 0 && this.#next <= last) this.#read();
    if (this.#isReading) return "waiting";
    if (this.#txns === null) return "gap";
    for (let txn = this.#txns.pop(); txn !== undefined; txn = this.#txns.pop()) {
      for (const packet of missedPackets(form, txn, null)) wire.send(packet);
      this.#next += 1n;
      if (wire.out.size >= SLICE_BYTES && !wire.flush()) return "waiting";
    }
    return this.#next > last ? "done" : "more";
  }

  #read(): void {
    this.#isReading = true;
    this.#log.read(this.#next, this.#part.last, (txns) => {
      this.#isReading = false;
      this.#txns = txns?.reverse() ?? null;
      this.#ready();
    });
  }
}
