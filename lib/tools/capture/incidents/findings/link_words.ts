// Guesses why the link between a learner and its leader has ended, from what came just before.

import { PacketType } from "../../../../codec/txn/opcodes.ts";
import { AT_ONCE_NS } from "../failures/connection_failure.ts";
import { type Advice, FOREIGN_RESET, span } from "./finding.ts";
import type { Link } from "./link.ts";

/** `more` is what else the capture shows. */
type Reason = Advice & { readonly more?: string };

/** A server that closes its connections at this time and then refuses new ones has ended. */
export type HasEnded = (name: string, time: number) => boolean;

export const PROCESS_ENDED: Advice = {
  guess: "its process ended, because its ports then refused connections",
  check: "the end of its log, dmesg for a lack of memory, and its disk",
};

export const isClosedByLeader = ({ end }: Link): boolean => end.closer === "leader";

export function closerWords(link: Link): string {
  const isByLeader = isClosedByLeader(link);
  return link.end.isForeignReset
    ? `the connection was reset from ${isByLeader ? "the leader's" : "its"} side`
    : `${isByLeader ? "the leader" : "it"} closed the connection`;
}

/** The receiver of a large packet has closed the connection at once. */
export function tooLarge(link: Link): Reason | null {
  const { large, end } = link;
  const isAtOnce = large !== null && end.closed - large.time < AT_ONCE_NS;
  if (!isAtOnce || large.isLearner !== isClosedByLeader(link)) return null;
  return {
    more: `, right after a packet of ${large.size} bytes`,
    guess: "the packet exceeds its receiver's jute.maxbuffer, or the receiver ran out of memory",
    check: "that jute.maxbuffer is the same on all members, and the end of the receiver's log",
  };
}

export function whyNotSynced(link: Link): Reason {
  const { step, epoch, acceptedEpoch } = link;
  const isByLeader = isClosedByLeader(link);
  if (link.end.isForeignReset) return FOREIGN_RESET;
  if (step === PacketType.LEADERINFO && acceptedEpoch > epoch) {
    return {
      more: `, with epoch ${epoch}, but the learner had accepted epoch ${acceptedEpoch}`,
      guess: "its data is from another ensemble, or the others were set back",
      check: "acceptedEpoch and currentEpoch in the dataDir of each member",
    };
  }
  if (step === PacketType.FOLLOWERINFO || step === PacketType.OBSERVERINFO) {
    return {
      guess: "the leader has no quorum yet, cannot store the new epoch, requires SASL or TLS, or " +
        "has an older configuration",
      check: "the leader's log and dataDir, quorum.auth.serverRequireSasl and sslQuorum",
    };
  }
  if (step === PacketType.LEADERINFO) {
    return {
      guess: "the learner cannot store the new epoch",
      check: "the space and the rights of its dataDir",
    };
  }
  if (step === PacketType.ACKEPOCH) {
    return {
      guess:
        "the learner is ahead of the leader, the leader has no quorum, or too many sync at once",
      check: "the leader's log, and leader.maxConcurrentSnapSyncs",
    };
  }
  if (link.end.stalled !== null) return whyLeft(link);
  const late = "the sync takes longer than initLimit, because the data is large or the link or " +
    "the learner's disk is slow";
  const limit = "initLimit and tickTime, against the size of a snapshot";
  if (isByLeader && link.end.closed - link.end.began < AT_ONCE_NS) {
    return {
      guess: "the leader ended or gave up, or wants to sync this learner in another way",
      check: "the leader's log",
    };
  }
  if (isByLeader) return { guess: late, check: limit };
  const isQuick = link.end.closed - link.end.leaderHeard < AT_ONCE_NS;
  return tooLarge(link) ?? {
    guess: isQuick
      ? "the learner cannot take the data: its disk or heap is full, or a znode exceeds its " +
        `jute.maxbuffer; or ${late}`
      : `${late}; or the learner cannot store the data`,
    check: `the learner's log, and ${limit}`,
  };
}

export function whyLeft(link: Link): Reason {
  const { end, silenceMax, pinged } = link;
  const pauses = "its garbage collection, swap and fsync times, against syncLimit";
  const isByLeader = isClosedByLeader(link);
  if (end.isForeignReset) return FOREIGN_RESET;
  if (end.stalled !== null) {
    const guess = "the network failed, because TCP had to repeat the same bytes before";
    return { guess, check: "the network between it and the leader" };
  }
  const silence = end.closed - (isByLeader ? end.learnerHeard : end.leaderHeard);
  if (silence > silenceMax && silence < Infinity) {
    return {
      more: `, after ${span(silence)} without a packet of the other`,
      guess: `the ${isByLeader ? "learner" : "leader"} was paused or cut off`,
      check: pauses,
    };
  }
  const waited = end.closed - link.proposed;
  if (isByLeader && waited > AT_ONCE_NS && !(end.closed - pinged > silenceMax)) {
    return {
      more: `, when a proposal had waited ${span(waited)} for its ACK`,
      guess: "the learner's disk is slow or hangs, because it still answered pings",
      check: "its fsync times, against syncLimit",
    };
  }
  if (!isByLeader && silence > AT_ONCE_NS && silence < Infinity) {
    return {
      more: `, ${span(silence)} after the leader's last packet`,
      guess: "its tickTime times syncLimit is shorter than the time between the leader's pings; " +
        "or it ended, or a proxy closed it",
      check: "that all members have the same tickTime and syncLimit, and that member's log",
    };
  }
  return tooLarge(link) ?? {
    guess: isByLeader
      ? "the leader ended or gave up, the learner was too slow for syncLimit, or a proxy closed it"
      : "it ended or was restarted, could not write to its disk, or a proxy closed it",
    check: `the log of ${isByLeader ? "the leader" : "that member"} at that time`,
  };
}
