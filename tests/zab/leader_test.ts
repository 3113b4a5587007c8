import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Zxid } from "../../lib/base/ids.ts";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { type QuorumPacket, readQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { writePingReply } from "../../lib/codec/wire/payloads.ts";
import { DiffSource } from "../../lib/server/zab/serving/catch_up.ts";
import { Leader } from "../../lib/server/zab/leader/leader.ts";
import { LeaderState } from "../../lib/server/zab/leader/state.ts";
import { LeaderTraffic } from "../../lib/server/zab/leader/traffic.ts";
import type { LeaderOptions } from "../../lib/server/zab/leader/events.ts";
import {
  ackEpochPacket,
  bare,
  helloPacket,
  revalidatePacket,
} from "../../lib/codec/wire/packets.ts";
import { seeded } from "../support/data/tree_txns.ts";
import {
  LEADER,
  LeaderHarness,
  logOf,
  membership,
  requestPacket,
  txnAt,
  txnsOf,
  voters,
  zx,
} from "../support/fakes/zab.ts";

const ACK = (zxid: Zxid): QuorumPacket => bare(PacketType.ACK, zxid);
const HELLO = (sid: number, accepted = 5): QuorumPacket =>
  helloPacket(false, BigInt(accepted), BigInt(sid), 0n);
const OBSERVER = (sid: number): QuorumPacket => helloPacket(true, 5n, BigInt(sid), 0n);
const EPOCH = (zxid: Zxid = zx(5, 7), current = 5): QuorumPacket =>
  ackEpochPacket(zxid, BigInt(current));

function started(options: Partial<LeaderOptions> = {}, isQuick = true): LeaderHarness {
  const harness = new LeaderHarness(options, isQuick);
  harness.step({ type: "started" });
  return harness;
}

/** Syncs a learner up to its ACK of NEWLEADER. */
function join(
  harness: LeaderHarness,
  link: number,
  hello: QuorumPacket,
  zxid = zx(5, 7),
): string[] {
  const lines = harness.step({ type: "linked", link, remote: `learner ${link}` });
  lines.push(...harness.hear(link, hello, EPOCH(zxid)));
  lines.push(...harness.hear(link, ACK(zx(6, 0))));
  return lines;
}

/** A leader of 1, 2, 3 that serves in epoch 6 with server 2 on link 2. */
function serving(options: Partial<LeaderOptions> = {}): LeaderHarness {
  const harness = started(options);
  join(harness, 2, HELLO(2));
  assert.equal(harness.leader.phase, "serving");
  harness.lines = [];
  return harness;
}

const durable = (harness: LeaderHarness, upTo: Zxid): string[] =>
  harness.step({ type: "durable", upTo });

describe("a leader that establishes its epoch", () => {
  it("saves each epoch file before it sends what depends on it (quorum.md 14.1, H-L4)", () => {
    const harness = started({}, false);
    harness.step({ type: "linked", link: 2, remote: "b" });
    assert.deepEqual(harness.hear(2, HELLO(2)), ["save accepted 6"]);
    assert.deepEqual(
      harness.step({ type: "saved", file: "accepted", epoch: 6n }),
      ["2> LEADERINFO 0x600000000 +4"],
    );
    assert.deepEqual(harness.hear(2, EPOCH()), ["save current 6"]);
    assert.deepEqual(
      harness.step({ type: "saved", file: "current", epoch: 6n }),
      ["catchUp 2 0x500000007"],
    );
  });

  it("serves and sends UPTODATE once a quorum, itself included, has acknowledged NEWLEADER", () => {
    const harness = started();
    harness.step({ type: "linked", link: 2, remote: "b" });
    harness.hear(2, HELLO(2), EPOCH());
    assert.deepEqual(harness.to(2), [
      "LEADERINFO 0x600000000 +4",
      "(diff to 0x500000007)",
      "NEWLEADER 0x600000000 +9",
    ]);
    assert.deepEqual(harness.hear(2, ACK(zx(6, 0))), [
      "established 6",
      "2> UPTODATE 0xffffffffffffffff",
    ]);
  });

  it("serves at once if it is the only voter", () => {
    const harness = new LeaderHarness({ committed: membership([1], [2]) });
    assert.deepEqual(harness.step({ type: "started" }), [
      "save accepted 6",
      "save current 6",
      "established 6",
    ]);
  });

  it("counts itself only when its own history is durable", () => {
    const late = new Leader({ ...LEADER, committed: voters(1) }, zx(5, 6));
    const now = { mono: 0, wall: 0 };
    late.step({ type: "started" }, now);
    late.step({ type: "saved", file: "accepted", epoch: 6n }, now);
    late.step({ type: "saved", file: "current", epoch: 6n }, now);
    assert.equal(late.phase, "syncing");
    late.step({ type: "durable", upTo: zx(5, 7) }, now);
    assert.equal(late.phase, "serving");
  });

  it("chooses an epoch above all accepted ones (H-L3), and counts no observer for the quorum", () => {
    const harness = started({ committed: membership([1, 2, 3], [4]) });
    harness.step({ type: "linked", link: 4, remote: "o" });
    assert.deepEqual(harness.hear(4, OBSERVER(4)), []);
    harness.step({ type: "linked", link: 2, remote: "b" });
    assert.equal(harness.hear(2, HELLO(2, 8))[0], "save accepted 9");
  });

  it("refuses a learner with a newer history, and continues (H-F6)", () => {
    const harness = started();
    harness.step({ type: "linked", link: 2, remote: "b" });
    assert.match(harness.hear(2, HELLO(2), EPOCH(zx(5, 8))).at(-1) ?? "", /^drop 2 .*ahead/);
    join(harness, 3, HELLO(3));
    assert.equal(harness.leader.phase, "serving");
  });

  /** The voter says on the election port that it looks for a leader, for as long as this. */
  const looks = (harness: LeaderHarness, sid: bigint, ms: number): string[] => {
    const until = harness.now + ms;
    const lines: string[] = [];
    for (; harness.now <= until; harness.now += 50) {
      lines.push(...harness.step({ type: "voterLooks", sid }));
    }
    return lines;
  };

  it("resigns for a voter that accepted a later epoch and keeps looking, not for a claim alone", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 9, remote: "stranger" });
    assert.deepEqual(harness.hear(9, HELLO(99, 7)), ["9> LEADERINFO 0x600000000 +4"]);
    harness.step({ type: "linked", link: 4, remote: "double" });
    assert.match(harness.hear(4, HELLO(2, 7))[0] ?? "", /^drop 4 server 2 follows already/);
    harness.step({ type: "linked", link: 6, remote: "an observer, or c as one" });
    assert.deepEqual(harness.hear(6, helloPacket(true, 180n, 3n, 0n)), [
      "6> LEADERINFO 0x600000000 +4",
    ], "it refuses by itself");
    harness.step({ type: "linked", link: 5, remote: "c" });
    assert.deepEqual(harness.hear(5, HELLO(3, 6)), ["5> LEADERINFO 0x600000000 +4"]);
    harness.step({ type: "unlinked", link: 5 });
    harness.step({ type: "linked", link: 3, remote: "c" });
    assert.deepEqual(harness.hear(3, HELLO(3, 7)), ["3> LEADERINFO 0x600000000 +4"]);
    assert.deepEqual(looks(harness, 2n, 1000), [], "another voter");
    assert.deepEqual(looks(harness, 3n, 150), []);
    assert.deepEqual(looks(harness, 3n, 100), [
      "resign server 3 has promised epoch 7, later than ours",
    ]);
  });

  it("keeps leading if a program claims a later epoch for a voter that then reconnects", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 9, remote: "stranger" });
    harness.hear(9, HELLO(3, 7));
    assert.deepEqual(looks(harness, 3n, 50), []);
    join(harness, 3, HELLO(3));
    harness.step({ type: "unlinked", link: 3 });
    harness.now += 1000;
    assert.deepEqual(looks(harness, 3n, 1000), []);
    assert.equal(harness.leader.phase, "serving");
  });

  it("starts its next epoch above the one that a late voter had accepted", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 3, remote: "c" });
    harness.hear(3, HELLO(3, 500));
    assert.match(looks(harness, 3n, 300)[0] ?? "", /^resign/);
    assert.equal(harness.leader.promised, 500n);
    const next = started({
      acceptedEpoch: 6n,
      currentEpoch: 6n,
      epochFloor: harness.leader.promised,
    });
    next.step({ type: "linked", link: 2, remote: "b" });
    assert.equal(next.hear(2, HELLO(2, 6))[0], "save accepted 501");
  });

  it("closes the link of any server whose accepted epoch is far above its own (H-F18)", () => {
    const far = 5 + 0x10000 + 1;
    for (const sid of [3, 99]) {
      const gathering = started();
      gathering.step({ type: "linked", link: 3, remote: "c" });
      assert.match(gathering.hear(3, HELLO(sid, far))[0] ?? "", /^drop 3 .* accepted epoch 65542/);
      const leads = serving();
      leads.step({ type: "linked", link: 3, remote: "c" });
      assert.match(leads.hear(3, HELLO(sid, far + 1))[0] ?? "", /^drop 3/);
      assert.equal(leads.leader.phase, "serving");
    }
    const near = started();
    near.step({ type: "linked", link: 3, remote: "c" });
    assert.equal(near.hear(3, HELLO(3, far - 1))[0], `save accepted ${far}`);
  });

  it("resigns if any of the three phases takes longer than initLimit", () => {
    const steps: readonly [string, QuorumPacket[]][] = [
      ["gathering", []],
      ["agreeing", [HELLO(2)]],
      ["syncing", [HELLO(2), EPOCH()]],
    ];
    for (const [phase, packets] of steps) {
      const harness = started();
      harness.step({ type: "linked", link: 2, remote: "b" });
      harness.hear(2, ...packets);
      assert.equal(harness.leader.phase, phase);
      for (harness.now = 50; harness.now <= 1050; harness.now += 50) harness.step({ type: "time" });
      assert.equal(harness.leader.phase, "over", phase);
    }
  });

  it("resigns early if a voter is looking after maxTimeToWaitForEpoch (quorum.md 7.8)", () => {
    const harness = started({ maxTimeToWaitForEpochMs: 300 });
    harness.now = 300;
    assert.deepEqual(harness.step({ type: "voterLooks", sid: 2n }), []);
    harness.now = 301;
    assert.deepEqual(harness.step({ type: "voterLooks", sid: 9n }), [], "no voter");
    assert.match(harness.step({ type: "voterLooks", sid: 2n })[0] ?? "", /^resign/);
    const patient = started();
    patient.now = 900;
    assert.deepEqual(patient.step({ type: "voterLooks", sid: 2n }), []);
  });

  it("counts none of its waits before its port is open, however long the process has run", () => {
    const harness = new LeaderHarness({ maxTimeToWaitForEpochMs: 300 }, true);
    harness.now = 3_600_000;
    for (const isCandidate of [false, true]) {
      assert.deepEqual(harness.step({ type: "voterLooks", sid: 2n, isCandidate }), []);
    }
    harness.step({ type: "started" });
    join(harness, 2, HELLO(2));
    assert.equal(harness.leader.phase, "serving");
  });

  it("resigns after a tick without a quorum for a voter that votes for itself", () => {
    const harness = started();
    const candidate = { type: "voterLooks", sid: 2n, isCandidate: true };
    harness.now = 100;
    assert.deepEqual(harness.step(candidate), []);
    harness.now = 101;
    assert.deepEqual(harness.step({ ...candidate, isCandidate: false }), []);
    assert.deepEqual(harness.step({ ...candidate, sid: 9n }), [], "no voter");
    assert.match(harness.step(candidate)[0] ?? "", /^resign/);
  });

  it("counts a learner only once if it reconnects before the decision", () => {
    const harness = started({ committed: voters(1, 2, 3, 4, 5) });
    for (const link of [2, 3]) {
      harness.step({ type: "linked", link, remote: "b" });
      harness.hear(link, HELLO(2));
    }
    harness.step({ type: "unlinked", link: 2 });
    assert.equal(harness.leader.phase, "gathering");
    harness.step({ type: "linked", link: 4, remote: "c" });
    harness.hear(4, HELLO(3));
    assert.equal(harness.leader.phase, "agreeing", "servers 1, 2 and 3");
  });
});

