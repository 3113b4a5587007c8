// The table of client hosts as cells and notes, for the summary and the report. A column that no
// row can fill is left out, such as those that TLS hides.

import type { HostRow, HostTable, HostTraffic } from "../host_rows.ts";
import { bytesOf, outstanding } from "../hosts/outstanding.ts";
import { counted, listed } from "../incidents/findings/finding.ts";
import { byteCount } from "./text.ts";

export const UNDER_TLS =
  "TLS hides the requests. To see them, use zkpeer top (at a zkpeer server), " +
  "zkpeer observe (the writes of any ensemble), zkpeer tap (a proxy), or Wireshark with a key log.";

/** A table for people. Each column has two lines of head: that of its group, and its own. */
export interface HostCells {
  readonly title: string;
  readonly heads: readonly (readonly [group: string, name: string])[];
  /** The first cell is the host. */
  readonly rows: readonly (readonly string[])[];
  readonly notes: readonly string[];
}

interface Column {
  readonly head: readonly [group: string, name: string];
  readonly cell: (row: HostRow) => string;
  /** The column is shown if this holds for one row; without it, always. */
  readonly isNeeded?: (row: HostRow) => boolean;
}

const NONE = "-";
const isReadable = (row: HostRow): boolean => row.replies + row.expiredSessions > 0;
const hasTimeout = ({ timeouts }: HostRow): boolean => timeouts.length > 0;
const isUnanswered = (row: HostRow): boolean => (row.unansweredMs ?? 0) > (row.longestMs ?? 0);
const lacksRecords = ({ sent, received }: HostRow): boolean =>
  sent.hasMoreRecords || received.hasMoreRecords;

const COLUMNS: readonly Column[] = [
  { head: ["", "host"], cell: ({ host }) => host },
  { head: ["connections", "all"], cell: ({ connections }) => `${connections}` },
  { head: ["connections", "opened"], cell: ({ opened }) => `${opened}` },
  { head: ["closed by", "host"], cell: ({ closedByHost }) => `${closedByHost}` },
  { head: ["closed by", "server"], cell: ({ closedByServer }) => `${closedByServer}` },
  {
    head: ["closed by", "unknown"],
    cell: ({ closedByUnknown }) => `${closedByUnknown}`,
    isNeeded: ({ closedByUnknown }) => closedByUnknown > 0,
  },
  { head: ["host sent", "bytes"], cell: ({ sent }) => byteCount(sent.bytes) },
  { head: ["host sent", "records"], cell: ({ sent }) => recordsText(sent) },
  { head: ["host received", "bytes"], cell: ({ received }) => byteCount(received.bytes) },
  { head: ["host received", "records"], cell: ({ received }) => recordsText(received) },
  { head: ["answer, ms", "usual"], cell: ({ usualMs }) => msText(usualMs) },
  {
    head: ["answer, ms", "longest"],
    cell: (row) => isUnanswered(row) ? `>${msText(row.unansweredMs)}` : msText(row.longestMs),
  },
  {
    head: ["timeout, s", "asked"],
    cell: ({ timeouts: [first] }) => first === undefined ? NONE : `${first.askedMs / 1000}`,
    isNeeded: hasTimeout,
  },
  {
    head: ["timeout, s", "given"],
    cell: ({ timeouts: [first] }) => first === undefined ? NONE : `${first.givenMs / 1000}`,
    isNeeded: hasTimeout,
  },
  {
    head: ["sessions", "expired"],
    cell: (row) => isReadable(row) ? `${row.expiredSessions}` : NONE,
    isNeeded: isReadable,
  },
  { head: ["", "errors"], cell: errorsText, isNeeded: isReadable },
];

/** Null if the capture has no client. */
export function hostCells(table: HostTable | undefined, rowsMax: number): HostCells | null {
  if (table === undefined || table.rows.length === 0) return null;
  const { rows: all, ports } = table;
  const shown = outstanding(all, rowsMax);
  const columns = COLUMNS.filter(({ isNeeded }) => isNeeded === undefined || shown.some(isNeeded));
  const sum = (rows: readonly HostRow[]): number =>
    rows.reduce((bytes, row) => bytes + bytesOf(row), 0);
  const more = all.length - shown.length;
  const notes = [
    more > 0 &&
    `Not listed: ${counted(more, "more host")} with ${byteCount(sum(all) - sum(shown))}. ` +
      "--format summary-json has them.",
    table.isPartial &&
    "The capture has too many hosts or connections: quiet hosts are missing, and counts may be off.",
    shown.some(lacksRecords) &&
    "+ means more records than could be read. Times and errors are those of the rest.",
    shown.some(isUnanswered) && "> means that the capture has no answer, so the wait was longer.",
    hasTls(table) && UNDER_TLS,
  ];
  return {
    title: `client hosts at port${ports.length === 1 ? "" : "s"} ${listed(ports.map(String))}, ` +
      "in the whole capture",
    heads: columns.map(({ head }) => head),
    rows: shown.map((row) => columns.map(({ cell }) => cell(row))),
    notes: notes.filter((note) => note !== false),
  };
}

export const hasTls = (table: HostTable | undefined): boolean =>
  table?.rows.some(({ encrypted }) => encrypted > 0) === true;

/** Neighbours with the same group share its head. */
export function groupsOf({ heads }: HostCells): [name: string, columns: number][] {
  const groups: [string, number][] = [];
  for (const [name] of heads) {
    const last = groups.at(-1);
    if (last?.[0] === name) last[1] += 1;
    else groups.push([name, 1]);
  }
  return groups;
}

/** The two lines of heads, and a line for each host. A column without a group holds text. */
export function hostLines(cells: HostCells): string[] {
  const rows = [cells.heads.map(([, name]) => name), ...cells.rows];
  const widths = rows[0].map((_, i) => Math.max(...rows.map((row) => row[i].length)));
  const lines = ["", ...rows.map(() => "")];
  let first = 0;
  for (const [name, count] of groupsOf(cells)) {
    const texts = rows.map((row) =>
      row.slice(first, first + count).map((cell, i) => cell.padStart(widths[first + i])).join(" ")
    );
    const width = Math.max(name.length, texts[0].length);
    for (const [i, text] of [name, ...texts].entries()) {
      lines[i] += `${name === "" ? text.trim().padEnd(width) : text.padStart(width)}  `;
    }
    first += count;
  }
  return lines.map((line) => line.trimEnd());
}

const recordsText = ({ records, hasMoreRecords }: HostTraffic): string =>
  !hasMoreRecords ? `${records}` : records === 0 ? NONE : `${records}+`;

const msText = (ms: number | null): string =>
  ms === null ? NONE : ms.toFixed(ms < 1 ? 2 : ms < 100 ? 1 : 0);

/** Their share of the replies, and the commonest one. Rounding hides no error and no success. */
function errorsText({ errors, replies, commonestError }: HostRow): string {
  if (errors === 0) return replies === 0 ? NONE : "0%";
  const percent = Math.round(100 * errors / replies);
  const share = percent === 0 ? "<1" : percent === 100 && errors < replies ? ">99" : percent;
  return `${share}% ${commonestError}`;
}
