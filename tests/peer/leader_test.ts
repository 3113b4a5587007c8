// A leader and the servers that dial its quorum port, in virtual time. The members of the ensemble
// are real. A stranger that breaks the protocol must lose its link, and disturb nothing else.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Zxid } from "../../lib/base/ids.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { memberGauges } from "../../lib/server/peer/operators/member_view.ts";
import type { Link } from "../../lib/ports.ts";
import { type QuorumPacket, writeQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { writeCreateRequest } from "../../lib/codec/records/client.ts";
import { LOCAL } from "../../lib/server/requests/request.ts";
import { Cluster, type Node } from "../../lib/sim/cluster.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { DATA, prepareDisk, zxidsOf } from "../../lib/sim/script_disk.ts";
import { Process, World } from "../../lib/sim/world.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import { PacketReader, type SnapshotPart } from "../../lib/codec/wire/learner.ts";
import { ackEpochPacket, bare, helloPacket } from "../../lib/codec/wire/packets.ts";
import { requestPacket, shown } from "../support/fakes/zab.ts";

const ACK = (zxid: Zxid): QuorumPacket => bare(PacketType.ACK, zxid);

const SEEN = 0x500000000n;

/** An ensemble of three that serves. */
class Harness {
  readonly world = new World(11);
  readonly cluster: Cluster;

  /**
   * `lastSeen`: the members of a membership that server 3 has seen and that is not committed.
   * `prepare`: fills the disk of each member.
   */
  constructor(
    settings: Readonly<Record<string, string>> = {},
    lastSeen: bigint[] | null = null,
    prepare: (node: Node) => void = () => {},
  ) {
    this.cluster = new Cluster(this.world, { voters: 3, observers: 0, settings });
    for (const node of this.cluster.nodes) prepare(node);
    if (lastSeen !== null) this.#hasSeen(lastSeen);
    for (const node of this.cluster.nodes) node.start();
    this.until(() => this.cluster.leader() !== null, "a leader serves");
    const serves = (node: Node): boolean => node.peer?.server !== null;
    this.until(() => this.cluster.nodes.every(serves), "all serve");
  }

  #hasSeen(lastSeen: bigint[]): void {
    const { cluster } = this;
    const configOf = cluster.configOf.bind(cluster);
    cluster.configOf = (node) => {
      const config = configOf(node);
      if (node.sid !== 3n) return config;
      const all = config.membership.members;
      const members = new Map([...all].filter(([sid]) => lastSeen.includes(sid)));
      return { ...config, nextMembership: { ...config.membership, version: SEEN, members } };
    };
  }

  until(claim: () => boolean, what: string, within = 60_000): void {
    if (!this.world.runFor(within, claim)) {
      throw new Error(`${what}: not within ${within} ms\n${this.world.tail(20).join("\n")}`);
    }
  }

  run(ms: number): void {
    this.world.runUntil(this.world.now + ms);
  }

  get leader(): Node {
    const leader = this.cluster.leader();
    if (leader === null) throw new Error("nobody leads");
    return leader;
  }

  /** One of the followers. */
  get follower(): Node {
    const { leader } = this;
    const follower = this.cluster.nodes.find((node) => node !== leader);
    assert.ok(follower !== undefined);
    return follower;
  }

  get lastZxid(): Zxid {
    return this.leader.peer?.tree?.lastZxid ?? -1n;
  }

  /** One write, which must reach every member. */
  write(): Zxid {
    const body = new Uint8Array([0, 0, 0x75, 0x30]);
    this.submit(OpCode.createSession, 0x100000n + this.lastZxid, body);
    const before = this.lastZxid;
    this.until(() => this.lastZxid > before, "a write is committed");
    const zxid = this.lastZxid;
    const everywhere = (): boolean =>
      this.cluster.nodes.every((node) => (node.peer?.tree?.lastZxid ?? 0n) >= zxid);
    this.until(everywhere, "it is everywhere");
    return zxid;
  }

  /** Creates a node with this many bytes, and waits until it is in the leader's tree. */
  create(path: string, size: number): void {
    const body = new Output();
    const acl = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
    writeCreateRequest(body, { path, data: new Uint8Array(size), acl, flags: 0 });
    this.submit(OpCode.createSession, 0x77n, new Uint8Array([0, 0, 0x75, 0x30]));
    this.submit(OpCode.create, 0x77n, body.take());
    this.until(() => this.leader.peer?.tree?.get(path) !== undefined, `there is ${path}`);
  }

  submit(op: number, sessionId: bigint, body: Uint8Array): void {
    const server = this.leader.peer?.server;
    server?.backend.submit({ sessionId, cxid: 0, op, body, auth: [], owner: LOCAL });
  }

  stranger(): Stranger {
    return new Stranger(this);
  }

  /** The stranger's link is closed, and the ensemble was not disturbed. */
  undisturbed(stranger: Stranger, leader: Node, epoch: bigint): void {
    this.until(() => stranger.isClosed, `the link of ${stranger.name} is closed`);
    assert.equal(this.leader, leader);
    assert.equal(this.write() >> 32n, epoch, "nobody had to look for a leader");
  }
}

