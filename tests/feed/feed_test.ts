// What a consumer gets from the feed, and what the feed asks a leader, when a join may have changed
// the history. The test plays the observer and its leader.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Feed } from "../../lib/tools/feed/feed.ts";
import { markAt, markOf } from "../../lib/tools/feed/bookmark.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/codec/txn/txn.ts";
import { closePart, createPart, openPart, treeOptions, txnOf } from "../support/data/tree_txns.ts";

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
const DIGESTED = history(1n, true);
const SESSION = 7n;

function treeAt(zxid: number, txns = OURS): Tree {
  const tree = new Tree(treeOptions());
  tree.apply(txnOf(openPart(1000), { zxid: 0n, session: SESSION }), false);
  for (const txn of txns.slice(1, zxid + 1)) tree.apply(txn, false);
  return tree;
}

/** By default, a consumer and an observer that both have the transactions up to 5. */
function play({ needsProof = true, after = markOf(OURS[5], 4n), at = 5, ...more } = {}) {
  const world = new World(1);
  const proc = new Process(world, "observer");
  const lines: string[] = [];
  const say = (line) => void lines.push(line);
  const reasons = [];
  let answer = null;
  const source = {
    tree: at === null ? null : treeAt(at),
    isReceiving: false,
    get missesDigest() {
      return this.tree.check.missed !== null;
    },
    kept: (zxid) => zxid + 1n === more.kept?.header.zxid ? [more.kept].values() : null,
    askMissed(zxid, extent, done) {
      say(`ask after ${zxid}`);
      const found = (all) => ({ kind: "found", txns: { first: all.slice(0, 1), all }[extent] });
      answer = (missed) => done(Array.isArray(missed) ? found(missed) : missed);
      return { close: () => void (answer = null) };
    },
    askSnapshot: () => say("ask for a snapshot"),
  };
  const consumer = {
    begin: ({ lastZxid }) => say(`begin at ${lastZxid}`),
    txn: ({ header }) => say(String(header.zxid)),
    hasRoom: () => true,
    level: more.showsLevel && ((tree) => say(tree ? `level at ${tree.lastZxid}` : "not level")),
    gap({ why, isForeign }) {
      reasons.push(why);
      say(isForeign ? "foreign" : "gap");
      return needsProof ? "begin again" : "end";
    },
  };
  const ports = { newClock: () => new SimClock(proc, { offset: 0 }), note: say };
  const options = { after, bytesMax: more.bytesMax ?? 1 << 20, needsProof };
  const feed = new Feed(source, consumer, options, ports);
  return {
    feed,
    consumer,
    reasons,
    isAsking: () => answer !== null,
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
    answer: (missed) => answer(missed),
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

/** The words of a story. `commit` has no digest, and `has` is an answer of the leader. */
const stepsOf = ({ feed, consumer, commit, replace, answer }) => ({
  join: () => feed.joined(),
  leave: () => feed.left(),
  close: () => feed.close(),
  distrust: () => feed.distrust("damaged"),
  commit: (zxid) => commit(OURS[zxid]),
  digest: (zxid) => commit(DIGESTED[zxid]),
  wrongDigest: (zxid) => commit({ ...OURS[zxid], digest: DIGESTED[0].digest }),
  snapshot: (zxid) => replace("snapshot", zxid),
  disk: (zxid) => replace("disk", zxid),
  has: (from) => answer(OURS.slice(from)),
  gone: () => answer({ kind: "gone" }),
  full: () => consumer.hasRoom = () => false,
  room: () => (consumer.hasRoom = () => true, feed.goOn()),
});

/** Each line is "steps -> what they cause". */
function run(game, ...lines) {
  for (const line of lines) {
    const [steps, expected] = line.split(" -> ");
    for (const [name, zxid] of steps.split(", ").map((step) => step.split(" "))) {
      stepsOf(game)[name](Number(zxid));
    }
    assert.equal(game.told() || "nothing", expected, line);
  }
  return game;
}

const story = (claim, options, lines) => it(claim, () => void run(play(options), ...lines));
const LAX = { needsProof: false };
const NEW = { after: null, at: 0 };
const BARE = { after: markAt(5n) };
const AGAIN = "gap, ask for a snapshot";

describe("a feed that needs proof begins only with a tree from the current leader", () => {
  const rows = [
    [0, "commit 1, join, commit 2 -> begin at 1, 2"],
    [0, "leave, commit 1, join -> begin at 1"],
    [0, "commit 1, leave, join -> ask for a snapshot"],
    [5, "join, commit 6, room -> ask for a snapshot"],
    [5, "disk 0, commit 1, join -> begin at 1"],
    [5, "snapshot 7, leave, join -> ask for a snapshot"],
    [5, "join, close -> nothing"],
    [null, "join, leave, snapshot 7, join -> begin at 7"],
    [0, `join, distrust, commit 1 -> begin at 0, ${AGAIN}`],
  ];
  for (const [at, line] of rows) story(`at ${at}: ${line}`, { after: null, at }, [line]);
});

describe("the feed", () => {
  story("takes one proof from a leader, and another from the next", {}, [
    "join, has 5, commit 6, commit 7 -> ask after 4, 6, 7",
    "leave, join, commit 8 -> ask after 6",
    `gone -> ${AGAIN}`,
  ]);
  story("has a gap if neither the leader nor a digest proves the history", {}, [
    "join, gone -> ask after 4",
    `commit 6 -> ${AGAIN}`,
  ]);
  story("does not wait for the digest of a replaced tree", {}, [
    `snapshot 5, leave, join, gone -> ask after 4, ${AGAIN}`,
  ]);
  story("does not take the digest of a replaced tree as proof", {}, [
    "snapshot 5, digest 6, join, gone -> ask after 4, gap, begin at 6",
  ]);
  story("warns once of a leader that cannot tell", LAX, [
    "snapshot 5, join, gone, commit 6 -> ask after 4, warn, 6",
  ]);
  story("does not begin again with a tree that misses a digest", { at: 0, after: markAt(0n) }, [
    "join, commit 1 -> 1",
    "leave, join, has 1, wrongDigest 2 -> ask after 0, foreign, ask for a snapshot",
  ]);
  story("compares digests only at the first txn of an epoch or a leader", NEW, [
    "join, digest 1, wrongDigest 2 -> begin at 0, 1, 2",
  ]);
  story("distrusts even the leader's tree after a wrong digest", NEW, [
    "join, wrongDigest 1 -> begin at 0, foreign, ask for a snapshot",
  ]);
  story("takes a repeated last txn as proof", { at: 3 }, [
    "commit 4, commit 5, join, commit 6 -> 6",
  ]);
  story("trusts a bare zxid if it needs no proof", { ...LAX, ...BARE, at: 4 }, [
    "commit 5, join, commit 6 -> 6",
  ]);
  story("fetches what follows a bare zxid", { ...LAX, ...BARE, at: null }, [
    "snapshot 7, join, has 6 -> ask after 5, 6, 7",
  ]);
  story("does not fetch what it could not prove", BARE, ["snapshot 7, join -> gap, begin at 7"]);
  story("reads its own log first, and asks for the rest", { at: 7, kept: OURS[6] }, [
    "join -> 6, ask after 5",
    "has 6, commit 8 -> 7, 8",
  ]);
  story("asks only for proof if its own log has all", { at: 6, kept: OURS[6] }, [
    "join, gone, digest 7 -> 6, ask after 5, 7",
  ]);
  story("has a gap if the tree is replaced during a question", {}, [
    "commit 6, join, leave, snapshot 6 -> ask after 4, gap",
    "join -> begin at 6",
  ]);
  story("keeps its question over a snapshot if it needs no proof", LAX, [
    "commit 6, join, leave, snapshot 6 -> ask after 4",
    "join, has 5 -> ask after 4, 6, ask after 5",
  ]);
  story("asks nothing while it has no leader", {}, [
    "full, commit 6, join, leave, room -> nothing",
    "join -> ask after 4",
  ]);
  story("gives nothing after it is closed", NEW, [
    "join, close, commit 1, leave, snapshot 5, join -> begin at 0",
  ]);
  story("shows the tree only while the consumer has exactly its txns", { showsLevel: true }, [
    "commit 6, join -> ask after 4",
    "full, has 5 -> nothing",
    "room -> 6, level at 6",
    "commit 7 -> 7",
    "full, commit 8 -> 8",
    "room, leave -> not level",
    "join, has 8, leave -> ask after 7, not level",
    "join, has 8 -> ask after 7, level at 8",
    "close -> not level",
  ]);
  story("shows the tree again after older txns", { ...LAX, ...BARE, showsLevel: true }, [
    "snapshot 6, commit 7, join, has 6 -> ask after 5, 6, 7, level at 7",
  ]);

  it("says why there is a gap, and ends its question", () => {
    const rows = [
      [{}, "distrust", /^damaged$/],
      [{ bytesMax: 1 }, "commit 6", /too slow/],
      [{}, "commit 6, gone", /cannot show that its history has 0x5/],
      [{ at: 7 }, "gone", /no longer has the transactions after 0x5, up to 0x7/],
    ];
    for (const [options, steps, why] of rows) {
      const game = run(play(options), "join -> ask after 4", `${steps} -> ${AGAIN}`);
      assert.match(game.reasons[0], why);
      assert.ok(!game.isAsking());
    }
    assert.match(run(play({ ...BARE, at: 7 }), `join -> ${AGAIN}`).reasons[0], /after 0x5/);
    const replaced = run(play(), "join, leave, disk 5 -> ask after 4, gap");
    assert.match(replaced.reasons[0], /cannot show/);
  });

  it("tells another history from one that it cannot fetch", () => {
    const mark = markOf(OURS[5], 4n);
    const unknown = { kind: "unknown", last: 2n };
    const other = /seen at 0x5: was the ensemble made anew/;
    const rows = [
      [mark, [], "foreign", other],
      [mark, [OURS[6]], "foreign", other],
      [mark, [txnOf(createPart("/5"), { zxid: 5n, time: 1n, session: 2n })], "foreign", other],
      [markAt(5n), unknown, "foreign", /transaction 0x5; the last one before it is 0x2/],
      [markOf(OURS[1], 0n), unknown, "gap", /no longer has/],
      [mark, { kind: "costly", why: "too large" }, "gap", /cannot fetch .*: too large/],
    ];
    for (const [after, missed, expected, why] of rows) {
      const { feed, answer, told, reasons } = play({ ...LAX, after, at: 7 });
      feed.joined();
      told();
      answer(missed);
      assert.equal(told(), expected);
      assert.match(reasons[0], why);
    }
  });
});

describe("a feed whose consumer has only a tree", () => {
  const at5 = (part, session) => [txnOf(part, { zxid: 5n, session })];
  const asked = (missed, steps = "join") => {
    const game = run(play(BARE), `${steps} -> ask after 4`);
    game.answer(missed);
    return game;
  };

  it("needs a digest, and a txn at its zxid whose session it knows or has closed", () => {
    for (const txns of [at5(createPart("/5"), SESSION), at5(closePart([]), 8n)]) {
      run(asked(txns), "digest 6 -> 6");
      run(asked(txns), `commit 6 -> ${AGAIN}`);
      assert.equal(asked(txns, "commit 6, join").told(), AGAIN);
    }
    for (const missed of [at5(createPart("/5"), 8n), [], { kind: "gone" }]) {
      assert.match(run(asked(missed), `digest 6 -> ${AGAIN}`).reasons[0], /cannot show/);
    }
  });
  story("cannot ask for the first txn of an epoch", { at: 1, after: markAt(1n) }, [
    "join, digest 2 -> 2",
  ]);
  story("does not take a repeated txn as proof", { ...BARE, at: 4 }, [
    "digest 5, join -> ask after 4",
  ]);
});
