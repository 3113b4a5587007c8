// Turns a request into a txn: zxid, header, body, digest. The leader or a standalone server does
// this one request at a time, in order of arrival. A refusal takes a zxid too: it is an error txn
// (client.md 3.8).
//
// Must agree with PrepRequestProcessor, with two differences (client.md 11): a request that cannot
// be decoded takes a new zxid, and a txn that would halt other servers is never proposed.

import { isFault } from "../../base/errors.ts";
import { hex, type Zxid } from "../../base/ids.ts";
import type { Instant } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import { Input } from "../../codec/bytes/input.ts";
import type { AuthOptions } from "../auth/mod.ts";
import {
  readCreateRequest,
  readCreateTTLRequest,
  readDeleteContainerRequest,
  readDeleteRequest,
  readReconfigRequest,
  readSetACLRequest,
  readSetDataRequest,
} from "../../codec/records/client.ts";
import { readCreateSessionTxn, type TxnDigest, type TxnHeader } from "../../codec/records/txn.ts";
import { decodeText } from "../../codec/bytes/input.ts";
import type { OwnerOptions } from "../tree/owner.ts";
import type { Tree } from "../tree/tree.ts";
import { ErrorCode, MOVE_XID, OpCode, opName } from "../../codec/txn/opcodes.ts";
import {
  DIGEST_VERSION,
  makeTxn,
  type Txn,
  type TxnBody,
  type TxnPart,
} from "../../codec/txn/txn.ts";
import { type Limits, WIDE_LIMITS } from "./limits.ts";
import { type MultiOp, readMultiOps } from "./multi_ops.ts";
import { addsData } from "./op_kinds.ts";
import { Outstanding } from "./outstanding.ts";
import { type CreateAsk, OpPreparer, type Preparing, type Refused } from "./prepare_op.ts";
import { QuotaGuard } from "./quota_guard.ts";
import { LOCAL, type ReconfigPlanner, REFUSAL, type Request } from "./request.ts";
import type { SessionTracker } from "./sessions.ts";
import type { Meters } from "./stats.ts";
import { Usage } from "./usage.ts";
import { WriteRoom } from "./write_room.ts";

export interface PrepareOptions {
  readonly auth: AuthOptions;
  readonly owners: OwnerOptions;
  /** Tree digests in txns (`digest.enabled`). */
  readonly digests: boolean;
  /** `closeSessionTxn.enabled`: a closeSession lists what it deletes. */
  readonly closeSessionPaths: boolean;
  /** Other servers, maybe Java's, apply these txns too: what would halt them is refused. */
  readonly othersApply: boolean;
  readonly enforceQuota: boolean;
  /** False: the disk is nearly full, and requests that add data are refused. */
  readonly hasSpace?: () => boolean;
  /** Called with the path of each refusal by a hard quota. */
  readonly quotaExceeded: (path: string) => void;
  readonly reconfigEnabled: boolean;
  /** Null on a standalone server. */
  readonly reconfig: ReconfigPlanner | null;
  /** Longest string or buffer that is accepted inside a request. */
  readonly recordLimit: number;
  readonly limits?: Limits;
  /** What the connections and local sessions of this server need. */
  readonly ownBytes?: () => number;
  readonly meters?: Meters;
}

const CONFIG_PATH = "/zookeeper/config";
const NO_TTL = -1n;
const encoder = new TextEncoder();
/**
 * The most bytes that one character of a path needs in a txn: up to three as UTF-8, and a share of
 * the path's length field.
 */
const BYTES_PER_UNIT = 4;
/**
 * Requests above this share of the limit may become txns above it: text that is not UTF-8 grows to
 * three times its length, and the ids that replace `auth` in access lists may take half of the limit.
 */
const GROWTH_MAX = 8;

export class Prepare {
  /** The zxid that the next call of {@link prepare} uses. A new leader sets it. */
  nextZxid: Zxid;
  readonly outstanding: Outstanding;
  readonly room: WriteRoom;
  readonly #sessions: SessionTracker;
  readonly #options: PrepareOptions;
  readonly #ops: OpPreparer;
  readonly #quota: QuotaGuard;
  readonly #note: Trace["note"];
  readonly #input: Input;
  /** The time of the last txn, in both forms. Many txns have the same. */
  #wall = 0;
  #time = 0n;

