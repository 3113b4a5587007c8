// `zkpeer lock` as a process, with real commands.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { startChild } from "../../lib/launch/child.ts";
import { connect, startServer } from "../../mod.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually, until } from "../support/until.ts";

/** A process that nobody has waited for still has its id. */
function runs(pid) {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

describe("zkpeer lock", () => {
  let dir, server, zk;
  let count = 0;
  const lock = (...args) =>
    startChild([...zkpeerCommand(), "lock", "-s", server.connectString, ...args], {
      logFile: join(dir, `${count++}.log`),
    });
  /** Its command starts a process that ignores SIGTERM. */
  async function holder(path) {
    const script = `sh -c 'trap "" TERM; echo $$ $ZK_LOCK_PATH; exec sleep 300' & wait`;
    const child = lock(path, "--timeout", "9s", "--", "sh", "-c", script);
    const [, pid, znode] = await eventually(() => /^(\d+) (\S+)\n/m.exec(child.log()));
    assert.ok(runs(pid));
    return { child, pid, znode };
  }
  before(async () => {
    dir = mkdtempSync(join(tmpdir(), "zkpeer-lock-"));
    server = await startServer();
    zk = connect(server.connectString);
  });
  after(async () => {
    await zk.close();
    await server.stop();
    rmSync(dir, { recursive: true });
  });

  it("waits for the holder, hands on a token and the exit code, and frees the lock", async () => {
    const held = await zk.lock("/a");
    const child = lock("/a", "--", "sh", "-c", "echo $ZK_LOCK_TOKEN; exit 7");
    assert.equal((await lock("/a", "--wait", "100ms", "--", "true").exited).code, 75);
    await eventually(async () => (await zk.children("/a")).length === 2);
    assert.equal(child.log(), "");
    await held.release();
    assert.equal((await child.exited).code, 7, child.log());
    assert.ok(BigInt(child.log()) > held.token);
    assert.equal(await zk.leader("/a"), null);
  });

  it("ends the command and its children when the lock is lost", async () => {
    const { child, pid, znode } = await holder("/b");
    await zk.delete(znode);
    assert.equal((await child.exited).code, 76, child.log());
    await until(() => !runs(pid), "the end of the command");
  });

  it("takes the command along when it is killed", async () => {
    const { child, pid } = await holder("/c");
    child.kill("SIGKILL");
    await until(() => !runs(pid), "the end of the command");
  });

  it("exits with 127 for a command that does not exist", async () => {
    assert.equal((await lock("/d", "--", "no-such-command").exited).code, 127);
  });
});
