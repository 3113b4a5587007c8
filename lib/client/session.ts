// One client session as a state machine: the handshake, xids, replies in order, pings, and what is
// sent again after a reconnect (auth, watches). It has no sockets: its owner connects, passes bytes
// in and sends what the session has written. Used by connection.ts and the simulator.
//
// Must agree with what servers expect of a client: client.md 2.2, 3.2, 6.4, 7.5.

import { assert } from "../base/assert.ts";
import { Fault } from "../base/errors.ts";
import type { SessionId, Zxid } from "../base/ids.ts";
import {
  answerChallenge,
  CLIENT_SERVICE,
  isProof,
  type SaslCredentials,
} from "../server/auth/sasl.ts";
import { Deque } from "../base/deque.ts";
import type { Instant, Millis } from "../base/time.ts";
import { Input } from "../codec/bytes/input.ts";
import { Output } from "../codec/bytes/output.ts";
import { readReplyHeader, readWatcherEvent, type WatcherEvent } from "../codec/records/client.ts";
import { readSaslResponse, writeAuthPacket, writeSaslRequest } from "../codec/records/client.ts";
import { writeSetWatches, writeSetWatches2 } from "../codec/records/client.ts";
import { ErrorCode, OpCode, Xid } from "../codec/txn/opcodes.ts";
import { readConnectResponse, writeConnectRequest } from "../codec/wire/client.ts";
import { FrameSplitter } from "../codec/wire/frames.ts";

/**
 * Whom to authenticate as with SASL (DIGEST-MD5), before anything else on each connection.
 * @internal
 */
export interface SaslLogin extends SaslCredentials {
  /** A new unpredictable text for each exchange. */
  readonly nonce: () => string;
}

export interface SessionOptions {
  /** The requested timeout; the server may change it. */
  readonly timeoutMs: Millis;
  readonly readOnly: boolean;
  /** Longest reply that is accepted. */
  readonly frameLimit: number;
  /** The number of servers. It limits the wait for one of them, so that the session survives. */
  readonly servers?: number;
  readonly sasl?: SaslLogin;
}

export const SESSION_DEFAULTS: SessionOptions = {
  timeoutMs: 30_000,
  readOnly: false,
  // Java limits the data of a multiRead to 64 MiB, and the headers of its parts come on top.
  frameLimit: 65 * 1024 * 1024,
};

/**
 * A reply. `lost`: the link broke first, and it is unknown whether the request was executed.
 * @internal
 */
export interface Reply {
  readonly err: number;
  readonly zxid: Zxid;
  /** Starts after the header; views of a chunk. Empty when `lost`. */
  readonly body: Input;
  readonly lost: boolean;
  /** With `lost`: the bytes of an unanswered request that a server refuses by default. */
  readonly oversize?: number;
}

/** Where a session stands. "expired" and "closed" are final. */
export type SessionState = "connecting" | "connected" | "disconnected" | "expired" | "closed";

export interface SessionHandler {
  event(event: WatcherEvent, zxid: Zxid): void;
  state(state: SessionState): void;
  /** An auth was rejected; the server closes the link. */
  authFailed(): void;
}

/** The kinds of watches. A watch is set only when the reply confirms it. */
export type WatchKind = (typeof WATCH_KINDS)[number];
const WATCH_KINDS = ["data", "exist", "child", "persistent", "persistentRecursive"] as const;
const perKind = <T>(make: () => T): Record<WatchKind, T> => ({
  data: make(),
  exist: make(),
  child: make(),
  persistent: make(),
  persistentRecursive: make(),
});
const emptyLists = (): Record<WatchKind, string[]> => perKind(() => []);

interface Auth {
  readonly scheme: string;
  readonly auth: Uint8Array;
}

interface Sent {
  readonly xid: number;
  readonly op: number;
  readonly size: number;
  readonly done: (reply: Reply) => void;
}

/** Characters of paths in one setWatches: a server rejects longer frames. */
const REARM_MAX = 128 * 1024;

/** The default of jute.maxbuffer. Longer requests are sent, because servers may allow more. */
export const REQUEST_USUAL_MAX = 0xfffff;

const NOTHING = new Input(new Uint8Array(0));

