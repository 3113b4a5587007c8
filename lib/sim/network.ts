// Connections in virtual time, with bytes: what one side writes arrives later, in order, and in
// pieces of other sizes. Hosts can be cut off from each other in one or both directions. The bytes
// then wait until the cut is repaired, as with TCP, and links may break in the meantime, at a
// different time for each end. Must satisfy the same contract as the host's sockets
// (tests/support/contracts/network.ts).

import type { Address } from "../base/address.ts";
import { assert } from "../base/assert.ts";
import { Fault } from "../base/errors.ts";
import type { Millis } from "../base/time.ts";
import type { Closable, Link, LinkHandler, ListenOptions, Network } from "../ports.ts";
import type { Due } from "./agenda.ts";
import type { Process, SimRandom, World } from "./world.ts";

export interface WeatherOptions {
  readonly latencyMin: Millis;
  readonly latencyMax: Millis;
  /** One in this many chunks takes `latencySlow` instead; 0: never. */
  readonly slowOneIn: number;
  readonly latencySlow: Millis;
  /** One in this many chunks is delivered in pieces; 0: never. */
  readonly splitOneIn: number;
}

export const CALM_WEATHER: WeatherOptions = {
  latencyMin: 0.05,
  latencyMax: 1,
  slowOneIn: 0,
  latencySlow: 0,
  splitOneIn: 8,
};

const QUEUE_BYTES = 1 << 20;
/** The system takes a write whole only if it then holds no more than this. */
const SYSTEM_BYTES = 64 << 10;
/** A slow link delivers this much at a time. */
const SLOW_PIECE_BYTES = 8 << 10;
const FIRST_PORT = 20_000;
/** When TCP first repeats lost data, and a lost SYN. Each further wait is twice as long. */
const FIRST_REPEAT = { data: 200, syn: 1000 } as const;
const REPEAT_MAX: Millis = 120_000;
/** A proxy that has delivered late bytes passes their close on after this time. */
const PROXY_CLOSES_AFTER: Millis = 5000;

interface Listener {
  readonly proc: Process;
  readonly at: Address;
  readonly accepted: (link: Link) => void;
}

/** Sees what a packet capture would. It changes nothing. */
export interface Sniffer {
  /** One try of a dial, which `dial` names. It gives the dialler's end, or fails. */
  tried(dial: object, from: string, to: Address, result: SimLink | "refused" | "dropped"): void;
  wrote(link: SimLink, bytes: Uint8Array): void;
  /** This end writes no more. `isGone`: it does not read either. */
  ended(link: SimLink, isGone: boolean): void;
  healed(): void;
}

/** All hosts and the connections between them. */
export class SimInternet {
  /**
   * Faults are reused: there are many refusals while an ensemble is down, and creating a stack is
   * slow. A stack keeps its whole run in memory, so runs cannot share them.
   */
  readonly #refusals = new Map<string, Fault>();
  readonly world: World;
  weather: WeatherOptions;
  /** Receives all bytes when they are written, before they are sent. */
  tap: ((link: SimLink, bytes: Uint8Array) => void) | null = null;
  /** Bytes have reached the machine of this end. Its process may read them much later. */
  arrived: ((end: SimLink) => void) | null = null;
  /** The process at this end is about to read bytes that the other end wrote at that time. */
  read: ((end: SimLink, bytes: Uint8Array, writtenAt: Millis) => void) | null = null;
  /** The process at this end closes it by its own will. */
  closing: ((end: SimLink) => void) | null = null;
  sniffer: Sniffer | null = null;
  /**
   * After a cut, bytes and dials wait for TCP's next try, which comes 0.2, 0.6, 1.4, 3 … s after
   * the first loss of data, and 1, 3, 7 … s after that of a SYN. False: they go on at once.
   */
  backsOff = false;
  /** How fast the writes of one end travel. */
  bytesPerMs: (link: SimLink) => number = () => Infinity;
  readonly #random: SimRandom;
  /** How long it takes to open a port. */
  listenMs = 0;
  readonly #listeners = new Map<string, Listener>();
  readonly #names = new Map<string, string>();
  /** As `from>to`: that dial gets an old address, where nobody listens. */
  readonly staleNames = new Set<string>();
  /** By `from>to`: when the bytes that were sent last arrive. */
  readonly arrivals = new Map<string, Millis>();
  /** By `from>to`: for how much longer than usual bytes travel. */
  readonly lags = new Map<string, Millis>();
  /** The directions that are cut off, as `from>to`. */
  readonly #cuts = new Set<string>();
  /** What a firewall does with new connections, by `from>host:port`. */
  readonly #blocks = new Map<string, "drop" | "reject">();
  readonly #separated = new Set<string>();
  readonly #ends = new Set<SimLink>();
  /** The ends whose writes a proxy keeps. */
  readonly #delayed = new Set<SimLink>();
  #nextPort = FIRST_PORT;

