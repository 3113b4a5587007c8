// The pause of a leader while it hands over: what waits.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Pause } from "../../lib/server/peer/roles/pause.ts";
import { LOCAL, type Request } from "../../lib/server/requests/request.ts";

const requestOf = (cxid: number): Request => ({
  sessionId: 1n,
  cxid,
  op: 1,
  body: new Uint8Array(0),
  auth: [],
  owner: LOCAL,
});

describe("the pause of a leader", () => {
  it("keeps requests that come meanwhile in order, up to a limit", () => {
    const change = new Pause();
    for (let cxid = 0; cxid < 100_010; cxid++) change.hold(requestOf(cxid));
    assert.equal(change.waiting.length, 100_000);
    assert.deepEqual(change.waiting.slice(0, 3).map(({ cxid }) => cxid), [0, 1, 2]);
  });
});
