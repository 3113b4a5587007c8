// Files go while a server is stopped, on the simulated disk. A start has all that clients were told,
// or refuses; a member counts as empty. Without an accident, no power cut causes either.

import assert from "node:assert/strict";
import { it } from "node:test";
import { forEach, ROLES, SEEDS, Story } from "./file_story.ts";

const lostOn = (s) => s.acknowledged.filter((path) => s.subject.peer.tree.get(path) === undefined);

async function end(s, isClean = s.dice.oneIn(2)) {
  if (!isClean) return s.subject.crash();
  s.subject.stop();
  assert.ok(await s.until(() => !s.subject.isUp));
}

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

it("a member counts as empty if the last log of an earlier epoch is gone", () =>
  forEach("seam", ["leader"], async (s) => {
    const last = s.logs().at(-1);
    await s.assertSurvivesCrash();
    await s.write(3);
    await s.assertSurvivesCrash();
    await end(s);
    s.remove([last]);
    s.subject.start();
    assert.equal(s.subject.peer.store.emptiness.isEmpty, true);
  }));

it("a refusal names the command that accepts the loss, and ends when the logs are back", () =>
  forEach("back", ["standalone"], async (s) => {
    await end(s);
    const logs = s.logs().map((path) => [path, s.storage.files.get(path)]);
    s.remove(s.logs());
    s.subject.start();
    assert.match(s.subject.fault.message, /logs are missing.* zkpeer repair \/data .* --yes/);
    for (const [path, file] of logs) s.storage.files.set(path, file);
    await s.assertSurvivesCrash();
  }));

it("a power cut at any step of rolls, snapshots and a stop causes no alarm", async () => {
  for (const role of ["standalone", "follower"]) {
    for (let calls = 0, isOver = false; !isOver; calls += SEEDS > 1 ? 1 : 3) {
      const forceSync = calls % 4 === 3 ? "no" : "yes";
      await new Story(calls, role, { snapCount: "8", forceSync }).run(async (s) => {
        await s.begin();
        let isCut = false;
        s.storage.dieAfter(calls, () => {
          isCut = true;
          s.subject.crash();
        });
        const zk = s.client({ timeoutMs: 10_000 });
        const one = () => zk.create("/n", null, { sequential: true }).catch(() => null);
        for (let i = 0; i < 10 && !isCut; i++) s.acknowledged.push(await one() ?? "/");
        zk.abandon();
        await end(s, true);
        isOver = !isCut;
        s.storage.spare();
        if (forceSync === "yes" && role === "standalone") return s.assertSurvivesCrash();
        s.subject.start();
        assert.doesNotMatch(`${s.subject.fault?.message} ${s.said}`, /logs are missing/);
      }, Infinity);
    }
  }
});

it("a member that has lost logs stays empty until a sync has brought all of them", async () => {
  for (let calls = 0, isOver = false; !isOver; calls++) {
    await new Story(2 * calls, "follower").run(async (s) => {
      await s.begin();
      await end(s, false);
      s.remove(s.logs());
      s.subject.start();
      assert.equal(s.subject.peer.store.emptiness.isEmpty, true);
      s.storage.dieAfter(calls, () => s.subject.crash());
      await s.until(() => !s.subject.isUp || s.subject.peer.server !== null);
      isOver = s.subject.isUp;
      s.storage.spare();
      s.subject.crash();
      s.subject.start();
      if (!s.subject.peer.store.emptiness.isEmpty) assert.deepEqual(lostOn(s), [], `${calls}`);
    }, Infinity);
  }
});
