// The one sum of the memory of clients: requests that arrive or are open, and replies that are unsent.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  createFrame,
  getFrame,
  joined,
  PING,
  pinnedBy,
  Reader,
  readers,
  readFrame,
  repeated,
  setFrame,
  withChildren,
} from "../support/fakes/crowd.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { endTurn, FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const LIMIT = 4 * MIB;
const SIZE = 300_000;
const WRITE = setFrame("/0", SIZE);

function stage({ znodes = 1, instant = true } = {}) {
  const limits = { inTransitBytes: LIMIT };
  const world = new FakeServer({ limits, instant, server: { slowRequestMs: 0 } });
  const quiet = new Reader(world);
  for (let i = 0; i < znodes; i++) quiet.client.raw(createFrame(`/${i}`, SIZE));
  world.flush();
  quiet.frames = [];
  return { world, quiet };
}

/** Leaves so little of the budget that the sum has hardly more than its fixed part. */
const fill = (world) =>
  world.limits.budgetBytes = world.tree.usedBytes + world.server.ownBytes + MIB;

function slowReaders(world, count, options) {
  const all = readers(world, count, options);
  for (const one of all) one.isFast = false;
  return all;
}

/** Lets time pass in steps of 100 ms. */
function run(world, ms, step) {
  for (let at = 0; at < ms; at += 100) {
    step(at);
    world.pass(100);
  }
}

const answered = (all) => all.filter(({ frames }) => frames.includes(1)).length;
const closed = (all) => all.filter(({ client }) => client.isClosed).length;
const sumOf = (all, count) => all.reduce((sum, one) => sum + count(one), 0);

describe("a client with megabytes of unread replies", () => {
  for (const first of [[], [setFrame("/", 1)]]) {
    it(`is read while it sends large writes${first.length > 0 ? ", also after a write" : ""}`, () => {
      const { world } = stage({ instant: false });
      const [one] = slowReaders(world, 1);
      one.writes(joined([...first, repeated(getFrame("/0"), 60), repeated(WRITE, 10)]));
      // Like kazoo, it reads nothing before it has sent everything.
      run(world, 1000, () => (one.pump(), world.flush()));
      assert.equal(one.unwritten, 0);
      run(world, 3000, () => (one.take(), world.flush()));
      assert.deepEqual([one.count, closed([one])], [first.length + 70, 0]);
    });
  }

  it("is also read beside a client that has made the memory tight", () => {
    const { world } = stage();
    const [deaf, one] = slowReaders(world, 2);
    world.connect().raw(createFrame("/copied", 30_000));
    fill(world);
    deaf.says(repeated(getFrame("/copied"), 1000));
    endTurn(world);
    one.writes(joined([repeated(getFrame("/0"), 20), WRITE]));
    run(world, 1000, () => one.pump());
    assert.equal(one.unwritten, 0);
  });

  it("is not read beyond the limit", () => {
    const { world } = stage();
    const [one] = slowReaders(world, 1);
    fill(world);
    one.writes(joined([repeated(getFrame("/0"), 20), repeated(WRITE, 40)]));
    run(world, 2000, () => one.pump());
    assert.ok(one.written < LIMIT && one.client.isHeld, `${one.written}`);
  });

  it("keeps its session by pings that are behind many requests, and loses it without them", () => {
    const { world } = stage();
    const [one] = slowReaders(world, 1, { timeoutMs: 4000 });
    one.writes(joined([repeated(getFrame("/0"), 20), WRITE]));
    run(world, 40_000, (at) => (at % 1000 === 0 && one.writes(PING), one.pump()));
    assert.equal(closed([one]), 0);
    run(world, 6000, () => {});
    assert.equal(closed([one]), 1);
  });

  it("keeps its session while it is not read, if it takes replies in rare steps", () => {
    const { world } = stage();
    const [one] = slowReaders(world, 1, { timeoutMs: 4000 });
    fill(world);
    one.writes(joined([repeated(getFrame("/0"), 20), repeated(WRITE, 40)]));
    run(world, 40_000, (at) => (one.pump(), at % 10_000 === 0 && one.take(500_000)));
    assert.deepEqual([one.client.isHeld, closed([one])], [true, 0]);
    run(world, 30_000, () => {});
    assert.equal(closed([one]), 1, "it has stopped taking them");
  });
});

