// A server whose faults a team would put into a file of known failures, and ways to combine faults.

import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { changes, changesHeader } from "../../conform/faults.ts";
import type { Fault } from "./faulty_server.ts";

/** All these faults of replies and connect responses at once. */
export const together = (...faults: readonly Fault[]): Fault => ({
  connected: faults.find((fault) => fault.connected !== undefined)?.connected,
  closes: (reply) => faults.some((fault) => fault.closes?.(reply) === true),
  reply: (reply, request) =>
    faults.reduce(
      (replies, fault) => replies.flatMap((one) => fault.reply?.(one, request) ?? [one]),
      [reply],
    ),
});

/** Sends error `to` in place of `from`, whenever `isDue` says so. */
export const confuses = (from: number, to: number, isDue = () => true): Fault =>
  changesHeader((reply) => reply.header.err === from && isDue(), { err: to });

export const NO_FLAG: Fault = { connected: (response) => ({ response, readOnly: null }) };

/** Faults that always show, one with a value that is new each time, and one that `isDue` decides. */
export function knownDifferences(isDue: () => boolean): Fault {
  let count = 100;
  return together(
    NO_FLAG,
    confuses(ErrorCode.NODEEXISTS, ErrorCode.SYSTEMERROR),
    changes(OpCode.setData, ({ stat }) => ({ stat: { ...stat, version: count++ } })),
    confuses(ErrorCode.NOTEMPTY, ErrorCode.APIERROR, isDue),
  );
}

/** A bug that the file does not have. */
export const NEW_BUG = confuses(ErrorCode.NOCHILDRENFOREPHEMERALS, ErrorCode.BADARGUMENTS);
