// What the image's entry point decides and writes, in folders that the variables name.
// soak/image_test.ts runs the whole entry point.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { hostname, tmpdir } from "node:os";
import { dirname } from "node:path";
import process from "node:process";
import { after, describe, it } from "node:test";
import { judgeId } from "../../../lib/cli/image/own_id.ts";
import { closeRoot } from "../../../lib/cli/image/root_acl.ts";
import { planOf, writeFiles } from "../../../lib/cli/image/setup.ts";
import { complaintText } from "../../../lib/server/config/config.ts";
import { fakeIo } from "../../support/fakes/io.ts";
import { mountProblem, onSmallDisk } from "../../support/servers/small_disk.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually } from "../../support/until.ts";

const top = fs.mkdtempSync(`${tmpdir()}/zkpeer-entry-`);
after(() => fs.rmSync(top, { recursive: true }));

/** `$DIR` in a file is the container's folder. */
function container(files = {}) {
  const dir = fs.mkdtempSync(`${top}/`);
  for (const [name, text] of Object.entries({ "conf/.keep": "", ...files })) {
    fs.mkdirSync(dirname(`${dir}/${name}`), { recursive: true });
    fs.writeFileSync(`${dir}/${name}`, text.replaceAll("$DIR", dir));
  }
  const folders = { ZOO_CONF_DIR: "conf", ZOO_DATA_DIR: "data", ZOO_DATA_LOG_DIR: "log" };
  for (const name in folders) folders[name] = `${dir}/${folders[name]}`;
  async function start(env) {
    const [plan, io] = [planOf({ ...folders, ...env }), fakeIo()];
    await judgeId(plan);
    const lines = plan.report.hasErrors ? [] : writeFiles(plan, io);
    const said = plan.report.complaints.map(complaintText).join("\n") + io.err();
    const marker = /^open_root='(.*)'/m.exec(lines.join("\n"))?.[1] ?? null;
    return { asked: plan.asked, isRefused: plan.report.hasErrors, said, marker };
  }
  return { dir, start };
}

const AUTH = { ZOO_ENABLE_AUTH: "yes", ZOO_SERVER_USERS: "ann", ZOO_SERVER_PASSWORDS: "a\\tb#1" };
const members = (...hosts) => ({ ZOO_SERVERS: hosts.map((host) => `${host}:1:2`).join() });
/** These addresses are reserved for examples. No test connects to them. */
const [FAR, FARTHER] = ["203.0.113.1", "203.0.113.2"];

describe("the entry point's access list for the root", () => {
  it("is still due after an interrupted first start, but not after a start without logins", async () => {
    const { start } = container();
    assert.notEqual((await start(AUTH)).marker, null);
    assert.notEqual((await start(AUTH)).marker, null);
    await start({ ZOO_ENABLE_AUTH: "no" });
    assert.equal((await start(AUTH)).marker, null);
  });

  it("is not due when myid was kept", async () => {
    const { marker, said } = await container({ "data/myid": "1" }).start(AUTH);
    assert.equal(marker, null);
    assert.match(said, /keeps its access list, because .*myid/);
  });

  it("is set with the password of the JAAS file, unless an ensemble had data before", async () => {
    const jaas = container();
    await jaas.start(AUTH);
    const settings = {
      "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      "java.security.auth.login.config": `${jaas.dir}/conf/zoo_jaas.conf`,
    };
    await inPlace(settings, async ({ port, start, client }) => {
      const server = start();
      await server.waitServing();
      const zk = await client();
      const close = async (env) => {
        const at = { ZOO_PORT_NUMBER: `${port}`, ZOO_CFG_clientPortAddress: server.clientHost };
        const { asked, marker } = await container().start({ ...AUTH, ...at, ...env });
        let said = "";
        // After this warning, it would try again for ever.
        const write = (line) => assert.doesNotMatch(said += line, /no access list yet/);
        await closeRoot(asked, marker, process.ppid, { ...fakeIo(), stderr: { write } });
        assert.ok(!fs.existsSync(marker));
        return said;
      };
      await zk.create("/old", null);
      const { ctime } = await zk.exists("/old");
      await eventually(() => Date.now() > ctime);
      const member = { ZOO_SERVER_ID: "1", ...members(FAR, FARTHER) };
      assert.match(await close(member), /the ensemble had data before this start/);
      await zk.create("/other", null);
      assert.match(await close({}), /^only the users/);
      await assert.rejects(zk.create("/third", null), { code: -102 });
    });
  });
});

