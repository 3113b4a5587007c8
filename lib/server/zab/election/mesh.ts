// The election links of one server: which side dials, which of two links is kept, and the one
// message that waits for each server (quorum.md 1.2 to 1.8). Links are numbers here; sockets and
// bytes are in peer/links/election.ts.
//
// Each pair of servers has one link, dialled by the server with the larger sid. The smaller one
// dials only to ask for a connection, and not while a link works (hazard H-E4).
//
// Must agree with Java's QuorumCnxManager. In addition, we redial with an increasing delay, and
// close a link on which a question was not answered; Java waits until TCP notices.

import type { Address } from "../../../base/address.ts";
import { unreachable } from "../../../base/assert.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Notification } from "../../../codec/records/election.ts";

export type LinkId = number;

export interface MeshOptions {
  readonly sid: Sid;
  /** A link without a first message is closed after this time. */
  readonly helloWithinMs: Millis;
  readonly redialMinMs: Millis;
  readonly redialMaxMs: Millis;
  /** How long the server with the larger sid has to dial back before we ask again (hazard H-E4). */
  readonly nudgeMs: Millis;
  /** A looking server closes a link when its message is not answered in this time. */
  readonly silenceMs: Millis;
  /** Number of links without a first message. The oldest is closed when there are more. */
  readonly unidentifiedMax: number;
  /**
   * Number of unconfigured sids. The oldest is forgotten, and its link closed, when there are more.
   */
  readonly unconfiguredMax: number;
  isMember(sid: Sid): boolean;
}

export const MESH_DEFAULTS = {
  redialMinMs: 50,
  redialMaxMs: 2000,
  nudgeMs: 1000,
  silenceMs: 5000,
  unidentifiedMax: 64,
  unconfiguredMax: 64,
} as const;

export type MeshEvent =
  | { readonly type: "accepted"; readonly link: LinkId }
  /** The first message on an accepted link. `addresses` is empty in the old form. */
  | {
    readonly type: "introduced";
    readonly link: LinkId;
    readonly sid: Sid;
    readonly addresses: readonly Address[];
  }
  | { readonly type: "dialled"; readonly link: LinkId; readonly sid: Sid }
  | { readonly type: "dialFailed"; readonly sid: Sid }
  | { readonly type: "heard"; readonly link: LinkId; readonly notification: Notification }
  | { readonly type: "closed"; readonly link: LinkId }
  | { readonly type: "say"; readonly to: Sid; readonly notification: Notification }
  /** A leader was found, so no message waits to be sent any more. */
  | { readonly type: "settled" }
  | { readonly type: "time" };

export type MeshEffect =
  /**
   * `advertised` are the addresses that the server has sent itself; if empty, use the
   * configuration's.
   */
  | { readonly type: "dial"; readonly sid: Sid; readonly advertised: readonly Address[] }
  /** Cancels the dial to that sid. Its result must not be reported. */
  | { readonly type: "hangUp"; readonly sid: Sid }
  | { readonly type: "introduce"; readonly link: LinkId }
  | { readonly type: "write"; readonly link: LinkId; readonly notification: Notification }
  /** Closes the link after everything was sent. */
  | { readonly type: "close"; readonly link: LinkId; readonly why: string }
  | {
    readonly type: "received";
    readonly from: Sid;
    readonly notification: Notification;
    /** The first message on a link may have waited for it, or be a repetition (quorum.md 1.7). */
    readonly mayBeOld: boolean;
  }
  /** This server cannot be dialled, or accepts dials and says nothing, as its proxy does. */
  | { readonly type: "absent"; readonly sid: Sid };

interface Neighbour {
  link: LinkId | null;
  /** Something was received on that link, so the other end really is this sid. */
  isProven: boolean;
  dialling: boolean;
  /** When it accepted the first dial after its last message. */
  muteSince: Millis | null;
  /** Waits for a link; a newer message replaces it. */
  waiting: Notification | null;
  /**
   * Sent again as the first message on a new link (quorum.md 1.7), because it may have been lost
   * with the old one.
   */
  last: Notification | null;
  redialAt: Millis | null;
  redialWait: Millis;
  /** When the first unanswered message was sent. */
  askedAt: Millis | null;
  advertised: readonly Address[];
  /** The addresses that the latest dial used. */
  tried: readonly Address[];
}

