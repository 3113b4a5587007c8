// The conversation of a connection whose protocol is not known yet: keeps its bytes until the
// protocol is recognised, then passes them to the conversation of that protocol. Bounded; a
// connection that is never recognised is only counted.

import type { Connection, Conversation } from "../connection.ts";
import type { Protocol } from "../message.ts";
import { Carry } from "../packets/bytes.ts";
import { newPiece, type Piece, type Side } from "../packets/piece.ts";
import type { LossReason } from "../packets/tcp.ts";
import type { CaptureState } from "../state.ts";
import type { ConversationHandler } from "./handler.ts";
import { Places } from "./places.ts";
import { LONE_SIGNS, recogniseMiddle, recogniseStart, type Verdict } from "./recognise.ts";
import { KEEP_MAX } from "./stream.ts";
import type { Undecided, UndecidedConnections } from "./undecided.ts";

/**
 * How many bytes are kept at a time, and how many are examined before the connection is given up.
 */
const KEPT_MAX = 1 << 18;
const SEEN_MAX = 4 << 20;
/** While a message of some length is unfinished, this many bytes are kept. */
const LONG = { least: KEPT_MAX / 16, keptMax: 2 * KEEP_MAX };
/** What a piece costs besides its bytes. */
const PIECE_COST = 256;
/** First bytes that begin no known protocol, when the SYN proves that they are the first. */
const START_MAX = 48;
const SERVICES_MAX = 10_000;
/** Systems use ports from here on for the side that dials. */
const EPHEMERAL_PORT = 32768;

/** Bytes that were captured, or a loss. */
interface Kept {
  readonly side: Side;
  /** Null: a loss. */
  readonly bytes: Uint8Array | null;
  length: number;
  readonly why: LossReason;
  readonly time: number;
}

/** What all detectors share. */
export interface DetectorContext {
  readonly state: CaptureState;
  readonly handler: ConversationHandler;
  readonly undecided: UndecidedConnections;
}

