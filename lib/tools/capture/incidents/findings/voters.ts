// Finds members that disagree on who is who, and those that never get to follow a leader.

import { grouped } from "../../../../base/grouped.ts";
import type { Sid } from "../../../../base/ids.ts";
import type { Notification } from "../../../../codec/records/election.ts";
import { ServerState } from "../../../../server/zab/election/election.ts";
import type { Connection } from "../../connection.ts";
import { asCaptured, hostOf, type Members } from "../../members.ts";
import type { Side } from "../../packets/piece.ts";
import { added, type Advice, counted, type Draft, listed, span } from "./finding.ts";

/** `zkpeer observe` asks who leads with larger ids. It never votes. */
export const MEMBER_SID_MAX: Sid = 1n << 32n;
/** A member that greets this often has not been dialled in between. */
const GREETINGS_MIN = 4;
const LOOKING_NS = 5e9;
const ANY_HOST = /^(0\.0\.0\.0|\[::\]):/;
const LITERAL = /^([\d.]+|\[[\da-f:]+\]):\d+$/;

const NAMES_ANY_HOST: Advice = {
  guess: "the other member dials back to 0.0.0.0, and so reaches itself",
  check: "its own server.N line: name the real address, and set quorumListenOnAllIPs",
};
const BOTH_DIAL: Advice = {
  guess: "both dial each other, so the connections are dropped: a proxy accepts them and has no " +
    "server behind it, one end demands a SASL login that the other does not send, or it rejects " +
    "the greeting",
  check: "both logs, sidecars and quorumListenOnAllIPs, and quorum.auth.* on both",
};
const notDialled = (sid: Sid): Advice => ({
  guess: "the other member cannot dial back: it has a stale or wrong address for this id, " +
    "cannot resolve it, or a firewall is in the way; or it rejects the greeting",
  check: `the other's log, and what it has for server.${sid}`,
});

/** One host that says that it is one server. */
interface Claim {
  readonly sid: Sid;
  readonly host: string;
  readonly from: number;
  until: number;
  count: number;
  /** Where it says that it listens. */
  addresses: readonly string[];
}

/** Greetings from one host to one port since the last vote between the two. */
interface Calls {
  readonly sid: Sid;
  readonly conn: Connection;
  readonly addresses: readonly string[];
  readonly from: number;
  until: number;
  count: number;
}

/** The votes of one server since it last had a leader for long. */
interface Search {
  readonly conn: Connection;
  readonly side: Side;
  readonly from: number;
  until: number;
  count: number;
}

export class Voters {
  readonly #members: Members;
  readonly #claims = new Map<string, Claim>();
  readonly #calls = new Map<string, Calls>();
  /** The last configuration of each voter, by host or id, and when it was first sent. */
  readonly #configs = new Map<
    string,
    { conn: Connection; side: Side; text: string; time: number }
  >();
  readonly #searches = new Map<string, Search>();
  /** When each host first and last spoke as a member on a connection that it had dialled. */
  readonly #lives = new Map<string, { from: number; until: number }>();

  constructor(members: Members) {
    this.#members = members;
  }

  /** The dialler has said who it is. */
  claimed(conn: Connection, sid: Sid, addresses: readonly string[], time: number): void {
    if (sid < 0n || sid > MEMBER_SID_MAX) return;
    const host = hostOf(conn.client);
    const fresh = { sid, host, from: time, until: time, count: 0, addresses };
    const key = `${sid} ${host}`;
    const claim = this.#claims.get(key) ?? added(this.#claims, key, fresh, () => 0);
    claim.until = time;
    claim.count += 1;
    if (addresses.length > 0) claim.addresses = addresses.map(asCaptured);
    if (conn.protocol !== "election") return;
    const pair = `${sid} ${host} ${conn.server}`;
    const calls = this.#calls.get(pair) ??
      added(
        this.#calls,
        pair,
        { sid, conn, addresses, from: time, until: time, count: 0 },
        () => 0,
      );
    calls.until = time;
    calls.count += 1;
  }

