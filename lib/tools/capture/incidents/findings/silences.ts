// Finds members that hang: they send nothing more, although a client or their leader waits.

import { grouped } from "../../../../base/grouped.ts";
import { hostOf, type Members } from "../../members.ts";
import { hasStalled } from "../../packets/trouble.ts";
import type { ClientConnection } from "../../protocols/handler.ts";
import type { Facts } from "./failure_words.ts";
import { added, type Advice, type Draft, type IsExplained, listed, span } from "./finding.ts";
import type { Link } from "./link.ts";

const SILENCE_NS = 2e9;
const COMMON = {
  what: "no answer",
  guess: "it is paused, cut off or waiting for another member, or the capture lacks its packets",
  check: "its garbage collection, swap and disk, and a dump of its threads",
} as const;
const NO_NEW_ONES: Advice = {
  guess: "it has no file handles left or its accepting thread has died, or it cannot commit a " +
    "new session",
  check: '"Too many open files" in its log, ulimit -n, and whether writes succeed',
};

interface Silence {
  readonly client: string;
  readonly server: string;
  readonly from: number;
  readonly until: number;
  /** The server has never answered on this connection. */
  readonly isNew: boolean;
  /** The client still waited at its last packet. */
  readonly isOpen: boolean;
}

export class Silences {
  readonly #silences = new Map<number, Silence>();

  left({ conn, pending, tally }: ClientConnection): void {
    const heard = conn.heard[conn.serverSide];
    let from = tally.asked !== null && heard === -Infinity ? conn.heard[conn.clientSide] : Infinity;
    for (let i = 0; i < pending.size; i++) {
      if (pending.timeAt(i) >= heard) from = Math.min(from, pending.timeAt(i));
    }
    const until = Math.min(conn.flow.closeTime, conn.flow.lastTime);
    // A request that came after the close has no time.
    const hasWaited = from > -Infinity && until - from >= SILENCE_NS;
    // A server cannot answer while the client's window is closed.
    const closure = conn.flow.halves[conn.clientSide].trouble?.longestClosure;
    if (closure && closure.until > from) return;
    if (conn.lost > 0 || !hasWaited || hasStalled(conn.flow)) return;
    const [isNew, isOpen] = [heard === -Infinity, conn.flow.closer === null];
    added(
      this.#silences,
      conn.id,
      { client: conn.client, server: conn.server, from, until, isNew, isOpen },
      () => 0,
    );
  }

  findings(
    links: readonly Link[],
    { members, ports }: Facts,
    end: number,
    isExplained: IsExplained,
  ): Draft[] {
    const byServer = grouped(
      [...this.#silences.values()].filter(({ from, until }) =>
        !isExplained({ what: "silence", from, until })
      ),
      (one) => one.server,
    );
    const servers = [...byServer].map(([address, all]): Draft => {
      const worst = all.reduce((a, b) => b.until - b.from > a.until - a.from ? b : a);
      const from = Math.min(...all.map((one) => one.from));
      const until = Math.max(...all.map((one) => one.until));
      if (ports.isOfMember(address)) return { ...atMemberPort(address, all), from, until };
      const took = span(worst.until - worst.from) + (worst.isOpen ? " or longer" : "");
      // A connection that waited less than SILENCE_NS is not counted.
      const text = `${members.nameAt(address)} did not answer ` +
        (all.length > 1 ? `at least ${all.length} connections for up to` : "1 connection for") +
        ` ${took}`;
      const draft: Draft = {
        ...{ ...COMMON, cause: "requests", severity: "critical" },
        ...{ from, until, text, address },
      };
      const isServing = ports.staysAt(address, worst.from).some(({ served }) =>
        served > worst.from + SILENCE_NS && served <= until
      );
      if (isServing && all.every(({ isNew }) => isNew)) {
        return {
          ...draft,
          ...NO_NEW_ONES,
          text: `${text}; they were new, and it served older ones`,
        };
      }
      const leader = silentLeader(links, worst, members);
      return leader === null ? draft : {
        ...draft,
        text: `${text}; leader ${leader} sent nothing to its followers meanwhile`,
        guess: "the leader is paused or cut off, or the capture lacks its packets",
        check: "the leader's garbage collection, swap and disk, and the network to it",
      };
    });
    const learners = links.flatMap(({ conn, end, pinged, silenceMax }): Draft[] => {
      const from = Math.max(pinged, end.learnerHeard);
      const until = end.leaderHeard;
      const isSilent = conn.lost === 0 && until - from > Math.max(SILENCE_NS, silenceMax);
      if (!isSilent || end.stalled !== null) return [];
      const name = members.nameOf(conn, conn.clientSide);
      const text = `${name} did not answer its leader's pings for ${span(until - from)}`;
      const address = conn.client;
      return [{ ...COMMON, cause: "pings", severity: "warning", from, until, text, address }];
    });
    return [...servers, ...learners, ...links.flatMap((link) => deadLink(link, members, end))];
  }
}

