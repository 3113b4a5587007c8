// Finds working connections that were closed without need. The time of the close shows the cause:
// all at once, after the same idle time, at the same age, or in answer to the next bytes.

import { grouped } from "../../../../base/grouped.ts";
import { OpCode } from "../../../../codec/txn/opcodes.ts";
import { ANSWER_NS, AT_ONCE_NS, type ConnectionFailure } from "../failures/connection_failure.ts";
import type { Causes } from "./codes.ts";
import { connectionWords, countOf, type Facts, placeOf, portWords } from "./failure_words.ts";
import { type Advice, type Draft, FOREIGN_RESET, span } from "./finding.ts";

/** A timer fires at least this late, and about equally for each connection. */
const TIMER_MIN_NS = 1e9;
const TIMER_SPREAD = 1.25;
/** A client pings after a third of its timeout. */
const SILENT_SHARE = 0.6;
const SILENT_NS = 12e9;

interface Cause extends Advice {
  readonly cause: Causes["closed connection"];
  /** What follows the words "closed N connections". */
  readonly more: string;
  /** The times in those words. Findings with the same cause and the same times are joined. */
  readonly times?: readonly number[];
}

export function closeFindings(all: readonly ConnectionFailure[], facts: Facts): Draft[] {
  const closes = all.filter(({ name }) =>
    name === "closed by the server" || name === "closed by the client" || name === "forgotten"
  );
  const byPort = grouped(
    closes,
    ({ name, server, isOfServer }) => `${name} ${isOfServer} ${server}`,
  );
  const judged = [...byPort.values()].flatMap((failures) =>
    [...grouped(failures, (failure) => signOf(failure, failures, facts))].map(([sign, some]) => ({
      failures: some,
      ...(sign === "other" || sign === "answer") && isClosedByMember(some[0], facts)
        ? BY_MEMBER
        : causeOf(sign, some),
    }))
  );
  const alike = grouped(
    judged,
    ({ failures: [{ server, isOfServer }], cause, times = [] }) =>
      `${facts.ports.purposeOf(server)} ${isOfServer || cause === "forgotten"} ${cause} ${
        times.map(span)
      }`,
  );
  return [...alike.values()].map((groups) => {
    const failures = groups.flatMap((one) => one.failures).sort((a, b) => a.time - b.time);
    const { more, cause, guess, check } = groups[0];
    const [port, connections] = [portWords(failures, facts), connectionWords(failures)];
    const verb = failures.every(({ end }) => end.endsWith("reset")) ? "reset" : "closed";
    const were = countOf(failures) === 1 ? "was" : "were";
    const isForeign = cause === "foreign reset";
    const end = failures.every(({ isOfServer }) => isOfServer)
      ? "server"
      : failures.some(({ isOfServer }) => isOfServer)
      ? null
      : "dialler";
    const side = end === null ? "" : ` from the ${end}'s side`;
    const text = end === "server" && !isForeign
      ? `${port} ${verb} ${connections}${more}`
      : `${connections} to ${port} ${were} ${verb}${side}${more}`;
    const what = "closed connection";
    return { ...placeOf(failures), what, cause, severity: "warning", text, guess, check };
  });
}

const isClosedByMember = ({ name, server }: ConnectionFailure, { ports }: Facts): boolean =>
  name === "closed by the server" && ports.purposeOf(server) === "election";

const BY_MEMBER: Cause = {
  cause: "by the server",
  more: "",
  guess: "that member ended or was restarted, or a proxy closed it",
  check: "its log at that time, and dmesg for a lack of memory",
};

const BY_SERVER: Cause = {
  cause: "by the server",
  more: "",
  guess: "the server ended or lost its leader, the session expired or moved, the server " +
    "rejected a request such as one above jute.maxbuffer, or a proxy closed it",
  check: "the server's log at that time",
};

type Sign =
  | "foreign"
  | "auth"
  | "together"
  | "forgotten"
  | "silent"
  | "waiting"
  | "answer"
  | "other";

function signOf(
  failure: ConnectionFailure,
  alike: readonly ConnectionFailure[],
  { ports }: Facts,
): Sign {
  const { end, time, server, clientHeard, tally, isOfServer } = failure;
  if (end === "foreign reset") return "foreign";
  if (failure.name === "forgotten") return "forgotten";
  if (!isOfServer) return "other";
  const isAlone = !alike.some((one) => one !== failure && Math.abs(one.time - time) < AT_ONCE_NS);
  const isLast = ports.staysAt(server, time - ANSWER_NS).every(({ closed }) =>
    closed - time < AT_ONCE_NS
  );
  const timeout = (tally?.timeoutMs ?? NaN) * 1e6;
  const silence = time - clientHeard;
  if (silence < Infinity && silence > (SILENT_SHARE * timeout || SILENT_NS)) {
    return failure.waiting > 0 ? "waiting" : "silent";
  }
  const isAuthOpen = tally?.lastOp === OpCode.auth && failure.waiting > 0;
  if (isAuthOpen && silence < AT_ONCE_NS) return "auth";
  if (end === "reset" && silence < ANSWER_NS && failure.idle > TIMER_MIN_NS) return "forgotten";
  const hasTimer = isEven(alike, idleOf) || isEven(alike, ageOf);
  const isOnce = alike[alike.length - 1].time - alike[0].time < AT_ONCE_NS;
  if (!isAlone && isLast && (isOnce || !hasTimer)) return "together";
  // Jobs that do the same are also closed at the same age.
  return failure.isAnswer ? "answer" : "other";
}

