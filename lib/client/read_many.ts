// Several reads in one request: the protocol's multiRead (client.md 4.8).

import { ErrorCode, OpCode } from "../txn/opcodes.ts";
import { partHeader } from "../wire/multi.ts";
import { type Kind, listOf } from "./arguments.ts";
import type { Connection } from "./connection.ts";
import { ZkError } from "./errors.ts";
import { multi, namesOf, ownZnode } from "./requests.ts";
import type { Znode } from "./values.ts";

/** The path whose data, or whose children, to read. */
export type ReadPart = { readonly get: string } | { readonly children: string };

export type ReadResult =
  | Znode
  | { readonly children: string[] }
  | { readonly error: ZkError };

export const READS: Kind = listOf([
  "{ get: path } or { children: path }",
  (read) =>
    Object.keys(Object(read)).length === 1 &&
    typeof (Object(read).get ?? Object(read).children) === "string",
]);

export async function readMany(
  connection: Connection,
  reads: readonly ReadPart[],
  signal?: AbortSignal,
): Promise<ReadResult[]> {
  const parts = reads.map((read) => {
    const kind = "get" in read ? "getData" : "getChildren";
    const record = { path: "get" in read ? read.get : read.children, watch: false };
    return { kind, header: partHeader(OpCode[kind]), record } as const;
  });
  const results = await multi(connection, OpCode.multiRead, parts, signal);
  return results.map(({ kind, record }, at) => {
    if (kind === "getData") return ownZnode(record);
    if (kind === "getChildren") return { children: namesOf(record.children) };
    const code = kind === "error" ? record.err : ErrorCode.MARSHALLINGERROR;
    return { error: new ZkError(code, parts[at].record.path, "", parts[at].kind) };
  });
}
