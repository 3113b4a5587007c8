// Which states are doubted, and which are not: docs/protocol/accidents.md.

import assert from "node:assert/strict";
import { it } from "node:test";
import { placeOf } from "../../lib/tools/backup/place_of_state.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { hexOf, logName } from "../../lib/server/store/names.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/codec/txn/txn.ts";
import { subtreeOf } from "../../lib/tools/undo/saved.ts";
import { treeAfter } from "../support/data/store_open.ts";
import {
  bytes,
  closePart,
  createPart,
  deletePart,
  openPart,
  setDataPart,
  txnOf,
} from "../support/data/tree_txns.ts";
import { logOf, saved, zxidOf } from "./folders.ts";

const PARTS = {
  "-": deletePart,
  "+": (path) => createPart(path),
  "~": (path) => createPart(path, { ephemeral: true }),
  "=": (path) => setDataPart(path, null, 1),
  ".": () => closePart([]),
  "*": () => openPart(30_000),
};
const WHOLE = { digest: true, lastZxid: true };
const kindOf = ({ lacked, isAfterGap, later }) =>
  [lacked && "late", isAfterGap && "afterGap", later && "early"].filter(Boolean).join(" ") ||
  "certain";
const pathOf = (name: string) =>
  name.startsWith("/") ? name : `/app/${name.replace(/^\d$/, "000000000$&")}`;

/**
 * `a-x` deletes /app/x in session a, `a+x` creates it, `a=x` sets it, `a~x` creates an ephemeral.
 * `a*` begins the session, and `a.` ends it.
 * A digit as a name is a sequential znode. A number is a pause in ms. `S` marks the
 * state. The logs lack what is between `(` and `)`. With `]` for `)`, a new history follows.
 * `@` is a snapshot. `L` marks a state that is a lone snapshot.
 */
function placeIn(story, path = "/app") {
  const { disk, histories } = saved(story.split(/\] /).map(() => ""));
  const names = "/app /other /other/x x y z w 1 2 3".split(" ");
  const txns = names.map((name, at) => txnOf(createPart(pathOf(name)), { zxid: BigInt(at + 1) }));
  let [time, log, covers, state] = [1_000_000, story.startsWith("(") ? [] : [...txns], {}, null];
  for (const word of `${story} (`.split(" ")) {
    const [history] = histories;
    const name = `snapshot.${hexOf(BigInt(txns.length))}`;
    if (/^\d+$/.test(word)) time += Number(word);
    else if (word === "S") state = { history, tree: treeAfter(txns) };
    else if (word === "L") state = { history: null, tree: treeAfter(txns) };
    else if (word === "@") SnapshotWriter.writeNow(disk, history.files, treeAfter(txns), WHOLE);
    else if (word === ")") log = [];
    else if (word === "(") {
      if (log.length > 0) disk.put(`${history.files}/${logName(log[0].header.zxid)}`, logOf(log));
      disk.put(`${history.path}/covers.json`, bytes(JSON.stringify({ ...covers, to: time })));
    } else if (word === "]") {
      histories.shift();
      disk.put(`${histories[0].files}/${name}`, bytes(""));
      [log, covers] = [[], { from: time, snapshots: { [name]: time } }];
    } else {
      const [zxid, session] = [BigInt(txns.length + 1), BigInt(`0x${word[0]}`)];
      txns.push(
        txnOf(PARTS[word[1]](pathOf(word.slice(2))), { zxid, session, time: BigInt(time) }),
      );
      log.push(txns.at(-1));
    }
  }
  // A member writes this znode when it starts, so its time says nothing about the state.
  state.tree.setConfigNode(bytes(""), 1n << 40n, time + 60_000);
  const { deletions, ephemerals } = subtreeOf(state.tree, path, false);
  return atOnce(placeOf(disk, { ...state, path, deletions, ephemerals }));
}

