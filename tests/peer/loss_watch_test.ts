// Each proof and each limit of the watch for lost data, on small trees.
// system/peer/lost_history_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { zxidOf } from "../../lib/base/ids.ts";
import {
  DATA_DIFFERS,
  DATA_LOST,
  DATA_MAY_BE_LOST,
  LossWatch,
} from "../../lib/server/peer/loss_watch.ts";
import {
  createPart,
  deletePart,
  multiPart,
  openPart,
  Script,
  setDataPart,
  txnOf,
} from "../support/data/tree_txns.ts";

const TAIL_MAX = 10_000;
const KEPT = { snapshots: "/data/lost", logs: "/data/lost" };
const WORDS = { [DATA_LOST]: "lost", [DATA_MAY_BE_LOST]: "may be lost", [DATA_DIFFERS]: "differs" };
const OPEN = openPart(4000);
const z = (epoch, counter) => zxidOf(BigInt(epoch), BigInt(counter));
const paths = (count) => Array.from({ length: count }, (_, i) => `/n${i}`);

/** A tree after these steps. A number begins that epoch, a path creates it, the rest are txns. */
function treeOf(steps) {
  const script = new Script();
  for (const step of steps) {
    if (typeof step === "number") script.tree.lastZxid = script.zxid = z(step, 0);
    else script.apply(typeof step === "string" ? createPart(step) : step);
  }
  return script.tree;
}

/** A member with the history `steps`, whose sync has begun. It has served the history `served`. */
class Member {
  notes = [];
  watch = new LossWatch((level, _, text, detail) => this.notes.push({ level, text, ...detail }));

  constructor(steps, { served = null, recent = [], saved = 0n } = {}) {
    this.tree = treeOf(steps);
    if (served !== null) this.watch.step({ type: "synced", tree: treeOf(served) });
    this.watch.step({ type: "syncBegan", tree: this.tree, recent, saved });
  }

  get said() {
    return this.notes.map(({ level, text }) => `${level}: ${WORDS[text]}`).join();
  }

  plan = (to) => this.watch.planTruncation(this.tree, to);

  cutTo(steps) {
    this.tree = treeOf(steps);
    this.watch.step({ type: "truncated", to: this.tree.lastZxid, tree: this.tree });
  }

  /** The leader of `epoch` sends a snapshot. Returns what the store must keep. */
  replaceBy(steps, { epoch = 2, wasMisled = false } = {}) {
    this.watch.step({ type: "snapshotBegan", tree: this.tree, epoch: BigInt(epoch) });
    const loss = this.watch.lossTo(treeOf(steps), { wasMisled });
    loss?.kept(KEPT);
    return loss;
  }
}

const ABC = [1, "/a", "/b", "/c"];

describe("a truncation to the first of three znodes", () => {
  for (
    const [when, steps, options, plan] of [
      ["nothing proves that the others were committed", ABC, {}, "cut"],
      ["the member has served only the first", ABC, { served: [1, "/a"] }, "cut"],
      ["the member has served the second", ABC, { served: [1, "/a", "/b"] }, "copy and cut"],
      ["a later epoch has a txn", [...ABC, 2, OPEN], {}, "snapshot"],
      ["a later epoch has only begun", [...ABC, 2], {}, "cut"],
      ["the log goes on after a snapshot of the second", ABC, { saved: z(1, 2) }, "snapshot"],
      ["the log ends with a snapshot", ABC, { saved: z(1, 3) }, "cut"],
    ]
  ) {
    it(`is planned as "${plan}" if ${when}`, () => {
      assert.equal(new Member(steps, options).plan(z(1, 1)), plan);
    });
  }

  it("needs a snapshot if a standalone server has written them", () => {
    assert.equal(new Member([0, "/a", "/b", "/c"]).plan(z(0, 1)), "snapshot");
  });

  const EPHEMERAL = createPart("/e", { ephemeral: true });
  for (
    const [what, parts, plan] of [
      ["creates a znode", [createPart("/b")], "snapshot"],
      ["sets data", [setDataPart("/a", null, 1)], "snapshot"],
      ["deletes a znode", [deletePart("/a")], "snapshot"],
      ["does nothing", [], "cut"],
      ["sends a multi", [multiPart()], "cut"],
      ["begins with an ephemeral, as a local session does", [EPHEMERAL, createPart("/b")], "cut"],
    ]
  ) {
    it(`is planned as "${plan}" if it cuts off a session that ${what}`, () => {
      const recent = [OPEN, ...parts].map((part, i) => txnOf(part, { zxid: z(1, 2 + i) }));
      const member = () => new Member([1, "/a", OPEN, ...parts], { recent });
      assert.deepEqual([member().plan(z(1, 1)), member().plan(z(1, 2))], [plan, "cut"]);
    });
  }

  it("is only cut if another session has written after the one that was opened", () => {
    const parts = [OPEN, createPart("/b")];
    const recent = parts.map((part, i) => txnOf(part, { zxid: z(1, 2 + i), session: BigInt(i) }));
    assert.equal(new Member([1, "/a", ...parts], { recent }).plan(z(1, 1)), "cut");
  });
});

