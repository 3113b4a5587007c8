// Watch events for clients that read late or never.

import assert from "node:assert/strict";
import { describe } from "node:test";
import * as records from "../../../lib/codec/records/client.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { type FakeClient, FakeServer } from "../../support/fakes/server.ts";
import { it } from "../../support/fakes/story.ts";
import { LITTLE_MEMORY, stall, writeCreate } from "../../requests/stalled_client.ts";

describe("events", () => {
  const path = `/${"x".repeat(30_000)}`; // a larger write would wait for memory
  /** A client that watches everything and reads nothing, with this many megabytes of events. */
  function withEvents(megabytes: number): FakeClient {
    const server = new FakeServer({ limits: LITTLE_MEMORY });
    const [watcher, writer] = [server.connect(), server.connect()];
    watcher.ask(
      OpCode.addWatch,
      (out) => records.writeAddWatchRequest(out, { path: "/", mode: 1 }),
    );
    watcher.queued = 500 << 20; // a very long reply may be on its way
    stall(watcher);
    for (let done = 0; done < megabytes; done += 0.06) {
      writer.ask(OpCode.create, writeCreate(path));
      writer.ask(OpCode.delete, (out) => records.writeDeleteRequest(out, { path, version: -1 }));
      writer.take();
    }
    return watcher;
  }

  it("disconnect a client that never reads them", () => {
    assert.equal(withEvents(75).isClosed, true);
  });

  it("are sent after a long reply, and the client stays connected", () => {
    const watcher = withEvents(50);
    assert.equal(watcher.isClosed, false);
    assert.ok(watcher.take().length > 45e6);
  });
});