  constructor(
    tree: Tree,
    sessions: SessionTracker,
    options: PrepareOptions,
    note: Trace["note"],
  ) {
    this.#sessions = sessions;
    this.#options = options;
    this.#note = note;
    this.nextZxid = tree.lastZxid + 1n;
    this.outstanding = new Outstanding(tree, options.digests, options.meters);
    this.#quota = new QuotaGuard(tree, options.enforceQuota, note, options.quotaExceeded);
    const { limits = WIDE_LIMITS, ownBytes } = options;
    const usage = new Usage(tree, limits, ownBytes);
    this.room = new WriteRoom(tree, this.outstanding, limits, usage, note);
    this.#ops = new OpPreparer(this.outstanding, sessions, options, this.#quota, this.room);
    this.#input = new Input(new Uint8Array(0), 0, 0, options.recordLimit);
  }

  /**
   * Makes the txn of a request: always exactly one, with the next zxid. A refusal is an error txn.
   * `now.wall` is the time of the txn, `now.mono` starts a new session's clock. `limit`: the most
   * bytes that the txn may have.
   */
  prepare(request: Request, now: Instant, limit: number = this.#options.recordLimit): Txn {
    this.#input.limit = Math.max(limit, request.body.length);
    const zxid = this.nextZxid;
    this.nextZxid = zxid + 1n;
    this.#quota.now = now.mono;
    this.room.now = now.mono;
    if (now.wall !== this.#wall) {
      this.#wall = now.wall;
      this.#time = BigInt(Math.floor(now.wall));
    }
    const time = this.#time;
    const txn: Preparing = {
      zxid,
      time,
      sessionId: request.sessionId,
      auth: request.auth,
      owner: request.owner,
      authBytes: 0,
    };
    const mayGrow = GROWTH_MAX * request.body.length > limit;
    if (mayGrow) this.outstanding.begin();
    const made = this.#lacksSpace(request.op)
      ? ErrorCode.SYSTEMERROR // every client knows this code
      : this.#decoded(request, txn, now);
    const { sessionId: clientId, cxid, op: type } = request;
    const header = { clientId, cxid, zxid, time, type };
    let ready = typeof made === "number"
      ? errorTxn(header, made)
      : makeTxn(header, made, this.#digest());
    if (mayGrow && ready.bytes.length > limit) {
      this.outstanding.undo();
      ready = errorTxn(header, ErrorCode.BADARGUMENTS);
    }
    this.outstanding.keep();
    this.room.prepared(ready);
    return ready;
  }

  /** The txn with this zxid is in the tree: forgets outstanding changes up to it. */
  applied(zxid: Zxid): void {
    this.outstanding.applied(zxid);
    this.room.applied(zxid);
  }

  #lacksSpace(op: number): boolean {
    return addsData(op) && this.#options.hasSpace?.() === false;
  }

  #digest(): TxnDigest | null {
    if (!this.#options.digests) return null;
    return { version: DIGEST_VERSION, treeDigest: this.outstanding.treeDigest() };
  }

