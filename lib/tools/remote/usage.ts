// Asks all members who does what. A zkpeer gives its account on the page `usage`, which is guarded
// (admin/page_auth.ts). Any other member is asked for `cons` and `wchs`.

import { gaugeOf } from "../status/facts.ts";
import { adminPortIn } from "../../server/admin/self_test_report.ts";
import { selfTestRequest } from "../../server/admin/self_test_request.ts";
import { linksOfLeader, type SeenMember, withRole } from "../status/ensemble_view.ts";
import type { Status } from "../status/status.ts";
import { readUsagePage } from "../../server/admin/usage_page.ts";
import { type Address, addressText, parseAddress } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import type { Network } from "../../ports.ts";
import type { EnsembleUsage, HostConnections, UsageMember } from "../../server/usage/ensemble.ts";
import { sumOfReports, type UsagePage } from "../../server/usage/report.ts";
import { joinedState } from "../../server/usage/state/members.ts";
import { adminLogin } from "./admin_login.ts";
import type { Probe } from "./probe.ts";
import type { Login, Remote } from "./remote.ts";
import { busiestFirst, type RatedSession, SessionRates } from "./session_rates.ts";
import { adminOf, askAdmin, countdown } from "./words.ts";

export interface Caller {
  readonly digest: Login | undefined;
  readonly sasl: Login | undefined;
  readonly hasCertificate: boolean;
  /** How this caller can give a login. */
  readonly advice: string;
  /** Why it gets no account, if that is known before a member is asked. */
  readonly refusal?: string | null;
}

type ServingMember = SeenMember & { readonly probe: Probe };

interface Told extends UsageMember {
  readonly report: UsagePage | null;
  readonly sessions: readonly RatedSession[];
}

export class UsageReader {
  readonly #remote: Remote;
  readonly #within: Millis;
  readonly #rates: SessionRates;

  /** `within`: how long a member may take for each answer. */
  constructor(remote: Remote, within: Millis) {
    this.#remote = remote;
    this.#within = within;
    this.#rates = new SessionRates(remote, within);
  }

  /** `all` and `serving` are from the same look. Never rejects. */
  async read(
    all: Status["members"],
    serving: readonly ServingMember[],
    caller: Caller,
    seconds: number,
  ): Promise<EnsembleUsage> {
    // Standalone servers have no ids, so two names of one server look like two servers.
    const [alone, ...doubles] = serving.filter(isStandalone);
    const told = await Promise.all(all.map(({ id, address, role }) => {
      const member = `${id ?? address}`;
      const seen = serving.find((one) => one.address === address);
      if (seen !== undefined && doubles.includes(seen)) {
        const trouble = `it is not counted, because it is standalone and may be ${alone.address} ` +
          "under another name; ask each standalone server by itself";
        return { ...NOTHING, member, trouble };
      }
      if (seen !== undefined) return this.#ask(member, seen, caller, seconds);
      const silent = role === "looking" ? "it serves no clients now" : "it has not answered";
      const trouble = address === null
        ? "its client port is unknown; name all members as HOST:PORT,HOST:PORT"
        : `${silent}; see zkpeer status`;
      return { ...NOTHING, member, trouble };
    }));
    return {
      ...sumOfReports(told.flatMap(({ report }) => report ?? [])),
      state: joinedState(
        told.flatMap(({ report }) => report?.state ?? []),
        told.flatMap(({ sessions }) =>
          sessions.map(({ id, client }) => [id, hostOf(client)] as const)
        ),
      ),
      members: told.map(({ report: _, sessions: __, ...member }) => member),
      unlistedObservers: alone === undefined ? unlistedAmong(serving, all.length) : 0,
      connections: told.flatMap(hostsOf)
        .sort((a, b) => b.requestsPerSecond - a.requestsPerSecond || b.sessions - a.sessions),
    };
  }

  async #ask(member: string, seen: ServingMember, caller: Caller, seconds: number): Promise<Told> {
    const { probe, facts } = seen;
    const isJava = facts.state === "serving" && !facts.isZkpeer;
    const report = isJava ? null : await this.#account(seen, caller, seconds);
    if (report !== null && typeof report !== "string") {
      const lacksState = report.state === null ? "first look" : null;
      return { ...NOTHING, member, source: "account", lacksState, report };
    }
    const sessions = await this.#rates.read(probe);
    if ("why" in sessions) {
      const trouble = report ?? `it does not tell its connections: ${sessions.why}`;
      return { ...NOTHING, member, isJava, trouble };
    }
    const wchs = await probe.ask("wchs", this.#within);
    const count = typeof wchs === "string"
      ? /(?:Total watches|"num_total_watches" ?): ?(\d+)/.exec(wchs)
      : null;
    const dataWatches = count === null ? null : Number(count[1]);
    const why = typeof wchs === "string" ? "its answer to wchs has no count" : wchs.why;
    const trouble = report ?? (count === null ? `it does not tell its watches: ${why}` : null);
    const source = "connections";
    return { ...NOTHING, member, source, isJava, trouble, dataWatches, sessions };
  }

