// Finds trouble with the delivery of bytes: they are not acknowledged, not read, or often lost.

import { grouped } from "../../../../base/grouped.ts";
import { hasStalled } from "../../packets/trouble.ts";
import type { Connection } from "../../connection.ts";
import { hostOf } from "../../members.ts";
import type { ConnectionFailure } from "../failures/connection_failure.ts";
import type { Detail } from "./codes.ts";
import { countOf, type Facts, placeOf } from "./failure_words.ts";
import { added, type Advice, counted, type Draft, listed, span } from "./finding.ts";

/** Every usual link carries a shorter segment. */
const MTU_SAFE = 1200;
const LOSS = { repeats: 5, share: 0.005, needlessShare: 0.75 };
/** A machine acknowledges late while its program does not read. */
const LATE = {
  severity: "notice",
  cause: "late acknowledgements",
  guess: "most of them had arrived, so one end pauses and acknowledges late, or acknowledgements " +
    "get lost",
  check: "the pauses and the CPU limits of both ends, and mtr between them",
} as const;

const receiverOf = ({ isOfServer, server, client }: ConnectionFailure): string =>
  isOfServer ? server : client;
const senderOf = ({ isOfServer, server, client }: ConnectionFailure): string =>
  isOfServer ? client : server;
const isTooBig = ({ icmp, stall }: ConnectionFailure): boolean =>
  icmp === "packet too big" || (stall !== null && !stall.isAcked && stall.size > MTU_SAFE);

export function deliveryFindings(all: readonly ConnectionFailure[], facts: Facts): Draft[] {
  const stuck = all.filter(({ name }) => name === "not acknowledged" || name === "not read");
  const alike = grouped(
    stuck,
    (failure) => `${failure.name} ${hostOf(receiverOf(failure))}`,
  );
  return [...alike.values()].map((failures) => {
    const telling = failures.filter((failure) => isTooBig(failure) && failure.detail === "heard");
    const ofMembers = failures.filter(({ server }) => facts.ports.isOfMember(server));
    const worst = ([telling, ofMembers].find(({ length }) => length > 0) ?? failures)
      .reduce((a, b) => b.until - b.time > a.until - a.time ? b : a);
    const others = countOf(failures) - 1;
    const senders = failures.filter((failure) => failure !== worst || failure.count > 1)
      .map((failure) => hostOf(senderOf(failure)));
    const more = others > 0
      ? `; the same happened to ${counted(others, "other connection")}, ` +
        `with ${listed([...new Set(senders)])}`
      : "";
    const { text, ...advice } = worst.name === "not read"
      ? notRead(worst, facts)
      : notAcknowledged(worst, facts);
    return {
      ...placeOf(failures),
      ...advice,
      what: worst.name === "not read" ? "not read" : "not acknowledged",
      cause: worst.detail as Detail || null,
      severity: ofMembers.length > 0 ? "critical" : "warning",
      text: text + more,
    };
  });
}

/** "follower server.1 (10.0.0.1:40000)". */
function endWords(failure: ConnectionFailure, address: string, { ports, members }: Facts): string {
  const isServer = address === failure.server;
  if (!ports.isOfMember(failure.server)) return `${isServer ? "server" : "client"} ${address}`;
  const isQuorum = ports.purposeOf(failure.server) === "quorum";
  const role = !isQuorum ? "member" : isServer ? "leader" : "learner";
  const name = members.nameAt(address);
  return `${role} ${name.startsWith("server.") ? `${name} (${address})` : address}`;
}

function notRead(failure: ConnectionFailure, facts: Facts): Advice & { text: string } {
  const [receiver, sender] = [receiverOf(failure), senderOf(failure)].map((one) =>
    endWords(failure, one, facts)
  );
  const took = span(failure.until - failure.time);
  return {
    text: `${receiver} read nothing from ${sender} for ${took}: its TCP window was closed`,
    guess: failure.isOfServer
      ? "it is paused, or throttles because too many requests wait"
      : "it is paused or too slow, so the other end must keep what it has to send",
    check: `its garbage collection and disk${
      failure.isOfServer ? ", and globalOutstandingLimit" : ""
    }`,
  };
}

