// Keeps a session connected: tries the servers in turn, holds calls back while there is no link,
// and decides the state that users see. A request that was sent when a link broke fails with
// CONNECTIONLOSS. This file sends only reads twice, and only with `retryReads`.
//
//   connecting → connected ⇄ suspended → lost → closed
//                    ↑_____________________|   the session has survived, or was renewed

import { type Address, addressText } from "../base/address.ts";
import { Fault } from "../base/errors.ts";
import type { Zxid } from "../base/ids.ts";
import type { Millis } from "../base/time.ts";
import type { Output } from "../codec/bytes/output.ts";
import type { Clock, Network } from "../ports.ts";
import type { WatcherEvent } from "../codec/records/client.ts";
import { ErrorCode, OpCode, opName } from "../codec/txn/opcodes.ts";
import { BOOLEAN, check, DURATION, FUNCTION, type Kind } from "./arguments.ts";
import { onAbort } from "./async/abort.ts";
import { Alarms } from "./async/alarms.ts";
import { guarded, Listeners, type Report } from "./async/listeners.ts";
import { unsentError, ZkError } from "./errors.ts";
import type { Finding } from "./probe.ts";
import { PathRoot } from "./root.ts";
import { Rotation } from "./rotation.ts";
import { Scout } from "./scout.ts";
import { ClientSession, SESSION_DEFAULTS } from "./session.ts";
import type { Reply, SaslLogin, SessionState } from "./session.ts";
import { type LinkLoss, type LinkPorts, lossText, SessionLink } from "./session_link.ts";

/** The options of a {@link ZkClient}. */
export interface ClientOptions {
  /** The client ports of the members. */
  readonly servers: readonly Address[];
  /**
   * A znode that the client takes for the root of the tree, such as `/app`; `/` by default. It must
   * exist before anything is created below it.
   */
  readonly root?: string;
  /** The session timeout to ask for. The server may grant another. */
  readonly timeoutMs?: Millis;
  /** Also accepts a server that has no quorum and serves only reads. */
  readonly readOnly?: boolean;
  /** Calls fail with AUTHFAILED when a server refuses it. */
  readonly sasl?: SaslLogin;
  /**
   * How long a call waits for a connection before it fails with CONNECTIONLOSS. Default: a minute;
   * `Infinity` waits for ever. The client continues to try.
   */
  readonly connectWithinMs?: Millis;
  /** Wait before the next server is tried; it grows up to twenty times. */
  readonly retryMs?: Millis;
  /**
   * Opens a new session, with the same logins and watches, when the old one has expired or the
   * servers have lost their data. In the second case, zxids and fencing tokens begin anew.
   */
  readonly renewSession?: boolean;
  /**
   * Sends a read again when the connection broke before its reply. It may then see writes that were
   * called after it.
   */
  readonly retryReads?: boolean;
  /** Chooses a number below `count`: the first of a name's addresses to try. Default: 0. */
  readonly drawAddress?: (count: number) => number;
  /** Receives watch events of every kind. */
  readonly onEvent?: (event: WatcherEvent, zxid: Zxid) => void;
  /** Receives each step of the handshake. Most programs want `onStateChange` of the client. */
  readonly onState?: (state: SessionState) => void;
  /** Called with the reason when a link was closed or a server could not be reached. */
  readonly onLost?: (why: LinkLoss, fault: Fault | null) => void;
  /** Receives exceptions of listeners, and errors of background work. Default: `console.error`. */
  readonly onError?: (error: unknown) => void;
}

export const OPTION_KINDS: Readonly<Record<string, Kind>> = {
  timeoutMs: DURATION,
  connectWithinMs: DURATION,
  retryMs: DURATION,
  readOnly: BOOLEAN,
  renewSession: BOOLEAN,
  retryReads: BOOLEAN,
  onEvent: FUNCTION,
  onState: FUNCTION,
  onLost: FUNCTION,
  onError: FUNCTION,
};

/**
 * `suspended`: the connection is gone, and the session may live. `lost`: the session has expired,
 * or no server has answered for a whole session timeout. `closed` is final.
 */
export type ClientState = "connecting" | "connected" | "suspended" | "lost" | "closed";

