// Reads single fields of a reply about a znode, without decoding the whole record.

import type { SessionId } from "../../../base/ids.ts";
import { i32, i64 } from "../packets/bytes.ts";
import type { Piece } from "../packets/piece.ts";
import { REPLY_HEADER } from "./client_messages.ts";
import { STAT_BYTES, textAt } from "./parts.ts";

/** The places of some fields in a Stat. */
export const STAT = {
  czxid: 0,
  ctime: 16,
  ephemeralOwner: 44,
  dataLength: 52,
  numChildren: 56,
} as const;

/** Exact for epochs below 2^21. */
export const zxidNumber = (high: number, low: number): number => high * 2 ** 32 + (low >>> 0);

/** The place of the Stat with which a reply ends; -1 if the capture lacks it. */
export const statAt = ({ start, end, size }: Piece): number =>
  end - start !== size || size < REPLY_HEADER + STAT_BYTES ? -1 : end - STAT_BYTES;

/** The ephemeralOwner in that Stat; null for another kind of znode. */
export function ownerIn(reply: Piece): SessionId | null {
  const [{ bytes }, stat] = [reply, statAt(reply)];
  const at = stat + STAT.ephemeralOwner;
  return stat < 0 || (i32(bytes, at) === 0 && i32(bytes, at + 4) === 0) ? null : i64(bytes, at);
}

/** Curator writes its host's address into the znode of a lock. Other data is not shown. */
export function addressIn({ bytes, start, end }: Piece): string | null {
  const data = textAt(bytes, start + REPLY_HEADER, Math.min(end, start + REPLY_HEADER + 20)) ?? "";
  return /^(?!127\.)\d+(\.\d+){3}$/.test(data) ? data : null;
}
