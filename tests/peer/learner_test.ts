import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Zxid } from "../../lib/base/ids.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import type { Txn } from "../../lib/codec/txn/txn.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { SNAPSHOT_SIGNATURE } from "../../lib/codec/wire/learner.ts";
import { planCatchUp } from "../../lib/server/zab/serving/catch_up.ts";
import {
  bare,
  leaderInfoPacket,
  newLeaderPacket,
  txnPacket,
} from "../../lib/codec/wire/packets.ts";
import { Harness, LEADER_AT, TestMember } from "./role_harness.ts";
import { treeAfter } from "../support/data/store_open.ts";
import { zx } from "../support/fakes/zab.ts";

const encoder = new TextEncoder();
const ACL = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

function create(zxid: Zxid, path: string): Txn {
  const header = { clientId: 1n, cxid: 1, zxid, time: 1_800_000_000_000n, type: OpCode.create };
  const record = {
    path,
    data: encoder.encode(path),
    acl: ACL,
    ephemeral: false,
    parentCVersion: -1,
  };
  return makeTxn(header, { kind: "create", record, beforeV34: false }, null);
}

const P = (txn: Txn) => txnPacket(PacketType.PROPOSAL, txn);
const C = (txn: Txn) => bare(PacketType.COMMIT, txn.header.zxid);
const NEWLEADER = (epoch: bigint) => newLeaderPacket(epoch, "version=0");
const UPTODATE = bare(PacketType.UPTODATE, -1n);

/** The stream after a SNAP: the tree with these txns, up to `limit` bytes of it. */
function snapshotBytes(txns: readonly Txn[]): Uint8Array {
  const out = new Output();
  const dump = treeAfter(txns).dump();
  while (!dump.fill(out, 1 << 20));
  out.ustring(SNAPSHOT_SIGNATURE);
  return out.take();
}

/**
 * A member that is connected to its leader in `epoch` and waits for the first packet of its sync.
 */
function met(harness: Harness, epoch: bigint, host = new TestMember(harness)): TestMember {
  if (harness.leader.links === 0) harness.leader.listen();
  harness.leader.reset();
  host.follow();
  harness.until(
    () => harness.leader.heard.some((l) => l.startsWith("FOLLOWERINFO")),
    "it says hello",
  );
  harness.leader.say(leaderInfoPacket(epoch));
  harness.until(() => harness.leader.heard.some((l) => l.startsWith("ACKEPOCH")), "it accepts");
  return host;
}

/** A member that serves in epoch 1 and has committed `txns`. */
function serving(harness: Harness, txns: readonly Txn[] = []): TestMember {
  const host = met(harness, 1n);
  harness.leader.say(bare(PacketType.DIFF, 0n), NEWLEADER(1n));
  harness.leader.hears("ACK 0x100000000");
  harness.leader.say(UPTODATE, ...txns.flatMap((txn) => [P(txn), C(txn)]));
  harness.until(() => host.served === 1, "it serves");
  for (const txn of txns) harness.leader.hears(`ACK 0x${txn.header.zxid.toString(16)}`);
  return host;
}

const paths = (host: TestMember): string[] =>
  ["/a", "/b", "/c", "/d", "/e"].filter((path) => host.replica.tree.get(path) !== undefined);

const [a, b, c] = [create(zx(1, 1), "/a"), create(zx(1, 2), "/b"), create(zx(1, 3), "/c")];

