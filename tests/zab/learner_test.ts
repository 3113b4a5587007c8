import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Zxid } from "../../lib/base/ids.ts";
import type { QuorumPacket } from "../../lib/codec/records/quorum.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import { Learner } from "../../lib/server/zab/learner/learner.ts";
import type { LearnerOptions } from "../../lib/server/zab/learner/events.ts";
import {
  bare,
  commitAndActivatePacket,
  informAndActivatePacket,
  leaderInfoPacket,
  newLeaderPacket,
  revalidatedPacket,
  txnPacket,
} from "../../lib/codec/wire/packets.ts";
import { LEARNER, LearnerHarness, txnAt, zx } from "../support/fakes/zab.ts";

const P = (zxid: Zxid): QuorumPacket => txnPacket(PacketType.PROPOSAL, txnAt(zxid));
const C = (zxid: Zxid): QuorumPacket => bare(PacketType.COMMIT, zxid);
const INFORM = (zxid: Zxid): QuorumPacket => txnPacket(PacketType.INFORM, txnAt(zxid));
const DIFF = bare(PacketType.DIFF, zx(5, 7));
const NEWLEADER = newLeaderPacket(6n, "version=0");
const UPTODATE = bare(PacketType.UPTODATE, -1n);
const PING = bare(PacketType.PING, zx(6, 0));

/** A learner that has accepted epoch 6 and waits for the first packet of its sync. */
function accepted(options: Partial<LearnerOptions> = {}): LearnerHarness {
  const harness = new LearnerHarness(options);
  harness.step({ type: "linked" });
  harness.hear(leaderInfoPacket(6n));
  harness.settle();
  harness.lines = [];
  return harness;
}

/** A learner that serves in epoch 6 after an empty DIFF. */
function serving(options: Partial<LearnerOptions> = {}): LearnerHarness {
  const harness = accepted(options);
  harness.hear(DIFF, NEWLEADER);
  harness.settle();
  harness.hear(UPTODATE);
  assert.equal(harness.learner.phase, "serving");
  harness.lines = [];
  return harness;
}

describe("a learner's handshake", () => {
  it("begins with FOLLOWERINFO or OBSERVERINFO and the accepted epoch", () => {
    const follower = new LearnerHarness();
    assert.deepEqual(follower.step({ type: "linked" }), ["> FOLLOWERINFO 0x500000000 +20"]);
    const observer = new LearnerHarness({ isObserver: true });
    assert.deepEqual(observer.step({ type: "linked" }), ["> OBSERVERINFO 0x500000000 +20"]);
  });

  it("saves acceptedEpoch before it sends ACKEPOCH (quorum.md 14.1)", () => {
    const harness = new LearnerHarness({ currentEpoch: 4n });
    harness.step({ type: "linked" });
    assert.deepEqual(harness.hear(leaderInfoPacket(6n)), ["save accepted 6"]);
    assert.deepEqual(harness.answer(), ["> ACKEPOCH 0x500000007 +4"]);
  });

  it("answers an epoch that was accepted before with −1, and does not save it again", () => {
    const harness = new LearnerHarness();
    harness.step({ type: "linked" });
    const effects = harness.learner.step(
      { type: "packet", packet: leaderInfoPacket(5n) },
      { mono: 0, wall: 0 },
    );
    assert.equal(effects.length, 1);
    const sent = effects[0];
    assert.equal(sent?.type, "packet");
    if (sent?.type !== "packet") return;
    assert.deepEqual([...(sent.packet.data ?? [])], [255, 255, 255, 255]);
  });

  it("accepts a later version of the protocol, as Java does", () => {
    const harness = new LearnerHarness();
    harness.step({ type: "linked" });
    const later = { ...leaderInfoPacket(6n), data: new Uint8Array([0, 1, 0x10, 0]) };
    assert.deepEqual(harness.hear(later), ["save accepted 6"]);
  });

  it("warns of a leader whose epoch is older than its own data", () => {
    const harness = new LearnerHarness();
    harness.step({ type: "linked" });
    const [warning, end] = harness.hear(leaderInfoPacket(4n));
    assert.match(warning, /data of epoch 5.*the other members have lost their data/);
    assert.match(end, /promised itself to epoch 5/);
  });

  it("ends on a lower epoch, another packet type, short data or an older protocol", () => {
    const other = { ...leaderInfoPacket(6n), data: new Uint8Array([0, 0, 0xff, 0xff]) };
    const cases: readonly [QuorumPacket, RegExp][] = [
      [leaderInfoPacket(4n), /promised itself to epoch 5/],
      [NEWLEADER, /older than Zab 1.0/],
      [DIFF, /DIFF as the first answer/],
      [{ ...leaderInfoPacket(6n), data: null }, /LEADERINFO without data/],
      [{ ...leaderInfoPacket(6n), data: new Uint8Array(3) }, /too early/],
      [other, /protocol 0xffff/],
    ];
    for (const [packet, why] of cases) {
      const harness = new LearnerHarness({ currentEpoch: 4n });
      harness.step({ type: "linked" });
      const lines = harness.hear(packet);
      assert.equal(lines.length, 1);
      assert.match(lines[0] ?? "", why);
      assert.equal(harness.learner.phase, "left");
      assert.deepEqual(harness.hear(UPTODATE), [], "nothing is done any more");
    }
  });
});

