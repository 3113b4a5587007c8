// Finds what went wrong for clients: loops of connections, packets over the limit, and a session
// that sends most requests. It looks at each connection once, at its end, and tells expired.ts.

import { grouped } from "../../../../base/grouped.ts";
import type { SessionId } from "../../../../base/ids.ts";
import { OpCode, opName } from "../../../../codec/txn/opcodes.ts";
import { CLIENT_LIMIT } from "../../../../server/usage/state/definitions.ts";
import { hostOf } from "../../members.ts";
import type { SessionIncident } from "../../message.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Tally } from "../../protocols/tally.ts";
import type { CaptureState } from "../../state.ts";
import { usualSubtree } from "../applications/patterns.ts";
import type { ConnectionFailure } from "../failures/connection_failure.ts";
import { ExpiredSessions } from "./expired.ts";
import { added, counted, type Draft, type Sign, span } from "./finding.ts";
import { nameOf, type Visit, visitOf } from "./visit.ts";

/** A busy session sends this many requests, at this rate, and this many times those of all others. */
const BUSY = { count: 1000, perSecond: 100, factor: 2 };
/** How many connections of a kind make a loop, and how far apart they may be. */
const LOOPS = { "reconnected": 5, "was refused": 10, "opened a short session": 30 };
const LOOP_GAP_NS = 10e9;
const SHORT_NS = 1e9;
const EVENTS_MAX = 100_000;
const SESSION_LOOP = "the client, its server or a proxy closes each connection, or two processes " +
  "use this session and take it from each other";

/** One session, or one connection whose session is unknown. */
interface Client {
  readonly session: SessionId | null;
  readonly from: number;
  reads: number;
  writes: number;
  /** Its connection with most requests. */
  tally: Tally;
  last: Visit;
}

/** A finding that is made once for something that repeats. */
interface Series {
  from: number;
  until: number;
  count: number;
  /** Of large packets: the session or connection, while all are of the same one. */
  who: SessionId | string | null;
  readonly least: number;
  readonly draft: (count: number, took: number) => Omit<Draft, "from" | "until" | "severity">;
}

const largeKey = (who: SessionId | string, op: number): string => `large ${who} ${op}`;
const focusOf = (session: SessionId | null, address: string): Partial<Draft> => ({
  hosts: [hostOf(address)],
  ...session === null ? { address } : { session },
});

