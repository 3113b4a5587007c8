// Notices that the event loop of this server runs late, and names the cause in the log and for
// `status`. It only tells, and decides nothing. It has no timer: its samples are the delays of the
// self-test's alarm, which rings twice a second anyway.

import type { Millis } from "../../../base/time.ts";
import type { Trace } from "../../../base/trace.ts";
import { type Lateness, LATENESS_ADVICE } from "../../admin/self_test_report.ts";
import type { Processor, ProcessorGroup } from "../../../ports.ts";

/** A sample is late from here on. A loop that is merely busy has much shorter turns. */
const LATE_MS: Millis = 50;
/** One delay of this length is told by itself, as by Java's pause monitor. */
const PAUSE_MS: Millis = 1000;
const PAUSE_SHOWN_MS: Millis = 60_000;
/** Lateness lasts from when so many of the latest samples are late, until none is. */
const [LATE_SAMPLES, SAMPLES] = [5, 20];
/** While it lasts, its figures are renewed this often. Reading the groups may start a program. */
const RENEW_MS: Millis = 10_000;
/** A group is the cause if it has used up its quota in this share of its periods. */
const THROTTLED_SHARE = 0.2;
/** The server's own work is the cause if it has used this share of one processor. */
const BUSY_SHARE = 0.7;

interface Sample {
  lateMs: Millis;
  /** The time since the sample before, and the processor time that was used in it. */
  readonly spanMs: Millis;
  readonly usedMs: Millis;
}

export class LateLoop {
  readonly #processor: Processor;
  readonly #note: Trace["note"];
  #before: { readonly at: Millis; readonly usedMs: Millis } | null = null;
  /** It is judged at the next look, when the time of a flush that has delayed it is known. */
  #newest: Sample | null = null;
  readonly #samples: Sample[] = [];
  #groups: { readonly at: Millis; readonly all: readonly ProcessorGroup[] } | null = null;
  /** What the worst group did between the last two readings. Null: too little to be the cause. */
  #throttling: string | null = null;
  #lasting: Lateness | null = null;
  #pause: { readonly at: Millis; readonly lateness: Lateness } | null = null;

  constructor(processor: Processor, note: Trace["note"]) {
    this.#processor = processor;
    this.#note = note;
  }

  get lateness(): Lateness | null {
    return this.#lasting ?? this.#pause?.lateness ?? null;
  }

  /** The loop may have waited for a flush that has just ended. That delay is the disk's. */
  mayHaveWaited(diskMs: Millis): void {
    if (this.#newest !== null) this.#newest.lateMs -= diskMs;
  }

  /** An alarm has rung, `lateMs` after its time. */
  look(now: Millis, lateMs: Millis): void {
    const [before, sample, usedMs] = [this.#before, this.#newest, this.#processor.usedMs()];
    this.#before = { at: now, usedMs };
    // The first alarm may have waited for the rest of the start.
    this.#newest = before && { lateMs, spanMs: now - before.at, usedMs: usedMs - before.usedMs };
    if (this.#pause !== null && now - this.#pause.at >= PAUSE_SHOWN_MS) this.#pause = null;
    if (sample !== null) this.#judge(sample, now);
  }

  #judge(sample: Sample, now: Millis): void {
    if (this.#samples.push(sample) > SAMPLES) this.#samples.shift();
    const late = this.#samples.filter(({ lateMs }) => lateMs >= LATE_MS);
    if (sample.lateMs >= PAUSE_MS) this.#paused(sample, now);
    const areGroupsOld = this.#areGroupsOld(now);
    if (this.#lasting !== null) {
      if (late.length === 0) {
        this.#lasting = null;
        this.#note("info", "peer", "this server runs on time again");
      } else if (areGroupsOld && late.length >= LATE_SAMPLES) {
        this.#lasting = this.#lastingOf(late, now);
      }
    } else if (late.length >= LATE_SAMPLES) {
      this.#lasting = this.#lastingOf(late, now);
      this.#tell("this server runs late", this.#lasting);
    } else if (late.length > 1 && areGroupsOld) {
      this.#readGroups(now); // so that the next reading shows only the time of the trouble
    }
  }

  #paused(sample: Sample, now: Millis): void {
    const what = `its event loop stood still for at least ${Math.round(sample.lateMs)} ms`;
    // Under a tight quota, a reading for each pause would cause the next one.
    if (this.#throttling === null || this.#areGroupsOld(now)) this.#readGroups(now);
    this.#pause = {
      at: now,
      lateness: { isLasting: false, ...this.#explain(what, [sample]) },
    };
    this.#tell("this server ran late", this.#pause.lateness);
  }

  #lastingOf(late: readonly Sample[], now: Millis): Lateness {
    this.#readGroups(now);
    const worstMs = Math.round(Math.max(...late.map(({ lateMs }) => lateMs)));
    const what =
      `${late.length} of its last ${this.#samples.length} timers were late, by up to ${worstMs} ms`;
    return { isLasting: true, ...this.#explain(what, late) };
  }

  #explain(what: string, late: readonly Sample[]): Pick<Lateness, "cause" | "why"> {
    const throttling = this.#throttling;
    if (throttling !== null) return { cause: "throttled", why: `${what}; ${throttling}` };
    const sum = (field: keyof Sample): Millis => late.reduce((sum, one) => sum + one[field], 0);
    const share = sum("usedMs") / sum("spanMs");
    const used = `it used ${Math.round(100 * share)}% of a processor meanwhile`;
    return { cause: share >= BUSY_SHARE ? "busy" : "held-up", why: `${what}; ${used}` };
  }

  #areGroupsOld(now: Millis): boolean {
    return now - (this.#groups?.at ?? -Infinity) >= RENEW_MS;
  }

  #readGroups(now: Millis): void {
    const before = this.#groups;
    this.#groups = { at: now, all: this.#processor.groups() };
    const [worst] = this.#groups.all.map(({ name, processors, periods, throttledPeriods }) => {
      const old = before?.all.find((group) => group.name === name);
      const [all, hit] = [
        periods - (old?.periods ?? 0),
        throttledPeriods - (old?.throttledPeriods ?? 0),
      ];
      const span = before && old
        ? `in the last ${Math.round((now - before.at) / 1000)} s`
        : "so far";
      const text = `its control group allows ${
        Number(processors.toFixed(3))
      } processors, and was throttled in ${hit} of ${all} periods ${span}`;
      return { share: hit / all, text };
    }).filter(({ share }) => share >= THROTTLED_SHARE).sort((a, b) => b.share - a.share);
    this.#throttling = worst?.text ?? null;
  }

  #tell(text: string, { why, cause }: Lateness): void {
    this.#note("warn", "peer", text, { why, hint: LATENESS_ADVICE[cause] });
  }
}
