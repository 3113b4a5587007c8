// Finds ephemeral znodes that vanish with an old session, although their application runs on with a
// new one. It happens in two ways:
//
//   taken for its own  the new session finds the old one's znode, and does not create it
//   not renewed        the old session expires, and the new one registers nothing

import { grouped } from "../../../../base/grouped.ts";
import { hex } from "../../../../base/ids.ts";
import { hostOf } from "../../members.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import { added, counted, type Draft, span } from "../findings/finding.ts";
import { type Actor, type Actors, isSame, sessionOf } from "./actors.ts";
import { OF_RECIPES, parentPath } from "./patterns.ts";

/** An application registers this soon after it has got its session. */
export const START_NS = 15e9;
/** An application that watches its registration has renewed it after this time. */
const RENEWAL_NS = 3e9;

/** A new session has found a znode that it would otherwise have created. */
interface Claim {
  readonly actor: Actor;
  readonly time: number;
  /** Its create failed. Otherwise it only asked whether the znode exists, or set its data. */
  readonly hasTried: boolean;
}

interface Loss {
  readonly path: string;
  readonly time: number;
  /** Null if only an event or a NONODE shows the loss. */
  readonly old: Actor | null;
  readonly isExpired: boolean;
  readonly claim: Claim | null;
}

export class Registrations {
  readonly #actors: Actors;
  readonly #claims = new Map<string, Claim>();
  readonly #losses = new Map<string, Loss>();
  /** When an ephemeral znode was last created in each parent. */
  readonly #renewed = new Map<string, number>();
  /** When each host last lost a connection without closing its session. */
  readonly #dropped = new Map<string, number>();
  /** Sessions from the capture that are open at its end and have no ephemeral znode. */
  readonly #unregistered = new Map<number, ClientConnection>();
  /** Sessions that their clients tried to resume in vain, with the host that did. */
  readonly #refused = new Map<Actor, string>();

  constructor(actors: Actors) {
    this.#actors = actors;
  }

  get hasClaims(): boolean {
    return this.#claims.size > 0;
  }

  claimed(actor: Actor, path: string, hasTried: boolean, time: number): void {
    const isKnown = !hasTried && this.#claims.get(path)?.hasTried === true;
    if (isKnown || time - this.#actors.beginOf(actor) > START_NS) return;
    added(this.#claims, path, { actor, time, hasTried }, (claim) => Number(claim.hasTried));
  }

  /** The znode was created or deleted by a request. */
  changed(path: string, isEphemeral: boolean, time: number): void {
    this.#claims.delete(path);
    this.#losses.delete(path);
    if (isEphemeral) added(this.#renewed, parentPath(path), time, () => 0);
  }

  /** The znode has gone with the session `old`, or (null) in a way that the capture does not show. */
  vanished(path: string, old: Actor | null, isExpired: boolean, time: number): void {
    const claim = this.#claims.get(path) ?? null;
    this.#claims.delete(path);
    if (claim === null ? !isExpired : old !== null && isSame(claim.actor, old)) return;
    if (OF_RECIPES.test(path) || (claim === null && this.#losses.has(path))) return;
    added(this.#losses, path, { path, time, old, isExpired, claim }, (one) => one.claim ? 1 : 0);
  }

  refused(session: Actor, { conn }: ClientConnection): void {
    added(this.#refused, session, hostOf(conn.client), () => 0);
  }

  left(client: ClientConnection): void {
    const { conn, tally } = client;
    const { closer, closeTime } = conn.flow;
    if (closer !== null && !tally.isEnding) {
      added(this.#dropped, hostOf(conn.client), closeTime, () => 0);
    }
    if (closer === null && tally.asked === 0n && !tally.hasEphemeral) {
      added(this.#unregistered, conn.id, client, () => 0);
    }
  }

  /** One finding for each cause and each new session. */
  findings(): Draft[] {
    const byHost = grouped(this.#unregistered.values(), ({ conn }) => hostOf(conn.client));
    const found = [...this.#losses.values()].flatMap((loss) => {
      const heir = this.#heirByClaim(loss) ?? this.#heirByHost(loss, byHost);
      return heir === null ? [] : [{ loss, heir }];
    });
    return [...grouped(found, ({ heir }) => this.#actors.name(heir)).values()]
      .map(([{ loss, heir }, ...others]) => this.#draftOf(loss, heir, others.length));
  }

  #heirByClaim({ claim, old, isExpired, time }: Loss): Actor | null {
    const actors = this.#actors;
    if (claim === null || actors.endOf(claim.actor) - time < RENEWAL_NS) return null;
    const host = actors.hostOf(claim.actor);
    const oldHost = old === null ? null : actors.hostOf(old);
    // An idle connection from before the capture has no known session, but its end shows the restart.
    const isRestart = host !== null &&
      (oldHost === null ? this.#dropped.has(host) : oldHost === host);
    // A rival for the same znode, or a reader of it, looks the same apart from its host.
    const isHeir = claim.hasTried ? isRestart || isExpired : isRestart && isExpired;
    return isHeir ? claim.actor : null;
  }

  #heirByHost({ old, path, time }: Loss, byHost: Map<string, ClientConnection[]>): Actor | null {
    if (old === null || (this.#renewed.get(parentPath(path)) ?? -Infinity) > time) return null;
    // A process that has ended closes its connection before its session expires.
    const conn = this.#actors.clientOf(old)?.conn;
    const hasLived = conn !== undefined && conn.flow.closer === conn.serverSide;
    const host = this.#refused.get(sessionOf(old) ?? old) ?? (hasLived ? hostOf(conn.client) : "");
    return byHost.get(host)?.find(({ conn: { flow: { firstTime } } }) =>
      firstTime > time && firstTime - time < START_NS && this.#actors.end - firstTime >= RENEWAL_NS
    ) ?? null;
  }

  #draftOf(loss: Loss, heir: Actor, others: number): Draft {
    const { path, time: from, old, isExpired, claim } = loss;
    const actors = this.#actors;
    const until = actors.endOf(heir);
    const session = old === null ? null : sessionOf(old);
    const owner = session === null ? "an old session" : `the old session ${hex(session)}`;
    const more = others > 0 ? ` and ${counted(others, "other znode")}` : "";
    const isClaimed = claim !== null && claim.actor === heir;
    const sequel = !isClaimed
      ? "began after that, and has registered nothing"
      : claim.hasTried
      ? `had got NODEEXISTS for it ${span(from - claim.time)} before`
      : `had found it ${span(from - claim.time)} before`;
    return {
      ...{ what: "vanished registration", severity: "warning", from, until, path },
      cause: isClaimed ? "taken for its own" : "not renewed",
      since: claim?.time ?? from,
      hosts: [actors.hostOf(heir) ?? ""],
      text: `${path}${more} vanished with ${owner}${isExpired ? ", which expired" : ""}; ` +
        `${actors.name(heir)} ${sequel}; nobody created it again in the next ${span(until - from)}`,
      guess: isClaimed
        ? "the application was restarted, and took the znode of its old session for its own"
        : "the application connects again after an expiry, but does not register again",
      check: isClaimed
        ? "that it compares ephemeralOwner with its own session, and waits or replaces the znode"
        : "that it creates its ephemeral znodes in each new session",
    };
  }
}
