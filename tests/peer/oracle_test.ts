// Two voters with `oraclePath`. The file of a member decides whether it leads without the other one
// (reconfig.md 11).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Cluster, type Node } from "../../lib/sim/cluster.ts";
import { SimFile } from "../../lib/sim/file.ts";
import { World } from "../../lib/sim/world.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";

const ORACLE = "/data/oracle";

class Harness {
  readonly world = new World(11);
  readonly cluster: Cluster;

  constructor(voters = 2) {
    const settings = { oraclePath: ORACLE };
    this.cluster = new Cluster(this.world, { voters, observers: 0, settings });
    for (const node of this.cluster.nodes) node.start();
    this.until(() => this.cluster.nodes.every(isServing), "all serve");
  }

  until(claim: () => boolean, what: string): void {
    assert.ok(this.world.runFor(60_000, claim), `${what}\n${this.world.tail(30).join("\n")}`);
  }

  say(node: Node, answer: string): void {
    const file = new SimFile();
    file.write(0, new TextEncoder().encode(answer));
    file.settled();
    node.storage.files.set(ORACLE, file);
  }

  submit(node: Node): bigint {
    const { server } = node.peer;
    const before = server.tree.lastZxid;
    const body = new Uint8Array([0, 0, 0x75, 0x30]);
    const request = { sessionId: 0x100000n + before, cxid: 0, body, auth: [] };
    server.backend.submit({ ...request, owner: { name: "local" }, op: OpCode.createSession });
    return before;
  }

  write(node: Node): void {
    const before = this.submit(node);
    this.until(() => (node.peer?.server?.tree.lastZxid ?? 0n) > before, "a write is committed");
  }

  get pair(): { leader: Node; other: Node } {
    const leader = this.cluster.leader();
    return { leader, other: this.cluster.nodes.find((node) => node !== leader) };
  }
}

const isServing = (node: Node): boolean => (node.peer?.server ?? null) !== null;

describe("a voter of two that lost the other one", () => {
  for (const [what, answer] of [["no file", null], ["an empty file", ""], ["a file with 0", "0"]]) {
    it(`does not lead with ${what}`, () => {
      const harness = new Harness();
      const { leader, other } = harness.pair;
      if (answer !== null) harness.say(leader, answer);
      other.crash();
      harness.until(() => !isServing(leader), "it stops serving");
      assert.equal(harness.world.runFor(30_000, () => isServing(leader)), false);
    });
  }

  it("leads on without an election if the file says 1, and commits what was proposed", () => {
    const harness = new Harness();
    const { leader, other } = harness.pair;
    const { epoch } = leader.peer.ensemble;
    harness.say(leader, "1\n");
    other.crash();
    harness.write(leader);
    assert.equal(leader.peer.ensemble.epoch, epoch);
  });

  it("is elected alone if it followed before, and gets the other one back as its follower", () => {
    const harness = new Harness();
    const { leader, other } = harness.pair;
    harness.write(leader);
    leader.crash();
    harness.until(() => !isServing(other), "it stops serving");
    harness.say(other, "1");
    harness.until(() => isServing(other), "it serves alone");
    harness.write(other);
    leader.start();
    harness.until(() => isServing(leader), "the other one is back");
    assert.equal(leader.peer.server.role, "follower");
    const { lastZxid } = other.peer.server.tree;
    harness.until(() => leader.peer.server?.tree.lastZxid === lastZxid, "both have everything");
  });

  it("needs the ACK of a follower as long as it has one", () => {
    const harness = new Harness();
    const { leader, other } = harness.pair;
    harness.say(leader, "1");
    other.pause();
    const before = harness.submit(leader);
    harness.world.runFor(500, () => false);
    assert.equal(leader.peer.server.tree.lastZxid, before);
  });
});

it("an oracle has no effect with three voters", () => {
  const harness = new Harness(3);
  const leader = harness.cluster.leader();
  harness.say(leader, "1");
  for (const node of harness.cluster.nodes) if (node !== leader) node.crash();
  harness.until(() => !isServing(leader), "it stops serving");
  assert.equal(harness.world.runFor(30_000, () => isServing(leader)), false);
});
