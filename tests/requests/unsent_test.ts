// The sum of the bytes that sockets have not taken. The test counts the memory that they keep alive.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  createFrame,
  getFrame,
  PING,
  pinnedBy,
  readers,
  readFrame,
  repeated,
  setFrame,
  withChildren,
} from "../support/fakes/crowd.ts";
import { endTurn, FakeClient } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { LIMIT, run, SIZE, stage } from "./unsent_stage.ts";

const answered = (all) => all.filter(({ frames }) => frames.includes(1)).length;
const closed = (all) => all.filter(({ client }) => client.isClosed).length;

/** The log without the line that only tells of the wait. */
const troubles = ({ notes }) => notes.filter((text) => !text.endsWith("wait for memory"));

describe("a herd of slow readers", () => {
  it("of one znode costs its memory once, and nobody waits", () => {
    const { world, all, fill } = stage(200, {}, 1);
    fill();
    all.forEach((one) => one.says(getFrame("/0")));
    endTurn(world);
    assert.ok(all.every(({ client }) => client.queued > SIZE));
    assert.ok(pinnedBy(all) < 2 * SIZE, `${pinnedBy(all)}`);
  });

  it("of one list has it encoded once", () => {
    const { world, all } = stage(100, {}, 0);
    withChildren(world, "/list", 3000);
    all.forEach((one) => one.says(readFrame(OpCode.getChildren2, "/list")));
    endTurn(world);
    assert.ok(all.every(({ client }) => client.queued > SIZE));
    assert.ok(pinnedBy(all) < 2 * SIZE, `${pinnedBy(all)}`);
  });

  for (
    const [name, options, znodes, size, each, most] of [
      ["of different znodes", {}, 100, SIZE, 1, 1.3],
      ["that pipelines", {}, 100, SIZE, 3, 1.3],
      ["that pipelines replies of middle size", {}, 100, 30_000, 30, 2],
      ["with TLS", { isEncrypted: true }, 1, SIZE, 1, 1],
    ]
  ) {
    it(`${name} stays within the limit, keeps its sessions, and lets small replies pass`, () => {
      const { world, all, quiet, fill } = stage(100, { timeoutMs: 4000, ...options }, znodes, size);
      fill();
      all.forEach((one, i) => one.says(repeated(getFrame(`/${i % znodes}`), each)));
      endTurn(world);
      const isDone = ({ frames }) => frames.filter((xid) => xid === 1).length === each;
      let [peak, mostSockets] = [0, 0];
      while (!all.every(isDone)) {
        assert.equal(closed(all), 0);
        run(world, all, all, 1000, 100_000, () => {
          peak = Math.max(peak, pinnedBy(all));
          mostSockets = Math.max(mostSockets, all.filter((one) => one.client.queued > SIZE).length);
        });
        const before = quiet.count;
        quiet.client.raw(getFrame("/"));
        assert.equal(quiet.count, before + 1);
      }
      assert.ok(peak < most * LIMIT && mostSockets < 40, `${peak} bytes, ${mostSockets} sockets`);
      assert.deepEqual([troubles(world), world.server.inspection.outstanding], [[], 0]);
    });
  }

  it("is served in its order while it waits for memory", () => {
    const { world, all, fill } = stage(60);
    fill();
    all.forEach((one, i) => (one.says(getFrame(`/${i}`)), endTurn(world)));
    run(world, all, [], 2000, 1e6, () => {
      assert.equal(answered(all.slice(0, answered(all))), answered(all));
    });
    assert.equal(answered(all), 60);
  });

  it("does not keep the session of a client that falls silent while it waits for memory", () => {
    const { world, all, fill } = stage(200, {}, 200);
    const [silent, pinging, busy] = readers(world, 3, { timeoutMs: 4000 });
    fill();
    all.forEach((one, i) => (one.says(getFrame(`/${i}`)), endTurn(world)));
    for (const one of [silent, pinging, busy]) one.says(getFrame("/199"));
    silent.says(PING);
    busy.says(repeated(getFrame("/"), 2000));
    run(world, all, [...all, pinging], 8000, 100_000);
    const waiters = [silent, pinging, busy];
    assert.deepEqual([answered(waiters), busy.client.isHeld], [0, true]);
    assert.deepEqual(waiters.map(({ client }) => client.isClosed), [true, false, false]);
  });

  it("on a full network loses no client, although each gets little", () => {
    const { world, all, fill } = stage(200, {}, 200, 100_000);
    fill();
    world.limits.inTransitBytes = 12 * MIB;
    all.forEach((one, i) => one.says(getFrame(`/${i}`)));
    run(world, all, all, 20_000, 15_000);
    assert.deepEqual([answered(all), closed(all)], [200, 0]);
  });

  it("on a slow link loses no client and no session, although each socket takes bytes rarely", () => {
    const { world, all, fill } = stage(20, { timeoutMs: 4000 });
    fill();
    all.forEach((one, i) => one.says(getFrame(`/${i}`)));
    for (let second = 0; second < 60; second++) {
      run(world, [], all, 1000, 0);
      const sending = all.filter(({ frames, client }) => client.queued > 0 && !frames.includes(1));
      sending[second % sending.length]?.take(160_000);
    }
    assert.deepEqual([answered(all), closed(all)], [20, 0]);
  });

  it("loses no client for a stall of the server itself", () => {
    const { world, all, fill } = stage(40);
    fill();
    all.forEach((one, i) => one.says(getFrame(`/${i}`)));
    run(world, all, [], 500, 100_000);
    world.mono += 5000;
    world.pass(1);
    run(world, all, all, 10_000, 100_000);
    assert.deepEqual([answered(all), closed(all)], [40, 0]);
  });

  it("does not wait while the budget has room", () => {
    const { world, all } = stage(100);
    all.forEach((one, i) => one.says(getFrame(`/${i}`)));
    endTurn(world);
    assert.ok(all.every(({ client }) => client.queued > SIZE));
  });
});

