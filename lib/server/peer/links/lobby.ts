// The links of a client port that have no server, because no role serves clients. A four-letter word
// is answered at once. During a hold, a connect request waits for the next role (quorum.md 7.12).
// Any other link is closed, as in Java.

import { javaHost } from "../../../base/address.ts";
import { isFault } from "../../../base/errors.ts";
import type { Millis } from "../../../base/time.ts";
import { Input } from "../../../codec/bytes/input.ts";
import type { Clock, Link } from "../../../ports.ts";
import { wordOf } from "../../requests/words.ts";
import { readConnectRequest } from "../../../codec/wire/client.ts";
import { FrameSplitter } from "../../../codec/wire/frames.ts";

/** Most links that have not sent a whole word or connect request yet. */
const SILENT_MAX = 1000;
/** Most clients that wait for the next role. They take no room from four-letter words. */
export const WAITING_MAX = 10_000;
/** Most bytes of one link. A connect request has 49, and few clients send more before its answer. */
export const GREETING_MAX = 4096;
/** Each sweep looks at all links, so it closes those of this span together. */
const SWEEP_EVERY: Millis = 20;

/** A link that was not sent anything yet. */
export interface Newcomer {
  readonly link: Link;
  readonly acceptedAt: Millis;
  /** All that it has sent. */
  greeting: Uint8Array;
}

/** What the lobby asks of the hold (client_hold.ts). */
export interface ArrivalRules {
  /** Whether clients that arrive now may wait. */
  readonly takesArrivals: boolean;
  /** Until when a client may wait that has asked for this session timeout. */
  waitsUntil(acceptedAt: Millis, timeoutMs: Millis): Millis;
  /** Whether the limits allow one more client, beside `all` that wait and those `ofHost`. */
  hasRoom(host: string, ofHost: number, all: number): boolean;
}

export interface LobbyOptions {
  /** How long a link may take to say what it wants. */
  readonly idleMs: Millis;
  /** Null: no client ever waits. */
  readonly rules: ArrivalRules | null;
  /** A role serves again, and is about to take the links. */
  hasServer(): boolean;
  word(word: string, mask: bigint | null): string;
}

interface Visitor extends Newcomer {
  /** It came during a hold, so it goes to the next server. */
  readonly mayStay: boolean;
  /** Its connect request is complete. */
  isWaiting: boolean;
  until: Millis;
}

export class Lobby {
  readonly #clock: Clock;
  readonly #options: LobbyOptions;
  /** In the order of their arrival. */
  readonly #visitors = new Set<Visitor>();
  readonly #waitingByHost = new Map<string, number>();
  #waiting = 0;
  #alarm: Millis | null = null;

  constructor(clock: Clock, options: LobbyOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#visitors.size === 0;
  }

