// The codec of a whole connection, for each of the three ports: messages to bytes, and chunks to
// messages. This file knows only what comes next in a stream: the handshake first, a snapshot after
// SNAP, and a reply whose record depends on its request. The other files of this folder know the
// bytes. It is for programs that use the package; servers use the readers of their port directly.

import { concat } from "@std/bytes";
import { Deque } from "../../base/deque.ts";
import { Fault, isFault, plainReason } from "../../base/errors.ts";
import { Input } from "../bytes/input.ts";
import { Output } from "../bytes/output.ts";
import { readRequestHeader, type RequestHeader } from "../records/client.ts";
import { OpCode, PacketType, Xid } from "../txn/opcodes.ts";
import { isFourLetterWord } from "./client.ts";
import { missingOfInitialMessage } from "./election.ts";
import { ByteQueue, FrameSplitter, NOTIFICATION_MAX } from "./frames.ts";
import { AuthReader, hasAuthMagic, PACKET_BUFFER_MAX, PacketReader } from "./learner.ts";
import {
  decodeConnectRequest,
  decodeConnectResponse,
  decodeGreeting,
  decodeNotification,
  decodePacket,
  decodeReply,
  decodeRequest,
  encodeMessage,
  type Message,
} from "./message.ts";
import { messageCheck } from "./message_check.ts";
import type { Side } from "./payloads.ts";

/** A message of the client port (2181). */
export type ClientMessage = Extract<Message, {
  kind: "connectRequest" | "connectResponse" | "request" | "reply" | "word" | "argument" | "text";
}>;
/** A message of the quorum port (2888), between a leader and a follower or observer. */
export type QuorumMessage = Extract<Message, { kind: "auth" | "packet" | "snapshot" }>;
/** A message of the election port (3888). */
export type ElectionMessage = Extract<Message, { kind: "greeting" | "auth" | "notification" }>;

/**
 * Writes and reads the messages of one connection, in both directions. `From` names its two ends.
 * Make a new codec for each connection, because it remembers how far each direction has come.
 */
export interface PortCodec<M extends Message, From extends string> {
  /**
   * The bytes to send, with the length in front if the message has one. A field that is missing,
   * of a wrong type or too large for its bytes is a TypeError that names it.
   */
  encode(message: M): Uint8Array;
  /**
   * Takes the next bytes that the end `from` has sent, and yields the messages that they complete.
   * The chunks may be cut anywhere. They are copied, so you may use their memory again. Messages
   * that you do not take come with the next call.
   *
   * Bad bytes throw a {@link Fault} after the messages before them. That direction is then lost,
   * and each later call throws the same fault. The option `onBadMessage` reads on where it can.
   */
  decode(chunk: Uint8Array, from: From): Generator<M, void>;
  /** Call it when `from` has closed. Throws a {@link Fault} SHORT if bytes are left undecoded. */
  end(from: From): void;
}

/** The options of {@link quorumCodec} and {@link electionCodec}. */
export interface CodecOptions {
  /**
   * The most bytes that are read as one frame, or as one buffer of a quorum packet. By default
   * 2,097,150 on the client and quorum ports, and 524,288 on the election port.
   */
  readonly limit?: number;
  /**
   * Gets each message whose length is right and whose content is bad, in its turn among the yielded
   * ones. `decode` then reads on, and does not throw. A bad length still ends its direction.
   */
  readonly onBadMessage?: (bad: BadMessage) => void;
}

/** A message that a codec has skipped. */
export interface BadMessage {
  /** What `decode` would have thrown. */
  readonly fault: Fault;
  /** The end that has sent it. */
  readonly from: string;
  /** The message as it was sent, with its length in front if it has one. */
  readonly bytes: Uint8Array;
  /** The xid of a request or a reply, if it is long enough to have one. Otherwise null. */
  readonly xid: number | null;
}

/** The options of {@link clientCodec}. */
export interface ClientCodecOptions extends CodecOptions {
  /** The streams begin after the connect request and its response. */
  readonly connected?: boolean;
}

/** Beyond this many unanswered requests, the oldest is forgotten, and its reply stays raw. */
export const UNANSWERED_MAX = 65_536;

/**
 * A codec for one connection to the client port. A reply does not say which op it answers, so the
 * codec remembers each request that it encodes or decodes. The reply to any other request has a
 * body of the kind "raw".
 */
