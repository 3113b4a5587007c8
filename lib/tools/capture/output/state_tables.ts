// The tables of state as the summary and the report show them, each with a heading.

import type { StateReport } from "../../../server/usage/state/report.ts";
import { stateTables } from "../../../server/usage/state/tables.ts";
import type { Table } from "../../../server/usage/table.ts";

export const STATE_TITLE = "state at the end, as far as the capture shows it";

export const HEADINGS: Readonly<Record<string, string>> = {
  queues: "queues of locks and elections",
  owners: "ephemerals by session",
  subtrees: "znodes by subtree",
  large: "largest data and lists",
};

/** Only those that have rows. */
export function shownTables(state: StateReport | null): Table[] {
  return (state ? stateTables(state) : []).filter(({ rows }) => rows.length > 0)
    .map((table) => ({ ...table, title: HEADINGS[table.title] ?? table.title }));
}
