import assert from "node:assert/strict";
import { it } from "node:test";
import { Alarms } from "../../lib/client/async/alarms.ts";
import { ManualClock } from "../support/data/store_kit.ts";

it("the last cancelled alarm stops the clock, so that the process can end", () => {
  let ringsAt = null;
  const alarms = new Alarms({ wakeAt: (at) => void (ringsAt = at) });
  const [first, second] = [alarms.add(), alarms.add()];
  first(10);
  second(20);
  first(null);
  assert.notEqual(ringsAt, null);
  second(null);
  assert.equal(ringsAt, null);
});

it("each alarm rings once at its latest time, unless another has just cancelled it", () => {
  const [clock, rung] = [new ManualClock(), []];
  const alarms = new Alarms(clock);
  const [late, first, cancelled, moved] = Array.from({ length: 4 }, () => alarms.add());
  late(30, () => rung.push(`late ${clock.mono}`));
  first(10, () => cancelled(null));
  cancelled(10, assert.fail);
  moved(5, () => rung.push(`moved ${clock.mono}`));
  moved(20);
  for (let turn = 0; turn < 9; turn++) clock.run();
  assert.deepEqual(rung, ["moved 20", "late 30"]);
});
