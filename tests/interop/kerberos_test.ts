// SASL with Kerberos: unmodified clients at our server, and members of both kinds with each other.
// The key centre runs on loopback.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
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
import { type Kdc, kdcUnavailable, startKdc } from "../support/servers/kdc.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { standaloneZkpeer } from "../support/servers/zkpeer.ts";

const RELEASES = rows(RECENT_RELEASES, ["3.9.6"]);
const skip = kdcUnavailable() ?? javaUnavailable() ?? false;
const dir = mkdtempSync(join(tmpdir(), "zkpeer-kerberos-"));
let kdc: Kdc;
before(async () => {
  if (skip === false) kdc = await startKdc(dir);
});
after(async () => {
  await kdc?.stop();
  rmSync(dir, { recursive: true, force: true });
});

/** A section of a JAAS file with the keys of one principal. */
const section = (name: string, principal: string, keys: string): string =>
  `${name} {\n  com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true\n` +
  `    keyTab="${keys}" storeKey=true useTicketCache=false\n` +
  `    principal="${principal}@${kdc.realm}";\n};\n`;

/** The JVM flags for a JAAS file with this text. */
function flagsOf(name: string, text: string): string[] {
  const file = join(dir, `${name}.conf`);
  writeFileSync(file, text);
  return [`-Djava.security.auth.login.config=${file}`, `-Djava.security.krb5.conf=${kdc.config}`];
}

const SERVICE = "zookeeper/localhost";

describe("a server with Kerberos", { skip }, () => {
  const settings = {
    "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "kerberos.removeRealmFromPrincipal": "true",
    "superUser": "root",
    "audit.enable": "true",
  };
  let flags: string[];
  let server: Awaited<ReturnType<typeof standaloneZkpeer>>;
  let hosts = "";
  let people = "";
  before(async () => {
    flags = flagsOf("server", section("Server", SERVICE, kdc.keys(SERVICE)));
    people = kdc.keys("ann", "bob", "root", "app/host1");
    const env = { SERVER_JVMFLAGS: flags.join(" ") };
    server = await standaloneZkpeer({ dir: join(dir, "ours"), settings, env });
    hosts = `${server.clientHost}:${server.clientPort}`;
  });
  after(() => server?.stop());

  for (const release of RELEASES) {
    /** Runs zkCli as a principal. Returns what it printed. */
    const cli = async (at: string, who: string, ...command: string[]): Promise<string> => {
      const jvmArgs = flagsOf(`client-${who.replace("/", "-")}`, section("Client", who, people));
      const { stdout, stderr } = await runJava(
        await prepare(release),
        javaTools.cli,
        ["-server", at, ...command],
        { jvmArgs: [...jvmArgs, `-Dzookeeper.server.principal=${SERVICE}`] },
      );
      return stdout + stderr;
    };

    it(`gives Java's clients the same names and rights as a server of ${release}`, async () => {
      const [folder, path] = [join(dir, release), `/ann-${release}`];
      mkdirSync(folder);
      const java = await standalone(await prepare(release), {
        dir: folder,
        settings,
        jvmArgs: flags,
      });
      try {
        for (const at of [`${java.clientHost}:${java.clientPort}`, hosts]) {
          assert.match(
            await cli(at, "ann", "create", path, "x", "sasl:ann:cdrwa"),
            /Created \/ann/,
          );
          assert.match(await cli(at, "app/host1", "whoami"), /sasl: app\/host1/);
          assert.match(await cli(at, "app/host1", "get", path), /NoAuth|Insufficient permission/);
          assert.match(await cli(at, "root", "get", path), /^x$/m);
        }
      } finally {
        await java.stop();
      }
    });
  }

  it("authenticates kazoo, and refuses unknown clients", async () => {
    const installed = await install({
      name: "kazoo-2.11.0-gssapi",
      needs: [["python3", "--version"], ["krb5-config", "--version"]],
      steps: [
        ["python3", "-m", "venv", "env"],
        ["env/bin/pip", "install", "--quiet", "kazoo==2.11.0", "pure-sasl==0.6.2", "kerberos"],
      ],
    });
    assert.ok("dir" in installed, installed.why);
    const python = join(installed.dir, "env", "bin", "python");
    const kazoo = (...users: string[]): string => {
      const { stdout, stderr } = spawnSync(
        python,
        [join(scripts, "kazoo_sasl.py"), `localhost:${server.clientPort}`, ...users],
        {
          encoding: "utf8",
          timeout: 60_000,
          env: {
            ...process.env,
            KRB5_CONFIG: kdc.config,
            KRB5_CLIENT_KTNAME: people,
            KRB5CCNAME: join(dir, "tickets"), // the default cache outlives this key centre
          },
        },
      );
      return stdout || stderr;
    };
    assert.equal(kazoo("bob"), "bob reads bob\n");
    // A name that the key centre does not know, and a client without any.
    assert.doesNotMatch(kazoo("eve"), /reads/);
    await using stranger = connect(hosts);
    await assert.rejects(stranger.get("/kazoo"), { code: ErrorCode.NOAUTH });
    // Bytes that are no ticket cost their sender the connection.
    await using wrong = connect(hosts, { sasl: { user: "ann", password: "x" } });
    await assert.rejects(wrong.get("/"), { code: ErrorCode.AUTHFAILED });
  });

  it("writes the principals of clients and server to the audit log", () => {
    const log = readFileSync(join(dir, "ours", "server.log"), "utf8");
    assert.ok(log.includes(`user=${SERVICE}@${kdc.realm}\toperation=serverStart`), log);
    assert.match(
      log,
      /user=(ann,127\.0\.0\.1|127\.0\.0\.1,ann)\tip=127\.0\.0\.1\toperation=create/,
    );
  });
});

