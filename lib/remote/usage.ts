// Asks all members who does what. A zkpeer gives its account on the page `usage`, which is guarded
// (admin/page_auth.ts). Any other member is asked for `cons` and `wchs`.

import { gaugeOf } from "../admin/facts.ts";
import { adminPortIn } from "../admin/outlook.ts";
import { outlookRequest } from "../admin/outlook_request.ts";
import { linksOfLeader, type SeenMember, withRole } from "../admin/sight.ts";
import type { Status } from "../admin/status.ts";
import { readUsagePage } from "../admin/usage_page.ts";
import { addressText, parseAddress } from "../base/address.ts";
import type { Address, Millis, Network } from "../ports.ts";
import type { EnsembleUsage, HostConnections, UsageMember } from "../usage/ensemble.ts";
import { sumOfReports, type UsagePage } from "../usage/report.ts";
import { joinedState } from "../usage/state/members.ts";
import { adminLogin } from "./admin_login.ts";
import { type ConnectedSession, sessionsOf } from "./facts.ts";
import type { Probe } from "./probe.ts";
import { type Login, pause, type Remote } from "./remote.ts";
import { adminOf, askAdmin, countdown } from "./words.ts";

/** `cons` has counts since each connection began, so a rate needs two answers this far apart. */
const SAMPLE_MS: Millis = 1000;
const SAMPLE_AGE_MAX: Millis = 60_000;

export interface Caller {
  readonly digest: Login | undefined;
  readonly hasCertificate: boolean;
  /** How this caller can give a login. */
  readonly advice: string;
  /** Why it gets no account, if that is known before a member is asked. */
  readonly refusal?: string | null;
}

type ServingMember = SeenMember & { readonly probe: Probe };

interface Told extends UsageMember {
  readonly report: UsagePage | null;
  readonly connections: readonly HostConnections[];
}

interface Sample {
  readonly at: Millis;
  readonly sessions: readonly ConnectedSession[];
}

export class UsageReader {
  readonly #remote: Remote;
  readonly #within: Millis;
  readonly #samples = new WeakMap<Probe, Sample>();

  /** `within`: how long a member may take for each answer. */
  constructor(remote: Remote, within: Millis) {
    this.#remote = remote;
    this.#within = within;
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
        serving.flatMap(({ probe }) => this.#samples.get(probe)?.sessions ?? []).map((
          { id, client },
        ) => [id, hostOf(client)] as const),
      ),
      members: told.map(({ report: _, connections: __, ...member }) => member),
      unlistedObservers: alone === undefined ? unlistedAmong(serving, all.length) : 0,
      connections: told.flatMap(({ connections }) => connections)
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
    const connections = await this.#connections(probe, member);
    if (typeof connections === "string") {
      return { ...NOTHING, member, isJava, trouble: report ?? connections };
    }
    const wchs = await probe.ask("wchs", this.#within);
    const count = typeof wchs === "string"
      ? /(?:Total watches|"num_total_watches" ?): ?(\d+)/.exec(wchs)
      : null;
    const dataWatches = count === null ? null : Number(count[1]);
    const why = typeof wchs === "string" ? "its answer to wchs has no count" : wchs.why;
    const trouble = report ?? (count === null ? `it does not tell its watches: ${why}` : null);
    const source = "connections";
    return { ...NOTHING, member, source, isJava, trouble, dataWatches, connections };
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
    const remote = { ...this.#remote, digest: caller.digest };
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
    const srvr = await probe.ask(outlookRequest(null), this.#within, { ...place, admin: null });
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

  async #connections(probe: Probe, member: string): Promise<HostConnections[] | string> {
    const now = this.#remote.newClock().now().mono;
    const kept = this.#samples.get(probe);
    const before = kept && now - kept.at < SAMPLE_AGE_MAX ? kept : await this.#sample(probe);
    if (typeof before === "string") return before;
    await pause(this.#remote, Math.max(0, Math.min(SAMPLE_MS, before.at + SAMPLE_MS - now)));
    const after = await this.#sample(probe);
    if (typeof after === "string") return after;
    this.#samples.set(probe, after);
    return hostsOf(member, before, after);
  }

  async #sample(probe: Probe): Promise<Sample | string> {
    const cons = await probe.ask("cons", this.#within);
    if (typeof cons !== "string") return `it does not tell its connections: ${cons.why}`;
    return { at: this.#remote.newClock().now().mono, sessions: sessionsOf(cons) };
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
  connections: [],
} as const;

/** Java writes an IPv6 address with or without brackets. */
const hostOf = (client: string): string =>
  parseAddress(client)?.host ?? client.replace(/:\d+$/, "");

function hostsOf(member: string, before: Sample, after: Sample): HostConnections[] {
  const earlier = new Map(before.sessions.map(({ client, received }) => [client, received]));
  const seconds = Math.max(1, after.at - before.at) / 1000;
  const sessions = after.sessions.map(({ client, received, lastOp }) => ({
    host: hostOf(client),
    rate: Math.max(0, received - (earlier.get(client) ?? 0)) / seconds || 0,
    lastOp,
  })).sort((a, b) => b.rate - a.rate);
  const hosts = new Map<string, HostConnections>();
  for (const { host, rate, lastOp } of sessions) {
    const sum = hosts.get(host);
    hosts.set(host, {
      client: host,
      member,
      sessions: (sum?.sessions ?? 0) + 1,
      requestsPerSecond: (sum?.requestsPerSecond ?? 0) + rate,
      lastOp: sum?.lastOp ?? lastOp,
    });
  }
  return [...hosts.values()];
}