export class Clients {
  readonly #state: CaptureState;
  readonly #clients = new Map<SessionId | string, Client>();
  readonly #series = new Map<string, Series>();
  readonly #all = { reads: 0, writes: 0 };
  /** Connections that a server closed, or that outlast the capture. */
  readonly #visits = new Map<number, Visit>();
  readonly #returns: Pick<SessionIncident, "time" | "session">[] = [];
  readonly expired: ExpiredSessions = new ExpiredSessions((id) => this.#clients.get(id)?.last);

  constructor(state: CaptureState) {
    this.#state = state;
  }

  session(incident: SessionIncident): void {
    const { what, session, time, client } = incident;
    if ((what === "expired" || what === "refused") && session !== 0n) {
      this.expired.add(incident);
    } else if (what === "moved" || what === "resumed") {
      this.returned(session, time);
      this.#looped("reconnected", session, client ?? "", time);
    }
  }

  returned(session: SessionId, time: number): void {
    if (this.#returns.length >= EVENTS_MAX) this.#returns.splice(0, EVENTS_MAX / 2);
    this.#returns.push({ time, session });
  }

  left(client: ClientConnection): void {
    const { conn, session, tally } = client;
    const { closer } = conn.flow;
    const last = visitOf(client);
    const { address, from, closed } = last;
    if (tally.asked !== null) this.expired.left(last, tally.asked);
    if (tally.asked !== null && session === null && conn.lost === 0 && closer !== null) {
      return this.#looped("was refused", null, hostOf(address), from);
    }
    if (tally.asked === 0n && closed - from < SHORT_NS) {
      this.#looped("opened a short session", null, hostOf(address), from);
    }
    if (closer !== conn.clientSide) added(this.#visits, conn.id, last, () => 0);
    const key = session ?? address;
    const fresh = { session, from, reads: 0, writes: 0, tally, last };
    const row = this.#clients.get(key) ??
      added(this.#clients, key, fresh, (one) => one.reads + one.writes);
    for (const sum of [row, this.#all]) {
      sum.reads += tally.reads;
      sum.writes += tally.writes;
    }
    if (from > row.last.from) row.last = last;
    if (tally.reads + tally.writes > row.tally.reads + row.tally.writes) row.tally = tally;
    this.#oversized(client, last);
  }

  /** The limit is a setting, so a large packet counts only if its receiver then hangs up. */
  #oversized(
    { session, tally: { large, isEnding }, pending }: ClientConnection,
    visit: Visit,
  ): void {
    const { address, closed, isClosedByServer } = visit;
    if (large === null || isEnding || closed - large.time > SHORT_NS) return;
    const { isReply, xid, op, path, length } = large;
    // The rest of the packet may come long after its receiver has closed.
    const time = Math.min(large.time, closed);
    if (isReply ? isClosedByServer : !isClosedByServer || pending.find(xid) < 0) return;
    const request = this.#request(op, path);
    const packet = isReply
      ? `began to get a reply to ${request} of ${length} bytes`
      : `sent ${request} of ${length} bytes`;
    const receiver = isReply ? "client" : "server";
    const isOver = length > CLIENT_LIMIT;
    const over = isOver ? `, over the default limit of ${CLIENT_LIMIT}` : "";
    const isWatches = op === OpCode.setWatches || op === OpCode.setWatches2;
    const size = isWatches
      ? "number of watches"
      : op === OpCode.multi
      ? "number of parts and their data"
      : "size of that znode or the number of its children";
    // A limit is the same for all sessions of a host. Below the default, one close may be chance.
    const host = hostOf(address);
    const key = largeKey(isReply && !isOver ? session ?? address : host, op);
    const series = this.#repeat(key, time, isOver ? 1 : 2, (count) => {
      const [one, where] = series.who === null ? [null, host] : [session, address];
      return {
        what: "large packet",
        text: `${nameOf(one, where)} ${packet}${over}; ` +
          `the ${receiver} closed the connection${count > 1 ? `, at least ${count} times` : ""}`,
        guess: `the packet exceeds the ${receiver}'s jute.maxbuffer`,
        check: `jute.maxbuffer on clients and servers, and the ${size}`,
        ...focusOf(one, where),
      };
    });
    const who = session ?? address;
    series.who = series.count === 1 || series.who === who ? who : null;
  }

  #looped(
    cause: keyof typeof LOOPS,
    session: SessionId | null,
    address: string,
    time: number,
  ): void {
    this.#repeat(
      `${cause} ${session} ${hostOf(address)}`,
      time,
      LOOPS[cause],
      (count, took) => ({
        what: "reconnect loop",
        cause,
        // Short sessions may also be open at the same time.
        text: nameOf(session, address) +
          (cause === "opened a short session" ? "" : " connects in a loop: it") +
          ` ${cause === "was refused" ? "got no session at least" : cause} ${count} times` +
          ` in ${span(took)}`,
        ...cause === "reconnected" ? { guess: SESSION_LOOP } : {},
        check: "that client's log",
        ...focusOf(session, address),
      }),
    );
  }

  #repeat(key: string, time: number, least: number, draft: Series["draft"]): Series {
    let series = this.#series.get(key);
    if (series === undefined || (series.count < least && time - series.until > LOOP_GAP_NS)) {
      const fresh = { from: time, until: time, count: 0, who: null, least, draft };
      series = added(this.#series, key, fresh, (one) => one.count / one.least);
    }
    series.count += 1;
    series.from = Math.min(series.from, time);
    series.until = Math.max(series.until, time);
    return series;
  }

