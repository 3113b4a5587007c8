// GENERATED from jute/client.jute by jute/compile.ts. Do not edit: deno task jute.
// The client port (client.md 2 to 6). Optional tails (readOnly in both connect records) and bodies
// chosen by op are in lib/codec/wire/client.ts.

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec, Shape } from "../bytes/shape.ts";
import type { ACL, Stat } from "./data.ts";
import { readACL, writeACL, ACLShape, readStat, writeStat, StatShape } from "./data.ts";

/** The first message of a client: it opens a session, or resumes one. */
export interface ConnectRequest {
  /** Always 0. Jute: `int`. */
  protocolVersion: number;
  /** The newest zxid that the client has seen. Jute: `long`. */
  lastZxidSeen: Zxid;
  /** The session timeout that the client asks for, in ms. Jute: `int`. */
  timeOut: number;
  /** The session to resume; 0 for a new one. Jute: `long`. */
  sessionId: SessionId;
  /** The password of the session. Jute: `buffer`. */
  passwd: Uint8Array | null;
}
/** Appends one {@link ConnectRequest}, with no length in front. */
export function writeConnectRequest(out: Output, r: ConnectRequest): void {
  const at = out.run(24);
  const view = out.dataView;
  view.setInt32(at, r.protocolVersion);
  view.setBigInt64(at + 4, r.lastZxidSeen);
  view.setInt32(at + 12, r.timeOut);
  view.setBigInt64(at + 16, r.sessionId);
  out.buffer(r.passwd);
}
/** Reads one {@link ConnectRequest}. Faults: SHORT, LENGTH. */
export function readConnectRequest(input: Input): ConnectRequest {
  const at = input.run(24);
  const view = input.dataView;
  return {
    protocolVersion: view.getInt32(at),
    lastZxidSeen: view.getBigInt64(at + 4),
    timeOut: view.getInt32(at + 12),
    sessionId: view.getBigInt64(at + 16),
    passwd: input.buffer(),
  };
}
/** The names and types of the fields of {@link ConnectRequest}. */
export const ConnectRequestShape: Shape = {
  name: "ConnectRequest",
  fields: [
    ["protocolVersion", "int"],
    ["lastZxidSeen", "long", "zxid"],
    ["timeOut", "int", "duration"],
    ["sessionId", "long", "session"],
    ["passwd", "buffer", "password"],
  ],
};
/** The shape, reader and writer of {@link ConnectRequest}. */
export const ConnectRequestCodec: Codec<ConnectRequest> = { shape: ConnectRequestShape, read: readConnectRequest, write: writeConnectRequest };

/** The answer to a connect request. */
export interface ConnectResponse {
  /** Always 0. Jute: `int`. */
  protocolVersion: number;
  /** The session timeout in ms; 0 if the session is refused. Jute: `int`. */
  timeOut: number;
  /** The id of the session. Jute: `long`. */
  sessionId: SessionId;
  /** The password of the session. Jute: `buffer`. */
  passwd: Uint8Array | null;
}
/** Appends one {@link ConnectResponse}, with no length in front. */
export function writeConnectResponse(out: Output, r: ConnectResponse): void {
  const at = out.run(16);
  const view = out.dataView;
  view.setInt32(at, r.protocolVersion);
  view.setInt32(at + 4, r.timeOut);
  view.setBigInt64(at + 8, r.sessionId);
  out.buffer(r.passwd);
}
/** Reads one {@link ConnectResponse}. Faults: SHORT, LENGTH. */
export function readConnectResponse(input: Input): ConnectResponse {
  const at = input.run(16);
  const view = input.dataView;
  return {
    protocolVersion: view.getInt32(at),
    timeOut: view.getInt32(at + 4),
    sessionId: view.getBigInt64(at + 8),
    passwd: input.buffer(),
  };
}
/** The names and types of the fields of {@link ConnectResponse}. */
export const ConnectResponseShape: Shape = {
  name: "ConnectResponse",
  fields: [
    ["protocolVersion", "int"],
    ["timeOut", "int", "duration"],
    ["sessionId", "long", "session"],
    ["passwd", "buffer", "password"],
  ],
};
/** The shape, reader and writer of {@link ConnectResponse}. */
export const ConnectResponseCodec: Codec<ConnectResponse> = { shape: ConnectResponseShape, read: readConnectResponse, write: writeConnectResponse };

/** Begins every request. */
export interface RequestHeader {
  /** Pairs a reply with its request. Negative values are special. Jute: `int`. */
  xid: number;
  /** One of `OpCode`. Jute: `int`. */
  type: number;
}
/** Appends one {@link RequestHeader}, with no length in front. */
export function writeRequestHeader(out: Output, r: RequestHeader): void {
  const at = out.run(8);
  const view = out.dataView;
  view.setInt32(at, r.xid);
  view.setInt32(at + 4, r.type);
}
/** Reads one {@link RequestHeader}. Faults: SHORT, LENGTH. */
export function readRequestHeader(input: Input): RequestHeader {
  const at = input.run(8);
  const view = input.dataView;
  return {
    xid: view.getInt32(at),
    type: view.getInt32(at + 4),
  };
}
/** The names and types of the fields of {@link RequestHeader}. */
export const RequestHeaderShape: Shape = {
  name: "RequestHeader",
  fields: [
    ["xid", "int"],
    ["type", "int", "op"],
  ],
};
/** The shape, reader and writer of {@link RequestHeader}. */
export const RequestHeaderCodec: Codec<RequestHeader> = { shape: RequestHeaderShape, read: readRequestHeader, write: writeRequestHeader };

/** Begins every reply and watch event. */
export interface ReplyHeader {
  /** Pairs a reply with its request. Negative values are special. Jute: `int`. */
  xid: number;
  /** The last zxid that the server has applied. Jute: `long`. */
  zxid: Zxid;
  /** One of `ErrorCode`; 0 is success. Jute: `int`. */
  err: number;
}
/** Appends one {@link ReplyHeader}, with no length in front. */
export function writeReplyHeader(out: Output, r: ReplyHeader): void {
  const at = out.run(16);
  const view = out.dataView;
  view.setInt32(at, r.xid);
  view.setBigInt64(at + 4, r.zxid);
  view.setInt32(at + 12, r.err);
}
/** Reads one {@link ReplyHeader}. Faults: SHORT, LENGTH. */
export function readReplyHeader(input: Input): ReplyHeader {
  const at = input.run(16);
  const view = input.dataView;
  return {
    xid: view.getInt32(at),
    zxid: view.getBigInt64(at + 4),
    err: view.getInt32(at + 12),
  };
}
/** The names and types of the fields of {@link ReplyHeader}. */
export const ReplyHeaderShape: Shape = {
  name: "ReplyHeader",
  fields: [
    ["xid", "int"],
    ["zxid", "long", "zxid"],
    ["err", "int", "error"],
  ],
};
/** The shape, reader and writer of {@link ReplyHeader}. */
export const ReplyHeaderCodec: Codec<ReplyHeader> = { shape: ReplyHeaderShape, read: readReplyHeader, write: writeReplyHeader };

