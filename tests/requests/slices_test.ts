// Work that grows with the number of clients or znodes takes several turns, and is complete.

import assert from "node:assert/strict";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { FakeServer, OPEN } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const crowd = (world, count) =>
  Array.from({ length: count }, (_, i) => {
    const client = world.dial(`10.0.${i >> 8}.${i & 255}`);
    client.connect(10_000);
    return client;
  });

/** Wakes the server when it asks for that. */
const wake = (world) => world.pass(Math.max(1, world.server.deadline - world.mono));

it("an event for many watchers lets replies pass, but no reply of its own connection", () => {
  const world = new FakeServer();
  const [writer, ...watchers] = crowd(world, 3000);
  for (const watcher of watchers) watcher.read(OpCode.exists, "/a", true);
  world.turns.isAutomatic = false;
  assert.equal(writer.create("/a"), 0);
  const [asking, closing] = watchers.splice(-2);
  assert.deepEqual(asking.replies(), []);
  asking.ask(OpCode.exists, (out) => (out.ustring("/a"), out.boolean(false)));
  assert.deepEqual(asking.replies().map(({ kind }) => kind), ["event", "reply"]);
  closing.raw(new Uint8Array(4)); // an empty frame costs the connection
  assert.deepEqual([closing.isClosed, closing.replies().length], [true, 1]);
  world.turns.settle();
  assert.ok(watchers.every((watcher) => watcher.replies().length === 1));
});

it("sessions that expire in one tick end in slices", () => {
  const world = new FakeServer();
  const clients = crowd(world, 1000);
  while (world.tree.sessions.size === 1000) wake(world);
  const began = world.mono;
  assert.equal(world.tree.sessions.size, 750);
  while (world.tree.sessions.size > 0) wake(world);
  assert.ok(world.mono - began < 100);
  assert.ok(clients.every(({ isClosed }) => isClosed));
});

it("a quiet server frees the watches of an ended connection soon", () => {
  const world = new FakeServer();
  const [staying, leaving] = crowd(world, 2);
  const { data } = world.tree.watches;
  staying.read(OpCode.exists, "/", true);
  for (let i = 0; i < 30_000; i++) data.add(`/${i}`, leaving.conn, 1);
  leaving.close();
  const began = world.mono;
  while (data.pathCount > 1) wake(world);
  assert.ok(world.mono - began < 100);
});

it("the reaper reaches a container behind more than one slice of others", () => {
  const world = new FakeServer({ server: { reapIntervalMs: 1000 } });
  const client = world.connect();
  for (let i = 0; i <= 10_010; i++) client.create(`/c${i}`, "", 4, OPEN, OpCode.createContainer);
  client.create("/c10010/child");
  client.delete("/c10010/child");
  world.pass(1000);
  assert.ok(world.tree.get("/c10010"));
  client.delete("/c10000"); // where the round has paused
  world.pass(1);
  assert.equal(world.tree.get("/c10010"), undefined);
  assert.equal([...world.tree.containers()].length, 10_009);
});

it("a long reply stays as it is while its socket keeps it", () => {
  const client = Object.assign(new FakeServer().connect(), { releasesBytes: true });
  for (const letter of "ab") client.create(`/${letter}`, letter.repeat(50_000));
  const send = client.send.bind(client);
  client.send = (bytes) => (client.queued += bytes.length, send(bytes));
  for (const letter of "ab") {
    client.ask(OpCode.getData, (out) => (out.ustring(`/${letter}`), out.boolean(false)));
  }
  assert.deepEqual(client.replies().map(({ body }) => body.record.data[0]), [97, 98]);
});

it("the pieces of a long reply leave together, because only the last says that none follows", () => {
  const client = new FakeServer().connect();
  client.create("/a", "a".repeat(500_000));
  const [send, hasMore] = [client.send.bind(client), []];
  client.send = (bytes, more) => (hasMore.push(more), send(bytes));
  client.ask(OpCode.getData, (out) => (out.ustring("/a"), out.boolean(false)));
  assert.equal(client.replies()[0].body.record.data.length, 500_000);
  assert.deepEqual(hasMore, [true, true, false]);
});
