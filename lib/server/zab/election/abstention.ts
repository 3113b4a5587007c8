// How a voter that may have forgotten writes tells what it still has, without voting (quorum.md 9.5).
// It names itself in a round below all others, with each bit of its epoch and zxid inverted. Every
// release answers a lower round at once, and negative numbers beat no vote.

import { type Epoch, hex, type Zxid } from "../../../base/ids.ts";
import type { Notification } from "../../../codec/records/election.ts";
import type { History } from "../leader/discovery.ts";

const NO_ROUND = -1n;

/** The fields in which an abstention differs from the sender's vote for itself. */
export const abstentionOf = (
  { currentEpoch, lastZxid }: History,
): { zxid: Zxid; peerEpoch: Epoch; round: bigint } => ({
  zxid: ~lastZxid,
  peerEpoch: ~currentEpoch,
  round: NO_ROUND,
});

/**
 * What the sender of this notification still has. Null for a vote. An abstention of 1.4.0
 * is "hidden": it has the zxid −1 and the epoch 0, whatever its sender has.
 */
export function keptIn(n: Notification): History | "hidden" | null {
  if (n.electionEpoch !== NO_ROUND || n.zxid >= 0n || n.leader < 0n) {
    return null;
  }
  return n.peerEpoch < 0n ? { currentEpoch: ~n.peerEpoch, lastZxid: ~n.zxid } : "hidden";
}

export const abstentionText = (kept: History | "hidden"): string =>
  "abstains, because it may have forgotten writes" +
  (kept === "hidden" ? "" : `; it has epoch ${kept.currentEpoch} and zxid ${hex(kept.lastZxid)}`);
