// Finds znodes that one client deletes while others still use them. Losing a race for a lock or a
// queue item gives one NONODE, and the loser moves on. A victim gets it again and again.

import { grouped } from "../../../../base/grouped.ts";
import { parentOf } from "../../../../server/tree/paths.ts";
import { added, counted, type Draft, listed, span } from "../findings/finding.ts";
import { type Actor, type Actors, isSame, keyOf } from "./actors.ts";
import { parentPath } from "./patterns.ts";

/** Deletes of one client that follow each other this closely are one removal. */
const TOGETHER_NS = 10e9;
/** A victim fails this often and for this long. */
const VICTIM = { count: 3, ns: 2e9 };
/** Single znodes come and go as flags and locks, so only failed writes count for them. */
const SUBTREE_MIN = 3;
/** In so large a subtree, it is enough that several sessions each lose one write. */
const LARGE_MIN = 10;
const OWNERS_MAX = 16;

/** What one client has deleted at and below one znode. */
interface Removal {
  readonly path: string;
  readonly actor: Actor;
  from: number;
  until: number;
  size: number;
  /** The znode itself is deleted, and not only some below it. */
  isDeleted: boolean;
  isRecreated: boolean;
  above: Removal | null;
  /** Other sessions whose ephemeral znodes were among them. */
  readonly owners: Actor[];
}

/** The NONODEs of one session below one deleted znode. */
interface Miss {
  readonly actor: Actor;
  readonly removal: Removal;
  readonly from: number;
  until: number;
  count: number;
  writes: number;
}

export class Deletions {
  readonly #actors: Actors;
  readonly #removals = new Map<string, Removal>();
  readonly #misses = new Map<string, Miss>();

  constructor(actors: Actors) {
    this.#actors = actors;
  }

  get isEmpty(): boolean {
    return this.#removals.size === 0;
  }

  deleted(actor: Actor, path: string, time: number): void {
    const owner = this.#actors.ownerOf(path);
    if (owner !== null && isSame(owner, actor)) return;
    const removal = this.#removalAt(path, actor, time);
    removal.isDeleted = true;
    removal.size += 1;
    if (owner !== null) removal.owners.push(owner);
    const above = removal.above = this.#removalAt(parentPath(path), actor, time);
    above.size += removal.size;
    above.from = Math.min(above.from, removal.from);
    above.owners.push(...removal.owners.slice(0, Math.max(0, OWNERS_MAX - above.owners.length)));
  }

  #removalAt(path: string, actor: Actor, time: number): Removal {
    const known = this.#removals.get(path);
    if (
      known && !known.isDeleted && isSame(known.actor, actor) && time - known.until < TOGETHER_NS
    ) {
      known.until = time;
      return known;
    }
    const fresh = { path, actor, from: time, until: time, size: 0, above: null, owners: [] };
    const removal = { ...fresh, isDeleted: false, isRecreated: false };
    return added(this.#removals, path, removal, ({ size }) => size);
  }

  created(path: string): void {
    const removal = this.#removals.get(path);
    if (removal?.isDeleted !== true) return;
    removal.isRecreated = true;
    this.#removals.delete(path);
  }

  /** A request has failed because this znode does not exist. */
  missed(actor: Actor, path: string, isWrite: boolean, time: number): void {
    let removal: Removal | undefined;
    for (let at: string | null = path; at !== null && !removal?.isDeleted; at = parentOf(at)) {
      removal = this.#removals.get(at);
    }
    if (!removal?.isDeleted || isSame(removal.actor, actor)) return;
    const key = `${keyOf(actor)} ${removal.until} ${removal.path}`;
    const fresh = { actor, removal, from: time, until: time, count: 0, writes: 0 };
    const miss = this.#misses.get(key) ?? added(this.#misses, key, fresh, ({ count }) => count);
    miss.until = time;
    miss.count += 1;
    if (isWrite) miss.writes += 1;
  }

