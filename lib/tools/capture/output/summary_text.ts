// `--format summary`: the page of tables, printed from what summary.ts counted.

import { hex } from "../../../base/ids.ts";
import type { Palette } from "../../../base/text/palette.ts";
import { wrapped } from "../../../base/text/table.ts";
import { errorName, packetName } from "../../../codec/txn/opcodes.ts";
import { tableLines } from "../../../server/usage/table.ts";
import { usageLines } from "../../../server/usage/tables.ts";
import type { Members } from "../members.ts";
import type { CaptureFacts } from "../message.ts";
import { skippedText } from "../packets/link.ts";
import type { PathTable } from "../paths.ts";
import { eventName } from "../protocols/client_messages.ts";
import { findingsText, judgedLine } from "./findings.ts";
import { hostCells, hostLines } from "./host_table.ts";
import { Histogram } from "../histogram.ts";
import { isoTime } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { shownTables, STATE_TITLE } from "./state_tables.ts";
import { countedName, slotName, Summary } from "./summary.ts";
import { byteCount, duration, incidentWords } from "./text.ts";
import { readable } from "../../../base/text/safe.ts";

/** Counts while the capture is read, prints at its end. */
export function summaryOutput(context: OutputContext): Output {
  const summary = new Summary(context.wanted);
  return {
    counter: summary,
    hasLosses: true,
    show(decoded) {
      if (decoded.type !== "message") summary.incident(decoded);
      return "";
    },
    begin: ({ paths }) => summary.usePaths(paths),
    end(facts, { members, paths }) {
      return summaryText(summary, facts, members, paths, context.palette);
    },
  };
}

type Row = readonly string[];

/** Rows about failed connections, about TLS, and about the broken syncs of one learner. */
const ROWS_MAX = 20;
const USAGE_ROWS_MAX = 5;
const HOSTS_MAX = 10;
const NOTE_WIDTH = 98;

/** Everything that was counted, as text. */
export function summaryText(
  summary: Summary,
  facts: CaptureFacts,
  members: Members,
  paths: PathTable,
  palette: Palette,
): string {
  const sections: [string, string][] = [
    hostsSection(facts),
    ["capture", captureSection(facts, summary)],
    ["who does what, by cost", usageSection(summary, facts)],
    [STATE_TITLE, stateSection(facts)],
    ["connections", connectionsSection(summary)],
    ["connections that went wrong", failuresSection(summary)],
    ["requests by op", opsSection(summary)],
    ["latency by member", membersSection(summary, members)],
    ["errors", errorsSection(summary)],
    [
      paths.isFull ? "top paths (the table was full; later ones count together)" : "top paths",
      pathsSection(summary),
    ],
    ["slowest requests", slowestSection(summary, facts)],
    ["busiest clients", clientsSection(summary)],
    ["busiest sessions", topSessionsSection(summary)],
    ["watch events", eventsSection(summary)],
    ["sessions", sessionsSection(summary)],
    ["packets between servers", packetsSection(summary)],
    [`${summary.writes} writes, hop by hop`, hopsSection(summary, members)],
    ["elections, epochs, learners", incidentsSection(summary, facts)],
    ["TLS", tlsSection(summary)],
    ["lost", lostSection(summary, facts)],
  ];
  const judged = judgedLine(facts);
  return [
    findingsText(facts, palette),
    ...sections.filter(([, text]) => text !== "")
      .map(([title, text]) => `${palette.bold(title)}\n${text}`),
    ...judged === "" ? [] : [`${judged}\n`],
  ].join("\n");
}

function hostsSection({ hosts }: CaptureFacts): [title: string, text: string] {
  const cells = hostCells(hosts, HOSTS_MAX);
  if (cells === null) return ["", ""];
  const lines = [...hostLines(cells), ...cells.notes.flatMap((note) => wrapped(note, NOTE_WIDTH))];
  return [cells.title, lines.map((line) => `  ${line}\n`).join("")];
}

/** Rows with their columns aligned: the first to the left, the others to the right. */
function table(rows: readonly Row[], leftColumns = 1): string {
  const widths = (rows[0] ?? []).map((_, i) => Math.max(...rows.map((row) => row[i]?.length ?? 0)));
  return rows.map((row) =>
    "  " + row.map((cell, i) => i < leftColumns ? cell.padEnd(widths[i]) : cell.padStart(widths[i]))
      .join("  ").trimEnd() +
    "\n"
  ).join("");
}

const number = (value: number): string =>
  String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ",");

