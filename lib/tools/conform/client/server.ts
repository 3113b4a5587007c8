// The server that a tested client talks to. It has no tree: every node exists and has the same
// data. What it does differently is decided by a case, and everything that the client does is kept.

import type { Json } from "../../../codec/bytes/json.ts";
import { Input } from "../../../codec/bytes/input.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Address } from "../../../base/address.ts";
import { fromHex } from "../../../base/hex_bytes.ts";
import { hex } from "../../../base/ids.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import type { Clock, Closable, Link } from "../../../ports.ts";
import { writeReplyHeader } from "../../../codec/records/client.ts";
import type { Stat } from "../../../codec/records/data.ts";
import { OpCode, Xid } from "../../../codec/txn/opcodes.ts";
import { responseCodec } from "../../../codec/wire/bodies.ts";
import {
  isFourLetterWord,
  parseRequest,
  readConnectRequest,
  type RequestFrame,
  writeConnectResponse,
  writeWatchEvent,
} from "../../../codec/wire/client.ts";
import { CLIENT_FRAME_MAX, FrameSplitter } from "../../../codec/wire/frames.ts";
import { type MultiResult, partHeader, writeMultiResponse } from "../../../codec/wire/multi.ts";
import type { ConnectionPorts } from "../connection.ts";
import type { Said } from "../conversation.ts";
import { framed, read, shownOf } from "../message.ts";
import { keep } from "../transcript.ts";
import { type Act, DATA, MANNER, type Manner, type Reply, ROOT } from "./case.ts";
import { answerToWord } from "./words.ts";

/** Something that the client has done. */
export interface Deed {
  readonly act: Act | "leave";
  /** The connection, counted from 1. */
  readonly on: string;
  /** Which of the server's addresses was dialled. */
  readonly server: number;
  readonly at: Millis;
  /** The fields of the message, if there is one. */
  readonly fields: Json;
  /** What is wrong with the message itself. */
  readonly wrong: string | null;
  /** Its line in the transcript, if it has one. */
  readonly entry: Said | undefined;
}

interface Peer {
  readonly name: string;
  readonly server: number;
  readonly link: Link;
  readonly clock: Clock;
  readonly frames: FrameSplitter;
  readonly queue: Uint8Array[];
  isGreeted: boolean;
  isMute: boolean;
  isOver: boolean;
  isSending: boolean;
}

const HOST = "127.0.0.1";
const SLOW_MS = 20;
/** A client that repeats itself without a pause would fill the memory. */
const DEEDS_MAX = 100_000;
const FIRST_ZXID = 0x1_0000_0001n;
const SESSION_ID = 0x1234_5678_9abc_0001n;
const PASSWORD = Uint8Array.from({ length: 16 }, (_, i) => i + 1);
const WRITES: ReadonlySet<number> = new Set([
  ...[OpCode.create, OpCode.create2, OpCode.createContainer, OpCode.createTTL],
  ...[OpCode.delete, OpCode.setData, OpCode.setACL, OpCode.multi, OpCode.closeSession],
]);
/** Libraries create their root or read the membership by themselves. No case uses these paths. */
const OWN_PATHS = new RegExp(`^(${ROOT})?(/|/zookeeper(/.*)?)?$`);

export class ScriptedServer {
  readonly deeds: Deed[] = [];
  readonly said: Said[] = [];
  manner: Manner = MANNER;
  readonly #ports: ConnectionPorts;
  readonly #release: string;
  readonly #clock: Clock;
  readonly #happened: () => void;
  readonly #listeners: Closable[] = [];
  readonly #peers: Peer[] = [];
  #zxid = FIRST_ZXID;
  #held: { readonly peer: Peer; readonly bytes: Uint8Array; readonly isLast: boolean }[] = [];

  /** `happened` is called after every deed of the client. */
  constructor(ports: ConnectionPorts, release: string, happened: () => void) {
    this.#release = release;
    this.#ports = ports;
    this.#clock = ports.newClock();
    this.#happened = happened;
  }

