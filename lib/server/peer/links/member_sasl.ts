// SASL between members (quorum.md 10.2). The member that dials authenticates: before the first
// packet of the quorum port, and after the first message of the election port. An exchange
// (sasl_exchange.ts) reads its bytes from a queue. AuthenticatedNetwork runs it on the quorum port,
// ElectionService on the election port.

import { memberName } from "../../auth/kerberos_names.ts";
import { type AcceptingSide, DigestAcceptor, KerberosAcceptor } from "../../auth/mechanism.ts";
import { NONCE_BYTES, nonceText, type SaslCredentials } from "../../auth/sasl.ts";
import { type Address, addressText } from "../../../base/address.ts";
import { assert } from "../../../base/assert.ts";
import { Fault, isFault } from "../../../base/errors.ts";
import type { Random } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import type {
  Clock,
  Closable,
  Kerberos,
  Link,
  LinkHandler,
  ListenOptions,
  Network,
} from "../../../ports.ts";
import { ByteQueue } from "../../../codec/wire/frames.ts";
import {
  Accepting,
  DiallingWithKerberos,
  DiallingWithPassword,
  MEMBER_SERVICE,
  type SaslExchange,
} from "./sasl_exchange.ts";

export type MemberSaslOptions = {
  /** `quorum.auth.serverRequireSasl`: members that do not authenticate are refused. */
  readonly isRequired: boolean;
} & (PasswordOptions | KerberosOptions);

interface PasswordOptions {
  /** Passwords of the users whom members may authenticate as. */
  readonly users: ReadonlyMap<string, string>;
  /** The user and password that this member sends when it dials; null: it does not authenticate. */
  readonly login: SaslCredentials | null;
}

interface KerberosOptions {
  /** The members' host names. The principal of each member must contain one of them. */
  readonly hosts: ReadonlySet<string>;
  /** Whether this member authenticates when it dials. */
  readonly authenticates: boolean;
}

export class MemberSasl {
  readonly #options: MemberSaslOptions;
  readonly #random: Random;
  readonly #kerberos: Kerberos | null;

  constructor(options: MemberSaslOptions, random: Random, kerberos: Kerberos | null = null) {
    assert("users" in options || kerberos !== null, "members with principals need Kerberos");
    this.#options = options;
    this.#random = random;
    this.#kerberos = kerberos;
  }

  get isRequired(): boolean {
    return this.#options.isRequired;
  }

