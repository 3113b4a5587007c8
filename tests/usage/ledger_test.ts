// The limits of one table: its periods, its rows, and the room for errors and watches.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { noCounts } from "../../lib/server/usage/counts.ts";
import { Ledger } from "../../lib/server/usage/ledger.ts";
import { widerPath } from "../../lib/server/usage/names.ts";

const costing = (cost, more = {}) => ({ ...noCounts(), cost, ...more });
const costs = ({ entries }) => entries.map(({ name, recent }) => `${name} ${recent.cost}`).join();
const namesOf = ({ entries }) => entries.map(({ name }) => name);

/** Rows `n1` to `nCOUNT` in period 0. Each costs its number, and has the counts of `moreOf`. */
function filled(rowsMax, count, moreOf = (_number) => ({})) {
  const ledger = new Ledger(rowsMax, 3, () => "other");
  for (let i = 1; i <= count; i++) ledger.add(`n${i}`, 0, costing(i, moreOf(i)));
  return ledger;
}

describe("a row of a ledger", () => {
  it("has only its last periods after an hour, and the total of all its writes", () => {
    const ledger = new Ledger(8, 60, widerPath);
    for (let second = 0; second < 3600; second++) {
      for (let i = 0; i < 2; i++) ledger.add("/a", second, costing(1, { writes: 1 }));
      ledger.addSlack(second, 1);
    }
    const { entries: [{ recent, totalWrites }], slack } = ledger.read(0);
    assert.deepEqual([recent.cost, totalWrites, slack], [120, 7200, 60]);
  });

  it("puts late counts into their own period, and drops the oldest period first", () => {
    const ledger = new Ledger(8, 3, widerPath);
    for (const [period, cost] of [[5, 1], [7, 10], [6, 100], [5, 1000], [4, 10_000]]) {
      ledger.add("/a", period, costing(cost));
    }
    const since = [0, 5, 6, 7, 8].map((first) => costs(ledger.read(first)));
    assert.deepEqual(since, ["/a 1111", "/a 1111", "/a 110", "/a 10", ""]);
  });

  it("keeps its last note that was not empty", () => {
    const ledger = new Ledger(8, 3, widerPath);
    for (const note of ["first", "second", ""]) ledger.add("/a", 0, costing(1), note);
    assert.equal(ledger.read(0).entries[0].note, "second");
  });
});

describe("a full ledger", () => {
  it("gives up its cheaper half for a new name, and nothing for a known one", () => {
    const ledger = filled(8, 8);
    ledger.add("n8", 0, costing(1));
    assert.deepEqual([ledger.size, ledger.read(0).slack], [8, 0]);
    ledger.add("new", 0, costing(1));
    assert.equal(costs(ledger.read(0)), "other 10,n8 9,n7 7,n6 6,n5 5,new 1");
    assert.equal(ledger.read(0).slack, 4, "the costliest row that was given up");
  });

  it("hands the writes and the note of a row to the wider one", () => {
    const ledger = filled(8, 7, () => ({ writes: 1 }));
    ledger.add("noted", 0, costing(2.5, { writes: 10 }), "a note");
    ledger.add("new", 0, costing(1));
    const { totalWrites, note } = ledger.read(0).entries.find(({ name }) => name === "other");
    assert.deepEqual([totalWrites, note], [13, "a note"]);
  });

  it("ranks its rows by the periods that it keeps, and by no older one", () => {
    for (const [period, hasRow] of [[2, true], [3, false]]) {
      const ledger = new Ledger(8, 3, () => "other");
      ledger.add("old", 0, costing(1000));
      for (let i = 1; i <= 8; i++) ledger.add(`n${i}`, period, costing(i));
      assert.equal(namesOf(ledger.read(0)).includes("old"), hasRow, `in period ${period}`);
    }
  });

  it("gives an eighth of its rows to wider names", () => {
    for (const [folders, wider] of [[2, ["/f0/**", "/f1/**"]], [3, ["/**"]]]) {
      const ledger = new Ledger(16, 3, widerPath);
      for (let i = 0; i < 17; i++) ledger.add(`/f${i % folders}/${i}`, 0, costing(i + 1));
      assert.deepEqual(namesOf(ledger.read(0)).filter((name) => name.endsWith("*")).sort(), wider);
    }
  });

  for (const key of ["errors", "watchesSet"]) {
    it(`keeps a fifth of the remaining rows for the names with most ${key}`, () => {
      const ledger = filled(20, 20, (i) => ({ [key]: [0, 3, 2, 1][i] ?? 0 }));
      ledger.add("new", 0, costing(0));
      assert.equal(namesOf(ledger.read(0)).join(), "other,n20,n19,n18,n17,n16,n15,n14,n13,n2,n1");
    });
  }

  it("keeps no room for errors that are older than the periods asked for", () => {
    const ledger = filled(100, 12, (i) => ({ errors: Number(i === 1) }));
    for (let i = 1; i <= 12; i++) ledger.add(`n${i}`, 1, costing(i));
    const hasRow = (first) => namesOf(ledger.read(first, 8)).includes("n1");
    assert.deepEqual([hasRow(0), hasRow(1)], [true, false]);
  });
});

describe("a reading of a ledger", () => {
  it("has all rows up to its limit, and beyond it three quarters of them", () => {
    const ledger = filled(100, 5);
    assert.deepEqual(
      [5, 4].map((rows) => [costs(ledger.read(0, rows)), ledger.read(0, rows).slack]),
      [
        ["n5 5,n4 4,n3 3,n2 2,n1 1", 0],
        ["n5 5,n4 4,n3 3,other 3", 2],
      ],
    );
  });

  it("shows the note of the costliest row among those that it adds up", () => {
    const ledger = filled(100, 6);
    for (const name of ["n1", "n2"]) ledger.add(name, 0, costing(0), `of ${name}`);
    assert.equal(ledger.read(0, 4).entries.find(({ name }) => name === "other").note, "of n2");
  });
});
