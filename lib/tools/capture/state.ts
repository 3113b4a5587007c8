// What all conversations of a capture share: the count of messages, the names of servers, the
// numbers of paths, and where messages and incidents go. Conversations call it; it calls the
// listener.

import type { SessionId, Zxid } from "../../base/ids.ts";
import type { Connection } from "./connection.ts";
import { Members } from "./members.ts";
import type { Incident, Layout, Message, MessageKind } from "./message.ts";
import type { Piece, Side } from "./packets/piece.ts";
import type { LossReason } from "./packets/tcp.ts";
import { PathTable } from "./paths.ts";
import { namedParts, type Part } from "./protocols/parts.ts";

/** Receives everything that the decoder finds. */
export interface Listener {
  /** Gets each message. */
  message(message: Message): void;
  /** Gets each incident. */
  incident(incident: Incident): void;
}

/**
 * A client's request with its reply, as numbers. One object is reused for all.
 * @internal
 */
export interface Exchange {
  op: number;
  /** Error code of the reply. */
  error: number;
  /** Nanoseconds; NaN when the reply may belong to another request. */
  latency: number;
  /** Number of the path in the table of paths. */
  path: number;
  /** When the reply was seen. */
  time: number;
  zxidHigh: number;
  zxidLow: number;
  /** Without the length in front. */
  requestBytes: number;
  replyBytes: number;
  /** The request asks for a watch, or for an ephemeral znode. */
  isWatch: boolean;
  isEphemeral: boolean;
  /** Of a create. */
  dataBytes?: number;
  /** Of a multi; null for other requests. */
  parts: readonly Part[] | null;
  /** The place of the part that has the error; -1 if no part has it. */
  failedPart: number;
}

/**
 * Counts without an object for each message: names are numbers of the protocols' own tables.
 * @internal
 */
export interface Counter {
  /** A message of any protocol. */
  message(conn: Connection, side: Side, size: number): void;
  answered(conn: Connection, exchange: Exchange): void;
  /** The reply to a request of this op was never seen. */
  unanswered(conn: Connection, op: number): void;
  /** The server closed the connection in place of a reply to this large request. */
  dropped?(conn: Connection, exchange: Exchange): void;
  /** `path`: its number. `bytes`: without the length in front. */
  event(conn: Connection, type: number, time: number, path?: number, bytes?: number): void;
  /** A client's connection is over, or the capture is. */
  left?(conn: Connection): void;
  packet(conn: Connection, type: number, size: number, time: number): void;
  notification(conn: Connection, time: number): void;
}

/** The facts that a conversation has about a message; {@link CaptureState.emit} adds the others. */
export interface Draft {
  kind: MessageKind;
  name: string;
  layout: Layout;
  xid?: number | null;
  session?: SessionId | null;
  zxid?: Zxid | null;
  path?: string | null;
  parts?: readonly Part[] | null;
  error?: number | null;
  latency?: number | null;
  about?: number | null;
  note?: string;
}

/** @internal */
export class CaptureState {
  readonly paths: PathTable = new PathTable();
  readonly members: Members = new Members();
  readonly counter: Counter | null;
  readonly #listener: Listener | null;
  #onIncident: ((incident: Incident) => void) | null = null;
  /** Messages so far, of all protocols. */
  messages = 0;

  /** Without a listener no message object is made, which is several times faster. */
  constructor(listener: Listener | null, counter: Counter | null) {
    this.#listener = listener;
    this.counter = counter;
  }

  get wantsMessages(): boolean {
    return this.#listener !== null;
  }

  /** Counts a message; call it before {@link emit}. */
  count(conn: Connection, piece: Piece): void {
    this.messages += 1;
    conn.messages += 1;
    const size = piece.size - piece.unsent;
    conn.traffic.record(piece.side, size);
    this.counter?.message(conn, piece.side, size);
  }

  /** Makes the message object of the message counted last. Only when {@link wantsMessages}. */
  emit(conn: Connection, draft: Draft, piece: Piece): Message {
    const { side } = piece;
    const message: Message = {
      type: "message",
      n: this.messages,
      time: piece.time,
      connection: conn.id,
      protocol: conn.protocol,
      from: conn.names[side],
      to: conn.names[side ^ 1],
      direction: side === conn.clientSide ? "up" : "down",
      fromSid: this.members.sidOf(conn, side),
      toSid: this.members.sidOf(conn, (side ^ 1) as Side),
      kind: draft.kind,
      name: draft.name,
      size: piece.size,
      lost: piece.lost,
      xid: draft.xid ?? null,
      session: draft.session ?? null,
      zxid: draft.zxid ?? null,
      path: draft.path ?? null,
      ...draft.parts ? { parts: namedParts(draft.parts) } : {},
      error: draft.error ?? null,
      latency: draft.latency ?? null,
      about: draft.about ?? null,
      note: draft.note ?? "",
      layout: draft.layout,
      bytes: piece.bytes.slice(piece.start, piece.end),
    };
    this.#listener?.message(message);
    return message;
  }

  tell(incident: Incident): void {
    this.#onIncident?.(incident);
    this.#listener?.incident(incident);
  }

  /** Incidents also go here. They are few, so that a counter without a listener can take them. */
  onIncident(take: (incident: Incident) => void): void {
    this.#onIncident = take;
  }

  /** Bytes that were not captured, or that belong to no message that could be read. */
  loss(
    conn: Connection,
    side: Side,
    bytes: number,
    why: LossReason | "unreadable",
    time: number,
  ): void {
    if (why === "unreadable") conn.unreadable += bytes;
    else conn.lost += bytes;
    this.tell({
      type: "loss",
      time,
      connection: conn.id,
      protocol: conn.protocol,
      from: conn.names[side],
      to: conn.names[side ^ 1],
      why,
      bytes,
    });
  }
}
