// A leader of ours changes the membership: what clients are answered, which roles and ports the
// members have afterwards, and what they find in their files when they start again.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Sid, Zxid } from "../../lib/base/ids.ts";
import { Fault } from "../../lib/base/errors.ts";
import type { ReconfigAsked } from "../../lib/server/requests/request.ts";
import { Cluster, memberLine } from "../../lib/sim/cluster.ts";
import { SimDisk } from "../../lib/sim/disk.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { SimClient } from "../../lib/sim/workload.ts";
import { Process, World } from "../../lib/sim/world.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";

const SETTINGS = { reconfigEnabled: "true", standaloneEnabled: "false", skipACL: "yes" };
const NOTHING = { joiningServers: null, leavingServers: null, newMembers: null, curConfigId: -1n };
const WORKLOAD = { clients: 1, registers: 1, timeoutMs: 20_000, thinkMs: 1000, burst: 1 };

/** Three voters, of which 3 leads, and server 4, which only follows. */
class Harness {
  readonly world = new World(3);
  readonly cluster: Cluster;
  readonly client: SimClient;

  constructor(settings: Readonly<Record<string, string>> = SETTINGS) {
    const options = { voters: 3, observers: 0, spares: 1, settings };
    this.cluster = new Cluster(this.world, options);
    for (const node of this.cluster.nodes) node.start();
    this.allServe();
    const violation = (what: string): void => assert.fail(what);
    this.client = new SimClient(1, this.cluster, WORKLOAD, { violation });
    this.client.stop(); // it only asks what the test wants
    this.client.start();
    this.until(() => this.client.isConnected, "the client is connected");
  }

  until(claim: () => boolean, what: string): void {
    if (this.world.runFor(60_000, claim)) return;
    assert.fail(`${what}: ${this.cluster.status()}\n${this.world.tail(20).join("\n")}`);
  }

  allServe(): void {
    const { nodes } = this.cluster;
    this.until(() => nodes.every(({ peer }) => peer?.server != null), "all serve");
  }

  roles(): string {
    this.world.runFor(5000, () => false);
    this.allServe();
    return this.cluster.nodes.map(({ peer }) => peer?.server?.role).join(" ");
  }

  /** The version of the new membership, or the error code. */
  ask(asked: Partial<ReconfigAsked>): Zxid | number {
    for (;;) {
      const answers: (Zxid | number | null)[] = [];
      this.until(() => this.client.isConnected, "the client is connected");
      this.client.reconfigure({ ...NOTHING, ...asked }, (result) => void answers.push(result));
      this.until(() => answers.length > 0, "the reconfig is answered");
      const [answer] = answers;
      if (answer !== null) return answer; // else the client's server has ended
    }
  }

  /** The members in force on each server, which must be the same everywhere. */
  members(): string {
    const lists = new Set(
      this.cluster.nodes.map(({ membership }) => [...membership?.members.keys() ?? []].join()),
    );
    return [...lists].join(" or ");
  }
}

const add = (sid: Sid, isObserver = false) => ({ joiningServers: memberLine(sid, isObserver) });

