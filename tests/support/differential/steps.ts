// The steps of a differential test as data. A step belongs to a connection ("slot") and has one or
// more requests; all of it can be reproduced from a seed. This file encodes requests, and knows
// which of them the protocol answers outside its queue, so that they must be sent alone.

import type { Output } from "../../../lib/codec/bytes/output.ts";
import { writeMultiHeader, writeRequestHeader } from "../../../lib/codec/records/client.ts";
import type { ACL } from "../../../lib/codec/records/data.ts";
import { OpCode, opName } from "../../../lib/codec/txn/opcodes.ts";
import { requestCodec } from "../../../lib/codec/wire/bodies.ts";
import { MULTI_END, partHeader } from "../../../lib/codec/wire/multi.ts";

/** The fields of request records that generators and exclusions use. */
export interface Fields {
  readonly [field: string]: unknown;
  readonly path?: string | null;
  readonly data?: Uint8Array | null;
  readonly acl?: readonly ACL[] | null;
  readonly flags?: number;
  readonly ttl?: bigint;
  readonly version?: number;
}

/** A request record, or a part of a multi. */
export interface Asked {
  readonly op: number;
  readonly record: Fields;
}

/**
 * One request. Paths that begin with `@N` stand for the path of the N-th last sequential create.
 * `relativeZxid` is subtracted from the last zxid seen; 1 means zxid 0.
 */
export type Request =
  & { readonly op: number; readonly xid?: number }
  & (
    | { readonly record: Fields }
    | { readonly parts: readonly Asked[] }
    | { readonly raw: Uint8Array }
  );

export type Step =
  /** Requests that are written together. Then all replies are awaited. */
  | { readonly kind: "requests"; readonly slot: number; readonly requests: readonly Request[] }
  /** The connection is lost, and the session continues on another. */
  | {
    readonly kind: "reconnect";
    readonly slot: number;
    readonly seen: "last" | "zero" | "future";
    readonly password: "right" | "wrong";
    /** The old connection still exists when the new one is made. */
    readonly steals: boolean;
  }
  | { readonly kind: "close"; readonly slot: number }
  /** A separate connect request. If it creates a session, the session is closed again. */
  | {
    readonly kind: "probe";
    readonly wish: number;
    readonly version: number;
    readonly password: Uint8Array | null;
    readonly readOnly: boolean | null;
    readonly sessionId: bigint;
  }
  /** A session with the shortest timeout sends requests and then nothing, until it expires. */
  | { readonly kind: "expire"; readonly requests: readonly Request[] }
  /** Bytes that are not a request. The servers must close the connection. */
  | { readonly kind: "garbage"; readonly slot: number; readonly bytes: Uint8Array };

/**
 * The server answers at once or closes the connection, so the request must be alone in its step.
 */
export function travelsAlone(request: Request): boolean {
  const { op } = request;
  return op === OpCode.auth || op === OpCode.sasl || op === OpCode.check || !isServed(op);
}

/** Requests after this one in the same write would depend on timing. */
export function endsBatch(request: Request): boolean {
  return request.op === OpCode.setACL; // checks after it use the old list until it is applied
}

const SERVED: ReadonlySet<number> = new Set<number>([
  ...[OpCode.create, OpCode.delete, OpCode.exists, OpCode.getData, OpCode.setData],
  ...[OpCode.getACL, OpCode.setACL, OpCode.getChildren, OpCode.sync, OpCode.ping],
  ...[OpCode.getChildren2, OpCode.multi, OpCode.create2, OpCode.reconfig],
  ...[OpCode.checkWatches, OpCode.removeWatches, OpCode.createContainer, OpCode.createTTL],
  ...[OpCode.multiRead, OpCode.setWatches, OpCode.getEphemerals],
  ...[OpCode.getAllChildrenNumber, OpCode.setWatches2, OpCode.addWatch, OpCode.whoAmI],
]);
const isServed = (op: number): boolean => SERVED.has(op);

/** The values of symbols in requests. */
export interface Known {
  readonly recent: readonly string[];
  readonly lastZxid: bigint;
}

/** Replaces the symbols in a request. */
export function resolve(request: Request, known: Known): Request {
  if ("raw" in request) return request;
  if ("record" in request) return { ...request, record: resolveRecord(request.record, known) };
  const parts = request.parts.map(({ op, record }) => ({
    op,
    record: resolveRecord(record, known),
  }));
  return { ...request, parts };
}

function resolveRecord(record: Fields, known: Known): Fields {
  const entries = Object.entries(record).map(([field, value]): [string, unknown] => {
    if (field === "relativeZxid" && typeof value === "bigint") {
      if (value > 0n) return [field, 0n];
      const zxid = known.lastZxid + value;
      return [field, zxid < 0n ? 0n : zxid];
    }
    if (/[Pp]ath$/.test(field) && typeof value === "string") {
      return [field, resolvePath(value, known)];
    }
    if (field.endsWith("Watches") && Array.isArray(value)) {
      return [field, value.map((p) => typeof p === "string" ? resolvePath(p, known) : p)];
    }
    return [field, value];
  });
  return Object.fromEntries(entries);
}

function resolvePath(path: string, { recent }: Known): string {
  const symbol = /^@(\d+)(.*)$/su.exec(path);
  if (symbol === null) return path;
  const at = recent.length - 1 - Number(symbol[1]);
  return (recent[at] ?? "/none") + symbol[2];
}

/** Appends a request as a frame. Its symbols must have been replaced. */
export function writeFrame(out: Output, request: Request, xid: number): void {
  const at = out.reserve();
  writeRequestHeader(out, { xid, type: request.op });
  if ("raw" in request) out.raw(request.raw);
  else if ("parts" in request) writeParts(out, request.parts);
  else requestCodec(request.op)?.write(out, request.record);
  out.patchLength(at);
}

/** Also writes parts that a multi must not contain, which lib/codec/wire cannot write. */
function writeParts(out: Output, parts: readonly Asked[]): void {
  for (const { op, record } of parts) {
    writeMultiHeader(out, partHeader(op));
    requestCodec(op)?.write(out, record);
  }
  writeMultiHeader(out, MULTI_END);
}

/** The record of a request, or those of its parts. */
export function askedBy(request: Request): readonly Asked[] {
  if ("record" in request) return [{ op: request.op, record: request.record }];
  return "parts" in request ? request.parts : [];
}

/** A step as one readable line. */
export function stepText(step: Step): string {
  if (step.kind === "requests" || step.kind === "expire") {
    const where = step.kind === "requests" ? `slot ${step.slot}` : "a session that expires";
    return `${where}: ${step.requests.map(requestText).join("; ")}`;
  }
  return JSON.stringify(step, plain);
}

export function requestText(request: Request): string {
  const { op, xid, ...body } = request;
  return `${opName(op)}${xid === undefined ? "" : ` xid ${xid}`} ${JSON.stringify(body, plain)}`;
}

/** For JSON.stringify: converts bytes to hex and bigints to text. */
export function plain(_: string, value: unknown): unknown {
  if (typeof value === "bigint") return `${value}n`;
  if (!(value instanceof Uint8Array)) return value;
  if (value.length > 64) return `${value.length} bytes`;
  return `hex ${Array.from(value, (byte) => byte.toString(16).padStart(2, "0")).join("")}`;
}
