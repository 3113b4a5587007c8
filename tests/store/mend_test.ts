// What each repair of a start asks of the disk, and in which order. survey_test.ts proposes them.

import assert from "node:assert/strict";
import { it } from "node:test";
import { mend } from "../../lib/server/store/mend.ts";

const fileOf = (name) => ({ path: `/d/${name}`, name, zxid: BigInt(`0x${name.split(".")[1]}`) });
const [LOG, SNAPSHOT] = ["log.1", "snapshot.1f.tmp"].map(fileOf);
const MIB = 1 << 20;

/** The calls to the disk and the log lines, in their order. Each file has 700 bytes. */
function stepsOf(...repairs) {
  const steps = [];
  const calls = ["rewrite", "move", "truncate", "remove"]
    .map((call) => [call, (...args) => steps.push([call, ...args].join(" "))]);
  const note = (level, area, _, facts) =>
    steps.push([level, area, ...Object.values(facts)].join(" "));
  mend({ ...Object.fromEntries(calls), size: () => 700 }, repairs, note);
  return steps;
}

const ROWS = [
  [
    "makes a complete snapshot durable before it gets its name",
    { kind: "rename", file: SNAPSHOT },
    [
      "rewrite /d/snapshot.1f.tmp 0 700",
      "move /d/snapshot.1f.tmp /d/snapshot.1f",
      "warn store /d/snapshot.1f 0x1f",
    ],
  ],
  ["cuts a torn end off", { kind: "cut", file: LOG, at: 90 }, [
    "info store /d/log.1 90",
    "truncate /d/log.1 90",
  ]],
  ["removes an unfinished file", { kind: "remove", file: LOG }, ["remove /d/log.1"]],
  ["writes a short log again", { kind: "rewrite", file: LOG, end: 90 }, ["rewrite /d/log.1 0 90"]],
  ["writes only the end of a long log again", { kind: "rewrite", file: LOG, end: 65 * MIB }, [
    `rewrite /d/log.1 ${MIB} ${65 * MIB}`,
  ]],
  ["renames the files that do not reach a snapshot", {
    kind: "setAside",
    file: SNAPSHOT,
    older: [LOG, fileOf("snapshot.0")],
    dir: "/d",
  }, [
    "move /d/log.1 /d/before-sync-1f.log.1",
    "move /d/snapshot.0 /d/before-sync-1f.snapshot.0",
    "warn store before-sync-*, 2 of them /d snapshot.1f",
  ]],
];
for (const [claim, repair, steps] of ROWS) {
  it(`a start ${claim}`, () => assert.deepEqual(stepsOf(repair), steps));
}

it("a start makes all repairs, in the order of the survey", () =>
  assert.deepEqual(stepsOf(...ROWS.map((row) => row[1])), ROWS.flatMap((row) => row[2])));