export class Detector implements Conversation, Undecided {
  readonly protocol: Protocol = "unknown";
  readonly #conn: Connection;
  readonly #context: DetectorContext;
  readonly #hint: Protocol | null;
  readonly #kept: Kept[] = [];
  #keptBytes = 0;
  #seen = 0;
  /** What was dropped of each side for want of room: bytes, and losses. */
  readonly #forgotten: readonly Record<"bytes" | "lost", number>[] = [{ bytes: 0, lost: 0 }, {
    bytes: 0,
    lost: 0,
  }];
  /** The loss at the end of each side's bytes, if there is one. */
  readonly #lastLoss: [Kept | null, Kept | null] = [null, null];
  /** Bytes of each side since its last loss. */
  readonly #recent: readonly [Carry, Carry] = [new Carry(), new Carry()];
  readonly #places: readonly [Places, Places] = [new Places(), new Places()];
  /** The recent bytes of that side are the first that the capture has of it. */
  readonly #isStart: [boolean, boolean] = [true, true];

  /** `hint`: what the ports suggest. */
  constructor(conn: Connection, context: DetectorContext, hint: Protocol | null) {
    this.#conn = conn;
    this.#context = context;
    this.#hint = hint;
  }

  data(piece: Piece): void {
    const { side, bytes, start, end, time } = piece;
    if (this.#kept.length === 0 && this.#isStart[side]) {
      // The common case: the first segment identifies the protocol, and nothing has to be copied.
      const verdict = recogniseStart(bytes, start, end, this.#hint);
      if (verdict !== null && verdict !== "more" && this.#fits(verdict, side)) {
        this.#settle(verdict, side, time, true).data(piece);
        return;
      }
    }
    const length = end - start;
    this.#lastLoss[side] = null;
    this.#kept.push({ side, bytes: bytes.slice(start, end), length, why: "not captured", time });
    this.#keptBytes += length + PIECE_COST;
    this.#seen += length;
    this.#recent[side].append(bytes, start, end);
    this.#decide(side, time);
    if (this.#conn.conversation === this) this.#limit();
  }

  lost(side: Side, length: number, why: LossReason, time: number): void {
    const before = this.#lastLoss[side];
    if (before !== null && before.why === why) {
      // A capture of headers alone has nothing but losses: keep one for all, not one for each
      // packet.
      before.length += length;
      return;
    }
    const loss: Kept = { side, bytes: null, length, why, time };
    this.#kept.push(loss);
    this.#keptBytes += PIECE_COST;
    this.#lastLoss[side] = loss;
    this.#isStart[side] = false;
    this.#recent[side].clear();
    this.#places[side].reset(0);
    this.#limit();
  }

  /** Keeps no more than it may. */
  #limit(): void {
    if (this.#keptBytes > KEPT_MAX && !this.#awaitsLongMessage()) this.#forget();
    if (this.#conn.conversation !== this) return;
    const [one, other] = this.#recent;
    this.#context.undecided.keeps(this, this.#keptBytes + one.length + other.length);
  }

  #awaitsLongMessage(): boolean {
    return this.#keptBytes <= LONG.keptMax &&
      this.#places.some((places, side) =>
        places.unfinished(this.#recent[side].length, KEEP_MAX) >= LONG.least
      );
  }

  /**
   * Without a lone sign, the protocol stays unknown; with one, later connections may identify it.
   */
  close(time: number, why: string): void {
    if (this.#lone() === null) this.giveUp();
    else this.resolve(time, why);
  }

  resolve(time: number, why: string): boolean {
    const lone = this.#lone();
    if (lone === null) return false;
    const { protocol, sign, side } = lone;
    const { services } = this.#context.state.members;
    const { names, flow: { opener, ports } } = this.#conn;
    const listener = sign.role === "server" ? side : side ^ 1;
    // Text that goes to a client port is a part of a request, and not the answer to a word.
    const isReversed = opener === null && ports[listener] >= EPHEMERAL_PORT &&
      ports[listener ^ 1] < EPHEMERAL_PORT;
    const service = services.get(names[listener]) ?? (isReversed ? null : this.#hint);
    if (service === null || !sign.services.includes(service)) return false;
    this.#replay({ protocol, sign }, side, time).close(time, why);
    return true;
  }

  /** The bytes of one side while the other was silent, if they may belong to a protocol. */
  #lone(): typeof LONE_SIGNS[number] & { readonly side: Side } | null {
    const { opener } = this.#conn.flow;
    const isWhole = this.#kept.every((one) => one.bytes !== null);
    for (const verdict of LONE_SIGNS) {
      const { sign } = verdict;
      if (sign.isWhole && !isWhole) continue;
      for (const side of [0, 1] as const) {
        const { bytes, length } = this.#recent[side];
        if (length === 0 || this.#recent[side ^ 1].length > 0) continue;
        const isItsRole = opener === null || (opener === side) === (sign.role === "client");
        if (isItsRole && sign.matches(bytes.subarray(0, length))) return { ...verdict, side };
      }
    }
    return null;
  }

  #decide(side: Side, time: number): void {
    const recent = this.#recent[side];
    const { halves, opener } = this.#conn.flow;
    if (this.#isStart[side]) {
      const verdict = recogniseStart(recent.bytes, 0, recent.length, this.#hint);
      if (verdict === "more") return;
      if (verdict !== null && this.#fits(verdict, side)) {
        this.#replay(verdict, side, time, true);
        return;
      }
      const isFirst = halves[side].isn !== null && opener === side;
      if (isFirst && recent.length >= START_MAX) return this.giveUp();
    }
    const verdict = recogniseMiddle(recent.bytes, recent.length, this.#places[side]);
    if (verdict !== null && this.#fits(verdict, side)) this.#replay(verdict, side, time);
  }

  /**
   * The side that dialled sends requests and the other replies, unless both send the same messages.
   */
  #fits({ sign }: Verdict, side: Side): boolean {
    const { opener } = this.#conn.flow;
    if (opener === null || sign.isSymmetric === true) return true;
    return (opener === side) === (sign.role === "client");
  }

  /**
   * If both sides send the same kinds of messages, only addresses show which one dialled; null if
   * they do not.
   */
  #dialler({ protocol, sign }: Verdict): Side | null {
    if (sign.isSymmetric !== true) return null;
    const { names, flow: { ports } } = this.#conn;
    const { services } = this.#context.state.members;
    const [isFirst, isSecond] = names.map((name) => services.get(name) === protocol.name);
    if (isFirst !== isSecond) return isFirst ? 1 : 0;
    if (ports[0] === ports[1]) return null;
    return ports[0] > ports[1] ? 0 : 1;
  }

  /** Starts the protocol's conversation. `isStart`: the side's first bytes identified it. */
  #settle(verdict: Verdict, side: Side, time: number, isStart: boolean): Conversation {
    const conn = this.#conn;
    const { state, handler } = this.#context;
    const client = verdict.sign.role === "client" ? side : (side ^ 1) as Side;
    conn.clientSide = conn.flow.opener ?? this.#dialler(verdict) ?? client;
    const begins = isStart ? side : null;
    const inStep = [this.#isInStep(0, begins), this.#isInStep(1, begins)] as const;
    const conversation = verdict.protocol.open({ conn, state, handler, inStep });
    conn.conversation = conversation;
    if (conn.protocol !== "tls" && conn.protocol !== "words") conn.traffic.stopTimingTurns();
    const { services } = state.members;
    if (services.size < SERVICES_MAX) services.set(conn.server, verdict.protocol.name);
    state.tell({
      type: "connection",
      time,
      what: "recognised",
      connection: conn.id,
      protocol: conn.protocol,
      from: conn.client,
      to: conn.server,
      why: verdict.sign.why,
      fate: null,
      messages: 0,
      bytes: 0,
      lost: 0,
    });
    return conversation;
  }

  /** True when that side's bytes are known from its first one, or begin like a protocol. */
  #isInStep(side: Side, begins: Side | null): boolean {
    const { bytes, lost } = this.#forgotten[side];
    if (bytes + lost > 0) return false;
    if (this.#conn.flow.halves[side].isn !== null || begins === side) return true;
    const first = this.#kept.find((one) => one.side === side);
    // A side that has not said anything begins when the other one does.
    if (first === undefined) {
      return this.#isStart[side] && (begins !== null || this.#conn.flow.opener !== null);
    }
    if (first.bytes === null) return false;
    return recogniseStart(first.bytes, 0, first.length, this.#hint) instanceof Object;
  }

  #replay(verdict: Verdict, side: Side, time: number, isStart = false): Conversation {
    const conversation = this.#settle(verdict, side, time, isStart);
    this.#reportForgotten(this.#kept.at(0)?.time ?? time);
    const piece = newPiece(0);
    for (const one of this.#kept) {
      if (one.bytes === null) {
        conversation.lost(one.side, one.length, one.why, one.time);
        continue;
      }
      piece.side = one.side;
      piece.bytes = one.bytes;
      piece.end = one.length;
      piece.size = one.length;
      piece.time = one.time;
      conversation.data(piece);
    }
    this.#clear();
    return conversation;
  }

  #reportForgotten(time: number): void {
    const { state } = this.#context;
    for (const side of [0, 1] as const) {
      const { bytes, lost } = this.#forgotten[side];
      if (bytes > 0) state.loss(this.#conn, side, bytes, "unreadable", time);
      if (lost > 0) state.loss(this.#conn, side, lost, "not captured", time);
    }
  }

  #clear(): void {
    this.#kept.length = 0;
    for (const recent of this.#recent) recent.clear(0);
    this.#context.undecided.keeps(this, 0);
  }

  /** Too many bytes are kept: forgets the older half, and so the beginning of the connection. */
  #forget(): void {
    if (this.#seen > SEEN_MAX) return this.giveUp();
    while (this.#keptBytes > KEPT_MAX / 2) {
      const gone = this.#kept.shift();
      if (gone === undefined) break;
      this.#keptBytes -= PIECE_COST + (gone.bytes?.length ?? 0);
      this.#forgotten[gone.side][gone.bytes === null ? "lost" : "bytes"] += gone.length;
      if (gone.bytes === null && this.#lastLoss[gone.side] === gone) {
        this.#lastLoss[gone.side] = null;
      }
      this.#isStart[gone.side] = false;
    }
    for (const side of [0, 1] as const) {
      const recent = this.#recent[side];
      const gone = recent.length - KEPT_MAX / 2;
      if (gone <= 0) continue;
      recent.drop(gone);
      this.#places[side].drop(gone);
    }
  }

  giveUp(): void {
    for (const { lost } of this.#forgotten) this.#conn.lost += lost;
    for (const one of this.#kept) if (one.bytes === null) this.#conn.lost += one.length;
    this.#clear();
    this.#conn.conversation = new UnknownConversation(this.#conn);
  }
}

/**
 * A protocol that the decoder does not know. Its losses are counted, but no incident reports them.
 */
class UnknownConversation implements Conversation {
  readonly protocol: Protocol = "unknown";
  readonly #conn: Connection;

  constructor(conn: Connection) {
    this.#conn = conn;
  }

  data(): void {}

  lost(_side: Side, length: number): void {
    this.#conn.lost += length;
  }

  close(): void {}
}
