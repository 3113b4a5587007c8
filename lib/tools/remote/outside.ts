// Checks from this machine the ports that no zkpeer tests, as in an ensemble of Java
// servers: whether they accept a connection, and when their certificates end. Each check costs lines
// in the member's log, so only the question whether a member may stop makes it.

import { addressesText, differencesIn } from "../status/addresses.ts";
import { certificateFailure, type SelfTestFailure } from "../../server/admin/self_test_report.ts";
import {
  active,
  leaderOf,
  type Line,
  type SeenFailure,
  type SeenMember,
  testersOf,
} from "../status/ensemble_view.ts";
import { type Address, isAnyHost } from "../../base/address.ts";
import { Fault, plainReason } from "../../base/errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Membership } from "../../server/config/dynamic_config.ts";
import {
  type ConnectionTestPorts,
  type ConnectionTestResult,
  testAnyAddress,
  testElectionPort,
  testQuorumPort,
} from "../../server/peer/self_test/test_connection.ts";
import { certificateIn, clientHello } from "../../server/tls/hello.ts";
import { livesOf } from "../../server/tls/stores.ts";
import type { Probe } from "./probe.ts";
import type { Target } from "./target.ts";
import { exchange } from "./words.ts";

/** How long each try may take. One lost packet must not decide. */
const TRIES: readonly Millis[] = [2000, 5000];

export async function withOutside<Row extends SeenMember & { readonly probe: Probe }>(
  target: Target,
  rows: readonly Row[],
  { members }: Membership,
): Promise<Row[]> {
  const differences = differencesIn(rows);
  const checkAt = async (row: Row, { addresses }: Line): Promise<SelfTestFailure[]> => {
    const portsOf = (kind: "electionPort" | "quorumPort"): Address[] =>
      addresses.map((address) => ({
        host: isAnyHost(address.host) ? row.probe.place.client.host : address.host,
        port: address[kind],
      }));
    // A leader would log errors, and its followers show that its port is open.
    const quorum = row === leaderOf(rows) ? [] : portsOf("quorumPort");
    return (await Promise.all([
      checkElectionPort(target, portsOf("electionPort")),
      check(target, "quorum", quorum),
    ])).flat();
  };
  /** A failure is due to the address only if the member can be reached at its own. */
  const blamed = async (row: Row, line: Line): Promise<SeenFailure[]> => {
    const [failures, at] = [await checkAt(row, line), addressesText(line)];
    const found = differences.find((one) => one.member === row && addressesText(one.other) === at);
    if (found === undefined || !failures.some(isUnreachable)) return failures;
    const atOwn = await checkAt(row, found.own);
    return atOwn.some(isUnreachable)
      ? failures
      : [...failures.map((failure) => ({ ...failure, at })), ...atOwn];
  };
  const results = await Promise.all(rows.map(async (row) => {
    // The leader's lines may lack a new member.
    const [line] = [members, row.probe.membership?.members]
      .flatMap((lines) => row.sid === null ? [] : lines?.get(row.sid) ?? []);
    const isUntested = active([row]).length > 0 && line?.role === "participant" &&
      testersOf(row, rows).length === 0;
    const others = differences.filter(({ member, other, holders }) =>
      member === row && holders.every(({ selfTestReport }) => selfTestReport === null) &&
      !(isUntested && addressesText(other) === addressesText(line))
    );
    const [usual, ...more] = await Promise.all([
      isUntested ? blamed(row, line) : null,
      ...others.map(({ other }) => blamed(row, other)),
    ]);
    return { usual, more: more.flat().filter(({ at }) => at !== undefined) };
  }));
  // A firewall may rightly keep this machine from all election ports.
  const tried = results.flatMap(({ usual }) => usual === null ? [] : [usual]);
  const isAdmitted = tried.length === 0 ||
    tried.some((failures) =>
      failures.every((failure) => !isUnreachable(failure) || failure.at !== undefined)
    ) ||
    await isOnAny(target, [...members.values()].flatMap(({ addresses }) => addresses));
  return rows.map((row, i) => {
    const { usual, more } = results[i];
    const failures = isAdmitted ? usual : null;
    return {
      ...row,
      isTestedFromOutside: failures !== null,
      outside: [...row.outside, ...failures ?? [], ...more],
    };
  });
}

const isUnreachable = ({ code }: SelfTestFailure): boolean => code === "port-closed";

const plainPorts = ({ plainNetwork, newClock }: Target): ConnectionTestPorts => ({
  network: plainNetwork,
  newClock,
  sasl: null,
});

async function checkElectionPort(
  target: Target,
  ports: readonly Address[],
): Promise<SelfTestFailure[]> {
  if (target.membersUseTls === true) {
    const hello = String.fromCharCode(...clientHello(target.random.bytes(32, "TLS hello")));
    const { bytes } = await exchange(plainPorts(target), ports[0], hello, TRIES[1], true);
    const certificate = certificateIn(bytes);
    if (certificate !== null) {
      const lives = livesOf([certificate], []);
      const failure = certificateFailure({ use: "members", lives }, target.newClock().now().wall);
      return failure === null ? [] : [failure];
    }
  }
  return await check(target, "election", ports);
}

async function check(
  target: Target,
  kind: "election" | "quorum",
  ports: readonly Address[],
): Promise<SelfTestFailure[]> {
  if (ports.length === 0) return [];
  const testConnection = kind === "election" ? testElectionPort : testQuorumPort;
  let why = "";
  for (const within of TRIES) {
    const { fault, isSeen } = await new Promise<ConnectionTestResult>((done) =>
      testAnyAddress(testConnection, plainPorts(target), ports, within, done)
    );
    // We have no keys and no login, so a member may close the connection in any way.
    if (fault === null || (isSeen && fault.code !== "TIMEOUT")) return [];
    why = `its ${kind} port cannot be reached from here: ${plainReason(fault)}`;
  }
  return [{ code: "port-closed", other: null, why }];
}

/** Whether this machine has one of these addresses. */
async function isOnAny(
  { plainNetwork }: Target,
  addresses: readonly { readonly host: string }[],
): Promise<boolean> {
  const isOwn = (host: string): Promise<boolean> =>
    new Promise((done) => {
      const listener = plainNetwork.listen({ host, port: 0 }, (link) => link.destroy(), (bound) => {
        listener.close();
        done(!(bound instanceof Fault));
      });
    });
  const hosts = new Set(addresses.map(({ host }) => host).filter((host) => !isAnyHost(host)));
  return (await Promise.all([...hosts].map(isOwn))).includes(true);
}
