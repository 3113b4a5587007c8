// What a consumer gets from the feed, and what the feed asks a leader, when a join may have changed
// the history. The test plays the observer and its leader.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Feed } from "../../lib/feed/feed.ts";
import { markAt, markOf } from "../../lib/feed/bookmark.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { Tree } from "../../lib/tree/tree.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/txn/txn.ts";
import { createPart, treeOptions } from "../support/data/tree_txns.ts";

/** Nine transactions, each at the index of its zxid. Histories differ in their time. */
function history(time: bigint, hasDigests = false) {
  const tree = new Tree(treeOptions());
  return Array.from({ length: 10 }, (_, zxid) => {
    const { type, body } = createPart(`/${zxid}`);
    const header = { clientId: 1n, cxid: 1, zxid: BigInt(zxid), time, type };
    if (zxid > 0) tree.apply(makeTxn(header, body, null), false);
    const digest = { version: DIGEST_VERSION, treeDigest: tree.digest() };
    return makeTxn(header, body, hasDigests ? digest : null);
  });
}

const OURS = history(1n);
const OTHER = history(2n);

function treeAt(zxid: number, txns = OURS): Tree {
  const tree = new Tree(treeOptions());
  for (const txn of txns.slice(1, zxid + 1)) tree.apply(txn, false);
  return tree;
}

/** A consumer and an observer that both have the transactions up to 5. */
function play({ needsProof = true, after = markOf(OURS[5], 4n) } = {}) {
  const world = new World(1);
  const proc = new Process(world, "observer");
  const lines: string[] = [];
  const say = (line) => void lines.push(line);
  let answer = null;
  const source = {
    tree: treeAt(5),
    isReceiving: false,
    get missesDigest() {
      return this.tree.check.missed !== null;
    },
    kept: () => null,
    askMissed(zxid, _extent, done) {
      say(`ask after ${zxid}`);
      answer = done;
      return { close: () => void (answer = null) };
    },
    askSnapshot: () => say("ask for a snapshot"),
  };
  const consumer = {
    begin: ({ lastZxid }) => say(`begin at ${lastZxid}`),
    txn: ({ header }) => say(String(header.zxid)),
    hasRoom: () => true,
    gap({ isForeign }) {
      say(isForeign ? "foreign" : "gap");
      return needsProof ? "begin again" : "end";
    },
  };
  const ports = { newClock: () => new SimClock(proc, { offset: 0 }), note: say };
  const feed = new Feed(source, consumer, { after, bytesMax: 1 << 20, needsProof }, ports);
  return {
    feed,
    commit(...txns) {
      for (const txn of txns) {
        source.tree.apply(txn, false);
        feed.committed(txn);
      }
    },
    replace(by: "snapshot" | "disk", zxid: number) {
      source.tree = treeAt(zxid);
      source.isReceiving = by === "snapshot";
      feed.treeReplaced(BigInt(zxid));
    },
    answer: (missed) => answer(Array.isArray(missed) ? { kind: "found", txns: missed } : missed),
    /** What has happened since the last call, and within `ms` from now. */
    told(ms = 0) {
      world.runUntil(world.now + ms);
      return lines.splice(0).join(", ");
    },
  };
}

describe("the feed", () => {
  it("waits for the leader to be established, and takes a digest if the leader cannot tell", () => {
    const { feed, commit, answer, told } = play();
    const txns = history(1n, true);
    commit(txns[6]);
    assert.equal(told(), "");
    feed.joined();
    commit(txns[7]);
    answer({ kind: "gone" });
    assert.equal(told(), "ask after 4, 6, 7");
  });

  it("finds another history although its digest fits", () => {
    const { feed, commit, answer, told } = play({ needsProof: false });
    commit(history(1n, true)[6]);
    feed.joined();
    answer([OTHER[5]]);
    assert.equal(told(), "ask after 4, foreign");
  });

  it("finds another history by its digest, also after a bare zxid", () => {
    const { feed, commit, told } = play({ needsProof: false, after: markAt(5n) });
    feed.joined();
    commit(...history(2n, true).slice(6));
    assert.equal(told(), "foreign");
  });

  const answers = [
    ["has our last txn", OURS.slice(5), "6, 7", "6, 7"],
    ["has another txn there", OTHER.slice(5), "foreign, ask for a snapshot", "foreign"],
    ["lacks that zxid", { kind: "unknown", last: 2n }, "foreign, ask for a snapshot", "foreign"],
    ["cannot tell", { kind: "gone" }, "gap, ask for a snapshot", "warn, 6, 7"],
  ];
  for (const [what, missed, withProof, without] of answers) {
    it(`asks a leader without digests, which ${what}`, () => {
      for (const needsProof of [true, false]) {
        const { feed, commit, answer, told } = play({ needsProof });
        commit(OURS[6]);
        feed.joined();
        commit(OURS[7]);
        assert.equal(told(), "ask after 4");
        answer(missed);
        assert.equal(told(), needsProof ? withProof : without);
      }
    });
  }

  it("waits for a digest if an idle leader cannot tell", () => {
    const { feed, commit, answer, told } = play();
    feed.joined();
    answer({ kind: "gone" });
    commit(history(1n, true)[6]);
    assert.equal(told(), "ask after 4, 6");
  });

  it("skips transactions that are sent again, and compares the last of them", () => {
    for (const [txns, expected] of [[OURS, "6, 7"], [OTHER, "foreign, ask for a snapshot"]]) {
      const { feed, commit, replace, told } = play();
      replace("disk", 3);
      commit(...txns.slice(4, 8));
      feed.joined();
      assert.equal(told(), expected);
    }
  });

  it("fetches what a snapshot has replaced, or begins again with that snapshot", () => {
    const rows = [[OURS.slice(5), "6, 7, 8"], [{ kind: "gone" }, "gap, begin at 8"]];
    for (const [missed, expected] of rows) {
      const { feed, commit, replace, answer, told } = play();
      replace("snapshot", 7);
      feed.joined();
      commit(OURS[8]);
      answer(missed);
      commit(OURS[9]);
      assert.equal(told(), `ask after 4, ${expected}, 9`);
    }
  });

  it("begins again with the leader's tree when the ensemble has removed transactions", () => {
    const { feed, replace, told } = play();
    replace("disk", 3);
    feed.joined();
    assert.equal(told(), "foreign, ask for a snapshot");
    feed.left();
    replace("snapshot", 3);
    feed.joined();
    assert.equal(told(), "begin at 3");
  });

  it("asks the next leader what the last one has not answered", () => {
    const { feed, commit, answer, told } = play();
    commit(OURS[6]);
    feed.joined();
    answer({ kind: "failed", why: "reset" });
    feed.left();
    assert.equal(told(60_000), "ask after 4");
    feed.joined();
    answer(OURS.slice(5));
    assert.equal(told(), "ask after 4, 6, ask after 5");
  });

  it("asks again after growing pauses, seven times in all", () => {
    const { feed, replace, answer, told } = play({ needsProof: false });
    replace("snapshot", 7);
    feed.joined();
    assert.equal(told(), "ask after 4");
    for (const pause of [500, 1000, 2000, 4000, 8000, 16_000]) {
      answer({ kind: "failed", why: "reset" });
      assert.deepEqual([told(pause - 1), told(1)], ["", "ask after 4"]);
    }
    answer({ kind: "failed", why: "reset" });
    assert.equal(told(60_000), "gap");
  });
});
