// A complete standalone server without sockets, disk or time. Connections are arrays of bytes, the
// test moves the clock, and the log is durable at once or when the test says so.

import { Buffer } from "node:buffer";
import { Input } from "../../../lib/codec/bytes/input.ts";
import { Output } from "../../../lib/codec/bytes/output.ts";
import { DEFAULT_AUTH, Perm } from "../../../lib/server/auth/mod.ts";
import type { ACL, Id } from "../../../lib/codec/records/data.ts";
import * as records from "../../../lib/codec/records/client.ts";
import type { Connection } from "../../../lib/server/requests/connection.ts";
import { type Limits, WIDE_LIMITS } from "../../../lib/server/requests/limits.ts";
import type { ServerOptions } from "../../../lib/server/requests/options.ts";
import { defaultServerOptions } from "./options.ts";
import { ManualTurns } from "./turns.ts";
import type { Allowances } from "../../../lib/server/requests/turns.ts";
import { passwordOf, SessionIds } from "../../../lib/server/requests/passwords.ts";
import { Prepare, type PrepareOptions } from "../../../lib/server/requests/prepare.ts";
import type { ClientConn } from "../../../lib/server/requests/request.ts";
import { Server } from "../../../lib/server/requests/server.ts";
import { SessionTracker } from "../../../lib/server/requests/sessions.ts";
import { Standalone } from "../../../lib/server/requests/standalone.ts";
import { type Meters, NO_METERS } from "../../../lib/server/requests/stats.ts";
import { Tree } from "../../../lib/server/tree/tree.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { decodeTxn, type Txn } from "../../../lib/codec/txn/txn.ts";
import {
  parseReply,
  readConnectResponse,
  type ReplyFrame,
  writeConnectRequest,
} from "../../../lib/codec/wire/client.ts";

export const OPEN: ACL[] = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
export const TICK = 1000;

/** A create with an id of this length. 0xff is not valid UTF-8, and becomes three bytes each. */
export function writeCreateFor(out: Output, path: string, length: number, filler: number): void {
  const id = Buffer.alloc(length, filler);
  id.write("u:"); // a digest id needs two parts
  out.ustring(path);
  out.int(-1);
  out.int(1);
  out.int(Perm.ALL);
  out.ustring("digest");
  out.buffer(id);
  out.int(0);
}
/** If more than this is queued, the fake socket reports later that it has room again. */
const ROOMY = 1 << 20;

export interface FakeOptions {
  readonly server?: Partial<ServerOptions>;
  readonly prepare?: Partial<PrepareOptions>;
  /** False: txns are not durable until {@link FakeServer.flush}. */
  readonly instant?: boolean;
  readonly extendedTypes?: boolean;
  /** True: committed txns are the same objects as the proposed ones, as on a leader. */
  readonly kept?: boolean;
  readonly limits?: Partial<Limits>;
  readonly allowances?: Allowances;
  readonly meters?: Meters;
  readonly noted?: (note: object) => void;
}

interface Home {
  readonly server: Server;
  readonly turns: ManualTurns;
}

/** Ends the turn, and runs the further ones that it has made due. */
export function endTurn({ server, turns }: Home): void {
  server.flushTurn();
  if (turns.isAutomatic) turns.settle();
}

export class FakeServer {
  /** Hears of each new one (story.ts). */
  static made: ((world: FakeServer) => void) | null = null;
  mono = 1_000_000;
  wall = 1_700_000_000_000;
  readonly tree: Tree;
  readonly tracker: SessionTracker;
  readonly prepare: Prepare;
  readonly server: Server;
  readonly standalone: Standalone;
  readonly turns: ManualTurns;
  /** The server's own. A test may change them. */
  readonly limits: Limits;
  readonly log: Txn[] = [];
  readonly notes: string[] = [];
  /** One for each note. */
  readonly details: Record<string, unknown>[] = [];
  readonly #instant: boolean;

