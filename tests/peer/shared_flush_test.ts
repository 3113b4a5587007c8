// Sessions that wait for their writes share flushes (store/log/gathering.ts), in a whole ensemble with
// a slow disk and in virtual time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LOCAL } from "../../lib/server/requests/request.ts";
import { Cluster } from "../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../lib/sim/disk.ts";
import { World } from "../../lib/sim/world.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";

const FLUSH_MS = 12;

class Ensemble {
  world = new World(5);
  cluster = new Cluster(this.world, { voters: 3, observers: 0 });

  constructor() {
    const { nodes } = this.cluster;
    for (const node of nodes) {
      node.health = { ...GOOD_DISK, flushMin: FLUSH_MS, flushMax: FLUSH_MS };
      node.start();
    }
    assert.ok(this.world.runFor(60_000, () => nodes.every((node) => node.peer?.server)));
    this.peer = this.cluster.leader().peer;
    this.write(9n); // the zxids of the new epoch begin
  }

  /** Each session writes once, a millisecond after the one before. Returns how long all took. */
  write(...sessions) {
    const { world, peer } = this;
    const begun = world.now;
    const last = peer.tree.lastZxid + BigInt(sessions.length);
    for (const sessionId of sessions) {
      const request = { sessionId, cxid: 0, op: OpCode.delete, body: new Uint8Array(0) };
      peer.server.backend.submit({ ...request, auth: [], owner: LOCAL });
      world.runUntil(world.now + 1);
    }
    assert.ok(world.runFor(60_000, () => peer.tree.lastZxid >= last));
    return world.now - begun;
  }
}

describe("an ensemble with a slow disk", () => {
  it("needs one flush for sessions that write soon after their answers", () => {
    const ensemble = new Ensemble();
    const times = Array.from({ length: 20 }, () => ensemble.write(1n, 2n, 3n));
    assert.ok(times[0] > 2 * FLUSH_MS, times.join(" "));
    assert.ok(times.slice(10).every((ms) => ms < 2 * FLUSH_MS), times.join(" "));
  });

  it("ends its wait for a session that stays away, although nothing else happens", () => {
    const ensemble = new Ensemble();
    for (let i = 0; i < 20; i++) ensemble.write(1n, 2n, 3n);
    const [waited, alone] = [ensemble.write(1n), ensemble.write(1n)];
    assert.ok(waited > alone + 3 && waited < alone + FLUSH_MS, `${waited} ms, then ${alone} ms`);
  });
});
