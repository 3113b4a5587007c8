// Finds connections that ended before they were of use: the two ends speak different protocols, a
// handshake or a login fails, or the server closes them without a word.

import { grouped } from "../../../../base/grouped.ts";
import { hex } from "../../../../base/ids.ts";
import { hostOf } from "../../members.ts";
import type { Protocol } from "../../message.ts";
import {
  AT_ONCE_NS,
  type ConnectionFailure,
  type FailureName,
} from "../failures/connection_failure.ts";
import { openingWords, type Speech } from "../failures/opening.ts";
import type { Causes, Detail } from "./codes.ts";
import { connectionWords, countOf, type Facts, placeOf, portWords } from "./failure_words.ts";
import { type Advice, counted, type Draft, listed } from "./finding.ts";

/** A finding without its place. Those with equal codes are joined. */
interface Judgement extends Advice, Pick<Draft, "what" | "cause"> {
  /** The codes and numbers, besides `what` and `cause`, from which its words are made. */
  readonly codes: readonly unknown[];
  /** `port` and `connections` are words for all the joined failures. */
  text(port: string, connections: string): string;
}

const NAMES: readonly FailureName[] = [
  "foreign answer",
  "TLS failed",
  "login failed",
  "closed before a reply",
  "never used",
];
/** Members close each other's election connections when both dial at the same time. */
const ELECTION_CLOSES_MIN = 3;
/** With this many connections of one host, a limit is likely however the next one is closed. */
const HELD_MANY = 10;
/** A client that is refused tries again sooner. */
const EPISODE_GAP_NS = 20e9;

export function unansweredFindings(all: readonly ConnectionFailure[], facts: Facts): Draft[] {
  const { ports } = facts;
  const pairs = grouped(all.filter(({ name }) => NAMES.includes(name)), (failure) => {
    const { name, detail, client, server, isOfServer } = failure;
    // A server that closes at once may or may not get the request before that.
    const kind = detail === ports.purposeOf(server) ? "" : detail;
    return `${name} ${kind} ${isOfServer} ${hostOf(client)} ${server}`;
  });
  const judged = [...pairs.values()].flatMap((failures) => judgeEpisodes(failures, facts));
  const alike = grouped(
    judged,
    ({ failures: [{ server }], judgement }) => `${ports.purposeOf(server)} ${keyOf(judgement)}`,
  );
  return [...alike.values()].map((groups) => {
    const failures = groups.flatMap((one) => one.failures).sort((a, b) => a.time - b.time);
    const [{ name, server }] = failures;
    const { text, codes: _, ...judgement } = groups[0].judgement;
    return {
      ...placeOf(failures),
      ...judgement,
      severity: name === "never used"
        ? "notice"
        : ports.isOfMember(server)
        ? "critical"
        : "warning",
      text: text(portWords(failures, facts), connectionWords(failures)),
    };
  });
}

interface Judged {
  readonly failures: readonly ConnectionFailure[];
  readonly judgement: Judgement;
}

/**
 * A server may refuse a client for one reason now, and for another minutes later. So each episode
 * is judged by the facts of its own time. Of several at the same limit, the last gives the numbers.
 */
function judgeEpisodes(failures: readonly ConnectionFailure[], facts: Facts): Judged[] {
  // Members wait up to a minute between two tries.
  const episodes = facts.ports.isOfMember(failures[0].server) ? [failures] : episodesOf(failures);
  const judged = episodes.flatMap((failures) => {
    const judgement = judge(failures, facts);
    return judgement === null ? [] : [{ failures, judgement }];
  });
  const last = judged.findLast(({ judgement }) => judgement.cause === "limit");
  return judged.map((one) =>
    last !== undefined && one.judgement.cause === "limit"
      ? { ...last, failures: one.failures }
      : one
  );
}

function episodesOf(failures: readonly ConnectionFailure[]): ConnectionFailure[][] {
  const episodes: ConnectionFailure[][] = [];
  for (const [i, failure] of failures.entries()) {
    if (i > 0 && failure.time - failures[i - 1].time < EPISODE_GAP_NS) {
      episodes.at(-1)?.push(failure);
    } else episodes.push([failure]);
  }
  return episodes;
}

const keyOf = ({ what, cause, codes }: Judgement): string => [what, cause, ...codes].join();

