// Decides when a learner leaves a silent leader before syncLimit (quorum.md 7.14). Java has no such
// rule. A learner never decides alone: it asks the voters, and leaves for one of two answers.
//
//   hearing --the leader is silent--> asking --a quorum would replace it------> left
//      ^                                |  `---a quorum has a newer leader----> left
//      `-------it is heard again--------'
//
// A voter would replace only a leader that was absent from its last roll call (roll_call.ts).
// election.ts writes the questions, and peer/silence_watch.ts runs this machine.

import type { Epoch, Sid } from "../../base/ids.ts";
import type { Instant, Millis } from "../../ports.ts";
import type { Notification } from "../../records/election.ts";
import { type Electorate, isQuestion, NOBODY, ServerState } from "./election.ts";
import { type Attendance, RollCall } from "./roll_call.ts";

/**
 * The `maxLeaderSilence` that the manual advises; quorum.md 7.14 says why it is not less. Without
 * that key, a learner asks after this time, and leaves only for a newer leader.
 */
export const LEADER_SILENCE_MS: Millis = 3000;

export interface SilenceOptions {
  readonly leader: Sid;
  /** `maxLeaderSilence`; {@link LEADER_SILENCE_MS} if that is 0. */
  readonly silenceMs: Millis;
  readonly tickMs: Millis;
}

/** What the learner knows about its link at the time of an event. */
export interface LeaderLink {
  /** Since when it has waited for bytes of the leader; null while it works on its own disk. */
  readonly silentSince: Millis | null;
  /** The epoch in which it serves; null until it is synced. */
  readonly epoch: Epoch | null;
  /** This server has `maxLeaderSilence`, and its leader has agreed to be replaced early. */
  readonly isReplaceable: boolean;
  /** The link goes to an observer master, whose leader may be newer than the one in our vote. */
  readonly isRelayed: boolean;
}

/** What this voter knows about the election that would follow. */
export interface Prospects {
  /** How long it would take on this server's disk; Infinity if this server would not take part. */
  readonly electionMs: Millis;
  /** False: that voter might win, but this server could not connect to it. */
  canFollow(sid: Sid): boolean;
  /** False: new connections to that voter's election port are known to fail. */
  canCall(sid: Sid): boolean;
  /** How long that voter usually takes to answer a call; 0 if that is not known. */
  answerMs(sid: Sid): Millis;
  /** That voter seems to be a Java server, which logs each call and never suspects a leader. */
  isJava(sid: Sid): boolean;
}

export type SilenceEvent =
  | { readonly type: "time" }
  /** A voter has answered a `call` since the last `hangUp`. */
  | { readonly type: "answered"; readonly from: Sid }
  | { readonly type: "notified"; readonly from: Sid; readonly notification: Notification };

export type SilenceEffect =
  /** Send the leader something that it must answer. */
  | { readonly type: "probe" }
  /** Find out whether the epoch files could be written, unless that is known from `since` or later. */
  | { readonly type: "testDisk"; readonly since: Millis }
  /** Give up the calls that are under way. */
  | { readonly type: "hangUp" }
  /** Ask each of these voters for a sign of life, over a new connection. */
  | { readonly type: "call"; readonly to: readonly Sid[] }
  /** `epoch` is that of the silent leader if this server would replace it, else {@link NOBODY}. */
  | { readonly type: "ask"; readonly to: readonly Sid[]; readonly epoch: Epoch }
  /** The leader is not suspected any more. */
  | { readonly type: "withdraw" }
  | { readonly type: "leave"; readonly why: string };

/**
 * The link is looked at so many times in `silenceMs`, or more often. A quiet link is probed after the
 * first look, and the roll call begins two looks before the end.
 */
const LOOKS = 5;
const LOOK_MAX: Millis = 250;
/**
 * A Java voter ends its election only after 200 ms without a message of any voter, so voters must
 * ask much less often than that (quorum.md 3.2 step 6.6).
 */
const ASK_EVERY: Millis = 1000;
/** Questions of observers take no part in an election. Their clients wait, so they ask more often. */
const OBSERVER_ASKS_EVERY: Millis = 100;
/** What a voter has said counts for this long. */
const VALID_FOR: Millis = 2.5 * ASK_EVERY;
/** A voter that has just started looks for a moment, even if it can reach the leader. */
const LOOKS_IN_VAIN: Millis = 500;

/** The last message of a voter. */
interface Said {
  readonly notification: Notification;
  readonly at: Millis;
  /** From when on its messages show that it lacks our leader; Infinity if they do not. */
  readonly lacksFrom: Millis;
}