  voted(conn: Connection, side: Side, { state, config }: Notification, time: number): void {
    const sid = this.#members.sidOf(conn, side);
    if (sid !== null && sid > MEMBER_SID_MAX) return;
    const hosts = conn.names.map(hostOf);
    for (const [pair, { conn: { client, server } }] of this.#calls) {
      const ends = [hostOf(client), hostOf(server)];
      if (hosts.every((host, i) => host === ends[i] || host === ends[i ^ 1])) {
        this.#calls.delete(pair);
      }
    }
    const name = hosts[0] === hosts[1] ? `${sid ?? conn.names[side]}` : hosts[side];
    // Every new connection repeats the last vote, however old (quorum.md 1.7).
    const isFirst = conn.flow.opener !== null && time - conn.flow.firstTime < LOOKING_NS / 10;
    if (config && this.#configs.get(name)?.text !== config) {
      added(this.#configs, name, { conn, side, text: config, time }, () => 0);
    }
    if (state !== ServerState.looking || isFirst) return;
    const search = this.#searches.get(name) ??
      added(this.#searches, name, { conn, side, from: time, until: time, count: 0 }, () => 0);
    search.until = time;
    search.count += 1;
  }

  /** A learner is synced. */
  joined({ client, sids, clientSide, server }: Connection): void {
    for (const name of [hostOf(client), hostOf(server), `${sids[clientSide]}`]) {
      const search = this.#searches.get(name);
      if (search !== undefined && !isLong(search)) this.#searches.delete(name);
    }
  }

  over({ protocol, flow, client, clientSide, heard }: Connection): void {
    if (protocol !== "quorum" && protocol !== "election") return;
    const [from, until] = [flow.opener === null ? -Infinity : flow.firstTime, heard[clientSide]];
    const life = this.#lives.get(hostOf(client)) ??
      added(this.#lives, hostOf(client), { from, until }, () => 0);
    life.from = Math.min(life.from, from);
    life.until = Math.max(life.until, until);
  }

  findings(): Draft[] {
    return [
      ...this.#twins(),
      ...this.#misplaced(),
      ...this.#disagreement(),
      ...this.#uncalled(),
      ...this.#looking(),
    ];
  }

  /** A host has said that it is a server, while the other host of that server was at work. */
  #twins(): Draft[] {
    return [...grouped(this.#claims.values(), ({ sid }) => sid)].flatMap(
      ([sid, claims]): Draft[] => {
        const hosts = claims.flatMap(({ host, addresses }) => [
          host,
          ...addresses.filter((one) => LITERAL.test(one)).map(hostOf),
        ]);
        for (const { host, from, until, count, addresses } of claims) {
          const own = addresses.map(hostOf);
          const other = hosts.find((one) => {
            const life = this.#lives.get(one);
            const isOwn = one === host || (own.includes(host) && own.includes(one));
            const isOther = [...this.#claims.values()].some((c) => c.host === one && c.sid !== sid);
            return !isOwn && !isOther && life !== undefined && life.from < until &&
              life.until > until;
          });
          if (other === undefined) continue;
          return [{
            ...{ what: "duplicate id", severity: "critical", from, until, address: host },
            text:
              `${host} said ${counted(count, "time")} that it is server.${sid}, while ${other} ` +
              "was at work as that server",
            guess: `both have the id ${sid}, or one member uses two addresses`,
            check: "the file myid on both",
          }];
        }
        return [];
      },
    );
  }

  /** Two hosts each name as their own the address of a host with another id. */
  #misplaced(): Draft[] {
    const claims = [...this.#claims.values()];
    const byHost = grouped(claims, ({ host }) => host);
    const wrong = claims.filter(({ sid, host, addresses }) =>
      addresses.length === 1 && hostOf(addresses[0]) !== host &&
      byHost.get(hostOf(addresses[0]))?.every((other) => other.sid !== sid)
    );
    if (wrong.length < 2) return [];
    const parts = wrong.map(({ sid, host, addresses: [address] }) =>
      `${host} said that it is server.${sid} at ${address}`
    );
    return [{
      ...{ what: "different members", cause: "addresses", severity: "critical" },
      from: wrong[0].from,
      until: wrong.reduce((last, { until }) => Math.max(last, until), 0),
      text: `members name each other's addresses as their own: ${listed(parts, "; ", "; ")}`,
      guess: "their files myid do not match the server.N lines",
      check: "the file myid on each machine",
    }];
  }

  #disagreement(): Draft[] {
    const told = [...this.#configs.values()].map((one) => ({ ...one, ...listOf(one.text) }));
    const newest = told.filter(({ version }) => version === told.at(-1)?.version);
    const lists = [...grouped(newest, ({ list }) => list)];
    if (lists.length < 2) return [];
    const parts = lists.map(([list, all]) =>
      `${listed(all.map(({ conn, side }) => this.#members.nameOf(conn, side)))} sent ${list}`
    );
    const times = newest.map(({ time }) => time);
    return [{
      what: "different members",
      severity: "critical",
      from: Math.min(...times),
      until: Math.max(...times),
      text: `the votes have different lists of members: ${parts.join("; ")}`,
      guess: "their files differ, or a member was not restarted after a change",
      check: "the server.N lines of all members",
    }];
  }

  /** The member with the higher id closes such a connection, and must dial back (quorum.md 1.3). */
  #uncalled(): Draft[] {
    const calls = [...this.#calls.values()].filter(({ count, conn, from, until }) =>
      count >= GREETINGS_MIN && until - from >= LOOKING_NS / 5 &&
      conn.lost === 0
    );
    return [...grouped(calls, ({ sid }) => sid)].map(([sid, all]) => {
      const [{ conn, addresses, from }] = all;
      const count = all.reduce((sum, one) => sum + one.count, 0);
      const at = addresses.length === 0 ? "" : `; it names its address as ${addresses.join(", ")}`;
      const isAny = addresses.some((one) => ANY_HOST.test(asCaptured(one)));
      const isDialled = calls.some((back) =>
        back.sid !== sid && hostOf(back.conn.server) === hostOf(conn.client) &&
        hostOf(back.conn.client) === hostOf(conn.server)
      );
      return {
        ...{ what: "not joined", cause: "no votes", severity: "critical", from },
        until: Math.max(...all.map(({ until }) => until)),
        address: hostOf(conn.client),
        text: `server.${sid} (${hostOf(conn.client)}) greeted ${
          listed(all.map((one) => one.conn.server))
        } ${count} times, and no vote between them followed${at}`,
        ...isAny ? NAMES_ANY_HOST : isDialled ? BOTH_DIAL : notDialled(sid),
      };
    });
  }

  #looking(): Draft[] {
    return [...this.#searches.values()].filter(isLong).map((
      { conn, side, from, until, count },
    ) => ({
      ...{ what: "not joined", cause: "looking", severity: "warning", from, until },
      address: hostOf(conn.names[side]),
      text: `${this.#members.nameOf(conn, side)} sent ${count} votes in ${span(until - from)} ` +
        "as a member without a leader",
      guess: "it does not hear a quorum, cannot reach the leader, or the others do not list it",
      check: "its log, and its connections to the election and quorum ports of all others",
    }));
  }
}

const isLong = ({ from, until, count }: Search): boolean =>
  count >= GREETINGS_MIN && until - from >= LOOKING_NS;

/** Addresses are left out, because each member may name its own in another way. */
function listOf(config: string): { version: string; list: string } {
  const members = [...config.matchAll(/^server\.(\d+)=(.*)$/gm)]
    .map(([, sid, line]) => line.includes(":observer") ? `${sid} (observer)` : sid);
  const version = /^version=(.*)$/m.exec(config)?.[1] ?? "";
  return { version, list: members.sort((a, b) => parseInt(a) - parseInt(b)).join(", ") };
}
