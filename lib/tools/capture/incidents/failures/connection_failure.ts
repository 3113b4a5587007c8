// Decides what went wrong with one connection, from that connection alone. Other connections decide
// later whether it was the cause or an effect (findings/failures.ts). docs/protocol/failures.md
// lists what leads to each failure.

import type { SessionId } from "../../../../base/ids.ts";
import type { Connection } from "../../connection.ts";
import type { Protocol } from "../../message.ts";
import type { IcmpError } from "../../packets/icmp.ts";
import type { Side } from "../../packets/piece.ts";
import { lengthOf, type Stall, stallOf } from "../../packets/trouble.ts";
import { ClientConversation } from "../../protocols/client.ts";
import { ElectionConversation } from "../../protocols/election.ts";
import type { Tally } from "../../protocols/tally.ts";
import { TlsConversation } from "../../protocols/tls.ts";
import { type Opening, openingOf } from "./opening.ts";

export type FailureName =
  | "refused"
  | "never answered"
  | "not accepted"
  | "not acknowledged"
  | "not read"
  | "foreign answer"
  | "TLS failed"
  | "login failed"
  | "closed before a reply"
  | "never used"
  | "forgotten"
  | "closed after an error"
  | "closed by the server"
  | "closed by the client"
  | "reset by an unknown sender";

/** What a judge finds. */
interface Verdict {
  readonly name: FailureName;
  readonly time: number;
  /** Equal failures with another detail have another cause. */
  readonly detail?: string;
  /** The side that failed or refused; the server by default. */
  readonly side?: Side;
  readonly until?: number;
  readonly stall?: Stall;
}

/** It keeps nothing of its connection but these values. */
export interface ConnectionFailure {
  readonly name: FailureName;
  readonly detail: string;
  readonly time: number;
  readonly until: number;
  /** How many connections it stands for. */
  count: number;
  readonly protocol: Protocol;
  readonly client: string;
  readonly server: string;
  readonly isOfServer: boolean;
  /** The first bytes of the client, if they were captured. */
  readonly opening: Opening | null;
  readonly session: SessionId | null;
  readonly tally: Tally | null;
  /** How many requests had no reply. */
  readonly waiting: number;
  readonly stall: Stall | null;
  readonly icmp: IcmpError | null;
  /** How often the client has sent its SYN. */
  readonly tries: number;
  /** When it was opened; NaN if that was before the capture. */
  readonly opened: number;
  /** It was opened in the capture, and the server has sent no bytes on it. */
  readonly isNew: boolean;
  /** When the client, and when either side, last sent bytes; -Infinity if never. */
  readonly clientHeard: number;
  readonly heard: number;
  /** The time from the server's last bytes to those of the client. */
  readonly idle: number;
  /** It was closed just after bytes of the client. */
  readonly isAnswer: boolean;
  /** `unread`: a reset followed the FIN, because the closing side had not read all. */
  readonly end: "open" | "fin" | "unread" | "reset" | "foreign reset";
}

/** Things that follow each other within this time belong together. */
export const AT_ONCE_NS = 1e9;
/** A reset that follows bytes this soon is their answer. */
export const ANSWER_NS = 50e6;
/** A dialler repeats its SYN after a second. */
const SYN_WAIT_NS = 1.5e9;
const SYN_ACKS_MIN = 3;
const CLOSURE_NS = 2e9;

