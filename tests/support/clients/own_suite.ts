// Runs the test suite of a client library with the archive as its ZooKeeper.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import type { TestContext } from "node:test";
import { unpackedArchive } from "../servers/archive.ts";

/**
 * The suites choose their ports without asking, also those at which they expect nobody. So each
 * gets a network of its own. The servers that it leaves behind end with its process namespace.
 */
const APART = ["-npf", "--mount-proc", "--kill-child", "sh", "-ec", 'ip link set lo up; "$@"', "-"];
const LIMIT_MS = 60 * 60_000;

/** For a test's option `skip`. */
export const noNamespaces = spawnSync("unshare", [...APART, "true"]).status !== 0 &&
  "namespaces need root, unshare and ip";

/** A folder that is removed after the test, and the `bin` of the archive in it. */
export async function archiveFor(test: TestContext): Promise<{ dir: string; bin: string }> {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-suite-"));
  test.after(() => rmSync(dir, { recursive: true, force: true }));
  return { dir, bin: join(await unpackedArchive(dir), "bin") };
}

/** Returns the exit code. The output goes to the test's log. */
export function runApart(command: readonly string[], cwd: string, env: object): number {
  const { status, error, signal } = spawnSync("unshare", [...APART, ...command], {
    cwd,
    env: { ...process.env, ...env },
    stdio: ["ignore", "inherit", "inherit"],
    timeout: LIMIT_MS,
    killSignal: "SIGKILL",
  });
  assert.ok(status !== null, `the suite did not end by itself: ${error ?? signal}`);
  return status;
}
