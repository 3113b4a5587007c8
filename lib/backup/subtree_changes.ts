// Tells what each transaction of a log does to one subtree. A log does not say of a deleted znode
// whether it was ephemeral or sequential, or when it was created, so this file remembers that.

import type { SessionId, Zxid } from "../base/ids.ts";
import { isSequential } from "../tree/paths.ts";
import { OpCode } from "../txn/opcodes.ts";
import { isRefusedMulti, type Txn } from "../txn/txn.ts";

export interface Changed {
  readonly path: string;
  /** False also for an ephemeral that is older than the logs. */
  readonly isEphemeral: boolean;
  /** Its name ends in a number that its parent's counter may have given. */
  readonly isSequential: boolean;
  /** 0 if the znode is older than the logs, or than the last call of `forgetAges`. */
  readonly czxid: Zxid;
}

export interface Change {
  readonly created: Changed[];
  readonly set: Changed[];
  /** By a client. */
  readonly deleted: Changed[];
  /** By the server: an empty container, or a znode at the end of its TTL. */
  readonly expired: Changed[];
}

/** A parent's counter has 32 bits, with a sign. */
const SEQUENCE_MAX = 2 ** 31 - 1;

const endsAbove = (path: string, max: number): boolean => Number(path.slice(-10)) > max;

export class SubtreeChanges {
  readonly #path: string;
  readonly #prefix: string;
  readonly #czxids = new Map<string, Zxid>();
  /** The znodes whose names end in ten digits that their parent's counter had not reached. */
  readonly #namedByHand = new Set<string>();
  readonly #owners = new Map<string, SessionId>();
  readonly #ephemerals = new Map<SessionId, Set<string>>();

  constructor(path: string) {
    this.#path = path;
    this.#prefix = path === "/" ? "/" : `${path}/`;
  }

  /** Null if the transaction names no znode of the subtree. Call it for each one, in order. */
  of({ header: { clientId: session, zxid, type }, body }: Txn): Change | null {
    if (type === OpCode.closeSession) {
      for (const path of this.#ephemerals.get(session) ?? []) this.#forget(path);
      this.#ephemerals.delete(session);
    }
    const parts = body.kind === "multi" ? body.parts : [{ type, body }];
    // A log has the parts before the one that failed, although none of them was applied.
    if (isRefusedMulti(parts)) return null;
    let change: Change | null = null;
    for (const { type, body } of parts) {
      const path = "record" in body && "path" in body.record ? body.record.path ?? "" : "";
      if (path !== this.#path && !path.startsWith(this.#prefix)) continue;
      change ??= { created: [], set: [], deleted: [], expired: [] };
      if (body.kind.startsWith("create")) {
        this.#czxids.set(path, zxid);
        if (body.kind === "create" && body.record.ephemeral) this.#own(path, session);
        if ("record" in body && "parentCVersion" in body.record) {
          this.#checkNumber(path, body.record.parentCVersion);
        }
        change.created.push(this.#known(path));
      } else if (type === OpCode.setData) change.set.push(this.#known(path));
      else if (body.kind === "delete") {
        (type === OpCode.delete ? change.deleted : change.expired).push(this.#known(path));
        this.#forget(path);
      }
    }
    return change;
  }

  /** Frees memory. All present znodes then count as older than any later transaction. */
  forgetAges(): void {
    if (this.#czxids.size > 0) this.#czxids.clear();
  }

  #known(path: string): Changed {
    return {
      path,
      isEphemeral: this.#owners.has(path),
      isSequential: isSequential(path) && !endsAbove(path, SEQUENCE_MAX) &&
        !this.#namedByHand.has(path),
      czxid: this.#czxids.get(path) ?? 0n,
    };
  }

  /** `counter` is negative if it has overflowed, or if the transaction does not have it. */
  #checkNumber(path: string, counter: number): void {
    if (counter >= 0 && isSequential(path) && endsAbove(path, counter)) this.#namedByHand.add(path);
  }

  #own(path: string, session: SessionId): void {
    this.#owners.set(path, session);
    this.#ephemerals.set(session, (this.#ephemerals.get(session) ?? new Set<string>()).add(path));
  }

  #forget(path: string): void {
    const owner = this.#owners.get(path);
    if (owner !== undefined) this.#ephemerals.get(owner)?.delete(path);
    this.#owners.delete(path);
    this.#namedByHand.delete(path);
    this.#czxids.delete(path);
  }
}
