// The election port: the greeting that the connecting side sends, and notifications in the four
// forms that releases have used (quorum.md 1.1, 1.2, 2.1, 2.2). The frames around notifications are
// in frames.ts. Votes, and which of two connections is kept, are decided in lib/server/zab.
//
// Must agree with Java's QuorumCnxManager.InitialMessage and FastLeaderElection.

import { type Address, addressText } from "../../base/address.ts";
import { Fault } from "../../base/errors.ts";
import { epochOf, type Sid } from "../../base/ids.ts";
import { Input } from "../bytes/input.ts";
import { Output } from "../bytes/output.ts";
import type { Notification } from "../records/election.ts";

/** First long of the greeting when it is not a sid: one address (3.5.0+) or several (3.6.0+). */
export const GREETING_V1 = -65536n;
export const GREETING_V2 = -65535n;
/** Java's sid for an observer without an id. No member has it (quorum.md 1.2). */
export const NAMELESS_SID: Sid = (1n << 63n) - 1n;
/** As this sid, a zkpeer asks another one to repeat its self-tests. */
export const CONSULTING_SID: Sid = NAMELESS_SID - 1n;
/** Whether a greeting with this sid only tests the port (peer/self_test/test_connection.ts). */
export const isConnectionTest = (sid: Sid): boolean =>
  sid === NAMELESS_SID || sid === CONSULTING_SID;
/** Longest address text that Java accepts, inclusive. */
export const ADDRESS_TEXT_MAX = 2048;

/** The first bytes of the side that has dialled the election port. Java says InitialMessage. */
export interface Greeting {
  /** The id of the dialler. */
  readonly sid: Sid;
  /** 0n: only the sid, as 3.4 sends it. -65536n: with one address. -65535n: with several. */
  readonly version: 0n | -65536n | -65535n;
  /** Where the dialler's own election port listens. Empty with the version 0n. */
  readonly addresses: readonly Address[];
  /** Its length in bytes. Encoding ignores it. */
  readonly size?: number;
}

export interface InitialMessage extends Greeting {
  /** Length of the greeting in bytes. What follows it belongs to the next message. */
  readonly size: number;
}

/**
 * How many bytes are missing, at least; 0 when the greeting is complete (quorum.md 1.2, 3.6.0+).
 */
export function missingOfInitialMessage(bytes: Uint8Array): number {
  if (bytes.length < 8) return 8 - bytes.length;
  const input = new Input(bytes);
  const first = input.long();
  if (first >= 0n) return 0;
  if (first !== GREETING_V1 && first !== GREETING_V2) {
    throw new Fault("PROTOCOL", `unknown greeting version ${first}`, {
      where: "election port",
    });
  }
  if (bytes.length < 20) return 20 - bytes.length;
  input.long();
  const length = input.int();
  if (length <= 0 || length > ADDRESS_TEXT_MAX) {
    throw new Fault("LENGTH", `a greeting cannot have ${length} bytes of addresses`, {
      where: "election port",
      limit: ADDRESS_TEXT_MAX,
    });
  }
  return Math.max(0, 20 + length - bytes.length);
}

/**
 * The greeting at the start of `bytes`, or how many bytes are missing, at least.
 *
 * Faults: PROTOCOL for an unknown version or an invalid address, LENGTH.
 */
export function readInitialMessage(bytes: Uint8Array): number | InitialMessage {
  const missing = missingOfInitialMessage(bytes);
  if (missing > 0) return missing;
  const input = new Input(bytes);
  const first = input.long();
  if (first >= 0n) return { sid: first, version: 0n, addresses: [], size: 8 };
  const version = first === GREETING_V2 ? GREETING_V2 : GREETING_V1;
  const sid = input.long();
  const addresses = parseAddresses(input.ustring() ?? "");
  return { sid, version, addresses, size: input.at };
}

/** Writes a greeting. Send it in one write: Java reads the text with a single read. */
export function writeInitialMessage(out: Output, message: Greeting): void {
  if (message.version === 0n) return out.long(message.sid);
  out.long(message.version);
  out.long(message.sid);
  out.ustring(formatAddresses(message.addresses));
}

/** `host:port` joined by `|`, IPv6 literals in brackets. */
export const formatAddresses = (addresses: readonly Address[]): string =>
  addresses.map(addressText).join("|");