let count = 0;

/** A connection to the quorum port that sends what the test wants. */
class Stranger {
  readonly name = `stranger ${++count}`;
  readonly #harness: Harness;
  readonly #reader = new PacketReader();
  link: Link | null = null;
  isClosed = false;
  /** Reads once, then pauses until the test resumes the link; answers what it reads. */
  piecemeal = false;
  heard: string[] = [];
  parts: SnapshotPart["kind"][] = [];

  constructor(harness: Harness) {
    this.#harness = harness;
    const owner = new Process(harness.world, this.name);
    const network = new SimNetwork(harness.cluster.internet, owner, `10.1.0.${count % 250}`);
    network.dial({ host: harness.leader.host, port: 2888 }, 1000, (link) => {
      if (!("attach" in link)) throw link;
      this.link = link;
      link.attach({
        bytes: (chunk) => {
          if (this.piecemeal) link.hold(true);
          this.#read(chunk);
        },
        drained: () => {},
        closed: () => void (this.isClosed = true),
      });
    });
    harness.until(() => this.link !== null, "the stranger is connected");
  }

  say(...packets: QuorumPacket[]): void {
    const out = new Output();
    for (const packet of packets) writeQuorumPacket(out, packet);
    this.sayBytes(out.take());
  }

  sayBytes(bytes: Uint8Array): void {
    this.link?.write(bytes);
  }

  hears(line: RegExp): void {
    this.#harness.until(
      () => this.heard.some((other) => line.test(other)),
      `${this.name} hears ${line}; so far ${this.heard.join(", ")}`,
    );
  }

  #read(chunk: Uint8Array): void {
    this.#reader.push(chunk);
    for (;;) {
      if (this.#reader.inSnapshot) {
        const part = this.#reader.nextSnapshotPart();
        if (part === null) return;
        this.parts.push(part.kind);
        continue;
      }
      const packet = this.#reader.next();
      if (packet === null) return;
      this.heard.push(shown(packet));
      if (packet.type === PacketType.SNAP) this.#reader.expectSnapshot();
      if (!this.piecemeal) continue;
      if (packet.type === PacketType.PROPOSAL) this.say(ACK(packet.zxid));
      if (packet.type === PacketType.PING) this.say({ ...packet, data: new Uint8Array(0) });
    }
  }
}

const observer = (sid: bigint): QuorumPacket => helloPacket(true, 0n, sid, 0n);

