// The state of a whole tree, for a server and for `observe`. It decides when the tree is surveyed:
// only after a change, in short slices, and so seldom that the surveys take a small share of the
// time. The share is counted in work and not by the clock, so that a seed repeats its order.

import type { Zxid } from "../../../base/ids.ts";
import type { Instant, Millis } from "../../../base/time.ts";
import type { Tree, Znode } from "../../tree/tree.ts";
import type { Txn } from "../../../codec/txn/txn.ts";
import { countersOf } from "./counters.ts";
import { StateHistory } from "./history.ts";
import { Look } from "./look.ts";
import type { StateReport } from "./report.ts";
import { RISE_PARTS } from "./rule.ts";
import { Survey } from "./survey.ts";
import { Writers } from "./writers.ts";

/** A rise reaches back for so long, and `growth` for so long. */
const KEPT: Millis = 600_000;
const GROWTH: Millis = 60_000;
const LOOK_EVERY: Millis = 2000;
/** A survey does about so much work in a millisecond, and so much in a slice. */
export const WORK_PER_MS = 16_000;
export const SLICE_WORK = 6000;
const SLICE_PAUSE: Millis = 1;
/** The share of the time for surveys: always, and for a while after somebody has asked. */
const SHARE = { unasked: 0.0005, asked: 0.1 };
const ASKED_FOR: Millis = 120_000;

export class TreeState {
  readonly tree: Tree;
  readonly #rowsMax: number;
  readonly #writers: Writers;
  readonly #history = new StateHistory(KEPT, GROWTH);
  #survey: Survey | null = null;
  /** Of the survey that began last. Null: there was none. */
  #zxid: Zxid | null = null;
  #beganAt: Millis = -Infinity;
  #slicedAt: Millis = -Infinity;
  /** The last complete look, its work, and when it was last added to the history. */
  #look: Look | null = null;
  #work = 0;
  #addedAt: Millis = -Infinity;
  /** When the tree first changed after a survey began. Null: it has not. */
  #changedAt: Millis | null;
  #askedAt: Millis = -Infinity;

  constructor(tree: Tree, rowsMax: number, now: Instant) {
    this.tree = tree;
    this.#rowsMax = rowsMax;
    this.#writers = new Writers(tree);
    this.#changedAt = now.mono;
    this.#lookIfSmall(now);
  }

  /** The txn is in the tree. `node`: the one that it has written, if the caller has it at hand. */
  committed(txn: Txn, node: Znode | null, client: string | null, now: Millis): void {
    this.#changedAt ??= now;
    this.#writers.committed(txn, node, client, now);
  }

  /** A report shows the tree of this time, or of a later one. */
  get lookedAt(): Millis {
    return this.#changedAt === null && this.#survey === null ? Infinity : this.#addedAt;
  }

  /** When {@link step} is due. Null while the tree stays as it is. */
  get deadline(): Millis | null {
    if (this.#survey !== null) return this.#slicedAt + SLICE_PAUSE;
    if (this.#changedAt === null) return null;
    const share = this.#askedAt > this.#beganAt - ASKED_FOR ? SHARE.asked : SHARE.unasked;
    const pause = Math.max(LOOK_EVERY, Math.ceil(this.#work / WORK_PER_MS / share));
    return Math.max(this.#beganAt + pause, this.#changedAt + LOOK_EVERY / 2);
  }

  /** One slice of a survey. Returns its work. */
  step(now: Instant, work: number = SLICE_WORK): number {
    const survey = this.#survey ??= this.#begin(now);
    const before = survey.work;
    this.#slicedAt = now.mono;
    if (survey.advance(work)) {
      [this.#survey, this.#look, this.#work] = [null, survey.look, survey.work];
      this.#history.add(survey.look, this.#addedAt = this.#beganAt);
    }
    return survey.work - before;
  }

  /** Null until the first survey is complete. */
  report(now: Instant): StateReport | null {
    this.#askedAt = now.mono;
    // A sync with a leader changes the tree without a word to this object.
    if (this.tree.lastZxid !== this.#zxid) this.#changedAt ??= this.#addedAt;
    if (this.#changedAt !== null) this.#lookIfSmall(now);
    if (this.#survey === null) this.#repeatLook(this.#changedAt ?? now.mono);
    const report = this.#history.report(now.mono);
    return report && { ...report, counters: countersOf(this.tree) };
  }

  /** Call this when the object is not used any more. */
  stop(): void {
    this.#survey?.cancel();
    this.#survey = null;
  }

  #lookIfSmall(now: Instant): void {
    if (this.tree.nodeCount <= SLICE_WORK) this.step(now, 3 * SLICE_WORK);
  }

  #begin(now: Instant): Survey {
    this.#repeatLook(this.#changedAt ?? now.mono);
    const since = this.#look === null ? 0 : now.mono - this.#addedAt;
    [this.#zxid, this.#beganAt, this.#changedAt] = [this.tree.lastZxid, now.mono, null];
    const options = { now, freshMs: Math.max(GROWTH, since), creatorMs: Math.max(KEPT, since) };
    return new Survey(this.tree, this.#writers, new Look(this.#rowsMax), options);
  }

  /** The last look was true until then. The history gets the looks that were not needed. */
  #repeatLook(until: Millis): void {
    if (this.#look === null || until - this.#addedAt < LOOK_EVERY / 2) return;
    const gap = Math.min(until - this.#addedAt, GROWTH);
    const count = Math.min(RISE_PARTS, Math.ceil(gap / LOOK_EVERY));
    for (let left = gap === GROWTH ? count : count - 1; left >= 0; left--) {
      this.#history.add(this.#look, until - gap * left / count);
    }
    this.#addedAt = until;
  }
}