describe("a learner that gets a DIFF", () => {
  it("saves currentEpoch after an empty DIFF, then acknowledges NEWLEADER and UPTODATE", () => {
    const harness = accepted();
    assert.deepEqual(harness.hear(DIFF, NEWLEADER), ["configSeen version=0", "save current 6"]);
    assert.deepEqual(harness.answer(), ["> ACK 0x600000000"]);
    assert.deepEqual(harness.hear(UPTODATE), [
      "serve 6",
      "> ACK 0x600000000",
      "configCommitted version=0 by null",
    ]);
  });

  it("saves the committed txns, then currentEpoch, then sends the ACK", () => {
    const harness = accepted();
    const [a, b] = [zx(5, 8), zx(6, 1)];
    assert.deepEqual(harness.hear(DIFF, P(a), C(a), P(b), C(b)), []);
    assert.deepEqual(harness.hear(NEWLEADER), [
      "configSeen version=0",
      "log 0x500000008",
      "apply 0x500000008",
      "announce 6",
    ]);
    assert.deepEqual(harness.answer(), [], "half of it durable is not enough");
    assert.deepEqual(harness.answer(), ["log 0x600000001", "apply 0x600000001"]);
    assert.deepEqual(harness.answer(), ["save current 6"]);
    assert.deepEqual(harness.answer(), ["> ACK 0x600000000"]);
  });

  it("keeps its epoch files in step with its log if the DIFF spans several epochs", () => {
    const harness = new LearnerHarness();
    harness.step({ type: "linked" });
    harness.hear(leaderInfoPacket(8n));
    harness.settle();
    const txns = [zx(6, 1), zx(6, 2), zx(7, 1), zx(8, 1)];
    harness.hear(DIFF, ...txns.flatMap((zxid) => [P(zxid), C(zxid)]));
    harness.lines = [];
    harness.hear(bare(PacketType.NEWLEADER, zx(8, 0)));
    harness.settle();
    assert.deepEqual(harness.lines.filter((line) => !line.startsWith("apply")), [
      ...["announce 6", "log 0x600000001", "log 0x600000002", "save current 6"],
      ...["announce 7", "log 0x700000001", "save current 7"],
      ...["announce 8", "log 0x800000001", "save current 8", "> ACK 0x800000000"],
    ]);
  });

  it("sends no ACK of a proposal before that of NEWLEADER (H-F3, ZOOKEEPER-4646, 4685)", () => {
    const harness = accepted();
    harness.hear(DIFF, P(zx(6, 1)), C(zx(6, 1)), P(zx(6, 2)), NEWLEADER, P(zx(6, 3)));
    harness.settle();
    harness.hear(C(zx(6, 2)), UPTODATE);
    harness.settle();
    assert.deepEqual(harness.lines.filter((line) => line.startsWith("> ACK")), [
      "> ACK 0x600000000",
      "> ACK 0x600000000",
      "> ACK 0x600000002",
      "> ACK 0x600000003",
    ]);
  });

  it("keeps an uncommitted proposal, and logs it only after UPTODATE (ZOOKEEPER-3911)", () => {
    const harness = accepted();
    harness.hear(DIFF, P(zx(5, 8)), NEWLEADER);
    assert.deepEqual(harness.logged, []);
    harness.settle();
    assert.deepEqual(harness.hear(UPTODATE), [
      "serve 6",
      "> ACK 0x600000000",
      "log 0x500000008",
      "configCommitted version=0 by null",
    ]);
    assert.deepEqual(harness.answer(), ["> ACK 0x500000008"]);
    assert.deepEqual(harness.hear(C(zx(5, 8))), ["commit 0x500000008"]);
  });

  it("keeps a COMMIT between NEWLEADER and UPTODATE (H-L9, ZOOKEEPER-4394)", () => {
    const harness = accepted();
    harness.hear(DIFF, P(zx(5, 8)), NEWLEADER, C(zx(5, 8)), P(zx(6, 1)));
    harness.settle();
    assert.deepEqual(harness.hear(UPTODATE).slice(2, 5), [
      "log 0x500000008",
      "log 0x600000001",
      "commit 0x500000008",
    ]);
    assert.deepEqual([...harness.learner.pending].map((txn) => txn.header.zxid), [zx(6, 1)]);
  });

  it("waits for earlier writes to its log before it sends the ACK", () => {
    const late = new Learner(LEARNER, zx(5, 6));
    const now = { mono: 0, wall: 0 };
    late.step({ type: "linked" }, now);
    late.step({ type: "packet", packet: leaderInfoPacket(6n) }, now);
    late.step({ type: "saved", file: "accepted", epoch: 6n }, now);
    late.step({ type: "packet", packet: DIFF }, now);
    const stored = late.step({ type: "packet", packet: NEWLEADER }, now);
    assert.deepEqual(stored.map((effect) => effect.type), ["configSeen"]);
    const durable = late.step({ type: "durable", upTo: zx(5, 7) }, now);
    assert.deepEqual(durable.map((effect) => effect.type), ["save"]);
  });

  it("ends its role on gaps, repeats and unexpected COMMITs (H-L8, H-L10, H-R1, H-R11)", () => {
    const cases: readonly [string, QuorumPacket[]][] = [
      ["a gap at the start", [P(zx(5, 9))]],
      ["a gap", [P(zx(5, 8)), P(zx(5, 10))]],
      ["a later epoch without its beginning", [P(zx(6, 2))]],
      ["a repeat", [P(zx(5, 8)), P(zx(5, 8))]],
      ["what we had", [P(zx(5, 7))]],
      ["an older epoch", [P(zx(4, 9))]],
      ["a COMMIT of nothing", [C(zx(5, 8))]],
      ["a COMMIT out of order", [P(zx(5, 8)), P(zx(5, 9)), C(zx(5, 9))]],
      ["a second COMMIT", [P(zx(5, 8)), C(zx(5, 8)), C(zx(5, 8))]],
    ];
    for (const [name, packets] of cases) {
      const harness = accepted();
      harness.hear(DIFF, ...packets);
      assert.equal(harness.learner.phase, "left", name);
      assert.deepEqual(harness.logged, [], name);
    }
  });

  it("ends its role on a missing or second NEWLEADER, or one of another epoch (H-L11, H-L12)", () => {
    for (
      const packets of [
        [UPTODATE],
        [newLeaderPacket(7n, "x")],
        [NEWLEADER, NEWLEADER],
        [NEWLEADER, UPTODATE],
      ]
    ) {
      const harness = accepted();
      harness.hear(DIFF, ...packets);
      assert.equal(harness.learner.phase, "left");
    }
  });

  it("ends its role on an undecodable or mislabelled PROPOSAL, and logs nothing (H-L17)", () => {
    const unknown = txnAt(zx(5, 8)).bytes.slice();
    new DataView(unknown.buffer).setInt32(28, 99);
    const cut = txnAt(zx(5, 8)).bytes.slice(0, 40);
    for (
      const packet of [
        { ...P(zx(5, 8)), data: unknown },
        { ...P(zx(5, 8)), data: cut },
        { ...P(zx(5, 8)), data: null },
        { ...P(zx(5, 8)), zxid: zx(5, 9) },
      ]
    ) {
      const harness = accepted();
      harness.hear(DIFF, packet);
      assert.equal(harness.learner.phase, "left");
      assert.deepEqual(harness.logged, []);
    }
  });

  it("ignores PING, and other unexpected packets with a warning (H-L15)", () => {
    const harness = accepted();
    assert.deepEqual(harness.hear(DIFF, PING), []);
    assert.match(harness.hear(bare(PacketType.SYNC, 0n))[0] ?? "", /^warn SYNC/);
  });

  it("accepts a NEWLEADER without a configuration, as 3.4 sends it", () => {
    const harness = accepted();
    assert.deepEqual(harness.hear(DIFF, bare(PacketType.NEWLEADER, zx(6, 0))), ["save current 6"]);
    harness.settle();
    assert.deepEqual(harness.hear(UPTODATE), ["serve 6", "> ACK 0x600000000"]);
  });

  it("asks for a snapshot if the DIFF does not continue its history (H-R1)", () => {
    const harness = accepted();
    assert.match(harness.hear(DIFF, P(zx(5, 9)))[0] ?? "", /^leave for a snapshot: /);
    const late = accepted();
    late.hear(DIFF, P(zx(5, 8)), C(zx(5, 8)));
    assert.match(late.hear(P(zx(6, 2)))[0] ?? "", /^leave for a snapshot: /);
    const early = accepted();
    assert.match(early.hear(DIFF, C(zx(5, 8)))[0] ?? "", /^leave COMMIT/);
  });

  it("ends its role if the first packet is not DIFF, TRUNC or SNAP (H-L5)", () => {
    for (const packet of [PING, C(zx(5, 8)), NEWLEADER, UPTODATE]) {
      const harness = accepted();
      harness.hear(packet);
      assert.equal(harness.learner.phase, "left");
    }
  });
});