describe("a learner and its link", () => {
  it("dials until the leader listens, and gives up if it never does", () => {
    const harness = new Harness();
    const host = new TestMember(harness);
    host.follow();
    harness.run(450);
    harness.leader.listen();
    harness.until(() => harness.leader.heard.length === 1, "it says hello");
    assert.deepEqual(harness.leader.heard, ["FOLLOWERINFO 0x0 +20"]);
    const lonely = new TestMember(new Harness());
    lonely.follow();
    lonely.harness.until(() => lonely.ends.length === 1, "it gives up");
    assert.match(lonely.ends[0] ?? "", /cannot be reached/);
  });

  it("connects soon after a leader that was elected at the same moment listens", () => {
    const harness = new Harness();
    new TestMember(harness).follow();
    harness.run(10);
    harness.leader.listen();
    harness.until(() => harness.leader.links === 1, "it connects", 30);
  });

  it("dials one address again while another one does not answer", () => {
    const harness = new Harness();
    const host = new TestMember(harness);
    const down = { host: "10.0.1.9", port: LEADER_AT.port };
    harness.internet.cut("10.0.0.1", down.host);
    host.follow({ addresses: [down, LEADER_AT] });
    harness.run(450);
    harness.leader.listen();
    harness.until(() => harness.leader.links === 1, "it connects", 1000);
    const nowhere = new TestMember(new Harness());
    nowhere.harness.internet.cut("10.0.0.1", down.host);
    nowhere.follow({ addresses: [down, LEADER_AT] });
    nowhere.harness.until(() => nowhere.ends.length === 1, "it gives up", 2000);
  });

  it("saves and acknowledges in an order that is safe in a crash", () => {
    const harness = new Harness();
    const host = met(harness, 1n);
    assert.equal(host.epochs.accepted, 1n);
    harness.leader.say(bare(PacketType.DIFF, zx(1, 2)), P(a), C(a), P(b), C(b), NEWLEADER(1n));
    harness.leader.hears("ACK 0x100000000");
    // Whatever is lost now, the acknowledged txns exist.
    const again = host.crash();
    assert.deepEqual(again.epochs, { accepted: 1n, current: 1n });
    assert.equal(again.replica.tree.lastZxid, zx(1, 2));
    assert.deepEqual(paths(again), ["/a", "/b"]);
  });

  it("acknowledges a proposal only after its flush (H-F13)", () => {
    const harness = new Harness();
    const host = serving(harness);
    harness.storage.health = { ...harness.storage.health, flushMin: 300, flushMax: 301 };
    const sent = harness.world.now;
    harness.leader.say(P(a));
    harness.leader.hears("ACK 0x100000001");
    assert.ok(harness.world.now - sent >= 300, "the flush takes 300 ms");
    assert.equal(host.replica.tree.lastZxid, 0n, "not committed");
    assert.deepEqual(paths(host.crash()), ["/a"], "but on disk");
  });

  it("applies the txns in its log to the tree when its role ends (ZOOKEEPER-2845)", () => {
    const harness = new Harness();
    const host = serving(harness, [a]);
    harness.leader.say(P(b), P(c));
    harness.leader.hears("ACK 0x100000003");
    assert.equal(host.replica.tree.lastZxid, zx(1, 1));
    harness.leader.link?.destroy();
    harness.until(() => host.ends.length === 1, "the role ends");
    assert.equal(host.replica.tree.lastZxid, zx(1, 3));
    assert.deepEqual(paths(host), ["/a", "/b", "/c"]);
    assert.equal(host.replica.log.max, zx(1, 3));
  });

  it("recognises a leader of 3.4 by a NEWLEADER without a configuration", () => {
    for (const isOld of [true, false]) {
      const harness = new Harness();
      const host = met(harness, 1n);
      const hello = isOld ? bare(PacketType.NEWLEADER, zx(1, 0)) : NEWLEADER(1n);
      harness.leader.say(bare(PacketType.DIFF, 0n), hello);
      harness.leader.hears("ACK 0x100000000");
      harness.leader.say(UPTODATE);
      harness.until(() => host.served === 1, "it serves");
      assert.equal(host.role?.server?.backend.isLeaderBefore35, isOld);
    }
  });

  it("answers PING with empty data, never null (H-F7)", () => {
    const harness = new Harness();
    serving(harness);
    harness.leader.say(bare(PacketType.PING, zx(1, 0)));
    harness.leader.hears("PING 0x100000000 +0");
  });

  it("ends its role, and nothing else, on bytes that are not packets", () => {
    const harness = new Harness();
    const host = serving(harness, [a]);
    const garbage = new Uint8Array(64).fill(0x7f);
    harness.leader.sayBytes(garbage);
    harness.until(() => host.ends.length === 1, "the role ends");
    assert.match(host.ends[0] ?? "", /Unreasonable length/);
    assert.deepEqual(host.faults, []);
    assert.deepEqual(paths(host), ["/a"]);
  });

  it("leaves a silent leader after syncLimit", () => {
    const harness = new Harness();
    const host = serving(harness);
    const since = harness.world.now;
    harness.until(() => host.ends.length === 1, "the role ends");
    assert.match(host.ends[0] ?? "", /silent for 2500 ms/);
    assert.ok(harness.world.now - since <= 2600);
  });
});

