// Elections as rounds (quorum.md 3): who voted for whom, in which order, and why the round ended. A
// round ends when a quorum has agreed and the 200 ms have passed in which a better vote could have
// come, or when a server joins a leader that others already follow.

import type { Sid } from "../../../base/ids.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { ServerState } from "../../../server/zab/election/election.ts";
import type { Connection } from "../connection.ts";
import type { ElectionIncident, ElectionVote } from "../message.ts";
import type { Side } from "../packets/piece.ts";
import { stateName } from "../protocols/election.ts";
import type { CaptureState } from "../state.ts";
import { added } from "./findings/finding.ts";

/** Servers wait 200 ms for a better vote; captures add less than 50 ms to that. */
const SETTLED_NS = 250e6;
/** A server that repeats its vote this long after the last change has no quorum yet. */
const REPEATED_NS = 150e6;
const ABANDONED_NS = 70e9;
/** A search that takes longer lacks a quorum. */
export const LONG_SEARCH_NS = 3e9;
const VOTES_MAX = 1000;
const ROUNDS_MAX = 256;

/** The votes of one server in one round. */
interface Search {
  readonly first: ElectionVote;
  last: number;
  /** The server has since shown that it has a leader, or has voted in another round. */
  isOver: boolean;
}

interface Round {
  readonly round: bigint;
  readonly from: number;
  readonly votes: ElectionVote[];
  /** Last vote of each server that looks for a leader, and of each that has one. */
  readonly looking: Map<Sid, ElectionVote>;
  readonly settled: Map<Sid, ElectionVote>;
  /** The same as `looking` for servers whose sid is not known, by address. */
  readonly unnamed: Map<string, ElectionVote>;
  /** By sid, or else by address. */
  readonly searches: Map<Sid | string, Search>;
  /** When a vote changed last. */
  last: number;
  /** A server has repeated its vote since then, so there was no quorum yet. */
  isOpen: boolean;
}

export class Elections {
  readonly #state: CaptureState;
  readonly #rounds = new Map<bigint, Round>();
  /** The last vote of each server, with its round. */
  readonly #lastVotes = new Map<Sid, string>();
  /** When each learner last reached a leader. Votes from before that may be decoded later. */
  readonly #reached = new Map<Sid | null, number>();
  readonly #report: (incident: ElectionIncident) => void;
  #decided = { round: 0n, time: -Infinity };
  /** Leader of the election that ended last. */
  lastLeader: Sid | null = null;

  constructor(state: CaptureState, report: (incident: ElectionIncident) => void) {
    this.#report = report;
    this.#state = state;
  }

  /** What a server sends is its own vote. */
  notification(conn: Connection, side: Side, sent: Notification, time: number): void {
    const { members } = this.#state;
    const sid = members.sidOf(conn, side) ?? this.#nameByElimination(conn, side, sent);
    const vote: ElectionVote = {
      sid,
      from: conn.names[side],
      state: stateName(sent.state),
      leader: sent.leader,
      zxid: sent.zxid,
      peerEpoch: sent.peerEpoch,
      time,
    };
    if (sent.state !== ServerState.looking) return this.#settled(vote, sid, time);
    // A server that has not begun to vote answers observers with round 0, which is no election.
    if (sent.electionEpoch === 0n) return;
    // An observer is sent the last result with the present round (quorum.md 2.4 rule 1).
    const receiver = members.sidOf(conn, (side ^ 1) as Side);
    if (receiver !== null && members.observers.has(receiver)) return;
    if (sid === null) members.voted(conn, side, sent.leader);
    this.#looking(vote, sid, sent.electionEpoch, time);
  }