describe("a leader that is asked for a reconfig", () => {
  it("gives the first membership a version, so that the first reconfig can depend on it", () => {
    const harness = new Harness();
    const version = harness.cluster.nodes[0].membership?.version;
    assert.equal(version, 0x100000000n);
    assert.equal(harness.ask({ leavingServers: "1", curConfigId: 5n }), ErrorCode.BADVERSION);
    assert.equal(typeof harness.ask({ leavingServers: "1", curConfigId: version }), "bigint");
  });

  it("adds a follower, makes it an observer and a voter again, and removes it", () => {
    const harness = new Harness();
    harness.ask(add(4n));
    assert.equal(harness.roles(), "follower follower leader follower");
    assert.equal(harness.members(), "1,2,3,4");
    harness.ask(add(4n, true));
    assert.equal(harness.roles(), "follower follower leader observer");
    harness.ask(add(4n));
    assert.equal(harness.roles(), "follower follower leader follower");
    harness.ask({ leavingServers: "4" });
    assert.equal(harness.roles(), "follower follower leader follower", "it goes on without a vote");
    assert.equal(harness.members(), "1,2,3");
  });

  it("refuses a membership whose voters are not connected", () => {
    const harness = new Harness();
    harness.cluster.node(1n).crash();
    harness.world.runFor(5000, () => false);
    const newMembers = [1n, 3n].map((sid) => memberLine(sid, false)).join(",");
    harness.until(() => harness.client.isConnected, "the client is connected");
    assert.equal(harness.ask({ newMembers }), ErrorCode.NEWCONFIGNOQUORUM);
  });

  it("logs why it refuses the arguments of a reconfig", () => {
    const harness = new Harness();
    const reasons = [];
    harness.cluster.observer.noted = (_, { level, text, detail }) => {
      if (level === "warn" && text.includes("reconfig")) reasons.push(detail.why);
    };
    const rows = [
      [{ joiningServers: `${memberLine(1n, false)};2281` }, /first TLS port.*ensembles\.md/],
      [{ joiningServers: "server.4=h:1:2" }, /server\.4 has no client port/],
      [{ joiningServers: "server.4=h:1" }, /does not have the form/],
      [{ joiningServers: memberLine(1n, false).replace("server.1", "server.4") }, /address/],
      [{ leavingServers: "one" }, /"one" is not a server id/],
      [{ leavingServers: "1,2,3" }, /too few voters/],
    ];
    for (const [asked, why] of rows) {
      assert.ok(harness.ask(asked) < 0);
      assert.match(reasons.splice(0).join(), why);
    }
  });

  it("refuses a second one before the first is committed", () => {
    const harness = new Harness();
    const answers: (Zxid | number | null)[] = [];
    for (const leavingServers of ["1", "2"]) {
      harness.client.reconfigure({ ...NOTHING, leavingServers }, (a) => void answers.push(a));
    }
    harness.until(() => answers.length === 2, "both are answered");
    assert.equal(typeof answers[0], "bigint");
    assert.equal(answers[1], ErrorCode.RECONFIGINPROGRESS);
  });

  it("needs the right to write /zookeeper/config, which by default nobody has", () => {
    const harness = new Harness({ ...SETTINGS, skipACL: "no" });
    assert.equal(harness.ask({ leavingServers: "1,2,3" }), ErrorCode.BADARGUMENTS, "as in Java");
    assert.equal(harness.ask({ leavingServers: "1" }), ErrorCode.NOAUTH);
    assert.equal(harness.members(), "1,2,3");
    harness.cluster.node(3n).crash();
    harness.world.runFor(20_000, () => false);
    assert.notEqual(harness.cluster.leader(), null, "a refused one is forgotten");
  });

  it("can remove itself: it answers, and follows its successor without an election", () => {
    const harness = new Harness();
    const elections: string[] = [];
    harness.world.onTraceLine = (line) => {
      if (line.includes("New election")) elections.push(line);
    };
    assert.equal(typeof harness.ask({ leavingServers: "3" }), "bigint");
    assert.match(harness.roles(), /^(leader follower|follower leader) follower follower$/);
    assert.equal(harness.members(), "1,2");
    assert.deepEqual(elections, []);
  });

  it("keeps leading at its new quorum port if there is no other voter", () => {
    const harness = new Harness();
    harness.ask({ newMembers: memberLine(3n, false) });
    harness.ask({ joiningServers: memberLine(3n, false, 2999) });
    assert.equal(harness.roles(), "follower follower leader follower");
  });
});

