// The verdict on the tree with which a history begins (storage.md 15.1). folders.ts explains the
// words of the files. system/backup/losses_test.ts has running backups.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { beginningSteps } from "../../lib/tools/backup/beginning.ts";
import { recordLoss, recordUncompared } from "../../lib/tools/backup/losses.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { createPart, deletePart, txnOf } from "../support/data/tree_txns.ts";
import { BUG, DISK_FAULT, numberOf, saved, treeAt, zxidOf } from "./folders.ts";

/** The state `n`, after more writes in this epoch. */
function written(n, epoch, ...parts) {
  const tree = treeAt(n);
  parts.forEach((part, at) =>
    tree.apply(txnOf(part, { zxid: zxidOf(10 * epoch + at + 1) }), false)
  );
  return tree;
}

const stateText = ({ history, zxid }) => `${history}/${numberOf(zxid)}`;
const lossesText = (word, losses = []) =>
  losses.map(({ history }) => `, ${word} ${history.number}`);

/** `2/9` is the state 9 of the second history. */
const textOf = ({ kind, facts, from, newer, left, recovered, open }) =>
  [
    kind,
    facts && ` of ${stateText(facts.good)}`,
    from && ` of ${stateText(from)}`,
    newer && `, not ${stateText(newer)}`,
    left && ` from ${stateText(left)}`,
    ...lossesText("ends", recovered),
    ...lossesText("leaves", open),
  ].join("");

function rows(title, all, mark = () => {}) {
  describe(title, () => {
    for (const [what, files, state, epoch, verdict] of all) {
      it(`${what}: ${verdict}`, () => {
        const { disk, histories } = saved(files);
        const tree = typeof state === "number" ? treeAt(state) : state;
        mark(disk, histories[1]);
        assert.equal(textOf(atOnce(beginningSteps(disk, histories, tree, BigInt(epoch)))), verdict);
      });
    }
  });
}

const [ONE, TWO] = [["s0 1-4"], ["s0 1-4", "s6 7-9"]];

rows("a tree in an ordinary epoch", [
  ["without a history", [], 4, 1, "gap"],
  ["after a history that never began", ["s6.tmp"], 4, 1, "gap"],
  ["that is the last state", ONE, 4, 1, "gap"],
  ["that has more writes", ONE, 9, 1, "gap"],
  ["that lacks the last write", ONE, 3, 1, "loss of 1/4"],
  ["that lacks a write of the newer history", TWO, 8, 1, "loss of 2/9"],
  ["that lacks a write of a snapshot after the logs", ["s0 1-4 s9"], 6, 1, "loss of 1/9"],
  ["that has all of the last history that began", [...ONE, "s6.tmp"], 4, 1, "gap"],
]);

rows("a tree after damage", [
  ["to the only snapshot", ["s3:bad"], 9, 1, "unknown"],
  ["to the newer history, with all of the older", [...ONE, "s6:bad"], 9, 1, "unknown"],
  ["to the newer history, with less than the older", [...ONE, "s6:bad"], 3, 1, "loss of 1/4"],
  ["to the last record, with all before it", ["s0 1-4:bad4"], 9, 1, "unknown"],
  ["to the last record, with less", ["s0 1-4:bad4"], 2, 1, "loss of 1/3"],
  ["to the middle of the logs, with the first state", ["s2 3-4 7-9"], 9, 1, "unknown"],
  ["to the middle of the logs, with less", ["s2 3-4 7-9"], 1, 1, "loss of 1/2"],
  ["to all digests of the newer history", [...ONE, "s5-8 6-9:other6"], 3, 1, "loss of 1/4"],
  ["to an older history only", ["s3:bad", "s6 7-9"], 9, 1, "gap"],
]);

const NEW = createPart("/new");

