// What the observers of release 9368254 have stored opens whole, and they continue without a gap.
// tests/tools/record/released_backup.ts has recorded the folders.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { fileURLToPath } from "node:url";
import { nodeIo } from "../../lib/cli/frame/io.ts";
import { main } from "../../lib/cli/main.ts";
import { startEnsemble } from "../../mod.ts";
import { listOf, startObserver } from "../support/servers/observer.ts";
import { eventually } from "../support/until.ts";

const FOLDERS = fileURLToPath(new URL("../../fixtures/released/observers.tar.gz", import.meta.url));
const IO = nodeIo(new AbortController().signal);

/** The first line of `zkpeer restore --check`; null if it fails. */
async function stateAt(backup: string, to: string): Promise<string | null> {
  let text = "";
  const out = { write: (data) => void (text += data) };
  const io = { ...IO, stdout: out, stderr: out };
  const code = await main(["restore", backup, "--to", to, "--check"], io);
  return code === 0 ? text.split("\n")[0] : null;
}

it("a backup and a position of release 9368254 open whole, and continue", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-released-"));
  execFileSync("tar", ["xzf", FOLDERS, "-C", dir]);
  const { states, missed } = JSON.parse(readFileSync(join(dir, "expected.json"), "utf8"));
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
    rmSync(dir, { recursive: true, force: true });
  }
});