const PLACES = [
  ["a-x S ( a-y ) a-z", "late"],
  ["a-x S ( a-y ] a-z", "late"],
  ["a-x S 5000 b=w ( a-y ) 9000 b=w", "late"],
  ["a-x S 5001 b=w ( a-y ) 9000 b=w", "late"],
  ["a-x S 5000 ( a-y ] b=w", "late"],
  ["a-x S 5001 ( a-y ] b=w", "late"],
  ["a-x a+v S ( a-y ] b=w", "late"],
  ["S a-x ( a-y ] a-z", "certain"],
  ["a-x S", "late"],
  ["a-x S b+v c-y ( a-z ] b=w", "late"],
  ["b=w ( b=w ) a-x S", "late"],
  // A session that stalls
  ["a-x a-y S 60000 a-z", "late"],
  ["a-x a-y S 60001 a-z", "late"],
  ["a-x a-y 9000 a-z S 9000 b=w a-w", "late"],
  ["a-1 a-2 S 9000 a-3 b=w a-x", "late"],
  ["a-1 a-2 S 9000 a-3", "late"],
  ["a-x S 9000 a-z", "late"],
  ["a-x a-y S 9000 b-z", "late"],
  ["a-x a-y 9000 a+v S a-z", "late"],
  ["a-x a-y S 60000 b=w ( a-z ] b=w", "late"],
  ["a-x a-y S 60001 ( a-z ] b=w", "late"],
  ["a-x a-y a. S 9000 ( b-z ] b=w", "late"],
  ["a-x a-y 9000 a. S ( b-z ] b=w", "late"],
  ["a-x a-y S 9000 b-z ( b-w ] b=/other", "late"],
  ["b=w ( a-x ] S 60000 a-y", "afterGap"],
  ["b=w ( a-x ] S 60001 a-y", "afterGap"],
  ["b=w ( a-x b=/other 60001 ] S a-y", "afterGap"],
  ["b=w ( b=w ] b-x 9000 c* S c-y", "late"],
  ["b=w ( b=w ] b-x b+x 9000 c* S c-y", "afterGap"],
  ["a-x a-y 9000 a+v a+u S a-z", "late"],
  ["b=w ( a-x ] a-y S 9000 a-z", "late"],
  ["b=w ( b=w ) S a-1 a-2 9000 a-x", "certain"],
  ["a-x S b+v c-y b=w ( a-z ] b=w", "late"],
  ["b=w ( a-x ] c* S 9000 c-y b=w ( c-z ] b=w", "afterGap"],
  // Consumers and locks
  ["a-1 a-2 S ( a-3 ] b=w", "late"],
  ["a-1 S 5000 a-2 ( a-3 ] b=w", "late"],
  ["a-1 S 3000 a-2 2001 ( a-3 ] b=w", "late"],
  ["a-1 a-2 S b-x ( b-y ] b=w", "late"],
  ["a-1 a-2 S ( b-x ) b-y", "late"],
  ["a-1 S ( b-x ] b=w", "late"],
  // A deletion in the gap
  ["b=w ( a-x ] c* S 5000 c-y", "afterGap"],
  ["b=w ( a-x ] c* S 5001 c-y", "afterGap"],
  ["b=w ( a-x ) S 9000 a-y", "afterGap"],
  ["b=w ( a-x ) c* 5001 S c-y", "afterGap"],
  ["b=w ( a-x ] c* S c-y", "afterGap"],
  ["b=w ( a-x b=/other 5000 ] c* S c-y", "afterGap"],
  ["b=w ( a-x b=/other 5001 ] c* S c-y", "afterGap"],
  ["b=w ( a-x b+v ] S a-y", "afterGap"],
  ["b=w ( a-x b+v 5001 ] c* S c-y", "afterGap"],
  ["b=w ( a-x ) b-1 S a-y", "late"],
  ["b=w ( b+v a-/other/x ] S a-y", "certain"],
  ["b=w ( b=w ) b+v b+v/u b-v/u b+v/u S a-y", "certain"],
  ["a-x 6000 b=w ( b=w ) S a-y", "late"],
  ["a-x 600000 b=w ( b=w ) S a-y", "late"],
  ["b+/x ( a-/x b+/v ] S a-y", "afterGap", "/"],
  ["b=w ( b+/v ] S a-y", "certain", "/"],
  ["b=w ( a-/other/x a-/other ] b+/other S a-/other", "afterGap", "/other"],
  ["b+/x b=w ( a-/x ) S a-y", "certain"],
  // Between two gaps
  ["b=w ( a-x ] S b=w 60000 ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x ] S b=w 60001 ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x ] S ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x ] S 60001 ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x b=y 60001 b=w ] S ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x S a-y ) b=w", "afterGap"],
  ["b=w ( a-x ] S", "afterGap"],
  ["b=w ( a-x ] S b=w", "afterGap"],
  ["b=w ( a-x S a-y @ )", "afterGap"],
  ["b=w ( a-x @ S )", "afterGap"],
  // Deletions count for a day, or for as long as their fall lasts
  ["a-x b+v 86400000 S c-y", "late"],
  ["a-x b+v 86400001 S c-y", "certain"],
  ["a-x b=w 86400001 S c-y", "certain"],
  ["a-x 999999999 S c-y", "late"],
  ["a-x b+x S c-y", "certain"],
  ["b=w ( a-x ] S 86400000 a-y", "afterGap"],
  ["b=w ( a-x ] S 86400001 a-y", "certain"],
  ["b=w ( a-x b=/other 86400001 ] S a-y", "certain"],
  // Several sessions after the state
  ["S a-1 b-x", "early"],
  ["a-1 S b-x a-2 c-y", "late early"],
  ["S a-1 b+v 86400000 b-x", "early"],
  ["S a-1 b+v 86400001 b-x", "certain"],
  ["S b=w a-1 b-x", "early"],
  ["S b=w a-1 a-x", "certain"],
  // An ephemeral that is older than the logs
  ["( a~e ) c* S a-e c-x", "certain"],
  ["( a~e ) c* S a-e a+e a-e c-x", "early"],
  // What came after the state, and was deleted
  ["S b+v a-v", "late"],
  ["S a-x b=y a-y", "late"],
  ["S a-x b=w a-y", "certain"],
  // The start of all logs
  ["( a-x ) S a-y", "afterGap"],
  ["( a-x ) c* S c-y", "certain"],
  ["( a-x b+v ) S a-y", "afterGap"],
  ["( a-x ) S b=w ( a-y ] b=w", "certain"],
  ["( a-x ) b=w S c* c-y", "certain"],
  ["( a-x ) c* S c-y c.", "certain"],
  ["( a-x ) c* c=w S c-y", "certain"],
  ["( a-x ) c=w S c-y", "afterGap"],
  ["( a-x ) b* S c-y", "afterGap"],
  // Only a list that may have lost a child in the gap
  ["a-x b+x ( b=w ) S a-y", "certain"],
  ["a-x b+x b=w ( b=w ) S a-y", "certain"],
  ["a-x b+x S b=w ( b=w ) a-y", "certain"],
  ["b=w ( b=w ) b+/v b+/v/x b-/v/x b+/v/x S b=w", "certain", "/v"],
  ["b=w ( a-/other/x ) S a-y", "afterGap", "/"],
  ["b=w ( a-x b=y 86400000 ) b=z S a-y", "afterGap"],
  ["b=w ( a-x b=y 86400001 ) b=z S a-y", "certain"],
  // The parent's list counts if the subtree is younger than the gap's start
  ["b+/x ( a-/x b+/v ) S b=/v", "afterGap", "/v"],
  ["b+/x ( a-/x ) b+/v S b=/v", "afterGap", "/v"],
  ["b+/x ( b+/v ) S b=/v", "certain", "/v"],
  ["b+/x b+/v ( a-/x ) S b=/v", "certain", "/v"],
  ["( b+/x a-/x b+/v ) S a-/v", "certain", "/v"],
  ["@ b+/x b+/v 1 b=w ( a-/x ] S b=/v", "certain", "/v"],
  ["@ b+/x 1 b=w ( a-/x b+/v ] S b=/v", "afterGap", "/v"],
  ["@ b+/x b=w ( b=w ] @ b+/v 1 b=w ( a-/x ] S b=/v", "certain", "/v"],
  ["@ b+/x b=w ( a-/x b+/v ] @ S b=/v 1 b=w ( b=w ] @ 1 b=w", "afterGap", "/v"],
  // A lone snapshot is all gap
  ["a-x L", "afterGap"],
  ["b+v b=w L", "certain"],
  ["a-/other/x L", "certain"],
  ["a-x b=w 86400000 b=y L", "afterGap"],
  ["a-x b=w 86400001 b=y L", "certain"],
  ["b=w a-x 86400001 b=y L", "afterGap"],
  ["b=z a-x b=w 86400001 b=y L", "certain"],
  ["b=w a-x b=z 86400001 b=y L", "certain"],
  ["b+v b+v/u b-v/u b=w 86400001 b=y a-x L", "afterGap"],
];
for (const [story, kind, path] of PLACES) {
  it(`the place of the state in ${story} is ${kind}`, () =>
    assert.equal(kindOf(placeIn(story, path)), kind));
}

