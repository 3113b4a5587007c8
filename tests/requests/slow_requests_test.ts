// The log lines about slow requests and about long lists of children.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { writeSetDataRequest } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

function clientAt(server, host) {
  const client = server.dial(host);
  client.connect(20_000);
  server.flush();
  client.welcome();
  return client;
}

const set = (client, path = "/zookeeper") =>
  client.ask(OpCode.setData, (out) => writeSetDataRequest(out, { path, data: null, version: -1 }));
const read = (client, op, path) => client.ask(op, (out) => (out.ustring(path), out.boolean(false)));

const lines = ({ notes, details }) =>
  notes.map((text, i) => {
    const { session: _, hint: __, ...rest } = details[i];
    return `${text}: ${Object.entries(rest).map((pair) => pair.join("=")).join(" ")}`;
  });

/** Two clients, and a list of 48 KB whose answer takes `ms`. */
function withSlowList(ms) {
  const server = new FakeServer();
  const [lister, other] = ["10.0.0.1", "10.0.0.2"].map((host) => clientAt(server, host));
  lister.create("/big");
  for (let i = 0; i < 400; i++) lister.create(`/big/${"x".repeat(106)}`, "", 2);
  const write = server.tree.writeChildren.bind(server.tree);
  server.tree.writeChildren = (...args) => (server.mono += ms, write(...args));
  return { server, lister, other };
}

describe("the log of slow requests", () => {
  it("names a write that waited for the disk, and the read behind it", () => {
    const server = new FakeServer({ instant: false });
    const client = clientAt(server, "10.0.0.1");
    set(client);
    read(client, OpCode.exists, "/none");
    server.mono += 300;
    server.flush();
    assert.deepEqual(lines(server), [
      "slow request: it waited for the disk: ms=300 client=10.0.0.1 op=setData path=/zookeeper bytes=114",
      "slow request: it waited behind earlier requests of its session: ms=300 client=10.0.0.1 " +
      "op=exists path=/none bytes=34",
    ]);
  });

  it("names the leader on a follower", () => {
    const learner = new FakeLearner();
    set(learner.connect());
    learner.mono += 300;
    learner.hear();
    learner.deliver();
    assert.deepEqual(learner.notes, ["slow request: it waited for the leader"]);
  });

  it("names a long answer, and the client that waited behind it", () => {
    const { server, lister, other } = withSlowList(400);
    read(lister, OpCode.getChildren, "/big");
    read(other, OpCode.exists, "/big");
    read(other, OpCode.exists, "/");
    assert.deepEqual(lines(server), [
      "slow request: it waited for its own answers to be built: ms=400 client=10.0.0.1 " +
      "op=getChildren path=/big bytes=48037",
      "slow request: it waited behind other clients: ms=400 client=10.0.0.2 op=exists path=/big " +
      "bytes=101 behind=10.0.0.1 getChildren /big",
    ]);
  });

  it("does not take a request that came long after that answer for slow", () => {
    const { server, lister, other } = withSlowList(400);
    read(lister, OpCode.getChildren, "/big");
    server.mono += 1000;
    read(other, OpCode.exists, "/big");
    assert.equal(server.notes.length, 1);
  });

  it("names the reply that a client was slow to take", () => {
    const { server, lister } = withSlowList(0);
    lister.queued = 2 << 20;
    read(lister, OpCode.getChildren, "/big");
    read(lister, OpCode.exists, "/big");
    server.mono += 900;
    lister.queued = 0;
    server.server.drained(lister.conn);
    assert.deepEqual(lines(server), [
      "slow request: it waited for its socket: ms=900 client=10.0.0.1 op=getChildren path=/big bytes=48037",
    ]);
  });

  it("names a cheap read too, if its reply waits for the socket", () => {
    const server = new FakeServer();
    const client = clientAt(server, "10.0.0.1");
    client.queued = 2 << 20;
    read(client, OpCode.exists, "/none");
    server.mono += 900;
    client.queued = 0;
    server.server.drained(client.conn);
    assert.deepEqual(lines(server), [
      "slow request: it waited for its socket: ms=900 client=10.0.0.1 op=exists path=/none bytes=34",
    ]);
  });

  for (const [slowRequestMs, waited] of [[250, 249], [0, 5000]]) {
    it(`is silent about ${waited} ms with a threshold of ${slowRequestMs}`, () => {
      const server = new FakeServer({ instant: false, server: { slowRequestMs } });
      set(clientAt(server, "10.0.0.1"));
      server.mono += waited;
      server.flush();
      assert.deepEqual(server.notes, []);
    });
  }

  it("has ten lines in ten seconds, one for each client, and then counts the others", () => {
    const server = new FakeServer({ instant: false, server: { countsUsage: false } });
    const clients = Array.from({ length: 30 }, (_, i) => clientAt(server, `10.0.0.${i}`));
    for (const ms of [300, 10_000]) {
      for (const client of clients) for (let i = 0; i < 5; i++) set(client);
      server.mono += ms;
      server.flush();
    }
    const [first, second] = [server.details.slice(0, 10), server.details.slice(10)];
    assert.deepEqual([new Set(first.map(({ client }) => client)).size, second.length], [10, 10]);
    assert.deepEqual([first[1].omitted, second[0].omitted], [4, 4 + 20 * 5]);
  });
});

describe("the warning about a long list of children", () => {
  /** Each child needs 200 bytes of the list. */
  function grow(client, count) {
    for (let i = 0; i < count; i++) client.create(`/queue/${"x".repeat(186)}`, "", 2);
  }

  it("comes while it grows and still fits, once, and again when it no longer does", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.create("/queue");
    grow(client, 3600);
    client.read(OpCode.getChildren, "/queue");
    assert.deepEqual(server.notes, []);
    grow(client, 700);
    client.read(OpCode.getChildren, "/queue");
    grow(client, 943);
    assert.deepEqual(lines(server), [
      "a list of children nears the 1 MiB that Java clients accept: path=/queue children=3712 bytes=742404",
      "a list of children exceeds the 1 MiB that Java clients accept: path=/queue children=5243 " +
      "bytes=1048600",
    ]);
  });

  it("names the client that asks for a list that is too long", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.create("/queue");
    for (let i = 0; i < 11; i++) client.create(`/queue/${"x".repeat(99_986)}`, "", 2);
    client.read(OpCode.getChildren, "/queue");
    assert.match(lines(server).join(), /exceeds .* children=11 bytes=1100004 client=127.0.0.1$/);
  });

  it("does not come for one long name among short ones", () => {
    const server = new FakeServer();
    const client = server.connect();
    client.create("/queue");
    for (let i = 1; i <= 64; i++) client.create(`/queue/${i < 64 ? i : "x".repeat(20_000)}`);
    assert.deepEqual(server.notes, []);
  });
});
