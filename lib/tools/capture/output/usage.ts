// Feeds the account of usage from the client connections of a capture. It counts like a server, so
// the summary ranks clients and paths as `zkpeer top` does.

import type { Millis } from "../../../base/time.ts";
import { OpCode } from "../../../codec/txn/opcodes.ts";
import { Account, type Use, WHOLE } from "../../../server/usage/account.ts";
import { costOf } from "../../../server/usage/counts.ts";
import { clientName } from "../../../server/usage/names.ts";
import type { Held, UsageReport } from "../../../server/usage/report.ts";
import { Sampler } from "../../../server/usage/sampler.ts";
import type { Connection } from "../connection.ts";
import { added } from "../incidents/findings/finding.ts";
import { hostOf } from "../members.ts";
import type { PathTable } from "../paths.ts";
import { ClientConversation } from "../protocols/client.ts";
import { CONNECT_OP } from "../protocols/client_messages.ts";
import type { Tally } from "../protocols/tally.ts";
import type { Exchange } from "../state.ts";

/** So many requests of each second are all counted. The others are sampled. */
const EXACT_PER_SECOND = 500;
/**
 * A sampler starts anew each second, which suits a server. The decoder reads many seconds in one,
 * so its sampler's clock is this much slower.
 */
const SAMPLER_SLOWDOWN = 60;

export class CapturedUsage {
  readonly #paths: PathTable;
  readonly #account = new Account(WHOLE, 0);
  readonly #sampler = new Sampler();
  /** When the current second is over, and how many more of its requests are counted for sure. */
  #until = -Infinity;
  #exact = 0;
  /** What each client had when the capture began, and when it ended. */
  readonly #first = new Map<string, Held>();
  readonly #last = new Map<string, Held>();

  constructor(paths: PathTable) {
    this.#paths = paths;
  }

  answered(conn: Connection, exchange: Exchange): void {
    const { error: err, requestBytes, replyBytes, parts, latency } = exchange;
    if (exchange.op === OpCode.ping || exchange.op === OpCode.auth || exchange.op === OpCode.sasl) {
      return;
    }
    const isConnect = exchange.op === CONNECT_OP;
    if (isConnect && tallyOf(conn)?.asked !== 0n) return; // it resumes a session
    const op = isConnect ? OpCode.createSession : exchange.op;
    const now = exchange.time / 1e6;
    const cost = costOf(op, requestBytes + replyBytes) * (parts?.length || 1);
    // Sessions are few, and their counts should agree with the table of sessions.
    const times = op < 0 ? 1 : this.#timesFor(cost, now);
    if (times === 0) return;
    const use: Use = {
      client: nameOf(conn),
      op,
      path: this.#paths.text(exchange.path),
      err,
      requestBytes,
      replyBytes,
      ms: Number.isNaN(latency) ? 0 : latency / 1e6,
      setsWatch: exchange.isWatch && (err === 0 || op === OpCode.exists),
    };
    if (parts === null) return this.#account.add(use, now, times);
    const { failedPart } = exchange;
    const errorOf = (i: number): number => failedPart < 0 || i === failedPart ? err : 0;
    const used = parts.map(({ op, path, dataBytes }, i) => ({
      op,
      path,
      dataBytes,
      err: errorOf(i),
    }));
    this.#account.addParts(use, used, now, times);
  }

  event(conn: Connection, path: number, replyBytes: number, time: number): void {
    const times = this.#timesFor(1, time / 1e6);
    if (times === 0) return;
    const use = { client: nameOf(conn), op: OpCode.notification, path: this.#paths.text(path) };
    const rest = { err: 0, requestBytes: 0, replyBytes, ms: 0, setsWatch: false };
    this.#account.add({ ...use, ...rest }, time / 1e6, times);
  }

  /** 0: leave this request out. Otherwise the number of requests that it stands for. */
  #timesFor(cost: number, now: Millis): number {
    if (now >= this.#until) [this.#until, this.#exact] = [now + 1000, EXACT_PER_SECOND];
    return this.#exact-- > 0 ? 1 : this.#sampler.timesFor(cost, now / SAMPLER_SLOWDOWN);
  }

  /** A client's connection is over, or the capture is. Watches from before the capture are unknown. */
  left(conn: Connection): void {
    const tally = tallyOf(conn);
    if (tally === null) return;
    if (conn.flow.opener === null) hold(this.#first, nameOf(conn), 0);
    const hasSession = conn.flow.opener === null || (tally.timeoutMs ?? 0) > 0;
    if (conn.flow.closer === null && hasSession && !tally.isEnding) {
      hold(this.#last, nameOf(conn), tally.watches);
    }
  }

  /** `end`: the time of the last packet. */
  report(end: number): UsageReport {
    this.#account.sample(this.#first, 0);
    this.#account.sample(this.#last, end / 1e6);
    return this.#account.report(end / 1e6);
  }
}

const tallyOf = ({ conversation }: Connection): Tally | null =>
  conversation instanceof ClientConversation ? conversation.tally : null;

const nameOf = (conn: Connection): string => clientName(hostOf(conn.client), tallyOf(conn)?.login);

function hold(sample: Map<string, Held>, client: string, watches: number): void {
  const held = sample.get(client) ??
    added(sample, client, { sessions: 0, watches: 0 }, (one) => one.sessions + one.watches);
  held.sessions += 1;
  held.watches += watches;
}
