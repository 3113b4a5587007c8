// `--format text`: a line for each message, with incidents between them. The client or learner is
// on the left, whichever side sends; the arrow shows the direction.

import { toHex } from "../../../base/hex_bytes.ts";
import { hex, type Sid } from "../../../base/ids.ts";
import { type Span, spanJson } from "../../../codec/bytes/dissect.ts";
import type { Palette } from "../../../base/text/palette.ts";
import { errorName } from "../../../codec/txn/opcodes.ts";
import { spansOf } from "./fields.ts";
import { isoTime } from "./json.ts";
import type {
  Decoded,
  ElectionIncident,
  Incident,
  Message,
  MessagePart,
  SyncIncident,
  WriteIncident,
} from "../message.ts";
import type { Output, OutputContext } from "./output.ts";
import { readable } from "../../../base/text/safe.ts";

/** How {@link toText} prints. */
export interface TextOptions {
  /** `PAINTED` for a terminal, else `UNPAINTED`. */
  readonly palette: Palette;
  /** Adds a line with the fields. */
  readonly verbose: boolean;
  /** Adds every byte with its field. */
  readonly hex: boolean;
}

export const textOutput = (context: OutputContext): Output => ({
  show: (decoded) => toText(decoded, context.origin, context),
  end: () => "",
});

/** Longest value shown in a line of fields. */
const VALUE_MAX = 64;
/** Most parts of a multi that its line shows. */
const PARTS_MAX = 4;

/** 0.412 ms, 12.3 ms, 4.56 s. */
export function duration(ns: number): string {
  if (ns < 10e6) return `${(ns / 1e6).toFixed(3)} ms`;
  if (ns < 1e9) return `${(ns / 1e6).toFixed(1)} ms`;
  return `${(ns / 1e9).toFixed(2)} s`;
}

export const byteCount = (bytes: number): string =>
  bytes < 10_000
    ? `${bytes} B`
    : bytes < 10_000_000
    ? `${(bytes / 1000).toFixed(1)} kB`
    : `${(bytes / 1e6).toFixed(1)} MB`;

export const clock = (origin: bigint, time: number): string =>
  isoTime(origin + BigInt(Math.round(time))).slice(11, 26);

const party = (name: string, sid: Sid | null): string => sid === null ? name : `server.${sid}`;

/**
 * The line of a message or incident, with its newline; empty for those that only `verbose` shows.
 */
export function toText(decoded: Decoded, origin: bigint, options: TextOptions): string {
  return decoded.type === "message"
    ? messageText(decoded, origin, options)
    : incidentText(decoded, origin, options);
}

function messageText(message: Message, origin: bigint, options: TextOptions): string {
  const { palette } = options;
  if (message.kind === "snapshot" && !options.verbose && !options.hex) return "";
  const isUp = message.direction === "up";
  const [left, right] = isUp
    ? [party(message.from, message.fromSid), party(message.to, message.toSid)]
    : [party(message.to, message.toSid), party(message.from, message.fromSid)];
  const arrow = isUp ? palette.cyan("→") : palette.green("←");
  const name = paintName(message, palette)(readable(message.name).padEnd(16));
  const head = `${palette.dim(clock(origin, message.time))}  ${left.padEnd(21)} ${arrow} ${
    right.padEnd(15)
  }  ${name}`;
  const line = `${head} ${details(message, palette)}`.trimEnd() + "\n";
  if (options.hex) return line + hexText(message, palette);
  return options.verbose ? line + fieldsText(message, palette) : line;
}

function paintName(message: Message, palette: Palette): (text: string) => string {
  switch (message.kind) {
    case "event":
      return palette.yellow;
    case "packet":
    case "snapshot":
      return palette.blue;
    case "greeting":
    case "notification":
      return palette.magenta;
    case "malformed":
      return palette.red;
    default:
      return palette.bold;
  }
}

/** A recursive delete ends with its root, so the last part is always shown. */
export const shownParts = (parts: readonly MessagePart[]): readonly MessagePart[] =>
  parts.length <= PARTS_MAX ? parts : [...parts.slice(0, PARTS_MAX - 2), ...parts.slice(-1)];

export function partsText(parts: readonly MessagePart[]): string {
  const words = shownParts(parts).map(({ op, path }) => `${op} ${path}`.trimEnd());
  if (words.length < parts.length) words.splice(-1, 0, `${parts.length - words.length} more`);
  return words.join(", ");
}

