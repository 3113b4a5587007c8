// Listens and connects with sockets on epoll. ../sockets.ts does the same through node:net.

import type { Socket } from "node:net";
import { clearTimeout, setTimeout } from "node:timers";
import { type Address, addressText } from "../../../base/address.ts";
import type { Fault } from "../../../base/errors.ts";
import type { ClientTurns } from "../../../base/client_turns.ts";
import type { Millis } from "../../../base/time.ts";
import type { Closable, Link, ListenOptions } from "../../../ports.ts";
import { listenerAddress, USUAL_IP_FLAGS } from "../address_order.ts";
import { ALL_IPV4 } from "../any_host.ts";
import { HANDLES_MIN, LOOK_EVERY } from "../deaf_listeners.ts";
import { hasHandles } from "../../disk/handles.ts";
import { soon } from "../../loop_work.ts";
import type { SocketSecurity } from "../../tls/security.ts";
import { LinkStream } from "../link_stream.ts";
import { HostNetwork } from "../network.ts";
import { LINGER } from "../socket_link.ts";
import { LONGEST_BACKLOG } from "../sockets.ts";
import { secured, type Transport } from "../transport.ts";
import { errorOf, linkFault, listenFault } from "../../system_errors.ts";
import { Errno, Events, Option } from "./libc.ts";
import { EpollLink } from "./link.ts";
import type { Poller, Ready } from "./poller.ts";

/** After accepting this many connections, a listener lets the links have their turn. */
const ACCEPTS_MAX = 64;

/** Like the constructor of HostNetwork. */
export function epollNetwork(
  poller: Poller,
  security: SocketSecurity | null = null,
  lingerMs: Millis = LINGER,
): HostNetwork {
  const socketOf = (link: Link): Socket => new LinkStream(link) as unknown as Socket;
  // A stream must hear whenever the queue of its link has run empty, so that queue's limit is 0.
  const sockets = security === null
    ? epollSockets(poller, lingerMs)
    : secured(epollSockets(poller, lingerMs, 0), socketOf, security, lingerMs);
  return new HostNetwork(security, lingerMs, undefined, sockets);
}

const epollSockets = (poller: Poller, lingerMs: Millis, queuedMax?: number): Transport => ({
  listen(at, accepted, ready, options = {}) {
    return new Listener(poller, at, options, ready, (handle, remote) => {
      accepted(new EpollLink(poller, handle, remote, lingerMs, options.turns, queuedMax));
    });
  },

  connect(address, to, done, options = {}) {
    const remote = { host: address, port: to.port };
    let isOver = false;
    const close = (): void => {
      if (!isOver && handle >= 0) poller.close(handle);
      isOver = true;
    };
    const fail = (error: number): void => {
      if (isOver) return;
      close();
      done(linkFault(errorOf(error), `connecting to ${address}`, addressText(to)));
    };
    // The event may be one of an earlier socket. A second `connect` says how the attempt stands.
    const look = (): void => {
      const result = poller.libc.takeError(handle) || poller.libc.connect(handle, remote);
      if (result === -Errno.EALREADY) return;
      if (result < 0 && result !== -Errno.EISCONN) return fail(result);
      isOver = true;
      done(new EpollLink(poller, handle, remote, lingerMs, undefined, queuedMax));
    };
    const handle = prepared(poller, poller.libc.socket(address), Events.OUT, look, (handle) => {
      if (options.keepAlive) poller.libc.set(handle, Option.keepAlive, true);
      const result = poller.libc.connect(handle, remote);
      return result === -Errno.EINPROGRESS ? 0 : result;
    });
    if (handle < 0) soon(() => fail(handle));
    return { close };
  },
});

/**
 * Gives a new socket to `prepare` and then to the poller. Returns its handle. If a step fails, or
 * `handle` already is an error, returns minus the errno and leaves nothing open.
 */
