// An election connection: the greeting of the server that dialled, SASL steps if there are any,
// then notifications both ways (quorum.md 1, 2, 10.2). A server that dialled only to be dialled
// back sends just its sid.

import { addressText } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import {
  ADDRESS_TEXT_MAX,
  GREETING_V1,
  GREETING_V2,
  isConnectionTest,
  readInitialMessage,
  readNotification,
} from "../../../codec/wire/election.ts";
import { abstentionText, keptIn } from "../../../server/zab/election/abstention.ts";
import { isQuestion, ServerState } from "../../../server/zab/election/election.ts";
import type { Protocol } from "../message.ts";
import { i32, i64 } from "../packets/bytes.ts";
import type { Piece, Side } from "../packets/piece.ts";
import { FramedConversation } from "./conversation.ts";
import type { ConversationHandler } from "./handler.ts";
import type { Opening, ProtocolDefinition, Sign } from "./protocol.ts";
import { isSasl, readSasl, saslSize } from "./sasl.ts";

const GREETING: Sign = { role: "client", why: "an election greeting" };

export const election: ProtocolDefinition = {
  name: "election",
  port: 3888,
  start(bytes, start, end) {
    const first = i32(bytes, start);
    if (first !== 0 && first !== -1) return null;
    if (isGreeting(bytes, start, end)) return GREETING;
    return end - start < GREETING_HEADER + 1 ? "more" : null;
  },
  messages: [{
    role: "server",
    why: "a notification",
    check: checkNotification,
    least: 1,
    isSymmetric: true,
  }],
  lone: {
    role: "client",
    why: "a server id alone, on an election port",
    matches: (bytes) =>
      bytes.length === SID_SIZE && (i32(bytes, 0) === 0 || isConnectionTest(i64(bytes, 0))),
    services: ["election"],
    isWhole: true,
  },
  open: (opening) => new ElectionConversation(opening),
};

/** Version, sid and the length of the addresses; older servers send the sid alone. */
const GREETING_HEADER = 20;
const SID_SIZE = 8;

/** Size of a greeting. Negative: it has at least this many bytes. 0: this is not a greeting. */
function greetingSize(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < SID_SIZE) return -SID_SIZE;
  if (i32(bytes, at) >= 0) return SID_SIZE;
  const version = i64(bytes, at);
  if (version !== GREETING_V1 && version !== GREETING_V2) return 0;
  if (end - at < GREETING_HEADER) return -GREETING_HEADER;
  const length = i32(bytes, at + 16);
  if (length <= 0 || length > ADDRESS_TEXT_MAX) return 0;
  const size = GREETING_HEADER + length;
  return end - at >= size ? size : -size;
}

function isGreeting(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start < GREETING_HEADER) return false;
  if (i32(bytes, start) === -1) {
    const size = greetingSize(bytes, start, end);
    const text = bytes.subarray(start + GREETING_HEADER, Math.min(end, start + Math.abs(size)));
    return size !== 0 && text.length > 0 && text.every((byte) => byte > 0x20 && byte < 0x7f);
  }
  // A bare sid is a sign only if a notification follows.
  if (i32(bytes, start + 4) < 0) return false;
  const next = start + SID_SIZE;
  return isNotificationSize(i32(bytes, next), 1 << 16) && checkNotification(bytes, next, end) !== 0;
}

/** 28 bytes up to 3.3, 36 and 40 in 3.4, 44 and a text since 3.5. */
const isNotificationSize = (length: number, limit: number): boolean =>
  length === 28 || length === 36 || length === 40 || (length >= 44 && length < limit);

/** The leader in an observer's notification, because it does not vote (Long.MIN_VALUE). */
const NO_VOTE_HIGH = -0x80000000;
const SID_LIMIT = 1 << 16;
const TEXT_MAX = 1 << 19;

/** Size of a notification at `at` that is beyond doubt; 0: none, -1: perhaps. */
export function checkNotification(bytes: Uint8Array, at: number, end: number): number {
  if (end - at < 8) return -1;
  const length = i32(bytes, at);
  if (length !== 28 && length !== 36 && (length < 40 || length > TEXT_MAX)) return 0;
  const state = i32(bytes, at + 4);
  if (state < ServerState.looking || state > ServerState.observing) return 0;
  if (end - at < Math.min(4 + length, 48)) return -1;
  const [leaderHigh, leaderLow] = [i32(bytes, at + 8), i32(bytes, at + 12)];
  const isSid = leaderHigh === 0 && leaderLow >= 0 && leaderLow < SID_LIMIT;
  if (!isSid && !(leaderHigh === NO_VOTE_HIGH && leaderLow === 0)) return 0;
  const [roundHigh, roundLow] = [i32(bytes, at + 24), i32(bytes, at + 28)];
  // Zeros look like a vote for server 0 in round 0.
  if (leaderHigh === 0 && leaderLow === 0 && roundLow === 0) return 0;
  if (roundHigh > 0 && roundHigh !== 0x7fffffff) return 0;
  if (length === 40 && i32(bytes, at + 40) !== 1) return 0;
  // Its version, and the length of its configuration text.
  if (length > 40 && (i32(bytes, at + 40) !== 2 || i32(bytes, at + 44) !== length - 44)) return 0;
  return at + 4 + length <= end ? 4 + length : -1;
}

const STATE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(ServerState).map(([name, state]) => [state, name.toUpperCase()]),
);
export const stateName = (state: number): string => STATE_NAMES.get(state) ?? String(state);

