// Decides before the proposal whether the tree may grow by a write. A txn that did not fit when it is
// applied would stop all members at once, and again at each start.
//
// It counts what the tree holds, and does not ask the system. So garbage refuses nothing, and a
// deletion makes room at once. Writes that are under way may pass a limit by a little.

import { Deque } from "../base/deque.ts";
import { hex, type SessionId, type Zxid } from "../base/ids.ts";
import { MIB } from "../base/memory.ts";
import type { Millis, Trace } from "../ports.ts";
import type { ACL } from "../records/data.ts";
import type { HeapTable } from "../tree/text_map.ts";
import type { Tree } from "../tree/tree.ts";
import type { Txn } from "../txn/txn.ts";
import type { Limits } from "./limits.ts";
import type { Found, Outstanding } from "./outstanding.ts";
import { type Limit, Refusals } from "./refusals.ts";

/** What changes of present znodes may take beyond `heldBytes`. */
const RESERVE_BYTES = 2 * MIB;

/** The limit that lets this tree take no more data after `coming` bytes; null if it has room. */
export function reachedBy(tree: Tree, limits: Limits, coming = 0): Limit | null {
  if (tree.usedBytes + coming >= limits.dataBytes) return "dataBytes";
  if (tree.memory.held + coming >= limits.heldBytes) return "heldBytes";
  return tree.memory.paged + coming >= limits.pagedBytes ? "pagedBytes" : null;
}

export class WriteRoom {
  /** Monotonic time of the current request. */
  now: Millis = 0;
  /** Whether a quorum has room, as far as the followers have told. A leader sets this. */
  hasQuorum: () => boolean = () => true;
  readonly #tree: Tree;
  readonly #outstanding: Outstanding;
  readonly #limits: Limits;
  readonly #refusals: Refusals;
  /** Outstanding txns that add data, and their bytes. */
  readonly #growing = new Deque<Txn>();
  #coming = 0;
  /** The current txn may add data. All parts of a multi get this one answer. */
  #isAdmitted = false;

  constructor(tree: Tree, outstanding: Outstanding, limits: Limits, note: Trace["note"]) {
    this.#tree = tree;
    this.#outstanding = outstanding;
    this.#limits = limits;
    this.#refusals = new Refusals(limits, note);
  }

  refusesCreate(session: SessionId, acl: readonly ACL[], isEphemeral: boolean): boolean {
    const tree = this.#tree;
    if (isEphemeral && tree.ephemeralCountOf(session) >= this.#limits.ephemerals) {
      return this.#refuses(session, "ephemerals");
    }
    const table = this.#reachedIn(tree.quotas) ?? this.#reachedIn(tree.memory.collisions);
    return this.#refuses(session, table ?? this.#reachedWith(acl) ?? this.#reached());
  }

  /** The first change of a znode needs a record, and shorter data may need another cell. */
  refusesData(session: SessionId, node: Found, length: number): boolean {
    if (length > node.dataLength) return this.#refuses(session, this.#reached());
    return (node.stat.version === 0 || length < node.dataLength) && this.#refusesReserve(session);
  }

  /** A parent can always get a list that is in use: an operator may need it to delete znodes. */
  refusesAcl(session: SessionId, node: Found, acl: readonly ACL[]): boolean {
    const needsRecord = node.stat.aversion === 0 && node.childCount === 0;
    if (this.#tree.acls.hasList(acl)) return needsRecord && this.#refusesReserve(session);
    return this.#refuses(session, this.#reachedIn(this.#tree.acls) ?? this.#reached());
  }

  /** Call this for each txn. */
  prepared(txn: Txn): void {
    if (!this.#isAdmitted) return;
    this.#isAdmitted = false;
    this.#growing.push(txn);
    this.#coming += txn.bytes.length;
  }

  applied(zxid: Zxid): void {
    for (let txn = this.#growing.first(); txn !== undefined; txn = this.#growing.first()) {
      if (txn.header.zxid > zxid) return;
      this.#growing.shift();
      this.#coming -= txn.bytes.length;
    }
  }

  #refusesReserve(session: SessionId): boolean {
    const isUsedUp = this.#tree.memory.held >= this.#limits.heldBytes + RESERVE_BYTES;
    return isUsedUp && this.#refuses(session, "heldBytes");
  }

  #reached(): Limit | "quorum" | null {
    if (this.#isAdmitted) return null;
    if (this.#outstanding.size >= this.#limits.changes) return "changes";
    const limit = reachedBy(this.#tree, this.#limits, this.#coming);
    if (limit !== null) return limit;
    this.#isAdmitted = this.hasQuorum();
    return this.#isAdmitted ? null : "quorum";
  }

  #reachedWith(acl: readonly ACL[]): Limit | null {
    const limit = this.#reachedIn(this.#tree.acls);
    return limit === null || this.#tree.acls.hasList(acl) ? null : limit;
  }

  #reachedIn({ size, heapBytes }: HeapTable): Limit | null {
    if (size >= this.#limits.tableSize) return "tableSize";
    return heapBytes >= this.#limits.tableBytes ? "tableBytes" : null;
  }

  #refuses(session: SessionId, reached: Limit | "quorum" | null): boolean {
    if (reached !== null) this.#refusals.tell(reached, this.now, { session: hex(session) });
    return reached !== null;
  }
}