// The sessions of the fall that took most, and of the largest later run but the first.
const NAMED = [
  ["a-x b+v c-y c-z b+u b+t S", "c", undefined],
  ["a-x a-y b+v b+u c-z S", "a", undefined],
  ["a-x b+v c-y b+u d-z d-w S", "d", undefined],
  ["a-x a-y b+x b+y c-z S", "c", undefined],
  ["a-x a-y b+v b+u 86400001 c-z S", "c", undefined],
  ["S a-x a-y a-z b-1 c-2 c-3 d-w", undefined, "c"],
  ["S a-x b-1 b-2 c-3", undefined, "b"],
  ["a-x a-y S b-1 c-2", "c", "c"],
];
for (const [story, late, early] of NAMED) {
  it(`the other state in ${story} is the one before the deletions of ${late ?? early}`, () => {
    const { lacked, later } = placeIn(story);
    assert.deepEqual([lacked, later].map((run) => run?.session.toString(16)), [late, early]);
  });
}

it("the accident is what the logs show after the state, for a day", () => {
  const { aftermath } = placeIn("a-x b+x S c-y b+y 86400001 b=w c-z");
  assert.deepEqual([[...aftermath.deleted], aftermath.end], [["/app/y"], 15n]);
});

it("a deletion before all logs counts, however many transactions follow it", () => {
  const places = [998, 999].map((count) => placeIn(`( a-x ${"b=w ".repeat(count)}) S a-y`));
  assert.deepEqual(places.map(kindOf), ["afterGap", "afterGap"]);
});