/**
 * A member with /a and /b follows epoch 3, which has three failed requests and then a create. The
 * first `inSync` of them come with its sync. Unless `isWhole`, the leader also has /c. With
 * `reconnects`, the link breaks before the create, and the second sync is an empty DIFF.
 */
function afterFailedRequests(first, inSync, isWhole, reconnects = false) {
  const harness = new Harness();
  const before = serving(harness, [a, b]);
  if (first.type === PacketType.TRUNC) {
    harness.leader.say(P(create(zx(1, 3), "/e")));
    harness.leader.hears("ACK 0x100000003");
  }
  before.role.stop("another leader");
  const host = met(harness, 3n, before);
  const plain = create(zx(3, 4), "/d");
  const failed = [1, 2, 3].flatMap((counter) => {
    const header = { ...plain.header, zxid: zx(3, counter), type: OpCode.error };
    const txn = makeTxn(header, { kind: "error", record: { err: -101 } }, null);
    return [P(txn), C(txn)];
  });
  harness.leader.say(first, ...failed.splice(0, 2 * inSync), NEWLEADER(3n));
  harness.leader.hears("ACK 0x300000000");
  harness.leader.say(UPTODATE, ...failed);
  const isAt = (zxid, syncs) => host.served === syncs && host.replica.tree.lastZxid === zxid;
  harness.until(() => isAt(zx(3, 3), 2), "it serves");
  assert.equal(host.replica.needsSnapshot, false);
  if (reconnects) {
    host.role.stop("the link breaks");
    met(harness, 3n, host);
    harness.leader.say(bare(PacketType.DIFF, zx(3, 3)), NEWLEADER(3n));
    harness.leader.hears("ACK 0x300000000");
    harness.leader.say(UPTODATE);
    harness.until(() => host.served === 3, "it serves again");
  }

  const tree = treeAfter(isWhole ? [a, b, plain] : [a, b, c, plain]);
  const txn = makeTxn(plain.header, plain.body, { version: 2, treeDigest: tree.digest() });
  harness.leader.say(P(txn), C(txn));
  harness.until(() => isAt(zx(3, 4), reconnects ? 3 : 2), "it has the create");
  return host;
}

