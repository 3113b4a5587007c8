// A writer of the crash tests. It keeps several operations in progress over one session, records
// which were acknowledged with which zxid, and then compares that with the state of the server.

import assert from "node:assert/strict";
import type { Address } from "../../../lib/base/address.ts";
import { OPEN_ACL, ZkClient, ZkError } from "../../../lib/client/client.ts";
import type { Reply } from "../../../lib/client/session.ts";
import type { Output } from "../../../lib/codec/bytes/output.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import * as records from "../../../lib/codec/records/client.ts";
import { ErrorCode, OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { readMultiResponse, writeMultiRequest } from "../../../lib/codec/wire/multi.ts";
import { type CrashOp, decoded, drawOp, encoded, partsOf, WriterState } from "./model.ts";
import { fourTimes } from "../until.ts";
import { SeededRandom } from "../data/store_kit.ts";

/** What happens to a writer's session when its server was killed. */
export type SessionHabit =
  /** The client reconnects, and the session must still exist. */
  | "returns"
  /** The same, but the session is closed now and then, also with operations in progress. */
  | "closes"
  /** The client never returns, so the server must expire the session. */
  | "abandons";

const SENT_MAX = 12;
const TIMEOUT = { returns: 60_000, closes: 60_000, abandons: 8_000 } as const;

export class CrashWriter {
  readonly folder: string;
  readonly habit: SessionHabit;
  /** Zxids of acknowledged writes, and the number of these writes. */
  readonly zxids: bigint[] = [];
  acknowledged = 0;
  /** Sessions whose ephemerals may be deleted at any time. */
  readonly gone = new Set<bigint>();
  readonly #at: Address;
  readonly #random: SeededRandom;
  #client: ZkClient | null = null;
  /** The state after all acknowledged operations, and after those in progress. */
  #acked = new WriterState();
  #sent = new WriterState();
  #underWay: CrashOp[] = [];
  #serial = 0;
  #isWriting = false;
  #isClosing = false;
  /** A close was in progress at the kill, and the nodes do not show whether it was executed. */
  #mayBeClosed = false;
  #failure: Error | null = null;

  constructor(name: string, habit: SessionHabit, at: Address, seed: number) {
    this.folder = `/${name}`;
    this.habit = habit;
    this.#at = at;
    this.#random = new SeededRandom(seed);
  }

  /** Creates the folder; called once. */
  async prepare(): Promise<void> {
    const client = await this.#connected();
    await client?.create(this.folder, encoded("folder"));
  }

  /**
   * Writes until {@link stop} or until the link breaks. A closed session is replaced by a new one.
   */
  async write(): Promise<void> {
    this.#isWriting = true;
    try {
      while (this.#isWriting) {
        const client = await this.#connected();
        if (client !== null) await this.#writeBy(client);
      }
    } catch (error) {
      this.#failed(`no session: ${error}`);
    }
  }

  async #writeBy(client: ZkClient): Promise<void> {
    while (this.#isWriting && this.#client === client) {
      // A request without a link waits for one, and would be sent after the restart.
      const isRoom = (): boolean => !this.#isClosing && this.#underWay.length < SENT_MAX;
      while (this.#isWriting && client.session.isUsable && isRoom()) this.#send(client);
      await new Promise((go) => setImmediate(go));
    }
  }

  #failed(why: string): void {
    this.#failure ??= new Error(`${this.folder}: ${why}`);
    this.stop();
  }

  stop(): void {
    this.#isWriting = false;
  }

  /**
   * Has stopped writing. A server that is stopped for seconds also costs a short session its link.
   */
  get hasStopped(): boolean {
    return !this.#isWriting;
  }

  /** Has no link, so no reply to earlier requests can arrive. */
  get isCutOff(): boolean {
    return this.#client === null || !this.#client.session.isUsable;
  }

  /** The server was killed: operations in progress get no reply. */
  lost(): void {
    this.stop();
    if (this.#failure !== null) throw this.#failure;
    const client = this.#client;
    if (client !== null && this.habit === "abandons") this.#drop();
  }

  /**
   * Compares with the state of a server, which shows which operations in progress were executed.
   * Returns their number.
   */
  compare(found: WriterState): number {
    found.forget(this.gone);
    const reasons: string[] = [];
    for (let done = 0;; done++) {
      const why = this.#acked.differsFrom(found, this.gone);
      if (why === null) {
        this.#acked.forget(this.gone);
        this.#sent = this.#acked.copy();
        const isClosed = this.#underWay.slice(0, done).some(({ kind }) => kind === "close");
        this.#mayBeClosed = !isClosed && this.#showsNoClose(found, this.#underWay.slice(done));
        this.#underWay = [];
        this.#isClosing = false;
        if (isClosed) this.#drop();
        return done;
      }
      reasons.push(`after ${done} of those in progress: ${why}`);
      const next = this.#underWay[done];
      assert.ok(
        next !== undefined,
        `${this.folder} differs from what was acknowledged\n${reasons.join("\n")}\n` +
          `sessions that may have ended: ${[...this.gone].map((id) => `0x${id.toString(16)}`)}`,
      );
      this.#acked.apply(next);
    }
  }

  /** Whether the session may have been closed by `rest`. Without ephemerals, no node shows it. */
  #showsNoClose(found: WriterState, rest: readonly CrashOp[]): boolean {
    if (!rest.some(({ kind }) => kind === "close")) return false;
    const after = this.#acked.copy();
    for (const op of rest) after.apply(op);
    return after.differsFrom(found, this.gone) === null;
  }

  /**
   * The session that was open at the kill must still exist, or must have ended, depending on the
   * habit.
   */
  async comeBack(): Promise<void> {
    const client = this.#client;
    if (client === null) return;
    const session = client.sessionId;
    const isBack = await client.connected().then(() => true, (error: unknown) => {
      if (!this.#mayBeClosed) throw new Error(`${this.folder}: the session has ended: ${error}`);
      return false;
    });
    if (!isBack) return this.#drop();
    if (session === 0n) return; // the server was killed before it created one
    assert.equal(client.sessionId, session, `${this.folder}: the session is not the same`);
  }

  /** Closes everything. */
  leave(): void {
    this.stop();
    this.#drop();
  }

  #drop(): void {
    this.#client?.abandon();
    this.#client = null;
  }

  /** Null when the client was closed in the meantime. */
  async #connected(): Promise<ZkClient | null> {
    const client = this.#client ??= new ZkClient(new HostNetwork(), new HostClock(), {
      servers: fourTimes(this.#at),
      timeoutMs: TIMEOUT[this.habit],
      retryMs: 20,
    });
    await client.connected().catch((error: unknown) => {
      if (this.#client === client) throw error;
    });
    return this.#client === client ? client : null;
  }

  #send(client: ZkClient): void {
    const owner = client.sessionId;
    // It will have expired before the next comparison; a client forgets the id of an expired
    // session.
    if (this.habit === "abandons") this.gone.add(owner);
    this.#serial += 1;
    const isEnd = this.habit === "closes" && this.#random.below(150) === 0;
    const op: CrashOp = isEnd
      ? { kind: "close" }
      : drawOp(this.#random, this.#sent, this.#serial, owner);
    this.#isClosing = isEnd;
    this.#sent.apply(op);
    this.#underWay.push(op);
    const { code, path, write, check } = this.#asked(op);
    const answered = (reply: Reply): void => {
      check?.(reply);
      this.#acknowledged(op, reply.zxid);
    };
    client.ask(code, path, write).then(answered).catch((error: unknown) => {
      if (error instanceof ZkError && error.code === ErrorCode.CONNECTIONLOSS) return this.stop();
      this.#failed(`${JSON.stringify(op, replacer)}: ${error}`);
    });
  }

  #acknowledged(op: CrashOp, zxid: bigint): void {
    const first = this.#underWay.shift();
    assert.equal(first, op, "replies arrive in the order of the requests");
    this.#acked.apply(op);
    this.acknowledged += 1;
    this.zxids.push(zxid);
    if (op.kind !== "close") return;
    this.#isClosing = false;
    this.#drop();
  }

  #asked(op: CrashOp): Asked {
    const { folder } = this;
    const path = "name" in op ? `${folder}/${op.name}` : folder;
    switch (op.kind) {
      case "create":
      case "sequential": {
        const flags = op.kind === "sequential" ? SEQUENTIAL : op.owner === 0n ? 0 : EPHEMERAL;
        const record = {
          path: flags === SEQUENTIAL ? `${folder}/s-` : path,
          data: encoded(op.data),
          acl: [...OPEN_ACL],
          flags,
        };
        return {
          code: OpCode.create,
          path,
          write: (out) => records.writeCreateRequest(out, record),
          check: ({ body }) => assert.equal(records.readCreateResponse(body).path, path),
        };
      }
      case "set": {
        const record = { path, data: encoded(op.data), version: op.version };
        const write = (out: Output): void => records.writeSetDataRequest(out, record);
        return { code: OpCode.setData, path, write };
      }
      case "delete": {
        const record = { path, version: op.version };
        const write = (out: Output): void => records.writeDeleteRequest(out, record);
        return { code: OpCode.delete, path, write };
      }
      case "multi":
      case "refused": {
        const parts = partsOf(folder, op.ops);
        return {
          code: OpCode.multi,
          path: null,
          write: (out) => writeMultiRequest(out, parts),
          check: ({ body }) => {
            const isRefused = readMultiResponse(body).parts.some(({ kind }) => kind === "error");
            assert.equal(isRefused, op.kind === "refused", "whether the multi was refused");
          },
        };
      }
      case "close":
        return { code: OpCode.closeSession, path: null, write: null };
    }
  }
}

