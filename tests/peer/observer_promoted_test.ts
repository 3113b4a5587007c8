// An observer without a log becomes a voter. It saves what it has received before its new role
// begins, so that its new log does not begin after a gap.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Cluster, type Node } from "../../lib/sim/cluster.ts";
import { World } from "../../lib/sim/world.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { inSimulator } from "../support/reconfig/stages.ts";
import { promoteLaggingObserver } from "../support/reconfig/stories.ts";

/** The zxid of one of the writes: a later one would be dropped. */
const SEEN = 0x100000002n;

class Harness {
  readonly world = new World(3);
  readonly cluster = new Cluster(this.world, {
    voters: 3,
    observers: 1,
    settings: { reconfigEnabled: "true", standaloneEnabled: "false", syncEnabled: "false" },
  });

  until(claim: () => boolean, what: string, within = 60_000): void {
    if (!this.world.runFor(within, claim)) {
      throw new Error(`${what}\n${this.world.tail(30).join("\n")}`);
    }
  }

  served(nodes: readonly Node[]): void {
    this.until(() => nodes.every(({ peer }) => peer?.server !== null), "all serve");
  }

  write(): void {
    const server = this.cluster.leader()?.peer?.server;
    const before = server?.tree.lastZxid ?? 0n;
    const body = new Uint8Array([0, 0, 0x75, 0x30]);
    const owner = { name: "local" };
    const request = { sessionId: 0x100000n + before, cxid: 0, body, auth: [], owner };
    server?.backend.submit({ ...request, op: OpCode.createSession });
    this.until(() => (server?.tree.lastZxid ?? 0n) > before, "a write is committed");
  }

  /** The voters restart, and have seen a membership in which everybody votes. */
  restartWithVotesForAll(voters: readonly Node[]): void {
    const configOf = this.cluster.configOf.bind(this.cluster);
    this.cluster.configOf = (node) => {
      const config = configOf(node);
      if (node.isObserver) return config;
      const all = [...config.membership.members];
      const members = new Map(all.map(([sid, m]) => [sid, { ...m, role: "participant" as const }]));
      return { ...config, nextMembership: { ...config.membership, version: SEEN, members } };
    };
    for (const node of voters) {
      node.crash();
      node.start();
    }
  }
}

describe("an observer without a log that is made a voter", () => {
  it("saves what it has received before it follows, and acknowledges from there", () => {
    const harness = new Harness();
    const { nodes } = harness.cluster;
    const voters = nodes.filter(({ isObserver }) => !isObserver);
    const [observer] = nodes.filter(({ isObserver }) => isObserver);
    for (const node of nodes) node.start();
    harness.until(() => harness.cluster.leader() !== null, "a leader serves");
    harness.served(nodes);
    for (let i = 0; i < 3; i++) harness.write();
    harness.served(nodes);
    const { peer } = observer;
    const follows = (): boolean => peer?.server?.role === "follower";
    const learned = (): bigint => peer?.tree?.lastZxid ?? 0n;
    harness.until(
      () => learned() === harness.cluster.leader()?.peer?.tree?.lastZxid,
      "it is level",
    );
    assert.ok(learned() > (peer?.store.appended ?? 0n), "it keeps no log");
    harness.restartWithVotesForAll(voters);
    harness.until(follows, "it follows at its first try", 4000);
    assert.ok((peer?.store.durable ?? 0n) >= learned(), "its history is on disk");
    harness.write();
    observer.crash();
    observer.start();
    harness.served(nodes);
    assert.equal(observer.peer?.tree?.digest(), harness.cluster.leader()?.peer?.tree?.digest());
  });
});

describe("an open reconfig that promotes a lagging observer", () => {
  const PAIRS = [["zkpeer", "3.6"], ["zkpeer", "3.9"], ["zkpeer", "zkpeer"], ["3.9", "zkpeer"]];
  for (const [leader, observer] of PAIRS) {
    for (const syncEnabled of ["true", "false"]) {
      it(`loses no write: ${leader} leads, ${observer} has syncEnabled=${syncEnabled}`, async () => {
        const kinds = ["zkpeer", "zkpeer", leader, observer];
        const children = await inSimulator(kinds, promoteLaggingObserver, { syncEnabled });
        assert.deepEqual(children, Array(2).fill("first,last,zookeeper"));
      });
    }
  }
});
