// A client of a live ensemble that records its requests and replies, with times. It moves from
// member to member through its own proxy, keeps several requests in progress, and starts a new
// session when one has ended. Its history is checked afterwards.

import { setTimeout as wait } from "node:timers/promises";
import type { SessionId, Zxid } from "../../../lib/base/ids.ts";
import { OPEN_ACL, part, ZkClient, ZkError } from "../../../lib/client/client.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import type { Reply } from "../../../lib/client/session.ts";
import type { Output } from "../../../lib/codec/bytes/output.ts";
import * as records from "../../../lib/codec/records/client.ts";
import { readStat } from "../../../lib/codec/records/data.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { beginOperation, type Operation } from "../../../lib/sim/operation.ts";
import { readMultiResponse, writeMultiRequest } from "../../../lib/codec/wire/multi.ts";
import { Door } from "../servers/doors.ts";
import { Seeded } from "../generate.ts";
import type { MixedEnsemble, Seat } from "../servers/mixed_ensemble.ts";
import type { Overtaken } from "./moved_sessions.ts";
import { fourTimes, within } from "../until.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();
const SESSION_MS = 6000;
const PENDING_MAX = 8;
/** Every request is answered in this time, or its link is closed. */
const STOP_MS = 120_000;
const REGISTERS = ["/r0", "/r1", "/r2"];

/** Creates the nodes that the clients write to. */
export async function furnish(made: MixedEnsemble): Promise<void> {
  for (const path of [...REGISTERS, "/n", "/q"]) {
    await made.persist(made.sids, path, encoder.encode("start"));
  }
}

/** The behaviour of a client. */
export interface Pace {
  /** Average time between its requests. */
  readonly thinkMs: number;
  /** Session timeout; short by default, so that some sessions expire. */
  readonly sessionMs?: number;
}

export class LiveClient {
  readonly number: number;
  readonly ops: Operation[] = [];
  readonly violations: string[] = [];
  /** Replies out of order; {@link unexplained} decides which of them are violations. */
  readonly overtaken: Overtaken[] = [];
  /** Number of sessions that expired. */
  expired = 0;
  /** Reads after a sync that guaranteed nothing: see {@link MixedEnsemble.isJavaLeader}. */
  unpromised = 0;
  readonly #door: Door;
  /** The member that the last connection went to. */
  readonly #at: { seat: Seat };
  readonly #random: Seeded;
  readonly #pace: Pace;
  readonly #made: MixedEnsemble;
  /** Data watches that have not fired: path, and the mzxid of the node when the watch was set. */
  readonly #watches = new Map<string, Zxid>();
  readonly #underWay = new Set<Promise<unknown>>();
  #client: ZkClient;
  #isStopped = true;
  #loop: Promise<void> = Promise.resolve();
  #values = 0;

  private constructor(
    number: number,
    made: MixedEnsemble,
    door: Door,
    at: { seat: Seat },
    random: Seeded,
    pace: Pace,
  ) {
    this.number = number;
    this.#made = made;
    this.#at = at;
    this.#door = door;
    this.#random = random;
    this.#pace = pace;
    this.#client = this.#connect();
  }

  static async open(
    number: number,
    made: MixedEnsemble,
    seed: number,
    pace: Pace,
  ): Promise<LiveClient> {
    const random = new Seeded(seed * 1000 + number);
    const at = { seat: made.seats[0] };
    const door = await Door.open(made.seats[0].host, {
      target: () => {
        at.seat = random.pick(made.seats);
        return { host: at.seat.host, port: at.seat.clientPort };
      },
      passesIn: () => true,
      passesOut: () => true,
    });
    return new LiveClient(number, made, door, at, random, pace);
  }

  /** The current session; earlier ones have ended. */
  get sessionId(): SessionId {
    return this.#client.sessionId;
  }

