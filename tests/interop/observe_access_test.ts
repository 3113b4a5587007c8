// `zkpeer observe` as a client of Java members that have no plain client port and demand a login.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { type Child, startChild } from "../../lib/host/launch/child.ts";
import { exchange } from "../../lib/tools/remote/words.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { issue } from "../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../support/pki/key_stores.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

const VERSION = "3.9.6";
const skip = javaUnavailable(VERSION) ?? false;
const AUTH = "org.apache.zookeeper.server.auth";

it("--client and --compare work with Java members that demand TLS and SASL", { skip }, async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-observe-access-"));
  const root = issue({ name: "Root", isCa: true, keyType: "rsa" });
  const leaf = issue({ name: "m", issuer: root, hosts: ["127.0.0.1"], keyType: "rsa" });
  const own = pemStore(join(dir, "own.pem"), leaf);
  const trust = pemTrust(join(dir, "ca.pem"), root);
  const jaas = join(dir, "jaas.conf");
  writeFileSync(jaas, `Server { ${AUTH}.DigestLoginModule required user_u="p"; };`);
  const java = await ensemble([VERSION, VERSION], {
    dir,
    start: false,
    jvmArgs: [`-Djava.security.auth.login.config=${jaas}`, "-Dzookeeper.fips-mode=false"],
    settings: {
      tickTime: "3000",
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      "ssl.keyStore.location": own,
      "ssl.trustStore.location": trust,
      "authProvider.1": `${AUTH}.SASLAuthenticationProvider`,
      sessionRequireClientSASLAuth: "true",
    },
  });
  const [adminPort] = await freePorts(1);
  const asked = [
    "--compare",
    "--ask",
    java.connectString,
    "--set",
    `admin.serverPort=${adminPort}`,
  ];
  const children: Child[] = [];
  const compare = async (code, ...args) => {
    const logFile = join(dir, `${children.length}.log`);
    const child = startChild([...zkpeerCommand(), "observe", ...args, ...asked], { logFile });
    children.push(child);
    const exit = await eventually(() => child.exit(), () => child.log(), { limitMs: 120_000 });
    assert.equal(exit.code, code, child.log());
    return child.log();
  };
  try {
    for (const { sid, dir } of java.members) {
      writeFileSync(
        join(dir, "zoo.cfg"),
        java.cfg(sid).replace(/^clientPort/gm, "secureClientPort"),
      );
      await java.start(sid, { wait: false });
    }
    // The first handshake of a JVM is slow, so it is made here.
    const remote = hostRemote({ trustStore: trust, keyStore: own });
    await Promise.all(java.members.map(({ host, clientPort: port, server }) => {
      const serves = async () => {
        const { bytes } = await exchange(remote, { host, port }, "srvr", 30_000);
        return new TextDecoder().decode(bytes).includes("Mode: ");
      };
      return eventually(serves, () => server?.log() ?? "", { limitMs: 180_000, everyMs: 500 });
    }));
    const byOptions = ["--client", java.connectString, "--trust-store", trust, "--key-store", own];
    const file = join(java.member(1).dir, "zoo.cfg");
    for (const source of [byOptions, [file]]) {
      const output = await compare(0, ...source, "--sasl", "u:p");
      assert.match(output, /^server \d .*: leads/m);
      assert.match(output, /^server \d .*: no difference in \d+ znodes read$/m);
    }
    assert.match(await compare(1, file), /cannot be read/);
  } finally {
    await Promise.all(children.map((child) => child.stop()));
    await java.stopAll();
    rmSync(dir, { recursive: true, force: true });
  }
});