  /** Finds out who sent a notification over a connection whose greeting was not captured. */
  #nameByElimination(conn: Connection, side: Side, sent: Notification): Sid | null {
    const { members } = this.#state;
    let sid = sent.state === ServerState.leading ? sent.leader : null;
    const receiver = members.sidOf(conn, (side ^ 1) as Side);
    if (sid === null && receiver !== null && members.voters.size > 0) {
      // The listener is named by its port. Of two servers the one with the higher sid dials
      // (quorum.md 1.3), so on the port of the last but one only the last is left.
      const higher = [...members.known].filter((one) => one > receiver);
      if (higher.length === 1) [sid] = higher;
    }
    if (sid !== null) {
      conn.sids[side] = sid;
      members.runsAt(conn.names[side], sid);
    }
    return sid;
  }

  #looking(vote: ElectionVote, sid: Sid | null, round: bigint, time: number): void {
    if (sid !== null && vote.leader < 0n) this.#state.members.observers.add(sid);
    // Every new connection repeats the last message, however old (quorum.md 1.7).
    const key = `${round} ${vote.leader} ${vote.zxid} ${vote.peerEpoch}`;
    if (sid !== null && this.#lastVotes.get(sid) === key && !this.#rounds.has(round)) return;
    if (sid !== null) this.#lastVotes.set(sid, key);
    let found = this.#rounds.get(round);
    if (found === undefined) {
      found = {
        round,
        from: time,
        votes: [],
        looking: new Map(),
        settled: new Map(),
        unnamed: new Map(),
        searches: new Map(),
        last: time,
        isOpen: false,
      };
      if (this.#rounds.size >= ROUNDS_MAX) {
        const [oldest] = this.#rounds.values();
        this.#finish(oldest, null, [], "given up: too many rounds at a time", time);
      }
      this.#rounds.set(round, found);
      this.lastLeader = null;
    }
    const seeker = sid ?? vote.from;
    this.#endSearches(seeker);
    const first = found.searches.get(seeker)?.first ?? vote;
    found.searches.set(seeker, { first, last: time, isOver: false });
    const before = sid === null ? found.unnamed.get(vote.from) : found.looking.get(sid);
    if (before !== undefined && isSame(before, vote)) {
      const isLate = time - found.last > REPEATED_NS;
      if (isLate && (sid === null || !this.#state.members.observers.has(sid))) found.isOpen = true;
      return;
    }
    if (sid !== null) found.settled.delete(sid); // it no longer has that leader
    if (sid === null) found.unnamed.set(vote.from, vote);
    else found.looking.set(sid, vote);
    found.last = time;
    found.isOpen = false;
    if (found.votes.length < VOTES_MAX) found.votes.push(vote);
  }

  #endSearches(seeker: Sid | string): void {
    for (const { searches } of this.#rounds.values()) {
      const search = searches.get(seeker);
      if (search !== undefined) search.isOver = true;
    }
  }

  /** A server that has a leader sends this, mostly in reply to one that looks for a leader. */
  #settled(vote: ElectionVote, sid: Sid | null, time: number): void {
    this.#endSearches(sid ?? vote.from);
    if (sid === null) return;
    for (const round of this.#rounds.values()) {
      const before = round.settled.get(sid);
      if (before === undefined || !isSame(before, vote)) {
        round.settled.set(sid, vote);
        if (round.votes.length < VOTES_MAX) round.votes.push(vote);
      }
      const same = [...round.settled].filter(([, one]) => one.leader === vote.leader);
      const isLed = round.settled.get(vote.leader)?.state === "LEADING";
      if (!isLed || !this.#isQuorum(same.map(([one]) => one))) continue;
      const supporters = same.map(([one]) => one).sort(bySid);
      const why = `${supporters.join(", ")} said that ${vote.leader} leads`;
      // The votes of the supporters may be old ones, which every new connection repeats.
      const isInquiry = round.unnamed.size > 0 ||
        [...round.looking.keys()].some((one) => !supporters.includes(one));
      this.#finish(round, vote.leader, supporters, why, time, isInquiry);
    }
  }

  /** Ends the rounds that are decided. */
  tick(time: number): void {
    for (const round of this.#rounds.values()) {
      const quiet = time - round.last;
      if (quiet < SETTLED_NS) continue;
      if (!this.#isUndecided(round) && this.#finishIfAgreed(round, time)) continue;
      if (quiet > ABANDONED_NS) {
        this.#finish(round, null, [], withoutResult(round), time);
      }
    }
  }

  /**
   * A leader announced a new epoch: the learner port shows that an election is over and who won it,
   * even if votes are missing in the capture. `leader` is null when its sid is not known.
   */
  followed(leader: Sid | null, time: number): void {
    const rounds = [...this.#rounds.values()];
    if (rounds.filter((round) => this.#finishIfAgreed(round, time)).length > 0) return;
    const last = rounds.reduce<Round | null>(
      (a, b) => a === null || b.round > a.round ? b : a,
      null,
    );
    if (last === null) return;
    // A member that has just started votes in round 1, and then joins the round of the others.
    const decided = this.#decided;
    const isStale = last.round < decided.round && time - decided.time < ABANDONED_NS;
    if (isStale) return void this.#rounds.delete(last.round);
    const votes = [...last.looking.values(), ...last.unnamed.values()];
    const winner = leader ?? votes[0].leader;
    if (winner < 0n || (leader === null && votes.some((vote) => vote.leader !== winner))) return;
    const why = `server.${winner} announced the next epoch`;
    this.#finish(last, winner, this.#supportersOf(winner, last), why, time);
  }

  /** A leader has answered this learner. */
  reached(learner: Sid, time: number): void {
    added(this.#reached, learner, time, () => 0);
  }

  /** A learner has reached the leader of a running epoch. That ends its search. */
  rejoined(learner: Sid | null, leader: Sid | null, time: number): void {
    if (learner === null || leader === null) return;
    for (const round of this.#rounds.values()) {
      // The leader's own vote in this round may be an old one that a new connection has repeated.
      const isLooking = round.looking.has(leader) && !round.settled.has(leader);
      if (!round.looking.has(learner) || isLooking) continue;
      this.#finish(round, leader, [leader], `it reached ${leader}, which leads`, time, true);
    }
  }

  #finishIfAgreed(round: Round, time: number): boolean {
    const best = this.#agreed(round);
    if (best === null) return false;
    const [leader, supporters] = best;
    // The next packet of the capture may come much later.
    const settled = Math.min(time, round.last + SETTLED_NS);
    this.#finish(round, leader, supporters, reasonOf(round, leader, supporters), settled);
    return true;
  }

  end(time: number): void {
    for (const round of this.#rounds.values()) {
      if (this.#isUndecided(round)) {
        this.#finish(round, null, [], "still undecided when the capture ended", time);
      } else if (!this.#finishIfAgreed(round, time)) {
        this.#finish(round, null, [], withoutResult(round), time);
      }
    }
  }

  /** The number of voters is unknown, and servers that look like a quorum keep asking. */
  #isUndecided(round: Round): boolean {
    return round.isOpen && this.#state.members.voters.size === 0;
  }

  #agreed(round: Round): [Sid, Sid[]] | null {
    const votes = [...round.looking.values(), ...round.unnamed.values()];
    for (const leader of new Set(votes.map((vote) => vote.leader))) {
      const supporters = this.#supportersOf(leader, round);
      if (this.#isQuorum(supporters)) return [leader, supporters];
    }
    return null;
  }

  /** The voters that vote for a server. */
  #supportersOf(leader: Sid, round: Round): Sid[] {
    const supporters = [...round.looking].flatMap(([sid, vote]) =>
      vote.leader === leader ? [sid] : []
    );
    // A server that others vote for votes for itself. If it was not heard under its name, it counts
    // for the unnamed voter: that is the server, or another one that makes the quorum larger.
    const isUnnamed = [...round.unnamed.values()].some((vote) => vote.leader === leader);
    if (isUnnamed && !round.looking.has(leader)) supporters.push(leader);
    // A server that does not vote also repeats the votes that it heard.
    const { electorate } = this.#electorate();
    return supporters.filter((sid) => electorate.has(sid)).sort(bySid);
  }

  /** The servers that vote, and the least number that there must be. */
  #electorate(): { electorate: ReadonlySet<Sid>; size: number } {
    const { voters, known, observers } = this.#state.members;
    if (voters.size > 0) return { electorate: voters, size: voters.size };
    const electorate = new Set([...known].filter((sid) => !observers.has(sid)));
    // An election has at least two servers, captured or not.
    return { electorate, size: Math.max(2, electorate.size) };
  }

  #isQuorum(sids: readonly Sid[]): boolean {
    const { weighted } = this.#state.members;
    if (weighted !== null) return weighted.holds(sids);
    const { electorate, size } = this.#electorate();
    return sids.filter((sid) => electorate.has(sid)).length * 2 > size;
  }

  #finish(
    round: Round,
    leader: Sid | null,
    supporters: readonly Sid[],
    why: string,
    time: number,
    isInquiry = false,
  ): void {
    this.#rounds.delete(round.round);
    if (leader !== null) [this.lastLeader, this.#decided] = [leader, { round: round.round, time }];
    // An observer that asks who leads is no election.
    const { observers } = this.#state.members;
    const asking = [...round.looking.values(), ...round.unnamed.values()];
    if (asking.every(({ sid, leader }) => leader < 0n || (sid !== null && observers.has(sid)))) {
      return;
    }
    const unanswered = leader === null ? unansweredIn(round, this.#reached) : undefined;
    if (unanswered === null) return;
    const isVoid = leader !== null &&
      [...this.#rounds.values()].some((later) =>
        later.round > round.round && later.looking.has(leader)
      );
    this.#report({
      type: "election",
      time,
      round: round.round,
      from: round.from,
      leader,
      votes: round.votes,
      supporters,
      why,
      ...unanswered === undefined ? {} : { unanswered },
      ...isVoid ? { isVoid } : {},
      ...isInquiry ? { isInquiry } : {},
      ...leader !== null && time > round.last + SETTLED_NS ? { isSeenLate: true } : {},
    });
  }
}