export class Mesh {
  readonly #options: MeshOptions;
  readonly #neighbours = new Map<Sid, Neighbour>();
  readonly #sidOf = new Map<LinkId, Sid>();
  /** Accepted links without a first message, and the time until when it must arrive. */
  readonly #unidentified = new Map<LinkId, Millis>();
  #isLooking = false;

  constructor(options: MeshOptions) {
    this.#options = options;
  }

  get deadline(): Millis | null {
    let earliest: Millis | null = null;
    const take = (at: Millis | null): void => {
      if (at !== null && (earliest === null || at < earliest)) earliest = at;
    };
    for (const due of this.#unidentified.values()) take(due);
    for (const n of this.#neighbours.values()) {
      if (n.link === null && !n.dialling && n.waiting !== null) take(n.redialAt);
      if (n.link !== null && n.askedAt !== null) take(n.askedAt + this.#options.silenceMs);
    }
    return earliest;
  }

  /** Servers with a working link. */
  connected(): Sid[] {
    return [...this.#neighbours].filter(([, n]) => n.link !== null).map(([sid]) => sid);
  }

  step(event: MeshEvent, now: Instant): readonly MeshEffect[] {
    switch (event.type) {
      case "accepted":
        return this.#accepted(event.link, now);
      case "introduced":
        return this.#introduced(event.link, event.sid, event.addresses, now);
      case "dialled":
        return this.#dialled(event.link, event.sid, now);
      case "dialFailed":
        return this.#dialFailed(event.sid, now);
      case "heard":
        return this.#heard(event.link, event.notification);
      case "closed":
        return this.#closed(event.link, now);
      case "say":
        return this.#say(event.to, event.notification, now);
      case "settled":
        this.#isLooking = false;
        for (const n of this.#neighbours.values()) n.askedAt = null;
        return [];
      case "time":
        return this.#time(now);
      default:
        return unreachable(event);
    }
  }

  #neighbour(sid: Sid): Neighbour {
    let neighbour = this.#neighbours.get(sid);
    if (neighbour === undefined) {
      neighbour = {
        link: null,
        isProven: false,
        dialling: false,
        muteSince: null,
        waiting: null,
        last: null,
        redialAt: null,
        redialWait: this.#options.redialMinMs,
        askedAt: null,
        advertised: [],
        tried: [],
      };
      this.#neighbours.set(sid, neighbour);
    }
    return neighbour;
  }

  #accepted(link: LinkId, now: Instant): readonly MeshEffect[] {
    const effects: MeshEffect[] = [];
    if (this.#unidentified.size >= this.#options.unidentifiedMax) {
      const oldest = this.#unidentified.keys().next().value;
      if (oldest !== undefined) {
        this.#unidentified.delete(oldest);
        effects.push({
          type: "close",
          link: oldest,
          why: "too many links without a first message",
        });
      }
    }
    this.#unidentified.set(link, now.mono + this.#options.helloWithinMs);
    return effects;
  }

  #introduced(
    link: LinkId,
    sid: Sid,
    addresses: readonly Address[],
    now: Instant,
  ): readonly MeshEffect[] {
    this.#unidentified.delete(link);
    if (sid === this.#options.sid) {
      return [{ type: "close", link, why: `sid ${sid} is the sid of this server` }];
    }
    const effects = this.#neighbours.has(sid) ? [] : this.#makeRoom(sid);
    const neighbour = this.#neighbour(sid);
    if (isNews(addresses, neighbour.advertised)) neighbour.advertised = addresses;
    effects.push(...this.#dropLink(sid, neighbour, "replaced by a newer link"));
    if (sid > this.#options.sid) return [...effects, ...this.#adopt(link, sid, neighbour, now)];
    effects.push({ type: "close", link, why: `this server dials sid ${sid}, not the reverse` });
    if (!neighbour.dialling) effects.push(this.#dial(sid, neighbour));
    return effects;
  }

  /** A link may claim any sid, so only a limited number of unconfigured sids is kept. */
  #makeRoom(newcomer: Sid): MeshEffect[] {
    const { isMember, unconfiguredMax } = this.#options;
    if (isMember(newcomer)) return [];
    const outsiders = [...this.#neighbours].filter(([sid]) => !isMember(sid));
    const effects: MeshEffect[] = [];
    while (outsiders.length >= unconfiguredMax) {
      const oldest = outsiders.shift();
      if (oldest === undefined) break;
      const [sid, neighbour] = oldest;
      effects.push(
        ...this.#dropLink(sid, neighbour, "too many servers that are not in the configuration"),
      );
      if (neighbour.dialling) effects.push({ type: "hangUp", sid });
      this.#neighbours.delete(sid);
    }
    return effects;
  }

  #dialled(link: LinkId, sid: Sid, now: Instant): readonly MeshEffect[] {
    const neighbour = this.#neighbour(sid);
    neighbour.dialling = false;
    const introduce: MeshEffect = { type: "introduce", link };
    neighbour.muteSince ??= now.mono;
    // One link that closes early is no sign, because a live server may replace it.
    const isMute = now.mono >= neighbour.muteSince + this.#options.nudgeMs;
    const absent: MeshEffect[] = isMute ? [{ type: "absent", sid }] : [];
    if (sid > this.#options.sid) {
      const close: MeshEffect = { type: "close", link, why: `sid ${sid} dials this server` };
      if (neighbour.link !== null) return [close]; // it has dialled in the meantime; keep that link
      // This only asks the server with the larger sid to dial back. Ask again if it does not.
      this.#backOff(neighbour, now, this.#options.nudgeMs);
      return [introduce, close, ...absent];
    }
    const dropped = this.#dropLink(sid, neighbour, "replaced by a newer link");
    return [introduce, ...dropped, ...this.#adopt(link, sid, neighbour, now), ...absent];
  }

  #adopt(link: LinkId, sid: Sid, neighbour: Neighbour, now: Instant): readonly MeshEffect[] {
    neighbour.link = link;
    neighbour.isProven = false;
    neighbour.redialAt = null;
    neighbour.askedAt = null;
    this.#sidOf.set(link, sid);
    const message = neighbour.waiting ?? neighbour.last;
    neighbour.waiting = null;
    return message === null ? [] : [this.#write(link, neighbour, message, now)];
  }

  #dialFailed(sid: Sid, now: Instant): readonly MeshEffect[] {
    const neighbour = this.#neighbour(sid);
    neighbour.dialling = false;
    // It has dialled in the meantime, from another address. So it is up, and may not dial again for
    // a minute.
    const isElsewhere = neighbour.advertised !== neighbour.tried;
    if (isElsewhere && neighbour.link === null) return [this.#dial(sid, neighbour)];
    this.#failed(neighbour, now);
    return neighbour.link === null ? [{ type: "absent", sid }] : [];
  }

  /** The address that it has sent may be outdated or wrong, so the configuration's is used next. */
  #failed(neighbour: Neighbour, now: Instant): void {
    neighbour.advertised = [];
    neighbour.tried = neighbour.advertised;
    this.#backOff(neighbour, now);
  }

  #backOff(neighbour: Neighbour, now: Instant, atLeast: Millis = 0): void {
    neighbour.redialAt = now.mono + Math.max(neighbour.redialWait, atLeast);
    neighbour.redialWait = Math.min(neighbour.redialWait * 2, this.#options.redialMaxMs);
  }

  #heard(link: LinkId, notification: Notification): readonly MeshEffect[] {
    const from = this.#sidOf.get(link);
    if (from === undefined) return [];
    const neighbour = this.#neighbour(from);
    const mayBeOld = !neighbour.isProven;
    neighbour.isProven = true;
    neighbour.muteSince = null;
    neighbour.redialWait = this.#options.redialMinMs;
    neighbour.askedAt = null;
    return [{ type: "received", from, notification, mayBeOld }];
  }

  #closed(link: LinkId, now: Instant): readonly MeshEffect[] {
    this.#unidentified.delete(link);
    const sid = this.#sidOf.get(link);
    if (sid === undefined) return [];
    this.#sidOf.delete(link);
    const neighbour = this.#neighbour(sid);
    if (neighbour.link !== link) return [];
    neighbour.link = null;
    // An unanswered vote may have been lost with the link.
    const isAsked = neighbour.askedAt !== null;
    // Only a dial shows that a candidate has stopped. It waits, as Java may be replacing the link.
    const isProbed = !isAsked && this.#isLooking && this.#options.isMember(sid);
    if (isAsked || isProbed) neighbour.waiting ??= neighbour.last;
    const waitMs = isProbed ? this.#options.redialMinMs : 0;
    if (neighbour.isProven) neighbour.redialAt = now.mono + waitMs;
    else this.#failed(neighbour, now); // a proxy may accept connections for a stopped server
    neighbour.askedAt = null;
    return [];
  }

  #say(to: Sid, notification: Notification, now: Instant): readonly MeshEffect[] {
    if (to === this.#options.sid) {
      this.#isLooking = notification.state === 0; // a voter that looks also tells itself
      return [{ type: "received", from: to, notification, mayBeOld: false }];
    }
    const neighbour = this.#neighbour(to);
    if (neighbour.link !== null) return [this.#write(neighbour.link, neighbour, notification, now)];
    neighbour.waiting = notification;
    if (neighbour.dialling) return [];
    if (neighbour.redialAt !== null && neighbour.redialAt > now.mono) return [];
    return [this.#dial(to, neighbour)];
  }

  #time(now: Instant): readonly MeshEffect[] {
    const effects: MeshEffect[] = [];
    for (const [link, due] of this.#unidentified) {
      if (due > now.mono) continue;
      this.#unidentified.delete(link);
      effects.push({ type: "close", link, why: "no first message in time" });
    }
    for (const [sid, n] of this.#neighbours) {
      if (
        n.link !== null && n.askedAt !== null && n.askedAt + this.#options.silenceMs <= now.mono
      ) {
        n.waiting = n.last;
        effects.push(...this.#dropLink(sid, n, `sid ${sid} does not answer`));
      }
      if (n.link !== null || n.dialling || n.waiting === null) continue;
      if (n.redialAt === null || n.redialAt <= now.mono) effects.push(this.#dial(sid, n));
    }
    return effects;
  }

  #dial(sid: Sid, neighbour: Neighbour): MeshEffect {
    neighbour.dialling = true;
    neighbour.tried = neighbour.advertised;
    neighbour.redialAt = null;
    return { type: "dial", sid, advertised: neighbour.advertised };
  }

  #write(link: LinkId, neighbour: Neighbour, message: Notification, now: Instant): MeshEffect {
    neighbour.last = message;
    // Only a looking server asks. Every server must answer it (quorum.md 2.4).
    if (message.state === 0) neighbour.askedAt ??= now.mono;
    return { type: "write", link, notification: message };
  }

  #dropLink(sid: Sid, neighbour: Neighbour, why: string): MeshEffect[] {
    const { link } = neighbour;
    if (link === null) return [];
    this.#sidOf.delete(link);
    neighbour.link = null;
    neighbour.askedAt = null;
    return [{ type: "close", link, why: `sid ${sid}: ${why}` }];
  }
}

const isNews = (said: readonly Address[], known: readonly Address[]): boolean =>
  said.length > 0 && (said.length !== known.length ||
    said.some(({ host, port }, i) => host !== known[i].host || port !== known[i].port));
