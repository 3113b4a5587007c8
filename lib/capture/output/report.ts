// `--format html`: gathers messages and incidents and packs them into one page that works without a
// network. Only the data is made here; lib/web/browser has the markup, the style and the script.

import { Buffer } from "node:buffer";
import { hex } from "../../base/ids.ts";
import { spanJson } from "../../codec/dissect.ts";
import { errorName } from "../../txn/opcodes.ts";
import { REPORT_CSS, REPORT_HTML, REPORT_JS } from "../../web/built.ts";
import { htmlPage } from "../../web/page.ts";
import type { FindingRow, IncidentRow, MessageRow, ReportData } from "../../web/report_data.ts";
import { MARGIN_NS } from "../incidents/findings/findings.ts";
import type { Members } from "../members.ts";
import type {
  CaptureFacts,
  Decoded,
  Finding,
  Incident,
  Message,
  WriteIncident,
} from "../message.ts";
import { spansOf } from "./fields.ts";
import { filterText, headlines } from "./findings.ts";
import { isoTime } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { lanesOf } from "./lanes.ts";
import { byteCount, duration, incidentWords } from "./text.ts";
import { readable } from "../../text/safe.ts";

export function reportOutput(context: OutputContext): Output {
  const report = new Report(context.limit);
  return {
    hasLosses: true,
    show(decoded) {
      report.add(decoded);
      return "";
    },
    end: (facts, { members }) => report.page(facts, members),
  };
}

/** How many bytes of a message the page shows. */
const BYTES_MAX = 1024;
const VALUE_MAX = 120;
const INCIDENTS_MAX = 2000;

/** Distances in the page are milliseconds after the first packet. */
const ms = (ns: number): number => Math.round(ns) / 1e6;

export class Report {
  readonly #limit: number;
  /** Messages keep only the bytes that the page shows, but their fields come from all bytes. */
  readonly #messages: Message[] = [];
  readonly #spans: MessageRow["spans"][] = [];
  readonly #fields = new Names();
  readonly #incidents: Incident[] = [];
  #left = 0;
  #leftIncidents = 0;

  /** Shows the first `limit` messages. */
  constructor(limit: number) {
    this.#limit = limit;
  }

  add(decoded: Decoded): void {
    if (decoded.type === "message") {
      if (this.#messages.length < this.#limit) this.#show(decoded);
      else this.#left += 1;
    } else if (decoded.type !== "connection" && decoded.type !== "finding") {
      if (this.#incidents.length < INCIDENTS_MAX) this.#incidents.push(decoded);
      else this.#leftIncidents += 1;
    }
  }

  #show(message: Message): void {
    this.#spans.push(spanRow(message, this.#fields));
    this.#messages.push({ ...message, bytes: message.bytes.slice(0, BYTES_MAX) });
  }

  /** What is missing on the page, and what to do about it; empty if nothing is missing. */
  #more(): string {
    const parts: string[] = [];
    if (this.#left > 0) {
      const shown = this.#messages.length;
      parts.push(
        `Only the first ${shown} messages are in this report, ${this.#left} more were left out: ` +
          "narrow it down with filters, or raise --limit.",
      );
    }
    if (this.#leftIncidents > 0) {
      parts.push(
        `Only the first ${INCIDENTS_MAX} incidents are in this report, ${this.#leftIncidents} more ` +
          "were left out: narrow it down with filters.",
      );
    }
    return parts.join(" ");
  }

  /** The page. */
  page(facts: CaptureFacts, members?: Members): string {
    const [lanes, ends] = lanesOf(this.#messages, members);
    const [findings, verdict] = headlines(facts);
    const messages = this.#messages.map((message, i) =>
      messageRow(message, ends[i], this.#spans[i])
    );
    const end = Math.max(facts.end, ...this.#messages.slice(-1).map((message) => message.time));
    const data: ReportData = {
      start: isoTime(facts.origin),
      origin: String(facts.origin),
      end: ms(end),
      facts: factRows(facts),
      findings: findings.map(findingRow),
      verdict,
      left: this.#left,
      more: this.#more(),
      lanes,
      messages,
      incidents: this.#incidents.map(incidentRow),
      fields: this.#fields.list,
    };
    const title = "zkpeer decode";
    return htmlPage({ title, body: REPORT_HTML, style: REPORT_CSS, script: REPORT_JS, data });
  }
}

function factRows(facts: CaptureFacts): [string, string][] {
  const rows: [string, string][] = [
    ["from", isoTime(facts.origin).slice(0, 23).replace("T", " ") + " UTC"],
    ["length", duration(facts.end)],
    ["packets", `${facts.packets} (${byteCount(facts.bytes)})`],
    ["connections", String(facts.connections)],
    ["messages", String(facts.messages)],
  ];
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

function spanRow(message: Message, fields: Names): MessageRow["spans"] {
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
      return [span.start, span.end, fields.numberOf(span.path), readable(cut)];
    },
  );
}

function messageRow(
  message: Message,
  lanes: MessageRow["lanes"],
  spans: MessageRow["spans"],
): MessageRow {
  const { n, protocol, kind, from, to, connection, size, lost, xid, about } = message;
  const { session, zxid, path, error, latency } = message;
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
  const find = sid !== null ? `server.${sid}` : session !== null ? hex(session) : address ?? path;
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
