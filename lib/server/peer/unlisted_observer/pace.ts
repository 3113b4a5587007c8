// Limits what an unlisted observer costs the leader. A Java leader queues packets for a learner
// without limit, as long as the learner answers a ping now and then. So the observer measures its
// own lag, and leaves.
//
// It sends probes whose answers wait in that same queue. An answer proves that the observer has
// read everything that was queued before the probe was sent. No clock of another machine is
// involved.

import { Deque } from "../../../base/deque.ts";
import type { Zxid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";

/** The leader holds the writes of at most this time for an unlisted observer that is synced. */
export const LAG_MAX: Millis = 10_000;
export const PROBE_MS: Millis = 1000;
/** A hold counts from the leader's last packet. So with clients the observer probes more often. */
export const PROBE_FOR_CLIENTS_MS: Millis = 250;
/** After waiting this long for its leader, the observer asks the voters for a newer one. */
const OVERDUE_MS: Millis = 1000;

/** The lag of one visit to a leader. */
export class Pace {
  readonly #syncMaxMs: Millis;
  /** When the probes were sent that have no answer yet. */
  readonly #probes = new Deque<Millis>();
  #deadline: Millis;
  #levelAt: Millis;
  #isSyncing = true;
  /** The txn whose way to the disk is timed. */
  #logging: { readonly zxid: Zxid; readonly since: Millis } | null = null;

  /** A learner may send no probe during its sync. So that has a limit of its own. */
  constructor(now: Millis, syncMaxMs: Millis) {
    this.#syncMaxMs = syncMaxMs;
    this.#deadline = now + syncMaxMs;
    this.#levelAt = now;
  }

  /** The observer is behind if no answer comes until then. */
  get deadline(): Millis {
    return this.#deadline;
  }

  /** Once it is synced, the observer has all that the leader committed before this time. */
  get levelAt(): Millis {
    return this.#levelAt;
  }

  /** Whether a probe or the sync takes so long that the leader may be gone. */
  isOverdue(now: Millis): boolean {
    const since = this.#probes.first() ?? (this.#isSyncing ? this.#levelAt : now);
    return now - since >= OVERDUE_MS;
  }

  probed(now: Millis): void {
    this.#probes.push(now);
    if (now + LAG_MAX > this.#deadline) return;
    this.#deadline = now + LAG_MAX;
    this.#isSyncing = false;
  }

  answered(): void {
    const sent = this.#probes.shift();
    if (sent === undefined) return;
    this.#levelAt = sent;
    this.#deadline = sent + LAG_MAX;
    this.#isSyncing = false;
  }

  logged(appended: Zxid, durable: Zxid, now: Millis): void {
    if (this.#logging !== null && durable < this.#logging.zxid) return;
    this.#logging = durable < appended ? { zxid: appended, since: now } : null;
  }

  /** Why the observer must leave, or null. */
  whyBehind(now: Millis): string | null {
    const behind = `${LAG_MAX / 1000} s behind the leader`;
    if (now - (this.#logging?.since ?? now) >= LAG_MAX) return `its disk is ${behind}`;
    if (now < this.#deadline) return null;
    if (!this.#isSyncing) return `it is ${behind}: the link or one of its ends is too slow`;
    return `the sync took more than ${this.#syncMaxMs / 1000} s; raise initLimit if the leader ` +
      "has memory for the writes of a longer time";
  }
}

/** How a visit to a leader went. */
export interface Visit {
  readonly lastedMs: Millis;
  /** For how long the observer was synced. */
  readonly servedMs: Millis;
  readonly tookSnapshot: boolean;
  readonly wasBehind: boolean;
}

const SHORT_VISIT: Millis = 2000;
export const RETRY_MIN: Millis = 100;
const RETRY_MAX: Millis = 10_000;
const PAUSE_MIN: Millis = 2000;
/** The longest pause. An observer that stays for as long begins again with the shortest. */
export const PAUSE_MAX: Millis = 300_000;

/** The pauses between visits. They grow with each visit that was costly for the leader. */
export class Pauses {
  #retry: Millis = 0;
  #pause: Millis = 0;
  #hadSnapshot = false;

  after({ lastedMs, servedMs, tookSnapshot, wasBehind }: Visit): Millis {
    if (servedMs >= PAUSE_MAX) {
      this.#pause = 0;
      this.#hadSnapshot = false;
    }
    // Every unlisted observer needs one snapshot.
    const isCostly = wasBehind || (tookSnapshot && (this.#hadSnapshot || servedMs === 0));
    this.#hadSnapshot ||= tookSnapshot;
    this.#retry = servedMs >= SHORT_VISIT ? 0 : Math.min(RETRY_MAX, this.#retry * 2 || RETRY_MIN);
    if (!isCostly) return this.#retry;
    const syncMs = lastedMs - servedMs;
    this.#pause = Math.min(PAUSE_MAX, Math.max(PAUSE_MIN, 2 * this.#pause, 2 * syncMs));
    return this.#pause;
  }
}
