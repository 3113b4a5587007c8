// Rehearsals beside real starts, on many spoiled folders and settings.

import assert from "node:assert/strict";
import { it } from "node:test";
import { rehearseSeed } from "../support/data/rehearsals.ts";
import { plainUserProblem } from "../support/servers/plain_user.ts";

it("200 rehearsals end as real starts do", { skip: plainUserProblem() }, async () => {
  const codes = new Set();
  for (let seed = 0; seed < 200; seed++) codes.add(await rehearseSeed(seed));
  for (const code of [0, 1, 2, 3, 4, 10, 14]) assert.ok(codes.has(code), `no seed gives ${code}`);
});
