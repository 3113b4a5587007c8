// Clients that die in the middle of a large request: their sessions end on time, other writes do not
// wait for them, and live clients that wait beside them keep their sessions.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { DEFAULT_AUTH } from "../../lib/server/auth/mod.ts";
import { MIB } from "../../lib/base/memory.ts";
import { STALL } from "../../lib/server/requests/progress.ts";
import { createFrame, getFrame, PING, Reader, readers, setFrame } from "../support/fakes/crowd.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { defaultServerOptions } from "../support/fakes/options.ts";
import { endTurn, FakeServer, TICK } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

const LIMIT = 8 * MIB;
const STEP = 10;
const TIMEOUT = 20_000;
const throttle = { ...defaultServerOptions(DEFAULT_AUTH, TICK).throttle, maxClientCnxns: 0 };
const OPTIONS = { limits: { inTransitBytes: LIMIT }, server: { slowRequestMs: 0, throttle } };

/** A standalone server or a follower, and the server that counts its sessions. */
function stage(role = "standalone", options = OPTIONS) {
  const world = role === "standalone" ? new FakeServer(options) : new FakeLearner(role, options);
  const leader = world.leader ?? world;
  let now = 0;
  const step = () => {
    now += STEP;
    if (world !== leader) {
      world.mono += STEP;
      world.server.tick();
      const touched = now % (TICK / 2) === 0 ? world.server.touched() : [];
      for (const [id, ms] of touched) leader.tracker.touch(id, ms, leader.mono);
      world.hear();
    }
    leader.pass(STEP);
    if (world !== leader) world.deliver();
  };
  return {
    world,
    /** The sum has no more than its fixed part. */
    fill: () => world.limits.budgetBytes = 0,
    alive: (all) => all.filter(({ client }) => leader.tree.sessions.has(client.sessionId)).length,
    run(ms, each = () => {}) {
      for (let at = 0; at < ms; at += STEP) each(now), step();
    },
  };
}

const closed = (all) => all.filter(({ client }) => client.isClosed).length;
const answers = ({ frames }) => frames.filter((xid) => xid === 1).length;
const receivedBy = (all) => all.reduce((sum, { client }) => sum + client.conn.frames.queue.size, 0);

/** A live client pings behind whatever it has written. */
function live(one, now, bytes = Infinity) {
  if (now % 1000 === 0) one.writes(PING);
  one.pump(bytes);
}

// The model is a server that reads everything at once: a silent client's session ends after its
// timeout, rounded up to a tick, and no other client notices. Ours may differ in one point. If the
// bytes of the dead do not fit, it must see them stall before it drops them.
describe("a seeded crowd that dies within large writes", () => {
  for (let seed = 1; seed <= 80; seed++) {
    let state = seed * 7919;
    const below = (count) => (state = state * 48271 % 0x7fffffff) % count;
    const pick = (all) => all[below(all.length)];
    const role = pick(["standalone", "follower"]);
    const [isEncrypted, isFull] = [below(2) === 0, below(4) > 0];
    const count = pick([3, 20, 100, 300]);
    const length = pick([40_000, 300_000, 1_000_000]);
    const most = Math.min(length, pick([4, 20_000, 100_000, length, length]), 60e6 / count);
    const title = `seed ${seed}: ${count} send up to ${most} of ${length} bytes to a ${role}` +
      `${isFull ? " that is full" : ""}${isEncrypted ? ", with TLS" : ""}`;

    it(title, () => {
      const { world, fill, alive, run } = stage(role);
      const dead = readers(world, count, { isEncrypted, timeoutMs: TIMEOUT });
      const sound = readers(world, 2, { isEncrypted, timeoutMs: 4000 });
      if (isFull) fill();
      const write = setFrame("/none", length);
      for (const one of dead) one.writes(write.subarray(0, most - below(Math.ceil(most / 2))));
      const sent = dead.reduce((sum, one) => sum + one.unwritten, 0);
      const writes = [setFrame("/none", 50_000), setFrame("/none", 900_000)];
      const [asked, askedAt] = [[0, 0], [0, 0]];
      let longest = 0;
      const each = (now) => {
        for (const one of dead) one.pump(now === 0 ? 16 * 1024 : Infinity);
        sound.forEach((one, i) => {
          if (answers(one) < asked[i]) longest = Math.max(longest, now - askedAt[i]);
          else if (now % 2000 === 0) one.writes(writes[i]), asked[i] += 1, askedAt[i] = now;
          live(one, now);
        });
        const bytes = receivedBy([...dead, ...sound]);
        if (isFull) assert.ok(bytes < LIMIT + count * 16 * 1024, `${bytes} bytes`);
      };
      run(TIMEOUT - STEP, each);
      assert.equal(alive(dead), count, "no session ends early");
      run(2 * TICK, each);
      assert.deepEqual([alive(dead), alive(sound), closed(sound)], [0, 2, 0]);
      // Three senders have room at once, and each is found silent in two looks.
      const fits = !isFull || sent <= LIMIT / 2;
      const allowed = isFull && most > 16 * 1024 ? 100 + 10 * count : 100;
      assert.ok(longest <= allowed + (fits ? 0 : STALL + sent / 10_000), `it waited ${longest} ms`);
    });
  }
});