describe("a learner that gets a TRUNC", () => {
  it("truncates its log, then logs the txns that follow", () => {
    const harness = accepted();
    assert.deepEqual(harness.hear(bare(PacketType.TRUNC, zx(5, 5))), ["truncate 0x500000005"]);
    assert.deepEqual(harness.answer(), []);
    harness.hear(P(zx(6, 1)), C(zx(6, 1)));
    assert.deepEqual(harness.hear(NEWLEADER).slice(1), ["announce 6"]);
    assert.deepEqual(harness.answer(), ["log 0x600000001", "apply 0x600000001"]);
    assert.deepEqual(harness.answer(), ["save current 6"]);
  });

  it("ends its role if its log does not contain the target (H-L6)", () => {
    const harness = accepted();
    harness.hear(bare(PacketType.TRUNC, zx(5, 5)));
    assert.match(harness.answer(zx(5, 3))[0] ?? "", /^leave .*not in our log/);
  });

  it("accepts the start of its own epoch as the target, but not that of another epoch (H-R4)", () => {
    const same = accepted();
    same.hear(bare(PacketType.TRUNC, zx(5, 0)));
    assert.deepEqual(same.answer(zx(4, 9)), []);
    const other = accepted();
    other.hear(bare(PacketType.TRUNC, zx(4, 0)));
    assert.match(other.answer(zx(3, 9))[0] ?? "", /^leave/);
  });

  it("ends its role if the target is above its last zxid", () => {
    const harness = accepted();
    assert.match(harness.hear(bare(PacketType.TRUNC, zx(5, 8)))[0] ?? "", /^leave TRUNC/);
  });
});

