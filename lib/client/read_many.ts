// Several reads in one request: the protocol's multiRead (client.md 4.8). One request shows one
// state of the tree, so a request that the server refuses is never split.

import { ErrorCode, OpCode } from "../codec/txn/opcodes.ts";
import { partHeader } from "../codec/wire/multi.ts";
import { type Kind, listOf } from "./arguments.ts";
import type { Connection } from "./connection.ts";
import { ZkError } from "./errors.ts";
import { multi, namesOf, ownZnode } from "./requests.ts";
import type { Znode } from "./values.ts";

/** The path whose data, or whose children, to read. */
export type ReadPart = { readonly get: string } | { readonly children: string };

/** The answer to one {@link ReadPart}. */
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

/** The server does not say which of its limits it means. */
const TOO_LARGE = "the reads exceed the server's multiRead.maxOps or multiRead.maxResponseBytes; " +
  "raise that limit, or read in smaller groups if writes may happen between them";

const kindOf = (read: ReadPart) => "get" in read ? "getData" : "getChildren";
const pathOf = (read: ReadPart): string => "get" in read ? read.get : read.children;
const failure = (read: ReadPart, code: number): ReadResult => ({
  error: new ZkError(code, pathOf(read), "", kindOf(read)),
});

export async function readMany(
  connection: Connection,
  reads: readonly ReadPart[],
  signal?: AbortSignal,
): Promise<ReadResult[]> {
  const parts = reads.map((read) => {
    const kind = kindOf(read);
    const record = { path: pathOf(read), watch: false };
    return { kind, header: partHeader(OpCode[kind]), record } as const;
  });
  // An invalid path throws the same code, but here and not through the promise.
  const reply = multi(connection, OpCode.multiRead, parts, signal);
  const results = await reply.catch((error: unknown) => {
    const isRefusal = error instanceof ZkError && error.code === ErrorCode.BADARGUMENTS;
    throw isRefusal ? new ZkError(error.code, null, TOO_LARGE, error.operation) : error;
  });
  return reads.map((read, at) => {
    if (at >= results.length) return failure(read, ErrorCode.MARSHALLINGERROR);
    const { kind, record } = results[at];
    if (kind === "getData") return ownZnode(record);
    if (kind === "getChildren") return { children: namesOf(record.children) };
    return failure(read, kind === "error" ? record.err : ErrorCode.MARSHALLINGERROR);
  });
}
