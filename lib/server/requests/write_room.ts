// Decides before the proposal whether a write must wait, and whether the tree may grow by it. A txn
// that did not fit when it is applied would stop all members at once, and again at each start.
//
// Writes that are under way may pass a limit by a little.

import { Deque } from "../../base/deque.ts";
import { hex, type SessionId, type Zxid } from "../../base/ids.ts";
import { MIB } from "../../base/memory.ts";
import type { Millis } from "../../base/time.ts";
import type { Trace } from "../../base/trace.ts";
import type { ACL } from "../../codec/records/data.ts";
import type { HeapTable } from "../tree/text_map.ts";
import type { Tree } from "../tree/tree.ts";
import { OpCode } from "../../codec/txn/opcodes.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { Limits } from "./limits.ts";
import { addsData } from "./op_kinds.ts";
import type { Found, Outstanding } from "./outstanding.ts";
import { type Limit, Refusals } from "./refusals.ts";
import type { Usage } from "./usage.ts";

/** What first changes of present znodes may take beyond the budget. */
const RESERVE_SHARE = 1 / 64;
const RESERVE_BYTES_MIN = 2 * MIB;
/** About what an outstanding change needs in the heap. */
const CHANGE_BYTES = 512;

const mayDelete = (type: number): boolean =>
  type === OpCode.delete || type === OpCode.multi || type === OpCode.closeSession;

export class WriteRoom {
  /** Monotonic time of the current request. */
  now: Millis = 0;
  /** Whether a quorum has room, as far as the followers have told. A leader sets this. */
  hasQuorum: () => boolean = () => true;
  readonly #tree: Tree;
  readonly #outstanding: Outstanding;
  readonly #limits: Limits;
  readonly #usage: Usage;
  readonly #refusals: Refusals;
  /** The outstanding txns. */
  readonly #proposed = new TxnBytes();
  /** Those that add data, and those that may make room. */
  readonly #growing = new TxnBytes();
  readonly #deleting = new TxnBytes();
  /** The room below the nearest limit; null after the tree has changed. */
  #room: number | null = null;
  /** The current txn may add data. All parts of a multi get this one answer. */
  #isAdmitted = false;

  constructor(
    tree: Tree,
    outstanding: Outstanding,
    limits: Limits,
    usage: Usage,
    note: Trace["note"],
  ) {
    this.#tree = tree;
    this.#outstanding = outstanding;
    this.#limits = limits;
    this.#usage = usage;
    this.#refusals = new Refusals(limits, note);
  }

  /**
   * Whether the next request must wait until more txns are applied: too many are under way, or they
   * decide whether it has room.
   */
  delays(op: number): boolean {
    const changes = this.#outstanding.size;
    if (this.#proposed.sum + CHANGE_BYTES * changes >= this.#limits.proposedBytes) return true;
    const isResizing = changes > 0 && this.#growing.sum + this.#deleting.sum > 0;
    return isResizing && (addsData(op) || op === OpCode.multi) && this.#isFull;
  }

  refusesCreate(session: SessionId, acl: readonly ACL[], isEphemeral: boolean): boolean {
    const tree = this.#tree;
    if (isEphemeral && tree.ephemeralCountOf(session) >= this.#limits.ephemerals) {
      return this.#refuses(session, "ephemerals");
    }
    const table = this.#reachedIn(tree.quotas) ?? this.#reachedIn(tree.memory.collisions);
    return this.#refuses(session, table ?? this.#reachedWith(acl) ?? this.#reached());
  }

  /** The first change of a znode needs a record. */
  refusesData(session: SessionId, node: Found, length: number): boolean {
    if (length > node.dataLength) return this.#refuses(session, this.#reached());
    return node.stat.version === 0 && this.#refusesReserve(session);
  }

  /** A parent can always get a list that is in use: an operator may need it to delete znodes. */
  refusesAcl(session: SessionId, node: Found, acl: readonly ACL[]): boolean {
    const needsRecord = node.stat.aversion === 0 && node.childCount === 0;
    if (this.#tree.acls.hasList(acl)) return needsRecord && this.#refusesReserve(session);
    return this.#refuses(session, this.#reachedIn(this.#tree.acls) ?? this.#reached());
  }

  /** Call this for each txn. */
  prepared(txn: Txn): void {
    this.#proposed.add(txn);
    if (this.#isAdmitted) this.#growing.add(txn);
    else if (mayDelete(txn.header.type)) this.#deleting.add(txn);
    this.#isAdmitted = false;
  }

  applied(zxid: Zxid): void {
    this.#room = null;
    this.#proposed.applied(zxid);
    this.#growing.applied(zxid);
    this.#deleting.applied(zxid);
  }

  get #isFull(): boolean {
    const usage = this.#usage;
    this.#room ??= usage.roomBelow(usage.nearest);
    while (this.#room <= 0 && usage.nearest === "budgetBytes" && usage.reclaim()) {
      this.#room = usage.roomBelow(usage.nearest);
    }
    return this.#growing.sum >= this.#room;
  }

  #refusesReserve(session: SessionId): boolean {
    if (!this.#isFull) return false;
    const { budgetBytes } = this.#limits;
    const limit = budgetBytes + Math.max(RESERVE_BYTES_MIN, RESERVE_SHARE * budgetBytes);
    return this.#usage.bytes >= limit && this.#refuses(session, "budgetBytes");
  }

  #reached(): Limit | "quorum" | null {
    if (this.#isAdmitted) return null;
    if (this.#isFull) return this.#usage.nearest;
    this.#isAdmitted = this.hasQuorum();
    return this.#isAdmitted ? null : "quorum";
  }

  #reachedWith(acl: readonly ACL[]): Limit | null {
    const limit = this.#reachedIn(this.#tree.acls);
    return limit === null || this.#tree.acls.hasList(acl) ? null : limit;
  }

  /** A small table may grow although others fill the heap. */
  #reachedIn({ size, heapBytes }: HeapTable): Limit | null {
    const { tableSize, heapBytes: limit } = this.#limits;
    if (size >= tableSize) return "tableSize";
    return heapBytes >= RESERVE_SHARE * limit && this.#usage.heapBytes >= limit
      ? "heapBytes"
      : null;
  }

  #refuses(session: SessionId, reached: Limit | "quorum" | null): boolean {
    if (reached !== null) {
      this.#refusals.tell("a write", reached, this.now, { session: hex(session) });
    }
    return reached !== null;
  }
}

/** The bytes of some outstanding txns. */
class TxnBytes {
  sum = 0;
  readonly #txns = new Deque<Txn>();

  add(txn: Txn): void {
    this.#txns.push(txn);
    this.sum += txn.bytes.length;
  }

  applied(zxid: Zxid): void {
    for (let txn = this.#txns.first(); txn !== undefined; txn = this.#txns.first()) {
      if (txn.header.zxid > zxid) return;
      this.#txns.shift();
      this.sum -= txn.bytes.length;
    }
  }
}