  enter({ link, acceptedAt, greeting }: Newcomer): void {
    if (this.#visitors.size - this.#waiting >= SILENT_MAX) return link.destroy();
    const { idleMs, rules } = this.#options;
    const mayStay = rules?.takesArrivals === true;
    const until = acceptedAt + idleMs;
    const visitor = { link, acceptedAt, greeting, mayStay, isWaiting: false, until };
    this.#visitors.add(visitor);
    this.#wakeBy(until);
    // The link is always read, so that we see it when its client gives up.
    link.attach({
      bytes: (chunk) => {
        if (!this.#visitors.has(visitor)) return;
        visitor.greeting = greetingWith(visitor.greeting, chunk);
        this.#read(visitor);
      },
      drained: () => {},
      ended: () => this.#dismiss(visitor),
      closed: () => this.#remove(visitor),
    });
    if (greeting.length > 0) this.#read(visitor);
  }

  /** Closes the links that came while there was no hold. As in Java, no server counts them. */
  closeUninvited(): void {
    for (const visitor of this.#visitors) if (!visitor.mayStay) this.#drop(visitor);
  }

  /** Takes out all links whose time is not over. The caller must attach them. */
  takeAll(): Newcomer[] {
    this.#sweep();
    const visitors = [...this.#visitors];
    for (const visitor of visitors) this.#remove(visitor);
    return visitors;
  }

  /** No role will come soon, so the clients must try another member. */
  dismissWaiting(): void {
    for (const visitor of this.#visitors) if (visitor.isWaiting) this.#dismiss(visitor);
  }

  closeAll(): void {
    for (const visitor of this.#visitors) this.#drop(visitor);
  }

  #read(visitor: Visitor): void {
    const { link, greeting } = visitor;
    const frames = new FrameSplitter(GREETING_MAX, "client link");
    frames.push(greeting);
    const asked = wordOf(frames);
    if (asked === undefined) return;
    if (asked !== null) {
      link.write(new TextEncoder().encode(this.#options.word(asked.word, asked.mask)));
      return this.#dismiss(visitor);
    }
    const { rules } = this.#options;
    if (rules === null || !visitor.mayStay) return this.#dismiss(visitor);
    const mayWait = rules.takesArrivals || this.#options.hasServer();
    if (!mayWait || greeting.length > GREETING_MAX) return this.#dismiss(visitor);
    if (visitor.isWaiting) return;
    try {
      const frame = frames.next();
      if (frame === null) return;
      this.#wait(visitor, rules, readConnectRequest(new Input(frame)).request.timeOut);
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      this.#dismiss(visitor); // it is not a ZooKeeper client
    }
  }

  #wait(visitor: Visitor, rules: ArrivalRules, timeoutMs: Millis): void {
    const host = javaHost(visitor.link.remote.host);
    const ofHost = this.#waitingByHost.get(host) ?? 0;
    const hasRoom = this.#waiting < WAITING_MAX && rules.hasRoom(host, ofHost, this.#waiting);
    const until = rules.waitsUntil(visitor.acceptedAt, timeoutMs);
    if (!hasRoom || until <= this.#clock.now().mono) return this.#dismiss(visitor);
    visitor.isWaiting = true;
    visitor.until = until;
    this.#count(host, 1);
    this.#wakeBy(until);
  }

  #count(host: string, change: number): void {
    const count = (this.#waitingByHost.get(host) ?? 0) + change;
    if (count === 0) this.#waitingByHost.delete(host);
    else this.#waitingByHost.set(host, count);
    this.#waiting += change;
  }

  #dismiss(visitor: Visitor): void {
    this.#remove(visitor);
    visitor.link.end();
  }

  #drop(visitor: Visitor): void {
    this.#remove(visitor);
    visitor.link.destroy();
  }

  #remove(visitor: Visitor): void {
    if (!this.#visitors.delete(visitor)) return;
    if (visitor.isWaiting) this.#count(javaHost(visitor.link.remote.host), -1);
    if (!this.isEmpty) return;
    this.#alarm = null;
    this.#clock.wakeAt(null, () => {});
  }

  #sweep(): void {
    const { mono } = this.#clock.now();
    let next = Infinity;
    for (const visitor of this.#visitors) {
      if (visitor.until <= mono) this.#drop(visitor);
      else next = Math.min(next, visitor.until);
    }
    if (next < Infinity) this.#wakeBy(Math.max(next, mono + SWEEP_EVERY));
  }

  #wakeBy(time: Millis): void {
    if (this.#alarm !== null && this.#alarm <= time) return;
    this.#alarm = time;
    this.#clock.wakeAt(time, () => {
      this.#alarm = null;
      this.#sweep();
    });
  }
}

/** A copy of both. It is cut one byte after {@link GREETING_MAX}, which shows that it is too long. */
export function greetingWith(greeting: Uint8Array, chunk: Uint8Array): Uint8Array {
  const more = chunk.subarray(0, GREETING_MAX + 1 - greeting.length);
  const both = new Uint8Array(greeting.length + more.length);
  both.set(greeting);
  both.set(more, greeting.length);
  return both;
}
