// Which states saved data offers, and which one a moment names. folders.ts has the notation.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { find, noteMissingLogs, rangesIn, rangesOf } from "../../lib/tools/backup/contents.ts";
import { breakDisk, DISK_FAULT, numberOf, saved, zxidOf } from "./folders.ts";

describe("the ranges of saved data", () => {
  const pointText = ({ zxid, time }) => `${numberOf(zxid)}@${time ?? "?"}`;
  const rangeText = ({ first, last, until }) =>
    `${pointText(first)} to ${pointText(last)} until ${until ?? "?"}`;
  const ROWS = [
    ["s0 1-3 s3 4-6 s6", "0@? to 6@60 until 60"],
    ["1-3 s4 4-5 6", "4@40 to 6@60 until 60"],
    ["1-2 s3 4-6", "3@? to 6@60 until 60"],
    ["3:empty s3 4-6", "3@? to 6@60 until 60"],
    ["s2-4 3-6:cut s8.tmp", "4@40 to 5@50 until 50"],
    ["s2-4@45 3-4 5:empty", "4@45 to 4@45 until 45"],
    ["s0@5 1-3 to=99", "0@5 to 3@30 until 99"],
    ["s0@5 1-3 to=25", "0@5 to 3@30 until 30"],
    ["s0@5 1-3 to=99 toZxid=3", "0@5 to 3@30 until 99"],
    ["s0@5 1-3 to=99 toZxid=4", "0@5 to 3@30 until 30"],
    ["s0@5 1-3 to=99 toZxid=none", "0@5 to 3@30 until 30"], // as release 0.1.0 wrote it
    ["s3 to=99", "3@? to 3@? until 99"],
    [["s3", "", "s1@15 2"], "3@? to 3@? until ?, 1@15 to 2@20 until 20"],
    ["s0 1-9 s10", "0@? to 9@90 until 90, 10@? to 10@? until ?"],
    ["s0 1 s5@55 to=99", "0@? to 1@10 until 10, 5@55 to 5@55 until 99", /^warn: .* newer than all/],
    ["s0 1-3 s4-5 to=99", "0@? to 3@30 until 30", /^warn: .* up to 0x5 .*snapshot.4$/],
    ["s0 1-3 s5:bad to=99", "0@? to 3@30 until 30", /^warn: .* cannot be read .*snapshot.5$/],
    ["s0:bad 1-3 s2 to=99", "2@20 to 3@30 until 99", /^warn: .* cannot be read .*snapshot.0$/],
    ["s0 1-3:bad3 to=99", "0@? to 2@20 until 20", /^warn: .* damaged .*log.1 .*checksum/],
    ["s0 1-3 4-6:bad4 to=99", "0@? to 3@30 until 30", /^warn: .* damaged .*log.4/],
    ["s0@5 1:bad1 to=99", "0@5 to 0@5 until 5", /^warn: .* damaged .*log.1/],
    ["s3", "3@? to 3@? until ?", /^warn: there is no transaction log.* \/saved\/version-2$/],
    ["s3 currentEpoch=0 acceptedEpoch=10000", "3@? to 3@? until ?", /^warn: .*restore.*-log-dir/],
  ];
  for (const [files, ranges, warning = /^$/] of ROWS) {
    it(`are ${ranges} for ${files}`, () => {
      const { disk, histories, note, notes } = saved(files);
      assert.equal(rangesOf(disk, histories, note).map(rangeText).join(", "), ranges);
      assert.match(notes(), warning);
    });
  }

  it("do not ask for a folder of logs that was named already", () => {
    const { disk, histories, note, notes } = saved("s3 currentEpoch=0 acceptedEpoch=10000");
    noteMissingLogs(disk, { ...histories[0], logs: "/logs" }, note);
    assert.match(notes(), /no transaction log.* \/logs$/);
  });

  it("are refused without a snapshot, and on a failing disk", () => {
    const refusal = { code: "CONFIG", message: /no backup in this folder, .*\(\/saved\); name/ };
    for (const files of [[], "1-3"]) {
      assert.throws(() => rangesIn(saved(files).disk, "/saved"), refusal);
    }
    for (const files of ["s2.tmp 3", "s2:bad 1-3", ["s0.tmp"]]) {
      const unusable = { code: "CONFIG", message: /^no snapshot in this folder is complete/ };
      assert.throws(() => rangesIn(saved(files).disk, "/saved"), unusable);
    }
    const { disk } = saved("s0 1-3 s2");
    breakDisk(disk, "read", /snapshot.0/, DISK_FAULT);
    assert.throws(() => rangesIn(disk, "/saved"), { code: "DISK" });
  });
});

