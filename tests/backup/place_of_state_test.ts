// Which states are doubted, and which are not: docs/protocol/accidents.md.

import assert from "node:assert/strict";
import { it } from "node:test";
import { placeOf } from "../../lib/backup/place_of_state.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { hexOf, logName } from "../../lib/store/names.ts";
import { DIGEST_VERSION, makeTxn } from "../../lib/txn/txn.ts";
import { subtreeOf } from "../../lib/undo/saved.ts";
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
 * `@` is a snapshot.
 */
function placeIn(story: string, path: string): string {
  const { disk, histories } = saved(story.split(/\] /).map(() => ""));
  const names = "/app /other /other/x x y z w 1 2 3".split(" ");
  const txns = names.map((name, at) => txnOf(createPart(pathOf(name)), { zxid: BigInt(at + 1) }));
  let [time, log, covers, state] = [1_000_000, story.startsWith("(") ? [] : [...txns], {}, null];
  for (const word of `${story} (`.split(" ")) {
    const [history] = histories;
    const name = `snapshot.${hexOf(BigInt(txns.length))}`;
    if (/^\d+$/.test(word)) time += Number(word);
    else if (word === "S") state = { history, tree: treeAfter(txns) };
    else if (word === "@") disk.put(`${history.files}/${name}`, bytes(""));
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
  return kindOf(atOnce(placeOf(disk, { ...state, path, deletions, ephemerals })));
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
];
for (const [story, kind, path = "/app"] of PLACES) {
  it(`the place of the state in ${story} is ${kind}`, () =>
    assert.equal(placeIn(story, path), kind));
}

it("a deletion before all logs counts, however many transactions follow it", () => {
  const places = [998, 999].map((count) => placeIn(`( a-x ${"b=w ".repeat(count)}) S a-y`, "/app"));
  assert.deepEqual(places, ["afterGap", "afterGap"]);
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
