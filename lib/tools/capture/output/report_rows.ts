// Turns the messages and incidents that a report keeps into the rows of its page. Of a long message
// the page gets only the beginning.

import { Buffer, isUtf8 } from "node:buffer";
import { hex } from "../../../base/ids.ts";
import { type Span, spanJson } from "../../../codec/bytes/dissect.ts";
import { readable } from "../../../base/text/safe.ts";
import { errorName } from "../../../codec/txn/opcodes.ts";
import type { IncidentRow, MessageRow, ReportData, SubjectRow } from "../../web/report_data.ts";
import type { Members } from "../members.ts";
import type { Decoded, Incident, Message, WriteIncident } from "../message.ts";
import { spansOf } from "./fields.ts";
import { subjectOf } from "./filter.ts";
import { lanesOf } from "./lanes.ts";
import { incidentWords, partsText, shownParts } from "./text.ts";

/** How many bytes of a message the page shows, and how many of one value. */
const BYTES_MAX = 1024;
const VALUE_MAX = 120;

/** Distances in the page are milliseconds after the first packet. */
export const ms = (ns: number): number => Math.round(ns) / 1e6;

/** A long message keeps only the bytes that the page shows, but its fields come from all bytes. */
export type Kept = Message & { readonly spans?: readonly Field[] };
type Field = readonly [start: number, end: number, name: string, value: string];

export function keptOf(message: Message): Kept {
  const bytes = message.bytes.slice(0, BYTES_MAX);
  const spans = bytes.length < message.bytes.length ? fieldsOf(message) : undefined;
  return { ...message, bytes, spans };
}

export function rowsOf(
  kept: readonly Kept[],
  incidents: readonly Incident[],
  members?: Members,
): Pick<ReportData, "lanes" | "messages" | "incidents" | "fields"> {
  const [lanes, ends] = lanesOf(kept, members);
  const fields = new Map<string, number>();
  const numberOf = (name: string): number =>
    fields.get(name) ?? fields.set(name, fields.size).size - 1;
  const spans = kept.map((message) =>
    (message.spans ?? fieldsOf(message))
      .map(([start, end, name, value]) => [start, end, numberOf(name), value] as const)
  );
  const values = new Set(spans.flat().map(([, , , value]) => value));
  const writes = writesOf(kept, incidents);
  const messages = kept.map((message, i) => ({
    ...messageRow(message, values),
    write: writes.get(message.n),
    lanes: ends[i],
    spans: spans[i],
  }));
  return { lanes, messages, incidents: incidents.map(incidentRow), fields: [...fields.keys()] };
}

/** Other messages have the zxid of a write too, but only as the newest that their sender knows. */
const OF_A_TXN = /^(PROPOSAL|ACK$|COMMIT|INFORM)/;

/** For the number of each message that is a step of a write: the place of that write. */
function writesOf(
  messages: readonly Message[],
  incidents: readonly Incident[],
): Map<number, number> {
  const places = new Map<string, number>();
  for (const [at, write] of incidents.entries()) {
    if (write.type !== "write") continue;
    const { zxid, op, cxid, session, requested, forwarded } = write;
    const asked = [requested, forwarded].map((time) => `at ${time} ${cxid} ${session}`);
    for (const key of [`${zxid}`, `${zxid} ${cxid} ${op}`, ...asked]) places.set(key, at);
  }
  const found = new Map<number, number>();
  for (const { n, kind, name, zxid, xid, time, session, about } of messages) {
    const at = kind === "packet" && OF_A_TXN.test(name)
      ? places.get(`${zxid}`)
      : places.get(kind === "reply" ? `${zxid} ${xid} ${name}` : `at ${time} ${xid} ${session}`);
    if (at !== undefined) found.set(n, at).set(about ?? n, at);
  }
  return found;
}

const fieldsOf = (message: Message): Field[] =>
  spansOf(message).filter((span) => span.start < BYTES_MAX)
    .map((span) => [span.start, span.end, span.path, valueText(span)]);

function valueText(span: Span): string {
  if (span.value instanceof Uint8Array) return bytesText(span.value);
  const text = String(spanJson(span));
  return readable(text.length > VALUE_MAX ? `${text.slice(0, VALUE_MAX)}…` : text);
}

function bytesText(bytes: Uint8Array): string {
  const shown = bytes.subarray(0, VALUE_MAX);
  // As a stream, the decoder leaves out a character that is cut in two.
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(shown, { stream: true });
  const isText = isUtf8(bytes) && !/[^\P{Cc}\t\n\r]/u.test(text);
  const first = isText ? shown : bytes.subarray(0, VALUE_MAX / 4 * 3);
  const value = isText
    ? text.replace(/[^\t\n]+/g, readable)
    : `base64: ${Buffer.from(first).toString("base64")}`;
  return first.length < bytes.length ? `${value}… (${bytes.length} bytes)` : value;
}

function subjectRow(decoded: Decoded): SubjectRow {
  const subject = subjectOf(decoded);
  const { time, session, sids, zxid, took } = subject;
  const idOf = (id: bigint | null): string | null => id === null ? null : hex(id);
  return {
    ...subject,
    time: ms(time),
    session: idOf(session),
    sids: sids.map(idOf),
    zxid: idOf(zxid),
    took: took === null ? null : ms(took),
  };
}

/** `values`: those of all fields in the page. */
function messageRow(
  message: Message,
  values: ReadonlySet<string>,
): Omit<MessageRow, "lanes" | "spans"> {
  const { n, protocol, kind, connection, size, lost, xid, about, error, latency } = message;
  const all = message.parts ?? [];
  const target = all.length > 0 ? partsText(all) : message.path;
  // A multi can have thousands of parts. The filter gets those that the page shows somewhere.
  const named = shownParts(all);
  const parts = all.filter((part) => named.includes(part) || values.has(readable(part.path)));
  return {
    ...subjectRow(message),
    ...{ n, protocol, kind, connection, size, lost, xid, about, parts },
    lacksParts: parts.length < all.length || undefined,
    name: readable(message.name),
    target: target === null ? null : readable(target),
    result: error === null ? null : error === 0 ? "OK" : `${errorName(error)} (${error})`,
    latency: latency === null ? null : ms(latency),
    note: readable(message.note),
    base64: Buffer.from(message.bytes).toString("base64"),
  };
}

function incidentRow(incident: Incident): IncidentRow {
  const { type, time } = incident;
  const hops = type === "write" ? hopsOf(incident) : [];
  const from = type === "election" ? incident.from : type === "sync" ? incident.started : time;
  return {
    ...subjectRow(incident),
    parts: [], // only a write has parts, and the page does not filter writes
    type,
    from: hops[0]?.[1] ?? ms(from),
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
