// A transaction: header, body by type, optional digest. The same bytes are the entry of a log
// record and the data of PROPOSAL and INFORM (storage.md 2.2 and 3, quorum.md 7.2). So a Txn keeps
// its bytes: it is encoded once, and then only copied.
//
// Must agree with Java's SerializeUtils, and with DataTree.processTxn for the parts of a multi.

import { Fault, isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import { Blocks } from "../bytes/blocks.ts";
import { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import {
  type CheckVersionTxn,
  type CreateContainerTxn,
  type CreateSessionTxn,
  type CreateTTLTxn,
  type CreateTxn,
  type DeleteTxn,
  type ErrorTxn,
  readCheckVersionTxn,
  readCloseSessionTxn,
  readCreateContainerTxn,
  readCreateSessionTxn,
  readCreateTTLTxn,
  readCreateTxn,
  readCreateTxnV0,
  readDeleteTxn,
  readErrorTxn,
  readMultiTxn,
  readSetACLTxn,
  readSetDataTxn,
  readTxnDigest,
  readTxnHeader,
  type SetACLTxn,
  type SetDataTxn,
  type TxnDigest,
  type TxnHeader,
  writeCheckVersionTxn,
  writeCreateContainerTxn,
  writeCreateSessionTxn,
  writeCreateTTLTxn,
  writeCreateTxn,
  writeCreateTxnV0,
  writeDeleteTxn,
  writeErrorTxn,
  writeSetACLTxn,
  writeSetDataTxn,
  writeTxnDigest,
  writeTxnHeader,
} from "../records/txn.ts";
import { ErrorCode, isMoveOf, OpCode, opName, txnNameOf } from "./opcodes.ts";

/** A body with its kind. Buffers in a decoded body are views into the txn's bytes. */
export type TxnBody =
  | { readonly kind: "create"; readonly record: CreateTxn; readonly beforeV34: boolean }
  | { readonly kind: "createContainer"; readonly record: CreateContainerTxn }
  | { readonly kind: "createTTL"; readonly record: CreateTTLTxn }
  | { readonly kind: "delete"; readonly record: DeleteTxn }
  | { readonly kind: "setData"; readonly record: SetDataTxn }
  | { readonly kind: "setACL"; readonly record: SetACLTxn }
  | { readonly kind: "check"; readonly record: CheckVersionTxn }
  | { readonly kind: "createSession"; readonly record: CreateSessionTxn }
  /** Null: written without a list (by 3.5.x and older, or closeSessionTxn.enabled=false). */
  | { readonly kind: "closeSession"; readonly paths: string[] | null }
  | { readonly kind: "error"; readonly record: ErrorTxn }
  | { readonly kind: "multi"; readonly parts: readonly TxnPart[] };

/** One op of a multi: its type as on the wire, and its body. */
export interface TxnPart {
  /** One of `OpCode`. */
  readonly type: number;
  /** What the part changes. */
  readonly body: TxnBody;
}

/** A transaction. {@link makeTxn} encodes one, and {@link decodeTxn} decodes one. */
export interface Txn {
  /** Who wrote, when, with which op and zxid. */
  readonly header: TxnHeader;
  /** What it changes. */
  readonly body: TxnBody;
  /** Null before 3.6, and where digests are off. */
  readonly digest: TxnDigest | null;
  /**
   * Header, body and digest as logged and proposed. They never change, but may share their memory
   * with other txns.
   */
  readonly bytes: Uint8Array;
}

export const DIGEST_VERSION = 2;
const DIGEST_SIZE = 12;
const ERROR_SIZE = 4;
const COMPACT_FROM = 2048;
const blocks = new Blocks();
/** It keeps its DataView while txns come from the same block or chunk. */
const txnInput = new Input(new Uint8Array(0));

/** True when the whole multi was rejected: one of its parts is an error. */
export const isRefusedMulti = (parts: readonly TxnPart[]): boolean =>
  parts.some((part) => part.type === OpCode.error);

/** Encodes a txn. Its bytes never change afterwards. */
export function makeTxn(header: TxnHeader, body: TxnBody, digest: TxnDigest | null): Txn {
  writeTxn(blocks.begin(), header, body, digest);
  return { header, body, digest, bytes: blocks.end() };
}

export function writeTxn(
  out: Output,
  header: TxnHeader,
  body: TxnBody,
  digest: TxnDigest | null,
): void {
  writeTxnHeader(out, header);
  writeTxnBody(out, body);
  if (digest !== null) writeTxnDigest(out, digest);
}

/**
 * Decodes an entry. The caller hands over `bytes`: the txn keeps them, and its buffers are views of
 * them. Bytes after the digest are ignored, as in Java.
 *
 * Faults: SHORT, LENGTH, UNKNOWN_TYPE.
 */
export function decodeTxn(bytes: Uint8Array, limit = 0x7fffffff): Txn {
  txnInput.limit = limit;
  return readTxn(txnInput.reset(bytes));
}

/** The same for bytes that the caller keeps: the txn gets a copy. */
export function copyTxn(bytes: Uint8Array): Txn {
  return decodeTxn(blocks.copy(bytes));
}

/**
 * The same txn for a caller that keeps it long and seldom reads it. The objects of a long list take
 * ten times the memory of their bytes, so such a body is decoded anew at each use.
 */
export function compactTxn(txn: Txn): Txn {
  return txn.bytes.length < COMPACT_FROM ? txn : new CompactTxn(txn);
}

class CompactTxn implements Txn {
  readonly header: TxnHeader;
  readonly digest: TxnDigest | null;
  readonly bytes: Uint8Array;

  constructor({ header, digest, bytes }: Txn) {
    this.header = header;
    this.digest = digest;
    this.bytes = bytes;
  }

  get body(): TxnBody {
    return decodeTxn(this.bytes).body;
  }
}

function readTxn(input: Input): Txn {
  const { bytes } = input;
  const header = readTxnHeader(input);
  const body = readTxnBody(input, header.type, header.zxid);
  const digest = input.left >= DIGEST_SIZE ? readTxnDigest(input) : null;
  return { header, body, digest, bytes };
}

/** The body of a txn or of a part of a multi. The zxid and the part name it in a fault. */
function readTxnBody(input: Input, type: number, zxid: Zxid, part?: number): TxnBody {
  switch (type) {
    case OpCode.create:
    case OpCode.create2:
      return readCreate(input);
    case OpCode.createContainer:
      return { kind: "createContainer", record: readCreateContainerTxn(input) };
    case OpCode.createTTL:
      return { kind: "createTTL", record: readCreateTTLTxn(input) };
    case OpCode.delete:
    case OpCode.deleteContainer:
      return { kind: "delete", record: readDeleteTxn(input) };
    case OpCode.setData:
    case OpCode.reconfig:
      return { kind: "setData", record: readSetDataTxn(input) };
    case OpCode.setACL:
      return { kind: "setACL", record: readSetACLTxn(input) };
    case OpCode.check:
      return { kind: "check", record: readCheckVersionTxn(input) };
    case OpCode.createSession:
      return { kind: "createSession", record: readCreateSessionTxn(input) };
    case OpCode.closeSession:
      return readCloseSession(input);
    case OpCode.error:
      return { kind: "error", record: readErrorTxn(input) };
    case OpCode.multi:
      return readMulti(input, zxid);
    default:
      throw new Fault("UNKNOWN_TYPE", `unknown transaction type ${type}`, {
        where: placeOf(zxid, part),
        type,
      });
  }
}

const placeOf = (zxid: Zxid, part?: number): string =>
  part === undefined ? `zxid ${hex(zxid)}` : `zxid ${hex(zxid)}, part ${part}`;

export function writeTxnBody(out: Output, body: TxnBody): void {
  switch (body.kind) {
    case "create":
      return body.beforeV34 ? writeCreateTxnV0(out, body.record) : writeCreateTxn(out, body.record);
    case "createContainer":
      return writeCreateContainerTxn(out, body.record);
    case "createTTL":
      return writeCreateTTLTxn(out, body.record);
    case "delete":
      return writeDeleteTxn(out, body.record);
    case "setData":
      return writeSetDataTxn(out, body.record);
    case "setACL":
      return writeSetACLTxn(out, body.record);
    case "check":
      return writeCheckVersionTxn(out, body.record);
    case "createSession":
      return writeCreateSessionTxn(out, body.record);
    case "closeSession":
      if (body.paths !== null) out.vector(body.paths, (o, path) => o.ustring(path));
      return;
    case "error":
      return writeErrorTxn(out, body.record);
    case "multi":
      return writeMulti(out, body.parts);
  }
}

function readCreate(input: Input): TxnBody {
  const start = input.at;
  try {
    return { kind: "create", record: readCreateTxn(input), beforeV34: false };
  } catch (error) {
    if (!isFault(error, "SHORT")) throw error;
    input.at = start; // releases before 3.4 wrote no parentCVersion
    const record = { ...readCreateTxnV0(input), parentCVersion: -1 };
    return { kind: "create", record, beforeV34: true };
  }
}

/**
 * A closeSession may have a list, a digest, both or neither, and no field says which. If a list can
 * be read that ends at the end of the bytes or 12 bytes before it, it is a list (storage.md 3,
 * trap).
 */
function readCloseSession(input: Input): TxnBody {
  const start = input.at;
  if (input.left > 0) {
    try {
      const paths = readCloseSessionTxn(input).paths2Delete;
      if (input.left === 0 || input.left === DIGEST_SIZE) {
        return { kind: "closeSession", paths: paths?.map((path) => path ?? "") ?? [] };
      }
    } catch (error) {
      if (!isFault(error)) throw error;
    }
  }
  input.at = start;
  return { kind: "closeSession", paths: null };
}

function readMulti(input: Input, zxid: Zxid): TxnBody {
  const txns = readMultiTxn(input).txns ?? [];
  const parts = txns.map(({ type, data }, index): TxnPart => {
    if (type === OpCode.multi || type === OpCode.createSession || type === OpCode.closeSession) {
      throw new Fault("UNKNOWN_TYPE", `a multi cannot contain ${opName(type)}`, {
        where: placeOf(zxid, index),
      });
    }
    const bytes = data ?? new Uint8Array(0);
    // Java has marked this part when it applied the multi, and left its record (quorum.md 7.3).
    if (type === OpCode.error && bytes.length > ERROR_SIZE) {
      return { type, body: { kind: "error", record: { err: 0 } } };
    }
    return { type, body: readTxnBody(new Input(bytes), type, zxid, index) };
  });
  return { kind: "multi", parts };
}

function writeMulti(out: Output, parts: readonly TxnPart[]): void {
  out.int(parts.length);
  for (const part of parts) {
    out.int(part.type);
    const length = out.reserve();
    writeTxnBody(out, part.body);
    out.patchLength(length);
  }
}

/** The txn of a failed request or a move changes nothing and has no digest, so it confirms no tree. */
export const isEmptyTxn = (txn: Txn): boolean => txn.header.type === OpCode.error;

/** See {@link isMoveOf}. */
export const isMove = ({ header, body }: Txn): boolean =>
  isMoveOf(header.type, header.cxid, errOf(body));

/** See {@link txnNameOf}. */
export const txnName = ({ header, body }: Txn): string =>
  txnNameOf(header.type, header.cxid, errOf(body));

const errOf = (body: TxnBody): number => body.kind === "error" ? body.record.err : ErrorCode.OK;
