// Whom an observer admits beside members of each kind. The members are Java's or ours.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect } from "../../../mod.ts";
import { issue } from "../pki/certificates.ts";
import { pemStore, pemTrust } from "../pki/key_stores.ts";
import { fourLetter, freePorts } from "../servers/java.ts";
import { zkpeerCommand } from "../servers/zkpeer.ts";
import { until } from "../until.ts";

const HOST = "127.0.0.1";
const AUTH = "org.apache.zookeeper.server.auth";
const DIGEST = ["enforce.auth.enabled=true", "enforce.auth.schemes=digest"];
const NO_LOGIN =
  /^2 .*refuses clients without a login.*enforce.auth.enabled.*sessionRequireClient/s;
const NO_CERTIFICATE = /^2 .*refuses clients without a certificate.*ssl.clientAuth=need/s;
const WAITS = /^waits .*--ask HOST:PORT/s;
const FOREIGN = /^waits .*seems to be of another ensemble/s;
const NO_VOTER = /^waits .*is not a voter of this ensemble/s;
const LOCAL = "localSessionsEnabled=true";
const JOINS = /^joins /;
const asFlags = (lines) => lines.map((line) => `zookeeper.${line}`);
const set = (lines) => lines.flatMap((line) => ["--set", line]);

export const startObserver = (words, logFile) =>
  startChild([...zkpeerCommand(), "observe", ...words], { logFile });

/** Resolves to how it went, followed by its log. */
export async function outcomeOf(observer) {
  const has = (text) => observer.log().includes(text);
  await until(() => observer.exit() !== null || has("joined") || has("clients yet"), "it decides");
  return `${observer.exit()?.code ?? (has("joined") ? "joins" : "waits")} ${observer.log()}`;
}

