// The tree that a restore builds from whole and spoiled files, or why it refuses them. The rows
// follow "Damaged and missing files" in data_directory.md. folders.ts has the notation.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { rebuildSteps } from "../../lib/tools/backup/rebuild.ts";
import { stateSteps } from "../../lib/tools/backup/state.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { filesOf } from "../../lib/server/store/names.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { isCorrupt, treeAfter } from "../support/data/store_open.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";
import { logOf, saved, stateOf, txnsOf, zxidOf } from "./folders.ts";

const DIR = "/saved/version-2";
const LATEST = { kind: "latest" };
const RESTORED = "s3 currentEpoch=0 acceptedEpoch=10000";
const at = (n, kind = "zxid") => ({ kind, zxid: zxidOf(n) });

const ofFolder = ({ disk, histories, note }, target = LATEST) =>
  atOnce(stateSteps(disk, { kind: "folder", histories }, target, note));

function ofSnapshot({ disk, note }, target = LATEST) {
  const [file] = filesOf(disk, DIR, "snapshot");
  return atOnce(stateSteps(disk, { kind: "snapshot", file }, target, note));
}

describe("the newest state", () => {
  const STATES = [
    ["s0 1-3 s2-4 4-12", 12],
    ["s0 1-3:cut", 2],
    ["s0 1-3 4:empty", 3],
    ["s0 1-4 s2:bad s3:cut", 4],
    ["s0 1-4 1-4~", 4],
    ["s0 1-4 s2:other", 4, /^warn: trying an older snapshot .*snapshot.2$/],
    [RESTORED, 3, /only the state that a restore wrote/],
    [["s3"], 3],
    [["s0 1-3 4-6.tmp:cut s5.tmp:cut toZxid=5"], 5],
    [["s0 1-3 toZxid=4"], 3, /^warn: the backup has saved newer states .*version-2 0x4 /],
    [["s0 1-3 s4-5"], 3, /needs the logs up to 0x5/],
    [["s0 1-5", "s1 2 s2.tmp"], 2],
    [["s1", "s2 3", "s5.tmp 6"], 3, /^warn: a newer history has no snapshot yet .*history-003$/],
  ];
  for (const [files, state, warning = /^$/] of STATES) {
    it(`of ${JSON.stringify(files)} is ${state}`, () => {
      const folder = saved(files);
      assert.equal(stateOf(ofFolder(folder).tree), state);
      assert.match(folder.notes(), warning);
    });
  }

  const REFUSALS = [
    ["s0 1-4:bad2", "damaged"],
    ["s0 1-2 4", "leaves a hole"],
    ["s0 1-2 s4:cut", "do not reach it", "snapshot.4", "to get the state 0x2"],
    ["s0 1-3 s2-4", "shows transactions after 0x3", "snapshot.2"],
    ["s0 1-7 s5 11", "not the one that the ensemble had", "snapshot.5"],
    ["s0 1-3 1-4~", "log.1~"],
    ["1:empty", `no snapshot in this folder (${DIR})`],
    [["s0 1-3:cut"], "lost its end", "log.1", "--to 0x2"],
    [["s0 1-3 4:empty"], "lost its end", "log.4"],
    [["s0 1-3", "6 from=55"], "history-002"],
    [[""], "no snapshot", "history-001"],
  ];
  for (const [files, ...parts] of REFUSALS) {
    it(`of ${JSON.stringify(files)} is refused`, () => {
      const folder = saved(files);
      assert.throws(() => ofFolder(folder), isCorrupt(...parts));
      if (!Array.isArray(files)) assert.doesNotMatch(folder.notes(), /history/);
    });
  }

  it("of a server is unknown until the folder of its logs is named", () => {
    for (const [files, target] of [["s3", LATEST], [RESTORED, { ...LATEST, isStrict: true }]]) {
      const folder = saved(files);
      assert.throws(() => ofFolder(folder, target), { code: "CONFIG", message: /--data-log-dir/ });
      folder.histories[0].logs = "/logs";
      assert.equal(stateOf(ofFolder(folder, target).tree), 3);
      folder.disk.put("/logs/log.4", logOf(txnsOf(4, 5)));
      assert.equal(stateOf(ofFolder(folder, target).tree), 5);
    }
  });
});

describe("an unfinished snapshot", () => {
  const ROWS = [
    ["s0 1-3 s3.tmp:cut", /^$/],
    ["s0 1-3 s5.tmp:cut", /^warn: an unfinished snapshot is newer than the logs .*snapshot.5.tmp$/],
  ];
  for (const [files, warning] of ROWS) {
    it(`is named only if it is newer than the logs, in ${files}`, () => {
      const { disk, histories } = saved(files);
      const said = [];
      const note = (level, _area, text, { file }) => said.push(`${level}: ${text} ${file}`);
      assert.equal(stateOf(ofFolder({ disk, histories, note }).tree), 3);
      assert.match(said.join("\n"), warning);
    });
  }
});

