// `zkpeer observe` as a client of the members: it knows who has answered, and it gets through TLS
// and SASL.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { configText } from "../../../lib/server/config/config.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, digestAcl, part, Perm, READ_ACL, startEnsemble } from "../../../mod.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { until } from "../../support/until.ts";

async function inFolder(work) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-observe-access-"));
  let runs = 0;
  const observe = (...args) =>
    startChild([...zkpeerCommand(), "observe", ...args], { logFile: join(dir, `${runs++}.log`) });
  const compare = async (code, ...args) => {
    const child = observe(
      ...args,
      "--compare",
      "--set",
      `admin.serverPort=${(await freePorts(1))[0]}`,
    );
    assert.equal((await child.exited).code, code, child.log());
    return child.log();
  };
  try {
    await work({ dir, observe, compare });
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

it("--compare names members by who answers, and never calls a stopped one equal", () =>
  inFolder(async ({ compare }) => {
    const ensemble = await startEnsemble();
    try {
      const [alive, stopped] = ensemble.members.filter(({ peer }) => !peer.ensemble?.leaderRole);
      const nameOf = ({ peer, connectString }) => `server ${peer.config.sid} (${connectString})`;
      const zk = connect(alive.connectString);
      // Znodes that come and go during the comparison are no difference, and leave nothing open.
      await zk.create("/anew", null);
      const renewal = [part.delete("/anew"), part.create("/anew", null)];
      let isChurning = true;
      const churn = (async () => {
        while (isChurning) {
          await Promise.all([zk.create("/brief", null), zk.multi(renewal)]);
          await Promise.all([zk.delete("/brief"), zk.multi(renewal)]);
        }
      })();
      const rotated = [1, 2, 0].map((i) => ensemble.members[i].connectString).join(",");
      const whole = await compare(0, alive.connectString, "--ask", rotated).finally(() =>
        isChurning = false
      );
      await churn;
      await zk.close();
      for (const member of [alive, stopped]) {
        assert.ok(whole.includes(`${nameOf(member)}: no difference`), whole);
      }
      await stopped.stop();
      assert.match(
        await compare(1, alive.connectString),
        new RegExp(`server ${stopped.peer.config.sid} .*: cannot be read`),
      );
      const thrice = Array(3).fill(alive.connectString).join(",");
      assert.match(
        await compare(1, alive.connectString, "--ask", thrice),
        new RegExp(`cannot be read: server ${alive.peer.config.sid} answers there`),
      );
    } finally {
      await ensemble.stop();
    }
  }));

it("--compare finds a difference behind equal digests, and ends with 0 only if it has read all", () =>
  inFolder(async ({ compare }) => {
    await using ensemble = await startEnsemble({ settings: ["4lw.commands.whitelist=*"] });
    const { connectString, members } = ensemble;
    const [odd, other] = members.filter(({ peer }) => !peer.ensemble?.leaderRole);
    const all = ["--client", connectString];
    await using zk = connect(odd.connectString);
    await Promise.all(Array.from({ length: 130 }, (_, at) => zk.create(`/${at}`, "x")));
    await zk.create("/late", "x");
    assert.match(await compare(0, ...all), /equal at zxid 0x\w+80, by its digest[^]*no difference/);

    assert.match(await compare(5, ...all, "--read-max", "9"), /^not all was compared/m);
    const some = members.filter((member) => member !== other).map((one) => one.connectString);
    assert.match(await compare(5, odd.connectString, "--ask", some.join()), /not compared/);

    const { tree } = odd.peer;
    tree.dataOf(tree.get("/late"))[0] += 1;
    tree.store.setAcl(tree.get("/7"), READ_ACL);
    const found = await compare(1, ...all);
    assert.match(found, /\/late has other data/);
    assert.match(found, /\/7 has another access list/);
    await zk.delete("/late");
    await zk.delete("/7");

    await zk.create("/hidden", "x", { acl: [digestAcl("ann", "pw", Perm.READ)] });
    assert.match(await compare(5, ...all), /1 may not be read; log in/);
    await compare(0, ...all, "--auth", "ann:pw");
  }));

it("--client and --compare use TLS and SASL, from options or from a member's file", () =>
  inFolder(async ({ dir, compare }) => {
    const root = issue({ name: "Root", isCa: true });
    const own = pemStore(
      join(dir, "own.pem"),
      issue({ name: "m", issuer: root, hosts: ["127.0.0.1"] }),
    );
    const trust = pemTrust(join(dir, "ca.pem"), root);
    const jaas = join(dir, "jaas.conf");
    writeFileSync(
      jaas,
      'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_u="p"; };',
    );
    const stores = [`ssl.keyStore.location=${own}`, `ssl.trustStore.location=${trust}`];
    const ensemble = await startEnsemble({
      settings: [
        ...stores,
        "client.portUnification=true",
        `java.security.auth.login.config=${jaas}`,
        "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
        "sessionRequireClientSASLAuth=true",
      ],
    });
    try {
      const { connectString, members } = ensemble;
      const zk = connect(connectString, { sasl: { user: "u", password: "p" } });
      await zk.create("/certified", null, 0, [{ perms: 31, id: { scheme: "x509", id: "CN=m" } }]);
      await zk.close();
      const allRead = /no difference in 4 znodes read$/gm;
      const tls = ["--trust-store", trust, "--key-store", own];
      const byOptions = await compare(0, "--client", connectString, ...tls, "--sasl", "u:p");
      assert.equal(byOptions.match(allRead)?.length, 2, byOptions);
      const file = join(dir, "zoo.cfg");
      const lines = configText(members[0].peer.config.membership).replace(/;.*/g, "");
      writeFileSync(file, [lines, `secureClientPort=${members[0].port}`, ...stores].join("\n"));
      const byFile = await compare(0, file, "--ask", connectString, "--sasl", "u:p");
      assert.equal(byFile.match(allRead)?.length, 2, byFile);
      assert.match(await compare(1, file, "--ask", connectString), /cannot be read/);
      const foreign = pemStore(join(dir, "foreign.pem"), issue({ name: "listener" }));
      const split = [`ssl.keyStore.location=${foreign}`, `ssl.client.keyStore.location=${own}`];
      const secure = `secureClientPort=${members[0].port}`;
      writeFileSync(file, [lines, secure, stores[1], ...split].join("\n"));
      const byClientKeys = await compare(0, file, "--ask", connectString, "--sasl", "u:p");
      assert.equal(byClientKeys.match(allRead)?.length, 2, byClientKeys);
    } finally {
      await ensemble.stop();
    }
  }));

it("a refused connection is named before the observer gives up", () =>
  inFolder(async ({ observe }) => {
    const [a, b] = await freePorts(2);
    for (const source of [`127.0.0.1:${b}`, `127.0.0.1:${a}:${b}`]) {
      const child = observe(source);
      await until(() => child.log().includes("\n"), "the first line");
      const [first] = child.log().split("\n");
      await child.stop();
      assert.match(first, new RegExp(`(members yet|who leads): .*refused.*127.0.0.1:${b}`, "i"));
      assert.equal((await child.exited).code, 0, child.log());
    }
  }));