describe("a member after a reconfig", () => {
  it("listens for clients at its new port, and keeps its connected clients", () => {
    const harness = new Harness();
    const { cluster, world } = harness;
    const connects = (port: number): boolean => {
      const seen: boolean[] = [];
      const network = new SimNetwork(cluster.internet, new Process(world, "c"), "10.1.0.1");
      network.dial({ host: cluster.node(1n).host, port }, 1000, (link) => {
        seen.push(!(link instanceof Fault));
      });
      harness.until(() => seen.length > 0, "the dial ends");
      return seen[0];
    };
    const { session } = harness.client;
    for (const { sid } of cluster.nodes.slice(0, 3)) {
      harness.ask({ joiningServers: memberLine(sid, false).replace(";2181", ";2999") });
      harness.until(() => harness.client.isConnected, "the client stays");
    }
    assert.deepEqual([connects(2999), connects(2181)], [true, false]);
    assert.equal(harness.client.session, session);
  });

  it("opens the client port that its line gains, and goes on if the port is taken", () => {
    const harness = new Harness();
    const { cluster, world } = harness;
    const { host } = cluster.node(1n);
    const network = new SimNetwork(cluster.internet, new Process(world, "other"), host);
    const isFree = (port) => {
      const seen = [];
      const listener = network.listen({ host, port }, () => {}, (bound) => seen.push(bound));
      harness.until(() => seen.length > 0, "the port is bound or refused");
      listener.close();
      return !(seen[0] instanceof Fault);
    };
    const give = (ports) => {
      harness.ask({ joiningServers: memberLine(1n, false).replace(";2181", ports) });
      harness.roles();
    };
    // Only a member with a TLS port can lose its plain one, and an operator writes the first.
    for (const node of cluster.nodes) {
      node.crash();
      const path = "/conf/zoo.cfg.dynamic.100000000";
      const text = node.storage.text(path).replace(/^server\.3=.*/m, "$&;2281");
      const disk = new SimDisk(node.storage, new Process(world, "operator"));
      disk.replaceNow(path, new TextEncoder().encode(text));
      node.start();
      harness.allServe();
    }
    give(";;2281");
    assert.equal(isFree(2181), true);
    const taken = network.listen({ host, port: 2999 }, () => {}, () => {});
    give(";2999;2281");
    taken.close();
    assert.equal(isFree(2999), true);
    give(";2181;2281");
    assert.equal(isFree(2181), false);
  });

  it("starts with the new membership, even if all members restart", () => {
    const harness = new Harness();
    const { nodes } = harness.cluster;
    harness.ask(add(4n));
    harness.ask({ leavingServers: "3" });
    harness.roles();
    for (const node of nodes) node.crash();
    for (const node of nodes.filter(({ sid }) => sid !== 3n)) node.start();
    harness.until(() => harness.cluster.leader() !== null, "they lead without the removed one");
    harness.cluster.node(3n).start();
    harness.allServe();
    assert.equal(harness.members(), "1,2,4");
  });

  it("does not adopt an older membership from a removed server", () => {
    const harness = new Harness();
    const one = harness.cluster.node(1n);
    // Server 4 misses that 1 was removed, and says that 1 is the only voter.
    harness.ask({ newMembers: memberLine(1n, false) });
    harness.roles();
    const { internet, nodes } = harness.cluster;
    for (const { host } of nodes.slice(0, 3)) {
      internet.cut(host, nodes[3].host);
      internet.cut(nodes[3].host, host);
    }
    harness.ask(add(2n));
    harness.ask({ leavingServers: "1" });
    harness.world.runFor(5000, () => false);
    one.crash();
    for (const node of nodes.slice(1, 3)) node.crash();
    internet.healAll();
    one.start();
    harness.world.runFor(10_000, () => false);
    assert.equal(one.peer?.server ?? null, null, "it may not lead alone");
    for (const node of nodes.slice(1, 3)) node.start();
    harness.allServe();
    assert.equal(harness.members(), "2");
  });

  it("stays removed if it learnt that after a SNAP, and its files are written anew", () => {
    const harness = new Harness({ ...SETTINGS, forceSnapshotSync: "true" });
    const { cluster, world } = harness;
    const [one, two, three, four] = cluster.nodes;
    // Only servers 3 and 4 log the reconfig. The next epoch commits it.
    for (const { host } of [one, two]) cluster.internet.cut(three.host, host);
    harness.client.reconfigure({ ...NOTHING, ...add(4n), leavingServers: "1" }, () => {});
    world.runFor(1000, () => false);
    for (const node of cluster.nodes) node.crash();
    cluster.internet.healAll();
    for (const node of [one, three, four]) node.start();
    harness.until(() => one.peer?.server != null, "server 1 follows");
    assert.deepEqual([...one.membership.members.keys()], [2n, 3n, 4n]);
    for (const node of [one, three, four]) node.crash();
    // Server 2 still has the membership in which it is a quorum with server 1.
    for (const node of [one, two]) node.start();
    world.runFor(60_000, () => cluster.leader() !== null);
    assert.equal(cluster.leader()?.name, undefined, "the old voters may not elect a leader");
    for (const node of [three, four]) node.start();
    harness.allServe();
    assert.equal(harness.members(), "2,3,4");
  });
});
