// An account at one moment, as plain data. This is the JSON of the page `usage` and of
// `zkpeer top --json`. The reports of several servers add up to one of the same form.

import { addCounts, type Counts, noCounts } from "./counts.ts";
import { type Action, actionName } from "./names.ts";
import type { StateReport } from "./state/report.ts";

/** How far back the report of a server can reach. */
export const SECONDS_KEPT = 60;

/** What a client has at one moment. */
export interface Held {
  sessions: number;
  watches: number;
}

export interface Holder extends Held {
  readonly client: string;
  /** Since a minute ago; in an account without periods, since its first sample. */
  sessionGrowth: number;
  watchGrowth: number;
  /** The most that they grew from one sample to the next. */
  sessionJump: number;
  watchJump: number;
}

export type ClientRow = Counts & { readonly client: string };
export type PathRow = Counts & { readonly path: string };
/** `error`: the name of the last one, or null. */
export type ActionRow = Counts & Action & { readonly error: string | null };

/**
 * Each list of counts has the costliest row first.
 * @internal
 */
export interface UsageReport {
  /** The time that the counts cover. */
  readonly seconds: number;
  /** 1: every request was counted. Otherwise at least one in so many, and counts are estimates. */
  readonly sampling: number;
  /** The most cost that a row may have left to a row such as `/jobs/**` or `(others)`. */
  readonly slack: number;
  readonly all: Counts;
  readonly clients: readonly ClientRow[];
  readonly paths: readonly PathRow[];
  /** Who does what: one row for each client, operation and path. */
  readonly actions: readonly ActionRow[];
  /** In the order of {@link byGrowth}. Empty without a sample. */
  readonly holders: readonly Holder[];
}

/** What one server tells. */
export interface UsagePage extends UsageReport {
  /** Null: its first look at the tree is not complete. */
  readonly state: StateReport | null;
}

/** A session needs about as much memory as this many watches. */
const SESSION_WATCHES = 50;

/** Those whose sessions and watches grow most come first, then those that have most. */
export const byGrowth = (a: Holder, b: Holder): number =>
  (b.sessionGrowth - a.sessionGrowth) * SESSION_WATCHES + b.watchGrowth - a.watchGrowth ||
  (b.sessions - a.sessions) * SESSION_WATCHES + b.watches - a.watches;

/** How far an estimate of `reads`, `writes`, `errors` or `cost` can be off: four standard errors. */
export const samplingError = (count: number, sampling: number): number =>
  sampling === 1 ? 0 : Math.ceil(4 * Math.sqrt(sampling * (count + 4 * sampling)));

export function sumOfReports(reports: readonly UsageReport[]): UsageReport {
  const byCost = (a: Counts, b: Counts): number => b.cost - a.cost;
  const sum = <T extends Counts>(rows: T[], nameOf: (row: T) => string): T[] =>
    merged(rows, nameOf, addCounts).sort(byCost);
  return {
    seconds: Math.max(0, ...reports.map(({ seconds }) => seconds)),
    sampling: Math.max(1, ...reports.map(({ sampling }) => sampling)),
    slack: reports.reduce((sum, { slack }) => sum + slack, 0),
    all: reports.reduce((sum, { all }) => addCounts(sum, all), noCounts()),
    clients: sum(reports.flatMap(({ clients }) => clients), ({ client }) => client),
    paths: sum(reports.flatMap(({ paths }) => paths), ({ path }) => path),
    actions: sum(
      reports.flatMap(({ actions }) => actions),
      ({ client, op, path }) => actionName(client, op, path),
    ),
    holders: merged(reports.flatMap(({ holders }) => holders), ({ client }) => client, addHolder)
      .sort(byGrowth),
  };
}

export function addHolder(sum: Holder, more: Holder): void {
  sum.sessions += more.sessions;
  sum.watches += more.watches;
  sum.sessionGrowth += more.sessionGrowth;
  sum.watchGrowth += more.watchGrowth;
  sum.sessionJump += more.sessionJump;
  sum.watchJump += more.watchJump;
}

/** One new row for each name. */
function merged<T>(
  rows: readonly T[],
  nameOf: (row: T) => string,
  add: (sum: T, more: T) => void,
): T[] {
  const sums = new Map<string, T>();
  for (const row of rows) {
    const sum = sums.get(nameOf(row));
    if (sum === undefined) sums.set(nameOf(row), { ...row });
    else add(sum, row);
  }
  return [...sums.values()];
}