describe("a truncation without a proof", () => {
  const inOne = (count) => multiPart(...paths(count).map((path) => createPart(path)));
  for (const [txns, znodes, plan] of [[1, 1, "snapshot"], [0, 1, "cut"], [1, 0, "cut"]]) {
    it(`of ${TAIL_MAX + txns} txns and ${TAIL_MAX + znodes} znodes is planned as "${plan}"`, () => {
      const tree = treeOf([1, "/a", inOne(TAIL_MAX + znodes)]);
      tree.lastZxid = z(1, 1 + TAIL_MAX + txns);
      const watch = new LossWatch(assert.fail);
      watch.step({ type: "syncBegan", tree, recent: [], saved: 0n });
      assert.equal(watch.planTruncation(tree, z(1, 1)), plan);
    });
  }

  it("needs a snapshot if it takes all znodes that came from the disk", () => {
    const members = [
      new Member([1, "/a"]),
      new Member([1, OPEN]),
      new Member(ABC, { served: [1] }),
    ];
    assert.deepEqual(members.map(({ plan }) => plan(z(1, 0))), ["snapshot", "cut", "cut"]);
  });
});

describe("a deep truncation at a member that has served", () => {
  /** It has copied its files, and the leader's cut leaves /a. */
  function copied() {
    const member = new Member(ABC, { served: ABC });
    assert.equal(member.plan(z(1, 1)), "copy and cut");
    member.watch.step({ type: "copied", kept: KEPT });
    return member;
  }

  it("is copied once and warned of once, and is a loss when a digest confirms it", () => {
    const member = copied();
    member.cutTo([1, "/a"]);
    assert.equal(member.plan(z(1, 0)), "cut");
    member.cutTo([1]);
    assert.equal(member.said, "warn: may be lost");
    member.watch.step({ type: "served", tree: treeOf([1, 2, OPEN]), confirms: true });
    assert.deepEqual(
      [member.said, member.watch.isUnconfirmed],
      ["warn: may be lost,error: lost", false],
    );
  });

  it("needs a snapshot after an earlier cut, because the files are no longer whole", () => {
    const member = new Member([...ABC, "/tail"], { served: ABC });
    member.cutTo(ABC);
    assert.deepEqual([member.said, member.plan(z(1, 1))], ["", "snapshot"]);
  });

  it("asks for a snapshot if the next digest differs", () => {
    const { watch, notes } = copied();
    watch.step({ type: "truncated", to: z(1, 1), tree: treeOf([1, "/a"]) });
    watch.step({ type: "served", tree: treeOf([1, "/a", 2, OPEN]), confirms: false });
    assert.deepEqual([notes.length, watch.differs, watch.isUnconfirmed], [1, true, true]);
  });

  for (
    const [when, isCut, leaders, said] of [
      ["lacks the znodes", false, [1, "/a"], "error: lost"],
      [
        "has deleted the znodes",
        false,
        [...ABC, 2, ...["/b", "/c"].map(deletePart)],
        "warn: may be lost",
      ],
      ["lacks the znodes", true, [1, "/a"], "warn: may be lost,error: lost"],
      [
        "has deleted the znodes",
        true,
        [...ABC, 2, ...["/b", "/c"].map(deletePart)],
        "warn: may be lost",
      ],
      ["has the znodes", false, ABC, ""],
    ]
  ) {
    it(`keeps no second copy if a snapshot ${isCut ? "after" : "before"} the cut ${when}`, () => {
      const member = copied();
      if (isCut) member.cutTo([1, "/a"]);
      assert.deepEqual([member.replaceBy(leaders), member.said], [null, said]);
    });
  }
});