/** The longest notification that is accepted in step. */
const FRAME_MAX = 1 << 20;

export class ElectionConversation extends FramedConversation {
  readonly protocol: Protocol = "election";
  readonly #handler: ConversationHandler;
  /** The greeting of the side that dialled is still to come. */
  #wantsGreeting: boolean;
  /** A zkpeer only tests the port: neither the sid nor the answer says anything about an election. */
  #isConnectionTest = false;

  constructor(opening: Opening) {
    super(opening);
    this.#handler = opening.handler;
    this.#wantsGreeting = opening.inStep[opening.conn.clientSide];
  }

  #isGreetingNext(side: Side): boolean {
    return this.#wantsGreeting && side === this.conn.clientSide;
  }

  measure(side: Side, bytes: Uint8Array, at: number, end: number): number {
    if (this.#isGreetingNext(side)) return greetingSize(bytes, at, end);
    if (isSasl(bytes, at, end)) return saslSize(bytes, at, end);
    if (end - at < 4) return -4;
    const length = i32(bytes, at);
    if (length <= 0 || length > FRAME_MAX) return 0;
    return end - at >= 4 + length ? 4 + length : -4 - length;
  }

  sizeOf(side: Side, bytes: Uint8Array, length: number): number {
    if (length < (this.#isGreetingNext(side) ? GREETING_HEADER : 4)) return 0;
    return Math.abs(this.measure(side, bytes, 0, length));
  }

  check(_side: Side, bytes: Uint8Array, at: number, end: number): number {
    return checkNotification(bytes, at, end);
  }

  outOfStep(side: Side): void {
    if (side === this.conn.clientSide) this.#wantsGreeting = false;
  }

  message(piece: Piece): void {
    this.state.count(this.conn, piece);
    if (this.#isGreetingNext(piece.side)) {
      this.#wantsGreeting = false;
      this.#greeting(piece);
    } else if (!isSasl(piece.bytes, piece.start, piece.end)) this.#notification(piece);
    else {
      const draft = readSasl(this.conn, piece);
      if (this.state.wantsMessages) this.state.emit(this.conn, draft, piece);
    }
  }

  /** A dialler with the lower id sends only its greeting, and waits to be dialled. */
  get expectsAnswer(): boolean {
    return this.conn.messages > 1 && !this.#isConnectionTest;
  }

  #greeting(piece: Piece): void {
    const { side, bytes, start, end } = piece;
    const { members } = this.state;
    const sid = i64(bytes, start) >= 0n ? i64(bytes, start) : i64(bytes, start + SID_SIZE);
    this.#isConnectionTest = isConnectionTest(sid);
    if (end - start >= SID_SIZE && !this.#isConnectionTest) {
      this.conn.sids[side] = sid;
      members.greeted(this.conn.names[side], sid);
    }
    let note = "";
    if (piece.lost === 0) {
      try {
        const greeting = readInitialMessage(bytes.slice(start, end));
        if (typeof greeting !== "number") {
          const names = greeting.addresses.map(addressText);
          for (const name of names) members.listens(name, sid);
          note = names.length === 0 ? `from ${sid}` : `from ${sid} at ${names.join(", ")}`;
          if (this.#isConnectionTest) note = "a test of this port";
          else this.#handler.greeted(this.conn, sid, names, piece.time);
        }
      } catch (error) {
        if (!isFault(error)) throw error;
        note = error.message;
      }
    }
    if (!this.state.wantsMessages) return;
    const layout = { of: "greeting" } as const;
    this.state.emit(this.conn, { kind: "greeting", name: "greeting", layout, note }, piece);
  }

  /** It also shows which end listens, if the capture began after the dial. */
  #readConfig(text: string): void {
    const { conn, state: { members } } = this;
    members.config(text);
    const isReversed = members.isListener(conn.client) && !members.isListener(conn.server);
    if (isReversed && conn.flow.opener === null) conn.clientSide = conn.serverSide;
  }

  #notification(piece: Piece): void {
    const { side, bytes, start, end, time } = piece;
    if (!this.#isConnectionTest && piece.unsent === 0) {
      this.state.counter?.notification(this.conn, time);
    }
    let name = "(malformed)";
    let note = "";
    let zxid: bigint | null = null;
    if (this.#isConnectionTest) [name, note] = ["answer", "the results of its self-tests"];
    else if (piece.lost > 0) {
      name = end - start >= 8 ? STATE_NAMES.get(i32(bytes, start + 4)) ?? "(cut)" : "(cut)";
    } else {
      try {
        const { notification } = readNotification(bytes.slice(start + 4, end));
        const { config, leader, electionEpoch, peerEpoch } = notification;
        if (config !== null) this.#readConfig(config);
        this.#handler.notification(this.conn, side, notification, time);
        name = stateName(notification.state);
        const kept = keptIn(notification);
        zxid = notification.zxid;
        note = isQuestion(notification)
          ? `hears nothing from leader ${leader}, and asks who leads`
          : kept !== null
          ? abstentionText(kept)
          : leader < 0n
          ? `asks in round ${electionEpoch}, does not vote`
          : `votes for ${leader} in round ${electionEpoch}, epoch ${peerEpoch}`;
      } catch (error) {
        if (!isFault(error)) throw error;
        note = error.message;
      }
    }
    if (!this.state.wantsMessages) return;
    const layout = { of: "notification" } as const;
    this.state.emit(this.conn, { kind: "notification", name, layout, zxid, note }, piece);
  }
}
