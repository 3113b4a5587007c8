// Orders to a standalone server in the process of the test, and what clients notice of them.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { after, before, describe, it } from "node:test";
import { SpaceWatch } from "../../lib/server/store/space_watch.ts";
import { client, connect, OpCode, OPEN_ACL, startServer } from "../../mod.ts";
import { clientOf } from "./testbed_client.ts";
import { unbroken, until } from "../support/until.ts";

const EPHEMERAL = 1;
const bytes = (text) => new TextEncoder().encode(text);

describe("a standalone server", () => {
  let server;
  before(async () => void (server = await startServer()));
  after(() => server.stop());

  it("shows who is connected", async () => {
    const { zk } = clientOf(server, { timeoutMs: 12_000 });
    await zk.connected();
    const { leader, members, sessions, connections } = server.state();
    assert.equal(leader, 1);
    assert.deepEqual(members, [{
      member: 1,
      connectString: server.connectString,
      role: "standalone",
      isDiskFull: false,
      slowMs: 0,
    }]);
    const session = `0x${BigInt.asUintN(64, zk.sessionId).toString(16)}`;
    const [{ client }] = connections;
    assert.deepEqual(sessions, [{ session, timeoutMs: 12_000, member: 1, client }]);
    assert.deepEqual(connections, [{ client, member: 1, session }]);
    await zk.close();
    assert.deepEqual(server.state().sessions, []);
  });

  it("expires a session, with its ephemeral nodes", async () => {
    const { zk, states } = clientOf(server);
    await zk.create("/worker", null, EPHEMERAL);
    const { done, sessions } = await server.expire(zk.sessionId);
    assert.match(done, /has expired/);
    assert.deepEqual(sessions, []);
    await until(() => states.at(-1) === "expired", "the client knows");
    const other = connect(server.connectString);
    assert.equal(await other.exists("/worker"), null);
    await other.close();
  });

  it("cuts one client, whose session survives", async () => {
    const [cut, spared] = [clientOf(server), clientOf(server)];
    await cut.zk.create("/cut", null, EPHEMERAL);
    await spared.zk.connected();
    const { done } = await server.cut({ session: cut.zk.sessionId });
    assert.equal(done, "1 connection was cut");
    await until(() => cut.states.includes("disconnected"), "the client knows");
    assert.notEqual(await unbroken(() => cut.zk.exists("/cut")), null);
    assert.equal(cut.states.at(-1), "connected");
    assert.deepEqual(spared.states, ["connecting", "connected"]);
    await Promise.all([cut.zk.close(), spared.zk.close()]);
  });

  it("answers slowly, in order, and fast again at once", async () => {
    const { zk } = clientOf(server);
    await zk.create("/slow", bytes("0"));
    await server.slow(300);
    const began = performance.now();
    const answers = [];
    await Promise.all([1, 2, 3].map(async (n) => {
      await zk.set("/slow", bytes(`${n}`));
      answers.push(n);
    }));
    assert.ok(performance.now() - began >= 299);
    assert.deepEqual(answers, [1, 2, 3]);
    await server.slow(60_000);
    const read = zk.get("/slow");
    await server.slow(0);
    assert.deepEqual((await read).data, bytes("3"));
    await zk.close();
  });

  it("moves time forward: empty containers and silent sessions end, connected ones do not", async () => {
    const { zk, states } = clientOf(server, { timeoutMs: 5000 });
    const { zk: dead } = clientOf(server, { timeoutMs: 5000 });
    await dead.create("/dead", null, EPHEMERAL);
    const container = { path: "/container", data: null, acl: [...OPEN_ACL], flags: 4 };
    await zk.ask(
      OpCode.createContainer,
      "/container",
      (out) => client.writeCreateRequest(out, container),
    );
    await zk.create("/container/child");
    await zk.delete("/container/child");
    dead.abandon();
    await until(() => server.state().connections.length === 1, "the dead client is gone");
    const before = Date.now();
    const { aheadMs } = await server.forward(120_000);
    assert.equal(aheadMs, 120_000);
    await until(() => server.peer.tree.get("/container") === undefined, "the container is gone");
    assert.equal(await zk.exists("/dead"), null);
    assert.deepEqual(states, ["connecting", "connected"]);
    await zk.create("/late");
    assert.ok(Number((await zk.exists("/late")).ctime) >= before + 120_000);
    await zk.close();
  });

  it("has a full disk, and room again", async () => {
    const { zk } = clientOf(server);
    const { members } = await server.fillDisk();
    assert.equal(members[0].isDiskFull, true);
    await assert.rejects(zk.create("/big"), /SYSTEMERROR/);
    await server.heal();
    await zk.create("/big");
    await zk.close();
  });

  it("looks at its disk within a second of that order, however roomy it was", async (t) => {
    const distrust = t.mock.method(SpaceWatch.prototype, "distrust");
    await server.fillDisk();
    await server.heal();
    assert.equal(distrust.mock.callCount(), 1);
    distrust.mock.restore();
  });

  it("stops, and starts at the same address with its data", async () => {
    const { zk } = clientOf(server);
    await zk.create("/kept");
    const { port } = server;
    const { leader, members } = await server.stopMember();
    assert.equal(leader, null);
    assert.equal(members[0].role, "stopped");
    await assert.rejects(server.expire(zk.sessionId), /without a leader no session can expire/);
    await assert.rejects(server.loseLeader(), /there is no leader to lose; send heal first/);
    assert.equal((await server.startMember()).leader, 1);
    assert.equal(server.port, port);
    assert.notEqual(await unbroken(() => zk.exists("/kept")), null);
    await server.restartMember();
    assert.notEqual(await unbroken(() => zk.exists("/kept")), null);
    await zk.close();
  });

  it("says why it cannot start again", async () => {
    await server.stopMember();
    const other = await startServer({ clientPort: server.port });
    await assert.rejects(server.startMember(), /member 1 cannot start: .*in use/);
    await other.stop();
    assert.equal((await server.heal()).leader, 1);
  });

  it("says what is wrong with an order", async () => {
    await until(() => server.state().connections.length === 0, "earlier clients are gone");
    await assert.rejects(server.goReadOnly(), /never becomes read-only; start an ensemble/);
    await assert.rejects(server.expire("worker"), /worker is not a session id; write it as/);
    await assert.rejects(server.expire(5n), /there is no session 0x5; no client has a session/);
    await assert.rejects(server.cut({ client: "127.0.0.1:1" }), /no client is connected/);
    await assert.rejects(server.slow(-1), /ms is -1; it must be a whole number/);
    await assert.rejects(server.forward(0.5), /ms is 0.5/);
    await assert.rejects(server.stopMember(2), /there is no member 2; the only one is 1/);
  });
});

it("a testbed that has ended refuses orders and has no folder", async () => {
  const server = await startServer();
  const { dataDir } = server.peer.config;
  const expected = assert.rejects(server.forward(3_600_000), /the testbed has ended/);
  await server.stop();
  await server.ended;
  await expected;
  assert.equal(existsSync(dataDir), false);
  await assert.rejects(server.heal(), /the testbed has ended; start another/);
});

it("a slow server that stops sends its last answers at once", async () => {
  const server = await startServer();
  const { zk, states } = clientOf(server);
  await zk.connected();
  await server.slow(3_000_000);
  const read = zk.exists("/");
  await until(() => server.peer.server.inspection.received > 1, "the request has arrived");
  await server.stop();
  assert.notEqual(await read, null);
  await until(() => states.includes("disconnected"), "the connection is closed");
  zk.abandon();
});
