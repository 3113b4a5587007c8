// Finds the sessions that have expired, whose they were, and why. A session belongs to every
// connection that names its id, also to one that asks for it too late.

import { grouped } from "../../../../base/grouped.ts";
import { hex, type SessionId } from "../../../../base/ids.ts";
import { hostOf } from "../../members.ts";
import type { SessionIncident } from "../../message.ts";
import type { Causes } from "./codes.ts";
import { added, counted, type Draft, listed, span } from "./finding.ts";
import { nameOf, type Visit } from "./visit.ts";

const SHORT_NS = 1e9;
/** A zkpeer closes a silent holder of ephemerals at most so many seconds before the expiry. */
const EARLY_SECONDS = 8;
const SESSIONS_MAX = 100_000;

/** By how much the close of a connection with this silence may precede its session's expiry. */
const leadOf = (silence: number): number =>
  silence < Infinity ? Math.min(silence / 2, EARLY_SECONDS * SHORT_NS) : 0;
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);

/** What the capture shows of the client of one session. */
interface Traces {
  /** The last connection that had the session. */
  readonly last: Visit | undefined;
  /** The first connection that asked for the session and did not get it. */
  readonly attempt: Visit | undefined;
  /** A silent connection with an unknown session, which its server closed around the expiry. */
  readonly likely: Visit | undefined;
  /** The session timeout, in words. */
  readonly timeout: Timeout;
}

interface Timeout {
  readonly words: string;
  readonly isLowered: boolean;
}

export class ExpiredSessions {
  readonly #lastOf: (session: SessionId) => Visit | undefined;
  readonly #incidents = new Map<SessionId, SessionIncident>();
  readonly #seconds = new Set<number>();
  readonly #attempts = new Map<SessionId, Visit>();
  /** The timeout that a host gets, by that host and the timeout that it asks for. */
  readonly #given = new Map<string, number>();

  /** `lastOf`: the last connection that had a session. */
  constructor(lastOf: (session: SessionId) => Visit | undefined) {
    this.#lastOf = lastOf;
  }

