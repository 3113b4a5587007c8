// What a follower reports after it has left its leader early. silent_leader_test.ts has ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { REPORTED_MAX, SessionGrace } from "../../lib/peer/session_grace.ts";

const ONE = new Map([[7n, 4000]]);

function begunAt(now) {
  const grace = new SessionGrace(2000, 5);
  grace.begin(now);
  return grace;
}

describe("the grace of sessions", () => {
  it("reports nothing without an early election", () => {
    assert.deepEqual(new SessionGrace(2000, 5).report(ONE, 0), []);
  });

  it("makes each timeout end at the same time, and ends with the first PING after syncLimit", () => {
    const grace = begunAt(500);
    const timeouts = [1000, 6000, 10_400, 11_400, 12_400].map((now) =>
      grace.report(ONE, now)[0]?.[1]
    );
    assert.deepEqual(timeouts, [13_500, 8500, 4100, 4000, undefined]);
  });

  it("does not repeat itself for the PINGs of syncs, but does for a new leader", () => {
    const grace = begunAt(0);
    const counts = [1000, 1001, 1499].map((now) => grace.report(ONE, now).length);
    grace.joined();
    assert.deepEqual([...counts, grace.report(ONE, 1499).length], [1, 0, 0, 1]);
  });

  it("lasts for syncLimit from the latest time that the voter has left a leader", () => {
    const grace = begunAt(500);
    assert.equal(grace.until, 10_500);
    grace.begin(3000);
    assert.equal(grace.until, 13_000);
  });

  it("reports for half a tick after its end, and no longer", () => {
    assert.deepEqual([10_999, 11_000].map((now) => begunAt(0).report(ONE, now).length), [1, 0]);
  });

  it("repeats its report after a quarter of a tick", () => {
    const grace = begunAt(0);
    const counts = [1000, 1499, 1500, 1999, 2000].map((now) => grace.report(ONE, now).length);
    assert.deepEqual(counts, [1, 0, 1, 0, 1]);
  });

  it("rounds a timeout up to whole milliseconds, and keeps it within an int", () => {
    const sessions = new Map([[7n, 4000], [8n, 0x7fffffff - 5]]);
    assert.deepEqual(begunAt(0).report(sessions, 0.75), [[7n, 14_000], [8n, 0x7fffffff]]);
  });

  it("finishes a pass after its end, but begins it again for a new leader", () => {
    const sessions = new Map(Array.from({ length: REPORTED_MAX + 1 }, (_, i) => [BigInt(i), 4000]));
    const [late, joined] = [begunAt(0), begunAt(0)];
    for (const grace of [late, joined]) grace.report(sessions, 1000);
    assert.deepEqual(late.report(sessions, 20_000), [[BigInt(REPORTED_MAX), 4000]]);
    joined.joined();
    assert.deepEqual(joined.report(sessions, 1001)[0], [0n, 12_999]);
  });

  it("spreads many sessions over packets that a Java leader accepts", () => {
    const sessions = new Map(Array.from({ length: 100_000 }, (_, i) => [BigInt(i), 4000]));
    const grace = begunAt(0);
    const reports = [1000, 1001, 1002].map((now) => grace.report(sessions, now));
    assert.deepEqual(reports.flat().map(([id]) => id), [...sessions.keys()]);
    assert.deepEqual(reports.map(({ length }) => length), [REPORTED_MAX, REPORTED_MAX, 20_000]);
    assert.ok(REPORTED_MAX * 12 < 0xfffff / 2);
  });
});
