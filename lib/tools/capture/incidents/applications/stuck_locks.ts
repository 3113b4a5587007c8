// Finds locks whose waiters give up while one holder stays. Each contender owns an ephemeral
// sequential znode, and the lowest number holds the lock. The candidates of a leader election also
// wait behind one znode, but they leave only when their process does. Such a queue does not
// grow, so the table of queues does not name it.

import type { SessionId } from "../../../../base/ids.ts";
import { isLockNode, sequenceOf } from "../../../../server/usage/state/definitions.ts";
import { added, type Draft, listed, span } from "../findings/finding.ts";
import { type Actor, type ActorKey, type Actors, isSame, keyOf } from "./actors.ts";
import { parentPath } from "./patterns.ts";

const GIVE_UPS_MIN = 3;
/** One less will do after waits of this length. */
const LONG_WAIT_NS = 5e9;
/** The holder has kept others waiting this long. If it lets go in the capture, it takes longer. */
const HELD_NS = { toTheEnd: 5e9, released: 20e9 };
/** A client that leaves sooner has only tried the lock, and did not want to wait. */
const WAIT_MIN_NS = 100e6;
/** A session that lives this long after it gave up was not being shut down. */
const OUTLIVE_NS = 2e9;
/** Waits that a timeout ends are about equal. */
const TIMEOUT_SPREAD = 1.25;
const QUEUE_MAX = 256;

interface Contender {
  readonly actor: Actor;
  readonly path: string;
  readonly parent: string;
  readonly from: number;
  /** The znode that holds the lock, as far as the contender knows. */
  holder: string | null;
  watched: string | null;
}

interface GiveUp {
  readonly actor: Actor;
  readonly from: number;
  readonly until: number;
}

interface Hold {
  owner: Actor | null;
  released: number;
  count: number;
  /** The first ones. */
  readonly giveUps: GiveUp[];
}

export class StuckLocks {
  readonly #actors: Actors;
  /** By the parent, oldest first. */
  readonly #queues = new Map<string, Contender[]>();
  /** How many contenders each session has. */
  readonly #contending = new Map<ActorKey, number>();
  /** By the holder's znode. */
  readonly #holds = new Map<string, Hold>();
  /** The last holder of each lock that a list has shown. */
  readonly #heads = new Map<string, string>();
  /** The hosts that contenders have written into their znodes. */
  readonly #addresses = new Map<string, string>();

  constructor(actors: Actors) {
    this.#actors = actors;
  }

  contends(actor: Actor): boolean {
    return this.#contending.size > 0 && this.#contending.has(keyOf(actor));
  }

  /** An ephemeral znode was created. `isTxn`: the capture has all txns, so no delete is missed. */
  created(actor: Actor, path: string, isTxn: boolean, time: number): void {
    if (sequenceOf(path) === null) return;
    const parent = parentPath(path);
    const queue = this.#queues.get(parent) ?? added(this.#queues, parent, [], (one) => one.length);
    if (queue.length >= QUEUE_MAX) return;
    const holder = isTxn ? this.#heads.get(parent) ?? queue.at(0)?.path ?? null : null;
    queue.push({ actor, path, parent, from: time, holder, watched: null });
    this.#count(actor, 1);
  }

  #count(actor: Actor, change: number): void {
    const count = (this.#contending.get(keyOf(actor)) ?? 0) + change;
    if (count > 0) added(this.#contending, keyOf(actor), count, () => 0);
    else this.#contending.delete(keyOf(actor));
  }

  #own(actor: Actor, parent: string): Contender[] {
    return this.#queues.get(parent)?.filter((one) => isSame(one.actor, actor)) ?? [];
  }

