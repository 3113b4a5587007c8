// The tree before a txn, which gives the size of an accident. folders.ts has the notation.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { treeBefore } from "../../lib/tools/backup/sizes.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { breakDisk, BUG, DISK_FAULT, saved, stateOf, zxidOf } from "./folders.ts";

const before = ({ disk, histories }, n) => atOnce(treeBefore(disk, histories[0], zxidOf(n)));

describe("the tree before a txn", () => {
  it("is built from whole files", () => assert.equal(stateOf(before(saved("s0 1-4"), 4)), 3));

  it("is unknown if a file on the way is damaged", () => {
    assert.equal(before(saved("s0 1-4:bad2"), 4), null);
  });

  it("is not called unknown because of a failing disk or a bug", () => {
    for (const error of [DISK_FAULT, BUG]) {
      const folder = saved("s0 1-4");
      breakDisk(folder.disk, "list", /version-2/, error);
      assert.throws(() => before(folder, 4), error);
    }
  });
});
