// A multi that rejects when one of its parts fails (client.md 4.7).

import type { Stat } from "../codec/records/data.ts";
import { ErrorCode, OpCode, opName } from "../codec/txn/opcodes.ts";
import type { MultiPart } from "../codec/wire/multi.ts";
import type { Connection } from "./connection.ts";
import { nullOn, TransactionError } from "./errors.ts";
import { part } from "./parts.ts";
import { multi } from "./requests.ts";

/** The result of one part of a transaction. */
export interface PartResult {
  /** For a create, the path that the znode got. */
  readonly path: string;
  /** The stat after a set, and of a new container or znode with a TTL. */
  readonly stat: Stat | null;
}

export async function transaction(
  connection: Connection,
  parts: readonly MultiPart[],
  signal?: AbortSignal,
): Promise<PartResult[]> {
  const results = await multi(connection, OpCode.multi, parts, signal);
  return results.map((result, index) => {
    const { header, record: { path } } = parts[index];
    // The parts before the failed one are errors with the code OK.
    if (result.kind === "error" && result.record.err !== ErrorCode.OK) {
      throw new TransactionError(result.record.err, path, opName(header.type), index);
    }
    const told = result.record as Partial<PartResult> | null;
    return { path: told?.path ?? path ?? "", stat: told?.stat ?? null };
  });
}

/**
 * Waits until the server has every write that was committed before this call. A quorum must commit
 * the check, whereas a Java leader that has been replaced still answers `sync`.
 */
export async function catchUp(connection: Connection, signal?: AbortSignal): Promise<void> {
  const checked = transaction(connection, [part.check("/", -1)], signal);
  await nullOn(checked, ErrorCode.NONODE, ErrorCode.NOAUTH);
}
