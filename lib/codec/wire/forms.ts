// The choices between forms of a message that Jute cannot express, as tables. payloads.ts,
// layout.ts and the dissector for Wireshark use the same rows.

import type { Shape } from "../bytes/shape.ts";
import * as txns from "../records/txn.ts";
import { PacketType } from "../txn/opcodes.ts";

/** How many fields a notification and a LearnerInfo have, by their length. */
export const NOTIFICATION_FIELDS = { 28: 4, 36: 5, 40: 6, 44: 7 } as const;
export const LEARNER_INFO_FIELDS = { 8: 1, 12: 2, 20: 3 } as const;

/** What the data of a packet holds. Other packets have none. */
export const PAYLOAD_FORMS = {
  [PacketType.FOLLOWERINFO]: "learnerInfo",
  [PacketType.OBSERVERINFO]: "learnerInfo",
  [PacketType.LEADERINFO]: "leaderInfo",
  [PacketType.ACKEPOCH]: "ackEpoch",
  [PacketType.NEWLEADER]: "config",
  [PacketType.PROPOSAL]: "txn",
  [PacketType.INFORM]: "txn",
  [PacketType.COMMITANDACTIVATE]: "activate",
  [PacketType.INFORMANDACTIVATE]: "activateTxn",
  [PacketType.PING]: "touched",
  [PacketType.REVALIDATE]: "revalidate",
  [PacketType.REQUEST]: "request",
} as const;

/** The body of a txn by the name of its op, in its newest form. */
export const TXN_SHAPES = {
  create: txns.CreateTxnShape,
  create2: txns.CreateTxnShape,
  createContainer: txns.CreateContainerTxnShape,
  createTTL: txns.CreateTTLTxnShape,
  delete: txns.DeleteTxnShape,
  deleteContainer: txns.DeleteTxnShape,
  setData: txns.SetDataTxnShape,
  reconfig: txns.SetDataTxnShape,
  setACL: txns.SetACLTxnShape,
  check: txns.CheckVersionTxnShape,
  createSession: txns.CreateSessionTxnShape,
  closeSession: txns.CloseSessionTxnShape,
  error: txns.ErrorTxnShape,
} as const satisfies Record<string, Shape>;