/** @internal */
export class ClientSession {
  id: SessionId = 0n;
  password: Uint8Array = new Uint8Array(16);
  /** The timeout that the server granted. */
  timeoutMs: Millis;
  lastZxid: Zxid = 0n;
  state: SessionState = "disconnected";
  isReadOnly = false;
  /** Why the server refused our SASL login, which ends the session; else null. */
  loginRefusal: string | null = null;
  /** A read-only server has opened the session, so no other server knows it (client.md 2.8). */
  #isLocal = false;
  readonly #options: SessionOptions;
  readonly #handler: SessionHandler;
  readonly #out = new Output(1024);
  readonly #sent = new Deque<Sent>();
  readonly #auths = new Set<Auth>();
  readonly #watches = perKind(() => new Set<string>());
  #frames: FrameSplitter | null = null;
  /** The answer to the connect request has come. */
  #isGreeted = false;
  #xid = 0;
  #lastSent: Millis = 0;
  #lastHeard: Millis = 0;
  #pingedAt: Millis | null = null;

  constructor(handler: SessionHandler, options: SessionOptions = SESSION_DEFAULTS) {
    this.#handler = handler;
    this.#options = options;
    this.timeoutMs = options.timeoutMs;
  }

  get isUsable(): boolean {
    return this.state === "connected";
  }

  get isOver(): boolean {
    return this.state === "expired" || this.state === "closed";
  }

  /** Whether a quorum has opened the session. */
  get isGlobal(): boolean {
    return this.id !== 0n && !this.#isLocal;
  }

