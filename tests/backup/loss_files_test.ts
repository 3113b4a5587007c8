// Which losses the files of a backup leave open (storage.md 15.1). system/backup/losses_test.ts has
// running backups.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import * as losses from "../../lib/tools/backup/losses.ts";
import { bytes, text } from "../support/data/tree_txns.ts";
import { saved } from "./folders.ts";

const FACTS = { good: { history: 1, zxid: 0x1fn, time: 40, znodes: 9 }, znodes: 5, why: "a proof" };
const LOSS_JSON = JSON.stringify({ ...FACTS, good: { ...FACTS.good, zxid: "0x1f" } });
const FILES = {
  loss: ["loss.json", LOSS_JSON],
  damaged: ["loss.json", "{"],
  partial: ["loss.json", LOSS_JSON.replace('"history":1,', "")],
  unreadable: ["loss.json", LOSS_JSON.replace("0x1f", "x")],
  uncompared: ["not-compared", ""],
  accepted: ["loss-accepted", ""],
  restored: ["restored.json", '{"from":1}'],
  ends1: ["recovered.json", '{"losses":[1]}'],
  ends2: ["recovered.json", '{"losses":[2]}'],
  endsDamaged: ["recovered.json", '{"losses":"1"}'],
};

/** A backup with a line of words for each history. One that is `unbegun` has no snapshot. */
function backupOf(...lines) {
  const backup = saved(lines.map((line) => line.includes("unbegun") ? "s0.tmp" : "s0"));
  for (const [at, line] of lines.entries()) {
    for (const [name, content] of line.split(" ").filter((w) => w in FILES).map((w) => FILES[w])) {
      backup.disk.put(`${backup.histories[at].path}/${name}`, bytes(content));
    }
  }
  return backup;
}

const lossText = ({ history, isProven, facts }) =>
  `${history.number} ${isProven ? "proven" : "unproven"}${facts === null ? "" : " with facts"}`;

describe("a loss", () => {
  const [FIRST, SECOND] = ["1 proven with facts", "2 proven with facts"];
  const ROWS = [
    ["is not assumed without a file", ["", ""], []],
    ["is open by its file", ["", "loss"], [SECOND]],
    ["counts if its file is damaged", ["damaged", "partial", "unreadable"], [
      "1 proven",
      "2 proven",
      "3 proven",
    ]],
    ["is assumed if the backup could not compare", ["uncompared"], ["1 unproven"]],
    ["counts once if a history has both files", ["loss uncompared"], [FIRST]],
    ["does not count before its history's first snapshot", ["loss unbegun"], []],
    ["ends when a person accepts it", ["loss accepted", "uncompared accepted"], []],
    ["stays when a person accepts a later one", ["loss", "loss accepted"], [FIRST]],
    ["ends when a later history has its good state", ["loss", "loss", "ends1"], [SECOND]],
    ["ends also by a history whose own loss is accepted", ["loss", "ends1 loss accepted"], []],
    ["does not end by a history that never began", ["loss", "ends1 unbegun"], [FIRST]],
    ["does not end by an earlier history", ["ends2", "loss"], [SECOND]],
    ["does not end by a damaged file", ["loss", "endsDamaged"], [FIRST]],
    ["does not end by a restore of 1.3.0", ["loss", "restored"], [FIRST]],
  ];
  for (const [claim, lines, open] of ROWS) {
    it(claim, () => {
      const { disk, histories } = backupOf(...lines);
      assert.deepEqual(losses.openLosses(disk, histories).map(lossText), open);
    });
  }

  it("lies before its own history and all later ones", () => {
    const { histories } = backupOf("", "", "");
    const loss = { history: histories[1] };
    assert.deepEqual(histories.map((one) => losses.isAfter(one, loss)), [false, true, true]);
  });
});

describe("a backup writes", () => {
  const timeless = { ...FACTS, good: { ...FACTS.good, time: null } };
  const ROWS = [
    [
      "the facts of a loss",
      (d, h) => losses.recordLoss(d, h, FACTS),
      "loss.json",
      JSON.parse(LOSS_JSON),
    ],
    ["that it could not compare", losses.recordUncompared, "not-compared", {}],
    [
      "when a loss was accepted",
      (d, history) => losses.acceptLoss(d, { history }, 7),
      "loss-accepted",
      { time: 7 },
    ],
    [
      "which losses are over",
      (d, history) => losses.recordRecovered(d, history, [{ history }]),
      "recovered.json",
      { losses: [1] },
    ],
    ["nothing if no loss is over", (d, h) => losses.recordRecovered(d, h, [])],
  ];
  for (const [what, write, name, value] of ROWS) {
    it(what, () => {
      const { disk, histories: [history] } = backupOf("");
      write(disk, history);
      const files = losses.lossFilesOf(disk, history).map((
        path,
      ) => [path, JSON.parse(text(disk.get(path)))]);
      assert.deepEqual(files, name ? [[`${history.path}/${name}`, value]] : []);
    });
  }

  it("facts that it can read again, also without a time", () => {
    for (const facts of [FACTS, timeless]) {
      const { disk, histories } = backupOf("");
      losses.recordLoss(disk, histories[0], facts);
      assert.deepEqual(losses.openLosses(disk, histories)[0].facts, facts);
    }
  });
});

it("the removal of a history's files opens no loss again, wherever it stops", () => {
  const { disk, histories } = backupOf("loss uncompared accepted restored ends2");
  const paths = losses.lossFilesOf(disk, histories[0]);
  for (const path of paths) {
    disk.remove(path);
    assert.deepEqual(losses.openLosses(disk, histories), []);
  }
  assert.deepEqual(disk.list(histories[0].path), ["version-2"]);
});