describe("clients that never read", () => {
  it("stay connected while nobody needs their memory", () => {
    const { world, all, fill } = stage(12);
    fill();
    all.forEach((one, i) => one.says(getFrame(`/${i}`)));
    run(world, [], all, 15_000, 0);
    assert.equal(closed(all), 0);
  });

  for (const [name, rate] of [["nothing", 0], ["a trickle", 1000]]) {
    it(`and take ${name} lose their connections when others wait, but no more of them than needed`, () => {
      const { world, all, fill } = stage(36);
      fill();
      const [deaf, others] = [all.slice(0, 16), all.slice(16)];
      all.forEach((one, i) => (one.says(getFrame(`/${i}`)), endTurn(world)));
      const pass = (ms) =>
        run(world, others, all, ms, 1e6, () => deaf.map((d) => d.take(rate / 10)));
      pass(2900);
      assert.deepEqual([answered(others), closed(all)], [0, 0]);
      pass(2000);
      assert.deepEqual([answered(others), closed(others)], [20, 0]);
      assert.ok(closed(deaf) >= 8 && closed(deaf) < 12, `${closed(deaf)}`);
      assert.match(troubles(world)[0], /reads too slowly, and others need its memory/);
    });
  }

  it("are borne for longer, but not for ever, while large replies flow past them", () => {
    const { world, all, fill } = stage(16, { timeoutMs: 20_000 });
    fill();
    const [deaf, others] = [all.slice(0, 12), all.slice(12)];
    deaf.forEach((one, i) => one.says(getFrame(`/${i}`)));
    others.forEach((one, i) => one.says(repeated(getFrame(`/${12 + i}`), 1000)));
    const pass = (ms) => run(world, others, deaf, ms, 1e6, () => deaf.map((one) => one.take(1)));
    pass(25_000);
    assert.equal(closed(all), 0);
    pass(10_000);
    assert.deepEqual([closed(deaf) > 3, closed(others)], [true, 0]);
  });

  it("cannot fill the memory with watch events, and a watcher that reads gets all", () => {
    const { world, all, quiet, fill } = stage(20, {}, 0);
    const [reading, ...deaf] = all;
    for (const one of all) {
      one.says(FakeClient.frame(1, OpCode.addWatch, (out) => (out.ustring("/"), out.int(1))));
    }
    const path = `/${"e".repeat(50_000)}`;
    quiet.client.raw(createFrame(path));
    fill();
    const set = FakeClient.frame(1, OpCode.setData, (out) => {
      out.ustring(path);
      for (const value of [0, -1]) out.int(value);
    });
    world.limits.budgetBytes = world.tree.usedBytes + MIB;
    for (let i = 0; i < 200; i++) {
      quiet.client.raw(set);
      run(world, [reading], [], 100, 1e6);
      assert.ok(pinnedBy(all) < 3 * LIMIT, `${pinnedBy(all)}`);
    }
    assert.deepEqual([closed([reading]), reading.count, closed(deaf)], [0, 202, 19]);
  });
});

describe("the memory that is set aside for TLS", () => {
  it("does not loosen the limit for events after its clients have caught up", () => {
    const { world, all, quiet, fill } = stage(100, { isEncrypted: true }, 1);
    all.forEach((one) => one.says(getFrame("/0")));
    run(world, all, [], 500, 1e7);
    const [deaf] = all;
    deaf.says(FakeClient.frame(1, OpCode.addWatch, (out) => (out.ustring("/"), out.int(1))));
    const path = `/${"e".repeat(30_000)}`;
    quiet.client.raw(createFrame(path));
    quiet.client.raw(setFrame(path, 0)); // only its first change needs room
    fill();
    world.limits.budgetBytes = world.tree.usedBytes + MIB;
    for (let i = 0; i < 400; i++) quiet.client.raw(setFrame(path, 0));
    assert.equal(closed([deaf]), 1);
  });
});