describe("a learner that gets a SNAP", () => {
  const SNAP = bare(PacketType.SNAP, zx(6, 3));

  it("saves the tree, then currentEpoch, then sends the ACK (ZOOKEEPER-2872)", () => {
    const harness = accepted();
    assert.deepEqual(harness.hear(SNAP), ["receiveSnapshot 0x600000003"]);
    assert.deepEqual(harness.answer(), []);
    assert.deepEqual(harness.hear(P(zx(6, 4)), C(zx(6, 4))), ["apply 0x600000004"]);
    assert.deepEqual(harness.hear(NEWLEADER), ["configSeen version=0", "saveSnapshot 0x600000004"]);
    assert.deepEqual(harness.answer(), ["save current 6"]);
    assert.deepEqual(harness.answer(), ["> ACK 0x600000000"]);
    assert.deepEqual(harness.logged, [], "the snapshot holds them");
  });

  it("ignores txns that the snapshot already contains (quorum.md 6.4)", () => {
    const harness = accepted();
    harness.hear(SNAP);
    harness.answer();
    assert.deepEqual(harness.hear(P(zx(6, 2)), P(zx(6, 3)), C(zx(6, 2))), []);
    assert.deepEqual(harness.hear(C(zx(6, 3)), P(zx(6, 4)), C(zx(6, 4))), ["apply 0x600000004"]);
  });

  it("logs and applies the txns between NEWLEADER and UPTODATE (ZOOKEEPER-1551)", () => {
    const harness = accepted();
    harness.hear(SNAP);
    harness.answer();
    harness.hear(NEWLEADER, P(zx(6, 4)), C(zx(6, 4)));
    harness.settle();
    assert.deepEqual(harness.hear(UPTODATE).slice(2, 4), ["log 0x600000004", "commit 0x600000004"]);
  });

  it("ends its role on a packet inside the snapshot stream", () => {
    const harness = accepted();
    harness.hear(SNAP);
    assert.match(harness.hear(NEWLEADER)[0] ?? "", /^leave/);
  });
});

