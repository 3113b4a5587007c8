// Decides whether a voter that may have forgotten writes may vote (quorum.md 9.5). It has lost its
// disk, and has nothing, or it lacks logs, and has the rest. While such voters are no quorum, another
// voter has each acknowledged write, but it is not known which. So it votes only when it has heard
// all of them, and only for a history that is as good as the best of theirs.
//
//   waits --all are heard, and all have nothing-----> votes for anybody: a first start
//      \----such voters are a quorum, one lacks logs-> waits on: a write may be only in those logs
//      \----all are heard, and some have a history---> votes for the best history
//      \----the file initialize----------------------> votes for the best history that is present
//
// election.ts casts the votes, and peer/empty_voter.ts has the clock and the disk.
// Java has nothing like this: its empty servers vote for anybody, or never.

import { unreachable } from "../../../base/assert.ts";
import { epochOf, minOf, type Sid } from "../../../base/ids.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { type History, isAhead, UNTRUSTED_ZXID } from "../leader/discovery.ts";
import { ORACLE_VOTERS_MAX } from "../quorums.ts";
import { keptIn } from "./abstention.ts";
import { type Electorate, ServerState } from "./election.ts";

export const NO_HISTORY: History = { currentEpoch: 0n, lastZxid: 0n };
/** No server has it, so it keeps a voter from voting. */
export const UNKNOWN_HISTORY: History = { currentEpoch: 1n << 63n, lastZxid: 0n };

export type EmptyVoterEvent =
  | {
    readonly type: "notified";
    readonly from: Sid;
    readonly notification: Notification;
    /** It may be from before this server lost its disk (mesh.ts). */
    readonly mayBeOld: boolean;
  }
  /** The election port of this voter cannot be reached, or it has fallen silent. */
  | { readonly type: "absent"; readonly sid: Sid }
  /** An operator has allowed this server to vote. */
  | { readonly type: "initialized" };

export interface Verdict {
  /** This server votes only for a candidate that has at least this history. */
  readonly floor: History;
  /** The voters without which it cannot vote: those that are not heard, or the one with the floor. */
  readonly awaited: readonly Sid[];
  /** The awaited voters are there, but they lack logs. This server may be one of them. */
  readonly isForLogs?: true;
}

export interface EmptyVoterCheckOptions {
  /** False with `db.autocreate=false`. */
  readonly mayBeginEmpty: boolean;
  /** The epoch files of this server show that there was a leader. */
  readonly hadLeader: boolean;
  /** What this server tells while it abstains. It is above {@link NO_HISTORY} if it lacks logs. */
  readonly kept: History;
}

/**
 * The history with which a voter that lacks logs may stand. The file of its epoch claims txns that
 * it no longer has, so the epoch of its last zxid counts.
 */
export const candidacyOf = ({ currentEpoch, lastZxid }: History): History => ({
  currentEpoch: minOf(currentEpoch, epochOf(lastZxid)),
  lastZxid,
});

const isSomething = (history: History): boolean => isAhead(history, NO_HISTORY);

type Voters = Pick<Electorate, "sid" | "voters" | "weightOf" | "isQuorum" | "mayStandAlone">;

interface Claim extends History {
  readonly holder: Sid;
}

export class EmptyVoterCheck {
  readonly #electorate: () => Voters;
  #mayBeginEmpty: boolean;
  /** What each voter has voted for last. Its own history is no better than that. */
  readonly #claims = new Map<Sid, Claim>();
  /** The other voters that were without their data, also if they have found a candidate since. */
  readonly #empty = new Set<Sid>();
  /** Those of them that have no candidate, and this server, with what each still has. */
  readonly #kept = new Map<Sid, History>();
  readonly #absent = new Set<Sid>();
  /** The servers that have shown a history, and have not said since that they have none. */
  readonly #witnesses = new Set<Sid>();
  readonly #hadLeader: boolean;
  #isInitialized = false;

  constructor(
    electorate: () => Voters,
    { mayBeginEmpty, hadLeader, kept }: EmptyVoterCheckOptions,
  ) {
    this.#electorate = electorate;
    this.#mayBeginEmpty = mayBeginEmpty;
    this.#hadLeader = hadLeader;
    this.#kept.set(electorate().sid, kept);
  }

  step(event: EmptyVoterEvent): void {
    switch (event.type) {
      case "notified":
        return this.#notified(event.from, event.notification, event.mayBeOld);
      case "absent":
        return void this.#absent.add(event.sid);
      case "initialized":
        this.#isInitialized = true;
        return;
      default:
        return unreachable(event);
    }
  }

  get isInitialized(): boolean {
    return this.#isInitialized;
  }