describe("a leader and a new learner", () => {
  const refused = (packet: QuorumPacket): string => {
    const harness = started();
    harness.step({ type: "linked", link: 2, remote: "b" });
    return harness.hear(2, packet).at(-1) ?? "";
  };

  it("a wrong first packet, an old protocol or a newer configuration closes the link (H-F1, H-F2)", () => {
    assert.match(refused(ACK(0n)), /^drop 2 ACK as the first packet/);
    assert.match(
      refused(requestPacket({ sessionId: 1n, cxid: 1, type: 1 }, new Uint8Array(0), null)),
      /^drop 2/,
    );
    assert.match(
      refused({ ...HELLO(2), data: HELLO(2).data?.slice(0, 8) ?? null }),
      /^drop 2 protocol 0x1/,
    );
    assert.match(refused({ ...HELLO(2), data: null }), /^drop 2 protocol 0x1/);
    assert.match(
      refused(helloPacket(false, 5n, 2n, 1n)),
      /^drop 2 server 2 has the newer configuration 0x1/,
    );
  });

  it("a learner with the leader's own sid is refused, as its ACKs would count as the leader's", () => {
    for (const hello of [HELLO(1), OBSERVER(1)]) {
      const harness = started();
      harness.step({ type: "linked", link: 2, remote: "impostor" });
      const lines = harness.hear(2, hello);
      assert.equal(lines.length, 1);
      assert.match(lines[0], /^drop 2 .*the sid of this server/);
      assert.equal(harness.leader.phase, "gathering", "it makes no quorum");
    }
  });

  it("the highest possible accepted epoch closes the link, and the leader continues (H-F18)", () => {
    assert.match(refused(helloPacket(false, 0x7fffffffn, 2n, 0n)), /^drop 2/);
  });

  it("a LearnerInfo of 12 bytes, as 3.4 sends it, is served", () => {
    const harness = started();
    join(harness, 2, { ...HELLO(2), data: HELLO(2).data?.slice(0, 12) ?? null });
    assert.equal(harness.leader.phase, "serving");
  });

  it("an unknown server is served, but never counts for a quorum", () => {
    const harness = started();
    join(harness, 9, HELLO(9));
    assert.equal(harness.leader.phase, "gathering");
    join(harness, 2, HELLO(2));
    assert.equal(harness.leader.phase, "serving");
    harness.hear(9, EPOCH(), ACK(zx(6, 0)));
    harness.propose(txnAt(zx(6, 1)));
    harness.hear(9, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, []);
  });

  it("a missing ACKEPOCH, or one without data, closes the link (H-F5)", () => {
    for (
      const packet of [ACK(0n), bare(PacketType.ACKEPOCH, 0n), {
        ...EPOCH(),
        data: new Uint8Array(3),
      }]
    ) {
      const harness = started();
      harness.step({ type: "linked", link: 2, remote: "b" });
      assert.match(harness.hear(2, HELLO(2), packet).at(-1) ?? "", /^drop 2/);
    }
  });

  it("anything but an ACK after NEWLEADER closes the link (H-F4)", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 3, remote: "c" });
    harness.hear(3, HELLO(3), EPOCH());
    assert.match(harness.hear(3, EPOCH()).at(-1) ?? "", /^drop 3 ACKEPOCH in answer to NEWLEADER/);
  });
});

