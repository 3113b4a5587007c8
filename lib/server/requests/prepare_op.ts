// Prepares one write on the leader: makes the checks of client.md 3.7 in their order, then the body
// of the txn and the outstanding changes. It is used for single writes and for parts of a multi. A
// refusal is a number: the error code of the answer.
//
// Must agree with PrepRequestProcessor.pRequest2Txn, but refuses what would halt a server that
// applies it (client.md 11).

import type { Zxid } from "../../base/ids.ts";
import { type AuthOptions, fixup, idsBytes, idsRoom, lacksId, Perm, permits } from "../auth/mod.ts";
import type { ACL, Id, StatPersisted } from "../../codec/records/data.ts";
import {
  CONTAINER_OWNER,
  kindOfOwner,
  type NodeKind,
  type OwnerOptions,
  ttlOwner,
} from "../tree/owner.ts";
import { isFull } from "../tree/high_counters.ts";
import { parentOf, sequenceSuffix, validatePartialPath, validatePath } from "../tree/paths.ts";
import { freshStat } from "../tree/tree.ts";
import { ErrorCode, OpCode } from "../../codec/txn/opcodes.ts";
import type { TxnBody } from "../../codec/txn/txn.ts";
import { isBadQuotaText, isNamelessQuota } from "./hazards.ts";
import type { Found, Outstanding } from "./outstanding.ts";
import type { QuotaGuard } from "./quota_guard.ts";
import { NO_ROOM } from "./refusals.ts";
import type { Owner } from "./request.ts";
import type { SessionTracker } from "./sessions.ts";
import type { WriteRoom } from "./write_room.ts";

/** The error code that a path check or a lookup may return instead of a result. */
export type Refused = number;

/** What one txn is made from; the same for all parts of a multi. */
export interface Preparing {
  readonly zxid: Zxid;
  readonly time: bigint;
  readonly sessionId: bigint;
  readonly auth: readonly Id[];
  readonly owner: Owner;
  /** Bytes that `auth` entries have added to the access lists of the txn so far. */
  authBytes: number;
}

export interface PrepareRules {
  readonly auth: AuthOptions;
  readonly owners: OwnerOptions;
  readonly digests: boolean;
  /** Other servers apply these txns too, and may be Java servers. */
  readonly othersApply: boolean;
  /** Longest string or buffer that every server accepts. A txn must stay below it (H-L18). */
  readonly recordLimit: number;
}

export interface CreateAsk {
  /** 1, 15, 19 or 21: the header type of the txn. */
  readonly op: number;
  readonly path: string | null;
  readonly data: Uint8Array | null;
  readonly acl: readonly ACL[] | null;
  readonly flags: number;
  /** −1 for ops without the field. */
  readonly ttl: bigint;
}

/** The create flags are regular bits only for 0 to 3 and 6 (client.md 4.3). */
export const isSequentialMode = (flags: number): boolean =>
  flags === 2 || flags === 3 || flags === 6;
export const isEphemeralMode = (flags: number): boolean => flags === 1 || flags === 3;
export const isTtlMode = (flags: number): boolean => flags === 5 || flags === 6;
export const isCreateMode = (flags: number): boolean => flags >= 0 && flags <= 6;

