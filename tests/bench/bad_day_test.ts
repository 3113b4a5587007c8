// The parts of `bench bad-day` that start nothing: its rows, its counting, its verdicts and its table.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { eventsIn, figuresOf, hasRecovered } from "../../bench/bad_day/figures.ts";
import { reportOf, worseIn } from "../../bench/bad_day/report.ts";
import { TROUBLES, wavesOf } from "../../bench/bad_day/troubles.ts";

const CALM = { elections: 0, disconnects: 0, expired: 0, inDoubt: 0, pauseMs: 100, lockMs: 19_000 };
const events = (...lines) => eventsIn(lines.map((line) => `event ${line}\n`).join(""));

describe("the figures of a trial", () => {
  it("come only from whole lines of events", () => {
    const text = "a warning\nevent 5 wrote a\nevent 6 wrote b";
    assert.deepEqual(eventsIn(text), [{ at: 5, what: "wrote", who: "a" }]);
  });

  it("count what happened from the trouble on, and take the pause of the worst writer", () => {
    const all = events(
      ...["0 wrote a", "0 wrote b", "999 disconnected a", "1000 disconnected a", "1100 doubted a"],
      ...["1200 wrote b", "2000 disconnected c", "2500 expired c", "3000 wrote b", "4000 wrote a"],
      "4500 locked -",
    );
    assert.deepEqual(figuresOf(all, { from: 1000, to: 5000 }, 2), {
      elections: 2,
      disconnects: 2,
      expired: 1,
      inDoubt: 1,
      pauseMs: 3000,
      lockMs: 3500,
    });
  });

  it("count the wait for the lock from the death of its holder", () => {
    const span = { from: 1000, to: 5000, holderDiedAt: 1600 };
    assert.equal(figuresOf(events("4500 locked -"), span, 0).lockMs, 2900);
  });

  it("show a writer that is stuck at the end, and a lock that never became free", () => {
    const at = (to) => figuresOf(events("0 wrote a"), { from: 1000, to }, 0);
    assert.deepEqual([at(5999).pauseMs, at(6000).pauseMs, at(6000).lockMs], [
      4999,
      Infinity,
      Infinity,
    ]);
  });

  it("are complete when the lock is taken and each writer has written after the trouble", () => {
    const lines = ["0 wrote b", "11 wrote a", "12 locked -", "13 wrote b"];
    assert.equal(hasRecovered(events(...lines), 10), true);
    for (const missing of lines.slice(2)) {
      assert.equal(hasRecovered(events(...lines.filter((line) => line !== missing)), 10), false);
    }
  });
});

describe("zkpeer is worse than Java", () => {
  for (
    const [key, title, java, same] of [
      ["elections", "elections", 4, 4],
      ["disconnects", "disconnects", 0, 0],
      ["disconnects", "disconnects", 6, 8],
      ["expired", "expired", 1, 1],
      ["inDoubt", "in doubt", 0, 0],
      ["inDoubt", "in doubt", 3, 4],
      ["pauseMs", "pause", 100, 600],
      ["pauseMs", "pause", 8000, 10_000],
      ["lockMs", "lock free", 19_000, 22_000],
    ]
  ) {
    it(`only above ${same} ${key}, where Java has ${java}`, () => {
      const verdictAt = (ours) => worseIn({ ...CALM, [key]: ours }, { ...CALM, [key]: java });
      assert.deepEqual([0, same, same + 1].map(verdictAt), [[], [], [title]]);
    });
  }

  it("if something never happens, unless it never does on Java either", () => {
    const never = { ...CALM, pauseMs: Infinity, lockMs: Infinity };
    assert.deepEqual(worseIn(never, CALM), ["pause", "lock free"]);
    assert.deepEqual([worseIn(never, never), worseIn(CALM, never)], [[], []]);
  });
});

describe("the report", () => {
  const calm = { name: "calm", zkpeer: CALM, Java: CALM, isCrowded: false };
  const worse = { ...calm, name: "outage", zkpeer: { ...CALM, elections: 5, lockMs: Infinity } };

  it("marks the rows that are worse, and is complete with them", () => {
    const { text, isComplete } = reportOf([{ ...calm, isCrowded: true }, worse]);
    assert.deepEqual(text.split("\n").slice(0, 3).map((line) => line.split(/ {2,}/).join("|")), [
      "zkpeer / Java|elections|disconnects|expired|in doubt|pause|lock free",
      "calm|0 / 0|0 / 0|0 / 0|0 / 0|0.1 / 0.1|19.0 / 19.0|(busy machine)",
      "outage|5 / 0|0 / 0|0 / 0|0 / 0|0.1 / 0.1|never / 19.0|WORSE: elections, lock free",
    ]);
    assert.match(text, /worse than Java in 1 of the 2 rows/);
    assert.equal(isComplete, true);
  });

  for (const kind of ["zkpeer", "Java"]) {
    it(`names a trial of ${kind} that has no result, and is not complete`, () => {
      const { text, isComplete } = reportOf([calm, { ...worse, [kind]: { failure: "no bindfs" } }]);
      assert.match(text, /^outage .* NOT COMPARED$/m);
      assert.match(text, /in 0 of the 1 rows/);
      assert.ok(text.endsWith(`no result:\n  outage, ${kind}: no bindfs\n`), text);
      assert.equal(isComplete, false);
    });
  }
});

describe("the troubles", () => {
  it("have names of their own", () => {
    assert.equal(new Set(TROUBLES.map(({ name }) => name)).size, TROUBLES.length);
  });

  it("run once for each kind: side by side by their length, and alone if they need the cores", () => {
    const rows = [{ forMs: 1 }, { forMs: 9, cores: 0.5 }, { forMs: 5 }, { forMs: 1 }, { forMs: 5 }];
    const waves = wavesOf(rows, ["z", "j"], 3)
      .map((wave) => wave.map(({ trouble, kind }) => rows.indexOf(trouble) + kind).join(" "));
    assert.deepEqual(waves, ["2z 2j 4z 4j 0z 0j", "3z 3j", "1z", "1j"]);
  });

  it("strike whoever leads at the time, if they are repeated", async () => {
    const cuts = [];
    const stage = {
      leader: 1,
      now: 0,
      findLeader: () => stage.leader = stage.leader % 3 + 1,
      until: (ms) => stage.now = ms,
      cut: (sids, ms) => cuts.push(`${sids} at ${stage.now / 1000} for ${ms}`),
    };
    await TROUBLES.find(({ name }) => name === "2 s outage of the leader's links, every 20 s")
      .strike(stage);
    assert.deepEqual(cuts, [1, 2, 3, 1, 2].map((sid, i) => `${sid} at ${20 * i} for 2000`));
  });
});
