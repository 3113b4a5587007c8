// Who is served when: a turn is short whatever clients do, small requests pass large ones, and
// nobody starves. The test ends each turn, and counts work as the server estimates it.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { writeSetWatches } from "../../lib/codec/records/client.ts";
import { ALLOWANCES } from "../../lib/server/requests/turns.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  createFrame,
  getFrame,
  joined,
  PING,
  Reader,
  readers,
  readFrame,
  repeated,
  withChildren,
} from "../support/fakes/crowd.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { FakeClient, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { ManualTurns } from "../support/fakes/turns.ts";

const SMALL = getFrame("/small");
const LARGE = getFrame("/large");
const LIST = readFrame(OpCode.getChildren2, "/list");
const WATCHES = FakeClient.frame(-8, OpCode.setWatches, (out) =>
  writeSetWatches(out, {
    relativeZxid: 0n,
    dataWatches: [],
    existWatches: Array.from({ length: 300 }, (_, i) => `/${i}`.padEnd(100, "w")),
    childWatches: [],
  }));
const LOGIN = FakeClient.frame(-4, OpCode.auth, (out) => {
  out.int(0);
  for (const text of ["digest", "user:password"]) out.ustring(text);
});
const SET = FakeClient.frame(1, OpCode.setData, (out) => {
  for (const text of ["/small", "x"]) out.ustring(text);
  out.int(-1);
});

/** With `count` clients and a quiet one. From here on, only {@link turn} ends a turn. */
function stage(count, options) {
  const world = new FakeServer();
  world.connect().raw(joined([createFrame("/small", 100), createFrame("/large", 900_000)]));
  withChildren(world, "/list", 4000);
  const [quiet, ...noisy] = readers(world, 1 + count, options);
  world.turns.isAutomatic = false;
  return { world, quiet, noisy };
}

/** One pass of the event loop. Returns its work. */
function turn(world, arrive = () => {}) {
  const before = world.turns.total;
  arrive();
  world.server.flushTurn();
  world.turns.step();
  return world.turns.total - before;
}

const sumOf = (all) => all.reduce((sum, { count }) => sum + count, 0);

describe("a quiet client is answered in each turn, and turns stay short, beside", () => {
  for (
    const [name, clients, frame, each] of [
      ["one client that pipelines small reads", 1, SMALL, 5000],
      ["one that pipelines writes", 1, SET, 3000],
      ["one that pipelines long lists", 1, LIST, 50],
      ["one that pipelines large reads", 1, LARGE, 50],
      ["a herd of listers", 200, LIST, 1],
      ["a herd of readers", 200, LARGE, 1],
      ["a herd that pipelines", 50, SMALL, 300],
      ["a herd that restores its watches", 50, WATCHES, 1],
      ["one that logs in again and again", 1, LOGIN, 1000],
      [
        "a herd that counts a subtree",
        100,
        FakeClient.frame(1, OpCode.getAllChildrenNumber, (out) => out.ustring("/list")),
        2,
      ],
    ]
  ) {
    it(name, () => {
      const { world, quiet, noisy } = stage(clients);
      const first = turn(world, () => noisy.forEach((one) => one.says(repeated(frame, each))));
      assert.ok(first < 2 * ALLOWANCES.turn, `${first}`);
      let turns = 0;
      while (sumOf(noisy) < clients * each) {
        const before = sumOf(noisy);
        const work = turn(world, () => quiet.says(SMALL));
        assert.equal(quiet.count, ++turns);
        assert.ok(work < (clients === 1 ? 2.5 : 7) * ALLOWANCES.step, `${work}`);
        assert.ok(sumOf(noisy) > before || turns < 3, "the heavy work goes on");
      }
      assert.ok(turns > 5, `${turns}`);
      assert.ok(noisy.every(({ client }) => !client.isHeld && !client.isClosed));
    });
  }
});

