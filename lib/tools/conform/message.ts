// Converts between the data of a case and the bytes on the wire: encodes connect requests and
// requests, and tells the decoder how to read and show a frame.

import type { Layout } from "../capture/message.ts";
import { jsonOf } from "../capture/output/fields.ts";
import { fromHex } from "../../base/hex_bytes.ts";
import { fromJson, isJsonObject, type Json } from "../../codec/bytes/json.ts";
import { Output } from "../../codec/bytes/output.ts";
import { type ConnectRequest, ConnectRequestShape } from "../../codec/records/client.ts";
import { writeMultiHeader, writeRequestHeader } from "../../codec/records/client.ts";
import { opName, packetName } from "../../codec/txn/opcodes.ts";
import { requestCodec } from "../../codec/wire/bodies.ts";
import { writeConnectRequest } from "../../codec/wire/client.ts";
import { MULTI_END, partCodec, partHeader } from "../../codec/wire/multi.ts";
import type { Connect, Request } from "./case.ts";
import { fill, type Scope } from "./value.ts";

/** A message as it stands on the wire, length prefix included. */
export interface Shown {
  readonly layout: Layout;
  readonly bytes: Uint8Array;
  readonly lost: number;
  readonly size: number;
}

/** The session timeout that a case asks for unless it is about timeouts. */
const TIMEOUT_MS = 30_000;
const NEW_SESSION = {
  protocolVersion: 0,
  lastZxidSeen: "0x0",
  timeOut: TIMEOUT_MS,
  sessionId: "0x0",
  passwd: "AAAAAAAAAAAAAAAAAAAAAA==",
};

export const shownOf = (layout: Layout, bytes: Uint8Array): Shown => ({
  layout,
  bytes,
  lost: 0,
  size: bytes.length,
});

/** A frame that arrived without its length. */
export function framed(frame: Uint8Array): Uint8Array {
  const out = new Output(frame.length + 4);
  out.buffer(frame);
  return out.take();
}

/** Whether a message of a server, with its length, is a watch event: its xid is -1. */
export const isEvent = (bytes: Uint8Array): boolean =>
  bytes.length >= 8 && bytes.subarray(4, 8).every((byte) => byte === 0xff);

const intAt = (bytes: Uint8Array, at: number): number =>
  new DataView(bytes.buffer, bytes.byteOffset).getInt32(at);

/** The xid of a request or a reply; null when it is too short for one. */
export const xidOf = ({ bytes }: Shown): number | null => bytes.length < 8 ? null : intAt(bytes, 4);

/** The op of a request of the kit. */
export const opOf = ({ bytes }: Shown): number => intAt(bytes, 8);

/** `getData`, `reply` or `PROPOSAL`. */
export function nameOf({ layout, bytes }: Shown): string {
  switch (layout.of) {
    case "connectRequest":
      return "connect request";
    case "connectResponse":
      return "connect response";
    case "request":
      return opName(intAt(bytes, 8));
    case "reply":
      return isEvent(bytes) ? "watch event" : "reply";
    case "greeting":
    case "notification":
      return layout.of;
    case "packet":
      return packetName(intAt(bytes, 0));
    default:
      return "bytes";
  }
}

export function connectBytes(step: Connect, scope: Scope): Uint8Array {
  const json = fill({ ...NEW_SESSION, ...step.request }, scope);
  const out = new Output();
  const at = out.reserve();
  const record = fromJson(ConnectRequestShape, json) as ConnectRequest;
  writeConnectRequest(out, record, step.readOnly);
  out.patchLength(at);
  return out.take();
}

export function requestBytes(request: Request, xid: number, scope: Scope): Uint8Array {
  const out = new Output();
  const at = out.reserve();
  writeRequestHeader(out, { xid, type: request.op });
  if (request.parts !== undefined) {
    for (const part of request.parts) {
      writeMultiHeader(out, partHeader(part.op));
      writeRecord(out, part, partCodec(part.op) ?? null, scope);
    }
    writeMultiHeader(out, MULTI_END);
  } else writeRecord(out, request, requestCodec(request.recordOf ?? request.op), scope);
  out.raw(fromHex(request.raw ?? ""));
  const missing = (request.paddedTo ?? 0) - (out.size - at - 4);
  if (missing > 0) out.raw(new Uint8Array(missing));
  out.patchLength(at);
  return out.take();
}

function writeRecord(
  out: Output,
  request: Request,
  codec: ReturnType<typeof requestCodec>,
  scope: Scope,
): void {
  if (request.record === null) return;
  if (codec === null) throw new TypeError(`${opName(request.op)} has no record`);
  codec.write(out, fromJson(codec.shape, fill(request.record, scope)));
}

/** The content of a frame: its fields, and bytes that belong to none of them. */
export interface Said {
  readonly fields: { readonly [field: string]: Json };
  readonly header: Json;
  /** Bytes after the last field of the message, or of an error that should have no body. */
  readonly rest: Json | undefined;
}

export function read(shown: Shown): Said {
  const json = jsonOf(shown);
  if (!isJsonObject(json)) {
    return { fields: {}, header: null, rest: json };
  }
  const outer = json.reply ?? json.event ?? json.connected;
  const isWhole = !isJsonObject(outer);
  const { header = null, ...fields } = isWhole ? json : outer;
  const { rest, body, ...own } = fields;
  return { fields: own, header, rest: isWhole ? rest ?? body : json.rest ?? json.bytes };
}
