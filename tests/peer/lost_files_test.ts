// Files go while a server is stopped, on the simulated disk. A start has all that clients were told,
// or refuses; a member counts as empty. Without an accident, no power cut causes either.

import assert from "node:assert/strict";
import { it } from "node:test";
import { end, forEach, lostOn, SEEDS, Story } from "./file_story.ts";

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