describe("a server that breaks the protocol on the quorum port", () => {
  const garbage = (length: number, byte: number): Uint8Array => new Uint8Array(length).fill(byte);
  const hostile: readonly [string, (stranger: Stranger) => void][] = [
    ["garbage", (s) => s.sayBytes(garbage(300, 0x5a))],
    ["a length beyond all limits", (s) => {
      const bytes = garbage(20, 0);
      bytes.set([0, 0, 0, 11], 0);
      bytes.set([0x7f, 0xff, 0xff, 0xff], 12);
      s.sayBytes(bytes);
    }],
    ["the start of a first packet that would be long", (s) => {
      const bytes = garbage(2000, 0);
      bytes.set([0, 0, 0, 11], 0);
      bytes.set([0, 0, 0x40, 0], 12);
      s.sayBytes(bytes);
    }],
    ["an introduction that is cut short", (s) => s.say({ ...observer(77n), data: garbage(5, 0) })],
    ["a packet out of place", (s) => s.say(ACK(1n))],
    ["an accepted epoch that is too high", (s) => {
      s.say(helloPacket(false, 0x7fffffffn, 2n, 0n));
    }],
    ["silence", () => {}],
    ["an end before the first packet", (s) => s.link?.end()],
    [
      "another server's sid and a newer configuration",
      (s) => s.say(helloPacket(false, 0n, 2n, 9n)),
    ],
    ["an introduction and then silence", (s) => s.say(observer(77n))],
    ["an ACKEPOCH without data", (s) => {
      s.say(observer(77n));
      s.hears(/^LEADERINFO/);
      s.say(bare(PacketType.ACKEPOCH, 0n));
    }],
    ["a REQUEST too short, once served", (s) => {
      served(s);
      s.say({
        ...requestPacket({ sessionId: 1n, cxid: 1, type: 1 }, garbage(0, 0), null),
        data: null,
      });
    }],
    ["a PING answer with half an entry, once served", (s) => {
      served(s);
      s.say({ ...bare(PacketType.PING, 0n), data: garbage(7, 0) });
    }],
    ["silence, once served", (s) => served(s)],
  ];

  function served(stranger: Stranger): void {
    stranger.say(observer(77n));
    stranger.hears(/^LEADERINFO/);
    const epoch = BigInt(/0x([0-9a-f]+)00000000/.exec(stranger.heard[0] ?? "")?.[1] ?? "0");
    stranger.say(ackEpochPacket(0n, 0n));
    stranger.hears(/^NEWLEADER/);
    stranger.say(ACK(epoch << 32n));
    stranger.hears(/^UPTODATE/);
  }

  for (const [name, act] of hostile) {
    it(`loses its link after ${name}, and the ensemble continues`, () => {
      const harness = new Harness();
      const { leader } = harness;
      const epoch = harness.write() >> 32n;
      const stranger = harness.stranger();
      act(stranger);
      harness.undisturbed(stranger, leader, epoch);
    });
  }

  it("keeps its link while it sends a request byte by byte for longer than syncLimit", () => {
    const harness = new Harness();
    harness.write();
    const stranger = harness.stranger();
    served(stranger);
    const out = new Output();
    writeQuorumPacket(out, requestPacket({ sessionId: 1n, cxid: 1, type: 9 }, garbage(0, 0), null));
    for (const byte of out.take()) {
      stranger.sayBytes(Uint8Array.of(byte));
      harness.run(400);
    }
    stranger.hears(/^SYNC/);
    assert.equal(stranger.isClosed, false);
  });

  // Java's followers match answers to requests by their order.
  for (const [which, size] of [["small", 10], ["large", 1_100_000]]) {
    it(`gets the answer to a sync after the ${which} write that it sent before`, () => {
      const harness = new Harness();
      harness.write();
      const stranger = harness.stranger();
      served(stranger);
      const ask = (type, length) =>
        requestPacket({ sessionId: 1n, cxid: 1, type }, garbage(length, 0), null);
      stranger.heard = [];
      stranger.say(ask(OpCode.setData, 10), ask(OpCode.setData, size), ask(OpCode.sync, 4));
      harness.run(1000);
      // A large write waits until the learner has answered all PINGs. These answers are enough.
      for (let i = 0; i < 100; i++) {
        stranger.say({ ...bare(PacketType.PING, 0n), data: garbage(0, 0) });
      }
      stranger.hears(/^SYNC/);
      harness.run(1000);
      const answers = stranger.heard.map((line) => line.split(" ")[0]);
      assert.deepEqual(answers.filter((name) => name !== "PING"), ["INFORM", "INFORM", "SYNC"]);
    });
  }

  it("cannot keep a member out with a flood of half-open links", () => {
    const harness = new Harness();
    const { leader } = harness;
    const epoch = harness.write() >> 32n;
    const { follower } = harness;
    const before = memberGauges(leader.peer?.ensemble);
    const strangers = Array.from({ length: 1999 }, () => harness.stranger());
    harness.until(() => strangers[0].isClosed, "room is made");
    assert.equal(strangers.filter(({ isClosed }) => isClosed).length < 100, true);
    assert.equal(strangers[1998].isClosed, false, "the newest are those that stay");
    follower.crash();
    follower.start();
    harness.until(() => follower.peer?.server !== null, "a member gets in", 5000);
    assert.deepEqual(memberGauges(leader.peer?.ensemble)[1], before?.[1]);
    harness.undisturbed(strangers[0], leader, epoch);
  });

  it("cannot keep a voter out with a flood of observers that have its sid", () => {
    const harness = new Harness();
    const { leader } = harness;
    const epoch = harness.write() >> 32n;
    const { follower } = harness;
    follower.crash();
    const strangers = Array.from({ length: 2000 }, () => {
      const stranger = harness.stranger();
      stranger.say(observer(follower.sid));
      return stranger;
    });
    harness.until(() => strangers[1999].heard.length > 0, "all are offered the epoch");
    follower.start();
    harness.until(() => follower.peer?.server !== null, "the voter gets in", 5000);
    harness.undisturbed(strangers[0], leader, epoch);
  });

  it("cannot make the leader resign by promising later epochs in the name of a voter", () => {
    const harness = new Harness();
    const { leader, follower } = harness;
    const epoch = harness.write() >> 32n;
    follower.crash();
    for (let i = 0; i < 20; i++) {
      if (i === 10) follower.start();
      const stranger = harness.stranger();
      stranger.say(helloPacket(false, epoch + BigInt(i + 1), follower.sid, 0n));
      harness.run(500);
      stranger.link?.destroy();
    }
    harness.until(() => follower.peer?.server !== null, "the voter is back");
    harness.undisturbed(harness.stranger(), leader, epoch);
  });

  it("changes nothing by replaying an epoch with the sid of a connected voter", () => {
    const harness = new Harness();
    const { leader } = harness;
    const epoch = harness.write() >> 32n;
    const stranger = harness.stranger();
    stranger.say(helloPacket(false, epoch, 2n, 0n), ackEpochPacket(0n, -1n), ACK(epoch << 32n));
    harness.undisturbed(stranger, leader, epoch);
    assert.deepEqual(stranger.heard, [], "the voter keeps its place");
  });

  it("cannot keep a voter out by sending an impossible history with its sid", () => {
    const harness = new Harness();
    const { leader, follower } = harness;
    const epoch = harness.write() >> 32n;
    const stranger = harness.stranger();
    stranger.say(observer(follower.sid));
    stranger.hears(/^LEADERINFO/);
    stranger.say(ackEpochPacket(0x7fffffff00000005n, 0n));
    harness.undisturbed(stranger, leader, epoch);
    follower.crash();
    follower.start();
    harness.until(() => follower.peer?.server !== null, "the voter is served", 5000);
    harness.run(5000); // it may be disconnected once, for a snapshot
    harness.until(() => follower.peer?.server !== null, "the voter is served again", 5000);
    const { server } = follower.peer ?? {};
    harness.run(30_000);
    assert.equal(follower.peer?.server, server, "it has kept its link");
    harness.undisturbed(stranger, leader, epoch);
  });

  it("is disconnected if it reads nothing of its snapshot", () => {
    const harness = new Harness({ initLimit: "10" });
    const { leader } = harness;
    const epoch = harness.write() >> 32n;
    const stranger = harness.stranger();
    stranger.say(observer(77n));
    stranger.hears(/^LEADERINFO/);
    stranger.link?.hold(true);
    stranger.say(ackEpochPacket(0n, 0n));
    harness.run(60_000);
    stranger.link?.hold(false);
    harness.undisturbed(stranger, leader, epoch);
  });
});

