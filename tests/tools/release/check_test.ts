import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { LAST_RELEASE } from "../../support/last_release.ts";
import { lacking } from "../../support/programs.ts";
import { check, type Part, partsOf, seedOf } from "./check.ts";
import { ExitCode, RESULTS_FILE, run } from "./checkout.ts";

let place: string;

const GIT = "git -c user.name=a -c user.email=a@b -c commit.gpgsign=false";

/** A repository whose parts are shell scripts. */
function project(scripts: Record<string, string>) {
  const root = join(fs.mkdtempSync(join(place, "project-")), "checkout");
  const files = {
    file: "a\n",
    "lib/code": "a\n",
    "mod.ts": "a\n",
    "deno.json": '{ "version": "1" }',
    [RESULTS_FILE]: "",
  };
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(root, name)), { recursive: true });
    fs.writeFileSync(join(root, name), text);
    fs.utimesSync(join(root, name), 0, 0);
  }
  run(root, ["sh", "-c", `git init && git add . && ${GIT} commit -m a`]);
  return checkoutAt(
    root,
    Object.entries(scripts).map(([name, script]) => ({ name, command: ["sh", "-c", script] })),
  );
}

/** `ran` lists the parts that a check has started. */
function checkoutAt(root: string, parts: Part[]) {
  const folder = `${root}-logs`;
  const go = (options = {}) => {
    const lines: string[] = [];
    const print = (line: string) => void lines.push(line);
    const code = check({ root, folder, parts, only: [], isReport: false, print, ...options });
    const ran = lines.flatMap((line) => /^running (\S+)/.exec(line)?.[1] ?? []);
    return { code, ran, text: lines.join("\n") };
  };
  /** Changes one file, and commits it with the results. */
  const commit = (file: string, text: string) => {
    fs.writeFileSync(join(root, file), text);
    run(root, ["sh", "-c", `${GIT} commit -am a`]);
  };
  const clone = () => {
    run(root, ["git", "clone", "--depth=1", `file://${root}`, `${root}-clone`]);
    return checkoutAt(`${root}-clone`, parts);
  };
  return { root, folder, go, commit, clone };
}

it("the check of a release has one part for each file of interop and soak", () => {
  const parts = partsOf(fileURLToPath(new URL("../../..", import.meta.url)));
  const wordsOf = (name: string) =>
    parts.find((part) => part.name === name).command.slice(2).join(" ");
  assert.equal(wordsOf("interop/tls"), "interop --only tests/interop/tls_test.ts --all-rows");
  assert.equal(wordsOf("soak/ledger"), "soak --only tests/soak/ledger_test.ts");
});