/** Stands before each part of a multi, and once more at its end. */
export interface MultiHeader {
  /** One of `OpCode`. Jute: `int`. */
  type: number;
  /** True in the header that ends the multi. Jute: `boolean`. */
  done: boolean;
  /** The error code of a result; -1 in a request and at the end. Jute: `int`. */
  err: number;
}
/** Appends one {@link MultiHeader}, with no length in front. */
export function writeMultiHeader(out: Output, r: MultiHeader): void {
  const at = out.run(9);
  const view = out.dataView;
  view.setInt32(at, r.type);
  view.setInt8(at + 4, r.done ? 1 : 0);
  view.setInt32(at + 5, r.err);
}
/** Reads one {@link MultiHeader}. Faults: SHORT, LENGTH. */
export function readMultiHeader(input: Input): MultiHeader {
  const at = input.run(9);
  const view = input.dataView;
  return {
    type: view.getInt32(at),
    done: view.getInt8(at + 4) !== 0,
    err: view.getInt32(at + 5),
  };
}
/** The names and types of the fields of {@link MultiHeader}. */
export const MultiHeaderShape: Shape = {
  name: "MultiHeader",
  fields: [
    ["type", "int", "op"],
    ["done", "boolean"],
    ["err", "int", "error"],
  ],
};
/** The shape, reader and writer of {@link MultiHeader}. */
export const MultiHeaderCodec: Codec<MultiHeader> = { shape: MultiHeaderShape, read: readMultiHeader, write: writeMultiHeader };

/** The result of a part of a failed multi, and the reply to addWatch. */
export interface ErrorResponse {
  /** One of `ErrorCode`; 0 is success. Jute: `int`. */
  err: number;
}
/** Appends one {@link ErrorResponse}, with no length in front. */
export function writeErrorResponse(out: Output, r: ErrorResponse): void {
  out.int(r.err);
}
/** Reads one {@link ErrorResponse}. Faults: SHORT, LENGTH. */
export function readErrorResponse(input: Input): ErrorResponse {
  return {
    err: input.int(),
  };
}
/** The names and types of the fields of {@link ErrorResponse}. */
export const ErrorResponseShape: Shape = {
  name: "ErrorResponse",
  fields: [
    ["err", "int", "error"],
  ],
};
/** The shape, reader and writer of {@link ErrorResponse}. */
export const ErrorResponseCodec: Codec<ErrorResponse> = { shape: ErrorResponseShape, read: readErrorResponse, write: writeErrorResponse };

/** The request auth, which adds credentials to the connection. */
export interface AuthPacket {
  /** Always 0. Jute: `int`. */
  type: number;
  /** The kind of identity, such as digest. Jute: `ustring`. */
  scheme: string | null;
  /** The credentials, such as user:password. Jute: `buffer`. */
  auth: Uint8Array | null;
}
/** Appends one {@link AuthPacket}, with no length in front. */
export function writeAuthPacket(out: Output, r: AuthPacket): void {
  out.int(r.type);
  out.ustring(r.scheme);
  out.buffer(r.auth);
}
/** Reads one {@link AuthPacket}. Faults: SHORT, LENGTH. */
export function readAuthPacket(input: Input): AuthPacket {
  return {
    type: input.int(),
    scheme: input.ustring(),
    auth: input.buffer(),
  };
}
/** The names and types of the fields of {@link AuthPacket}. */
export const AuthPacketShape: Shape = {
  name: "AuthPacket",
  fields: [
    ["type", "int"],
    ["scheme", "ustring"],
    ["auth", "buffer", "password"],
  ],
};
/** The shape, reader and writer of {@link AuthPacket}. */
export const AuthPacketCodec: Codec<AuthPacket> = { shape: AuthPacketShape, read: readAuthPacket, write: writeAuthPacket };

/** One step of a client's SASL exchange. */
export interface SaslRequest {
  /** The bytes of the SASL mechanism. Jute: `buffer`. */
  token: Uint8Array | null;
}
/** Appends one {@link SaslRequest}, with no length in front. */
export function writeSaslRequest(out: Output, r: SaslRequest): void {
  out.buffer(r.token);
}
/** Reads one {@link SaslRequest}. Faults: SHORT, LENGTH. */
export function readSaslRequest(input: Input): SaslRequest {
  return {
    token: input.buffer(),
  };
}
/** The names and types of the fields of {@link SaslRequest}. */
export const SaslRequestShape: Shape = {
  name: "SaslRequest",
  fields: [
    ["token", "buffer"],
  ],
};
/** The shape, reader and writer of {@link SaslRequest}. */
export const SaslRequestCodec: Codec<SaslRequest> = { shape: SaslRequestShape, read: readSaslRequest, write: writeSaslRequest };

/** The server's answer to a SASL step. */
export interface SaslResponse {
  /** The bytes of the SASL mechanism. Jute: `buffer`. */
  token: Uint8Array | null;
}
/** Appends one {@link SaslResponse}, with no length in front. */
export function writeSaslResponse(out: Output, r: SaslResponse): void {
  out.buffer(r.token);
}
/** Reads one {@link SaslResponse}. Faults: SHORT, LENGTH. */
export function readSaslResponse(input: Input): SaslResponse {
  return {
    token: input.buffer(),
  };
}
/** The names and types of the fields of {@link SaslResponse}. */
export const SaslResponseShape: Shape = {
  name: "SaslResponse",
  fields: [
    ["token", "buffer"],
  ],
};
/** The shape, reader and writer of {@link SaslResponse}. */
export const SaslResponseCodec: Codec<SaslResponse> = { shape: SaslResponseShape, read: readSaslResponse, write: writeSaslResponse };