const idleOf = ({ time, heard }: ConnectionFailure): number => time - heard;
const silenceOf = ({ time, clientHeard }: ConnectionFailure): number => time - clientHeard;
const ageOf = ({ time, opened }: ConnectionFailure): number => time - opened;

/** Whether a timer may have closed these connections. */
function isEven(
  failures: readonly ConnectionFailure[],
  measure: (failure: ConnectionFailure) => number,
): boolean {
  const times = failures.map(measure).filter(Number.isFinite).sort((a, b) => a - b);
  return times.length > 1 && times[0] >= TIMER_MIN_NS &&
    times[times.length - 1] <= TIMER_SPREAD * times[0];
}

/** The least and the most of these times, or twice the middle one if they are about equal. */
function rangeOf(
  failures: readonly ConnectionFailure[],
  measure: (failure: ConnectionFailure) => number,
): number[] {
  const times = failures.map(measure).filter(Number.isFinite).sort((a, b) => a - b);
  const [least, most, middle] = [times[0], times[times.length - 1], times[times.length >> 1]];
  if (most > TIMER_SPREAD * least) return [least, most];
  return times.length > 1 ? [middle, middle] : [middle];
}

function usual(
  failures: readonly ConnectionFailure[],
  measure: (failure: ConnectionFailure) => number,
): string {
  const [least, most] = rangeOf(failures, measure);
  if (most === undefined) return span(least);
  return least === most ? `about ${span(least)}` : `${span(least)} to ${span(most)}`;
}

const TIMEOUTS = "the timeouts of balancers, proxies and firewalls on the way";

function causeOf(sign: Sign, failures: readonly ConnectionFailure[]): Cause {
  switch (sign) {
    case "foreign":
      return { cause: "foreign reset", ...FOREIGN_RESET };
    case "auth":
      return {
        cause: "auth",
        more: ", right after an auth request that it did not answer",
        guess: "the client names another ensemble in the scheme ensemble, or the server ended",
        check: "the scheme of that request, and ensembleAuthName",
      };
    case "together":
      return {
        cause: "all at once",
        more: ", and kept no other",
        guess: "the server ended or lost its leader, or a balancer before it was restarted",
        check: "its log at that time; the quorum and election ports would show more",
      };
    case "forgotten":
      return {
        cause: "forgotten",
        more: ", in answer to the first bytes after an idle time",
        guess: "a firewall or NAT had forgotten the idle connection, or the machine was restarted",
        check: `${TIMEOUTS}; members need tcpKeepAlive`,
      };
    case "silent":
      return {
        cause: "silent client",
        times: [...rangeOf(failures, silenceOf), ...changedTimeout(failures[0])],
        more: `, after the client had sent nothing new for ${usual(failures, silenceOf)}${
          loweredWords(failures[0])
        }`,
        guess: "the client was paused or cut off and its session timed out, or a proxy has an " +
          "idle timeout",
        check: "the client's garbage collection, and its session timeout",
      };
    case "waiting":
      return {
        cause: "open requests",
        more: ", with requests that it had never answered",
        guess: "the server throttled the connection and never read on, or lost those requests; " +
          "the client waited in silence until its session timed out",
        check:
          "globalOutstandingLimit and the server's log, and whether the client's xids begin at 1",
      };
    case "answer":
      return BY_SERVER;
    case "other":
      return otherCause(failures);
  }
}

/** The timeout that the client asked for and the one that it got, if they differ. */
function changedTimeout({ tally }: ConnectionFailure): number[] {
  const [asked, granted] = [tally?.askedTimeoutMs ?? 0, tally?.timeoutMs ?? Infinity];
  const isRaised = asked > 0 && asked < granted && granted < Infinity;
  return isRaised || asked > granted ? [asked * 1e6, granted * 1e6] : [];
}

function loweredWords(failure: ConnectionFailure): string {
  const [asked, granted] = changedTimeout(failure);
  if (asked === undefined) return "";
  return asked < granted
    ? `; it had asked for a timeout of ${span(asked)}, and got ${span(granted)}`
    : `; maxSessionTimeout had cut its timeout from ${span(asked)} to ${span(granted)}`;
}

function otherCause(failures: readonly ConnectionFailure[]): Cause {
  const [{ isOfServer }] = failures;
  const sessions = isOfServer ? "" : ", and the session came back";
  if (isEven(failures, idleOf)) {
    const isAgeToo = isEven(failures, ageOf) ? ", or a limit on their age" : "";
    return {
      cause: "idle",
      times: rangeOf(failures, idleOf),
      more: `, each after ${usual(failures, idleOf)} without any bytes${sessions}`,
      guess: `a balancer or proxy has an idle timeout that is shorter than the time between two ` +
        `pings${isAgeToo}`,
      check: `${TIMEOUTS}; a client pings after a third of its session timeout`,
    };
  }
  if (isEven(failures, ageOf)) {
    return {
      cause: "age",
      times: rangeOf(failures, ageOf),
      more: `, each when it was ${usual(failures, ageOf)} old${sessions}`,
      guess: "a balancer or proxy limits the age of connections",
      check: TIMEOUTS,
    };
  }
  const isIdle = failures.every((failure) =>
    idleOf(failure) >= TIMER_MIN_NS && idleOf(failure) < Infinity
  );
  const idle = isIdle ? `, after ${usual(failures, idleOf)} without any bytes` : "";
  const times = isIdle ? rangeOf(failures, idleOf) : [];
  return isOfServer ? { ...BY_SERVER, times, more: idle } : {
    cause: "by the client",
    times,
    more: idle + sessions,
    guess: "the client was paused, got no reply in time, or rejected one; or a proxy closed it",
    check: "the client's log at that time",
  };
}
