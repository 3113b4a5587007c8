// Turns the totals of `mntr` into the recent speed of one member's disk. A total alone would hide a
// new fault, and would report an old one for ever.

import type { Millis } from "../../base/time.ts";
import { gaugeOf, type Serving } from "../status/facts.ts";
import { type Flushes, SLOW_FLUSH_MS } from "../status/ensemble_view.ts";

const WINDOW_MS: Millis = 10_000;
/** An average needs this many flushes or this much time, so that one hiccup is not an alarm. */
const ENOUGH = { count: 4, sumMs: 800 };
const WARNINGS = "fsync_threshold_exceed_count";

export class FlushTimes {
  #samples: { readonly at: Millis; readonly count: number; readonly sumMs: number }[] = [];
  #lately: Flushes | null = null;

  /** Whether this is the only sample, and a second one could show a slow disk. */
  needsAnother(facts: Serving): boolean {
    return this.#samples.length === 1 &&
      ((gaugeOf(facts, "max_fsynctime") ?? 0) >= SLOW_FLUSH_MS ||
        (gaugeOf(facts, WARNINGS) ?? 0) > 0);
  }

  add(facts: Serving, at: Millis): Flushes | null {
    const timed = gaugeOf(facts, "cnt_fsynctime");
    const count = timed ?? gaugeOf(facts, WARNINGS);
    if (count === null) return null;
    const sumMs = gaugeOf(facts, "sum_fsynctime") ?? 0;
    if (count < (this.#samples.at(-1)?.count ?? 0)) { // a restart, or `srst`
      this.#samples = [];
      this.#lately = null;
    }
    this.#samples.push({ at, count, sumMs });
    while (this.#samples.length > 2 && this.#samples[0].at < at - WINDOW_MS) this.#samples.shift();
    const [first] = this.#samples;
    if (timed === null) return { newWarnings: count - first.count };
    const meanMs = meanOf(count - first.count, sumMs - first.sumMs);
    if (meanMs !== null) this.#lately = { meanMs, span: "lately" };
    return this.#lately ?? { meanMs: meanOf(count, sumMs) ?? 0, span: "since its start" };
  }
}

/**
 * The number of the flush that is in progress, or null. From 3.6 on, Java counts a batch before its
 * flush, and the time after it.
 */
export function flushInProgress(facts: Pick<Serving, "gauges">): number | null {
  const begun = gaugeOf(facts, "cnt_sync_processor_batch_size");
  const ended = gaugeOf(facts, "cnt_sync_processor_queue_flush_time_ms");
  return begun !== null && ended !== null && begun > ended ? begun : null;
}

const meanOf = (count: number, sumMs: number): number | null =>
  count >= ENOUGH.count || (count > 0 && sumMs >= ENOUGH.sumMs) ? sumMs / count : null;
