// SASL with DIGEST-MD5: unmodified clients at our server, our client at Java's, and members of both
// kinds with each other.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { connect } from "../../lib/host/wiring/connect.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { install, scripts } from "../support/clients/install.ts";
import { rows } from "../support/rows.ts";
import {
  javaTools,
  javaUnavailable,
  prepare,
  RECENT_RELEASES,
  runJava,
  standalone,
} from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";

const RELEASES = rows(RECENT_RELEASES, ["3.10.0"]);
const skip = javaUnavailable() ?? false;
const MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required";
const settings = {
  "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
  "superUser": "root",
  "security.auth_to_local": "RULE:[1:$1@$0](.*@HERE)s/@.*//",
  "kerberos.removeRealmFromPrincipal": "true",
};
const ANN = { user: "ann", password: 'pä"ss, \\ x' };

const dir = mkdtempSync(join(tmpdir(), "zkpeer-sasl-"));
const jaas = join(dir, "server.conf");
writeFileSync(
  jaas,
  `Server {\n  ${MODULE}\n    user_ann="pä\\"ss, \\\\ x" // as in Java\n` +
    '    user_bob="b0b" user_root="r" user_super="s" "user_ann@HERE"=h "user_ann@FAR"=f;\n};\n',
);
const flag = `-Djava.security.auth.login.config=file:${jaas}`;
after(() => rmSync(dir, { recursive: true, force: true }));

/** The same for every server: who may read a node of ann's. */
async function checkRights(hosts: string): Promise<void> {
  const isRefused = { code: ErrorCode.NOAUTH };
  const open = (sasl?) => connect(hosts, sasl === undefined ? {} : { sasl });
  await using ann = open(ANN);
  await ann.create("/ann", null, 0, [{ perms: 31, id: { scheme: "sasl", id: "ann" } }]);
  await using bob = open({ user: "bob", password: "b0b" });
  await assert.rejects(bob.get("/ann"), isRefused);
  await using far = open({ user: "ann@FAR", password: "f" }); // no rule shortens this name
  await assert.rejects(far.get("/ann"), isRefused);
  await far.create("/far", null, 0, [{ perms: 31, id: { scheme: "sasl", id: "ann@FAR" } }]);
  await far.get("/far");
  await using stranger = open();
  await assert.rejects(stranger.get("/ann"), isRefused);
  for (const [user, password] of [["root", "r"], ["super", "s"], ["ann@HERE", "h"]]) {
    await using all = open({ user, password });
    await all.get("/ann");
  }
  for (const [user, password] of [["ann", "wrong"], ["eve", "b0b"]]) {
    await using wrong = open({ user, password });
    await assert.rejects(wrong.get("/"), { code: ErrorCode.AUTHFAILED });
  }
}

describe("our server with SASL", () => {
  let server: Awaited<ReturnType<typeof standaloneZkpeer>>;
  let hosts = "";
  before(async () => {
    const env = { SERVER_JVMFLAGS: flag };
    server = await standaloneZkpeer({ dir: join(dir, "ours"), settings, env });
    hosts = `${server.clientHost}:${server.clientPort}`;
  });
  after(() => server.stop());

  it("gives our client the rights that Java's gives it", () => checkRights(hosts));

  it("authenticates kazoo with pure-sasl", async () => {
    const installed = await install({
      name: "kazoo-2.11.0-sasl",
      needs: [["python3", "--version"]],
      steps: [
        ["python3", "-m", "venv", "env"],
        ["env/bin/pip", "install", "--quiet", "kazoo==2.11.0", "pure-sasl==0.6.2"],
      ],
    });
    assert.ok("dir" in installed, installed.why);
    const python = join(installed.dir, "env", "bin", "python");
    const users = [`ann:${ANN.password}`, "bob:b0b", "ann:wrong", "eve:b0b"];
    const { stdout, stderr } = spawnSync(
      python,
      [join(scripts, "kazoo_sasl.py"), hosts, ...users],
      { encoding: "utf8", timeout: 60_000, env: { ...process.env, PYTHONIOENCODING: "utf-8" } },
    );
    const expected = ["reads ann", "NoAuthError", "AuthFailedError", "AuthFailedError"];
    const lines = users.map((user, at) => `${user} ${expected[at]}\n`);
    assert.equal(stdout, lines.join(""), stderr);
  });

  for (const release of RELEASES) {
    it(`authenticates the client of Java ${release}`, { skip }, async () => {
      const dist = await prepare(release);
      const run = (password: string, ...command: string[]) => {
        const file = join(dir, `client-${password.length}.conf`);
        writeFileSync(file, `Client { ${MODULE} username="bob" password="${password}"; };`);
        return runJava(dist, javaTools.cli, ["-server", hosts, ...command], {
          // Java's clients refuse DIGEST-MD5 in FIPS mode.
          jvmArgs: [`-Djava.security.auth.login.config=${file}`, "-Dzookeeper.fips-mode=false"],
        });
      };
      const path = `/java-${release}`;
      const made = await run("b0b", "create", path, "x", "sasl:bob:cdrwa");
      assert.match(made.stdout + made.stderr, RegExp(`Created ${path}`));
      await using bob = connect(hosts, { sasl: { user: "bob", password: "b0b" } });
      assert.equal((await bob.get(path)).stat.version, 0);
      const refused = await run("wrong", "get", path);
      assert.match(refused.stdout + refused.stderr, /AuthFailed/i);
    });
  }
});