describe("a state of a folder", () => {
  const factsOf = (
    { tree, point, history, next, until, isExact, ranges },
  ) => [
    stateOf(tree),
    point.time,
    history.number,
    next?.header.zxid,
    until,
    isExact,
    ranges.length,
  ];

  it("comes with its time, its history and the first transaction that is left out", () => {
    const folder = saved(["s0 1-3 to=35", "s5 6-7 to=75"]);
    assert.deepEqual(factsOf(ofFolder(folder, at(2))), [2, 20, 1, 3n, 35, true, 2]);
    assert.deepEqual(factsOf(ofFolder(folder)), [7, 70, 2, undefined, 75, true, 2]);
    const { nearest, ranges } = ofFolder(folder, at(4));
    assert.deepEqual([nearest.map(({ zxid }) => zxid), ranges.length], [[3n, 5n], 2]);
  });

  it("has no time if it comes from a snapshot that did not get its final name", () => {
    const { point, next } = ofFolder(saved("s0 1-2 s5.tmp"));
    assert.deepEqual([point, next], [{ zxid: 5n, time: null }, null]);
    const state = ofFolder(saved(["s0 1-6", "s5.tmp from=1"]));
    assert.deepEqual(factsOf(state), [5, null, 2, undefined, null, true, 1]);
  });

  it("is built only from files that lead exactly to it", () => {
    const rebuild = (files, n) => {
      const { disk, histories, note } = saved(files);
      return stateOf(atOnce(rebuildSteps(disk, histories[0], zxidOf(n), note)));
    };
    assert.equal(rebuild("s0 1-6:bad4 s2-4", 3), 3);
    assert.throws(() => rebuild("s0 1-3", 4), isCorrupt(`do not lead to 0x4 (${DIR})`));
    assert.throws(() => rebuild("s0 1-3:old s9-12 11:old", 11), isCorrupt("snapshot.9"));
  });

  it("keeps the kinds of its znodes", () => {
    const folder = saved("s0");
    const parts = [
      createPart("/t", { type: OpCode.createTTL }),
      createPart("/e", { ephemeral: true }),
    ];
    // A server id above 127 makes a session id negative, as the owner of a TTL znode is.
    const txns = parts.map((part, i) => txnOf(part, { zxid: BigInt(i + 1), session: -9n << 56n }));
    folder.disk.put(`${DIR}/log.1`, logOf(txns));
    const { tree } = ofFolder(folder);
    assert.deepEqual(["/t", "/e"].map((path) => tree.kindOf(tree.get(path))), ["ttl", "ephemeral"]);
  });

  it("may have the digest of a Java server whose locale is ASCII", () => {
    const folder = saved("1:empty");
    const [tree, java] = ["/é", "/?"].map((path) => treeAfter([txnOf(createPart(path), at(1))]));
    tree.digest = () => java.digest();
    SnapshotWriter.writeNow(folder.disk, DIR, tree, { digest: true, lastZxid: true });
    assert.deepEqual([ofFolder(folder).isExact, ofSnapshot(folder).isExact], [true, true]);
  });
});

describe("one snapshot", () => {
  const ROWS = [
    ["s3-5", true, /^$/],
    ["s5:old", true, /^warn: .* does not say when it ended.*snapshot.5$/],
    ["s3-5:old", false, /^warn: .* may mix the states up to 0x5 .*snapshot.3$/],
  ];
  for (const [file, isExact, warning] of ROWS) {
    it(`${file} has only the state of its end`, () => {
      const [folder, point] = [saved(file), { zxid: 5n, time: null }];
      const { tree, ...state } = ofSnapshot(folder, at(5));
      assert.equal(stateOf(tree), 5);
      assert.deepEqual(state, {
        point,
        history: null,
        next: null,
        until: null,
        isExact,
        ranges: [],
      });
      assert.match(folder.notes(), warning);
      for (const target of [at(3), at(5, "before"), { kind: "time", time: 50 }]) {
        assert.deepEqual(ofSnapshot(folder, target), { nearest: [point], ranges: [] });
      }
    });
  }
});

describe("a state that only a snapshot in a gap has", () => {
  const ROWS = [
    ["s0 1-3 s6 7-9", 6],
    ["s0 1-3 s6:old 7-9:old", 6],
    ["s0 1-3 s6 7 s10 11-14", 6],
    ["s0 1-3 s12 13-14", 12],
    ["s0 1-7 s10 11-14", 10],
    ["s0 1-7 s9 s10 11-14", 10],
  ];
  for (const [files, n] of ROWS) {
    it(`is found by its zxid and before the next one in ${files}`, () => {
      for (const moment of [at(n), at(n + 1, "before")]) {
        const { tree, next } = ofFolder(saved(files), moment);
        assert.deepEqual([stateOf(tree), next.header.zxid], [n, zxidOf(n + 1)]);
      }
    });
  }

  for (const snapshot of ["s6-7", "s6:cut", "s6:bad", "s6.tmp", "s5"]) {
    it(`is not taken from ${snapshot} for the state 6`, () => {
      for (const moment of [at(6), at(7, "before")]) {
        const { nearest } = ofFolder(saved(`s0 1-3 ${snapshot} 7-9`), moment);
        assert.deepEqual(nearest?.map(({ zxid }) => zxid), [zxidOf(3), zxidOf(7)]);
      }
    });
  }
});

describe("a moment at a change of epoch", () => {
  const MOMENTS = [{ kind: "time", time: 105 }, at(11, "before")];
  for (const moment of MOMENTS) {
    it(`is refused by ${moment.kind} if a digest shows that transactions are missing`, () => {
      // A snapshot has no time, so it answers only --before.
      const snapshots = ["", "s10:bad", ...moment.kind === "time" ? ["s10"] : []];
      for (const files of snapshots.map((snapshot) => `s0 1-7 ${snapshot} 11-14`)) {
        const { nearest } = ofFolder(saved(files), moment);
        assert.deepEqual(nearest?.map(({ zxid }) => zxid), [zxidOf(7), zxidOf(11)]);
        assert.equal(stateOf(ofFolder(saved(files), at(7)).tree), 7);
      }
    });

    it(`is found by ${moment.kind} in whole logs, with and without digests`, () => {
      for (const files of ["s0 1-9 s10 11-14", "s0 1-14", "s0:old 1-9:old 11", "s0:old 1-14:old"]) {
        const folder = saved(files);
        assert.equal(stateOf(ofFolder(folder, moment).tree), 9);
        assert.equal(folder.notes(), "");
      }
    });
  }
});
