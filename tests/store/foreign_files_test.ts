// Which logs and snapshots in a running server's folders are another's (storage.md 8.2).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ForeignFiles } from "../../lib/server/store/foreign_files.ts";

const DIRS = { snapshots: "/data", logs: "/logs" };
const pathOf = (name) => `${name.startsWith("log") ? DIRS.logs : DIRS.snapshots}/${name}`;
const listing = (names) => ({
  list: (dir) => names.filter((name) => pathOf(name).startsWith(dir)),
});

/** A step writes a file, or is a list of names with which the folders were seen whole. */
function isForeign(name, steps, { locked = ["/data", "/logs"], spoiled = [] } = {}) {
  const foreignFiles = new ForeignFiles((dir) => locked.includes(dir));
  for (const step of steps) {
    if (Array.isArray(step)) foreignFiles.seenWhole(listing(step), DIRS);
    else foreignFiles.writes(pathOf(step));
  }
  return foreignFiles.find(listing([name]), DIRS, spoiled.map(pathOf))?.path === pathOf(name);
}

for (const [name, own, other] of [["log.1", "/logs", "/data"], ["snapshot.1", "/data", "/logs"]]) {
  describe(`the file ${name}`, () => {
    const [NO_LOCK, SPOILED] = [{ locked: [other] }, { spoiled: [name] }];
    const later = (count) => Array.from({ length: count }, (_, at) => `log.f${at}`);
    const ROWS = [
      ["was neither written nor seen", [], {}, true],
      ["was written", [name], {}, false],
      ["was seen", [[name]], {}, false],
      ["was seen, and only the other folder has lost its lock", [[name]], { locked: [own] }, false],
      ["was seen, but not at the last look", [[name], []], {}, true],
      ["was written and seen, but not at the last look", [name, [name], []], {}, true],
      ["was written after the listing of the last look", [name, []], {}, false],
      ["is the hundredth newest that no look has seen", [name, ...later(99), []], {}, false],
      ["is older than a hundred that no look has seen", [name, ...later(100), []], {}, true],
      ["was written, and is spoiled beside the lock", [name], SPOILED, false],
      ["was written and seen, and the lock is gone", [name, [name]], NO_LOCK, true],
      ["was written since the last look, and the lock is gone", [[], name], NO_LOCK, false],
      ["was written, is spoiled, and the lock is gone", [name], { ...NO_LOCK, ...SPOILED }, true],
    ];
    for (const [what, steps, options, isOthers] of ROWS) {
      it(`is ${isOthers ? "another's" : "ours"} if it ${what}`, () =>
        assert.equal(isForeign(name, steps, options), isOthers));
    }

    it("is nobody's data while it has its temporary name", () =>
      assert.equal(isForeign(`${name}.tmp`, []), false));
  });
}