describe("small requests that come when the turn has no time left", () => {
  it("are answered in their order, before a herd that came earlier", () => {
    const { world, noisy } = stage(900);
    const [herd, light] = [noisy.slice(0, 100), noisy.slice(100)];
    herd.forEach((one) => one.says(LARGE));
    light.forEach((one) => one.says(SMALL));
    world.server.flushTurn();
    const answered = sumOf(light);
    assert.ok(answered > 0 && answered < 400, `${answered}`);
    assert.equal(sumOf(light.slice(0, answered)), answered);
    for (let i = 0; i < 3; i++) turn(world);
    assert.deepEqual([sumOf(light), sumOf(herd) < 30], [800, true]);
  });

  it("leave heavy clients a share, also if they never end", () => {
    const { world, quiet: heavy, noisy } = stage(600);
    heavy.says(repeated(LARGE, 20));
    for (let turns = 0; heavy.count < 20; turns++) {
      assert.ok(turns < 10, "it starves");
      turn(world, () => noisy.forEach((one) => one.client.conn.isPaused || one.says(SMALL)));
    }
  });
});

describe("among heavy clients", () => {
  it("one that has used little does not wait behind those that have used much", () => {
    const { world, quiet, noisy } = stage(30);
    noisy.forEach((one) => one.says(repeated(LARGE, 40)));
    while (sumOf(noisy) < 300) turn(world);
    turn(world, () => quiet.says(LARGE));
    assert.equal(quiet.count, 1);
  });

  it("each gets about the same time, whatever the size of its requests", () => {
    const { world, noisy: [small, large] } = stage(2);
    small.says(repeated(SMALL, 40_000));
    large.says(repeated(LARGE, 200));
    while (large.count < 100) turn(world);
    const ratio = small.client.conn.flow.used / large.client.conn.flow.used;
    assert.ok(ratio > 1 / 2 && ratio < 2 && small.count > 10_000, `${ratio}, ${small.count}`);
  });

  it("one that has used much is not starved by ever new ones", () => {
    const { world, quiet: old, noisy } = stage(400);
    old.says(repeated(LARGE, 60));
    while (old.count < 50) turn(world);
    noisy.forEach((one) => one.says(LARGE));
    for (let ms = 0; old.count < 52; ms += 10) {
      assert.ok(ms < 300, "it starves");
      world.mono += 10;
      turn(world);
    }
    assert.ok(sumOf(noisy) < 200);
  });
});

describe("a client that waits for its turn", () => {
  it("keeps its session, although its pings are not read", () => {
    const { world, noisy } = stage(400, { timeoutMs: 4000 });
    noisy.forEach((one) => one.says(joined([LARGE, PING])));
    for (let seconds = 0; seconds < 30; seconds++) world.pass(1000);
    const waiting = noisy.filter(({ count }) => count === 0);
    assert.ok(waiting.length > 300 && waiting.every(({ client }) => !client.isClosed));
    world.turns.settle();
    assert.ok(waiting.every(({ frames }) => frames.join() === "1,-2"));
    world.pass(6000);
    assert.ok(noisy.every(({ client }) => client.isClosed), "then its time runs again");
  });

  it("gets all its replies if it has stopped sending, and is closed after them", () => {
    const { world, quiet } = stage(0);
    quiet.says(repeated(SMALL, 1000));
    assert.equal(world.server.ended(quiet.client.conn), false);
    world.turns.settle();
    assert.deepEqual([quiet.count, quiet.client.isClosed], [1000, true]);
  });

  it("may be a four-letter word, or a connect request", () => {
    const { world, noisy } = stage(600);
    noisy.forEach((one) => one.says(SMALL));
    const [probe, newcomer] = [world.dial(), world.dial()];
    world.turns.spend(ALLOWANCES.turn);
    world.server.bytes(probe.conn, new TextEncoder().encode("ruok"));
    assert.equal(world.server.ended(probe.conn), false);
    newcomer.connect(10_000);
    assert.deepEqual([probe.take().length, newcomer.sessionId], [0, 0n]);
    world.turns.settle();
    assert.deepEqual([new TextDecoder().decode(probe.take()), probe.isClosed], ["ruok\n", true]);
    assert.deepEqual([newcomer.welcome(), newcomer.isHeld], [true, false]);
  });

  it("costs nothing more after it has gone", () => {
    const { world, noisy } = stage(50);
    noisy.forEach((one) => one.says(joined([LARGE, SET])));
    noisy.forEach(({ client }) => client.close());
    const txns = world.log.length;
    world.turns.settle();
    assert.deepEqual([world.log.length, world.server.inspection.outstanding], [txns, 0]);
  });

  for (const turnsMeanwhile of [false, true]) {
    it(`goes on in the next role${turnsMeanwhile ? ", also if its turn came between both" : ""}`, () => {
      const learner = new FakeLearner();
      learner.leader.connect().raw(createFrame("/large", 900_000));
      const all = readers(learner, 20);
      learner.turns.isAutomatic = false;
      all.forEach((one) => one.says(joined([getFrame("/large", 1), getFrame("/", 2)])));
      learner.server.hold(learner.mono, 5000);
      const before = sumOf(all);
      learner.turns.flushes = false;
      if (turnsMeanwhile) learner.turns.settle();
      learner.turns.flushes = true;
      assert.equal(learner.server.changeRole(1n, { role: "follower" }, null), null);
      assert.deepEqual([before < 20, sumOf(all), learner.server.release().kept], [
        true,
        before,
        20,
      ]);
      learner.server.flushTurn();
      learner.turns.settle();
      assert.ok(all.every(({ frames, client }) => frames.join() === "1,2" && !client.isHeld));
    });
  }
});

