// `--format html`: gathers messages and incidents and packs them into one page that works without a
// network. Only the data is made here; report_page.ts has the markup and style, report_script.ts
// what runs in the browser.

import { Buffer } from "node:buffer";
import { hex } from "../../base/ids.ts";
import { spanJson } from "../../codec/dissect.ts";
import type { Json } from "../../codec/json.ts";
import { errorName } from "../../txn/opcodes.ts";
import {
  type CaptureFacts,
  type Decoded,
  type Incident,
  type Message,
  PROTOCOLS,
} from "../message.ts";
import { spansOf } from "./fields.ts";
import { isoTime } from "./json.ts";
import type { Output, OutputContext } from "./output.ts";
import { reportPage } from "./report_page.ts";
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
    end: (facts) => report.page(facts),
  };
}

/** How many bytes of a message the page shows. */
const BYTES_MAX = 1024;
const VALUE_MAX = 120;
const INCIDENTS_MAX = 2000;
/** With more client addresses than this, each host gets one column. */
const CLIENT_LANES_MAX = 8;

/** Distances in the page are milliseconds after the first packet. */
const ms = (ns: number): number => Math.round(ns) / 1e6;

export class Report {
  readonly #limit: number;
  /** Messages keep only the bytes that the page shows, but their fields come from all bytes. */
  readonly #messages: Message[] = [];
  readonly #spans: Json[] = [];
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
    } else if (decoded.type !== "connection") {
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
  page(facts: CaptureFacts): string {
    const lanes = new Lanes(this.#messages);
    const messages = this.#messages.map((message, i) => messageRow(message, lanes, this.#spans[i]));
    const end = Math.max(facts.end, ...this.#messages.slice(-1).map((message) => message.time));
    const data: Json = {
      start: isoTime(facts.origin),
      origin: String(facts.origin),
      end: ms(end),
      protocols: [...PROTOCOLS],
      facts: factRows(facts),
      left: this.#left,
      more: this.#more(),
      lanes: lanes.list,
      messages,
      incidents: this.#incidents.map(incidentRow),
      fields: this.#fields.list,
    };
    return reportPage(JSON.stringify(data).replaceAll("<", "\\u003c"));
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

/** The columns of the sequence diagram: servers by sid, then servers by address, then clients. */
class Lanes {
  readonly list: string[];
  readonly #laneOf = new Map<string, number>();

  constructor(messages: readonly Message[]) {
    const sids = new Map<string, bigint>();
    const servers = new Set<string>();
    const clients = new Set<string>();
    for (const { from, to, fromSid, toSid, direction, protocol } of messages) {
      if (fromSid !== null) sids.set(from, fromSid);
      if (toSid !== null) sids.set(to, toSid);
      const [dialler, listener] = direction === "up" ? [from, to] : [to, from];
      servers.add(listener);
      if (protocol === "quorum" || protocol === "election") servers.add(dialler);
      else clients.add(dialler);
    }
    const isGrouped = [...clients].filter((name) => !sids.has(name)).length > CLIENT_LANES_MAX;
    const nameOf = (name: string): string => {
      const sid = sids.get(name);
      if (sid !== undefined) return `server.${sid}`;
      if (servers.has(name)) return name;
      return isGrouped ? `clients ${name.slice(0, name.lastIndexOf(":"))}` : name;
    };
    const rank = (name: string): number =>
      name.startsWith("clients ") || !/^server\./.test(name) ? 0 : Number(name.slice(7)) + 1;
    const all = [...new Set([...clients, ...servers].map(nameOf))];
    this.list = all.sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
    for (const name of [...clients, ...servers]) {
      this.#laneOf.set(name, this.list.indexOf(nameOf(name)));
    }
  }

  of(name: string): number {
    return this.#laneOf.get(name) ?? 0;
  }
}

/** The fields of a message: from, to, number of the name, and value, one after another. */
function spanRow(message: Message, fields: Names): Json {
  return spansOf(message).filter((span) => span.start < BYTES_MAX).flatMap(
    (span): Json[] => {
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

/** One message for the page's script, which relies on the order of the fields. */
function messageRow(message: Message, lanes: Lanes, spans: Json): Json {
  const { session, zxid, error, latency } = message;
  return [
    message.n,
    ms(message.time),
    PROTOCOLS.indexOf(message.protocol),
    lanes.of(message.from),
    lanes.of(message.to),
    message.kind,
    readable(message.name),
    message.from,
    message.to,
    message.connection,
    message.size,
    message.lost,
    message.xid,
    session === null ? null : hex(session),
    zxid === null ? null : hex(zxid),
    message.path === null ? null : readable(message.path),
    error,
    error === null ? null : errorName(error),
    latency === null ? null : ms(latency),
    message.about,
    readable(message.note),
    Buffer.from(message.bytes).toString("base64"),
    spans,
  ];
}

function incidentRow(incident: Incident): Json {
  const from = incident.type === "election"
    ? incident.from
    : incident.type === "sync"
    ? incident.started
    : incident.type === "write"
    ? incident.requested ?? incident.time
    : incident.time;
  return [ms(incident.time), ms(from), incident.type, incidentWords(incident), stepsOf(incident)];
}

/** The hops of a write, for the little chart in its details. */
function stepsOf(incident: Incident): Json {
  if (incident.type !== "write") return null;
  const steps: [string, number][] = [];
  const add = (name: string, time: number | null): void => {
    if (time !== null) steps.push([name, ms(time)]);
  };
  add("request", incident.requested);
  add(
    incident.forwardedBy === null ? "REQUEST" : `REQUEST by ${incident.forwardedBy}`,
    incident.forwarded,
  );
  for (const hop of incident.hops) {
    const who = hop.sid === null ? hop.to : `server.${hop.sid}`;
    add(`PROPOSAL → ${who}`, hop.proposed);
    add(`ACK ← ${who}`, hop.acked);
    add(`${hop.proposed === null ? "INFORM" : "COMMIT"} → ${who}`, hop.committed);
  }
  add("reply", incident.replied);
  return steps.sort(([, a], [, b]) => a - b);
}
