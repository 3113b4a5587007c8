import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Zxid } from "../../lib/base/ids.ts";
import type { Txn } from "../../lib/codec/txn/txn.ts";
import {
  type CatchUpInput,
  CommittedLog,
  type DiffSource,
  mustFollow,
  planCatchUp,
} from "../../lib/server/zab/serving/catch_up.ts";
import { diskOf, logOf, txnAt, txnsOf, zx } from "../support/fakes/zab.ts";

const hex = (zxid: Zxid): string => `0x${zxid.toString(16)}`;

function drained(source: DiffSource): string[] {
  const zxids: string[] = [];
  for (let txn = source.next(); txn !== null; txn = source.next()) {
    if (txn === "gap") return [...zxids, "gap"];
    zxids.push(hex(txn.header.zxid));
  }
  return zxids;
}

/** A plan as one line of text. */
function plan(peerLastZxid: Zxid, input: Partial<CatchUpInput> & { log: CommittedLog }): string {
  const made = planCatchUp({
    peerLastZxid,
    lastProcessed: input.log.max ?? 0n,
    epoch: null,
    disk: null,
    forceSnapshot: false,
    snapshotDue: null,
    mayCut: true,
    mayHaveMore: false,
    ...input,
  });
  if (made.syncMode === "snap") return `SNAP ${hex(made.upTo)}${made.covers ? "" : " for now"}`;
  if (made.syncMode === "trunc") return `TRUNC ${hex(made.zxid)}`;
  if (made.syncMode === "cut") return `CUT ${hex(made.zxid)}`;
  return ["DIFF", hex(made.zxid), ...drained(made.txns)].join(" ");
}

const LOG = logOf(txnsOf(5, 3, 7));
const OLDER = [...txnsOf(4, 8, 9), ...txnsOf(5, 1, 7)];