/**
 * A server is known to lack a leader only until its last vote: it may find one outside the capture.
 * Null if every server has soon left the round.
 */
function unansweredIn(
  { from, searches }: Round,
  reached: ReadonlyMap<Sid | null, number>,
): ElectionIncident["unanswered"] | null {
  const open = [...searches.values()].filter(({ first, last, isOver }) => {
    const hasLeft = isOver || (reached.get(first.sid) ?? -Infinity) >= last;
    return !hasLeft || last - first.time >= LONG_SEARCH_NS;
  });
  if (open.length === 0) return null;
  const until = open.reduce((latest, { last }) => Math.max(latest, last), from);
  // A server repeats its vote after twice the time, so one that still looks votes in the later half.
  const late = open.filter(({ last }) => last - from >= until - last);
  const votes = late.map(({ first }) => first);
  return { votes, from: votes.reduce((first, { time }) => Math.min(first, time), until), until };
}

/** Without a quorum of votes, a server may still have been told who leads. */
function withoutResult({ settled }: Round): string {
  const told = [...settled].map(([sid, { leader }]) => `${sid} said that ${leader} leads`);
  return told.length > 0 ? told.sort().join(", ") : "no result was found";
}

const bySid = (a: Sid, b: Sid): number => a < b ? -1 : 1;

