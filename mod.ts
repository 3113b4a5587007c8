/// <reference lib="esnext.disposable" preserve="true" />
// The public surface of zkpeer: a server or an ensemble to embed, a client, and the wire and disk
// formats of ZooKeeper as types, codecs, JSON and dissections. Everything else is internal.

export {
  type Cut,
  type EmbeddedEnsemble,
  type EmbeddedServer,
  type EmbedOptions,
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
export * from "./lib/wiring/client.ts";
export { AssertionError } from "./lib/base/assert.ts";
export {
  counterOf,
  type Epoch,
  epochOf,
  type SessionId,
  type Sid,
  type Zxid,
} from "./lib/base/ids.ts";
export { Input } from "./lib/codec/input.ts";
export { Output } from "./lib/codec/output.ts";
export type { Shape } from "./lib/codec/shape.ts";
export * as data from "./lib/records/data.ts";
export * as client from "./lib/records/client.ts";
export * as quorum from "./lib/records/quorum.ts";
export * as election from "./lib/records/election.ts";
export * as txn from "./lib/records/txn.ts";
export * as disk from "./lib/records/disk.ts";
export { OpCode, opName, packetName, PacketType } from "./lib/txn/opcodes.ts";
export { decodeTxn, makeTxn, type Txn, type TxnBody } from "./lib/txn/txn.ts";
export { dissectMessage, encodeMessage, type Message } from "./lib/wire/message.ts";
export {
  decodeConnectRequest,
  decodeConnectResponse,
  decodeNotification,
  decodePacket,
  decodeReply,
  decodeRequest,
} from "./lib/wire/message.ts";
export { PacketReader } from "./lib/wire/learner.ts";
export { FrameSplitter } from "./lib/wire/frames.ts";
export { decodeCapture } from "./lib/capture/iterate.ts";
export { Decoder, type DecoderOptions } from "./lib/capture/decoder.ts";
export type {
  CaptureFacts,
  Decoded,
  Finding,
  Incident,
  Message as CapturedMessage,
  Story,
} from "./lib/capture/message.ts";
export { jsonOf, spansOf } from "./lib/capture/output/fields.ts";
export { hideSecrets } from "./lib/capture/output/secrets.ts";
export { toJsonl } from "./lib/capture/output/json.ts";
export { toText } from "./lib/capture/output/text.ts";
export { Filter } from "./lib/capture/output/filter.ts";
export { Summary } from "./lib/capture/output/summary.ts";
export { summaryText } from "./lib/capture/output/summary_text.ts";
export { Report } from "./lib/capture/output/report.ts";
