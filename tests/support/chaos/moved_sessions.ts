// A client gets no reply from the old server of a session that has moved: the leader refuses the
// write with SESSIONMOVED, and the server closes the connection. A Java server may still send the
// replies to the reads after that write, so its client gets a reply out of order (client.md 2.6).
// The refusal is in the members' transaction logs, which distinguishes this case from a real error.

import { join } from "node:path";
import { Input } from "../../../lib/codec/bytes/input.ts";
import type { SessionId } from "../../../lib/base/ids.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { readTxnHeader } from "../../../lib/codec/records/txn.ts";
import { LogReader } from "../../../lib/server/store/log/reader.ts";
import { filesOf, LOG } from "../../../lib/server/store/names.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { decodeTxn, type TxnBody } from "../../../lib/codec/txn/txn.ts";
import { type MixedEnsemble, OURS } from "../servers/mixed_ensemble.ts";

/** A client got a reply while the one to an earlier request was missing. */
export interface Overtaken {
  readonly session: SessionId;
  /** The xid of the earlier request. */
  readonly next: unknown;
  /** The kind of the server that replied. */
  readonly kind: string;
  readonly what: string;
}

/** The replies out of order that no moved session on a Java server explains. */
export function unexplained(made: MixedEnsemble, seen: readonly Overtaken[]): string[] {
  if (seen.length === 0) return [];
  const refused = refusedAsMoved(made);
  return seen
    .filter(({ session, next, kind }) => kind === OURS || !refused.has(`${session} ${next}`))
    .map(({ what }) => what);
}

/** Session and xid of each write that a leader refused because the session had moved. */
function refusedAsMoved(made: MixedEnsemble): Set<string> {
  const found = new Set<string>();
  const disk = new HostDisk();
  for (const { dataDir } of made.seats) {
    for (const { path } of filesOf(disk, join(dataDir, "version-2"), LOG)) {
      const reader = new LogReader(disk, path);
      for (let record = reader.next(); record !== null; record = reader.next()) {
        const { type, clientId, cxid } = readTxnHeader(new Input(record.entry));
        if (type !== OpCode.error && type !== OpCode.multi) continue;
        if (isMoved(decodeTxn(record.entry).body)) found.add(`${clientId} ${cxid}`);
      }
    }
  }
  return found;
}

const isMoved = (body: TxnBody): boolean =>
  body.kind === "multi"
    ? body.parts.some((part) => isMoved(part.body))
    : body.kind === "error" && body.record.err === ErrorCode.SESSIONMOVED;