for (
  const [name, read, creates] of [
    ["large reads", LARGE, () => [createFrame("/large", 900_000)]],
    ["lists of long names", LIST, () => [
      createFrame("/list"),
      ...Array.from({ length: 1000 }, (_, i) => createFrame(`/list/${i}`.padEnd(250, "x"))),
    ]],
  ]
) {
  describe(`${name} behind writes`, () => {
    it("are so few that a batch of commits forces little work, in the sum of all clients", () => {
      const world = new FakeServer({ instant: false });
      const first = new Reader(world);
      first.says(joined([createFrame("/small"), ...creates()]));
      while (first.client.conn.isWaiting) world.flush();
      const all = readers(world, 100);
      all.forEach((one) => one.says(repeated(joined([SET, read]), 5)));
      world.turns.settle();
      while (sumOf(all) < 1000) {
        const before = world.turns.total;
        world.standalone.durable(world.log.at(-1).header.zxid);
        assert.ok(
          world.turns.total - before < 2 * ALLOWANCES.turn,
          `${world.turns.total - before}`,
        );
        world.server.flushTurn();
        world.turns.settle();
      }
    });
  });
}

describe("the lanes", () => {
  function lanes() {
    const state = { mono: 0, order: [] };
    const turns = new ManualTurns(() => state.mono, () => state.order.push("|"));
    const task = (name, cost = 0, ms = 0) => () => {
      state.order.push(name);
      state.mono += ms;
      turns.spend(cost);
    };
    return { turns, task, order: () => state.order.splice(0).join("") };
  }

  it("run a task at once only in a young turn in which nothing waits", () => {
    const { turns, task, order } = lanes();
    for (const name of "abc") turns.run("handshakes", task(name, 5 * ALLOWANCES.step));
    turns.renew();
    turns.run("handshakes", task("d", 5 * ALLOWANCES.step));
    assert.equal(order(), "a");
    turns.settle();
    assert.equal(order(), "b|c|d|");
  });

  it("share the time evenly, so a page does not wait behind a wave of handshakes", () => {
    const { turns, task, order } = lanes();
    for (let i = 0; i < 100; i++) turns.later("handshakes", task("h", 2000));
    for (let i = 0; i < 10; i++) turns.step();
    order();
    for (let i = 0; i < 12; i++) turns.later("pages", task("p", 500));
    for (let i = 0; i < 8; i++) turns.step();
    assert.match(order().replaceAll("|", ""), /^(p{4}h){3}h*$/);
  });

  it("count the real time of a task that takes longer than it says", () => {
    const { turns, task, order } = lanes();
    for (const name of "abcd") turns.later("pages", task(name, 0, name < "c" ? 5 : 0));
    turns.settle();
    assert.equal(order(), "a|b|cd|");
  });

  it("do not keep a lane waiting for as long as the process was stalled in one of its tasks", () => {
    const { turns, task, order } = lanes();
    turns.later("pages", task("S", 0, 5000));
    turns.later("pages", task("p"));
    for (let i = 0; i < 200; i++) turns.later("handshakes", task("h", 2000));
    turns.settle();
    assert.match(order().replaceAll("|", ""), /^h?Sh{1,12}ph+$/);
  });

  it("renew a turn whose time is spent, although nothing waits", () => {
    const { turns } = lanes();
    turns.spend(ALLOWANCES.turn - 1);
    assert.deepEqual([turns.hasTime, turns.step()], [true, false]);
    turns.spend(1);
    assert.deepEqual([turns.hasTime, turns.step(), turns.hasTime], [false, true, true]);
  });
});
