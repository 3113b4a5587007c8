// Lines above the tables that name a client whom the tables would hide, because its own requests
// cost little. Each follows from a report alone.

import { numberText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import { isRest } from "./names.ts";
import type { ActionRow, UsageReport } from "./report.ts";

/** Growth from which a client is named. A fifth of it must lie outside its greatest jump. */
const NOTABLE = { sessions: 10, watches: 100 };
/** A herd has at least so many events, so many for each change, and this share of all cost. */
const HERD = { events: 30, changes: 5, eventsPerChange: 3, share: 1 / 3 };

const goesOn = (growth: number, jump: number, notable: number): boolean =>
  growth >= notable && growth - jump >= notable / 5;

/** Sessions or watches that keep growing. A cache that was filled once does not count. */
export function growthLine({ holders }: UsageReport): string[] {
  return holders.flatMap((one) => {
    const line = (count: number, what: string, growth: number): string =>
      `growing: ${readable(one.client)} has ${numberText(count)} ${what} (+${numberText(growth)})`;
    if (goesOn(one.sessionGrowth, one.sessionJump, NOTABLE.sessions)) {
      return line(one.sessions, "sessions", one.sessionGrowth);
    }
    const hasLeak = goesOn(one.watchGrowth, one.watchJump, NOTABLE.watches);
    return hasLeak ? line(one.watches, "watches", one.watchGrowth) : [];
  }).slice(0, 1);
}

/** Who changes a znode whose events, and the reads that follow them, make much of the load. */
export function herdLine({ all, actions }: UsageReport): string[] {
  const events = actions.filter(({ events }) => events > 0);
  for (const [path, count] of sums(events, ({ path }) => path, ({ events }) => events)) {
    if (count < HERD.events || isRest(path)) continue;
    const here = actions.filter((row) => row.path === path);
    const woken = new Map(sums(here, ({ client }) => client, ({ events }) => events));
    // Reads beyond one for each event have another cause.
    const cost = total(here, (row) => {
      if (row.reads === 0) return row.events > 0 ? row.cost : 0;
      return row.cost * Math.min(1, (woken.get(row.client) ?? 0) / row.reads);
    });
    if (cost < HERD.share * all.cost) continue;
    const isListed = here.some(({ op }) => op.startsWith("getChildren"));
    const changes = actions.filter((row) =>
      row.path === path
        ? /^(create|delete|setData)/.test(row.op)
        : isListed && parentOf(row) === path && /^(create|delete)/.test(row.op)
    );
    const [client, own] = sums(changes, ({ client }) => client, succeeded).at(0) ?? ["", 0];
    const every = total(changes, succeeded);
    if (own < HERD.changes || own < every / 2 || count < HERD.eventsPerChange * every) continue;
    return [
      `herd: ${readable(client)} changed ${readable(path)} ${numberText(own)} times; ` +
      `the events and the reads after them are ${Math.round(100 * cost / all.cost)} % of the cost`,
    ];
  }
  return [];
}

const parentOf = ({ path }: ActionRow): string => path.slice(0, path.lastIndexOf("/")) || "/";

const succeeded = ({ writes, errors }: ActionRow): number => writes - errors;

const total = (rows: readonly ActionRow[], countOf: (row: ActionRow) => number): number =>
  rows.reduce((sum, row) => sum + countOf(row), 0);

/** The sum for each key, the greatest first. */
function sums(
  rows: readonly ActionRow[],
  keyOf: (row: ActionRow) => string,
  countOf: (row: ActionRow) => number,
): [string, number][] {
  const byKey = new Map<string, number>();
  for (const row of rows) byKey.set(keyOf(row), (byKey.get(keyOf(row)) ?? 0) + countOf(row));
  return [...byKey].sort((a, b) => b[1] - a[1]);
}