/** For equal failures of one host at one port. */
function judge(failures: readonly ConnectionFailure[], facts: Facts): Judgement | null {
  const failure = failures.findLast(({ opening }) => opening !== null) ?? failures[0];
  const { name, detail, server, opening } = failure;
  const purpose = facts.ports.purposeOf(server);
  if (name === "TLS failed") return failedHandshake(failure, purpose);
  if (name === "login failed") {
    return {
      what: "login failed",
      cause: "member",
      codes: [],
      text: (port, connections) => `${port} refused the SASL login of ${connections}`,
      guess: "the members have different passwords or principals, or fips-mode forbids DIGEST-MD5",
      check: "QuorumLearner in the dialler's JAAS file, and QuorumServer in the other's",
    };
  }
  if (name === "never used") {
    return {
      what: "closed before a reply",
      cause: name,
      codes: [],
      text: (port, connections) => `${port} closed ${connections} that had sent nothing`,
      guess: "a check or a scanner leaves them open, or the dialler is paused or cut off",
      check: "what runs on that host; at an election port, each one blocks the other members",
    };
  }
  const own: unknown[] = purpose === "client" ? ["client", "words"] : [purpose];
  if (name === "foreign answer" || (opening && purpose && !own.includes(opening.speech))) {
    return wrongProtocol(
      failure,
      purpose,
      name === "foreign answer" ? detail as Speech : null,
      facts,
    );
  }
  if (purpose === "election" && countOf(failures) < ELECTION_CLOSES_MIN) return null;
  if (facts.ports.isOfMember(server)) return unansweredMember(failure, purpose === "election");
  return unansweredClient(failures, failure, facts);
}

const closedWords = ({ isOfServer }: ConnectionFailure): Judgement["text"] => (port, connections) =>
  isOfServer
    ? `${port} closed ${connections} before any reply`
    : `${port} did not answer ${connections} until the dialler gave up`;

// ---- different protocols --------------------------------------------------------------------------

const MISTAKES: Readonly<Partial<Record<Speech, Advice>>> = {
  http: {
    guess: "a health check, a browser or a metrics scraper uses this port",
    check: "that program's port: HTTP belongs to admin.serverPort or metricsProvider.httpPort",
  },
  proxy: {
    guess: "a balancer sends the PROXY protocol, which ZooKeeper does not read",
    check: "send-proxy or proxy protocol at the balancer, and switch it off",
  },
  kafka: {
    guess: "a Kafka client was given ZooKeeper's address",
    check: "its bootstrap servers, which must be brokers",
  },
  client: {
    guess: "the client was given the wrong port",
    check: "its connect string, against clientPort",
  },
  unknown: {
    guess: "another program, a scanner or a mistyped command uses this port",
    check: "what runs on that host",
  },
};
const SWAPPED: Advice = {
  guess: "the ports in a server.N line are swapped or wrong",
  check: "that all members have host:quorumPort:electionPort, without the client port",
};

function wrongProtocol(
  failure: ConnectionFailure,
  purpose: Protocol | null,
  answer: Speech | null,
  { ports }: Facts,
): Judgement {
  const { opening } = failure;
  const speech = opening?.speech ?? "unknown";
  const asked = opening === null ? "nothing" : openingWords(opening);
  const isOfMember = ports.isOfMember(failure.server);
  const wantsTls = answer === "tls" || purpose === "tls" ||
    ports.at(failure.server).protocol === "tls";
  const settings = isOfMember
    ? "sslQuorum and portUnification on both members"
    : "the client's port and zookeeper.client.secure, against clientPort and secureClientPort";
  const isOurs = ["client", "words", "election", "quorum"].includes(speech);
  const advice: Advice = speech === "tls"
    ? {
      guess: "the dialler uses TLS, but this port is plain, or has none of its versions or ciphers",
      check: settings,
    }
    : wantsTls && isOurs
    ? { guess: "this port expects TLS, but the dialler is plain", check: settings }
    : MISTAKES[speech === "words" ? "client" : speech] ??
      (isOurs ? SWAPPED : { guess: "another program uses this port", check: "what runs there" });
  return {
    ...advice,
    what: "wrong protocol",
    cause: speech,
    codes: [opening === null, opening?.start, answer, wantsTls && isOurs],
    text: (port, connections) =>
      `${connections} began with ${asked} at ${port}, which ` +
      (answer === null
        ? "did not reply"
        : `answered in ${openingWords({ speech: answer, start: null })}`),
  };
}

// ---- TLS ------------------------------------------------------------------------------------------

const ALERTS: readonly (readonly [RegExp, string])[] = [
  [/expired/, "a certificate has expired, or a clock is wrong"],
  [/revoked/, "a certificate was revoked"],
  [/protocol version/, "the two ends have no TLS version in common"],
  [/required/, "the dialler has no certificate, and ssl.clientAuth asks for one"],
  [
    /handshake failure|security/,
    "the two ends have no cipher or version in common, one of them lacks a certificate, or the " +
    "port is plain",
  ],
];

function failedHandshake(
  { isOfServer, detail }: ConnectionFailure,
  purpose: Protocol | null,
): Judgement {
  const [who, other] = isOfServer ? ["the server", "dialler"] : ["the dialler", "server"];
  const how = detail === "" ? "broke off" : `sent the alert "${detail}"`;
  const prefix = purpose === "election" || purpose === "quorum" ? "ssl.quorum" : "ssl";
  const distrust = `${who} does not accept the ${other}'s certificate: it has expired, has an ` +
    `unknown issuer, ${isOfServer ? "names another host, or is missing" : "or names another host"}`;
  // An encrypted refusal looks like an ordinary end if the dialler has closed before it.
  const least = isOfServer && detail === "" ? "at least " : "";
  return {
    what: "TLS failed",
    cause: detail as Detail || null,
    codes: [isOfServer],
    text: (port, connections) =>
      `the TLS handshake of ${least}${connections} at ${port} failed: ${who} ${how}`,
    guess: ALERTS.find(([alert]) => alert.test(detail))?.[1] ?? distrust,
    check: `the log of ${who}, and keyStore, trustStore, hostnameVerification and ` +
      `enabledProtocols under ${prefix}${prefix === "ssl" ? "" : "; sslQuorum on both"}`,
  };
}

