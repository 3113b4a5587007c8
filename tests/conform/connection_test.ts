// The connection with which the conformance cases send their bytes.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RawConnection } from "../../lib/tools/conform/connection.ts";
import { FakeLink } from "../support/fakes/link.ts";

describe("a raw connection that is cut", () => {
  it("ends the wait for a frame at once", async () => {
    const network = { dial: (_to, _within, done) => done(new FakeLink()) };
    const newClock = () => ({ now: () => ({ mono: 0 }), wakeAt() {} }); // its alarm never rings
    const connection = await RawConnection.open({ network, newClock }, { host: "a", port: 1 }, 1);
    const next = connection.next(60_000);
    connection.cut();
    assert.equal(await next, "closed");
  });
});