export function clientCodec(
  options: ClientCodecOptions = {},
): PortCodec<ClientMessage, "client" | "server"> {
  // A reply is longer than the longest request, so `jute.maxbuffer` would be too low a default.
  const { limit = PACKET_BUFFER_MAX, connected = false } = options;
  const exchanges = new Exchanges();
  const streams = {
    client: requestStream(new FrameSplitter(limit), exchanges, connected),
    server: replyStream(new FrameSplitter(limit), exchanges, connected),
  };
  const kinds = [
    "connectRequest",
    "connectResponse",
    "request",
    "reply",
    "word",
    "argument",
    "text",
  ] as const;
  return codecOf("client port", kinds, streams, options, (message) => exchanges.note(message));
}

/**
 * A codec for one connection to the quorum port. The snapshot that follows a SNAP packet comes as
 * messages of the kind "snapshot", one for each session, access list and znode.
 */
export function quorumCodec(options: CodecOptions = {}): PortCodec<QuorumMessage, Side> {
  const { limit = PACKET_BUFFER_MAX } = options;
  const streams = {
    leader: packetStream("leader", limit),
    learner: packetStream("learner", limit),
  };
  return codecOf("quorum port", ["auth", "packet", "snapshot"], streams, options);
}

/**
 * A codec for one connection to the election port. The "dialler" has opened the connection, and its
 * bytes begin with a greeting. The "acceptor" sends no greeting.
 */
export function electionCodec(
  options: CodecOptions = {},
): PortCodec<ElectionMessage, "dialler" | "acceptor"> {
  const { limit = NOTIFICATION_MAX } = options;
  const streams = { dialler: voteStream(true, limit), acceptor: voteStream(false, limit) };
  return codecOf("election port", ["greeting", "auth", "notification"], streams, options);
}

// ---- what the ports share -----------------------------------------------------------------------

/** A bad message that a stream has left behind it. */
type Skipped = Omit<BadMessage, "from">;
type Next = Message | Skipped | null;

/** Decodes a message whose end is known. `sent` gives its bytes. */
function orSkipped(decode: () => Message, sent: () => Uint8Array): Message | Skipped {
  try {
    return decode();
  } catch (error) {
    if (!isFault(error)) throw error;
    return { fault: error, bytes: sent(), xid: null };
  }
}

const decodeFrame = (
  frame: Uint8Array,
  decode: (frame: Uint8Array) => Message,
): Message | Skipped =>
  orSkipped(() => decode(frame), () => {
    const out = new Output();
    out.buffer(frame);
    return out.take();
  });

/** One direction of a connection. */
interface Stream {
  readonly queue: ByteQueue;
  /** The next message, or null while it is incomplete. Throws if its end cannot be found. */
  next(): Next;
  /** The queue is empty, yet the stream must not end here. */
  isUnfinished?(): boolean;
}

function codecOf<M extends Message, From extends string>(
  port: string,
  kinds: readonly Message["kind"][],
  streams: Readonly<Record<From, Stream>>,
  { onBadMessage }: CodecOptions,
  note: (message: Message) => void = () => {},
): PortCodec<M, From> {
  if (onBadMessage !== undefined && typeof onBadMessage !== "function") {
    throw new TypeError("the option onBadMessage must be a function");
  }
  const directions = new Map(
    Object.entries<Stream>(streams).map(([from, stream]) => [
      from,
      new Direction(
        stream,
        `from the ${from} on the ${port}`,
        note,
        onBadMessage && ((bad) => onBadMessage({ ...bad, from })),
      ),
    ]),
  );
  const check = messageCheck(port, kinds);
  const directionOf = (from: From): Direction => {
    const direction = directions.get(from);
    if (direction !== undefined) return direction;
    const ends = [...directions.keys()].join('" or "');
    throw new TypeError(`say who has sent the bytes: "${ends}", not ${from}`);
  };
  return {
    encode(message: M): Uint8Array {
      check(message);
      const bytes = encodeMessage(message);
      note(message);
      return bytes;
    },
    // A stream yields only the kinds of its port; the compiler cannot see that.
    decode: (chunk, from) => directionOf(from).decode(chunk) as Generator<M, void>,
    end: (from) => directionOf(from).end(),
  };
}

/** Counts the messages of a stream, so that a fault can name its place. */
class Direction {
  readonly #stream: Stream;
  readonly #name: string;
  readonly #note: (message: Message) => void;
  readonly #onSkipped: ((bad: Skipped) => void) | undefined;
  #count = 0;
  #fault: Fault | null = null;