export class Silence {
  readonly #options: SilenceOptions;
  readonly #link: LeaderLink;
  readonly #electorate: () => Electorate;
  readonly #prospects: Prospects;
  readonly #said = new Map<Sid, Said>();
  #due: Millis;
  /** This process has run without a pause since then. Earlier silence may be its own fault. */
  #awakeSince: Millis;
  #probedAt: Millis = -Infinity;
  #call: RollCall | null = null;
  #calledAt: Millis = -Infinity;
  /** False: calls failed already while the leader was heard, so they prove nothing. */
  #isCallable = true;
  /** The result of the last roll call in this silence. */
  #attendance: Attendance = "unknown";
  /** When the voters were last asked; null while the leader is not suspected. */
  #askedAt: Millis | null = null;
  /** The last question said that this server would replace the leader. */
  #wouldReplace = false;

  constructor(
    options: SilenceOptions,
    link: LeaderLink,
    electorate: () => Electorate,
    prospects: Prospects,
    now: Instant,
  ) {
    this.#options = options;
    this.#link = link;
    this.#electorate = electorate;
    this.#prospects = prospects;
    this.#awakeSince = now.mono;
    this.#due = now.mono + this.#lookMs;
  }

  get deadline(): Millis {
    return this.#due;
  }

  step(event: SilenceEvent, { mono: now }: Instant): readonly SilenceEffect[] {
    if (event.type === "notified") this.#remember(event.from, event.notification, now);
    if (event.type === "answered") this.#call?.answered(event.from, now);
    if (now - this.#due > this.#options.silenceMs / LOOKS) this.#awakeSince = now;
    const silentSince = Math.max(this.#link.silentSince ?? now, this.#awakeSince);
    if (now - silentSince <= this.#lookMs) {
      this.#isCallable = this.#prospects.canCall(this.#options.leader);
    }
    const calls = this.#callRoll(silentSince, now);
    const effects = now < silentSince + this.#patienceMs
      ? this.#wait(silentSince, now)
      : this.#suspect(silentSince, now);
    const callAt = this.#call?.deadline ?? this.#nextCallAt(silentSince);
    if (callAt > now) this.#due = Math.min(this.#due, callAt);
    return [...calls, ...effects];
  }

  #suspect(silentSince: Millis, now: Millis): SilenceEffect[] {
    // Even a voter that leaves at once must ask: its question tells the others of its suspicion.
    const effects = this.#ask(now - silentSince, now);
    const why = this.#whyLeave(silentSince, now);
    return why === null ? effects : [...effects, { type: "leave", why }];
  }

  get #lookMs(): Millis {
    return Math.min(this.#options.silenceMs / LOOKS, LOOK_MAX);
  }

  /** A roll call takes at least this long to find the leader absent. */
  get #callMs(): Millis {
    return 2 * this.#lookMs;
  }

