// Connects a client session over one link at a time: dials, passes bytes in both directions, writes
// once per turn, sends pings when the session asks for them, and drops a silent link. The owner
// decides which server is next, and when.

import type { Address, AddressOrder } from "../base/address.ts";
import { Fault } from "../base/errors.ts";
import type { Millis } from "../base/time.ts";
import type { Clock, Closable, Link, Network } from "../ports.ts";
import type { ClientSession } from "./session.ts";

/** Why there is no link: closed, silent for too long, not reachable, or invalid bytes received. */
export type LinkLoss = "closed" | "silent" | "unreachable" | "nonsense";

/** The cause of a loss, for people. */
export function lossText(why: LinkLoss, fault: Fault | null): string {
  if (fault !== null) return fault.message;
  return why === "silent"
    ? "the server did not answer in time"
    : `the connection was lost (${why})`;
}

export interface SessionLinkHandler {
  /** The link was lost, or no connection could be made. */
  lost(why: LinkLoss, fault: Fault | null): void;
}

type LinkClock = Pick<Clock, "now" | "wakeAt" | "soon">;

export interface LinkPorts {
  readonly network: Network;
  readonly clock: LinkClock;
}

export class SessionLink {
  #session: ClientSession;
  readonly #network: Network;
  readonly #clock: LinkClock;
  readonly #handler: SessionLinkHandler;
  #link: Link | null = null;
  #dialling: Closable | null = null;
  #isFlushDue = false;
  #isOver = false;

  /** Each link needs its own `clock`, because a clock has only one alarm. */
  constructor(
    ports: LinkPorts,
    session: ClientSession,
    handler: SessionLinkHandler,
  ) {
    this.#network = ports.network;
    this.#clock = ports.clock;
    this.#session = session;
    this.#handler = handler;
  }

  /** There is no link, and no connection attempt in progress. */
  get isIdle(): boolean {
    return !this.#isOver && this.#dialling === null && this.#link === null;
  }

  /** Does nothing unless {@link isIdle}. */
  dial(to: Address, within: Millis, order?: AddressOrder): void {
    if (!this.isIdle) return;
    this.#dialling = this.#network.dial(to, within, (link) => {
      this.#dialling = null;
      if (link instanceof Fault) return this.#handler.lost("unreachable", link);
      this.#link = link;
      link.attach({
        bytes: (chunk) => this.#bytes(link, chunk),
        drained: () => {},
        closed: (fault) => this.#lost(link, "closed", fault),
      });
      this.#session.linked(this.#clock.now());
      this.flush();
    }, order);
  }

  /** Sends what the session has written; once per turn, for all requests of the turn. */
  flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#clock.soon(() => {
      this.#isFlushDue = false;
      this.flush();
    });
  }

  flush(): void {
    const bytes = this.#session.take();
    if (bytes !== null) this.#link?.write(bytes);
    const { deadline } = this.#session;
    if (deadline === null) return;
    this.#clock.wakeAt(deadline, () => {
      if (this.#link === null) return;
      if (this.#session.tick(this.#clock.now())) this.flush();
      else this.#drop("silent", null);
    });
  }

  /** Closes the link at once; `lost` is called. */
  drop(): void {
    this.#drop("closed", null);
  }

  /** Sends the rest and closes; `lost` is not called. The next link belongs to another session. */
  renew(session: ClientSession): void {
    const link = this.#link;
    this.#link = null;
    link?.end();
    this.#dialling?.close();
    this.#dialling = null;
    this.#session = session;
  }

  /** Sends the rest and closes; `lost` is not called, and no link can be opened afterwards. */
  end(): void {
    this.#over();
    this.#link?.end();
  }

  /** Disappears like a dead process; `lost` is not called, and no link can be opened afterwards. */
  abandon(): void {
    this.#over();
    this.#link?.destroy();
    this.#link = null;
    this.#session.unlinked();
  }

  /** Stops everything that could keep the process alive, such as a dial that nobody answers. */
  #over(): void {
    this.#isOver = true;
    this.#clock.wakeAt(null, () => {});
    this.#dialling?.close();
  }

  #bytes(link: Link, chunk: Uint8Array): void {
    if (this.#link !== link) return;
    try {
      this.#session.bytes(chunk, this.#clock.now());
    } catch (error) {
      if (!(error instanceof Fault)) throw error;
      return this.#drop("nonsense", error);
    }
    this.flush();
  }

  #drop(why: LinkLoss, fault: Fault | null): void {
    const link = this.#link;
    if (link === null) return;
    link.destroy();
    this.#lost(link, why, fault);
  }

  #lost(link: Link, why: LinkLoss, fault: Fault | null): void {
    if (this.#link !== link || this.#isOver) return;
    this.#link = null;
    this.#session.unlinked();
    this.#handler.lost(why, fault);
  }
}