describe("a learner that gets a DIFF", () => {
  it("asks for a snapshot if txns between two epochs are missing, and does not join the epoch (H-R1)", () => {
    for (const isWhole of [true, false]) {
      const harness = new Harness();
      const before = serving(harness, [a, b]);
      before.role?.stop("another leader");
      const host = met(harness, 3n, before);
      const plain = create(zx(3, 1), "/d");
      const tree = treeAfter(isWhole ? [a, b, plain] : [a, b, c, plain]);
      const digest = { version: 2, treeDigest: tree.digest() };
      const txn = makeTxn(plain.header, plain.body, digest);
      harness.leader.say(bare(PacketType.DIFF, zx(3, 1)), P(txn), C(txn), NEWLEADER(3n));
      if (isWhole) harness.leader.hears("ACK 0x300000000");
      else harness.until(() => host.role === null, "it leaves");
      assert.equal(host.replica.needsSnapshot, !isWhole);
      assert.equal(host.epochs.current, isWhole ? 3n : 1n);
    }
  });

  it("takes back a DIFF with a hole, so that no vote and no Java server builds on it", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const host = met(harness, 3n, before);
    const [plain, open] = [create(zx(3, 1), "/d"), create(zx(3, 2), "/e")];
    const digest = { version: 2, treeDigest: treeAfter([a, b, c, plain]).digest() };
    const txn = makeTxn(plain.header, plain.body, digest);
    harness.leader.say(bare(PacketType.DIFF, zx(3, 1)), P(txn), C(txn), P(open), NEWLEADER(3n));
    harness.until(() => host.role === null, "it leaves");
    assert.deepEqual(harness.leader.heard.filter((line) => line.startsWith("ACK ")), []);
    assert.ok(host.replica.needsSnapshot, "the leader would send the same DIFF again");
    assert.equal(host.replica.newestZxid, zx(1, 2));
    assert.deepEqual(paths(host), ["/a", "/b"]);
    assert.deepEqual(paths(host.crash()), ["/a", "/b"]);
  });

  for (const inDiff of [1, 2, 3]) {
    it(`checks a DIFF of ${inDiff} failed requests at the next digest (H-R1)`, () => {
      for (const isWhole of [true, false]) {
        const host = afterFailedRequests(bare(PacketType.DIFF, zx(3, inDiff)), inDiff, isWhole);
        assert.equal(host.replica.needsSnapshot, !isWhole);
        assert.equal(host.replica.losses.differs, !isWhole, "its files are to be kept");
      }
    });
  }

  it("checks a DIFF of failed requests also if the next digest comes on another link", () => {
    for (const isWhole of [true, false]) {
      const host = afterFailedRequests(bare(PacketType.DIFF, zx(3, 3)), 3, isWhole, true);
      assert.equal(host.replica.needsSnapshot, !isWhole);
    }
  });

  it("keeps serving if a digest differs only after the one that confirmed the DIFF", () => {
    const harness = new Harness();
    const host = met(harness, 1n);
    const withDigest = ({ header, body }, txns) =>
      makeTxn(header, body, { version: 2, treeDigest: treeAfter(txns).digest() });
    const [fits, differs] = [withDigest(a, [a]), withDigest(b, [a, b, c])];
    harness.leader.say(bare(PacketType.DIFF, zx(1, 1)), P(fits), C(fits), NEWLEADER(1n));
    harness.leader.hears("ACK 0x100000000");
    harness.leader.say(UPTODATE);
    harness.until(() => host.served === 1, "it serves");
    harness.leader.say(P(differs), C(differs));
    harness.run(100);
    assert.ok(host.replica.isWrong);
    assert.deepEqual([host.ends, host.replica.needsSnapshot], [[], false]);
  });

  for (const inSync of [0, 1]) {
    it(`checks a TRUNC with ${inSync} failed requests at the next digest`, () => {
      for (const isWhole of [true, false]) {
        const host = afterFailedRequests(bare(PacketType.TRUNC, zx(1, 2)), inSync, isWhole);
        assert.equal(host.replica.needsSnapshot, !isWhole);
      }
    });
  }

  it("notices missing txns even if its tree came by SNAP and was never compared", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const second = met(harness, 2n, before);
    harness.leader.say(bare(PacketType.SNAP, zx(2, 0)));
    harness.leader.sayBytes(snapshotBytes([create(zx(2, 1), "/d")]));
    harness.leader.say(NEWLEADER(2n));
    harness.leader.hears("ACK 0x200000000");
    second.role?.stop("another leader");
    const third = met(harness, 3n, second);
    const plain = create(zx(3, 1), "/f");
    const tree = treeAfter([create(zx(2, 1), "/d"), create(zx(2, 2), "/e"), plain]);
    const txn = makeTxn(plain.header, plain.body, { version: 2, treeDigest: tree.digest() });
    harness.leader.say(bare(PacketType.DIFF, zx(3, 1)), P(txn), C(txn), NEWLEADER(3n));
    harness.until(() => third.role === null, "it leaves");
    assert.ok(third.replica.needsSnapshot);
  });
});

