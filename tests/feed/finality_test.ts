// Which transactions are final when leaders fail, snapshots replace
// transactions or the observer restarts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Finality } from "../../lib/tools/feed/finality.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";

const txn = (zxid: number) =>
  makeTxn(
    { clientId: 1n, cxid: 1, zxid: BigInt(zxid), time: 0n, type: OpCode.delete },
    { kind: "delete", record: { path: "/a" } },
    null,
  );

/** Changes whose lines are collected; `room` is how many more the reader takes. */
function began(after: number, bytesMax = 1000, at = 0) {
  const lines: string[] = [];
  const reader = { room: Infinity };
  const changes = new Finality({
    final: ({ header }) => {
      lines.push(String(header.zxid));
      reader.room -= 1;
    },
    hasRoom: () => reader.room > 0,
    missing: (from, upTo) => void lines.push(`missing after ${from} to ${upTo}`),
    wentBack: (why) => void lines.push(why),
    overflowed: (why) => void lines.push(why),
  }, { after: BigInt(after), at: BigInt(at), bytesMax });
  return { lines, changes, reader };
}

function told() {
  const { lines, changes } = began(1);
  changes.committed(txn(1)); // from before we joined
  changes.established();
  changes.committed(txn(2));
  changes.left();
  return { lines, changes };
}

