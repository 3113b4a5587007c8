// Decides whether a voter without data may vote (quorum.md 9.5). It may have acknowledged writes before
// it lost its disk. Some other voter has each of them, but it is not known which. So it votes only
// when it has heard all of them, and only for a history that is as good as the best of theirs.
//
//   waits --all are heard, and none has a history--> votes for anybody: a first start
//      \----all are heard, and some have one-------> votes for the best history
//      \----the file initialize--------------------> votes for anybody
//
// election.ts casts the votes, and peer/empty_voter.ts has the clock and the disk.
// Java has nothing like this: its empty servers vote for anybody, or never.

import { unreachable } from "../../base/assert.ts";
import type { Sid } from "../../base/ids.ts";
import type { Notification } from "../../records/election.ts";
import { type History, isAhead, UNTRUSTED_ZXID } from "../leader/discovery.ts";
import { type Electorate, ServerState } from "./election.ts";

export const NO_HISTORY: History = { currentEpoch: 0n, lastZxid: 0n };
/** No server has it, so it keeps a voter from voting. */
export const UNKNOWN_HISTORY: History = { currentEpoch: 1n << 63n, lastZxid: 0n };

export type CensusEvent =
  | {
    readonly type: "notified";
    readonly from: Sid;
    readonly notification: Notification;
    /** It may be from before this server lost its disk (mesh.ts). */
    readonly mayBeOld: boolean;
  }
  /** The election port of this voter cannot be reached. */
  | { readonly type: "absent"; readonly sid: Sid }
  /** An operator has allowed this server to vote. */
  | { readonly type: "initialized" };

export interface Verdict {
  /** This server votes only for a candidate that has at least this history. */
  readonly floor: History;
  /** The voters without which it cannot vote: those that are not heard, or the one with the floor. */
  readonly awaited: readonly Sid[];
}

export interface CensusOptions {
  /** False with `db.autocreate=false`. */
  readonly mayBeginEmpty: boolean;
  /** The epoch files of this server show that there was a leader. */
  readonly hadLeader: boolean;
}

type Voters = Pick<Electorate, "sid" | "voters" | "weightOf" | "isQuorum">;

interface Claim extends History {
  readonly holder: Sid;
}

export class Census {
  readonly #electorate: () => Voters;
  #mayBeginEmpty: boolean;
  /** What each voter has voted for last. Its own history is no better than that. */
  readonly #claims = new Map<Sid, Claim>();
  /** The other voters that have no data either. */
  readonly #empty = new Set<Sid>();
  readonly #absent = new Set<Sid>();
  /** The servers that have shown a history, and have not said since that they have none. */
  readonly #witnesses = new Set<Sid>();
  readonly #hadLeader: boolean;
  #isInitialized = false;
  #emptyQuorum: Sid[] = [];

  constructor(electorate: () => Voters, { mayBeginEmpty, hadLeader }: CensusOptions) {
    this.#electorate = electorate;
    this.#mayBeginEmpty = mayBeginEmpty;
    this.#hadLeader = hadLeader;
  }

  step(event: CensusEvent): void {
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

  get verdict(): Verdict {
    const anybody = { floor: NO_HISTORY, awaited: [] };
    if (this.#isInitialized) return anybody;
    const unheard = this.#unheard;
    const best = this.#best;
    if (unheard.length === 0 && best !== null) {
      const { holder, ...floor } = best;
      return { floor, awaited: [holder] };
    }
    const awaited = unheard.length > 0 ? unheard : [...this.#witnesses];
    const isFirstStart = awaited.length === 0;
    return isFirstStart && this.#mayBeginEmpty ? anybody : { floor: UNKNOWN_HISTORY, awaited };
  }

  /**
   * A quorum, this server included, whose members were without data at one moment. None if there
   * was no such moment, or if an operator has accepted the loss with the file `initialize`.
   */
  get emptyQuorum(): readonly Sid[] {
    if (this.#isInitialized) return [];
    const { sid, isQuorum } = this.#electorate();
    return this.#emptyQuorum.length === 0 && isQuorum(new Set([sid])) ? [sid] : this.#emptyQuorum;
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
    let best: Claim | null = null;
    for (const sid of this.#others) {
      const claim = this.#claims.get(sid);
      if (claim !== undefined && isAhead(claim, best ?? NO_HISTORY)) best = claim;
    }
    return best;
  }

  #notified(from: Sid, n: Notification, mayBeOld: boolean): void {
    const { sid, voters, isQuorum } = this.#electorate();
    if (from === sid || !voters.has(from)) return;
    // A voter that stands aside has the epoch −1. It hides its history, so it may have one.
    const showsHistory = n.zxid > 0n || n.peerEpoch > 0n || n.peerEpoch === -1n;
    if (showsHistory) this.#witnesses.add(from);
    if (mayBeOld) return;
    this.#absent.delete(from);
    // A vote of a server that leads or follows has the zxid of its election, not what it has now.
    if (n.state !== ServerState.looking) return void this.#empty.delete(from);
    if (!voters.has(n.leader)) return;
    // Before its first round, a server answers with zeros.
    const hasNone = n.zxid === UNTRUSTED_ZXID || (!showsHistory && n.electionEpoch > 0n);
    if (hasNone) {
      this.#mayBeginEmpty ||= n.zxid !== UNTRUSTED_ZXID; // it was allowed to begin empty
      this.#witnesses.delete(from);
      this.#empty.add(from);
      this.#claims.set(from, { ...NO_HISTORY, holder: from });
      const empty = new Set([sid, ...this.#empty]);
      if (isQuorum(empty)) this.#emptyQuorum = sorted(empty);
    } else if (showsHistory && n.zxid >= 0n && n.peerEpoch >= 0n) {
      if (n.leader === from) this.#empty.delete(from);
      this.#claims.set(from, { currentEpoch: n.peerEpoch, lastZxid: n.zxid, holder: n.leader });
    }
  }
}

const sorted = (sids: ReadonlySet<Sid>): Sid[] => [...sids].sort((a, b) => Number(a - b));