  constructor(
    stream: Stream,
    name: string,
    note: (message: Message) => void,
    onSkipped: ((bad: Skipped) => void) | undefined,
  ) {
    this.#stream = stream;
    this.#name = name;
    this.#note = note;
    this.#onSkipped = onSkipped;
  }

  decode(chunk: Uint8Array): Generator<Message, void> {
    if (this.#fault !== null) throw this.#fault;
    if (!ArrayBuffer.isView(chunk)) throw new TypeError("a chunk must be a Uint8Array");
    this.#stream.queue.push(new Uint8Array(chunk));
    return this.#messages();
  }

  end(): void {
    if (this.#fault !== null) throw this.#fault;
    if (this.#stream.queue.size === 0 && this.#stream.isUnfinished?.() !== true) return;
    throw this.#lost(new Fault("SHORT", "the stream ends before its message is complete"));
  }

  *#messages(): Generator<Message, void> {
    for (let message = this.#next(); message !== null; message = this.#next()) {
      if ("fault" in message) this.#skip(message);
      else {
        this.#count += 1;
        this.#note(message);
        yield message;
      }
    }
  }

  #skip(bad: Skipped): void {
    if (this.#onSkipped === undefined) throw this.#lost(bad.fault);
    const fault = this.#placed(bad.fault);
    this.#count += 1;
    this.#onSkipped({ ...bad, fault });
  }

  #next(): Next {
    if (this.#fault !== null) throw this.#fault;
    try {
      return this.#stream.next();
    } catch (error) {
      throw isFault(error) ? this.#lost(error) : error;
    }
  }

  #lost(fault: Fault): Fault {
    return this.#fault = this.#placed(fault);
  }

  #placed(fault: Fault): Fault {
    // The hints of the readers are for those who run a server.
    const { hint: _, ...facts } = fault.detail;
    const where = `message ${this.#count + 1} ${this.#name}`;
    return new Fault(fault.code, plainReason(fault), { ...facts, where });
  }
}

// ---- client port --------------------------------------------------------------------------------

/** What the client has asked, which decides how the server's bytes are read. */
class Exchanges {
  /** The connection began with a four-letter word, so both sides send plain text. */
  isText = false;
  /** Of the unanswered requests, oldest first. */
  readonly #xids = new Deque<number>();
  readonly #ops = new Deque<number>();

  note(message: Message): void {
    if (message.kind === "word") this.isText = true;
    if (message.kind === "request") this.asked(message.request.header);
    if (message.kind === "reply") this.answered(message.reply.header.xid);
  }

