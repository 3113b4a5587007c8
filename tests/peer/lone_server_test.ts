// The roles of a standalone server around a restore. admin_test.ts restores over HTTP.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { LoneServer } from "../../lib/server/peer/lone_server.ts";
import { treeAfter } from "../support/data/store_open.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { Harness, TestMember } from "./role_harness.ts";

describe("a standalone server that has restored a snapshot", () => {
  for (const stops of [false, true]) {
    it(stops ? "does not serve again if it was stopped meanwhile" : "serves again", () => {
      const host = new TestMember(new Harness());
      const lone = new LoneServer(host);
      const { tracker, prepare } = new FakeServer();
      host.newTracker = () => tracker;
      host.newPrepare = () => prepare;
      host.ended = (why) => lone.current.ended(why);
      lone.next();
      host.harness.run(100);
      const results = [];
      lone.restore(treeAfter([]), 5n, (fault) => results.push(fault));
      host.isStopped = stops;
      host.harness.until(() => results.length > 0, "the restore ends");
      assert.deepEqual([results, host.served], [[null], stops ? 1 : 2]);
    });
  }
});
