// Tells a rehearsal whom the members' ports would refuse, by our rule (member_names.ts) or by Java's
// check of names. It reads the certificates of the running members at their election ports, as a
// self-test does. An observer that is not listed has no port, so only the AdminServer of its leader
// knows of it.

import { isIP } from "node:net";
import type { TLSSocket } from "node:tls";
import { isAnyHost } from "../../../base/address.ts";
import { ExitCode, Fault } from "../../../base/errors.ts";
import type { Sid } from "../../../base/ids.ts";
import type { Millis } from "../../../base/time.ts";
import type { Complaint, Config, Member } from "../../../server/config/config.ts";
import { HostClock } from "../../clock.ts";
import { HostNetwork } from "../../net/network.ts";
import { nameOf } from "../../net/reverse_names.ts";
import { plainHost } from "../../net/socket_link.ts";
import { HostRandom } from "../../random.ts";
import type { SocketSecurity } from "../../tls/security.ts";
import { MemberSasl } from "../../../server/peer/links/member_sasl.ts";
import {
  type ConnectionTestResult,
  testAnyAddress,
  testElectionPort,
} from "../../../server/peer/self_test/test_connection.ts";
import { electionAddresses, memberSaslOptions } from "../../../server/peer/settings.ts";
import { pageOf, partsOf } from "../../../tools/remote/page.ts";
import { getPage } from "../../../tools/remote/words.ts";
import { type Certificate, parseCertificate, type Side } from "../../../server/tls/certificate.ts";
import { hostsOf, namesHost } from "../../../server/tls/host_names.ts";
import {
  ALLOWED_KEY,
  howToAdmit,
  listedHosts,
  type MemberNames,
} from "../../../server/tls/member_names.ts";
import { hostRemote } from "../connect.ts";
import { kerberosOf } from "../kerberos.ts";
import { membersUseTls, namedSides, NAMES_KEY, serverSecurity } from "../tls_settings.ts";

/** A busy member may need seconds for a handshake. */
const ANSWER_MS: Millis = 10_000;

type Closing = readonly [who: string, advice: string];

export interface NameFindings {
  /** Whom the ports would admit, in a few words. */
  readonly summary: string;
  /** Those whom our rule may refuse, each with what to do. */
  readonly closings: readonly Closing[];
  /** About those whom this member would surely refuse. */
  readonly errors: readonly Complaint[];
  /** With the exit code of a doubt if another member will refuse somebody. */
  readonly warnings: readonly Complaint[];
  /** What could not be found out, in sentences. */
  readonly gaps: readonly string[];
}

/** A member, as the others see it. */
interface Seen {
  readonly sid: Sid;
  readonly hosts: readonly string[];
  readonly certificate: Certificate;
  readonly address: string;
}

/** Null: the members use no TLS. */
export async function nameFindings(config: Config): Promise<NameFindings | null> {
  if (!membersUseTls(config)) return null;
  const { memberNames } = serverSecurity(config, () => {});
  const checked = namedSides(config);
  const summary = summaryOf(memberNames, checked);
  // In the first step from plain links to TLS, the others may not speak TLS yet.
  if (!config.sslQuorum) return { summary, closings: [], errors: [], warnings: [], gaps: [] };
  const checksCallers = memberNames !== null || checked.includes("client");
  const others = [...config.membership.members.values()].filter(({ sid }) => sid !== config.sid);
  const [found, { observers, gaps: ofObservers }] = await Promise.all([
    lookAt(config, others),
    checksCallers ? unlistedObservers(config) : { observers: [], gaps: [] },
  ]);
  const seen = found.filter((one) => typeof one !== "string");
  const gaps = [...found.filter((one) => typeof one === "string"), ...ofObservers];
  const complaints = await Promise.all([
    ...memberNames === null ? [] : refusalsByRule(config, memberNames, seen),
    ...seen.map((other) => refusalByName(config, checked, other)),
    ...checked.includes("client") ? observers.map((one) => observerWarning(config, one)) : [],
  ]);
  if (checksCallers && hasStoreForDialling(config)) {
    gaps.push("The certificates with which the others dial were not seen.");
  }
  if (memberNames !== null) gaps.push(...gapOfOwnHost(config, memberNames, seen));
  const closings = memberNames === null
    ? []
    : await closingsOf(config, memberNames, seen, observers);
  const of = (severity: Complaint["severity"]): Complaint[] =>
    complaints.flatMap((one) => one?.severity === severity ? one : []);
  return { summary, closings, errors: of("error"), warnings: of("warning"), gaps };
}

function summaryOf(names: MemberNames | null, checked: readonly Side[]): string {
  const admitted = names === null
    ? "admit callers without a certificate"
    : names.needsName("client") || checked.includes("client")
    ? "admit only members"
    : "admit any trusted certificate at a member's address, because this member's names no listed host";
  const whose = checked.map((side) => side === "server" ? "dialled members" : "callers");
  return whose.length === 0
    ? admitted
    : `${admitted}; ${whose.join(" and ")} must name their hosts`;
}

