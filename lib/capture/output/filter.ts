// Which messages and incidents are shown: those for which every given criterion holds. An incident
// without the field of a criterion, such as a path, is not shown.

import { longOf, type SessionId, type Sid, type Zxid } from "../../base/ids.ts";
import { opName } from "../../txn/opcodes.ts";
import type { Connection } from "../connection.ts";
import {
  type Decoded,
  type Incident,
  type Message,
  type MessagePart,
  PART_FAILED,
} from "../message.ts";
import { NO_PATH } from "../paths.ts";
import { CONNECT_OP } from "../protocols/client_messages.ts";
import { namedParts } from "../protocols/parts.ts";
import type { CaptureState, Exchange } from "../state.ts";

/** What a {@link Filter} accepts. Every criterion that is given must hold. */
export interface Criteria {
  /** Op, packet or word names, lower case. */
  readonly ops?: ReadonlySet<string>;
  /** Globs: `*` within a path segment, `**` across, `?` for one character. */
  readonly paths?: readonly string[];
  /** Only these sessions. */
  readonly sessions?: ReadonlySet<SessionId>;
  /** Only from or to these servers. */
  readonly sids?: ReadonlySet<Sid>;
  /** `address` or `address:port`. */
  readonly clients?: readonly string[];
  /** The lowest zxid. */
  readonly zxidFrom?: Zxid;
  /** The highest zxid. */
  readonly zxidTo?: Zxid;
  /** Only what has failed. */
  readonly errors?: boolean;
  /** Nanoseconds. */
  readonly slower?: number;
  /** Nanoseconds after the first packet. */
  readonly since?: number;
  /** The latest time, in nanoseconds after the first packet. */
  readonly until?: number;
}

/** The same questions for messages that were only counted and have no object. */
export interface Wanted {
  exchange(conn: Connection, exchange: Exchange): boolean;
  /** Anything else, which is known by its connection, name and time alone. */
  other(conn: Connection, name: string, time: number): boolean;
}

/** A path glob as a regular expression over the whole path. */
export function globToRegExp(glob: string): RegExp {
  const source = glob.replace(
    /\*\*|[*?]|[.+^${}()|[\]\\]/g,
    (token) =>
      token === "**" ? ".*" : token === "*" ? "[^/]*" : token === "?" ? "[^/]" : `\\${token}`,
  );
  return new RegExp(`^${source}$`, "u");
}

/** Chooses messages and incidents of a capture, as the options of `zkpeer decode` do. */
export class Filter {
  readonly #criteria: Criteria;
  readonly #paths: readonly RegExp[];

  /** Without any criterion, it accepts everything. */
  constructor(criteria: Criteria) {
    this.#criteria = criteria;
    this.#paths = (criteria.paths ?? []).map(globToRegExp);
  }