  #decoded(request: Request, txn: Preparing, now: Instant): TxnBody | Refused {
    try {
      return this.#body(request, txn, now);
    } catch (fault) {
      if (!isFault(fault)) throw fault;
      this.#note("warn", "server", `cannot decode a request: ${fault.message}`, {
        session: hex(request.sessionId),
        op: opName(request.op),
        bytes: request.body.length,
      });
      return ErrorCode.MARSHALLINGERROR;
    }
  }

  #body(request: Request, txn: Preparing, now: Instant): TxnBody | Refused {
    const input = this.#input.reset(request.body);
    switch (request.op) {
      case OpCode.setData: {
        const { path, data, version } = readSetDataRequest(input);
        return this.#ops.setData(txn, path, data, version);
      }
      case OpCode.create:
      case OpCode.create2:
      case OpCode.createContainer: {
        const { path, data, acl, flags } = readCreateRequest(input);
        return this.#ops.create(txn, { op: request.op, path, data, acl, flags, ttl: NO_TTL });
      }
      case OpCode.createTTL:
        return this.#ops.create(txn, { op: request.op, ...readCreateTTLRequest(input) });
      case OpCode.delete: {
        const { path, version } = readDeleteRequest(input);
        return this.#ops.delete(txn, path, version);
      }
      case OpCode.setACL: {
        const { path, acl, version } = readSetACLRequest(input);
        return this.#ops.setACL(txn, path, acl, version);
      }
      case OpCode.multi: {
        const ops = readMultiOps(input);
        if (ops.some(({ type }) => this.#lacksSpace(type))) return ErrorCode.SYSTEMERROR;
        return this.#multi(txn, ops);
      }
      case OpCode.createSession:
        return this.#createSession(request, readCreateSessionTxn(input).timeOut, now);
      case OpCode.closeSession:
        return this.#closeSession(txn);
      case OpCode.reconfig:
        return this.#reconfig(txn, input);
      case OpCode.deleteContainer:
        return this.#deleteContainer(request, txn, input);
      case OpCode.error:
        if (request.body.length === REFUSAL.body.length) return ErrorCode.SESSIONMOVED;
        if (request.cxid !== MOVE_XID) return ErrorCode.UNIMPLEMENTED;
        // Not earlier: a session that comes back would let a waiting write of its old owner pass.
        this.#sessions.setOwner(request.sessionId, request.owner);
        return ErrorCode.OK;
      default:
        return ErrorCode.UNIMPLEMENTED; // a check outside a multi, or not a write
    }
  }

  /** All parts share zxid and time. After the first refusal no change of the txn remains. */
  #multi(txn: Preparing, ops: readonly MultiOp[]): TxnBody | Refused {
    const parts: TxnPart[] = [];
    let refused = false;
    this.outstanding.begin();
    for (const op of ops) {
      const made = refused ? ErrorCode.RUNTIMEINCONSISTENCY : this.#part(txn, op);
      if (typeof made !== "number") {
        parts.push({ type: op.type, body: made });
        continue;
      }
      parts.push({ type: OpCode.error, body: { kind: "error", record: { err: made } } });
      if (!refused) this.outstanding.undo();
      refused = true;
    }
    return { kind: "multi", parts };
  }

  #part(txn: Preparing, op: MultiOp): TxnBody | Refused {
    switch (op.kind) {
      case "create":
        return this.#ops.create(txn, createAsk(op));
      case "delete":
        return this.#ops.delete(txn, op.path, op.version);
      case "setData":
        return this.#ops.setData(txn, op.path, op.data, op.version);
      case "check":
        return this.#ops.check(txn, op.path, op.version);
    }
  }

  /** The leader knows the session from now on, other servers when they apply the txn. */
  #createSession(request: Request, timeOut: number, now: Instant): TxnBody {
    this.#sessions.track(request.sessionId, timeOut, now.mono);
    this.#sessions.setOwner(request.sessionId, request.owner);
    return { kind: "createSession", record: { timeOut } };
  }

  /** No session check: this is the session's last request, and any server may send it. */
  #closeSession(txn: Preparing): TxnBody {
    const { closeSessionPaths, recordLimit } = this.#options;
    // Followers would all lose their link over a list that they cannot read (H-L18). Each of them
    // knows the paths itself.
    const lengthMax = closeSessionPaths ? recordLimit / BYTES_PER_UNIT : -1;
    const paths = this.#ops.closeSession(txn, lengthMax);
    this.#sessions.setClosing(txn.sessionId);
    return { kind: "closeSession", paths };
  }

  #reconfig(txn: Preparing, input: Input): TxnBody | Refused {
    const asked = readReconfigRequest(input);
    if (!this.#options.reconfigEnabled) return ErrorCode.RECONFIGDISABLED;
    const session = this.#ops.checkSession(txn);
    if (session !== 0) return session;
    if (this.#options.reconfig === null) return ErrorCode.UNIMPLEMENTED;
    const plan = this.#options.reconfig.plan(asked, txn.zxid);
    if ("err" in plan) return plan.err;
    return this.#ops.reconfig(txn, CONFIG_PATH, encoder.encode(plan.config));
  }

  /**
   * Only our own reaper may ask for this. A client could delete any znode with it (client.md 11).
   */
  #deleteContainer(request: Request, txn: Preparing, input: Input): TxnBody | Refused {
    if (request.owner !== LOCAL || request.sessionId !== 0n) return ErrorCode.UNIMPLEMENTED;
    const path = readDeleteContainerRequest(input).path;
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    return this.#ops.deleteContainer(txn, decodeText(path, 0, path.length));
  }
}

function createAsk(op: MultiOp & { readonly kind: "create" }): CreateAsk {
  const { type, path, data, acl, flags, ttl } = op;
  return { op: type, path, data, acl, flags, ttl };
}

const errorTxn = (header: TxnHeader, err: number): Txn =>
  makeTxn({ ...header, type: OpCode.error }, { kind: "error", record: { err } }, null);
