// Finds what went wrong for clients: sessions that expired, loops of connections, packets over the
// limit, and a session that sends most requests. It looks at each connection once, at its end.

import { grouped } from "../../../base/grouped.ts";
import { hex, type SessionId } from "../../../base/ids.ts";
import { OpCode, opName } from "../../../txn/opcodes.ts";
import { CLIENT_LIMIT } from "../../../usage/state/definitions.ts";
import { hostOf } from "../../members.ts";
import type { SessionIncident } from "../../message.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Tally } from "../../protocols/tally.ts";
import type { CaptureState } from "../../state.ts";
import { usualSubtree } from "../applications/patterns.ts";
import type { Fate } from "../fates/fate.ts";
import type { Causes } from "./codes.ts";
import { added, counted, type Draft, listed, type Sign, span } from "./finding.ts";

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

interface Visit {
  readonly address: string;
  readonly server: string;
  readonly from: number;
  /** When the client last sent something. */
  readonly heard: number;
  readonly closed: number;
  readonly isClosedByServer: boolean;
  /** The session timeout that the client had asked for. */
  readonly askedMs: number;
  readonly isNew: boolean;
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

const nameOf = (session: SessionId | null, address: string): string =>
  session === null ? `client ${address}` : `session ${hex(session)} of ${hostOf(address)}`;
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
  readonly #expired = new Map<SessionId, SessionIncident>();
  readonly #expirySeconds = new Set<number>();

  constructor(state: CaptureState) {
    this.#state = state;
  }

