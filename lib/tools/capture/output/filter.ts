// Which messages and incidents are shown: those for which every given criterion holds. An incident
// without the field of a criterion, such as a path, is not shown. criteria.ts has the comparisons.

import { longOf, type Sid } from "../../../base/ids.ts";
import { opName } from "../../../codec/txn/opcodes.ts";
import type { Connection } from "../connection.ts";
import { type Decoded, type Incident, type Message, PART_FAILED } from "../message.ts";
import { NO_PATH } from "../paths.ts";
import { CONNECT_OP } from "../protocols/client_messages.ts";
import { namedParts } from "../protocols/parts.ts";
import type { CaptureState, Exchange } from "../state.ts";
import { type Criteria, matcherOf, type Subject } from "./criteria.ts";

/** The same questions for messages that were only counted and have no object. */
export interface Wanted {
  exchange(conn: Connection, exchange: Exchange): boolean;
  /** Anything else, which is known by its connection, name and time alone. */
  other(conn: Connection, name: string, time: number): boolean;
}

/** Chooses messages and incidents of a capture, as the options of `zkpeer decode` do. */
export class Filter {
  readonly #criteria: Criteria;
  readonly #meets: (subject: Subject) => boolean;

  /** Without any criterion, it accepts everything. */
  constructor(criteria: Criteria) {
    this.#criteria = criteria;
    this.#meets = matcherOf(criteria);
  }

  /** True when it accepts everything. */
  get isOpen(): boolean {
    return Object.values(this.#criteria).every((value) => value === undefined || value === false);
  }

  /** Whether a message or an incident meets all criteria. */
  accepts(decoded: Decoded): boolean {
    return this.#meets(subjectOf(decoded));
  }

  /** Whether a message meets all criteria but those of time. */
  message(message: Message): boolean {
    const { since, until } = this.#criteria;
    return this.accepts({ ...message, time: since ?? until ?? 0 });
  }

  /** The same for a request and its reply that were only counted. */
  exchange(state: CaptureState, conn: Connection, exchange: Exchange): boolean {
    const { op, error, latency, path, parts, time, zxidHigh, zxidLow } = exchange;
    // Finding these values takes time, so only a criterion that asks for them gets them.
    const { paths, sids, zxidFrom, zxidTo } = this.#criteria;
    return this.#meets({
      time,
      names: [op === CONNECT_OP ? "connect" : opName(op)],
      path: paths === undefined || path === NO_PATH ? null : state.paths.text(path),
      parts: namedParts(parts ?? []),
      session: conn.conversation?.session ?? null,
      sids: sids === undefined ? [] : [state.members.sidOf(conn, conn.serverSide)],
      addresses: conn.names,
      zxid: (zxidFrom ?? zxidTo) === undefined ? null : longOf(zxidHigh, zxidLow),
      hasFailed: error !== 0,
      took: latency,
    });
  }

  /** The same for anything else that was only counted. */
  other({ members }: CaptureState, conn: Connection, name: string, time: number): boolean {
    const sids = this.#criteria.sids === undefined
      ? []
      : [members.sidOf(conn, 0), members.sidOf(conn, 1)];
    return this.#meets({ ...BLANK, time, names: [name], sids, addresses: conn.names });
  }
}

const BLANK = { path: null, parts: [], session: null, zxid: null, hasFailed: false, took: null };

export const subjectOf = (decoded: Decoded): Subject =>
  decoded.type === "message" ? ofMessage(decoded) : ofIncident(decoded);

function ofMessage(message: Message): Subject {
  const { time, kind, name, note, path, parts = [], session, zxid } = message;
  return {
    time,
    // A packet that carries an op (REQUEST, PROPOSAL) counts by either name.
    names: kind === "packet" ? [name, note] : [name],
    path,
    parts,
    session,
    sids: [message.fromSid, message.toSid],
    addresses: [message.from, message.to],
    zxid,
    hasFailed: Boolean(message.error) || note.startsWith(PART_FAILED),
    // An event's latency is the age of its watch.
    took: kind === "event" ? null : message.latency,
  };
}

const ofIncident = (incident: Incident): Subject => ({
  time: incident.type === "finding" ? incident.from : incident.time,
  names: "op" in incident ? [incident.op] : [],
  path: "path" in incident ? incident.path : null,
  parts: "parts" in incident ? incident.parts ?? [] : [],
  session: "session" in incident ? incident.session : null,
  sids: sidsOf(incident),
  addresses: addressesOf(incident),
  zxid: "zxid" in incident ? incident.zxid : null,
  hasFailed: incident.type === "write"
    ? incident.error !== 0
    : incident.type === "connection" && incident.fate !== null,
  took: tookOf(incident),
});

function sidsOf(incident: Incident): (Sid | null)[] {
  switch (incident.type) {
    case "write":
      return [incident.forwardedBy, ...incident.hops.map((hop) => hop.sid)];
    case "election":
      return [incident.leader, ...incident.votes.map((vote) => vote.sid)];
    case "epoch":
      return [incident.leader];
    case "session":
    case "sync":
    case "finding":
      return [incident.sid];
    default:
      return [];
  }
}

function addressesOf(incident: Incident): string[] {
  if (incident.type === "finding") return incident.address === null ? [] : [incident.address];
  if (incident.type === "session") return incident.client === null ? [] : [incident.client];
  return "from" in incident && typeof incident.from === "string" && "to" in incident
    ? [incident.from, incident.to]
    : [];
}

function tookOf(incident: Incident): number | null {
  if (incident.type !== "write" || incident.requested === null || incident.replied === null) {
    return null;
  }
  return incident.replied - incident.requested;
}