  /** Listens on ports that the system chooses. Rejects with the fault when it cannot. */
  listen(): Promise<Address> {
    const server = this.#listeners.length;
    return new Promise((resolve, reject) => {
      const accepted = (link: Link): void => this.#accepted(link, server);
      const ready = (bound: Address | Fault): void => {
        if (bound instanceof Fault) reject(bound);
        else resolve(bound);
      };
      this.#listeners.push(this.#ports.network.listen({ host: HOST, port: 0 }, accepted, ready));
    });
  }

  stop(): void {
    for (const listener of this.#listeners) listener.close();
    for (const peer of this.#peers) this.#drop(peer);
  }

  /** Keeps what happened for the report. */
  say(entry: Said): void {
    keep(this.said, entry);
  }

  /** The zxid of ordinary replies. */
  get zxid(): bigint {
    return this.manner.isBehind ? 0n : this.#zxid;
  }

  /** The newest connection that is open and has asked for a session. */
  get #peer(): Peer | undefined {
    return this.#peers.findLast((peer) => peer.isGreeted && !peer.isOver);
  }

  /** The client has a connection on which the server answers. */
  get isConnected(): boolean {
    return this.#peer?.isMute === false;
  }

  cut(): void {
    const peer = this.#peer;
    if (peer === undefined) return;
    this.#drop(peer);
    this.say({ on: peer.name, what: "cut", message: null });
  }

  mute(): void {
    const peer = this.#peer;
    if (peer === undefined) return;
    peer.isMute = true;
    this.say({
      on: peer.name,
      what: "silent",
      message: null,
      text: "the server falls silent",
    });
  }

  /** Sends the held replies in one segment. */
  release(): void {
    const held = this.#held;
    this.#held = [];
    const peer = this.#peer;
    if (peer === undefined) return;
    const out = new Output();
    const own = held.filter((one) => one.peer === peer);
    for (const { bytes } of own) out.raw(bytes);
    this.#write(peer, out.take());
    if (own.some(({ isLast }) => isLast)) this.#end(peer);
  }

  event(type: number, path: string, zxid: bigint | null): void {
    const out = new Output();
    const at = out.reserve();
    writeWatchEvent(out, zxid ?? this.zxid, type, path);
    out.patchLength(at);
    this.bytes(out.take(), null);
  }

  /** Sends bytes on the newest connection; `op` is that of the request that they answer. */
  bytes(sent: Uint8Array, op: number | null): void {
    const peer = this.#peer;
    if (peer !== undefined) this.#send(peer, sent, op);
  }

  #accepted(link: Link, server: number): void {
    const peer: Peer = {
      name: String(this.#peers.length + 1),
      server,
      link,
      clock: this.#ports.newClock(),
      frames: new FrameSplitter(CLIENT_FRAME_MAX),
      queue: [],
      isGreeted: false,
      isMute: false,
      isOver: false,
      isSending: false,
    };
    this.#peers.push(peer);
    const isCutOff = this.manner.isFirstCutOff && server === this.#peers[0].server;
    if (this.manner.welcome === "nothing" || isCutOff) {
      peer.isOver = true;
      link.destroy();
      return this.#note(peer, "dial", {});
    }
    link.attach({
      bytes: (chunk) => this.#bytes(peer, chunk),
      drained: () => {},
      closed: () => this.#left(peer),
    });
    this.#note(peer, "dial", {});
  }

  #drop(peer: Peer): void {
    peer.isOver = true;
    peer.clock.wakeAt(null, () => {});
    peer.link.destroy();
  }

