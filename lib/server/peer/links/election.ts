// The election port of one server: sockets and bytes around zab/election/election.ts and
// zab/election/mesh.ts. It binds the listener, and binds it again when that fails. It reads
// greetings and notifications, and dials members at the addresses that they advertise or that the
// configuration names. Invalid bytes close only the link on which they came.
//
// Must agree with QuorumCnxManager.Listener and its workers (quorum.md 1).

import { type Address, addressText, isAnyHost, listenerText } from "../../../base/address.ts";
import { Fault } from "../../../base/errors.ts";
import { type Epoch, hex, type Sid, type Zxid } from "../../../base/ids.ts";
import { Rarely } from "../../../base/rarely.ts";
import type { Millis } from "../../../base/time.ts";
import type { Level, Trace } from "../../../base/trace.ts";
import { Output } from "../../../codec/bytes/output.ts";
import type { Clock, Closable, Link, Network } from "../../../ports.ts";
import type { Notification } from "../../../codec/records/election.ts";
import {
  CONSULTING_SID,
  formFor,
  GREETING_V1,
  GREETING_V2,
  isConnectionTest,
  type NotificationForm,
  notificationFrame,
  readInitialMessage,
  readNotification,
  writeInitialMessage,
} from "../../../codec/wire/election.ts";
import { clientPortsLine } from "../../../codec/wire/client_ports.ts";
import { ByteQueue, FrameSplitter, NOTIFICATION_MAX } from "../../../codec/wire/frames.ts";
import {
  Election,
  type ElectionEffect,
  type ElectionEvent,
  type ElectionOptions,
  type Electorate,
  type EmptyVote,
  isQuestion,
  NOBODY,
  NOTIFICATION_VERSION,
  ServerState,
  type Vote,
} from "../../zab/election/election.ts";
import {
  type LinkId,
  Mesh,
  MESH_DEFAULTS,
  type MeshEffect,
  type MeshEvent,
} from "../../zab/election/mesh.ts";
import type { History } from "../../zab/leader/discovery.ts";
import { MachineLoop } from "../machine_loop.ts";
import { authenticate, type MemberSasl } from "./member_sasl.ts";
import type { SaslExchange } from "./sasl_exchange.ts";

/** Where other members find the election port of this server. */
export interface ElectionPlace {
  readonly bind: readonly Address[];
  /** What this server says its own election addresses are. */
  readonly advertise: readonly Address[];
}

export interface ElectionServiceOptions extends ElectionOptions, ElectionPlace {
  readonly sid: Sid;
  /** Sends greeting −65535 instead of −65536. Every member must have multi-address on. */
  readonly multiAddress: boolean;
  readonly connectTimeoutMs: Millis;
  readonly helloWithinMs: Millis;
  /** How often to try to bind; 0: without end (`electionPortBindRetry`). */
  readonly bindTries: number;
  /** To tell in the answer to a connection test. */
  readonly clientPorts?: readonly Address[];
  readonly keepAlive: boolean;
}

export interface ElectionServiceHandler {
  decided(vote: Vote, state: ServerState): void;
  voterLooks(sid: Sid, isCandidate: boolean): void;
  /** A notification brought a newer membership while this server looked. True: adopted. */
  newerConfig(text: string): boolean;
  /** Any notification of a server, before the election has handled it. */
  notified?(from: Sid, notification: Notification, mayBeOld: boolean): void;
  /** The election port of this server cannot be reached. */
  absent?(sid: Sid): void;
  /** A server has said that it looks for a leader. */
  heardLooking?(sid: Sid): void;
  /** A server has said that it is with this leader, in this epoch. */
  heardSettled?(leader: Sid, epoch: Epoch): void;
  /** The answer to a member that tests this port (self_test/test_connection.ts). */
  connectionTested?(isConsulted: boolean): string;
  /** The listener could not be bound (exit code 14). */
  fatal(fault: Fault): void;
}