describe("a follower", () => {
  it("acknowledges only durable txns, one ACK each, in order (H-F11, H-F13)", () => {
    const harness = serving();
    assert.deepEqual(harness.hear(P(zx(6, 1)), P(zx(6, 2)), P(zx(6, 3))), [
      "log 0x600000001",
      "log 0x600000002",
      "log 0x600000003",
    ]);
    assert.deepEqual(harness.step({ type: "durable", upTo: zx(6, 2) }), [
      "> ACK 0x600000001",
      "> ACK 0x600000002",
    ]);
    assert.deepEqual(harness.step({ type: "durable", upTo: zx(6, 3) }), ["> ACK 0x600000003"]);
    assert.deepEqual(harness.step({ type: "durable", upTo: zx(6, 3) }), []);
  });

  it("applies the oldest pending txn on a COMMIT, even if its own disk does not have it yet", () => {
    const harness = serving();
    harness.hear(P(zx(6, 1)), P(zx(6, 2)));
    assert.deepEqual(harness.hear(C(zx(6, 1))), ["commit 0x600000001"]);
    assert.equal(harness.learner.pendingCount, 1);
  });

  it("ends its role, not the process, on a COMMIT out of order (H-L19)", () => {
    const harness = serving();
    harness.hear(P(zx(6, 1)), P(zx(6, 2)));
    assert.match(harness.hear(C(zx(6, 2)))[0] ?? "", /^leave COMMIT of 0x600000002 before/);
    const idle = serving();
    assert.match(idle.hear(C(zx(6, 1)))[0] ?? "", /^warn COMMIT/);
  });

  it("never logs a gap, because Java 3.9.4 cannot start from such a log (H-L20)", () => {
    const harness = serving();
    harness.hear(P(zx(6, 1)));
    assert.match(harness.hear(P(zx(6, 3)))[0] ?? "", /^leave transaction 0x600000003 follows/);
    assert.deepEqual(harness.logged, [zx(6, 1)]);
  });

  it("answers each PING with its zxid, also when idle (H-F7, H-F9)", () => {
    const harness = serving();
    assert.deepEqual(harness.hear(PING, PING), ["pong 0x600000000", "pong 0x600000000"]);
  });

  it("answers syncs in order, and ignores a SYNC that it did not ask for (H-L27)", () => {
    const harness = serving();
    harness.step({ type: "syncAsked" });
    harness.step({ type: "syncAsked" });
    const SYNC = bare(PacketType.SYNC, 0n);
    assert.deepEqual(harness.hear(SYNC, SYNC), ["synced", "synced"]);
    assert.match(harness.hear(SYNC)[0] ?? "", /^warn/);
  });

  it("revalidates a session with 12 bytes, and reads the answer (H-F17, H-L25)", () => {
    const harness = serving();
    const asked = harness.step({ type: "revalidate", sessionId: 0x77n, timeoutMs: 4000 });
    assert.deepEqual(asked, ["> REVALIDATE 0xffffffffffffffff +12"]);
    assert.deepEqual(harness.hear(revalidatedPacket(0x77n, true)), ["revalidated 0x77 true"]);
    const short = { ...revalidatedPacket(0x77n, true), data: new Uint8Array(8) };
    assert.match(harness.hear(short)[0] ?? "", /^leave/);
  });

  it("ignores packets that are not for followers, but ends its role on a late SNAP (H-L24)", () => {
    const harness = serving();
    for (
      const packet of [INFORM(zx(6, 1)), NEWLEADER, UPTODATE, DIFF, bare(PacketType.TRUNC, 1n)]
    ) {
      assert.match(harness.hear(packet)[0] ?? "", /^warn .* is ignored by a serving follower/);
    }
    assert.match(harness.hear(bare(PacketType.SNAP, zx(6, 1)))[0] ?? "", /^leave SNAP/);
  });

  it("sees a reconfig at PROPOSAL, and activates it at COMMITANDACTIVATE", () => {
    const harness = serving();
    const txn = txnAt(zx(6, 1), OpCode.reconfig, "server.1=a\nversion=600000001");
    assert.deepEqual(harness.hear(txnPacket(PacketType.PROPOSAL, txn)), [
      "configSeen server.1=a\nversion=600000001",
      "log 0x600000001",
    ]);
    assert.deepEqual(harness.hear(commitAndActivatePacket(zx(6, 1), 2n)), [
      "commit 0x600000001",
      "configCommitted server.1=a\nversion=600000001 by 2",
    ]);
  });

  it("survives a COMMITANDACTIVATE with short data or nothing pending (H-L23)", () => {
    const harness = serving();
    assert.match(harness.hear(commitAndActivatePacket(zx(6, 1), 2n))[0] ?? "", /^warn/);
    const short = { ...commitAndActivatePacket(zx(6, 1), 2n), data: new Uint8Array(7) };
    assert.match(harness.hear(short)[0] ?? "", /^leave/);
  });
});

