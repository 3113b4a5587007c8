// The lists of the mutation tools still fit the code and the tests, and load finds no mutant.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { lacking } from "../../support/programs.ts";
import {
  AREAS,
  changedSince,
  filesOf,
  nearestTests,
  repeatedFailures,
  sourcesFrom,
} from "../../tools/draw_mutants.ts";
import { GUARD_MUTANTS, RECIPE_MUTANTS } from "../../tools/guard_mutants.ts";
import { HARMLESS } from "../../tools/harmless_mutants.ts";
import { sourcesOf } from "../../tools/mutants.ts";
import { ProjectCopy, ROOT } from "../../tools/project_copy.ts";

it("the text of each guard occurs once in its file, and its test exists", () => {
  for (const mutant of [...GUARD_MUTANTS, ...RECIPE_MUTANTS]) sourcesOf(mutant);
  for (const { by } of GUARD_MUTANTS) {
    assert.ok(existsSync(new URL(`../../${by}_test.ts`, import.meta.url)), by);
  }
});

it("each area of a draw has its sources and its tests", () => {
  for (const [sources, tests] of AREAS) {
    for (const start of sources) assert.notDeepEqual(filesOf("lib", [start], ".ts"), [], start);
    for (const start of tests) {
      assert.notDeepEqual(filesOf("tests", [start, `system/${start}`], "_test.ts"), [], start);
    }
  }
});

it("a draw can be limited to some sources, and refuses a beginning that none has", () => {
  assert.deepEqual(sourcesFrom(["cli/step", "client/connection.ts"]), [
    "cli/step_down.ts",
    "client/connection.ts",
  ]);
  assert.throws(
    () => sourcesFrom(["server/tls/", "server/zab/chief/"]),
    /no source .* server\/zab\/chief\//,
  );
});

it("every source is drawn without being listed, and has tests", () => {
  const sources = sourcesFrom([""]);
  const left = filesOf("lib", [""], ".ts").filter((file) => !sources.includes(file));
  assert.deepEqual(left.filter((file) => !file.startsWith("codec/records/")), [
    "ports.ts",
    "tools/web/built.ts",
  ]);
  // One file stands for its folder, because a row of AREAS only names other tests.
  for (const directory of new Set(sources.map((file) => dirname(file)))) {
    assert.notDeepEqual(nearestTests(`${directory}/new_file.ts`), [], directory);
  }
  assert.deepEqual(nearestTests("server/zab/new_file.ts"), [
    filesOf("tests", ["zab/"], "_test.ts"),
  ]);
});

it("a draw since a commit takes the changed and the new files", { skip: lacking("git") }, (t) => {
  const root = mkdtempSync(join(tmpdir(), "zkpeer-draw-"));
  t.after(() => rmSync(root, { recursive: true }));
  const commit =
    "git add . && git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit -m a";
  const script = `git init && mkdir -p lib/a && touch lib/a/same.ts lib/a/edited.ts && ${commit} &&
    echo 1 | tee lib/a/edited.ts lib/a/added.ts outside.ts && ${commit} && touch lib/a/new.ts`;
  execFileSync("sh", ["-c", script], { cwd: root, stdio: "pipe" });
  assert.deepEqual([...changedSince("HEAD~", root)].sort(), [
    "a/added.ts",
    "a/edited.ts",
    "a/new.ts",
  ]);
  assert.throws(() => changedSince("0123abcd", root), /no commit 0123abcd/);
});

it("a copy of the project has all that tests read, such as the README", (t) => {
  const copy = new ProjectCopy();
  t.after(() => copy.remove());
  const pages = readdirSync(ROOT).filter((name) => name.endsWith(".md"));
  assert.ok(pages.includes("CONTRIBUTING.md"));
  const needed = [...pages, "LICENSE", "jute", "bench", "docs", "fixtures", "lib", "tests"];
  assert.deepEqual(needed.filter((name) => !existsSync(join(copy.dir, name))), []);
});

it("a source's own test runs first, then the quick ones of its directory, then its area", () => {
  assert.deepEqual(nearestTests("server/zab/leader/proof.ts"), [
    ["zab/proof_test.ts"],
    filesOf("tests", ["zab/"], "_test.ts"),
    ["system/peer/client_lease_test.ts"],
  ]);
});

it("a draw for the quick set runs all of its directories, nearest first, and nothing else", () => {
  const runs = nearestTests("server/zab/leader/proof.ts", true);
  assert.deepEqual(runs.slice(0, 2), nearestTests("server/zab/leader/proof.ts").slice(0, 2));
  assert.deepEqual(
    [...new Set(runs.flat())].sort(),
    filesOf("tests", [""], "_test.ts").filter((test) => /^(?!system|interop|soak)\w+\//.test(test)),
  );
});

it("each harmless mutant names a source", () => {
  const files = Object.keys(HARMLESS).map((key) => key.split(": ")[0]);
  assert.deepEqual(files.filter((file) => !existsSync(join(ROOT, "lib", file))), []);
});

it("a drawn mutant is found only by a failure that repeats under the present load", async () => {
  const outcome = (...runs: { seconds: number; failed: string[] }[]) =>
    repeatedFailures(
      (limitMs) => {
        const [{ seconds, failed }] = runs.splice(0, 1);
        const wallSeconds = Math.min(seconds, limitMs / 1000);
        return Promise.resolve({ wallSeconds, failed: wallSeconds < seconds ? ["hang"] : failed });
      },
      10_000,
      () => Promise.resolve(30_000),
    );
  const [fails, passes] = [{ seconds: 1, failed: ["a"] }, { seconds: 1, failed: [] }];
  const [slow, hangs] = [{ seconds: 20, failed: [] }, { seconds: Infinity, failed: [] }];
  assert.deepEqual(await outcome(fails, fails), ["a"]);
  assert.deepEqual(await outcome(fails, passes), []);
  assert.deepEqual(await outcome(slow, slow), []);
  assert.deepEqual(await outcome(hangs, hangs), ["hang"]);
});