describe("changes", () => {
  it("of a leader that is not established yet are held back, and dropped if it fails", () => {
    const { lines, changes } = told();
    changes.committed(txn(3));
    changes.committed(txn(4));
    assert.deepEqual(lines, ["2"]);
    changes.treeReplaced(3n); // truncated
    changes.committed(txn(5));
    changes.established();
    changes.committed(txn(6));
    assert.deepEqual(lines, ["2", "3", "5", "6"]);
  });

  it("are not printed again after a start from an older state on disk", () => {
    const { lines, changes } = told();
    changes.treeReplaced(1n);
    for (const zxid of [2, 3]) changes.committed(txn(zxid));
    changes.established();
    assert.deepEqual(lines, ["2", "3"]);
  });

  it("of a sync count against the limit only if the reader was behind already", () => {
    const { lines, changes, reader } = began(0, 100);
    const sync = (...zxids: number[]) => {
      for (const zxid of zxids.slice(0, -1)) changes.committed(txn(zxid));
      changes.established();
      changes.committed(txn(zxids.at(-1)));
    };
    reader.room = 1;
    sync(1, 2, 3, 4, 5, 6);
    assert.deepEqual(lines, ["1"]);
    changes.left();
    sync(7, 8, 9);
    assert.equal(lines.length, 2, "it has overflowed");
  });

  it("wait for older ones that a snapshot replaced", () => {
    const { lines, changes } = told();
    changes.treeReplaced(2n); // nothing was missed
    changes.treeReplaced(9n);
    changes.committed(txn(10));
    changes.established();
    changes.committed(txn(11));
    assert.deepEqual(lines.splice(0), ["2", "missing after 2 to 9"]);
    changes.found([3, 9, 10].map(txn).values()); // the leader sends what it has by now
    changes.committed(txn(12));
    assert.deepEqual(lines, ["3", "9", "10", "11", "12"]);
  });

  it("stay in order when a second snapshot comes before the first gap is closed", () => {
    const { lines, changes } = told();
    for (const at of [4, 7]) {
      changes.treeReplaced(BigInt(at));
      changes.established();
      changes.committed(txn(at + 1));
      changes.left();
    }
    changes.found([txn(3)].values(), false);
    changes.found([4, 5, 6].map(txn).values());
    changes.found([6, 7].map(txn).values());
    assert.equal(
      lines.join(),
      "2,missing after 2 to 4,3,missing after 3 to 4,4,5,missing after 5 to 7,6,7,8",
    );
  });

  it("end if no server has the missed transactions", () => {
    const { lines, changes } = told();
    changes.treeReplaced(9n);
    changes.established();
    changes.end();
    changes.committed(txn(10));
    changes.found([txn(3)].values());
    assert.deepEqual(lines, ["2", "missing after 2 to 9"]);
  });

  it("end if the ensemble no longer has a printed transaction", () => {
    for (const next of [() => {}, (changes: Finality) => changes.committed(txn(7))]) {
      const { lines, changes } = told();
      changes.treeReplaced(1n);
      next(changes);
      changes.established();
      assert.equal(lines.length, 2);
      assert.match(lines[1], /does not have the transactions after 0x1, up to 0x2, any more/);
    }
  });

  it("continue after the last one that the reader has", () => {
    const rows: [starts: number, snapshot: number | null, expected: string[]][] = [
      [5, null, ["6", "7", "8"]], // the data folder is where the reader is
      [3, null, ["6", "7", "8"]], // it is older
      [6, null, ["missing after 5 to 6", "6", "7", "8"]], // it is newer
      [0, 7, ["missing after 5 to 7", "6", "7", "8"]], // a new folder
    ];
    for (const [starts, snapshot, expected] of rows) {
      const { lines, changes } = began(5, 1000, starts);
      if (snapshot !== null) changes.treeReplaced(BigInt(snapshot));
      for (let at = (snapshot ?? starts) + 1; at <= 7; at++) changes.committed(txn(at));
      changes.established();
      if (lines.length === 1) changes.found([6, 7].map(txn).values());
      changes.committed(txn(8));
      assert.deepEqual(lines, expected);
    }
  });

  it("are refused after one that the ensemble does not have", () => {
    const { lines, changes } = began(0x105);
    changes.treeReplaced(0x103n);
    changes.established();
    assert.match(lines[0], /does not have the transactions after 0x103, up to 0x105/);
  });

  it("are not missing if the tree has gone back to before them", () => {
    const { lines, changes } = told();
    for (const zxid of [9n, 2n]) changes.treeReplaced(zxid);
    changes.committed(txn(3));
    changes.treeReplaced(3n);
    changes.established();
    assert.deepEqual(lines, ["2", "3"]);
  });

  it("are complete without the zxid at which an epoch begins", () => {
    const { lines, changes } = told();
    changes.treeReplaced(1n << 32n);
    changes.established();
    changes.found([txn(3)].values());
    assert.deepEqual([lines.at(-1), changes.isLevel], ["3", true]);
  });

  it("do not resume after their end", () => {
    const { lines, changes } = began(0);
    changes.end();
    changes.left();
    changes.established();
    changes.committed(txn(1));
    assert.deepEqual(lines, []);
  });

  it("wait until a check has returned, even if it passes at once", () => {
    const { lines, changes } = told();
    changes.established();
    changes.committed(txn(3), () => (changes.passed(), lines.push("checked")));
    assert.deepEqual(lines, ["2", "checked", "3"]);
  });

  it("may fill the limit exactly, behind those of a sync", () => {
    const { lines, changes, reader } = began(0, 2 << 20);
    const commit = (zxid, length) => changes.committed({ ...txn(zxid), bytes: { length } });
    reader.room = 0;
    commit(1, 1);
    changes.established();
    commit(2, 2 << 20);
    commit(3, 1);
    assert.match(lines.join(), /: 2 MiB of newer transactions wait, up to 0x3$/);
  });

  it("never go backwards, whatever is found", () => {
    const { lines, changes } = began(1);
    changes.treeReplaced(4n);
    changes.established();
    assert.throws(() => changes.found([2, 2].map(txn).values()), /is above the last/);
    assert.deepEqual(lines, ["missing after 1 to 4", "2"]);
  });

  it("take no answer to a question that was not asked", () => {
    const { changes } = told();
    assert.throws(() => changes.found([txn(3)].values()), /only missing transactions/);
    assert.throws(() => changes.passed(), /only a running check/);
  });

  it("that were missed wait for the reader, and a limited number of new ones after them", () => {
    const { lines, changes, reader } = began(1, 3 * txn(1).bytes.length);
    changes.treeReplaced(4n);
    changes.established();
    reader.room = 1;
    changes.found([2, 3, 4].map(txn).values());
    changes.committed(txn(5));
    changes.committed(txn(6));
    assert.deepEqual(lines.splice(0), ["missing after 1 to 4", "2"]);
    reader.room = 3;
    changes.goOn();
    assert.deepEqual(lines.splice(0), ["3", "4", "5"]);
    for (const zxid of [7, 8, 9]) changes.committed(txn(zxid));
    assert.match(lines[0], /reader is too slow for what it missed.*up to 0x9/);
    reader.room = 9;
    changes.goOn();
    assert.equal(lines.length, 1);
  });
});
