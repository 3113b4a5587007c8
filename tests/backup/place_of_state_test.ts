// Which states next to a gap are doubted, and which are not: docs/protocol/accidents.md.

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
  "=": (path) => setDataPart(path, null, 1),
  ".": () => closePart([]),
  "*": () => openPart(30_000),
};
const pathOf = (name: string) =>
  name.startsWith("/") ? name : `/app/${name.replace(/^\d$/, "000000000$&")}`;

/**
 * `a-x` deletes /app/x in session a, `a+x` creates it, `a=x` sets it. `a*` begins the session, and
 * `a.` ends it. A digit as a name is a sequential znode. A number is a pause in ms. `S` marks the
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
  const { deletions } = subtreeOf(state.tree, path, false);
  return atOnce(placeOf(disk, { ...state, path, deletions })).kind;
}

const PLACES = [
  ["a-x S ( a-y ) a-z", "inside"],
  ["a-x S ( a-y ] a-z", "beforeGap"],
  ["a-x S 5000 b=w ( a-y ) 9000 b=w", "beforeGap"],
  ["a-x S 5001 b=w ( a-y ) 9000 b=w", "outside"],
  ["a-x S 5000 ( a-y ] b=w", "beforeGap"],
  ["a-x S 5001 ( a-y ] b=w", "outside"],
  ["a-x a+v S ( a-y ] b=w", "outside"],
  ["S a-x ( a-y ] a-z", "outside"],
  ["a-x S", "outside"],
  ["a-x S b+v c-y ( a-z ] b=w", "beforeGap"],
  ["b=w ( b=w ) a-x S", "outside"],
  // A session that stalls
  ["a-x a-y S 60000 a-z", "inside"],
  ["a-x a-y S 60001 a-z", "inside"],
  ["a-x a-y 9000 a-z S 9000 b=w a-w", "inside"],
  ["a-1 a-2 S 9000 a-3 b=w a-x", "inside"],
  ["a-1 a-2 S 9000 a-3", "outside"],
  ["a-x S 9000 a-z", "inside"],
  ["a-x a-y S 9000 b-z", "inside"],
  ["a-x a-y 9000 a+v S a-z", "inside"],
  ["a-x a-y S 60000 b=w ( a-z ] b=w", "beforeGap"],
  ["a-x a-y S 60001 ( a-z ] b=w", "outside"],
  ["a-x a-y a. S 9000 ( b-z ] b=w", "outside"],
  ["a-x a-y 9000 a. S ( b-z ] b=w", "outside"],
  ["a-x a-y S 9000 b-z ( b-w ] b=/other", "inside"],
  ["b=w ( a-x ] S 60000 a-y", "afterGap"],
  ["b=w ( a-x ] S 60001 a-y", "outside"],
  ["b=w ( a-x b=/other 60001 ] S a-y", "outside"],
  ["b=w ( b=w ] b-x 9000 c* S c-y", "inside"],
  ["b=w ( b=w ] b-x b+x 9000 c* S c-y", "outside"],
  ["a-x a-y 9000 a+v a+u S a-z", "outside"],
  ["b=w ( a-x ] a-y S 9000 a-z", "inside"],
  ["b=w ( b=w ) S a-1 a-2 9000 a-x", "outside"],
  ["a-x S b+v c-y b=w ( a-z ] b=w", "beforeGap"],
  ["b=w ( a-x ] c* S 9000 c-y b=w ( c-z ] b=w", "outside"],
  // Consumers and locks
  ["a-1 a-2 S ( a-3 ] b=w", "beforeGap"],
  ["a-1 S 5000 a-2 ( a-3 ] b=w", "beforeGap"],
  ["a-1 S 3000 a-2 2001 ( a-3 ] b=w", "outside"],
  ["a-1 a-2 S b-x ( b-y ] b=w", "outside"],
  ["a-1 a-2 S ( b-x ) b-y", "beforeGap"],
  ["a-1 S ( b-x ] b=w", "outside"],
  // A deletion in the gap
  ["b=w ( a-x ] c* S 5000 c-y", "afterGap"],
  ["b=w ( a-x ] c* S 5001 c-y", "outside"],
  ["b=w ( a-x ) S 9000 a-y", "afterGap"],
  ["b=w ( a-x ) c* 5001 S c-y", "outside"],
  ["b=w ( a-x ] c* S c-y", "afterGap"],
  ["b=w ( a-x b=/other 5000 ] c* S c-y", "afterGap"],
  ["b=w ( a-x b=/other 5001 ] c* S c-y", "outside"],
  ["b=w ( a-x b+v ] S a-y", "afterGap"],
  ["b=w ( a-x b+v 5001 ] c* S c-y", "outside"],
  ["b=w ( a-x ) b-1 S a-y", "afterGap"],
  ["b=w ( b+v a-/other/x ] S a-y", "outside"],
  ["b=w ( b=w ) b+v b+v/u b-v/u b+v/u S a-y", "outside"],
  ["a-x 6000 b=w ( b=w ) S a-y", "inside"],
  ["a-x 600000 b=w ( b=w ) S a-y", "outside"],
  ["b+/x ( a-/x b+/v ] S a-y", "afterGap", "/"],
  ["b=w ( b+/v ] S a-y", "outside", "/"],
  // Between two gaps
  ["b=w ( a-x ] S b=w 60000 ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x ] S b=w 60001 ( a-y ] b=w", "outside"],
  ["b=w ( a-x ] S ( a-y ] b=w", "afterGap"],
  ["b=w ( a-x ] S 60001 ( a-y ] b=w", "outside"],
  ["b=w ( a-x b=y 60001 b=w ] S ( a-y ] b=w", "outside"],
  ["b=w ( a-x S a-y ) b=w", "afterGap"],
  ["b=w ( a-x ] S", "outside"],
  ["b=w ( a-x ] S b=w", "outside"],
  ["b=w ( a-x S a-y @ )", "afterGap"],
  ["b=w ( a-x @ S )", "outside"],
  // The start of all logs
  ["( a-x ) S a-y", "afterGap"],
  ["( a-x ) c* S c-y", "outside"],
  ["( a-x b+v ) S a-y", "outside"],
  ["( a-x ) S b=w ( a-y ] b=w", "outside"],
];
for (const [story, kind, path = "/app"] of PLACES) {
  it(`the place of the state in ${story} is ${kind}`, () =>
    assert.equal(placeIn(story, path), kind));
}

it("a deletion before all logs counts for 1,000 transactions", () => {
  const places = [998, 999].map((count) => placeIn(`( a-x ${"b=w ".repeat(count)}) S a-y`, "/app"));
  assert.deepEqual(places, ["afterGap", "outside"]);
});

it("a run that reaches an election is doubted only if the digest shows a gap there", () => {
  const parts = [createPart("/x"), createPart("/y"), deletePart("/x"), deletePart("/y")];
  const kinds = [3, 4].map((count) => {
    const live = treeAfter([]);
    const txns = [...parts.slice(0, count), setDataPart("/", null, 1)].map((part, at) => {
      const txn = txnOf(part, { zxid: zxidOf(at < count ? at + 1 : 11) });
      live.apply(txn, false);
      return makeTxn(txn.header, txn.body, { version: DIGEST_VERSION, treeDigest: live.digest() });
    });
    const { disk, histories: [history] } = saved("s0");
    disk.put(`${history.files}/log.1`, logOf([...txns.slice(0, 3), txns.at(-1)]));
    const tree = treeAfter(txns.slice(0, 3));
    return atOnce(placeOf(disk, { history, tree, path: "/", deletions: [] })).kind;
  });
  assert.deepEqual(kinds, ["outside", "beforeGap"]);
});
