// The pages /health/live and /health/ready of a member, after each event in virtual time.

import assert from "node:assert/strict";
import { it } from "node:test";
import { AdminPages } from "../../lib/admin/pages.ts";
import { readinessOf } from "../../lib/admin/readiness.ts";
import { adminPagesOptions } from "../../lib/peer/settings.ts";
import { Cluster } from "../../lib/sim/cluster.ts";
import { World } from "../../lib/sim/world.ts";

function page({ peer: { config, operator } }, name) {
  const request = { method: "GET", target: `/health/${name}`, headers: new Map(), remote: "::1" };
  const pages = new AdminPages(adminPagesOptions(config), operator.words, 0);
  const { status, text } = pages.answer(request, operator.pagesView(), 0);
  return `${status} ${text.trim()}`;
}

it("a member is ready from the end of its sync until it loses its quorum", () => {
  const world = new World(5);
  const [member, other] = new Cluster(world, { voters: 3, observers: 0 }).nodes;
  member.start();
  world.runFor(5000, () => false);
  const seen = new Set([page(member, "ready")]);
  other.start();
  world.runFor(60_000, () => {
    seen.add(page(member, "ready"));
    assert.equal(page(member, "live"), "200 live: the server answers");
    return member.peer.server !== null;
  });
  assert.deepEqual([...seen], [
    "503 not ready: the server has no quorum",
    "503 not ready: the server is agreeing on an epoch with its quorum",
    "503 not ready: the server is syncing",
    "200 ready: the server serves as follower",
  ]);
  other.crash();
  assert.ok(world.runFor(60_000, () => page(member, "ready").endsWith("has no quorum")));
});

it("a member in read-only mode is not ready", () => {
  assert.equal(readinessOf({ mode: "read-only", zabState: null, disk: null }).isGood, false);
});
