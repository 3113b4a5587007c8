// The pages /health/live and /health/ready of a member, after each event in virtual time.

import assert from "node:assert/strict";
import { it } from "node:test";
import { AdminPages } from "../../lib/server/admin/pages.ts";
import { readinessOf } from "../../lib/server/admin/readiness.ts";
import { adminPagesOptions } from "../../lib/server/peer/settings.ts";
import { Cluster } from "../../lib/sim/cluster.ts";
import { GOOD_DISK } from "../../lib/sim/disk.ts";
import { World } from "../../lib/sim/world.ts";

function page({ peer: { config, operator } }, name, method = "GET") {
  const request = { method, target: `/health/${name}`, headers: new Map(), remote: "::1" };
  const pages = new AdminPages(adminPagesOptions(config), operator.words, 0);
  const { status, text } = pages.answer(request, operator.pagesView(), 0);
  return `${status} ${text.trim()}`;
}

it("a member is ready from the end of its sync until it loses its quorum", () => {
  const world = new World(5);
  const [member, other] = new Cluster(world, { voters: 3, observers: 0 }).nodes;
  for (const node of [member, other]) node.storage.put("/data/initialize", "");
  member.start();
  world.runFor(5000, () => false);
  const seen = new Set([page(member, "ready")]);
  other.start();
  world.runFor(60_000, () => {
    seen.add(page(member, "ready"));
    assert.equal(page(member, "live"), "200 live: the server answers");
    return member.peer.server !== null;
  });
  assert.deepEqual(
    [...seen],
    [
      "503 not ready: the server has no quorum",
      "503 not ready: the server is agreeing on an epoch with its quorum",
      "503 not ready: the server is syncing",
      "200 ready: the server serves as follower",
    ],
  );
  other.crash();
  assert.ok(world.runFor(60_000, () => page(member, "ready").endsWith("has no quorum")));
});

it("a member in read-only mode is not ready", () => {
  assert.equal(readinessOf({ mode: "read-only", zabState: null, disk: null }).isGood, false);
});

function ensemble(settings = {}) {
  const world = new World(6);
  const { nodes } = new Cluster(world, { voters: 3, observers: 0, settings });
  for (const node of nodes) node.start();
  assert.ok(world.runFor(60_000, () => nodes.every(({ peer }) => peer.server !== null)));
  return { world, nodes };
}

it("each method that balancers use gets the true code", () => {
  const { world, nodes: [member, ...others] } = ensemble();
  const codes = () =>
    ["GET", "HEAD", "OPTIONS", "POST"].map((method) => page(member, "ready", method).slice(0, 3));
  assert.deepEqual(codes(), ["200", "200", "200", "200"]);
  for (const other of others) other.crash();
  world.runUntil(world.now + 10_000);
  assert.deepEqual(codes(), ["503", "503", "503", "503"]);
});

it("members with low disks stay ready, and warn", () => {
  const { world, nodes } = ensemble({ diskReserveSize: "1000000" });
  for (const node of nodes) node.health = { ...GOOD_DISK, capacity: 1 << 20 };
  world.runUntil(world.now + 30_000);
  for (const node of nodes) {
    assert.match(
      page(node, "ready"),
      /^200 ready: .*\nwarning: it has too little free disk space$/,
    );
  }
});

it("a member whose disk hangs or takes no new file is not ready", () => {
  const { world, nodes: [hung, closed] } = ensemble();
  hung.storage.hold();
  closed.health = { ...GOOD_DISK, refusesNewFiles: true };
  world.runUntil(world.now + 15_000);
  assert.match(page(hung, "ready"), /^503 .*cannot use its disk: a flush has not ended for 2.5 s/);
  assert.match(page(closed, "ready"), /^503 .*cannot write a new file in dataDir: .*permission/);
});

it("a member whose file system turns read-only is not ready at once", () => {
  const { nodes: [member], world } = ensemble();
  member.health = { ...GOOD_DISK, obstacle: "read-only" };
  let hasLooked = false;
  member.peer.store.lookForObstacle(() => hasLooked = true); // as the AdminServer does
  assert.ok(world.runFor(1, () => hasLooked));
  assert.equal(page(member, "ready"), "503 not ready: the server has a read-only disk");
});

it("a member whose files are missing is not ready, unless its disk is full", () => {
  const failures = [{ code: "files-missing", other: null, why: "gone" }];
  const lineWith = (disk) => readinessOf({ mode: "follower", zabState: null, disk, failures }).line;
  assert.equal(lineWith(null), "not ready: the server would lose data in a restart: gone\n");
  assert.match(lineWith("full"), /^ready: [^]*warning: gone/);
});