  /** A contender has listed the children of `parent`. */
  listed(actor: Actor, parent: string, names: Iterable<string>, time: number): void {
    const own = this.#own(actor, parent);
    if (own.length === 0) return;
    let first: string | null = null;
    for (const name of names) {
      if (sequenceOf(name) !== null && (first === null || name.slice(-10) < first.slice(-10))) {
        first = name;
      }
    }
    if (first === null) return;
    const head = `${parent === "/" ? "" : parent}/${first}`;
    const before = this.#heads.get(parent);
    if (before !== undefined && before !== head) this.released(before, time);
    added(this.#heads, parent, head, () => 0);
    for (const one of own) one.holder = one.path === head ? null : head;
  }

  /** A contender watches this znode. The reply names its `owner`, and perhaps an `address`. */
  watched(actor: Actor, path: string, owner: SessionId | null, address: string | null): void {
    for (const one of this.#own(actor, parentPath(path))) {
      if (one.path === path) continue;
      one.watched = path;
      if (address !== null) added(this.#addresses, path, address, () => 0);
      if (owner !== null && this.#actors.ownerOf(path) === null) this.#actors.owns(owner, path);
    }
  }

  /** A znode is gone. `actor`: who removed it on purpose, if anybody did. */
  removed(path: string, actor: Actor | null, time: number): void {
    if (sequenceOf(path) === null) return;
    this.released(path, time);
    const parent = parentPath(path);
    const queue = this.#queues.get(parent) ?? [];
    const at = queue.findIndex((one) => one.path === path);
    if (at < 0) return;
    const [gone] = queue.splice(at, 1);
    if (queue.length === 0) this.#queues.delete(parent);
    this.#count(gone.actor, -1);
    const { holder, watched, from } = gone;
    // The contender for a lock waits for every earlier one, also if the capture lacks its watch.
    const hasWaited = (watched !== null || isLockNode(path)) && time - from >= WAIT_MIN_NS;
    if (holder === null || !hasWaited || actor === null || !isSame(actor, gone.actor)) return;
    const fresh = { owner: null, released: Infinity, count: 0, giveUps: [] };
    const hold: Hold = this.#holds.get(holder) ??
      added(this.#holds, holder, fresh, (one) => one.count);
    hold.owner ??= this.#actors.ownerOf(holder);
    hold.count += 1;
    if (hold.giveUps.length < QUEUE_MAX) hold.giveUps.push({ actor, from, until: time });
  }

  /** This znode holds no lock any more. */
  released(path: string, time: number): void {
    const parent = parentPath(path);
    const hold = this.#holds.get(path);
    if (hold !== undefined) hold.released = Math.min(hold.released, time);
    if (this.#heads.get(parent) === path) this.#heads.delete(parent);
    for (const one of this.#queues.get(parent) ?? []) {
      if (one.holder === path) one.holder = null;
      if (one.watched === path) one.watched = null;
    }
  }

  findings(): Draft[] {
    return [...this.#holds].filter(([path, hold]) => this.#isStuck(path, hold))
      .map(([path, hold]) => this.#draftOf(path, hold));
  }

  #isStuck(path: string, { released, giveUps }: Hold): boolean {
    const actors = this.#actors;
    const held = Math.min(released, actors.end) - giveUps[0].from;
    if (held < (released === Infinity ? HELD_NS.toTheEnd : HELD_NS.released)) return false;
    const survivors = giveUps.filter(({ actor, until }) =>
      actors.endOf(actor) - until >= OUTLIVE_NS
    );
    // A job that ends after its timeout closes its session at once.
    const waits = giveUps.map(({ from, until }) => until - from);
    const isTimeout = isLockNode(path) &&
      Math.max(...waits) <= TIMEOUT_SPREAD * Math.min(...waits);
    const least = GIVE_UPS_MIN - (Math.min(...waits) >= LONG_WAIT_NS ? 1 : 0);
    return (isTimeout ? giveUps : survivors).length >= least;
  }

  #draftOf(holder: string, { owner, released, count, giveUps }: Hold): Draft {
    const actors = this.#actors;
    const [from, until] = [giveUps[0].from, Math.min(released, actors.end)];
    const parent = parentPath(holder);
    const waiters = listed([...new Set(giveUps.map(({ actor }) => actors.shortName(actor)))]);
    const waited = giveUps.reduce((sum, one) => sum + one.until - one.from, 0) / giveUps.length;
    const isKnown = owner !== null && actors.hostOf(owner) !== null;
    const address = this.#addresses.get(holder);
    const [host, suspects] = isKnown
      ? ["", []]
      : address === undefined
      ? ["", actors.unnamedHosts]
      : [`, which names the host ${address}`, []];
    const idle = suspects.length === 0
      ? ""
      : `; unless it uses another server, it is on ${listed(suspects, ", ", " or ")}`;
    return {
      ...{ what: "stuck lock", severity: "warning", from, until },
      path: `${parent === "/" ? "" : parent}/*`,
      hosts: giveUps.flatMap(({ actor }) => actors.hostOf(actor) ?? []),
      text:
        `${owner === null ? "one session" : actors.name(owner)} held the lock ${parent} for at ` +
        `least ${
          span(until - from)
        }, with ${holder}${host}; ${waiters} gave up waiting ${count} times, ` +
        `after ${span(waited)} on average`,
      guess: `the holder hangs or did not release the lock, and its session lives on${idle}`,
      check:
        "the holder's threads; the word dump names the session of that znode, and cons its host",
    };
  }
}