  #request(op: number, path: number): string {
    return `${opName(op)} ${this.#state.paths.text(path)}`.trimEnd();
  }

  /** When a server closed the connections of the clients that it had at this time. */
  closesAt(name: string, time: number): number[] {
    const open = [...this.#visits.values()].filter(({ from, closed }) =>
      from < time && closed > time - SHORT_NS / 10
    );
    return [...grouped(open, ({ server }) => server)]
      .filter(([server]) => this.#state.members.nameAt(server) === name)
      .flatMap(([, visits]) => visits.map(({ closed }) => closed));
  }

  /** What became of sessions in this time; nothing if the capture has no clients. */
  aftermath(from: number, until: number): string[] {
    const isInside = ({ time }: { time: number }): boolean => time >= from && time <= until;
    const back = new Set(this.#returns.filter(isInside).map(({ session }) => session)).size;
    const expired = this.expired.countBetween(from, until);
    return this.#clients.size === 0
      ? []
      : [`in the capture, ${counted(back, "session")} reconnected, ${expired || "none"} expired`];
  }

  /** Many programs end without closing their session. If that matters, it expires. */
  hasLeft({ name, session, opened, heard }: ConnectionFailure): boolean {
    const next = (session === null ? undefined : this.#clients.get(session))?.last;
    const hasNext = next?.isNew === false && !(next.from <= opened) && next.from > heard - SHORT_NS;
    return name === "closed by the client" && !hasNext;
  }

  /** What had happened to the client of a closed connection. */
  before({ name, session, client, clientHeard, time, tally }: ConnectionFailure): Sign["after"] {
    if (name !== "closed by the server" && name !== "closed by the client") return null;
    const op = tally?.large?.op ?? 0;
    const isLarge = [session ?? client, hostOf(client)].some((who) => {
      const series = this.#series.get(largeKey(who, op));
      return series !== undefined && series.count >= series.least;
    });
    if (isLarge) return "large packet";
    return this.expired.explainsClose(session, time, time - clientHeard) ? "expired session" : null;
  }

  /** `ownedBy`: the ephemeral znodes that an expired session is known to have had. */
  findings(ownedBy: (session: SessionId) => readonly string[]): Draft[] {
    const series = [...this.#series.values()].filter(({ count, least }) => count >= least)
      .map(({ from, until, count, draft }): Draft => ({
        ...draft(count, until - from),
        severity: "warning",
        from,
        until,
      }));
    // A server closes the connection of an expired session, which hints at an unnamed client.
    const unnamed = [...this.#clients.values()]
      .filter(({ session, last }) => session === null && last.isClosedByServer);
    return [
      ...this.expired.findings(unnamed.map(({ last }) => last), ownedBy),
      ...series,
      ...this.#busiest("writes"),
      ...this.#busiest("reads"),
    ];
  }

  #busiest(kind: "reads" | "writes"): Draft[] {
    if (this.#clients.size < 2) return [];
    const top = [...this.#clients.values()].reduce((a, b) => b[kind] > a[kind] ? b : a);
    const { session, from, tally, last: { address, heard: until }, [kind]: count } = top;
    const rate = Math.round(count / Math.max(1, (until - from) / 1e9));
    const all = this.#all[kind];
    if (count < BUSY.count || rate < BUSY.perSecond || count < BUSY.factor * (all - count)) {
      return [];
    }
    // A controller reads in order to write, and a cache reads what it watches.
    const hasPurpose = tally.hasWritten || tally.events > 0 || tally.watches > 0;
    if (kind === "reads" && hasPurpose) return [];
    const subtree = usualSubtree(tally.samples.map((path) => this.#state.paths.text(path)));
    const idle = kind === "reads" ? "; it neither writes nor watches" : "";
    const usual = tally.lead * 2 > top.reads + top.writes
      ? `; its usual request is ${this.#request(tally.op, tally.path)}`
      : kind === "reads" && subtree !== "/"
      ? `; most of its reads are in the subtree ${subtree}`
      : "";
    const text = `${
      nameOf(session, address)
    } ${kind} most: ${count} of all ${all} ${kind}, ${rate} a second${idle}${usual}`;
    return [{
      what: "busy session",
      cause: kind,
      severity: "notice",
      from,
      until,
      text,
      check: kind === "reads"
        ? "whether that client polls or walks the tree where it could watch"
        : "whether that client needs to write so often",
      ...focusOf(session, address),
    }];
  }
}