function notAcknowledged(failure: ConnectionFailure, facts: Facts): Advice & { text: string } {
  const { stall, detail, icmp, time, until } = failure;
  const [receiver, sender] = [receiverOf(failure), senderOf(failure)].map((one) =>
    endWords(failure, one, facts)
  );
  const bytes = stall?.size ? `the same ${stall.size} bytes` : "its FIN";
  const repeated = `repeated ${bytes} ${stall?.count} times in ${span(until - time)}`;
  const rules = "firewalls, NAT and routes between the two";
  if (detail === "acknowledged") {
    return {
      text: `${sender} ${repeated}, although ${receiver} had acknowledged them`,
      guess: `packets to ${
        hostOf(senderOf(failure))
      } are lost, so the network works in one direction`,
      check: rules,
    };
  }
  const answer = icmp === null ? "" : `; ICMP said "${icmp}"`;
  const text = `${receiver} ${
    detail === "silent" ? "was silent on a connection, even for TCP" : "did not acknowledge"
  }: ${sender} ${repeated}${answer}`;
  const mtu = "large packets get lost, because the path's MTU is too small";
  if (isTooBig(failure) && (detail === "heard" || icmp === "packet too big")) {
    return { text, guess: mtu, check: "ping -M do -s 1400, and the MTU of tunnels on the way" };
  }
  if (detail === "heard") {
    const guess = `packets to ${
      hostOf(receiverOf(failure))
    } are dropped after the point of capture, by its firewall or a link that loses many`;
    return { text, guess, check: rules };
  }
  const cut = "its machine or network is down, or a firewall or NAT drops this connection";
  if (failure.isNew && failure.isOfServer && !isTooBig(failure)) {
    const guess = `its queue of new connections is full; or ${cut}`;
    return { text, guess, check: `ss -ltn and clientPortListenBacklog there, and ${rules}` };
  }
  return isTooBig(failure)
    ? { text, guess: `${mtu}; or ${cut}`, check: `ping -M do -s 1400, and ${rules}` }
    : { text, guess: cut, check: `that machine, and ${rules}, also their idle timeouts` };
}

interface Path {
  readonly hosts: string;
  readonly address: string;
  from: number;
  until: number;
  packets: number;
  repeats: number;
  /** Segments that were repeated, each counted once. */
  segments: number;
  /** Repetitions of bytes that had arrived. */
  needless: number;
}

/** Counts the repeated packets between each two hosts. */
export class Losses {
  readonly #paths = new Map<string, Path>();

  over({ flow, client, server }: Connection): void {
    if (flow.halves.some(({ packets }) => packets <= 1)) return;
    // After a cut, TCP repeats all that was under way. That is no loss rate.
    if (hasStalled(flow) || flow.halves.some(({ syns }) => syns > 1)) return;
    const hosts = [hostOf(client), hostOf(server)].sort().join(" and ");
    const fresh = { hosts, address: hostOf(client), from: Infinity, until: 0 };
    const path = this.#paths.get(hosts) ??
      added(
        this.#paths,
        hosts,
        { ...fresh, packets: 0, repeats: 0, segments: 0, needless: 0 },
        weightOf,
      );
    path.packets += flow.packets;
    for (const { trouble } of flow.halves) {
      if (trouble === null) continue;
      path.repeats += trouble.repeats;
      path.needless += trouble.needless;
      // A short cut makes each connection repeat one segment.
      path.segments += Math.max(0, trouble.repeats - (trouble.longestStall?.count ?? 0));
      path.from = Math.min(path.from, flow.firstTime);
      path.until = Math.max(path.until, flow.lastTime);
    }
  }

  findings(): Draft[] {
    return [...this.#paths.values()]
      .filter(({ segments, packets }) => segments >= Math.max(LOSS.repeats, packets * LOSS.share))
      .map(({ hosts, address, from, until, packets, repeats, needless }) => ({
        ...{ what: "packet loss", severity: "warning", from, until, address },
        text: `TCP had to repeat ${repeats} of ${packets} packets between ${hosts}`,
        guess: "the network loses packets, or one of the machines drops them or acknowledges late",
        check: "ip -s link and nstat on both, and mtr between them",
        ...needless >= repeats * LOSS.needlessShare ? LATE : {},
      }));
  }
}

const weightOf = ({ segments }: Path): number => segments;