describe("a member without an id", () => {
  const CONFLUENT = { ZOOKEEPER_SERVERS: `${FAR}:1:2;${FARTHER}:1:2` };
  const ROWS = [
    [members(FAR, "0.0.0.0"), {}, null],
    [members(FAR, FARTHER), {}, null],
    [members("127.0.0.1", "127.0.0.1"), {}, null],
    [CONFLUENT, {}, null],
    [members("0.0.0.0", FAR), {}, "1\n"],
    [members("localhost", FAR), {}, "1\n"],
    [members(`${hostname().split(".")[0]}.headless.invalid`, FAR), {}, "1\n"],
    [members(FAR), {}, "1\n"],
    [{ ZOO_SERVERS: `server.1=${FAR}:1:2 server.2=0.0.0.0:1:2` }, {}, "1\n"],
    [members(FAR, FARTHER), { "data/myid": "2" }, "2"],
    [CONFLUENT, { "data/myid": "2" }, "2"],
  ];
  for (const [env, files, id] of ROWS) {
    const claim = id === null ? "is refused" : `is member ${id.trim()}`;
    it(`${claim} with ${JSON.stringify({ ...env, ...files })}`, async () => {
      const { dir, start } = container(files);
      const { isRefused, said } = await start(env);
      assert.equal(isRefused, id === null, said);
      if (isRefused) assert.match(said, /has no id/);
      else assert.equal(fs.readFileSync(`${dir}/data/myid`, "utf8"), id);
    });
  }
});

it("the entry point refuses missing logs and unknown variables with a mounted zoo.cfg", async () => {
  const files = {
    "conf/zoo.cfg": "dataDir=$DIR/data\ndataLogDir=$DIR/log",
    "data/version-2/snapshot.0": "",
  };
  const bitnami = { ZOO_SERVER_ID: "1", ZOO_ENABLE_AUTH: "yes" };
  assert.match((await container(files).start(bitnami)).said, /^error: .*no folder version-2/);
  assert.equal((await container(files).start({ ZOO_MY_ID: "1", ZOO_TLS_ENABLE: "yes" })).said, "");
  const { start } = container({ ...files, "log/version-2/log.1": "" });
  assert.equal((await start(bitnami)).said, "");
  assert.match((await start({ ...bitnami, ZOO_TLS_ENABLE: "yes" })).said, /^error: ZOO_TLS_ENABLE/);
});

it("the entry point's zoo.cfg follows the umask, and hides passwords from others", async () => {
  const secret = { ZOO_CFG_EXTRA: "ssl.keyStore.password=secret" };
  const ROWS = [
    [0, {}, 0o644],
    [0o77, {}, 0o600],
    [0o22, secret, 0o640],
    [0o22, { ...secret, ZOO_SERVER_ID: "1" }, 0o600],
  ];
  for (const [umask, env, mode] of ROWS) {
    const { dir, start } = container();
    const usual = process.umask(umask);
    await start(env).finally(() => process.umask(usual));
    assert.equal(fs.statSync(`${dir}/conf/zoo.cfg`).mode & 0o777, mode);
  }
});

it("the entry point writes zoo.cfg into the data folder if its own is read-only", {
  skip: mountProblem(),
}, async () => {
  const { dir, start } = container();
  await onSmallDisk(`${dir}/conf`, "1m", async ({ remount }) => {
    remount("ro");
    await start({});
  });
  assert.ok(fs.existsSync(`${dir}/data/zoo.cfg`));
});