const isSame = (a: ElectionVote, b: ElectionVote): boolean =>
  a.leader === b.leader && a.zxid === b.zxid && a.peerEpoch === b.peerEpoch && a.state === b.state;

/** What made the winner's vote better than the others', by the order of votes (quorum.md 3.3). */
function reasonOf(round: Round, leader: Sid, supporters: readonly Sid[]): string {
  const quorum = `${supporters.join(", ")} voted for ${leader}`;
  const winner = round.votes.find((vote) => vote.leader === leader);
  const own = round.votes.filter((vote) => vote.sid === vote.leader && vote.leader !== leader);
  if (winner === undefined || own.length === 0) return quorum;
  const epoch = own.every((vote) => vote.peerEpoch < winner.peerEpoch);
  if (epoch) return `${quorum}: its epoch ${winner.peerEpoch} is the newest`;
  const zxid = own.every((vote) =>
    vote.peerEpoch < winner.peerEpoch ||
    (vote.peerEpoch === winner.peerEpoch && vote.zxid < winner.zxid)
  );
  if (zxid) return `${quorum}: its zxid 0x${winner.zxid.toString(16)} is the newest`;
  const isEqual = own.some((vote) =>
    vote.peerEpoch === winner.peerEpoch && vote.zxid === winner.zxid && vote.leader < leader
  );
  return isEqual ? `${quorum}: of equal histories it has the highest id` : quorum;
}