  /** True when it accepts everything. */
  get isOpen(): boolean {
    return Object.values(this.#criteria).every((value) => value === undefined || value === false);
  }

  /** Whether a message or an incident meets all criteria. */
  accepts(decoded: Decoded): boolean {
    if (!this.#isInTime(decoded.type === "finding" ? decoded.from : decoded.time)) return false;
    return decoded.type === "message" ? this.message(decoded) : this.#incident(decoded);
  }

  /** Whether a message meets all criteria but those of time. */
  message(message: Message): boolean {
    const { sessions, errors, slower } = this.#criteria;
    // A packet that carries an op (REQUEST, PROPOSAL) counts by either name.
    const names = message.kind === "packet" ? [message.name, message.note] : [message.name];
    if (!this.#isAbout(names, message.path, message.parts)) return false;
    if (sessions !== undefined && (message.session === null || !sessions.has(message.session))) {
      return false;
    }
    if (!this.#isSid([message.fromSid, message.toSid])) return false;
    if (!this.#isClient([message.from, message.to])) return false;
    if (!this.#isZxid(message.zxid)) return false;
    if (errors === true && !message.error && !message.note.startsWith(PART_FAILED)) return false;
    // An event's latency is the age of its watch.
    return slower === undefined ||
      (message.kind !== "event" && message.latency !== null && message.latency >= slower);
  }

  /** The same for a request and its reply that were only counted. */
  exchange(state: CaptureState, conn: Connection, exchange: Exchange): boolean {
    const { ops, sessions, errors, slower, zxidFrom, zxidTo, sids } = this.#criteria;
    const { op, error, latency, path, time, zxidHigh, zxidLow } = exchange;
    if (!this.#isInTime(time)) return false;
    if (errors === true && error === 0) return false;
    if (slower !== undefined && !(latency >= slower)) return false;
    if (ops !== undefined || this.#paths.length > 0) {
      const name = op === CONNECT_OP ? "connect" : opName(op);
      const text = path === NO_PATH || this.#paths.length === 0 ? null : state.paths.text(path);
      if (!this.#isAbout([name], text, namedParts(exchange.parts ?? []))) return false;
    }
    if (sessions !== undefined) {
      const session = conn.conversation?.session ?? null;
      if (session === null || !sessions.has(session)) return false;
    }
    if (sids !== undefined && !this.#isSid([state.members.sidOf(conn, conn.serverSide)])) {
      return false;
    }
    if (!this.#isClient(conn.names)) return false;
    if (zxidFrom === undefined && zxidTo === undefined) return true;
    return this.#isZxid(longOf(zxidHigh, zxidLow));
  }

  /** The same for anything else that was only counted. */
  other(state: CaptureState, conn: Connection, name: string, time: number): boolean {
    const { ops, sids, sessions, errors, slower, zxidFrom, zxidTo } = this.#criteria;
    if (!this.#isInTime(time)) return false;
    if (errors === true || slower !== undefined || sessions !== undefined) return false;
    if (zxidFrom !== undefined || zxidTo !== undefined || this.#paths.length > 0) return false;
    if (ops !== undefined && !ops.has(name.toLowerCase())) return false;
    return this.#isClient(conn.names) &&
      (sids === undefined ||
        this.#isSid([state.members.sidOf(conn, 0), state.members.sidOf(conn, 1)]));
  }

  #isInTime(time: number): boolean {
    const { since, until } = this.#criteria;
    return !(since !== undefined && time < since) && !(until !== undefined && time > until);
  }

  /** Whether op and path match. A multi counts as its parts, and one part must match both. */
  #isAbout(names: string[], path: string | null, parts: readonly MessagePart[] = []): boolean {
    const { ops } = this.#criteria;
    const isOp = (name: string): boolean => ops === undefined || ops.has(name.toLowerCase());
    const isPath = (path: string | null): boolean => this.#paths.length === 0 || this.#isPath(path);
    const isNamed = ops === undefined || names.some(isOp);
    return (isNamed && isPath(path)) ||
      parts.some((part) => (isNamed || isOp(part.op)) && isPath(part.path));
  }

  #isPath(path: string | null): boolean {
    return path !== null && this.#paths.some((glob) => glob.test(path));
  }

  #isSid(sids: readonly (Sid | null)[]): boolean {
    const wanted = this.#criteria.sids;
    return wanted === undefined || sids.some((sid) => sid !== null && wanted.has(sid));
  }

  #isClient(names: readonly string[]): boolean {
    const wanted = this.#criteria.clients;
    return wanted === undefined ||
      names.some((name) =>
        wanted.some((one) =>
          name === one || name.startsWith(`${one}:`) || name.startsWith(`[${one}]`)
        )
      );
  }

  #isZxid(zxid: Zxid | null): boolean {
    const { zxidFrom, zxidTo } = this.#criteria;
    if (zxidFrom === undefined && zxidTo === undefined) return true;
    return zxid !== null && (zxidFrom === undefined || zxid >= zxidFrom) &&
      (zxidTo === undefined || zxid <= zxidTo);
  }

  #incident(incident: Incident): boolean {
    const { sessions, sids, clients, errors, slower } = this.#criteria;
    const zxid = "zxid" in incident ? incident.zxid : null;
    if (!this.#isZxid(zxid)) return false;
    const names = "op" in incident ? [incident.op] : [];
    const parts = "parts" in incident ? incident.parts : [];
    if (!this.#isAbout(names, "path" in incident ? incident.path : null, parts)) return false;
    if (
      sessions !== undefined &&
      !("session" in incident && incident.session !== null && sessions.has(incident.session))
    ) {
      return false;
    }
    if (sids !== undefined && !this.#isSid(sidsOf(incident))) return false;
    if (clients !== undefined && !this.#isClient(namesOf(incident))) return false;
    if (errors === true && !(incident.type === "write" && incident.error !== 0)) return false;
    return slower === undefined || tookOf(incident) >= slower;
  }
}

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

function namesOf(incident: Incident): string[] {
  if (incident.type === "finding") return incident.address === null ? [] : [incident.address];
  if (incident.type === "session") return incident.client === null ? [] : [incident.client];
  return "from" in incident && typeof incident.from === "string" && "to" in incident
    ? [incident.from, incident.to]
    : [];
}

function tookOf(incident: Incident): number {
  if (incident.type !== "write" || incident.requested === null || incident.replied === null) {
    return -1;
  }
  return incident.replied - incident.requested;
}
