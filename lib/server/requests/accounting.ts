// Feeds the account of usage with the requests of this server's clients, and hands slow ones to
// their log. Every request passes here, so most cost only a few comparisons: a path is decoded again
// only for a request that is chosen for the account, or that was slow.

import { digestIdOf, userNameOf } from "../auth/mod.ts";
import { isFault } from "../../base/errors.ts";
import type { SessionId } from "../../base/ids.ts";
import type { Millis } from "../../base/time.ts";
import { Input } from "../../codec/bytes/input.ts";
import type { Applied, Tree } from "../tree/tree.ts";
import { ErrorCode, OpCode, opName } from "../../codec/txn/opcodes.ts";
import { Account, SAMPLE_EVERY, type Use, type UsePart } from "../usage/account.ts";
import { costOf, WRITE_COST } from "../usage/counts.ts";
import { clientName, shortPath } from "../usage/names.ts";
import { type Held, SECONDS_KEPT, type UsageReport } from "../usage/report.ts";
import { COSTLY, Sampler } from "../usage/sampler.ts";
import { readMultiRequest } from "../../codec/wire/multi.ts";
import type { Connection, Waiting } from "./connection.ts";
import { kindOf } from "./op_kinds.ts";
import type { ServerOptions } from "./options.ts";
import type { SlowRequests } from "./slow_requests.ts";

/** The period that is under way comes on top of the whole ones. */
const LIVE = { periodMs: 5000, periods: SECONDS_KEPT / 5 + 1, rowsMax: 2000 };
/** For so long a request stays in the account. */
export const REMEMBERED_MS: Millis = LIVE.periodMs * LIVE.periods;
const SAMPLING_INTERVAL: Millis = 200;
/** One by one, each use would find the tables gone from the processor's caches. */
const BATCH = 128;
/** Bytes of a request besides its body: xid and op. */
const HEADER_SIZE = 8;
const LENGTH_SIZE = 4;
const PART_HEADER_SIZE = 9;
/** So many bytes of a request that is too long are searched for its path. */
const HEAD_MAX = 1024;

export interface AccountingDeps {
  readonly options: ServerOptions;
  readonly tree: Tree;
  readonly bySession: ReadonlyMap<SessionId, Connection>;
  readonly slow: SlowRequests;
  /** The cursor of the request that is being answered. */
  readonly input: Input;
  /** The clock of the turn. */
  readonly mono: Millis;
  readonly wall: Millis;
  sinceClock(): Millis;
}

export class Accounting {
  readonly #state: AccountingDeps;
  readonly #slow: SlowRequests;
  /** Null: it is turned off. */
  readonly #account: Account | null;
  readonly #sampler = new Sampler(SAMPLING_INTERVAL);
  readonly #input = new Input(new Uint8Array(0));
  /** Added to the monotonic time, so that the periods of all members begin together. */
  readonly #offset: Millis;
  #nextSampleAt: Millis = 0;
  /** Not in the account yet. */
  readonly #batch: { use: Use; parts: readonly UsePart[]; at: Millis; times: number }[] = [];

  constructor(state: AccountingDeps) {
    this.#state = state;
    this.#slow = state.slow;
    this.#offset = state.wall - state.mono;
    this.#account = state.options.countsUsage ? new Account(LIVE, state.wall) : null;
    this.#account?.sample(new Map(), state.wall);
  }