interface Wire {
  readonly link: Link;
  /** The server that we have dialled; null when the other side has. */
  readonly dialled: Sid | null;
  readonly queue: ByteQueue;
  frames: FrameSplitter | null;
  form: NotificationForm | null;
  /** The greeting was read, but it is not trusted before SASL has succeeded. */
  greeting: { readonly message: Greeting; readonly exchange: SaslExchange } | null;
  /** We have sent our first message. */
  isIntroduced: boolean;
  /** The other side has sent something. */
  hasSpoken: boolean;
}

interface Greeting {
  readonly sid: Sid;
  readonly addresses: readonly Address[];
}

export interface ElectionPorts {
  readonly network: Network;
  readonly newClock: () => Clock;
  readonly note: Trace["note"];
  /** SASL with other members, if it is configured. */
  readonly sasl?: MemberSasl | null;
}

/** Carries the answer to a test in place of a configuration, so that any decoder can read it. */
const NO_VOTE = {
  state: ServerState.observing,
  leader: NOBODY,
  zxid: NOBODY,
  electionEpoch: 0n,
  peerEpoch: NOBODY,
  version: NOTIFICATION_VERSION,
} as const;

/** Bytes of answers that the other side of a link may leave unread. */
const UNSENT_MAX = 1 << 20;
const BIND_PAUSE_MS = 1000;
/** After this many connections in a row that ended in silence, the log tells of them. */
const SILENT_MAX = 3;
/** An election that takes so long is not just waiting for members that start. */
const STUCK_MS = 10_000;

export class ElectionService {
  readonly #network: Network;
  readonly #sasl: MemberSasl | null;
  readonly #newClock: () => Clock;
  readonly #clock: Clock;
  readonly #bindClock: Clock;
  readonly #note: Trace["note"];
  readonly #options: ElectionServiceOptions;
  readonly #handler: ElectionServiceHandler;
  readonly #machines: { readonly election: Election; readonly mesh: Mesh };
  readonly #election: MachineLoop<ElectionEvent, ElectionEffect>;
  readonly #mesh: MachineLoop<MeshEvent, MeshEffect>;
  readonly #wires = new Map<LinkId, Wire>();
  readonly #dials = new Map<Sid, Closable>();
  #addressesOf: (sid: Sid) => readonly Address[];
  #place: ElectionPlace;
  #listeners: Closable[] = [];
  /**
   * Number of addresses that could not be bound and are given up. Without any address, no member
   * can reach this server.
   */
  #missed = 0;
  /** Addresses that could not be bound yet. */
  #rebind: { readonly at: Address; readonly attempt: number }[] = [];
  #links = 0;
  /** Host names that cannot be resolved are logged once a minute. */
  readonly #unresolved = new Rarely(60_000);
  /** How many connections in a row each server has closed without a word. */
  readonly #silent = new Map<Sid, number>();
  readonly #refusals = new Rarely(60_000);
  #isVoter: boolean;
  #lookedAt: Millis = 0;
  #isListening = false;
  #stopped = false;