describe("a snapshot that replaces a tree", () => {
  const OTHER = [2, "/x"];
  const deleted = (...steps) => [...steps, 2, ...steps.slice(1).map(deletePart)];
  const MANY = paths(TAIL_MAX - treeOf([]).nodeCount);
  for (
    const [when, steps, options, leaders, offer, said] of [
      ["continues it", ABC, { served: ABC }, [...ABC, ...OTHER], {}, ""],
      ["lacks only its tail", ABC, { served: [1, "/a"] }, [1, "/a"], {}, ""],
      ["lacks a znode that was served", ABC, { served: ABC }, [1, "/a", "/b"], {}, "error: lost"],
      ["lacks all, of which nothing was served", ABC, { served: [1] }, OTHER, {}, ""],
      ["lacks all from the disk, in a later epoch", ABC, {}, OTHER, {}, "warn: may be lost"],
      ["lacks all from the disk, in the same epoch", ABC, {}, OTHER, { epoch: 1 }, "error: lost"],
      [
        "lacks all from the disk, after txns that did not fit",
        ABC,
        {},
        OTHER,
        { wasMisled: true },
        "error: lost",
      ],
      ["lacks as many znodes as a tail may have", [1, ...MANY], {}, OTHER, {}, "warn: may be lost"],
      ["lacks more znodes than any tail has", [1, "/a", ...MANY], {}, OTHER, {}, "error: lost"],
      ["has deleted all of an ensemble", ABC, {}, deleted(...ABC), {}, ""],
      [
        "has deleted all of a standalone server",
        [0, "/a"],
        {},
        deleted(0, "/a"),
        {},
        "warn: may be lost",
      ],
      ["continues that of a standalone server", [0, "/a"], {}, [0, "/a", ...OTHER], {}, ""],
    ]
  ) {
    it(`and ${when} ${said === "" ? "is no loss" : "is reported, and always kept"}`, () => {
      const member = new Member(steps, options);
      const loss = member.replaceBy(leaders, offer);
      assert.deepEqual([member.said, loss?.foldersMax], [said, said === "" ? undefined : Infinity]);
    });
  }

  it("makes at most three folders if only the digests differ", () => {
    const member = new Member(ABC, { served: ABC });
    member.watch.step({ type: "digestsDiffered" });
    assert.deepEqual([member.replaceBy(ABC).foldersMax, member.said], [3, "warn: may be lost"]);
    member.watch.step({ type: "replaced" });
    assert.equal(member.watch.differs, false);
  });

  it("keeps the files of each cut, and of the rest only what was ours", () => {
    const [whole, cut] = [0, 1].map(() => new Member([...ABC, "/tail"], { served: ABC }));
    cut.cutTo(ABC);
    assert.deepEqual([whole, cut].map((member) => member.replaceBy(OTHER).files(z(2, 1))), [
      [{ zxid: z(2, 1), upTo: null }],
      [{ zxid: z(1, 3), upTo: null }, { zxid: z(2, 1), upTo: z(1, 3) }],
    ]);
  });

  it("is judged against what the member had before the first link of its sync", () => {
    const member = new Member(ABC, { served: ABC });
    assert.equal(
      member.watch.lossTo(treeOf(OTHER), { wasMisled: false }),
      null,
      "no snapshot has begun",
    );
    member.watch.step({ type: "syncBegan", tree: treeOf([1, "/a"]), recent: [], saved: 0n });
    member.replaceBy(OTHER);
    assert.equal(member.notes[0].zxidBefore, "0x100000003");
  });

  it("is reported with a command that a shell reads rightly", () => {
    const member = new Member(ABC, { served: ABC });
    member.replaceBy(OTHER).kept({ snapshots: "/it's", logs: "/my logs" });
    assert.deepEqual(member.notes.map(({ hint }) => hint.match(/restore (.*) --path/)[1]), [
      "/data/lost --to 0x100000003",
      "'/it'\\''s' --data-log-dir '/my logs' --to 0x100000003",
    ]);
  });
});

describe("a member's history", () => {
  it("needs no confirmation if it is empty", () => {
    assert.deepEqual([[0], [0, OPEN]].map((steps) => new Member(steps).watch.isUnconfirmed), [
      false,
      true,
    ]);
  });

  it("is confirmed by a sync with txns, and not by an empty one", () => {
    const { watch, tree } = new Member(ABC);
    watch.step({ type: "synced", tree });
    assert.equal(watch.isUnconfirmed, true);
    watch.step({ type: "synced", tree: treeOf([...ABC, OPEN]) });
    assert.equal(watch.isUnconfirmed, false);
  });

  it("is confirmed by txns that replace a tail, also below its former zxid", () => {
    const member = new Member([1, "/a", 2, OPEN]);
    member.cutTo([1, "/a"]);
    member.watch.step({ type: "synced", tree: treeOf([1, "/a", OPEN]) });
    assert.equal(member.watch.isUnconfirmed, false);
  });

  it("is reported once and kept if the first digest differs", () => {
    const member = new Member(ABC);
    for (let i = 0; i < 2; i++) {
      member.watch.step({ type: "served", tree: member.tree, confirms: false });
    }
    assert.deepEqual([member.said, member.watch.differs], ["error: differs", false]);
  });

  it("that was replaced proves nothing about the next one", () => {
    for (const [served, plan] of [[ABC, "cut"], [null, "snapshot"]]) {
      const { watch, tree } = new Member(ABC, { served });
      watch.step({ type: "replaced" });
      watch.step({ type: "syncBegan", tree, recent: [], saved: 0n });
      assert.equal(watch.planTruncation(tree, z(1, 0)), plan);
    }
  });
});
