// `--format html`: gathers messages and incidents and packs them into one page that works without a
// network. Only the data is made here; lib/web/browser has the markup, the style and the script.

import { Buffer } from "node:buffer";
import { hex } from "../../base/ids.ts";
import { spanJson } from "../../codec/dissect.ts";
import { errorName } from "../../txn/opcodes.ts";
import type { UsageReport } from "../../usage/report.ts";
import { REPORT_CSS, REPORT_HTML, REPORT_JS } from "../../web/built.ts";
import { htmlPage } from "../../web/page.ts";
import type { FindingRow, IncidentRow, MessageRow, ReportData } from "../../web/report_data.ts";
import { MARGIN_NS } from "../incidents/findings/findings.ts";
import type { Members } from "../members.ts";
import type {
  CaptureFacts,
  ConnectionIncident,
  Decoded,
  Finding,
  Incident,
  Message,
  WriteIncident,
} from "../message.ts";
import { skippedText } from "../packets/link.ts";
import { barTables } from "./bar_tables.ts";
import { spansOf } from "./fields.ts";
import { filterText, headlines, judgedLine, lossLine } from "./findings.ts";
import { groupsOf, hostCells } from "./host_table.ts";
import { isoTime } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { lanesOf } from "./lanes.ts";
import { Selection, type Spot } from "./selection.ts";
import { isRare, Signs, spotsOf } from "./spots.ts";
import { Summary } from "./summary.ts";
import { byteCount, duration, incidentWords, partsText } from "./text.ts";
import { readable } from "../../text/safe.ts";

