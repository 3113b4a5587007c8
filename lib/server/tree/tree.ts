// The replicated state: znodes, sessions, and what each transaction does to them (client.md 4). It
// is deterministic: the same transactions give the same tree on every server, Java's included.
// apply never throws because of a transaction's content, and may be repeated over a fuzzy snapshot
// (storage.md 7.3). lib/server/requests/prepare.ts decides whether a request becomes a transaction.
//
// Must agree with Java's DataTree.processTxn and what it calls.

import type { SessionId, Zxid } from "../../base/ids.ts";
import { hex } from "../../base/ids.ts";
import type { Trace } from "../../base/trace.ts";
import { Blocks } from "../../codec/bytes/blocks.ts";
import type { ACL, StatPersisted } from "../../codec/records/data.ts";
import type { TxnHeader } from "../../codec/records/txn.ts";
import { ErrorCode, OpCode } from "../../codec/txn/opcodes.ts";
import { isRefusedMulti, type Txn, type TxnBody, type TxnPart } from "../../codec/txn/txn.ts";
import { worldPerms } from "./acl_store.ts";
import { mayBeTtl } from "./owner.ts";
import { NodeStore } from "./node_store.ts";
import { TreeDump } from "./dump.ts";
import { DigestCheck, type TreeDifference } from "./digest_check.ts";
import { LocaleGap } from "./locale_digest.ts";
import { At, ROOT, type Znode } from "./nodes.ts";
import { CONTAINER_OWNER, ttlOwner } from "./owner.ts";
import { Quotas } from "./quota.ts";
import { TreeView } from "./view.ts";
import { Watches } from "./watches.ts";

export type { Znode } from "./nodes.ts";
export type { NodeKind } from "./owner.ts";
export type { Watcher } from "./watches.ts";

export const CONFIG_PATH = "/zookeeper/config";
const READ_ONLY: readonly ACL[] = [{ perms: 1, id: { scheme: "world", id: "anyone" } }];
/** For the stats of the parts of multis. */
const stats = new Blocks();

export interface TreeOptions {
  /** Whether the digest is computed (`zookeeper.digest.enabled`). */
  readonly digest: boolean;
  readonly extendedTypes: boolean;
  readonly emulate353Ttl: boolean;
  readonly note: Trace["note"];
  /** Called when the tree does not have the digest that it should have. */
  readonly differs?: (difference: TreeDifference) => void;
  /** Called for each node that the end of a session removes; false: the node did not exist. */
  readonly removedEphemeral?: (session: SessionId, path: string, isRemoved: boolean) => void;
}

/** The result of one part of a multi. Type −1 for every part of a multi that was rejected. */
export interface AppliedPart {
  readonly type: number;
  readonly err: number;
  readonly path: string | null;
  /** The stat right after this part, 68 bytes; null when not requested or when there is no node. */
  readonly stat: Uint8Array | null;
}

export interface Applied {
  readonly type: number;
  readonly err: number;
  /** The path of the node that was changed; null when the txn is not about one node. */
  readonly path: string | null;
  /**
   * The node created or changed; null when it was deleted, is missing, or there is no single node.
   */
  readonly node: Znode | null;
  readonly parts: readonly AppliedPart[] | null;
  readonly closedSession: { readonly id: SessionId; readonly deleted: number } | null;
}

export class Tree extends TreeView {
  readonly sessions: Map<SessionId, number> = new Map();
  readonly watches: Watches = new Watches();
  readonly quotas: Quotas;
  /** Compares the tree's digest with the digests in transactions and snapshots. */
  readonly check: DigestCheck;
  readonly options: TreeOptions;
  /** Zxid of the last transaction applied. A multi counts after its last part. */
  lastZxid: Zxid = 0n;

  /** An empty tree, or the one that a TreeLoader has filled. */
  constructor(options: TreeOptions, loaded?: NodeStore) {
    super(loaded ?? new NodeStore(options));
    this.options = options;
    const locale = new LocaleGap(this, options.note);
    this.check = new DigestCheck(this.store.digestSum, locale, options.note, options.differs);
    this.quotas = new Quotas(this.store, options.note);
    if (loaded !== undefined) return;
    this.#plant("/zookeeper", null, 0);
    this.#plant("/zookeeper/quota", null, 0);
    this.#plant(CONFIG_PATH, READ_ONLY, -1);
  }