describe("the buffers of TLS", () => {
  /** The bytes that the tree must leave to each of 40 writers, before and after most have waited. */
  function needed(isEncrypted) {
    const { world, quiet } = stage({ instant: false });
    const before = world.server.ownBytes;
    const each = () => (world.server.ownBytes - before) / 40;
    const all = readers(world, 40, { isEncrypted });
    const idle = each();
    fill(world);
    for (const one of all) one.writes(WRITE);
    run(world, 10_000, () => (all.forEach((one) => one.pump()), world.flush()));
    assert.deepEqual([answered(all), closed([...all, quiet])], [40, 0]);
    return { world, idle, full: each() };
  }

  it("count against the tree, and more so once a large request has waited", () => {
    const [plain, secure] = [needed(false), needed(true)];
    assert.equal(plain.full, plain.idle);
    assert.equal(secure.idle - plain.idle, 25_000);
    assert.ok(secure.full - plain.idle > 100_000, `${secure.full}`);
  });

  it("keep no client out, even if they exceed the budget", () => {
    const { world } = needed(true);
    assert.ok(world.tree.usedBytes + world.server.ownBytes > world.limits.budgetBytes);
    const late = new Reader(world, { isEncrypted: true });
    world.flush();
    late.client.raw(getFrame("/0"));
    assert.deepEqual([answered([late]), closed([late])], [1, 0]);
  });
});

describe("data that is lent from the tree", () => {
  function herd() {
    const { world, quiet } = stage({ znodes: 60 });
    const all = slowReaders(world, 60);
    fill(world);
    all.forEach((one, i) => (one.says(getFrame(`/${i}`)), endTurn(world)));
    return { world, quiet, all };
  }

  it("makes nobody wait, and costs no reader its connection", () => {
    const { world, quiet, all } = herd();
    quiet.client.raw(getFrame("/59"));
    assert.equal(quiet.count, 1);
    run(world, 10_000, () => {});
    assert.ok(all.every(({ client }) => client.queued > SIZE && !client.isClosed));
  });

  for (const [how, drop] of [["overwritten", (path) => setFrame(path, 1)], ["deleted", null]]) {
    it(`counts once it is ${how}`, () => {
      const { world, all } = herd();
      const writer = world.connect();
      const before = world.server.inspection.kept.unsent;
      for (const path of ["/0", "/1"]) drop === null ? writer.delete(path) : writer.raw(drop(path));
      assert.equal(Math.floor((world.server.inspection.kept.unsent - before) / SIZE), 2);
      for (const one of all) one.take();
      assert.equal(world.server.inspection.kept.unsent, 0);
    });
  }

  it("stays within the limit while a writer replaces it, and those lose nothing who still share it", () => {
    const { world, quiet, all } = herd();
    const [replaced, others] = [all.slice(0, 40), all.slice(40)];
    quiet.writes(joined(replaced.map((_, i) => setFrame(`/${i}`, SIZE))));
    run(world, 15_000, () => {
      quiet.pump();
      const dropped = pinnedBy(replaced.slice(0, quiet.count));
      assert.ok(dropped < 1.5 * LIMIT, `${dropped}`);
    });
    assert.deepEqual([quiet.count, closed(others)], [40, 0]);
  });
});