function parseAddresses(text: string): Address[] {
  // Java drops empty parts only at the end.
  return text.replace(/\|+$/, "").split("|").map((part) => parseAddress(part, text));
}

function parseAddress(part: string, text: string): Address {
  const match = /^(?:\[([^\]]*)\]|([^:[][^:]*)):([+-]?[0-9]{1,10})$/.exec(part);
  const port = Number(match?.[3] ?? NaN);
  // A port out of range stops the accept thread of a Java server (H-E17). Here it closes only this
  // link.
  if (match === null || !(port >= 0 && port <= 65535)) {
    throw new Fault("PROTOCOL", `'${part}' is not host:port`, {
      where: `greeting '${text}'`,
      hint: "IPv6 addresses need brackets",
    });
  }
  return { host: match[1] ?? match[2] ?? "", port };
}

/**
 * Length of a notification without its config. The first 28 bytes (up to 3.3) are state, leader,
 * zxid and round. 36 adds peerEpoch (3.4.0 to 3.4.5), 40 the version (3.4.6 to 3.4.14), 44 the
 * length of the config text, which follows (3.5.0+).
 */
export type NotificationForm = 28 | 36 | 40 | 44;

/** The value of the version field in each form. */
export const VERSIONS = { 28: 0, 36: 0, 40: 1, 44: 2 } as const;

const STATE_MAX = 3;

/** The config text is plain UTF-8, unlike the strings of records. */

/** The form of a payload, from its length and its version field. */
export function notificationForm(payload: Uint8Array): NotificationForm {
  const { length } = payload;
  if (length >= 40) {
    const version = new Input(payload, 36).int();
    // Java reads the config only when more than 40 bytes came and the version is above 1.
    return length > 40 && version > 1 ? 44 : 40;
  }
  if (length === 28 || length === 36) return length;
  throw new Fault("SHORT", `a notification cannot have ${length} bytes`, {
    where: "election port",
    length,
  });
}

/**
 * Decodes a notification of any form. Missing fields get the values that Java gives them: peerEpoch
 * comes from the zxid, version is 0. Config is null when there is none. Bytes after it are ignored.
 *
 * Faults: SHORT, LENGTH; PROTOCOL for an unknown state. Drop the message then and keep the link.
 */
export function readNotification(
  payload: Uint8Array,
): { notification: Notification; form: NotificationForm } {
  const form = notificationForm(payload);
  const input = new Input(payload);
  const state = input.int();
  if (state < 0 || state > STATE_MAX) {
    throw new Fault("PROTOCOL", `unknown server state ${state}`, { where: "notification" });
  }
  const leader = input.long();
  const zxid = input.long();
  const electionEpoch = input.long();
  const peerEpoch = form === 28 ? epochOf(zxid) : input.long();
  const version = form >= 40 ? input.int() : 0;
  const config = form === 44 ? input.ustring() : null;
  if (form === 44 && config === null) {
    throw new Fault("LENGTH", "a notification with -1 bytes of config", { where: "notification" });
  }
  return {
    notification: { state, leader, zxid, electionEpoch, peerEpoch, version, config },
    form,
  };
}

/** Writes the payload of a notification. By default the form decides the version, as in Java. */
export function writeNotification(
  out: Output,
  notification: Notification,
  form: NotificationForm,
  version: number = VERSIONS[form],
): void {
  out.int(notification.state);
  out.long(notification.leader);
  out.long(notification.zxid);
  out.long(notification.electionEpoch);
  if (form >= 36) out.long(notification.peerEpoch);
  if (form >= 40) out.int(version);
  if (form === 44) out.utf8(notification.config ?? "");
}

/** A notification with its length, ready to be sent. */
export function notificationFrame(notification: Notification, form: NotificationForm): Uint8Array {
  const out = new Output();
  const length = out.reserve();
  writeNotification(out, notification, form);
  out.patchLength(length);
  return out.take();
}

/**
 * The form to use for a server. `heard` is the form that it last sent, or null if it has sent
 * nothing. Releases from 3.4.6 on read the newest form; older ones get their own form (quorum.md
 * 2.2). A server that has sent nothing gets the newest form, as in Java.
 */
export function formFor(heard: NotificationForm | null): NotificationForm {
  return heard === 28 || heard === 36 ? heard : 44;
}