  constructor(world: World, weather: WeatherOptions = CALM_WEATHER) {
    this.world = world;
    this.weather = weather;
    this.#random = world.random("network");
  }

  name(name: string, host: string): void {
    this.#names.set(name, host);
  }

  resolve(name: string): string | null {
    if (this.#names.has(name)) return this.#names.get(name) ?? null;
    return /^[0-9.]+$|:/.test(name) ? name : null;
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.size > 0 && from !== to && this.#cuts.has(`${from}>${to}`);
  }

  /** The same for a direction written as `from>to`. */
  isDirectionCut(direction: string): boolean {
    return this.#cuts.size > 0 && this.#cuts.has(direction);
  }

  /**
   * From now on, nothing gets from one host to the other. The opposite direction needs another
   * call.
   */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  heal(from: string, to: string): void {
    if (!this.#cuts.delete(`${from}>${to}`)) return;
    this.sniffer?.healed();
    for (const end of [...this.#ends]) end.healed(from, to);
  }

  /** New connections fail from now on. Open links stay. */
  block(from: string, { host, port }: Address, how: "drop" | "reject"): void {
    this.#blocks.set(`${from}>${host}:${port}`, how);
  }

  /** Breaks all links between two hosts, and refuses new ones until {@link join}. */
  separate(host: string, other: string): void {
    this.#separated.add(`${host}>${other}`).add(`${other}>${host}`);
    this.breakBetween(host, other);
  }

  join(host: string, other: string): void {
    this.#separated.delete(`${host}>${other}`);
    this.#separated.delete(`${other}>${host}`);
  }

  /**
   * A proxy keeps what a host writes on its open links, and their close. New links work. Returns
   * the function that delivers it.
   */
  delayFrom(host: string): () => void {
    const ends = [...this.#ends].filter(({ local }) => local.host === host);
    for (const end of ends) {
      end.delay();
      this.#delayed.add(end);
    }
    return () => this.#deliver(ends);
  }

  #deliver(ends: readonly SimLink[]): void {
    for (const end of ends) if (this.#delayed.delete(end)) end.deliver();
  }

  healAll(): void {
    this.#deliver([...this.#delayed]);
    this.#separated.clear();
    this.#blocks.clear();
    this.staleNames.clear();
    for (const cut of [...this.#cuts]) {
      const [from = "", to = ""] = cut.split(">");
      this.heal(from, to);
    }
  }

  /** Breaks a random link; each end learns of it at its own time. */
  breakOne(): boolean {
    const ends = [...this.#ends];
    if (ends.length === 0) return false;
    this.#random.pick(ends).break();
    return true;
  }

  /** Breaks all links between two hosts. */
  breakBetween(host: string, other: string): void {
    for (const end of [...this.#ends]) {
      if (end.local.host === host && end.remote.host === other) end.break();
    }
  }

  /** Breaks the links that a host has made to a port. */
  breakTo(from: string, { host, port }: Address): void {
    for (const end of [...this.#ends]) {
      const { local, remote } = end;
      if (local.host === from && remote.host === host && remote.port === port) end.break();
    }
  }

  /** A process died: its listeners and links are closed, and the other ends are informed. */
  died(proc: Process): void {
    for (const [key, listener] of this.#listeners) {
      if (listener.proc === proc) this.#listeners.delete(key);
    }
    for (const end of [...this.#ends]) {
      if (end.proc !== proc) continue;
      end.vanish();
      end.other.reset("the process at the other side ended");
    }
  }

  latency(): Millis {
    const { latencyMin, latencyMax, slowOneIn, latencySlow } = this.weather;
    const random = this.#random;
    if (random.oneIn(slowOneIn)) return latencySlow * (0.5 + random.below(1000) / 1000);
    return latencyMin + (latencyMax - latencyMin) * random.below(1000) / 1000;
  }

  /** How many of `length` bytes are delivered first. */
  piece(length: number): number {
    if (length < 2 || !this.#random.oneIn(this.weather.splitOneIn)) return length;
    return 1 + this.#random.below(length - 1);
  }

  listen(
    proc: Process,
    at: Address,
    accepted: (link: Link) => void,
    ready: (bound: Address | Fault) => void,
  ): Closable {
    const bound = { host: at.host, port: at.port === 0 ? this.#nextPort++ : at.port };
    const key = `${bound.host}:${bound.port}`;
    let isClosed = false;
    proc.after(this.listenMs, () => {
      if (isClosed) return;
      const holder = this.#listeners.get(key);
      if (holder !== undefined && holder.proc.isAlive) {
        return ready(new Fault("PORT_IN_USE", "Address already in use", { where: key }));
      }
      this.#listeners.set(key, { proc, at: bound, accepted });
      ready(bound);
    });
    return {
      close: () => {
        isClosed = true;
        if (this.#listeners.get(key)?.proc === proc) this.#listeners.delete(key);
      },
    };
  }

  dial(
    proc: Process,
    fromHost: string,
    to: Address,
    within: Millis,
    done: (link: Link | Fault) => void,
  ): Closable {
    const where = `${to.host}:${to.port}`;
    let isOver = false;
    let timeout: Due | null = null;
    const over = (result: Link | Fault): void => {
      if (isOver) return;
      isOver = true;
      timeout?.cancel();
      done(result);
    };
    const isStale = this.staleNames.has(`${fromHost}>${to.host}`);
    const host = isStale ? "10.255.255.255" : this.resolve(to.host);
    if (host === null) {
      const fault = new Fault("RESOLVE", `${to.host} does not resolve`, { where });
      proc.after(this.latency(), () => over(fault));
      return { close: () => void (isOver = true) };
    }
    timeout = proc.after(
      within,
      () => over(new Fault("TIMEOUT", `no answer in ${within} ms`, { where })),
    );
    let repeatMs: Millis = FIRST_REPEAT.syn;
    const attempt = (): void => {
      if (isOver || !proc.isAlive) return;
      const block = this.#separated.has(`${fromHost}>${host}`)
        ? "reject"
        : this.#blocks.get(`${fromHost}>${host}:${to.port}`);
      if (block === "drop" || this.isCut(fromHost, host) || this.isCut(host, fromHost)) {
        this.sniffer?.tried(attempt, fromHost, { host, port: to.port }, "dropped");
        this.world.after(this.backsOff ? repeatMs : 50, attempt);
        if (this.backsOff) repeatMs *= 2;
        return;
      }
      const listener = this.#listeners.get(`${host}:${to.port}`) ??
        this.#listeners.get(`0.0.0.0:${to.port}`);
      if (block === "reject" || listener === undefined || !listener.proc.isAlive) {
        this.sniffer?.tried(attempt, fromHost, { host, port: to.port }, "refused");
        return proc.run(() => over(this.#refusal(where)));
      }
      // The system accepts connections even while the process is paused.
      const near = { host: fromHost, port: this.#nextPort++ };
      const [a, b] = SimLink.pair(this, proc, listener.proc, near, { host, port: to.port });
      this.#ends.add(a).add(b);
      this.sniffer?.tried(attempt, fromHost, a.remote, a);
      listener.proc.run(() => listener.accepted(b));
      proc.after(this.latency(), () => {
        if (isOver) a.destroy();
        else over(a);
      });
    };
    this.world.after(this.latency(), attempt);
    return { close: () => void (isOver = true) };
  }

  forget(end: SimLink): void {
    this.#ends.delete(end);
  }

  #refusal(where: string): Fault {
    let fault = this.#refusals.get(where);
    if (fault === undefined) {
      fault = new Fault("LINK", "connection refused", { where });
      this.#refusals.set(where, fault);
    }
    return fault;
  }
}

/** The network as one host sees it. */
export class SimNetwork implements Network {
  readonly #internet: SimInternet;
  readonly #proc: Process;
  readonly #host: string;

  constructor(internet: SimInternet, proc: Process, host: string) {
    this.#internet = internet;
    this.#proc = proc;
    this.#host = host;
  }

  listen(
    at: Address,
    accepted: (link: Link) => void,
    ready: (bound: Address | Fault) => void,
    _options?: ListenOptions,
  ): Closable {
    const host = this.#internet.resolve(at.host) ?? this.#host;
    const own = host === "0.0.0.0" || host === "" ? this.#host : host;
    return this.#internet.listen(this.#proc, { host: own, port: at.port }, accepted, ready);
  }

  dial(to: Address, within: Millis, done: (link: Link | Fault) => void): Closable {
    return this.#internet.dial(this.#proc, this.#host, to, within, done);
  }
}

interface Parcel {
  /** Counts what one end sends. */
  readonly index: number;
  /** Null: the end of the stream. */
  readonly bytes: Uint8Array | null;
  readonly writtenAt: Millis;
}

/** One end of a link. What it writes is delivered to `other`. */
export class SimLink implements Link {
  readonly remote: Address;
  readonly local: Address;
  readonly proc: Process;
  /** Drawn for each link, because plain sockets say yes and TLS says no. */
  readonly releasesBytes: boolean;
  readonly #random: SimRandom;
  other: SimLink = this;
  /** How often this end has written. */
  writes = 0;
  /** Its own process has destroyed it. */
  isDropped = false;
  /** What the other end has not read yet was written no earlier than this. */
  unreadSince: Millis = Infinity;
  /** The direction in which this end writes, as `from>to`. */
  readonly #direction: string;
  readonly #internet: SimInternet;
  #handler: LinkHandler | null = null;
  /** Sent to this end but not delivered yet, in order. */
  readonly #arrived: Parcel[] = [];
  /** Written by this end, and waiting until a cut is repaired. */
  readonly #stuck: Parcel[] = [];
  /** Those wait for TCP's next try. */
  #isBackingOff = false;
  /** Written by this end, and waiting for their turn on a slow link. */
  readonly #paced: Parcel[] = [];
  /** Written by this end, and kept by a proxy; null without one. */
  #delayed: Parcel[] | null = null;
  #lastArrival: Millis = 0;
  #inFlight = 0;
  /** The oldest bytes in flight, which the system has copied. They do not count as queued. */
  #copied = 0;
  #sent = 0;
  /** The index of the parcel that the other end gets next, and later ones that are there already. */
  #due = 0;
  readonly #early = new Map<number, Parcel>();
  #isHeld = false;
  #wantsDrained = false;
  #hasEnded = false;
  #otherEnded = false;
  #isClosed = false;
  #pendingReset: string | null = null;

  static pair(
    internet: SimInternet,
    near: Process,
    far: Process,
    nearAt: Address,
    farAt: Address,
  ): [SimLink, SimLink] {
    const a = new SimLink(internet, near, nearAt, farAt);
    const b = new SimLink(internet, far, farAt, nearAt);
    a.other = b;
    b.other = a;
    return [a, b];
  }

  private constructor(internet: SimInternet, proc: Process, local: Address, remote: Address) {
    this.#internet = internet;
    this.proc = proc;
    this.#random = internet.world.random("send buffers");
    this.releasesBytes = !this.#random.oneIn(4);
    this.local = local;
    this.remote = remote;
    this.#direction = local.host === remote.host ? "" : `${local.host}>${remote.host}`;
  }

  get isWritable(): boolean {
    return !this.#isClosed && !this.#hasEnded;
  }

  get queued(): number {
    return this.#inFlight - this.#copied;
  }

  attach(handler: LinkHandler): void {
    this.#handler = handler;
    this.proc.after(0, this.#handOver);
  }

  write(written: Uint8Array): boolean {
    if (!this.isWritable || written.length === 0) return true;
    const bytes = this.#take(written);
    if (this.#inFlight === 0) this.unreadSince = this.#internet.world.now;
    this.#inFlight += bytes.length;
    this.writes += 1;
    this.#internet.tap?.(this, bytes);
    this.#internet.sniffer?.wrote(this, bytes);
    const first = this.#internet.piece(bytes.length);
    if (this.#internet.bytesPerMs(this) < Infinity) this.#sendSlowly(bytes);
    else if (first === bytes.length) this.#send(this.#parcel(bytes));
    else this.#sendInPieces(bytes, first);
    if (this.#inFlight <= QUEUE_BYTES) return true;
    this.#wantsDrained = true;
    return false;
  }

  /**
   * Sometimes copies a write whole, as the system does when it has room. Other writes stay in the
   * writer's memory until they arrive, so a writer that uses it again too early damages them.
   */
  #take(bytes: Uint8Array): Uint8Array {
    const hasRoom = this.queued === 0 && this.#copied + bytes.length <= SYSTEM_BYTES;
    if (!this.releasesBytes || !hasRoom || this.#random.oneIn(3)) return bytes;
    this.#copied += bytes.length;
    return bytes.slice();
  }

  #parcel(bytes: Uint8Array | null): Parcel {
    return { index: this.#sent++, bytes, writtenAt: this.#internet.world.now };
  }

  #sendSlowly(bytes: Uint8Array): void {
    for (let from = 0; from < bytes.length; from += SLOW_PIECE_BYTES) {
      this.#paced.push(this.#parcel(bytes.subarray(from, from + SLOW_PIECE_BYTES)));
      if (this.#paced.length === 1) this.#pace();
    }
  }

  #pace(): void {
    const [parcel] = this.#paced;
    if (parcel === undefined || this.other.#isClosed) return;
    this.#internet.world.after(
      (parcel.bytes?.length ?? 0) / this.#internet.bytesPerMs(this),
      () => {
        this.#paced.shift();
        this.#send(parcel);
        this.#pace();
      },
    );
  }

  #sendInPieces(bytes: Uint8Array, first: number): void {
    const ends = [first];
    for (let end = first; end < bytes.length;) {
      end += this.#internet.piece(bytes.length - end);
      ends.push(end);
    }
    let from = 0;
    for (const end of ends) {
      this.#send(this.#parcel(bytes.subarray(from, end)));
      from = end;
    }
  }

  hold(on: boolean): void {
    this.#isHeld = on;
    if (!on) this.proc.after(0, this.#handOver);
  }

  end(): void {
    if (this.#isClosed || this.#hasEnded) return;
    this.#hasEnded = true;
    this.#internet.closing?.(this);
    this.#internet.sniffer?.ended(this, false);
    const last = this.#parcel(null);
    if (this.#paced.length > 0) this.#paced.push(last);
    else this.#send(last);
    this.#closeWhenBothEnded();
  }

  destroy(): void {
    if (this.#isClosed) return;
    this.isDropped = true;
    this.#internet.closing?.(this);
    this.vanish();
    if (this.#delayed === null) this.other.reset("reset by the other side");
  }

  /** See {@link SimInternet.delayFrom}. */
  delay(): void {
    this.#delayed ??= [];
  }

  deliver(): void {
    const parcels = this.#delayed ?? [];
    this.#delayed = null;
    for (const parcel of parcels) this.#send(parcel);
    if (!this.isDropped) return;
    this.#internet.world.after(PROXY_CLOSES_AFTER, () => this.other.reset("reset by a proxy"));
  }

  /** Closes without calling its own handler. */
  vanish(): void {
    this.#internet.sniffer?.ended(this, true);
    this.#isClosed = true;
    this.#arrived.length = 0;
    this.#internet.forget(this);
  }

  /** Each end learns of it at its own time. */
  break(): void {
    this.reset("the link broke");
    this.other.reset("the link broke");
  }

  /** This end will be told that the link broke, unless a cut prevents it. */
  reset(why: string): void {
    if (this.#isClosed) return;
    if (this.#internet.isCut(this.remote.host, this.local.host)) {
      this.#pendingReset = why;
      return;
    }
    this.proc.after(this.#internet.latency(), () => this.#broken(why));
  }

  healed(from: string, to: string): void {
    if (this.local.host === from && this.remote.host === to && !this.#isBackingOff) this.#resend();
    if (this.remote.host === from && this.local.host === to && this.#pendingReset !== null) {
      const why = this.#pendingReset;
      this.#pendingReset = null;
      this.reset(why);
    }
  }

  #broken(why: string): void {
    if (this.#isClosed) return;
    this.vanish();
    const { host, port } = this.remote;
    this.#handler?.closed(new Fault("LINK", why, { where: `${host}:${port}` }));
  }

  #send(parcel: Parcel): void {
    const { world } = this.#internet;
    if (this.#delayed !== null) {
      // What a cut has kept may come here after later writes.
      this.#delayed.push(parcel);
      return void this.#delayed.sort((a, b) => a.index - b.index);
    }
    if (this.#stuck.length > 0 || this.#internet.isDirectionCut(this.#direction)) {
      return this.#lose(parcel);
    }
    const lagMs = this.#internet.lags.get(this.#direction) ?? 0;
    const due = Math.max(this.#lastArrival, world.now + this.#internet.latency() + lagMs);
    this.#lastArrival = due;
    this.#internet.arrivals.set(this.#direction, due);
    world.at(due, () => {
      if (this.#isBackingOff || this.#internet.isDirectionCut(this.#direction)) {
        // Cut off while it was being sent: it waits before everything that was sent later.
        this.#lose(parcel);
        this.#stuck.sort((a, b) => a.index - b.index);
        return;
      }
      this.#arriveInOrder(parcel);
    });
  }

  /** A cut may end while a parcel is on its way. That one must not overtake those that were lost. */
  #arriveInOrder(parcel: Parcel): void {
    this.#early.set(parcel.index, parcel);
    for (let next = this.#early.get(this.#due); next; next = this.#early.get(this.#due)) {
      this.#early.delete(this.#due++);
      this.other.#arrive(next);
    }
  }

  #lose(parcel: Parcel): void {
    this.#stuck.push(parcel);
    if (this.#internet.backsOff && !this.#isBackingOff) this.#backOff(FIRST_REPEAT.data);
  }

  #backOff(ms: Millis): void {
    this.#isBackingOff = true;
    this.#internet.world.after(ms, () => {
      if (this.#internet.isDirectionCut(this.#direction)) {
        return this.#backOff(Math.min(2 * ms, REPEAT_MAX));
      }
      this.#isBackingOff = false;
      this.#resend();
    });
  }

  #resend(): void {
    for (const parcel of this.#stuck.splice(0)) this.#send(parcel);
  }

  #arrive(parcel: Parcel): void {
    if (this.#isClosed) {
      if (parcel.bytes !== null) this.other.#taken(parcel.bytes.length);
      return;
    }
    this.#arrived.push(parcel);
    if (parcel.bytes !== null) this.#internet.arrived?.(this);
    this.proc.run(this.#handOver);
  }

  readonly #handOver = (): void => {
    while (this.#handler !== null && !this.#isHeld && !this.#isClosed) {
      const parcel = this.#arrived.shift();
      if (parcel === undefined) return;
      const { bytes } = parcel;
      if (bytes === null) {
        this.#otherEnded = true;
        if (this.#handler.ended === undefined) this.end();
        else this.#handler.ended();
        this.#closeWhenBothEnded();
        continue;
      }
      this.#internet.world.mix(bytes.length, this.local.port ^ (this.remote.port << 16));
      this.other.#taken(bytes.length);
      this.other.unreadSince = this.other.#inFlight === 0 ? Infinity : parcel.writtenAt;
      this.#internet.read?.(this, bytes, parcel.writtenAt);
      this.#handler.bytes(bytes);
    }
  };

  #taken(length: number): void {
    this.#inFlight -= length;
    this.#copied = Math.max(0, this.#copied - length);
    assert(this.#inFlight >= 0, "no byte arrives twice");
    if (this.#inFlight > 0 || !this.#wantsDrained) return;
    this.#wantsDrained = false;
    this.proc.after(0, () => this.#isClosed || this.#handler?.drained());
  }

  #closeWhenBothEnded(): void {
    if (!this.#hasEnded || !this.#otherEnded || this.#isClosed) return;
    this.proc.after(0, () => {
      if (this.#isClosed) return;
      this.vanish();
      this.#handler?.closed(null);
    });
  }
}
