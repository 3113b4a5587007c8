// What the feed needs from the observer that supplies it.

import type { Epoch, Zxid } from "../../base/ids.ts";
import type { Closable } from "../../ports.ts";
import type { Tree } from "../../server/tree/tree.ts";
import type { Txn } from "../../codec/txn/txn.ts";
import type { Extent, Missed } from "./missed.ts";

export interface Source {
  /** The observer's tree. A transaction is applied to it before the feed hears of it. */
  readonly tree: Tree | null;
  /** The epoch of the leader that the observer has joined. */
  readonly epoch: Epoch | null;
  /** While the tree is being replaced: the new one is a leader's snapshot, and not from disk. */
  readonly isReceiving: boolean;
  /** Whether the tree differs from the leader's latest digest. It may read every znode. */
  readonly missesDigest: boolean;
  /** The first of these transactions, from the observer's own log. Null if it has none of them. */
  kept(after: Zxid, upTo: Zxid): Iterator<Txn> | null;
  /** Asks the leader once. `done` is never called from within this call. */
  askMissed(after: Zxid, extent: Extent, done: (missed: Missed) => void): Closable;
  /** Leaves the leader, and asks for its whole tree at the next join. */
  askSnapshot(why: string): void;
  /** Leaves the leader, and comes back after a pause, once `isReady`. */
  fellBehind(why: string, isReady: () => boolean): void;
}