function details(message: Message, palette: Palette): string {
  const { xid, error, latency, zxid, path, note, lost, session } = message;
  const isReply = message.kind === "reply" || message.kind === "connected";
  const parts: string[] = [];
  if (path !== null) parts.push(readable(path));
  if (message.parts?.length) parts.push(readable(partsText(message.parts)));
  if (message.protocol === "client" && xid !== null && xid !== -1) {
    parts.push(palette.dim(`xid ${xid}`));
  }
  if (error !== null && error !== 0) parts.push(palette.red(errorName(error)));
  else if (isReply) parts.push(palette.green("OK"));
  if (zxid !== null && message.kind !== "connect") parts.push(palette.dim(hex(zxid)));
  const isConnect = message.kind === "connected" || message.kind === "connect";
  if (session !== null && (isConnect || message.protocol === "quorum")) {
    const request = isConnect || xid === null ? "" : ` #${xid}`;
    parts.push(palette.dim(`session ${hex(session)}${request}`));
  }
  if (latency !== null) {
    const text = duration(latency);
    parts.push(message.kind === "event" ? palette.dim(`armed ${text} before`) : text);
  }
  if (note !== "") parts.push(readable(note));
  if (message.kind === "text" || message.size >= 1024) {
    parts.push(palette.dim(byteCount(message.size)));
  }
  if (lost > 0) parts.push(palette.red(`${lost} bytes of it lost`));
  return parts.join("  ");
}

const valueText = (span: Span): string => {
  const json = spanJson(span);
  if (span.type === "buffer" || span.type === "bytes") {
    if (span.value === null) return "null";
    const bytes = span.value as Uint8Array;
    const isText = bytes.every((byte) => byte >= 0x20 && byte < 0x7f);
    const shown = bytes.subarray(0, VALUE_MAX);
    const text = isText ? JSON.stringify(String.fromCharCode(...shown)) : toHex(shown);
    return bytes.length > VALUE_MAX ? `${text}… (${bytes.length} bytes)` : text;
  }
  const text = typeof json === "string" && !json.startsWith("0x")
    ? JSON.stringify(json)
    : String(json);
  return readable(text.length > VALUE_MAX * 2 ? `${text.slice(0, VALUE_MAX * 2)}…` : text);
};

/** What the fields of a message are read from. */
type Bytes = Parameters<typeof spansOf>[0];

/** A line with all fields. */
export function fieldsText(message: Bytes, palette: Palette): string {
  const shown = spansOf(message).filter((span) => !/(^|\.)length$/.test(span.path));
  const words = shown.map((span) =>
    `${palette.dim(`${span.path.replace(/^[a-z]+\./, "")}=`)}${valueText(span)}`
  );
  return words.length === 0 ? "" : `    ${words.join(" ")}\n`;
}

/** A line for each field: offset, bytes, name, value. Long fields have several lines. */
export function hexText(message: Bytes, palette: Palette): string {
  const lines: string[] = [];
  for (const span of spansOf(message)) {
    for (let at = span.start; at < span.end || at === span.start; at += 16) {
      const bytes = message.bytes.subarray(at, Math.min(span.end, at + 16));
      const pairs = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");
      const offset = palette.dim(at.toString(16).padStart(6, "0"));
      const label = at === span.start
        ? `${palette.cyan(span.path)} = ${valueText(span)}`
        : palette.dim(String.fromCharCode(...bytes.map((b) => b < 0x20 || b > 0x7e ? 0x2e : b)));
      lines.push(`    ${offset}  ${pairs.padEnd(47)}  ${label}`);
      if (bytes.length === 0) break;
    }
  }
  return lines.join("\n") + "\n";
}

function incidentText(incident: Incident, origin: bigint, options: TextOptions): string {
  const { palette } = options;
  if (incident.type === "connection" && incident.fate === null && !options.verbose) return "";
  const when = incident.type === "finding" ? `finding at ${clock(origin, incident.from)}: ` : "";
  const words = when + incidentWords(incident);
  const paint = incident.type === "loss"
    ? palette.red
    : (incident.type === "connection" && incident.fate === null) || incident.type === "write"
    ? palette.dim
    : palette.yellow;
  return `${palette.dim(clock(origin, incident.time))}  ${paint(`* ${words}`)}\n`;
}

/** An incident as one sentence. */
export const incidentWords = (incident: Incident): string => readable(wordsOf(incident));