function captureSection(facts: CaptureFacts, summary: Summary): string {
  const length = Math.max(facts.end, 1);
  const rate = (summary.answeredInAll ?? 0) / (length / 1e9);
  const skipped = skippedText(facts.skipped);
  const rows: Row[] = [
    ["from", isoTime(facts.origin)],
    ["length", duration(facts.end)],
    ["packets", `${number(facts.packets)}, ${byteCount(facts.bytes)}`],
    ["messages", number(facts.messages)],
  ];
  if (rate > 0) rows.push(["requests", `${rate.toFixed(1)} answered a second`]);
  if (summary.hasProxy) rows.push(["proxy", "both sides are captured, so requests count twice"]);
  if (skipped !== "") rows.push(["passed over", skipped]);
  if (facts.leftOver > 0) rows.push(["unfinished", `the file ends within a packet`]);
  return table(rows, 2);
}

function usageSection(summary: Summary, facts: CaptureFacts): string {
  const report = summary.usage(facts.end);
  if (report === null || report.clients.length === 0) return "";
  return usageLines(report, USAGE_ROWS_MAX).map((line) => `  ${line}`.trimEnd() + "\n").join("");
}

const stateSection = (facts: CaptureFacts): string =>
  shownTables(facts.state ?? null).map((one) =>
    [`${one.title}:`, ...tableLines(one, USAGE_ROWS_MAX)].map((line) => `  ${line}\n`).join("")
  ).join("\n");

function connectionsSection(summary: Summary): string {
  const rows: Row[] = [["protocol", "connections", "messages", "bytes"]];
  for (const [name, { connections, messages, bytes }] of [...summary.protocols].sort()) {
    rows.push([name, number(connections), number(messages), byteCount(bytes)]);
  }
  return rows.length === 1 ? "" : table(rows);
}

function failuresSection(summary: Summary): string {
  const rows = [...summary.failures.values()].sort((a, b) => b.count - a.count).slice(0, ROWS_MAX);
  return table(rows.map(({ server, fate, count }) => [server, fate, number(count)]), 2) +
    unlistedRow(summary.failures.size - rows.length);
}

const PERCENTILES = [0.5, 0.9, 0.99, 0.999] as const;
const LATENCY_HEAD: Row = ["p50", "p90", "p99", "p99.9", "max"];
const latencyCells = (histogram: Histogram): string[] =>
  histogram.count === 0 ? ["", "", "", "", ""] : [
    ...PERCENTILES.map((q) => duration(histogram.quantile(q))),
    duration(histogram.max),
  ];

function opsSection(summary: Summary): string {
  const rows: [number, Row][] = [];
  for (const [slot, histogram] of summary.byOp.entries()) {
    const unanswered = summary.opUnanswered[slot];
    const count = (histogram?.count ?? 0) + (histogram?.unknown ?? 0);
    if (count + unanswered === 0) continue;
    rows.push([count, [
      slotName(slot),
      number(count),
      number(summary.opErrors[slot]),
      number(unanswered),
      ...latencyCells(histogram ?? new Histogram()),
    ]]);
  }
  if (rows.length === 0) return "";
  rows.sort(([a], [b]) => b - a);
  const head: Row = ["op", "answered", "errors", "no reply", ...LATENCY_HEAD];
  return table([head, ...rows.map(([, row]) => row)]);
}