const hasStoreForDialling = ({ quorumTls }: Config): boolean =>
  quorumTls.clientKeyStoreLocation !== null;

// ---- our rule ---------------------------------------------------------------------------------

/** Whether a member that has `own` refuses `other`, if its settings are like ours. */
const refuses = (names: MemberNames, own: Certificate, other: Certificate): boolean => {
  const its = names.withOwn(own);
  return its.needsName("server") && !its.knows(other, "server");
};

/** One complaint for each member that this one refuses, or another one once that is upgraded. */
function refusalsByRule(config: Config, names: MemberNames, seen: readonly Seen[]): Complaint[] {
  const own = names.shownAs("server");
  const members: Omit<Seen, "address">[] = [...seen];
  if (own !== undefined && ownHosts(config).length > 0) {
    members.push({ sid: config.sid, certificate: own, hosts: ownHosts(config) });
  }
  return members.flatMap((member): Complaint | [] => {
    const { sid, certificate, hosts } = member;
    const about = { key: ALLOWED_KEY, where: null, hint: howToAdmit(certificate) };
    const whom = `${sid === config.sid ? "this member" : `server.${sid}`}: ` +
      mismatch(member, hosts);
    if (own !== undefined && refuses(names, own, certificate)) {
      const message = `this member would refuse ${whom}`;
      return { ...about, severity: "error", exitCode: ExitCode.invocation, message };
    }
    const others = seen.filter((other) => refuses(names, other.certificate, certificate));
    if (others.length === 0) return [];
    const who = others.map(({ sid }) => `server.${sid}`).join(" and ");
    const message = `with this release, ${who} would refuse ${whom}`;
    return { ...about, severity: "warning", exitCode: ExitCode.doubt, message };
  });
}

const ownHosts = ({ membership, sid }: Config): string[] =>
  listedHosts(membership.members.get(sid));

/** If our own line has 0.0.0.0, only the others know which host our certificate must name. */
function gapOfOwnHost(config: Config, names: MemberNames, seen: readonly Seen[]): string[] {
  const own = names.shownAs("server");
  if (own === undefined || ownHosts(config).length > 0) return [];
  if (!seen.some(({ certificate }) => refuses(names, certificate, own))) return [];
  return [
    `The line server.${config.sid} has no host, so this member's certificate was not compared. It ` +
    `is for ${hostsOf(own)}, and must name the host that the other members list.`,
  ];
}

/** The callers whose certificates cannot be read at a listed port. */
async function closingsOf(
  config: Config,
  names: MemberNames,
  members: readonly Seen[],
  observers: readonly Observer[],
): Promise<Closing[]> {
  const needsName = names.needsName("client");
  const closings = (hasStoreForDialling(config) ? members : []).map(({ sid }): Closing => [
    `the members' ports to server.${sid}${needsName ? "" : ", if it dials through NAT"}`,
    advice("its client.keyStore"),
  ]);
  for (const { sid, address } of observers) {
    if (!needsName && await new Promise((done) => names.isListedAddress(address, done))) continue;
    closings.push([
      `the members' ports to the observer ${sid} at ${address}, which is not listed`,
      advice("its certificate"),
    ]);
  }
  return closings;
}

const advice = (place: string): string =>
  `add the name in ${place}, unless that is a listed host, to ${ALLOWED_KEY}; a * names no host`;

// ---- Java's check of names --------------------------------------------------------------------

const complaint = (severity: Complaint["severity"], message: string): Complaint => ({
  severity,
  exitCode: ExitCode.invocation,
  key: NAMES_KEY,
  where: null,
  message,
  hint: `set ${NAMES_KEY}=false on all members until each certificate names its host`,
});

const namesAny = (certificate: Certificate, hosts: readonly string[]): boolean =>
  hosts.some((host) => namesHost(certificate, host));

const mismatch = ({ certificate }: Pick<Seen, "certificate">, wanted: readonly string[]): string =>
  `its certificate is for ${hostsOf(certificate)}, not for ${wanted.join(" or ")}`;

async function refusalByName(
  config: Config,
  checked: readonly Side[],
  other: Seen,
): Promise<Complaint | null> {
  const refused = `this member would refuse server.${other.sid}`;
  if (checked.includes("server") && !await passesDialled(config, other)) {
    return complaint("error", `${refused}: ${mismatch(other, other.hosts)}`);
  }
  if (!checked.includes("client") || hasStoreForDialling(config)) return null;
  const wanted = await withName(config, other.address);
  if (namesAny(other.certificate, wanted)) return null;
  const when = `when that dials from ${other.address}`;
  return complaint("warning", `${refused} ${when}: ${mismatch(other, wanted)}`);
}

