// Gathers the findings of a capture, worst first. They are made at its end, when the names of the
// servers and the consequences of each event are known. No rule sees the drafts of another: only
// the table in explanations.ts decides that one is the effect of another.

import { hex, type Sid } from "../../../../base/ids.ts";
import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import type { ElectionIncident, Finding, Protocol } from "../../message.ts";
import type { CaptureState } from "../../state.ts";
import { Applications } from "../applications/applications.ts";
import { LONG_SEARCH_NS } from "../elections.ts";
import { Clients } from "./clients.ts";
import { Divergence } from "./divergence.ts";
import { encryptedLinks, isEncryptedLink } from "./encrypted.ts";
import { Explanations } from "./explanations.ts";
import { ConnectionFailures } from "./failures.ts";
import { added, type Draft, type IsExplained, listed, span } from "./finding.ts";
import { Herds } from "./herds.ts";
import { leaderFindings, nameLeader, rivalFindings, termsOf } from "./leaders.ts";
import { learnerFindings } from "./learners.ts";
import { Link } from "./link.ts";
import type { HasEnded } from "./link_words.ts";
import { Locks } from "./locks.ts";
import { Replies } from "./replies.ts";
import { Restarts } from "./restarts.ts";
import { Silences, stuckCommits } from "./silences.ts";
import { Slowness } from "./slowness.ts";
import { Trees } from "./trees.ts";
import { Voters } from "./voters.ts";

const SEVERITIES: readonly Finding["severity"][] = ["critical", "warning", "notice"];
/** Among equally severe findings, causes come before their usual effects. */
const ORDER: readonly Finding["what"][] = [
  "two leaders",
  "different trees",
  "duplicate id",
  "wrong protocol",
  "TLS failed",
  "login failed",
  "unreachable member",
  "not acknowledged",
  "different members",
  "not joined",
  "no leader",
  "leader change",
  "failed sync",
  "not read",
  "no answer",
  "repeated sync",
  "follower left",
  "packet loss",
  "unreachable server",
  "not serving",
  "deleted in use",
  "vanished registration",
  "stuck lock",
  "session leak",
  "ephemeral leak",
  "watch leak",
  "large listing",
  "large znode",
  "flapping registration",
  "polling loop",
  "slow member",
  "large packet",
  "separate servers",
  "error reply",
  "full counter",
  "deadlock",
  "closed before a reply",
  "closed connection",
  "expired session",
  "disabled word",
  "reconnect loop",
  "rolling restart",
  "growing znode",
  "herd",
  "busy session",
];
/** A filter also shows what happened this long before and after. */
export const MARGIN_NS = 500e6;

export class Findings {
  readonly applications: Applications;
  readonly clients: Clients;
  readonly failures: ConnectionFailures;
  readonly replies: Replies;
  readonly voters: Voters;
  readonly divergence = new Divergence();
  readonly herds = new Herds();
  readonly locks = new Locks();
  readonly trees = new Trees();
  readonly silences = new Silences();
  readonly slowness = new Slowness();
  readonly #state: CaptureState;
  readonly #links = new Map<number, Link>();
  readonly #encrypted = new Map<number, Connection>();
  readonly #restarts = new Restarts();
  /** Changes of the leader that only votes or the zxids of replies show. */
  readonly #hints = new Map<string, Draft>();
  #elected: { readonly leader: Sid; readonly time: number } | null = null;
  #epoch = 0;
  #answered = NaN;

  /** `ports`: what port numbers usually speak. */
  constructor(state: CaptureState, ports: ReadonlyMap<number, Protocol>) {
    this.#state = state;
    this.failures = new ConnectionFailures(state.members, ports);
    this.replies = new Replies(state.paths);
    this.voters = new Voters(state.members);
    this.applications = new Applications(state.paths);
    this.clients = new Clients(state);
  }

  link(conn: Connection): Link {
    return added(this.#links, conn.id, new Link(conn), (link) => link.conn.messages);
  }

  /** A connection is over, or the capture is. Returns its failure, if it has one. */
  over(conn: Connection, now: number): string | null {
    this.voters.over(conn);
    const failure = this.failures.over(conn, now);
    const port = this.failures.ports.purposeOf(conn.server);
    if (port === "election" || port === "quorum") this.#restarts.over(conn, port === "election");
    if (port === "quorum" && isEncryptedLink(conn)) {
      added(this.#encrypted, conn.id, conn, ({ messages }) => messages);
    }
    return failure;
  }

  election({ round, time, leader, unanswered }: ElectionIncident): void {
    if (leader !== null) this.#elected = { leader, time };
    if (unanswered === undefined) return;
    // Members outside the capture may have a leader.
    const { votes, from, until } = unanswered;
    if (until - from < LONG_SEARCH_NS) return;
    const who = new Set(
      votes.map(({ sid, from }) => sid === null ? hostOf(from) : `server.${sid}`),
    );
    const text = `${listed([...who].sort())} found no leader in ${
      span(until - from)
    }, in round ${round}`;
    const guess = "too few voters are up, or they cannot reach each other";
    const check = "which members run, their election ports, and their server.N lines";
    this.#hint(`round ${round} ${from}`, {
      what: "no leader",
      severity: "critical",
      from,
      until,
      text,
      guess,
      check,
    });
  }

