/// <reference lib="esnext.disposable" preserve="true" />
/**
 * zkpeer as a library: a ZooKeeper server or ensemble to embed ({@link startServer}), a client
 * ({@link connect}), codecs for the three ports ({@link clientCodec}, {@link quorumCodec},
 * {@link electionCodec}), the records of every format, and the decoder of captures
 * ({@link decodeCapture}). What this module does not export is internal.
 *
 * ```ts
 * import { connect, startServer } from "zkpeer";
 *
 * await using server = await startServer();
 * await using zk = connect(server.connectString);
 * await zk.create("/hello", "world");
 * ```
 *
 * @module
 */

export {
  type Cut,
  type EmbeddedEnsemble,
  type EmbeddedServer,
  type EmbedOptions,
  type EnsembleOptions,
  type Obeyed,
  type Orders,
  type StandaloneServer,
  startEnsemble,
  startServer,
  type TestbedConnection,
  type TestbedMember,
  type TestbedSession,
  type TestbedState,
} from "./lib/testbed/embed.ts";
export type { RoleName } from "./lib/server/requests/request.ts";
export type { Level, Trace } from "./lib/base/trace.ts";
export * from "./lib/host/wiring/client.ts";
export type { Epoch, Sid } from "./lib/base/ids.ts";
export { Input } from "./lib/codec/bytes/input.ts";
export { Output } from "./lib/codec/bytes/output.ts";
export type {
  Codec,
  Field,
  FieldType,
  Primitive,
  Shape,
  Tag,
  VectorType,
} from "./lib/codec/bytes/shape.ts";
export type { Span } from "./lib/codec/bytes/dissect.ts";
export type { Json } from "./lib/codec/bytes/json.ts";
/** The records that others are made of: Stat, ACL and Id. */
export * as data from "./lib/codec/records/data.ts";
/** The records of the client port. */
export * as client from "./lib/codec/records/client.ts";
/** The records of the quorum port. */
export * as quorum from "./lib/codec/records/quorum.ts";
/** The records of the election port. */
export * as election from "./lib/codec/records/election.ts";
/** The records of transactions, as they are logged and proposed. */
export * as txn from "./lib/codec/records/txn.ts";
/** The records of logs and snapshots. */
export * as disk from "./lib/codec/records/disk.ts";
// The records that messages and txns name.
export type {
  ConnectRequest,
  ConnectResponse,
  ReplyHeader,
  RequestHeader,
} from "./lib/codec/records/client.ts";
export type { AclEntry, SnapshotNode, SnapshotSession } from "./lib/codec/records/disk.ts";
export type { Notification } from "./lib/codec/records/election.ts";
export type {
  ForwardedHeader,
  LearnerInfo,
  QuorumAuthPacket,
  QuorumPacket,
  RevalidateReply,
  RevalidateRequest,
  SessionTouch,
} from "./lib/codec/records/quorum.ts";
export type {
  CheckVersionTxn,
  CreateContainerTxn,
  CreateSessionTxn,
  CreateTTLTxn,
  CreateTxn,
  DeleteTxn,
  ErrorTxn,
  SetACLTxn,
  SetDataTxn,
  TxnDigest,
  TxnHeader,
} from "./lib/codec/records/txn.ts";
export type { StatPersisted } from "./lib/codec/records/data.ts";
export { OpCode, opName, packetName, PacketType } from "./lib/codec/txn/opcodes.ts";
export type { Txn, TxnBody, TxnPart } from "./lib/codec/txn/txn.ts";
export { decodeTxn, makeTxn } from "./lib/codec/wire/edits.ts";
export {
  type BadMessage,
  clientCodec,
  type ClientCodecOptions,
  type ClientMessage,
  type CodecOptions,
  electionCodec,
  type ElectionMessage,
  type PortCodec,
  quorumCodec,
  type QuorumMessage,
} from "./lib/codec/wire/port_codecs.ts";
export { dissectMessage, encodeMessage, type Message } from "./lib/codec/wire/message.ts";
export {
  decodeConnectRequest,
  decodeConnectResponse,
  decodeGreeting,
  decodeNotification,
  decodePacket,
  decodeReply,
  decodeRequest,
} from "./lib/codec/wire/message.ts";
export type {
  Body,
  ReplyFrame,
  RequestBody,
  RequestFrame,
  ResponseBody,
} from "./lib/codec/wire/client.ts";
export type { Multi, MultiRequest, MultiResponse } from "./lib/codec/wire/multi.ts";
export type { Greeting, NotificationForm } from "./lib/codec/wire/election.ts";
export { ServerState } from "./lib/server/zab/election/election.ts";
export type { LearnerInfoSize, Payload, Side } from "./lib/codec/wire/payloads.ts";
export { PacketReader, type SnapshotPart } from "./lib/codec/wire/learner.ts";
export { FrameSplitter } from "./lib/codec/wire/frames.ts";
export { decodeCapture } from "./lib/tools/capture/iterate.ts";
export type { DecoderOptions, KnownEnds } from "./lib/tools/capture/decoder.ts";
export type {
  CaptureFacts,
  ConnectionIncident,
  Decoded,
  ElectionIncident,
  ElectionVote,
  EpochIncident,
  Finding,
  Incident,
  IncidentBase,
  Layout as CapturedLayout,
  LossIncident,
  Message as CapturedMessage,
  MessageKind,
  MessagePart,
  Protocol,
  SessionIncident,
  SnapshotPartName,
  SyncIncident,
  TlsIncident,
  WriteHop,
  WriteIncident,
} from "./lib/tools/capture/message.ts";
export type {
  HostRow,
  HostTable,
  HostTimeout,
  HostTraffic,
} from "./lib/tools/capture/host_rows.ts";
export { PROTOCOLS } from "./lib/tools/capture/message.ts";
export type { Skipped } from "./lib/tools/capture/packets/link.ts";
export { jsonOf, spansOf } from "./lib/tools/capture/output/fields.ts";
export { hideSecrets } from "./lib/tools/capture/output/secrets.ts";
export type { Criteria } from "./lib/tools/capture/output/criteria.ts";
export { Filter } from "./lib/tools/capture/output/filter.ts";
