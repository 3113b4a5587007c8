// Watchers share the bytes of long runs of events. Each still gets exactly its own events, in order.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { writeCreateRequest } from "../../lib/codec/records/client.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { createFrame, getFrame, joined, pinnedBy, readers } from "../support/fakes/crowd.ts";
import { endTurn, FakeClient, FakeServer, OPEN } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";
import { Seeded } from "../support/generate.ts";

const [PERSISTENT, RECURSIVE] = [0, 1];
const [CREATED, CHILDREN_CHANGED] = [1, 4];
const watchFrame = (path, mode) =>
  FakeClient.frame(1, OpCode.addWatch, (out) => (out.ustring(path), out.int(mode)));
const ephemeralFrame = (path) =>
  FakeClient.frame(
    1,
    OpCode.create,
    (out) => writeCreateRequest(out, { path, data: null, acl: OPEN, flags: 1 }),
  );

describe("the events of a session's end", () => {
  const [A, B] = ["a", "b"].map((name) => `/${name.repeat(200)}`);
  const EPHEMERALS = 2000;
  for (
    const [name, watchOf, events, options] of [
      ["of one subtree", () => ["/", RECURSIVE], EPHEMERALS, {}],
      ["with TLS", () => ["/", RECURSIVE], EPHEMERALS, { isEncrypted: true }],
      ["of a parent, whose events are all equal", () => [A, PERSISTENT], EPHEMERALS / 2, {}],
      ["in four groups", (i) => [i % 2 ? A : B, (i >> 1) % 2], EPHEMERALS / 2, {}],
    ]
  ) {
    it(`fit into the limit for 100 watchers ${name}, and all arrive`, () => {
      const world = new FakeServer({ limits: { inTransitBytes: 4 * MIB } });
      const owner = world.connect();
      owner.raw(joined([createFrame(A), createFrame(B)]));
      for (let i = 0; i < EPHEMERALS; i++) owner.raw(ephemeralFrame(`${i % 2 ? A : B}/${i}`));
      const all = readers(world, 100, options);
      all.forEach((one, i) => one.client.raw(watchFrame(...watchOf(i))));
      for (const one of all) Object.assign(one, { isFast: false, frames: [] });
      world.limits.budgetBytes = world.tree.usedBytes + MIB;
      owner.raw(FakeClient.frame(1, OpCode.closeSession, () => {}));
      assert.ok(pinnedBy(all) < 4 * MIB, `${pinnedBy(all)}`);
      for (const one of all) one.take();
      assert.deepEqual(all.map(({ count }) => count), all.map(() => events));
    });
  }
});

describe("watchers that share events", () => {
  const PARENTS = ["/a", "/b", "/c"];
  const LARGE = 40_000;
  const textOf = (frame) =>
    frame.readInt32BE(4) === -1
      ? `${frame.readInt32BE(20)} ${frame.subarray(32)}`
      : `reply of ${frame.readInt32BE(20)}`;

  for (let seed = 1; seed <= 6; seed++) {
    it(`get the events and replies of a plain model, seed ${seed}`, () => {
      const random = new Seeded(seed);
      const allowances = { turn: Infinity, step: 1e9, little: 1e9 };
      const world = new FakeServer({ allowances });
      const writer = world.connect();
      writer.raw(joined([createFrame("/large", LARGE), ...PARENTS.map((one) => createFrame(one))]));
      const all = readers(world, 30, { keeps: true });
      for (const one of all) {
        const modes = PARENTS.map(() => random.pick([null, PERSISTENT, RECURSIVE, RECURSIVE]));
        modes.forEach((mode, i) => mode !== null && one.client.raw(watchFrame(PARENTS[i], mode)));
        Object.assign(one, { modes, isFast: false, frames: [], expected: [] });
      }
      for (let step = 0; step < 1000; step++) {
        const at = random.below(PARENTS.length);
        const path = `${PARENTS[at]}/${step}${"x".repeat(random.pick([0, 100, 100, 900]))}`;
        world.server.bytes(writer.conn, createFrame(path));
        for (const { modes, expected } of all) {
          if (modes[at] === RECURSIVE) expected.push(`${CREATED} ${path}`);
          if (modes[at] === PERSISTENT) expected.push(`${CHILDREN_CHANGED} ${PARENTS[at]}`);
        }
        if (random.below(20) === 0) {
          const [one, isLarge] = [random.pick(all), random.below(2) === 0];
          one.says(getFrame(isLarge ? "/large" : "/a"));
          one.expected.push(`reply of ${isLarge ? LARGE : 0}`);
        }
        if (random.below(300) === 0) endTurn(world);
      }
      endTurn(world);
      const runs = all.flatMap(({ unsent }) => unsent).filter(({ length }) => length !== LARGE);
      assert.ok(new Set(runs).size < runs.length, "some events were shared");
      for (const one of all) {
        one.take();
        assert.deepEqual(one.frames.map(textOf), one.expected);
      }
    });
  }
});
