// Finds ports that cannot be reached: they refuse connections, or never answer.

import { grouped } from "../../../../base/grouped.ts";
import { hostOf } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import type { ConnectionFailure } from "../failures/connection_failure.ts";
import {
  connectionWords,
  countOf,
  type Facts,
  placeOf,
  portWords,
  serversOf,
} from "./failure_words.ts";
import type { Advice, Draft } from "./finding.ts";

/** A learner dials its leader several times, at most this far apart. */
const RETRY_NS = 2.5e9;
const RETRIES = 3;

const RULES = "the firewall, security group or network policy on the way";

export function unreachedFindings(all: readonly ConnectionFailure[], facts: Facts): Draft[] {
  const { ports } = facts;
  const unreached = all.filter(({ name }) =>
    name === "refused" || name === "never answered" || name === "not accepted"
  );
  const byPort = grouped(unreached, ({ name, detail, server }) => `${name} ${detail} ${server}`);
  const bad = [...byPort.values()].filter((failures) => !isPortTest(failures, facts));
  const alike = grouped(
    bad,
    (failures) => `${ports.purposeOf(failures[0].server)} ${reasonOf(failures, facts)}`,
  );
  return [...alike.values()].map((groups) => {
    const failures = groups.flat().sort((a, b) => a.time - b.time);
    const [{ name, server }] = failures;
    const place = placeOf(failures);
    const isBack = serversOf(failures).every((one) => ports.at(one).lastAccepted > place.until);
    const purpose = ports.purposeOf(server);
    const them = serversOf(failures).length > 1 ? "them" : "it";
    return {
      ...place,
      ...adviceFor(reasonOf(groups[0], facts), purpose),
      what: ports.isOfMember(server) ? "unreachable member" : "unreachable server",
      cause: name,
      severity: purpose === null ? "notice" : isBack ? "warning" : "critical",
      text: seenWords(failures, facts) + (isBack ? "; later connections were accepted" : "") +
        (purpose === null ? `; the capture does not show that ZooKeeper uses ${them}` : ""),
    };
  });
}

/** Only a leader listens at its quorum port. A zkpeer tests the others now and then. */
function isPortTest(failures: readonly ConnectionFailure[], { ports }: Facts): boolean {
  const [{ name, detail, server }] = failures;
  if (name !== "refused" || detail !== "" || ports.purposeOf(server) !== "quorum") return false;
  return [...grouped(failures, ({ client }) => hostOf(client)).values()].every((own) =>
    own.every(({ time }, i) => i < RETRIES - 1 || time - own[i - RETRIES + 1].time > 2 * RETRY_NS)
  );
}

function seenWords(failures: readonly ConnectionFailure[], facts: Facts): string {
  const [{ name, detail }] = failures;
  const [port, connections] = [portWords(failures, facts), connectionWords(failures)];
  if (name === "never answered") return `${port} never answered the SYN of ${connections}`;
  if (name === "not accepted") {
    return `${port} had to repeat the SYN-ACK for ${connections}, which never began`;
  }
  if (detail === "") return `${port} refused ${connections}`;
  const were = countOf(failures) === 1 ? "was" : "were";
  return `${connections} to ${port} ${were} rejected with ICMP "${detail}"`;
}

/** `once`: each SYN was sent only once, as after an ICMP error that the capture lacks. */
type Reason =
  | "full queue"
  | "no way back"
  | "no route"
  | "rejected"
  | `dropped ${"once" | "always"}${"" | ", machine up"}`
  | "not leading"
  | "listens elsewhere"
  | "down";

/** For equal failures at one port. */
function reasonOf(failures: readonly ConnectionFailure[], { ports }: Facts): Reason {
  const [{ name, detail, server, client }] = failures;
  const { from, until } = placeOf(failures);
  const isRunning = hostOf(client) !== hostOf(server) && ports.isRunning(server, from, until);
  if (name === "not accepted") return detail === "confirmed" ? "full queue" : "no way back";
  if (detail !== "") return detail === "no route to host" ? "no route" : "rejected";
  if (name === "never answered") {
    const often = failures.every(({ tries }) => tries === 1) ? "once" : "always";
    return `dropped ${often}${isRunning ? ", machine up" : ""}`;
  }
  if (ports.purposeOf(server) === "quorum") return "not leading";
  return isRunning ? "listens elsewhere" : "down";
}

function adviceFor(reason: Reason, purpose: Protocol | null): Advice {
  const reject = reason.startsWith("dropped once") ? ", or rejects them with ICMP" : "";
  const setting = purpose === "election"
    ? "its myid, its own server.N line and quorumListenOnAllIPs"
    : purpose === null
    ? "and the ports in its zoo.cfg"
    : "clientPort, secureClientPort and clientPortAddress";
  switch (reason) {
    case "full queue":
      return {
        guess: "the server takes no new connections and its queue is full, or a firewall drops " +
          "the client's packets",
        check: "ss -ltn, open files and pauses of the server, and clientPortListenBacklog",
      };
    case "no way back":
      return {
        guess: "the answers do not reach the client",
        check: `the route back, and ${RULES}`,
      };
    case "no route":
      return {
        guess: "the machine is down, or no longer has this address",
        check: "the address that its name has now, and the DNS cache of the dialler",
      };
    case "rejected":
      return { guess: "a firewall rejects them", check: RULES };
    case "dropped once, machine up":
    case "dropped always, machine up":
      return {
        guess: `a firewall drops them${reject}, because that machine is up; or the port's queue ` +
          "is full",
        check: RULES,
      };
    case "dropped once":
    case "dropped always":
      return {
        guess: `a firewall drops them${reject}, the machine is down, or the address is stale`,
        check: `${RULES}, and the address that the server's name has now`,
      };
    case "not leading":
      return {
        guess:
          "that member does not lead, cannot bind this port, or listens at another address or " +
          "port; or a firewall rejects them",
        check: "its log, its own server.N line, quorumListenOnAllIPs, and who leads",
      };
    case "listens elsewhere":
      return {
        guess: "the server runs, but listens at another address or port, such as 127.0.0.1; " +
          (purpose === "election" ? "its myid names another machine, so it cannot bind; " : "") +
          "or a firewall rejects them",
        check: `ss -ltnp there, ${setting}`,
      };
    case "down":
      return {
        guess:
          "the server is down or listens at another address or port, or a firewall rejects them",
        check: `its process and log, ss -ltnp there, ${setting}`,
      };
  }
}
