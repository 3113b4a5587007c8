// The account of usage at a large size.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Account } from "../../../lib/server/usage/account.ts";
import { noCounts } from "../../../lib/server/usage/counts.ts";

describe("an account", () => {
  it("stays within its limit with a million different paths, and shows their parent", () => {
    const { paths } = new Account({ periodMs: 5000, periods: 13, rowsMax: 2000 }, 0);
    const one = { ...noCounts(), cost: 1, reads: 1 };
    let most = 0;
    for (let i = 0; i < 1_000_000; i++) {
      paths.add(`/data/k${i}`, i >> 17, one);
      most = Math.max(most, paths.size);
    }
    assert.equal(most, 2000);
    const [{ name, recent: { reads } }] = paths.read(0, 200).entries;
    assert.ok(name === "/data/**" && reads > 999_000, `${name} ${reads}`);
  });
});
