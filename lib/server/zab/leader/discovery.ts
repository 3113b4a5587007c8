// Discovery: how a new epoch is chosen and promised (quorum.md 5.4). The leader's half counts which
// members have connected and which have accepted the epoch. The learner's half compares three
// epochs. Neither sends anything: leader.ts and learner.ts do, after the promise is on disk
// (quorum.md 14.1).
//
// Must agree with Java's Leader.getEpochToPropose and waitForEpochAck, and with
// Learner.registerWithLeader.

import { assert } from "../../../base/assert.ts";
import type { Epoch, Sid, Zxid } from "../../../base/ids.ts";
import type { QuorumRule } from "../quorums.ts";

/** The history of a member before this leader: its current epoch, then its last zxid. */
export interface History {
  readonly currentEpoch: Epoch;
  readonly lastZxid: Zxid;
}

/** The zxid of an untrusted database, which takes no part in decisions (quorum.md 9.4). */
export const UNTRUSTED_ZXID: Zxid = -1n;
/**
 * In ACKEPOCH: the learner had accepted the epoch before, so this answer does not count (quorum.md
 * 5.4).
 */
export const ALREADY_ACCEPTED: Epoch = -1n;

/** True when `a` is ahead of `b`. A learner that is ahead must not follow `b`. */
export const isAhead = (a: History, b: History): boolean =>
  a.currentEpoch > b.currentEpoch ||
  (a.currentEpoch === b.currentEpoch && a.lastZxid > b.lastZxid);

/** The leader's half. Only the committed configuration counts here (quorum.md 8.7). */
export class Discovery {
  readonly #sid: Sid;
  readonly #rule: QuorumRule;
  readonly #own: History;
  readonly #connected = new Set<Sid>();
  readonly #accepted = new Set<Sid>();
  #next: Epoch = -1n;
  #isDecided = false;
  #isAgreed = false;

  constructor(sid: Sid, rule: QuorumRule, own: History) {
    this.#sid = sid;
    this.#rule = rule;
    this.#own = own;
  }

  /** The new epoch, once a quorum including the leader has connected; null before. */
  get epoch(): Epoch | null {
    return this.#isDecided ? this.#next : null;
  }

  /** True once a quorum including the leader has accepted the new epoch. */
  get isAgreed(): boolean {
    return this.#isAgreed;
  }

  /**
   * A server has connected, whose accepted epoch is `acceptedEpoch`. Returns true when that decides
   * the new epoch, which must then be on disk before it is sent. An observer does not count for the
   * decision, but the new epoch must still be above the one it has accepted. The epochs of unknown
   * servers are ignored (Java counts them).
   */
  connected(sid: Sid, acceptedEpoch: Epoch, isObserver = false): boolean {
    if (this.#isDecided) return false;
    const isMember = this.#rule.membership.members.has(sid);
    if (isMember && acceptedEpoch >= this.#next) this.#next = acceptedEpoch + 1n;
    if (!isObserver && this.#counts(sid)) this.#connected.add(sid);
    this.#isDecided = this.#connected.has(this.#sid) && this.#rule.holds(this.#connected);
    return this.#isDecided;
  }

  /** The leader itself may be a voter of the last-seen configuration only. */
  #counts(sid: Sid): boolean {
    return sid === this.#sid || this.#rule.isVoter(sid);
  }

  /**
   * A learner that disconnects before the epoch is decided no longer counts: it has promised
   * nothing.
   */
  disconnected(sid: Sid): void {
    if (!this.#isDecided && sid !== this.#sid) this.#connected.delete(sid);
  }

  /**
   * A learner has accepted the epoch. "ahead": it has transactions that the leader lacks and must
   * be refused; "agreed": it completed the quorum; "noted" otherwise. Answers after the quorum are
   * not compared.
   */
  accepted(sid: Sid, history: History): "noted" | "agreed" | "ahead" {
    assert(this.#isDecided, "an epoch is accepted only after it was proposed");
    if (this.#isAgreed) return "noted";
    if (history.currentEpoch !== ALREADY_ACCEPTED) {
      if (isAhead(history, this.#own)) return "ahead";
      if (this.#counts(sid) && history.lastZxid !== UNTRUSTED_ZXID) this.#accepted.add(sid);
    }
    this.#isAgreed = this.#accepted.has(this.#sid) && this.#rule.holds(this.#accepted);
    return this.#isAgreed ? "agreed" : "noted";
  }
}

/** What a learner must do about a proposed epoch. */
export type Acceptance =
  /** Write acceptedEpoch, then answer with the current epoch. */
  | { readonly answer: "promise"; readonly reported: Epoch }
  /** Answer at once with −1; this answer does not count. */
  | { readonly answer: "repeat"; readonly reported: Epoch }
  | { readonly answer: "refuse" };

/** The learner's half: compares `proposed` from LEADERINFO with our epoch files (quorum.md 5.4). */
export function judgeEpoch(proposed: Epoch, accepted: Epoch, current: Epoch): Acceptance {
  if (proposed > accepted) return { answer: "promise", reported: current };
  if (proposed === accepted) return { answer: "repeat", reported: ALREADY_ACCEPTED };
  return { answer: "refuse" };
}
