// Tells what each transaction of a log does to one subtree, without its ephemerals: no undo brings
// those back. A log does not say of a deleted znode whether it was ephemeral, or when it was
// created, so this file remembers that. An ephemeral that is older than the logs counts as lasting,
// unless the caller names it.

import type { SessionId, Zxid } from "../../base/ids.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import { isRefusedMulti, type Txn, type TxnPart } from "../../codec/txn/txn.ts";

export interface Changed {
  readonly path: string;
  /** 0 if the znode is older than the logs, or than the last call of `forgetAges`. */
  readonly czxid: Zxid;
  /** The same for its last write of data or of an access list. */
  readonly mzxid: Zxid;
}

export interface Change {
  readonly created: Changed[];
  readonly set: Changed[];
  /** By a client. */
  readonly deleted: Changed[];
  /** By the server: an empty container, or a znode at the end of its TTL. */
  readonly expired: Changed[];
}

/** The parts of a transaction that were applied, each with its path. */
export function partsOf({ header: { type }, body }: Txn): (TxnPart & { path: string })[] {
  const parts = body.kind === "multi" ? body.parts : [{ type, body }];
  // A log has the parts before the one that failed, although none of them was applied.
  return isRefusedMulti(parts) ? [] : parts.map(({ type, body }) => {
    return {
      type,
      body,
      path: "record" in body && "path" in body.record ? body.record.path ?? "" : "",
    };
  });
}

export class SubtreeChanges {
  readonly #path: string;
  readonly #prefix: string;
  readonly #known = new Map<string, Changed>();
  readonly #owners = new Map<string, SessionId>();
  readonly #ephemerals = new Map<SessionId, Set<string>>();

  constructor(path: string) {
    this.#path = path;
    this.#prefix = path === "/" ? "/" : `${path}/`;
  }

  /** Null if the transaction names no lasting znode of the subtree. Call it for each one, in order. */
  of(txn: Txn): Change | null {
    const { clientId: session, zxid, type } = txn.header;
    if (type === OpCode.closeSession) {
      for (const path of this.#ephemerals.get(session) ?? []) this.#forget(path);
      this.#ephemerals.delete(session);
    }
    let change: Change | null = null;
    for (const { type, body, path } of partsOf(txn)) {
      if (path !== this.#path && !path.startsWith(this.#prefix)) continue;
      if (body.kind === "create" && body.record.ephemeral) this.own(path, session);
      if (!this.#owners.has(path)) {
        change ??= { created: [], set: [], deleted: [], expired: [] };
        const znode = this.#known.get(path) ?? { path, czxid: 0n, mzxid: 0n };
        if (body.kind.startsWith("create")) {
          change.created.push(this.#written({ path, czxid: zxid, mzxid: zxid }));
        } else if (type === OpCode.setData || type === OpCode.setACL) {
          change.set.push(this.#written({ ...znode, mzxid: zxid }));
        } else if (body.kind === "delete") {
          // A restore raises a counter by a child that the same multi deletes.
          if (change.created.at(-1) === znode) change.created.pop();
          else (type === OpCode.delete ? change.deleted : change.expired).push(znode);
        }
      }
      if (body.kind === "delete") this.#forget(path);
    }
    return change;
  }

  /** The znode is an ephemeral of this session, until one of the two ends. */
  own(path: string, session: SessionId): void {
    this.#owners.set(path, session);
    this.#ephemerals.set(session, (this.#ephemerals.get(session) ?? new Set<string>()).add(path));
  }

  /** Frees memory. All present znodes then count as older than any later transaction. */
  forgetAges(): void {
    if (this.#known.size > 0) this.#known.clear();
  }

  #written(znode: Changed): Changed {
    this.#known.set(znode.path, znode);
    return znode;
  }

  #forget(path: string): void {
    const owner = this.#owners.get(path);
    if (owner !== undefined) this.#ephemerals.get(owner)?.delete(path);
    this.#owners.delete(path);
    this.#known.delete(path);
  }
}
