// GENERATED from jute/txn.jute by jute/compile.ts. Do not edit: deno task jute.
// Transactions, as logged and as proposed (storage.md 2.2 and 3, quorum.md 7.2).

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec, Shape } from "../bytes/shape.ts";
import type { ACL } from "./data.ts";
import { readACL, writeACL, ACLShape } from "./data.ts";

/** Begins every txn. */
export interface TxnHeader {
  /** The id of the session. Jute: `long`. */
  clientId: SessionId;
  /** The xid of the client's request. Jute: `int`. */
  cxid: number;
  /** The id of this txn. Jute: `long`. */
  zxid: Zxid;
  /** When the leader made it, in ms since 1970. Jute: `long`. */
  time: bigint;
  /** One of `OpCode`. Jute: `int`. */
  type: number;
}
/** Appends one {@link TxnHeader}, with no length in front. */
export function writeTxnHeader(out: Output, r: TxnHeader): void {
  const at = out.run(32);
  const view = out.dataView;
  view.setBigInt64(at, r.clientId);
  view.setInt32(at + 8, r.cxid);
  view.setBigInt64(at + 12, r.zxid);
  view.setBigInt64(at + 20, r.time);
  view.setInt32(at + 28, r.type);
}
/** Reads one {@link TxnHeader}. Faults: SHORT, LENGTH. */
export function readTxnHeader(input: Input): TxnHeader {
  const at = input.run(32);
  const view = input.dataView;
  return {
    clientId: view.getBigInt64(at),
    cxid: view.getInt32(at + 8),
    zxid: view.getBigInt64(at + 12),
    time: view.getBigInt64(at + 20),
    type: view.getInt32(at + 28),
  };
}
/** The names and types of the fields of {@link TxnHeader}. */
export const TxnHeaderShape: Shape = {
  name: "TxnHeader",
  fields: [
    ["clientId", "long", "session"],
    ["cxid", "int"],
    ["zxid", "long", "zxid"],
    ["time", "long", "millis"],
    ["type", "int", "op"],
  ],
};
/** The shape, reader and writer of {@link TxnHeader}. */
export const TxnHeaderCodec: Codec<TxnHeader> = { shape: TxnHeaderShape, read: readTxnHeader, write: writeTxnHeader };

/** Follows the body of a txn, from 3.6 on. */
export interface TxnDigest {
  /** The version of the digest's algorithm. Jute: `int`. */
  version: number;
  /** The digest of the whole tree after this txn. Jute: `long`. */
  treeDigest: bigint;
}
/** Appends one {@link TxnDigest}, with no length in front. */
export function writeTxnDigest(out: Output, r: TxnDigest): void {
  const at = out.run(12);
  const view = out.dataView;
  view.setInt32(at, r.version);
  view.setBigInt64(at + 4, r.treeDigest);
}
/** Reads one {@link TxnDigest}. Faults: SHORT, LENGTH. */
export function readTxnDigest(input: Input): TxnDigest {
  const at = input.run(12);
  const view = input.dataView;
  return {
    version: view.getInt32(at),
    treeDigest: view.getBigInt64(at + 4),
  };
}
/** The names and types of the fields of {@link TxnDigest}. */
export const TxnDigestShape: Shape = {
  name: "TxnDigest",
  fields: [
    ["version", "int"],
    ["treeDigest", "long", "digest"],
  ],
};
/** The shape, reader and writer of {@link TxnDigest}. */
export const TxnDigestCodec: Codec<TxnDigest> = { shape: TxnDigestShape, read: readTxnDigest, write: writeTxnDigest };

/** The txn of create and create2. */
export interface CreateTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** Whether the znode ends with its session. Jute: `boolean`. */
  ephemeral: boolean;
  /** How many children the parent has ever had, with this one. Jute: `int`. */
  parentCVersion: number;
}
/** Appends one {@link CreateTxn}, with no length in front. */
export function writeCreateTxn(out: Output, r: CreateTxn): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.vector(r.acl, writeACL);
  const at = out.run(5);
  const view = out.dataView;
  view.setInt8(at, r.ephemeral ? 1 : 0);
  view.setInt32(at + 1, r.parentCVersion);
}
/** Reads one {@link CreateTxn}. Faults: SHORT, LENGTH. */
export function readCreateTxn(input: Input): CreateTxn {
  const path = input.ustring();
  const data = input.buffer();
  const acl = input.vector(readACL);
  const at = input.run(5);
  const view = input.dataView;
  return {
    path,
    data,
    acl,
    ephemeral: view.getInt8(at) !== 0,
    parentCVersion: view.getInt32(at + 1),
  };
}
/** The names and types of the fields of {@link CreateTxn}. */
export const CreateTxnShape: Shape = {
  name: "CreateTxn",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", { vector: ACLShape }],
    ["ephemeral", "boolean"],
    ["parentCVersion", "int"],
  ],
};
/** The shape, reader and writer of {@link CreateTxn}. */
export const CreateTxnCodec: Codec<CreateTxn> = { shape: CreateTxnShape, read: readCreateTxn, write: writeCreateTxn };