async function passesDialled(
  config: Config,
  { certificate, hosts, address }: Seen,
): Promise<boolean> {
  if (namesAny(certificate, [address, ...hosts])) return true;
  return hosts.some((host) => isIP(host) !== 0) &&
    namesAny(certificate, await withName(config, address));
}

async function observerWarning(config: Config, { sid, address }: Observer): Promise<Complaint> {
  const wanted = isIP(address) === 0 ? [address] : await withName(config, address);
  const who = `the observer ${sid} at ${address}, which is not listed`;
  const unless = `unless its certificate names ${wanted.join(" or ")}`;
  return complaint("warning", `this member would refuse ${who}, ${unless}`);
}

/** An address, and its name if that counts. */
async function withName({ quorumTls }: Config, address: string): Promise<string[]> {
  if (!quorumTls.allowReverseDnsLookup) return [address];
  const name = await new Promise<string | null>((done) => nameOf(address, done));
  return name === null ? [address] : [address, name];
}

// ---- what the running ensemble shows ----------------------------------------------------------

/** What each member shows, and what is not known of it. */
async function lookAt(config: Config, members: readonly Member[]): Promise<(Seen | string)[]> {
  const quorumTls = { ...config.quorumTls, hostnameVerification: false };
  // With port unification, our rule does not apply either.
  const lenient = serverSecurity({ ...config, quorumTls, portUnification: true }, () => {}).members;
  const logins = memberSaslOptions(config);
  const sasl = logins && new MemberSasl(logins, new HostRandom(), kerberosOf(config));
  const found = await Promise.all(members.map(async (member) => {
    const seen: Seen[] = [];
    const security: SocketSecurity = {
      accept: (socket) => void socket.destroy(),
      dialled: (socket, host, done) => {
        const address = plainHost(socket.remoteAddress);
        lenient?.dialled(socket, host, (secured) => {
          if (secured instanceof Fault) return done(secured);
          const { raw } = (secured.socket as TLSSocket).getPeerCertificate();
          const certificate = parseCertificate(new Uint8Array(raw));
          seen.push({ sid: member.sid, hosts: listedHosts(member), certificate, address });
          done(secured);
        });
      },
    };
    const ports = { network: new HostNetwork(security), sasl, newClock: () => new HostClock() };
    const to = electionAddresses(config.membership, member.sid);
    const { fault } = await new Promise<ConnectionTestResult>((done) =>
      testAnyAddress(testElectionPort, ports, to, ANSWER_MS, done)
    );
    const who = `server.${member.sid}`;
    if (seen.length === 0) return [`The names of ${who} were not compared: ${fault?.message}.`];
    if (fault === null) return [seen[0]];
    return [seen[0], `It is unknown whether ${who} admits this member: ${fault.message}.`];
  }));
  return found.flat();
}

interface Observer {
  readonly sid: string;
  readonly address: string;
}

const notSeen = (whose: string): string =>
  `${whose} did not tell its observers, so those that are not listed were not seen. They may need ` +
  `their names in ${ALLOWED_KEY}.`;

/** Observers are with the leader, or with any follower that has an `observerMasterPort`. */
async function unlistedObservers(
  config: Config,
): Promise<{ observers: Observer[]; gaps: string[] }> {
  const ofLeader = notSeen("The leader's AdminServer");
  const { membership: { members }, adminAddress, adminPort: port } = config;
  if (!config.adminEnabled) return { observers: [], gaps: [ofLeader] };
  const remote = hostRemote();
  const answers = await Promise.all([...members.values()].map(async ({ sid, addresses, role }) => {
    const isBound = sid === config.sid && !isAnyHost(adminAddress);
    const admin = { host: isBound ? adminAddress : addresses[0].host, port };
    const [leader, observers] = await Promise.all(["leader", "observers"].map(async (name) => {
      const body = await getPage(remote, { admin }, name, ANSWER_MS);
      return typeof body === "string" ? pageOf(body) : null;
    }));
    const isLeader = observers !== null && String(leader?.is_leader) === "true";
    const isMissed = observers === null && config.observerMasterPort !== 0 && role !== "observer";
    return { sid, isLeader, isMissed, rows: observers === null ? [] : partsOf(observers) };
  }));
  const gaps = answers.some(({ isLeader }) => isLeader)
    ? answers.flatMap(({ sid, isMissed }) =>
      isMissed ? notSeen(`The AdminServer of server.${sid}`) : []
    )
    : [ofLeader];
  const listed = [...members.keys()].map(String);
  const found = new Map<string, Observer>();
  for (const { sid, remote_socket_address: at } of answers.flatMap(({ rows }) => rows)) {
    if (typeof sid !== "string" || typeof at !== "string" || listed.includes(sid)) continue;
    found.set(sid, { sid, address: at.replace(/^.*\/\[?|\]?:\d+$/g, "") });
  }
  return { observers: [...found.values()], gaps };
}
