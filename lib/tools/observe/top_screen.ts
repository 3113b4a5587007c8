// The tables of `zkpeer observe --top`, for the screen or as plain lines.

import { hex, type Zxid } from "../../base/ids.ts";
import { sizeText } from "../../base/text/amounts.ts";
import { readable } from "../../base/text/safe.ts";
import type { Entry } from "../../server/usage/ledger.ts";
import type { Frame } from "../../server/usage/screen.ts";
import { FIRST_LOOK, stateLines } from "../../server/usage/state/lines.ts";
import { type StateReport, withClients } from "../../server/usage/state/report.ts";
import { largeTable, ownersTable, queuesTable } from "../../server/usage/state/tables.ts";
import { bySubtree } from "../../server/usage/subtrees.ts";
import { cellText, rateText, type Row } from "../../server/usage/table.ts";
import { type Activity, WINDOW_SECONDS } from "./activity.ts";

/** The numbers at one moment. */
export interface EnsembleFacts {
  /** Null while the observer looks for one. */
  readonly leader: string | null;
  readonly zxid: Zxid;
  readonly znodes: number;
  readonly bytes: number;
  readonly sessions: number;
  /** Local time, as text. */
  readonly time: string;
  /** For how many seconds changes were counted. */
  readonly seconds: number;
}

export interface ObservedFrame extends Frame {
  readonly facts: EnsembleFacts;
  /** The last lines of the summary: findings, or what was looked at. */
  readonly findings: readonly string[];
}

/** `addressOf`: the client's address by session, if a member reports it. */
export function frameOf(
  facts: EnsembleFacts,
  activity: Activity,
  report: StateReport | null,
  addressOf: (session: string) => string | undefined,
): ObservedFrame {
  const seconds = Math.max(1, Math.min(WINDOW_SECONDS, facts.seconds));
  const { sessions, paths, kinds, ephemerals, sessionEvents } = activity.read();
  const allCost = kinds.reduce((sum, { recent }) => sum + recent.cost, 0);
  const rowOf = (
    { name, recent, totalWrites }: Pick<Entry, "name" | "recent" | "totalWrites">,
  ): Row => ({
    numbers: [recent.writes / seconds, totalWrites, 100 * recent.cost / allCost],
    name: readable(name),
    note: "",
  });
  const byCost = { numbers: ["writes/s", "total", "cost%"], sort: 2 };
  const count = (event: string): number =>
    sessionEvents.find(({ name }) => name === event)?.recent.writes ?? 0;
  const moved = count("moved") > 0 ? `, ${count("moved")} moved` : "";
  const byWrites = kinds.filter(({ recent }) => recent.writes > 0).map(rowOf).sort((a, b) =>
    b.numbers[0] - a.numbers[0]
  );
  const writes = byWrites.reduce((sum, { numbers }) => sum + numbers[0], 0);
  const parts = byWrites.map(({ name, numbers }) => `${name} ${rateText(numbers[0])}`);
  const leader = facts.leader === null ? "looking for a leader" : `${facts.leader} leads`;
  const subtrees = bySubtree(
    paths.map(({ name, recent, totalWrites }) => ({ ...recent, path: name, totalWrites })),
  );
  const earlier = activity.earlierWrites(subtrees.map(({ path }) => path));
  const pathRows = subtrees.map(({ path, counts, rows }) => {
    const totalWrites = rows.reduce((sum, row) => sum + row.totalWrites, earlier.get(path) ?? 0);
    return rowOf({ name: path, recent: counts, totalWrites });
  });
  const state = report && withClients(report, addressOf);
  const belowRoot = state?.subtrees.filter(({ path }) => path !== "/") ?? [];
  const findings = state === null ? [FIRST_LOOK] : stateLines(state);
  return {
    facts,
    findings,
    title: `${leader}  zxid ${hex(facts.zxid)}`,
    time: facts.time,
    summary: [
      `${rateText(writes)} writes/s${parts.length > 0 ? `: ${parts.join(", ")}` : ""}`,
      `${facts.sessions} sessions (${count("opened")} opened, ${count("closed")} closed, ` +
      `${count("expired")} expired${moved} in ${seconds} s), ${facts.znodes} znodes, ` +
      sizeText(facts.bytes),
      ...findings,
    ],
    tables: [
      {
        title: "sessions",
        ...byCost,
        name: "client",
        note: "last path",
        rows: sessions.map((entry) => ({
          ...rowOf(entry),
          name: readable(addressOf(entry.name) ?? entry.name),
          note: readable(entry.note),
        })),
      },
      { title: "paths", ...byCost, name: "path", note: "", rows: pathRows },
      { title: "kinds", ...byCost, name: "kind", note: "", rows: kinds.map(rowOf) },
      {
        title: "subtrees",
        numbers: ["znodes", "KiB", "+/min"],
        sort: 0,
        name: "path",
        note: "",
        rows: belowRoot.map(({ path, znodes, bytes, growth }) => ({
          numbers: [znodes, Math.ceil(bytes / 1024), growth],
          name: readable(path),
          note: "",
        })),
      },
      {
        title: "ephemerals",
        numbers: ["new/s", "total"],
        sort: 0,
        name: "created below",
        note: "",
        rows: ephemerals.map(({ name, recent, totalWrites }) => ({
          numbers: [recent.writes / seconds, totalWrites],
          name: readable(name),
          note: "",
        })),
      },
      ...state === null ? [] : [queuesTable(state), ownersTable(state), largeTable(state)],
    ],
  };
}

/** The busiest rows of all tables as plain lines, for output that is not a terminal. */
export function plainLines(frame: ObservedFrame, rowsMax: number): string[] {
  const { facts, summary, findings, tables } = frame;
  const rows = tables.filter(({ title }) => title !== "kinds").flatMap((table) =>
    table.rows.slice(0, rowsMax).map(({ numbers, name, note }) => {
      const parts = numbers.map((value, i) =>
        `${table.numbers[i]} ${cellText(value, table.numbers[i])}`
      );
      return `${facts.time} ${table.title}: ${name}  ${parts.join(", ")}${note && `  ${note}`}`;
    })
  );
  const totals = summary.slice(0, summary.length - findings.length).join("; ");
  const heads = [`zxid ${hex(facts.zxid)}  ${totals}`, ...findings];
  return [...heads.map((line) => `${facts.time} ${line}`), ...rows];
}
