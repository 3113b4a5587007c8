// What a member reads from its data folder.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Replica } from "../../lib/server/peer/replica.ts";
import { CommittedLog } from "../../lib/server/zab/serving/catch_up.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { DIGEST_VERSION, makeTxn, type Txn } from "../../lib/codec/txn/txn.ts";
import { treeOptions, Workload } from "../support/data/store_kit.ts";
import { diskWith, open, treeAfter } from "../support/data/store_open.ts";

describe("a member's folder", () => {
  /**
   * The snapshot may contain a write that was truncated, and the log after it does not show that.
   */
  function replicaOf(hasLoneWrite: boolean): Replica {
    const work = new Workload(5);
    const told = (count: number): Txn[] =>
      Array.from({ length: count }, () => {
        const { header, body } = work.next();
        return makeTxn(header, body, { version: DIGEST_VERSION, treeDigest: work.tree.digest() });
      });
    const common = told(20);
    const lone = new Workload(6, treeAfter(common)).many(5);
    work.nextEpoch();
    const disk = diskWith([...common, ...told(20)]);
    const tree = treeAfter(hasLoneWrite ? [...common, ...lone] : common);
    tree.lastZxid = 20n;
    SnapshotWriter.writeNow(disk, "/data/version-2", tree, { digest: true, lastZxid: true });
    const { store, found } = open(disk);
    return new Replica(store, found, treeOptions(), new CommittedLog());
  }

  it("gets no snapshot of a discarded tree", () => {
    const { store, found, settle } = open(diskWith(new Workload(5).many(20)));
    new Replica(store, found, treeOptions(), new CommittedLog()).discard();
    let result;
    store.takeSnapshot(false, (taken) => result = taken);
    settle();
    assert.match(String(result), /receiving another tree/);
  });

  it("is read again only after a large old tree was collected", () => {
    const { store, found } = open(diskWith(new Workload(5).many(20)));
    const seen = [];
    const collect = () => seen.push(replica.tree.lastZxid);
    const replica = new Replica(store, found, treeOptions(), new CommittedLog(), {}, collect);
    replica.reload();
    assert.deepEqual(seen, []);
    Object.defineProperty(replica.tree.memory, "held", { value: 8 << 20 });
    replica.reload();
    assert.deepEqual([seen, replica.tree.lastZxid, replica.isStale], [[0n], 20n, false]);
  });

  it("makes it ask for a snapshot if the tree has a write that its leaders did not have", () => {
    assert.equal(replicaOf(true).needsSnapshot, true);
    assert.equal(replicaOf(false).needsSnapshot, false);
  });
});