describe("an observer", () => {
  it("gets PROPOSAL and COMMIT in the sync, then INFORM, and acknowledges none of them (H-F12)", () => {
    const harness = accepted({ isObserver: true });
    harness.hear(DIFF, P(zx(5, 8)), C(zx(5, 8)), NEWLEADER);
    harness.settle();
    harness.hear(UPTODATE);
    assert.deepEqual(harness.hear(INFORM(zx(6, 1))), ["log 0x600000001", "commit 0x600000001"]);
    harness.settle();
    assert.deepEqual(harness.lines.filter((line) => line.startsWith("> ")), [
      "> ACK 0x600000000",
      "> ACK 0x600000000",
    ]);
  });

  it("keeps txns that come between NEWLEADER and UPTODATE (ZOOKEEPER-1551)", () => {
    const harness = accepted({ isObserver: true });
    harness.hear(DIFF, NEWLEADER, INFORM(zx(6, 1)), P(zx(6, 2)));
    harness.settle();
    assert.deepEqual(harness.hear(UPTODATE).slice(2, 4), ["log 0x600000001", "commit 0x600000001"]);
    assert.deepEqual(
      harness.hear(INFORM(zx(6, 2))),
      ["log 0x600000002", "commit 0x600000002"],
      "a proposal without COMMIT comes again",
    );
  });

  it("logs nothing with syncEnabled=false", () => {
    const harness = accepted({ isObserver: true, logs: false });
    harness.hear(DIFF, P(zx(5, 8)), C(zx(5, 8)), NEWLEADER);
    harness.settle();
    harness.hear(UPTODATE, INFORM(zx(6, 1)));
    assert.deepEqual(harness.logged, []);
    assert.equal(harness.lines.includes("commit 0x600000001"), true);
  });

  it("ignores PROPOSAL and COMMIT once it serves (H-L24), and refuses gaps", () => {
    const harness = serving({ isObserver: true });
    assert.match(harness.hear(P(zx(6, 1)))[0] ?? "", /^warn/);
    assert.match(harness.hear(C(zx(6, 1)))[0] ?? "", /^warn/);
    harness.hear(INFORM(zx(6, 1)));
    assert.match(harness.hear(INFORM(zx(6, 3)))[0] ?? "", /^leave/);
  });

  it("activates a reconfig at INFORMANDACTIVATE", () => {
    const harness = serving({ isObserver: true });
    const txn = txnAt(zx(6, 1), OpCode.reconfig, "version=600000001");
    assert.deepEqual(harness.hear(informAndActivatePacket(txn, 2n)), [
      "log 0x600000001",
      "commit 0x600000001",
      "configCommitted version=600000001 by 2",
    ]);
  });

  it("activates a reconfig that comes while it catches up, as a follower does", () => {
    const txn = txnAt(zx(5, 8), OpCode.reconfig, "version=500000008");
    const ways = [
      [true, [informAndActivatePacket(txn, 2n)]],
      [false, [txnPacket(PacketType.PROPOSAL, txn), commitAndActivatePacket(zx(5, 8), 2n)]],
    ];
    for (const [isObserver, packets] of ways) {
      const lines = accepted({ isObserver }).hear(DIFF, ...packets);
      assert.equal(lines.at(-1), "configCommitted version=500000008 by 2");
    }
  });
});