  /** The leader has expired a session, or a server has refused it. */
  add(incident: SessionIncident): void {
    const { what, session, time } = incident;
    if (this.#incidents.has(session) || this.#incidents.size >= SESSIONS_MAX) return;
    this.#incidents.set(session, incident);
    if (what === "expired") this.#seconds.add(Math.floor(time / SHORT_NS));
  }

  /** A connection is over. `asked`: the session in its connect request, or 0 for a new one. */
  left(visit: Visit, asked: SessionId): void {
    if (visit.givenMs > 0) {
      const key = givenKey(visit);
      if (!this.#given.has(key)) added(this.#given, key, visit.givenMs, () => 0);
    } else if (asked !== 0n && !this.#attempts.has(asked)) {
      added(this.#attempts, asked, visit, () => 0);
    }
  }

  countBetween(from: number, until: number): number {
    return [...this.#incidents.values()].filter(({ time }) => time >= from && time <= until).length;
  }

  countByHost(): Map<string, number> {
    const counts = new Map<string, number>();
    for (const incident of this.#incidents.values()) {
      // A refusal counts for the host that got it. With a wrong password, the session lives on.
      const { what, client } = incident;
      const host = what === "refused" && client !== null ? hostOf(client) : this.#hostOf(incident);
      if (host !== null) counts.set(host, 1 + (counts.get(host) ?? 0));
    }
    return counts;
  }

  #hostOf({ session, client }: SessionIncident): string | null {
    const address = this.#lastOf(session)?.address ?? client ??
      this.#attempts.get(session)?.address;
    return address === undefined ? null : hostOf(address);
  }

  /** A server closes the connection of an expired session. That session may be unknown. */
  explainsClose(session: SessionId | null, time: number, silence: number): boolean {
    const own = session === null ? undefined : this.#incidents.get(session);
    const lead = leadOf(silence);
    if (session !== null) return own?.what === "expired" && own.time <= time + SHORT_NS + lead;
    return [-1, 0, ...upTo(Math.floor(lead / SHORT_NS))]
      .some((later) => this.#seconds.has(Math.floor(time / SHORT_NS) + later));
  }

  /**
   * One finding for each cause. `unnamed`: the connections of unknown sessions that a server has
   * closed. `ownedBy`: the ephemeral znodes that a session is known to have had.
   */
  findings(unnamed: readonly Visit[], ownedBy: (session: SessionId) => readonly string[]): Draft[] {
    const bySecond = grouped(unnamed, ({ closed }) => Math.floor(closed / SHORT_NS));
    const closedAfter = (time: number, host: string | null): Visit | undefined =>
      [0, 1, ...upTo(EARLY_SECONDS).map((second) => -second)].flatMap((later) =>
        bySecond.get(Math.floor(time / SHORT_NS) + later)?.find(({ closed, heard, address }) =>
          closed + leadOf(closed - heard) >= time && time - heard > SHORT_NS &&
          (host === null || host === hostOf(address))
        ) ?? []
      ).at(0);
    const all = [...this.#incidents.values()].map((incident) => {
      const { session, time } = incident;
      const [last, attempt] = [this.#lastOf(session), this.#attempts.get(session)];
      const host = this.#hostOf(incident);
      const likely = last === undefined ? closedAfter(time, host) : undefined;
      const timeout = this.#timeoutOf(incident, last, attempt);
      return { host, session, draft: expiryOf(incident, { last, attempt, likely, timeout }) };
    });
    return [...grouped(all, ({ draft }) => draft.cause).values()].map(([first, ...others]) => {
      const owned = ownedBy(first.session);
      const hosts = listed([...new Set(others.flatMap(({ host }) => host ?? []))]);
      const clauses = [
        first.draft.text,
        owned.length > 0 &&
        `it had the ephemeral znode${owned.length === 1 ? "" : "s"} ${listed(owned)}`,
        others.length > 0 &&
        `the same happened to ${counted(others.length, "other session")}${hosts && ` of ${hosts}`}`,
      ];
      return { ...first.draft, text: clauses.filter(Boolean).join("; ") };
    });
  }

  /** If the session began before the capture, its host's other sessions show what it would get. */
  #timeoutOf({ timeoutMs }: SessionIncident, last?: Visit, attempt?: Visit): Timeout {
    const own = timeoutMs ?? last?.givenMs ?? 0;
    const asker = own > 0 ? last : attempt;
    const askedMs = asker?.askedMs ?? 0;
    const givenMs = own || (attempt && this.#given.get(givenKey(attempt))) || 0;
    const isLowered = givenMs > 0 && askedMs > givenMs;
    const [asked, given] = [span(askedMs * 1e6), span(givenMs * 1e6)];
    const words = own > 0
      ? `; its timeout is ${given}${isLowered ? `, although it asked for ${asked}` : ""}`
      : isLowered
      ? `; that host asks for a timeout of ${asked}, and gets ${given}`
      : "";
    return { words, isLowered };
  }
}

const givenKey = ({ address, askedMs }: Visit): string => `${hostOf(address)} ${askedMs}`;

function expiryOf(incident: SessionIncident, { last, attempt, likely, timeout }: Traces): Draft {
  const { session, time, timeoutMs, what } = incident;
  const address = last?.address ?? incident.client ?? attempt?.address;
  const who = address === undefined ? `session ${hex(session)}` : nameOf(session, address);
  const other = hostOf(attempt?.address ?? "");
  const stranger = other !== "" && other !== hostOf(address ?? "") ? `; ${other} asked for it` : "";
  const setting = timeout.isLowered ? "maxSessionTimeout" : "its timeout";
  const draft = (cause: Causes["expired session"], why: string, guess: string | null): Draft => ({
    what: "expired session",
    severity: "warning",
    text: `${who} ${what === "expired" ? "expired:" : "was refused;"} ${why}${stranger}` +
      timeout.words,
    since: Math.min(time, last?.heard ?? time),
    from: time,
    until: time,
    cause,
    guess,
    check: `the client's log and pauses, and ${setting}`,
    session,
  });
  if (last === undefined) {
    const guess = likely &&
      `its client is ${likely.address}, which was silent for ${span(time - likely.heard)}`;
    if (attempt === undefined && incident.client !== null) {
      return draft("unknown", "the capture has too many sessions to say why", null);
    }
    if (attempt === undefined) {
      return draft("unknown", "its connection was not found", guess ?? null);
    }
    const late = attempt.from - time;
    const when = late > 0
      ? `its client came back ${span(late)} too late`
      : `its client had asked for it ${span(-late)} before, in vain`;
    const [why, usual] = what === "refused"
      ? [
        "the capture does not show its last use",
        "the session had timed out or is of another ensemble, or the password was wrong",
      ]
      : [when, "the client was paused or cut off, or found no server"];
    return {
      ...draft("returned", why, guess ?? usual),
      ...{ since: Math.min(time, attempt.from), until: Math.max(time, attempt.from) },
    };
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