describe("the sync plan for a learner", () => {
  it("is an empty DIFF with the learner's own zxid if it is up to date", () => {
    assert.equal(plan(zx(5, 7), { log: LOG }), "DIFF 0x500000007");
    assert.equal(plan(0n, { log: logOf(), lastProcessed: 0n }), "DIFF 0x0");
  });

  it("is a DIFF from memory within the committed log", () => {
    assert.equal(plan(zx(5, 5), { log: LOG }), "DIFF 0x500000007 0x500000006 0x500000007");
    assert.equal(
      plan(zx(5, 3), { log: LOG }),
      "DIFF 0x500000007 0x500000004 0x500000005 0x500000006 0x500000007",
    );
  });

  it("is a DIFF from disk, then from memory, if the learner is behind the committed log", () => {
    const disk = diskOf(OLDER);
    assert.equal(
      plan(zx(5, 1), { log: LOG, disk }),
      "DIFF 0x500000007 0x500000002 0x500000003 0x500000004 0x500000005 0x500000006 0x500000007",
    );
    assert.equal(plan(zx(4, 9), { log: LOG, disk }).slice(0, 28), "DIFF 0x500000007 0x500000001");
  });

  it("is a DIFF from disk alone if memory has no transactions", () => {
    const input = { log: logOf(), lastProcessed: zx(5, 7), disk: diskOf(OLDER) };
    assert.equal(plan(zx(5, 6), input), "DIFF 0x500000007 0x500000007");
    assert.equal(plan(zx(5, 6), { ...input, lastProcessed: zx(5, 8) }).endsWith("gap"), true);
  });

  it("is a SNAP if no log on disk reaches back to the learner (ZOOKEEPER-4352)", () => {
    assert.equal(plan(zx(5, 1), { log: LOG }), "SNAP 0x500000007");
    assert.equal(plan(zx(5, 1), { log: LOG, disk: diskOf(txnsOf(5, 2, 7)) }), "SNAP 0x500000007");
    assert.equal(plan(0n, { log: LOG, disk: diskOf(OLDER) }), "SNAP 0x500000007");
    assert.equal(plan(-1n, { log: LOG, disk: diskOf(OLDER) }), "SNAP 0x500000007");
  });

  it("is a TRUNC to the last committed txn if the learner has open proposals of this leader", () => {
    const input = { log: LOG, epoch: 5n };
    assert.equal(plan(zx(5, 9), input), "TRUNC 0x500000007");
    assert.equal(plan(zx(6, 1), { log: LOG, epoch: 6n }), "TRUNC 0x500000007");
  });

  it("cuts a log with uncommitted txns to the newest common txn, also across epochs (H-L6)", () => {
    assert.equal(plan(zx(5, 9), { log: LOG }), "CUT 0x500000007");
    assert.equal(plan(zx(5, 9), { log: LOG, epoch: 6n }), "CUT 0x500000007");
    assert.equal(plan(zx(6, 1), { log: LOG, epoch: 7n }), "CUT 0x500000007");
    const log = logOf(txnsOf(5, 5, 7), txnsOf(6, 1, 2));
    assert.equal(plan(zx(5, 9), { log }), "CUT 0x500000007");
    assert.equal(plan(zx(5, 9), { log, mayCut: false }), "SNAP 0x600000002");
  });

  it("finds the newest common txn on disk if that log has no gap", () => {
    const disk = diskOf([...txnsOf(5, 1, 7), ...txnsOf(6, 1, 9)]);
    const log = logOf(txnsOf(6, 5, 9));
    assert.equal(plan(zx(5, 9), { log, disk }), "CUT 0x500000007");
    const hole = diskOf([...txnsOf(5, 1, 7), ...txnsOf(6, 3, 9)]);
    assert.equal(plan(zx(5, 9), { log, disk: hole }), "SNAP 0x600000009", "more may be committed");
    assert.equal(plan(zx(5, 9), { log }), "SNAP 0x600000009");
  });

  it("never cuts a log to a zxid that is not a transaction (H-L6)", () => {
    const idle = { log: logOf(), lastProcessed: zx(5, 0) };
    assert.equal(plan(zx(5, 1), idle), "SNAP 0x500000000 for now");
    assert.equal(plan(zx(5, 1), { log: logOf(), lastProcessed: 0n }), "SNAP 0x0 for now");
  });

  it("gives a SNAP of an established leader a higher zxid than any that the learner has logged", () => {
    const forced = { log: LOG, forceSnapshot: true };
    assert.equal(plan(zx(5, 9), { ...forced, epoch: 6n }), "SNAP 0x600000000");
    assert.equal(plan(zx(5, 9), { ...forced, epoch: 5n }), "SNAP 0x500000007");
    assert.equal(plan(zx(5, 9), forced), "SNAP 0x500000007 for now", "nothing else is sure yet");
    const due = { log: LOG, snapshotDue: zx(5, 9) };
    assert.equal(plan(zx(5, 7), due), "SNAP 0x500000007 for now", "its files still say 9");
    assert.equal(plan(zx(5, 7), { ...due, epoch: 6n }), "SNAP 0x600000000");
  });

  it("is an empty DIFF from an idle leader for a learner at the start of the leader's epoch", () => {
    assert.equal(plan(zx(6, 0), { log: LOG, epoch: 6n }), "DIFF 0x600000000");
    assert.equal(plan(zx(5, 7), { log: LOG, epoch: 6n }), "DIFF 0x500000007");
    assert.equal(plan(zx(5, 6), { log: LOG, epoch: 6n }), "DIFF 0x500000007 0x500000007");
  });

  it("is a DIFF for a learner that has logged nothing in its epoch (H-R4)", () => {
    const log = logOf(txnsOf(5, 6, 7), txnsOf(6, 1, 2));
    assert.equal(plan(zx(6, 0), { log }), "DIFF 0x600000002 0x600000001 0x600000002");
    const disk = diskOf([...txnsOf(5, 1, 7), ...txnsOf(6, 1, 3)]);
    const later = logOf(txnsOf(6, 3, 3));
    assert.equal(
      plan(zx(6, 0), { log: later, disk }),
      "DIFF 0x600000003 0x600000001 0x600000002 0x600000003",
    );
    assert.equal(plan(zx(7, 0), { log }), "SNAP 0x600000002", "not of an epoch we know");
  });

  it("ends a DIFF at a gap between disk and memory, and sends nothing after it (H-R1, H-R11)", () => {
    const disk = diskOf([...txnsOf(5, 1, 2), ...txnsOf(5, 4, 7)]);
    assert.equal(
      plan(zx(5, 1), { log: logOf(txnsOf(5, 6, 7)), disk }),
      "DIFF 0x500000007 0x500000002 gap",
    );
    const short = diskOf(txnsOf(5, 1, 3));
    assert.equal(
      plan(zx(5, 2), { log: logOf(txnsOf(5, 6, 7)), disk: short }),
      "DIFF 0x500000007 0x500000003 gap",
    );
  });

  it("is a SNAP with forceSnapshotSync, even if the learner is up to date", () => {
    assert.equal(plan(zx(5, 7), { log: LOG, forceSnapshot: true }), "SNAP 0x500000007");
  });

  it("is a SNAP if the tree is ahead of the committed log", () => {
    assert.equal(plan(zx(5, 5), { log: LOG, lastProcessed: zx(6, 3) }), "SNAP 0x600000003");
    const founded = plan(zx(5, 5), { log: LOG, lastProcessed: zx(6, 0) });
    assert.equal(founded, "DIFF 0x500000007 0x500000006 0x500000007", "an epoch began, no more");
  });
});