describe("a learner's timeout", () => {
  /** Wakes the learner whenever it asks for it, and returns its effects. */
  function run(harness, until) {
    const lines = [];
    while ((harness.learner.deadline ?? Infinity) <= until) {
      harness.now = harness.learner.deadline;
      lines.push(...harness.step({ type: "time" }));
    }
    harness.now = until;
    return lines;
  }

  it("is initLimit before NEWLEADER and syncLimit afterwards (H-L16)", () => {
    const harness = accepted();
    assert.equal(harness.learner.deadline, 1000);
    harness.now = 1000;
    assert.match(
      harness.step({ type: "time" })[0] ?? "",
      /^leave the leader was silent for 1000 ms/,
    );
    const level = serving();
    assert.equal(level.learner.leaseEnd, 500);
    run(level, 400);
    level.hear(PING);
    assert.deepEqual(run(level, 899), []);
    assert.match(run(level, 900)[0], /^leave the leader was silent for 500 ms/);
  });

  it("is syncLimit also while the learner waits for UPTODATE", () => {
    const harness = accepted();
    harness.hear(DIFF, NEWLEADER);
    harness.settle();
    assert.deepEqual(run(harness, 499), []);
    assert.match(run(harness, 500)[0], /^leave the leader was silent for 500 ms/);
  });

  it("does not run while the learner's own disk is writing", () => {
    const harness = accepted();
    harness.hear(DIFF, NEWLEADER);
    assert.equal(harness.learner.deadline, null);
    harness.now = 90_000;
    harness.settle();
    assert.equal(harness.learner.leaseEnd, 90_500);
  });

  it("ends a serving learner at once after a stall of syncLimit, whatever waits in its socket", () => {
    const harness = serving();
    harness.now = 550;
    harness.hear(PING);
    assert.match(harness.step({ type: "time" })[0], /^leave this process was stalled/);
  });

  it("counts from the stall, until the leader answers a question that was sent after it", () => {
    const harness = serving();
    harness.now = 400;
    assert.deepEqual(harness.step({ type: "time" }), ["probe"]);
    harness.hear(PING);
    assert.equal(harness.learner.leaseEnd, 550);
    harness.learner.answered(400);
    assert.equal(harness.learner.leaseEnd, 900);
  });

  it("is extended once, by one tick, after the learner's own process stalled in its sync", () => {
    const harness = accepted();
    harness.now = 20_000;
    assert.deepEqual(harness.step({ type: "time" }), []);
    assert.equal(harness.learner.deadline, 20_100);
    harness.now = 20_100;
    assert.match(harness.step({ type: "time" })[0] ?? "", /^leave/);
  });
});