  /** A client's write was answered with a zxid of this epoch. */
  written(epoch: number, time: number): void {
    if (epoch > this.#epoch && this.#epoch > 0) {
      this.slowness.epochBegan(time);
      const from = this.#answered;
      const text = `no write was answered for ${span(time - from)}; ` +
        `by then a leader had begun epoch ${epoch}, and no cause was found`;
      this.#hint(`epoch ${epoch}`, {
        what: "leader change",
        cause: "unknown",
        severity: "critical",
        from,
        until: time,
        isOver: true,
        text,
        check: "the logs of the members; their quorum and election ports would show more",
      });
    }
    if (epoch > this.#epoch) this.#epoch = epoch;
    this.#answered = time;
  }

  #hint(key: string, draft: Draft): void {
    added(this.#hints, key, draft, () => 0);
  }

  /** `originMs`: the wall clock of the first packet, if it is known. */
  end(time: number, originMs: number | null): Finding[] {
    const { members, paths } = this.#state;
    const plain = [...this.#links.values()];
    for (const link of plain) link.finish();
    // Real epochs do not compare with the numbers that encrypted links get.
    const hasEpochs = plain.some(({ serving }) => serving < Infinity);
    const links = hasEpochs ? plain : [...plain, ...encryptedLinks(this.#encrypted.values())];
    const terms = termsOf(links);
    // Each step can use the names that the other has found.
    for (let round = 0; round < 3; round++) {
      for (const term of terms) nameLeader(term, members);
      members.conclude(terms.at(0)?.from ?? Infinity);
    }
    const hasEnded: HasEnded = (name, at) => this.failures.hasRefused(name, at);
    const isLed = (at: number): boolean =>
      links.some(({ serving, end }) => serving < Infinity && end.leaderHeard > at);
    const explanations = new Explanations();
    const isExplained: IsExplained = (sign) => explanations.explains(sign);
    const found: Draft[] = [];
    const add = (drafts: readonly Draft[]): void => {
      for (const draft of drafts) {
        if (isExplained(draft)) continue;
        explanations.add(draft);
        found.push(draft);
      }
    };
    // Causes come before their effects.
    add(leaderFindings(terms, members, this.clients, time, hasEnded));
    add(
      [...this.#hints.values()].filter(({ what, from, until }) =>
        !isExplained({ what: "hint", from, until }) && !(what === "no leader" && isLed(from))
      ),
    );
    add(learnerFindings(links, members, hasEnded, isExplained));
    add(rivalFindings(terms, members));
    add(this.divergence.findings(members, paths));
    const { owners } = this.applications;
    add(this.clients.findings((session) => owners.lostBy(session)));
    add(this.failures.findings(isExplained, this.clients));
    add(this.replies.findings((path, hosts) => owners.rivalOf(path, hosts)));
    add(this.voters.findings());
    add(stuckCommits(links, members));
    add(this.silences.findings(links, { members, ports: this.failures.ports }, time, isExplained));
    add(this.slowness.findings(links, members));
    add(this.trees.findings());
    add(this.locks.findings());
    add(this.herds.findings(paths));
    add(this.applications.findings(time, originMs, this.trees.isStandalone));
    add(this.#restarts.findings(members, this.clients));
    // A cause may also be found after its effect, which has then explained its own effects.
    return found.filter((draft) => !isExplained(draft)).sort((a, b) =>
      rankOf(a) - rankOf(b) || a.from - b.from
    )
      .map((draft) => findingOf(this.#withVotes(draft), time));
  }

  /** The capture may have the votes for a new leader, and none of its links. */
  #withVotes(draft: Draft): Draft {
    const elected = this.#elected;
    const isOpen = draft.what === "leader change" && draft.isOver !== true;
    if (!isOpen || elected === null || elected.time < draft.from) return draft;
    return { ...draft, text: `${draft.text}, but the votes chose server.${elected.leader}` };
  }
}

const rankOf = ({ what, severity }: Draft): number =>
  SEVERITIES.indexOf(severity) * ORDER.length + ORDER.indexOf(what);

const UNSAID = {
  ...{ cause: null, guess: null, check: null },
  ...{ sid: null, session: null, address: null, path: null },
};

function findingOf(draft: Draft, time: number): Finding {
  const { subjects: _s, hosts: _h, isOver: _o, serving: _v, since: _t, ...said } = draft;
  return { type: "finding", time, ...UNSAID, ...said, filter: filterOf(draft) };
}

function filterOf(
  { from, since = from, until, sid = null, session = null, address = null, path = null }: Draft,
): string[] {
  const offset = (ns: number): string => `+${(Math.max(0, ns) / 1e9).toFixed(2)}`;
  return [
    ...sid === null ? [] : ["--sid", `${sid}`],
    ...session === null ? [] : ["--session", hex(session)],
    ...address === null ? [] : ["--client", address],
    // Nobody can type an invisible character, so the glob has a wildcard for it.
    ...path === null ? [] : ["--path", path.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, "?")],
    ...["--since", offset(since - MARGIN_NS), "--until", offset(until + MARGIN_NS)],
  ];
}