/** `now`: the time of the newest packet of the capture. Null for an ordinary connection. */
export function failureOf(conn: Connection, now: number): ConnectionFailure | null {
  const verdict = ofHandshake(conn, now) ?? ofDelivery(conn) ?? ofMessages(conn);
  if (verdict === null) return null;
  const { name, time, detail = "", side = conn.serverSide, until = time, stall = null } = verdict;
  const { flow, heard, clientSide, conversation, protocol, client, server } = conn;
  return {
    ...{ name, detail, time, until, count: 1, protocol, client, server, stall, icmp: flow.icmp },
    isOfServer: side === conn.serverSide,
    opening: openingOf(conn, clientSide),
    session: conversation?.session ?? null,
    tally: conversation instanceof ClientConversation ? conversation.tally : null,
    waiting: conversation instanceof ClientConversation ? conversation.pending.size : 0,
    tries: flow.halves[clientSide].syns,
    opened: flow.opener === null ? NaN : flow.firstTime,
    isNew: flow.opener !== null && flow.halves[conn.serverSide].bytes === 0,
    clientHeard: heard[clientSide],
    heard: Math.max(...heard),
    idle: heard[clientSide] - Math.max(heard[conn.serverSide], flow.firstTime),
    isAnswer: isAnswer(conn, time),
    end: endOf(conn),
  };
}

function endOf({ flow }: Connection): ConnectionFailure["end"] {
  if (flow.closer === null) return "open";
  if (flow.resetTime !== flow.closeTime) return flow.resetter === flow.closer ? "unread" : "fin";
  return flow.isResetForeign ? "foreign reset" : "reset";
}

function ofHandshake({ flow, clientSide, serverSide }: Connection, now: number): Verdict | null {
  const [client, server] = [flow.halves[clientSide], flow.halves[serverSide]];
  const [time, until] = [flow.firstTime, flow.lastTime];
  if (server.syns >= SYN_ACKS_MIN && server.bytes === 0) {
    const detail = server.isAckKnown ? "confirmed" : "not confirmed";
    return { name: "not accepted", time, until, detail };
  }
  if (client.syns === 0 || server.syns > 0 || server.isAckKnown) return null;
  if (flow.resetter === serverSide || flow.icmp !== null) {
    return { name: "refused", time, until, detail: flow.icmp ?? "" };
  }
  const hasWaited = client.syns > 1 || now - time > SYN_WAIT_NS;
  return server.packets === 0 && hasWaited ? { name: "never answered", time, until } : null;
}

function ofDelivery({ flow }: Connection): Verdict | null {
  for (const side of [0, 1] as const) {
    const closure = flow.halves[side].trouble?.longestClosure ?? null;
    if (closure === null || lengthOf(closure) < CLOSURE_NS) continue;
    // A side that has closed reads no more.
    if (flow.closer === side && flow.closeTime < closure.from + CLOSURE_NS) continue;
    return { name: "not read", side, time: closure.from, until: closure.until };
  }
  const stalls = ([0, 1] as const).flatMap((sender) => {
    const stall = stallOf(flow.halves[sender]);
    return stall === null ? [] : [{ stall, side: (sender ^ 1) as Side }];
  });
  // If only one direction is cut, both ends repeat. The end that gets no acknowledgement for bytes
  // that did arrive shows less.
  const found = stalls.find(({ stall }) => !stall.isAcked) ?? stalls.at(0);
  if (found === undefined) return null;
  const { stall } = found;
  const detail = stall.isAcked ? "acknowledged" : stall.isHeard ? "heard" : "silent";
  return { ...found, name: "not acknowledged", detail, time: stall.from, until: stall.until };
}

function ofMessages(conn: Connection): Verdict | null {
  const { flow, clientSide, serverSide, conversation, first } = conn;
  const [client, server] = [flow.halves[clientSide], flow.halves[serverSide]];
  const time = Math.min(flow.closeTime, flow.lastTime);
  if (conn.loginRefused !== null) return { name: "login failed", time: conn.loginRefused };
  const [asked, answer] = [openingOf(conn, clientSide), openingOf(conn, serverSide)];
  if (answer !== null && answer.speech !== "unknown" && answer.speech !== asked?.speech) {
    return { name: "foreign answer", time, detail: answer.speech };
  }
  // What the capture lacks may be the reason for the end.
  if (conn.lost > 0 || client.debt + server.debt > 0) return null;
  const failure = conversation instanceof TlsConversation ? conversation.failure : null;
  if (failure !== null) return { name: "TLS failed", time, ...failure };
  if (flow.closer === null) return null;
  // So may be what came just before the capture.
  if (flow.opener === null && time < AT_ONCE_NS) return null;
  const isByServer = flow.closer === serverSide;
  if (flow.opener !== null && server.bytes === 0) {
    if (first[clientSide] !== null) return ofUnanswered(conn, time, asked);
    if (!isByServer) return null; // a test of the port
    const isAtOnce = time - flow.firstTime < AT_ONCE_NS;
    return { name: isAtOnce ? "closed before a reply" : "never used", time };
  }
  if (conversation instanceof ClientConversation) return ofSession(conversation, time);
  if (conn.protocol === "election") return ofIdleElection(conn, time);
  return isByServer && isLasting(conn) && !hasSaidGoodbye(conn, time)
    ? { name: "closed by the server", time }
    : null;
}