  constructor(options: FakeOptions = {}) {
    const note = (level: string, area: string, text: string, detail = {}) => {
      options.noted?.({ level, area, text, detail });
      this.notes.push(text);
      this.details.push(detail);
    };
    const owners = { extendedTypes: options.extendedTypes ?? false, emulate353Ttl: false };
    const limits = this.limits = { ...WIDE_LIMITS, ...options.limits };
    this.#instant = options.instant ?? true;
    this.tree = new Tree({ digest: true, ...owners, note });
    this.tracker = new SessionTracker(TICK, this.mono);
    this.prepare = new Prepare(
      this.tree,
      this.tracker,
      {
        auth: DEFAULT_AUTH,
        owners,
        digests: true,
        closeSessionPaths: true,
        othersApply: false,
        enforceQuota: false,
        quotaExceeded: () => {},
        reconfigEnabled: false,
        reconfig: null,
        recordLimit: 1 << 21,
        limits,
        ownBytes: () => this.server.ownBytes,
        ...options.prepare,
      },
      note,
    );
    this.standalone = new Standalone({
      prepare: this.prepare,
      append: (txn) => {
        this.log.push(txn);
        if (this.#instant) this.standalone.durable(txn.header.zxid);
      },
      // A txn from a log is decoded again.
      committed: (txn) =>
        this.server.committed(options.kept === true ? txn : decodeTxn(txn.bytes.slice())),
      now: () => ({ mono: this.mono, wall: this.wall }),
    });
    this.turns = new ManualTurns(
      () => this.mono,
      () => this.server.flushTurn(),
      options.allowances,
    );
    this.server = new Server({
      turns: this.turns,
      tree: this.tree,
      backend: this.standalone,
      options: { ...defaultServerOptions(DEFAULT_AUTH, TICK), ...options.server },
      tracker: this.tracker,
      limits,
      local: options.server?.localSessions ? new SessionTracker(TICK, this.mono) : null,
      ids: new SessionIds(this.wall, 1),
      random: { below: () => 0, bytes: (n) => new Uint8Array(n) },
      meters: options.meters ?? NO_METERS,
      now: () => ({ mono: this.mono, wall: this.wall }),
      note,
      word: (word, mask) => `${word}${mask === null ? "" : ` ${mask}`}\n`,
    });
    FakeServer.made?.(this);
  }

  /** Makes everything that was appended durable. */
  flush(): void {
    const last = this.log.at(-1);
    if (last !== undefined) this.standalone.durable(last.header.zxid);
    endTurn(this);
  }

  /** Advances the time in steps of a tick. */
  pass(ms: number): void {
    for (let left = ms; left > 0; left -= TICK) {
      this.mono += Math.min(left, TICK);
      this.wall += Math.min(left, TICK);
      this.server.tick();
      endTurn(this);
    }
  }

  /** A connection that was accepted and has sent nothing. */
  dial(host = "127.0.0.1", isEncrypted = false): FakeClient {
    return new FakeClient(this, host, isEncrypted);
  }

  /** A client with a session. Makes pending txns durable for that. */
  connect(timeoutMs = 10_000, host?: string, isEncrypted = false): FakeClient {
    const client = this.dial(host, isEncrypted);
    client.connect(timeoutMs);
    if (client.sessionId === 0n && !client.isClosed) {
      this.flush();
      client.welcome();
    }
    return client;
  }
}

export class FakeClient implements ClientConn {
  readonly host: string;
  readonly port = 40_000;
  readonly secure = false;
  readonly isEncrypted: boolean;
  readonly ids: readonly Id[] = [];
  sessionId = 0n;
  timeoutMs = 0;
  isClosed = false;
  isHeld = false;
  isReset = false;
  writes = 0;
  queued = 0;
  conn: Connection | null = null;
  readonly home: Home;
  readonly #received: Uint8Array[] = [];
  /** Unanswered requests. */
  readonly #asked: { xid: number; op: number }[] = [];
  #xid = 0;

  constructor(home: Home, host: string, isEncrypted = false) {
    this.home = home;
    this.isEncrypted = isEncrypted;
    this.host = host;
    this.conn = home.server.accept(this);
    this.isClosed = this.conn === null;
  }

  // The interface that the server uses.
  send(bytes: Uint8Array): boolean {
    this.writes += 1;
    this.#received.push(bytes);
    return this.queued <= ROOMY;
  }
  close(): void {
    this.isClosed = true;
    if (this.conn !== null) this.home.server.closed(this.conn);
  }
  abort(): void {
    this.isReset = true;
  }
  hold(on: boolean): void {
    this.isHeld = on;
  }

  /** Sends raw bytes and ends the turn. */
  raw(bytes: Uint8Array): void {
    if (this.conn !== null) this.home.server.bytes(this.conn, bytes);
    endTurn(this.home);
  }

