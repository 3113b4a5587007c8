// Tells each txn of a run at the moment at which it becomes part of the history: when a server that
// orders writes serves a tree that has it. The txns come from the log files, because a new leader may
// commit what it has only read from its disk.

import { counterOf, type Epoch, epochOf, hex, type Zxid, zxidOf } from "../base/ids.ts";
import { decodeTxn, type Txn } from "../codec/txn/txn.ts";
import type { Cluster, Node } from "./cluster.ts";

export interface HistoryHandler {
  committed(txn: Txn): void;
  violation(what: string): void;
}

/** Where the zxid stands in the bytes of a txn. */
const ZXID_AT = 12;

export class CommittedHistory {
  readonly #handler: HistoryHandler;
  /** Txns that a log has had, and that are not committed. Some never will be. */
  readonly #logged = new Map<Zxid, Uint8Array>();
  /** The last committed zxid of each epoch. */
  readonly #committedUpTo = new Map<Epoch, Zxid>();
  /** The last txn in each member's tree. */
  readonly #tips = new Map<Node, Zxid>();

  constructor({ nodes }: Cluster, handler: HistoryHandler) {
    this.#handler = handler;
    for (const { storage } of nodes) storage.logged = (bytes) => this.#found(bytes);
  }

  /** Call this after each event of a member. */
  look(node: Node): void {
    const { peer, roleName } = node;
    const zxid = peer?.tree?.lastZxid ?? 0n;
    // A Java leader moves on to (epoch, 0) before it serves. That hides the end of what it commits.
    if (counterOf(zxid) !== 0n || roleName !== "leading") this.#tips.set(node, zxid);
    const role = peer?.server?.role;
    if (role === "leader" || role === "standalone") this.#commitUpTo(this.#tips.get(node) ?? 0n);
  }

  #found(bytes: Uint8Array): void {
    const zxid = new DataView(bytes.buffer, bytes.byteOffset).getBigInt64(ZXID_AT);
    if (zxid > this.#lastOf(epochOf(zxid))) this.#logged.set(zxid, bytes.slice());
  }

  #lastOf(epoch: Epoch): Zxid {
    return this.#committedUpTo.get(epoch) ?? zxidOf(epoch, 0n);
  }

  #commitUpTo(last: Zxid): void {
    const epoch = epochOf(last);
    for (let zxid = this.#lastOf(epoch) + 1n; zxid <= last; zxid++) {
      const bytes = this.#logged.get(zxid);
      this.#logged.delete(zxid);
      this.#committedUpTo.set(epoch, zxid);
      if (bytes !== undefined) this.#handler.committed(decodeTxn(bytes));
      else this.#handler.violation(`${hex(zxid)} is committed, and no log has had it`);
    }
  }
}
