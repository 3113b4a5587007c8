// Between two epochs, only a digest shows that transactions are missing.

import assert from "node:assert/strict";
import { it } from "node:test";
import { markAt } from "../../lib/tools/feed/bookmark.ts";
import { Feed } from "../../lib/tools/feed/feed.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/codec/txn/txn.ts";
import { createPart, treeOptions } from "../support/data/tree_txns.ts";

const leaders = new Tree(treeOptions());
const [first, second, third, ofNextEpoch] = [1n, 2n, 3n, 0x100000001n].map((zxid) => {
  const { type, body } = createPart(`/${zxid}`);
  const header = { clientId: 1n, cxid: 1, zxid, time: 1n, type };
  leaders.apply(makeTxn(header, body, null), false);
  return makeTxn(header, body, { version: DIGEST_VERSION, treeDigest: leaders.digest() });
});

/** What a consumer that has the first transaction gets of one DIFF. */
function toldOf(diff) {
  const tree = new Tree(treeOptions());
  tree.apply(first, false);
  const source = {
    tree,
    isReceiving: false,
    get missesDigest() {
      return tree.check.missed !== null;
    },
  };
  const told = [];
  const consumer = {
    txn: ({ header }) => told.push(header.zxid),
    hasRoom: () => true,
    gap() {
      told.push("gap");
      return "end";
    },
  };
  const proc = new Process(new World(1), "observer");
  const ports = { newClock: () => new SimClock(proc, { offset: 0 }), note: () => {} };
  const options = { after: markAt(1n), bytesMax: 1 << 20, needsProof: false };
  const feed = new Feed(source, consumer, options, ports);
  for (const txn of diff) {
    tree.apply(txn, false);
    feed.committed(txn);
  }
  feed.joined();
  return told;
}

it("a hole between two epochs inside one DIFF is a gap", () => {
  assert.deepEqual(toldOf([second, third, ofNextEpoch]), [2n, 3n, 0x100000001n]);
  assert.deepEqual(toldOf([second, ofNextEpoch]), ["gap"]);
});