  /** Returns all bytes received since the last call. */
  take(): Uint8Array {
    const all = Buffer.concat(this.#received.splice(0));
    return new Uint8Array(all);
  }

  connect(
    timeoutMs: number,
    session: {
      id?: bigint;
      password?: Uint8Array | null;
      seen?: bigint;
      readOnly?: boolean | null;
    } = {},
  ): void {
    const out = new Output();
    const at = out.reserve();
    writeConnectRequest(out, {
      protocolVersion: 0,
      lastZxidSeen: session.seen ?? 0n,
      timeOut: timeoutMs,
      sessionId: session.id ?? 0n,
      passwd: session.password === undefined ? passwordOf(session.id ?? 0n) : session.password,
    }, session.readOnly ?? null);
    out.patchLength(at);
    this.raw(out.take());
    if (!this.isClosed || this.#received.length > 0) this.welcome();
  }

  /** Reads the connect response if it has arrived. */
  welcome(): boolean {
    const bytes = this.take();
    if (bytes.length === 0) return false;
    const input = new Input(bytes);
    const length = input.int();
    const end = input.at + length;
    input.end = end;
    const { response } = readConnectResponse(input);
    this.sessionId = response.sessionId;
    this.timeoutMs = response.timeOut;
    if (end < bytes.length) this.#received.push(bytes.subarray(end));
    return true;
  }

  /** A request frame with the body that `write` writes. */
  static frame(xid: number, op: number, write: (out: Output) => void): Uint8Array {
    const out = new Output();
    const at = out.reserve();
    out.int(xid);
    out.int(op);
    write(out);
    out.patchLength(at);
    return out.take();
  }

  /** Sends a request without waiting. With `later`, several go out in one chunk. */
  ask(op: number, write: (out: Output) => void, xid = ++this.#xid): void {
    this.#asked.push({ xid, op });
    this.raw(FakeClient.frame(xid, op, write));
  }

  /** Decodes the frames received so far, including watch events. */
  replies(): ReplyFrame[] {
    const bytes = this.take();
    const frames: ReplyFrame[] = [];
    for (let at = 0; at < bytes.length;) {
      const length = new DataView(bytes.buffer, bytes.byteOffset).getInt32(at);
      const frame = bytes.slice(at + 4, at + 4 + length);
      at += 4 + length;
      const xid = new DataView(frame.buffer).getInt32(0);
      const op = xid === -1 ? null : this.#asked.shift()?.op ?? null;
      frames.push(parseReply(frame, op));
    }
    return frames;
  }

  /** Sends a request and returns its only reply: error code and body. */
  call(op: number, write: (out: Output) => void): { err: number; record: unknown; zxid: bigint } {
    this.ask(op, write);
    const replies = this.replies().filter((reply) => reply.kind === "reply");
    if (replies.length !== 1) throw new Error(`${replies.length} replies`);
    const [{ header, body }] = replies;
    const record = body?.kind === "record"
      ? body.record
      : body?.kind === "multi"
      ? body.multi.parts
      : null;
    return { err: header.err, record, zxid: header.zxid };
  }

  create(path: string | null, data = "", flags = 0, acl: ACL[] | null = OPEN, op = 1): number {
    return this.call(
      op,
      (out) => records.writeCreateRequest(out, { path, data: Buffer.from(data), acl, flags }),
    ).err;
  }
  createTtl(path: string, flags: number, ttl: bigint): number {
    return this.call(
      OpCode.createTTL,
      (out) => records.writeCreateTTLRequest(out, { path, data: null, acl: OPEN, flags, ttl }),
    ).err;
  }
  delete(path: string, version = -1): number {
    return this.call(OpCode.delete, (out) => records.writeDeleteRequest(out, { path, version }))
      .err;
  }
  set(path: string | null, data: string, version = -1): number {
    return this.call(
      OpCode.setData,
      (out) => records.writeSetDataRequest(out, { path, data: Buffer.from(data), version }),
    ).err;
  }
  setAcl(path: string, acl: ACL[] | null, version = -1): number {
    return this.call(
      OpCode.setACL,
      (out) => records.writeSetACLRequest(out, { path, acl, version }),
    ).err;
  }
  /** Sends a read with a path and a watch flag. */
  read(op: number, path: string | null, watch = false): { err: number; record: unknown } {
    return this.call(op, (out) => {
      out.ustring(path);
      out.boolean(watch);
    });
  }
}
