// zkServer.sh ends no server that it cannot start again, and none that is not its own. Its probe
// spares the server's memory.

import assert from "node:assert/strict";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { procText } from "../../lib/host/system/proc.ts";
import { ownPath } from "../../lib/host/paths.ts";
import { run, service } from "../support/servers/archive.ts";
import { startChild } from "../support/servers/child.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { denoPath } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

describe("zkServer.sh without --config", () => {
  let dir, conf, port, pidFile;
  const script = (words, env = {}) =>
    run([`${dir}/bin/zkServer.sh`, ...words.split(" ")], { DENO: denoPath(), ...env });
  const serves = (port) =>
    fourLetter(port, "srvr").then((text) => /^Mode/m.test(text), () => false);
  const pidOf = (file) => fs.readFileSync(file, "utf8");

  before(async () => {
    // The scripts of a clone, with a folder conf of their own.
    dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-scripts-"));
    fs.mkdirSync(`${dir}/bin`);
    for (const name of ["zkServer.sh", "zkEnv.sh"]) {
      fs.cpSync(ownPath(`lib/deploy/bin/${name}`), `${dir}/bin/${name}`);
    }
    fs.symlinkSync(ownPath("lib/deploy/bin/zkpeer"), `${dir}/bin/zkpeer`);
    [port] = await freePorts(1);
    conf = `${dir}/conf`;
    pidFile = `${conf}/data/zookeeper_server.pid`;
    service(conf, 1, [`clientPort=${port}`, "clientPortAddress=127.0.0.1"]);
  });
  after(() => fs.rmSync(dir, { recursive: true, force: true }));

  /** Runs `work` beside a server that no script has started. */
  async function beside(words, port, work) {
    const options = { logFile: `${dir}/other.log`, cwd: dir, env: { DENO: denoPath() } };
    const other = startChild([`${dir}/bin/zkpeer`, "serve", ...words, "--no-scripts"], options);
    try {
      await eventually(() => serves(port), other.log);
      fs.writeFileSync(pidFile, `${other.pid}`);
      await work(other);
    } finally {
      await other.stop();
      fs.rmSync(pidFile, { force: true });
    }
  }

  it("restarts a server only if the new one can start", async () => {
    const good = fs.readFileSync(`${conf}/zoo.cfg`, "utf8");
    const FAULTS = [
      ["tickTime=often", {}, /tickTime=often/],
      ["secureClientPort=1", {}, /ssl\.\w+Store\.location/],
      [`dataLogDir=${conf}/zoo.cfg/below`, {}, /zoo\.cfg/],
      ["", { JVMFLAGS: `@${dir}/no-flags` }, /no-flags/],
      ["", { ZOO_LOG_DIR: `${conf}/zoo.cfg/below` }, /set ZOO_LOG_DIR/],
      [`dataLogDir=${dir}/new`, { ZOO_DATADIR_AUTOCREATE_DISABLE: "1" }, /txnlog directory/],
    ];
    assert.equal((await script("start")).code, 0);
    const pid = pidOf(pidFile);
    try {
      await eventually(() => serves(port));
      for (const [lines, env, why] of FAULTS) {
        fs.writeFileSync(`${conf}/zoo.cfg`, good + lines);
        const { code, stdout, stderr } = await script("restart", env);
        assert.equal(code, 1, lines);
        assert.ok(stdout.endsWith(`FAILED TO RESTART: process ${pid} keeps running\n`), stdout);
        assert.match(stdout + stderr.replace(/^Using.*/, ""), why);
        assert.ok(await serves(port));
      }
      // The option rehearses only in place of the verb.
      assert.equal((await script("restart zoo.cfg --dry-run")).code, 2);
      assert.equal(pidOf(pidFile), pid);
      const [out] = fs.readdirSync(`${dir}/logs`);
      assert.match(fs.readFileSync(`${dir}/logs/${out}`, "utf8"), /listening for clients/);
      // The old server still has the port and the folder's lock. A warning is no reason either.
      fs.writeFileSync(`${conf}/zoo.cfg`, `${good}unknownKey=1\n`);
      const restart = await script("restart");
      // On a busy machine, a start may outlast the script's wait.
      const stderr = restart.stderr.replace(/^The server has opened no port yet.*\n/m, "");
      assert.deepEqual({ ...restart, stderr }, {
        code: 0,
        stdout: "Stopping zookeeper ... STOPPED\nStarting zookeeper ... STARTED\n",
        stderr: `Using config: ${dir}/bin/../conf/zoo.cfg\n`,
      });
      assert.notEqual(pidOf(pidFile), pid);
      await eventually(() => serves(port));
    } finally {
      fs.writeFileSync(`${conf}/zoo.cfg`, good);
      await script("stop");
    }
  });

  it("probes in turn, and does not wait for ever for a probe that hangs", () =>
    beside([`${conf}/zoo.cfg`], port, async () => {
      const isFree = async () => (await run(["flock", "-n", conf, "true"])).code === 0;
      let socket;
      const silent = createServer((accepted) => socket = accepted).listen(0, "127.0.0.1");
      await once(silent, "listening");
      const env = { DENO: denoPath(), ZKPEER_CLIENTPORT: `${silent.address().port}` };
      const words = ["health", "--no-scripts", "--timeout", "600", `${conf}/zoo.cfg`];
      const hanging = startChild([`${dir}/bin/zkpeer`, ...words], {
        logFile: `${dir}/probe.log`,
        env,
      });
      try {
        await eventually(() => socket, hanging.log);
        assert.equal(await isFree(), false);
        assert.equal(procText(`${hanging.pid}/oom_score_adj`), "1000");
        assert.match((await script("status")).stdout, /Mode: standalone\n$/);
      } finally {
        socket?.destroy();
        silent.close();
        await hanging.exited;
      }
      assert.ok(await isFree());
    }));

  it("leaves another server alone that has the id of an old pid file", async () => {
    const [other] = await freePorts(1);
    service(`${dir}/other`, 1, [`clientPort=${other}`]);
    await beside(["other/zoo.cfg"], other, async () => {
      for (const verb of ["stop", "restart"]) {
        const { code, stdout } = await script(verb);
        assert.deepEqual([code, await serves(other)], [1, true]);
        assert.ok(stdout.includes(`which serves ${dir}/other/zoo.cfg, not`), stdout);
      }
    });
    await beside([`${other}`, "other/data"], other, async () => {
      const { code, stdout } = await script("stop");
      assert.deepEqual([code, await serves(other)], [1, true]);
      assert.match(stdout, /which serves other data/);
    });
  });

  it("leaves one of Apache's tools alone that has that id", async () => {
    const words = ["-Dzookeeper.log.dir=.", "org.apache.zookeeper.server.PurgeTxnLog"];
    const waiting = ["sh", "-c", "echo runs; while sleep 0.1; do :; done", "sh", ...words];
    const tool = startChild(waiting, { logFile: `${dir}/tool.log` });
    await eventually(() => fs.existsSync(`${dir}/tool.log`) && tool.log() !== "");
    fs.writeFileSync(pidFile, `${tool.pid}`);
    await script("stop");
    tool.kill("SIGKILL");
    assert.equal((await tool.exited).signal, "SIGKILL");
  });

  it("stops the server of its data, also if that runs from a copy or without a file", async () => {
    fs.cpSync(`${conf}/zoo.cfg`, `${dir}/copy.cfg`);
    for (const words of [[`${dir}/copy.cfg`], [`${port}`, "conf/data"]]) {
      await beside(words, port, async ({ exited }) => {
        assert.equal((await script("stop")).stdout, "Stopping zookeeper ... STOPPED\n");
        assert.equal(await serves(port), false);
        await exited;
      });
    }
  });

  it("stops the server of a given pid file after its configuration is gone", () =>
    beside([`${port}`, "conf/data"], port, async () => {
      const { stdout } = await script(`stop ${dir}/gone.cfg`, { ZOOPIDFILE: pidFile });
      assert.deepEqual([stdout, await serves(port)], ["Stopping zookeeper ... STOPPED\n", false]);
    }));

  it("stops a server that it has started from another file with the same ZOOPIDFILE", async () => {
    const [other] = await freePorts(1);
    service(`${dir}/second`, 1, [`clientPort=${other}`]);
    fs.writeFileSync(`${conf}/zookeeper-env.sh`, `ZOOPIDFILE=${dir}/shared.pid`);
    assert.equal((await script(`start ${dir}/second/zoo.cfg`)).code, 0);
    const pid = Number(pidOf(`${dir}/shared.pid`));
    const { stdout } = await script("stop");
    if (await serves(other)) process.kill(pid);
    assert.equal(stdout, "Stopping zookeeper ... STOPPED\n");
  });
});
