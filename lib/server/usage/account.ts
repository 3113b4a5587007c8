// The account of usage: who does what, and what it costs. A server feeds it with its requests, the
// decoder with a capture, and `observe` with txns. Its memory is bounded, and time is an argument.
//
//   const account = new Account(WHOLE, now);
//   account.add({ client: clientName(host, login), op, path, err, ... }, now);
//   account.sample(heldByClient, now);
//   usageLines(account.report(now), 5);      // tables.ts; the report itself is the JSON form

import type { Millis } from "../../base/time.ts";
import { errorName, OpCode, opName } from "../../codec/txn/opcodes.ts";
import { addCounts, costOf, type Counts, isChange, noCounts } from "./counts.ts";
import { Ledger } from "./ledger.ts";
import {
  actionName,
  actionOf,
  commonPath,
  foldedPath,
  isRest,
  OTHER_CLIENTS,
  widerAction,
  widerPath,
} from "./names.ts";
import { addHolder, byGrowth, type Held, type Holder, type UsageReport } from "./report.ts";

/**
 * One request with its reply. There are four special cases:
 *
 * - A multi is added as its parts, and not as itself: see {@link Account.addParts}.
 * - A session that begins is a `createSession`. One that ends or expires is a `closeSession`.
 * - A watch event is a `notification` with `replyBytes`, for the client that gets it.
 * - Pings and logins are not added.
 */
export interface Use {
  /** From `clientName`. */
  readonly client: string;
  readonly op: number;
  /** As the client sent it; empty if the operation has none. */
  readonly path: string;
  readonly err: number;
  /** Without the length in front. 0 if the source does not see it. */
  readonly requestBytes: number;
  readonly replyBytes: number;
  /** From request to reply. 0 if the source does not see it. */
  readonly ms: Millis;
  readonly setsWatch: boolean;
  /** It has created a znode that is not ephemeral, not a container and has no TTL. */
  readonly createsPersistent?: boolean;
  /** For `largest`, if the bytes above are only a part of the request or reply. */
  readonly wholeBytes?: number;
}

/** A part of a multi. In a refused multi, only the part that failed has an error. */
export interface UsePart extends Pick<Use, "op" | "path" | "err" | "createsPersistent"> {
  /** The data that it writes, if the source sees that. */
  readonly dataBytes?: number;
}

/** A multi with more parts is counted by their parents, so that it changes only a few rows. */
const PARTS_MAX = 32;

/** Parts of a multi that share a row. */
interface Group {
  readonly op: number;
  readonly err: number;
  path: string;
  readonly counts: Counts;
}

export interface AccountOptions {
  /** Counts are kept by periods of this length, so that a report can cover the last ones. */
  readonly periodMs: Millis;
  readonly periods: number;
  /** For each of the tables: clients, paths and actions. */
  readonly rowsMax: number;
}

/** For an account without periods, such as that of a capture. */
export const WHOLE: AccountOptions = { periodMs: Infinity, periods: 1, rowsMax: 10_000 };

/** Growth is measured over this time, with a sample kept from each sixth of it. */
const GROWTH_MS: Millis = 60_000;
export const SAMPLE_EVERY: Millis = GROWTH_MS / 6;

interface Sample {
  readonly at: Millis;
  readonly held: ReadonlyMap<string, Held>;
}

export class Account {
  /** The note of a client is its last path. Without one, it is the name of the row in `ops`. */
  readonly clients: Ledger;
  readonly paths: Ledger;
  /** The note of an action is the name of its last error. */
  readonly actions: Ledger;
  /** One row for each name of an operation. The txn of a failed write has one for each error. */
  readonly ops: Ledger;
  readonly #options: AccountOptions;
  readonly #began: Millis;
  /** The greatest `times` of each period that had one above 1. */
  readonly #sampling = new Map<number, number>();
  /** Oldest first. Growth is measured from the first to {@link #latest}. */
  readonly #samples: Sample[] = [];
  #latest: ReadonlyMap<string, Held> = new Map();

