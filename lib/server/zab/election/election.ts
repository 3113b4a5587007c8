// Fast leader election as a state machine: it decides from notifications who leads (quorum.md 2.4
// and 3). It exists as long as the peer. While the peer looks for a leader, it votes; afterwards it
// answers servers that are looking. mesh.ts manages links, greetings and redialling;
// wire/election.ts reads and writes the bytes.
//
// Must agree with Java's FastLeaderElection, with one difference: when the votes of all voters agree,
// nothing can change the result, so we skip the final wait. Java always waits 200 ms. After the loss
// of a leader we do not wait for voters that cannot be reached. We do wait for them if this server
// has just started or a voter has come back, because they may be starting as well.
//
// A voter that may have forgotten writes abstains until a candidate has the history that
// empty_voter_check.ts asks for.

import { assert, unreachable } from "../../../base/assert.ts";
import { earlier } from "../../../base/earlier.ts";
import type { Epoch, Sid, Zxid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { type History, isAhead, UNTRUSTED_ZXID } from "../leader/discovery.ts";
import { type MayStandAlone, ORACLE_VOTERS_MAX } from "../quorums.ts";
import { abstentionOf } from "./abstention.ts";

/** The state of a server, as its notifications tell it. */
export const ServerState = { looking: 0, following: 1, leading: 2, observing: 3 } as const;
/** A value of {@link ServerState}. */
export type ServerState = (typeof ServerState)[keyof typeof ServerState];

/**
 * What a voter votes for. `version` and `state` decide how two votes are compared (quorum.md 3.4).
 */
export interface Vote {
  readonly leader: Sid;
  readonly zxid: Zxid;
  /** The round; Java calls it electionEpoch. */
  readonly round: bigint;
  readonly peerEpoch: Epoch;
  readonly version: number;
  readonly state: ServerState;
}

/**
 * What the election needs of the configurations: the committed one, and the last-seen one when it
 * is newer (quorum.md 3.5).
 */
export interface Electorate {
  readonly sid: Sid;
  /** Voters of both configurations. */
  readonly voters: ReadonlySet<Sid>;
  /** True when this server is a voter of the committed configuration. */
  readonly isVoter: boolean;
  /** True when this server is configured as an observer. */
  readonly isObserver: boolean;
  weightOf(sid: Sid): bigint;
  /** Whether these servers can elect a leader. */
  isQuorum(sids: ReadonlySet<Sid>): boolean;
  /**
   * Whether a leader with these followers is established: they are a quorum of the committed
   * configuration. The last-seen one does not count, since its reconfig may have failed. (Java
   * counts it, and such a server may never find the leader.)
   */
  isLed(sids: ReadonlySet<Sid>): boolean;
  /** Asks the oracle of an ensemble of two voters; null without one. */
  readonly mayStandAlone: MayStandAlone | null;
  /** Text and version of the committed configuration. */
  readonly configText: string;
  readonly configVersion: bigint;
}

export interface ElectionOptions {
  readonly minNotificationMs: Millis;
  readonly maxNotificationMs: Millis;
  readonly finalizeWaitMs: Millis;
}

export const ELECTION_DEFAULTS: ElectionOptions = {
  minNotificationMs: 200,
  // Java waits up to a minute. Repeating a vote too often is harmless; a late one prolongs the
  // outage.
  maxNotificationMs: 2000,
  finalizeWaitMs: 200,
};

/** The terms of a voter that may have forgotten writes (quorum.md 9.5). */
export interface EmptyVote {
  /** It votes for no candidate with less. */
  readonly floor: History;
  /** What it tells while it abstains. */
  readonly kept: History;
}

export type ElectionEvent =
  /**
   * The peer has no leader and begins a new round. `zxid` is −1 when the database is not trusted
   * (quorum.md 9.4).
   */
  | {
    readonly type: "look";
    readonly zxid: Zxid;
    readonly currentEpoch: Epoch;
    /**
     * Prefers that others lead: it becomes a candidate only if they elect nobody in this time.
     */
    readonly asideMs?: Millis;
    readonly empty?: EmptyVote;
  }
  /** The floor of the current round has changed. */
  | { readonly type: "floor"; readonly floor: History }
  | {
    readonly type: "notified";
    readonly from: Sid;
    readonly notification: Notification;
    /** The configuration in this message was refused; the rest of the message counts normally. */
    readonly isConfigRefused?: boolean;
    /** It may have been sent long ago (mesh.ts), so a voter without data asks again. */
    readonly mayBeOld?: boolean;
  }
  /** Our leader is silent: ask these voters who leads (silence.ts). */
  | { readonly type: "ask"; readonly to: readonly Sid[] }
  /** Our leader is heard again. */
  | { readonly type: "withdraw" }
  /** The peer's role is over. It may pause before it looks for the next leader. */
  | { readonly type: "left" }
  /** This voter cannot be reached. A vote of it tells that it is back. */
  | { readonly type: "absent"; readonly sid: Sid }
  /**
   * The new epoch is established: from now on the current vote contains it (quorum.md 3.6 step 3).
   */
  | { readonly type: "established"; readonly epoch: Epoch }
  /**
   * A committed reconfig names the next leader, so no election is necessary (quorum.md 8.5 step
   * 4d).
   */
  | {
    readonly type: "designated";
    readonly leader: Sid;
    readonly zxid: Zxid;
    readonly state: ServerState;
  }
  | { readonly type: "time" };

export type ElectionEffect =
  | { readonly type: "vote"; readonly to: Sid; readonly notification: Notification }
  | { readonly type: "decided"; readonly vote: Vote; readonly state: ServerState }
  /**
   * A voter is looking for a leader while this server leads (quorum.md 7.8). A candidate votes for
   * itself.
   */
  | { readonly type: "voterLooks"; readonly sid: Sid; readonly isCandidate: boolean }
  /**
   * While looking, we received a newer configuration. If the peer adopts it, the rest of the
   * message is dropped and the election starts again (quorum.md 2.3). Otherwise the message must be
   * stepped again, with `isConfigRefused`.
   */
  | { readonly type: "newerConfig"; readonly from: Sid; readonly notification: Notification };

interface Told {
  readonly vote: Vote;
  readonly state: ServerState;
  readonly at: Millis;
  isOwed: boolean;
}

interface Early {
  readonly notification: Notification;
  readonly at: Millis;
}

/**
 * How long a voter with an oracle waits for the other one before it elects itself. Java waits for
 * at least 600 ms.
 */
const ALONE_MS: Millis = 1000;
/** Number of unknown servers whose last answer is remembered; a link may claim any sid. */
const TOLD_MAX = 64;
export const NOBODY = -(1n << 63n);
/** Lower than the epoch of any server. */
const NO_EPOCH: Epoch = -1n;
/** The version in the notifications of this server. */
export const NOTIFICATION_VERSION = 2;

const isState = (value: number): value is ServerState => value >= 0 && value <= 3;

/**
 * Whether a server whose leader is silent only asks who leads (quorum.md 7.14). Only LOOKING gets
 * an answer from every release. With the lowest round and zxid, it counts in no election.
 */
export const isQuestion = ({ state, leader, zxid, electionEpoch }: Notification): boolean =>
  state === ServerState.looking && electionEpoch === NOBODY && zxid === NOBODY && leader !== NOBODY;

/**
 * True when `a` beats `b`: by epoch, then zxid, then sid. A server without weight never leads
 * (quorum.md 3.3).
 */
export function beats(a: Vote, b: Vote, weightOf: (sid: Sid) => bigint): boolean {
  if (weightOf(a.leader) === 0n) return false;
  if (a.peerEpoch !== b.peerEpoch) return a.peerEpoch > b.peerEpoch;
  if (a.zxid !== b.zxid) return a.zxid > b.zxid;
  return a.leader > b.leader;
}

/**
 * Whether two votes count for the same leader (quorum.md 3.4, the rule of 3.4.6+, 3.5.5+ and 3.6+).
 */
export function counts(a: Vote, b: Vote): boolean {
  if (a.state === ServerState.looking || b.state === ServerState.looking) {
    return a.leader === b.leader && a.zxid === b.zxid && a.round === b.round &&
      a.peerEpoch === b.peerEpoch;
  }
  if (a.version > 0 !== b.version > 0) return a.leader === b.leader;
  return a.leader === b.leader && a.peerEpoch === b.peerEpoch;
}

/** The version of a configuration text; null when it has none. */
export function versionOf(configText: string): bigint | null {
  const version = /^version=([0-9a-fA-F]{1,16})$/m.exec(configText)?.[1];
  return version === undefined ? null : BigInt(`0x${version}`);
}

export class Election {
  #electorate: Electorate;
  readonly #options: ElectionOptions;
  #state: ServerState = ServerState.looking;
  #looking = false;
  #round = 0n;
  /** This server's own vote, with which it starts a round. */
  #own: Vote;
  /** The vote that this server currently sends. */
  #proposal: Vote;
  /**
   * The vote that another must beat: the proposal, or a higher one while this server stands aside.
   */
  #bar: Vote;
  /** This server stands aside until then; null when it does not. */
  #asideUntil: Millis | null = null;
  /** Null unless this server is a voter without data. */
  #floor: History | null = null;
  /** What such a voter sends in place of a vote. */
  #abstention: Vote;
  /** The answer of this server while it is not looking. */
  #current: Vote;
  #received = new Map<Sid, Vote>();
  /** The last votes of voters that began to look while this server still had a leader. */
  readonly #early = new Map<Sid, Early>();
  /** Voters that could not be reached since this server lost its leader. */
  readonly #absent = new Set<Sid>();
  /** True from this server's start, or from a voter's return, until an epoch is established. */
  #isEnsembleStarting = true;
  /** Votes of servers that follow or lead. */
  #established = new Map<Sid, Vote>();
  /** The last answers to unknown servers, and whether they have asked again since. */
  readonly #told = new Map<Sid, Told>();
  /** When the first of them must be answered again. */
  #owedAt: Millis | null = null;
  #resendAt: Millis | null = null;
  #resendWait: Millis = 0;
  #finalizeAt: Millis | null = null;
  /** When another voter was last heard in an election. */
  #otherHeardAt: Millis = 0;
  /** The voters to which this server has said that its leader is silent. */
  #asked: readonly Sid[] = [];
  /** The last role is over, and the next round has not begun. */
  #isBetweenRoles = false;

  constructor(electorate: Electorate, options: ElectionOptions = ELECTION_DEFAULTS) {
    this.#electorate = electorate;
    this.#options = options;
    this.#own = this.#initialVote(0n, 0n);
    this.#proposal = this.#own;
    this.#bar = this.#own;
    this.#abstention = { ...this.#own, ...abstentionOf(historyOf(this.#own)) };
    this.#current = { ...this.#own, leader: electorate.sid, round: -1n };
  }

  /** When the event `time` must be stepped next. */
  get deadline(): Millis | null {
    const vote = earlier(this.#resendAt, this.#finalizeAt);
    return earlier(earlier(vote, this.#asideUntil), this.#owedAt);
  }

  get state(): ServerState {
    return this.#state;
  }

  get round(): bigint {
    return this.#round;
  }

  /** This server has no data, and no candidate that it may vote for. */
  get abstains(): boolean {
    return this.#looking && this.#floor !== null && this.#asksNobody;
  }

  /** Uses another configuration from now on, also in a round in progress. */
  reconfigure(electorate: Electorate): void {
    this.#electorate = electorate;
  }

  step(event: ElectionEvent, now: Instant): readonly ElectionEffect[] {
    switch (event.type) {
      case "look":
        return this.#look(event, now);
      case "floor":
        return this.#floorChanged(event.floor);
      case "notified":
        if (event.mayBeOld === true && this.#looking && this.#floor !== null) {
          return this.#askAndTell([event.from]);
        }
        if (event.isConfigRefused !== true && this.#isNewerConfig(event.notification)) {
          return [{ type: "newerConfig", from: event.from, notification: event.notification }];
        }
        return this.#notified(event.from, event.notification, now);
      case "ask":
        return this.#ask(event.to);
      case "withdraw":
        return this.#withdraw();
      case "left":
        this.#leave();
        return [];
      case "absent":
        return this.#voterAbsent(event.sid, now);
      case "established":
        this.#isEnsembleStarting = false;
        this.#current = { ...this.#current, peerEpoch: event.epoch };
        return [];
      case "designated":
        return this.#designated(event.leader, event.zxid, event.state);
      case "time":
        return this.#time(now);
      default:
        return unreachable(event);
    }
  }

  // ---- a silent leader ----------------------------------------------------------------------

  #ask(voters: readonly Sid[]): readonly ElectionEffect[] {
    this.#asked = voters;
    const question = { ...this.#current, zxid: NOBODY, peerEpoch: NOBODY };
    return voters.map((to) => this.#answer(to, question, NOBODY, ServerState.looking));
  }

  /** The usual vote replaces the question, which a new link would repeat (quorum.md 1.7). */
  #withdraw(): readonly ElectionEffect[] {
    const asked = this.#asked;
    this.#asked = [];
    return asked.map((to) => this.#answer(to, this.#current, this.#current.round));
  }

  /** A voter that asks too does not answer, because its usual vote would withdraw its question. */
  #answerQuestion(from: Sid): readonly ElectionEffect[] {
    if (!this.#electorate.isVoter || this.#asked.includes(from) || this.#isBetweenRoles) return [];
    if (this.#looking) return [this.#answer(from, this.#proposal, this.#round)];
    return [this.#answer(from, this.#current, this.#current.round)];
  }

  // ---- a round ------------------------------------------------------------------------------

  /**
   * Whoever asks now must not hear that this server leads or follows. Voters get no answer, since
   * the next round tells them all. Others get a vote by which nobody can be elected.
   */
  #leave(): void {
    if (this.#looking) return;
    this.#isBetweenRoles = true;
    this.#asked = [];
    this.#current = { ...this.#own, zxid: 0n, peerEpoch: NO_EPOCH };
  }

  #look(
    { zxid, currentEpoch, asideMs = 0, empty }: ElectionEvent & { readonly type: "look" },
    now: Instant,
  ): readonly ElectionEffect[] {
    this.#own = this.#initialVote(zxid, currentEpoch);
    const { isVoter, voters } = this.#electorate;
    this.#floor = isVoter ? empty?.floor ?? null : null;
    if (empty !== undefined) this.#abstention = { ...this.#own, ...abstentionOf(empty.kept) };
    const isAside = asideMs > 0 && isVoter && voters.size > 1;
    this.#asideUntil = isAside ? now.mono + asideMs : null;
    if (this.#round === 0n) {
      // What a server reports about itself before its first election (quorum.md 2.4, end).
      this.#current = { ...this.#own, leader: this.#electorate.sid, round: -1n };
    }
    this.#looking = true;
    this.#isBetweenRoles = false;
    this.#asked = [];
    this.#state = ServerState.looking;
    // A 64-bit number, as on the wire (quorum.md 3.3). After a message with the highest possible
    // round, the count wraps around and later elections still work.
    this.#round = BigInt.asIntN(64, this.#round + 1n);
    this.#received.clear();
    this.#established.clear();
    this.#absent.clear();
    this.#finalizeAt = null;
    this.#resendWait = this.#options.minNotificationMs;
    this.#resendAt = now.mono + this.#resendWait;
    this.#stand();
    return [...this.#tellAllAnew(), ...this.#hearEarly(now)];
  }

  /**
   * Counts votes of voters that noticed the loss of the leader before this server. They would
   * repeat them after `minNotificationMs`, so older votes are out of date.
   */
  #hearEarly(now: Instant): readonly ElectionEffect[] {
    const early = [...this.#early];
    this.#early.clear();
    return early.filter(([, { at }]) => now.mono - at < this.#options.minNotificationMs)
      .flatMap(([from, { notification }]) =>
        this.step({ type: "notified", from, notification }, now)
      );
  }

  /**
   * Begins a round with this server's own vote. To stand aside, it claims less history than any
   * server has, so that nobody elects it. But it votes only for a server that has at least its real
   * history, so that nothing committed is lost. For a server without data, that is the floor.
   */
  #stand(): void {
    const own = { ...this.#own, round: this.#round };
    const isAside = this.#asideUntil !== null;
    const floor = this.#floor;
    if (floor !== null && isAhead(floor, historyOf(own))) {
      this.#proposal = this.#abstention;
      this.#bar = { ...own, leader: NOBODY, zxid: floor.lastZxid, peerEpoch: floor.currentEpoch };
    } else if (isAside) {
      this.#proposal = floor === null
        ? { ...own, zxid: 0n, peerEpoch: NO_EPOCH }
        : this.#abstention;
      this.#bar = { ...own, leader: NOBODY };
    } else this.#bar = this.#proposal = own;
  }

  /** Whether our proposal is one by which nobody can be elected. */
  get #asksNobody(): boolean {
    return this.#bar !== this.#proposal;
  }

  #adopt(vote: Vote): void {
    this.#proposal = { ...vote, round: this.#round };
    this.#bar = this.#proposal;
  }

  #designated(leader: Sid, zxid: Zxid, state: ServerState): readonly ElectionEffect[] {
    this.#current = { leader, zxid, round: -1n, peerEpoch: -1n, version: 0, state };
    this.#settle(state);
    return [{ type: "decided", vote: this.#current, state }];
  }

  #time(now: Instant): readonly ElectionEffect[] {
    return [...this.#tellStrangers(now), ...this.#voteInTime(now)];
  }

  #voteInTime(now: Instant): readonly ElectionEffect[] {
    if (!this.#looking) return [];
    if (this.#asideUntil !== null && now.mono >= this.#asideUntil) {
      this.#asideUntil = null;
      if (this.#asksNobody) {
        this.#stand();
        return this.#tellAllAnew();
      }
    }
    if (this.#finalizeAt !== null && now.mono >= this.#finalizeAt) {
      return this.#decide(this.#proposal);
    }
    if (this.#resendAt === null || now.mono < this.#resendAt) return [];
    this.#resendWait = Math.min(this.#resendWait * 2, this.#options.maxNotificationMs);
    this.#resendAt = now.mono + this.#resendWait;
    return this.#tellAll();
  }

  #isNewerConfig(n: Notification): boolean {
    if (!this.#looking || !isState(n.state)) return false;
    const version = versionOf(n.config ?? "");
    return version !== null && version > this.#electorate.configVersion;
  }

  #notified(from: Sid, n: Notification, now: Instant): readonly ElectionEffect[] {
    if (!isState(n.state)) return [];
    if (this.#absent.has(from)) this.#voterReturned();
    const effects: ElectionEffect[] = [];
    if (!this.#electorate.voters.has(from)) {
      const vote = this.#looking ? this.#proposal : this.#current;
      const isAsking = n.state === ServerState.looking;
      // No server answers with a question, so these two cannot begin an endless exchange.
      const isFromUnlisted = isAsking && n.leader === NOBODY && n.electionEpoch === 0n;
      if (isFromUnlisted || isQuestion(n) || !this.#isRepeated(from, vote, now, isAsking)) {
        effects.push(this.#answer(from, vote, this.#round));
      }
      return effects;
    }
    if (isQuestion(n)) return this.#answerQuestion(from);
    if (!this.#looking) {
      if (n.state !== ServerState.looking) {
        this.#early.delete(from);
        return effects;
      }
      this.#early.set(from, { notification: n, at: now.mono });
      if (this.#isBetweenRoles) return effects;
      // A Java voter answers each message of an observer, so this exchange would have no end.
      if (this.#isOutsider && this.#isRepeated(from, this.#current, now, false)) return effects;
      if (this.#state === ServerState.leading) {
        effects.push({ type: "voterLooks", sid: from, isCandidate: n.leader === from });
      }
      effects.push(this.#answer(from, this.#current, this.#current.round));
      return effects;
    }
    if (from !== this.#electorate.sid) this.#otherHeardAt = now.mono;
    const vote = voteOf(n);
    if (this.#namesLostData(vote)) return effects;
    if (this.#isCandidate(from) && this.#tellsLess(from, vote)) return this.#takeBackVotes();
    if (vote.state === ServerState.looking && this.abstains) {
      return this.#heardWhileAbstaining(from, vote, now);
    }
    if (vote.state === ServerState.looking && vote.round < this.#round) {
      // A server without a vote does not correct others (see #isRepeated).
      if (this.#electorate.isVoter) effects.push(this.#answer(from, this.#proposal, this.#round));
      return effects;
    }
    if (!this.#electorate.voters.has(vote.leader)) {
      if (vote.state !== ServerState.looking || vote.round === this.#round) return effects;
      // A reconfig makes this server a voter, but it does not know that yet, and votes for nobody.
      // It will support a candidate of its own round only.
      this.#enterRound(vote.round);
      return [...effects, ...this.#tellAll()];
    }
    if (vote.state === ServerState.looking) effects.push(...this.#heardLooking(from, vote, now));
    else if (vote.state !== ServerState.observing) effects.push(...this.#heardSettled(from, vote));
    return effects;
  }

  #voterAbsent(sid: Sid, now: Instant): readonly ElectionEffect[] {
    if (!this.#looking) return [];
    if (!this.#isEnsembleStarting) this.#absent.add(sid);
    if (this.#isCandidate(sid)) return this.#takeBackVotes();
    return this.#isEnsembleStarting ? [] : this.#tryToDecide(now);
  }

  /** We vote for this other server, and it has voted in this round. */
  #isCandidate(sid: Sid): boolean {
    return sid === this.#proposal.leader && sid !== this.#electorate.sid && this.#received.has(sid);
  }

  /** The candidate votes for itself with less history than our vote gives it. */
  #tellsLess(from: Sid, vote: Vote): boolean {
    return vote.state === ServerState.looking && vote.leader === from &&
      vote.round <= this.#round && isAhead(historyOf(this.#proposal), historyOf(vote));
  }

  /**
   * A candidate that is gone may come back without its data. Only a new round takes back the votes
   * for it, also those of Java servers (quorum.md 9.5).
   */
  #takeBackVotes(): readonly ElectionEffect[] {
    this.#enterRound(BigInt.asIntN(64, this.#round + 1n));
    return this.#tellAllAnew();
  }

  /**
   * A voter that has just started keeps the final wait, and may still change its vote. If this
   * server decided sooner, it would be left alone in its role.
   */
  #voterReturned(): void {
    this.#isEnsembleStarting = true;
    this.#absent.clear();
  }

  /**
   * Whether an answer to an unknown server would repeat the last one too soon. A looking observer
   * answers a looking voter at once, and vice versa; two Java servers exchange hundreds of such
   * messages per second until the election ends. A server that is looking still gets the answer a
   * little later, because it may not ask again for a minute (quorum.md 3.1).
   */
  #isRepeated(to: Sid, vote: Vote, now: Instant, isAsking: boolean): boolean {
    const told = this.#told.get(to);
    const again = told === undefined ? now.mono : told.at + this.#options.minNotificationMs;
    if (told?.vote === vote && told.state === this.#state && now.mono < again) {
      told.isOwed ||= isAsking;
      if (told.isOwed) this.#owedAt = Math.min(this.#owedAt ?? again, again);
      return true;
    }
    this.#told.delete(to); // keeps the newest at the end of the map
    this.#told.set(to, { vote, state: this.#state, at: now.mono, isOwed: false });
    const [oldest] = this.#told.keys();
    if (this.#told.size > TOLD_MAX && oldest !== undefined) this.#told.delete(oldest);
    return false;
  }

  #tellStrangers(now: Instant): readonly ElectionEffect[] {
    if (this.#owedAt === null || now.mono < this.#owedAt) return [];
    this.#owedAt = null;
    const effects: ElectionEffect[] = [];
    const vote = this.#looking ? this.#proposal : this.#current;
    for (const [sid, told] of [...this.#told]) {
      if (!told.isOwed || this.#electorate.voters.has(sid)) continue;
      if (this.#isRepeated(sid, vote, now, true)) continue;
      effects.push(this.#answer(sid, vote, this.#round));
    }
    return effects;
  }

  /** Another server is in a later round. The votes of the earlier one do not count. */
  #enterRound(round: bigint): void {
    this.#round = round;
    this.#received.clear();
    this.#finalizeAt = null;
    this.#stand();
  }

  #heardLooking(from: Sid, vote: Vote, now: Instant): readonly ElectionEffect[] {
    if (this.#own.zxid === UNTRUSTED_ZXID || vote.zxid === UNTRUSTED_ZXID) return [];
    const effects: ElectionEffect[] = [];
    const { weightOf } = this.#electorate;
    if (vote.round > this.#round) {
      this.#enterRound(vote.round);
      if (beats(vote, this.#bar, weightOf)) this.#adopt(vote);
      effects.push(...this.#tellAll());
    } else if (beats(vote, this.#bar, weightOf)) {
      this.#adopt(vote);
      this.#finalizeAt = null;
      effects.push(...this.#tellAll());
    }
    this.#received.set(from, { ...vote, version: 0 });
    effects.push(...this.#tryToDecide(now));
    return effects;
  }

  /** No membership that this server knows gives it a vote. */
  get #isOutsider(): boolean {
    return !this.#electorate.voters.has(this.#electorate.sid);
  }

  /** The proposal has a quorum: decide at once if no other vote can change it, else wait. */
  #tryToDecide(now: Instant): readonly ElectionEffect[] {
    // A Java voter that looks tells an observer its old leader (quorum.md 2.4 rule 1). If that leader
    // is frozen, its system accepts our link, and we would wait there for initLimit.
    if (this.#isOutsider) return [];
    const proposal = { ...this.#proposal, version: 0, state: ServerState.looking };
    const supporters = supportersOf(this.#received, proposal);
    if (this.#asksNobody || !this.#electorate.isQuorum(supporters)) {
      this.#finalizeAt = this.#isAlone(now) ? this.#finalizeAt ?? now.mono + ALONE_MS : null;
      return [];
    }
    const isOpen = (voter: Sid): boolean => !supporters.has(voter) && !this.#absent.has(voter);
    if (![...this.#electorate.voters].some(isOpen)) return this.#decide(this.#proposal);
    this.#finalizeAt ??= now.mono + this.#options.finalizeWaitMs;
    return [];
  }

  /** Whether the oracle lets this server lead alone (reconfig.md 11); null without an oracle. */
  #askOracle(): boolean | null {
    const { mayStandAlone, voters } = this.#electorate;
    return voters.size <= ORACLE_VOTERS_MAX ? mayStandAlone?.() ?? null : null;
  }

  /**
   * Whether nobody else votes and this server may lead alone. A voter that has voted may have died
   * since. A living one answers the votes that this server repeats.
   */
  #isAlone(now: Instant): boolean {
    const { sid } = this.#electorate;
    if (this.#asksNobody || this.#proposal.leader !== sid) return false;
    const isOtherSilent = this.#received.size === 1 ||
      now.mono - this.#otherHeardAt >= 2 * this.#options.maxNotificationMs;
    return isOtherSilent && this.#received.has(sid) && this.#askOracle() === true;
  }

  #heardSettled(from: Sid, vote: Vote): readonly ElectionEffect[] {
    if (vote.round === this.#round) {
      this.#received.set(from, { ...vote, version: 0 });
      const supporters = supportersOf(this.#received, vote);
      if (this.#electorate.isQuorum(supporters) && this.#leaderConfirms(this.#received, vote)) {
        return this.#decide(vote);
      }
    }
    this.#established.set(from, vote);
    const supporters = supportersOf(this.#established, vote);
    if (this.#electorate.isLed(supporters) && this.#leaderConfirms(this.#established, vote)) {
      this.#round = vote.round;
      return this.#decide(vote);
    }
    // The other voter leads alone, because its oracle said so. Ours does not, so we follow.
    const isLeader = vote.state === ServerState.leading && vote.leader === from;
    if (isLeader && this.#askOracle() === false) {
      this.#round = vote.round;
      return this.#decide(vote);
    }
    return [];
  }

  /**
   * Whether the elected leader itself confirms that it leads. The votes of others are not enough
   * (quorum.md 3.2, checkLeader).
   */
  #leaderConfirms(votes: ReadonlyMap<Sid, Vote>, vote: Vote): boolean {
    if (vote.leader === this.#electorate.sid) return vote.round === this.#round;
    return votes.get(vote.leader)?.state === ServerState.leading;
  }

  #decide(vote: Vote): readonly ElectionEffect[] {
    const { sid, isObserver } = this.#electorate;
    const state = vote.leader === sid
      ? ServerState.leading
      : isObserver
      ? ServerState.observing
      : ServerState.following;
    this.#current = { ...vote, state };
    this.#settle(state);
    return [{ type: "decided", vote: this.#current, state }];
  }

  #settle(state: ServerState): void {
    assert(state !== ServerState.looking, "an election ends in a role");
    this.#looking = false;
    this.#isBetweenRoles = false;
    this.#asked = [];
    this.#state = state;
    this.#resendAt = null;
    this.#finalizeAt = null;
    this.#asideUntil = null;
    this.#received.clear();
    this.#established.clear();
    this.#absent.clear();
  }

  // ---- a voter without data (quorum.md 9.5) ---------------------------------------------------

  /** Others may still vote for this server with the history that it had before it lost its disk. */
  #namesLostData(vote: Vote): boolean {
    return this.#floor !== null && vote.leader === this.#electorate.sid &&
      isAhead(historyOf(vote), historyOf(this.#own));
  }

  #floorChanged(floor: History): readonly ElectionEffect[] {
    if (!this.#looking || this.#floor === null) return [];
    this.#floor = floor;
    if (!this.#asksNobody && !isAhead(floor, historyOf(this.#proposal))) return [];
    this.#received.delete(this.#electorate.sid);
    this.#finalizeAt = null;
    this.#stand();
    return this.#tellAllAnew();
  }

  /** An abstention belongs to no round, so this server joins that of its first candidate. */
  #heardWhileAbstaining(from: Sid, vote: Vote, now: Instant): readonly ElectionEffect[] {
    const { voters, weightOf } = this.#electorate;
    if (!voters.has(vote.leader) || !beats(vote, this.#bar, weightOf)) return [];
    this.#enterRound(vote.round);
    return this.#heardLooking(from, vote, now);
  }

  /** A server without data has ignored votes. A Java server may take a minute to repeat its own. */
  #tellAllAnew(): readonly ElectionEffect[] {
    return this.#floor === null ? this.#tellAll() : this.#askAndTell([...this.#electorate.voters]);
  }

  /** The abstention makes each voter answer. Our vote comes last, because a new link repeats that. */
  #askAndTell(voters: readonly Sid[]): ElectionEffect[] {
    const votes = this.abstains ? [this.#proposal] : [this.#abstention, this.#proposal];
    return voters.flatMap((to) => votes.map((vote) => this.#answer(to, vote, this.#round)));
  }

  // ---- sending -------------------------------------------------------------------------------

  #initialVote(zxid: Zxid, currentEpoch: Epoch): Vote {
    const { sid, isVoter, isObserver } = this.#electorate;
    return {
      leader: isVoter ? sid : NOBODY,
      zxid: isObserver ? NOBODY : zxid,
      peerEpoch: isObserver ? NOBODY : currentEpoch,
      round: this.#round,
      version: 0,
      state: ServerState.looking,
    };
  }

  get #toldState(): ServerState {
    return this.#isBetweenRoles ? ServerState.looking : this.#state;
  }

  #tellAll(): ElectionEffect[] {
    const effects: ElectionEffect[] = [];
    for (const to of this.#electorate.voters) {
      effects.push(this.#answer(to, this.#proposal, this.#round));
    }
    return effects;
  }

  #answer(to: Sid, vote: Vote, round: bigint, state = this.#toldState): ElectionEffect {
    return {
      type: "vote",
      to,
      notification: {
        state,
        leader: vote.leader,
        zxid: vote.zxid,
        electionEpoch: vote === this.#abstention ? vote.round : round,
        peerEpoch: vote.peerEpoch,
        version: NOTIFICATION_VERSION,
        config: this.#electorate.configText,
      },
    };
  }
}

export const historyOf = ({ peerEpoch, zxid }: Vote): History => ({
  currentEpoch: peerEpoch,
  lastZxid: zxid,
});

function voteOf(n: Notification): Vote {
  assert(isState(n.state), "the state was checked");
  return {
    leader: n.leader,
    zxid: n.zxid,
    round: n.electionEpoch,
    peerEpoch: n.peerEpoch,
    version: n.version,
    state: n.state,
  };
}

function supportersOf(votes: ReadonlyMap<Sid, Vote>, vote: Vote): Set<Sid> {
  const supporters = new Set<Sid>();
  for (const [sid, other] of votes) if (counts(other, vote)) supporters.add(sid);
  return supporters;
}