/** The request of create, create2 and createContainer. */
export interface CreateRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** One of `CreateMode`. Jute: `int`. */
  flags: number;
}
/** Appends one {@link CreateRequest}, with no length in front. */
export function writeCreateRequest(out: Output, r: CreateRequest): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.vector(r.acl, writeACL);
  out.int(r.flags);
}
/** Reads one {@link CreateRequest}. Faults: SHORT, LENGTH. */
export function readCreateRequest(input: Input): CreateRequest {
  return {
    path: input.ustring(),
    data: input.buffer(),
    acl: input.vector(readACL),
    flags: input.int(),
  };
}
/** The names and types of the fields of {@link CreateRequest}. */
export const CreateRequestShape: Shape = {
  name: "CreateRequest",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", { vector: ACLShape }],
    ["flags", "int", "flags"],
  ],
};
/** The shape, reader and writer of {@link CreateRequest}. */
export const CreateRequestCodec: Codec<CreateRequest> = { shape: CreateRequestShape, read: readCreateRequest, write: writeCreateRequest };

/** The request createTTL. */
export interface CreateTTLRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** One of `CreateMode`. Jute: `int`. */
  flags: number;
  /** The time to live, in ms. Jute: `long`. */
  ttl: bigint;
}
/** Appends one {@link CreateTTLRequest}, with no length in front. */
export function writeCreateTTLRequest(out: Output, r: CreateTTLRequest): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.vector(r.acl, writeACL);
  const at = out.run(12);
  const view = out.dataView;
  view.setInt32(at, r.flags);
  view.setBigInt64(at + 4, r.ttl);
}
/** Reads one {@link CreateTTLRequest}. Faults: SHORT, LENGTH. */
export function readCreateTTLRequest(input: Input): CreateTTLRequest {
  const path = input.ustring();
  const data = input.buffer();
  const acl = input.vector(readACL);
  const at = input.run(12);
  const view = input.dataView;
  return {
    path,
    data,
    acl,
    flags: view.getInt32(at),
    ttl: view.getBigInt64(at + 4),
  };
}
/** The names and types of the fields of {@link CreateTTLRequest}. */
export const CreateTTLRequestShape: Shape = {
  name: "CreateTTLRequest",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", { vector: ACLShape }],
    ["flags", "int", "flags"],
    ["ttl", "long", "duration"],
  ],
};
/** The shape, reader and writer of {@link CreateTTLRequest}. */
export const CreateTTLRequestCodec: Codec<CreateTTLRequest> = { shape: CreateTTLRequestShape, read: readCreateTTLRequest, write: writeCreateTTLRequest };

