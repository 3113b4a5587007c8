// Reads and checks the first packet of a learner: its identity, its accepted epoch, and whether it
// can be served at all. learners.ts continues with its link.
//
// Must agree with the beginning of Java's LearnerHandler.run (quorum.md 5.3).

import { Fault } from "../../../base/errors.ts";
import { type Epoch, epochOf, hex, type Sid } from "../../../base/ids.ts";
import type { LearnerInfo, QuorumPacket } from "../../../codec/records/quorum.ts";
import { PacketType } from "../../../codec/txn/opcodes.ts";
import { readLearnerInfo } from "../../../codec/wire/payloads.ts";
import type { LeaderState } from "../leader/state.ts";
import { misplaced, PROTOCOL_VERSION } from "../../../codec/wire/packets.ts";

/** The sid of a learner that sends none, and of an observer where only voters count. */
export const UNNAMED: Sid = -1n;
/** What counts for a first packet without a sid (quorum.md 5.3). */
const NO_INFO: LearnerInfo = { serverid: UNNAMED, protocolVersion: 1, configVersion: 0n };

/** The last epoch whose zxids are positive. */
const EPOCH_MAX: Epoch = 0x7fffffffn;
/**
 * A larger jump of the accepted epoch is refused. Any connection may claim an epoch, epochs have 32
 * bits, and one packet could use them up for the whole ensemble (H-F18). Java accepts every epoch.
 */
const EPOCH_GAP_MAX: Epoch = 1n << 16n;

export interface Hello {
  readonly sid: Sid;
  readonly isObserver: boolean;
  readonly acceptedEpoch: Epoch;
}

/** Faults: PROTOCOL or UNSUPPORTED when the learner cannot be served. */
export function readHello(packet: QuorumPacket, state: LeaderState): Hello {
  const { type, data } = packet;
  if (type !== PacketType.FOLLOWERINFO && type !== PacketType.OBSERVERINFO) {
    throw misplaced(packet, "as the first packet");
  }
  const { serverid: sid, protocolVersion, configVersion } = data === null || data.length < 8
    ? NO_INFO
    : readLearnerInfo(data).info;
  if (sid === state.options.sid) {
    throw new Fault("PROTOCOL", `a learner reports the sid of this server, ${sid}`, {
      hint: "give each server its own myid; otherwise its acks would count as ours",
    });
  }
  if (protocolVersion < PROTOCOL_VERSION) {
    const protocol = protocolVersion.toString(16);
    throw new Fault("UNSUPPORTED", `protocol 0x${protocol} of server ${sid}`, {
      hint: "only Zab 1.0 is supported, which ZooKeeper uses since 3.4",
    });
  }
  // The last-seen one is in our history, so it follows all that were committed before.
  const { committed, lastSeen } = state.quorums;
  const ours = (lastSeen ?? committed).membership.version;
  if (configVersion > ours) {
    throw new Fault(
      "PROTOCOL",
      `server ${sid} has the newer configuration ${hex(configVersion)}, ours is ${hex(ours)}`,
      { hint: "let that server lead, or give it this configuration" },
    );
  }
  const acceptedEpoch = epochOf(packet.zxid);
  if (acceptedEpoch >= EPOCH_MAX || acceptedEpoch > state.promised + EPOCH_GAP_MAX) {
    throw new Fault("PROTOCOL", `server ${sid} has accepted epoch ${acceptedEpoch}`, {
      hint:
        `more than ${EPOCH_GAP_MAX} above ours, ${state.promised}; check its acceptedEpoch file`,
    });
  }
  return { sid, isObserver: type === PacketType.OBSERVERINFO, acceptedEpoch };
}