/** The client has spoken, and the server never has. */
function ofUnanswered(conn: Connection, time: number, asked: Opening | null): Verdict | null {
  const { flow, conversation, serverSide } = conn;
  const isEarly = flow.closer === serverSide && conn.heard[conn.clientSide] === -Infinity;
  if (conversation instanceof ElectionConversation && !conversation.expectsAnswer && !isEarly) {
    return null;
  }
  // A script may close its side right after its question, and still wait for the answer.
  const isScript = asked?.speech === "words" || asked?.speech === "unknown";
  const hasServerEnded = flow.halves[serverSide].isEnded || flow.resetter === serverSide;
  const hasGivenUp = asked?.speech !== "client" && time - flow.firstTime > CLOSURE_NS;
  if (flow.closer === serverSide || (isScript && hasServerEnded)) {
    return { name: "closed before a reply", time, detail: asked?.speech };
  }
  if (!hasGivenUp || asked?.speech === "election") return null;
  return { name: "closed before a reply", time, detail: asked?.speech, side: conn.clientSide };
}

function ofSession({ conn, tally }: ClientConversation, time: number): Verdict | null {
  if (tally.isEnding || conn.unreadable > 0) return null;
  if (time - tally.fatalTime < AT_ONCE_NS) return { name: "closed after an error", time };
  if (conn.flow.closer === conn.serverSide) return { name: "closed by the server", time };
  return { name: "closed by the client", time, side: conn.clientSide };
}

/** Members replace their election connections. But a reset in answer to a vote has cost that vote. */
function ofIdleElection({ flow, heard }: Connection, time: number): Verdict | null {
  const { opener, resetter: side, resetTime, closeTime } = flow;
  if (opener !== null || side === null || resetTime !== closeTime) return null;
  const isForgotten = time - heard[side ^ 1] < ANSWER_NS && heard[side] === -Infinity;
  return isForgotten ? { name: "forgotten", time, side } : null;
}

/** Under TLS, a closeSession shows as a short request, a short reply, and a close right after it. */
function hasSaidGoodbye({ conversation }: Connection, time: number): boolean {
  if (!(conversation instanceof TlsConversation)) return false;
  const { client, server } = conversation.last;
  return client.isBare && server.isBare && time - server.time < ANSWER_NS &&
    time - client.time < CLOSURE_NS;
}

/** Whether the close has come in place of a reply. TLS hides whether each request has had one. */
function isAnswer(
  { conversation, heard, clientSide, serverSide }: Connection,
  time: number,
): boolean {
  const asked = heard[clientSide];
  if (time - asked >= AT_ONCE_NS) return false;
  if (conversation instanceof TlsConversation) {
    return time - asked < ANSWER_NS || conversation.last.server.time < asked;
  }
  return heard[serverSide] < asked ||
    (conversation instanceof ClientConversation && conversation.pending.size > 0);
}

/** A server closes a connection with one question. findings/link.ts judges those of learners. */
function isLasting({ protocol, flow, bytes }: Connection): boolean {
  if (protocol === "unknown") return flow.opener === null && bytes === 0;
  const isShort = flow.opener !== null && flow.closeTime - flow.firstTime < CLOSURE_NS;
  return protocol === "tls" && !isShort;
}
