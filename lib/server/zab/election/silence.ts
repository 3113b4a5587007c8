// Decides when a learner leaves a silent leader before syncLimit (quorum.md 7.14): it asks the
// voters who leads, and leaves if a quorum has a newer leader. Java has no such rule.
// election.ts writes the questions, and peer/silence_watch.ts runs this machine.

import type { Epoch, Sid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { type Electorate, ServerState } from "./election.ts";

/** A learner asks after this time. */
export const LEADER_SILENCE_MS: Millis = 3000;

export interface SilenceOptions {
  readonly leader: Sid;
  readonly tickMs: Millis;
}

/** What the learner knows about its link at the time of an event. */
export interface LeaderLink {
  /** Since when it has waited for bytes of the leader; null while it works on its own disk. */
  readonly silentSince: Millis | null;
  /** The epoch in which it serves; null until it is synced. */
  readonly epoch: Epoch | null;
  /** The link goes to an observer master, whose leader may be newer than the one in our vote. */
  readonly isRelayed: boolean;
}

export type SilenceEvent =
  | { readonly type: "time" }
  | { readonly type: "notified"; readonly from: Sid; readonly notification: Notification };

export type SilenceEffect =
  | { readonly type: "ask"; readonly to: readonly Sid[] }
  /** The leader is not suspected any more. */
  | { readonly type: "withdraw" }
  | { readonly type: "leave"; readonly why: string };

/** How often the link is looked at. */
const LOOK_EVERY: Millis = 250;
/**
 * A Java voter ends its election only after 200 ms without a message of any voter, so voters must
 * ask much less often than that (quorum.md 3.2 step 6.6).
 */
const ASK_EVERY: Millis = 1000;
/** What a voter has said counts for this long. */
const VALID_FOR: Millis = 2.5 * ASK_EVERY;

/** The last message of a voter. */
interface Said {
  readonly notification: Notification;
  readonly at: Millis;
}

export class Silence {
  readonly #options: SilenceOptions;
  readonly #link: LeaderLink;
  readonly #electorate: () => Electorate;
  readonly #said = new Map<Sid, Said>();
  #due: Millis;
  /** This process has run without a pause since then. Earlier silence may be its own fault. */
  #awakeSince: Millis;
  /** When the voters were last asked; null while the leader is not suspected. */
  #askedAt: Millis | null = null;

  constructor(
    options: SilenceOptions,
    link: LeaderLink,
    electorate: () => Electorate,
    now: Instant,
  ) {
    this.#options = options;
    this.#link = link;
    this.#electorate = electorate;
    this.#awakeSince = now.mono;
    this.#due = now.mono + LOOK_EVERY;
  }

  get deadline(): Millis {
    return this.#due;
  }

  step(event: SilenceEvent, { mono: now }: Instant): readonly SilenceEffect[] {
    if (event.type === "notified") this.#remember(event.from, event.notification, now);
    if (now - this.#due > 2 * LOOK_EVERY) this.#awakeSince = now;
    const silentSince = Math.max(this.#link.silentSince ?? now, this.#awakeSince);
    this.#due = now + LOOK_EVERY;
    // A leader sends a PING only every half tick.
    const isSilent = now - silentSince >= Math.max(LEADER_SILENCE_MS, this.#options.tickMs);
    return isSilent ? this.#suspect(silentSince, now) : this.#wait();
  }

  #suspect(silentSince: Millis, now: Millis): SilenceEffect[] {
    // Even a voter that leaves at once must ask: the others count its question (departures.ts).
    const effects = this.#ask(now);
    const why = this.#whyLeave(silentSince, now);
    return why === null ? effects : [...effects, { type: "leave", why }];
  }

  #wait(): SilenceEffect[] {
    const effects: SilenceEffect[] = this.#askedAt === null ? [] : [{ type: "withdraw" }];
    this.#askedAt = null;
    return effects;
  }

  #ask(now: Millis): SilenceEffect[] {
    if (this.#askedAt !== null && now < this.#askedAt + ASK_EVERY) return [];
    this.#askedAt = now;
    const { sid, voters } = this.#electorate();
    const { epoch } = this.#link;
    // A leader that still gathers its quorum may give up when a voter seems to look (quorum.md 7.8).
    const isAsked = (voter: Sid): boolean => epoch !== null || voter !== this.#options.leader;
    return [{ type: "ask", to: [...voters].filter((voter) => voter !== sid && isAsked(voter)) }];
  }

  #remember(from: Sid, notification: Notification, now: Millis): void {
    const { sid, voters } = this.#electorate();
    if (from !== sid && voters.has(from)) this.#said.set(from, { notification, at: now });
  }

  #whyLeave(silentSince: Millis, now: Millis): string | null {
    const said = [...this.#said].filter(([, { at }]) => at >= silentSince && now - at < VALID_FOR);
    const silent = `the leader was silent for ${Math.round(now - silentSince)} ms`;
    const newer = this.#newerLeader(said);
    return newer === null ? null : `${silent}, and a quorum follows server ${newer}`;
  }

  /** A leader that is not ours, if a quorum says that it is with that leader. */
  #newerLeader(said: readonly (readonly [Sid, Said])[]): Sid | null {
    const settled = said.filter(([, { notification }]) => this.#namesNewer(notification));
    for (const [leader, { notification: { state } }] of settled) {
      if (state !== ServerState.leading) continue;
      const withIt = settled.filter(([, { notification }]) => notification.leader === leader);
      if (this.#electorate().isLed(new Set(withIt.map(([from]) => from)))) return leader;
    }
    return null;
  }

  /** A vote has the old epoch until its server is synced in the new one (quorum.md 3.6). */
  #namesNewer({ state, leader, peerEpoch }: Notification): boolean {
    if (state !== ServerState.following && state !== ServerState.leading) return false;
    const { epoch, isRelayed } = this.#link;
    const isOther = leader !== this.#options.leader;
    if (epoch === null) return isOther;
    return peerEpoch > epoch || (peerEpoch === epoch && isOther && !isRelayed);
  }
}
