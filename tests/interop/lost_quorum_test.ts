// Follows docs/recover/lost_quorum.md: its commands are read from the page, and run by a shell.
// soak/recovery_pages_test.ts follows it under the systemd unit.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { clientOf } from "../support/data/data_dir.ts";
import { fourLetter, freePorts, javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { BIN, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { eventually } from "../support/until.ts";

const JAVA = "3.9.5";
const PAGE = fs.readFileSync(new URL("../../docs/recover/lost_quorum.md", import.meta.url), "utf8");
const BLOCKS = [...PAGE.matchAll(/```sh\n(.*?)```/gs)].map(([, commands]) => commands);

it("the page brings a survivor back, and the old members stay out", {
  skip: javaUnavailable(JAVA) ?? false,
}, async () => {
  assert.equal(BLOCKS.length, 9);
  const [values, , withoutSystemd, look, restore, startAlone, pack, join, tidy] = BLOCKS;
  const umask = /^umask .*\n/.exec(values)?.[0] ?? "";
  const settings = { reconfigEnabled: "true" };
  const old = await MixedEnsemble.lay([JAVA, JAVA, JAVA, OURS], {
    observers: [4],
    settings,
    keepsCfg: true,
  });
  const { host, clientPort, dir: conf } = old.seat(1);
  const ports = await freePorts(8, host);
  const clientPorts = [clientPort, ports[6], ports[7]];
  const [first, second, third] = clientPorts.map((port, at) =>
    `${host}:${ports[2 * at]}:${ports[2 * at + 1]};${host}:${port}`
  );
  const own = { conf, new: `${conf}/new`, first, second, third };
  assert.deepEqual(values.match(/\b\w+(?==)/g), Object.keys(own));
  const follow = async (commands, more = {}) => {
    const path = `${BIN}:${process.env.PATH}`;
    const env = { ...scriptEnv(), PATH: path, ZOO_LOG_DIR: more.conf ?? conf, ...own, ...more };
    const { code, said } = await runCommand(["bash", "-ec", umask + withoutSystemd + commands], {
      cwd: old.dir,
      env,
    });
    const logs = fs.readdirSync(env.ZOO_LOG_DIR).filter((name) => name.endsWith(".out"));
    assert.equal(code, 0, said + logs.map((name) => fs.readFileSync(`${env.ZOO_LOG_DIR}/${name}`)));
    return said;
  };
  const inNew = async (port, work) => {
    await eventually(async () => /^Mode/m.test(await fourLetter(port, "srvr", host).catch(String)));
    await using zk = await clientOf({ clientHost: host, clientPort: port });
    await work?.(zk);
    return (await zk.children("/")).sort();
  };
  const machines = [conf];
  try {
    await old.startAll();
    await old.align("/everywhere");
    await old.stop(4);
    const holder = old.client([1], { timeoutMs: 30_000 });
    await holder.create("/lock", null, { ephemeral: true });
    await old.align("/on-the-voters");
    holder.abandon();
    await old.kill(1);
    await old.persist([2, 3], "/lost");
    await old.kill(2, 3);

    const zxidAt = async (sid) =>
      BigInt(/version-2: (0x\w+)/.exec(await follow(look, { conf: old.seat(sid).dir }))[1]);
    assert.ok(await zxidAt(1) > await zxidAt(4));
    await follow(restore);
    await follow(startAlone);
    const expected = ["alone", "everywhere", "on-the-voters", "zookeeper"];
    assert.deepEqual(await inNew(clientPort, (zk) => zk.create("/alone")), expected);

    // The old members return. They are a quorum, and have a longer history.
    await old.start(2, 3);
    await old.persist([2, 3], "/ghost");
    await follow(pack);
    for (const id of [12, 13]) {
      const machine = `${old.dir}/machine-${id}`;
      fs.mkdirSync(machine);
      machines.push(machine);
      // All machines share this file system and address, so each needs another folder and port.
      const cfg = fs.readFileSync(`${conf}/zoo.cfg.new`, "utf8").replace(own.new, `${machine}/new`)
        .replace(/^clientPort=.*/m, `clientPort=${clientPorts[id - 11]}`);
      fs.writeFileSync(`${machine}/zoo.cfg`, cfg);
      await follow(join, { conf: machine, new: `${machine}/new`, id: `${id}` });
    }
    for (const port of clientPorts) assert.deepEqual(await inNew(port), expected);
    const copies = [`${old.dir}/seed.tar`, `${conf}/zoo.cfg.new`, `${conf}/zoo.cfg.lost`];
    for (const path of [...copies, `${machines[1]}/new`]) {
      assert.equal(fs.statSync(path).mode & 0o77, 0, path);
    }
    await follow(tidy);
    assert.deepEqual(copies.filter((path) => fs.existsSync(path)), []);
    await follow("server stop");
    assert.ok((await inNew(ports[6], (zk) => zk.create("/new"))).includes("new"));
  } finally {
    for (const conf of machines) await follow("server stop", { conf });
    await old.close();
  }
});
