// Answers the questions of the console's page. It only reads, and only while somebody asks. Visitors
// share the answers about members, so more of them do not mean more work for the ensemble.

import type { Millis } from "../../base/time.ts";
import { nameOf } from "../status/ensemble_view.ts";
import { type Status, statusOf } from "../status/status.ts";
import { isZkError } from "../../client/errors.ts";
import type { UsageRefusal } from "../../server/peer/operators/admin.ts";
import type { Monitor } from "../remote/monitor.ts";
import { type Login, type Remote, usesTls, withSession } from "../remote/remote.ts";
import { busiestFirst, SessionRates } from "../remote/session_rates.ts";
import type { Target } from "../remote/target.ts";
import { UsageReader } from "../remote/usage.ts";
import { ANSWER_MS, countdown } from "../remote/words.ts";
import { readable } from "../../base/text/safe.ts";
import { validatePath } from "../../server/tree/paths.ts";
import { ErrorCode } from "../../codec/txn/opcodes.ts";
import { gapsOf, summaryOf, tablesOf } from "../../server/usage/ensemble.ts";
import type {
  Answers,
  Question,
  SessionList,
  UsageView,
  VisitorLogin,
} from "../web/console_data.ts";
import { containing, readZnode, search, type Visit } from "./tree.ts";

const FRESH_MS: Millis = 700;
const SEARCH_MS: Millis = 5000;
const VISIT_MS: Millis = 20_000;
const VISITS_MAX = 4;
const SESSION_ROWS = 200;
const USAGE_ROWS = 15;
const USAGE_SECONDS = 10;
/** A server accepts every digest login, so nobody can tell which of the two it is. */
const MAY_BE_WRONG = "the password is wrong, or this user lacks the right";

/** Has both keys, so that they replace the console's own logins. */
const loginsOf = (login: Question["login"]): Record<"digest" | "sasl", Login | undefined> => ({
  digest: login?.scheme === "digest" ? login : undefined,
  sasl: login?.scheme === "sasl" ? login : undefined,
});

/** A question that gets no answer, with the status of HTTP. */
export class Declined extends Error {
  readonly status: number;

  constructor(status: number, why: string) {
    super(why);
    this.status = status;
  }
}

export class Answerer {
  readonly #target: Target;
  readonly #monitor: Monitor;
  readonly #treeRefusal: string | null;
  readonly #status: () => Promise<Status>;
  readonly #sessions: () => Promise<SessionList>;
  readonly #usage: UsageReader;
  readonly #rates: SessionRates;
  #visits = 0;