describe("a crowd of large writes", () => {
  it("waits in its sockets, keeps its sessions, and lets small requests pass", () => {
    const { world, quiet } = stage();
    const all = readers(world, 60, { timeoutMs: 4000 });
    fill(world);
    for (const one of all) one.writes(WRITE);
    for (let steps = 0; answered(all) < 60; steps++) {
      assert.ok(steps < 1000, "it is stuck");
      for (const one of all) one.count > 0 ? one.says(PING) : one.pump(40_000);
      const received = sumOf(all, (one) => one.count === 0 ? one.written : 0);
      assert.ok(received < LIMIT, `${received}`);
      quiet.client.raw(joined([getFrame("/0"), setFrame("/", 1000)]));
      assert.equal(quiet.count, 2 * (steps + 1));
      world.pass(100);
    }
    assert.deepEqual([closed(all), world.notes], [0, [
      "large requests and replies wait for memory",
    ]]);
  });

  it("does not wait while the budget has room", () => {
    const { world } = stage();
    const all = readers(world, 60);
    for (const one of all) one.writes(WRITE);
    run(world, 500, () => all.forEach((one) => one.pump(40_000)));
    assert.ok(all.every(({ written }) => written === 200_000));
  });

  it("is received fewer at a time once the buffers of its TLS have filled", () => {
    const receivedAtOnce = (isEncrypted) => {
      const { world } = stage();
      world.limits.budgetBytes = 16 * LIMIT;
      const all = readers(world, 300, { isEncrypted });
      for (const one of all) one.writes(WRITE);
      const counts = Array.from({ length: 60 }, () => {
        for (const one of all) one.pump(40_000);
        world.pass(10);
        return all.filter((one) => one.count === 0 && one.written > 200_000).length;
      });
      return Math.max(...counts.slice(40));
    };
    const [plain, secure] = [false, true].map(receivedAtOnce);
    assert.ok(secure > 0 && secure < plain / 2, `${secure} with TLS, ${plain} without`);
  });

  for (const size of [SIZE, 60_000]) {
    it(`of ${size} bytes counts at a follower until it is committed`, () => {
      const limits = { inTransitBytes: LIMIT };
      const learner = new FakeLearner("follower", { limits });
      const all = readers(learner, 60);
      learner.limits.budgetBytes = 0;
      for (const one of all) one.writes(setFrame("/", size));
      for (let rounds = 0; answered(all) < 60; rounds++) {
        assert.ok(rounds < 60, "it is stuck");
        for (let i = 0; i < 10; i++) all.forEach((one) => (one.pump(), endTurn(learner)));
        assert.ok(learner.sent.length * size < LIMIT / 2, `${learner.sent.length}`);
        learner.hear();
        learner.deliver();
      }
    });
  }

  it("is passed on no faster than a leader proposes, so that no ACK waits behind it", () => {
    const learner = new FakeLearner("follower", { limits: { proposedBytes: 3 * SIZE } });
    const all = readers(learner, 20);
    for (const one of all) one.writes(setFrame("/", SIZE));
    for (let rounds = 0; answered(all) < 20; rounds++) {
      assert.ok(rounds < 20, "it is stuck");
      for (let i = 0; i < 10; i++) all.forEach((one) => (one.pump(), endTurn(learner)));
      assert.ok(learner.sent.length <= 4, `${learner.sent.length}`);
      learner.hear();
      learner.leader.flush();
      learner.deliver();
    }
  });

  it("does not wait for ever for its own bytes, beside clients that never read", () => {
    const { world, quiet } = stage({ instant: false });
    quiet.says(createFrame("/copied", 30_000));
    const [deaf, all] = [slowReaders(world, 2), readers(world, 150)];
    fill(world);
    world.limits.budgetBytes += 24 * MIB;
    // Together, they stay just below the half that they may keep.
    for (const one of deaf) one.client.raw(repeated(getFrame("/copied"), 125));
    for (const one of all) one.says(setFrame("/0", 120_000));
    run(world, 5000, () => world.flush());
    assert.deepEqual([answered(all), closed(all)], [150, 0]);
  });

  it("loses no client while the disk hangs", () => {
    const { world } = stage({ instant: false });
    const all = readers(world, 30, { timeoutMs: 4000 });
    world.limits.proposedBytes = SIZE / 2;
    fill(world);
    for (const one of all) one.writes(WRITE);
    const step = (at) => all.forEach((one) => (at % 1000 === 0 && one.writes(PING), one.pump()));
    run(world, 40_000, step);
    run(world, 3000, (at) => (step(at), world.flush()));
    assert.deepEqual([answered(all), closed(all)], [30, 0]);
  });
});