const CONNECT_WITHIN_MS: Millis = 60_000;
const RETRY_MS: Millis = 50;
/** A read whose reply is too long breaks every connection. */
const READ_TRIES_MAX = 5;
const READS: ReadonlySet<number> = new Set([
  ...[OpCode.exists, OpCode.getData, OpCode.getChildren, OpCode.getChildren2, OpCode.getACL],
  ...[OpCode.getAllChildrenNumber, OpCode.getEphemerals, OpCode.multiRead, OpCode.whoAmI],
  OpCode.sync,
]);

/** A call that waits for a connection. */
interface Waiter {
  readonly deadline: Millis;
  send(): void;
  fail(code: number, why: string): void;
}

export class Connection {
  state: ClientState = "connecting";
  readonly session: ClientSession;
  readonly root: PathRoot;
  readonly clock: Clock;
  readonly alarms: Alarms;
  readonly report: Report;
  readonly states: Listeners<ClientState>;
  /** Events with the user's paths. */
  readonly events: Listeners<WatcherEvent>;
  /** Why the client has closed by itself; null while it runs, and after its user has closed it. */
  failure: ZkError | null = null;
  readonly #options: ClientOptions;
  readonly #link: SessionLink;
  readonly #rotation: Rotation;
  readonly #scout: Scout;
  readonly #waiting = new Set<Waiter>();
  readonly #alarm: Record<"dial" | "lost" | "waiters", ReturnType<Alarms["add"]>>;
  #linkEnd = new AbortController();
  /** The number of the latest attempt to connect, as the rotation counts them. */
  #attempt = 0;
  /** Attempts that have failed since the session was lost. */
  #failures = 0;
  /** The places in the rotation whose quorum is behind the lost session. */
  readonly #behind = new Set<number>();
  #wait: Millis;
  /** Why the last connection was lost or could not be made. */
  #lastLoss = "";
  #closing: Promise<void> | null = null;

