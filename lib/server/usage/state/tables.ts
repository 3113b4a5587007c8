// A report of state as tables for people. A number that the source does not know is NaN.

import { readable } from "../../../base/text/safe.ts";
import type { Table } from "../table.ts";
import { limitPercent, whoText } from "./findings.ts";
import {
  isBelow,
  type QueueRow,
  type StateReport,
  type StateRow,
  type SubtreeRow,
} from "./report.ts";

const kib = (bytes: number): number => Math.ceil(bytes / 1024);

/** The tables queues, owners, subtrees and large. */
export const stateTables = (report: StateReport): Table[] => [
  queuesTable(report),
  ownersTable(report),
  subtreesTable(report),
  largeTable(report),
];

export const queuesTable = ({ queues }: StateReport): Table => ({
  title: "queues",
  numbers: ["waiting", "+wait", "wait(s)", "age(s)", "max/sess"],
  name: "path",
  note: "first in line",
  sort: 0,
  rows: queues.toSorted((a, b) =>
    b.waiting - a.waiting || (b.most?.znodes ?? 1) - (a.most?.znodes ?? 1)
  ).map((row) => ({
    numbers: [
      row.waiting,
      row.growth,
      row.waitSeconds ?? NaN,
      row.ageSeconds ?? NaN,
      row.most?.znodes ?? NaN,
    ],
    name: readable(row.path),
    note: readable(`${whoText(row)} ${row.first}${mostText(row)}`.trimStart()),
  })),
});

/** Empty if the first in line has the most. */
function mostText({ session, client, most }: QueueRow): string {
  if (!most || whoText(most) === "") return "";
  const isFirst = most.session === session && (session !== null || most.client === client);
  return isFirst ? "" : `; max: ${whoText(most)}`;
}

export const ownersTable = ({ owners }: StateReport): Table => ({
  title: "owners",
  numbers: ["ephem", "+ephem"],
  name: "client and session",
  note: "newest ephemeral below",
  sort: -1,
  rows: growingFirst(owners).map((row) => ({
    numbers: [row.ephemerals, row.growth],
    name: readable(`${row.client ?? ""} ${row.session ?? ""}`.trim()),
    note: readable(row.path),
  })),
});

export const subtreesTable = ({ subtrees }: StateReport): Table => ({
  title: "subtrees",
  numbers: ["znodes", "KiB", "+znodes"],
  name: "path",
  note: "created by",
  sort: -1,
  rows: growingFirst(subtrees.filter((row) => !isRepeated(row, subtrees))).map((row) => ({
    numbers: [row.znodes, kib(row.bytes), row.growth],
    name: readable(row.path),
    note: readable(whoText(row)),
  })),
});

export const largeTable = ({ data, lists }: StateReport): Table => ({
  title: "large",
  numbers: ["limit%", "KiB", "children"],
  name: "path",
  note: "what, and whose",
  sort: 0,
  rows: [
    ...data.map((row) => ({ ...row, what: "data", children: NaN })),
    ...lists.map((row) => ({ ...row, what: "list" })),
  ].sort((a, b) => b.bytes - a.bytes).map((row) => ({
    numbers: [limitPercent(row.bytes), kib(row.bytes), row.children],
    name: readable(row.path),
    note: readable(`${row.what} ${whoText(row)}`.trimEnd()),
  })),
});

/** Growth by a few is noise, so such rows keep the order of their size. */
const GROWTH_MIN = 10;

function growingFirst<T extends StateRow>(rows: readonly T[]): T[] {
  const weight = ({ growth }: T): number => growth >= GROWTH_MIN ? growth : 0;
  return [...rows].sort((a, b) =>
    weight(b) - weight(a) || (weight(a) > 0 ? b.path.length - a.path.length : 0)
  );
}

/** A znode with one child says nothing that the row of that child does not. */
function isRepeated(top: SubtreeRow, rows: readonly SubtreeRow[]): boolean {
  if (top.path === "/") return top.rise === null || rows.some((row) => row !== top && row.rise);
  return rows.some((row) => row.znodes === top.znodes - 1 && isBelow(row.path, top.path));
}
