// Whether a tree can have grown from a saved one: one case for each fact that speaks against it.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { contradiction } from "../../lib/backup/descent.ts";
import { Tree } from "../../lib/tree/tree.ts";
import {
  createPart,
  deletePart,
  setDataPart,
  treeOptions,
  txnOf,
} from "../support/data/tree_txns.ts";

/** Each txn has the next zxid, and all have the same time. */
function treeOf(parts, time = 1000n) {
  const tree = new Tree(treeOptions({}));
  for (const [at, part] of parts.entries()) {
    const txn = txnOf(part, { zxid: BigInt(at + 1) });
    tree.apply({ ...txn, header: { ...txn.header, time } }, true);
  }
  return tree;
}

const [a, b, written] = [createPart("/a"), createPart("/b"), setDataPart("/a", null, 1)];
const SAVED = [a, b, written];
const against = (tree) => contradiction(treeOf(SAVED), tree, BigInt(SAVED.length));

describe("a tree beside a saved one", () => {
  it("has grown from it by any later writes", () => {
    for (const later of [[], [deletePart("/b")], [deletePart("/a"), a], [createPart("/a/c")]]) {
      assert.equal(against(treeOf([...SAVED, ...later])), null);
    }
  });

  const others = [
    ["has an old znode that was not saved", [a, createPart("/c"), written], /^\/c was created/],
    ["has the same znodes from other zxids", [b, a, written], /^\/[ab] was created at 0x[12], but/],
    ["lacks a saved write", [a, b], /^\/a lacks the data that was saved with version 1$/],
  ];
  for (const [what, parts, fact] of others) {
    it(`is of another history if it ${what}`, () => assert.match(against(treeOf(parts)), fact));
  }

  it("is of another history if it has the same znodes from another time", () => {
    assert.match(against(treeOf(SAVED, 2000n)), /was created at/);
  });
});