function membersSection(summary: Summary, members: Members): string {
  const rows: Row[] = [["server", "op", "answered", ...LATENCY_HEAD]];
  const sorted = [...summary.members.values()].sort((a, b) => (a.server < b.server ? -1 : 1));
  for (const member of sorted) {
    const sid = members.sidOf(member.conn, member.conn.serverSide);
    const guess = / \(.*/.exec(members.nameAt(member.server))?.[0] ?? "";
    const name = sid === null ? member.server + guess : `server.${sid} ${member.server}`;
    const all = new Histogram();
    const byOp: [number, Row][] = [];
    for (const [slot, histogram] of member.byOp.entries()) {
      if (histogram === null) continue;
      all.merge(histogram);
      const row = ["", slotName(slot), number(histogram.count), ...latencyCells(histogram)];
      byOp.push([histogram.count, row]);
    }
    if (all.count === 0) continue;
    byOp.sort(([a], [b]) => b - a);
    rows.push([name, "all", number(all.count), ...latencyCells(all)]);
    for (const [, row] of byOp.slice(0, 8)) rows.push(row);
  }
  return rows.length === 1 ? "" : table(rows, 2);
}

function errorsSection(summary: Summary): string {
  const rows: [number, Row][] = [];
  for (const [code, count] of summary.errors.entries()) {
    if (count > 0) rows.push([count, [errorName(-code), String(-code), number(count)]]);
  }
  return table(rows.sort(([a], [b]) => b - a).map(([, row]) => row));
}

const pathsSection = (summary: Summary): string =>
  table(summary.topPaths(10).map(([path, count]) => [readable(path), number(count)]));

function slowestSection(summary: Summary, facts: CaptureFacts): string {
  return table(
    summary.slowest.map((slow) => [
      duration(slow.latency),
      countedName(slow.op),
      readable(slow.path),
      slow.error === 0 ? "" : errorName(slow.error),
      `${slow.client} → ${slow.server}`,
      isoTime(facts.origin + BigInt(Math.round(slow.time))).slice(11, 26),
    ]),
    6,
  );
}

function clientsSection(summary: Summary): string {
  const rows = [...summary.clients.values()].filter((row) => row.requests > 0)
    .sort((a, b) => b.requests - a.requests).slice(0, 10)
    .map((row) => [row.host, number(row.requests), number(row.errors), byteCount(row.bytes)]);
  return rows.length === 0 ? "" : table([["client", "answered", "errors", "sent"], ...rows]);
}

function topSessionsSection(summary: Summary): string {
  const rows = summary.topSessions(10).map((
    { session, address, requests, errors },
  ) => [
    session === null ? "not known" : hex(session),
    address,
    number(requests),
    number(errors),
  ]);
  return rows.length === 0 ? "" : table([["session", "client", "answered", "errors"], ...rows], 2);
}

function eventsSection(summary: Summary): string {
  const rows: Row[] = [];
  for (const [slot, count] of summary.events.entries()) {
    if (count > 0) rows.push([eventName(slot - 1), number(count)]); // types begin at -1
  }
  return table(rows);
}

const sessionsSection = (summary: Summary): string =>
  table([...summary.sessions].map(([what, count]) => [what, number(count)]));

function packetsSection(summary: Summary): string {
  const rows: Row[] = [];
  for (const [type, count] of summary.packets.entries()) {
    if (count === 0) continue;
    const name = type === 31 ? "other" : packetName(type);
    rows.push([name, number(count), byteCount(summary.packetBytes[type])]);
  }
  if (summary.notifications > 0) rows.push(["notification", number(summary.notifications), ""]);
  return table(rows);
}

function hopsSection(summary: Summary, members: Members): string {
  if (summary.writes === 0) return "";
  // A learner may be named only after its first writes.
  const hops = new Map<string, Histogram>();
  for (const [stretch, histogram] of summary.hops) {
    const name = stretch.replace(/^\S+:\d+(?= logs)/, (address) => {
      const known = members.nameAt(address);
      return known.startsWith("server.") ? known : address;
    });
    const sum = hops.get(name) ?? new Histogram();
    sum.merge(histogram);
    hops.set(name, sum);
  }
  const rows = [...hops].map(([name, histogram]): Row => [
    name,
    number(histogram.count),
    ...latencyCells(histogram),
  ]);
  return table([["stretch", "seen", ...LATENCY_HEAD], ...rows]);
}

function incidentsSection(summary: Summary, facts: CaptureFacts): string {
  const { elections, epochs, unlisted } = summary;
  // A learner that cannot sync tries again at once, hundreds of times.
  const broken = new Map<bigint | null, number>();
  const syncs = summary.syncs.filter(({ sid, outcome }) => {
    if (outcome !== "broken off") return true;
    const before = broken.get(sid) ?? 0;
    broken.set(sid, before + 1);
    return before < ROWS_MAX;
  });
  const incidents = [...elections, ...epochs, ...syncs];
  // A search without a result is reported long after its last vote.
  const timeOf = (incident: typeof incidents[number]): number =>
    incident.type === "election" ? incident.unanswered?.until ?? incident.time : incident.time;
  const rows = incidents.sort((a, b) => timeOf(a) - timeOf(b)).map((incident) =>
    `  ${isoTime(facts.origin + BigInt(Math.round(timeOf(incident)))).slice(11, 26)}  ${
      incidentWords(incident)
    }\n`
  );
  return [
    ...rows,
    unlistedRow(unlisted.get("election") ?? 0, "election"),
    unlistedRow(unlisted.get("epoch") ?? 0, "epoch"),
    unlistedRow((unlisted.get("sync") ?? 0) + summary.syncs.length - syncs.length, "sync"),
  ].join("");
}

function tlsSection({ tls, unlisted }: Summary): string {
  const rows = tls.slice(0, ROWS_MAX).map((incident) => `  ${incidentWords(incident)}\n`);
  return rows.join("") + unlistedRow(tls.length - rows.length + (unlisted.get("tls") ?? 0));
}

const unlistedRow = (count: number, noun = "row"): string =>
  count === 0 ? "" : `  not listed: ${number(count)} more ${noun}${count === 1 ? "" : "s"}\n`;

function lostSection(summary: Summary, facts: CaptureFacts): string {
  const rows = [...summary.losses].map(([why, { count, bytes }]): Row => [
    why,
    `${number(count)} times`,
    byteCount(bytes),
  ]);
  if (facts.unknown > 0) {
    rows.push(["of other protocols, or not recognised", "", byteCount(facts.unknown)]);
  }
  return table(rows);
}
