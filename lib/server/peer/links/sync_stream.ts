// Syncs one learner over its link: sends DIFF with its txns, TRUNC, or SNAP with the tree. It sends
// in slices, so that only a few bytes are unsent at any time (quorum.md 6.4). The plan says what to
// send.
//
// Must agree with Java's LearnerHandler and LearnerSnapshot: the order of packets, the bytes of the
// snapshot and its signature.

import type { Millis } from "../../../base/time.ts";
import type { TreeDump } from "../../tree/dump.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import { SNAPSHOT_SIGNATURE } from "../../../codec/wire/learner.ts";
import { writeBare, writeTxnPacket } from "../../../codec/wire/payloads.ts";
import type { CatchUpPlan } from "../../zab/serving/catch_up.ts";
import type { PacketLink } from "./packet_link.ts";

/** The approximate size of a slice: a turn must stay short. */
export const SLICE_BYTES = 256 << 10;

export type StreamState =
  /** There is more to write, and it may be written at once. */
  | "more"
  /** There is more to write when the link has drained, or when the disk has answered. */
  | "waiting"
  | "done"
  /** The logs do not join: the learner needs a snapshot, on another link. */
  | "gap";

export class SyncStream {
  readonly #plan: CatchUpPlan;
  readonly #wire: PacketLink;
  readonly #dump: TreeDump | null;
  readonly #hasNextTxn: () => boolean;
  #hasBegun = false;
  /** When the other side last received bytes. */
  movedAt: Millis;

  /**
   * `dump`: of the tree as it was when a SNAP was planned. `hasNextTxn`: false while the next txn of
   * a DIFF is being read from disk.
   */
  constructor(
    plan: CatchUpPlan,
    wire: PacketLink,
    dump: TreeDump | null,
    now: Millis,
    hasNextTxn: () => boolean = () => true,
  ) {
    this.#hasNextTxn = hasNextTxn;
    this.#plan = plan;
    this.#wire = wire;
    this.#dump = dump;
    this.movedAt = now;
  }

  /** Writes the next slice. */
  run(now: Millis): StreamState {
    this.movedAt = now;
    if (!this.#hasBegun) this.#begin();
    const state = this.#slice();
    // This TRUNC must share a write with the txn that the leader adds next (quorum.md 6.11).
    if (this.#plan.syncMode === "cut") return state;
    const hasRoom = this.#wire.flush();
    return state === "more" && !hasRoom ? "waiting" : state;
  }

  #begin(): void {
    this.#hasBegun = true;
    const { out } = this.#wire;
    const plan = this.#plan;
    switch (plan.syncMode) {
      case "diff":
        return writeBare(out, PacketType.DIFF, plan.zxid);
      case "trunc":
      case "cut":
        return writeBare(out, PacketType.TRUNC, plan.zxid);
      case "snap":
        return writeBare(out, PacketType.SNAP, plan.upTo);
    }
  }

  #slice(): StreamState {
    const plan = this.#plan;
    const { out } = this.#wire;
    if (plan.syncMode === "trunc" || plan.syncMode === "cut") return "done";
    if (plan.syncMode === "snap") {
      if (this.#dump === null || !this.#dump.fill(out, SLICE_BYTES)) return "more";
      out.ustring(SNAPSHOT_SIGNATURE);
      return "done";
    }
    while (out.size < SLICE_BYTES) {
      if (!this.#hasNextTxn()) return "waiting";
      const txn = plan.txns.next();
      if (txn === null) return "done";
      if (txn === "gap") return "gap";
      const { zxid } = txn.header;
      writeTxnPacket(out, PacketType.PROPOSAL, zxid, txn.bytes);
      writeBare(out, PacketType.COMMIT, zxid);
    }
    return "more";
  }
}
