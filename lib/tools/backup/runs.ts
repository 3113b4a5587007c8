// Groups the deletions of logs into runs. A run is what one session deleted in a subtree without a
// long pause, and without creating a znode there. falls.ts joins them into falls.

import type { SessionId } from "../../base/ids.ts";
import type { Steps } from "../../base/steps.ts";
import type { Millis } from "../../base/time.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import { type Fall, Falls, type Run, STALL_MS, topOf } from "./falls.ts";
import type { HistoryFolder } from "./histories.ts";
import { type Change, SubtreeChanges } from "./subtree_changes.ts";

const STEP_TXNS = 5000;

export class Runs {
  readonly falls: Falls;
  readonly changes: SubtreeChanges;
  readonly #history: HistoryFolder;
  /** The one with the oldest deletion comes first. */
  readonly #open = new Map<SessionId, Run>();

  /** `ended` hears of each fall, oldest first. */
  constructor(history: HistoryFolder, path: string, ended: (fall: Fall) => void) {
    this.#history = history;
    this.changes = new SubtreeChanges(path);
    this.falls = new Falls(ended);
  }

  *read(txns: Iterable<Txn>, isOver?: (txn: Txn, change: Change | null) => boolean): Steps<void> {
    let count = 0;
    for (const txn of txns) {
      this.#expire(Number(txn.header.time));
      const change = this.changes.of(txn);
      if (change !== null) this.#add(txn, change);
      if (isOver?.(txn, change)) break;
      if (++count % STEP_TXNS === 0) yield;
    }
    this.falls.end();
  }

  #add(txn: Txn, change: Change): void {
    const { clientId: session, zxid, time } = txn.header;
    const now = Number(time);
    const { deleted } = change;
    const own = this.#open.get(session);
    if (own !== undefined && this.#isOtherWork(own, change, now)) this.#open.delete(session);
    if (deleted.length > 0) {
      const start = { history: this.#history, session, first: zxid, from: now };
      const run = this.#open.get(session) ??
        { ...start, last: zxid, until: now, count: 0, top: deleted[0].path };
      this.falls.extend(run, deleted, zxid, now);
      this.#open.delete(session);
      this.#open.set(session, run);
      [run.last, run.until] = [zxid, now];
      run.count += deleted.length;
      for (const { path } of deleted) run.top = topOf(run.top, path);
    }
    this.falls.count(change);
  }

  /** A deleteall lists its znodes first. A worker goes on to newer ones, and would never end. */
  #isOtherWork(run: Run, { created, deleted }: Change, now: Millis): boolean {
    return created.length > 0 ||
      (deleted.some(({ czxid }) => czxid > run.first) && this.falls.isOver(run, now));
  }

  #expire(now: Millis): void {
    for (const run of this.#open.values()) {
      if (now - run.until <= STALL_MS) break;
      this.#open.delete(run.session);
    }
    if (this.falls.expire(now)) this.changes.forgetAges();
  }
}
