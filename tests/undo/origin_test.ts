// Whether the target of an undo is the saved ensemble (docs/protocol/accidents.md), with a client
// that answers from a table. system/undo/target_test.ts has real servers.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ZkError } from "../../lib/client/errors.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { compareTarget } from "../../lib/tools/undo/origin.ts";
import { treeAfter } from "../support/data/store_open.ts";
import { createPart, txnOf } from "../support/data/tree_txns.ts";

const TIME = 1_000_000;
const PATHS = ["/app", "/app/a", "/app/a/b", "/app/other", "/side"];
const txns = PATHS.map((path, at) => txnOf(createPart(path), { zxid: BigInt(at + 1), time: 7n }));
const STATE = { tree: treeAfter(txns), zxid: 10n, time: TIME };

const stat = (czxid, ctime = TIME) => ({ czxid: BigInt(czxid), ctime: BigInt(ctime) });
const asSaved = (path) => ({ [path]: stat(PATHS.indexOf(path) + 1, 7) });
const [NEW, REFUSED] = [stat(11), new ZkError(ErrorCode.NOAUTH, null)];

/** An ensemble with these znodes. By default, it is past the state, and its root has changed since. */
function ensemble(znodes, { reached = 20n, pzxid = 11n, numChildren = 1, names } = {}) {
  const all = { "/": { pzxid, numChildren }, ...znodes };
  const answer = (value) => value instanceof Error ? Promise.reject(value) : Promise.resolve(value);
  const top = Object.keys(znodes).filter((path) => /^\/[^/]+$/.test(path));
  return {
    state: "connected",
    sync: () => answer({ zxid: reached }),
    exists: (path) => answer(all[path] ?? null),
    children: () => answer(names ?? top.map((path) => path.slice(1))),
  };
}

describe("the target is", () => {
  const many = (count) => Array.from({ length: count }, (_, at) => `n${at}`);
  const OLD = { "/old": stat(3) };
  const ROWS = [
    ["it has the saved znode of the path", asSaved("/app/a/b"), {}, "same"],
    ["it has a saved znode above the path", asSaved("/app/a"), {}, "same"],
    ["it has a saved child of the root", asSaved("/side"), { names: [] }, "same"],
    ["it has a saved znode, and has lost later writes", asSaved("/app"), { reached: 1n }, "same"],
    [
      "it has a saved znode beside an old stranger",
      { "/app/a/b": stat(9), ...asSaved("/side") },
      {},
      "same",
    ],
    ["only a znode beside the path is a saved one", asSaved("/app/other"), {}, "unknown"],
    ["it has only /zookeeper in common", { "/zookeeper": stat(0, 0) }, {}, "unknown"],
    ["a znode has the saved czxid and another ctime", { "/app": stat(1) }, {}, "other"],
    ["a znode has the saved ctime and another czxid", { "/app": stat(2, 7) }, {}, "other"],
    ["a znode was created again after the state", { "/app": NEW }, {}, "unknown"],
    ["a stranger has the state's zxid", { "/x": stat(10) }, {}, "other"],
    ["an old stranger comes before a new one", { ...OLD, "/x": NEW }, {}, "other"],
    [
      "a stranger is over a minute older than the state",
      { "/x": stat(11, TIME - 60_001) },
      {},
      "other",
    ],
    [
      "a stranger is a minute older, as clocks may differ",
      { "/x": stat(11, TIME - 60_000) },
      {},
      "unknown",
    ],
    ["its last zxid is below the state's", {}, { reached: 9n }, "other"],
    ["its last zxid is the state's", {}, { reached: 10n }, "unknown"],
    ["its root has another list that is as old as the state", {}, { pzxid: 10n }, "other"],
    ["its root's list has the saved zxid", {}, { pzxid: 5n }, "unknown"],
    ["it refuses to show the znodes", { "/": REFUSED, "/app": REFUSED, ...OLD }, {}, "unknown"],
    ["it refuses to list the root", OLD, { names: REFUSED }, "unknown"],
    ["a stranger is among 10,000 children", OLD, { numChildren: 10_000 }, "other"],
    ["the root has too many children for a list", OLD, { numChildren: 10_001 }, "unknown"],
    ["a stranger is the hundredth child", OLD, { names: [...many(99), "old"] }, "other"],
    ["a stranger comes after a hundred children", OLD, { names: [...many(100), "old"] }, "unknown"],
  ];
  for (const [when, znodes, facts, origin] of ROWS) {
    it(`${origin} if ${when}`, async () => {
      const place = await compareTarget(ensemble(znodes, facts), STATE, "/", "/app/a/b");
      assert.deepEqual(place, { origin, repeatsRoot: false });
    });
  }

  it("not judged by the age of a stranger if the state has no time", async () => {
    const zk = ensemble({ "/x": stat(11, 0) });
    assert.equal(
      (await compareTarget(zk, { ...STATE, time: null }, "/", "/app")).origin,
      "unknown",
    );
  });
});

describe("a chroot", () => {
  const SAME = asSaved("/side");
  const ROWS = [
    ["is the path, in the saved ensemble", SAME, "/app/a", "/app/a", true],
    ["begins the path, in the saved ensemble", SAME, "/app", "/app/a/b", true],
    ["is only the start of a name", SAME, "/ap", "/app/a", false],
    ["is elsewhere", SAME, "/copy", "/app/a", false],
    ["is the root, as the path is", SAME, "/", "/", false],
    [
      "begins the path, whose parent another ensemble has",
      { "/app/a": NEW },
      "/app",
      "/app/a/b",
      true,
    ],
    [
      "begins the path, whose parent it will not show",
      { "/app/a": REFUSED },
      "/app",
      "/app/a/b",
      true,
    ],
    ["begins the path, whose parent it lacks", { "/app": NEW }, "/app", "/app/a/b", false],
  ];
  for (const [what, znodes, root, path, repeats] of ROWS) {
    it(`that ${what} is ${repeats ? "a" : "no"} repetition`, async () =>
      assert.equal(
        (await compareTarget(ensemble(znodes), STATE, root, path)).repeatsRoot,
        repeats,
      ));
  }
});

describe("the comparison", () => {
  const LOST = new ZkError(ErrorCode.CONNECTIONLOSS, null);
  const ROWS = [
    ["succeeds at its fifth try", LOST, 4, "connected", 4, "same"],
    ["gives up after five", LOST, 5, "connected", 4, LOST],
    ["is not repeated by a closed client", LOST, 1, "closed", 0, LOST],
    ["is not repeated after a refusal", REFUSED, 1, "connected", 0, REFUSED],
  ];
  for (const [claim, error, failures, state, waits, outcome] of ROWS) {
    it(claim, async () => {
      const working = ensemble(asSaved("/app"));
      let [tries, waited] = [0, 0];
      const sync = () => ++tries <= failures ? Promise.reject(error) : working.sync();
      const zk = { ...working, state, sync, connected: () => Promise.resolve(waited++) };
      const got = await compareTarget(zk, STATE, "/", "/app").then(
        ({ origin }) => origin,
        (e) => e,
      );
      assert.deepEqual([got, waited], [outcome, waits]);
    });
  }
});