describe("senders that stall within a large request", () => {
  function stalled(count, bytes) {
    const { world, quiet } = stage();
    const all = readers(world, count);
    fill(world);
    for (const one of all) one.writes(WRITE.subarray(0, bytes));
    run(world, 500, () => all.forEach((one) => one.pump()));
    return { world, quiet, all };
  }

  it("stay connected while nobody needs their room", () => {
    const { world, all } = stalled(3, 100);
    run(world, 15_000, () => {});
    assert.equal(closed(all), 0);
  });

  for (const bytes of [4, SIZE]) {
    it(`after ${bytes} bytes give their room to another write, and may go on later`, () => {
      const { world, quiet, all } = stalled(5, bytes);
      quiet.writes(WRITE);
      run(world, 200, () => quiet.pump());
      assert.equal(quiet.count, 1);
      for (const one of all) one.writes(WRITE.subarray(bytes));
      run(world, 1000, () => all.forEach((one) => one.pump()));
      assert.deepEqual([answered(all), closed(all)], [5, 0]);
    });
  }

  it("lose their connections if what they have sent is too much to keep", () => {
    const { world, quiet, all } = stalled(30, SIZE);
    quiet.writes(WRITE);
    run(world, 40_000, () => {
      for (const one of [quiet, ...all]) one.pump();
      const kept = sumOf(all, ({ client, written }) => client.isClosed ? 0 : written);
      assert.ok(kept < 1.5 * LIMIT, `${kept}`);
    });
    assert.equal(quiet.count, 1);
    assert.ok(world.notes.some((text) => /sends too slowly, and others need its/.test(text)));
  });
});

it("slow senders take turns with another write, and all of them get through", () => {
  const { world, quiet } = stage();
  const all = readers(world, 6);
  fill(world);
  for (const one of all) one.writes(WRITE);
  const trickle = () => all.forEach((one) => one.pump(2500)); // 12 s each, and never stalled
  run(world, 500, trickle);
  quiet.writes(WRITE);
  run(world, 4000, () => (trickle(), quiet.pump()));
  assert.deepEqual([quiet.count, answered(all)], [1, 0]);
  run(world, 25_000, trickle);
  assert.deepEqual([answered(all), closed(all)], [6, 0]);
});

describe("a seeded crowd with sizes, costs and stalls up to the extremes", () => {
  for (const isEncrypted of [false, true]) {
    for (const seed of [1, 2, 3]) {
      it(`gets its answers in order, within the limit: seed ${seed}${isEncrypted ? ", TLS" : ""}`, () => {
        let state = seed;
        const below = (count) => (state = state * 48271 % 0x7fffffff) % count;
        const pick = (all) => all[below(all.length)];
        const { world } = stage({ znodes: 4, instant: false });
        withChildren(world, "/list", 1500);
        const all = slowReaders(world, 24, { isEncrypted, timeoutMs: 20_000 });
        fill(world);
        world.limits.budgetBytes += 4 * MIB; // for the znodes to grow
        const request = (xid) =>
          pick([
            () => getFrame(`/${below(4)}`, xid),
            () => readFrame(OpCode.getChildren, "/list", false, xid),
            () => readFrame(OpCode.exists, "/".padEnd(pick([2, 3000, 40_000]), "x"), false, xid),
            () => setFrame(`/${below(4)}`, pick([0, 3000, 32_740, 32_768, SIZE, 1_048_000]), xid),
          ])();
        const plans = all.map((one, i) => {
          const xids = Array.from({ length: 1 + below(12) }, (_, at) => at + 1);
          const bytes = joined(xids.map(request));
          // Every fourth stalls: it stops sending somewhere, or never reads.
          const stalls = i % 4 === 0 ? pick(["sending", "reading"]) : null;
          one.writes(stalls === "sending" ? bytes.subarray(0, below(bytes.length)) : bytes);
          return { one, xids, stalls, rate: pick([30_000, 300_000, Infinity]) };
        });
        const sound = plans.filter(({ stalls }) => stalls === null);
        const repliesOf = ({ frames }) => frames.filter((xid) => xid > 0);
        for (let at = 0; sound.some(({ one, xids }) => repliesOf(one).length < xids.length); at++) {
          assert.ok(at < 5000, "it is stuck");
          for (const { one, stalls, rate } of plans) {
            if (at % 20 === 0 && stalls !== "sending") one.writes(PING);
            one.pump(rate);
            if (stalls !== "reading") one.take(rate);
          }
          if (below(4) === 0) world.flush();
          if (below(100) === 0) world.mono += 2000; // the server itself stalls
          world.pass(100);
          assert.equal(closed(sound.map(({ one }) => one)), 0, `${world.notes}`);
          const open = all.filter(({ client }) => !client.isClosed);
          const bytes = pinnedBy(open) + sumOf(open, ({ client }) => client.conn.frames.queue.size);
          assert.ok(bytes < world.tree.usedBytes + 4 * LIMIT, `${bytes}`);
        }
        for (const { one, xids } of sound) assert.deepEqual(repliesOf(one), xids);
      });
    }
  }
});