function prepared(
  poller: Poller,
  handle: number,
  events: number,
  ready: Ready,
  prepare: (handle: number) => number,
  turns?: ClientTurns,
): number {
  if (handle < 0) return handle;
  poller.libc.set(handle, Option.noDelay, true);
  const error = prepare(handle) || poller.add(handle, events, ready, turns);
  if (error < 0) poller.libc.close(handle);
  return error || handle;
}

class Listener implements Closable {
  readonly #poller: Poller;
  readonly #at: Address;
  readonly #options: ListenOptions;
  readonly #accepted: (handle: number, remote: Address) => void;
  #handle: number | null = null;
  #pause: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  /** Nothing is accepted before `ready` was called. */
  constructor(
    poller: Poller,
    at: Address,
    options: ListenOptions,
    ready: (bound: Address | Fault) => void,
    accepted: (handle: number, remote: Address) => void,
  ) {
    this.#poller = poller;
    this.#at = at;
    this.#options = options;
    this.#accepted = accepted;
    listenerAddress(at.host, USUAL_IP_FLAGS, (found) => {
      if (this.#isClosed) return;
      const bound = found instanceof Error ? this.#fault(found) : this.#bind(found);
      soon(() => {
        if (this.#isClosed) return;
        this.#watch(Events.IN);
        ready(bound);
      });
    });
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#pause);
    if (this.#handle !== null) this.#poller.close(this.#handle);
    this.#handle = null;
  }

  /** An empty host means IPv6 and IPv4, or IPv4 alone on a machine without IPv6. */
  #bind(host: string): Address | Fault {
    const { libc } = this.#poller;
    const { backlog = 0 } = this.#options;
    const at = { host: host || "::", port: this.#at.port };
    const socket = libc.socket(at.host);
    if (socket < 0 && host === "") return this.#bind(ALL_IPV4);
    const handle = prepared(this.#poller, socket, 0, () => {}, (handle) => {
      libc.set(handle, Option.reuseAddress, true);
      if (host === "") libc.set(handle, Option.ipv6Only, false);
      return libc.bind(handle, at) || libc.listen(handle, backlog > 0 ? backlog : LONGEST_BACKLOG);
    }, this.#options.turns);
    if (handle < 0) return this.#fault(errorOf(handle));
    this.#handle = handle;
    return { host: this.#at.host, port: libc.localAddress(handle).port };
  }

  #watch(events: number): void {
    if (this.#handle !== null) this.#poller.watch(this.#handle, events, this.#accept);
  }

  readonly #accept = (): void => {
    const { libc } = this.#poller;
    const { turns } = this.#options;
    for (let i = 0; i < ACCEPTS_MAX && this.#handle !== null && this.#pause === undefined; i++) {
      const next = libc.accept(this.#handle);
      if (next === -Errno.EAGAIN) break;
      if (typeof next === "number") {
        // Any other error is that of one connection, which is gone.
        if (SHORTAGES.includes(-next)) this.#pauseAfter(next);
        continue;
      }
      if (this.#options.keepAlive) libc.set(next.handle, Option.keepAlive, true);
      const handle = prepared(this.#poller, next.handle, 0, () => {}, () => 0, turns);
      if (handle < 0) this.#pauseAfter(handle);
      else this.#accepted(handle, next.remote);
      if (turns?.hasTime === false) break;
    }
  };

  /**
   * New connections wait in the system's backlog until several handles are free. One that has just
   * become free may be from the reserve for the log (handles.ts).
   */
  #pauseAfter(error: number): void {
    const look = (): void => {
      this.#pause = hasHandles(HANDLES_MIN) ? undefined : setTimeout(look, LOOK_EVERY);
      if (this.#pause === undefined) this.#watch(Events.IN);
    };
    this.#watch(0);
    this.#pause = setTimeout(look, LOOK_EVERY);
    this.#options.troubled?.(this.#fault(errorOf(error)));
  }

  #fault(error: unknown): Fault {
    return listenFault(error, addressText(this.#at));
  }
}

const SHORTAGES: readonly number[] = [Errno.EMFILE, Errno.ENFILE, Errno.ENOMEM, Errno.ENOBUFS];
