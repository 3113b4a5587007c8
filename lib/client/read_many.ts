// Several reads in one request: the protocol's multiRead (client.md 4.8). They are split over
// several requests only if the server refuses one, because one request shows one state of the tree.

import { ErrorCode, OpCode } from "../txn/opcodes.ts";
import { partHeader } from "../wire/multi.ts";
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

/** The default of `multiRead.maxOps` in Java 3.9.7 and later. */
const USUAL_PARTS_MAX = 1000;

export async function readMany(
  connection: Connection,
  reads: readonly ReadPart[],
  signal?: AbortSignal,
): Promise<ReadResult[]> {
  const results: ReadResult[] = [];
  let size = reads.length;
  do {
    const batch = reads.slice(results.length, results.length + size);
    const found = await readAtOnce(connection, batch, signal);
    if (found === null && batch.length > 1) {
      size = batch.length > USUAL_PARTS_MAX ? USUAL_PARTS_MAX : Math.ceil(batch.length / 2);
      continue;
    }
    for (const result of found ?? [failure(batch[0], ErrorCode.BADARGUMENTS)]) results.push(result);
  } while (results.length < reads.length);
  return results;
}

const kindOf = (read: ReadPart) => "get" in read ? "getData" : "getChildren";
const pathOf = (read: ReadPart): string => "get" in read ? read.get : read.children;
const failure = (read: ReadPart, code: number): ReadResult => ({
  error: new ZkError(code, pathOf(read), "", kindOf(read)),
});

/** Null: the server refuses. It does not say whether the parts are too many or too long. */
async function readAtOnce(
  connection: Connection,
  reads: readonly ReadPart[],
  signal?: AbortSignal,
): Promise<ReadResult[] | null> {
  const parts = reads.map((read) => {
    const kind = kindOf(read);
    const record = { path: pathOf(read), watch: false };
    return { kind, header: partHeader(OpCode[kind]), record } as const;
  });
  // An invalid path throws the same code, but here and not through the promise.
  const reply = multi(connection, OpCode.multiRead, parts, signal);
  const results = await reply.catch((error: unknown) => {
    const isRefusal = error instanceof ZkError && error.code === ErrorCode.BADARGUMENTS;
    if (isRefusal && reads.length > 0) return null;
    throw error;
  });
  if (results === null) return null;
  return reads.map((read, at) => {
    if (at >= results.length) return failure(read, ErrorCode.MARSHALLINGERROR);
    const { kind, record } = results[at];
    if (kind === "getData") return ownZnode(record);
    if (kind === "getChildren") return { children: namesOf(record.children) };
    return failure(read, kind === "error" ? record.err : ErrorCode.MARSHALLINGERROR);
  });
}