  /** A leader that is not probed sends a PING only every half tick. */
  get #patienceMs(): Millis {
    const { silenceMs, tickMs } = this.#options;
    return this.#link.isReplaceable ? silenceMs : Math.max(silenceMs, tickMs);
  }

  #nextCallAt(silentSince: Millis): Millis {
    const firstAt = silentSince + this.#options.silenceMs - this.#callMs;
    return this.#calledAt < silentSince ? firstAt : this.#calledAt + ASK_EVERY;
  }

  /** Ends the roll call that is under way, or begins the next one. */
  #callRoll(silentSince: Millis, now: Millis): SilenceEffect[] {
    if (this.#calledAt <= silentSince) {
      this.#call = null;
      this.#calledAt = -Infinity;
      this.#attendance = "unknown";
    }
    if (this.#call !== null) {
      const result = this.#call.look(now);
      if (result === "wait") return [];
      if (result === "call again") return [{ type: "call", to: [this.#options.leader] }];
      this.#attendance = result;
      this.#call = null;
    }
    if (now < this.#nextCallAt(silentSince) || !this.#isCallable) return [];
    const isWorthIt = this.#mayReplace(now - silentSince + this.#callMs);
    return isWorthIt ? this.#beginCall(silentSince, now) : [];
  }

  #beginCall(silentSince: Millis, now: Millis): SilenceEffect[] {
    const { leader } = this.#options;
    const { sid, voters, isQuorum } = this.#electorate();
    const isEnough = (others: Iterable<Sid>): boolean => isQuorum(new Set([sid, ...others]));
    const lacks = (voter: Sid): boolean =>
      (this.#said.get(voter)?.lacksFrom ?? Infinity) < Infinity;
    const others = [...voters].filter((voter) =>
      voter !== sid && voter !== leader && (!this.#prospects.isJava(voter) || lacks(voter))
    );
    if (!isEnough(others)) return [];
    const answerMs = Math.max(this.#lookMs, this.#prospects.answerMs(leader));
    this.#call = new RollCall({ leader, answerMs, isEnough }, now);
    this.#calledAt = now;
    return [
      { type: "testDisk", since: silentSince },
      { type: "hangUp" },
      { type: "call", to: [...others, leader] },
    ];
  }

  /** The leader may still come back. To wait is cheaper until it has cost as much as an election. */
  #mayReplace(silentMs: Millis): boolean {
    return this.#link.isReplaceable && this.#electorate().isVoter &&
      silentMs >= this.#prospects.electionMs;
  }

  #wait(silentSince: Millis, now: Millis): SilenceEffect[] {
    const effects: SilenceEffect[] = this.#askedAt === null ? [] : [{ type: "withdraw" }];
    this.#askedAt = null;
    const probeAt = silentSince + this.#lookMs;
    if (this.#link.isReplaceable && now >= probeAt && this.#probedAt < probeAt) {
      this.#probedAt = now;
      effects.push({ type: "probe" });
    }
    const next = now < probeAt ? probeAt : now + this.#lookMs;
    this.#due = Math.min(next, silentSince + this.#patienceMs);
    return effects;
  }

  #ask(silentMs: Millis, now: Millis): SilenceEffect[] {
    const { sid, voters } = this.#electorate();
    const { epoch, isReplaceable } = this.#link;
    const every = isReplaceable && !voters.has(sid) ? OBSERVER_ASKS_EVERY : ASK_EVERY;
    const wouldReplace = this.#attendance === "absent" && this.#mayReplace(silentMs);
    const isDue = this.#askedAt === null || now >= this.#askedAt + every ||
      wouldReplace !== this.#wouldReplace;
    this.#wouldReplace = wouldReplace;
    if (isDue) this.#askedAt = now;
    this.#due = Math.min(now + this.#lookMs, (this.#askedAt ?? now) + every);
    if (!isDue) return [];
    // A leader that still gathers its quorum may give up when a voter seems to look (quorum.md 7.8).
    const isAsked = (voter: Sid): boolean => epoch !== null || voter !== this.#options.leader;
    const to = [...voters].filter((voter) => voter !== sid && isAsked(voter));
    return [{ type: "ask", to, epoch: wouldReplace ? epoch ?? NOBODY : NOBODY }];
  }

  #remember(from: Sid, notification: Notification, now: Millis): void {
    const { sid, voters } = this.#electorate();
    if (from === sid || !voters.has(from)) return;
    this.#said.set(from, {
      notification,
      at: now,
      lacksFrom: this.#lacksFrom(from, notification, now),
    });
  }

  #lacksFrom(from: Sid, notification: Notification, now: Millis): Millis {
    if (notification.state !== ServerState.looking) return Infinity;
    if (isQuestion(notification)) {
      const { leader, peerEpoch } = notification;
      return leader === this.#options.leader && peerEpoch === this.#link.epoch ? now : Infinity;
    }
    // A voter does not say when it has found its leader, so only votes of this silence count.
    const before = this.#said.get(from);
    const goesOn = before !== undefined && before.at >= (this.#link.silentSince ?? now);
    return Math.min(goesOn ? before.lacksFrom : Infinity, now + LOOKS_IN_VAIN);
  }

  #whyLeave(silentSince: Millis, now: Millis): string | null {
    const said = [...this.#said].filter(([, { at }]) => at >= silentSince && now - at < VALID_FOR);
    const silent = `the leader was silent for ${Math.round(now - silentSince)} ms`;
    const newer = this.#newerLeader(said);
    if (newer !== null) return `${silent}, and a quorum follows server ${newer}`;
    if (!this.#wouldReplace) return null;
    const { sid, isQuorum } = this.#electorate();
    const others = said.filter(([from, { at, lacksFrom }]) =>
      at >= lacksFrom && from !== this.#options.leader && this.#prospects.canFollow(from)
    ).map(([from]) => from);
    if (!isQuorum(new Set([sid, ...others]))) return null;
    return `${silent}, and these voters do not hear it either: ${others.join(", ")}`;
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