  get verdict(): Verdict {
    if (this.#isInitialized) return this.#verdictAmongPresent;
    const unheard = this.#unheard;
    if (unheard.length > 0) return { floor: UNKNOWN_HISTORY, awaited: unheard };
    const lacking = this.#lackingQuorum;
    if (lacking.length > 0) return { floor: UNKNOWN_HISTORY, awaited: lacking, isForLogs: true };
    const best = this.#best;
    if (best !== null) return demand(best);
    const isFirstStart = this.#witnesses.size === 0 && this.#mayBeginEmpty;
    return isFirstStart ? ANYBODY : { floor: UNKNOWN_HISTORY, awaited: [...this.#witnesses] };
  }

  /** An operator has given up what is not here. What a voter has told of itself still counts. */
  get #verdictAmongPresent(): Verdict {
    const best = bestOf(
      this.#others.filter((sid) => !this.#absent.has(sid)).map((sid) => {
        const [kept, claim] = [this.#kept.get(sid), this.#claims.get(sid)];
        if (kept !== undefined) return { ...candidacyOf(kept), holder: sid };
        return claim?.holder === sid ? claim : undefined;
      }),
    );
    if (best === null) return ANYBODY;
    return this.#kept.has(best.holder) ? { ...demand(best), isForLogs: true } : demand(best);
  }

  /** The voters that lack logs, if those that may have forgotten writes could commit alone. */
  get #lackingQuorum(): Sid[] {
    const { voters, isQuorum, mayStandAlone } = this.#electorate();
    const lacking = [...this.#kept].filter(([, kept]) => isSomething(kept)).map(([sid]) => sid);
    if (lacking.length === 0) return [];
    const isFavoured = voters.size <= ORACLE_VOTERS_MAX && mayStandAlone?.() === true;
    return isFavoured || isQuorum(new Set(this.#kept.keys())) ? sorted(lacking) : [];
  }

  get hasSeenHistory(): boolean {
    return this.#hadLeader || this.#witnesses.size > 0;
  }

  /**
   * The voters that may have had writes which a leader lacks if this server helps to elect it. None
   * if nothing can be missing.
   */
  get missing(): Sid[] {
    if (!this.hasSeenHistory) return [];
    const { sid, isQuorum } = this.#electorate();
    const unheard = this.#unheard;
    const best = this.#best;
    // In epoch 0, a standalone server has written the history alone.
    if (unheard.length === 0 && best?.currentEpoch === 0n) return [];
    const overruled = this.#isInitialized && best !== null && this.#absent.has(best.holder)
      ? [best.holder]
      : [];
    const sids = new Set([sid, ...this.#empty, ...unheard, ...overruled]);
    return isQuorum(sids) ? sorted(sids) : [];
  }

  /** A voter without weight is in no quorum, so no write depends on it. */
  get #others(): Sid[] {
    const { sid, voters, weightOf } = this.#electorate();
    return [...voters].filter((other) => other !== sid && weightOf(other) > 0n);
  }

  get #unheard(): Sid[] {
    return this.#others.filter((sid) => !this.#claims.has(sid));
  }

  /** Null if no voter claims a history. */
  get #best(): Claim | null {
    return bestOf(this.#others.map((sid) => this.#claims.get(sid)));
  }

  #notified(from: Sid, n: Notification, mayBeOld: boolean): void {
    const { sid, voters } = this.#electorate();
    if (from === sid || !voters.has(from)) return;
    const told = keptIn(n);
    if (told === "hidden") return;
    // A voter that stands aside has the epoch −1. It hides its history, so it may have one.
    const showsHistory = told === null
      ? n.zxid > 0n || n.peerEpoch > 0n || n.peerEpoch === -1n
      : isSomething(told);
    if (showsHistory) this.#witnesses.add(from);
    // On a new link it may be a new process, which has its logs again. Otherwise it abstains again.
    if (mayBeOld) return void this.#empty.delete(from);
    this.#absent.delete(from);
    // A vote of a server that leads or follows has the zxid of its election, not what it has now.
    if (n.state !== ServerState.looking) return void this.#empty.delete(from);
    if (!voters.has(n.leader)) return;
    // Before its first round, a server answers with zeros.
    const hasNone = n.zxid === UNTRUSTED_ZXID || (!showsHistory && n.electionEpoch > 0n);
    const kept = told ?? (hasNone ? NO_HISTORY : null);
    if (kept !== null) {
      this.#mayBeginEmpty ||= n.zxid >= 0n; // it was allowed to begin empty
      if (!isSomething(kept)) this.#witnesses.delete(from);
      this.#empty.add(from);
      this.#kept.set(from, kept);
      this.#claims.set(from, { ...NO_HISTORY, holder: from });
    } else if (showsHistory && n.zxid >= 0n && n.peerEpoch >= 0n) {
      if (n.leader === from) this.#empty.delete(from);
      this.#kept.delete(from);
      this.#claims.set(from, { currentEpoch: n.peerEpoch, lastZxid: n.zxid, holder: n.leader });
    }
  }
}

const ANYBODY: Verdict = { floor: NO_HISTORY, awaited: [] };

const demand = ({ holder, ...floor }: Claim): Verdict => ({ floor, awaited: [holder] });

function bestOf(claims: readonly (Claim | undefined)[]): Claim | null {
  let best: Claim | null = null;
  for (const claim of claims) {
    if (claim !== undefined && isAhead(claim, best ?? NO_HISTORY)) best = claim;
  }
  return best;
}

const sorted = (sids: Iterable<Sid>): Sid[] => [...sids].sort((a, b) => Number(a - b));
