// Adds up the connections of one client host. It uses TCP, the count of records and, where they are
// readable, the replies. It judges nothing.

import { errorName } from "../../../codec/txn/opcodes.ts";
import type { Connection } from "../connection.ts";
import { Histogram } from "../histogram.ts";
import type { HostRow, HostTimeout, HostTraffic } from "../host_rows.ts";
import type { Side } from "../packets/piece.ts";
import { ClientConversation } from "../protocols/client.ts";
import { countError } from "../traffic.ts";

const TIMEOUTS_MAX = 8;

type Open<T> = { -readonly [Key in keyof T]: T[Key] };
type Closer = "closedByHost" | "closedByServer" | "closedByUnknown";

interface Traits {
  readonly isEncrypted: boolean;
  readonly isOpen: boolean;
}

export class HostSum {
  readonly #counts = {
    ...{ connections: 0, encrypted: 0, opened: 0 },
    ...{ closedByHost: 0, closedByServer: 0, closedByUnknown: 0, replies: 0 },
  };
  readonly #sent: Open<HostTraffic> = { bytes: 0, records: 0, hasMoreRecords: false };
  readonly #received: Open<HostTraffic> = { ...this.#sent };
  readonly #answers = new Histogram();
  #unanswered = 0;
  /** The oldest wait that outlasts the capture. */
  #waitsSince = Infinity;
  #errors: Map<number, number> | null = null;
  readonly #timeouts: Open<HostTimeout>[] = [];

  /** Adds a connection that is over, or `isOpen` at the end. `side` is that of the host. */
  add(conn: Connection, side: Side, { isEncrypted, isOpen }: Traits): void {
    const { flow, traffic, conversation } = conn;
    const counts = this.#counts;
    addTraffic(this.#sent, conn, side);
    addTraffic(this.#received, conn, (side ^ 1) as Side);
    if (!flow.isContinued) {
      counts.connections += 1;
      if (isEncrypted) counts.encrypted += 1;
      if (flow.opener !== null) counts.opened += 1;
      const closer = closerOf(conn, side);
      if (closer !== null) counts[closer] += 1;
    }
    const { answers, waitsSince } = traffic.sent[side];
    if (answers !== null) this.#answers.merge(answers);
    // The capture may lack the answer, or that whole direction.
    const { packets, lastSeq, next } = flow.halves[side ^ 1];
    const isSeen = packets > 0 && ((lastSeq - next) | 0) <= 0;
    const waited = Math.min(flow.closeTime, flow.lastTime) - waitsSince;
    if (isSeen && waited > this.#unanswered) this.#unanswered = waited;
    if (isSeen && isOpen && waitsSince < this.#waitsSince) this.#waitsSince = waitsSince;
    counts.replies += traffic.replies;
    for (const [code, count] of traffic.errors ?? []) {
      countError(this.#errors ??= new Map(), code, count);
    }
    if (conversation instanceof ClientConversation) {
      const { asked, askedTimeoutMs, timeoutMs } = conversation.tally;
      const isGiven = asked !== null && timeoutMs !== null && timeoutMs > 0;
      if (isGiven) this.#addTimeout(askedTimeoutMs, timeoutMs);
    }
  }

  #addTimeout(askedMs: number, givenMs: number): void {
    const all = this.#timeouts;
    const same = all.find((one) => one.askedMs === askedMs && one.givenMs === givenMs);
    if (same !== undefined) same.connections += 1;
    else all.push({ askedMs, givenMs, connections: 1 });
    const changes = (one: HostTimeout): number => Number(one.askedMs !== one.givenMs);
    all.sort((a, b) => changes(b) - changes(a) || b.connections - a.connections);
    all.splice(TIMEOUTS_MAX);
  }

  /** An answer before `wholeUntil` would be in the capture. */
  row(host: string, expiredSessions: number, wholeUntil: number): HostRow {
    const unanswered = Math.max(this.#unanswered, wholeUntil - this.#waitsSince);
    const answers = this.#answers;
    const errors = [...this.#errors ?? []].sort(([, a], [, b]) => b - a);
    const { replies, ...counts } = this.#counts;
    return {
      host,
      ...counts,
      sent: { ...this.#sent },
      received: { ...this.#received },
      usualMs: answers.count === 0 ? null : msOf(answers.quantile(0.5)),
      longestMs: answers.count === 0 ? null : msOf(answers.max),
      unansweredMs: unanswered === 0 ? null : msOf(unanswered),
      replies,
      errors: errors.reduce((sum, [, count]) => sum + count, 0),
      commonestError: errors.length === 0 ? null : errorName(errors[0][0]),
      expiredSessions,
      timeouts: this.#timeouts.map((one) => ({ ...one })),
    };
  }
}

const msOf = (ns: number): number => Math.round(ns / 1e3) / 1e3;

function addTraffic(sum: Open<HostTraffic>, { flow, traffic }: Connection, side: Side): void {
  const bytes = flow.halves[side].bytes + flow.halves[side].lostBytes;
  const { records, recordBytes } = traffic.sent[side];
  sum.bytes += bytes;
  sum.records += records;
  sum.hasMoreRecords ||= recordBytes < bytes;
}

/** The first FIN or RST in the capture may only be the answer to a FIN that the capture lacks. */
function closerOf({ flow, traffic }: Connection, host: Side): Closer | null {
  const { closer } = flow;
  if (closer === null) return null;
  if (flow.isResetForeign) return "closedByUnknown";
  const other = flow.halves[closer ^ 1];
  const isReset = flow.resetTime === flow.closeTime;
  // A FIN takes one sequence number, so its acknowledgement shows it.
  const hasUnseenFin = other.debt > 0 || (isReset && ((other.acked - other.next) | 0) === 1);
  if (!other.isEnded && traffic.sent[closer ^ 1].endsInGap) return "closedByUnknown";
  const first = !other.isEnded && hasUnseenFin ? closer ^ 1 : closer;
  return first === host ? "closedByHost" : "closedByServer";
}