  /** Or why there is none. */
  async #account(
    seen: ServingMember,
    caller: Caller,
    seconds: number,
  ): Promise<UsagePage | string> {
    if (caller.refusal) return `it gave no account: ${caller.refusal} (${caller.advice})`;
    const found = await this.#findAdmin(seen);
    if (typeof found === "string") return found;
    const { admin, network } = found;
    const remote = { ...this.#remote, digest: caller.digest, sasl: caller.sasl };
    const login = adminLogin(remote, admin, network, caller.hasCertificate);
    if (typeof login !== "string") return login.why;
    const request = { page: `usage?seconds=${seconds}`, login, within: this.#within };
    const { status, body, trouble } = await askAdmin({ ...remote, network }, admin, request);
    if (trouble !== null) return `its AdminServer gave no account: ${trouble.why}`;
    const page = readUsagePage(body);
    if (typeof page !== "string") return page;
    const advice = status === 401 || status === 403 ? ` (${caller.advice})` : "";
    return `it gave no account: ${page}${advice}`;
  }

  /** The port that the member names comes first. The given one may lead there through a proxy. */
  async #findAdmin(seen: ServingMember): Promise<{ admin: Address; network: Network } | string> {
    const { probe, probe: { place } } = seen;
    const srvr = await probe.ask(selfTestRequest(null), this.#within, { ...place, admin: null });
    const named = typeof srvr === "string" ? adminPortIn(srvr) : null;
    if (named === 0) return "its account needs the AdminServer; set admin.enableServer=true";
    let why = "its AdminServer is not asked, by the zoo.cfg or by --admin-port 0";
    if (place.admin === null) return why;
    for (const port of new Set([named ?? place.admin.port, place.admin.port])) {
      const admin = { host: place.admin.host, port };
      const left = countdown(this.#remote, this.#within);
      // With TLS, an AdminServer is known by its id. That of a place may be only a position in a list.
      const sid = seen.sid ?? place.sid;
      const isAlone = isStandalone(seen) && port === named;
      const network = await adminOf(this.#remote, { ...place, sid, admin }, left, isAlone);
      if (!("state" in network)) return { admin, network };
      if (port !== (named ?? port)) continue;
      why = `its account needs the AdminServer, which is not at ${
        addressText(admin)
      }: ${network.why}`;
    }
    return why;
  }
}

const isStandalone = ({ facts }: SeenMember): boolean =>
  facts.state === "serving" && facts.role === "standalone";

/** Each member but the leader has one link: to the leader, or to a follower as its observer master. */
function unlistedAmong(serving: readonly SeenMember[], found: number): number | null {
  const direct = linksOfLeader(serving);
  if (direct === null) return null;
  const links = withRole(serving, "follower")
    .reduce((sum, { facts }) => sum + (gaugeOf(facts, "synced_observers") ?? 0), direct);
  return Math.max(0, links - (found - 1));
}

const NOTHING = {
  source: null,
  isJava: false,
  trouble: null,
  dataWatches: null,
  lacksState: null,
  report: null,
  sessions: [],
} as const;

/** Java writes an IPv6 address with or without brackets. */
const hostOf = (client: string): string =>
  parseAddress(client)?.host ?? client.replace(/:\d+$/, "");

function hostsOf({ member, sessions }: Told): HostConnections[] {
  const hosts = new Map<string, HostConnections>();
  for (const { client, requestsPerSecond, lastOp } of sessions.toSorted(busiestFirst)) {
    const host = hostOf(client);
    const sum = hosts.get(host);
    hosts.set(host, {
      client: host,
      member,
      sessions: (sum?.sessions ?? 0) + 1,
      requestsPerSecond: (sum?.requestsPerSecond ?? 0) + requestsPerSecond,
      lastOp: sum?.lastOp ?? lastOp,
    });
  }
  return [...hosts.values()];
}
