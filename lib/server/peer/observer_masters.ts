// Decides which member a zkpeer observer connects to (quorum.md 6.9). Without `observerMasterPort`
// it is the leader. With it, the observer tries one follower after another, in a random order. If
// none of them serves it for a while, it connects to the leader. An operator can choose the next
// member.
//
// Must agree with QuorumPeer.findLearnerMaster and ObserverBean.setLearnerMaster, except that Java's
// observers never go to the leader.

import type { Address } from "../../base/address.ts";
import type { Sid } from "../../base/ids.ts";
import type { Random } from "../../base/random.ts";
import type { Config, Membership } from "../config/config.ts";
import { observerMasterAddresses, quorumAddresses, votersOf } from "./settings.ts";

/**
 * Each follower is tried this many times before the leader. After a start, followers may not be
 * synced yet.
 */
const ROUNDS = 5;

export interface Master {
  readonly sid: Sid;
  readonly addresses: readonly Address[];
}

export class ObserverMasters {
  readonly #config: Config;
  readonly #random: Random;
  /**
   * The followers that were tried in this round, and the rounds since this observer was last
   * served.
   */
  readonly #tried = new Set<Sid>();
  #rounds = 0;
  #wanted: Sid | null = null;
  #leader: Sid | null = null;

  constructor(config: Config, random: Random) {
    this.#config = config;
    this.#random = random;
  }

  /** Connects to this voter next. False: there is no such voter, or the observer has no choice. */
  prefer(sid: Sid, membership: Membership): boolean {
    if (this.#config.observerMasterPort === 0 || !votersOf(membership).includes(sid)) return false;
    this.#wanted = sid;
    return true;
  }

  /** The member that was chosen last serves this observer. */
  served(): void {
    this.#tried.clear();
    this.#rounds = 0;
  }

  choose(leader: Sid, membership: Membership): Master {
    // The old leader is tried last, because its machine may be dead.
    if (this.#leader !== null && this.#leader !== leader) this.#tried.add(this.#leader);
    this.#leader = leader;
    const wanted = this.#wanted;
    this.#wanted = null;
    const sid = this.#config.observerMasterPort === 0 ? leader : wanted ??
      this.#nextFollower(votersOf(membership).filter((voter) => voter !== leader)) ?? leader;
    const addresses = sid === leader
      ? quorumAddresses(membership, leader)
      : observerMasterAddresses(this.#config, membership, sid);
    return { sid, addresses };
  }

  /** Null: try the leader. */
  #nextFollower(followers: readonly Sid[]): Sid | null {
    let left = followers.filter((sid) => !this.#tried.has(sid));
    if (left.length === 0) {
      left = [...followers];
      this.#tried.clear();
      this.#rounds += 1;
    }
    if (left.length === 0 || this.#rounds === ROUNDS) {
      this.#rounds = 0;
      return null;
    }
    const sid = left[this.#random.below(left.length, "observer's master")];
    this.#tried.add(sid);
    return sid;
  }
}
