// `--format html`: gathers messages and incidents and packs them into one page that works without a
// network. Only the data is made here; lib/tools/web/browser has the markup, the style and the script.

import type { UsageReport } from "../../../server/usage/report.ts";
import { REPORT_CSS, REPORT_HTML, REPORT_JS } from "../../web/built.ts";
import { htmlPage } from "../../web/page.ts";
import type { FindingRow, ReportData } from "../../web/report_data.ts";
import type { Members } from "../members.ts";
import type { CaptureFacts, ConnectionIncident, Decoded, Finding, Incident } from "../message.ts";
import { skippedText } from "../packets/link.ts";
import { barTables } from "./bar_tables.ts";
import { filterText, headlines, judgedLine, lossLine } from "./findings.ts";
import { groupsOf, hostCells } from "./host_table.ts";
import { isoTime } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { type Kept, keptOf, ms, rowsOf } from "./report_rows.ts";
import { Selection, type Spot } from "./selection.ts";
import { isRare, Signs, spotsOf } from "./spots.ts";
import { Summary } from "./summary.ts";
import { byteCount, duration, incidentWords } from "./text.ts";
import { readable } from "../../../base/text/safe.ts";

export function reportOutput(context: OutputContext): Output {
  const report = new Report(context.limit, context.foreseen, context.wanted !== null);
  const summary = new Summary(context.wanted);
  return {
    hasLosses: true,
    counter: summary,
    wantsMessages: true,
    begin: ({ paths }) => summary.usePaths(paths),
    show(decoded) {
      report.add(decoded);
      return "";
    },
    end: (facts, { members }) => report.page(facts, members, summary.usage(facts.end)),
  };
}

const INCIDENTS_MAX = 2000;
const FAILED_MAX = 500;
const FAILURE_KINDS_MAX = 16;
const HOSTS_MAX = 50;
/** How many messages wait for the findings if those are not known in advance. */
const GUESSED_MAX = 20_000;
const RARE: Spot<Decoded> = { time: 0, wants: isRare };

/** Collects messages and incidents for the page of `zkpeer decode --format html`. */
export class Report {
  readonly #limit: number;
  readonly #isFiltered: boolean;
  readonly #messages: Selection<Kept>;
  readonly #incidents: Selection<Incident>;
  /** Connections with a failure, and how many had each. */
  readonly #failed: Selection<ConnectionIncident>;
  readonly #failures = new Map<string, number>();
  readonly #signs: Signs | null;