/** Finds leaders that go on pinging, but no longer commit what a follower has acknowledged. */
export function stuckCommits(links: readonly Link[], members: Members): Draft[] {
  const stuck = links.filter(({ conn, end, uncommitted }) =>
    conn.lost === 0 && end.stalled === null && end.leaderHeard - uncommitted > SILENCE_NS
  );
  return [...grouped(stuck, ({ conn }) => conn.server).values()].map(([link]): Draft => {
    const { conn, uncommitted: from, end: { leaderHeard: until } } = link;
    return {
      ...{ what: "no answer", cause: "commits", severity: "critical", from, until },
      address: conn.client,
      text: `${members.nameOf(conn, conn.clientSide)} acknowledged a proposal, but ` +
        `${members.nameOf(conn, conn.serverSide)} sent it no commit in the next ` +
        `${span(until - from)}, only other packets`,
      guess: "no quorum has logged it: the leader's own disk hangs, or other followers are gone",
      check: "the leader's disk, and synced_followers in its mntr",
    };
  });
}

function atMemberPort(server: string, all: readonly Silence[]): Omit<Draft, "from" | "until"> {
  const hosts = [...new Set(all.map(({ client }) => hostOf(client)))].sort();
  return {
    ...{ what: "wrong protocol", cause: "client", severity: "warning" },
    address: hosts.length === 1 ? hosts[0] : server,
    text: `${listed(hosts)} asked for a session at ${server}, which is a port for members, and ` +
      "got no reply",
    guess: "the client was given the wrong port",
    check: "its connect string, against clientPort",
  };
}

/** The name of the leader, if it has sent no learner anything in this time, although one waited. */
function silentLeader(
  links: readonly Link[],
  { from, until }: Silence,
  members: Members,
): string | null {
  const open = links.filter(({ serving, end }) => serving < until && end.closed >= until);
  const isSilent = open.every(({ end, silenceMax }) =>
    end.leaderHeard <= from && until - from > silenceMax
  );
  const waiting = open.find(({ end }) => end.learnerHeard >= from)?.conn;
  return isSilent && waiting !== undefined ? members.nameOf(waiting, waiting.serverSide) : null;
}

/** A link that carries nothing any more, although nobody has closed it. */
function deadLink(link: Link, members: Members, end: number): Draft[] {
  const { conn, knowsPings, silenceMax, end: { closer, stalled, lastPacket: from } } = link;
  const isDead = closer === null && knowsPings && end - from > Math.max(SILENCE_NS, silenceMax);
  if (!isDead || stalled !== null) return [];
  const [learner, leader] = [conn.clientSide, conn.serverSide].map((side) =>
    members.nameOf(conn, side)
  );
  return [{
    ...{ what: "no answer", cause: "link", severity: "critical", from, until: end },
    serving: link.serving,
    address: conn.client,
    text: `no packet passed between ${learner} and its leader ${leader} in the last ` +
      `${span(end - from)}, and neither closed their connection`,
    guess: "one of them has lost its network or its power, or the leader is paused",
    check: "both machines, and the network between them",
  }];
}