  #plant(path: string, acl: readonly ACL[] | null, aversion: number): void {
    const store = this.store;
    store.locate(path);
    store.make(path, new Uint8Array(0), store.acls.use(acl), freshStat(0n, 0n, 0n, aversion));
  }

  /** Whether the world lacks a permission somewhere. The config is read-only in every tree. */
  get hasProtectedZnodes(): boolean {
    const config = this.get(CONFIG_PATH);
    const acl = config === undefined ? null : this.acl(config);
    const isUsual = acl?.length === 1 && worldPerms(acl) === worldPerms(READ_ONLY);
    return this.store.acls.protectedCount > (isUsual ? 1 : 0);
  }

  get hasUnreadableZnodes(): boolean {
    return this.unreadableCount > 0;
  }

  /** How many znodes the world may not read. */
  get unreadableCount(): number {
    return this.store.acls.unreadableCount;
  }

  /** What the present znodes need, with their access lists and quotas. */
  get usedBytes(): number {
    return this.store.nodes.used + this.heapBytes;
  }

  /** The part of that which is in the heap. */
  get heapBytes(): number {
    const { acls, nodes } = this.store;
    return acls.heapBytes + this.quotas.heapBytes + nodes.collisions.heapBytes;
  }

  /** Starts a dump of the current state, which is then written in slices. */
  dump(): TreeDump {
    return new TreeDump(this.store, this.lastZxid, this.sessions);
  }

  // Changes.

  /**
   * Applies a transaction to tree, sessions, watches and digest, then sets {@link lastZxid}.
   * Protocol errors are part of the result. With `wantStats` the parts of a multi carry their
   * stats.
   */
  apply(txn: Txn, wantStats: boolean): Applied {
    const { header, body } = txn;
    const applied = body.kind === "multi"
      ? this.#applyMulti(header, body.parts, wantStats)
      : body.kind === "closeSession"
      ? this.#closeSession(header, body.paths)
      : this.#applyOne(header, header.type, body);
    if (header.zxid > this.lastZxid) this.lastZxid = header.zxid;
    if (this.options.digest) this.check.applied(txn);
    return applied;
  }

  #applyMulti(header: TxnHeader, parts: readonly TxnPart[], wantStats: boolean): Applied {
    const results: AppliedPart[] = [];
    let err = 0;
    if (isRefusedMulti(parts)) {
      for (const { body } of parts) {
        const code = body.kind === "error"
          ? body.record.err
          : err === 0
          ? ErrorCode.OK
          : ErrorCode.RUNTIMEINCONSISTENCY;
        if (err === 0) err = code;
        results.push({ type: OpCode.error, err: code, path: null, stat: null });
      }
    } else {
      for (const { type, body } of parts) {
        const part = this.#applyOne(header, type, body);
        if (err === 0) err = part.err;
        const stat = wantStats && part.node !== null ? this.#statBytes(part.node) : null;
        results.push({ type, err: part.err, path: part.path, stat });
      }
    }
    const { type } = header;
    return { type, err, path: null, node: null, parts: results, closedSession: null };
  }

  #statBytes(node: Znode): Uint8Array {
    this.writeStat(node, stats.begin());
    return stats.end();
  }

  #applyOne(header: TxnHeader, type: number, body: TxnBody): Applied {
    switch (body.kind) {
      case "create": {
        const { path, data, acl, ephemeral, parentCVersion } = body.record;
        const owner = ephemeral ? header.clientId : 0n;
        return this.#create(header, type, path, data, acl, owner, parentCVersion);
      }
      case "createContainer": {
        const { path, data, acl, parentCVersion } = body.record;
        return this.#create(header, type, path, data, acl, CONTAINER_OWNER, parentCVersion);
      }
      case "createTTL": {
        const { path, data, acl, parentCVersion, ttl } = body.record;
        const owner = ttlOwner(ttl);
        if (owner === null) {
          this.options.note(
            "error",
            "tree",
            "a transaction creates a TTL node with an impossible ttl",
            {
              path,
              ttl,
              zxid: hex(header.zxid),
            },
          );
        }
        return this.#create(header, type, path, data, acl, owner ?? 0n, parentCVersion);
      }
      case "delete":
        return answer(type, this.#delete(header.zxid, body.record.path ?? ""), body.record.path);
      case "setData":
        return this.#setData(header, type, body.record.path, body.record.data, body.record.version);
      case "setACL":
        return this.#setAcl(type, body.record.path, body.record.acl, body.record.version);
      case "createSession":
        this.sessions.set(header.clientId, body.record.timeOut);
        return answer(type, ErrorCode.OK, null);
      case "check":
        return answer(type, ErrorCode.OK, body.record.path);
      case "error":
        return answer(type, body.record.err, null);
      case "closeSession":
      case "multi":
        return answer(type, ErrorCode.OK, null); // the decoder allows neither of them in a multi
    }
  }

  #create(
    header: TxnHeader,
    type: number,
    name: string | null,
    data: Uint8Array | null,
    acl: readonly ACL[] | null,
    owner: bigint,
    parentCVersion: number,
  ): Applied {
    const store = this.store;
    const { nodes } = store;
    const path = name ?? "";
    store.locate(path);
    const { parent, node: existing } = store;
    if (parent === 0) return answer(type, ErrorCode.NONODE, path);
    if (existing === ROOT) return answer(type, ErrorCode.NODEEXISTS, path);
    const cversion = parentCVersion === -1
      ? (nodes.int(parent, At.cversion) + 1) | 0
      : parentCVersion;
    this.#raise(parent, cversion, header.zxid);
    if (existing !== 0) {
      store.setAcl(existing, acl);
      return answer(type, ErrorCode.NODEEXISTS, path);
    }
    const aclId = store.acls.use(acl);
    const node = store.make(path, data, aclId, freshStat(header.zxid, header.time, owner));
    if (owner !== 0n && store.nodes.kind(node) === "ttl") store.ttlsCreated += 1;
    this.quotas.created(path, data === null ? 0 : data.length);
    if (this.#isWatched()) {
      const above = path.slice(0, path.lastIndexOf("/")) || "/";
      this.watches.created(path, above, header.zxid, acl, this.acl(parent));
    }
    return { type, err: ErrorCode.OK, path, node, parts: null, closedSession: null };
  }

  /**
   * Raises the parent's cversion and pzxid for a new child, if the new values are higher. If the
   * child already exists, Java does this only for the type create; with the other types its tree
   * then differs from the ensemble's (storage.md 7.3). Raising to the leader's values is right for
   * all types.
   */
  #raise(parent: Znode, cversion: number, zxid: Zxid): void {
    const store = this.store;
    if (cversion <= store.nodes.int(parent, At.cversion)) return;
    store.setCversion(parent, cversion);
    store.setPzxid(parent, zxid);
  }

  #delete(zxid: Zxid, path: string): number {
    const { store } = this;
    store.locate(path);
    if (store.parent === 0 || store.node === ROOT) return ErrorCode.NONODE;
    return this.#deleteNode(zxid, path, store.parent, store.node);
  }

  /** `node` is 0 when it does not exist. */
  #deleteNode(zxid: Zxid, path: string, parent: Znode, node: Znode): number {
    const { store } = this;
    const { nodes } = store;
    if (zxid > nodes.long(parent, At.pzxid)) store.setPzxid(parent, zxid);
    if (node === 0) return ErrorCode.NONODE;
    const acl = this.acl(node);
    const length = nodes.dataLength(node);
    store.remove(node, path, this.#removedBelow);
    this.quotas.deleted(path, length);
    if (this.#isWatched()) {
      const above = path.slice(0, path.lastIndexOf("/")) || "/";
      this.watches.deleted(path, above, zxid, acl, this.acl(parent));
    }
    return ErrorCode.OK;
  }

  readonly #removedBelow = (path: string, length: number): void =>
    this.quotas.deleted(path, length);

  #setData(
    header: TxnHeader,
    type: number,
    path: string | null,
    data: Uint8Array | null,
    version: number,
  ): Applied {
    const store = this.store;
    const { nodes } = store;
    const node = path === null ? 0 : store.find(path);
    if (node === 0 || path === null) return answer(type, ErrorCode.NONODE, path);
    const before = nodes.dataLength(node);
    store.setData(node, data);
    nodes.setModified(node, header.zxid, header.time, version);
    store.updateDigest(node, path);
    this.quotas.changed(path, before, data === null ? 0 : data.length);
    if (this.watches.data.size > 0) this.watches.changed(path, header.zxid, this.acl(node));
    return { type, err: ErrorCode.OK, path, node, parts: null, closedSession: null };
  }

  #setAcl(
    type: number,
    path: string | null,
    acl: readonly ACL[] | null,
    version: number,
  ): Applied {
    const store = this.store;
    const node = path === null ? 0 : store.find(path);
    if (node === 0) return answer(type, ErrorCode.NONODE, path);
    store.setAversion(node, version);
    store.setAcl(node, acl);
    return { type, err: ErrorCode.OK, path, node, parts: null, closedSession: null };
  }

  #closeSession(header: TxnHeader, paths: readonly string[] | null): Applied {
    const { clientId: id, zxid, type } = header;
    this.sessions.delete(id);
    const { nodes } = this.store;
    let deleted = 0;
    const remove = (path: string, node: Znode): void => {
      const err = node === 0
        ? this.#delete(zxid, path)
        : this.#deleteNode(zxid, path, nodes.parent(node), node);
      const isRemoved = err === ErrorCode.OK;
      if (isRemoved) deleted += 1;
      this.options.removedEphemeral?.(id, path, isRemoved);
    };
    const owned = this.store.disown(id);
    // The list mostly has the order in which the session made its nodes. Then none is looked up.
    for (const [index, path] of (paths ?? []).entries()) {
      const node = owned[index] ?? 0;
      remove(path, nodes.isLive(node) && nodes.isAt(node, path) ? node : 0);
    }
    const pathOf = this.pathMaker();
    const unlisted: string[] = [];
    for (const node of owned) {
      if (!nodes.isLive(node)) continue; // it was listed, or below another one
      const path = pathOf(node);
      if (paths !== null) unlisted.push(path);
      this.store.removingUnlisted(node);
      remove(path, node);
    }
    if (unlisted.length > 0) {
      this.options.note("warn", "tree", "a closing session owns nodes that its txn does not list", {
        session: hex(id),
        zxid: hex(zxid),
        paths: unlisted,
      });
    }
    return {
      type,
      err: ErrorCode.OK,
      path: null,
      node: null,
      parts: null,
      closedSession: { id, deleted },
    };
  }

  #isWatched(): boolean {
    return this.watches.data.size > 0 || this.watches.child.size > 0;
  }

  /** The sessions that have ended, and still have ephemerals. */
  endedOwners(): SessionId[] {
    return this.#unknownOwners().filter((owner) => !mayBeTtl(owner));
  }

  /** Without extended types, znodes with a TTL look like ephemerals of sessions that do not exist. */
  get unexpiringCount(): number {
    return this.#unknownOwners().filter(mayBeTtl)
      .reduce((count, owner) => count + this.ephemeralCountOf(owner), 0);
  }

  #unknownOwners(): SessionId[] {
    return [...this.sessionsWithEphemerals()].filter((owner) => !this.sessions.has(owner));
  }

  /**
   * Deletes ephemeral nodes whose session does not exist. Done after loading, on this server only
   * and without a transaction (client.md 7.6). Returns their paths.
   */
  killOrphanEphemerals(): string[] {
    const orphans: string[] = [];
    for (const session of this.endedOwners()) {
      for (const path of this.ephemeralsOf(session)) {
        this.#delete(this.lastZxid, path);
        orphans.push(path);
      }
    }
    return orphans;
  }

  /**
   * Writes `/zookeeper/config`, which each server does itself (client.md 4.6): version −1, the
   * configuration's version as mzxid, the local time as mtime. Creates the node when an old
   * snapshot does not have it.
   */
  setConfigNode(data: Uint8Array, version: Zxid, nowWall: number): void {
    if (this.get("/zookeeper") === undefined) this.#plant("/zookeeper", null, 0);
    if (this.get(CONFIG_PATH) === undefined) this.#plant(CONFIG_PATH, READ_ONLY, -1);
    const header = { clientId: 0n, cxid: 0, zxid: version, time: BigInt(nowWall), type: 0 };
    this.#setData(header, OpCode.setData, CONFIG_PATH, data, -1);
  }
}

export function freshStat(zxid: Zxid, time: bigint, owner: bigint, aversion = 0): StatPersisted {
  return {
    czxid: zxid,
    mzxid: zxid,
    ctime: time,
    mtime: time,
    version: 0,
    cversion: 0,
    aversion,
    ephemeralOwner: owner,
    pzxid: zxid,
  };
}

const answer = (type: number, err: number, path: string | null): Applied => ({
  type,
  err,
  path,
  node: null,
  parts: null,
  closedSession: null,
});
