// Tells a member whose role has ended whether a quorum has lost the same leader. It is then not cut
// off, and the next leader is about to come, so its clients may wait a little longer (quorum.md 7.12).
// It only listens to the notifications that the election and silence.ts cause anyway.

import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Notification } from "../../../codec/records/election.ts";
import { ServerState, type Vote } from "./election.ts";

/** A voter whose leader is silent says so once a second. */
const VALID_FOR: Millis = 1500;

/** A leader, and the epoch that it has established. */
type Reign = Pick<Vote, "leader" | "peerEpoch">;

/** Whether the sender looks for a leader, asks about its silent one, or has found the next. */
function hasLeft({ state, leader, peerEpoch }: Notification, reign: Reign): boolean {
  if (state === ServerState.looking) return true;
  // A vote has the old epoch until its server is synced in the new one (quorum.md 3.6).
  return peerEpoch > reign.peerEpoch || (peerEpoch === reign.peerEpoch && leader !== reign.leader);
}

export class Departures {
  readonly #reign: Reign;
  /** The voters whose last message says that they have left, with its time. */
  readonly #leftAt = new Map<Sid, Millis>();

  constructor(reign: Reign) {
    this.#reign = reign;
  }

  notified(voter: Sid, notification: Notification, now: Millis): void {
    if (hasLeft(notification, this.#reign)) this.#leftAt.set(voter, now);
    else this.#leftAt.delete(voter);
  }

  /** Those that have said so a moment ago. */
  voters(now: Millis): Sid[] {
    return [...this.#leftAt].filter(([, at]) => now - at < VALID_FOR).map(([voter]) => voter);
  }
}
