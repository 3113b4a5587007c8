// When a rehearsal has loaded less than the running server had.

import assert from "node:assert/strict";
import { it } from "node:test";
import { hasLess } from "../../lib/host/wiring/dry_run/served_data.ts";

const E1 = 1n << 32n;
const E2 = 2n << 32n;
const told = (zxid, znodes, digest = null) => ({ zxid, znodes, digest });
const loaded = (lastZxid, nodeCount, missed = null) => (
  { lastZxid, nodeCount, check: { missed }, options: { digest: true }, digest: () => 7n }
);

for (
  const [when, tree, before, after, isLess] of [
    ["it is the same", loaded(E1 + 9n, 9), told(E1 + 9n, 9, 7n), null, false],
    ["its last txn is missing", loaded(E1 + 8n, 9), told(E1 + 9n, 9), null, true],
    ["the server has gone on", loaded(E1 + 9n, 9), told(E1 + 9n, 9), told(E1 + 20n, 20), false],
    ["znodes came and went", loaded(E1 + 12n, 6), told(E1 + 9n, 9), told(E1 + 20n, 9), false],
    ["a deletion is logged, but not applied", loaded(E1 + 10n, 8), told(E1 + 9n, 9), null, false],
    ["an epoch has only begun", loaded(E1 + 9n, 9), told(E2, 9, 7n), null, false],
    ["an epoch has begun, and znodes are missing", loaded(0n, 5), told(E2, 9), null, true],
    ["an epoch has begun, and data is missing", loaded(E1 + 8n, 9), told(E2, 9, 8n), null, true],
    ["an earlier epoch's log is missing", loaded(E2 + 3n, 6), told(E2 + 3n, 9), null, true],
    ["that server is busy", loaded(E2 + 5n, 6, {}), told(E2 + 3n, 9), told(E2 + 9n, 9), true],
    ["Java 3.4 has no znode for the config", loaded(E1 + 9n, 9), told(E2, 8), null, false],
    ["nothing was ever written", loaded(-1n, 5), told(0n, 5), null, false],
  ]
) {
  it(`a loaded tree has ${isLess ? "less" : "enough"} if ${when}`, () => {
    assert.equal(hasLess(tree, before, after ?? before), isLess);
  });
}