  constructor(
    ports: ElectionPorts,
    electorate: Electorate,
    addressesOf: (sid: Sid) => readonly Address[],
    options: ElectionServiceOptions,
    handler: ElectionServiceHandler,
  ) {
    this.#network = ports.network;
    this.#sasl = ports.sasl ?? null;
    this.#newClock = ports.newClock;
    this.#clock = ports.newClock();
    this.#bindClock = ports.newClock();
    this.#note = ports.note;
    this.#addressesOf = addressesOf;
    this.#options = options;
    this.#place = options;
    this.#handler = handler;
    this.#isVoter = electorate.isVoter;
    const election = new Election(electorate, options);
    const mesh = new Mesh({
      sid: options.sid,
      helloWithinMs: options.helloWithinMs,
      ...MESH_DEFAULTS,
      isMember: (sid) => this.#addressesOf(sid).length > 0,
    });
    this.#machines = { election, mesh };
    this.#election = new MachineLoop(election, this.#clock, {
      perform: (effect) => this.#electionEffect(effect),
      woken: () => this.#time(),
      busy: () => {},
      failed: rethrow,
    });
    this.#mesh = new MachineLoop(mesh, ports.newClock(), {
      perform: (effect) => this.#meshEffect(effect),
      woken: () => this.#time(),
      busy: () => {},
      failed: rethrow,
    });
    this.#election.start();
    this.#mesh.start();
  }

  get election(): Pick<Election, "state" | "round" | "abstains"> {
    return this.#machines.election;
  }

  get isListening(): boolean {
    return this.#isListening;
  }

  /** Binds the listener(s); voting may start before that is done. */
  start(): void {
    for (const at of this.#place.bind) this.#bind(at, 1);
  }

  /** `asideMs`: how long another server should lead instead, if one can. */
  look(zxid: Zxid, currentEpoch: Epoch, asideMs: Millis, empty?: EmptyVote): void {
    this.#note("info", "election", "New election. My id", {
      sid: this.#options.sid,
      zxid: hex(zxid),
      currentEpoch,
      ...(asideMs > 0 ? { asideMs } : {}),
    });
    this.#lookedAt = this.#clock.now().mono;
    this.#election.step({ type: "look", zxid, currentEpoch, asideMs, empty });
  }

  setFloor(floor: History): void {
    this.#election.step({ type: "floor", floor });
  }

  established(epoch: Epoch): void {
    this.#election.step({ type: "established", epoch });
  }

  /** The role that the last election gave us is over. */
  left(): void {
    this.#election.step({ type: "left" });
  }

  /** Tells these voters that our leader is silent, and asks them who leads. */
  ask(to: readonly Sid[]): void {
    this.#election.step({ type: "ask", to });
  }

  withdraw(): void {
    this.#election.step({ type: "withdraw" });
  }

  designated(leader: Sid, zxid: Zxid, state: ServerState): void {
    this.#election.step({ type: "designated", leader, zxid, state });
  }

  reconfigure(
    electorate: Electorate,
    addressesOf: (sid: Sid) => readonly Address[],
    place: ElectionPlace,
  ): void {
    this.#addressesOf = addressesOf;
    this.#isVoter = electorate.isVoter;
    this.#machines.election.reconfigure(electorate);
    this.#move(place);
  }

  /**
   * Moves the listener to other addresses (quorum.md 8.5 step 4a). Links stay open. Without a
   * place, the listener stays where it is.
   */
  #move(place: ElectionPlace): void {
    const { bind } = this.#place;
    if (place.bind.length === 0 || this.#stopped) return;
    const stays = areEqual(place.bind, bind);
    this.#place = stays ? { ...place, bind } : place;
    if (stays) return;
    const old = this.#listeners;
    this.#listeners = [];
    this.#rebind = [];
    this.#missed = 0;
    this.#isListening = false;
    for (const listener of old) listener.close();
    for (const at of place.bind) this.#bind(at, 1);
  }

  stop(): void {
    this.#stopped = true;
    this.#election.stop();
    this.#mesh.stop();
    this.#bindClock.wakeAt(null, () => {});
    for (const closable of [...this.#listeners, ...this.#dials.values()]) closable.close();
    for (const { link } of this.#wires.values()) link.destroy();
    this.#wires.clear();
  }

  // ---- listening ------------------------------------------------------------------------------

  #bind(at: Address, attempt: number): void {
    let listener: Closable | null = null;
    const { bind } = this.#place;
    const ready = (bound: Address | Fault): void => {
      if (this.#stopped || bind !== this.#place.bind) return;
      if (!(bound instanceof Fault)) {
        this.#isListening = true;
        const at = listenerText(bound);
        return this.#note("info", "election", "my election bind port", { at });
      }
      this.#listeners = this.#listeners.filter((l) => l !== listener);
      const { bindTries } = this.#options;
      if (bindTries > 0 && attempt >= bindTries) {
        this.#missed += 1;
        if (this.#missed < bind.length) return this.#miss(at, bound);
        return this.#handler.fatal(
          new Fault("PORT_IN_USE", "Exception while listening on the election port", {
            where: listenerText(at),
            cause: bound,
            hint: `tried ${attempt} times; free the port, correct the address, or raise ` +
              "electionPortBindRetry",
          }),
        );
      }
      this.#note("warn", "election", "cannot bind the election port yet", {
        at: listenerText(at),
        attempt,
        why: bound.message,
      });
      this.#rebind.push({ at, attempt: attempt + 1 });
      this.#bindClock.wakeAt(this.#bindClock.now().mono + BIND_PAUSE_MS, () => {
        const failed = this.#rebind;
        this.#rebind = [];
        for (const { at, attempt } of failed) this.#bind(at, attempt);
      });
    };
    listener = this.#network.listen(at, (link) => this.#accepted(link), ready, {
      keepAlive: this.#options.keepAlive,
    });
    this.#listeners.push(listener);
  }

  /**
   * An address could not be bound. Members have several addresses for the case that an interface is
   * down, so the others may be enough (quorum.md 1.9).
   */
  #miss(address: Address, { message: why }: Fault): void {
    const at = listenerText(address);
    this.#note("error", "election", "cannot listen at one of the addresses", { at, why });
  }

  #accepted(link: Link): void {
    if (this.#stopped) return link.destroy();
    const id = this.#attach(link, null);
    this.#mesh.step({ type: "accepted", link: id });
  }

  #attach(link: Link, dialled: Sid | null): LinkId {
    const id = ++this.#links;
    this.#wires.set(id, {
      link,
      dialled,
      queue: new ByteQueue(),
      frames: null,
      form: null,
      greeting: null,
      isIntroduced: false,
      hasSpoken: false,
    });
    link.attach({
      bytes: (chunk) => this.#bytes(id, chunk),
      drained: () => {},
      ended: () => {
        // A test without SASL sends nothing after its greeting.
        const sid = this.#wires.get(id)?.greeting?.message.sid ?? 0n;
        if (isConnectionTest(sid) && this.#sasl?.isRequired === false) {
          this.#answerConnectionTest(id, link, sid);
        } else link.end();
      },
      closed: (why) => {
        const wire = this.#wires.get(id);
        if (wire === undefined) return;
        this.#wires.delete(id);
        this.#note("debug", "election", "Connection broken for id", {
          from: addressText(link.remote),
          why: why?.message ?? "closed by the other side",
        });
        this.#leftEarly(id, wire.greeting?.message ?? null);
        if (dialled !== null && !wire.hasSpoken) this.#leftSilently(dialled, why);
        this.#mesh.step({ type: "closed", link: id });
      },
    });
    return id;
  }

  #bytes(id: LinkId, chunk: Uint8Array): void {
    const wire = this.#wires.get(id);
    if (wire === undefined) return;
    wire.queue.push(chunk);
    wire.hasSpoken = true;
    if (wire.dialled !== null) this.#silent.delete(wire.dialled);
    try {
      if (wire.frames === null && !this.#greeting(id, wire)) return;
      for (;;) {
        if (this.#wires.get(id) !== wire) return; // closed because of what it sent
        const payload = wire.frames?.next() ?? null;
        if (payload === null) return;
        this.#notification(id, wire, payload);
      }
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      this.#note("warn", "election", "closing an election connection: it sent nonsense", {
        from: addressText(wire.link.remote),
        why: error.message,
      });
      this.#wires.delete(id);
      wire.link.destroy();
      this.#mesh.step({ type: "closed", link: id });
    }
  }

  /** True when the first message was read and the other side is accepted, and frames follow. */
  #greeting(id: LinkId, wire: Wire): boolean {
    const { queue } = wire;
    if (wire.greeting !== null) return this.#authenticated(id, wire, wire.greeting);
    const bytes = queue.take(queue.size);
    const message = readInitialMessage(bytes);
    if (typeof message === "number") {
      queue.push(bytes);
      return false;
    }
    if (message.size < bytes.length) queue.push(bytes.subarray(message.size));
    const addresses = message.addresses.filter(({ host }) => !isAnyHost(host));
    const greeting = { sid: message.sid, addresses };
    if (this.#sasl === null) return this.#introduced(id, wire, greeting);
    const exchange = this.#sasl.accept(queue, addressText(wire.link.remote));
    wire.greeting = { message: greeting, exchange };
    return this.#authenticated(id, wire, wire.greeting);
  }

  #answerConnectionTest(id: LinkId, link: Link, sid: Sid): void {
    this.#wires.delete(id);
    const answer = this.#handler.connectionTested?.(sid === CONSULTING_SID);
    if (answer !== undefined) {
      const config = answer + clientPortsLine(this.#options.clientPorts ?? []);
      link.write(notificationFrame({ ...NO_VOTE, config }, 44));
    }
    link.end();
    this.#mesh.step({ type: "closed", link: id });
  }

  /** False: it was only a test. */
  #introduced(id: LinkId, wire: Wire, greeting: Greeting): boolean {
    if (isConnectionTest(greeting.sid)) {
      this.#answerConnectionTest(id, wire.link, greeting.sid);
      return false;
    }
    if (greeting.sid === this.#options.sid) this.#tellTwin(wire.link);
    wire.greeting = null;
    wire.frames = this.#framesOf(wire);
    this.#mesh.step({ type: "introduced", link: id, ...greeting });
    return true;
  }

  #tellTwin({ remote }: Link): void {
    if (this.#refusals.happened("twin", this.#clock.now().mono) === 0) return;
    this.#note("warn", "election", "a server that connects has the id of this server", {
      sid: this.#options.sid,
      from: addressText(remote),
      hint: "each server needs a myid of its own, and each server.N line an address of its own",
    });
  }

  /** Continues the SASL exchange (quorum.md 10.2). False: it needs more bytes, or it has failed. */
  #authenticated(
    id: LinkId,
    wire: Wire,
    { message, exchange }: NonNullable<Wire["greeting"]>,
  ): boolean {
    for (;;) {
      const step = exchange.next();
      if (step.type === "wait") return false;
      if (step.type === "open") return this.#introduced(id, wire, message);
      if (step.type === "send") wire.link.write(step.bytes);
      else {
        this.#note("warn", "election", `Failed to authenticate server ${message.sid}`, {
          from: addressText(wire.link.remote),
          why: step.why,
        });
        this.#wires.delete(id);
        wire.link.end(); // the reason must still arrive
        this.#mesh.step({ type: "closed", link: id });
        return false;
      }
    }
  }

  /**
   * The link closed before the SASL exchange was over. A member without SASL does this when its sid
   * is smaller than ours: it only asks to be dialled.
   */
  #leftEarly(id: LinkId, greeting: Greeting | null): void {
    if (greeting === null || greeting.sid >= this.#options.sid) return;
    if (this.#sasl?.isRequired === false) {
      this.#mesh.step({ type: "introduced", link: id, ...greeting });
    }
  }

  /**
   * A server that we dial and that refuses our certificate closes the connection, and only its own
   * log has the reason. Servers with a larger sid always close it, and dial us instead.
   */
  #leftSilently(sid: Sid, why: Fault | null): void {
    if (sid > this.#options.sid) return;
    const times = (this.#silent.get(sid) ?? 0) + 1;
    this.#silent.set(sid, times);
    if (times < SILENT_MAX || this.#refusals.happened(`${sid}`, this.#clock.now().mono) === 0) {
      return;
    }
    this.#note("warn", "election", `server ${sid} closes our election connections at once`, {
      times,
      why: why?.message ?? "closed by the other side",
      hint: "its log has the reason, for example that it refuses our certificate",
    });
  }

  #framesOf(wire: Wire): FrameSplitter {
    const where = `election link ${addressText(wire.link.remote)}`;
    return new FrameSplitter(NOTIFICATION_MAX, where, wire.queue, 1);
  }

  #notification(id: LinkId, wire: Wire, payload: Uint8Array): void {
    let read: ReturnType<typeof readNotification>;
    try {
      read = readNotification(payload);
    } catch (error) {
      // An invalid message is dropped. The next one may be valid (quorum.md 2.2).
      if (!(error instanceof Fault)) throw error;
      this.#note("warn", "election", "dropped a notification", { why: error.message });
      return;
    }
    wire.form = read.form;
    this.#mesh.step({ type: "heard", link: id, notification: read.notification });
  }

  // ---- dialling -------------------------------------------------------------------------------

  #dial(sid: Sid, advertised: readonly Address[]): void {
    const candidates = [...advertised, ...this.#addressesOf(sid)];
    // All addresses that the member advertises share one timeout, because there may be many.
    const { connectTimeoutMs, keepAlive } = this.#options;
    const share = Math.ceil(connectTimeoutMs / Math.max(1, advertised.length));
    const next = (index: number): void => {
      const to = candidates[index];
      if (to === undefined) return this.#mesh.step({ type: "dialFailed", sid });
      let finished = false;
      const done = (link: Link | Fault): void => {
        finished = true;
        this.#dials.delete(sid);
        if (this.#stopped) return link instanceof Fault ? undefined : link.destroy();
        if (!(link instanceof Fault)) return this.#login(sid, link, () => next(index + 1));
        this.#note(
          this.#levelOfFailure(sid),
          "election",
          `Cannot open channel to ${sid} at election address`,
          {
            at: addressText(to),
            why: link.message,
          },
        );
        if (link.code === "RESOLVE") this.#tellUnresolved(sid, to.host);
        // TLS 1.2 refuses a certificate during the handshake, and TLS 1.3 after it.
        const { isHandshake, isOurRefusal } = link.detail;
        if (isHandshake === true && isOurRefusal !== true) this.#leftSilently(sid, link);
        next(index + 1);
      };
      const within = index < advertised.length ? share : connectTimeoutMs;
      const dial = this.#network.dial(to, within, done, undefined, { keepAlive });
      if (!finished) this.#dials.set(sid, dial);
    };
    next(0);
  }

  /** A voter's self-test warns of a member that it cannot reach. Other servers have no such test. */
  #levelOfFailure(sid: Sid): Level {
    const now = this.#clock.now().mono;
    const isStuck = this.election.state === ServerState.looking && now - this.#lookedAt >= STUCK_MS;
    if (this.#isVoter || !isStuck) return "debug";
    return this.#refusals.happened(`dial ${sid}`, now) === 0 ? "debug" : "warn";
  }

  #tellUnresolved(sid: Sid, host: string): void {
    const times = this.#unresolved.happened(host, this.#clock.now().mono);
    if (times === 0) return;
    this.#note("warn", "election", `Failed to resolve address: ${host}`, {
      server: sid,
      times,
      hint: "correct the name in its server line, or wait for the name server",
    });
  }

  /** Authenticates to a member after our first message, if SASL is configured. */
  #login(sid: Sid, link: Link, failed: () => void): void {
    const queue = new ByteQueue();
    const host = this.#addressesOf(sid).at(0)?.host;
    const exchange = this.#sasl?.dial(queue, addressText(link.remote), host) ?? null;
    // The larger sid has dialled in the meantime: our first message would end its link.
    const isNeedless = sid > this.#options.sid && this.#machines.mesh.connected().includes(sid);
    if (exchange === null || isNeedless) return this.#dialled(sid, link, false);
    this.#introduce(link);
    const done = (result: Link | Fault): void => {
      this.#dials.delete(sid);
      if (this.#stopped) return result instanceof Fault ? undefined : result.destroy();
      if (!(result instanceof Fault)) return this.#dialled(sid, result, true);
      this.#note("warn", "election", `Cannot authenticate to server ${sid}`, {
        why: result.message,
      });
      failed();
    };
    const { connectTimeoutMs } = this.#options;
    const clock = this.#newClock();
    this.#dials.set(sid, authenticate(link, queue, exchange, clock, connectTimeoutMs, done));
  }

  #dialled(sid: Sid, link: Link, isIntroduced: boolean): void {
    const id = this.#attach(link, sid);
    const wire = this.#wires.get(id);
    if (wire !== undefined) {
      wire.frames = this.#framesOf(wire);
      wire.isIntroduced = isIntroduced;
    }
    this.#mesh.step({ type: "dialled", link: id, sid });
  }

  // ---- machines -------------------------------------------------------------------------------

  /** Links that are closed at this instant must not get another vote. */
  #time(): void {
    this.#mesh.step({ type: "time" });
    this.#election.step({ type: "time" });
  }

  #meshEffect(effect: MeshEffect): void {
    switch (effect.type) {
      case "dial":
        return this.#dial(effect.sid, effect.advertised);
      case "hangUp":
        this.#dials.get(effect.sid)?.close();
        this.#dials.delete(effect.sid);
        return;
      case "introduce": {
        const wire = this.#wires.get(effect.link);
        if (wire?.isIntroduced === false) this.#introduce(wire.link);
        return;
      }
      case "write":
        return this.#write(effect.link, effect.notification);
      case "close":
        return this.#close(effect.link, effect.why);
      case "received": {
        const { from, notification, mayBeOld } = effect;
        if (notification.state !== ServerState.looking) {
          this.#handler.heardSettled?.(notification.leader, notification.peerEpoch);
        } else if (!isQuestion(notification)) this.#handler.heardLooking?.(from);
        // Not at once: a message to oneself would otherwise be handled in the middle of a step.
        return this.#clock.soon(() => {
          this.#handler.notified?.(from, notification, mayBeOld);
          this.#election.step({ type: "notified", from, notification, mayBeOld });
        });
      }
      case "absent":
        this.#handler.absent?.(effect.sid);
        return this.#election.step({ type: "absent", sid: effect.sid });
    }
  }

  #electionEffect(effect: ElectionEffect): void {
    switch (effect.type) {
      case "vote":
        return this.#mesh.step({ type: "say", to: effect.to, notification: effect.notification });
      case "decided":
        this.#mesh.step({ type: "settled" });
        return this.#handler.decided(effect.vote, effect.state);
      case "voterLooks":
        return this.#handler.voterLooks(effect.sid, effect.isCandidate);
      case "newerConfig": {
        const { from, notification } = effect;
        if (this.#handler.newerConfig(notification.config ?? "")) return;
        return this.#election.step({ type: "notified", from, notification, isConfigRefused: true });
      }
    }
  }

  #close(id: LinkId, why: string): void {
    const wire = this.#wires.get(id);
    if (wire === undefined) return;
    this.#note("debug", "election", "link closed", { why });
    this.#wires.delete(id);
    // Our last message must arrive on these links. Any other link is closed at once: a stranger
    // that never closes its side would keep one of our file handles.
    if (wire.dialled !== null || this.#sasl !== null) wire.link.end();
    else wire.link.destroy();
  }

  #introduce(link: Link): void {
    const { sid, multiAddress } = this.#options;
    const { advertise } = this.#place;
    const out = new Output();
    // A member that is told a wildcard address would dial itself. A member that is told no address
    // looks into its own configuration (H-E3).
    const known = advertise.filter(({ host }) => !isAnyHost(host));
    const version = known.length === 0 ? 0n : multiAddress ? GREETING_V2 : GREETING_V1;
    const addresses = multiAddress ? known : known.slice(0, 1);
    writeInitialMessage(out, { sid, version, addresses });
    link.write(out.take());
  }

  #write(id: LinkId, notification: Notification): void {
    const wire = this.#wires.get(id);
    if (wire === undefined) return;
    wire.link.write(notificationFrame(notification, formFor(wire.form)));
    if (wire.link.queued <= UNSENT_MAX) return;
    this.#note("warn", "election", "closing an election connection: the other side does not read", {
      to: addressText(wire.link.remote),
    });
    this.#wires.delete(id);
    wire.link.destroy();
    this.#clock.soon(() => this.#mesh.step({ type: "closed", link: id }));
  }
}

/** An effect fails because of bytes that came: their link is closed where they were read. */
function rethrow(fault: Fault): never {
  throw fault;
}

const areEqual = (a: readonly Address[], b: readonly Address[]): boolean =>
  a.length === b.length && a.every(({ host, port }, i) => b[i].host === host && b[i].port === port);