  constructor(network: Network, clock: Clock, options: ClientOptions) {
    if (options.servers.length === 0) throw new Fault("CONFIG", "a client needs a server");
    for (const [name, kind] of Object.entries(OPTION_KINDS)) {
      const value = Reflect.get(options, name) ?? null;
      if (value !== null) check("connect", name, value, kind);
    }
    this.#options = options;
    this.#wait = options.retryMs ?? RETRY_MS;
    this.root = new PathRoot(options.root ?? "");
    this.clock = clock;
    const alarms = this.alarms = new Alarms(clock);
    this.#alarm = { dial: alarms.add(), lost: alarms.add(), waiters: alarms.add() };
    const print: Report = (error) => console.error("zkpeer client:", error);
    this.report = (error) => guarded(() => (options.onError ?? print)(error), print);
    this.states = new Listeners(this.report);
    this.events = new Listeners(this.report);
    const rotation = this.#rotation = new Rotation(options.servers, options.drawAddress);
    this.session = new ClientSession({
      event: (event, zxid) => this.#event(event, zxid),
      state: (state) => this.#sessionChanged(state),
      authFailed: () => {},
    }, {
      ...SESSION_DEFAULTS,
      timeoutMs: options.timeoutMs ?? SESSION_DEFAULTS.timeoutMs,
      readOnly: options.readOnly ?? false,
      get servers(): number {
        return rotation.size;
      },
      sasl: options.sasl,
    });
    const newPorts = (): LinkPorts => ({
      network,
      clock: { now: () => clock.now(), soon: (task) => clock.soon(task), wakeAt: alarms.add() },
    });
    this.#link = new SessionLink(newPorts(), this.session, {
      lost: (why, fault) => this.#linkLost(why, fault),
    });
    const found = (finding: Finding, attempt: number): void => this.#found(finding, attempt);
    this.#scout = new Scout(newPorts(), alarms, this.session, this.#rotation, found);
    this.#dial();
  }

  get server(): Address | null {
    return this.session.isUsable ? this.#rotation.at(this.#attempt).server : null;
  }

  get isClosed(): boolean {
    return this.state === "closed";
  }

  /** Aborts when the latest link ends. A call with this signal is never sent on a later link. */
  get linkEnded(): AbortSignal {
    return this.#linkEnd.signal;
  }

  /** What a call fails with after the client has closed. */
  closedError(path: string | null, operation: string | null): ZkError {
    const [code, why] = this.#whyClosed();
    return unsentError(code, path, why, operation);
  }

  connected(signal?: AbortSignal): Promise<void> {
    return this.#whenConnected(null, null, signal, (done) => done());
  }

  /**
   * Sends a request. `read` gets its last reply, also an error, before the client reads what follows
   * it. Its result or exception settles the promise.
   */
  call<T>(
    op: number,
    path: string | null,
    write: ((out: Output) => void) | null,
    read: (reply: Reply) => T,
    signal?: AbortSignal,
    tries = 1,
  ): Promise<T> {
    return this.#whenConnected<T>(op, path, signal, (done, failed) => {
      this.session.request(op, write, (reply) => {
        try {
          if (!reply.lost || !this.#mayRepeat(op, tries)) done(read(reply));
          else this.call(op, path, write, read, signal, tries + 1).then(done, failed);
        } catch (error) {
          failed(error);
        }
      }, this.clock.now());
      this.#link.flushSoon();
    });
  }

  auth(scheme: string, auth: Uint8Array, signal?: AbortSignal): Promise<Reply> {
    return this.#whenConnected(OpCode.auth, null, signal, (done) => {
      this.session.auth(scheme, auth, done, this.clock.now());
      this.#link.flushSoon();
    });
  }

  /** The state changes first, so that holders of locks stop before the server frees them. */
  close(): Promise<void> {
    this.#become("closed");
    return this.#closing ??= new Promise((done) => {
      this.session.close(done, this.clock.now());
      this.#link.flushSoon();
    });
  }

  abandon(): void {
    this.#become("closed");
    this.#link.abandon();
  }

  #mayRepeat(op: number, tries: number): boolean {
    const isWanted = this.#options.retryReads === true && !this.isClosed;
    return isWanted && READS.has(op) && tries < READ_TRIES_MAX;
  }

  /** Runs `send` now, or at the next connect. Calls are sent in the order in which they came. */
  #whenConnected<T>(
    op: number | null,
    path: string | null,
    signal: AbortSignal | undefined,
    send: (done: (result: T) => void, failed: Report) => void,
  ): Promise<T> {
    const isUsable = this.state === "connected" && this.session.isUsable;
    if (isUsable && signal === undefined) return new Promise(send);
    let forget = (): void => {};
    return new Promise<T>((done, failed) => {
      signal?.throwIfAborted();
      const waiter: Waiter = {
        deadline: this.clock.now().mono + (this.#options.connectWithinMs ?? CONNECT_WITHIN_MS),
        send: () => guarded(() => send(done, failed), failed),
        fail: (code, why) => failed(unsentError(code, path, why, op === null ? null : opName(op))),
      };
      forget = onAbort(signal, (reason) => {
        this.#waiting.delete(waiter);
        failed(reason);
      });
      if (isUsable) return waiter.send();
      if (this.isClosed) return waiter.fail(...this.#whyClosed());
      this.#waiting.add(waiter);
      if (this.#waiting.size === 1) this.#alarm.waiters(waiter.deadline, this.#failLateWaiters);
    }).finally(() => forget());
  }

  readonly #failLateWaiters = (): void => {
    const now = this.clock.now().mono;
    const servers = this.#options.servers.map(addressText).join(", ");
    const last = this.#lastLoss === "" ? "" : `; the last try: ${this.#lastLoss}`;
    const why = `not connected to ${servers}, session ${this.session.state}${last}`;
    for (const waiter of this.#waiting) {
      if (waiter.deadline > now) return this.#alarm.waiters(waiter.deadline);
      this.#waiting.delete(waiter);
      waiter.fail(ErrorCode.CONNECTIONLOSS, why);
    }
  };

  #whyClosed(): [code: number, why: string] {
    const { loginRefusal, state } = this.session;
    if (loginRefusal !== null) return [ErrorCode.AUTHFAILED, loginRefusal];
    if (this.#closing !== null && state === "connected") {
      return [ErrorCode.CONNECTIONLOSS, "the client is closing"];
    }
    const advice = "connect again, or use the option renewSession";
    return [ErrorCode.SESSIONEXPIRED, state === "expired" ? advice : "the client is closed"];
  }

  #event(event: WatcherEvent, zxid: Zxid): void {
    const inner = { ...event, path: event.path === null ? null : this.root.inner(event.path) };
    this.events.tell(inner);
    guarded(() => this.#options.onEvent?.(inner, zxid), this.report);
  }

  #sessionChanged(state: SessionState): void {
    guarded(() => this.#options.onState?.(state), this.report);
    if (state === "connected") this.#become("connected");
    if (state === "disconnected" && this.state === "connected") this.#become("suspended");
    if (state === "expired") this.#become("lost");
    if (state === "expired" && this.#options.renewSession === true && !this.isClosed) {
      this.session.renew();
      this.#link.renew(this.session);
      this.#dialLater();
    } else if (state === "expired" || state === "closed") {
      if (!this.isClosed) this.failure = this.closedError(null, null);
      this.#link.end();
      this.#become("closed");
    }
  }

  #become(state: ClientState): void {
    if (this.state === state || this.isClosed) return;
    this.state = state;
    this.#stopScouting();
    if (state === "connected") {
      if (this.session.isReadOnly) this.#scout.start();
      this.#wait = this.#options.retryMs ?? RETRY_MS;
      if (this.linkEnded.aborted) this.#linkEnd = new AbortController();
      this.#endWaiting((waiter) => waiter.send());
    } else if (state === "suspended") {
      this.#alarm.lost(this.session.heardAt + this.session.timeoutMs, () => this.#become("lost"));
      this.#linkEnd.abort(new ZkError(ErrorCode.CONNECTIONLOSS, null, "the connection was lost"));
    } else if (state === "closed") {
      this.#endWaiting((waiter) => waiter.fail(...this.#whyClosed()));
      this.#linkEnd.abort(this.closedError(null, null));
    }
    // A listener of the signal may have closed the client.
    if (this.state === state) this.states.tell(state);
  }

  #endWaiting(settle: (waiter: Waiter) => void): void {
    for (const alarm of Object.values(this.#alarm)) alarm(null);
    this.#waiting.forEach(settle);
    this.#waiting.clear();
  }

  #linkLost(why: LinkLoss, fault: Fault | null): void {
    this.#lastLoss = lossText(why, fault);
    guarded(() => this.#options.onLost?.(why, fault), this.report);
    // Each server has had the chance to resume the session, or to say that it has expired.
    if (this.state === "lost" && ++this.#failures >= this.#rotation.round) this.#scout.start();
    this.#dialLater();
  }

  /** Decides what follows from a probe. A session never forgets its zxid while it lives. */
  #found({ hasQuorum, zxid }: Finding, attempt: number): void {
    const { session } = this;
    const isBehind = zxid < session.lastZxid;
    if (this.state === "connected") {
      if (!hasQuorum || isBehind) return;
      // Like Java's client, leave the read-only server for one that takes writes.
      this.#link.drop();
      this.#attempt = attempt;
    } else if (hasQuorum && isBehind) {
      // A quorum has given out a lower zxid than an earlier one, so the ensemble has lost its data.
      // But one such server may belong to another ensemble, so most of them must agree.
      const { round } = this.#rotation;
      if (this.#behind.add(attempt % round).size <= round / 2) return;
      session.lastZxid = 0n;
      this.#giveUpSession();
    } else if (!hasQuorum && !isBehind && session.isGlobal && this.#options.renewSession === true) {
      // From 3.7 on, a read-only server takes only new sessions.
      this.#giveUpSession();
    }
  }

  #stopScouting(): void {
    this.#failures = 0;
    this.#behind.clear();
    this.#scout.stop();
  }

  #giveUpSession(): void {
    this.#stopScouting();
    this.session.giveUp();
  }

  #dial(): void {
    const { server, order } = this.#rotation.at(this.#attempt);
    this.#link.dial(server, this.session.patienceMs, order);
  }

  #dialLater(): void {
    if (this.isClosed) return;
    this.#attempt += 1;
    this.#alarm.dial(this.clock.now().mono + this.#wait, () => this.#dial());
    this.#wait = Math.min(this.#wait * 2, 20 * (this.#options.retryMs ?? RETRY_MS));
  }
}