const RESERVED = new Set(["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]);

export class OpPreparer {
  readonly #outstanding: Outstanding;
  readonly #rules: PrepareRules;
  readonly #quota: QuotaGuard;
  readonly #room: WriteRoom;
  readonly #sessions: SessionTracker;

  constructor(
    outstanding: Outstanding,
    sessions: SessionTracker,
    rules: PrepareRules,
    quota: QuotaGuard,
    room: WriteRoom,
  ) {
    this.#outstanding = outstanding;
    this.#sessions = sessions;
    this.#rules = rules;
    this.#quota = quota;
    this.#room = room;
  }

  /** 0, SESSIONEXPIRED or SESSIONMOVED. */
  checkSession(txn: Preparing): number {
    return this.#sessions.check(txn.sessionId, txn.owner);
  }

  create(txn: Preparing, ask: CreateAsk): TxnBody | Refused {
    const mode = this.#checkMode(txn, ask);
    if (mode !== 0) return mode;
    if (ask.path === null) return ErrorCode.MARSHALLINGERROR;
    if (validatePartialPath(ask.path) !== null) return ErrorCode.BADARGUMENTS;
    const acl = this.#acl(txn, ask.acl);
    if (typeof acl === "number") return acl;
    const parent = this.#parentOf(ask.path);
    if (parent === null) return ErrorCode.NONODE;
    if (!this.#may(parent, Perm.CREATE, txn)) return ErrorCode.NOAUTH;
    const isNumbered = isSequentialMode(ask.flags);
    // Java repeats the last number, so that a lock has two holders. No library retries this error.
    if (isNumbered && isFull(parent.stat.cversion)) return ErrorCode.BADARGUMENTS;
    const path = isNumbered ? ask.path + sequenceSuffix(parent.stat.cversion) : ask.path;
    if (validatePath(path) !== null || isNamelessQuota(path)) return ErrorCode.BADARGUMENTS;
    if (this.#outstanding.find(path) !== null) return ErrorCode.NODEEXISTS;
    if (this.#kind(parent.stat) === "ephemeral") return ErrorCode.NOCHILDRENFOREPHEMERALS;
    if (this.#isBadQuota(path, ask.data, true)) return ErrorCode.BADARGUMENTS;
    if (this.#quota.refusesCreate(path, ask.data)) return ErrorCode.QUOTAEXCEEDED;
    if (this.#room.refusesCreate(txn.sessionId, acl, isEphemeralMode(ask.flags))) return NO_ROOM;
    return this.#created(txn, ask, path, acl, parent);
  }

  delete(txn: Preparing, path: string | null, version: number): TxnBody | Refused {
    const session = this.checkSession(txn);
    if (session !== 0) return session;
    if (path === null) return ErrorCode.MARSHALLINGERROR;
    if (!isDeletable(path)) return ErrorCode.BADARGUMENTS;
    const parent = this.#parentOf(path);
    if (parent === null) return ErrorCode.NONODE;
    if (!this.#may(parent, Perm.DELETE, txn)) return ErrorCode.NOAUTH;
    const node = this.#outstanding.find(path);
    if (node === null) return ErrorCode.NONODE;
    if (!isVersion(node.stat.version, version)) return ErrorCode.BADVERSION;
    if (node.childCount > 0) return ErrorCode.NOTEMPTY;
    if (isNamelessQuota(path)) return ErrorCode.BADARGUMENTS;
    return this.#deleted(txn, path, parent, node);
  }

  /** The reaper's request: no session, no ACL, no version (client.md 4.10). */
  deleteContainer(txn: Preparing, path: string): TxnBody | Refused {
    if (!isDeletable(path)) return ErrorCode.BADARGUMENTS;
    const node = this.#outstanding.find(path);
    if (node === null) return ErrorCode.NONODE;
    if (node.childCount > 0) return ErrorCode.NOTEMPTY;
    if (this.#kind(node.stat) === "ephemeral") return ErrorCode.BADVERSION;
    if (isNamelessQuota(path)) return ErrorCode.BADARGUMENTS;
    const parent = this.#parentOf(path);
    if (parent === null) return ErrorCode.NONODE;
    return this.#deleted(txn, path, parent, node);
  }

  setData(
    txn: Preparing,
    path: string | null,
    data: Uint8Array | null,
    version: number,
  ): TxnBody | Refused {
    const session = this.checkSession(txn);
    if (session !== 0) return session;
    if (path === null || validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const node = this.#outstanding.find(path);
    if (node === null) return ErrorCode.NONODE;
    if (!this.#may(node, Perm.WRITE, txn)) return ErrorCode.NOAUTH;
    if (this.#isBadQuota(path, data, false)) return ErrorCode.BADARGUMENTS;
    if (this.#quota.refusesSetData(path, node.dataLength, data)) return ErrorCode.QUOTAEXCEEDED;
    if (!isVersion(node.stat.version, version)) return ErrorCode.BADVERSION;
    if (this.#room.refusesData(txn.sessionId, node, data?.length ?? 0)) return NO_ROOM;
    const next = nextVersion(node.stat.version);
    this.#outstanding.setData(txn.zxid, node, data, next, txn.time);
    return { kind: "setData", record: { path, data, version: next } };
  }

  setACL(
    txn: Preparing,
    path: string | null,
    asked: readonly ACL[] | null,
    version: number,
  ): TxnBody | Refused {
    const session = this.checkSession(txn);
    if (session !== 0) return session;
    if (path === null || validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const acl = this.#acl(txn, asked);
    if (typeof acl === "number") return acl;
    const node = this.#outstanding.find(path);
    if (node === null) return ErrorCode.NONODE;
    if (!this.#may(node, Perm.ADMIN, txn)) return ErrorCode.NOAUTH;
    if (!isVersion(node.stat.aversion, version)) return ErrorCode.BADVERSION;
    if (this.#room.refusesAcl(txn.sessionId, node, acl)) return NO_ROOM;
    const next = nextVersion(node.stat.aversion);
    this.#outstanding.setAcl(txn.zxid, node, acl, next);
    return { kind: "setACL", record: { path, acl, version: next } };
  }

  /** Only as a part of a multi. */
  check(txn: Preparing, path: string | null, version: number): TxnBody | Refused {
    const session = this.checkSession(txn);
    if (session !== 0) return session;
    if (path === null || validatePath(path) !== null) return ErrorCode.BADARGUMENTS;
    const node = this.#outstanding.find(path);
    if (node === null) return ErrorCode.NONODE;
    if (!this.#may(node, Perm.READ, txn)) return ErrorCode.NOAUTH;
    if (!isVersion(node.stat.version, version)) return ErrorCode.BADVERSION;
    return { kind: "check", record: { path, version: nextVersion(node.stat.version) } };
  }

  /** Sets the new text of /zookeeper/config. The caller has checked who may do this. */
  reconfig(txn: Preparing, path: string, config: Uint8Array): TxnBody | Refused {
    const node = this.#outstanding.find(path);
    if (node === null) return ErrorCode.NONODE;
    if (!this.#may(node, Perm.WRITE, txn)) return ErrorCode.NOAUTH;
    this.#outstanding.setData(txn.zxid, node, config, -1, txn.time);
    return { kind: "setData", record: { path, data: config, version: -1 } };
  }

  /** Deletes every ephemeral of the session. */
  closeSession(txn: Preparing, lengthMax: number): string[] | null {
    const { paths, parents } = this.#outstanding.end(txn.zxid, txn.sessionId, lengthMax);
    for (const path of this.#rules.digests ? parents : []) {
      const parent = this.#outstanding.find(path);
      if (parent === null) continue;
      // The child count stays: only the digest needs this record (client.md 8.3).
      this.#outstanding.removeChildren(txn.zxid, parent, 0);
    }
    return paths;
  }

  /** Checks 2 to 5 of create: flags, ttl, session. */
  #checkMode(txn: Preparing, ask: CreateAsk): number {
    const { flags, op, ttl } = ask;
    if (!isCreateMode(flags)) return ErrorCode.BADARGUMENTS;
    if (isTtlMode(flags)) {
      if (!this.#rules.owners.extendedTypes) return ErrorCode.UNIMPLEMENTED;
      if (ttlOwner(ttl) === null) return ErrorCode.BADARGUMENTS;
    } else if (ttl >= 0n || op === OpCode.createTTL) {
      return ErrorCode.BADARGUMENTS; // a TTL txn without a TTL halts Java servers (client.md 11)
    }
    // An ephemeral needs a session that every server knows.
    return isEphemeralMode(flags)
      ? this.#sessions.checkGlobal(txn.sessionId, txn.owner)
      : this.checkSession(txn);
  }

  #created(
    txn: Preparing,
    ask: CreateAsk,
    path: string,
    acl: ACL[],
    parent: Found,
  ): TxnBody {
    const { op, data } = ask;
    const { zxid, time } = txn;
    const parentCVersion = (parent.stat.cversion + 1) | 0;
    const ephemeral = isEphemeralMode(ask.flags);
    this.#outstanding.addChild(zxid, parent, parentCVersion);
    const owner = op === OpCode.createContainer
      ? CONTAINER_OWNER
      : op === OpCode.createTTL
      ? ttlOwner(ask.ttl) ?? 0n
      : ephemeral
      ? txn.sessionId
      : 0n;
    this.#outstanding.create(zxid, path, freshStat(zxid, time, owner), acl, data);
    switch (op) {
      case OpCode.createContainer:
        return { kind: "createContainer", record: { path, data, acl, parentCVersion } };
      case OpCode.createTTL:
        return { kind: "createTTL", record: { path, data, acl, parentCVersion, ttl: ask.ttl } };
      default:
        return {
          kind: "create",
          record: { path, data, acl, ephemeral, parentCVersion },
          beforeV34: false,
        };
    }
  }

  #deleted(txn: Preparing, path: string, parent: Found, node: Found): TxnBody {
    this.#outstanding.removeChildren(txn.zxid, parent, 1);
    this.#outstanding.remove(txn.zxid, path, node);
    return { kind: "delete", record: { path } };
  }

  /**
   * The access list as it is stored, or the error. A client can have very many ids, and ask for all
   * of them in each part of a multi. A list that grows beyond what other servers read is refused.
   */
  #acl(txn: Preparing, asked: readonly ACL[] | null): ACL[] | Refused {
    const { auth, recordLimit } = this.#rules;
    const limit = idsRoom(recordLimit);
    const acl = fixup(asked, txn.auth, auth, limit - txn.authBytes);
    if (acl === null) {
      return lacksId(asked, auth) ? ErrorCode.MARSHALLINGERROR : ErrorCode.INVALIDACL;
    }
    if (asked?.some(({ id }) => id.scheme === "auth") !== true) return acl;
    txn.authBytes += idsBytes(acl.map(({ id }) => id));
    return txn.authBytes > limit ? ErrorCode.INVALIDACL : acl;
  }

  /** A standalone server may accept what only old releases cannot read (client.md 4.9). */
  #isBadQuota(path: string, data: Uint8Array | null, isCreate: boolean): boolean {
    return isBadQuotaText(path, data, isCreate, !this.#rules.othersApply);
  }

  #parentOf(path: string): Found | null {
    const parent = parentOf(path);
    return parent === null ? null : this.#outstanding.find(parent);
  }

  #may(node: Found, permission: number, txn: Preparing): boolean {
    return permits(node.acl, permission, txn.auth, this.#rules.auth);
  }

  #kind(stat: StatPersisted): NodeKind {
    return kindOfOwner(stat.ephemeralOwner, this.#rules.owners);
  }
}

/** −1 matches any version. */
const isVersion = (current: number, asked: number): boolean => asked === -1 || asked === current;

/**
 * Skips −1, as Java 3.10 does: a client that has read it would overwrite any later version. The txn
 * carries the new version, so members of all releases agree.
 */
const nextVersion = (current: number): number => current === -2 ? 0 : (current + 1) | 0;

/** delete checks the path only in part, as in Java (client.md 3.7). */
function isDeletable(path: string): boolean {
  return validatePartialPath(path) === null && !RESERVED.has(path);
}
