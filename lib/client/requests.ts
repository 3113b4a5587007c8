// One request and its reply, typed by the tables of wire/bodies.ts. The arguments are checked
// already. This file adds the client's root to paths, and records the watches that replies confirm.

import { ErrorCode, OpCode, opName } from "../codec/txn/opcodes.ts";
import type {
  RequestOp,
  RequestRecords,
  ResponseOp,
  ResponseRecords,
} from "../codec/wire/bodies.ts";
import { REQUESTS, responseCodec } from "../codec/wire/bodies.ts";
import type { MultiPart, MultiResult } from "../codec/wire/multi.ts";
import { readMultiResponse, writeMultiRequest } from "../codec/wire/multi.ts";
import type { Zxid } from "../base/ids.ts";
import type { Stat } from "../codec/records/data.ts";
import type { Connection } from "./connection.ts";
import { nullOn, ZkError } from "./errors.ts";
import { PathRoot } from "./root.ts";
import { type Reply, REQUEST_USUAL_MAX, type WatchKind } from "./session.ts";
import type { CallOptions, Znode } from "./values.ts";

/** The result of a write that returns nothing else. */
export interface Written {
  /** The zxid of the reply. */
  readonly zxid: Zxid;
}

/** The options of calls that read. */
export interface ReadOptions extends CallOptions {
  /** Sets a watch that fires once. Its event goes to `onEvent`. */
  readonly watch?: boolean;
}

export type Read<T> = (connection: Connection, path: string, options: ReadOptions) => Promise<T>;

type Response<O> = O extends ResponseOp ? ResponseRecords[O] : Written;

/** Throws unless the reply is a success. */
export function succeeded(reply: Reply, op: number, path: string | null): Reply {
  if (reply.err === ErrorCode.OK) return reply;
  throw new ZkError(reply.err, path, reasonOf(reply), opName(op));
}

function reasonOf({ err, oversize }: Reply): string {
  if (err === ErrorCode.UNIMPLEMENTED) {
    return "the server is too old for this operation, or has it turned off";
  }
  if (oversize === undefined) return "";
  return `a request of ${oversize} bytes was on its way, and a server closes the connection for ` +
    `one above its jute.maxbuffer (${REQUEST_USUAL_MAX} by default); send less, or raise that limit`;
}

/** `record` has the user's path. Buffers of the response are views of what the socket gave. */
export function request<O extends RequestOp>(
  connection: Connection,
  op: O,
  record: RequestRecords[O],
  signal?: AbortSignal,
  root: PathRoot = connection.root,
): Promise<Response<O>> {
  const { path = null, watch = false } = record as { path?: string; watch?: boolean };
  const outer = path === null ? null : root.outer(path);
  const sent = outer === path ? record : { ...record, path: outer };
  return connection.call(op, path, (out) => REQUESTS[op].write(out, sent), (reply) => {
    // This cannot wait for the promise, because the event may follow in the same chunk.
    const kind = watch ? watchSetBy(op, reply.err) : null;
    if (kind !== null && outer !== null) connection.session.arm(kind, outer);
    const { body, zxid } = succeeded(reply, op, path);
    return (responseCodec(op)?.read(body) ?? { zxid }) as Response<O>;
  }, signal);
}

function watchSetBy(op: number, err: number): WatchKind | null {
  if (op === OpCode.exists && err === ErrorCode.NONODE) return "exist";
  if (err !== ErrorCode.OK) return null;
  return op === OpCode.exists || op === OpCode.getData ? "data" : "child";
}

export async function getData(
  connection: Connection,
  path: string,
  { watch = false, signal }: ReadOptions = {},
): Promise<Znode> {
  return ownZnode(await request(connection, OpCode.getData, { path, watch }, signal));
}

export async function getConfig(
  connection: Connection,
  { watch = false, signal }: ReadOptions,
): Promise<Znode> {
  const record = { path: "/zookeeper/config", watch };
  return ownZnode(await request(connection, OpCode.getData, record, signal, new PathRoot("")));
}

/** Copies the data out of the socket's chunk. */
export const ownZnode = ({ data, stat }: Znode): Znode => ({ data: data?.slice() ?? null, stat });

export async function exists(
  connection: Connection,
  path: string,
  { watch = false, signal }: ReadOptions = {},
): Promise<Stat | null> {
  const asked = request(connection, OpCode.exists, { path, watch }, signal);
  return (await nullOn(asked, ErrorCode.NONODE))?.stat ?? null;
}

export async function getChildren(
  connection: Connection,
  path: string,
  { watch = false, signal }: ReadOptions = {},
): Promise<string[]> {
  return namesOf((await request(connection, OpCode.getChildren, { path, watch }, signal)).children);
}

export async function getChildren2(
  connection: Connection,
  path: string,
  { watch = false, signal }: ReadOptions,
): Promise<{ children: string[]; stat: Stat }> {
  const found = await request(connection, OpCode.getChildren2, { path, watch }, signal);
  return { children: namesOf(found.children), stat: found.stat };
}

export const namesOf = (names: readonly (string | null)[] | null): string[] =>
  (names ?? []).map((name) => name ?? "");

/** Deletes any version. False if there was no such znode. */
export async function remove(
  connection: Connection,
  path: string,
  signal?: AbortSignal,
): Promise<boolean> {
  const asked = request(connection, OpCode.delete, { path, version: -1 }, signal);
  return await nullOn(asked, ErrorCode.NONODE) !== null;
}

/** Resolves also when a part has failed. */
export function multi(
  connection: Connection,
  op: typeof OpCode.multi | typeof OpCode.multiRead,
  parts: readonly MultiPart[],
  signal?: AbortSignal,
): Promise<MultiResult[]> {
  const { root } = connection;
  const outer = parts.map((part) => root.outerPart(part));
  return connection.call(op, null, (out) => writeMultiRequest(out, outer), (reply) => {
    const { body } = succeeded(reply, op, null);
    return readMultiResponse(body).parts.map((result) => root.innerResult(result));
  }, signal);
}