/** A request, and what its reply must contain. */
interface Asked {
  readonly code: number;
  readonly path: string | null;
  readonly write: ((out: Output) => void) | null;
  readonly check?: (reply: Reply) => void;
}

const EPHEMERAL = 1;
const SEQUENTIAL = 2;

const replacer = (_key: string, value: unknown): unknown =>
  typeof value === "bigint" ? `0x${value.toString(16)}` : value;

/** Everything below a writer's folder, as a client reads it. */
export async function readFolder(client: ZkClient, folder: string): Promise<WriterState> {
  const state = new WriterState();
  const names = await client.children(folder);
  await Promise.all(names.map(async (name) => {
    try {
      const { data, stat } = await client.get(`${folder}/${name}`);
      const { version, ephemeralOwner } = stat;
      state.nodes.set(name, { data: decoded(data), version, owner: ephemeralOwner });
    } catch (error) {
      // An ephemeral of an abandoned session may be deleted between the two reads. If another node
      // is missing, the comparison reports it.
      if (!(error instanceof ZkError) || error.code !== ErrorCode.NONODE) throw error;
    }
  }));
  const stat = await client.exists(folder);
  assert.ok(stat !== null, `${folder} does not exist`);
  // A client sees the sum of creates and deletes (client.md, Stat.cversion).
  state.creates = (stat.cversion + stat.numChildren) / 2;
  return state;
}