it("each version draws other mutants, from what has changed since the release before it", () => {
  const root = fileURLToPath(new URL("../../..", import.meta.url));
  const versions = fs.readFileSync(join(root, "CHANGELOG.md"), "utf8").match(/(?<=^## )\d\S+/gm);
  assert.ok(versions.slice(0, 2).includes(LAST_RELEASE.version), "set LAST_RELEASE");
  assert.equal(new Set(versions.map(seedOf)).size, versions.length);
  assert.equal(
    partsOf(root).at(-1).command.slice(2).join(" "),
    `mutants --seed ${seedOf(versions[0])} --count 100 --since ${LAST_RELEASE.commit}`,
  );
});

describe("the check of a release", { skip: lacking("git") }, () => {
  before(() => void (place = fs.mkdtempSync(join(tmpdir(), "zkpeer-check-"))));
  after(() => fs.rmSync(place, { recursive: true, force: true }));

  it("continues where it stopped, and ends with 0 only when every part has passed", () => {
    const { go } = project({ one: "echo 2 passed, 0 failed, 0 skipped", two: "true" });
    const first = go({ only: ["one"] });
    assert.deepEqual([first.code, first.ran], [ExitCode.incomplete, ["one"]]);
    assert.match(first.text, /^one +passed on \w{8} in \d+ s; 2 passed.*\ntwo +NOT RUN$/m);
    assert.deepEqual(go({ isReport: true }).ran, []);
    const second = go();
    assert.deepEqual([second.code, second.ran], [ExitCode.passed, ["two"]]);
    assert.throws(() => go({ only: ["three"] }), /no part matches three/);
  });

  it("repeats one part alone, although its name is the start of another's", () => {
    const { go } = project({ sim: "true", sim_reconfig: "true" });
    assert.deepEqual(go({ only: ["sim"] }).ran, ["sim"]);
    assert.deepEqual(go({ only: ["si"] }).ran, ["sim", "sim_reconfig"]);
  });

  it("goes on after a failure, repeats that part, and still names the failure", () => {
    const { go, folder } = project({
      one: "test -e ../mark || { touch ../mark; false; }",
      two: "true",
    });
    const first = go();
    assert.deepEqual([first.code, first.ran], [ExitCode.failed, ["one", "two"]]);
    const second = go();
    assert.deepEqual([second.code, second.ran], [ExitCode.passed, ["one"]]);
    assert.match(second.text, /^one +passed.*it FAILED once before$/m);
    assert.deepEqual(fs.readdirSync(folder).sort(), ["one-1.log", "one-2.log", "two-1.log"]);
  });

  it("keeps the share of mutants that survived the first run of a version", () => {
    const { go, commit, clone } = project({ draw: "cat file; grep -q ' 0 survived' file" });
    commit("file", "seed 7: 40 found, 3 harmless, 7 survived\n");
    const first = /7 of 50 mutants \(14%\) survived its first run/;
    assert.match(go().text, first);
    commit("file", "seed 7: 47 found, 3 harmless, 0 survived\n");
    const { code, text } = clone().go();
    assert.equal(code, ExitCode.passed);
    assert.match(text, first);
    commit("deno.json", '{ "version": "2" }');
    assert.match(go().text, /0 of 50 mutants \(0%\) survived its first run/);
  });

  it("goes on in a fresh clone after an interruption and a further commit", () => {
    const { go, commit, clone } = project({ one: "true", two: "true", three: "true" });
    const print = (line: string) => assert.doesNotMatch(line, /^running two/, "interrupted");
    assert.throws(() => go({ print }), /interrupted/);
    assert.match(go({ isReport: true }).text, /^commit \S+results.jsonl to keep these results$/m);
    commit("file", "b\n");
    const { code, ran, text } = clone().go();
    assert.deepEqual([code, ran], [ExitCode.passed, ["two", "three"]]);
    assert.match(text, /3 of 3 parts passed.*; 0 ran before the last change of the product/);
  });

  it("names the parts that ran before the last change of the product, and repeats them on demand", () => {
    const { go, commit, root } = project({ one: "true", two: "true" });
    go();
    commit("lib/code", "b\n");
    const { code, ran, text } = go({ only: ["two"] });
    assert.deepEqual([code, ran], [ExitCode.passed, ["two"]]);
    assert.match(
      text,
      /^one +passed .*; it ran before the last change of the product\ntwo +passed [^;]*$/m,
    );
    assert.match(text, /; 1 ran before the last change of the product/);
    const lines = fs.readFileSync(join(root, RESULTS_FILE), "utf8").trim().split("\n");
    assert.deepEqual(lines.map((line) => JSON.parse(line).name), ["one", "two"]);
  });

  it("counts a failure of a part that has passed before", () => {
    const { go, commit } = project({ one: "grep a file" });
    assert.equal(go().code, ExitCode.passed);
    commit("file", "b\n");
    assert.equal(go({ only: ["one"] }).code, ExitCode.failed);
    assert.equal(go({ isReport: true }).code, ExitCode.failed);
  });

  it("shows the result of another version, and does not count it", () => {
    const { go, commit } = project({ one: "true" });
    go();
    commit("deno.json", '{ "version": "2" }');
    const { code, text } = go({ isReport: true });
    assert.equal(code, ExitCode.incomplete);
    assert.match(text, /^one +NOT RUN for this version; 1 passed on /m);
    assert.deepEqual(go().ran, ["one"]);
  });

  it("counts a part during which the results were committed, but no other file", () => {
    const results = project({ one: "true", two: `${GIT} commit -am results` });
    assert.equal(results.go().code, ExitCode.passed);
    const other = project({ one: `echo b >file; ${GIT} commit -am file` });
    assert.throws(other.go, /the checkout changed while one ran/);
  });

  it("refuses a checkout with a changed or a new file, also after all has passed", () => {
    for (const name of ["file", "new"]) {
      const { go, root } = project({ one: "true" });
      go();
      fs.writeFileSync(join(root, name), "b\n");
      assert.throws(() => go({ isReport: true }), /commit or remove these changes/);
    }
  });

  it("does not count a part during which a file was changed and changed back", () => {
    const { go } = project({ one: "echo b >file; echo a >file" });
    assert.throws(go, /the checkout changed while one ran/);
    assert.equal(go({ isReport: true }).code, ExitCode.incomplete);
  });

  it("counts a change of mod.ts as one of the product", () => {
    const { go, commit } = project({ one: "true" });
    go();
    commit("mod.ts", "b\n");
    assert.match(go().text, /; 1 ran before the last change of the product/);
  });

  it("forgets the pass of a part whose repetition did not count", () => {
    const { go, root } = project({ one: "test ! -e ../mark || { touch core; false; }" });
    assert.equal(go().code, ExitCode.passed);
    fs.writeFileSync(join(root, "../mark"), "");
    assert.throws(() => go({ only: ["one"] }), /the checkout changed/);
    fs.rmSync(join(root, "core"));
    const { code, text } = go({ isReport: true });
    assert.equal(code, ExitCode.incomplete);
    assert.match(text, /^one +NOT RUN to its end$/m);
  });

  it("keeps a failure that another check has recorded meanwhile", () => {
    const fail = `sed -i.old '1s/"hasPassed":true/"hasPassed":false/' ${RESULTS_FILE}`;
    const { go } = project({ one: "true", two: `${fail} && rm ${RESULTS_FILE}.old` });
    assert.equal(go().code, ExitCode.failed);
  });

  it("refuses results that a merge or an edit has spoiled", () => {
    const { go, root } = project({ one: "true" });
    go();
    const line = fs.readFileSync(join(root, RESULTS_FILE), "utf8");
    const SPOILED = [
      [line + line, /line 2 of \S+ is a second result of one/],
      [`<<<<<<< HEAD\n${line}`, /line 1 of \S+ is not a result/],
      [line.replace("true", '"false"'), /line 1 of \S+ is not a result/],
    ];
    for (const [text, refusal] of SPOILED) {
      fs.writeFileSync(join(root, RESULTS_FILE), text);
      assert.throws(go, refusal);
    }
  });

  it("lets no test be skipped or shortened", () => {
    process.env.MUTANT_SEEDS = process.env.SEEDS = "1";
    const { go } = project({ one: 'test "$CI,$MUTANT_SEEDS$SEEDS" = true,' });
    assert.equal(go().code, ExitCode.passed);
  });
});
