// The AdminServer's command `reload` on real servers. tests/config/changes_test.ts has every key, and

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { digestIdOf } from "../../../lib/server/auth/mod.ts";
import { connect, digestAcl } from "../../../mod.ts";
import { lacking } from "../../support/programs.ts";
import { fourLetter, freePorts } from "../../support/servers/java.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { eventually } from "../../support/until.ts";

const HOST = "127.0.0.1";
/** Such a request has none of the rights of loopback. */
const PROXIED = { via: "1.1 proxy" };
const SUPER_DIGEST = "DigestAuthenticationProvider.superDigest";
const ANN_IS_SUPER = { settings: { [SUPER_DIGEST]: digestIdOf("ann:pw") } };

async function withServer(work, { settings = {}, ...start } = {}) {
  const [adminPort] = await freePorts(1, HOST);
  const admin = {
    "admin.enableServer": "true",
    "admin.serverAddress": HOST,
    "admin.serverPort": `${adminPort}`,
  };
  await inPlace({ ...admin, ...settings }, async (place) => {
    const first = fs.readFileSync(place.cfgFile, "utf8");
    const edit = (...lines) => {
      const isKept = (old) => !lines.some((line) => line.split("=")[0] === old.split("=")[0]);
      fs.writeFileSync(place.cfgFile, [...first.split("\n").filter(isKept), ...lines].join("\n"));
    };
    const reload = async (authorization = "digest ann:pw", method = "POST", more = {}) => {
      const headers = authorization === null ? more : { authorization, ...more };
      const answer = await fetch(`http://${HOST}:${adminPort}/commands/reload`, {
        method,
        headers,
      });
      return { status: answer.status, ...await answer.json() };
    };
    const snapshot = async (login) => {
      const headers = { authorization: `digest ${login}` };
      const answer = await fetch(`http://${HOST}:${adminPort}/commands/snapshot`, { headers });
      await answer.arrayBuffer();
      return answer.status;
    };
    const word = (word) => fourLetter(place.port, word, HOST).catch(() => "");
    const server = place.start(start);
    await server.waitServing();
    await eventually(() => server.log().includes("AdminServer is listening"));
    await work({ ...place, server, edit, reload, word, snapshot });
  });
}

