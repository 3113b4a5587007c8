// The commands behind the scripts and the image: health, init, and the check of ZOO_SERVERS.

import assert from "node:assert/strict";
import {
  appendFileSync,
  readdirSync,
  readFileSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from "node:fs";
import { it } from "node:test";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { freePorts } from "../../support/servers/java.ts";
import { mountProblem, onSmallDisk, whileReadOnly } from "../../support/servers/small_disk.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually } from "../../support/until.ts";

const MEMBERS = ["server.1=127.0.0.1:2888:3888", "server.2=127.0.0.1:2889:3889"];

it("a server that cannot write is live but not ready", { skip: mountProblem() }, async () => {
  const [admin] = await freePorts(1);
  const settings = {
    "admin.enableServer": "true",
    "admin.serverPort": `${admin}`,
    diskReserveSize: "1024",
  };
  await inPlace(
    settings,
    ({ dataDir, cfgFile, start }) =>
      onSmallDisk(dataDir, "8m", async ({ remount }) => {
        const says = async (code, out) => {
          assert.deepEqual(await runHere(["health", cfgFile]), { code, out, err: "" });
          await eventually(async () =>
            await (await fetch(`http://127.0.0.1:${admin}/health/ready`)).text() === out
          );
        };
        const server = start();
        try {
          await server.waitServing();
          assert.throws(() => writeFileSync(`${dataDir}/filler`, new Uint8Array(9 << 20)));
          await says(1, "not ready: the server has too little free disk space\n");
          assert.equal((await runHere(["health", cfgFile, "--live"])).code, 0);
          rmSync(`${dataDir}/filler`);
          await says(0, "ready: the server serves as standalone\n");
          await whileReadOnly(
            dataDir,
            () => says(1, "not ready: the server has a read-only disk\n"),
          );
          const { files, ffree } = statfsSync(dataDir);
          remount(`nr_inodes=${files - ffree}`);
          await says(1, "not ready: the server has no free inodes on its disk\n");
          remount(`nr_inodes=${files}`);
          await says(0, "ready: the server serves as standalone\n");
        } finally {
          server.kill("SIGKILL");
          await server.exited;
        }
        assert.equal((await runHere(["health", cfgFile, "--live"])).code, 1);
      }),
  );
});

it("init replaces data only with --force and a valid id", () =>
  inPlace({ initLimit: "5", syncLimit: "2" }, async ({ dataDir, cfgFile }) => {
    appendFileSync(cfgFile, MEMBERS.join("\n"));
    const init = (...words) => runHere(["init", `--configfile=${cfgFile}`, ...words]);
    assert.match((await init()).out, /^No myid provided/);
    assert.deepEqual(readdirSync(dataDir).sort(), ["initialize", "version-2"]);
    writeFileSync(`${dataDir}/version-2/log.1`, "");
    assert.equal((await init("--myid=2")).code, 1);
    assert.equal((await init("--myid=two", "--force")).code, 2);
    assert.deepEqual(readdirSync(`${dataDir}/version-2`), ["log.1"]);
    assert.equal((await init("--myid=2", "--force")).code, 0);
    assert.deepEqual(readdirSync(`${dataDir}/version-2`), []);
    assert.equal(readFileSync(`${dataDir}/myid`, "utf8"), "2\n");
  }));

it("serve refuses to run alone when ZOO_SERVERS names an ensemble", () =>
  inPlace({ initLimit: "5", syncLimit: "2" }, async ({ cfgFile }) => {
    const check = (env) => runHere(["serve", cfgFile, "--check-config", "--myid=1"], fakeIo(env));
    const ZOO_SERVERS = MEMBERS.join(" ");
    const alone = await check({ ZOO_SERVERS });
    assert.equal(alone.code, 2);
    assert.match(alone.err, /ZOO_SERVERS: this variable names 2 members/);
    assert.equal((await check({ ZOO_SERVERS: MEMBERS[0] })).code, 0);
    appendFileSync(cfgFile, MEMBERS.join("\n"));
    const member = await check({ ZOO_SERVERS, ZOO_MY_ID: "2" });
    assert.equal(member.code, 0, member.err);
    assert.match(member.err, /ZOO_MY_ID: .* already has the id 1/);
  }));

it("serve refuses to run alone or open against the variables of other images", () =>
  inPlace({}, async ({ cfgFile }) => {
    const check = (env) => runHere(["serve", cfgFile, "--check-config"], fakeIo(env));
    const REFUSED = [
      { ZOOKEEPER_SERVERS: "a:2888:3888;b:2888:3888" },
      { ZOO_SERVERS: "a:2888:3888::1;b:2888:3888::2" },
      { ZOOKEEPER_SECURE_CLIENT_PORT: "2182" },
      { ZOOKEEPER_SSL_QUORUM: "true" },
      { ZOO_TLS_CLIENT_ENABLE: "yes" },
      { ZOO_ENABLE_QUORUM_AUTH: "yes" },
      { ZOO_ENABLE_AUTH: "yes" },
      { ALLOW_ANONYMOUS_LOGIN: "no" },
    ];
    for (const env of REFUSED) {
      const { code, err } = await check(env);
      assert.deepEqual([code, err.split(": ")[1]], [2, Object.keys(env)[0]], err);
    }
    const { code, err } = await check({
      ZOOKEEPER_SERVERS: "a:2181,b:2181",
      ZOOKEEPER_SECURE_CLIENT_PORT: "tcp://10.0.0.1:2182",
      ZOOKEEPER_SSL_QUORUM: "false",
      ZOOKEEPER_PASSWORD: "of a client",
      ZOOKEEPER_SNAP_COUNT: "5",
      ALLOW_ANONYMOUS_LOGIN: "yes",
    });
    assert.equal(code, 0, err);
    assert.match(err, /ZOOKEEPER_SNAP_COUNT: this variable has no effect/);
  }));

it("a rehearsal blames the client port if the AdminServer has taken it, as a start does", () =>
  inPlace({}, async ({ dataDir, port }) => {
    const admin = ["enableServer=true", "serverAddress=127.0.0.1", `serverPort=${port}`]
      .flatMap((line) => ["--set", `admin.${line}`]);
    const { code, err } = await runHere(["serve", `${port}`, dataDir, ...admin, "--dry-run"]);
    assert.equal(code, 1, err);
  }));