describe("a learner that reads its snapshot slowly", () => {
  it("stays connected while it reads, however long that takes", () => {
    const harness = new Harness();
    for (let i = 0; i < 6; i++) harness.create(`/large${i}`, 500_000);
    const stranger = harness.stranger();
    stranger.say(observer(77n));
    stranger.hears(/^LEADERINFO/);
    stranger.piecemeal = true;
    stranger.say(ackEpochPacket(1n, 0n));
    let reads = 0;
    while (!stranger.heard.some((line) => line.startsWith("NEWLEADER"))) {
      assert.ok(!stranger.isClosed && reads < 200, `it is closed after ${reads} reads`);
      harness.run(4000); // initLimit is 5 s
      stranger.link?.hold(false);
      reads += 1;
    }
    assert.ok(reads >= 5, "four times as long as a silent learner has");
  });
});

describe("a follower behind a slow link", () => {
  it("stays connected while proposals are still on their way to it", () => {
    const harness = new Harness();
    const epoch = harness.write() >> 32n;
    const { follower } = harness;
    follower.crash();
    const stranger = harness.stranger();
    stranger.say(helloPacket(false, 0n, follower.sid, 0n));
    stranger.hears(/^LEADERINFO/);
    stranger.say(ackEpochPacket(harness.lastZxid, 0n));
    stranger.hears(/^NEWLEADER/);
    stranger.say(ACK(epoch << 32n));
    stranger.hears(/^UPTODATE/);
    stranger.piecemeal = true;
    for (let i = 0; i < 8; i++) harness.create(`/large${i}`, 500_000);
    const last = `PROPOSAL 0x${harness.lastZxid.toString(16)}`;
    let reads = 0;
    while (!stranger.heard.includes(last)) {
      assert.ok(!stranger.isClosed && reads < 200, `it is closed after ${reads} reads`);
      harness.run(500); // syncLimit is 2.5 s
      stranger.link?.hold(false);
      reads += 1;
    }
    assert.ok(reads >= 10, "twice as long as an ACK may take");
    harness.until(() => stranger.isClosed, "it reads no more");
  });
});