describe("a run of COMMITs", () => {
  const proposals = [1, 2, 3].map((counter) => P(zx(6, counter)));
  const following = () => {
    const harness = serving();
    harness.hear(...proposals);
    return harness;
  };
  const syncing = () => {
    const harness = accepted();
    harness.hear(bare(PacketType.SNAP, zx(6, 0)));
    harness.answer();
    harness.hear(...proposals);
    return harness;
  };
  const cases = [
    ["commits its proposals", following, 1, 3, /^commit \w+1,commit \w+2,commit \w+3$/],
    ["leaves later proposals waiting", following, 1, 2, /^commit \w+1,commit \w+2$/],
    ["warns of zxids that were not proposed", following, 1, 4, /commit \w+3,warn/],
    ["ends the role if it skips a proposal", following, 2, 2, /^leave COMMIT of \w+2 before/],
    ["is applied during a sync", syncing, 1, 3, /^apply \w+1,apply \w+2,apply \w+3$/],
    ["ends a sync if it is too long", syncing, 1, 5, /apply \w+3,leave COMMIT of \w+4/],
    ["is ignored by an observer", () => serving({ isObserver: true }), 1, 2, /^warn .*,warn /],
    ["ends the role before a sync", accepted, 1, 2, /^leave /],
  ];
  for (const [claim, prepare, first, count, expected] of cases) {
    it(`${claim}, as its single packets do`, () => {
      const [single, run] = [prepare(), prepare()];
      const packets = Array.from({ length: count }, (_, i) => C(zx(6, first + i)));
      const lines = run.step({ type: "commits", run: { first: zx(6, first), count } });
      assert.match(lines.join(), expected);
      assert.deepEqual(lines, single.hear(...packets));
      assert.equal(run.learner.pendingCount, single.learner.pendingCount);
    });
  }
});

describe("a batch of packets", () => {
  const batchOf = (packetOf, ...counters) => counters.map((counter) => packetOf(zx(6, counter)));
  const observing = () => serving({ isObserver: true });
  const cases = [
    ["is logged", serving, batchOf(P, 1, 2, 3), /^log \w+1,log \w+2,log \w+3$/],
    ["ends the role at a gap", serving, batchOf(P, 1, 3, 4), /^log \w+1,leave [^,]+$/],
    ["is applied by an observer", observing, batchOf(INFORM, 1, 2), /commit \w+1,log \w+2,commit/],
    ["ends the role before a sync", accepted, batchOf(P, 1, 2), /^leave /],
  ];
  for (const [claim, prepare, packets, expected] of cases) {
    it(`${claim}, as its single packets do`, () => {
      const lines = prepare().step({ type: "batch", packets });
      assert.match(lines.join(), expected);
      assert.deepEqual(lines, prepare().hear(...packets));
    });
  }
});
