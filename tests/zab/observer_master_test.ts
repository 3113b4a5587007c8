// The machine of a follower that serves observers, and through it the backlog of a learner.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import { ackEpochPacket, bare, helloPacket } from "../../lib/codec/wire/packets.ts";
import { ObserverMaster } from "../../lib/server/zab/serving/observer_master.ts";
import { at, LEADER, shown, txnAt, zx } from "../support/fakes/zab.ts";

const MEGABYTE = txnAt(0n, OpCode.setData, "x".repeat(1_000_000));
const SNAP = { syncMode: "snap", upTo: zx(5, 0), covers: true };
const ACK = bare(PacketType.ACK, zx(5, 0));

function lineOf({ type, packet, first, last, form, why }) {
  if (type === "streamLog") return `log ${first - zx(5, 0)}-${last - zx(5, 0)} ${form}`;
  return type === "packet" ? shown(packet) : `${type} ${why ?? ""}`.trim();
}

/** A master in epoch 5 with one link. */
class Harness {
  master = new ObserverMaster({ ...LEADER, backlogBytes: 2_500_000 }, 5n, 0);
  now = 0;
  counter = 0;

  constructor(plan) {
    this.step("linked", { remote: "observer" });
    if (plan === undefined) return;
    this.hear(helloPacket(true, 5n, 9n, 0n));
    this.hear(ackEpochPacket(0n, 5n));
    this.step("planned", { plan });
  }

  step(type, fields = {}) {
    return this.master.step({ type, link: 1, ...fields }, at(this.now)).map(lineOf);
  }

  hear(packet) {
    return this.step("packet", { packet });
  }

  /** Commits txns of a megabyte. */
  commit(count, designated = null) {
    return Array.from({ length: count }).flatMap(() => {
      const header = { ...MEGABYTE.header, zxid: zx(5, ++this.counter) };
      return this.step("committed", { txn: { ...MEGABYTE, header }, designated });
    });
  }

  beat() {
    this.now += LEADER.tickMs / 2;
    return this.step("time");
  }
}

describe("an observer master", () => {
  it("refuses a follower", () => {
    const [line] = new Harness().hear(helloPacket(false, 5n, 2n, 0n));
    assert.match(line, /^drop server 2 is a follower/);
  });

  it("syncs an observer that is ahead when it has those txns too, or after syncLimit", () => {
    for (const commits of [8, 7]) {
      const harness = new Harness();
      harness.hear(helloPacket(true, 5n, 9n, 0n));
      assert.deepEqual([harness.hear(ackEpochPacket(zx(5, 8), 5n)), harness.beat()], [[], []]);
      harness.commit(commits);
      let beats = 0;
      while (!harness.beat().includes("catchUp")) assert.ok(++beats <= 2 * LEADER.syncLimit);
      assert.equal(beats === 0, commits === 8);
    }
  });

  it("sends the empty txn after a cut", () => {
    const harness = new Harness({ syncMode: "cut", zxid: zx(4, 3), upTo: zx(4, 3) });
    assert.deepEqual(harness.step("streamed"), [
      "PROPOSAL 0x400000004",
      "COMMIT 0x400000004",
      "dismiss server 9 cuts its log and comes back for a snapshot",
    ]);
  });

  it("holds commits back until UPTODATE after a TRUNC", () => {
    const harness = new Harness({ syncMode: "trunc", zxid: zx(5, 0), upTo: zx(5, 0) });
    harness.commit(1);
    assert.deepEqual(harness.step("streamed"), ["NEWLEADER 0x500000000 +9"]);
    assert.deepEqual(harness.hear(ACK), [
      "UPTODATE 0xffffffffffffffff",
      "INFORM 0x500000001",
      "PING 0x500000001",
    ]);
  });

  it("drops an observer that acknowledges a txn", () => {
    const harness = new Harness(SNAP);
    harness.step("streamed");
    harness.hear(ACK);
    assert.deepEqual(harness.hear(ACK), []);
    assert.match(harness.hear(bare(PacketType.ACK, zx(5, 1)))[0], /^drop ACK from an observer/);
  });
});

describe("the backlog of a learner", () => {
  it("keeps the order of memory, log, reconfigs and answers", () => {
    const harness = new Harness(SNAP);
    harness.step("streamed");
    harness.commit(6);
    assert.deepEqual(harness.hear(ACK).slice(2), [
      "INFORM 0x500000001",
      "INFORM 0x500000002",
      "log 3-5 observer",
    ]);
    assert.equal(harness.master.learners.logNeededFrom, zx(5, 3));
    assert.equal(harness.master.learners.views()[0].isSynced, false);
    assert.deepEqual(
      [...harness.step("synced"), ...harness.commit(2), ...harness.commit(1, 2n)],
      [],
    );
    assert.deepEqual(harness.step("streamed"), ["log 6-6 observer"]);
    assert.deepEqual(harness.step("streamed").map((line) => line.split(" ")[0]), [
      "SYNC",
      "INFORM",
      "INFORM",
      "INFORMANDACTIVATE",
      "PING",
    ]);
    assert.deepEqual(harness.commit(1), ["INFORM 0x50000000a"]);
    assert.equal(harness.master.learners.logNeededFrom, null);
  });

  it("may have gigabytes, of which memory has only the first txns", () => {
    const harness = new Harness(SNAP);
    harness.commit(3002);
    const lines = Array.from({ length: 1001 }).flatMap(
      () => [...harness.beat(), ...harness.step("streamed")],
    );
    assert.equal(lines.filter((line) => line.startsWith("PROPOSAL")).length, 2);
    assert.deepEqual(lines.slice(-2), ["log 3000-3002 snap", "NEWLEADER 0x500000000 +9"]);
  });

  it("costs the link when it keeps growing while it is sent", () => {
    const harness = new Harness(SNAP);
    harness.commit(105);
    harness.step("streamed");
    harness.commit(360);
    assert.deepEqual(harness.beat(), []);
    harness.commit(10);
    assert.match(harness.beat()[0], /^drop it is too slow to catch up/);
  });
});