  constructor(options: AccountOptions, now: Millis) {
    const { rowsMax, periods } = options;
    this.#options = options;
    this.#began = now;
    this.clients = new Ledger(rowsMax, periods, () => OTHER_CLIENTS);
    this.paths = new Ledger(rowsMax, periods, widerPath);
    this.actions = new Ledger(rowsMax, periods, widerAction);
    this.ops = new Ledger(rowsMax, periods, () => "other");
  }

  periodOf(now: Millis): number {
    return Math.floor(now / this.#options.periodMs);
  }

  /** This takes 1 to 3 µs. A source that lacks the time asks a `Sampler` for `times`. */
  add(use: Use, now: Millis, times = 1): void {
    const period = this.periodOf(now);
    this.#count(use.client, use, countsOf(use, times), period);
    if (times > 1) this.#sampled(period, times);
  }

  /** Adds a multi as its parts. Each has its own data; they share the other bytes and the time. */
  addParts(multi: Use, parts: readonly UsePart[], now: Millis, times = 1): void {
    if (parts.length === 0) return this.add(multi, now, times);
    const { client } = multi;
    const period = this.periodOf(now);
    const shared = parts.reduce((rest, part) => rest - (part.dataBytes ?? 0), multi.requestBytes);
    const wholeBytes = Math.max(multi.requestBytes, multi.replyBytes);
    const ms = multi.ms / parts.length;
    const shareOf = (bytes: number, i: number): number => Math.floor((bytes + i) / parts.length);
    const groups = new Map<string, Group>();
    parts.forEach((part, i) => {
      const { op, path, err, createsPersistent, dataBytes = 0 } = part;
      const counts = countsOf({
        client,
        op,
        path,
        err,
        requestBytes: dataBytes + shareOf(shared, i),
        replyBytes: shareOf(multi.replyBytes, i),
        ms,
        setsWatch: false,
        createsPersistent,
        wholeBytes,
      }, times);
      if (parts.length <= PARTS_MAX) this.#count(client, part, counts, period);
      else addToGroup(groups, part, counts);
    });
    for (const group of groups.values()) {
      this.#count(client, group, group.counts, period);
      if (!isRest(group.path)) continue;
      for (const ledger of [this.paths, this.actions]) ledger.addSlack(period, group.counts.cost);
    }
    if (times > 1) this.#sampled(period, times);
  }

  #count(client: string, what: UsePart, counts: Counts, period: number): void {
    const op = opName(what.op);
    const path = foldedPath(what.path);
    const error = what.err === 0 ? "" : errorName(what.err);
    const kind = what.op === OpCode.error && error !== "" ? `${op} ${error}` : op;
    this.clients.add(client, period, counts, path === "" ? kind : path);
    if (path !== "") this.paths.add(path, period, counts);
    this.actions.add(actionName(client, op, path), period, counts, error);
    this.ops.add(kind, period, counts);
  }

  /**
   * The sessions and watches that each client has now. Call this about every {@link SAMPLE_EVERY},
   * and before a report. The account keeps the map.
   */
  sample(held: ReadonlyMap<string, Held>, now: Millis): void {
    const samples = this.#samples;
    const isWhole = this.#options.periodMs === Infinity;
    this.#latest = held;
    const last = samples.at(-1);
    if (last === undefined || (!isWhole && now - last.at >= SAMPLE_EVERY)) {
      samples.push({ at: now, held });
    }
    while (samples.length > 1 && samples[1].at <= now - GROWTH_MS) samples.shift();
  }