  /** A read was answered with `size` bytes. Its body is in the server's input, from `start` on. */
  read(
    conn: Connection,
    op: number,
    start: number,
    err: number,
    size: number,
    waited: Millis,
  ): void {
    if (op === OpCode.ping) return;
    const cost = costOf(op, HEADER_SIZE + this.#state.input.end - start + size - LENGTH_SIZE);
    // The parts of a multiRead were counted as they were answered.
    const times = op === OpCode.multiRead && err === 0 ? 0 : this.#timesFor(cost);
    if (times === 0 && cost < COSTLY && !this.#slow.cares(waited)) return;
    const { bytes, end } = this.#state.input;
    const ms = cost < COSTLY ? waited : waited + this.#state.sinceClock();
    const use = this.#useOf(conn, op, this.#input.reset(bytes, start, end), err, size, ms);
    if (times > 0) this.#add(use, times);
    this.#slow.answered(conn, use, waited, cost >= COSTLY);
  }

  /** A write was answered, or a request was refused without a txn. Then `applied` is null. */
  wrote(request: Waiting, err: number, size: number, applied: Applied | null): void {
    const { conn, op, body } = request;
    const waited = this.#state.mono - request.arrivedMono;
    const moreParts = Math.max(0, (applied?.parts?.length ?? 0) - 1);
    const cost = costOf(op, HEADER_SIZE + body.length + size - LENGTH_SIZE);
    const times = this.#timesFor(cost + WRITE_COST * moreParts);
    if (times === 0 && !this.#slow.cares(waited)) return;
    const use = this.#useOf(conn, op, this.#input.reset(body), err, size, waited);
    const parts = op === OpCode.multi ? this.#partsOf(body, err, applied) : [];
    const node = op === OpCode.create || op === OpCode.create2 ? applied?.node ?? null : null;
    const isPersistent = node !== null && this.#state.tree.kindOf(node) === "persistent";
    const counted = isPersistent ? { ...use, createsPersistent: true } : use;
    if (times > 0) this.#add(counted, times, parts);
    const shown = parts.length === 0 ? use : { ...use, path: shortPath(parts[0].path) };
    this.#slow.answered(conn, shown, waited, false);
  }

  /** Something without a body of its own: a watch event, a part of a multiRead, a local session. */
  note(conn: Connection, op: number, path: string, err: number, replyBytes: number): void {
    const times = this.#timesFor(costOf(op, replyBytes));
    if (times === 0) return;
    const client = this.nameOf(conn);
    const use = { client, op, path, err, requestBytes: 0, replyBytes, ms: 0, setsWatch: false };
    this.#add(use, times);
  }

  /**
   * The next request is too long, and costs the client its connection. Returns what its first bytes
   * tell, for the log. Of a multi, that is the path of its first part.
   */
  tooLong(conn: Connection, length: number): { op?: string; path?: string } {
    const { queue } = conn.frames;
    const requestBytes = Math.min(queue.size - LENGTH_SIZE, HEAD_MAX);
    const head = Uint8Array.from({ length: requestBytes }, (_, i) => queue.byteAt(LENGTH_SIZE + i));
    const named = requestBytes < HEADER_SIZE ? OpCode.error : queue.intAt(LENGTH_SIZE + 4);
    const isKnown = named > 0 && named !== OpCode.sasl && kindOf(named) !== null;
    const op = isKnown ? named : OpCode.error;
    const isMulti = op === OpCode.multi || op === OpCode.multiRead;
    const body = head.subarray(HEADER_SIZE + (isMulti ? PART_HEADER_SIZE : 0));
    const hasPath = isKnown && (isMulti || !WITHOUT_PATH.has(op));
    const path = hasPath ? pathIn(this.#input.reset(body)) : "";
    const use = { client: this.nameOf(conn), op, path, err: ErrorCode.CONNECTIONLOSS };
    const sizes = { requestBytes, replyBytes: 0, wholeBytes: length };
    this.#add({ ...use, ...sizes, ms: 0, setsWatch: false }, 1);
    return { ...isKnown && { op: opName(op) }, ...path !== "" && { path } };
  }

  /** Call this now and then. */
  tick(): void {
    if (this.#state.mono >= this.#nextSampleAt) this.#sample();
  }

  /** Null: the account is turned off. */
  report(lastMs: Millis): UsageReport | null {
    this.#sample();
    return this.#account?.report(this.#now, lastMs) ?? null;
  }

  /** The parts of a multi may be many, so they do not wait. */
  #add(use: Use, times: number, parts: readonly UsePart[] = []): void {
    const count = this.#batch.push({ use, parts, at: this.#now, times });
    if (count === BATCH || parts.length > 0) this.#addBatch();
  }

  #addBatch(): void {
    for (const { use, parts, at, times } of this.#batch.splice(0)) {
      this.#account?.addParts(use, parts, at, times);
    }
  }

  get #now(): Millis {
    return this.#state.mono + this.#offset;
  }

  #timesFor(cost: number): number {
    return this.#account === null ? 0 : this.#sampler.timesFor(cost, this.#state.mono);
  }

  #sample(): void {
    const { bySession, tree, mono } = this.#state;
    this.#nextSampleAt = mono + SAMPLE_EVERY;
    this.#addBatch();
    if (this.#account === null) return;
    const byClient = new Map<string, Held>();
    for (const conn of bySession.values()) {
      const name = this.nameOf(conn);
      const held = byClient.get(name) ?? { sessions: 0, watches: 0 };
      held.sessions += 1;
      held.watches += tree.watches.countOf(conn);
      byClient.set(name, held);
    }
    this.#account.sample(byClient, this.#now);
  }

  /** With its first login. Of a digest, that is the user alone. */
  nameOf(conn: Connection): string {
    if (conn.namedBy === conn.ids) return conn.name;
    const id = conn.ids.find(({ scheme }) => scheme !== "ip" && scheme !== "super");
    const { auth } = this.#state.options;
    const user = id === undefined ? "" : userNameOf(id, auth);
    // A digest without a colon has no password: its user is the whole credential.
    const isSecret = id?.scheme === "digest" && id.id === digestIdOf(user, auth.digestAlg);
    const login = isSecret ? "" : user;
    conn.namedBy = conn.ids;
    return conn.name = clientName(conn.address, login === "" ? null : login);
  }

  #useOf(conn: Connection, op: number, body: Input, err: number, size: number, ms: Millis): Use {
    const requestBytes = HEADER_SIZE + body.left;
    const path = WITHOUT_PATH.has(op) ? "" : pathIn(body);
    const asksForWatch = op === OpCode.addWatch ||
      (WITH_WATCH_FLAG.has(op) && body.left > 0 && body.boolean());
    const setsWatch = asksForWatch &&
      (err === 0 || (op === OpCode.exists && err === ErrorCode.NONODE));
    const replyBytes = size - LENGTH_SIZE;
    return { client: this.nameOf(conn), op, path, err, requestBytes, replyBytes, ms, setsWatch };
  }