function wordsOf(incident: Incident): string {
  switch (incident.type) {
    case "connection":
      if (incident.fate !== null) {
        return `connection ${incident.from} → ${incident.to}: ${incident.fate}`;
      }
      return incident.what === "recognised"
        ? `${incident.from} → ${incident.to} speaks ${incident.protocol}: ${incident.why}`
        : `${incident.from} → ${incident.to} closed (${incident.why}): ${incident.protocol}, ` +
          `${incident.messages} messages, ${byteCount(incident.bytes)}`;
    case "loss":
      return incident.why === "unreadable"
        ? `${incident.bytes} bytes from ${incident.from} to ${incident.to} belong to no whole message`
        : `${incident.bytes} bytes from ${incident.from} to ${incident.to} ` +
          (incident.why === "cut" ? "were cut off by the snap length" : "are not in the capture");
    case "finding":
      return `${incident.text}.${incident.guess === null ? "" : ` Guess: ${incident.guess}.`}` +
        (incident.check === null ? "" : ` Check: ${incident.check}.`);
    case "session":
      return sessionWords(incident);
    case "write":
      return writeWords(incident);
    case "election": {
      const { from, until } = incident.unanswered ?? { from: incident.from, until: incident.time };
      if (incident.isInquiry || (incident.leader === null && until === from)) {
        return `${
          seekersOf(incident)
        } looked for a leader in round ${incident.round}; ${incident.why}`;
      }
      const result = incident.isVoid ? "wins, but begins the next round," : "leads";
      const who = incident.leader === null
        ? `${seekersOf(incident)} still voted` // the other members may have a leader
        : `server.${incident.leader} ${result}`;
      const took = `${incident.isSeenLate ? "at most " : ""}${duration(until - from)}`;
      return `election round ${incident.round}: ${who} after ${took}; ${incident.why}`;
    }
    case "sync":
      return syncWords(incident);
    case "epoch": {
      const by = incident.leader === null ? incident.at : `server.${incident.leader}`;
      return `epoch ${incident.epoch} ${incident.what} by ${by}`;
    }
    case "tls": {
      const facts = [
        incident.version,
        incident.cipher,
        incident.serverName,
        ...incident.protocols,
        incident.note,
      ];
      const known = facts.filter((fact) => fact !== null && fact !== "").join(", ");
      return `TLS ${incident.what} from ${incident.from}: ${known}`;
    }
  }
}

function sessionWords(incident: Incident & { type: "session" }): string {
  const where = incident.server === null ? "" : ` on ${party(incident.server, incident.sid)}`;
  const who = incident.client === null ? "" : ` for ${incident.client}`;
  const timeout = incident.timeoutMs === null ? "" : `, timeout ${incident.timeoutMs} ms`;
  const took = incident.latency === null ? "" : `, in ${duration(incident.latency)}`;
  const note = incident.note === "" ? "" : `, ${incident.note}`;
  return `session ${hex(incident.session)} ${incident.what}${where}${who}${timeout}${took}${note}`;
}

function seekersOf({ votes, supporters, unanswered }: ElectionIncident): string {
  const looking = unanswered?.votes ??
    votes.filter(({ state, sid }) => state === "LOOKING" && !supporters.some((one) => one === sid));
  const names = new Set(looking.map(({ sid, from }) => sid === null ? from : `server.${sid}`));
  return [...names].join(", ");
}

function writeWords(incident: WriteIncident): string {
  const steps: [number, string][] = [];
  const add = (time: number | null, name: string): void => {
    if (time !== null) steps.push([time, name]);
  };
  add(incident.requested, "request");
  add(incident.forwarded, "REQUEST");
  for (const hop of incident.hops) {
    const at = hop.sid === null ? hop.to : String(hop.sid);
    add(hop.proposed, `PROPOSAL ${at}`);
    add(hop.acked, `ACK ${at}`);
    add(hop.committed, `${hop.proposed === null ? "INFORM" : "COMMIT"} ${at}`);
  }
  add(incident.replied, "reply");
  steps.sort(([a], [b]) => a - b);
  const [[first] = [0]] = steps;
  const shown = steps.map(([time, name]) => `${name} +${((time - first) / 1e6).toFixed(3)}`);
  const target = incident.parts?.length ? `(${partsText(incident.parts)})` : incident.path;
  const path = target === null ? "" : ` ${target}`;
  const error = incident.error === 0 ? "" : ` ${errorName(incident.error)}`;
  return `write ${hex(incident.zxid)} ${incident.op}${path}${error}: ${shown.join(", ")} ms`;
}

function syncWords(incident: SyncIncident): string {
  const who = incident.sid === null ? "a learner" : `server.${incident.sid}`;
  const kind = incident.kind ?? "no plan seen";
  const from = incident.learnerZxid === null ? "" : ` from ${hex(incident.learnerZxid)}`;
  const range = incident.lastZxid === null || incident.firstZxid === null
    ? ""
    : `, ${incident.proposals} proposals ${hex(incident.firstZxid)}..${hex(incident.lastZxid)}`;
  const nodes = incident.snapshotNodes === 0 ? "" : `, ${incident.snapshotNodes} nodes`;
  const took = duration((incident.upToDate ?? incident.time) - incident.started);
  const verb = incident.outcome === "complete" ? "synchronised" : "began to sync";
  return `${incident.role} ${who} ${verb} by ${kind}${from}` +
    `${incident.zxid === null ? "" : ` to ${hex(incident.zxid)}`}${range}${nodes}, ` +
    `${byteCount(incident.bytes)}, ${incident.outcome} after ${took}`;
}
