// Counters and summaries, and their text for `mntr` (operations.md 4.1). Adding a value is cheap.
// Percentiles come from a uniform sample of 4096 values since the start or the last reset.
//
// Must agree with Java's DefaultMetricsProvider, AvgMinMaxCounter and AvgMinMaxPercentileCounter.

import { assert } from "../../base/assert.ts";
import { javaDouble } from "./java_text.ts";
import { METRIC_KINDS, type MetricKind } from "./metric_names.ts";

export type MetricValue = number | bigint | string;
/** A number that is printed as Java prints a double: averages. */
export interface Double {
  readonly double: number;
}
export type Visit = (name: string, value: MetricValue | Double) => void;

export class Counter {
  value = 0;

  add(by: number, times = 1): void {
    this.value += by * times;
  }

  reset(): void {
    this.value = 0;
  }
}

/**
 * Draws numbers below a limit, always from the same start: a sample needs no better generator, and
 * tests need the same numbers.
 */
function newDraw(): (limit: number) => number {
  let state = 0x9e3779b9;
  return (limit) => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return Math.floor((state >>> 0) / 0x100000000 * limit);
  };
}

/** Values kept for each half of the window of {@link RecentSample}. */
const RECENT_MAX = 1024;

/** A sample of the last five to ten minutes, for quantiles that follow the present. */
export class RecentSample {
  #before: readonly number[] = [];
  #values: number[] = [];
  #seen = 0;
  readonly #draw = newDraw();

