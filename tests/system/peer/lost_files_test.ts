// Random files go while a server is stopped. A start has all that clients were told, or refuses; a
// member counts as empty.

import assert from "node:assert/strict";
import { it } from "node:test";
import { end, lostOn, ROLES, SEEDS, Story } from "../../peer/file_story.ts";

const STEPS = [
  (s) => s.write(1 + s.dice.below(15)),
  (s) => s.write(1),
  (s) => s.fromServer((done) => s.subject.peer.store.takeSnapshot(false, done)),
  (s) => s.fromServer((done) => s.subject.peer.store.settle(done)),
  (s) => s.assertSurvivesCrash(),
];
const ACCIDENTS = [
  (s) => s.logs(),
  (s) => s.logs().slice(-1),
  (s) => [...s.logs(), ...s.snapshots()],
  (s) => [...s.logs(), ...s.snapshots().slice(-1)],
  (s) => [...s.logs(), ...s.snapshots()].filter(() => s.dice.oneIn(2)),
];

it("a start after the loss of any files has all data, refuses, or counts as empty", async () => {
  const outcomes = new Set();
  for (let seed = 0; seed < 60 * SEEDS; seed++) {
    const role = seed % 3 === 0 ? ROLES[1 + seed / 3 % 3] : "standalone";
    await new Story(seed, role, { snapCount: "20" }).run(async (s) => {
      await s.begin();
      for (let left = s.dice.below(6); left > 0; left--) await s.dice.pick(STEPS)(s);
      await end(s);
      s.remove(s.dice.pick(ACCIDENTS)(s));
      s.subject.start();
      const { peer, fault } = s.subject;
      const outcome = peer === null ? "refuses" : peer.store.emptiness.isEmpty ? "empty" : "whole";
      outcomes.add(`${role === "standalone" ? role : "member"} ${outcome}`);
      if (outcome === "refuses") return assert.equal(fault.code, "CORRUPT");
      if (outcome === "whole") assert.deepEqual(lostOn(s), [], `${role}, seed ${seed}`);
      assert.ok(await s.allServe());
      await s.write(1);
      await s.assertSurvivesCrash();
    }, Infinity);
  }
  for (const one of ["standalone refuses", "standalone whole", "member empty"]) {
    assert.ok(outcomes.has(one), one);
  }
});