describe("a search for a state", () => {
  /** "3>4" is the state 3, which 4 follows. "near 3 7" is a missing state with its neighbours. */
  function search({ disk, note }, kind, n, isStrict = true): string {
    const target = { kind, zxid: zxidOf(n), time: Number(n), isStrict };
    const { nearest, point, next } = find(disk, rangesIn(disk, "/saved"), target, note);
    if (nearest) return ["near", ...nearest.map(({ zxid }) => numberOf(zxid))].join(" ");
    return `${numberOf(point.zxid)}>${next ? numberOf(next.header.zxid) : ""}`;
  }
  const FOUR = ["s1@15 2", "s4@45 to=48", "s6@65 7", "s9@95 11"];
  const ROWS = [
    ["1-3 s2 4 5-6", "zxid", { 1: "near 2", 2: "2>3", 3: "3>4", 4: "4>5", 6: "6>", 7: "near 6" }],
    ["1-3 s2 4 5-6", "before", { 2: "near 2 3", 3: "2>3", 4: "3>4", 6: "5>6", 7: "near 6" }],
    ["1-3 s2 4 5-6", "time", { 19: "near 2", 20: "2>3", 39: "3>4", 60: "6>", 61: "near 6" }],
    ["s0 1-3 2:empty 4-5 6:empty", "zxid", { 2: "2>3", 3: "3>4", 5: "5>" }],
    ["s0 1-3", "time", { 9: "near 1", 10: "1>2", 30: "3>", 31: "near 3" }],
    ["s3", "time", { 30: "near" }],
    ["s3 to=50", "time", { 50: "near 3" }],
    [["s0 1-2", "s5 6"], "before", { 5: "near 2 5" }],
    [["s2 3", "s5 6"], "before", { 2: "near 2 3" }],
    ["s3", "before", { 3: "near 3" }],
    ["s3@5 1-4", "time", { 5: "3>4" }], // the observer's clock is behind the leader's
    ["s0 1-3 7-9", "zxid", { 3: "3>7", 4: "near 3 7" }],
    ["s0 1-3 7-9", "before", { 7: "near 3 7" }],
    ["s0 1-3 7-9", "time", { 35: "near 3 7" }],
    // An epoch may end anywhere. Only a snapshot or a damaged log shows that its end is missing.
    ["s0 1-11", "zxid", { 10: "near 9 11" }],
    ["s0 1-9 s9 s10 11-12 s11 s12", "before", { 11: "9>11" }],
    ["s0 1-13:bad12 14", "before", { 11: "9>11" }],
    ["s0 1-7 s9:cut 11", "before", { 11: "near 7 11" }],
    ["s0 1-9:bad8 11", "before", { 11: "near 7 11" }],
    ["s0 1-4:bad4 4-5", "before", { 4: "3>4" }],
    [FOUR, "zxid", { 0: "near 1", 5: "near 4 6", 12: "near 11" }],
    [[FOUR[1], FOUR[3], FOUR[0], FOUR[2]], "zxid", { 0: "near 1", 5: "near 4 6", 12: "near 11" }],
    [FOUR, "time", { 14: "near 1", 48: "4>", 49: "near 4 6", 111: "near 11" }],
    [FOUR, "latest", { 0: "11>" }],
    [["s0@5 1-5", "s1@25 to=99"], "time", { 24: "2>3", 25: "1>" }],
    [["s0@5 1-5", "s3 4"], "time", { 25: "2>3" }],
    [["s0 1-5", "s0 1-2 11"], "zxid", { 4: "4>5" }],
    [["s0 1-5", "s4 5"], "before", { 4: "3>4" }],
    [["s0 1-5", "s4"], "before", { 4: "3>4" }],
  ];
  for (const [files, kind, answers] of ROWS) {
    it(`by "${kind}" in ${files} finds it or its neighbours`, () => {
      const folder = saved(files);
      for (const n in answers) {
        assert.equal(`${n}: ${search(folder, kind, n)}`, `${n}: ${answers[n]}`);
      }
    });
  }

  it("refuses a zxid that two histories may have, or warns and takes the newer one", () => {
    const RIVALS = [["s0 1-4", "4>", /001 or \S+002; /], ["s0 1 6", "near 1 6", /002 \(.*a hole/]];
    for (const [newer, answer, message] of RIVALS) {
      const folder = saved(["s0 1-5", newer]);
      assert.throws(() => search(folder, "zxid", 4), { code: "CONFIG", message });
      assert.equal(search(folder, "zxid", 4, false), answer);
      assert.match(folder.notes(), /^warn: several histories have 0x4.*history-001/);
    }
  });
});