export function reportOutput(context: OutputContext): Output {
  const report = new Report(context.limit, context.foreseen);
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

/** How many bytes of a message the page shows. */
const BYTES_MAX = 1024;
const VALUE_MAX = 120;
const INCIDENTS_MAX = 2000;
const FAILED_MAX = 500;
const FATES_MAX = 16;
const HOSTS_MAX = 50;
/** How many messages wait for the findings if those are not known in advance. */
const GUESSED_MAX = 20_000;
const RARE: Spot<Decoded> = { time: 0, wants: isRare };

/** Distances in the page are milliseconds after the first packet. */
const ms = (ns: number): number => Math.round(ns) / 1e6;

/** A long message keeps only the bytes that the page shows, but its fields come from all bytes. */
type Kept = Message & { readonly spans?: readonly Field[] };
type Field = readonly [start: number, end: number, name: string, value: string];

/** Collects messages and incidents for the page of `zkpeer decode --format html`. */
export class Report {
  readonly #limit: number;
  readonly #messages: Selection<Kept>;
  readonly #incidents: Selection<Incident>;
  /** Connections with a fate, and how many had each. */
  readonly #failed: Selection<ConnectionIncident>;
  readonly #fates = new Map<string, number>();
  readonly #signs: Signs | null;

  /** Shows `limit` messages: those around the findings, which `foreseen` tells in advance. */
  constructor(limit: number, foreseen: CaptureFacts | null = null) {
    this.#limit = limit;
    this.#signs = foreseen === null ? new Signs() : null;
    const known = foreseen === null ? [] : spotsOf(headlines(foreseen)[0]);
    const spots = (): Spot<Decoded>[] => this.#signs?.spots ?? known;
    this.#messages = new Selection<Kept>(
      Math.max(limit, foreseen === null ? GUESSED_MAX : 0),
      spots,
    );
    this.#incidents = new Selection<Incident>(INCIDENTS_MAX, () => [...spots(), RARE]);
    this.#failed = new Selection(FAILED_MAX, () => [...spots(), ...this.#fateSpots()]);
  }

  /** Takes the next result of the decoder. */
  add(decoded: Decoded): void {
    this.#signs?.note(decoded);
    if (decoded.type === "message") {
      const bytes = decoded.bytes.slice(0, BYTES_MAX);
      const spans = bytes.length < decoded.bytes.length ? fieldsOf(decoded) : undefined;
      this.#messages.add({ ...decoded, bytes, spans });
    } else if (decoded.type === "connection") {
      const { fate } = decoded;
      if (fate === null) return;
      const kind = this.#fates.has(fate) || this.#fates.size < FATES_MAX
        ? fate
        : "with other fates";
      this.#fates.set(kind, (this.#fates.get(kind) ?? 0) + 1);
      this.#failed.add(decoded);
    } else if (decoded.type !== "finding") this.#incidents.add(decoded);
  }

  /** A million connections of one fate must not hide the only one of another. */
  #fateSpots(): Spot<ConnectionIncident>[] {
    return [...this.#fates.keys()].map((fate) => ({ time: 0, wants: (row) => row.fate === fate }));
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
    return sentences.join(" ");
  }

  /** The page. With `usage` from a `Summary`, it also shows the load. */
  page(facts: CaptureFacts, members?: Members, usage: UsageReport | null = null): string {
    const [findings, verdict] = headlines(facts);
    const spots = spotsOf(findings);
    this.#messages.narrow(this.#limit, spots);
    this.#incidents.narrow(INCIDENTS_MAX, [...spots, RARE]);
    this.#failed.narrow(FAILED_MAX, [...spots, ...this.#fateSpots()]);
    const kept = this.#messages.rows;
    const [lanes, ends] = lanesOf(kept, members);
    const fields = new Names();
    const messages = kept.map((message, i) => messageRow(message, ends[i], fields));
    const end = Math.max(facts.end, kept.at(-1)?.time ?? 0);
    const incidents = [...this.#incidents.rows, ...this.#failed.rows];
    const fates = [...this.#fates].map(([fate, count]) => `${count} ${readable(fate)}`).join(", ");
    const data: ReportData = {
      start: isoTime(facts.origin),
      origin: String(facts.origin),
      end: ms(end),
      facts: factRows(facts, fates),
      findings: findings.map(findingRow),
      verdict,
      judged: judgedLine(facts),
      loss: lossLine(facts),
      hosts: hostsOf(facts),
      tables: barTables(facts, usage),
      left: this.#messages.left,
      more: this.#more(),
      gaps: this.#messages.gaps(end).map(([from, to]) => [ms(from), ms(to)]),
      lanes,
      messages,
      incidents: incidents.sort((a, b) => a.time - b.time).map(incidentRow),
      fields: fields.list,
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

function factRows(facts: CaptureFacts, fates: string): [string, string][] {
  const rows: [string, string][] = [
    ["from", isoTime(facts.origin).slice(0, 23).replace("T", " ") + " UTC"],
    ["length", duration(facts.end)],
    ["packets", `${facts.packets} (${byteCount(facts.bytes)})`],
    ["connections", String(facts.connections)],
    ["messages", String(facts.messages)],
  ];
  if (fates !== "") rows.push(["failed connections", fates]);
  if (facts.skipped.size > 0) rows.push(["packets passed over", skippedText(facts.skipped)]);
  if (facts.lost > 0) rows.push(["not captured", byteCount(facts.lost)]);
  if (facts.unreadable > 0) rows.push(["unreadable", byteCount(facts.unreadable)]);
  if (facts.unknown > 0) rows.push(["other protocols", byteCount(facts.unknown)]);
  return rows;
}

/** Strings by number, each once. */
class Names {
  readonly list: string[] = [];
  readonly #numbers = new Map<string, number>();

  numberOf(name: string): number {
    const known = this.#numbers.get(name);
    if (known !== undefined) return known;
    this.#numbers.set(name, this.list.length);
    this.list.push(name);
    return this.list.length - 1;
  }
}

function fieldsOf(message: Message): Field[] {
  return spansOf(message).filter((span) => span.start < BYTES_MAX).map(
    (span) => {
      const json = spanJson(span);
      const bytes = span.value instanceof Uint8Array ? span.value : null;
      const isText = bytes !== null && bytes.length > 0 &&
        bytes.every((byte) => byte >= 0x20 && byte < 0x7f);
      const text = isText
        ? String.fromCharCode(...bytes.subarray(0, VALUE_MAX))
        : typeof json === "object" && json !== null
        ? JSON.stringify(json)
        : String(json);
      const cut = text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}…` : text;
      return [span.start, span.end, span.path, readable(cut)];
    },
  );
}

function messageRow(
  message: Kept,
  lanes: MessageRow["lanes"],
  fields: Names,
): MessageRow {
  const spans = (message.spans ?? fieldsOf(message))
    .map(([start, end, name, value]) => [start, end, fields.numberOf(name), value] as const);
  const { n, protocol, kind, from, to, connection, size, lost, xid, about } = message;
  const { session, zxid, parts, error, latency } = message;
  const path = parts?.length ? partsText(parts) : message.path;
  return {
    ...{ n, protocol, kind, from, to, connection, size, lost, xid, about, lanes, spans },
    time: ms(message.time),
    name: readable(message.name),
    session: session === null ? null : hex(session),
    zxid: zxid === null ? null : hex(zxid),
    path: path === null ? null : readable(path),
    result: error === null ? null : error === 0 ? "OK" : `${errorName(error)} (${error})`,
    latency: latency === null ? null : ms(latency),
    note: readable(message.note),
    base64: Buffer.from(message.bytes).toString("base64"),
  };
}

function findingRow(finding: Finding): FindingRow {
  const { severity, from, until, sid, session, address, path } = finding;
  const find = sid !== null
    ? `server.${sid}`
    : session !== null
    ? hex(session)
    : address ?? path?.split("*")[0] ?? null;
  return {
    severity,
    time: ms(from),
    words: incidentWords(finding),
    filter: filterText(finding),
    shows: { from: ms(from - MARGIN_NS), to: ms(until + MARGIN_NS), find: readable(find ?? "") },
  };
}

function incidentRow(incident: Incident): IncidentRow {
  const { type, time } = incident;
  const hops = type === "write" ? hopsOf(incident) : [];
  const from = type === "election" ? incident.from : type === "sync" ? incident.started : time;
  return {
    type,
    from: hops[0]?.[1] ?? ms(from),
    time: ms(time),
    words: incidentWords(incident),
    hops,
  };
}

/** The stretches of a write whose beginning and end were both captured. */
function hopsOf({ requested, forwarded, hops, replied }: WriteIncident): IncidentRow["hops"] {
  const proposed = Math.min(...hops.map((hop) => hop.proposed ?? Infinity));
  const committed = Math.min(...hops.map((hop) => hop.committed ?? Infinity));
  const stretch = (name: string, from: number | null, to: number | null): IncidentRow["hops"] =>
    from !== null && to !== null && from <= to && to < Infinity ? [[name, ms(from), ms(to)]] : [];
  return [
    ...stretch("server forwards", requested, forwarded),
    ...stretch("leader prepares", forwarded ?? requested, proposed),
    ...hops.flatMap(({ sid, to, proposed, acked }) =>
      stretch(`${sid === null ? to : `server.${sid}`} logs`, proposed, acked)
    ),
    ...stretch("quorum agrees", proposed, committed),
    ...stretch("server replies", committed, replied),
  ];
}