  constructor(target: Target, monitor: Monitor, treeRefusal: string | null) {
    this.#target = target;
    this.#monitor = monitor;
    this.#treeRefusal = treeRefusal;
    this.#status = shared(
      target,
      async () => {
        // The counters are read at the start of a look, and the charts divide them by this time.
        const { wall } = target.newClock().now();
        return statusOf(await monitor.look(), wall);
      },
    );
    this.#usage = new UsageReader(target, ANSWER_MS);
    this.#rates = new SessionRates(target);
    this.#sessions = shared(target, () => this.#allSessions());
  }

  /** Rejects with {@link Declined}. `usageRefusal` is that of the AdminServer that was visited. */
  async answer(question: Question, usageRefusal?: UsageRefusal): Promise<Answers[keyof Answers]> {
    switch (question.ask) {
      case "status":
        return await this.#status();
      case "sessions": {
        const { rows, unknown } = await this.#sessions();
        const matches = containing(question.find);
        const found = rows.filter(({ id, client }) => matches(id) || matches(client));
        return { rows: found.slice(0, SESSION_ROWS), count: found.length, unknown };
      }
      case "usage":
        return await this.#usageFor(question, usageRefusal);
      case "znode":
        return await this.#visit(question, (visit) => readZnode(visit, question));
      case "search":
        return await this.#visit(
          question,
          (visit) => search(visit, question, countdown(this.#target, SEARCH_MS)),
        );
    }
  }

  async #allSessions(): Promise<SessionList> {
    const { members } = await this.#status();
    const unknown = members.filter(({ role }) => role === "down" || role === "unknown")
      .map(({ id, address, silence }) =>
        `member ${id ?? address} has not answered${silence === "slow" ? " in time" : ""}`
      );
    const lists = await Promise.all(this.#monitor.serving.map(async (seen) => {
      const sessions = await this.#rates.read(seen.probe);
      const member = `${seen.sid ?? seen.address}`;
      if (!("why" in sessions)) return sessions.map((row) => ({ ...row, member }));
      unknown.push(`${nameOf(seen)}: ${sessions.why}`);
      return [];
    }));
    // Members list their sessions in any order, and idle ones should keep their places.
    const rows = lists.flat().sort((a, b) => busiestFirst(a, b) || (a.id < b.id ? -1 : 1));
    return { rows, count: rows.length, unknown };
  }

  /** The members check the visitor's login at each question. */
  async #usageFor({ login }: Question, usageRefusal?: UsageRefusal): Promise<UsageView> {
    const refusal = usageRefusal?.(login ? `digest ${login.user}:${login.password}` : "ip");
    const { members } = await this.#status();
    const advice = login === null ? "log in above" : "try another login";
    const caller = { ...loginsOf(login), hasCertificate: false, advice, refusal };
    const usage = await this.#counted(() =>
      this.#usage.read(members, this.#monitor.serving, caller, USAGE_SECONDS)
    );
    const tables = tablesOf(usage).map((one) => ({ ...one, rows: one.rows.slice(0, USAGE_ROWS) }));
    const gaps = gapsOf(usage);
    if (login !== null && gaps.some((gap) => gap.endsWith(`(${advice})`))) {
      const why = login.scheme === "digest"
        ? MAY_BE_WRONG
        : `${MAY_BE_WRONG}, or an AdminServer lacks TLS; with digest, the password is sent without it`;
      gaps.unshift(readable(`${doesNotOpen(login, "the accounts")}: ${why}`));
    }
    return { summary: summaryOf(usage), gaps, tables };
  }

  async #counted<T>(read: () => Promise<T>): Promise<T> {
    if (this.#visits >= VISITS_MAX) {
      throw new Declined(429, "too many reads are under way; try again");
    }
    this.#visits += 1;
    try {
      return await read();
    } finally {
      this.#visits -= 1;
    }
  }

  /** Each question has a session of its own, so no login is kept or shared. */
  async #visit<T>({ path, login }: Question, read: (visit: Visit) => Promise<T>): Promise<T> {
    if (this.#treeRefusal !== null) throw new Declined(403, this.#treeRefusal);
    const problem = validatePath(path);
    if (problem !== null) throw new Declined(400, `${path} is not a path: ${problem}`);
    if (this.#monitor.serving.length === 0) await this.#status();
    const servers = this.#monitor.serving.filter(({ isLagging, isAhead }) => !isLagging && !isAhead)
      .map(({ probe }) => probe.place.client);
    if (servers.length === 0) throw new Declined(503, "no member serves clients");
    const remote: Remote = { ...this.#target, ...loginsOf(login) };
    const options = { servers, root: this.#target.root, readOnly: true };
    try {
      return await this.#counted(() =>
        withSession(remote, options, VISIT_MS, (zk) => read({ zk, login, isTls: usesTls(remote) }))
      );
    } catch (error) {
      throw declined(error, path, login);
    }
  }
}

const doesNotOpen = ({ user }: VisitorLogin, what: string): string =>
  `the login ${user} does not open ${what}`;

function declined(error: unknown, path: string, login: VisitorLogin | null): unknown {
  if (!isZkError(error)) return error;
  switch (error.code) {
    case ErrorCode.NONODE:
      return new Declined(404, `${path} does not exist`);
    case ErrorCode.NOAUTH:
      return new Declined(
        403,
        login === null
          ? `${path} is protected; log in as a user who may read it`
          : doesNotOpen(login, path) + (login.scheme === "digest" ? `: ${MAY_BE_WRONG}` : ""),
      );
    case ErrorCode.AUTHFAILED:
      return new Declined(403, "the server refused this login");
    default:
      return new Declined(502, `the tree cannot be read: ${error.message}`);
  }
}

/** Callers share one run of `work`, and its result while that is fresh. */
function shared<T>(remote: Remote, work: () => Promise<T>): () => Promise<T> {
  let result: Promise<T> | null = null;
  let left = (): Millis => Infinity;
  return () => {
    if (result !== null && left() > 0) return result;
    left = () => Infinity;
    return result = work().finally(() => left = countdown(remote, FRESH_MS));
  };
}