  /** Closes the connection when everything has been sent. */
  #end(peer: Peer): void {
    peer.isOver = true;
    peer.link.end();
    const text = "the server closed the connection";
    this.say({ on: peer.name, what: "closed", message: null, text });
  }

  #left(peer: Peer): void {
    if (peer.isOver) return;
    peer.isOver = true;
    const text = "the client closed the connection";
    this.say({ on: peer.name, what: "closed", message: null, text });
    if (peer.isGreeted) this.#note(peer, "leave", {});
  }

  #note(peer: Peer, act: Deed["act"], fields: Json, wrong: string | null = null): void {
    if (this.deeds.length < DEEDS_MAX) {
      const at = this.#clock.now().mono;
      const isOwn = ({ on, what }: Said): boolean =>
        on === peer.name && what !== "sent" &&
        (what === "came" || act === "leave");
      const entry = act === "dial" ? undefined : this.said.findLast(isOwn);
      this.deeds.push({ act, on: peer.name, server: peer.server, at, fields, wrong, entry });
    }
    this.#happened();
  }

  #bytes(peer: Peer, chunk: Uint8Array): void {
    if (peer.isOver) return;
    peer.frames.push(chunk.slice());
    const word = peer.isGreeted ? null : peer.frames.peekWord();
    if (isFourLetterWord(word)) {
      this.say({ on: peer.name, what: "came", message: null, text: `the client asks ${word}` });
      peer.link.write(new TextEncoder().encode(answerToWord(word, this.#release, this.zxid)));
      return this.#end(peer);
    }
    if (this.manner.isSlow) {
      peer.link.hold(true);
      peer.clock.wakeAt(peer.clock.now().mono + SLOW_MS, () => peer.link.hold(false));
    }
    try {
      for (let frame = peer.frames.next(); frame !== null; frame = peer.frames.next()) {
        if (peer.isOver) return;
        if (peer.isGreeted) this.#request(peer, frame);
        else this.#greet(peer, frame);
      }
    } catch (error) {
      if (!isFault(error)) throw error;
      this.say({ on: peer.name, what: "garbage", message: null });
      this.#drop(peer);
      this.#note(peer, "leave", {}, `the client sent what is no request: ${error.message}`);
    }
  }

  #greet(peer: Peer, frame: Uint8Array): void {
    const { request, readOnly } = readConnectRequest(new Input(frame));
    const message = shownOf({ of: "connectRequest" }, framed(frame));
    this.say({ on: peer.name, what: "came", message });
    peer.isGreeted = true;
    const { welcome, flag, timeoutMs, isBehind } = this.manner;
    if (isBehind && request.lastZxidSeen > this.zxid) this.#end(peer);
    else if (typeof welcome === "object") {
      this.#send(peer, framed(fromHex(welcome.hex)), null);
      this.#end(peer);
    } else {
      const isExpired = welcome === "expired";
      const out = new Output();
      const at = out.reserve();
      const response = {
        protocolVersion: 0,
        timeOut: isExpired ? 0 : timeoutMs ?? request.timeOut,
        sessionId: isExpired ? 0n : SESSION_ID,
        passwd: isExpired ? new Uint8Array(16) : PASSWORD,
      };
      const isFlagged = flag === "always" || (flag === "asked" && readOnly !== null);
      writeConnectResponse(out, response, isFlagged ? false : null);
      out.patchLength(at);
      const answer = out.take();
      this.say({
        on: peer.name,
        what: "sent",
        message: shownOf({ of: "connectResponse" }, answer.slice()),
      });
      this.#write(peer, answer);
      if (isExpired) this.#end(peer);
    }
    this.#note(peer, "connect", read(message).fields);
  }

  #request(peer: Peer, frame: Uint8Array): void {
    const request = parseRequest(frame);
    const message = shownOf({ of: "request" }, framed(frame));
    this.say({ on: peer.name, what: "came", message });
    const { type } = request.header;
    const { header, fields } = read(message);
    const wrong = request.tail.length > 0
      ? "there are bytes after the record of the request"
      : null;
    if (typeof fields.path === "string" && OWN_PATHS.test(fields.path) && wrong === null) {
      if (!peer.isMute) this.#send(peer, this.#replyTo(request, {}), type);
      return;
    }
    const instead = this.manner.replies[type] ?? {};
    if (!peer.isMute) {
      const bytes = this.#replyTo(request, instead);
      const isLast = instead.closes === true || type === OpCode.closeSession;
      if (this.manner.held.includes(type)) this.#held.push({ peer, bytes, isLast });
      else {
        this.#send(peer, bytes, type);
        if (isLast) this.#end(peer);
      }
    }
    this.#note(peer, type, { header, ...fields }, wrong);
  }

  #replyTo(request: RequestFrame, instead: Reply): Uint8Array {
    const { xid, type } = request.header;
    const { err = 0 } = instead;
    if (WRITES.has(type)) this.#zxid += 1n;
    const zxid = instead.zxid ?? (type === OpCode.auth ? 0n : this.zxid);
    const out = new Output();
    const at = out.reserve();
    writeReplyHeader(out, { xid: type === OpCode.ping ? Xid.ping : xid, zxid, err });
    if (err !== 0) out.raw(fromHex(instead.body ?? ""));
    else if (request.body.kind === "multi") {
      const errors = instead.errors ?? [];
      writeMultiResponse(out, request.body.multi.parts.map((_, i) => failed(errors[i] ?? 0)));
    } else {
      const record = request.body.kind === "record" ? request.body.record : null;
      responseCodec(type)?.write(out, answerTo(record, this.zxid));
    }
    out.patchLength(at);
    return out.take();
  }

  #send(peer: Peer, bytes: Uint8Array, op: number | null): void {
    const message = shownOf({ of: "reply", op }, bytes.slice());
    this.say({ on: peer.name, what: "sent", message });
    this.#write(peer, bytes);
  }

  #write(peer: Peer, bytes: Uint8Array): void {
    if (!this.manner.isBytewise && peer.queue.length === 0) {
      if (!peer.isOver) peer.link.write(bytes);
      return;
    }
    for (let at = 0; at < bytes.length; at++) peer.queue.push(bytes.slice(at, at + 1));
    if (!peer.isSending) this.#sendNext(peer);
  }

  /** One byte a millisecond, so that each is a segment of its own. */
  #sendNext(peer: Peer): void {
    const next = peer.queue.shift();
    peer.isSending = next !== undefined && !peer.isOver;
    if (next === undefined || peer.isOver) return;
    peer.link.write(next);
    peer.clock.wakeAt(peer.clock.now().mono + 1, () => this.#sendNext(peer));
  }

  /** For values of a case that refer to what the server has sent. */
  get facts(): Json {
    return {
      zxid: hex(this.zxid),
      sessionId: hex(SESSION_ID),
      passwd: btoa(String.fromCharCode(...PASSWORD)),
    };
  }
}

/** The result of a part of a failed multi. */
const failed = (err: number): MultiResult => ({
  kind: "error",
  header: { ...partHeader(OpCode.error), err },
  record: { err },
});

/** The fields of every response in one object; each codec writes those of its own record. */
function answerTo(request: unknown, zxid: bigint): object {
  const path = request !== null && typeof request === "object" && "path" in request
    ? request.path
    : null;
  const stat: Stat = {
    czxid: FIRST_ZXID,
    mzxid: zxid,
    ctime: 0n,
    mtime: 0n,
    version: 0,
    cversion: 0,
    aversion: 0,
    ephemeralOwner: 0n,
    dataLength: DATA.length,
    numChildren: 0,
    pzxid: FIRST_ZXID,
  };
  return {
    path,
    stat,
    data: new TextEncoder().encode(DATA),
    children: ["one", "two"],
    acl: [{ perms: 31, id: { scheme: "world", id: "anyone" } }],
    err: 0,
    token: null,
    ephemerals: [],
    totalNumber: 0,
    clientInfo: [],
  };
}
