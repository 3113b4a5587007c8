// A member from its start on an empty disk until its first sync is durable. It gathers the facts for
// zab/election/census.ts, which decides whether the member may vote. While the member waits, it says
// for whom, and looks for the file `initialize`, with which an operator ends the wait.

import { type EmptyStart, emptyStartText } from "../admin/empty_member.ts";
import type { Epoch } from "../base/ids.ts";
import type { Config } from "../config/config.ts";
import type { Clock, Millis, Trace } from "../ports.ts";
import { Question } from "../store/asking.ts";
import type { Emptiness } from "../store/emptiness.ts";
import type { LostLogs } from "../store/lost_logs.ts";
import type { Epochs } from "../store/store.ts";
import { Census, type CensusEvent, NO_HISTORY } from "../zab/election/census.ts";
import { type Electorate, historyOf, type Vote } from "../zab/election/election.ts";
import { type History, isAhead } from "../zab/leader/discovery.ts";

const LOOK_EVERY: Millis = 1000;

export interface EmptyVoterPorts {
  readonly newClock: () => Clock;
  readonly note: Trace["note"];
  readonly emptiness: Pick<Emptiness, "lookForInitialize">;
  readonly lostLogs: Pick<LostLogs, "record">;
}

/** The member that has no data. */
export interface EmptyMember {
  electorate(): Electorate;
  /** It looks for a leader, and has no candidate that it may vote for. */
  abstains(): boolean;
  floorChanged(floor: History): void;
}

export class EmptyVoter {
  readonly #ports: EmptyVoterPorts;
  readonly #config: Config;
  readonly #member: EmptyMember;
  readonly #census: Census;
  readonly #clock: Clock;
  readonly #initialize: Question;
  /** Above 0, it shows that the member has had data. Otherwise it may be a new member. */
  readonly #lastEpoch: Epoch;
  /** The wait that the log has told of last. */
  #told = "";
  /** The same for the latest look. A wait is told when two looks in a row have found it. */
  #found = "";
  #isStopped = false;

  constructor(ports: EmptyVoterPorts, config: Config, epochs: Epochs, member: EmptyMember) {
    this.#ports = ports;
    this.#config = config;
    this.#member = member;
    this.#lastEpoch = epochs.current;
    const options = { mayBeginEmpty: config.dbAutocreate, hadLeader: epochs.accepted > 0n };
    this.#census = new Census(() => member.electorate(), options);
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
    return this.#census.verdict.floor;
  }

  /** Null unless it waits for other members or for an operator. */
  get wait(): EmptyStart | null {
    if (!this.#member.abstains()) return null;
    const { floor, awaited } = this.#census.verdict;
    return isAhead(floor, NO_HISTORY) ? { state: "waits", sids: awaited } : null;
  }

  step(event: CensusEvent): void {
    if (this.#isStopped) return;
    const before = this.floor;
    this.#census.step(event);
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

  /**
   * This member has found a leader. Warns if that leader may lack writes. A loss of which this
   * member is sure goes on its disk, and a doubt is returned. Fault DISK.
   */
  warnOfMissingWrites(vote: Vote): EmptyStart | null {
    const lost = this.#lastEpoch > 0n ? this.#census.emptyQuorum : [];
    if (lost.length > 0) {
      this.#ports.lostLogs.record(lost, this.#lastEpoch);
      this.#warn({ state: "lost", sids: lost });
      return null;
    }
    const sids = this.backs(vote) ? this.#census.missing : [];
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
      this.#found = wait === null ? "" : `members ${wait.sids}`;
      if (wait === null) return;
      this.#initialize.renew();
      if (this.#found !== before || this.#found === this.#told) return;
      this.#told = this.#found;
      this.#warn(wait);
    });
  }

  #initialized(): void {
    if (this.#isStopped || this.votesForAnybody) return;
    this.#ports.note("info", "election", "found the file initialize: this server votes now");
    this.step({ type: "initialized" });
  }

  #warn(start: EmptyStart): void {
    const { reason, advice: hint } = emptyStartText(start, "this server", this.#config.dataDir);
    this.#ports.note("warn", "election", reason, { hint });
  }
}