  /** How long to wait for one server to accept the connection and send its connect response. */
  get patienceMs(): Millis {
    return this.timeoutMs / (this.#options.servers ?? 1);
  }

  /** When the server last sent something. */
  get heardAt(): Millis {
    return this.#lastHeard;
  }

  /** Number of unanswered requests. */
  get pending(): number {
    return this.#sent.size;
  }

  /** When {@link tick} must be called next; null without a link. */
  get deadline(): Millis | null {
    if (this.state === "connecting") return this.#lastHeard + this.patienceMs;
    if (this.state !== "connected") return null;
    const silent = this.#lastHeard + this.timeoutMs * 2 / 3;
    return this.#pingedAt === null ? Math.min(this.#lastSent + this.#pingEvery(), silent) : silent;
  }

  /** Call this when a link is connected. Writes the connect request. */
  linked(now: Instant): void {
    assert(this.state === "disconnected", "one link at a time");
    this.#frames = new FrameSplitter(this.#options.frameLimit, "replies");
    this.#isGreeted = false;
    this.#out.reset();
    const at = this.#out.reserve();
    const request = {
      protocolVersion: 0,
      lastZxidSeen: this.lastZxid,
      timeOut: this.#options.timeoutMs,
      sessionId: this.#isLocal ? 0n : this.id,
      passwd: this.password,
    };
    writeConnectRequest(this.#out, request, this.#options.readOnly);
    this.#out.patchLength(at);
    this.#lastSent = this.#lastHeard = now.mono;
    this.#pingedAt = null;
    this.#become("connecting");
  }

  /** Call this when the link is closed. Unanswered requests are lost. */
  unlinked(): void {
    if (this.isOver || this.state === "disconnected") return;
    this.#frames = null;
    this.#out.reset();
    this.state = "disconnected";
    this.#failAll();
    if (!this.isOver) this.#handler.state("disconnected"); // not if we closed the link
  }

  /**
   * Bytes from the server. Faults: FRAME_TOO_LONG, SHORT, PROTOCOL. Close the link after a fault.
   */
  bytes(chunk: Uint8Array, now: Instant): void {
    const frames = this.#frames;
    if (frames === null) return;
    frames.push(chunk);
    this.#lastHeard = now.mono;
    for (let frame = frames.next(); frame !== null; frame = frames.next()) {
      if (!this.#isGreeted) this.#greeted(frame, now);
      else if (!this.isOver) this.#reply(frame);
      if (this.#frames !== frames) return;
    }
  }

  /** The bytes to send, or null. The caller owns them. */
  take(): Uint8Array | null {
    return this.#out.size === 0 ? null : this.#out.take();
  }

  /**
   * Sends a request. `write` writes its record into the output. `done` receives the reply, or
   * `lost` if the link breaks. May only be called while connected.
   */
  request(
    op: number,
    write: ((out: Output) => void) | null,
    done: (reply: Reply) => void,
    now: Instant,
  ): void {
    assert(this.state === "connected", "requests are sent while connected");
    this.#send(this.#nextXid(), op, write, done, now);
  }

  #nextXid(): number {
    this.#xid = this.#xid === 0x7fffffff ? 1 : this.#xid + 1;
    return this.#xid;
  }

  /**
   * Adds an id to this connection and to later ones of this session, unless the server rejects it.
   */
  auth(scheme: string, auth: Uint8Array, done: (reply: Reply) => void, now: Instant): void {
    assert(this.state === "connected", "ids are sent while connected");
    const entry = { scheme, auth };
    this.#sendAuth(entry, done, now);
    this.#auths.add(entry);
  }

  /** Records a watch, so that it is set again after a reconnect. */
  arm(kind: WatchKind, path: string): void {
    this.#watches[kind].add(path);
  }

  disarm(kind: WatchKind, path: string): boolean {
    return this.#watches[kind].delete(path);
  }

  isWatching(path: string, kinds: readonly WatchKind[] = WATCH_KINDS): boolean {
    return kinds.some((kind) => this.#watches[kind].has(path));
  }

  /** Another session with the same options and logins, which has seen no zxid. */
  sibling(handler: SessionHandler): ClientSession {
    const sibling = new ClientSession(handler, this.#options);
    for (const auth of this.#auths) sibling.#auths.add(auth);
    return sibling;
  }

  /** Takes the session for expired, although no server has said so. */
  giveUp(): void {
    assert(!this.isUsable && !this.isOver, "only a session without a server is given up");
    this.id = 0n;
    this.#become("expired");
  }

  /** The next link opens a new session. Logins, watches and the last zxid stay. */
  renew(): void {
    assert(this.state === "expired", "only an expired session is renewed");
    this.password = new Uint8Array(16);
    this.#frames = null;
    this.state = "disconnected";
  }

  /** Ends the session. `done` is called when the server has confirmed it or the link broke. */
  close(done: () => void, now: Instant): void {
    if (this.state !== "connected") {
      this.#become("closed");
      return done();
    }
    this.request(OpCode.closeSession, null, () => {
      this.#become("closed");
      done();
    }, now);
  }

  /** Sends a ping when it is due. False: the server has been silent for too long; drop the link. */
  tick(now: Instant): boolean {
    if (this.state === "connecting") return now.mono < this.#lastHeard + this.patienceMs;
    if (this.state !== "connected") return true;
    if (now.mono >= this.#lastHeard + this.timeoutMs * 2 / 3) return false;
    if (this.#pingedAt === null && now.mono >= this.#lastSent + this.#pingEvery()) {
      this.ping(() => (this.#pingedAt = null), now);
      this.#pingedAt = now.mono;
    }
    return true;
  }

  /** `done` is called for the answer, or when the link breaks. */
  protected ping(done: () => void, now: Instant): void {
    this.#send(Xid.ping, OpCode.ping, null, done, now);
  }

  #pingEvery(): Millis {
    return Math.min(this.timeoutMs / 3, 10_000);
  }

  #become(state: SessionState): void {
    if (this.state === state) return;
    this.state = state;
    if (this.isOver) this.#failAll();
    this.#handler.state(state);
  }

  #failAll(): void {
    const all: Sent[] = [];
    for (let sent = this.#sent.shift(); sent !== undefined; sent = this.#sent.shift()) {
      all.push(sent);
    }
    const oversize = all.find(({ size }) => size > REQUEST_USUAL_MAX)?.size;
    const reply = { err: ErrorCode.CONNECTIONLOSS, zxid: -1n, body: NOTHING, lost: true };
    for (const { done } of all) done(oversize === undefined ? reply : { ...reply, oversize });
  }

  #greeted(frame: Uint8Array, now: Instant): void {
    this.#isGreeted = true;
    const { response, readOnly } = readConnectResponse(new Input(frame));
    if (response.timeOut <= 0) {
      this.id = 0n;
      return this.#become("expired");
    }
    // Before 3.7, a read-only server also resumes a session that the whole ensemble knows.
    this.#isLocal = readOnly === true && !this.isGlobal;
    this.id = response.sessionId;
    this.password = response.passwd?.slice() ?? new Uint8Array(16);
    this.timeoutMs = response.timeOut;
    this.isReadOnly = readOnly === true;
    const { sasl } = this.#options;
    if (sasl === undefined) this.#enter(now);
    else this.#login(sasl, now);
  }

  /** Both steps of DIGEST-MD5 (tls-sasl.md 11). The server must know the password, too. */
  #login(login: SaslLogin, now: Instant): void {
    this.#saslStep(new Uint8Array(0), now, (challenge) => {
      const answer = answerChallenge(CLIENT_SERVICE, challenge, login, login.nonce());
      if ("why" in answer) return this.#refused(answer.why);
      this.#saslStep(answer.response, now, (token) => {
        if (isProof(token, answer.proof)) this.#enter(now);
        else this.#refused("the server does not know the password");
      });
    });
  }

