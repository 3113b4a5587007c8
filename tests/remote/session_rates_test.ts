// The present rate of a session, from two answers to `cons`.

import assert from "node:assert/strict";
import { it } from "node:test";
import { pause } from "../../lib/tools/remote/remote.ts";
import { SessionRates } from "../../lib/tools/remote/session_rates.ts";
import { FakeTime } from "../support/fakes/time.ts";

it("the rate of a session does not count a burst since a look of long ago", async () => {
  const time = new FakeTime();
  const counts = [0, 200, 30_000, 30_000];
  const probe = { ask: () => Promise.resolve(` /a:1[1](recved=${counts.shift()},sid=0x1)\n`) };
  const rates = new SessionRates(time);
  const rate = async () => (await time.finish(rates.read(probe)))[0].requestsPerSecond;
  assert.equal(await rate(), 200);
  await time.finish(pause(time, 30_000));
  assert.equal(await rate(), 0);
});
