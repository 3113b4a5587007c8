// When a member counts as empty, and Java's file `initialize` (quorum.md 9.5). What an empty member
// does in an ensemble is in system/peer/empty_voter_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { initializeFiles } from "../../lib/server/store/data_dirs.ts";
import { Emptiness } from "../../lib/server/store/emptiness.ts";

const FOLDERS = { dataDir: "/data", dataLogDir: "/logs", waitsWhenEmpty: true };
const PAIR = ["/logs/version-2/zkpeer.pair", "/data/version-2/zkpeer.pair"];
const INITIALIZE = initializeFiles(FOLDERS.dataDir, FOLDERS.dataLogDir);

function started(hasData, present = [], { isBehind, ...options } = {}) {
  const [files, notes] = [new Set(present), []];
  const disk = {
    size: (path) => files.has(path) ? 0 : null,
    remove: (path) => assert.ok(files.delete(path), path),
    replaceNow: (path) => void files.add(path),
  };
  const ask = (call, args, done) => done(disk[call](...args));
  const emptiness = new Emptiness(disk, ask, { ...FOLDERS, ...options });
  emptiness.recovered(hasData, (level, area) => notes.push(`${level} ${area}`), isBehind);
  return { emptiness, files, disk, notes };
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

describe("a start", () => {
  const [ONE_FOLDER, AS_JAVA] = [{ dataLogDir: "/data" }, { waitsWhenEmpty: false }];
  const [BEHIND, LOST] = [{ isBehind: true }, [PAIR[1]]];
  const ROWS = [
    ["with data writes the pair", true, [], {}, false, PAIR],
    ["with data completes the pair", true, [PAIR[0]], {}, false, PAIR],
    ["with one folder writes no pair", true, [], ONE_FOLDER, false, []],
    ["with one folder has no logs to lose apart", true, LOST, ONE_FOLDER, false, LOST],
    ["with one empty folder is empty", false, [], ONE_FOLDER, true, []],
    ["with less than its mark is empty", true, PAIR, BEHIND, true, PAIR],
    ["without its logs is empty, and warns", true, LOST, {}, true, LOST, ["warn store"]],
    ["without any data is empty, and does not warn", false, LOST, {}, true, LOST],
    ["accepts lost logs by the file initialize", true, [...LOST, ...INITIALIZE], {}, false, PAIR],
    ["that votes at once is not empty without data", false, [], AS_JAVA, false, []],
    [
      "that votes at once is not empty below its mark",
      true,
      [],
      { ...AS_JAVA, ...BEHIND },
      false,
      [],
    ],
  ];
  for (const [claim, hasData, present, options, isEmpty, left, lines = []] of ROWS) {
    it(claim, () => {
      const { emptiness, files, notes } = started(hasData, present, options);
      assert.deepEqual([emptiness.isEmpty, files, notes], [isEmpty, new Set(left), lines]);
      assert.deepEqual(emptiness.pair, !isEmpty && left === PAIR ? PAIR : []);
    });
  }

  it("does not write the files of a whole pair again", () => {
    const { emptiness, disk } = started(true);
    disk.replaceNow = assert.fail;
    emptiness.recovered(true, assert.fail);
    emptiness.end();
  });
});

describe("an empty member", () => {
  it("stays empty when its folders are read again during the sync", () => {
    const { emptiness } = started(false);
    emptiness.recovered(true, assert.fail);
    assert.deepEqual([emptiness.isEmpty, emptiness.pair], [true, []]);
  });

  it("does not mark its snapshots if it cannot mark its logs", () => {
    const { emptiness, disk, files } = started(false);
    disk.replaceNow = (path) => path === PAIR[0] ? new Fault("DISK", "full") : void files.add(path);
    emptiness.end();
    assert.deepEqual([emptiness.isEmpty, [...files], emptiness.pair], [false, [], []]);
  });

  it("does not take a fault of the disk for the file initialize", () => {
    const { emptiness, disk } = started(false);
    const answers = [];
    disk.size = () => new Fault("DISK", "input/output error");
    emptiness.lookForInitialize((isThere) => answers.push(isThere));
    assert.deepEqual(answers, [false]);
  });
});

describe("the file initialize that appears later", () => {
  const ROWS = [
    ["is removed from both folders of a member with data", true, {}, INITIALIZE, []],
    ["is removed from the second folder alone", true, {}, [INITIALIZE[1]], []],
    ["stays while the member is empty", false, {}, INITIALIZE, INITIALIZE],
    [
      "stays on a server that votes at once",
      true,
      { waitsWhenEmpty: false },
      INITIALIZE,
      INITIALIZE,
    ],
  ];
  for (const [claim, hasData, options, put, left] of ROWS) {
    it(claim, () => {
      const { emptiness, files } = started(hasData, [], options);
      const ends = [];
      for (const path of put) files.add(path);
      emptiness.removeInitialize(() => ends.push(INITIALIZE.filter((path) => files.has(path))));
      assert.deepEqual(ends, [left]);
    });
  }
});