  asked({ xid, type }: RequestHeader): void {
    // The reply to a ping has a fixed xid, whatever xid the ping had.
    if (type === OpCode.ping) return;
    if (this.#xids.size === UNANSWERED_MAX) this.#forget(0);
    this.#xids.push(xid);
    this.#ops.push(type);
  }

  answered(xid: number): void {
    const at = this.#indexOf(xid);
    if (at >= 0) this.#forget(at);
  }

  opOf(xid: number): number | null {
    const at = this.#indexOf(xid);
    return at < 0 ? null : this.#ops.at(at) ?? null;
  }

  /** Not always the oldest request: auth and sasl are answered out of turn (client.md 3.3). */
  #indexOf(xid: number): number {
    if (xid === Xid.watchEvent || xid === Xid.ping) return -1;
    for (let at = 0; at < this.#xids.size; at++) if (this.#xids.at(at) === xid) return at;
    return -1;
  }

  #forget(index: number): void {
    remove(this.#xids, index);
    remove(this.#ops, index);
  }
}

function remove(list: Deque<number>, index: number): void {
  for (let at = index; at > 0; at--) list.set(at, list.at(at - 1) as number);
  list.shift();
}

/** Text has no length and no end mark, so each chunk of it is a message. */
const textIn = (queue: ByteQueue, kind: "argument" | "text"): Message | null =>
  queue.size === 0 ? null : { kind, bytes: queue.take(queue.size) };

const [XID_BYTES, REQUEST_HEADER_BYTES] = [4, 8];

/** A server answers a bad request too, if it can read the header. */
function requestIn(frame: Uint8Array, exchanges: Exchanges): Next {
  const next = decodeFrame(frame, decodeRequest);
  if (!("fault" in next) || frame.length < XID_BYTES) return next;
  if (frame.length >= REQUEST_HEADER_BYTES) exchanges.asked(readRequestHeader(new Input(frame)));
  return { ...next, xid: new Input(frame).int() };
}

/** A bad reply answers its request too. */
function replyIn(frame: Uint8Array, exchanges: Exchanges): Next {
  const next = decodeFrame(frame, () => decodeReply(frame, exchanges.opOf(new Input(frame).int())));
  if (!("fault" in next) || frame.length < XID_BYTES) return next;
  const xid = new Input(frame).int();
  exchanges.answered(xid);
  return { ...next, xid };
}

function requestStream(frames: FrameSplitter, exchanges: Exchanges, connected: boolean): Stream {
  const { queue } = frames;
  let stage: "first" | "requests" | "text" = connected ? "requests" : "first";
  const next = (): Next => {
    if (stage === "text") return textIn(queue, "argument");
    if (stage === "first" && isFourLetterWord(frames.peekWord())) {
      stage = "text";
      return { kind: "word", bytes: queue.take(4) };
    }
    const frame = frames.next();
    if (frame === null) return null;
    if (stage === "requests") return requestIn(frame, exchanges);
    stage = "requests";
    return decodeFrame(frame, decodeConnectRequest);
  };
  return { queue, next };
}

function replyStream(frames: FrameSplitter, exchanges: Exchanges, connected: boolean): Stream {
  let isConnected = connected;
  const next = (): Next => {
    if (exchanges.isText) return textIn(frames.queue, "text");
    const frame = frames.next();
    if (frame === null) return null;
    if (isConnected) return replyIn(frame, exchanges);
    isConnected = true;
    return decodeFrame(frame, decodeConnectResponse);
  };
  return { queue: frames.queue, next };
}

// ---- quorum and election ports ------------------------------------------------------------------

function packetStream(from: Side, limit: number): Stream {
  const reader = new PacketReader(limit);
  const next = (): Next => {
    if (reader.inSnapshot) return snapshotPartIn(reader);
    const isAuth = reader.hasAuthMagic();
    if (isAuth === null) return null;
    if (isAuth) {
      const auth = reader.nextAuth();
      return auth && { kind: "auth", auth };
    }
    const packet = reader.next();
    if (packet?.type === PacketType.SNAP) reader.expectSnapshot();
    return packet && orSkipped(() => decodePacket(packet, from), () => reader.taken);
  };
  return { queue: reader.queue, next, isUnfinished: () => reader.inSnapshot };
}

function snapshotPartIn(reader: PacketReader): Next {
  try {
    const part = reader.nextSnapshotPart();
    return part && { kind: "snapshot", part };
  } catch (error) {
    // A znode without a path is whole. A wrong signature shows that the reader has lost its place.
    if (!isFault(error, "PROTOCOL")) throw error;
    return { fault: error, bytes: reader.taken, xid: null };
  }
}

/** A frame may be whole before the eight bytes are there that show a SASL packet. */
const hasWholeFrame = (queue: ByteQueue): boolean =>
  queue.size > 4 && queue.intAt(0) > 0 && queue.intAt(0) <= queue.size - 4;

function voteStream(hasGreeting: boolean, limit: number): Stream {
  const queue = new ByteQueue();
  const frames = new FrameSplitter(limit, "", queue, 1);
  const auths = new AuthReader(queue, "election port", limit);
  /** The bytes of the greeting so far; null after it. */
  let greeting: Uint8Array | null = hasGreeting ? new Uint8Array(0) : null;
  const next = (): Next => {
    while (greeting !== null) {
      const missing = missingOfInitialMessage(greeting);
      if (missing > queue.size) return null;
      if (missing === 0) {
        const bytes = greeting;
        greeting = null;
        return orSkipped(() => decodeGreeting(bytes), () => bytes);
      }
      greeting = concat([greeting, queue.take(missing)]);
    }
    const isAuth = hasAuthMagic(queue);
    if (isAuth === null && !hasWholeFrame(queue)) return null;
    if (isAuth) {
      const auth = auths.next();
      return auth && { kind: "auth", auth };
    }
    const frame = frames.next();
    return frame && decodeFrame(frame, decodeNotification);
  };
  return { queue, next, isUnfinished: () => greeting !== null && greeting.length > 0 };
}