describe("a client whose large write waits for readers that have filled the memory", () => {
  function blocked(role) {
    const limits = { inTransitBytes: LIMIT, sharedFromBytes: Infinity };
    const { world, fill, alive, run } = stage(role, { ...OPTIONS, limits });
    const slow = readers(world, 40, { timeoutMs: 20_000 });
    const [dead, living] = [0, 1].map(() => readers(world, 2, { timeoutMs: 4000 }));
    slow[0].says(createFrame("/large", 900_000));
    run(100);
    fill();
    for (const one of slow) one.isFast = false, one.says(getFrame("/large")), endTurn(world);
    const wait = (ms) =>
      run(ms, (now) => {
        for (const one of slow) one.take(300), live(one, now);
        for (const one of dead) one.pump();
        for (const one of living) live(one, now);
      });
    return { dead, living, alive, wait };
  }

  for (const role of ["standalone", "follower"]) {
    for (const [what, cut] of [["all", Infinity], ["a part", 200_000], ["the length", 4]]) {
      it(`loses its session on time if it dies after ${what} of it: ${role}`, () => {
        const { dead, living, alive, wait } = blocked(role);
        const write = setFrame("/none", 400_000);
        for (const one of living) one.writes(write);
        for (const one of dead) one.writes(write.subarray(0, cut));
        wait(4000 + 2 * TICK);
        assert.equal(alive(dead), 0);
        wait(10_000);
        assert.deepEqual([living.map(answers), alive(living), closed(living)], [[0, 0], 2, 0]);
      });
    }

    it(`keeps its session if there is no room to receive it: ${role}`, () => {
      const { dead, living, alive, wait } = blocked(role);
      living.push(...dead.splice(0));
      for (const one of living) one.writes(setFrame("/none", 1_000_000));
      wait(2500);
      assert.ok(living.some(({ client }) => client.isHeld));
      wait(10_000);
      assert.deepEqual([alive(living), closed(living)], [4, 0]);
    });
  }
});

describe("live senders", () => {
  const WRITE = setFrame("/none", 900_000);

  for (const role of ["standalone", "follower"]) {
    it(`keep their sessions through a wait and an upload that outlast them together: ${role}`, () => {
      const { world, fill, alive, run } = stage(role);
      const all = readers(world, 30, { timeoutMs: 4000 });
      fill();
      for (const one of all) one.writes(WRITE);
      run(35_000, (now) => all.forEach((one) => live(one, now, now === 0 ? 20_000 : 3000)));
      assert.deepEqual([all.map(answers), alive(all), closed(all)], [all.map(() => 1), 30, 0]);
    });
  }

  it("that pause go on before others begin, so their bytes do not pile up", () => {
    const { world, fill, run } = stage();
    const all = readers(world, 60);
    fill();
    for (const one of all) one.writes(WRITE);
    const pump = (now) => (one, i) => (now / STEP + i) % 4 === 0 && one.pump(now < 40 ? 2e4 : 3e5);
    let begun = 0;
    run(6000, (now) => {
      all.forEach(pump(now));
      const sending = all.filter((one) => one.written > 100_000 && one.unwritten > 0);
      begun = Math.max(begun, sending.length);
    });
    assert.deepEqual(all.map(answers), all.map(() => 1));
    assert.ok(begun <= 3 * 4, `${begun}: three have room at once, and each pauses for three steps`);
  });

  it("with short pauses leave no more bytes than a full tree has room for", () => {
    const { world, run } = stage();
    const all = readers(world, 200);
    world.limits.budgetBytes = 64 * MIB;
    for (const one of all) one.writes(WRITE);
    run(2000, (now) => {
      if (now % 100 === 0) all.forEach((one) => one.pump(now === 0 ? 20_000 : 60_000));
      assert.ok(world.server.inspection.kept.stopped <= LIMIT / 2);
    });
  });

  it("lose no connection when their network stands still for two seconds", () => {
    const { world, fill, run } = stage();
    const all = readers(world, 60);
    fill();
    for (const one of all) one.writes(WRITE.subarray(0, 500_000));
    run(2000, () => all.forEach((one) => one.pump()));
    for (const one of all) one.writes(WRITE.subarray(500_000));
    run(3000, (now) => all.forEach((one) => live(one, now)));
    assert.deepEqual([all.map(answers), closed(all)], [all.map(() => 1), 0]);
  });

  it("have their full time again after an outage of others", () => {
    const { world, fill, run } = stage();
    const [dead, all] = [readers(world, 30), readers(world, 30)];
    fill();
    for (const one of dead) one.writes(WRITE.subarray(0, 500_000));
    run(6000, () => dead.forEach((one) => one.pump()));
    assert.ok(closed(dead) > 0);
    for (const one of all) one.writes(WRITE.subarray(0, 500_000));
    run(2000, () => all.forEach((one) => one.pump()));
    assert.equal(closed(all), 0);
  });
});

describe("senders that trickle", () => {
  for (
    const [sent, everyMs, allowed] of [[4, 10, 100], [20_000, 100, 1000], [100_000, 1000, 5000]]
  ) {
    it(`a byte in ${everyMs} ms after ${sent} delay a write by ${allowed} ms at most`, () => {
      const { world, fill, alive, run } = stage();
      const [all, sound] = [readers(world, 100), new Reader(world)];
      const write = setFrame("/none", 900_000);
      fill();
      for (const one of all) one.writes(write.subarray(0, sent));
      const each = (now) => {
        for (const one of all) now % everyMs === 0 && one.writes(new Uint8Array(1)), one.pump();
        live(sound, now);
      };
      run(STEP, each);
      sound.writes(write);
      run(allowed, each);
      assert.deepEqual([answers(sound), alive([sound])], [1, 1]);
    });
  }
});
