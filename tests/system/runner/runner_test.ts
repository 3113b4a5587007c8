import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { rows } from "../../support/rows.ts";
import { ownRuntime } from "../../support/servers/zkpeer.ts";
import { until } from "../../support/until.ts";
import { batchesOf, entryOf } from "../../runner/batches.ts";
import { runFile } from "../../runner/file_run.ts";
import { runPool } from "../../runner/pool.ts";
import { totalsOf } from "../../runner/results.ts";

/** Runs one file, or several as a batch. */
function run(t, sources, limitMs = 120_000) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-runner-"));
  t.after(() => rmSync(dir, { recursive: true }));
  const files = [sources].flat().map((source, at) => {
    const file = join(dir, `${at}_test.mjs`);
    writeFileSync(file, `import { describe, it } from "node:test";\n${source}`);
    return file;
  });
  const [file, log] = [entryOf({ files }, join(dir, "all.mjs")), join(dir, "a.log")];
  return runFile({ file, log, limitMs, runtime: ownRuntime, executable: process.execPath });
}

describe("a run of a test file", () => {
  it("counts tests but not their groups, and keeps the output", async (t) => {
    const { passed, failed, skipped, reasons, log, processorSeconds } = await run(
      t,
      `describe("outer", () => {
        describe("inner", () => { it("a /> b", () => console.log("some output")); });
        it("is <wrong>", () => { throw new Error('"no"'); });
      });
      it("alone", () => {});
      describe("left out", { skip: "why" }, () => { it("b", () => {}); });`,
    );
    assert.deepEqual({ passed, skipped }, { passed: 2, skipped: ["left out"] });
    assert.match(failed.join(), /^(outer > )?is <wrong>$/);
    assert.match(reasons.join(), /"no"/);
    assert.match(readFileSync(log, "utf8"), /some output/);
    assert.ok(processorSeconds > 0);
  });

  it("keeps the end of a long message, where a server's log has the cause", async (t) => {
    const log = JSON.stringify(`${"INFO all is well\n".repeat(200)}ERROR the cause\nINFO exiting`);
    const { reasons } = await run(t, `it("a", () => { throw new Error("ended: " + ${log}); });`);
    assert.match(reasons.join(), /ended: INFO .* \[…\] .*ERROR the cause ?INFO exiting/);
    assert.ok(reasons.join().length < 1000, reasons.join());
  });

  it("fails when the file cannot be loaded", async (t) => {
    assert.equal((await run(t, 'import "./missing.mjs";')).failed.length, 1);
  });

  const UNCAUGHT = {
    "after its first test": 'it("a", () => {}); throw new Error("oops");',
    "after an await": 'it("a", () => {}); await null; throw new Error("oops");',
    "in a timer": `it("a", () => new Promise((done) => {
      setTimeout(() => { throw new Error("oops"); });
      setTimeout(done, 50);
    }));`,
  };
  for (const [where, source] of Object.entries(UNCAUGHT)) {
    it(`fails when the file throws ${where}`, async (t) => {
      const { failed, log } = await run(t, source);
      assert.notDeepEqual(failed, []);
      assert.match(readFileSync(log, "utf8"), /oops/);
    });
  }

  it("fails when the file hangs", async (t) => {
    const { failed } = await run(t, "await new Promise(() => setInterval(() => {}, 100));", 500);
    assert.deepEqual(failed, ["the file did not end within 0.5 s"]);
  });
});

describe("files that share a process", () => {
  const good = 'it("good", () => {});';

  it("all run, also after a failure and when one of them loads slowly", async (t) => {
    const bad = 'it("bad", () => { throw new Error("no"); });';
    const slow = `await new Promise((done) => setTimeout(done, 200)); ${good}`;
    const { passed, failed } = await run(t, [bad, slow, good]);
    assert.deepEqual({ passed, failed }, { passed: 2, failed: ["bad"] });
  });

  it("fail when one of them cannot be loaded", async (t) => {
    assert.notDeepEqual((await run(t, [good, 'throw new Error("no");'])).failed, []);
  });

  it("are those of one quick or listed folder that do not ask for their own", () => {
    const files = ["system/cli/a", "system/cli/b", "system/sim/a", "system/sim/b"]
      .concat("zab/a", "zab/own", "zab/z").map((name) => `tests/${name}`);
    const sourceOf = (file) => file.endsWith("own") ? "// Runs in its own process: why." : "";
    assert.deepEqual(batchesOf(files, sourceOf).map(({ files }) => files.join()), [
      "tests/system/cli/a",
      "tests/system/cli/b",
      "tests/system/sim/a,tests/system/sim/b",
      "tests/zab/a,tests/zab/z",
      "tests/zab/own",
    ]);
  });
});

it("a file that runs first or alone leaves the process of its folder", () => {
  const sources = {
    "tests/zab/a": "// Runs first: why.",
    "tests/zab/b": "",
    "tests/zab/c": "// Runs alone: why.",
    "tests/soak/d": "",
  };
  const batches = batchesOf(Object.keys(sources), (file) => sources[file]);
  assert.deepEqual(batches.map(({ name, turn }) => `${name} ${turn}`), [
    "tests/zab/a first",
    "tests/zab any",
    "tests/zab/c alone",
    "tests/soak/d alone",
  ]);
});

it("the totals count the worst run of each file", () => {
  const good = { file: "a", passed: 3, failed: [], skipped: [] };
  const other = { ...good, file: "b" };
  const results = [good, { ...good, passed: 2, failed: ["x"] }, good, other, other];
  assert.deepEqual(totalsOf(results), { passed: 5, failed: 1, skipped: 0 });
});

for (const [idle, expected] of [[0, 2], [1, 4]]) {
  it(`the pool runs ${expected} jobs at a time with ${idle} idle cores`, async () => {
    let [looks, started, release] = [0, 0, null];
    const released = new Promise((done) => release = done);
    const job = async () => {
      started += 1;
      await released;
    };
    const idleCores = () => {
      looks += 1;
      return idle;
    };
    const pool = runPool(Array(9).fill(job), { least: 2, most: 4, lookEveryMs: 1, idleCores });
    await until(() => looks > 9);
    const together = started;
    release();
    await pool;
    assert.deepEqual([together, started], [expected, 9]);
  });
}

describe("a matrix", () => {
  const ALL = ["a", "b", "c"];
  const setAllRows = (t, value) => {
    const before = process.env.ZKTEST_ALL_ROWS ?? "";
    t.after(() => process.env.ZKTEST_ALL_ROWS = before);
    process.env.ZKTEST_ALL_ROWS = value;
  };

  it("runs the rows that its file names", (t) => {
    setAllRows(t, "");
    assert.deepEqual(rows(ALL, ["c", "a"]), ["a", "c"]);
    assert.deepEqual(rows([...ALL.entries()], ["b"], ([, name]) => name), [[1, "b"]]);
  });

  it("runs every row with --all-rows", (t) => {
    setAllRows(t, "1");
    assert.deepEqual(rows(ALL, ["b"]), ALL);
  });

  it("refuses a name that no row has, and an empty list", () => {
    assert.throws(() => rows(ALL, ["a", "d"]), /d is not among the rows: a; b; c/);
    assert.throws(() => rows(ALL, []), /at least one row/);
  });
});