describe("a leader that syncs a learner", () => {
  it("sends no PING before DIFF, TRUNC or SNAP, nor inside the stream (H-L5)", () => {
    const harness = started({}, false);
    harness.step({ type: "linked", link: 2, remote: "b" });
    const beat = (): string[] => {
      harness.now += 50;
      return harness.step({ type: "time" }).filter((line) => line.includes("PING"));
    };
    assert.deepEqual(beat(), []);
    harness.hear(2, HELLO(2));
    harness.step({ type: "saved", file: "accepted", epoch: 6n });
    assert.deepEqual(beat(), []);
    harness.hear(2, EPOCH());
    assert.deepEqual(beat(), []);
    harness.step({ type: "saved", file: "current", epoch: 6n });
    harness.step({
      type: "planned",
      link: 2,
      plan: { syncMode: "snap", upTo: zx(5, 7), covers: true },
    });
    assert.deepEqual(beat(), []);
    harness.step({ type: "streamed", link: 2 });
    assert.deepEqual(beat(), ["2> PING 0x600000000"], "keeps a follower that waits for others");
  });

  it("holds new txns back between NEWLEADER and UPTODATE, then sends them all (H-L8, H-L9, H-L28)", () => {
    const harness = serving();
    harness.isQuick = false;
    harness.propose(txnAt(zx(6, 1)));
    harness.step({ type: "linked", link: 3, remote: "c" });
    harness.hear(3, HELLO(3));
    assert.deepEqual(harness.hear(3, EPOCH()), ["catchUp 3 0x500000007"]);
    harness.isQuick = true;
    harness.propose(txnAt(zx(6, 2)));
    const plan = { syncMode: "snap", upTo: zx(5, 7), covers: true } as const;
    harness.isQuick = false;
    harness.step({ type: "planned", link: 3, plan });
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.to(3), ["LEADERINFO 0x600000000 +4", "(snap to 0x500000007)"]);
    harness.lines = [];
    assert.deepEqual(harness.step({ type: "streamed", link: 3 }), [
      "3> PROPOSAL 0x600000001",
      "3> COMMIT 0x600000001",
      "3> NEWLEADER 0x600000000 +9",
    ]);
    harness.lines = [];
    durable(harness, zx(6, 2));
    harness.hear(2, ACK(zx(6, 2)));
    harness.propose(txnAt(zx(6, 3)));
    assert.deepEqual(harness.to(3), []);
    assert.deepEqual(harness.hear(3, ACK(zx(6, 0))), [
      "covered 3",
      "3> UPTODATE 0xffffffffffffffff",
      "3> PROPOSAL 0x600000002",
      "3> COMMIT 0x600000002",
      "3> PROPOSAL 0x600000003",
    ]);
    assert.deepEqual(durable(harness, zx(6, 3)), []);
    assert.equal(harness.hear(3, ACK(zx(6, 3))).includes("3> COMMIT 0x600000003"), true);
  });

  it("cuts a log with uncommitted txns, and sends a snapshot on the next link (H-L6)", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 3, remote: "c" });
    const lines = harness.hear(3, HELLO(3), EPOCH(zx(5, 9)));
    assert.deepEqual(lines.slice(1, 3), ["catchUp 3 0x500000009", "3> (cut to 0x500000007)"]);
    assert.deepEqual(lines.slice(3, 5), ["3> PROPOSAL 0x500000008", "3> COMMIT 0x500000008"]);
    assert.match(lines[5] ?? "", /^dismiss 3 /);
    assert.equal(harness.leader.phase, "serving");
    assert.equal(lines.length, 6);
    harness.snapshotDue = zx(5, 9);
    const again = join(harness, 4, HELLO(3), zx(5, 7));
    assert.equal(again.includes("4> (snap to 0x600000000)"), true);
    assert.equal(again.includes("covered 4"), true);
  });

  it("resigns if it needs such a learner for its quorum, because only an election brings it back", () => {
    const needed = started();
    needed.step({ type: "linked", link: 2, remote: "b" });
    const lines = needed.hear(2, HELLO(2), EPOCH(zx(5, 9), 4));
    assert.match(lines.at(-2) ?? "", /^dismiss 2 /);
    assert.match(lines.at(-1) ?? "", /^resign there is no quorum until server 2 /);
    const spare = started({ committed: voters(1, 2, 3) }, false);
    for (const link of [2, 3]) {
      spare.step({ type: "linked", link, remote: "b" });
      spare.hear(link, HELLO(link));
    }
    spare.isQuick = true;
    spare.step({ type: "saved", file: "accepted", epoch: 6n });
    const rest = [...spare.hear(3, EPOCH()), ...spare.hear(2, EPOCH(zx(5, 9), 4))];
    assert.match(rest.at(-1) ?? "", /^dismiss 2 /);
    spare.hear(3, ACK(zx(6, 0)));
    assert.equal(spare.leader.phase, "serving");
  });

  it("gives a snapshot the zxid of its epoch once a quorum, this learner included, has that epoch", () => {
    const two = started();
    two.snapshotDue = zx(5, 9);
    const lines = join(two, 2, HELLO(2));
    assert.equal(lines.includes("2> (snap to 0x600000000)"), true);
    assert.equal(lines.includes("covered 2"), true);
    const five = started({ committed: voters(1, 2, 3, 4, 5) });
    for (const link of [2, 3]) {
      five.step({ type: "linked", link, remote: "b" });
      five.hear(link, HELLO(link));
    }
    five.hear(3, EPOCH());
    five.snapshotDue = zx(5, 9);
    assert.equal(five.hear(2, EPOCH()).includes("2> (snap to 0x500000007)"), true);
    five.hear(3, ACK(zx(6, 0)));
    assert.equal(five.hear(2, ACK(zx(6, 0))).some((line) => line.startsWith("covered")), false);
    assert.equal(five.leader.phase, "serving");
  });

  it("sends a learner back for another snapshot if the first had a lower zxid and a quorum remains", () => {
    const harness = started({ committed: membership([1, 2, 3, 4, 5], []) }, true);
    harness.snapshotDue = zx(5, 9);
    for (const link of [2, 3]) harness.step({ type: "linked", link, remote: "b" });
    harness.hear(2, HELLO(2));
    harness.hear(3, HELLO(3), EPOCH());
    const lines = harness.hear(2, EPOCH(), ACK(zx(6, 0)));
    assert.equal(lines.includes("2> (snap to 0x500000007)"), true);
    harness.snapshotDue = null;
    harness.step({ type: "linked", link: 4, remote: "d" });
    harness.hear(4, HELLO(4), EPOCH(), ACK(zx(6, 0)));
    assert.equal(harness.leader.phase, "serving");
    const spared = harness.hear(3, ACK(zx(6, 0)));
    assert.match(spared.find((line) => line.startsWith("dismiss")) ?? "", /^dismiss 2 /);
    assert.equal(harness.leader.phase, "serving");
  });

  it("offers the epoch to observers when it is established, not before (quorum.md 6.11)", () => {
    const harness = started({ committed: membership([1, 2, 3], [4, 5]) }, true);
    harness.step({ type: "linked", link: 4, remote: "o" });
    harness.hear(4, OBSERVER(4));
    harness.step({ type: "linked", link: 2, remote: "b" });
    const before = harness.hear(2, HELLO(2), EPOCH());
    harness.step({ type: "linked", link: 5, remote: "p" });
    before.push(...harness.hear(5, OBSERVER(5)));
    assert.equal(harness.leader.phase, "syncing");
    assert.deepEqual(before.filter((line) => /^[45]>/.test(line)), []);
    const lines = harness.hear(2, ACK(zx(6, 0)));
    assert.equal(harness.leader.phase, "serving");
    const offered = lines.filter((line) => /^[45]> LEADERINFO/.test(line));
    assert.equal(offered.length, 2);
    assert.match(harness.hear(4, EPOCH()).join(), /4> .*diff/);
  });

  it("needs an observer that the last-seen membership makes a voter", () => {
    const lastSeen = membership([1, 3], [], 9n);
    const harness = started({ committed: membership([1], [3]), lastSeen }, true);
    harness.step({ type: "linked", link: 3, remote: "o" });
    harness.hear(3, OBSERVER(3), EPOCH());
    assert.equal(harness.leader.phase, "syncing");
    harness.hear(3, ACK(zx(6, 0)));
    assert.equal(harness.leader.phase, "serving");
  });

  it("sends txns without digests after a fuzzy snapshot, and with digests after a DIFF (H-L26)", () => {
    for (const syncMode of ["snap", "diff"] as const) {
      const harness = serving();
      harness.isQuick = false;
      harness.step({ type: "linked", link: 3, remote: "c" });
      harness.hear(3, HELLO(3), EPOCH());
      const plan = syncMode === "snap" ? { syncMode, upTo: zx(5, 7), covers: true } : {
        syncMode,
        zxid: zx(5, 7),
        upTo: zx(5, 7),
        txns: new DiffSource(zx(5, 7), zx(5, 7), []),
      };
      harness.step({ type: "planned", link: 3, plan });
      const { header, body } = txnAt(zx(6, 1));
      const txn = makeTxn(header, body, { version: 2, treeDigest: 5n });
      harness.propose(txn);
      durable(harness, zx(6, 1));
      harness.hear(2, ACK(zx(6, 1)));
      const [first] = harness.leader.step({ type: "streamed", link: 3 }, { mono: 0, wall: 0 });
      const data = first?.type === "packet" ? first.packet.data : null;
      assert.equal(data?.length, txn.bytes.length - (syncMode === "snap" ? 12 : 0));
    }
  });

  it("sends what was committed during a TRUNC after UPTODATE (quorum.md 6.11)", () => {
    const harness = serving();
    harness.isQuick = false;
    harness.step({ type: "linked", link: 3, remote: "c" });
    harness.hear(3, HELLO(3), EPOCH());
    const plan = { syncMode: "trunc" as const, zxid: zx(5, 7), upTo: zx(5, 7) };
    harness.step({ type: "planned", link: 3, plan });
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    const sent = harness.step({ type: "streamed", link: 3 });
    assert.match(sent.join(), /^3> NEWLEADER/);
    const later = harness.hear(3, ACK(zx(6, 0)));
    assert.match(later.join(), /3> UPTODATE.*3> PROPOSAL 0x600000001.*3> COMMIT 0x600000001/);
  });

  it("does not repeat txns that the sync plan already contains", () => {
    const harness = serving();
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    harness.lines = [];
    join(harness, 3, HELLO(3));
    assert.deepEqual(harness.to(3), [
      "LEADERINFO 0x600000000 +4",
      "(diff to 0x600000001)",
      "NEWLEADER 0x600000000 +9",
      "UPTODATE 0xffffffffffffffff",
    ]);
  });

  it("sends an observer PROPOSAL and COMMIT before NEWLEADER, and INFORM after UPTODATE", () => {
    const harness = serving({ committed: membership([1, 2, 3], [4]) });
    harness.isQuick = false;
    harness.step({ type: "linked", link: 4, remote: "o" });
    harness.hear(4, OBSERVER(4), EPOCH());
    harness.propose(txnAt(zx(6, 1)));
    harness.propose(txnAt(zx(6, 2)));
    harness.propose(txnAt(zx(6, 3)));
    harness.step({
      type: "planned",
      link: 4,
      plan: { syncMode: "snap", upTo: zx(5, 7), covers: true },
    });
    durable(harness, zx(6, 3));
    harness.hear(2, ACK(zx(6, 1)));
    harness.step({ type: "streamed", link: 4 });
    harness.hear(2, ACK(zx(6, 2)));
    harness.hear(4, ACK(zx(6, 0)));
    harness.hear(2, ACK(zx(6, 3)));
    assert.deepEqual(harness.to(4).slice(2), [
      "PROPOSAL 0x600000001",
      "COMMIT 0x600000001",
      "NEWLEADER 0x600000000 +9",
      "UPTODATE 0xffffffffffffffff",
      "INFORM 0x600000002",
      "INFORM 0x600000003",
    ]);
  });

  it("does not take an early ACK of a proposal for that of NEWLEADER (quorum.md 6.8, ZOOKEEPER-4685)", () => {
    const harness = started();
    harness.step({ type: "linked", link: 2, remote: "b" });
    harness.hear(2, HELLO(2), EPOCH());
    assert.deepEqual(harness.hear(2, ACK(zx(5, 7))), []);
    assert.equal(harness.leader.phase, "syncing");
    assert.equal(harness.hear(2, ACK(zx(6, 0)))[0], "established 6");
  });

  it("throttles syncs of observers, not those of followers (quorum.md 6.10)", () => {
    const harness = serving({ committed: membership([1, 2, 3], [4, 5, 6]), diffSyncsMax: 1 });
    harness.step({ type: "linked", link: 4, remote: "o" });
    harness.hear(4, OBSERVER(4), EPOCH());
    harness.step({ type: "linked", link: 5, remote: "o" });
    assert.match(harness.hear(5, OBSERVER(5), EPOCH()).at(-1) ?? "", /^drop 5 too many/);
    harness.step({ type: "linked", link: 3, remote: "c" });
    assert.match(harness.hear(3, HELLO(3), EPOCH()).at(-1) ?? "", /NEWLEADER/);
    harness.hear(4, ACK(zx(6, 0)));
    harness.hear(3, ACK(zx(6, 0)));
    harness.step({ type: "linked", link: 6, remote: "o" });
    assert.match(harness.hear(6, OBSERVER(6), EPOCH()).at(-1) ?? "", /NEWLEADER/);
  });
});

