// The connections of a member's clients. A test can cut one and can make the answers slow. While
// time is moved forward, each connected client is kept alive: in reality it would have sent pings
// in this time.

import { type Address, addressText, javaHost } from "../base/address.ts";
import { Deque } from "../base/deque.ts";
import { Fault } from "../base/errors.ts";
import type { Millis } from "../base/time.ts";
import { HostClock } from "../host/clock.ts";
import type { Link, LinkHandler, Network } from "../ports.ts";
import { Pings } from "./pings.ts";

/** `write` returns false when more bytes than this wait to be sent, as on a real connection. */
const QUEUE_BYTES = 1 << 20;

export class ClientLinks {
  readonly #open = new Map<string, ClientLink>();
  #slowMs: Millis = 0;

  /** How much later the bytes for clients are sent. */
  get slowMs(): Millis {
    return this.#slowMs;
  }

  set slowMs(ms: Millis) {
    this.#slowMs = ms;
    for (const link of this.#open.values()) link.slowMs = ms;
  }

  /** Sends at once what clients would get later: their server has ended. */
  finish(): void {
    for (const link of this.#open.values()) link.finish();
  }

  /** The same network, with its accepted connections under our control. */
  over(network: Network): Network {
    return {
      listen: (at, accepted, ready, options) =>
        network.listen(at, (link) => accepted(this.#keep(link)), ready, options),
      dial: (to, within, done) => network.dial(to, within, done),
    };
  }

  /** The connection from this address: `host:port`, as the server shows it. */
  from(client: string): ClientLink | null {
    return this.#open.get(client) ?? null;
  }

  #keep(link: Link): ClientLink {
    const { host, port } = link.remote;
    const name = addressText({ host: javaHost(host), port });
    const kept = new ClientLink(link, () => {
      if (this.#open.get(name) === kept) this.#open.delete(name);
    });
    kept.slowMs = this.#slowMs;
    this.#open.set(name, kept);
    return kept;
  }
}

/** Bytes for the client, and when they are sent. */
interface Held {
  readonly bytes: Uint8Array;
  readonly due: Millis;
}

class ClientLink implements Link {
  readonly remote: Address;
  readonly local: Address;
  readonly certificateName?: string;
  readonly releasesBytes = false;
  readonly #link: Link;
  readonly #clock = new HostClock();
  readonly #gone: () => void;
  readonly #pings = new Pings();
  readonly #held = new Deque<Held>();
  #heldBytes = 0;
  #slowMs: Millis = 0;
  #handler: LinkHandler | null = null;
  #isReadingHeld = false;
  #hasEnded = false;
  /** `write` has returned false, and `drained` must follow. */
  #isFull = false;

  constructor(link: Link, gone: () => void) {
    this.#link = link;
    this.#gone = gone;
    this.remote = link.remote;
    this.local = link.local;
    if (link.certificateName !== undefined) this.certificateName = link.certificateName;
  }

  set slowMs(ms: Millis) {
    this.#slowMs = ms;
    if (ms === 0) this.finish();
  }

  finish(): void {
    this.#send(Infinity);
  }

  get queued(): number {
    return this.#link.queued + this.#heldBytes;
  }

  attach(handler: LinkHandler): void {
    this.#handler = handler;
    this.#link.attach({
      bytes: (chunk) => {
        this.#pings.passed(chunk);
        handler.bytes(chunk);
      },
      drained: () => this.#drained(),
      ended: () => handler.ended === undefined ? this.end() : handler.ended(),
      closed: (why) => {
        this.#over();
        handler.closed(why);
      },
    });
  }

  write(replies: Uint8Array): boolean {
    if (this.#hasEnded) return true; // as on any link that was closed
    const bytes = this.#pings.withoutAnswers(replies);
    if (bytes.length === 0) return !this.#isFull;
    if (this.#slowMs === 0 && this.#held.size === 0) {
      if (!this.#link.write(bytes)) this.#isFull = true;
    } else {
      this.#held.push({ bytes, due: this.#clock.now().mono + this.#slowMs });
      this.#heldBytes += bytes.length;
      this.#wake();
      if (this.queued > QUEUE_BYTES) this.#isFull = true;
    }
    return !this.#isFull;
  }

  hold(on: boolean): void {
    this.#isReadingHeld = on;
    this.#link.hold(on);
  }

  end(): void {
    this.#hasEnded = true;
    if (this.#held.size === 0) this.#link.end();
  }

  destroy(): void {
    this.#over();
    this.#link.destroy();
  }

  abort(): void {
    this.#link.abort?.();
    this.destroy();
  }

  /** Closes the connection as if the network had failed. */
  cut(): void {
    this.destroy();
    this.#handler?.closed(new Fault("LINK", "a test has cut this connection"));
  }

  /** Lets the server hear a ping of this client, if it listens to the client at the moment. */
  ping(): void {
    const ping = this.#isReadingHeld ? null : this.#pings.next();
    if (ping !== null) this.#handler?.bytes(ping);
  }

  #over(): void {
    this.#gone();
    this.#clock.wakeAt(null, () => {});
    while (this.#held.shift() !== undefined);
    this.#heldBytes = 0;
  }

  #wake(): void {
    const first = this.#held.first();
    if (first === undefined) return;
    this.#clock.wakeAt(first.due, () => this.#send(this.#clock.now().mono));
  }

  /** Sends what is due at `now`. */
  #send(now: Millis): void {
    if (this.#held.size === 0) return;
    let isAccepted = true;
    for (let next = this.#held.first(); next !== undefined && next.due <= now;) {
      this.#held.shift();
      this.#heldBytes -= next.bytes.length;
      isAccepted = this.#link.write(next.bytes);
      next = this.#held.first();
    }
    if (this.#held.size > 0) return this.#wake();
    if (this.#hasEnded) this.#link.end();
    else if (isAccepted) this.#drained();
  }

  #drained(): void {
    if (this.#held.size > 0 || !this.#isFull) return;
    this.#isFull = false;
    this.#handler?.drained();
  }
}
