// Whether a tree can have grown from a saved one: one case for each fact that speaks against it.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { contradiction, newestWrite } from "../../lib/tools/backup/descent.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import {
  bytes,
  createPart,
  deletePart,
  OPEN,
  setAclPart,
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

/** `a+` creates /a, `a~` as an ephemeral, `a-` deletes it, `a=2` and `a!2` set its data and its list. */
const PARTS = {
  "+": (path) => createPart(path),
  "~": (path) => createPart(path, { ephemeral: true }),
  "-": deletePart,
  "=": (path, version) => setDataPart(path, null, version),
  "!": (path, version) => setAclPart(path, OPEN, version),
};

/** A word has the next zxid, or the one before its colon, and the time 1000 or that after `@`. */
function grown(story) {
  const tree = new Tree(treeOptions({}));
  for (const word of story.match(/\S+/g) ?? []) {
    const [, zxid = tree.lastZxid + 1n, name, op, version, time = 1000] =
      /^(?:(\d+):)?([a-z/]+)(.)(-?\d+)?(?:@(\d+))?$/.exec(word);
    const part = PARTS[op](`/${name}`, Number(version));
    assert.equal(tree.apply(txnOf(part, { zxid: BigInt(zxid), time: BigInt(time) }), true).err, 0);
  }
  return tree;
}

describe("by the facts of storage.md 15.1, a tree", () => {
  const [NONE, DATA] = [/^null$/, /^\/a lacks the data/];
  const ROWS = [
    ["has a znode from just after the state", "a+", "a+ b+", NONE],
    ["has a znode from the state's last zxid", "a+ a!1", "a+ b+ a!1", /^\/b was created at 0x2,/],
    ["has lost a delete", "a+ a-", "a+", /^\/a was created at 0x1,/],
    ["has an ephemeral that the state lacks", "a~ a-", "a~", NONE],
    ["was written again", "a+ a=1", "a+ a=1 a=2", NONE],
    ["was rolled back, and written again", "a+ a=1", "a+ 9:a=1", DATA],
    ["was rolled back further, and written again", "a+ a=1 a=2", "a+ 9:a=1", DATA],
    ["has the last write from another time", "a+ a=1", "a+ a=1@2000", DATA],
    ["has a higher version from the state's last zxid", "a+ a=1 a!1", "a+ a!1 a=2", DATA],
    ["has a version that has wrapped", "a+ a=2147483647", "a+ a=2147483647 a=-2147483648", NONE],
    ["has a newer access list", "a+ a!1", "a+ a!1 a!2", NONE],
    ["has lost a setACL", "a+ a!1", "a+", /^\/a has an older access list/],
    ["has lost a create below the root", "a+ b+", "a+", /^\/b is missing/],
    ["has lost a deeper create", "a+ a/b+ a/c+", "a+ a/b+", /^\/a\/c is missing/],
    [
      "has deleted a child at the state's last zxid",
      "a+ b+ a=1",
      "a+ b+ b- 9:a=2",
      /^\/b is missing/,
    ],
    ["has deleted a child just after the state", "a+ b+", "a+ b+ b-", NONE],
    ["has lost the create of an ephemeral", "a+ b~", "a+", /^\/ lacks children/],
    ["has lost a create and its delete", "a+ b+ b-", "a+", /^\/ lacks children/],
    ["has lost a create, and has a new child", "a+ b+", "a+ 9:c+", /^\/ lacks children/],
    ["has lost a create, and has two new children", "a+ b+", "a+ 9:c+ d+", /^\/ lacks children/],
    ["has new children below a new znode", "a+", "a+ b+ b/c+ b/d+ a/e+", NONE],
    ["has one fact against it among good znodes", "a+ b+ c+ b=1", "a+ b+ c+", /^\/b lacks/],
  ];
  for (const [what, state, story, fact] of ROWS) {
    it(`that ${what} shows ${fact === NONE ? "no" : "a"} loss`, () => {
      const saved = grown(state);
      assert.match(`${contradiction(saved, grown(story), saved.lastZxid)}`, fact);
    });
  }

  it("shows no loss by the znodes that a server writes without a transaction", () => {
    const [saved, tree] = [grown("a+ a=1"), grown("a+ a=1")];
    tree.setConfigNode(bytes("server.1=a:1:2"), 1n, 5);
    assert.equal(contradiction(saved, tree, 2n), null);
  });
});

describe("the newest write up to zxid 5", () => {
  const ROWS = [
    ["is none in an empty tree", "", 0n],
    ["may be a create", "a+ 3:b+ 9:b=1 b/c+ d+", 3n],
    ["may be a setData", "a+ b+ 5:a=1", 5n],
    ["may be a delete", "a+ b+ 4:a-", 4n],
    ["is not a later one", "a+ 6:a=1", 1n],
  ];
  for (const [claim, story, zxid] of ROWS) {
    it(claim, () => assert.equal(newestWrite(grown(story), 5n), zxid));
  }

  it("is not that of the list of members", () => {
    const tree = grown("a+");
    tree.setConfigNode(bytes("server.1=a:1:2"), 4n, 5);
    assert.equal(newestWrite(tree, 5n), 1n);
  });
});