  /** Shows `limit` messages: those around the findings, which `foreseen` tells in advance. */
  constructor(limit: number, foreseen: CaptureFacts | null = null, isFiltered = false) {
    this.#isFiltered = isFiltered;
    this.#limit = limit;
    this.#signs = foreseen === null ? new Signs() : null;
    const known = foreseen === null ? [] : spotsOf(headlines(foreseen)[0]);
    const spots = (): Spot<Decoded>[] => this.#signs?.spots ?? known;
    this.#messages = new Selection<Kept>(
      Math.max(limit, foreseen === null ? GUESSED_MAX : 0),
      spots,
    );
    this.#incidents = new Selection<Incident>(INCIDENTS_MAX, () => [...spots(), RARE]);
    this.#failed = new Selection(FAILED_MAX, () => [...spots(), ...this.#failureSpots()]);
  }

  /** Takes the next result of the decoder. */
  add(decoded: Decoded): void {
    this.#signs?.note(decoded);
    if (decoded.type === "message") this.#messages.add(keptOf(decoded));
    else if (decoded.type === "connection") {
      const { fate } = decoded;
      if (fate === null) return;
      const kind = this.#failures.has(fate) || this.#failures.size < FAILURE_KINDS_MAX
        ? fate
        : "with other fates";
      this.#failures.set(kind, (this.#failures.get(kind) ?? 0) + 1);
      this.#failed.add(decoded);
    } else if (decoded.type !== "finding") this.#incidents.add(decoded);
  }

  /** A million connections with one failure must not hide the only one with another. */
  #failureSpots(): Spot<ConnectionIncident>[] {
    return [...this.#failures.keys()].map((fate) => ({
      time: 0,
      wants: (row) => row.fate === fate,
    }));
  }

  /** What is missing on the page, and what to do about it; empty if nothing is missing. */
  #more(): string {
    const parts = [
      [this.#messages, "messages", ", or raise --limit"],
      [this.#incidents, "incidents", ""],
      [this.#failed, "failed connections", ""],
    ] as const;
    const sentences = parts.filter(([{ left }]) => left > 0).map(([kept, name, advice]) =>
      `Only ${kept.isBeginning ? "the first " : ""}${kept.rows.length} ${name} ` +
      `are in this report, ${kept.left} more were left out: narrow it down with filters${advice}.`
    );
    if (!this.#messages.isBeginning) {
      sentences.push(
        this.#signs === null
          ? "The messages are those around the findings."
          : "The capture could be read only once, so messages around a finding may be missing.",
      );
    }
    if (this.#isFiltered) sentences.push("This report has only what the command's filters kept.");
    return sentences.join(" ");
  }

  /** The page. With `usage` from a `Summary`, it also shows the load. */
  page(facts: CaptureFacts, members?: Members, usage: UsageReport | null = null): string {
    const [findings, verdict] = headlines(facts);
    const spots = spotsOf(findings);
    this.#messages.narrow(this.#limit, spots);
    this.#incidents.narrow(INCIDENTS_MAX, [...spots, RARE]);
    this.#failed.narrow(FAILED_MAX, [...spots, ...this.#failureSpots()]);
    const kept = this.#messages.rows;
    const end = Math.max(facts.end, kept.at(-1)?.time ?? 0);
    const incidents = [...this.#incidents.rows, ...this.#failed.rows];
    const failures = [...this.#failures]
      .map(([fate, count]) => `${count} ${readable(fate)}`).join(", ");
    const data: ReportData = {
      start: isoTime(facts.origin),
      origin: String(facts.origin),
      end: ms(end),
      facts: factRows(facts, failures),
      findings: findings.map(findingRow),
      verdict,
      judged: judgedLine(facts),
      loss: lossLine(facts),
      hosts: hostsOf(facts),
      tables: barTables(facts, usage),
      left: this.#messages.left,
      more: this.#more(),
      gaps: this.#messages.gaps(end).map(([from, to]) => [ms(from), ms(to)]),
      ...rowsOf(kept, incidents.sort((a, b) => a.time - b.time), members),
    };
    const title = "zkpeer decode";
    return htmlPage({ title, body: REPORT_HTML, style: REPORT_CSS, script: REPORT_JS, data });
  }
}

function hostsOf({ hosts }: CaptureFacts): ReportData["hosts"] {
  const cells = hostCells(hosts, HOSTS_MAX);
  if (cells === null) return null;
  return { ...cells, groups: groupsOf(cells), heads: cells.heads.map(([, name]) => name) };
}

function factRows(facts: CaptureFacts, failures: string): [string, string][] {
  const rows: [string, string][] = [
    ["from", isoTime(facts.origin).slice(0, 23).replace("T", " ") + " UTC"],
    ["length", duration(facts.end)],
    ["packets", `${facts.packets} (${byteCount(facts.bytes)})`],
    ["connections", String(facts.connections)],
    ["messages", String(facts.messages)],
  ];
  if (failures !== "") rows.push(["failed connections", failures]);
  if (facts.skipped.size > 0) rows.push(["packets passed over", skippedText(facts.skipped)]);
  if (facts.lost > 0) rows.push(["not captured", byteCount(facts.lost)]);
  if (facts.unreadable > 0) rows.push(["unreadable", byteCount(facts.unreadable)]);
  if (facts.unknown > 0) rows.push(["other protocols", byteCount(facts.unknown)]);
  return rows;
}

function findingRow(finding: Finding): FindingRow {
  const { severity, from } = finding;
  return { severity, time: ms(from), words: incidentWords(finding), filter: filterText(finding) };
}