describe("a leader that broadcasts", () => {
  it("proposes in order to its log and the serving followers, and commits on a quorum", () => {
    const harness = serving();
    assert.deepEqual(harness.propose(txnAt(zx(6, 1))), [
      "2> PROPOSAL 0x600000001",
      "log 0x600000001",
    ]);
    assert.deepEqual(harness.hear(2, ACK(zx(6, 1))), [], "our own log is not durable yet");
    assert.deepEqual(durable(harness, zx(6, 1)), ["2> COMMIT 0x600000001", "commit 0x600000001"]);
    assert.deepEqual(harness.hear(2, ACK(zx(6, 1))), [], "late acks are passed over");
  });

  it("commits in zxid order when acks come reversed, and misses none (H-F11)", () => {
    const harness = serving();
    for (const txn of txnsOf(6, 1, 3)) harness.propose(txn);
    durable(harness, zx(6, 3));
    assert.deepEqual(harness.hear(2, ACK(zx(6, 3)), ACK(zx(6, 2))), []);
    assert.deepEqual(harness.hear(2, ACK(zx(6, 1))).filter((line) => line.startsWith("2>")), [
      "2> COMMIT 0x600000001",
      "2> COMMIT 0x600000002",
      "2> COMMIT 0x600000003",
    ]);
    assert.deepEqual(harness.committed, [zx(6, 1), zx(6, 2), zx(6, 3)]);
  });

  it("counts an ACK for its own zxid, not for earlier ones", () => {
    const harness = serving();
    for (const txn of txnsOf(6, 1, 2)) harness.propose(txn);
    durable(harness, zx(6, 2));
    harness.hear(2, ACK(zx(6, 2)));
    assert.deepEqual(harness.committed, []);
  });

  it("commits when two followers of three voters have acknowledged, before its own disk has", () => {
    const harness = serving();
    join(harness, 3, HELLO(3));
    harness.propose(txnAt(zx(6, 1)));
    harness.hear(2, ACK(zx(6, 1)));
    assert.equal(harness.hear(3, ACK(zx(6, 1))).at(-1), "commit 0x600000001");
  });

  it("ignores ACKs of observers, of unknown servers and of unknown zxids (H-F12, H-F20)", () => {
    const harness = serving({ committed: membership([1, 2, 3], [4]) });
    join(harness, 4, OBSERVER(4));
    join(harness, 9, HELLO(9));
    join(harness, 7, OBSERVER(3)); // a voter that connects as an observer (H-F22)
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    for (const link of [4, 9, 7]) harness.hear(link, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, []);
    assert.match(harness.hear(2, ACK(zx(6, 9)))[0] ?? "", /^warn 2 ACK of 0x600000009/);
    assert.deepEqual(harness.hear(2, ACK(zx(6, 0))), [], "the ACK of UPTODATE");
  });

  it("keeps the link of an active follower when another server claims its sid (H-F19)", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 9, remote: "stray" });
    assert.match(harness.hear(9, HELLO(2, 0))[0] ?? "", /^drop 9 server 2 follows already/);
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
  });

  it("replaces the silent link of a follower that reconnects", () => {
    const harness = serving();
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.now = 101;
    const lines = join(harness, 7, HELLO(2));
    assert.equal(lines.includes("drop 2 server 2 has come on another link"), true);
    assert.equal(lines.includes("7> PROPOSAL 0x600000001"), true);
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [], "its old link is gone");
    harness.hear(7, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
  });

  it("syncs a follower on its new link if it reconnects before the epoch is established", () => {
    const harness = started({ committed: voters(1, 2, 3, 4, 5) });
    for (const link of [2, 3]) {
      harness.step({ type: "linked", link, remote: "b" });
      harness.hear(link, HELLO(link));
    }
    harness.hear(2, EPOCH());
    harness.step({ type: "linked", link: 7, remote: "b again" });
    const repeated = ackEpochPacket(zx(5, 7), -1n);
    const again = harness.hear(7, HELLO(2, 6), repeated);
    assert.equal(again.includes("drop 2 server 2 has come on another link"), true);
    harness.hear(3, EPOCH());
    for (const link of [7, 3]) harness.hear(link, ACK(zx(6, 0)));
    assert.equal(harness.leader.phase, "serving");
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    for (const link of [3, 7]) harness.hear(link, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
  });

  it("forgets ACKs from before a new sync, because that sync truncated the follower's log", () => {
    const harness = started({ committed: voters(1, 2, 3, 4) });
    for (const link of [2, 3]) {
      harness.step({ type: "linked", link, remote: "b" });
      harness.hear(link, HELLO(link));
    }
    for (const link of [2, 3]) harness.hear(link, EPOCH());
    for (const link of [2, 3]) harness.hear(link, ACK(zx(6, 0)));
    const [first, second] = txnsOf(6, 1, 2);
    harness.propose(first);
    harness.propose(second);
    harness.hear(2, ACK(zx(6, 1)));
    harness.step({ type: "unlinked", link: 2 });
    join(harness, 7, HELLO(2), zx(6, 1)); // with TRUNC, because nothing of this epoch is committed
    durable(harness, zx(6, 2));
    harness.hear(3, ACK(zx(6, 1)), ACK(zx(6, 2)));
    assert.deepEqual(harness.committed, []);
    harness.hear(7, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
    harness.hear(7, ACK(zx(6, 2)));
    assert.deepEqual(harness.committed, [zx(6, 1), zx(6, 2)]);
  });

  it("sends INFORM to observers and COMMIT to followers (H-L24)", () => {
    const harness = serving({ committed: membership([1, 2, 3], [4]) });
    join(harness, 4, OBSERVER(4));
    harness.lines = [];
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.to(4), ["INFORM 0x600000001"]);
    assert.deepEqual(harness.to(2), ["PROPOSAL 0x600000001", "COMMIT 0x600000001"]);
  });

  it("never skips or repeats a zxid, and never proposes a check alone (H-L20, H-R9, H-R11)", () => {
    const harness = serving();
    assert.throws(() => harness.propose(txnAt(zx(6, 2))), /follow one another/);
    harness.propose(txnAt(zx(6, 1)));
    assert.throws(() => harness.propose(txnAt(zx(6, 1))), /follow one another/);
    assert.throws(() => harness.propose(txnAt(zx(6, 2), OpCode.check)), /H-R9/);
  });

  it("resigns before the zxid counter overflows (quorum.md 7.7)", () => {
    const harness = serving();
    const traffic = new LeaderTraffic(new LeaderState(LEADER), zx(6, 0xfffffffd));
    traffic.propose([txnAt(zx(6, 0xfffffffe))], null);
    assert.equal(traffic.isExhausted, true);
    assert.equal(harness.leader.traffic.isExhausted, false);
    const state = new LeaderState(LEADER);
    new LeaderTraffic(state, zx(6, 0xfffffffe)).propose([txnAt(zx(6, 0xffffffff))], null);
    assert.deepEqual(state.effects.take().map((effect) => effect.type), ["resign"]);
  });

  it("resigns instead of favouring a successor when its epoch has no zxid left", () => {
    const state = new LeaderState(LEADER);
    new LeaderTraffic(state, zx(6, 0xfffffffe)).favour(2n, txnAt(zx(6, 0xffffffff)));
    assert.deepEqual(state.effects.take().map((effect) => effect.type), ["resign"]);
  });

  it("proposes the txns of a batch that fit into its epoch, and resigns once", () => {
    const state = new LeaderState({ ...LEADER, counterMax: 2n });
    const txns = [1, 2, 3, 4].map((counter) => txnAt(zx(6, counter)));
    new LeaderTraffic(state, zx(6, 0)).propose(txns, null);
    const [proposed, ...rest] = state.effects.take();
    assert.deepEqual(proposed.txns, txns.slice(0, 2));
    assert.deepEqual(rest.map((effect) => effect.type), ["resign"]);
  });
});

