// The release check, on small repositories whose parts are shell scripts.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import process from "node:process";
import { after, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { runHere } from "../../../support/fakes/io.ts";
import { LAST_RELEASE } from "../../../support/last_release.ts";
import { lacking } from "../../../support/programs.ts";
import { check, STAGES } from "../../../tools/release/check.ts";
import { commitOf, ExitCode, Refusal, run } from "../../../tools/release/checkout.ts";

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
const GIT = "git -c user.name=a -c user.email=a@b -c commit.gpgsign=false";
const PASS = "echo 2 passed, 0 failed, 0 skipped";

const cloneIn = (text: string) => /^checking commit \w+ in (.+)$/m.exec(text)?.[1];
/** The row of a part in the result, without its name and its time. */
const rowIn = (text: string, name: string) =>
  new RegExp(`^${name} +(\\w+) +\\d+ s  (.*)$`, "m").exec(text)?.slice(1).join(": ");

/** To remove at the end. */
const directories: string[] = [];

/** A repository with two commits. Its scripts may leave files in `place`, which is outside it. */
function project() {
  const place = fs.mkdtempSync(join(tmpdir(), "zkpeer-project-"));
  directories.push(place);
  const root = join(place, "checkout");
  const shell = (script: string) => run(root, ["sh", "-ec", script]);
  fs.mkdirSync(root);
  shell(`git init; echo ignored >.gitignore; echo old >file; git add .; ${GIT} commit -m old
    echo new >file; ${GIT} commit -am new`);

  /** Each stage has the scripts of its parts, by their names. */
  async function go(stages: Record<string, string>[], { from = root, onText = (_) => {} } = {}) {
    let text = "";
    const code = await check({
      root: from,
      stages: stages.map((scripts) =>
        Object.entries(scripts).map(([name, script]) => ({ name, command: ["sh", "-ec", script] }))
      ),
      write: (more) => onText(text += more),
    });
    directories.push(cloneIn(text));
    return { code, text };
  }
  return { place, root, shell, go };
}

/** A script that fails if the file does not appear within a minute. */
const waitFor = (file: string) =>
  `for _ in $(seq 1200); do test -e ${file} && break; sleep 0.05; done; test -e ${file}`;

describe("the parts of the release check", () => {
  const wordsAfter = (option: string) =>
    STAGES.flat().filter(({ command }) => command.includes(option))
      .map(({ command }) => command[command.indexOf(option) + 1]);

  it("begin with .ci/run alone", () => {
    assert.deepEqual(STAGES[0].map(({ command }) => command), [[".ci/run"]]);
    fs.accessSync(join(ROOT, ".ci/run"), fs.constants.X_OK);
  });

  it("name the upgrade and both suites by files that exist", () => {
    const files = wordsAfter("--only").filter((file) => fs.existsSync(join(ROOT, file)));
    const wanted = ["upgrade", "kazoo_suite", "go_suite"];
    assert.deepEqual(files, wanted.map((name) => `tests/soak/${name}_test.ts`));
  });

  it("leave the stored data of all releases to files that .ci/run runs", () => {
    const inCi = fs.readdirSync(join(ROOT, "tests"), { recursive: true }).map(String)
      .filter((file) => dirname(file) !== "soak").map((file) => basename(file));
    for (const name of ["released_data_test.ts", "released_folders_test.ts"]) {
      assert.ok(inCi.includes(name), `${name} needs a part of its own`);
    }
  });

  it("run each of 500 seeds once", () => {
    const from = (first: number, last: number) =>
      Array.from({ length: last - first + 1 }, (_, at) => first + at);
    const ranges = wordsAfter("--seeds").map((range) => range.split("..").map(Number));
    assert.deepEqual(ranges.flatMap(([first, last]) => from(first, last)), from(1, 500));
  });

  it("upgrade from the newest release, or from the one before a version that is being released", () => {
    const versions = fs.readFileSync(join(ROOT, "CHANGELOG.md"), "utf8").match(/(?<=^## )\d\S+/gm);
    assert.ok(versions.slice(0, 2).includes(LAST_RELEASE.version), "set LAST_RELEASE");
  });
});

describe("the release check", { skip: lacking("git") }, () => {
  after(() => directories.forEach((path) => fs.rmSync(path, { recursive: true, force: true })));

  it("ends with 0 when every part passes, and prints each part and the commit", async () => {
    const { go, root } = project();
    const { code, text } = await go([{ one: `echo 1 passed, 0 failed, 0 skipped; ${PASS}` }, {
      two: `sleep 1; ${PASS}`,
    }]);
    assert.equal(code, ExitCode.passed);
    assert.equal(rowIn(text, "one"), "passed: 2 passed, 0 failed, 0 skipped");
    assert.match(text, /^two +passed +[1-9]\d* s /m);
    assert.match(text, new RegExp(`\ncommit ${commitOf(root)} passed: 2 of 2 parts .* s\n$`));
  });

  const FAILURES = [
    [
      "has a test that fails",
      "echo 2 passed, 1 failed, 0 skipped",
      "2 passed, 1 failed, 0 skipped; a test failed",
    ],
    [
      "skips a test",
      "echo 2 passed, 0 failed, 1 skipped",
      "2 passed, 0 failed, 1 skipped; a test was skipped",
    ],
    [
      "has a seed that fails",
      "echo '5 seeds, 0.1 h simulated; 1 failed'",
      "4 passed, 1 failed, 0 skipped; a test failed",
    ],
    [
      "fails in a step without tests",
      `${PASS}; echo FAILED: static checks; exit 1`,
      "2 passed, 0 failed, 0 skipped; it ended with 1",
    ],
    ["is killed", `${PASS}; kill -KILL $$`, "2 passed, 0 failed, 0 skipped; it ended with SIGKILL"],
    ["lacks its program", "./absent", "it ended with 127"],
    ["prints no totals", "true", "it ran no test"],
    [
      "counts no test",
      "echo 0 passed, 0 failed, 0 skipped",
      "0 passed, 0 failed, 0 skipped; it ran no test",
    ],
    [
      "changes a file of the commit",
      `echo other >file; ${PASS}`,
      "2 passed, 0 failed, 0 skipped; files differ from the commit: file",
    ],
    [
      "moves to another commit",
      `git checkout -q HEAD~; ${PASS}`,
      "2 passed, 0 failed, 0 skipped; files differ from the commit: file",
    ],
  ];
  for (const [what, script, details] of FAILURES) {
    it(`fails if a part ${what}`, async () => {
      const { code, text } = await project().go([{ one: PASS }, { two: script }]);
      assert.deepEqual([code, rowIn(text, "two")], [ExitCode.failed, `FAILED: ${details}`]);
      assert.match(text, /\ncommit \w{40} FAILED: 1 of 2 parts passed in \d+ s\n$/);
    });
  }

  it("counts the seeds in the real output of the simulator", async () => {
    const { go, place } = project();
    const { out } = await runHere(["sim", "--seed", "1", "--members", "1", "--minutes", "1s"]);
    fs.writeFileSync(join(place, "output"), out);
    const { text } = await go([{ seeds: `cat ${place}/output` }]);
    assert.equal(rowIn(text, "seeds"), "passed: 1 passed, 0 failed, 0 skipped");
  });

  it("goes on after a failure, and keeps the logs", async () => {
    const one = "mkdir -p .cache/test-logs; echo why >.cache/test-logs/one.log; false";
    const { code, text } = await project().go([{ one }, { two: PASS }]);
    assert.equal(code, ExitCode.failed);
    assert.match(rowIn(text, "two"), /^passed/);
    const logs = /^the logs are in (.+);/m.exec(text)[1];
    assert.equal(fs.readFileSync(join(logs, "one.log"), "utf8"), "why\n");
  });

  it("runs the stages in their order, and the parts of one side by side", async () => {
    const { go, place } = project();
    const { code } = await go([{ one: `sleep 0.2; touch ${place}/1; ${PASS}` }, {
      two: `test -e ${place}/1; touch ${place}/2; ${waitFor(`${place}/3`)}; ${PASS}`,
      three: `touch ${place}/3; ${waitFor(`${place}/2`)}; ${PASS}`,
    }]);
    assert.equal(code, ExitCode.passed);
  });

  it("shows both output streams of a part while it runs", async () => {
    const { go, place } = project();
    const seen = join(place, "seen");
    const onText = (text) =>
      /^out$/m.test(text) && /^err$/m.test(text) && fs.writeFileSync(seen, "");
    const one = `echo out; echo err >&2; ${waitFor(seen)}; ${PASS}`;
    assert.equal((await go([{ one }], { onText })).code, ExitCode.passed);
  });

  const CHANGES = [
    ["a changed file", "echo other >file", " M file"],
    ["a staged file", "echo other >file; git add file", "M  file"],
    ["a new file", "touch new", "?? new"],
  ];
  for (const [what, script, line] of CHANGES) {
    it(`refuses a checkout with ${what}, and runs nothing`, async () => {
      const { go, shell } = project();
      shell(script);
      const refusal = await go([{ one: PASS }], { onText: assert.fail }).catch((error) => error);
      assert.ok(refusal instanceof Refusal);
      assert.equal(
        refusal.message,
        `the check runs on a commit; commit or remove these changes:\n${line}`,
      );
    });
  }

  it("gives the parts the history, and no file that git ignores", async () => {
    const { go, shell } = project();
    shell("touch ignored");
    const one = `test ! -e ignored; git show HEAD~:file | grep old; ${PASS}`;
    assert.equal((await go([{ one }])).code, ExitCode.passed);
  });

  it("checks the commit of a worktree that is on no branch", async () => {
    const { go, shell, place } = project();
    const from = join(place, "worktree");
    shell(`git worktree add --detach ${from}; cd ${from}; echo own >file; ${GIT} commit -am own`);
    assert.equal((await go([{ one: `grep own file; ${PASS}` }], { from })).code, ExitCode.passed);
  });

  it("stays on its commit while the checkout moves on", async () => {
    const { go, root } = project();
    const commit = commitOf(root);
    const one = `cd ${root}; echo later >file; ${GIT} commit -qam later; ${PASS}`;
    const { text } = await go([{ one }, { two: `grep new file; ${PASS}` }]);
    assert.notEqual(commitOf(root), commit);
    assert.match(text, new RegExp(`^commit ${commit} passed`, "m"));
  });

  it("stores nothing, so a second run repeats every part", async () => {
    const { go, root, place } = project();
    const files = () => fs.readdirSync(root, { recursive: true }).sort();
    const before = files();
    const one = `touch left; echo ran >>${place}/runs; ${PASS}`;
    for (const runs of ["ran\n", "ran\nran\n"]) {
      const { text } = await go([{ one }]);
      assert.equal(fs.readFileSync(join(place, "runs"), "utf8"), runs);
      assert.deepEqual([files(), fs.existsSync(cloneIn(text))], [before, false]);
    }
  });

  it("lets no test be skipped or shortened", async () => {
    process.env.LEDGER_MINUTES = "1";
    const one = `test "$CI,$LEDGER_MINUTES" = true,; ${PASS}`;
    const { code } = await project().go([{ one }]).finally(() => delete process.env.LEDGER_MINUTES);
    assert.equal(code, ExitCode.passed);
  });
});
