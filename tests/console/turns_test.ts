// The order in which a search lists znodes.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { nextBatch } from "../../lib/tools/console/turns.ts";

/** The first paths that are listed, in a tree where `countBelow` tells the number of children. */
function listed(countBelow, most) {
  const [top, paths] = [{ path: "", open: null }, []];
  while (paths.length < most) {
    const batch = nextBatch(top, 16);
    assert.ok(batch.length <= 16);
    if (batch.length === 0) break;
    for (const branch of batch) {
      const { path } = branch;
      paths.push(path);
      branch.open = Array.from(
        { length: countBelow(path) },
        (_, i) => ({ path: `${path}/${i}`, open: null }),
      );
    }
  }
  return paths;
}

const depthOf = (path) => path.split("/").length - 1;

describe("the turns of a search", () => {
  it("list every znode once", () => {
    const paths = listed((path) => [3, 40, 1, 2, 0][depthOf(path)], Infinity);
    assert.deepEqual([paths.length, new Set(paths).size], [484, 484]);
  });

  const LARGE = { wide: (path) => path === "/0" ? 20_000 : 1, bushy: () => 10 };
  for (const [shape, countBelow] of Object.entries(LARGE)) {
    it(`reach the end of a small, deep subtree beside a ${shape} one`, () => {
      const small = (path) => path.endsWith("/1") && depthOf(path) < 12 ? 5 : 0;
      const paths = listed(
        (path) => path === "" ? 2 : path.startsWith("/0") ? countBelow(path) : small(path),
        500,
      );
      assert.ok(paths.includes("/1".repeat(12)));
    });
  }

  it("follow a chain of 20,000 znodes", () => {
    assert.equal(listed(() => 1, 20_000).length, 20_000);
  });
});
