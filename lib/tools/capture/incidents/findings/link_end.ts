// The facts about the end of a link between a leader and a learner, as one value. The rules about
// members read this value, and no field of TCP.

import type { Connection } from "../../connection.ts";
import { stallOf } from "../../packets/trouble.ts";

/** A machine that is up acknowledges a FIN within this time. */
const ANSWER_NS = 1e9;

export interface LinkEnd {
  /** Null if the link outlasts the capture. */
  readonly closer: "leader" | "learner" | null;
  /** Its first packet, its close (Infinity while it is open), and its last packet. */
  readonly began: number;
  readonly closed: number;
  readonly lastPacket: number;
  /** When each end last sent bytes; -Infinity if it never did. */
  readonly leaderHeard: number;
  readonly learnerHeard: number;
  /** Since when TCP repeated bytes that stayed without acknowledgement; null if it never did. */
  readonly stalled: number | null;
  /** A reset closed it that came another way than the other packets of its side. */
  readonly isForeignReset: boolean;
  /** The other machine acknowledged the close. */
  readonly isAnswered: boolean;
  /** TCP repeated the last bytes or the FIN of one side. */
  readonly isResending: boolean;
  /** The learner's machine has not acknowledged all bytes of the leader. */
  readonly hasBacklog: boolean;
}

export function linkEndOf({ flow, heard, clientSide, serverSide }: Connection): LinkEnd {
  const { closer, closeTime, halves } = flow;
  const stalls = halves.flatMap((half) => stallOf(half)?.from ?? []);
  const { next, acked, isAckKnown } = halves[serverSide];
  return {
    closer: closer === null ? null : closer === serverSide ? "leader" : "learner",
    began: flow.firstTime,
    closed: closeTime,
    lastPacket: flow.lastTime,
    leaderHeard: heard[serverSide],
    learnerHeard: heard[clientSide],
    stalled: stalls.length === 0 ? null : Math.min(...stalls),
    isForeignReset: flow.isResetForeign,
    isAnswered: flow.answerTime - closeTime < ANSWER_NS,
    // A packet that was captured twice comes sooner.
    isResending: halves.some(({ resentTime }, side) => resentTime - heard[side] > ANSWER_NS / 2),
    hasBacklog: isAckKnown && ((next - acked) | 0) > 1,
  };
}