/** The txn of create before 3.4. */
export interface CreateTxnV0 {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** Whether the znode ends with its session. Jute: `boolean`. */
  ephemeral: boolean;
}
/** Appends one {@link CreateTxnV0}, with no length in front. */
export function writeCreateTxnV0(out: Output, r: CreateTxnV0): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.vector(r.acl, writeACL);
  out.boolean(r.ephemeral);
}
/** Reads one {@link CreateTxnV0}. Faults: SHORT, LENGTH. */
export function readCreateTxnV0(input: Input): CreateTxnV0 {
  return {
    path: input.ustring(),
    data: input.buffer(),
    acl: input.vector(readACL),
    ephemeral: input.boolean(),
  };
}
/** The names and types of the fields of {@link CreateTxnV0}. */
export const CreateTxnV0Shape: Shape = {
  name: "CreateTxnV0",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", { vector: ACLShape }],
    ["ephemeral", "boolean"],
  ],
};
/** The shape, reader and writer of {@link CreateTxnV0}. */
export const CreateTxnV0Codec: Codec<CreateTxnV0> = { shape: CreateTxnV0Shape, read: readCreateTxnV0, write: writeCreateTxnV0 };

/** The txn of createContainer. */
export interface CreateContainerTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** How many children the parent has ever had, with this one. Jute: `int`. */
  parentCVersion: number;
}
/** Appends one {@link CreateContainerTxn}, with no length in front. */
export function writeCreateContainerTxn(out: Output, r: CreateContainerTxn): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.vector(r.acl, writeACL);
  out.int(r.parentCVersion);
}
/** Reads one {@link CreateContainerTxn}. Faults: SHORT, LENGTH. */
export function readCreateContainerTxn(input: Input): CreateContainerTxn {
  return {
    path: input.ustring(),
    data: input.buffer(),
    acl: input.vector(readACL),
    parentCVersion: input.int(),
  };
}
/** The names and types of the fields of {@link CreateContainerTxn}. */
export const CreateContainerTxnShape: Shape = {
  name: "CreateContainerTxn",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", { vector: ACLShape }],
    ["parentCVersion", "int"],
  ],
};
/** The shape, reader and writer of {@link CreateContainerTxn}. */
export const CreateContainerTxnCodec: Codec<CreateContainerTxn> = { shape: CreateContainerTxnShape, read: readCreateContainerTxn, write: writeCreateContainerTxn };

/** The txn of createTTL. */
export interface CreateTTLTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** How many children the parent has ever had, with this one. Jute: `int`. */
  parentCVersion: number;
  /** The time to live, in ms. Jute: `long`. */
  ttl: bigint;
}
/** Appends one {@link CreateTTLTxn}, with no length in front. */
export function writeCreateTTLTxn(out: Output, r: CreateTTLTxn): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.vector(r.acl, writeACL);
  const at = out.run(12);
  const view = out.dataView;
  view.setInt32(at, r.parentCVersion);
  view.setBigInt64(at + 4, r.ttl);
}
/** Reads one {@link CreateTTLTxn}. Faults: SHORT, LENGTH. */
export function readCreateTTLTxn(input: Input): CreateTTLTxn {
  const path = input.ustring();
  const data = input.buffer();
  const acl = input.vector(readACL);
  const at = input.run(12);
  const view = input.dataView;
  return {
    path,
    data,
    acl,
    parentCVersion: view.getInt32(at),
    ttl: view.getBigInt64(at + 4),
  };
}
/** The names and types of the fields of {@link CreateTTLTxn}. */
export const CreateTTLTxnShape: Shape = {
  name: "CreateTTLTxn",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["acl", { vector: ACLShape }],
    ["parentCVersion", "int"],
    ["ttl", "long", "duration"],
  ],
};
/** The shape, reader and writer of {@link CreateTTLTxn}. */
export const CreateTTLTxnCodec: Codec<CreateTTLTxn> = { shape: CreateTTLTxnShape, read: readCreateTTLTxn, write: writeCreateTTLTxn };

/** The txn of delete and deleteContainer. */
export interface DeleteTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
}
/** Appends one {@link DeleteTxn}, with no length in front. */
export function writeDeleteTxn(out: Output, r: DeleteTxn): void {
  out.ustring(r.path);
}
/** Reads one {@link DeleteTxn}. Faults: SHORT, LENGTH. */
export function readDeleteTxn(input: Input): DeleteTxn {
  return {
    path: input.ustring(),
  };
}
/** The names and types of the fields of {@link DeleteTxn}. */
export const DeleteTxnShape: Shape = {
  name: "DeleteTxn",
  fields: [
    ["path", "ustring", "path"],
  ],
};
/** The shape, reader and writer of {@link DeleteTxn}. */
export const DeleteTxnCodec: Codec<DeleteTxn> = { shape: DeleteTxnShape, read: readDeleteTxn, write: writeDeleteTxn };

