// One turn that answers many clients with long replies, or sends them many events.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { endTurn, FakeClient, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const RECURSIVE = 1;

/** Runs `turn`, and returns the bytes that the clients got only at its end. */
function heldUntilEnd(world, turn) {
  const { server } = world;
  const flushTurn = server.flushTurn.bind(server);
  let held = 0;
  server.flushTurn = () => {
    const before = world.clients.reduce((sum, { got }) => sum + got, 0);
    flushTurn();
    held = Math.max(held, world.clients.reduce((sum, { got }) => sum + got, 0) - before);
  };
  turn();
  return held;
}

/** With `countsSharedOnce`, an array that several clients get counts only for the first. */
function crowded(count, countsSharedOnce = false) {
  const counted = new Set();
  const world = new FakeServer({ instant: true });
  world.clients = Array.from({ length: count }, () => {
    const client = world.connect();
    const send = client.send.bind(client);
    client.got = 0;
    client.send = (bytes) => {
      if (!counted.has(bytes)) client.got += bytes.length;
      if (countsSharedOnce) counted.add(bytes);
      return send(bytes);
    };
    return client;
  });
  return world;
}

describe("a turn with many megabytes", () => {
  it("of replies keeps only a few of them", () => {
    const world = crowded(40);
    world.connect().create("/state", "x".repeat(900_000));
    const read = FakeClient.frame(1, OpCode.getData, (out) => (out.ustring("/state"), out.byte(0)));
    const held = heldUntilEnd(world, () => {
      for (const { conn } of world.clients) world.server.bytes(conn, read.slice());
      endTurn(world);
    });
    assert.ok(held < 6 * MIB, `${held}`);
    const [first, ...others] = world.clients.map((client) => client.take());
    assert.ok(first.length > 900_000);
    for (const bytes of others) assert.deepEqual(bytes, first);
  });

  it("of events keeps only a few of them, and each client gets all in order", () => {
    const world = crowded(20, true);
    const owner = world.connect();
    const paths = Array.from({ length: 1000 }, (_, i) => `/${i}`.padEnd(1000, "e"));
    for (const path of paths) owner.create(path, "", 1);
    for (const client of world.clients) {
      client.call(OpCode.addWatch, (out) => (out.ustring("/"), out.int(RECURSIVE)));
    }
    const held = heldUntilEnd(world, () => owner.call(OpCode.closeSession, () => {}));
    assert.ok(held < 6 * MIB, `${held}`);
    const [first, ...others] = world.clients.map((client) =>
      new TextDecoder().decode(client.take())
    );
    assert.deepEqual(first.match(/\/\d+e+/g).sort(), paths.sort());
    for (const text of others) assert.ok(text === first);
  });

  it("of events that differ for each client keeps only a few of them", () => {
    const world = crowded(20);
    const owner = world.connect();
    world.clients.forEach((client, i) => {
      const parent = `/${i}`.padEnd(10_000, "e");
      owner.create(parent);
      for (let child = 0; child < 60; child++) owner.create(`${parent}/${child}`, "", 1);
      client.call(OpCode.addWatch, (out) => (out.ustring(parent), out.int(RECURSIVE)));
    });
    const held = heldUntilEnd(world, () => owner.call(OpCode.closeSession, () => {}));
    assert.ok(held < 6 * MIB, `${held}`);
    assert.ok(world.clients.every(({ got }) => got > 600_000));
  });
});