  add(value: number): void {
    this.#seen += 1;
    if (this.#values.length < RECENT_MAX) this.#values.push(value);
    else {
      const at = this.#draw(this.#seen);
      if (at < RECENT_MAX) this.#values[at] = value;
    }
  }

  /** Forgets the older half; to be called every five minutes. */
  rotate(): void {
    this.#before = this.#values;
    this.#values = [];
    this.#seen = 0;
  }

  /** NaN when nothing came in for a while, as Prometheus clients say. */
  quantiles(at: readonly number[]): number[] {
    const sorted = Float64Array.from([...this.#before, ...this.#values]).sort();
    if (sorted.length === 0) return at.map(() => NaN);
    return at.map((quantile) => quantileOf(sorted, quantile));
  }
}

export class Summary {
  count = 0;
  sum = 0;
  min = 0;
  max = 0;
  /** Kept only where Prometheus scrapes. */
  recent: RecentSample | null = null;

  /** Whole numbers; fractions are cut off. */
  add(given: number, times = 1): void {
    const value = Math.trunc(given);
    if (this.count === 0 || value < this.min) this.min = value;
    if (this.count === 0 || value > this.max) this.max = value;
    this.count += times;
    this.sum += value * times;
    if (this.recent !== null) { for (let i = 0; i < times; i++) this.recent.add(value); }
  }

  /** Quantiles of the last minutes; NaN where none are kept. */
  recentQuantiles(at: readonly number[]): number[] {
    return this.recent?.quantiles(at) ?? at.map(() => NaN);
  }

  /** Has at most four decimals. */
  get average(): number {
    return this.count === 0 ? 0 : Math.round(this.sum / this.count * 10_000) / 10_000;
  }

  reset(): void {
    this.count =
      this.sum =
      this.min =
      this.max =
        0;
  }
}

const SAMPLE = 4096;
const DRAW_STEPS = 2 ** 30;
const QUANTILES = [["p50", 0.5], ["p95", 0.95], ["p99", 0.99], ["p999", 0.999]] as const;

export class PercentileSummary extends Summary {
  #sample: Float64Array | null = null;
  readonly #draw = newDraw();
  /** The next value that enters the sample is the one with this count. */
  #next = 1;

  override add(given: number, times = 1): void {
    super.add(given, times);
    while (this.count >= this.#next) this.#keep(Math.trunc(given));
  }

  /**
   * Once the sample is full, a value enters it with a chance of SAMPLE in `count`. One draw decides
   * how many values are passed over, so that most values need no draw.
   */
  #keep(value: number): void {
    const count = this.#next;
    const sample = this.#sample ??= new Float64Array(SAMPLE);
    sample[count <= SAMPLE ? count - 1 : this.#draw(SAMPLE)] = value;
    this.#next = count + 1;
    if (count < SAMPLE) return;
    const uniform = (1 + this.#draw(DRAW_STEPS)) / DRAW_STEPS;
    this.#next += Math.floor(Math.log(uniform) / Math.log1p(-SAMPLE / this.#next));
  }

  /** The values at these quantiles of the sample; 0 when the sample is empty. */
  quantiles(at: readonly number[]): number[] {
    const filled = Math.min(this.count, SAMPLE);
    if (this.#sample === null || filled === 0) return at.map(() => 0);
    const sorted = this.#sample.slice(0, filled).sort();
    return at.map((quantile) => quantileOf(sorted, quantile));
  }

  override reset(): void {
    super.reset();
    this.#next = 1;
    this.#sample = null;
  }
}

/** Interpolates linearly between two values of the sample. */
function quantileOf(sorted: Float64Array, quantile: number): number {
  const place = quantile * (sorted.length + 1);
  const index = Math.floor(place);
  if (index < 1) return sorted[0];
  if (index >= sorted.length) return sorted[sorted.length - 1];
  const lower = sorted[index - 1];
  return Math.round(lower + (place - index) * (sorted[index] - lower));
}

export type Metric = Counter | Summary;

/** A metric that has a member for each key in use. */
export interface MetricSet {
  readonly kind: MetricKind;
  readonly byKey: Map<string, Metric>;
}

/**
 * Limits of the number of keys and of their length. Clients choose keys, and each is printed often.
 */
const KEYS_MAX = 1000;
const KEY_MAX = 256;

const makeMetric = (kind: MetricKind): Metric => {
  switch (kind) {
    case "counter":
    case "counterSet":
      return new Counter();
    case "summary":
    case "summarySet":
      return new Summary();
    case "percentiles":
    case "percentileSet":
      return new PercentileSummary();
  }
};

export class Metrics {
  readonly #single = new Map<string, Metric>();
  readonly #sets = new Map<string, MetricSet>();

  readonly #keepsRecent: boolean;

  /** `keepsRecent`: summaries also keep a sample of the last minutes, for Prometheus. */
  constructor(keepsRecent = false) {
    this.#keepsRecent = keepsRecent;
    for (const [name, kind] of METRIC_KINDS) {
      if (kind.endsWith("Set")) this.#sets.set(name, { kind, byKey: new Map() });
      else this.#single.set(name, this.#make(kind));
    }
  }

  #make(kind: MetricKind): Metric {
    const metric = makeMetric(kind);
    if (this.#keepsRecent && metric instanceof Summary) metric.recent = new RecentSample();
    return metric;
  }

  /** To be called every five minutes where Prometheus scrapes. */
  rotate(): void {
    const all = [...this.#single.values()];
    for (const { byKey } of this.#sets.values()) all.push(...byKey.values());
    for (const metric of all) if (metric instanceof Summary) metric.recent?.rotate();
  }

  /** The metric with a name of operations.md 4.3. */
  tally(name: string): Metric {
    const metric = this.#single.get(name);
    assert(metric !== undefined, `${name} is a metric`);
    return metric;
  }

  /** The member for a key. If the set is full, returns a member that is not shown. */
  keyed(name: string, key: string): Metric {
    const set = this.#sets.get(name);
    assert(set !== undefined, `${name} is a set of metrics`);
    let metric = set.byKey.get(key);
    if (metric === undefined) {
      metric = this.#make(set.kind);
      if (set.byKey.size < KEYS_MAX && key.length <= KEY_MAX) set.byKey.set(key, metric);
    }
    return metric;
  }

  /** Single metrics and sets, for other output formats. */
  get single(): ReadonlyMap<string, Metric> {
    return this.#single;
  }
  get sets(): ReadonlyMap<string, MetricSet> {
    return this.#sets;
  }

  /** Passes every value to `visit`, named as in `mntr` without the `zk_`. */
  dump(visit: Visit): void {
    for (const [name, metric] of this.#single) dumpMetric(metric, name, visit);
    for (const [name, set] of this.#sets) {
      for (const [key, metric] of set.byKey) dumpMetric(metric, `${key}_${name}`, visit);
    }
  }

  /** For `srst`. Gauges are not stored here and are not reset. */
  reset(): void {
    for (const metric of this.#single.values()) metric.reset();
    for (const { byKey } of this.#sets.values()) for (const one of byKey.values()) one.reset();
  }
}

function dumpMetric(metric: Metric, name: string, visit: Visit): void {
  if (metric instanceof Counter) return visit(name, metric.value);
  visit(`avg_${name}`, { double: metric.average });
  visit(`min_${name}`, metric.min);
  visit(`max_${name}`, metric.max);
  visit(`cnt_${name}`, metric.count);
  visit(`sum_${name}`, metric.sum);
  if (!(metric instanceof PercentileSummary)) return;
  const values = metric.quantiles(QUANTILES.map(([, quantile]) => quantile));
  QUANTILES.forEach(([prefix], index) => visit(`${prefix}_${name}`, values[index]));
}

/** A value as `mntr` prints it. */
export const metricText = (value: MetricValue | Double): string =>
  typeof value === "object" ? javaDouble(value.double) : String(value);
