// Makes the transactions of a subtree from a line of words. `a-/x` deletes /x in the session a,
// `a+/x` creates it, `a=/x` sets it, and with `0^/x` the server removes it as an empty container.
// `a-/x-/y` is a multi. A number is a pause in ms. The zxids count from 1.

import { Runs } from "../../lib/tools/backup/runs.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  createPart,
  deletePart,
  multiPart,
  setDataPart,
  txnOf,
} from "../support/data/tree_txns.ts";

const PARTS = {
  "-": deletePart,
  "+": (path) => createPart(path),
  "=": (path) => setDataPart(path, null, 1),
  "^": (path) => ({ ...deletePart(path), type: OpCode.deleteContainer }),
};

export function txnsIn(story) {
  const txns = [];
  let time = 1_000_000n;
  for (const word of story.split(" ")) {
    const parts = [...word.matchAll(/([-+=^])([\w/]+)/g)].map(([, op, path]) => PARTS[op](path));
    const at = { zxid: BigInt(txns.length + 1), time, session: BigInt(`0x${word[0]}`) };
    if (parts.length === 0) time += BigInt(word);
    else txns.push(txnOf(parts.length === 1 ? parts[0] : multiPart(...parts), at));
  }
  return txns;
}

/** A reader of the whole tree, and the falls that it has reported. */
export function finder() {
  const falls = [];
  return { falls, runs: new Runs(null, "/", (fall) => falls.push(fall)) };
}
