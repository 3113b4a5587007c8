// The readers of the log on a disk that answers later, against the txns that were written.

import assert from "node:assert/strict";
import { it } from "node:test";
import { askLater } from "../../lib/server/store/asking.ts";
import { DiskLog } from "../../lib/server/store/log/disk_log.ts";
import { LogTail } from "../../lib/server/store/log/tail.ts";
import { LogWriter } from "../../lib/server/store/log/writer.ts";
import { World } from "../../lib/sim/world.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";

const COUNT = 60;

/** Logs with records of up to several pieces. Some keep a long padding, as after a crash. */
function written(dice) {
  const disk = new MemoryDisk();
  disk.makeDir("/d");
  const newWriter = () =>
    new LogWriter(disk, "/d", { preallocate: 7 << 20, sizeLimit: 0, flushes: true });
  let writer = newWriter();
  const txns = Array.from({ length: COUNT }, (_, at) => {
    const header = { clientId: 1n, cxid: 1, zxid: BigInt(at + 1), time: 0n, type: OpCode.setData };
    const data = new Uint8Array(dice.below(dice.oneIn(4) ? 900_000 : 3000)).fill(at % 3);
    const txn = makeTxn(
      header,
      { kind: "setData", record: { path: "/a", data, version: 1 } },
      null,
    );
    writer.append(txn);
    if (at < COUNT - 1 && !dice.oneIn(20)) return txn;
    writer.commit(assert.ifError);
    disk.run();
    if (dice.oneIn(2)) writer.close(assert.ifError);
    disk.run();
    writer = newWriter();
    return txn;
  });
  return { disk, txns };
}

const summary = (txns) =>
  txns.map(({ header, bytes }) => [header.zxid, bytes.length, bytes.at(-9)]);

for (let seed = 1; seed <= 8; seed++) {
  it(`a DIFF and a backlog have exactly the wanted txns (seed ${seed})`, () => {
    const dice = new World(seed).random("logs");
    const { disk, txns } = written(dice);
    const from = 1 + dice.below(COUNT / 2);
    const upTo = COUNT - dice.below(10);
    const expected = summary(txns.slice(from - 1, upTo));
    const answer = (ask) => {
      let result;
      ask((given) => result = given);
      assert.equal(result, undefined, "nothing is read at once");
      disk.run();
      return result;
    };

    const wanted = { from: BigInt(from), upTo: BigInt(upTo), bytesMax: () => Infinity };
    const dirs = { logs: "/d", snapshots: "/d" };
    const log = answer((done) => DiskLog.open(askLater(disk), dirs, wanted, assert.fail, done));
    const diff = [];
    for (;;) {
      if (!log.isReady(() => {})) disk.run();
      const txn = log.next();
      if (txn === null) break;
      diff.push(txn);
    }
    assert.deepEqual(summary(diff), expected);

    const tail = new LogTail(askLater(disk), "/d");
    const backlog = [];
    while (from + backlog.length <= upTo) {
      backlog.push(
        ...answer((done) => tail.read(BigInt(from + backlog.length), wanted.upTo, done)),
      );
    }
    assert.deepEqual(summary(backlog), expected);
  });
}

it("a backlog whose logs are gone ends with a fault", () => {
  const disk = new MemoryDisk();
  disk.makeDir("/d");
  let result;
  new LogTail(askLater(disk), "/d").read(1n, 2n, (given) => result = given);
  disk.run();
  assert.equal(result.code, "CORRUPT");
  assert.match(result.message, /transaction 0x1 cannot be read from the log/);
});
