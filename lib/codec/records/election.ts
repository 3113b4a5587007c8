// GENERATED from jute/election.jute by jute/compile.ts. Do not edit: deno task jute.
// The election port (quorum.md 1 and 2). Not Jute in Java, but the same primitives: an int length
// and bytes are a ustring. The shorter notifications are cut after zxid-and-round (28 bytes),
// peerEpoch (36) and version (40): lib/codec/wire/election.ts.

import type { Epoch, Sid, Zxid } from "../../base/ids.ts";
import type { Input } from "../bytes/input.ts";
import type { Output } from "../bytes/output.ts";
import type { Codec, Shape } from "../bytes/shape.ts";

/** The greeting of the dialler, in the form of 3.5 and later. */
export interface InitialMessage {
  /** -65536 with one address, -65535 with several. Jute: `long`. */
  protocolVersion: bigint;
  /** The id of the dialler. Jute: `long`. */
  sid: Sid;
  /** Its election addresses as host:port, joined by `|`. Jute: `ustring`. */
  addresses: string | null;
}
/** Appends one {@link InitialMessage}, with no length in front. */
export function writeInitialMessage(out: Output, r: InitialMessage): void {
  const at = out.run(16);
  const view = out.dataView;
  view.setBigInt64(at, r.protocolVersion);
  view.setBigInt64(at + 8, r.sid);
  out.ustring(r.addresses);
}
/** Reads one {@link InitialMessage}. Faults: SHORT, LENGTH. */
export function readInitialMessage(input: Input): InitialMessage {
  const at = input.run(16);
  const view = input.dataView;
  return {
    protocolVersion: view.getBigInt64(at),
    sid: view.getBigInt64(at + 8),
    addresses: input.ustring(),
  };
}
/** The names and types of the fields of {@link InitialMessage}. */
export const InitialMessageShape: Shape = {
  name: "InitialMessage",
  fields: [
    ["protocolVersion", "long"],
    ["sid", "long", "sid"],
    ["addresses", "ustring"],
  ],
};
/** The shape, reader and writer of {@link InitialMessage}. */
export const InitialMessageCodec: Codec<InitialMessage> = { shape: InitialMessageShape, read: readInitialMessage, write: writeInitialMessage };

/** A vote, with the state of its sender. */
export interface Notification {
  /** The state of the sender, one of `ServerState`. Jute: `int`. */
  state: number;
  /** The sid that the sender votes for. Jute: `long`. */
  leader: Sid;
  /** The last zxid of that server. Jute: `long`. */
  zxid: Zxid;
  /** The round of the election. Jute: `long`. */
  electionEpoch: Epoch;
  /** The current epoch of that server. Not in 28 bytes. Jute: `long`. */
  peerEpoch: Epoch;
  /** 1 in 40 bytes, 2 in 44, else 0. Encoding takes it from the form. Jute: `int`. */
  version: number;
  /** The sender's configuration. Only in the form of 44 bytes. Jute: `ustring`. */
  config: string | null;
}
/** Appends one {@link Notification}, with no length in front. */
export function writeNotification(out: Output, r: Notification): void {
  const at = out.run(40);
  const view = out.dataView;
  view.setInt32(at, r.state);
  view.setBigInt64(at + 4, r.leader);
  view.setBigInt64(at + 12, r.zxid);
  view.setBigInt64(at + 20, r.electionEpoch);
  view.setBigInt64(at + 28, r.peerEpoch);
  view.setInt32(at + 36, r.version);
  out.ustring(r.config);
}
/** Reads one {@link Notification}. Faults: SHORT, LENGTH. */
export function readNotification(input: Input): Notification {
  const at = input.run(40);
  const view = input.dataView;
  return {
    state: view.getInt32(at),
    leader: view.getBigInt64(at + 4),
    zxid: view.getBigInt64(at + 12),
    electionEpoch: view.getBigInt64(at + 20),
    peerEpoch: view.getBigInt64(at + 28),
    version: view.getInt32(at + 36),
    config: input.ustring(),
  };
}
/** The names and types of the fields of {@link Notification}. */
export const NotificationShape: Shape = {
  name: "Notification",
  fields: [
    ["state", "int", "state"],
    ["leader", "long", "sid"],
    ["zxid", "long", "zxid"],
    ["electionEpoch", "long", "epoch"],
    ["peerEpoch", "long", "epoch"],
    ["version", "int"],
    ["config", "ustring"],
  ],
};
/** The shape, reader and writer of {@link Notification}. */
export const NotificationCodec: Codec<Notification> = { shape: NotificationShape, read: readNotification, write: writeNotification };

/** The codecs of all these records. */
export const electionCodecs: readonly Codec<unknown>[] = [
  InitialMessageCodec,
  NotificationCodec,
];