/** The txn of setData and reconfig. */
export interface SetDataTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The data of the znode. Jute: `buffer`. */
  data: Uint8Array | null;
  /** The version after this txn. Jute: `int`. */
  version: number;
}
/** Appends one {@link SetDataTxn}, with no length in front. */
export function writeSetDataTxn(out: Output, r: SetDataTxn): void {
  out.ustring(r.path);
  out.buffer(r.data);
  out.int(r.version);
}
/** Reads one {@link SetDataTxn}. Faults: SHORT, LENGTH. */
export function readSetDataTxn(input: Input): SetDataTxn {
  return {
    path: input.ustring(),
    data: input.buffer(),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link SetDataTxn}. */
export const SetDataTxnShape: Shape = {
  name: "SetDataTxn",
  fields: [
    ["path", "ustring", "path"],
    ["data", "buffer"],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link SetDataTxn}. */
export const SetDataTxnCodec: Codec<SetDataTxn> = { shape: SetDataTxnShape, read: readSetDataTxn, write: writeSetDataTxn };

/** The txn of setACL. */
export interface SetACLTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The access list. Jute: `vector<ACL>`. */
  acl: ACL[] | null;
  /** The aversion after this txn. Jute: `int`. */
  version: number;
}
/** Appends one {@link SetACLTxn}, with no length in front. */
export function writeSetACLTxn(out: Output, r: SetACLTxn): void {
  out.ustring(r.path);
  out.vector(r.acl, writeACL);
  out.int(r.version);
}
/** Reads one {@link SetACLTxn}. Faults: SHORT, LENGTH. */
export function readSetACLTxn(input: Input): SetACLTxn {
  return {
    path: input.ustring(),
    acl: input.vector(readACL),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link SetACLTxn}. */
export const SetACLTxnShape: Shape = {
  name: "SetACLTxn",
  fields: [
    ["path", "ustring", "path"],
    ["acl", { vector: ACLShape }],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link SetACLTxn}. */
export const SetACLTxnCodec: Codec<SetACLTxn> = { shape: SetACLTxnShape, read: readSetACLTxn, write: writeSetACLTxn };

/** The part check of a multi txn. */
export interface CheckVersionTxn {
  /** The path of the znode. Jute: `ustring`. */
  path: string | null;
  /** The version that the leader noted for the check. Jute: `int`. */
  version: number;
}
/** Appends one {@link CheckVersionTxn}, with no length in front. */
export function writeCheckVersionTxn(out: Output, r: CheckVersionTxn): void {
  out.ustring(r.path);
  out.int(r.version);
}
/** Reads one {@link CheckVersionTxn}. Faults: SHORT, LENGTH. */
export function readCheckVersionTxn(input: Input): CheckVersionTxn {
  return {
    path: input.ustring(),
    version: input.int(),
  };
}
/** The names and types of the fields of {@link CheckVersionTxn}. */
export const CheckVersionTxnShape: Shape = {
  name: "CheckVersionTxn",
  fields: [
    ["path", "ustring", "path"],
    ["version", "int"],
  ],
};
/** The shape, reader and writer of {@link CheckVersionTxn}. */
export const CheckVersionTxnCodec: Codec<CheckVersionTxn> = { shape: CheckVersionTxnShape, read: readCheckVersionTxn, write: writeCheckVersionTxn };

/** The txn of createSession. */
export interface CreateSessionTxn {
  /** The session timeout, in ms. Jute: `int`. */
  timeOut: number;
}
/** Appends one {@link CreateSessionTxn}, with no length in front. */
export function writeCreateSessionTxn(out: Output, r: CreateSessionTxn): void {
  out.int(r.timeOut);
}
/** Reads one {@link CreateSessionTxn}. Faults: SHORT, LENGTH. */
export function readCreateSessionTxn(input: Input): CreateSessionTxn {
  return {
    timeOut: input.int(),
  };
}
/** The names and types of the fields of {@link CreateSessionTxn}. */
export const CreateSessionTxnShape: Shape = {
  name: "CreateSessionTxn",
  fields: [
    ["timeOut", "int", "duration"],
  ],
};
/** The shape, reader and writer of {@link CreateSessionTxn}. */
export const CreateSessionTxnCodec: Codec<CreateSessionTxn> = { shape: CreateSessionTxnShape, read: readCreateSessionTxn, write: writeCreateSessionTxn };

/** The txn of closeSession. */
export interface CloseSessionTxn {
  /** The ephemeral znodes of the session. Jute: `vector<ustring>`. */
  paths2Delete: (string | null)[] | null;
}
/** Appends one {@link CloseSessionTxn}, with no length in front. */
export function writeCloseSessionTxn(out: Output, r: CloseSessionTxn): void {
  out.ustrings(r.paths2Delete);
}
/** Reads one {@link CloseSessionTxn}. Faults: SHORT, LENGTH. */
export function readCloseSessionTxn(input: Input): CloseSessionTxn {
  return {
    paths2Delete: input.vector((i) => i.ustring()),
  };
}
/** The names and types of the fields of {@link CloseSessionTxn}. */
export const CloseSessionTxnShape: Shape = {
  name: "CloseSessionTxn",
  fields: [
    ["paths2Delete", { vector: "ustring" }, "path"],
  ],
};
/** The shape, reader and writer of {@link CloseSessionTxn}. */
export const CloseSessionTxnCodec: Codec<CloseSessionTxn> = { shape: CloseSessionTxnShape, read: readCloseSessionTxn, write: writeCloseSessionTxn };

/** The txn of a write that was refused. */
export interface ErrorTxn {
  /** One of `ErrorCode`; 0 is success. Jute: `int`. */
  err: number;
}
/** Appends one {@link ErrorTxn}, with no length in front. */
export function writeErrorTxn(out: Output, r: ErrorTxn): void {
  out.int(r.err);
}
/** Reads one {@link ErrorTxn}. Faults: SHORT, LENGTH. */
export function readErrorTxn(input: Input): ErrorTxn {
  return {
    err: input.int(),
  };
}
/** The names and types of the fields of {@link ErrorTxn}. */
export const ErrorTxnShape: Shape = {
  name: "ErrorTxn",
  fields: [
    ["err", "int", "error"],
  ],
};
/** The shape, reader and writer of {@link ErrorTxn}. */
export const ErrorTxnCodec: Codec<ErrorTxn> = { shape: ErrorTxnShape, read: readErrorTxn, write: writeErrorTxn };

/** One part of a multi txn. */
export interface SubTxn {
  /** One of `OpCode`. Jute: `int`. */
  type: number;
  /** The body of the part's txn. Jute: `buffer`. */
  data: Uint8Array | null;
}
/** Appends one {@link SubTxn}, with no length in front. */
export function writeSubTxn(out: Output, r: SubTxn): void {
  out.int(r.type);
  out.buffer(r.data);
}
/** Reads one {@link SubTxn}. Faults: SHORT, LENGTH. */
export function readSubTxn(input: Input): SubTxn {
  return {
    type: input.int(),
    data: input.buffer(),
  };
}
/** The names and types of the fields of {@link SubTxn}. */
export const SubTxnShape: Shape = {
  name: "SubTxn",
  fields: [
    ["type", "int", "op"],
    ["data", "buffer"],
  ],
};
/** The shape, reader and writer of {@link SubTxn}. */
export const SubTxnCodec: Codec<SubTxn> = { shape: SubTxnShape, read: readSubTxn, write: writeSubTxn };

/** The txn of multi. */
export interface MultiTxn {
  /** The parts, in order. Jute: `vector<SubTxn>`. */
  txns: SubTxn[] | null;
}
/** Appends one {@link MultiTxn}, with no length in front. */
export function writeMultiTxn(out: Output, r: MultiTxn): void {
  out.vector(r.txns, writeSubTxn);
}
/** Reads one {@link MultiTxn}. Faults: SHORT, LENGTH. */
export function readMultiTxn(input: Input): MultiTxn {
  return {
    txns: input.vector(readSubTxn),
  };
}
/** The names and types of the fields of {@link MultiTxn}. */
export const MultiTxnShape: Shape = {
  name: "MultiTxn",
  fields: [
    ["txns", { vector: SubTxnShape }],
  ],
};
/** The shape, reader and writer of {@link MultiTxn}. */
export const MultiTxnCodec: Codec<MultiTxn> = { shape: MultiTxnShape, read: readMultiTxn, write: writeMultiTxn };

/** The codecs of all these records. */
export const txnCodecs: readonly Codec<unknown>[] = [
  TxnHeaderCodec,
  TxnDigestCodec,
  CreateTxnCodec,
  CreateTxnV0Codec,
  CreateContainerTxnCodec,
  CreateTTLTxnCodec,
  DeleteTxnCodec,
  SetDataTxnCodec,
  SetACLTxnCodec,
  CheckVersionTxnCodec,
  CreateSessionTxnCodec,
  CloseSessionTxnCodec,
  ErrorTxnCodec,
  SubTxnCodec,
  MultiTxnCodec,
];