  findings(): Draft[] {
    const missed = grouped(this.#misses.values(), ({ removal }) => scopeOf(removal));
    const robbed = [...this.#removals.values()].filter(({ owners }) => owners.length > 0).map(
      scopeOf,
    );
    return [...new Set([...missed.keys(), ...robbed])]
      .flatMap((scope) => this.#judge(scope, missed.get(scope) ?? []));
  }

  #judge(scope: Removal, misses: readonly Miss[]): Draft[] {
    const actors = this.#actors;
    const isSubtree = scope.isDeleted && scope.size >= SUBTREE_MIN;
    const bySession = [...grouped(misses, ({ actor }) => keyOf(actor)).values()];
    const isVictim = (own: readonly Miss[]): boolean => {
      if (isSubtree) return isRepeated(own, scope.until);
      const repeated = own.filter((miss) => isRepeated([miss], miss.removal.until));
      return repeated.some(({ writes }) => writes >= VICTIM.count);
    };
    // Several znodes that went together are no flags, if others go on asking for them.
    const lacking = misses.filter((miss) => !miss.removal.isRecreated && isRepeated([miss], 0));
    const isEmptied = scope.size >= SUBTREE_MIN &&
      new Set(lacking.map(({ removal }) => removal)).size > 1;
    const writers = bySession.filter((own) => own.some(({ writes }) => writes > 0));
    const owners = [...new Map(scope.owners.map((owner) => [keyOf(owner), owner])).values()]
      .filter((owner) => actors.endOf(owner) - scope.until >= VICTIM.ns);
    const isHarm = bySession.some(isVictim) || (!isSubtree && isEmptied) ||
      (isSubtree && (owners.length > 1 || (scope.size >= LARGE_MIN && writers.length > 1)));
    if (!isHarm) return [];
    const names = (some: readonly Actor[]): string =>
      `${counted(some.length, "other session")} (${
        listed([...new Set(some.map((one) => actors.shortName(one)))])
      })`;
    const { actor, from, size, isDeleted } = scope;
    const until = Math.max(scope.until, ...misses.map((miss) => miss.until));
    const count = misses.reduce((sum, miss) => sum + miss.count, 0);
    const victims = bySession.map(([miss]) => miss.actor);
    const path = isDeleted || size > 1 ? scope.path : misses[0].removal.path;
    const what = size === 1
      ? path
      : isDeleted
      ? `${path} with ${counted(size - 1, "znode")} below it`
      : `${size} znodes below ${path}`;
    const effects = [
      ...count === 0 ? [] : [
        `${names(victims)} then got NONODE there ${counted(count, "time")} in ${
          span(until - from)
        }`,
      ],
      ...owners.length === 0 ? [] : [`${names(owners)} lost ephemeral znodes with it`],
    ];
    return [{
      ...{ what: "deleted in use", severity: "warning", from, until },
      path: `${path === "/" ? "" : path}${size === 1 ? "" : "**"}`,
      hosts: [actor, ...victims].flatMap((one) => actors.hostOf(one) ?? []),
      text: [`${actors.name(actor)} deleted ${what}`, ...effects].join("; "),
      guess: "somebody deleted it by hand, or a cleanup job took it for unused",
      check: "who used that client; zkpeer restore --into brings a subtree back from a backup",
    }];
  }
}

/** The whole subtree that went with this znode. For a single znode, all that went beside it. */
function scopeOf(removal: Removal): Removal {
  let top = removal;
  while (top.above?.isDeleted) top = top.above;
  return top.size === 1 && top.isDeleted ? top.above ?? top : top;
}

/** Only the time after `since` counts, because a cache races with each step of a long delete. */
function isRepeated(misses: readonly Miss[], since: number): boolean {
  const from = Math.max(since, Math.min(...misses.map(({ from }) => from)));
  return misses.reduce((sum, { count }) => sum + count, 0) >= VICTIM.count &&
    Math.max(...misses.map(({ until }) => until)) - from >= VICTIM.ns;
}
