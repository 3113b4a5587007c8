// A place in the history of an ensemble. A zxid alone does not name one: an ensemble that was made
// anew, or put back to an older state, uses the same zxids again.

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Txn } from "../../codec/txn/txn.ts";

export interface Bookmark {
  readonly zxid: Zxid;
  /** Null: the transaction at this zxid was not seen. */
  readonly stamp: Stamp | null;
}

/** Tells a transaction from others with its zxid. */
export interface Stamp {
  /** A leader sends the transaction to a learner that reports this zxid. */
  readonly before: Zxid;
  readonly time: bigint;
  readonly session: SessionId;
}

export const markAt = (zxid: Zxid): Bookmark => ({ zxid, stamp: null });

export const markOf = ({ header }: Txn, before: Zxid): Bookmark => ({
  zxid: header.zxid,
  stamp: { before, time: header.time, session: header.clientId },
});

export const isMarked = ({ header }: Txn, { zxid, stamp }: Bookmark): boolean =>
  header.zxid === zxid && header.time === stamp?.time && header.clientId === stamp.session;
