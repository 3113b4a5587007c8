// What each release has stored opens whole, and its observers continue without a gap.
// tests/tools/record/released.ts has recorded the folders. Builds before 1.0.0 go by their commits.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { nodeIo } from "../../../lib/cli/frame/io.ts";
import { main } from "../../../lib/cli/main.ts";
import { connect, startEnsemble, startServer } from "../../../mod.ts";
import { exportedIn } from "../../support/data/exported.ts";
import { runHere } from "../../support/fakes/io.ts";
import { LAST_RELEASE } from "../../support/last_release.ts";
import { listOf, startObserver } from "../../support/servers/observer.ts";
import { eventually } from "../../support/until.ts";

const FIXTURES = fileURLToPath(new URL("../../../fixtures/released/", import.meta.url));
const RELEASES = readdirSync(FIXTURES).map((name) => name.replace(".tar.gz", ""));
const WITHOUT_EXPORT = "9368254";
const WITHOUT_COUNTERS = "e27a4c1";
const IO = nodeIo(new AbortController().signal);

/** The first line of `zkpeer restore --check`; null if it fails. */
async function stateAt(backup: string, to: string): Promise<string | null> {
  let text = "";
  const out = { write: (data) => void (text += data) };
  const io = { ...IO, stdout: out, stderr: out };
  const code = await main(["restore", backup, "--to", to, "--check"], io);
  return code === 0 ? text.split("\n")[0] : null;
}

const expectedIn = (dir) => JSON.parse(readFileSync(join(dir, "expected.json"), "utf8"));

async function continueObservers(dir) {
  const { states, missed } = expectedIn(dir);
  const backup = join(dir, "backup");
  const assertStates = async () => {
    for (const zxid in states) assert.equal(await stateAt(backup, zxid), states[zxid]);
  };
  const ensemble = await startEnsemble({ dataDir: join(dir, "members") });
  const observe = (...args) =>
    startObserver(mkdtempSync(join(dir, "run-")), listOf(ensemble), ...args);
  try {
    await assertStates();
    assert.equal(await stateAt(backup, "latest"), Object.values(states).at(-1));
    // The recording is older than any usual --keep.
    const saver = await observe("--backup", backup, "--keep-size", "1G");
    for (const zxid of missed) await eventually(() => stateAt(backup, zxid), `${zxid} is saved`);
    assert.equal((await saver.child.stop()).code, 0, saver.child.log());
    assert.deepEqual(readdirSync(backup).sort(), ["backup.pid", "history-001", "history-002"]);
    await assertStates();

    const reader = await observe("--changes", "--data-dir", join(dir, "kept"));
    await reader.reached(BigInt(missed.at(-1)));
    assert.equal((await reader.child.stop()).code, 0, reader.child.log());
    assert.deepEqual(reader.changes().slice(0, 2).map(({ zxid }) => zxid), missed);
  } finally {
    await ensemble.stop();
  }
}

async function importExport(dir, release) {
  const { znodes, nextName } = expectedIn(dir).exported;
  await using server = await startServer();
  const shell = ["shell", "-s", server.connectString, "--auth", "ann:pw"];
  const { code, out, err } = await runHere([...shell, "import", join(dir, "app.jsonl")]);
  assert.equal(code, 0, out + err);
  await using zk = connect(server.connectString);
  await zk.auth("digest", "ann:pw");
  assert.deepEqual(await exportedIn(zk, "/app"), znodes);
  if (release === WITHOUT_COUNTERS) return;
  assert.equal(await zk.create("/app/text/job-", null, { sequential: true }), nextName);
}

it("the stored data of the last release is recorded", () => {
  assert.ok(RELEASES.includes(LAST_RELEASE.version), "run tests/tools/record/released.ts");
});

for (const release of RELEASES) {
  describe(`release ${release}`, () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-released-"));
    before(() => void execFileSync("tar", ["xzf", `${FIXTURES}${release}.tar.gz`, "-C", dir]));
    after(() => rmSync(dir, { recursive: true, force: true }));

    it("has a backup and a position that open whole, and continue", () => continueObservers(dir));
    if (release === WITHOUT_EXPORT) return;
    it("has an export that is imported", () => importExport(dir, release));
  });
}