  /** None if the multi cannot be decoded. `err`: that of the whole multi. */
  #partsOf(body: Uint8Array, err: number, applied: Applied | null): UsePart[] {
    try {
      return readMultiRequest(this.#input.reset(body)).parts.map(({ header, record }, i) => {
        const own = applied?.parts?.[i]?.err ?? err;
        // The parts behind the one that failed only say that they were not tried.
        const isUntried = own === ErrorCode.RUNTIMEINCONSISTENCY;
        return {
          op: header.type,
          path: record.path ?? "",
          err: isUntried ? 0 : own,
          dataBytes: "data" in record ? record.data?.length ?? 0 : 0,
          createsPersistent: applied?.err === 0 && "flags" in record &&
            PERSISTENT_MODES.has(record.flags),
        };
      });
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      return [];
    }
  }
}

/** The flags of a create: plain, and sequential. */
const PERSISTENT_MODES: ReadonlySet<number> = new Set([0, 2]);

/** The bodies of all other operations begin with their path. */
const WITHOUT_PATH: ReadonlySet<number> = new Set([
  OpCode.createSession,
  OpCode.closeSession,
  OpCode.multi,
  OpCode.multiRead,
  OpCode.reconfig,
  OpCode.setWatches,
  OpCode.setWatches2,
  OpCode.whoAmI,
]);

const WITH_WATCH_FLAG: ReadonlySet<number> = new Set([
  OpCode.exists,
  OpCode.getData,
  OpCode.getChildren,
  OpCode.getChildren2,
]);

/** Empty for a request that cannot be decoded. */
function pathIn(body: Input): string {
  try {
    return shortPath(body.ustring() ?? "");
  } catch (fault) {
    if (!isFault(fault)) throw fault;
    return "";
  }
}