  /** Resolves when connected, with a new session if the last one has expired. */
  async connected(): Promise<void> {
    for (let client: ZkClient | null = null; client !== this.#client;) {
      client = this.#client;
      await client.connected().catch((error: unknown) => {
        if (client === this.#client) throw error;
      });
    }
  }

  /** Sends operations until {@link stop}. */
  start(): void {
    this.#isStopped = false;
    this.#loop = this.#run();
  }

  /** Resolves when every operation is answered or lost. The session continues. */
  async stop(): Promise<void> {
    this.halt();
    const rest = this.#loop.then(() => Promise.all(this.#underWay));
    await within(rest, STOP_MS, () => `the end of what ${this.#state()} asked`);
  }

  /** Sends no further requests, without waiting. */
  halt(): void {
    this.#isStopped = true;
  }

  #state(): string {
    const open = this.ops.filter((op) => op.outcome === "open").map((op) =>
      `${op.kind} ${op.path}`
    );
    const { state, id, pending } = this.#client.session;
    return `client ${this.number} (session 0x${id.toString(16)} ${state} at server ` +
      `${this.#at.seat.sid}, ${pending} requests pending; ${this.#underWay.size} tasks; ` +
      `operations without an end: ${open.join(", ") || "none"})`;
  }

  async close(): Promise<void> {
    this.#client.abandon();
    await this.#door.close();
  }

  /** Connects to another member, as clients may at any time. */
  move(): void {
    this.#door.break();
  }

  #connect(): ZkClient {
    this.#watches.clear();
    const client: ZkClient = new ZkClient(new HostNetwork(), new HostClock(), {
      servers: fourTimes({ host: this.#made.seats[0].host, port: this.#door.port }),
      timeoutMs: this.#pace.sessionMs ?? SESSION_MS,
      onEvent: (event) => {
        if (client !== this.#client || event.type < 0) return;
        const path = event.path ?? "";
        if (!this.#watches.delete(path)) {
          this.#wrong(`an event for ${path}, which it does not watch`);
        }
      },
      onLost: (why, fault) => {
        if (why !== "nonsense") return;
        const { sid, kind } = this.#at.seat;
        const what = `client ${this.number}: server ${sid} sent invalid bytes: ${fault?.message}`;
        const next = fault?.detail.next;
        if (next === undefined) this.violations.push(what);
        else this.overtaken.push({ session: client.sessionId, next, kind, what });
      },
      onState: (state) => {
        if (client !== this.#client || (state !== "expired" && state !== "closed")) return;
        if (state === "expired") this.expired += 1;
        this.#client = this.#connect();
      },
    });
    return this.#made.adopt(client);
  }

  #wrong(what: string): void {
    this.violations.push(`client ${this.number}: ${what}`);
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await wait(this.#random.below(2 * this.#pace.thinkMs));
      const { session } = this.#client;
      if (this.#isStopped || !session.isUsable || session.pending >= PENDING_MAX) continue;
      const task = this.#act().finally(() => this.#underWay.delete(task));
      this.#underWay.add(task);
    }
  }

  async #act(): Promise<void> {
    const dice = this.#random.below(1000);
    const register = this.#random.pick(REGISTERS);
    if (dice < 350) await this.#set(register);
    else if (dice < 600) await this.#get(register, null);
    else if (dice < 700) await this.#create("create", `/n/c${this.number}-${this.ops.length}`, 0);
    else if (dice < 750) {
      await this.#create("ephemeral", `/n/e${this.number}-${this.ops.length}`, 1);
    } else if (dice < 800) await this.#create("sequence", "/q/s-", 2);
    else if (dice < 860) await this.#multi(register);
    else if (dice < 900) await this.#delete();
    else if (dice < 990) await this.#sync(register);
    else if (dice < 997) this.move();
    else await this.#client.close();
  }

  #op(
    kind: Operation["kind"],
    path: string,
    value: string | null,
    afterSync: number | null = null,
  ): Operation {
    const op = beginOperation({
      client: this.number,
      index: this.ops.length,
      session: this.#client.sessionId,
      kind,
      path,
      value,
      began: performance.now(),
      afterSync,
      server: null,
    });
    this.ops.push(op);
    return op;
  }

  /** Sends a request and records how it ended. Null unless it succeeded. */
  async #ask(
    op: Operation,
    code: number,
    write: (out: Output) => void,
    taken?: (reply: Reply) => void,
  ): Promise<Reply | null> {
    try {
      const reply = await this.#client.ask(code, op.path, write, taken);
      op.zxid = reply.zxid;
      op.outcome = "ok";
      return reply;
    } catch (error) {
      if (!(error instanceof ZkError)) throw error;
      op.err = error.code;
      op.outcome = error.code === ErrorCode.CONNECTIONLOSS ? "lost" : "error";
      return null;
    } finally {
      op.ended = performance.now();
    }
  }