describe("a learner that gets a snapshot", () => {
  const other = [create(zx(2, 1), "/d"), create(zx(2, 2), "/e")];
  const SNAP = bare(PacketType.SNAP, zx(2, 2));

  it("has the leader's tree on disk before it sends the ACK", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    harness.leader.say(SNAP);
    harness.leader.sayBytes(snapshotBytes(other));
    harness.leader.say(NEWLEADER(2n));
    harness.leader.hears("ACK 0x200000000");
    assert.deepEqual(paths(host), ["/d", "/e"]);
    const again = host.crash();
    assert.deepEqual(paths(again), ["/d", "/e"]);
    assert.deepEqual(again.epochs, { accepted: 2n, current: 2n });
  });

  it("announces the snapshot's epoch first, so that a Java server can start after a crash", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    met(harness, 2n, before);
    harness.leader.say(SNAP);
    harness.leader.sayBytes(snapshotBytes(other));
    harness.leader.say(NEWLEADER(2n));
    const { storage } = harness;
    harness.until(() => storage.newestSnapshot === zx(2, 2), "the snapshot has its name");
    const epochs = ["currentEpoch", "currentEpoch.tmp", "updatingEpoch"]
      .map((name) => storage.text(`/data/version-2/${name}`));
    assert.deepEqual(epochs, ["1", "2", ""]);
    harness.leader.hears("ACK 0x200000000");
    harness.until(() => storage.text("/data/version-2/updatingEpoch") === null, "it is removed");
    assert.equal(storage.text("/data/version-2/currentEpoch"), "2");
  });

  it("keeps its data if the snapshot is incomplete (ZOOKEEPER-2872, 3642)", () => {
    const whole = snapshotBytes(other);
    for (const length of [0, 1, 40, Math.floor(whole.length / 2), whole.length - 1]) {
      const harness = new Harness();
      const before = serving(harness, [a, b]);
      before.role?.stop("another leader");
      const host = met(harness, 2n, before);
      harness.leader.say(SNAP);
      harness.leader.sayBytes(whole.slice(0, length));
      harness.run(100);
      harness.leader.link?.end();
      harness.until(() => host.ends.length === 2, "the role ends");
      assert.equal(host.replica.isStale, false);
      assert.equal(host.replica.tree.lastZxid, zx(1, 2));
      assert.deepEqual(paths(host), ["/a", "/b"], `${length} bytes`);
      assert.equal(host.replica.log.max, zx(1, 2));
      assert.deepEqual(paths(host.crash()), ["/a", "/b"]);
    }
  });

  it("keeps its data if the link breaks before the ACK of a complete snapshot", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    harness.leader.say(SNAP);
    harness.leader.sayBytes(snapshotBytes(other));
    harness.until(() => host.replica.tree.get("/e") !== undefined, "it is in memory");
    harness.leader.link?.destroy();
    harness.until(() => host.ends.length === 2, "the role ends");
    assert.deepEqual(paths(host), ["/a", "/b"]);
  });

  it("can shut down while it announces the snapshot's epoch", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    harness.leader.say(SNAP);
    harness.leader.sayBytes(snapshotBytes(other));
    harness.leader.say(NEWLEADER(2n));
    const { storage } = harness;
    harness.until(
      () => storage.text("/data/version-2/currentEpoch.tmp") === "2",
      "it is announced",
    );
    host.isStopped = true;
    host.role?.stop("the process ends");
    host.store.close(() => {});
    harness.run(100);
    assert.equal(host.ends.length, 2);
    assert.equal(storage.newestSnapshot, 0n);
  });

  it("does not read the disk again if it shuts down during the snapshot", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    harness.leader.say(SNAP);
    harness.until(() => host.replica.isStale, "the tree of before is let go");
    const reads = (): number =>
      host.notes.filter((line) => line.includes("the data directory was read")).length;
    const read = reads();
    host.isStopped = true;
    host.role?.stop("the process ends");
    let isClosed = false;
    host.store.close((fault) => isClosed = fault === null);
    harness.until(() => isClosed, "the store is closed");
    harness.run(100);
    assert.equal(reads(), read);
    assert.equal(host.ends.length, 2);
  });

  it("never sends others a DIFF from its older log across the snapshot (H-R1, H-R11)", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    harness.leader.say(SNAP);
    harness.leader.sayBytes(snapshotBytes(other));
    harness.leader.say(NEWLEADER(2n));
    harness.leader.hears("ACK 0x200000000");
    host.role?.stop("yet another leader");
    harness.until(() => host.role === null, "the role ends");
    met(harness, 3n, host);
    const late = create(zx(3, 1), "/c");
    harness.leader.say(bare(PacketType.DIFF, zx(3, 1)), P(late), C(late), NEWLEADER(3n));
    harness.leader.hears("ACK 0x300000000");
    const open = (from) => {
      let logged;
      host.replica.readLog(from, 0, (result) => logged = result);
      harness.until(() => logged !== undefined, "the disk answers");
      return logged?.txns ?? null;
    };
    assert.equal(open(zx(1, 1)), null, "it is set aside");
    const { files } = harness.storage;
    for (const [path, file] of [...files]) { // as a Java server leaves it
      files.set(path.replace(/before-sync-\w+\.|lost-history-1\//, ""), file);
    }
    // On disk: 1.1, 1.2, then a snapshot of 2.2, then 3.1. A learner at 1.1 must not get 1.2, 3.1.
    const txns = open(zx(1, 1));
    const zxids: Zxid[] = [];
    for (let step = txns?.next(); step?.done === false; step = txns?.next()) {
      zxids.push(step.value.header.zxid);
    }
    assert.deepEqual(zxids, [zx(1, 1), zx(1, 2)]);
    const plan = planCatchUp({
      mayHaveMore: false,
      peerLastZxid: zx(1, 1),
      lastProcessed: host.replica.tree.lastZxid,
      log: host.replica.log,
      disk: { open },
      epoch: null,
      forceSnapshot: false,
      snapshotDue: null,
      mayCut: true,
    });
    assert.equal(plan.syncMode, "diff");
    if (plan.syncMode !== "diff") return;
    const sent: unknown[] = [];
    for (let txn = plan.txns.next(); txn !== null; txn = plan.txns.next()) {
      sent.push(txn === "gap" ? txn : txn.header.zxid);
      if (txn === "gap") break;
    }
    assert.deepEqual(sent, [zx(1, 2), "gap"]);
  });

  it("ends its role on a stream with a wrong signature, order or length", () => {
    const whole = snapshotBytes(other);
    const wrongEnd = whole.slice();
    wrongEnd[whole.length - 1] = 0x21;
    const orphan = new Output();
    orphan.int(0);
    orphan.int(0);
    orphan.ustring("/x/y");
    orphan.buffer(null);
    orphan.long(-1n);
    for (let i = 0; i < 60; i++) orphan.byte(0);
    for (const stream of [wrongEnd, orphan.take(), new Uint8Array(64).fill(0x41)]) {
      const harness = new Harness();
      const before = serving(harness, [a]);
      before.role?.stop("another leader");
      const host = met(harness, 2n, before);
      harness.leader.say(SNAP);
      harness.leader.sayBytes(stream);
      harness.leader.say(NEWLEADER(2n));
      harness.until(() => host.ends.length === 2, "the role ends");
      assert.deepEqual(paths(host), ["/a"]);
      assert.deepEqual(host.faults, []);
      assert.equal(harness.leader.heard.includes("ACK 0x200000000"), false);
    }
  });
});

