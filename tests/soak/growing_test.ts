// Follows docs/operate/ensembles.md: one server grows to three, safely and not. The commands are read
// from the page and from the log, and run by a shell. A folder and an address stand for each
// machine. All have the same ports, because the page copies zoo.cfg.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { it } from "node:test";
import { clientOf } from "../support/data/data_dir.ts";
import { fourLetter, freePorts } from "../support/servers/java.ts";
import { BIN, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { eventually } from "../support/until.ts";
import { Samples } from "../support/samples.ts";

const PAGE = fs.readFileSync(new URL("../../docs/operate/ensembles.md", import.meta.url), "utf8");
const [VALUES, NAME_MEMBERS, JOIN, PACK, , COPY_BACK, GO_BACK] = [
  ...PAGE.matchAll(/```sh\n(.*?)```/gs),
].map(([, commands]) => commands);
const samples = new Samples("docs/operate/ensembles.md");
/** With this, new members vote at once, as Java servers do. */
const AS_JAVA = "db.autocreate=true";
const hostOf = (id) => `127.0.0.${id}`;
const ZNODES = 20_000;
const START = 'zkServer.sh --config "$conf" start';
const STOP = 'zkServer.sh --config "$conf" stop';
const REHEARSE = 'zkServer.sh --config "$conf" --dry-run 2>&1';

/** `work` begins while server 1 runs alone with its znodes. */
async function withLoneServer({ isMember, hasLogDir }, work) {
  const dir = fs.mkdtempSync(`${tmpdir()}/zkpeer-growing-`);
  const [clientPort, quorumPort, electionPort] = await freePorts(3);
  const [first, second, third] = [1, 2, 3].map((id) =>
    `${hostOf(id)}:${quorumPort}:${electionPort}`
  );
  const conf = (id) => `${dir}/${id}`;
  const run = async (id, commands, more = {}) => {
    const own = { conf: conf(id), data: `${conf(id)}/data`, first, second, third };
    assert.deepEqual(VALUES.match(/\b\w+(?==)/g), Object.keys(own));
    const PATH = `${BIN}:${process.env.PATH}`;
    const env = { ...scriptEnv(), PATH, ZOO_LOG_DIR: conf(id), id: `${id}`, ...own, ...more };
    const { code, said } = await runCommand(["bash", "-ec", commands], { cwd: dir, env });
    assert.equal(code, 0, said + log(id));
    return said;
  };
  const log = (id) =>
    fs.readdirSync(conf(id)).filter((name) => name.endsWith(".out"))
      .map((name) => fs.readFileSync(`${conf(id)}/${name}`, "utf8")).join("");
  const configure = (id, lines) => {
    fs.mkdirSync(`${conf(id)}/data`, { recursive: true });
    const own = [`dataDir=${conf(id)}/data`, `clientPort=${clientPort}`];
    if (hasLogDir) own.push(`dataLogDir=${conf(id)}/txns`);
    const all = [...own, `clientPortAddress=${hostOf(id)}`, "admin.enableServer=false", ...lines];
    fs.writeFileSync(`${conf(id)}/zoo.cfg`, all.join("\n"));
    fs.writeFileSync(`${conf(id)}/data/myid`, `${id}`);
  };
  const limits = ["initLimit=10", "syncLimit=5"];
  const lines = [`server.1=${first}`, `server.2=${second}`, `server.3=${third}`];
  const asOneOfThree = (id, ...more) => configure(id, [...limits, ...lines, ...more]);
  const serves = (id) =>
    eventually(async () =>
      /^Mode/m.test(await fourLetter(clientPort, "srvr", hostOf(id)).catch(String))
    );
  const at = async (id, use) => {
    await serves(id);
    await using zk = await clientOf({ clientHost: hostOf(id), clientPort });
    return await use(zk);
  };
  const count = (id) =>
    at(id, async (zk) => (await zk.sync("/"), (await zk.children("/app")).length));
  configure(1, isMember ? [...limits, "standaloneEnabled=false", `server.1=${first}`] : []);
  for (const id of [2, 3]) asOneOfThree(id);
  try {
    await run(1, START);
    await at(1, async (zk) => {
      await zk.create("/app", null);
      await Promise.all(Array.from({ length: ZNODES }, (_, n) => zk.create(`/app/n${n}`, null)));
    });
    await work({
      dir,
      run,
      log,
      asOneOfThree,
      serves,
      at,
      count,
      server: `${hostOf(2)}:${clientPort}`,
    });
  } finally {
    await Promise.all([1, 2, 3].map((id) => run(id, STOP)));
    fs.rmSync(dir, { recursive: true, force: true });
  }
}

const SETUPS = [{ isMember: false, hasLogDir: false }, { isMember: true, hasLogDir: true }];

for (const setup of SETUPS) {
  const who = setup.isMember ? "the only member" : "a standalone server";

  for (const isFirst of [true, false]) {
    it(`${who} keeps its data by the page's steps, if it restarts ${isFirst ? "first" : "last"}`, () =>
      withLoneServer(setup, async ({ run, log, count }) => {
        if (isFirst) await run(1, NAME_MEMBERS);
        await Promise.all([2, 3].map((id) => run(id, JOIN)));
        if (!isFirst) {
          await eventually(() => [2, 3].every((id) => log(id).includes("it hears member 1 ")));
          await run(1, NAME_MEMBERS);
        }
        for (const id of [1, 2, 3]) assert.equal(await count(id), ZNODES);
        assert.doesNotMatch([1, 2, 3].map(log).join(""), /was lost/);
      }));
  }

  it(`${who} keeps its data by a copy, also if new members that do not wait elect first`, () =>
    withLoneServer(setup, async ({ run, log, asOneOfThree, serves, count }) => {
      assert.doesNotMatch(await run(1, REHEARSE), /are lost/);
      await run(1, NAME_MEMBERS);
      await eventually(() => log(1).includes("LOOKING"));
      await run(1, PACK);
      await run(1, STOP);
      for (const id of [2, 3]) asOneOfThree(id, AS_JAVA);
      await Promise.all([2, 3].map((id) => run(id, `cp -r seed/version-2 "$data"\n${JOIN}`)));
      await serves(2);
      await run(1, START);
      for (const id of [1, 2, 3]) assert.equal(await count(id), ZNODES);
      const rehearsals = await Promise.all([1, 2, 3].map((id) => run(id, REHEARSE)));
      assert.doesNotMatch([...rehearsals, ...[1, 2, 3].map(log)].join(""), /(was|are) lost/);
    }));

  it(`${who} is warned of empty members, reports its loss, and gets its data back`, () =>
    withLoneServer(setup, async ({ dir, run, log, asOneOfThree, serves, at, count, server }) => {
      asOneOfThree(1);
      for (const id of [2, 3]) asOneOfThree(id, AS_JAVA);
      // A standalone server opens an election port when it becomes a member.
      const rehearsal = await run(1, `${REHEARSE} || [ $? = ${setup.isMember ? 0 : 5} ]`);
      assert.match(
        rehearsal,
        /^warning: .* its 20,006 znodes up to 0x\w+ are lost; new zkpeers wait for it/m,
      );
      await run(1, STOP);
      await Promise.all([2, 3].map((id) => run(id, START)));
      await serves(2);
      await run(1, START);
      await eventually(() => log(1).includes("data was lost"), () => log(1));
      const [line] = /^.* ERROR .*data was lost.*$/m.exec(log(1));
      assert.match(line, / znodesBefore=20006 zxidBefore=0x\w+ znodesNow=5 /);
      if (!setup.isMember) {
        const names = { [`${dir}/1/data`]: "/var/lib/zookeeper" };
        samples.sample("data was lost").assertShows(line, { names });
        samples.assertAllCompared();
      }
      await at(1, (zk) => zk.create("/since", null));

      const [, hint, lost, logs = "", zxid] =
        /run: (zkpeer restore (\S+)( --data-log-dir \S+)? --to (\w+) .*?);/.exec(line);
      const values = { lost, zxid, servers: server };
      const copyBack = logs === "" ? COPY_BACK : hint.replace("HOST:PORT", server);
      // All zxids of an ensemble are above those of a standalone server, so they prove no loss.
      const restored = setup.isMember ? /^restored: \/; .* lost its data$/m : /^restored: \/$/m;
      assert.match(await run(1, copyBack, values), restored);
      assert.equal(await count(1), ZNODES);
      assert.deepEqual(await at(3, (zk) => zk.children("/").then((all) => all.sort())), [
        "app",
        "since",
        "zookeeper",
      ]);

      assert.match(await run(1, GO_BACK.trim() + logs, values), /Stop all members/);
      await Promise.all([1, 2, 3].map((id) => run(id, STOP)));
      const replace =
        `rm -rf "$conf"/*/version-2; cp -r ${dir}/restored/version-2 "$data"; ${START}`;
      await Promise.all([1, 2, 3].map((id) => run(id, replace)));
      assert.equal(await count(2), ZNODES);
      assert.deepEqual(await at(3, (zk) => zk.children("/").then((all) => all.sort())), [
        "app",
        "zookeeper",
      ]);
    }));
}
