// Decides what is written where a message has a value twice. A txn has its fields and its `bytes`,
// and a packet has its `payload` and its `data`. A program may change either, in place or in a copy,
// so the one that differs from the original is written. Only the package's exports remember
// originals: servers call the plain readers and writers. A vote has its version twice as well,
// because its form implies one.

import { Buffer } from "node:buffer";
import { isFault } from "../../base/errors.ts";
import { Output } from "../bytes/output.ts";
import type { Notification } from "../records/election.ts";
import type { QuorumPacket } from "../records/quorum.ts";
import type { TxnDigest, TxnHeader } from "../records/txn.ts";
import * as txns from "../txn/txn.ts";
import type { Txn, TxnBody } from "../txn/txn.ts";
import { type NotificationForm, readNotification, VERSIONS } from "./election.ts";
import { type Payload, readPayload, type Side, writePayload } from "./payloads.ts";

const SID_BYTES = 8;
const FORM_VERSIONS = Object.values<number>(VERSIONS);

/** The bytes of a txn as they first were, by the txn and each of its parts: a copy keeps some. */
const txnOriginals = new WeakMap<object, Uint8Array>();
/** The data of a packet as it came, by the packet, its data and its payload. */
const dataOriginals = new WeakMap<object, Original>();
const voteForms = new WeakMap<Notification, NotificationForm>();

/** For bytes that are only compared, or copied into the message. */
const [txnScratch, payloadScratch] = [new Output(), new Output()];

const equals = (a: Uint8Array, b: Uint8Array): boolean => Buffer.compare(a, b) === 0;

interface Original {
  readonly packet: QuorumPacket & { readonly data: Uint8Array };
  readonly from: Side;
}

// ---- remembering --------------------------------------------------------------------------------

/** Encodes a txn. Its `bytes` may share their memory with other txns. */
export function makeTxn(header: TxnHeader, body: TxnBody, digest: TxnDigest | null): Txn {
  return remembered(txns.makeTxn(header, body, digest));
}

/**
 * Decodes an entry. The caller hands over `bytes`: the txn keeps them, and its buffers are views of
 * them. Bytes after the digest are ignored, as in Java.
 *
 * Faults: SHORT, LENGTH, UNKNOWN_TYPE.
 */
export function decodeTxn(bytes: Uint8Array, limit = 0x7fffffff): Txn {
  return remembered(txns.decodeTxn(bytes, limit));
}

function remembered(txn: Txn): Txn {
  const original = new Uint8Array(txn.bytes);
  for (const key of [txn, txn.header, txn.body, txn.bytes]) {
    if (!txnOriginals.has(key)) txnOriginals.set(key, original);
  }
  return txn;
}

/** {@link readPayload} for a program that may change the packet. */
export function editablePayload(packet: QuorumPacket, from: Side): Payload {
  const payload = readPayload(packet, from);
  if (packet.data === null) return payload;
  const original = { packet: { ...packet, data: new Uint8Array(packet.data) }, from };
  for (const key of [packet, packet.data, payload]) dataOriginals.set(key, original);
  if ("txn" in payload) remembered(payload.txn);
  return payload;
}

/** {@link readNotification} for a program that may change the vote. */
export function editableVote(frame: Uint8Array): ReturnType<typeof readNotification> {
  const vote = readNotification(frame);
  voteForms.set(vote.notification, vote.form);
  return vote;
}

// ---- writing ------------------------------------------------------------------------------------

/** Programs send one vote in several forms, so the version of one form becomes that of another. */
export function versionToWrite(vote: Notification, form: NotificationForm): number {
  const version = vote.version ?? VERSIONS[form];
  const isOfSomeForm = FORM_VERSIONS.includes(version);
  return isOfSomeForm && voteForms.get(vote) !== form ? VERSIONS[form] : version;
}

/** The data to send, valid until the next call. Throws a TypeError if two changes conflict. */
export function dataToWrite(packet: QuorumPacket, payload: Payload): Uint8Array | null {
  if (payload.kind === "none") return null;
  if (payload.kind === "raw" && !dataOriginals.has(payload)) return payload.bytes;
  const data = ArrayBuffer.isView(packet.data) ? packet.data : null;
  const written = payloadToWrite(payload, data ?? undefined);
  if (data === null || equals(data, written)) return written;
  const original = dataOriginals.get(packet) ?? dataOriginals.get(data) ??
    copiedFrom(packet, payload);
  if (original === undefined) return written;
  const before = withSharedChanges(original.packet.data, data, payload);
  if (equals(data, before)) return written;
  const unchanged = orNull(() => readPayload({ ...original.packet, data: before }, original.from));
  if (unchanged !== null && equals(written, payloadBytes(unchanged))) return data;
  throw new TypeError(
    "message.packet.data and message.payload were both changed, and they differ: " +
      "set data to null to send the payload",
  );
}

