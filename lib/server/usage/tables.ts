// A report of usage as tables for people: which columns they have, and what is said about them.

import { countText, numberText, sizeText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import type { Counts } from "./counts.ts";
import { widerPath } from "./names.ts";
import type { ActionRow, PathRow, UsageReport } from "./report.ts";
import { bySubtree, type SubtreeRow } from "./subtrees.ts";
import { growthLine, herdLine } from "./suspects.ts";
import { rateText, type Table, tableLines } from "./table.ts";

/** The tables clients, paths, requests, errors and sessions. */
export function usageTables(report: UsageReport): Table[] {
  const { all, actions } = report;
  const seconds = secondsOf(report);
  const share = ({ cost }: Counts): number => 100 * cost / Math.max(1, all.cost);
  const load = (row: Counts): number[] => [
    share(row),
    row.reads / seconds,
    row.writes / seconds,
    row.bytes / 1024 / seconds,
  ];
  const loadHeads = ["cost%", "reads/s", "writes/s", "KiB/s"];
  const byClient = firstOfEach(actions, ({ client }) => client);
  const subtrees = bySubtree(report.paths);
  const byPath = costliestClients(subtrees, actions);
  return [{
    title: "clients",
    numbers: loadHeads,
    name: "client",
    note: "costliest request",
    sort: 0,
    rows: report.clients.map((row) => ({
      numbers: load(row),
      name: readable(row.client),
      note: requestText(byClient.get(row.client)),
    })),
  }, {
    title: "paths",
    numbers: loadHeads,
    name: "path",
    note: "costliest client",
    sort: 0,
    rows: subtrees.map((row) => ({
      numbers: load(row.counts),
      name: readable(row.path),
      note: readable(byPath.get(row.path) ?? ""),
    })),
  }, {
    title: "requests",
    numbers: ["cost%", "count", "ms", "largest"],
    name: "client",
    note: "request",
    sort: 0,
    rows: actions.map((row) => {
      const count = row.reads + row.writes + row.events;
      return {
        numbers: [share(row), count, row.micros / 1000 / Math.max(1, count), row.largest],
        name: readable(row.client),
        note: requestText(row) + (row.watchesSet > 0 ? " (watch)" : ""),
      };
    }),
  }, {
    title: "errors",
    numbers: ["errors/s", "errors"],
    name: "client",
    note: "last error and request",
    sort: 0,
    rows: actions.filter(({ errors }) => errors > 0).sort((a, b) => b.errors - a.errors)
      .map((row) => ({
        numbers: [row.errors / seconds, row.errors],
        name: readable(row.client),
        note: `${readable(row.error ?? "")} ${requestText(row)}`.trimStart(),
      })),
  }, sessionsTable(report)];
}

/** By the name of a row. Paths and actions may have been folded to different depths. */
function costliestClients(
  subtrees: readonly SubtreeRow<PathRow>[],
  actions: readonly ActionRow[],
): Map<string, string> {
  const costs = subtrees.map(() => new Map<string, number>());
  const byPath = new Map(
    subtrees.flatMap((one, i) => [one, ...one.rows].map(({ path }) => [path, costs[i]] as const)),
  );
  for (const { client, path, cost } of actions.filter(({ path }) => path !== "")) {
    let name = path;
    while (!byPath.has(name) && widerPath(name) !== name) name = widerPath(name);
    const sums = byPath.get(name);
    sums?.set(client, (sums.get(client) ?? 0) + cost);
  }
  return new Map(subtrees.map(({ path }, i) => {
    const [client] = [...costs[i]].reduce((a, b) => b[1] > a[1] ? b : a, ["", 0]);
    return [path, client];
  }));
}

function sessionsTable({ holders, actions }: UsageReport): Table {
  const watching = actions.filter(({ watchesSet }) => watchesSet > 0)
    .sort((a, b) => b.watchesSet - a.watchesSet);
  const byClient = firstOfEach(watching, ({ client }) => client);
  return {
    title: "sessions",
    numbers: ["sessions", "+sess", "watches", "+watch"],
    name: "client",
    note: "sets most watches on",
    sort: -1,
    rows: holders.map(({ client, sessions, sessionGrowth, watches, watchGrowth }) => ({
      numbers: [sessions, sessionGrowth, watches, watchGrowth],
      name: readable(client),
      note: readable(byClient.get(client)?.path ?? ""),
    })),
  };
}

/** Two lines about all clients together, and those that name a suspect. */
export function usageSummary(report: UsageReport): string[] {
  const { all, sampling } = report;
  const seconds = secondsOf(report);
  const rate = (count: number, what: string): string => `${rateText(count / seconds)} ${what}/s`;
  const rates = [
    rate(all.reads, "reads"),
    rate(all.writes, "writes"),
    rate(all.errors, "errors"),
    rate(all.events, "events"),
    `${sizeText(Math.round(all.bytes / seconds))}/s`,
  ];
  const sessions = `${countText(all.opened, "session")} opened, ${numberText(all.closed)} closed`;
  const counting = sampling === 1 ? "" : `; sampled: down to 1 in ${sampling} small requests`;
  return [
    rates.join(", "),
    `in ${Math.round(seconds)} s: ${sessions}${counting}`,
    ...growthLine(report),
    ...herdLine(report),
  ];
}

/** The summary, and the first rows of each table that has any. */
export const usageLines = (report: UsageReport, rowsMax: number): string[] => [
  ...usageSummary(report),
  ...usageTables(report).filter(({ rows }) => rows.length > 0)
    .flatMap((table) => ["", ...tableLines(table, rowsMax)]),
];

const secondsOf = ({ seconds }: UsageReport): number => Math.max(1, seconds);

const requestText = (action: ActionRow | undefined): string =>
  action === undefined ? "" : readable(`${action.op} ${action.path}`).trimEnd();

function firstOfEach<T>(rows: readonly T[], keyOf: (row: T) => string): Map<string, T> {
  return new Map(rows.map((row): [string, T] => [keyOf(row), row]).reverse());
}
