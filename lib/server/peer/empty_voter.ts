// A member from a start at which it may have forgotten writes until its first sync is durable. It
// gathers the facts for zab/election/empty_voter_check.ts, which decides whether the member may
// vote. While the member waits, it says for what, and looks for the file `initialize`, with which
// an operator ends the wait.

import { type EmptyStart, emptyStartText } from "../admin/empty_member.ts";
import { type Epoch, maxOf, type Sid, type Zxid } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { Config } from "../config/config.ts";
import type { Clock } from "../../ports.ts";
import { Question } from "../store/asking.ts";
import type { Emptiness } from "../store/emptiness.ts";
import type { Epochs } from "../store/store.ts";
import {
  candidacyOf,
  EmptyVoterCheck,
  type EmptyVoterEvent,
  NO_HISTORY,
} from "../zab/election/empty_voter_check.ts";
import { type Electorate, type EmptyVote, historyOf, type Vote } from "../zab/election/election.ts";
import { type History, isAhead } from "../zab/leader/discovery.ts";

const LOOK_EVERY: Millis = 1000;
/** A voter that runs answers an abstention, or repeats its own, within 2 s. */
const SILENT_AFTER: Millis = 6000;

export interface EmptyVoterPorts {
  readonly newClock: () => Clock;
  readonly note: Trace["note"];
  readonly emptiness: Pick<Emptiness, "lookForInitialize" | "lacksLogs" | "hasHole">;
}

/** The member that may have forgotten writes. */
export interface EmptyMember {
  electorate(): Electorate;
  /** It looks for a leader, and has no candidate that it may vote for. */
  abstains(): boolean;
  floorChanged(floor: History): void;
  /** Reads the disk again, as a start does, if files have come since. True if so. */
  readsLateFiles(): boolean;
  /** It has become a candidate with another epoch, so a running election must begin again. */
  epochChanged(): void;
}

export class EmptyVoter {
  readonly #ports: EmptyVoterPorts;
  readonly #config: Config;
  readonly #member: EmptyMember;
  readonly #check: EmptyVoterCheck;
  readonly #clock: Clock;
  readonly #initialize: Question;
  readonly #kept: History;
  readonly #heardAt = new Map<Sid, Millis>();
  /** The wait that the log has told of last. */
  #told = "";
  /** The same for the latest look. A wait is told when two looks in a row have found it. */
  #found = "";
  #isStopped = false;

  constructor(
    ports: EmptyVoterPorts,
    config: Config,
    disk: Epochs & { readonly lastZxid: Zxid },
    member: EmptyMember,
  ) {
    this.#ports = ports;
    this.#config = config;
    this.#member = member;
    const { lacksLogs, hasHole } = ports.emptiness;
    // An epoch tells that logs are missing, also if no txn is left. A tree that lacks txns in the
    // middle has none, so that it beats no whole one.
    const currentEpoch = hasHole ? 0n : maxOf(disk.current, lacksLogs ? 1n : 0n);
    this.#kept = { currentEpoch, lastZxid: disk.lastZxid };
    this.#check = new EmptyVoterCheck(() => member.electorate(), {
      mayBeginEmpty: config.dbAutocreate,
      hadLeader: disk.accepted > 0n,
      kept: this.#kept,
    });
    this.#clock = ports.newClock();
    this.#initialize = new Question((_, answered) =>
      ports.emptiness.lookForInitialize((isThere) => {
        if (isThere) this.#initialized();
        answered();
      })
    );
    this.#lookLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#clock.wakeAt(null, () => {});
  }

  /** The least history of a candidate that this member votes for. */
  get floor(): History {
    return this.#check.verdict.floor;
  }

  get terms(): EmptyVote {
    return { floor: this.floor, kept: this.#kept };
  }

  /** The epoch of its own vote. With 0, each member that has had a leader is preferred. */
  get epoch(): Epoch {
    return this.#check.isInitialized ? candidacyOf(this.#kept).currentEpoch : 0n;
  }

  /** Null unless it waits for other members or for an operator. */
  get wait(): EmptyStart | null {
    if (!this.#member.abstains()) return null;
    const { floor, awaited: sids, isForLogs } = this.#check.verdict;
    if (!isAhead(floor, NO_HISTORY)) return null;
    if (isForLogs) return { state: this.#check.isInitialized ? "yields" : "logs", sids };
    return { state: isAhead(this.#kept, NO_HISTORY) ? "lacks" : "waits", sids };
  }

  step(event: EmptyVoterEvent): void {
    if (this.#isStopped) return;
    if (event.type === "notified" && this.#member.electorate().voters.has(event.from)) {
      this.#heardAt.set(event.from, this.#clock.now().mono);
    }
    const before = this.floor;
    this.#check.step(event);
    const { floor } = this;
    if (isAhead(floor, before) || isAhead(before, floor)) this.#member.floorChanged(floor);
  }

  /** Whether this member may help that leader to its quorum. Otherwise it only copies the data. */
  backs(vote: Vote): boolean {
    const { floor } = this;
    return !isAhead(floor, NO_HISTORY) || !isAhead(floor, historyOf(vote));
  }

  /** Whether it takes part in elections as a server of a new ensemble does. */
  get votesForAnybody(): boolean {
    return this.#member.electorate().isVoter && !isAhead(this.floor, NO_HISTORY);
  }

  /** This member has found a leader. Warns if that leader may lack writes. */
  warnOfMissingWrites(vote: Vote): EmptyStart | null {
    const sids = this.backs(vote) ? this.#check.missing : [];
    if (sids.length === 0) return null;
    const voted = { state: "voted", sids } as const;
    this.#warn(voted);
    return voted;
  }

  #lookLater(): void {
    this.#clock.wakeAt(this.#clock.now().mono + LOOK_EVERY, () => {
      this.#lookLater();
      const { wait } = this;
      const before = this.#found;
      this.#found = wait === null ? "" : `${wait.state} ${wait.sids}`;
      if (wait === null) return;
      this.#giveUpSilent();
      this.#initialize.renew();
      if (this.#found !== before || this.#found === this.#told) return;
      this.#told = this.#found;
      this.#warn(wait);
    });
  }

  /** The connection to a frozen or powerless machine stays open. */
  #giveUpSilent(): void {
    for (const [sid, at] of this.#heardAt) {
      if (this.#clock.now().mono - at >= SILENT_AFTER) this.step({ type: "absent", sid });
    }
  }

  #initialized(): void {
    if (this.#isStopped || this.votesForAnybody || this.#check.isInitialized) return;
    // A new epoch on top of logs that were never read would mix two histories.
    if (this.#member.readsLateFiles()) return;
    const text = "found the file initialize: this server votes for the best data that is present";
    this.#ports.note("info", "election", text);
    this.step({ type: "initialized" });
    if (this.epoch > 0n) this.#member.epochChanged();
  }

  #warn(start: EmptyStart): void {
    const { reason, advice: hint } = emptyStartText(start, "this server", this.#config.dataDir);
    this.#ports.note("warn", "election", reason, { hint });
  }
}