/** A quorum of one, whose line has no client address, and observers that have only that line. */
async function withSite(startMember, story) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-admission-"));
  const [port, own, quorum, election, unused] = await freePorts(5);
  const line = `server.1=${HOST}:${quorum}:${election}`;
  const children = [];
  const member = (lines, flags = [], myid = 1, clientPort = port) => {
    const cfg = [
      ...[`dataDir=${dir}/${myid}/data`, "tickTime=2000", "initLimit=10", "syncLimit=10", line],
      ...["standaloneEnabled=false", "admin.enableServer=false", "forceSync=no", ...lines],
    ].join("\n");
    const options = { dir: `${dir}/${myid}`, cfg, clientHost: HOST, clientPort, myid };
    children.push(startMember(options, flags.map((flag) => `-D${flag}`)));
    return children.at(-1);
  };
  let last = null;
  const observe = async (lines, ...args) => {
    await last?.stop();
    const file = join(dir, "observer.cfg");
    writeFileSync(file, [line, ...lines].join("\n"));
    const words = [file, "--client-port", `${own}`, "--data-dir", `${dir}/observer`, ...args];
    last = startObserver(words, join(dir, `${children.length}.log`));
    children.push(last);
    return await outcomeOf(last);
  };
  try {
    await story({ dir, port, unused, own: `${HOST}:${own}`, member, observe });
  } finally {
    for (const child of children.reverse()) await child.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

async function mayRead(server, options = {}) {
  const zk = connect(server, { ...options, onLost: () => zk.abandon() });
  return await zk.get("/zookeeper").then(() => true, () => false).finally(() => zk.abandon());
}

function storesIn(dir) {
  const root = issue({ name: "Root", isCa: true });
  const trustStore = pemTrust(join(dir, "ca.pem"), root);
  const keyStore = pemStore(join(dir, "m.pem"), issue({ name: "m", issuer: root, hosts: [HOST] }));
  const lines = [`ssl.keyStore.location=${keyStore}`, `ssl.trustStore.location=${trustStore}`];
  return { trustStore, keyStore, lines };
}

const onlyTls = (port) => [
  `secureClientPort=${port}`,
  "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
];

/**
 * `startMember(options, flags)` starts a server with these `-D` flags. `tellsPorts`: its election
 * port tells where it serves clients.
 */
export function testAdmission(startMember, tellsPorts) {
  const story = (title, run) => it(title, () => withSite(startMember, run));

  story("an observer ends if the members demand a login that it does not", async (site) => {
    const { port, own, member, observe } = site;
    const file = [`clientPort=${port}`];
    const open = member(file);
    assert.match(await observe(file), JOINS);
    await open.stop();
    // It starts on its saved data, while the member is down.
    const outcome = observe(file);
    member(file, asFlags(DIGEST));
    assert.match(await outcome, NO_LOGIN);
    for (const more of [["enforce.auth.enabled=false"], [DIGEST[0], "enforce.auth.schemes=ip"]]) {
      assert.match(await observe(file, ...set(more)), NO_LOGIN);
    }
    assert.match(await observe(file, ...set(DIGEST)), JOINS);
    assert.equal(await mayRead(own), false);
  });

  story("an observer ends if the members demand SASL", async ({ dir, port, member, observe }) => {
    const jaas = join(dir, "jaas.conf");
    writeFileSync(jaas, `Server { ${AUTH}.DigestLoginModule required user_ann="a"; };`);
    member(
      [`clientPort=${port}`, `authProvider.1=${AUTH}.SASLAuthenticationProvider`],
      [`java.security.auth.login.config=${jaas}`, "zookeeper.sessionRequireClientSASLAuth=true"],
    );
    assert.match(await observe([`clientPort=${port}`], "--sasl", "ann:a"), NO_LOGIN);
  });

  story("an observer ends if the members demand a certificate that it does not", async (site) => {
    const { dir, port, unused, own, member, observe } = site;
    const { lines, ...tls } = storesIn(dir);
    const file = [...onlyTls(port), ...lines];
    member(file);
    assert.match(await observe([`clientPort=${port}`]), NO_CERTIFICATE);
    assert.match(await observe([...file, `clientPort=${unused}`]), NO_CERTIFICATE);
    assert.match(await observe([...file, "ssl.clientAuth=want"]), NO_CERTIFICATE);
    assert.match(await observe(file), JOINS);
    assert.equal(await mayRead(own, { tls }), true);
  });

  story("an observer serves if the members have TLS, but admit everybody", async (site) => {
    const { dir, port, own, member, observe } = site;
    const { lines: [keyStore], trustStore } = storesIn(dir);
    const file = [...onlyTls(port), keyStore, "ssl.clientAuth=none"];
    member(file);
    assert.match(await observe(file), JOINS);
    assert.equal(await mayRead(own, { tls: { trustStore } }), true);
  });

  story("an observer waits for an answer, and an ACL on the root is one", async (site) => {
    const { port, unused, own, member, observe } = site;
    await member([`clientPort=${port}`]).waitServing();
    await using zk = connect(`${HOST}:${port}`);
    await zk.setAcl("/", [{ perms: 31, id: { scheme: "digest", id: "ann:hash" } }]);
    const wrong = [`clientPort=${unused}`];
    const astray = ["--ask", `${HOST}:${unused}`];
    assert.match(await observe(["enforce.auth.enabled=false"], ...astray), WAITS);
    assert.equal(await mayRead(own), false);
    assert.match(await observe([], ...astray, "--set", "enforce.auth.enabled=false"), JOINS);
    assert.match(await observe(wrong), tellsPorts ? JOINS : WAITS);
    assert.match(await observe(wrong, "--ask", `${HOST}:${port}`), JOINS);
    assert.equal(await mayRead(own), true);
  });
}

/** Whose answer counts. `startMember` is as in {@link testAdmission}. */
export function testWitnesses(startMember) {
  const story = (title, run) => it(title, () => withSite(startMember, run));

  story("an observer does not believe a voter of another ensemble", async (site) => {
    const { port, own, member, observe } = site;
    await member([`clientPort=${port}`], asFlags(DIGEST)).waitServing();
    await withSite(startMember, async (other) => {
      await other.member([`clientPort=${other.port}`]).waitServing();
      assert.match(await observe([], "--ask", `${HOST}:${other.port}`), FOREIGN);
      assert.equal(await mayRead(own), false);
      assert.match(await fourLetter(Number(own.split(":")[1]), "srvr"), /not currently/);
      assert.match(await observe([], "--ask", `${HOST}:${other.port},${HOST}:${port}`), NO_LOGIN);
    });
  });

  story("an observer does not believe another observer", async (site) => {
    const { port, unused, own, member, observe } = site;
    const [quorum, election] = await freePorts(2);
    const listed = `server.2=${HOST}:${quorum}:${election}:observer`;
    member([`clientPort=${port}`, listed], asFlags(DIGEST));
    await member([`clientPort=${unused}`, listed, "peerType=observer"], [], 2, unused)
      .waitServing();
    assert.equal(await mayRead(`${HOST}:${unused}`), true);
    assert.match(await observe([], "--ask", `${HOST}:${unused}`), NO_VOTER);
    assert.equal(await mayRead(own), false);
    assert.match(await observe([], "--ask", `${HOST}:${unused},${HOST}:${port}`), NO_LOGIN);
  });

  story("an observer believes a voter whose sessions are local", async (site) => {
    const { port, own, member, observe } = site;
    const file = [`clientPort=${port}`];
    const open = member([...file, LOCAL], ["zookeeper.enableEagerACLCheck=true"]);
    assert.match(await observe(file), JOINS);
    await using zk = connect(`${HOST}:${port}`);
    await zk.setAcl("/", [{ perms: 31, id: { scheme: "digest", id: "ann:hash" } }]);
    await zk.close();
    assert.match(await observe(file), JOINS);
    assert.equal(await mayRead(own), true);
    await open.stop();
    member([...file, LOCAL], asFlags(DIGEST));
    assert.match(await observe(file), NO_LOGIN);
  });
}