// ---- no word at all -------------------------------------------------------------------------------

function unansweredMember(failure: ConnectionFailure, isElection: boolean): Judgement {
  const own = isElection
    ? "it is too old for the greeting, or cannot resolve the address in it"
    : "it does not lead, or has no quorum yet";
  return {
    what: "closed before a reply",
    cause: "member",
    codes: [failure.isOfServer],
    // A close after the greeting alone is ordinary there, and is not counted.
    text: (port, connections) =>
      closedWords(failure)(port, (isElection ? "at least " : "") + connections),
    guess: `that member requires SASL or TLS; ${own}; or a proxy is in between`,
    check: `its log, quorum.auth.serverRequireSasl, sslQuorum${
      isElection ? " and multiAddress.enabled" : ""
    } on both`,
  };
}

function unansweredClient(
  failures: readonly ConnectionFailure[],
  failure: ConnectionFailure,
  { ports }: Facts,
): Judgement {
  const { server, client, opening } = failure;
  const [{ time: from }, { time: until }] = [failures[0], failures[failures.length - 1]];
  const port = ports.at(server);
  const closed = closedWords(failure);
  const judgement = (
    cause: Causes["closed before a reply"],
    codes: unknown[],
    more: string,
    advice: Advice,
  ): Judgement => ({
    ...advice,
    what: "closed before a reply",
    cause,
    codes: [failure.isOfServer, ...codes],
    text: (...words) => closed(...words) + more,
  });
  const ahead = failures.find(({ tally, time }) =>
    tally !== null && tally.zxidSeen > port.zxid && port.zxidTime >= time
  )?.tally?.zxidSeen;
  if (ahead !== undefined) {
    const more = `; the client had seen zxid ${hex(ahead)}, but the server's replies reached ` +
      `only ${hex(port.zxid)}`;
    return judgement("zxid", [ahead, port.zxid], more, {
      guess: "the server is behind the client: it has lost its data, or is of another ensemble",
      check: "the server's dataDir and its history; a new session of that client would work",
    });
  }
  // A server that reads the request first has not closed because of a limit on connections.
  const isUnread = failures.some(({ opening, end, clientHeard, time }) =>
    opening === null || end === "unread" || end === "reset" || clientHeard > time
  );
  const stays = ports.connectionsAt(server, until);
  const held = stays.filter(({ host }) => host === hostOf(client)).length;
  const isServing = stays.some(({ served }) => served > until) ||
    ports.staysAt(server, from).some(({ served }) => served > from + AT_ONCE_NS);
  if (isServing && (isUnread || held >= HELD_MANY)) {
    const more = `; that host held ${counted(held, "connection")} there, of ${stays.length} in all`;
    const limit = held > 0 ? "the host has reached maxClientCnxns, or " : "";
    return judgement("limit", [held, stays.length], more, {
      guess: `${limit}the server has reached maxCnxns; or a proxy refuses them`,
      check: held > 0
        ? "maxClientCnxns (60 by default), and whether the client leaks connections or is behind NAT"
        : 'maxCnxns, and "Too many connections" in the server\'s log',
    });
  }
  const seen = failure.tally?.zxidSeen ?? 0n;
  const speech = opening?.speech;
  const isPlainAtTls = port.protocol === "tls" && speech !== "tls";
  const unknownPort = port.protocol !== null ? null : speech === "tls" ? "plain" : "tls";
  const codes = [isPlainAtTls, isServing, seen, speech === "words", isUnread, unknownPort];
  const causes = [
    ...isPlainAtTls ? ["the port serves TLS, and this client is plain"] : [],
    ...isServing
      ? []
      : ["the server has no quorum, is still starting, or leads with leaderServes=no"],
    ...seen > 0n ? [`the server is behind zxid ${hex(seen)}, which the client has seen`] : [],
    ...isServing ? ["the server throttles new sessions, or is read-only"] : [],
    ...speech === "words" ? ["the script closed its side too early, or the word is disabled"] : [],
    ...isUnread ? ["the server has reached maxClientCnxns or maxCnxns"] : [],
    ...isServing ? [] : ["a balancer has no server behind this port"],
    ...unknownPort === "tls" ? ["the port expects TLS"] : [],
    ...unknownPort === "plain" ? ["the port is plain"] : [],
  ];
  return judgement("unknown", codes, isServing ? ", while it served others" : "", {
    guess: listed(causes, "; ", "; or ", Infinity),
    check: `the answer to srvr, and the server's log${
      isServing ? "; connection_throttle_tokens" : ""
    }`,
  });
}
