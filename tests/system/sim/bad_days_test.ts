// Each bad day with a client of each library, on ensembles of every form. The last tests plant waits
// and a missing lease, to show that the checks find them.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Leases } from "../../../lib/server/requests/leases.ts";
import { BAD_DAYS } from "../../../lib/sim/bad_days.ts";
import { tryRun } from "../../../lib/sim/shrink.ts";
import { NO_STRAINS } from "../../../lib/sim/strains.ts";

const live = (seed, badDays, options = {}) =>
  tryRun({
    seed,
    members: 3,
    observers: 1,
    clients: 1,
    minutes: 0,
    profile: "calm",
    strains: { ...NO_STRAINS, mayStandAlone: true, badDays },
    ...options,
  });

const ENSEMBLES = [
  ["zkpeers", {}],
  ["zkpeers and Java members", { java: true }],
  ["a standalone server", { members: 1, observers: 0 }],
];

describe("the clients of all libraries", () => {
  for (const [name, options] of ENSEMBLES) {
    it(`get through every bad day of ${name}`, () => {
      for (const seed of [1, 2]) {
        const { violations, tail, coverage } = live(seed, BAD_DAYS, options);
        assert.deepEqual(violations, [], tail.join("\n"));
        const missing = BAD_DAYS.filter((day) => !coverage.has(`bad day: ${day}`));
        if (name === "zkpeers") assert.deepEqual(missing, []);
      }
    });
  }
});

describe("a seed with all strains that has once failed", () => {
  const ROWS = [
    [40448, {}, "a learner took the receipt of a late report for a lease"],
    [50302, { guests: true }, "the same, with unlisted observers"],
    [200226, {}, "of the check: a client had gone on to a new connection"],
  ];
  for (const [seed, options, what] of ROWS) {
    it(`${seed}: ${what}`, () => {
      const { violations } = tryRun({ seed, members: null, minutes: 1, profile: null, ...options });
      assert.deepEqual(violations, []);
    });
  }
});

/** The first violation of some seeds, while these methods of Leases are replaced. */
function foundWith(methods, day) {
  const originals = Object.keys(methods).map((name) => [name, Leases.prototype[name]]);
  Object.assign(Leases.prototype, methods);
  try {
    for (let seed = 1; seed <= 12; seed++) {
      const [violation] = live(seed, [day]).violations;
      if (violation !== undefined) return violation;
    }
    return "nothing";
  } finally {
    Object.assign(Leases.prototype, Object.fromEntries(originals));
  }
}

describe("the checks of bad days", () => {
  const neverExtends = { obtain: Leases.prototype.covers };
  const ROWS = [
    ["a reply that waits for a ping", neverExtends, "a slow flush", /has kept the reply to/],
    ["an event that waits for a ping", neverExtends, "idle clients get events", /kept an event/],
    ...BAD_DAYS.filter((day) => day.startsWith("a first ephemeral")).map((day) => [
      "a holder without a lease",
      { begin() {} },
      day,
      /before its client could know|both hold/,
    ]),
  ];
  for (const [what, methods, day, expected] of ROWS) {
    it(`find ${what} (${day})`, () => assert.match(foundWith(methods, day), expected));
  }
});
