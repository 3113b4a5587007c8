// Runs the shell commands of the CI jobs in docs/test/conformance_ci.md, and compares what they print
// with the page. It leaves out the step that installs, and chooses a few cases to be quick.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, it } from "node:test";
import { ownPath } from "../../lib/host/paths.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { startServer } from "../../mod.ts";
import { FORGETS_ZXID, installed as kazoo } from "../support/clients/kazoo.ts";
import { startFaulty } from "../support/planted_faults/faulty_server.ts";
import * as planted from "../support/planted_faults/known_differences.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";

const page = readFileSync(ownPath("docs/test/conformance_ci.md"), "utf8");
const place = mkdtempSync(join(tmpdir(), "zkpeer-ci-"));
after(() => rmSync(place, { recursive: true }));

/** The page shows the tested cases of a whole run. */
const withoutTested = (text) => text.replace(/^# Tested cases: .*\n/gm, "");
const TESTED = "# Tested cases: connect/1 create/3,5 delete/4 write/1\n";

/** The blocks of a section, and a project in which `zkpeer conform` gets more options. */
function projectOf(heading, options, env = {}) {
  const section = page.split(/^## /m).find((one) => one.startsWith(heading));
  const blocks = (kind) => section.match(new RegExp(`(?<=\`\`\`${kind}\n)[^]*?(?=\`\`\`)`, "g"));
  const [, ...steps] = blocks("yaml")[0].match(/(?<=run: \|\n)( {10}.*\n)+/g);
  const folder = mkdtempSync(join(place, "project-"));
  const script = (name, text) =>
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const zkpeer = zkpeerCommand().map((word) => `'${word}'`).join(" ");
  script(
    "zkpeer",
    `[ $1 = conform ] || exec ${zkpeer} "$@"\n` +
      `mode=$2; shift 2; exec ${zkpeer} conform $mode ${options} "$@"`,
  );
  const run = (commands) =>
    new Promise((done) => {
      const PATH = `${folder}:${env.PATH ?? process.env.PATH}`;
      const how = { cwd: folder, env: { ...process.env, PATH, NO_COLOR: "1" } };
      execFile("bash", ["-ec", commands], how, (error, out, err) => {
        done({ code: error?.code ?? 0, out, err });
      });
    });
  const read = (name) => readFileSync(join(folder, name), "utf8");
  const [write] = blocks("sh");
  return { folder, script, run, read, write, job: steps.join(""), samples: blocks("text") };
}

it("the job for a server passes with its written file, and fails after a change", async () => {
  const cases = "connect/1 create/3 create/5 delete/4 write/1".replace(/\S+/g, "--only $&");
  const project = projectOf("A job for a server", `${cases} --wait 60 --repeat 2`);
  const [file, same, changed] = project.samples;
  let count = 0;
  let fault = planted.knownDifferences(() => ++count % 2 === 0);
  await using behind = await startServer();
  const server = await startFaulty(behind.port, () => fault);
  project.script("restart.sh", "# The server of this test runs already.");
  const run = (commands) => project.run(commands.replaceAll(":2181", `:${server.port}`));
  try {
    assert.equal((await run(project.write)).code, 0);
    assert.equal(project.read("known.txt"), withoutTested(file) + TESTED);
    const green = await run(project.job);
    assert.deepEqual([green.code, green.out.includes(same)], [0, true], green.out + green.err);
    assert.match(project.read("conformance.xml"), /name="create" tests="2" failures="0"/);
    const otherError = planted.confuses(ErrorCode.NODEEXISTS, ErrorCode.APIERROR);
    fault = planted.together(otherError, { reply: fault.reply }, planted.NEW_BUG);
    const red = await run(project.job);
    assert.deepEqual([red.code, red.out.includes(changed)], [1, true], red.out + red.err);
    assert.match(project.read("conformance.html"), /<pre>3 changes since/);
  } finally {
    await server.stop();
  }
});

it("the job for a client library passes kazoo, and fails after a change", {
  skip: kazoo.why ?? false,
}, async () => {
  const PATH = `${join(kazoo.dir, "env", "bin")}:${process.env.PATH}`;
  const cases = "--only client/1 --only client/9 --only client/11";
  const project = projectOf("A job for a client", `${cases} --wait 4 --repeat 0`, { PATH });
  const [file, changed] = project.samples;
  const program = join(project.folder, "tests", "conform_program.py");
  mkdirSync(join(project.folder, "tests"));
  cpSync(ownPath("lib/tools/conform/client/programs/kazoo_program.py"), program);
  assert.equal((await project.run(project.write)).code, 0);
  assert.equal(withoutTested(project.read("known.txt")), file.replace(/^client\/8 .*\n/m, ""));
  const green = await project.run(project.job);
  assert.deepEqual([green.code, green.out.split("\n")[0]], [0, "no change since known.txt"]);
  writeFileSync(program, FORGETS_ZXID + readFileSync(program, "utf8"));
  const red = await project.run(project.job);
  assert.deepEqual([red.code, red.out.includes(changed)], [1, true], red.out + red.err);
});