  accept(queue: ByteQueue, where: string): SaslExchange {
    return new Accepting(() => this.#side(), this.#options.isRequired, queue, where);
  }

  /** Null: this member does not authenticate when it dials. `host` is the other member's name. */
  dial(queue: ByteQueue, where: string, host = ""): SaslExchange | null {
    const options = this.#options;
    if ("users" in options) {
      const { login } = options;
      return login === null ? null : new DiallingWithPassword(login, this.#nonce(), queue, where);
    }
    if (!options.authenticates || this.#kerberos === null) return null;
    return new DiallingWithKerberos(this.#kerberos.dialMember(host), queue, where);
  }

  #side(): AcceptingSide {
    const options = this.#options;
    if ("users" in options) return new DigestAcceptor(MEMBER_SERVICE, this.#nonce(), options.users);
    assert(this.#kerberos !== null, "members with principals need Kerberos");
    return new KerberosAcceptor(
      this.#kerberos.acceptMember(),
      (principal, asked) => memberName(principal, asked, options.hosts),
    );
  }

  #nonce(): string {
    return nonceText(this.#random.bytes(NONCE_BYTES, "SASL nonce"));
  }
}

// ---- exchanges on links ---------------------------------------------------------------------------

/**
 * Runs an exchange whose bytes come into `queue`. When it succeeds, `done` gets a link that begins
 * with the bytes after the exchange, and must attach to it at once. When it fails, `done` gets the
 * reason. `done` is never called from within this function.
 */
export function authenticate(
  link: Link,
  queue: ByteQueue,
  exchange: SaslExchange,
  clock: Clock,
  within: Millis,
  done: (link: Link | Fault) => void,
): Closable {
  const where = addressText(link.remote);
  let isOver = false;
  const end = (): boolean => {
    const wasOver = isOver;
    isOver = true;
    clock.wakeAt(null, () => {});
    if (!wasOver) exchange.close?.();
    return !wasOver;
  };
  const failed = (why: string): void => {
    if (!end()) return;
    link.end(); // our last packet must arrive
    done(new Fault("LINK", `SASL authentication failed: ${why}`, { where }));
  };
  const read = (): void => {
    while (!isOver) {
      const step = exchange.next();
      if (step.type === "wait") return;
      if (step.type === "send") link.write(step.bytes);
      else if (step.type === "refused") failed(step.why);
      else if (end()) {
        done(queue.size === 0 ? link : new ResumedLink(link, queue.take(queue.size), clock));
      }
    }
  };
  const tryRead = (): void => {
    try {
      read();
    } catch (error) {
      if (!isFault(error)) throw error;
      failed(error.message);
    }
  };
  link.attach({
    bytes: (chunk) => {
      if (isOver) return;
      queue.push(chunk);
      tryRead();
    },
    drained: () => {},
    closed: (why) => {
      if (end()) done(new Fault("LINK", why?.message ?? "closed during SASL", { where }));
    },
  });
  clock.wakeAt(clock.now().mono + within, () => failed("it did not answer in time"));
  exchange.onReady = tryRead;
  tryRead();
  return {
    close: () => {
      if (end()) link.destroy();
    },
  };
}

/** A link from which some bytes were read already. */
class ResumedLink implements Link {
  readonly #link: Link;
  readonly #clock: Clock;
  #read: Uint8Array | null;
  #handler: LinkHandler | null = null;

  constructor(link: Link, read: Uint8Array, clock: Clock) {
    this.#link = link;
    this.#read = read;
    this.#clock = clock;
  }

  /** Delivers those bytes first, but not from within this call. */
  attach(handler: LinkHandler): void {
    this.#handler = handler;
    if (this.#read === null) return this.#link.attach(handler);
    this.#link.attach({
      bytes: (chunk) => {
        this.#deliver();
        this.#handler?.bytes(chunk);
      },
      drained: () => this.#handler?.drained(),
      closed: (why) => {
        this.#deliver();
        this.#handler?.closed(why);
      },
    });
    this.#clock.soon(() => this.#deliver());
  }

  #deliver(): void {
    const read = this.#read;
    if (read === null || this.#handler === null) return;
    this.#read = null;
    this.#link.attach(this.#handler);
    this.#handler.bytes(read);
  }

  get remote(): Address {
    return this.#link.remote;
  }
  get local(): Address {
    return this.#link.local;
  }
  get releasesBytes(): boolean {
    return this.#link.releasesBytes;
  }
  get queued(): number {
    return this.#link.queued;
  }
  write(bytes: Uint8Array): boolean {
    return this.#link.write(bytes);
  }
  hold(on: boolean): void {
    this.#link.hold(on);
  }
  end(): void {
    this.#link.end();
  }
  destroy(): void {
    this.#read = null;
    this.#link.destroy();
  }
}

/** Links that are being authenticated. The oldest is closed when there are more. */
const ACCEPTING_MAX = 64;

/** The network of the quorum port: its links have passed SASL. */
export class AuthenticatedNetwork implements Network {
  readonly #network: Network;
  readonly #sasl: MemberSasl;
  readonly #newClock: () => Clock;
  readonly #acceptWithin: Millis;
  readonly #note: Trace["note"];
  readonly #accepting = new Set<Closable>();

  constructor(
    network: Network,
    sasl: MemberSasl,
    newClock: () => Clock,
    acceptWithin: Millis,
    note: Trace["note"],
  ) {
    this.#network = network;
    this.#sasl = sasl;
    this.#newClock = newClock;
    this.#acceptWithin = acceptWithin;
    this.#note = note;
  }

  listen(
    at: Address,
    accepted: (link: Link) => void,
    ready: (bound: Address | Fault) => void,
    options?: ListenOptions,
  ): Closable {
    const accept = (link: Link): void => this.#accept(link, accepted);
    const listener = this.#network.listen(at, accept, ready, options);
    return {
      close: () => {
        listener.close();
        for (const running of this.#accepting) running.close();
        this.#accepting.clear();
      },
    };
  }

  dial(to: Address, within: Millis, done: (link: Link | Fault) => void): Closable {
    const clock = this.#newClock();
    const until = clock.now().mono + within;
    let current = this.#network.dial(to, within, (link) => {
      if (link instanceof Fault) return done(link);
      const queue = new ByteQueue();
      const exchange = this.#sasl.dial(queue, addressText(to), to.host);
      if (exchange === null) return done(link);
      const left = Math.max(0, until - clock.now().mono);
      current = authenticate(link, queue, exchange, clock, left, done);
    });
    return { close: () => current.close() };
  }

  #accept(link: Link, accepted: (link: Link) => void): void {
    const queue = new ByteQueue();
    const exchange = this.#sasl.accept(queue, addressText(link.remote));
    const running = authenticate(
      link,
      queue,
      exchange,
      this.#newClock(),
      this.#acceptWithin,
      (result) => {
        this.#accepting.delete(running);
        if (!(result instanceof Fault)) return accepted(result);
        this.#note("warn", "quorum", "Failed to authenticate a learner", { why: result.message });
      },
    );
    this.#accepting.add(running);
    const [oldest] = this.#accepting;
    if (this.#accepting.size <= ACCEPTING_MAX) return;
    this.#accepting.delete(oldest);
    oldest.close();
  }
}
