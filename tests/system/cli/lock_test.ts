// `zkpeer lock` as a process, with real commands.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, startServer } from "../../../mod.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { eventually, until } from "../../support/until.ts";

/** A process that nobody has waited for still has its id. */
function runs(pid) {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

const JOB = `sh -c 'trap "" TERM; echo $$; exec sleep 300'`;
/** In the command's group, in another group, in another session, and as a daemon. */
const WAYS = [`${JOB} &`, `timeout 300 ${JOB} &`, `setsid ${JOB} &`, `(setsid ${JOB} &)`];
const WAYS_WITHOUT_MARK = [`(env -i timeout 300 ${JOB} &)`, `env -i setsid ${JOB} &`];

describe("zkpeer lock", () => {
  let dir, server, zk;
  let count = 0;
  const lock = (...args) =>
    startChild([...zkpeerCommand(), "lock", "-s", server.connectString, ...args], {
      logFile: join(dir, `${count++}.log`),
    });
  /** Its command starts a process in each way. They ignore SIGTERM. */
  async function holder(path, ways) {
    const script = `${ways.join("\n")}\nexec sleep 300`;
    const child = lock(path, "--timeout", "9s", "--", "sh", "-c", script);
    const lines = await eventually(() => {
      const found = [...child.log().matchAll(/^(\d+)\n/gm)];
      return found.length === ways.length && found;
    }, () => child.log());
    const pids = lines.map(([, pid]) => pid);
    assert.ok(pids.every(runs));
    return { child, pids, znode: `${path}/${(await zk.children(path))[0]}` };
  }
  /** Its command exits with 3 at once, and leaves a process. */
  async function leaver(path, way, ...options) {
    const child = lock(path, ...options, "--", "sh", "-c", `${way} sleep 300 & echo $!; exit 3`);
    const [, pid] = await eventually(() => /^(\d+)\n/.exec(child.log()));
    return { child, pid: Number(pid) };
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
    const child = lock("/a", "--", "sh", "-c", "echo $ZK_LOCK_TOKEN $ZK_LOCK_PATH; exit 7");
    assert.equal((await lock("/a", "--wait", "100ms", "--", "true").exited).code, 75);
    await eventually(async () => (await zk.children("/a")).length === 2);
    assert.equal(child.log(), "");
    await held.release();
    assert.equal((await child.exited).code, 7, child.log());
    const [, token] = /^(\d+) \/a\/\S+\n$/.exec(child.log());
    assert.ok(BigInt(token) > held.token);
    assert.equal(await zk.leader("/a"), null);
  });

  it("with --no-wait takes only a free lock", async () => {
    const held = await zk.lock("/try");
    const refused = lock("/try", "--no-wait", "--", "true");
    assert.equal((await refused.exited).code, 75);
    assert.match(refused.log(), /is not free/);
    await held.release();
    assert.equal((await lock("/try", "--no-wait", "--", "sh", "-c", "exit 7").exited).code, 7);
  });

  it("ends all that the command has started before the next holder runs, and no other", async () => {
    const { child, pids } = await holder("/b", [...WAYS, ...WAYS_WITHOUT_MARK]);
    const other = startChild(["setsid", "sleep", "300"], { logFile: join(dir, "other.log") });
    const next = zk.lock("/b").then((held) => [pids.filter(runs), held]);
    child.kill("SIGTERM");
    const [left, held] = await next;
    assert.deepEqual(left, []);
    assert.equal((await child.exited).code, 143, child.log());
    assert.ok(runs(other.pid));
    await Promise.all([other.stop(), held.release()]);
  });

  it("ends them when the lock is lost", async () => {
    const { child, pids, znode } = await holder("/lost", WAYS);
    await zk.delete(znode);
    assert.equal((await child.exited).code, 76, child.log());
    assert.deepEqual(pids.filter(runs), []);
  });

  it("takes them along when it is killed", async () => {
    const { child, pids } = await holder("/c", WAYS);
    child.kill("SIGKILL");
    await until(() => !pids.some(runs), "the end of the command");
  });

  it("takes along a command that kills it at once", async () => {
    const child = lock("/soon", "--", "sh", "-c", "echo $$; kill -9 $PPID; exec sleep 300");
    const [pid] = await eventually(() => /^\d+/.exec(child.log()));
    await until(() => !runs(pid), "the end of the command");
  });

  it("kills the command although nobody reads its messages", async () => {
    const job = `trap '' TERM; echo $$; head -c 999999 /dev/zero >&2 & exec sleep 300`;
    const words = ["lock", "-s", server.connectString, "--timeout", "6s", "/full", "--"];
    const [program, ...args] = [...zkpeerCommand(), ...words, "sh", "-c", job];
    const fifo = join(dir, "unread");
    execFileSync("mkfifo", [fifo]);
    const child = startChild(["sh", "-c", `exec "$@" 2<>${fifo}`, "sh", program, ...args], {
      logFile: join(dir, "full.log"),
    });
    const [pid] = await eventually(() => /^\d+/.exec(child.log()));
    await wait(300); // the pipe fills
    await zk.deleteTree("/full");
    await until(() => !runs(pid), "the end of the command");
    const reader = startChild(["cat", fifo], { logFile: join(dir, "unread.log") });
    assert.equal((await child.exited).code, 76);
    await reader.stop();
  });

  it("keeps the lock for what the command leaves in the background", async () => {
    const { child, pid } = await leaver("/rest", "nohup");
    await until(() => child.log().includes(`keeping the lock for processes (${pid})`));
    assert.equal(await zk.tryLock("/rest"), null);
    process.kill(pid, "SIGKILL");
    assert.equal((await child.exited).code, 3, child.log());
  });

  it("does not wait for a daemon, nor for anything with --leave-background", async () => {
    for (const [way, ...options] of [["setsid"], ["nohup", "--leave-background"]]) {
      const { child, pid } = await leaver("/left", way, ...options);
      assert.equal((await child.exited).code, 3, child.log());
      assert.deepEqual([await zk.leader("/left"), runs(pid)], [null, true]);
      process.kill(pid, "SIGKILL");
    }
  });

  it("exits with 127 for a command that does not exist", async () => {
    assert.equal((await lock("/d", "--", "no-such-command").exited).code, 127);
  });
});
