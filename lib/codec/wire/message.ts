// One type for any message of any port, for code that handles all of them: decoders of recordings,
// tests, the fuzzer. A message can be encoded to its exact bytes and dissected field by field.
// Servers and clients use the readers of their port directly.

import { Fault } from "../../base/errors.ts";
import { dissect, type Layout, type Span } from "../bytes/dissect.ts";
import { Input } from "../bytes/input.ts";
import { Output } from "../bytes/output.ts";
import type { ConnectRequest, ConnectResponse } from "../records/client.ts";
import type { Notification } from "../records/election.ts";
import {
  type QuorumAuthPacket,
  type QuorumPacket,
  writeQuorumAuthPacket,
  writeQuorumPacket,
} from "../records/quorum.ts";
import * as client from "./client.ts";
import { dataToWrite, editablePayload, editableVote, versionToWrite } from "./edits.ts";
import * as election from "./election.ts";
import * as layouts from "./layout.ts";
import { type SnapshotPart, writeSnapshotPart } from "./learner.ts";
import type { Payload, Side } from "./payloads.ts";

/** Any message of the three ports. `kind` says which. */
export type Message =
  // client port
  | {
    readonly kind: "connectRequest";
    readonly request: ConnectRequest;
    readonly readOnly: boolean | null;
  }
  | {
    readonly kind: "connectResponse";
    readonly response: ConnectResponse;
    readonly readOnly: boolean | null;
  }
  | { readonly kind: "request"; readonly request: client.RequestFrame }
  | { readonly kind: "reply"; readonly reply: client.ReplyFrame }
  | { readonly kind: "word" | "argument" | "text"; readonly bytes: Uint8Array }
  // election port
  | { readonly kind: "greeting"; readonly greeting: election.Greeting }
  | {
    readonly kind: "notification";
    readonly notification: Notification;
    readonly form: election.NotificationForm;
  }
  // learner port
  | { readonly kind: "auth"; readonly auth: QuorumAuthPacket }
  | { readonly kind: "packet"; readonly packet: QuorumPacket; readonly payload: Payload }
  | { readonly kind: "snapshot"; readonly part: SnapshotPart };

/** Messages with a length before them. */
const isFramed = ({ kind }: Message): boolean =>
  kind === "request" || kind === "reply" || kind === "notification" || kind === "connectRequest" ||
  kind === "connectResponse";

/**
 * New memory costs more than the writing of a short message. Null while it is in use, because a
 * program's own codec may throw, or encode another message.
 */
let spare: Output | null = null;

/** Decodes a connect request. `frame` is the message without the four bytes of its length. */
export function decodeConnectRequest(frame: Uint8Array): Message {
  return { kind: "connectRequest", ...client.readConnectRequest(new Input(frame)) };
}

/** Decodes a connect response. `frame` is the message without the four bytes of its length. */
export function decodeConnectResponse(frame: Uint8Array): Message {
  return { kind: "connectResponse", ...client.readConnectResponse(new Input(frame)) };
}

/** Decodes a request. `frame` is the message without the four bytes of its length. */
export const decodeRequest = (frame: Uint8Array): Message => ({
  kind: "request",
  request: client.parseRequest(frame),
});

/**
 * Decodes a reply or a watch event. `frame` is the message without the four bytes of its length.
 * `op` is that of the request; with null, the body of a reply stays raw.
 */
export const decodeReply = (frame: Uint8Array, op: number | null): Message => ({
  kind: "reply",
  reply: client.parseReply(frame, op),
});

/**
 * Decodes the greeting at the start of `bytes`, in its old or new form. A greeting has no length in
 * front. Faults: SHORT, LENGTH, PROTOCOL.
 */
export function decodeGreeting(bytes: Uint8Array): Message {
  const read = election.readInitialMessage(bytes);
  if (typeof read === "number") {
    throw new Fault("SHORT", `the greeting ends at least ${read} bytes too early`);
  }
  const { sid, version, addresses } = read;
  return { kind: "greeting", greeting: { sid, version, addresses } };
}

/**
 * Decodes a notification. `frame` is the message without the four bytes of its length, which
 * {@link encodeMessage} writes. {@link electionCodec} reads the bytes as they are sent.
 */
export const decodeNotification = (frame: Uint8Array): Message => ({
  kind: "notification",
  ...editableVote(frame),
});

/** Decodes the data of a packet that {@link PacketReader} has read. `from` is who sent it. */
export const decodePacket = (packet: QuorumPacket, from: Side): Message => ({
  kind: "packet",
  packet,
  payload: editablePayload(packet, from),
});

/**
 * The message as it is sent. Connect records, requests, replies and notifications get their length
 * in front; the other messages have none. The data of a packet is written from its `payload`.
 * Where a decoded message has a value as fields and as bytes, the one that you changed is written.
 */
export function encodeMessage(message: Message): Uint8Array {
  const out = spare ?? new Output();
  spare = null;
  const length = isFramed(message) ? out.reserve() : null;
  writeMessage(out, message);
  if (length !== null) out.patchLength(length);
  spare = out;
  return out.take();
}

function writeMessage(out: Output, message: Message): void {
  switch (message.kind) {
    case "connectRequest":
      return client.writeConnectRequest(out, message.request, message.readOnly);
    case "connectResponse":
      return client.writeConnectResponse(out, message.response, message.readOnly);
    case "request":
      return client.writeRequest(out, message.request);
    case "reply":
      return client.writeReply(out, message.reply);
    case "word":
    case "argument":
    case "text":
      return out.raw(message.bytes);
    case "greeting":
      return election.writeInitialMessage(out, message.greeting);
    case "notification": {
      const { notification, form } = message;
      return election.writeNotification(
        out,
        notification,
        form,
        versionToWrite(notification, form),
      );
    }
    case "auth":
      return writeQuorumAuthPacket(out, message.auth);
    case "packet": {
      const { packet, payload } = message;
      const { type, zxid, authinfo } = packet;
      return writeQuorumPacket(out, { type, zxid, data: dataToWrite(packet, payload), authinfo });
    }
    case "snapshot":
      return writeSnapshotPart(out, message.part);
  }
}

/** The layout of the bytes that {@link encodeMessage} returns. */
export function layoutOf(message: Message): Layout {
  const layout = layoutOfContent(message);
  return isFramed(message) ? layouts.framed(layout) : layout;
}

function layoutOfContent(message: Message): Layout {
  switch (message.kind) {
    case "connectRequest":
      return layouts.connectRequestLayout(message.readOnly);
    case "connectResponse":
      return layouts.connectResponseLayout(message.readOnly);
    case "request":
      return layouts.requestLayout(message.request);
    case "reply":
      return layouts.replyLayout(message.reply);
    case "word":
    case "argument":
    case "text":
      return layouts.textLayout(message.kind);
    case "greeting":
      return layouts.initialMessageLayout(message.greeting);
    case "notification":
      return layouts.notificationLayout(message.form);
    case "auth":
      return layouts.authLayout;
    case "packet":
      return layouts.packetLayout(message.payload);
    case "snapshot":
      return layouts.snapshotPartLayout(message.part);
  }
}

/** Every byte of a message as part of a named field; `bytes` as sent, with their length. */
export const dissectMessage = (message: Message, bytes: Uint8Array): Span[] =>
  dissect(bytes, layoutOf(message));
