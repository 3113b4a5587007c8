// Finds a registration that flaps: one host creates the same ephemeral znode again and again, and
// each change wakes those who watch its parent. Locks, queues and deploys also make ephemeral znodes
// come and go, but those have a new name each time, or they change hands.

import { hostOf } from "../../members.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { added, type Draft, listed, span } from "../findings/finding.ts";
import { type Actor, type Actors, isSame } from "./actors.ts";
import { OF_RECIPES, parentPath } from "./patterns.ts";

const FLAPS = { count: 6, ns: 5e9 };
/** Events for each create. A single watcher gets two: one for the create, and one for the delete. */
const EVENTS_MIN = 3;
/** Events for further hosts are not counted. */
const HOSTS_MAX = 256;
/** Seconds or milliseconds since 1970. Dubbo has them in the name of a registration. */
const TIMESTAMP = /(?<!\d)[12]\d{9}(\d{3})?(?!\d)/g;
const SEQUENTIAL = /(?<!\d)0\d{9}$/;

interface Flap {
  readonly actor: Actor;
  /** Of its newest znode. */
  path: string;
  readonly from: number;
  until: number;
  count: number;
}

export class Flapping {
  readonly #actors: Actors;
  /** By the path, with a star in place of a timestamp. */
  readonly #flaps = new Map<string, Flap>();
  /** For each parent, the events that each host got since a child first came back. */
  readonly #audiences = new Map<string, Map<string, number>>();

  constructor(actors: Actors) {
    this.#actors = actors;
  }

  get hasSuspects(): boolean {
    return this.#audiences.size > 0;
  }

  /** An ephemeral znode was created. */
  created(actor: Actor, path: string, time: number): void {
    if (SEQUENTIAL.test(path) || OF_RECIPES.test(path)) return;
    const name = path.replace(TIMESTAMP, "*");
    const flap = this.#flaps.get(name);
    if (flap !== undefined && this.#isSameHost(flap.actor, actor)) {
      // The earlier one must be gone.
      if (this.#actors.ownerOf(flap.path) !== null) return;
      flap.path = path;
      flap.until = time;
      flap.count += 1;
      const parent = parentPath(path);
      if (this.#audiences.has(parent)) return;
      added(this.#audiences, parent, new Map(), ({ size }) => size);
    } else if (flap === undefined || flap.count < FLAPS.count) {
      const fresh = { actor, path, from: time, until: time, count: 1 };
      added(this.#flaps, name, fresh, ({ count }) => count);
    }
  }

  #isSameHost(a: Actor, b: Actor): boolean {
    return isSame(a, b) || this.#actors.shortName(a) === this.#actors.shortName(b);
  }

  /** A client was told that the children of `parent` have changed. */
  woke({ conn }: ClientConnection, parent: string): void {
    const audience = this.#audiences.get(parent);
    if (audience === undefined) return;
    const host = hostOf(conn.client);
    const events = audience.get(host) ?? 0;
    if (events > 0 || audience.size < HOSTS_MAX) audience.set(host, events + 1);
  }

  findings(): Draft[] {
    // The contenders of a semaphore come and go too, and wake only each other.
    const contenders = new Set(
      [...this.#flaps.values()].filter(({ count }) => count > 1)
        .map(({ actor, path }) => `${this.#actors.hostOf(actor)} ${parentPath(path)}`),
    );
    return [...this.#flaps].flatMap(([path, flap]): Draft[] => {
      const { actor, from, until, count } = flap;
      if (count < FLAPS.count || until - from < FLAPS.ns) return [];
      const parent = parentPath(flap.path);
      const woken = [...this.#audiences.get(parent) ?? []]
        .filter(([host]) => !contenders.has(`${host} ${parent}`));
      const events = woken.reduce((sum, [, events]) => sum + events, 0);
      if (events < EVENTS_MIN * count) return [];
      const watchers = listed(woken.map(([host]) => host).sort());
      const address = this.#actors.hostOf(actor);
      return [{
        ...{ what: "flapping registration", severity: "warning", from, until, address, path },
        hosts: address === null ? [] : [address],
        text:
          `${this.#actors.shortName(actor)} registered ${count} times in ${span(until - from)} ` +
          `below ${parent}, whose watchers (${watchers}) got ` +
          `${events} events; the ephemeral znode that comes and goes is ${path}`,
        guess: "its health check wavers, or the application restarts or reconnects in a loop",
        check: "that application's log, and whether the watchers can wait before they list again",
      }];
    });
  }
}
