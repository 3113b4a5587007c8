// How a committed membership changes the role of a member. A member that was removed continues to
// follow without a vote, one that was added votes from then on, and both keep their clients
// (quorum.md 8.5 and 8.6). Only a change to or from observer starts a new role.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Sid } from "../../lib/base/ids.ts";
import type { Config } from "../../lib/server/config/config.ts";
import { Cluster, type Node } from "../../lib/sim/cluster.ts";
import { World } from "../../lib/sim/world.ts";

const SETTINGS = { reconfigEnabled: "true", standaloneEnabled: "false" };

/** Derives a newer membership from the current one. */
type Change = (members: Map<Sid, Member>) => void;
type Member = Config["membership"]["members"] extends ReadonlyMap<Sid, infer M> ? M : never;

class Harness {
  readonly world = new World(5);
  readonly cluster: Cluster;
  /** Why roles of the member in question ended. */
  readonly ends: string[] = [];
  readonly #watched: Sid;

  constructor(watched: Sid, observers = 0) {
    this.#watched = watched;
    this.cluster = new Cluster(
      this.world,
      { voters: 4 - observers, observers, settings: SETTINGS },
      {
        roleEnded: ({ sid }, why) => {
          if (sid === watched) this.ends.push(why);
        },
      },
    );
  }

  membershipOf(sid: Sid): Config["membership"] {
    return this.cluster.configOf(this.cluster.node(sid)).membership;
  }

  /** Removes a member from the configuration of `sids`. */
  without(absent: Sid, version: bigint, ...sids: Sid[]): void {
    const configOf = this.cluster.configOf.bind(this.cluster);
    this.cluster.configOf = (node) => {
      const config = configOf(node);
      if (!sids.includes(node.sid)) return config;
      const members = new Map(config.membership.members);
      members.delete(absent);
      return { ...config, membership: { ...config.membership, version, members } };
    };
  }

  until(claim: () => boolean, what: string, within = 60_000): void {
    if (!this.world.runFor(within, claim)) {
      throw new Error(`${what}\n${this.world.tail(30).join("\n")}`);
    }
  }

  serve(): void {
    for (const node of this.cluster.nodes) node.start();
    this.served();
  }

  served(): void {
    const { nodes } = this.cluster;
    this.until(() => nodes.every(({ peer }) => peer?.server != null), "all serve");
  }

  /** The others restart with this membership as last seen, and their leader commits it. */
  activate(version: bigint, change: Change): void {
    const { cluster } = this;
    const configOf = cluster.configOf.bind(cluster);
    cluster.configOf = (node) => {
      const config = configOf(node);
      const members = new Map(config.membership.members);
      change(members);
      return { ...config, nextMembership: { ...config.membership, version, members } };
    };
    const restarted = cluster.nodes.filter(({ sid }) => sid !== this.#watched);
    for (const node of restarted) node.crash();
    for (const node of restarted) node.start();
    this.until(() => cluster.nodes.every((node) => versionOf(node) === version), "it is in force");
    this.served();
    this.world.runFor(5000, () => false);
  }
}

const versionOf = ({ peer }: Node): bigint | undefined => peer?.ensemble?.membership.version;

describe("a membership is committed", () => {
  it("that removes a voter: it continues to follow, with its clients", () => {
    const harness = new Harness(1n);
    harness.serve();
    harness.ends.length = 0;
    harness.activate(0x500000000n, (members) => void members.delete(1n));
    assert.equal(harness.ends.length, 1, harness.ends.join("; ")); // of the leader that was restarted
    assert.equal(harness.cluster.node(1n).peer?.server?.role, "follower");
  });

  it("that adds a server that follows without a vote: it continues, with its clients", () => {
    // A joining server is only in its own membership, until it learns the committed one.
    const harness = new Harness(1n);
    const all = new Map(harness.membershipOf(1n).members);
    harness.without(1n, 0x1n, 2n, 3n, 4n);
    harness.serve();
    const [newcomer] = harness.cluster.nodes;
    assert.equal(newcomer.peer?.ensemble?.membership.members.has(1n), false);
    harness.ends.length = 0;
    harness.activate(0x500000000n, (members) => all.forEach((m, sid) => members.set(sid, m)));
    assert.equal(harness.ends.length, 1, harness.ends.join("; "));
    assert.equal(newcomer.peer?.ensemble?.membership.members.has(1n), true);
    assert.equal(newcomer.peer?.server?.role, "follower");
  });

  it("that removes an observer: it becomes a follower, as a reconfig can make it a voter", () => {
    const harness = new Harness(4n, 1);
    harness.serve();
    harness.activate(0x500000000n, (members) => void members.delete(4n));
    const { peer } = harness.cluster.node(4n);
    assert.equal(peer?.server?.role, "follower");
  });
});
