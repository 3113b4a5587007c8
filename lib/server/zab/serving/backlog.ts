// What a learner has missed since its sync was planned, in the order in which it must get it. A few
// megabytes of commits stay in memory. Of the others only the zxids are kept, and they are read from
// the log on disk when their turn comes (quorum.md 6.12).
//
// Java's LearnerHandler queues all of them in memory.

import { Deque } from "../../../base/deque.ts";
import type { Sid, Zxid } from "../../../base/ids.ts";
import type { QuorumPacket } from "../../../codec/records/quorum.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import { makeTxn, type Txn } from "../../../codec/txn/txn.ts";
import { commitPacket, informPacket, txnPacket } from "../../../codec/wire/packets.ts";

/** The memory of an entry beside the bytes of its txn, roughly. */
const ENTRY_BYTES = 256;
/** A backlog that is being sent may grow to twice its smallest size, and by this much more. */
const SETBACK_BYTES_MAX = 256 << 20;
/** Memory for the entries that the log does not have: answers, and the leaders of reconfigs. */
const UNLOGGED_BYTES_MAX = 64 << 20;

export type Missed =
  & { bytes: number }
  & (
    /** `designated`: the leader after a reconfig, else null. */
    | { readonly kind: "txn"; readonly txn: Txn; readonly designated: Sid | null }
    /** Consecutive txns that are only in the log. */
    | { readonly kind: "log"; readonly first: Zxid; last: Zxid }
    /** An answer that must not overtake the commits before it. */
    | { readonly kind: "answer"; readonly packet: QuorumPacket }
  );

export class Backlog {
  readonly #bytesMax: number;
  readonly #entries = new Deque<Missed>();
  #bytes = 0;
  #bytesInMemory = 0;
  /** The smallest size since sending began. */
  #bytesLeast = Infinity;

  /** `bytesMax` limits the txns in memory, and each part of the log. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** True when the learner falls further behind, although it is sent all that its link takes. */
  get isHopeless(): boolean {
    return this.#bytes > 2 * this.#bytesLeast + SETBACK_BYTES_MAX ||
      this.#bytesInMemory > this.#bytesMax + UNLOGGED_BYTES_MAX;
  }

  addTxn(txn: Txn, designated: Sid | null): void {
    const bytes = txn.bytes.length + ENTRY_BYTES;
    if (designated !== null || this.#bytesInMemory + bytes <= this.#bytesMax) {
      return this.#push({ kind: "txn", txn, designated, bytes });
    }
    const { zxid } = txn.header;
    const part = this.#entries.last();
    if (part?.kind !== "log" || part.last + 1n !== zxid || part.bytes > this.#bytesMax) {
      return this.#push({ kind: "log", first: zxid, last: zxid, bytes });
    }
    part.last = zxid;
    part.bytes += bytes;
    this.#bytes += bytes;
  }

  addAnswer(packet: QuorumPacket): void {
    this.#push({ kind: "answer", packet, bytes: ENTRY_BYTES });
  }

  /** Removes the oldest entry; null when there is none. */
  take(): Missed | null {
    const entry = this.#entries.shift() ?? null;
    if (entry !== null) this.#count(entry, -1);
    this.#bytesLeast = entry === null ? Infinity : Math.min(this.#bytesLeast, this.#bytes);
    return entry;
  }

  #push(entry: Missed): void {
    this.#entries.push(entry);
    this.#count(entry, 1);
  }

  #count({ kind, bytes }: Missed, sign: 1 | -1): void {
    this.#bytes += sign * bytes;
    if (kind !== "log") this.#bytesInMemory += sign * bytes;
  }
}

/** Where a missed txn is sent: before NEWLEADER in a DIFF or after a SNAP, or after UPTODATE. */
export type MissedForm = "diff" | "snap" | "follower" | "observer";

/**
 * The packets for a missed txn. A SNAP was written while the tree changed, and the txns after it
 * make it exact. Digests do not match before the last of them, so they are sent without digests
 * (H-L26; 3.9.5 compares them there).
 */
export function missedPackets(form: MissedForm, txn: Txn, designated: Sid | null): QuorumPacket[] {
  if (form === "observer") return [informPacket(txn, designated)];
  const { header } = txn;
  return [
    txnPacket(PacketType.PROPOSAL, form === "snap" ? makeTxn(header, txn.body, null) : txn),
    commitPacket(header.zxid, form === "follower" ? designated : null),
  ];
}
