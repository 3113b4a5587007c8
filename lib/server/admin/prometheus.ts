// The text that a Prometheus server scrapes, from metrics and gauges (operations.md 4.1, 4.4).
//
// Must agree with Java's PrometheusMetricsProvider: the names and types of 3.9, or those of the
// next release, in which the names of counters end in `_total`.

import { javaDouble } from "./java_text.ts";
import { namesZnode } from "./metric_names.ts";
import {
  Counter,
  type Metric,
  type Metrics,
  type MetricValue,
  PercentileSummary,
} from "./metrics.ts";

/** `3.9`: names without a suffix, as existing dashboards expect. `total`: as in later releases. */
export type MetricNaming = "3.9" | "total";

type Gauge = readonly [name: string, value: MetricValue | { readonly double: number }];

/** A family of metrics about the process. Its values may have different labels. */
export interface ProcessFamily {
  readonly name: string;
  readonly type: "gauge" | "counter";
  readonly samples: readonly { readonly labels: Labels; readonly value: number }[];
}

type Labels = Readonly<Record<string, string>>;

/** Gauges with one value per namespace; `mntr` writes the namespace before the name. */
const GAUGE_SETS = ["count_limit", "bytes_limit", "count_usage", "bytes_usage"]
  .map((what) => `quota_${what}_per_namespace`);
/** Only in `mntr`. */
const NOT_EXPORTED = new Set(["version", "server_state", "peer_state", "observer_master_id"]);

const QUANTILES: Readonly<Record<MetricNaming, readonly number[]>> = {
  "3.9": [0.5, 0.9, 0.99],
  total: [0.5, 0.95, 0.99],
};

export interface PrometheusView {
  readonly metrics: Metrics;
  readonly gauges: Iterable<Gauge>;
  readonly process: Iterable<ProcessFamily>;
  /** The caller may not list `/`, so the metrics that name a znode have no samples. */
  readonly hidesNames?: boolean;
}

/** `wanted`: only these families, as in `/metrics?name[]=znode_count`; empty for all. */
export function prometheusText(
  view: PrometheusView,
  naming: MetricNaming,
  wanted: ReadonlySet<string>,
): string {
  const text = new Exposition(naming, wanted);
  const sets = new Map(GAUGE_SETS.map((name): [string, [Labels, number][]] => [name, []]));
  for (const [name, value] of view.gauges) {
    if (name === "zkpeer_version") text.family(name, "gauge", [[{ version: String(value) }, 1]]);
    if (NOT_EXPORTED.has(name) || typeof value === "string") continue;
    const number = typeof value === "object" ? value.double : Number(value);
    const set = GAUGE_SETS.find((known) => name.endsWith(`_${known}`));
    if (set === undefined) {
      text.family(name, "gauge", [[{}, number]]);
      continue;
    }
    if (view.hidesNames) continue;
    const key = name.slice(0, -set.length - 1);
    const rows = sets.get(set) ?? [];
    sets.set(set, rows);
    rows.push([{ key }, number]);
  }
  for (const [name, rows] of sets) text.family(name, "gauge", rows);
  for (const [name, metric] of view.metrics.single) text.metrics(name, [[{}, metric]]);
  for (const [name, { kind, byKey }] of view.metrics.sets) {
    const isEmpty = byKey.size === 0 || (view.hidesNames && namesZnode(name));
    if (isEmpty) text.family(name, kind === "counterSet" ? "counter" : "summary", []);
    else text.metrics(name, [...byKey].map(([key, metric]) => [{ key }, metric]));
  }
  for (const { name, type, samples } of view.process) {
    const rows = samples.map(({ labels, value }) => [labels, value] as const);
    text.family(name, type, rows);
    const later = name.replace(/^jvm_memory_bytes_(.*)/, "jvm_memory_$1_bytes");
    if (naming === "total" && later !== name) text.family(later, type, rows);
  }
  return text.lines.join("");
}

class Exposition {
  readonly lines: string[] = [];
  readonly #naming: MetricNaming;
  readonly #wanted: ReadonlySet<string>;

  constructor(naming: MetricNaming, wanted: ReadonlySet<string>) {
    this.#naming = naming;
    this.#wanted = wanted;
  }

  family(
    given: string,
    type: "gauge" | "counter" | "summary",
    samples: readonly (readonly [Labels, number])[],
  ): void {
    const isSuffixed = this.#naming === "total" && type === "counter" && !given.endsWith("_total");
    const name = isSuffixed ? `${given}_total` : given;
    if (!this.#begin(name, type)) return;
    for (const [labels, value] of samples) this.#sample(name, labels, value);
  }

  /** The members of a set, or a single metric without a label. All have the same kind. */
  metrics(name: string, members: readonly (readonly [Labels, Metric])[]): void {
    const counters = members.flatMap(([labels, metric]): [Labels, number][] =>
      metric instanceof Counter ? [[labels, metric.value]] : []
    );
    if (counters.length > 0) return this.family(name, "counter", counters);
    if (members.length === 0 || !this.#begin(name, "summary")) return;
    for (const [labels, metric] of members) {
      if (metric instanceof Counter) continue;
      const all = QUANTILES[this.#naming];
      const quantiles = metric instanceof PercentileSummary ? all : all.slice(0, 1);
      const values = metric.recentQuantiles(quantiles);
      quantiles.forEach((quantile, index) => {
        this.#sample(name, { ...labels, quantile: String(quantile) }, values[index]);
      });
      this.#sample(`${name}_count`, labels, metric.count);
      this.#sample(`${name}_sum`, labels, metric.sum);
    }
  }

  #begin(name: string, type: string): boolean {
    if (this.#wanted.size > 0 && !this.#wanted.has(name)) return false;
    const help = this.#naming === "3.9" ? name : `${name} ${type}`;
    this.lines.push(`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`);
    return true;
  }

  #sample(name: string, labels: Labels, value: number): void {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`);
    const all = pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
    this.lines.push(`${name}${all} ${numberText(value)}\n`);
  }
}

/** Clients choose the names of namespaces. */
const escaped = (text: string): string =>
  text.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");

const numberText = (value: number): string =>
  value === Infinity ? "+Inf" : value === -Infinity ? "-Inf" : javaDouble(value);