describe("a voter that has accepted an epoch and never joined it (quorum.md 6.11)", () => {
  const modeOf = (lines) => /\((\w+) to/.exec(lines.join())[1];
  const comes = (harness, link, hello, ackEpoch) => {
    harness.step({ type: "unlinked", link: link - 1 });
    harness.step({ type: "linked", link, remote: "c" });
    return modeOf(harness.hear(link, hello, ackEpoch));
  };
  const AGAIN = EPOCH(zx(5, 7), -1);

  it("gets a SNAP until it has acknowledged one", () => {
    const harness = serving();
    assert.equal(comes(harness, 4, HELLO(3, 6), AGAIN), "snap");
    assert.equal(comes(harness, 5, HELLO(3, 6), AGAIN), "snap");
    harness.hear(5, ACK(zx(6, 0)));
    assert.equal(comes(harness, 6, HELLO(3, 6), AGAIN), "diff");
  });

  it("gets a DIFF if only a sync of this leader was interrupted", () => {
    const harness = serving();
    assert.equal(comes(harness, 4, HELLO(3), EPOCH()), "diff");
    assert.equal(comes(harness, 5, HELLO(3, 6), AGAIN), "diff");
  });
});

describe("a leader with an oracle", () => {
  it("does not commit on the ack of a lost follower before its own flush", () => {
    const harness = serving({ committed: voters(1, 2), mayStandAlone: () => true });
    harness.propose(txnAt(zx(6, 1)));
    harness.hear(2, ACK(zx(6, 1)));
    harness.step({ type: "unlinked", link: 2 });
    harness.now += LEADER.tickMs / 2;
    assert.deepEqual(harness.step({ type: "time" }), []);
    assert.deepEqual(durable(harness, zx(6, 1)), ["commit 0x600000001"]);
  });
});

describe("a leader that serves learners", () => {
  it("takes a REQUEST unchanged, and closes the link if it is too short (H-F14)", () => {
    const harness = serving();
    const auth = [{ scheme: "ip", id: "::1" }];
    const body = new Uint8Array([1, 2, 3]);
    const packet = requestPacket({ sessionId: 0x99n, cxid: 4, type: 1 }, body, auth);
    const effects = harness.leader.step({ type: "packet", link: 2, packet }, { mono: 0, wall: 0 });
    assert.deepEqual(effects, [{
      type: "requests",
      link: 2,
      requests: [{ sessionId: 0x99n, cxid: 4, op: 1, body, auth }],
    }]);
    assert.match(harness.hear(2, { ...packet, data: new Uint8Array(15) })[0] ?? "", /^drop 2/);
    const other = serving();
    assert.match(other.hear(2, { ...packet, data: null })[0] ?? "", /^drop 2/);
  });

  const SYNC = requestPacket(
    { sessionId: 1n, cxid: 1, type: OpCode.sync },
    new Uint8Array(0),
    null,
  );
  const PONG: QuorumPacket = {
    type: PacketType.PING,
    zxid: zx(6, 0),
    data: new Uint8Array(0),
    authinfo: null,
  };

  it("answers a sync when a quorum has answered a PING sent after it (quorum.md 7.11)", () => {
    const harness = serving();
    assert.equal(harness.hear(2, SYNC).includes("2> PING 0x600000000"), true);
    assert.equal(harness.leader.traffic.pendingSyncs, 1);
    assert.deepEqual(harness.hear(2, SYNC), [], "it shares the next round");
    const first = harness.hear(2, PONG);
    assert.deepEqual(first.filter((line) => line.startsWith("2>")), [
      "2> PING 0x600000000",
      "2> SYNC 0x0",
    ]);
    assert.deepEqual(harness.hear(2, PONG), ["2> SYNC 0x0"]);
    assert.equal(harness.leader.traffic.pendingSyncs, 0);
  });

  it("does not answer a sync for a reply to an earlier PING (quorum.md 7.11)", () => {
    const harness = serving();
    harness.now += 60;
    assert.deepEqual(harness.step({ type: "time" }), ["2> PING 0x600000000"], "a beat");
    harness.hear(2, SYNC);
    assert.deepEqual(harness.hear(2, PONG), [], "of the beat");
    assert.deepEqual(harness.hear(2, PONG), ["2> SYNC 0x0"]);
  });

  it("answers a sync with the help of a follower that joins after the request", () => {
    const harness = serving();
    harness.step({ type: "syncAsked" });
    join(harness, 3, HELLO(3));
    assert.equal(harness.leader.traffic.pendingSyncs, 1);
    assert.deepEqual(harness.hear(3, ACK(zx(6, 0)), PONG), ["synced"]);
  });

  it("answers a sync before the COMMIT of a later proposal, whose ACKs prove that it still leads", () => {
    const harness = serving();
    harness.hear(2, SYNC);
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.lines = [];
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.to(2), ["SYNC 0x0", "COMMIT 0x600000001"]);
    assert.deepEqual(harness.hear(2, PONG), []);
  });

  it("answers a sync after the last COMMIT that it waits for (quorum.md 7.11)", () => {
    const harness = serving();
    for (const txn of txnsOf(6, 1, 2)) harness.propose(txn);
    harness.hear(2, SYNC, SYNC);
    harness.hear(2, PONG, PONG);
    assert.equal(harness.leader.traffic.pendingSyncs, 2);
    harness.propose(txnAt(zx(6, 3)));
    durable(harness, zx(6, 3));
    harness.lines = [];
    harness.hear(2, ACK(zx(6, 1)), ACK(zx(6, 2)), ACK(zx(6, 3)));
    assert.deepEqual(harness.to(2), [
      "COMMIT 0x600000001",
      "COMMIT 0x600000002",
      "SYNC 0x0",
      "SYNC 0x0",
      "COMMIT 0x600000003",
    ]);
  });

  it("answers a REVALIDATE with the session and nine bytes (H-F17, H-L25)", () => {
    const harness = serving();
    assert.deepEqual(harness.hear(2, revalidatePacket(0x77n, 4000)), ["revalidate 2 0x77 4000"]);
    const answer = { type: "revalidated", link: 2, sessionId: 0x77n, valid: true } as const;
    assert.deepEqual(harness.step(answer), ["2> REVALIDATE 0xffffffffffffffff +9"]);
    const short = { ...revalidatePacket(1n, 1), data: new Uint8Array(8) };
    assert.match(harness.hear(2, short)[0] ?? "", /^drop 2/);
  });

  it("knows which disks are low, and whether a quorum without itself has room", () => {
    const harness = serving({ committed: voters(1, 2, 3) });
    const pong = (isDiskLow: boolean): QuorumPacket => {
      const out = new Output();
      writePingReply(out, zx(6, 0), [], isDiskLow);
      return readQuorumPacket(new Input(out.take()));
    };
    const { leader } = harness;
    join(harness, 3, HELLO(3));
    harness.hear(2, pong(false));
    assert.equal(leader.hasRoomElsewhere, false, "server 3 has not been heard yet");
    harness.hear(3, pong(false));
    assert.deepEqual([leader.hasRoomElsewhere, leader.hasRoomWithoutLow], [true, true]);
    harness.hear(3, pong(true));
    assert.deepEqual([leader.hasRoomElsewhere, leader.hasRoomWithoutLow], [false, true]);
    harness.hear(2, pong(true));
    assert.deepEqual([leader.hasRoomElsewhere, leader.hasRoomWithoutLow], [false, false]);
    harness.step({ type: "unlinked", link: 3 });
    assert.equal(leader.hasRoomWithoutLow, false, "a dead voter has no room");
  });

  it("asks its learners before a large txn whether they can read it", () => {
    const harness = serving();
    const { sizes } = harness.leader;
    const size = 2_000_000;
    assert.deepEqual([sizes.verdict(1_049_599), sizes.verdict(size)], ["taken", "unknown"]);
    assert.deepEqual(harness.step({ type: "measure", size }), [`2> PING 0x600000000 +${size}`]);
    assert.deepEqual(harness.hear(2, PONG), ["measured"]);
    assert.deepEqual([sizes.verdict(size), sizes.verdict(size + 1)], ["taken", "unknown"]);
    join(harness, 3, HELLO(3));
    assert.equal(sizes.verdict(size), "unknown", "who comes later is asked, too");
    assert.deepEqual(harness.step({ type: "measure", size }), [`3> PING 0x600000000 +${size}`]);
    assert.deepEqual(harness.step({ type: "unlinked", link: 3 }), ["measured"]);
    assert.deepEqual([sizes.verdict(size), sizes.verdict(size - 1)], [[3n], "taken"]);
    harness.now += 60_000;
    harness.hear(2, PONG);
    assert.equal(sizes.verdict(size), "taken", "it may never come back");
  });

  it("sends large txns even if a server outside the configuration cannot read them", () => {
    const harness = serving();
    const { sizes } = harness.leader;
    const size = 2_000_000;
    join(harness, 9, OBSERVER(99));
    harness.step({ type: "measure", size });
    harness.hear(2, PONG);
    assert.deepEqual(harness.step({ type: "unlinked", link: 9 }), ["measured"]);
    assert.equal(sizes.verdict(size), "taken");
  });

  it("touches the sessions in a PING answer, and closes the link if it is null or cut (H-F7, H-F8)", () => {
    const PONG = (data: Uint8Array | null): QuorumPacket => ({
      ...bare(PacketType.PING, 0n),
      data,
    });
    const harness = serving();
    assert.deepEqual(harness.hear(2, PONG(new Uint8Array(0))), []);
    assert.deepEqual(harness.hear(2, PONG(new Uint8Array(12))), ["touch 2 0"]);
    assert.match(harness.hear(2, PONG(new Uint8Array(13)))[0] ?? "", /^drop 2/);
    assert.match(serving().hear(2, PONG(null))[0] ?? "", /^drop 2 PING without data/);
  });

  it("ignores unexpected packet types with a warning (H-F20)", () => {
    const harness = serving();
    for (const type of [PacketType.PROPOSAL, PacketType.DIFF, 99 as PacketType]) {
      assert.match(harness.hear(2, bare(type, 0n))[0] ?? "", /^warn 2/);
    }
  });
});