rows("a tree after skipped epochs", [
  ["that is the last state", ONE, 4, 5000, "restore of 1/4"],
  ["that is an older state", ONE, 3, 5000, "restore of 1/3, not 1/4"],
  ["with one epoch too few", ONE, 3, 4999, "loss of 1/4"],
  ["with too few for an older history", ["s0 1-9 11", "s0 1-4"], 3, 5000, "loss of 2/4"],
  ["that has new writes", ONE, written(4, 5000, NEW), 5000, "restore of 1/4"],
  ["that has a write from below the skip", ONE, written(3, 4999, NEW), 5000, "loss of 1/4"],
  ["that has grown from the last state", ONE, 9, 5000, "gap"],
  ["that is a state of the older history", TWO, 3, 5000, "restore of 1/3, not 2/9"],
  ["that is a state between two histories", TWO, 5, 5000, "loss of 2/9"],
  ["that is a state of both histories", [...ONE, ...ONE], 4, 5000, "restore of 2/4"],
  ["that has higher zxids than the last state", [...ONE, "s2"], 4, 5000, "restore of 1/4, not 2/2"],
  ["that is a snapshot from an epoch's start", ["s10"], 9, 5001, "restore of 1/10"],
  ["that is a state behind a hole", ["s2 3-4 7-9"], 8, 5000, "unknown"],
]);

const lossOf = (history, n) => (disk, after) =>
  recordLoss(disk, after, {
    good: { history, zxid: zxidOf(n), time: 0, znodes: 0 },
    znodes: 0,
    why: "",
  });
const LOST = [...ONE, "s0 1-2"];
const HIDING = [NEW, deletePart("/new"), NEW, deletePart("/new")];

rows("a tree after the loss of 1/4", [
  ["that has this state", LOST, 4, 1, "return from 2/2, ends 2"],
  ["that has grown from it", LOST, 9, 1, "return from 2/2, ends 2"],
  [
    "that has it, and contradicts the last state",
    [...ONE, "s4:other"],
    4,
    1,
    "return from 2/4, ends 2",
  ],
  ["that has only a part of it", LOST, 3, 1, "gap"],
  ["whose later writes hide the loss", LOST, written(2, 1, ...HIDING), 1, "gap"],
  ["that has lost even more", LOST, 1, 1, "loss of 2/2"],
  ["that is its restore", LOST, 4, 5000, "restore of 1/4, not 2/2, ends 2"],
  ["that is the restore of an older state", LOST, 3, 5000, "restore of 1/3, not 2/2, leaves 2"],
  ["that is the restore of a later state", [...ONE, "s6"], 6, 5000, "restore of 2/6, leaves 2"],
], lossOf(1, 4));

for (
  const [what, mark] of [
    ["whose good history is gone", lossOf(7, 4)],
    ["whose good state cannot be rebuilt", lossOf(1, 7)],
    ["without a proof", recordUncompared],
  ]
) {
  rows(`a tree after a loss ${what}`, [
    ["that has more than all histories", ["s0 1-4 7", "s0 1-2"], 9, 1, "gap"],
    ["that is a restore", ["s0 1-4 7", "s0 1-2"], 2, 5000, "restore of 2/2, leaves 2"],
  ], mark);
}

it("a loss has both sizes, the time of the good state, and the proof", () => {
  const { disk, histories } = saved(ONE);
  const [good, tree] = [treeAt(4), treeAt(3)];
  assert.deepEqual(atOnce(beginningSteps(disk, histories, tree, 1n)).facts, {
    good: { history: 1, zxid: 4n, time: 40, znodes: good.nodeCount },
    znodes: tree.nodeCount,
    why: "/4 is missing, although nobody has deleted it",
  });
});

it("a fault of the disk, or a bug, is not taken for damage at any read", () => {
  const { disk, histories } = saved(ONE);
  const read = disk.read.bind(disk);
  const judge = (failsAt, error) => {
    let reads = 0;
    disk.read = (...args) => {
      if (++reads === failsAt) throw error;
      return read(...args);
    };
    atOnce(beginningSteps(disk, histories, treeAt(3), 5000n));
    return reads;
  };
  for (let at = judge(0); at > 0; at--) {
    assert.throws(() => judge(at, DISK_FAULT), { code: "DISK" }, `read ${at}`);
    assert.throws(() => judge(at, BUG), BUG, `read ${at}`);
  }
});
