// Follows docs/start/first_ensemble.md: its commands are read from the page, and run by a shell.
// A folder, a loopback address and free ports stand for each machine.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { loopbackComplaints } from "../../lib/host/wiring/loopback_check.ts";
import { Samples } from "../support/samples.ts";
import { freePorts } from "../support/servers/java.ts";
import { BIN, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { WITHOUT_FLUSHES } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const PAGE = readFileSync(new URL("../../docs/start/first_ensemble.md", import.meta.url), "utf8");
const BLOCKS = [...PAGE.matchAll(/```sh\n(.*?)```/gs)]
  .map(([, commands]) => commands.replace(/^ {3}/gm, ""));
const samples = new Samples("docs/start/first_ensemble.md");

it("the page's commands start a healthy ensemble that takes a write", async () => {
  assert.equal(BLOCKS.length, 5);
  const [configure, start, status, use, stop] = BLOCKS;
  const [setPath] = /^export PATH=.*\n/m.exec(configure);
  const ids = [1, 2, 3];
  const ports = [];
  for (const id of ids) ports[id] = await freePorts(4, `127.0.0.${id}`);
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-first-"));
  const client = (id) => `127.0.0.${id}:${ports[id][0]}`;
  const run = (id, commands) => {
    const local = (setPath + commands)
      .replaceAll("/opt/zkpeer/bin", BIN)
      .replace(/\/(etc|var\/lib)\/zookeeper/g, `${dir}/${id}$&`)
      .replace(/zk(\d):2181/g, (_, n) => client(n))
      .replace(
        /zk(\d):2888:3888;2181/g,
        (_, n) => `127.0.0.${n}:${ports[n][1]}:${ports[n][2]};${client(n)}`,
      );
    const admin = "-Dzookeeper.admin.server";
    const env = {
      ...scriptEnv(),
      id: `${id}`,
      ZOO_LOG_DIR: `${dir}/${id}/logs`,
      SERVER_JVMFLAGS: [
        `${admin}Address=127.0.0.${id}`,
        `${admin}Port=${ports[id][3]}`,
        `-Dzookeeper.forceSync=${WITHOUT_FLUSHES.forceSync}`,
      ].join(" "),
    };
    return runCommand(["bash", "-ec", local], { env });
  };
  const onAll = (commands) => Promise.all(ids.map((id) => run(id, commands)));
  const assertAllPrint = async (commands, text) => {
    for (const [i, { code, said }] of (await onAll(commands)).entries()) {
      assert.equal(code, 0, said);
      // On a busy machine, a start may outlast the script's wait.
      const usual = said.replace(/^The server has opened no port yet.*/m, "");
      samples.sample(text).assertShows(usual, { names: { [`${dir}/${ids[i]}`]: "" } });
    }
  };
  try {
    await assertAllPrint(configure + start, "STARTED");
    let verdict;
    await eventually(async () => (verdict = await run(1, status)).code === 0, () => verdict?.said);
    samples.sample("healthy:").assertShows(verdict.said);
    assert.equal(verdict.said.match(/ follower /g)?.length, 2, verdict.said);
    const { code, said } = await run(1, use);
    assert.equal(code, 0, said);
    samples.sample("Created").assertShows(said);
    const asTheUnit = await run(1, "zkServer.sh --config /etc/zookeeper start-foreground");
    assert.ok([1, 3].includes(asTheUnit.code), asTheUnit.said);
    await assertAllPrint(stop, "STOPPED");
  } finally {
    await onAll(stop);
    rmSync(dir, { recursive: true, force: true });
  }
});

it("the page shows the warning for its zoo.cfg on Debian, and all its samples are real", async () => {
  const [, cfg] = /<<END\n(.*)END/s.exec(BLOCKS[0]);
  const readFile = (path) => path === "zoo.cfg" ? cfg : null;
  const { config } = loadConfig({ path: "zoo.cfg", readFile, myid: "1" });
  const hosts = { zk1: "127.0.1.1", zk2: "10.0.0.2", zk3: "10.0.0.3" };
  const machine = { addressOf: (host) => Promise.resolve(hosts[host]), addresses: () => [] };
  const [complaint] = await loopbackComplaints(config, machine);
  samples.sample("loopback").assertShows(complaintText(complaint));
  samples.assertAllCompared();
});
