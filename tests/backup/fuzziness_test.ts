// A restore is exact also with snapshots that do not say when they ended, as before Java 3.6.

import assert from "node:assert/strict";
import { it } from "node:test";
import { fuzzinessOf } from "../../lib/tools/backup/fuzziness.ts";
import { historiesIn } from "../../lib/tools/backup/histories.ts";
import { rebuildSteps } from "../../lib/tools/backup/rebuild.ts";
import { stateSteps } from "../../lib/tools/backup/state.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { describe as describeTree, silent } from "../support/data/store_kit.ts";
import { diskWith, isCorrupt, treeAfter } from "../support/data/store_open.ts";
import {
  acl,
  closePart,
  createPart,
  deletePart,
  errorPart,
  multiPart,
  setAclPart,
  txnOf,
} from "../support/data/tree_txns.ts";
import { logOf, notebook } from "./folders.ts";

const DIR = "/data/version-2";
const session = {
  type: OpCode.createSession,
  body: { kind: "createSession", record: { timeOut: 9 } },
};
const before = [session, createPart("/a"), createPart("/e", { ephemeral: true })]
  .map((part, i) => txnOf(part, { zxid: BigInt(i + 1), session: 7n }));
const exact = describeTree(treeAfter(before));

/** snapshot.3 shows the transaction 4, if `isShown`. Only a creation leaves its zxid there. */
function folder(part, clientId: bigint, isShown: boolean) {
  const later = txnOf(part, { zxid: 4n, session: clientId });
  const disk = diskWith([...before, later]);
  const header = { ...later.header, zxid: later.body.kind === "create" ? 4n : 3n };
  const tree = treeAfter(isShown ? [...before, makeTxn(header, later.body, null)] : before);
  tree.lastZxid = 3n;
  SnapshotWriter.writeNow(disk, DIR, tree, { digest: false, lastZxid: false });
  return disk;
}

const restored = (disk, note = silent): string =>
  describeTree(atOnce(rebuildSteps(disk, historiesIn(disk, "/data")[0], 3n, note)));

// The znode that the multi creates is gone again, so only its last part leaves a trace.
const multi = multiPart(createPart("/b"), deletePart("/b"), deletePart("/a"));
const parts = [createPart("/b"), deletePart("/a"), setAclPart("/a", acl(1), 1), session, multi];
for (const part of parts) {
  it(`a restore does not use a snapshot that shows a later ${part.body.kind}`, () => {
    const [fuzzy, sharp] = [true, false].map((isShown) => folder(part, 8n, isShown));
    assert.equal(restored(fuzzy), exact);
    for (const disk of [fuzzy, sharp]) disk.remove(`${DIR}/snapshot.0`);
    assert.throws(() => restored(fuzzy), isCorrupt("snapshot.3", "after 0x3"));
    assert.equal(restored(sharp), exact);
  });
}

it("a restore takes an older snapshot, or warns, if a session ended later", () => {
  const close = { type: OpCode.closeSession, body: { kind: "closeSession", paths: null } };
  const disk = folder(close, 7n, true);
  assert.equal(restored(disk), exact);
  disk.remove(`${DIR}/snapshot.0`);
  const { note, notes } = notebook();
  restored(disk, note);
  assert.match(notes(), /^warn: .*may lack their ephemerals .*snapshot.3$/);
});

it("a snapshot without its logs is exact only if it has the digest of its end", () => {
  for (const isExact of [true, false]) {
    const [disk, tree] = [diskWith([]), treeAfter(before)];
    if (!isExact) tree.digest = () => treeAfter(before.slice(0, 2)).digest();
    SnapshotWriter.writeNow(disk, DIR, tree, { digest: true, lastZxid: true });
    const file = { path: `${DIR}/snapshot.3`, name: "snapshot.3", zxid: 3n };
    const warnings: string[] = [];
    const note = (_level, _area, text) => warnings.push(text);
    const state = atOnce(stateSteps(disk, { kind: "snapshot", file }, { kind: "latest" }, note));
    assert.deepEqual([state.isExact, /may mix/.test(warnings.join())], [isExact, !isExact]);
  }
});

/** Judges snapshot.3 by the transactions from 4 on. `next` is the zxid of the next snapshot. */
function judge(parts, { clientId = 7n, next, ...changes } = {}) {
  const disk = diskWith([]);
  const later = parts.map((part, i) => txnOf(part, { zxid: BigInt(i + 4), session: clientId }));
  disk.put(`${DIR}/log.1`, logOf([...before, ...later]));
  if (next) disk.put(`${DIR}/snapshot.${next}`, new Uint8Array());
  const snapshot = { zxid: 3n, reach: 3n, hasEnd: false, ...changes };
  return fuzzinessOf(disk, { snapshots: DIR, logs: DIR }, snapshot, treeAfter(before));
}

const gone = deletePart("/b");
const made = (type) => [createPart("/b", { type }), gone];
const VERDICTS = [
  ["exact", "it says when it ended", [gone], { hasEnd: true }],
  ["exact", "it is the empty first one", [gone], { zxid: 0n }],
  ["exact", "the next one began before a deletion", [errorPart(-101), gone], { next: 4 }],
  ["ahead", "the next one began with a deletion", [errorPart(-101), gone], { next: 5 }],
  ["exact", "a container comes and goes", made(OpCode.createContainer)],
  ["exact", "a TTL znode comes and goes", made(OpCode.createTTL)],
  ["exact", "a deletion was refused", [multiPart(gone, errorPart(-101))]],
  ["exact", "a new znode gets an access list", [createPart("/b"), setAclPart("/b", acl(1), 1)]],
  ["exact", "a session comes and goes", [session, closePart(null)], { clientId: 8n }],
  ["exact", "it has the ephemerals of a closed session", [closePart(["/e"])]],
  ["ahead", "it lacks one of those", [closePart(["/e", "/b"])]],
  ["unsure", "the log does not list them", [closePart(null)]],
  ["unsure", "it lacks a closed session", [closePart([])], { clientId: 8n }],
];
for (const [verdict, when, parts, options] of VERDICTS) {
  it(`a snapshot is ${verdict} if ${when}`, () => {
    assert.equal(atOnce(judge(parts, options)), verdict);
  });
}

it("the check of a snapshot pauses now and then in a long log", () => {
  assert.equal([...judge(Array(1500).fill(errorPart(-101)))].length, 1);
});