describe("reload", () => {
  it("applies the settings while a client stays, and lists what needs a restart", () =>
    withServer(async ({ server, edit, reload, word, client }) => {
      const zk = await client();
      const states = [];
      zk.onStateChange((state) => states.push(state));
      assert.match(await word("conf"), /whitelist/);
      edit(
        "log.level=error,server=warn,client=debug",
        "4lw.commands.whitelist=conf",
        "slowRequestThreshold=1",
        "tickTime=600",
        "ssl.keyStore.password=hunter2",
      );
      const answer = await reload();
      assert.deepEqual(answer, {
        status: 200,
        applied: [
          { key: "log.level", from: "info", to: "error,server=warn,client=debug" },
          { key: "slowRequestThreshold", from: "250", to: "1" },
          { key: "4lw.commands.whitelist", from: "srvr", to: "conf" },
        ],
        needs_restart: ["tickTime", "ssl.keyStore.password"],
        warnings: [],
        command: "reload",
        error: null,
      });
      assert.match(await word("conf"), /^tickTime=500$/m);
      const told =
        /read again .*slowRequestThreshold=1.* needsRestart="tickTime, ssl.keyStore.password"/;
      await eventually(() => told.test(server.log()));
      const large = new Uint8Array(900_000);
      await zk.create("/a");
      await eventually(async () =>
        await zk.set("/a", large) && /slow/i.test(server.log().split(told)[1])
      );

      edit("maxClientCnxns=1", "4lw.commands.whitelist=conf", "log.level=error");
      assert.deepEqual((await reload()).needs_restart, []);
      assert.equal(await word("conf"), "");
      edit("maxClientCnxns=5", "4lw.commands.whitelist=conf");
      await reload();
      assert.match(await word("conf"), /^maxClientCnxns=5$/m);
      await eventually(() => server.log().includes("maxClientCnxns=5"));
      assert.doesNotMatch(server.log(), /hunter2|Too many connections/);
      assert.deepEqual(states, []);
    }, { settings: { "4lw.commands.whitelist": "srvr" } }));

  it("changes nothing for a file with an error, or for a caller without all rights", () =>
    withServer(async ({ server, edit, reload, word, client, cfgFile }) => {
      const BROKEN = [
        [
          ["snapCount=1\\", "ssl.keyStore.password=hunter2", "initLimit=x"],
          /zoo.cfg:\d+: check initLimit/,
        ],
        [["log.level=loud"], /check log.level/],
        [["security.auth_to_local=hunter2"], /check the settings for logins/],
        [["dynamicConfigFile=/hunter2"], /check dynamicConfigFile/],
      ];
      for (const [lines, why] of BROKEN) {
        edit("maxClientCnxns=7", ...lines);
        const { status, error } = await reload();
        assert.equal(status, 422, error);
        assert.match(error, why);
        assert.doesNotMatch(error, /hunter2/);
      }
      fs.rmSync(cfgFile);
      assert.match((await reload()).error, /zoo.cfg is missing/);
      edit("maxClientCnxns=7");
      await (await client()).setAcl("/", [digestAcl("ann", "pw")]);
      const callers = [[null, "POST"], ["digest bob:pw", "POST"], [undefined, "GET"]];
      for (const [at, caller] of callers.entries()) {
        assert.equal((await reload(...caller, PROXIED)).status, [401, 403, 405][at]);
      }
      assert.match(await word("conf"), /^maxClientCnxns=60$/m);
      assert.equal((await reload()).applied.length, 1);
      assert.doesNotMatch(server.log(), /hunter2/);
    }, ANN_IS_SUPER));

  it("changes nothing for a file that is half written", () =>
    withServer(async ({ edit, reload, word, cfgFile }) => {
      const whole = fs.readFileSync(cfgFile, "utf8");
      fs.writeFileSync(cfgFile, whole.slice(0, whole.indexOf("maxClientCnxns=7")));
      const { status, error } = await reload();
      assert.equal(status, 422);
      assert.match(error, /no longer sets snapCount, so a file may be half written/);
      assert.match(await word("conf"), /^maxClientCnxns=7$/m);
      edit("snapCount=100000", "maxClientCnxns=8");
      assert.deepEqual((await reload()).needs_restart, ["snapCount"]);
    }, { settings: { maxClientCnxns: "7", snapCount: "50" } }));

  it("keeps the order of options, variables, the file and the flags in a script", () =>
    withServer(async ({ dir, edit, reload }) => {
      const flags = "-Dzookeeper.slowRequestThreshold=9 -Dzookeeper.4lw.commands.whitelist=ruok";
      fs.writeFileSync(`${dir}/java.env`, `SERVER_JVMFLAGS="${flags}"\n`);
      edit("log.level=debug", "maxClientCnxns=7");
      const { applied, warnings } = await reload();
      assert.deepEqual(applied, [{ key: "slowRequestThreshold", from: "250", to: "9" }]);
      assert.match(warnings.join(), /because --log-level sets it.*because ZKPEER_MAXCLIENTCNXNS/);
    }, { before: "export ZKPEER_MAXCLIENTCNXNS=8", args: ["--log-level", "info"] }));

  it("serves on while the file hangs, and drops what it reads too late", {
    skip: lacking("mkfifo"),
  }, () =>
    withServer(async ({ dir, edit, reload, word, client }) => {
      const zk = await client();
      edit("maxClientCnxns=7");
      execFileSync("mkfifo", [`${dir}/java.env`]);
      let answer = null;
      const asked = reload().then((given) => answer = given);
      for (let count = 0; answer === null; count++) await zk.create(`/${count}`);
      assert.equal((await asked).status, 503);
      assert.equal((await reload()).status, 409);
      const writer = fs.openSync(`${dir}/java.env`, "w");
      fs.rmSync(`${dir}/java.env`);
      fs.closeSync(writer);
      assert.match(await word("conf"), /^maxClientCnxns=60$/m);
      const next = await eventually(async () => {
        const given = await reload();
        return given.status !== 409 && given;
      });
      assert.deepEqual(next.applied, [{ key: "maxClientCnxns", from: "60", to: "7" }]);
    }));

  it("works without a quorum, by the last ACLs", () =>
    withServer(async ({ server, start, edit, reload, client, dataDir, cfgFile }) => {
      await (await client()).create("/a");
      await server.stop();
      const standalone = fs.readFileSync(cfgFile, "utf8");
      const ports = await freePorts(4, HOST);
      const member = ["initLimit=5", "syncLimit=5"].concat(
        [1, 2].map((sid) => `server.${sid}=${HOST}:${ports.pop()}:${ports.pop()}`),
      );
      const fromAfar = (login) => reload(login, "POST", PROXIED);
      const startAlone = async () => {
        edit(...member);
        const alone = start({ args: ["--myid", "1"] });
        await eventually(() => alone.log().includes("AdminServer is listening"), () => alone.log());
        edit(...member, "log.level=debug");
        return alone;
      };
      const open = await startAlone();
      assert.equal((await fromAfar(null)).status, 401);
      assert.equal((await reload(null)).status, 200, "loopback needs no login");
      assert.equal((await fromAfar("digest bob:pw")).status, 403, "the client port is on loopback");
      await open.stop();

      fs.writeFileSync(cfgFile, standalone);
      const again = start();
      await again.waitServing();
      await (await client()).setAcl("/", [digestAcl("ann", "pw")]);
      await again.stop();
      const alone = await startAlone();
      assert.equal((await fromAfar("digest bob:pw")).status, 403);
      const { applied, needs_restart } = await fromAfar();
      assert.deepEqual([applied.length, needs_restart], [1, []]);
      await eventually(() => alone.log().includes("DEBUG"));
      await alone.stop();
      fs.rmSync(`${dataDir}/version-2`, { recursive: true });
      await startAlone();
      assert.equal((await fromAfar("digest bob:pw")).status, 503);
      assert.equal((await fromAfar()).status, 200, "the super user needs no data");
      assert.equal((await reload(null)).status, 200);
    }, ANN_IS_SUPER));

  it("names, changes and removes the super user, at the AdminServer and the client port", () =>
    withServer(async ({ server, edit, reload, client, snapshot }) => {
      await (await client()).create("/vault", "", { acl: [digestAcl("app", "pw")] });
      const loggedIn = async (login) => {
        const zk = await client();
        await zk.auth("digest", login);
        return zk;
      };
      const reads = (zk) => zk.get("/vault").then(() => 0, ({ code }) => code);
      const tried = async (login) => [await snapshot(login), await reads(await loggedIn(login))];
      const [ADMITTED, REFUSED] = [[200, 0], [403, -102]];

      edit(`${SUPER_DIGEST}=${digestIdOf("super:one")}`);
      assert.equal((await reload("digest super:one", "POST", PROXIED)).status, 403);
      assert.deepEqual(await tried("super:one"), REFUSED);
      assert.deepEqual((await reload(null)).applied, [{ key: SUPER_DIGEST, from: "", to: "***" }]);
      assert.deepEqual(await tried("super:one"), ADMITTED);

      const early = await loggedIn("super:one");
      edit(`${SUPER_DIGEST}=${digestIdOf("super:two")}`);
      assert.equal((await reload("digest super:one", "POST", PROXIED)).status, 200);
      assert.deepEqual([await tried("super:one"), await tried("super:two")], [REFUSED, ADMITTED]);
      assert.equal(await reads(early), 0, "a connection keeps its login");

      edit();
      assert.equal((await reload(null)).status, 200);
      assert.deepEqual(await tried("super:two"), REFUSED);
      assert.ok(!server.log().includes(digestIdOf("super:two").slice("super:".length)));
    }, { settings: { "admin.rateLimiterIntervalInMS": "0" } }));

  it("applies the users of the JAAS file, and keeps them if that file is broken", async () => {
    const dir = fs.mkdtempSync(`${tmpdir()}/zkpeer-jaas-`);
    const jaas = `${dir}/jaas.conf`;
    const section = (users) =>
      `Server { org.apache.zookeeper.server.auth.DigestLoginModule required ${users}; };`;
    fs.writeFileSync(jaas, section('user_super="hunter1" user_ann="a" user_bob="b"'));
    // The settings of Canonical's charm, which takes its backups as this super user.
    const settings = {
      "authProvider.sasl": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
      "enforce.auth.enabled": "true",
      "enforce.auth.schemes": "sasl,digest",
      "admin.rateLimiterIntervalInMS": "0",
    };
    const before = "export SERVER_JVMFLAGS=" +
      `'-Dzookeeper.superUser=super -Djava.security.auth.login.config=${jaas}'`;
    await withServer(async ({ server, port, edit, reload, snapshot }) => {
      const logsIn = async (login) => {
        const [user, password] = login.split(":");
        await using zk = connect(`${HOST}:${port}`, { sasl: { user, password } });
        return await zk.exists("/").then(() => true, () => false);
      };
      const LOGINS = ["super:hunter1", "super:hunter2", "ann:a", "bob:b", "cy:c"];
      const admitted = async () => {
        const [sasl, admin] = [[], []];
        for (const login of LOGINS) {
          if (await logsIn(login)) sasl.push(login);
          if (await snapshot(login) === 200) admin.push(login);
        }
        return [sasl.join(), admin.join()];
      };
      assert.deepEqual(await admitted(), ["super:hunter1,ann:a,bob:b", "super:hunter1"]);
      await using early = connect(`${HOST}:${port}`, { sasl: { user: "bob", password: "b" } });
      await early.create("/bob");

      const whole = section('user_super="hunter2" user_ann="a" user_cy="c"');
      fs.writeFileSync(jaas, whole);
      const { applied, needs_restart } = await reload(null);
      const row = { key: "the users of the JAAS file", from: "3", to: "3" };
      assert.deepEqual([applied, needs_restart], [[row], []]);
      assert.deepEqual(await admitted(), ["super:hunter2,ann:a,cy:c", "super:hunter2"]);
      await early.set("/bob", "a connection keeps its login");

      edit("superUser.2=ann");
      for (const text of [whole.slice(0, whole.indexOf("user_ann")), "", section(""), null]) {
        if (text === null) fs.rmSync(jaas);
        else fs.writeFileSync(jaas, text);
        const { status, error } = await reload(null);
        assert.equal(status, 422, error);
        assert.doesNotMatch(error, /hunter/);
      }
      assert.deepEqual(await admitted(), ["super:hunter2,ann:a,cy:c", "super:hunter2"]);
      fs.writeFileSync(jaas, whole);
      await reload(null);
      assert.equal(await snapshot("ann:a"), 200);
      assert.doesNotMatch(server.log(), /hunter/);
    }, { settings, before }).finally(() => fs.rmSync(dir, { recursive: true }));
  });
});
