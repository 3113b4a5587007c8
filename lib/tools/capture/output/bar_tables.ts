// The tables of the HTML report: the state, the errors, and the load by path and client. The bar of
// a row shows its first number.

import { isRest, OTHER_CLIENTS } from "../../../server/usage/names.ts";
import type { UsageReport } from "../../../server/usage/report.ts";
import { stateFindings } from "../../../server/usage/state/findings.ts";
import type { StateReport, StateRow, StateTable } from "../../../server/usage/state/report.ts";
import { cellText, type Row, type Table } from "../../../server/usage/table.ts";
import { usageTables } from "../../../server/usage/tables.ts";
import type { BarTable } from "../../web/report_data.ts";
import type { CaptureFacts } from "../message.ts";
import { globOf } from "./criteria.ts";
import { HEADINGS, shownTables } from "./state_tables.ts";

const ROWS_MAX = 20;

export function barTables({ state = null }: CaptureFacts, usage: UsageReport | null): BarTable[] {
  const named = shownTables(state && onlyNamed(state));
  const ofUsage = (usage === null ? [] : usageTables(usage)).filter(({ rows }) => rows.length > 0);
  const errors = ofUsage.filter(({ title }) => title === "errors");
  const load = ofUsage.filter(({ title }) => title === "paths" || title === "clients")
    .map((table) => ({ ...table, title: `load by ${table.name}` }));
  return [...shownTables(state), ...errors, ...load].map((table) =>
    withBars(table, named.find(({ title }) => title === table.title)?.rows ?? [])
  );
}

function onlyNamed(state: StateReport): StateReport {
  const findings = stateFindings(state);
  const kept = <T extends StateRow>(table: StateTable, rows: readonly T[]): T[] =>
    rows.filter((row) => findings.some((one) => one.table === table && one.row === row));
  return {
    ...state,
    queues: kept("queues", state.queues),
    owners: kept("owners", state.owners),
    subtrees: kept("subtrees", state.subtrees),
    data: kept("data", state.data),
    lists: kept("lists", state.lists),
  };
}

function withBars(table: Table, named: readonly Row[]): BarTable {
  const rows = table.rows.slice(0, ROWS_MAX);
  const isShare = table.numbers[0].endsWith("%");
  const full = Math.max(isShare ? 100 : 1, ...rows.map(({ numbers }) => numbers[0]));
  return {
    title: table.title,
    heads: [`${table.name} · ${table.note}`, ...table.numbers],
    rows: rows.map(({ name, note, numbers }) => ({
      name,
      note,
      cells: numbers.map((value, i) => cellText(value, table.numbers[i])),
      share: numbers[0] / full,
      filter: filterOf(table, name),
      isNamed: named.some((row) => row.name === name && row.note === note),
    })),
  };
}

/** A row is named by a path, or by `login@host`, which may be followed by a session. */
function filterOf(table: Table, name: string): string[] {
  if (name === "" || name === OTHER_CLIENTS) return [];
  if (table.name !== "path") {
    const [last] = name.split(/[@ ]/).slice(-1);
    return [last.startsWith("0x") ? "--session" : "--client", last];
  }
  const isSubtree = isRest(name) || [HEADINGS.queues, HEADINGS.subtrees].includes(table.title);
  if (!isSubtree) return ["--path", globOf(name)];
  const top = globOf(name).replace(/\/(\*\*)?$/, "");
  return ["--path", top || "/", "--path", `${top}/**`];
}