for (const release of RELEASES) {
  describe(`a server of Java ${release} with SASL`, { skip }, () => {
    it("refuses passwords in FIPS mode", async () => {
      const options = { dir: join(dir, `fips-${release}`), settings, jvmArgs: [flag] };
      const server = await standalone(await prepare(release), options);
      try {
        await using ann = connect(`${server.clientHost}:${server.clientPort}`, { sasl: ANN });
        await assert.rejects(ann.get("/"), { code: ErrorCode.AUTHFAILED });
      } finally {
        await server.stop();
      }
    });

    it("gives our client its rights", async () => {
      const folder = join(dir, release);
      mkdirSync(folder);
      const dist = await prepare(release);
      const server = await standalone(dist, {
        dir: folder,
        settings,
        jvmArgs: [flag, "-Dzookeeper.fips-mode=false"],
      });
      try {
        await checkRights(`${server.clientHost}:${server.clientPort}`);
      } finally {
        await server.stop();
      }
    });
  });
}

describe("members with SASL", { skip }, () => {
  const file = (name: string, password: string): string => {
    const path = join(dir, name);
    writeFileSync(
      path,
      `QuorumServer { ${MODULE} user_member="secret"; };\n` +
        `QuorumLearner { ${MODULE} username="member" password="${password}"; };\n`,
    );
    return `-Djava.security.auth.login.config=${path}`;
  };

  for (const release of RELEASES) {
    it(`come to require it by rolling restarts; we follow and lead Java ${release}`, async () => {
      const good = file("members.conf", "secret");
      const env = { SERVER_JVMFLAGS: good };
      const jvmArgs = [good, "-Dzookeeper.fips-mode=false"];
      const settings = { "quorum.auth.enableSasl": "true" };
      const made = await MixedEnsemble.lay([OURS, release, OURS], { settings, env, jvmArgs });
      const restart = async (sid: number): Promise<void> => {
        await made.stop(sid);
        await made.start(sid);
        await made.serving([sid]);
      };
      try {
        await made.startAll();
        for (const key of ["learnerRequireSasl", "serverRequireSasl"]) {
          made.configure({ [`quorum.auth.${key}`]: "true" });
          for (const sid of made.sids) await restart(sid);
        }
        await made.stop(3);
        await made.align("/same"); // so that the larger sid wins
        await restart(1);
        assert.equal(await made.leader(), 2);
        await made.persist([1], "/they-lead");
        env.SERVER_JVMFLAGS = file("wrong.conf", "wrong");
        await made.start(3);
        await made.eventually("a refusal", 30_000, () => {
          const log = made.server(3).log();
          const isRefused = [1, 2].every((sid) =>
            log.includes(`Cannot authenticate to server ${sid}`)
          );
          return Promise.resolve(isRefused);
        });
        assert.equal((await made.roles()).has(3), false);
        env.SERVER_JVMFLAGS = good;
        await restart(3);
        await made.stop(2);
        assert.notEqual(await made.leader(), 2);
        await made.persist([1], "/we-lead");
        await made.start(2);
        assert.deepEqual(await made.serving([2]), ["follower"]);
        const client = made.client([2]);
        await made.level(client, 2, "/");
        const children = await client.children("/");
        assert.ok(["we-lead", "they-lead"].every((name) => children.includes(name)));
      } finally {
        await made.close();
        rmSync(made.dir, { recursive: true, force: true });
      }
    });
  }
});