  /** Data that is unique to this client's operation, of varying length. */
  #fresh(): string {
    return `${this.number}:${this.#values++}:${"x".repeat(this.#random.below(400))}`;
  }

  async #set(path: string): Promise<void> {
    const value = this.#fresh();
    const op = this.#op("set", path, value);
    const record = { path, data: encoder.encode(value), version: -1 };
    const reply = await this.#ask(
      op,
      OpCode.setData,
      (out) => records.writeSetDataRequest(out, record),
    );
    if (reply !== null) op.stat = readStat(reply.body);
  }

  async #create(kind: Operation["kind"], path: string, flags: number): Promise<void> {
    const value = this.#fresh();
    const op = this.#op(kind, path, value);
    const record = { path, data: encoder.encode(value), acl: [...OPEN_ACL], flags };
    const reply = await this.#ask(
      op,
      OpCode.create,
      (out) => records.writeCreateRequest(out, record),
    );
    if (reply !== null) op.made = records.readCreateResponse(reply.body).path;
  }

  async #delete(): Promise<void> {
    const own = this.ops.filter((op) => op.kind === "create" && op.outcome === "ok");
    if (own.length === 0) return;
    const { path } = this.#random.pick(own);
    const op = this.#op("delete", path, null);
    await this.#ask(
      op,
      OpCode.delete,
      (out) => records.writeDeleteRequest(out, { path, version: -1 }),
    );
  }

  /** Writes a register and creates a node, both or neither. */
  async #multi(path: string): Promise<void> {
    const value = this.#fresh();
    const made = `/n/m${this.number}-${this.ops.length}`;
    const op = this.#op("multi", path, value);
    const parts = [
      part.create(made, encoder.encode(value)),
      part.set(path, encoder.encode(value)),
      part.check("/n", this.#random.below(3) === 0 ? 99 : -1),
    ];
    op.made = made;
    const reply = await this.#ask(op, OpCode.multi, (out) => writeMultiRequest(out, parts));
    if (reply === null) return;
    const set = readMultiResponse(reply.body).parts[1];
    if (set?.kind === "setData") op.stat = set.record.stat;
    else {
      op.outcome = "error";
      op.err = ErrorCode.BADVERSION;
    }
  }

  async #get(path: string, afterSync: number | null): Promise<void> {
    const op = this.#op("get", path, null, afterSync);
    const watch = this.#random.below(4) === 0;
    const client = this.#client;
    await this.#ask(
      op,
      OpCode.getData,
      (out) => records.writeGetDataRequest(out, { path, watch }),
      (reply) => {
        if (reply.lost || reply.err !== 0 || client !== this.#client) return;
        const { data, stat } = records.readGetDataResponse(reply.body);
        op.value = decoder.decode(data ?? new Uint8Array(0));
        op.stat = stat;
        this.#watched(path, stat.mzxid, watch);
      },
    );
  }

  #watched(path: string, mzxid: Zxid, isArmed: boolean): void {
    const armed = this.#watches.get(path);
    if (armed !== undefined && mzxid > armed) {
      this.#wrong(`read ${path} as of ${mzxid} before the watch set at ${armed} fired`);
    }
    if (!isArmed) return;
    this.#watches.set(path, mzxid);
    this.#client.session.arm("data", path);
  }

  async #sync(path: string): Promise<void> {
    const { seat } = this.#at;
    const isPromise = !await this.#made.isJavaLeader(seat.sid);
    if (this.#at.seat !== seat || !this.#client.session.isUsable) return;
    const op = this.#op("sync", path, null);
    const reply = await this.#ask(
      op,
      OpCode.sync,
      (out) => records.writeSyncRequest(out, { path }),
    );
    const { session } = this.#client;
    if (reply === null || !session.isUsable || session.id !== op.session) return;
    if (!isPromise) this.unpromised += 1;
    await this.#get(path, isPromise ? op.began : null);
  }
}