describe("a member that needs a snapshot", () => {
  it("does not lead, and gets the snapshot from another leader", () => {
    const harness = new Harness();
    const { leader } = harness;
    harness.write();
    for (const node of harness.cluster.nodes) node.stop();
    harness.until(() => harness.cluster.nodes.every((node) => !node.isUp), "all have stopped");
    for (const node of harness.cluster.nodes) node.start();
    const { peer } = leader;
    assert.ok(peer !== null);
    peer.replica.needsSnapshot = true; // as after a start with a tree that no leader had
    harness.until(() => harness.cluster.leader() !== null, "one leads");
    assert.notEqual(harness.leader, leader, "though it has the highest sid");
    harness.until(() => !peer.replica.needsSnapshot, "it has the snapshot");
    harness.write();
  });
});

describe("a leader with a membership that is not committed yet", () => {
  const RECONFIG = { reconfigEnabled: "true", standaloneEnabled: "false" };
  const versions = (harness: Harness): (bigint | undefined)[] =>
    harness.cluster.nodes.map(({ peer }) => peer?.ensemble?.membership.version);

  it("activates it with its learners, and continues to lead (quorum.md 5.5 step 6)", () => {
    const harness = new Harness(RECONFIG, [1n, 2n, 3n]);
    assert.deepEqual([harness.leader.sid, ...versions(harness)], [3n, SEEN, SEEN, SEEN]);
    const { leader } = harness;
    const epoch = harness.write() >> 32n;
    harness.run(5000);
    assert.equal(harness.leader, leader);
    assert.equal(harness.write() >> 32n, epoch, "one election was enough");
  });

  it("activates it on its learners, and hands over if it is not a member itself", () => {
    const harness = new Harness(RECONFIG, [1n, 2n]);
    harness.until(() => harness.leader.sid !== 3n, "another leads");
    harness.write();
    assert.deepEqual(versions(harness), [SEEN, SEEN, SEEN]);
  });
});