describe("a leader's timeouts", () => {
  const run = (harness: LeaderHarness, until: number, each: () => void = () => {}): void => {
    while (harness.now < until && harness.leader.phase !== "over") {
      harness.now += 50;
      harness.step({ type: "time" });
      each();
    }
  };
  const PONG = { ...bare(PacketType.PING, 0n), data: new Uint8Array(0) };

  it("a PING is sent every half tick, also when idle (H-L16)", () => {
    const harness = serving();
    run(harness, 200, () => void harness.hear(2, PONG));
    assert.deepEqual(harness.to(2), Array(4).fill("PING 0x600000000"));
  });

  it("a silent learner is disconnected after syncLimit; without a quorum the leader resigns (H-F9)", () => {
    const harness = serving();
    run(harness, 500);
    assert.equal(harness.leader.phase, "over");
    assert.match(harness.lines.at(-1) ?? "", /^resign not enough followers/);
    const three = serving();
    join(three, 3, HELLO(3));
    run(three, 1000, () => void three.hear(3, PONG));
    assert.equal(three.leader.phase, "serving");
    assert.equal(three.lines.some((line) => line.startsWith("drop 2 silent")), true);
  });

  it("an early ACK of NEWLEADER does not time out while waiting for the quorum", () => {
    const harness = started({ committed: voters(1, 2, 3, 4, 5) });
    for (const link of [2, 3]) {
      harness.step({ type: "linked", link, remote: "b" });
      harness.hear(link, HELLO(link));
    }
    for (const link of [2, 3]) harness.hear(link, EPOCH());
    harness.hear(2, ACK(zx(6, 0)));
    run(harness, 650);
    assert.equal(harness.hear(3, ACK(zx(6, 0)))[0], "established 6");
    run(harness, 1100, () => void harness.hear(3, PONG));
    assert.equal(harness.leader.phase, "serving");
    run(harness, 1150, () => void harness.hear(3, PONG));
    assert.equal(harness.leader.phase, "over", "link 2 was silent for syncLimit");
  });

  it("an early ACK of NEWLEADER on a link that is gone gives a lease only from its own time on", () => {
    const harness = started({ committed: voters(1, 2, 3, 4, 5) });
    for (const link of [2, 3]) {
      harness.step({ type: "linked", link, remote: "b" });
      harness.hear(link, HELLO(link));
    }
    for (const link of [2, 3]) harness.hear(link, EPOCH());
    harness.hear(2, ACK(zx(6, 0)));
    harness.step({ type: "unlinked", link: 2 });
    run(harness, 450);
    assert.equal(harness.hear(3, ACK(zx(6, 0)))[0], "established 6");
    assert.deepEqual([499, 500].map((now) => harness.leader.holdsLease(now)), [true, false]);
  });

  it("clients wait until a follower whose ACK of NEWLEADER is old has answered again", () => {
    const harness = started({ committed: voters(1, 2, 3, 4, 5) });
    for (const link of [2, 3]) {
      harness.step({ type: "linked", link, remote: "b" });
      harness.hear(link, HELLO(link));
    }
    for (const link of [2, 3]) harness.hear(link, EPOCH());
    harness.hear(2, ACK(zx(6, 0)));
    run(harness, 600);
    assert.equal(harness.hear(3, ACK(zx(6, 0)))[0], "established 6");
    run(harness, 650);
    const mayAnswer = () => harness.leader.holdsLease(harness.now);
    assert.deepEqual([harness.leader.phase, mayAnswer()], ["serving", false]);
    harness.hear(2, ACK(zx(6, 0)));
    assert.equal(mayAnswer(), true);
  });

  it("a lost link is noticed at the next full tick", () => {
    const harness = serving();
    harness.step({ type: "unlinked", link: 2 });
    assert.equal(harness.leader.phase, "serving");
    run(harness, 100);
    assert.equal(harness.leader.phase, "over");
  });

  it("a proposal without an ACK for syncLimit closes the link, even if PINGs are answered (H-F10)", () => {
    const harness = serving();
    join(harness, 3, HELLO(3));
    harness.propose(txnAt(zx(6, 1)));
    harness.hear(3, ACK(zx(6, 1)));
    run(harness, 600, () => {
      harness.hear(2, PONG);
      harness.hear(3, PONG);
    });
    assert.equal(harness.lines.some((l) => l.startsWith("drop 2 no ACK of 0x600000001")), true);
    assert.equal(harness.lines.some((l) => l.startsWith("drop 3")), false);
  });

  it("a stall of the leader's own process closes no links", () => {
    const harness = serving();
    harness.now = 549; // the first beat was due after 50 ms, and syncLimit is 500 ms
    harness.step({ type: "time" });
    assert.equal(harness.leader.phase, "serving");
    harness.hear(2, PONG);
    run(harness, 60_000, () => void harness.hear(2, PONG));
    assert.equal(harness.leader.phase, "serving");
    run(harness, 61_000);
    assert.equal(harness.leader.phase, "over");
  });

  it("stalls in fits do not prolong the lease of a leader that hears nothing", () => {
    const harness = serving();
    for (harness.now of [160, 320, 480]) harness.step({ type: "time" });
    assert.deepEqual([499, 500].map((now) => harness.leader.holdsLease(now)), [true, false]);
    harness.now = 640;
    assert.match(harness.step({ type: "time" }).at(-1), /^resign .*this process was stalled/);
  });

  it("after a stall, only the answer to a new PING renews the lease, from the time of that PING", () => {
    const harness = serving();
    run(harness, 50);
    harness.now = 300;
    harness.step({ type: "time" });
    harness.hear(2, PONG);
    assert.equal(harness.leader.holdsLease(600), false, "that was the PING before the stall");
    harness.now = 450;
    harness.step({ type: "time" });
    harness.hear(2, PONG);
    assert.deepEqual([799, 800].map((now) => harness.leader.holdsLease(now)), [true, false]);
  });

  it("after a stall of more than syncLimit and a tick, old packets do not make a quorum", () => {
    const harness = serving();
    harness.now = 60_000;
    harness.hear(2, PONG);
    harness.step({ type: "time" });
    assert.equal(harness.leader.phase, "over");
  });

  it("a connection that sends nothing is closed, and the leader continues (H-E9)", () => {
    const harness = serving();
    harness.step({ type: "linked", link: 8, remote: "quiet" });
    run(harness, 1200, () => void harness.hear(2, PONG));
    assert.equal(harness.lines.some((line) => line.startsWith("drop 8 silent")), true);
    assert.equal(harness.leader.phase, "serving");
  });
});

