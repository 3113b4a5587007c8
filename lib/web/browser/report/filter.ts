// Decides which rows the report shows and which one is selected. Each change is an event of `changes`.

import { data, isBad, protocolOf, type Row, waitOf } from "./data.ts";

export const WHOLE = { from: 0, to: data.end || 1 };
export const OPEN = { ...WHOLE, find: "", errors: false, slower: 0, hidden: [] as string[] };
const RANGE_MIN_MS = 0.001;

export const filter = { ...OPEN };
export const view: { rows: Row[]; selected: Row | null } = { rows: [], selected: null };
export const changes = new EventTarget();

const ALL = [...data.messages, ...data.incidents.filter(({ type }) => type !== "write")]
  .sort((a, b) => a.time - b.time).map((row) => ({ row, text: textOf(row).toLowerCase() }));

function textOf(row: Row): string {
  if ("words" in row) return row.words;
  const { name, path, session, zxid, from, to, note, kind, protocol, xid } = row;
  const lanes = row.lanes.map((lane) => data.lanes[lane].name);
  const more = [
    isBad(row) ? row.result : "",
    xid === null ? "" : `xid:${xid}`,
    `#${row.connection}`,
  ];
  return [name, path, session, zxid, from, to, note, kind, protocol, ...lanes, ...more].join(" ");
}

export function narrow(change: Partial<typeof OPEN>): void {
  const { find, errors, slower, hidden } = Object.assign(filter, change);
  filter.from = Math.max(0, filter.from);
  filter.to = Math.max(filter.from + RANGE_MIN_MS, Math.min(WHOLE.to, filter.to));
  const words = find.toLowerCase().split(/\s+/);
  view.rows = ALL.filter(({ row, text }) =>
    row.time >= filter.from && row.time <= filter.to && !hidden.includes(protocolOf(row)) &&
    (!errors || isBad(row)) && (slower === 0 || waitOf(row) >= slower) &&
    words.every((word) => text.includes(word))
  ).map(({ row }) => row);
  changes.dispatchEvent(new Event("rows"));
}

export function select(row: Row | undefined): void {
  if (row === undefined) return;
  view.selected = row;
  if (row.time < filter.from || row.time > filter.to) narrow(WHOLE);
  changes.dispatchEvent(new Event("selected"));
}