function payloadToWrite(payload: Payload, data: Uint8Array | undefined): Uint8Array {
  if (payload.kind === "txn") return txnToWrite(payload.txn, data);
  if (payload.kind !== "activateTxn") return payloadBytes(payload, payloadScratch);
  const bytes = txnToWrite(payload.txn, data?.subarray(SID_BYTES));
  return payloadBytes({ ...payload, txn: { ...payload.txn, bytes } }, payloadScratch);
}

/** The packet that a payload came in, unless the payload has moved to another one. */
function copiedFrom({ type, zxid }: QuorumPacket, payload: Payload): Original | undefined {
  const original = dataOriginals.get(payload);
  return original?.packet.type === type && original.packet.zxid === zxid ? original : undefined;
}

/** A txn without them is only its `bytes`. */
export const hasFields = ({ header, body }: Partial<Txn>): boolean => Boolean(header || body);

/** `data` is the txn in the data of its packet. After a deep copy, it is the only original left. */
function txnToWrite(txn: Txn, data: Uint8Array | undefined): Uint8Array {
  const { header, body, digest, bytes } = txn;
  if (!hasFields(txn)) return bytes;
  txnScratch.reset();
  txns.writeTxn(txnScratch, header, body, digest);
  const written = txnScratch.view();
  if (bytes === undefined || equals(bytes, written)) return written;
  const hasTheseFields = (other: Uint8Array): boolean => {
    const read = orNull(() => txns.decodeTxn(other));
    return read !== null &&
      equals(txns.makeTxn(read.header, read.body, read.digest).bytes, written);
  };
  // Bytes can hold more than the fields say, such as a tail.
  if (hasTheseFields(bytes)) return bytes;
  const hasAllChangesSince = (original: Uint8Array): boolean =>
    original.length === written.length &&
    written.every((byte, at) => byte === original[at] || byte === bytes[at]);
  const originalsOf = (...keys: readonly object[]) => keys.map((key) => txnOriginals.get(key));
  // The surest first, since a program may put a txn together from the parts of several.
  const witnesses = [originalsOf(txn), originalsOf(header, body), [data], originalsOf(bytes)]
    .map((some) => some.filter((one) => one !== undefined));
  for (const some of witnesses) {
    const originals = some.map((one) => withSharedChanges(one, bytes, body));
    if (originals.some((one) => equals(one, bytes))) return written;
    if (originals.some((one) => hasTheseFields(one) || hasAllChangesSince(one))) return bytes;
  }
  // No fields can say a malformed txn, so those of a program's own txn only satisfy the compiler.
  if (witnesses.flat().length === 0 && orNull(() => txns.decodeTxn(bytes)) === null) return bytes;
  throw new TypeError(
    "the fields of message.payload.txn differ from its bytes, and either may be meant: " +
      'send makeTxn(header, body, digest), or the payload { kind: "raw", bytes }',
  );
}

/** A decoded buffer is a view into `bytes`. A change in it is one of both, and favours neither. */
function withSharedChanges(original: Uint8Array, bytes: Uint8Array, fields: object): Uint8Array {
  if (original.length !== bytes.length) return original;
  const shared = new Uint8Array(original);
  for (const view of buffersIn(fields)) {
    const at = view.byteOffset - bytes.byteOffset;
    const isInside = view.buffer === bytes.buffer && at >= 0 && at + view.length <= bytes.length;
    if (isInside) shared.set(view, at);
  }
  return shared;
}

function buffersIn(value: unknown): Uint8Array[] {
  if (ArrayBuffer.isView(value)) return [value as Uint8Array];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(buffersIn) : [];
}

function payloadBytes(payload: Payload, out: Output = new Output()): Uint8Array {
  out.reset();
  writePayload(out, payload);
  return out.view();
}

function orNull<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (!isFault(error)) throw error;
    return null;
  }
}
