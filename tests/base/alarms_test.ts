// The heap of alarms, beside a plain search of all of them.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Alarms } from "../../lib/base/alarms.ts";
import { Seeded } from "../support/generate.ts";

it("the first alarm is the earliest, however they are set, moved and cleared", () => {
  for (let seed = 1; seed <= 50; seed++) {
    const [dice, alarms] = [new Seeded(seed), new Alarms()];
    const all = Array.from({ length: seed }, () => ({ due: Infinity, place: 0, ring() {} }));
    for (let step = 0; step < 1000; step++) {
      const alarm = dice.below(3) === 0 && alarms.first || dice.pick(all);
      alarms.set(alarm, dice.below(4) === 0 ? Infinity : dice.below(100));
      const earliest = Math.min(...all.map(({ due }) => due));
      assert.equal(
        alarms.first?.due ?? null,
        earliest < Infinity ? earliest : null,
        `seed ${seed}`,
      );
    }
  }
});