describe("a leader that commits a reconfig", () => {
  const RECONFIG = txnAt(zx(6, 1), OpCode.reconfig, "version=600000001");
  const changeTo = (...sids: number[]) => ({
    membership: membership(sids, [], zx(6, 1)),
    configText: "version=600000001",
    keepsAddress: true,
  });

  it("needs both quorums, names the next leader, and then commits nothing more (quorum.md 8.6)", () => {
    const harness = serving();
    join(harness, 3, HELLO(3));
    harness.propose(RECONFIG, changeTo(2, 3, 4));
    harness.propose(txnAt(zx(6, 2)));
    durable(harness, zx(6, 2));
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [], "only one of the new voters has it");
    harness.hear(3, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
    assert.equal(harness.lines.includes("2> COMMITANDACTIVATE 0x600000001 +8"), true);
    harness.hear(2, ACK(zx(6, 2)));
    harness.hear(3, ACK(zx(6, 2)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
  });

  it("needs the new quorum only from the reconfig on, when txns are proposed together", () => {
    const harness = serving();
    const reconfig = txnAt(zx(6, 2), OpCode.reconfig, "version=600000002");
    const txns = [txnAt(zx(6, 1)), reconfig, txnAt(zx(6, 3))];
    harness.step({ type: "proposed", txns, change: changeTo(2, 3, 4) });
    durable(harness, zx(6, 3));
    harness.hear(2, ...txns.map(({ header }) => ACK(header.zxid)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
  });

  it("names the server that has acknowledged most of the later txns as next leader", () => {
    const harness = serving();
    join(harness, 3, HELLO(3));
    harness.propose(RECONFIG, changeTo(2, 3, 4));
    harness.propose(txnAt(zx(6, 2)));
    harness.hear(3, ACK(zx(6, 2)));
    harness.hear(2, ACK(zx(6, 1)));
    const event = { type: "packet", link: 3, packet: ACK(zx(6, 1)) } as const;
    const commit = harness.leader.step(event, { mono: 0, wall: 0 }).find((e) =>
      e.type === "commit"
    );
    assert.equal(commit?.type === "commit" ? commit.designated : null, 3n);
  });

  it("activates the last-seen membership when it serves, as its learners do (quorum.md 5.5)", () => {
    const version = zx(5, 0);
    const harness = started({
      lastSeen: membership([1, 2, 3, 4], [], version),
      configText: "version=500000000",
    });
    join(harness, 2, HELLO(2));
    assert.equal(harness.leader.phase, "syncing", "two of the four of the last-seen one");
    const lines = join(harness, 3, HELLO(3));
    assert.deepEqual(lines.slice(-4), [
      "established 6",
      "2> UPTODATE 0xffffffffffffffff",
      "3> UPTODATE 0xffffffffffffffff",
      "activate version=500000000",
    ]);
    harness.step({ type: "unlinked", link: 2 });
    harness.step({ type: "linked", link: 12, remote: "b" });
    const again = harness.hear(12, helloPacket(false, 6n, 2n, version));
    assert.deepEqual(again, ["12> LEADERINFO 0x600000000 +4"]);
  });

  it("stays leader if the new membership allows it, and informs observers (H-L22)", () => {
    const harness = serving({ committed: membership([1, 2, 3], [4]) });
    join(harness, 4, OBSERVER(4));
    harness.propose(RECONFIG, changeTo(1, 2));
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    assert.equal(harness.to(4).at(-1)?.startsWith("INFORMANDACTIVATE 0x600000001"), true);
    harness.propose(txnAt(zx(6, 2)));
    durable(harness, zx(6, 2));
    harness.hear(2, ACK(zx(6, 2)));
    assert.deepEqual(harness.committed, [zx(6, 1), zx(6, 2)]);
  });

  it("answers syncs without the follower that the new membership lacks", () => {
    const harness = serving({ committed: membership([1, 2], []) });
    harness.step({ type: "syncAsked" }); // server 2 does not answer the PING any more
    harness.propose(RECONFIG, changeTo(1));
    durable(harness, zx(6, 1));
    harness.hear(2, ACK(zx(6, 1)));
    assert.deepEqual(harness.committed, [zx(6, 1)]);
    assert.deepEqual(harness.step({ type: "syncAsked" }), ["synced"]);
  });
});

describe("a leader of an ensemble whose membership has no version yet", () => {
  it("sets it to the zxid of its NEWLEADER before it sends that (reconfig.md 5)", () => {
    const harness = started({ firstConfigText: (version) => `version=${version.toString(16)}` });
    const lines = join(harness, 2, HELLO(2));
    const named = lines.indexOf("named version=600000000");
    assert.notEqual(named, -1, lines.join("\n"));
    assert.equal(named < lines.findIndex((line) => line.includes("NEWLEADER")), true);
    assert.equal(lines.at(-1), "activate version=600000000");
    assert.equal(harness.leader.membership.version, zx(6, 0));
  });
});

describe("a leader's committed log", () => {
  it("has the latest txns for the next learner", () => {
    const harness = serving();
    harness.log = logOf(txnsOf(5, 1, 7));
    for (const txn of txnsOf(6, 1, 3)) harness.propose(txn);
    durable(harness, zx(6, 3));
    harness.hear(2, ACK(zx(6, 1)), ACK(zx(6, 2)), ACK(zx(6, 3)));
    const lines = join(harness, 3, HELLO(3), zx(5, 5));
    assert.equal(lines.includes("3> (diff to 0x600000003)"), true);
  });
});

describe("a leader that gets a run of ACKs", () => {
  const acks = (harness, link, first, count) =>
    harness.step({ type: "acks", link, run: { first, count } });

  it("sends and commits the same as for single ACKs", () => {
    for (let seed = 1; seed <= 20; seed++) {
      const [inRuns, singly] = [true, false].map((isRun) => {
        const random = seeded(seed);
        const harness = serving();
        join(harness, 3, HELLO(3));
        const acked = { 2: 0, 3: 0 };
        for (let proposed = 0; proposed < 100;) {
          for (let i = random(6); i > 0; i--) harness.propose(txnAt(zx(6, ++proposed)));
          if (random(3) === 0) durable(harness, zx(6, proposed));
          const link = 2 + random(2);
          const sync = { sessionId: 1n, cxid: 1, type: OpCode.sync };
          if (random(4) === 0) harness.hear(link, requestPacket(sync, new Uint8Array(0), []));
          const count = random(proposed - acked[link] + 1);
          const zxids = Array.from({ length: count }, () => zx(6, ++acked[link]));
          if (isRun && count > 0) acks(harness, link, zxids[0], count);
          else harness.hear(link, ...zxids.map(ACK));
        }
        assert.ok(harness.committed.length > 50);
        return [harness.to(2), harness.to(3), harness.committed];
      });
      assert.deepEqual(inRuns, singly, `seed ${seed}`);
    }
  });

  it("counts it for no proposal before it, and for none that is made later", () => {
    const harness = serving();
    for (const counter of [1, 2]) harness.propose(txnAt(zx(6, counter)));
    assert.match(acks(harness, 2, zx(6, 2), 2).join(), /0x600000003, which was never proposed/);
    harness.propose(txnAt(zx(6, 3)));
    durable(harness, zx(6, 3));
    assert.deepEqual(harness.committed, []);
    acks(harness, 2, zx(6, 1), 1);
    assert.deepEqual(harness.committed, [zx(6, 1), zx(6, 2)]);
  });

  it("closes the link of a learner that has not said who it is, and counts nothing", () => {
    const harness = serving();
    harness.propose(txnAt(zx(6, 1)));
    durable(harness, zx(6, 1));
    harness.step({ type: "linked", link: 3, remote: "c" });
    assert.deepEqual(acks(harness, 3, zx(6, 1), 3).map((line) => line.slice(0, 6)), ["drop 3"]);
  });
});