  #saslStep(token: Uint8Array, now: Instant, next: (token: Uint8Array) => void): void {
    this.#send(this.#nextXid(), OpCode.sasl, (out) => writeSaslRequest(out, { token }), (reply) => {
      if (reply.lost) return;
      if (reply.err !== 0) return this.#refused(`user or password refused for SASL`);
      const { token } = readSaslResponse(reply.body);
      if (token === null) this.#refused("the server has no SASL, or did not accept the login");
      else next(token);
    }, now);
  }

  /** Another try would fail in the same way, so the session is over, as with Java's client. */
  #refused(why: string): void {
    this.loginRefusal = why;
    this.#become("closed");
  }

  /** The server knows who we are: says what else it must know, and lets requests through. */
  #enter(now: Instant): void {
    for (const auth of this.#auths) this.#sendAuth(auth, () => {}, now);
    this.#rearm(now);
    this.#become("connected"); // last, because the handler may send requests at once
  }

  #rearm(now: Instant): void {
    const relativeZxid = this.lastZxid;
    let lists = emptyLists();
    let size = 0;
    for (const kind of WATCH_KINDS) {
      for (const path of this.#watches[kind]) {
        if (size > 0 && size + path.length > REARM_MAX) {
          this.#tellWatches(relativeZxid, lists, now);
          lists = emptyLists();
          size = 0;
        }
        lists[kind].push(path);
        size += 1 + path.length;
      }
    }
    if (size > 0) this.#tellWatches(relativeZxid, lists, now);
  }

  #tellWatches(relativeZxid: Zxid, lists: Record<WatchKind, string[]>, now: Instant): void {
    const { data, exist, child, persistent, persistentRecursive } = lists;
    const plain = { relativeZxid, dataWatches: data, existWatches: exist, childWatches: child };
    const isPlain = persistent.length + persistentRecursive.length === 0;
    this.#send(
      Xid.setWatches,
      isPlain ? OpCode.setWatches : OpCode.setWatches2,
      (out) => {
        if (isPlain) return writeSetWatches(out, plain);
        writeSetWatches2(out, {
          ...plain,
          persistentWatches: persistent,
          persistentRecursiveWatches: persistentRecursive,
        });
      },
      () => {},
      now,
    );
  }

  #sendAuth(entry: Auth, done: (reply: Reply) => void, now: Instant): void {
    this.#send(
      Xid.auth,
      OpCode.auth,
      (out) => writeAuthPacket(out, { type: 0, ...entry }),
      (reply) => {
        if (!reply.lost && reply.err !== 0) {
          this.#auths.delete(entry); // the next server would close the link for it as well
          this.#handler.authFailed();
        }
        done(reply);
      },
      now,
    );
  }

  #send(
    xid: number,
    op: number,
    write: ((out: Output) => void) | null,
    done: (reply: Reply) => void,
    now: Instant,
  ): void {
    const out = this.#out;
    const at = out.reserve();
    out.int(xid);
    out.int(op);
    try {
      write?.(out);
    } catch (error) {
      out.rewind(at); // only this request fails; half a frame would break the link for all
      throw error;
    }
    out.patchLength(at);
    this.#sent.push({ xid, op, size: out.size - at - 4, done });
    this.#lastSent = now.mono;
  }

  #reply(frame: Uint8Array): void {
    const input = new Input(frame);
    const { xid, zxid, err } = readReplyHeader(input);
    if (xid === Xid.watchEvent) {
      const event = readWatcherEvent(input);
      this.#fired(event);
      return this.#handler.event(event, zxid);
    }
    if (zxid > this.lastZxid) this.lastZxid = zxid;
    // The server answers auth outside the queue, so its reply may overtake earlier requests.
    const sent = xid === Xid.auth ? this.#takeAuth() : this.#takeNext(xid);
    if (sent === undefined) {
      const next = this.#sent.first()?.xid ?? "nothing";
      throw new Fault("PROTOCOL", `a reply to xid ${xid}, but ${next} is next`, {
        where: "replies",
        next,
      });
    }
    sent.done({ err, zxid, body: input, lost: false });
  }

  /** Takes the next request if it has this xid. Otherwise it stays, and is lost with the link. */
  #takeNext(xid: number): Sent | undefined {
    return this.#sent.first()?.xid === xid ? this.#sent.shift() : undefined;
  }

  #takeAuth(): Sent | undefined {
    const later: Sent[] = [];
    let found: Sent | undefined;
    for (let sent = this.#sent.shift(); sent !== undefined; sent = this.#sent.shift()) {
      if (found === undefined && sent.xid === Xid.auth) found = sent;
      else later.push(sent);
    }
    for (const sent of later) this.#sent.push(sent);
    return found;
  }

  /**
   * Forgets one-shot watches that have fired. An event does not say which kind of watch it belongs
   * to.
   */
  #fired(event: WatcherEvent): void {
    const path = event.path ?? "";
    const { data, exist, child } = this.#watches;
    if (event.type === 4) child.delete(path);
    else {
      data.delete(path);
      exist.delete(path);
      if (event.type === 2) child.delete(path);
    }
  }
}