  session(incident: SessionIncident): void {
    const { what, session, time, client } = incident;
    if ((what === "expired" || what === "refused") && session !== 0n) {
      const isNew = !this.#expired.has(session) && this.#expired.size < EVENTS_MAX;
      if (isNew) this.#expired.set(session, incident);
      if (isNew && what === "expired") this.#expirySeconds.add(Math.floor(time / SHORT_NS));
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
    const { firstTime: from, closeTime: closed, closer } = conn.flow;
    const { client: address, server } = conn;
    const isClosedByServer = closer === conn.serverSide;
    const heard = Math.max(from, conn.heard[conn.clientSide]);
    const [askedMs, isNew] = [tally.askedTimeoutMs, tally.asked === 0n];
    const last = { address, server, from, heard, closed, isClosedByServer, askedMs, isNew };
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
    const expired = [...this.#expired.values()].filter(isInside).length;
    return this.#clients.size === 0
      ? []
      : [`in the capture, ${counted(back, "session")} reconnected, ${expired || "none"} expired`];
  }

  /** Many programs end without closing their session. If that matters, it expires. */
  hasLeft({ name, session, opened, heard }: Fate): boolean {
    const next = (session === null ? undefined : this.#clients.get(session))?.last;
    const hasNext = next?.isNew === false && !(next.from <= opened) && next.from > heard - SHORT_NS;
    return name === "closed by the client" && !hasNext;
  }

  /** What had happened to the client of a closed connection. */
  before({ name, session, client, time, tally }: Fate): Sign["after"] {
    if (name !== "closed by the server" && name !== "closed by the client") return null;
    const op = tally?.large?.op ?? 0;
    const isLarge = [session ?? client, hostOf(client)].some((who) => {
      const series = this.#series.get(largeKey(who, op));
      return series !== undefined && series.count >= series.least;
    });
    return isLarge ? "large packet" : this.#hasExpired(session, time) ? "expired session" : null;
  }

  /** A server closes the connection of an expired session. That session may be unknown. */
  #hasExpired(session: SessionId | null, time: number): boolean {
    const own = session === null ? undefined : this.#expired.get(session);
    if (session !== null) return own?.what === "expired" && own.time <= time + SHORT_NS;
    return [0, 1].some((earlier) => this.#expirySeconds.has(Math.floor(time / SHORT_NS) - earlier));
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
    return [
      ...this.#expiries(ownedBy),
      ...series,
      ...this.#busiest("writes"),
      ...this.#busiest("reads"),
    ];
  }

  /** One finding for each cause. */
  #expiries(ownedBy: (session: SessionId) => readonly string[]): Draft[] {
    // A server closes the connection of an expired session, which hints at an unnamed client.
    const unnamed = grouped(
      [...this.#clients.values()].filter(({ session, last }) =>
        session === null && last.isClosedByServer
      ),
      ({ last }) => Math.floor(last.closed / SHORT_NS),
    );
    const closedAfter = (time: number): Visit | undefined =>
      [0, 1].map((later) =>
        unnamed.get(Math.floor(time / SHORT_NS) + later)
          ?.find(({ last }) => last.closed >= time && time - last.heard > SHORT_NS)?.last
      ).find(Boolean);
    const all = [...this.#expired.values()].map((one) => {
      const draft = expiryOf(one, this.#clients.get(one.session)?.last, closedAfter(one.time));
      const owned = ownedBy(one.session);
      const znodes = `ephemeral znode${owned.length === 1 ? "" : "s"} ${listed(owned)}`;
      return owned.length === 0 ? draft : { ...draft, text: `${draft.text}; it had the ${znodes}` };
    });
    return [...grouped(all, ({ cause }) => cause).values()].map(([first, ...others]) =>
      others.length === 0 ? first : {
        ...first,
        text: `${first.text}; the same happened to ${counted(others.length, "other session")}`,
      }
    );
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

function expiryOf(
  incident: SessionIncident,
  last: Visit | undefined,
  likely: Visit | undefined,
): Draft {
  const { session, time, timeoutMs, what } = incident;
  const who = last === undefined ? `session ${hex(session)}` : nameOf(session, last.address);
  const asked = last?.askedMs ?? 0;
  const isLowered = timeoutMs !== null && asked > timeoutMs;
  const lowered = isLowered ? `, although it asked for ${span(asked * 1e6)}` : "";
  const timeout = timeoutMs === null ? "" : `; its timeout is ${span(timeoutMs * 1e6)}${lowered}`;
  const draft = (cause: Causes["expired session"], why: string, guess: string | null): Draft => ({
    what: "expired session",
    severity: "warning",
    text: `${who} ${what === "expired" ? "expired:" : "was refused;"} ${why}${timeout}`,
    since: Math.min(time, last?.heard ?? time),
    from: time,
    until: time,
    cause,
    guess,
    check: `the client's log and pauses, and ${isLowered ? "maxSessionTimeout" : "its timeout"}`,
    session,
  });
  if (last === undefined) {
    const guess = likely &&
      `its client is ${likely.address}, which was silent for ${span(time - likely.heard)}`;
    return draft("unknown", "its connection was not found", guess ?? null);
  }
  if (what === "refused" && time - last.heard < SHORT_NS) {
    return draft(
      "refused",
      "it was in use too recently to time out",
      "the servers are not one ensemble, the session was local or was closed, the server has " +
        "lost its data, or the password was wrong",
    );
  }
  const silence = Math.min(time, last.closed) - last.heard;
  // A working client pings after a third of its timeout.
  const isSilent = silence > Math.max(SHORT_NS, (timeoutMs ?? 0) * 1e6 / 2);
  if (isSilent && (last.closed >= time || (what === "refused" && last.isClosedByServer))) {
    return draft(
      "silent",
      `nothing new came from its client for ${span(silence)} on an open connection`,
      "the client was paused or cut off",
    );
  }
  if (last.closed >= time) {
    const guess = what === "refused"
      ? "the password was wrong"
      : "its server did not report it to the leader in time";
    return draft("active", "its client was still sending", guess);
  }
  const closed = `closed the connection ${span(time - last.closed)} before`;
  return last.isClosedByServer
    ? draft("dropped", `its server ${closed}`, "the client found no other server in time")
    : draft(
      "gone",
      `its client ${closed}`,
      what === "refused"
        ? "the session had timed out, or the password was wrong"
        : "the client ended without closing its session, or found no server",
    );
}
