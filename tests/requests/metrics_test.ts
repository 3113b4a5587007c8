// What a server counts about clients that go, and about txns that are not applied yet.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { type Counter, Metrics } from "../../lib/server/admin/metrics.ts";
import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import * as records from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { FakeServer, OPEN } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

function counting(options = {}) {
  const meters = new Metrics();
  const { prepare, ...rest } = { prepare: {}, ...options };
  const server = new FakeServer({
    instant: false,
    meters,
    prepare: { ...prepare, meters },
    ...rest,
  });
  const count = (name) => (meters.tally(name) as Counter).value;
  const create = (path) => (out) =>
    records.writeCreateRequest(out, { path, data: null, acl: OPEN, flags: 0 });
  return { server, count, create };
}

describe("a server", () => {
  it("counts replies to clients that left, and lost connections", () => {
    const { server, count, create } = counting();
    const client = server.connect();
    client.ask(OpCode.create, create("/a"));
    assert.equal(count("connection_drop_count"), 0);
    client.close();
    server.flush();
    assert.deepEqual([count("connection_drop_count"), count("stale_replies")], [1, 1]);
  });

  it("does not count a connection as lost if its session was closed", () => {
    const { server, count } = counting();
    const client = server.connect();
    client.ask(OpCode.closeSession, () => {});
    server.flush();
    assert.equal(client.isClosed, true);
    assert.deepEqual([count("connection_drop_count"), count("stale_replies")], [0, 0]);
  });

  it("counts changes of znodes from the proposal to the tree", () => {
    const { server, count, create } = counting();
    const client = server.connect();
    const before = count("outstanding_changes_queued");
    client.ask(OpCode.create, create("/a")); // changes the parent, too
    assert.equal(count("outstanding_changes_queued"), before + 2);
    assert.equal(count("outstanding_changes_removed"), before);
    server.flush();
    assert.equal(count("outstanding_changes_removed"), before + 2);
  });

  it("counts clients by whether they name the right ensemble", () => {
    const auth = { ...DEFAULT_AUTH, ensembleEnabled: true, ensembleAuthNames: ["ours"] };
    const { server, count } = counting({ server: { auth } });
    for (const name of ["ours", "theirs", ""]) {
      const packet = { type: 0, scheme: "ensemble", auth: new TextEncoder().encode(name) };
      server.connect().ask(OpCode.auth, (out) => records.writeAuthPacket(out, packet), -4);
    }
    const outcomes = ["success", "fail", "skip"].map((what) => count(`ensemble_auth_${what}`));
    assert.deepEqual(outcomes, [1, 1, 1]);
  });

  it("knows how many TTL nodes were created and removed", () => {
    const { server } = counting({ extendedTypes: true });
    const client = server.connect();
    client.ask(
      OpCode.createTTL,
      (out) =>
        records.writeCreateTTLRequest(out, {
          path: "/t",
          data: null,
          acl: OPEN,
          flags: 5,
          ttl: 9n,
        }),
    );
    server.flush();
    assert.deepEqual(server.tree.ttlCounts, { created: 1, removed: 0 });
    client.ask(
      OpCode.delete,
      (out) => records.writeDeleteRequest(out, { path: "/t", version: -1 }),
    );
    server.flush();
    assert.deepEqual(server.tree.ttlCounts, { created: 1, removed: 1 });
  });
});