describe("the committed log", () => {
  it("keeps 500 and drops the oldest", () => {
    const log = new CommittedLog();
    for (const txn of txnsOf(5, 1, 600)) log.push(txn);
    assert.equal(log.size, 500);
    assert.equal(log.min, zx(5, 101));
    assert.equal(log.max, zx(5, 600));
  });

  it("keeps at most its limit of bytes, but always the newest txn", () => {
    const size = txnAt(zx(5, 1)).bytes.length;
    const log = new CommittedLog(500, 10 * size);
    for (const txn of txnsOf(5, 1, 30)) log.push(txn);
    assert.equal(log.size, 10);
    const tiny = new CommittedLog(500, 1);
    for (const txn of txnsOf(5, 1, 3)) tiny.push(txn);
    assert.equal(tiny.size, 1);
  });

  it("drops everything before a gap (ZOOKEEPER-4925)", () => {
    const log = logOf(txnsOf(5, 1, 4), txnsOf(5, 6, 7));
    assert.equal(log.min, zx(5, 6));
    const epochs = logOf(txnsOf(5, 1, 4), txnsOf(6, 2, 3));
    assert.equal(epochs.min, zx(6, 2));
  });

  it("ignores txns that it has, and truncates", () => {
    const log = logOf(txnsOf(5, 1, 4), txnsOf(5, 2, 5));
    assert.equal(log.size, 5);
    log.truncate(zx(5, 3));
    assert.equal(log.max, zx(5, 3));
    assert.equal(log.has(zx(5, 4)), false);
    assert.equal(log.has(zx(5, 2)), true);
    assert.deepEqual(log.after(zx(5, 1)).map((t: Txn) => t.header.zxid), [zx(5, 2), zx(5, 3)]);
  });
});

describe("order of zxids", () => {
  it("a zxid is followed by the next counter, or by the first zxid of a later epoch", () => {
    assert.equal(mustFollow(zx(5, 7), zx(5, 8)), true);
    assert.equal(mustFollow(zx(5, 7), zx(5, 9)), false);
    assert.equal(mustFollow(zx(5, 7), zx(5, 7)), false);
    assert.equal(mustFollow(zx(5, 7), zx(4, 8)), false);
    assert.equal(mustFollow(zx(5, 7), zx(7, 1)), true);
    assert.equal(mustFollow(zx(5, 7), zx(7, 3)), false);
  });
});