describe("a learner that truncates its history", () => {
  it("removes uncommitted txns from its log, tree and memory (ZOOKEEPER-1154, 1489)", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b, c]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    const d = create(zx(2, 1), "/d");
    harness.leader.say(bare(PacketType.TRUNC, zx(1, 1)), P(d), C(d), NEWLEADER(2n));
    harness.leader.hears("ACK 0x200000000");
    assert.deepEqual(paths(host), ["/a", "/d"]);
    assert.equal(host.replica.log.has(zx(1, 2)), false);
    assert.deepEqual(paths(host.crash()), ["/a", "/d"]);
  });

  it("reports its new tree even if the leader disconnects meanwhile (quorum.md 6.7)", () => {
    const harness = new Harness();
    const before = serving(harness, [a, b, c]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    const { tree } = host.replica;
    harness.storage.health = { ...harness.storage.health, flushMin: 300, flushMax: 301 };
    harness.leader.say(bare(PacketType.TRUNC, zx(1, 1)));
    harness.run(100);
    harness.leader.link?.destroy();
    harness.until(() => host.ends.length === 2, "the role ends");
    assert.deepEqual(paths(host), ["/a"]);
    assert.notEqual(host.replica.tree, tree);
    assert.equal(host.toldOf, host.replica.tree, "whoever sets /zookeeper/config in it");
  });

  /** A member with a, b and c whose leader has sent a TRUNC to a zxid that it does not have. */
  const sentTooFarBack = (): { harness: Harness; host: TestMember } => {
    const harness = new Harness();
    const before = serving(harness, [a, b, c]);
    before.role?.stop("another leader");
    const host = met(harness, 2n, before);
    harness.leader.say(bare(PacketType.TRUNC, zx(0, 9)));
    harness.until(() => host.ends.length === 2, "the role ends");
    return { harness, host };
  };

  it("asks for a snapshot if it cannot truncate to the target (H-L6)", () => {
    const { harness, host } = sentTooFarBack();
    assert.deepEqual(paths(host), ["/a", "/b", "/c"], "nothing is lost meanwhile");
    met(harness, 3n, host);
    assert.equal(harness.leader.heard.at(-1), "ACKEPOCH 0x0 +4");
  });

  it("then refuses the empty DIFF of a leader without any transaction", () => {
    const { harness, host } = sentTooFarBack();
    met(harness, 3n, host); // it reports 0 to get a snapshot, which a leader at 0 takes for up to date
    harness.leader.say(bare(PacketType.DIFF, 0n), NEWLEADER(3n));
    harness.until(() => host.ends.length === 3, "the role ends again");
    assert.equal(harness.leader.heard.includes("ACK 0x300000000"), false);
    assert.deepEqual(paths(host), ["/a", "/b", "/c"]);
  });
});