for (const release of RELEASES) {
  describe(`members with Kerberos beside Java ${release}`, { skip }, () => {
    it("authenticate to each other, and refuse a principal that belongs to no member", async () => {
      const settings = {
        "quorum.auth.enableSasl": "true",
        "quorum.auth.learnerRequireSasl": "true",
        "quorum.auth.serverRequireSasl": "true",
        "quorum.auth.kerberos.servicePrincipal": "zkquorum/_HOST",
      };
      const env = { SERVER_JVMFLAGS: "" };
      const jvmArgs: string[] = [];
      const made = await MixedEnsemble.lay([release, OURS, OURS], { settings, env, jvmArgs });
      const { host } = made.seat(1);
      const own = `zkquorum/${host}`;
      const keys = kdc.keys(own, "zkquorum/elsewhere");
      const both = (learner: string) =>
        section("QuorumServer", own, keys) + section("QuorumLearner", learner, keys);
      const good = flagsOf("members", both(own));
      jvmArgs.push(...good);
      env.SERVER_JVMFLAGS = good.join(" ");
      try {
        await made.startAll();
        await made.persist([1], "/we-lead");
        await made.stop(3);
        await made.leader();
        await made.persist([1], "/two");
        env.SERVER_JVMFLAGS = flagsOf("wrong", both("zkquorum/elsewhere")).join(" ");
        await made.start(3);
        await made.eventually("a refusal", 60_000, () => {
          const log = made.server(3).log();
          const isRefused = [1, 2].every((sid) =>
            log.includes(`Cannot authenticate to server ${sid}`)
          );
          return Promise.resolve(isRefused);
        });
        assert.equal((await made.roles()).has(3), false);
        await made.stop(3);
        env.SERVER_JVMFLAGS = good.join(" ");
        await made.start(3);
        await made.serving([3]);
        await made.stop(2);
        await made.leader();
        await made.persist([1], "/one-and-three");
      } finally {
        await made.close();
        rmSync(made.dir, { recursive: true, force: true });
      }
    });
  });
}