  /** Covers the whole periods that reach `lastMs` back. Each list has about `rowsMax` rows at most. */
  report(now: Millis, lastMs: Millis = Infinity, rowsMax = 200): UsageReport {
    const { periodMs, periods } = this.#options;
    const oldest = this.periodOf(now) - periods + 1;
    const first = Math.max(oldest, this.periodOf(Math.max(this.#began, now - lastMs)));
    const from = periodMs === Infinity ? this.#began : Math.max(this.#began, first * periodMs);
    const [clients, paths, actions] = [this.clients, this.paths, this.actions]
      .map((ledger) => ledger.read(first, rowsMax));
    const samplings = [...this.#sampling].map(([period, times]) => period >= first ? times : 1);
    return {
      seconds: Math.round(now - from) / 1000,
      sampling: Math.max(1, ...samplings),
      slack: Math.max(clients.slack, paths.slack, actions.slack),
      all: clients.entries.reduce((sum, { recent }) => addCounts(sum, recent), noCounts()),
      clients: clients.entries.map(({ name, recent }) => ({ client: name, ...recent })),
      paths: paths.entries.map(({ name, recent }) => ({ path: name, ...recent })),
      actions: actions.entries.map(({ name, recent, note }) => ({
        ...actionOf(name),
        ...recent,
        error: recent.errors > 0 ? note : null,
      })),
      holders: this.#holders(rowsMax),
    };
  }

  #sampled(period: number, times: number): void {
    const sampling = this.#sampling;
    if (times <= (sampling.get(period) ?? 1)) return;
    sampling.set(period, times);
    for (const old of sampling.keys()) {
      if (old <= period - this.#options.periods) sampling.delete(old);
    }
  }

  #holders(rowsMax: number): Holder[] {
    const before = this.#samples.at(0)?.held;
    const steps = [...this.#samples.map(({ held }) => held), this.#latest];
    const jumpOf = (client: string, key: keyof Held): number => {
      const counts = steps.map((held) => held.get(client)?.[key] ?? 0);
      return counts.reduce((most, count, i) => Math.max(most, count - (counts[i - 1] ?? count)), 0);
    };
    const holders = Array.from(this.#latest, ([client, { sessions, watches }]) => ({
      client,
      sessions,
      watches,
      sessionGrowth: sessions - (before?.get(client)?.sessions ?? 0),
      watchGrowth: watches - (before?.get(client)?.watches ?? 0),
      sessionJump: jumpOf(client, "sessions"),
      watchJump: jumpOf(client, "watches"),
    })).sort(byGrowth);
    const [first, ...rest] = holders.splice(rowsMax);
    if (first === undefined) return holders;
    for (const holder of rest) addHolder(first, holder);
    return [...holders, { ...first, client: OTHER_CLIENTS }];
  }
}

/** One group for each operation, error and parent. When they are too many, parents share one. */
function addToGroup(groups: Map<string, Group>, { op, err, path }: UsePart, counts: Counts): void {
  const own = `${op} ${err} ${path.slice(0, path.lastIndexOf("/") + 1)}`;
  const key = groups.size < PARTS_MAX || groups.has(own) ? own : `${op} ${err}`;
  const group = groups.get(key);
  if (group === undefined) return void groups.set(key, { op, err, path, counts });
  group.path = commonPath(group.path, path);
  addCounts(group.counts, counts);
}

function countsOf(use: Use, times: number): Counts {
  const { op, err, requestBytes, replyBytes } = use;
  const bytes = requestBytes + replyBytes;
  const isEvent = op === OpCode.notification;
  const writes = isChange(op) ? times : 0;
  return {
    cost: costOf(op, bytes) * times,
    reads: isEvent ? 0 : times - writes,
    writes,
    errors: err === 0 ? 0 : times,
    bytes: bytes * times,
    largest: use.wholeBytes ?? Math.max(requestBytes, replyBytes),
    micros: Math.round(use.ms * 1000) * times,
    opened: op === OpCode.createSession && err === 0 ? times : 0,
    closed: op === OpCode.closeSession && err === 0 ? times : 0,
    watchesSet: use.setsWatch ? times : 0,
    events: isEvent ? times : 0,
    created: use.createsPersistent === true ? times : 0,
  };
}