it("a state after an election is doubted only if the digest shows a gap there", () => {
  const parts = [createPart("/x"), createPart("/y"), createPart("/z"), deletePart("/y")];
  const later = [createPart("/w", { cversion: 4 }), deletePart("/x"), createPart("/x")];
  const kinds = [3, 4].map((count) => {
    const tree = treeAfter([]);
    const txns = [...parts.slice(0, count), ...later].map((part, at) => {
      const txn = txnOf(part, { zxid: zxidOf(at < count ? at + 1 : 11 + at - count), time: 1n });
      tree.apply(txn, false);
      return makeTxn(txn.header, txn.body, { version: DIGEST_VERSION, treeDigest: tree.digest() });
    });
    const { disk, histories: [history] } = saved("s0");
    disk.put(`${history.files}/log.1`, logOf([...txns.slice(0, 3), ...txns.slice(count)]));
    return kindOf(atOnce(placeOf(disk, { history, tree, path: "/", deletions: [] })));
  });
  assert.deepEqual(kinds, ["certain", "afterGap"]);
});

it("without digests, it is doubted only if a list shows a deletion at that election", () => {
  const parts = [createPart("/x"), createPart("/y"), deletePart("/y"), createPart("/w")];
  const txns = [1, 2, 3, 11].map((n, at) => txnOf(parts[at], { zxid: zxidOf(n), time: 1n }));
  const { disk, histories: [history] } = saved("s0:old");
  disk.put(`${history.files}/log.1`, logOf(txns.toSpliced(2, 1)));
  const state = { history, tree: treeAfter(txns), path: "/" };
  const kinds = [[], [2], [11], [2, 3]].map((numbers) =>
    kindOf(atOnce(placeOf(disk, { ...state, deletions: numbers.map(zxidOf) })))
  );
  assert.deepEqual(kinds, ["certain", "certain", "certain", "afterGap"]);
});
