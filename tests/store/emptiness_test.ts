// When a member counts as empty, and Java's file `initialize` (quorum.md 9.5). What an empty member
// does in an ensemble is in peer/empty_voter_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { initializeFiles } from "../../lib/store/data_dirs.ts";
import { Emptiness } from "../../lib/store/emptiness.ts";

const FOLDERS = { dataDir: "/data", dataLogDir: "/logs", waitsWhenEmpty: true };
const PAIR = ["/logs/version-2/zkpeer.pair", "/data/version-2/zkpeer.pair"];
const INITIALIZE = initializeFiles(FOLDERS.dataDir, FOLDERS.dataLogDir);

function started(hasData, present = []) {
  const files = new Set(present);
  const disk = {
    size: (path) => files.has(path) ? 0 : null,
    remove: (path) => void files.delete(path),
    replaceNow: (path) => void files.add(path),
  };
  const emptiness = new Emptiness(disk, (call, args, done) => done(disk[call](...args)), FOLDERS);
  emptiness.recovered(hasData, () => {});
  return { emptiness, files };
}

describe("a member's folders", () => {
  it("without data are empty until the first sync, which marks both", () => {
    const { emptiness, files } = started(false);
    assert.deepEqual([emptiness.isEmpty, [...files]], [true, []]);
    files.add(INITIALIZE[0]);
    emptiness.end();
    assert.deepEqual([emptiness.isEmpty, [...files], emptiness.pair], [false, PAIR, PAIR]);
  });

  it("with data are empty only if the mark beside the logs is lost", () => {
    const marks = [[], PAIR, [PAIR[0]], [PAIR[1]]];
    const verdicts = marks.map((present) => started(true, present).emptiness.isEmpty);
    assert.deepEqual(verdicts, [false, false, false, true]);
  });

  it("are not empty with the file initialize, which a start uses up", () => {
    for (const path of INITIALIZE) {
      const { emptiness, files } = started(false, [path]);
      assert.deepEqual([emptiness.isEmpty, files.has(path)], [false, false]);
    }
  });

  it("give one answer about that file, wherever it was put while the member waits", () => {
    for (const path of [null, ...INITIALIZE]) {
      const { emptiness, files } = started(false);
      if (path !== null) files.add(path);
      const answers = [];
      emptiness.lookForInitialize((isThere) => answers.push(isThere));
      assert.deepEqual(answers, [path !== null]);
    }
  });
});
