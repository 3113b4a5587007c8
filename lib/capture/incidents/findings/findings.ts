// Gathers the findings of a capture, worst first. They are made at its end, when the names of the
// servers and the consequences of each event are known.

import { hex } from "../../../base/ids.ts";
import type { Connection } from "../../connection.ts";
import type { ElectionIncident, Finding } from "../../message.ts";
import type { CaptureState } from "../../state.ts";
import { Clients } from "./clients.ts";
import { added, type Draft, span } from "./finding.ts";
import { Herds } from "./herds.ts";
import { leaderFindings, nameLeader, termsOf } from "./leaders.ts";
import { learnerFindings } from "./learners.ts";
import { Link } from "./link.ts";
import { Silences } from "./silences.ts";
import { Slowness } from "./slowness.ts";

/** Causes come before their usual effects. */
const ORDER: readonly Finding["what"][] = [
  "no leader",
  "leader change",
  "no answer",
  "failed sync",
  "repeated sync",
  "follower left",
  "slow member",
  "large packet",
  "expired session",
  "reconnect loop",
  "herd",
  "busy session",
];
/** A filter also shows what happened this long before and after. */
export const MARGIN_NS = 500e6;
/** An election that takes longer lacks a quorum. */
const ELECTION_NS = 3e9;

export class Findings {
  readonly clients: Clients;
  readonly herds = new Herds();
  readonly silences = new Silences();
  readonly slowness = new Slowness();
  readonly #state: CaptureState;
  readonly #links = new Map<number, Link>();
  /** Changes of the leader that only votes or the zxids of replies show. */
  readonly #hints = new Map<string, Draft>();
  #epoch = 0;
  #answered = NaN;

  constructor(state: CaptureState) {
    this.#state = state;
    this.clients = new Clients(state);
  }

  link(conn: Connection): Link {
    return added(this.#links, conn.id, new Link(conn), (link) => link.conn.messages);
  }

  election({ round, from, time: until, leader }: ElectionIncident): void {
    if (leader !== null || until - from < ELECTION_NS) return;
    const text = `the votes of round ${round} found no leader in ${span(until - from)}`;
    const guess = "too few voters are up, or they cannot reach each other";
    this.#hint({ what: "no leader", severity: "critical", from, until, text, guess });
  }

  /** A client's write was answered with a zxid of this epoch. */
  written(epoch: number, time: number): void {
    if (epoch > this.#epoch && this.#epoch > 0) {
      const from = this.#answered;
      const text =
        `a leader began epoch ${epoch}, and the capture does not show why; no write was answered for ${
          span(time - from)
        }`;
      this.#hint({
        what: "leader change",
        cause: "unknown",
        severity: "critical",
        from,
        until: time,
        text,
      });
    }
    if (epoch > this.#epoch) this.#epoch = epoch;
    this.#answered = time;
  }

  #hint(draft: Draft): void {
    added(this.#hints, draft.text, draft, () => 0);
  }

  end(time: number): Finding[] {
    const { members, paths } = this.#state;
    const links = [...this.#links.values()];
    for (const link of links) link.end();
    const terms = termsOf(links);
    // Each step can use the names that the other has found.
    for (let round = 0; round < 3; round++) {
      for (const term of terms) nameLeader(term, members);
      members.conclude(terms.at(0)?.from ?? Infinity);
    }
    const changes = leaderFindings(terms, members, this.clients, time);
    const isLed = (at: number): boolean =>
      links.some(({ serving, conn }) => serving < Infinity && conn.heard[conn.serverSide] > at);
    changes.push(
      ...[...this.#hints.values()].filter(({ what, from, until }) =>
        !changes.some((change) => from <= change.until && until >= change.from) &&
        !(what === "no leader" && isLed(from))
      ),
    );
    return [
      ...changes,
      ...this.silences.findings(links, changes, members),
      ...learnerFindings(links, changes, members),
      ...this.slowness.findings(links, members),
      ...this.clients.findings(changes),
      ...this.herds.findings(paths),
    ].sort((a, b) => ORDER.indexOf(a.what) - ORDER.indexOf(b.what) || a.from - b.from)
      .map((draft) => ({ type: "finding", time, ...UNSAID, ...draft, filter: filterOf(draft) }));
  }
}

const UNSAID = { cause: null, guess: null, sid: null, session: null, address: null, path: null };

function filterOf(
  { from, until, sid = null, session = null, address = null, path = null }: Draft,
): string[] {
  const offset = (ns: number): string => `+${(Math.max(0, ns) / 1e9).toFixed(2)}`;
  return [
    ...sid === null ? [] : ["--sid", `${sid}`],
    ...session === null ? [] : ["--session", hex(session)],
    ...address === null ? [] : ["--client", address],
    // Nobody can type an invisible character, so the glob has a wildcard for it.
    ...path === null ? [] : ["--path", path.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, "?")],
    ...["--since", offset(from - MARGIN_NS), "--until", offset(until + MARGIN_NS)],
  ];
}
