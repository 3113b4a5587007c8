// Observers whose masters are followers, in virtual time: whom they choose, what an operator can
// change, and servers that the port refuses. Live Java servers are in the interop tests.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Output } from "../../lib/codec/bytes/output.ts";
import { memberGauges } from "../../lib/server/peer/operators/member_view.ts";
import { writeQuorumPacket } from "../../lib/codec/records/quorum.ts";
import { LOCAL } from "../../lib/server/requests/request.ts";
import { Cluster } from "../../lib/sim/cluster.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { Process, World } from "../../lib/sim/world.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { helloPacket } from "../../lib/codec/wire/packets.ts";
import { held, OBSERVER_OF_FOLLOWER } from "./held_clients.ts";

const PORT = 2889;

class Bench {
  world = new World(5);
  cluster;

  /** `voterPort`: the observerMasterPort of the voters. */
  constructor(voterPort = PORT) {
    const settings = { observerMasterPort: String(PORT) };
    this.cluster = new Cluster(this.world, { voters: 3, observers: 1, settings });
    const configOf = this.cluster.configOf.bind(this.cluster);
    this.cluster.configOf = (node) =>
      node.isObserver ? configOf(node) : { ...configOf(node), observerMasterPort: voterPort };
    for (const node of this.cluster.nodes) node.start();
    this.until(() => this.cluster.nodes.every(({ peer }) => peer?.server != null), "all serve");
  }

  until(claim, what) {
    assert.ok(this.world.runFor(60_000, claim), `${what}\n${this.world.tail(20).join("\n")}`);
  }

  get observer() {
    return this.cluster.nodes.find(({ isObserver }) => isObserver);
  }

  get master() {
    return this.observer.peer?.ensemble.master ?? null;
  }

  get leader() {
    return this.cluster.leader();
  }

  node(sid) {
    return this.cluster.nodes.find((node) => node.sid === sid);
  }

  /** A write through the observer, which must come back to it. */
  write() {
    const { observer } = this;
    const before = observer.peer.tree.lastZxid;
    observer.peer.server.backend.submit({
      sessionId: 0x7700n + before,
      cxid: 0,
      op: OpCode.createSession,
      body: new Uint8Array([0, 0, 0x75, 0x30]),
      auth: [],
      owner: LOCAL,
    });
    this.until(() => observer.peer.tree.lastZxid > before, "the write is back");
  }
}

describe("an observer with observerMasterPort", () => {
  it("connects to a follower, and to the other follower when the first is lost", () => {
    const bench = new Bench();
    const { leader, master } = bench;
    assert.notEqual(master, leader.sid);
    const gauges = () => new Map(memberGauges(bench.node(master).peer.ensemble));
    bench.until(() => gauges().get("synced_observers") === 1, "the follower counts it");
    bench.write();
    bench.node(master).crash();
    bench.until(() => ![null, master].includes(bench.master), "it has another master");
    bench.until(() => bench.observer.peer.server !== null, "it serves again");
    assert.notEqual(bench.master, bench.leader.sid);
    bench.write();
  });

  it("connects to the voter that an operator chooses, and to no other server", () => {
    const bench = new Bench();
    const { master, leader, observer } = bench;
    const other = bench.cluster.nodes.find(({ sid, isObserver }) =>
      !isObserver && sid !== master && sid !== leader.sid
    );
    assert.equal(observer.peer.ensemble.moveTo(99n), false);
    assert.equal(observer.peer.ensemble.moveTo(observer.sid), false, "an observer is no master");
    assert.equal(leader.peer.ensemble.moveTo(other.sid), false, "a leader has no master");
    assert.equal(bench.master, master);
    assert.equal(observer.peer.ensemble.moveTo(other.sid), true);
    bench.until(() => observer.peer.server !== null && bench.master === other.sid, "it has moved");
    bench.write();
  });

  it(
    "answers a client's sync, which its follower has passed on to the leader",
    held(async (sim) => {
      await sim.allServe();
      const observer = sim.cluster.nodes.find(({ isObserver }) => isObserver);
      assert.notEqual(observer.peer.ensemble.master, sim.leader.sid);
      const zk = await sim.at(observer);
      const synced = zk.sync("/").then(() => true);
      assert.equal(await Promise.race([synced, sim.sleep(1000)]), true);
    }, OBSERVER_OF_FOLLOWER),
  );

  it("uses the leader when no follower serves observers", () => {
    const bench = new Bench(0);
    assert.equal(bench.master, bench.leader.sid);
    bench.write();
  });
});

describe("the port of an observer master", () => {
  const hello = (packet) => {
    const out = new Output();
    writeQuorumPacket(out, packet);
    return out.take();
  };
  const strangers = {
    "a follower": hello(helloPacket(false, 0n, 1n, 0n)),
    "a server with a newer configuration": hello(helloPacket(true, 0n, 77n, 9n)),
    "garbage": new Uint8Array(300).fill(0x5a),
    "a long first packet": new Uint8Array([...[0, 0, 0, 16], ...new Uint8Array(8), 0, 0, 0x40, 0]),
    "silence": new Uint8Array(0),
  };
  for (const [what, bytes] of Object.entries(strangers)) {
    it(`closes the link of ${what}, but not that of its observer`, () => {
      const bench = new Bench();
      const { master } = bench;
      const owner = new Process(bench.world, "stranger");
      const network = new SimNetwork(bench.cluster.internet, owner, "10.1.0.1");
      let isClosed = false;
      network.dial({ host: bench.node(master).host, port: PORT }, 1000, (link) => {
        assert.ok("attach" in link, String(link));
        link.attach({ bytes() {}, drained() {}, closed: () => void (isClosed = true) });
        link.write(bytes);
      });
      bench.until(() => isClosed, "the stranger is gone");
      assert.equal(bench.master, master);
      bench.write();
    });
  }
});