describe("a learner that keeps to the protocol", () => {
  it("gets SNAP, signature, NEWLEADER, UPTODATE and INFORM, with nothing between them", () => {
    const harness = new Harness();
    harness.write();
    const stranger = harness.stranger();
    stranger.say(observer(77n));
    stranger.hears(/^LEADERINFO/);
    const epoch = harness.lastZxid >> 32n;
    stranger.say(ackEpochPacket(1n, 0n));
    stranger.hears(/^NEWLEADER/);
    stranger.say(ACK(epoch << 32n));
    stranger.hears(/^UPTODATE/);
    harness.write();
    stranger.hears(/^INFORM/);
    const kinds = stranger.heard.filter((line) => !line.startsWith("PING")).map((line) =>
      line.split(" ")[0]
    );
    assert.deepEqual(kinds, ["LEADERINFO", "SNAP", "NEWLEADER", "UPTODATE", "INFORM"]);
    assert.equal(stranger.parts.at(-1), "end");
    assert.equal(stranger.parts.includes("session"), true, "sessions travel in a SNAP (H-R6)");
    stranger.hears(/^PING/);
    const index = (type: string): number => stranger.heard.findIndex((l) => l.startsWith(type));
    assert.equal(index("PING") > index("NEWLEADER"), true, "no PING before the sync (H-L5)");
  });

  it("gets a SNAP after a DIFF that ended at a gap, even if it is not in the membership", () => {
    const harness = new Harness({ snapshotSizeFactor: "0" }, null, ({ storage }) => {
      prepareDisk(storage, {
        logs: ["0x100000001-0x100000005", "0x200000001", "0x300000001-0x300000003", "0x300000004"]
          .map(zxidsOf),
        creates: [],
        snapshots: [0n, 0x200000001n, 0x300000003n],
        accepted: "3",
        current: "3",
      });
      storage.files.delete(`${DATA}/log.200000001`); // a leader's snapshot has replaced it
    });
    const comes = (): Stranger => {
      const stranger = harness.stranger();
      stranger.say(observer(77n));
      stranger.hears(/^LEADERINFO/);
      stranger.say(ackEpochPacket(0x100000002n, 1n));
      return stranger;
    };
    const first = comes();
    harness.until(() => first.isClosed, "its link is closed at the hole");
    comes().hears(/^SNAP/);
  });

  it("gets a DIFF from memory as pairs of PROPOSAL and COMMIT", () => {
    const harness = new Harness();
    const first = harness.write();
    harness.write();
    harness.write();
    const stranger = harness.stranger();
    stranger.say(observer(77n));
    stranger.hears(/^LEADERINFO/);
    stranger.say(ackEpochPacket(first, 0n));
    stranger.hears(/^NEWLEADER/);
    const [two, three] = [first + 1n, first + 2n].map((zxid) => `0x${zxid.toString(16)}`);
    assert.deepEqual(stranger.heard.slice(1, 6), [
      `DIFF ${three}`,
      `PROPOSAL ${two}`,
      `COMMIT ${two}`,
      `PROPOSAL ${three}`,
      `COMMIT ${three}`,
    ]);
  });

  it("may send an undecodable request: it uses one zxid, and writes continue (H-R8, H-F15)", () => {
    const harness = new Harness();
    const before = harness.write();
    const backend = harness.follower.peer?.server?.backend;
    backend?.submit({
      sessionId: 5n,
      cxid: 1,
      op: OpCode.setData,
      body: new Uint8Array([0xff, 0xff]),
      auth: [],
      owner: LOCAL,
    });
    harness.until(() => harness.lastZxid === before + 1n, "the error is a txn");
    assert.equal(harness.write(), before + 2n);
  });
});

describe("a leader that commits", () => {
  /** The bytes that wait for the end of the turn while the leader applies the last of the writes. */
  function unsentAfter(writes) {
    const harness = new Harness();
    const last = harness.write() + BigInt(writes);
    harness.run(100);
    const { replica, ensemble } = harness.leader.peer;
    const { role } = ensemble.current;
    const commit = replica.commit.bind(replica);
    let unsent = null;
    replica.commit = (txn, ...rest) => {
      if (txn.header.zxid === last) {
        unsent = role.learners().map((learner) => role.connectionOf(learner).packets.out.size);
      }
      commit(txn, ...rest);
    };
    // The leader's flush comes last, so that it commits all of them in one step.
    const durable = role.durable.bind(role);
    role.durable = () => {};
    const followers = harness.cluster.nodes.filter((node) => node !== harness.leader);
    followers[0].peer.ensemble.current.role.durable = () => {};
    for (let i = 0; i < writes; i++) {
      harness.submit(OpCode.createSession, BigInt(0x200 + i), Uint8Array.of(0, 0, 0x75, 0x30));
    }
    harness.run(500);
    durable(last);
    const hasAll = (node) => node.peer.tree.lastZxid === last;
    harness.until(() => followers.every(hasAll), "the followers have applied them");
    return unsent;
  }

  it("sends a long run of COMMITs before it applies their txns", () => {
    assert.deepEqual(unsentAfter(100), [0, 0]);
  });

  it("sends a few COMMITs with the other packets of the turn", () => {
    assert.deepEqual(unsentAfter(3), [60, 60]);
  });
});