/** The reply to create. */
export interface CreateResponse {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link CreateResponse}, with no length in front. */
export function writeCreateResponse(out: Output, r: CreateResponse): void {
  out.ustring(r.path);
}
/** Reads one {@link CreateResponse}. Faults: SHORT, LENGTH. */
export function readCreateResponse(input: Input): CreateResponse {
  return {
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link CreateResponse}. */
export const CreateResponseShape: Shape = {
  name: "CreateResponse",
  fields: [
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link CreateResponse}. */
export const CreateResponseCodec: Codec<CreateResponse> = { shape: CreateResponseShape, read: readCreateResponse, write: writeCreateResponse };

/** The reply to create2, createContainer and createTTL. */
export interface Create2Response {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link Create2Response}, with no length in front. */
export function writeCreate2Response(out: Output, r: Create2Response): void {
  out.ustring(r.path);
  writeStat(out, r.stat);
}
/** Reads one {@link Create2Response}. Faults: SHORT, LENGTH. */
export function readCreate2Response(input: Input): Create2Response {
  return {
    path: input.ustring(),
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link Create2Response}. */
export const Create2ResponseShape: Shape = {
  name: "Create2Response",
  fields: [
    ["path", "ustring", "path"],
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link Create2Response}. */
export const Create2ResponseCodec: Codec<Create2Response> = { shape: Create2ResponseShape, read: readCreate2Response, write: writeCreate2Response };

/** The request delete. */
export interface DeleteRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The version that the znode must have; -1 for any. Jute: `int`. */
  version: number;
}
/** Appends one {@link DeleteRequest}, with no length in front. */
export function writeDeleteRequest(out: Output, r: DeleteRequest): void {
  out.ustring(r.path);
  out.int(r.version);
}
/** Reads one {@link DeleteRequest}. Faults: SHORT, LENGTH. */
export function readDeleteRequest(input: Input): DeleteRequest {
  return {
    path: input.ustring(),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link DeleteRequest}. */
export const DeleteRequestShape: Shape = {
  name: "DeleteRequest",
  fields: [
    ["path", "ustring", "path"],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link DeleteRequest}. */
export const DeleteRequestCodec: Codec<DeleteRequest> = { shape: DeleteRequestShape, read: readDeleteRequest, write: writeDeleteRequest };

/** The request by which a leader deletes an empty container or an expired TTL znode. */
export interface DeleteContainerRequest {
  /** The path of the znode, as UTF-8. Jute: `buffer`. */
  path: Uint8Array | null;
}
/** Appends one {@link DeleteContainerRequest}, with no length in front. */
export function writeDeleteContainerRequest(out: Output, r: DeleteContainerRequest): void {
  out.buffer(r.path);
}
/** Reads one {@link DeleteContainerRequest}. Faults: SHORT, LENGTH. */
export function readDeleteContainerRequest(input: Input): DeleteContainerRequest {
  return {
    path: input.buffer(),
  };
}
/** The names and types of the fields of {@link DeleteContainerRequest}. */
export const DeleteContainerRequestShape: Shape = {
  name: "DeleteContainerRequest",
  fields: [
    ["path", "buffer", "text"],
  ],
};
/** The shape, reader and writer of {@link DeleteContainerRequest}. */
export const DeleteContainerRequestCodec: Codec<DeleteContainerRequest> = { shape: DeleteContainerRequestShape, read: readDeleteContainerRequest, write: writeDeleteContainerRequest };

/** The request exists. */
export interface ExistsRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** Whether to set a watch. Jute: `boolean`. */
  watch: boolean;
}
/** Appends one {@link ExistsRequest}, with no length in front. */
export function writeExistsRequest(out: Output, r: ExistsRequest): void {
  out.ustring(r.path);
  out.boolean(r.watch);
}
/** Reads one {@link ExistsRequest}. Faults: SHORT, LENGTH. */
export function readExistsRequest(input: Input): ExistsRequest {
  return {
    path: input.ustring(),
    watch: input.boolean(),
  };
}
/** The names and types of the fields of {@link ExistsRequest}. */
export const ExistsRequestShape: Shape = {
  name: "ExistsRequest",
  fields: [
    ["path", "ustring", "path"],
    ["watch", "boolean"],
  ],
};
/** The shape, reader and writer of {@link ExistsRequest}. */
export const ExistsRequestCodec: Codec<ExistsRequest> = { shape: ExistsRequestShape, read: readExistsRequest, write: writeExistsRequest };

/** The reply to exists. */
export interface ExistsResponse {
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link ExistsResponse}, with no length in front. */
export function writeExistsResponse(out: Output, r: ExistsResponse): void {
  writeStat(out, r.stat);
}
/** Reads one {@link ExistsResponse}. Faults: SHORT, LENGTH. */
export function readExistsResponse(input: Input): ExistsResponse {
  return {
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link ExistsResponse}. */
export const ExistsResponseShape: Shape = {
  name: "ExistsResponse",
  fields: [
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link ExistsResponse}. */
export const ExistsResponseCodec: Codec<ExistsResponse> = { shape: ExistsResponseShape, read: readExistsResponse, write: writeExistsResponse };

/** The request getData. */
export interface GetDataRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** Whether to set a watch. Jute: `boolean`. */
  watch: boolean;
}
/** Appends one {@link GetDataRequest}, with no length in front. */
export function writeGetDataRequest(out: Output, r: GetDataRequest): void {
  out.ustring(r.path);
  out.boolean(r.watch);
}
/** Reads one {@link GetDataRequest}. Faults: SHORT, LENGTH. */
export function readGetDataRequest(input: Input): GetDataRequest {
  return {
    path: input.ustring(),
    watch: input.boolean(),
  };
}
/** The names and types of the fields of {@link GetDataRequest}. */
export const GetDataRequestShape: Shape = {
  name: "GetDataRequest",
  fields: [
    ["path", "ustring", "path"],
    ["watch", "boolean"],
  ],
};
/** The shape, reader and writer of {@link GetDataRequest}. */
export const GetDataRequestCodec: Codec<GetDataRequest> = { shape: GetDataRequestShape, read: readGetDataRequest, write: writeGetDataRequest };

/** The reply to getData and to reconfig. */
export interface GetDataResponse {
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link GetDataResponse}, with no length in front. */
export function writeGetDataResponse(out: Output, r: GetDataResponse): void {
  out.buffer(r.data);
  writeStat(out, r.stat);
}
/** Reads one {@link GetDataResponse}. Faults: SHORT, LENGTH. */
export function readGetDataResponse(input: Input): GetDataResponse {
  return {
    data: input.buffer(),
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link GetDataResponse}. */
export const GetDataResponseShape: Shape = {
  name: "GetDataResponse",
  fields: [
    ["data", "buffer"],
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link GetDataResponse}. */
export const GetDataResponseCodec: Codec<GetDataResponse> = { shape: GetDataResponseShape, read: readGetDataResponse, write: writeGetDataResponse };

/** The request setData. */
export interface SetDataRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The version that the znode must have; -1 for any. Jute: `int`. */
  version: number;
}
/** Appends one {@link SetDataRequest}, with no length in front. */
export function writeSetDataRequest(out: Output, r: SetDataRequest): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.int(r.version);
}
/** Reads one {@link SetDataRequest}. Faults: SHORT, LENGTH. */
export function readSetDataRequest(input: Input): SetDataRequest {
  return {
    path: input.ustring(),
    data: input.buffer(),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link SetDataRequest}. */
export const SetDataRequestShape: Shape = {
  name: "SetDataRequest",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link SetDataRequest}. */
export const SetDataRequestCodec: Codec<SetDataRequest> = { shape: SetDataRequestShape, read: readSetDataRequest, write: writeSetDataRequest };

/** The reply to setData. */
export interface SetDataResponse {
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link SetDataResponse}, with no length in front. */
export function writeSetDataResponse(out: Output, r: SetDataResponse): void {
  writeStat(out, r.stat);
}
/** Reads one {@link SetDataResponse}. Faults: SHORT, LENGTH. */
export function readSetDataResponse(input: Input): SetDataResponse {
  return {
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link SetDataResponse}. */
export const SetDataResponseShape: Shape = {
  name: "SetDataResponse",
  fields: [
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link SetDataResponse}. */
export const SetDataResponseCodec: Codec<SetDataResponse> = { shape: SetDataResponseShape, read: readSetDataResponse, write: writeSetDataResponse };

/** The request getACL. */
export interface GetACLRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link GetACLRequest}, with no length in front. */
export function writeGetACLRequest(out: Output, r: GetACLRequest): void {
  out.ustring(r.path);
}
/** Reads one {@link GetACLRequest}. Faults: SHORT, LENGTH. */
export function readGetACLRequest(input: Input): GetACLRequest {
  return {
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link GetACLRequest}. */
export const GetACLRequestShape: Shape = {
  name: "GetACLRequest",
  fields: [
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link GetACLRequest}. */
export const GetACLRequestCodec: Codec<GetACLRequest> = { shape: GetACLRequestShape, read: readGetACLRequest, write: writeGetACLRequest };

/** The reply to getACL. */
export interface GetACLResponse {
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link GetACLResponse}, with no length in front. */
export function writeGetACLResponse(out: Output, r: GetACLResponse): void {
  out.vector(r.acl, writeACL);
  writeStat(out, r.stat);
}
/** Reads one {@link GetACLResponse}. Faults: SHORT, LENGTH. */
export function readGetACLResponse(input: Input): GetACLResponse {
  return {
    acl: input.vector(readACL),
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link GetACLResponse}. */
export const GetACLResponseShape: Shape = {
  name: "GetACLResponse",
  fields: [
    ["acl", { vector: ACLShape }],
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link GetACLResponse}. */
export const GetACLResponseCodec: Codec<GetACLResponse> = { shape: GetACLResponseShape, read: readGetACLResponse, write: writeGetACLResponse };

/** The request setACL. */
export interface SetACLRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** The aversion that the znode must have; -1 for any. Jute: `int`. */
  version: number;
}
/** Appends one {@link SetACLRequest}, with no length in front. */
export function writeSetACLRequest(out: Output, r: SetACLRequest): void {
  out.ustring(r.path);
  out.vector(r.acl, writeACL);
  out.int(r.version);
}
/** Reads one {@link SetACLRequest}. Faults: SHORT, LENGTH. */
export function readSetACLRequest(input: Input): SetACLRequest {
  return {
    path: input.ustring(),
    acl: input.vector(readACL),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link SetACLRequest}. */
export const SetACLRequestShape: Shape = {
  name: "SetACLRequest",
  fields: [
    ["path", "ustring", "path"],
    ["acl", { vector: ACLShape }],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link SetACLRequest}. */
export const SetACLRequestCodec: Codec<SetACLRequest> = { shape: SetACLRequestShape, read: readSetACLRequest, write: writeSetACLRequest };

/** The reply to setACL. */
export interface SetACLResponse {
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link SetACLResponse}, with no length in front. */
export function writeSetACLResponse(out: Output, r: SetACLResponse): void {
  writeStat(out, r.stat);
}
/** Reads one {@link SetACLResponse}. Faults: SHORT, LENGTH. */
export function readSetACLResponse(input: Input): SetACLResponse {
  return {
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link SetACLResponse}. */
export const SetACLResponseShape: Shape = {
  name: "SetACLResponse",
  fields: [
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link SetACLResponse}. */
export const SetACLResponseCodec: Codec<SetACLResponse> = { shape: SetACLResponseShape, read: readSetACLResponse, write: writeSetACLResponse };

/** The request getChildren. */
export interface GetChildrenRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** Whether to set a watch. Jute: `boolean`. */
  watch: boolean;
}
/** Appends one {@link GetChildrenRequest}, with no length in front. */
export function writeGetChildrenRequest(out: Output, r: GetChildrenRequest): void {
  out.ustring(r.path);
  out.boolean(r.watch);
}
/** Reads one {@link GetChildrenRequest}. Faults: SHORT, LENGTH. */
export function readGetChildrenRequest(input: Input): GetChildrenRequest {
  return {
    path: input.ustring(),
    watch: input.boolean(),
  };
}
/** The names and types of the fields of {@link GetChildrenRequest}. */
export const GetChildrenRequestShape: Shape = {
  name: "GetChildrenRequest",
  fields: [
    ["path", "ustring", "path"],
    ["watch", "boolean"],
  ],
};
/** The shape, reader and writer of {@link GetChildrenRequest}. */
export const GetChildrenRequestCodec: Codec<GetChildrenRequest> = { shape: GetChildrenRequestShape, read: readGetChildrenRequest, write: writeGetChildrenRequest };

/** The reply to getChildren. */
export interface GetChildrenResponse {
  /** The names of the children, in no order. Jute: `vector<ustring>`. */
  children: (string | null)[] | null;
}
/** Appends one {@link GetChildrenResponse}, with no length in front. */
export function writeGetChildrenResponse(out: Output, r: GetChildrenResponse): void {
  out.ustrings(r.children);
}
/** Reads one {@link GetChildrenResponse}. Faults: SHORT, LENGTH. */
export function readGetChildrenResponse(input: Input): GetChildrenResponse {
  return {
    children: input.vector((i) => i.ustring()),
  };
}
/** The names and types of the fields of {@link GetChildrenResponse}. */
export const GetChildrenResponseShape: Shape = {
  name: "GetChildrenResponse",
  fields: [
    ["children", { vector: "ustring" }],
  ],
};
/** The shape, reader and writer of {@link GetChildrenResponse}. */
export const GetChildrenResponseCodec: Codec<GetChildrenResponse> = { shape: GetChildrenResponseShape, read: readGetChildrenResponse, write: writeGetChildrenResponse };

/** The request getChildren2. */
export interface GetChildren2Request {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** Whether to set a watch. Jute: `boolean`. */
  watch: boolean;
}
/** Appends one {@link GetChildren2Request}, with no length in front. */
export function writeGetChildren2Request(out: Output, r: GetChildren2Request): void {
  out.ustring(r.path);
  out.boolean(r.watch);
}
/** Reads one {@link GetChildren2Request}. Faults: SHORT, LENGTH. */
export function readGetChildren2Request(input: Input): GetChildren2Request {
  return {
    path: input.ustring(),
    watch: input.boolean(),
  };
}
/** The names and types of the fields of {@link GetChildren2Request}. */
export const GetChildren2RequestShape: Shape = {
  name: "GetChildren2Request",
  fields: [
    ["path", "ustring", "path"],
    ["watch", "boolean"],
  ],
};
/** The shape, reader and writer of {@link GetChildren2Request}. */
export const GetChildren2RequestCodec: Codec<GetChildren2Request> = { shape: GetChildren2RequestShape, read: readGetChildren2Request, write: writeGetChildren2Request };

/** The reply to getChildren2. */
export interface GetChildren2Response {
  /** The names of the children, in no order. Jute: `vector<ustring>`. */
  children: (string | null)[] | null;
  /** The stat of the znode. Jute: `Stat`. */
  stat: Stat;
}
/** Appends one {@link GetChildren2Response}, with no length in front. */
export function writeGetChildren2Response(out: Output, r: GetChildren2Response): void {
  out.ustrings(r.children);
  writeStat(out, r.stat);
}
/** Reads one {@link GetChildren2Response}. Faults: SHORT, LENGTH. */
export function readGetChildren2Response(input: Input): GetChildren2Response {
  return {
    children: input.vector((i) => i.ustring()),
    stat: readStat(input),
  };
}
/** The names and types of the fields of {@link GetChildren2Response}. */
export const GetChildren2ResponseShape: Shape = {
  name: "GetChildren2Response",
  fields: [
    ["children", { vector: "ustring" }],
    ["stat", StatShape],
  ],
};
/** The shape, reader and writer of {@link GetChildren2Response}. */
export const GetChildren2ResponseCodec: Codec<GetChildren2Response> = { shape: GetChildren2ResponseShape, read: readGetChildren2Response, write: writeGetChildren2Response };

/** The request sync. */
export interface SyncRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link SyncRequest}, with no length in front. */
export function writeSyncRequest(out: Output, r: SyncRequest): void {
  out.ustring(r.path);
}
/** Reads one {@link SyncRequest}. Faults: SHORT, LENGTH. */
export function readSyncRequest(input: Input): SyncRequest {
  return {
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link SyncRequest}. */
export const SyncRequestShape: Shape = {
  name: "SyncRequest",
  fields: [
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link SyncRequest}. */
export const SyncRequestCodec: Codec<SyncRequest> = { shape: SyncRequestShape, read: readSyncRequest, write: writeSyncRequest };

/** The reply to sync. */
export interface SyncResponse {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link SyncResponse}, with no length in front. */
export function writeSyncResponse(out: Output, r: SyncResponse): void {
  out.ustring(r.path);
}
/** Reads one {@link SyncResponse}. Faults: SHORT, LENGTH. */
export function readSyncResponse(input: Input): SyncResponse {
  return {
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link SyncResponse}. */
export const SyncResponseShape: Shape = {
  name: "SyncResponse",
  fields: [
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link SyncResponse}. */
export const SyncResponseCodec: Codec<SyncResponse> = { shape: SyncResponseShape, read: readSyncResponse, write: writeSyncResponse };

/** The part check of a multi. */
export interface CheckVersionRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The version that the znode must have; -1 for any. Jute: `int`. */
  version: number;
}
/** Appends one {@link CheckVersionRequest}, with no length in front. */
export function writeCheckVersionRequest(out: Output, r: CheckVersionRequest): void {
  out.ustring(r.path);
  out.int(r.version);
}
/** Reads one {@link CheckVersionRequest}. Faults: SHORT, LENGTH. */
export function readCheckVersionRequest(input: Input): CheckVersionRequest {
  return {
    path: input.ustring(),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link CheckVersionRequest}. */
export const CheckVersionRequestShape: Shape = {
  name: "CheckVersionRequest",
  fields: [
    ["path", "ustring", "path"],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link CheckVersionRequest}. */
export const CheckVersionRequestCodec: Codec<CheckVersionRequest> = { shape: CheckVersionRequestShape, read: readCheckVersionRequest, write: writeCheckVersionRequest };

/** The request reconfig. */
export interface ReconfigRequest {
  /** The lines of the members to add, joined by commas. Jute: `ustring`. */
  joiningServers: string | null;
  /** The sids of the members to remove, joined by commas. Jute: `ustring`. */
  leavingServers: string | null;
  /** The lines of all members, in place of a change. Jute: `ustring`. */
  newMembers: string | null;
  /** The version that the configuration must have; -1 for any. Jute: `long`. */
  curConfigId: Zxid;
}
/** Appends one {@link ReconfigRequest}, with no length in front. */
export function writeReconfigRequest(out: Output, r: ReconfigRequest): void {
  out.ustring(r.joiningServers);
  out.ustring(r.leavingServers);
  out.ustring(r.newMembers);
  out.long(r.curConfigId);
}
/** Reads one {@link ReconfigRequest}. Faults: SHORT, LENGTH. */
export function readReconfigRequest(input: Input): ReconfigRequest {
  return {
    joiningServers: input.ustring(),
    leavingServers: input.ustring(),
    newMembers: input.ustring(),
    curConfigId: input.long(),
  };
}
/** The names and types of the fields of {@link ReconfigRequest}. */
export const ReconfigRequestShape: Shape = {
  name: "ReconfigRequest",
  fields: [
    ["joiningServers", "ustring"],
    ["leavingServers", "ustring"],
    ["newMembers", "ustring"],
    ["curConfigId", "long", "zxid"],
  ],
};
/** The shape, reader and writer of {@link ReconfigRequest}. */
export const ReconfigRequestCodec: Codec<ReconfigRequest> = { shape: ReconfigRequestShape, read: readReconfigRequest, write: writeReconfigRequest };

/** The request checkWatches. */
export interface CheckWatchesRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** One of `WatchType`. Jute: `int`. */
  type: number;
}
/** Appends one {@link CheckWatchesRequest}, with no length in front. */
export function writeCheckWatchesRequest(out: Output, r: CheckWatchesRequest): void {
  out.ustring(r.path);
  out.int(r.type);
}
/** Reads one {@link CheckWatchesRequest}. Faults: SHORT, LENGTH. */
export function readCheckWatchesRequest(input: Input): CheckWatchesRequest {
  return {
    path: input.ustring(),
    type: input.int(),
  };
}
/** The names and types of the fields of {@link CheckWatchesRequest}. */
export const CheckWatchesRequestShape: Shape = {
  name: "CheckWatchesRequest",
  fields: [
    ["path", "ustring", "path"],
    ["type", "int", "watch"],
  ],
};
/** The shape, reader and writer of {@link CheckWatchesRequest}. */
export const CheckWatchesRequestCodec: Codec<CheckWatchesRequest> = { shape: CheckWatchesRequestShape, read: readCheckWatchesRequest, write: writeCheckWatchesRequest };

/** The request removeWatches. */
export interface RemoveWatchesRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** One of `WatchType`. Jute: `int`. */
  type: number;
}
/** Appends one {@link RemoveWatchesRequest}, with no length in front. */
export function writeRemoveWatchesRequest(out: Output, r: RemoveWatchesRequest): void {
  out.ustring(r.path);
  out.int(r.type);
}
/** Reads one {@link RemoveWatchesRequest}. Faults: SHORT, LENGTH. */
export function readRemoveWatchesRequest(input: Input): RemoveWatchesRequest {
  return {
    path: input.ustring(),
    type: input.int(),
  };
}
/** The names and types of the fields of {@link RemoveWatchesRequest}. */
export const RemoveWatchesRequestShape: Shape = {
  name: "RemoveWatchesRequest",
  fields: [
    ["path", "ustring", "path"],
    ["type", "int", "watch"],
  ],
};
/** The shape, reader and writer of {@link RemoveWatchesRequest}. */
export const RemoveWatchesRequestCodec: Codec<RemoveWatchesRequest> = { shape: RemoveWatchesRequestShape, read: readRemoveWatchesRequest, write: writeRemoveWatchesRequest };

/** The request addWatch. */
export interface AddWatchRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** 0 is persistent, 1 is persistent and recursive. Jute: `int`. */
  mode: number;
}
/** Appends one {@link AddWatchRequest}, with no length in front. */
export function writeAddWatchRequest(out: Output, r: AddWatchRequest): void {
  out.ustring(r.path);
  out.int(r.mode);
}
/** Reads one {@link AddWatchRequest}. Faults: SHORT, LENGTH. */
export function readAddWatchRequest(input: Input): AddWatchRequest {
  return {
    path: input.ustring(),
    mode: input.int(),
  };
}
/** The names and types of the fields of {@link AddWatchRequest}. */
export const AddWatchRequestShape: Shape = {
  name: "AddWatchRequest",
  fields: [
    ["path", "ustring", "path"],
    ["mode", "int", "watch"],
  ],
};
/** The shape, reader and writer of {@link AddWatchRequest}. */
export const AddWatchRequestCodec: Codec<AddWatchRequest> = { shape: AddWatchRequestShape, read: readAddWatchRequest, write: writeAddWatchRequest };

/** The request by which a client sets its watches again on a new connection. */
export interface SetWatches {
  /** Changes after this zxid fire the watches at once. Jute: `long`. */
  relativeZxid: Zxid;
  /** The paths with a watch on data. Jute: `vector<ustring>`. */
  dataWatches: (string | null)[] | null;
  /** The paths with a watch on a missing znode. Jute: `vector<ustring>`. */
  existWatches: (string | null)[] | null;
  /** The paths with a watch on children. Jute: `vector<ustring>`. */
  childWatches: (string | null)[] | null;
}
/** Appends one {@link SetWatches}, with no length in front. */
export function writeSetWatches(out: Output, r: SetWatches): void {
  out.long(r.relativeZxid);
  out.ustrings(r.dataWatches);
  out.ustrings(r.existWatches);
  out.ustrings(r.childWatches);
}
/** Reads one {@link SetWatches}. Faults: SHORT, LENGTH. */
export function readSetWatches(input: Input): SetWatches {
  return {
    relativeZxid: input.long(),
    dataWatches: input.vector((i) => i.ustring()),
    existWatches: input.vector((i) => i.ustring()),
    childWatches: input.vector((i) => i.ustring()),
  };
}
/** The names and types of the fields of {@link SetWatches}. */
export const SetWatchesShape: Shape = {
  name: "SetWatches",
  fields: [
    ["relativeZxid", "long", "zxid"],
    ["dataWatches", { vector: "ustring" }, "path"],
    ["existWatches", { vector: "ustring" }, "path"],
    ["childWatches", { vector: "ustring" }, "path"],
  ],
};
/** The shape, reader and writer of {@link SetWatches}. */
export const SetWatchesCodec: Codec<SetWatches> = { shape: SetWatchesShape, read: readSetWatches, write: writeSetWatches };

/** SetWatches with persistent watches. */
export interface SetWatches2 {
  /** Changes after this zxid fire the watches at once. Jute: `long`. */
  relativeZxid: Zxid;
  /** The paths with a watch on data. Jute: `vector<ustring>`. */
  dataWatches: (string | null)[] | null;
  /** The paths with a watch on a missing znode. Jute: `vector<ustring>`. */
  existWatches: (string | null)[] | null;
  /** The paths with a watch on children. Jute: `vector<ustring>`. */
  childWatches: (string | null)[] | null;
  /** The paths with a persistent watch. Jute: `vector<ustring>`. */
  persistentWatches: (string | null)[] | null;
  /** The paths with a recursive watch. Jute: `vector<ustring>`. */
  persistentRecursiveWatches: (string | null)[] | null;
}
/** Appends one {@link SetWatches2}, with no length in front. */
export function writeSetWatches2(out: Output, r: SetWatches2): void {
  out.long(r.relativeZxid);
  out.ustrings(r.dataWatches);
  out.ustrings(r.existWatches);
  out.ustrings(r.childWatches);
  out.ustrings(r.persistentWatches);
  out.ustrings(r.persistentRecursiveWatches);
}
/** Reads one {@link SetWatches2}. Faults: SHORT, LENGTH. */
export function readSetWatches2(input: Input): SetWatches2 {
  return {
    relativeZxid: input.long(),
    dataWatches: input.vector((i) => i.ustring()),
    existWatches: input.vector((i) => i.ustring()),
    childWatches: input.vector((i) => i.ustring()),
    persistentWatches: input.vector((i) => i.ustring()),
    persistentRecursiveWatches: input.vector((i) => i.ustring()),
  };
}
/** The names and types of the fields of {@link SetWatches2}. */
export const SetWatches2Shape: Shape = {
  name: "SetWatches2",
  fields: [
    ["relativeZxid", "long", "zxid"],
    ["dataWatches", { vector: "ustring" }, "path"],
    ["existWatches", { vector: "ustring" }, "path"],
    ["childWatches", { vector: "ustring" }, "path"],
    ["persistentWatches", { vector: "ustring" }, "path"],
    ["persistentRecursiveWatches", { vector: "ustring" }, "path"],
  ],
};
/** The shape, reader and writer of {@link SetWatches2}. */
export const SetWatches2Codec: Codec<SetWatches2> = { shape: SetWatches2Shape, read: readSetWatches2, write: writeSetWatches2 };

/** The request getEphemerals. */
export interface GetEphemeralsRequest {
  /** Only paths that begin with this text are listed. Jute: `ustring`. */
  prefixPath: string | null;
}
/** Appends one {@link GetEphemeralsRequest}, with no length in front. */
export function writeGetEphemeralsRequest(out: Output, r: GetEphemeralsRequest): void {
  out.ustring(r.prefixPath);
}
/** Reads one {@link GetEphemeralsRequest}. Faults: SHORT, LENGTH. */
export function readGetEphemeralsRequest(input: Input): GetEphemeralsRequest {
  return {
    prefixPath: input.ustring(),
  };
}
/** The names and types of the fields of {@link GetEphemeralsRequest}. */
export const GetEphemeralsRequestShape: Shape = {
  name: "GetEphemeralsRequest",
  fields: [
    ["prefixPath", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link GetEphemeralsRequest}. */
export const GetEphemeralsRequestCodec: Codec<GetEphemeralsRequest> = { shape: GetEphemeralsRequestShape, read: readGetEphemeralsRequest, write: writeGetEphemeralsRequest };

/** The reply to getEphemerals. */
export interface GetEphemeralsResponse {
  /** The paths of the session's ephemeral znodes. Jute: `vector<ustring>`. */
  ephemerals: (string | null)[] | null;
}
/** Appends one {@link GetEphemeralsResponse}, with no length in front. */
export function writeGetEphemeralsResponse(out: Output, r: GetEphemeralsResponse): void {
  out.ustrings(r.ephemerals);
}
/** Reads one {@link GetEphemeralsResponse}. Faults: SHORT, LENGTH. */
export function readGetEphemeralsResponse(input: Input): GetEphemeralsResponse {
  return {
    ephemerals: input.vector((i) => i.ustring()),
  };
}
/** The names and types of the fields of {@link GetEphemeralsResponse}. */
export const GetEphemeralsResponseShape: Shape = {
  name: "GetEphemeralsResponse",
  fields: [
    ["ephemerals", { vector: "ustring" }, "path"],
  ],
};
/** The shape, reader and writer of {@link GetEphemeralsResponse}. */
export const GetEphemeralsResponseCodec: Codec<GetEphemeralsResponse> = { shape: GetEphemeralsResponseShape, read: readGetEphemeralsResponse, write: writeGetEphemeralsResponse };

/** The request getAllChildrenNumber. */
export interface GetAllChildrenNumberRequest {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link GetAllChildrenNumberRequest}, with no length in front. */
export function writeGetAllChildrenNumberRequest(out: Output, r: GetAllChildrenNumberRequest): void {
  out.ustring(r.path);
}
/** Reads one {@link GetAllChildrenNumberRequest}. Faults: SHORT, LENGTH. */
export function readGetAllChildrenNumberRequest(input: Input): GetAllChildrenNumberRequest {
  return {
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link GetAllChildrenNumberRequest}. */
export const GetAllChildrenNumberRequestShape: Shape = {
  name: "GetAllChildrenNumberRequest",
  fields: [
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link GetAllChildrenNumberRequest}. */
export const GetAllChildrenNumberRequestCodec: Codec<GetAllChildrenNumberRequest> = { shape: GetAllChildrenNumberRequestShape, read: readGetAllChildrenNumberRequest, write: writeGetAllChildrenNumberRequest };

/** The reply to getAllChildrenNumber. */
export interface GetAllChildrenNumberResponse {
  /** How many znodes are below the path, at any depth. Jute: `int`. */
  totalNumber: number;
}
/** Appends one {@link GetAllChildrenNumberResponse}, with no length in front. */
export function writeGetAllChildrenNumberResponse(out: Output, r: GetAllChildrenNumberResponse): void {
  out.int(r.totalNumber);
}
/** Reads one {@link GetAllChildrenNumberResponse}. Faults: SHORT, LENGTH. */
export function readGetAllChildrenNumberResponse(input: Input): GetAllChildrenNumberResponse {
  return {
    totalNumber: input.int(),
  };
}
/** The names and types of the fields of {@link GetAllChildrenNumberResponse}. */
export const GetAllChildrenNumberResponseShape: Shape = {
  name: "GetAllChildrenNumberResponse",
  fields: [
    ["totalNumber", "int"],
  ],
};
/** The shape, reader and writer of {@link GetAllChildrenNumberResponse}. */
export const GetAllChildrenNumberResponseCodec: Codec<GetAllChildrenNumberResponse> = { shape: GetAllChildrenNumberResponseShape, read: readGetAllChildrenNumberResponse, write: writeGetAllChildrenNumberResponse };

/** One identity of a connection. */
export interface ClientInfo {
  /** The kind of identity, such as digest. Jute: `ustring`. */
  authScheme: string | null;
  /** The name within the scheme. Jute: `ustring`. */
  user: string | null;
}
/** Appends one {@link ClientInfo}, with no length in front. */
export function writeClientInfo(out: Output, r: ClientInfo): void {
  out.ustring(r.authScheme);
  out.ustring(r.user);
}
/** Reads one {@link ClientInfo}. Faults: SHORT, LENGTH. */
export function readClientInfo(input: Input): ClientInfo {
  return {
    authScheme: input.ustring(),
    user: input.ustring(),
  };
}
/** The names and types of the fields of {@link ClientInfo}. */
export const ClientInfoShape: Shape = {
  name: "ClientInfo",
  fields: [
    ["authScheme", "ustring"],
    ["user", "ustring"],
  ],
};
/** The shape, reader and writer of {@link ClientInfo}. */
export const ClientInfoCodec: Codec<ClientInfo> = { shape: ClientInfoShape, read: readClientInfo, write: writeClientInfo };

/** The reply to whoAmI. */
export interface WhoAmIResponse {
  /** The identities of the connection. Jute: `vector<ClientInfo>`. */
  clientInfo: ClientInfo[] | null;
}
/** Appends one {@link WhoAmIResponse}, with no length in front. */
export function writeWhoAmIResponse(out: Output, r: WhoAmIResponse): void {
  out.vector(r.clientInfo, writeClientInfo);
}
/** Reads one {@link WhoAmIResponse}. Faults: SHORT, LENGTH. */
export function readWhoAmIResponse(input: Input): WhoAmIResponse {
  return {
    clientInfo: input.vector(readClientInfo),
  };
}
/** The names and types of the fields of {@link WhoAmIResponse}. */
export const WhoAmIResponseShape: Shape = {
  name: "WhoAmIResponse",
  fields: [
    ["clientInfo", { vector: ClientInfoShape }],
  ],
};
/** The shape, reader and writer of {@link WhoAmIResponse}. */
export const WhoAmIResponseCodec: Codec<WhoAmIResponse> = { shape: WhoAmIResponseShape, read: readWhoAmIResponse, write: writeWhoAmIResponse };

/** A watch has fired. It follows a reply header with the xid -1. */
export interface WatcherEvent {
  /** 1 created, 2 deleted, 3 data changed, 4 children changed. Jute: `int`. */
  type: number;
  /** Servers always send 3, which is SyncConnected. Jute: `int`. */
  state: number;
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link WatcherEvent}, with no length in front. */
export function writeWatcherEvent(out: Output, r: WatcherEvent): void {
  const at = out.run(8);
  const view = out.dataView;
  view.setInt32(at, r.type);
  view.setInt32(at + 4, r.state);
  out.ustring(r.path);
}
/** Reads one {@link WatcherEvent}. Faults: SHORT, LENGTH. */
export function readWatcherEvent(input: Input): WatcherEvent {
  const at = input.run(8);
  const view = input.dataView;
  return {
    type: view.getInt32(at),
    state: view.getInt32(at + 4),
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link WatcherEvent}. */
export const WatcherEventShape: Shape = {
  name: "WatcherEvent",
  fields: [
    ["type", "int", "event"],
    ["state", "int"],
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link WatcherEvent}. */
export const WatcherEventCodec: Codec<WatcherEvent> = { shape: WatcherEventShape, read: readWatcherEvent, write: writeWatcherEvent };

/** The codecs of all these records. */
export const clientCodecs: readonly Codec<unknown>[] = [
  ConnectRequestCodec,
  ConnectResponseCodec,
  RequestHeaderCodec,
  ReplyHeaderCodec,
  MultiHeaderCodec,
  ErrorResponseCodec,
  AuthPacketCodec,
  SaslRequestCodec,
  SaslResponseCodec,
  CreateRequestCodec,
  CreateTTLRequestCodec,
  CreateResponseCodec,
  Create2ResponseCodec,
  DeleteRequestCodec,
  DeleteContainerRequestCodec,
  ExistsRequestCodec,
  ExistsResponseCodec,
  GetDataRequestCodec,
  GetDataResponseCodec,
  SetDataRequestCodec,
  SetDataResponseCodec,
  GetACLRequestCodec,
  GetACLResponseCodec,
  SetACLRequestCodec,
  SetACLResponseCodec,
  GetChildrenRequestCodec,
  GetChildrenResponseCodec,
  GetChildren2RequestCodec,
  GetChildren2ResponseCodec,
  SyncRequestCodec,
  SyncResponseCodec,
  CheckVersionRequestCodec,
  ReconfigRequestCodec,
  CheckWatchesRequestCodec,
  RemoveWatchesRequestCodec,
  AddWatchRequestCodec,
  SetWatchesCodec,
  SetWatches2Codec,
  GetEphemeralsRequestCodec,
  GetEphemeralsResponseCodec,
  GetAllChildrenNumberRequestCodec,
  GetAllChildrenNumberResponseCodec,
  ClientInfoCodec,
  WhoAmIResponseCodec,
  WatcherEventCodec,
];
