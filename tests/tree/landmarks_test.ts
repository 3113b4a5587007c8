// The newest change that a tree shows, for each kind of txn and each boundary of what is committed.
// What a member does about lost landmarks is in system/peer/lost_history_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Landmarks } from "../../lib/server/tree/landmarks.ts";
import { createPart, deletePart, Script, setDataPart } from "../support/data/tree_txns.ts";

describe("the newest change of a tree", () => {
  const changes = {
    create: createPart("/a/new"),
    setData: setDataPart("/a/old", null, 1),
    delete: deletePart("/a/old"),
  };
  for (const [name, part] of Object.entries(changes)) {
    it(`is a ${name} if that is the last committed txn, and older if it is not committed`, () => {
      const script = new Script();
      for (const path of ["/a", "/a/old", "/b"]) script.create(path);
      assert.equal(script.apply(part).err, 0);
      const newest = (committed) =>
        new Landmarks(script.tree, { lastZxid: 4n, committed }).newestChange;
      assert.deepEqual([newest(4n), newest(3n)], [4n, 3n]);
    });
  }
});
