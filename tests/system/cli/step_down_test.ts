// `zkpeer step-down` with three members in this process.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { digestIdOf } from "../../../lib/server/auth/mod.ts";
import { connect, startEnsemble, startServer } from "../../../mod.ts";
import { freePorts } from "../../support/servers/java.ts";
import { runHere } from "../../support/fakes/io.ts";
import { until } from "../../support/until.ts";

const sidOf = ({ peer }) => Number(peer.config.sid);

describe("zkpeer step-down", () => {
  let ensemble, zk;
  const states = [];
  const leader = () => ensemble.members.find(({ peer }) => peer.server?.role === "leader");
  const follower = () => ensemble.members.find(({ peer }) => peer.server?.role === "follower");
  const run = (...more) => {
    const admin = ["--admin-port", `${leader().adminPort}`];
    return runHere(["step-down", ensemble.connectString, "--timeout", "30", ...admin, ...more]);
  };
  const refuses = async (code, why, ...more) => {
    const before = leader();
    const ended = await run(...more);
    assert.match(ended.err, why);
    assert.deepEqual([ended.code, ended.out, leader() === before], [code, "", true]);
  };

  before(async () => {
    const settings = [
      "admin.enableServer=true",
      "admin.serverPort=0",
      "maxClientHoldTime=30000",
      "maxSessionTimeout=120000",
      `DigestAuthenticationProvider.superDigest=${digestIdOf("admin:secret")}`,
    ];
    ensemble = await startEnsemble({ settings });
    zk = connect(ensemble.connectString, { timeoutMs: 120_000 });
    await zk.connected();
    zk.onStateChange((state) => states.push(state));
  });
  after(async () => {
    await zk.close();
    await ensemble.stop();
  });

  it("lets the others choose a leader, and the client notices nothing", async () => {
    const sid = sidOf(leader());
    const { code, out, err } = await run();
    const text = `member ${sid} has stepped down; member ${sidOf(leader())} leads\n`;
    assert.deepEqual([code, out, err], [0, text, ""]);
    assert.notEqual(sidOf(leader()), sid);
    await zk.create("/a");
    assert.deepEqual(states, []);
  });

  it("changes nothing if the wanted member leads", async () => {
    const sid = sidOf(leader());
    const { code, out } = await run("--to", `${sid}`);
    assert.deepEqual([code, out], [0, `member ${sid} leads already\n`]);
  });

  it("does not count a leader without a quorum as leading", async () => {
    const deadPorts = await freePorts(2);
    const hidden = ensemble.members.filter((member) => member !== leader());
    const lines = ensemble.members.map((member) =>
      `${sidOf(member)}=127.0.0.1:${hidden.includes(member) ? deadPorts.pop() : member.port}`
    );
    const to = ["--to", `${sidOf(leader())}`, "--admin-port", "0"];
    const { code, err } = await runHere(["step-down", lines.join(), ...to]);
    assert.deepEqual([code, /no quorum was seen/.test(err)], [1, true], err);
  });

  it("refuses a member that does not exist", () =>
    refuses(2, /member 7 cannot lead; the voters are 1, 2, 3/, "--to", "7"));

  it("does not use the AdminServer of another member", () =>
    refuses(1, /AdminServer is not at .*--admin-port/, "--admin-port", `${follower().adminPort}`));

  it("says that the AdminServer is off, and how to turn it on", async () => {
    for (const port of [0, ...await freePorts(1)]) {
      await refuses(1, /AdminServer is off.*admin\.enableServer=true/, "--admin-port", `${port}`);
    }
  });

  it("takes --admin-port where a zoo.cfg has the port of another member", async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-step-down-"));
    const lines = ensemble.members.map((member) => {
      const [at] = member.peer.config.membership.members.get(member.peer.config.sid).addresses;
      return `server.${
        sidOf(member)
      }=${at.host}:${at.quorumPort}:${at.electionPort};${member.port}`;
    });
    const cfg = join(dir, "zoo.cfg");
    writeFileSync(cfg, [...lines, `admin.serverPort=${follower().adminPort}`].join("\n"));
    const run = (...more) => runHere(["step-down", cfg, "--timeout", "30", ...more]);
    try {
      assert.match((await run()).err, /another server answers there.*--admin-port/);
      const { code, err } = await run("--admin-port", `${leader().adminPort}`);
      assert.equal(code, 0, err);
      await until(() => ensemble.members.every(({ peer }) => peer.server));
    } finally {
      rmSync(dir, { recursive: true });
    }
  });

  it("sends no password to the same member of another ensemble", async () => {
    const heard = [];
    const other = createServer((asked, response) => {
      heard.push(asked.headers.authorization);
      const own = `"client_port": ${leader().port}, "server_id": ${sidOf(leader())}`;
      const voters = `"server_addresses": ["127.0.0.1:1"]`;
      response.end(`{${asked.url.endsWith("/conf") ? own : voters}, "error": null}`);
    });
    await new Promise((done) => other.listen(0, "127.0.0.1", done));
    const more = ["--admin-port", `${other.address().port}`, "--auth", "admin:secret"];
    await refuses(1, /AdminServer is not at/, ...more).finally(() => other.close());
    assert.deepEqual([...new Set(heard)], [undefined]);
  });

  it("needs an administrator beyond loopback, and makes the named member lead", async () => {
    await zk.auth("digest", "admin:secret");
    await zk.setAcl("/", [{ perms: 31, id: { scheme: "auth", id: "" } }]);
    const proxy = createServer(({ method, url: path, headers }, response) => {
      const to = { host: "127.0.0.1", port: leader().adminPort, method, path, agent: false };
      request({ ...to, headers: { ...headers, via: "1.0 proxy" } }, (answer) => {
        answer.pipe(response.writeHead(answer.statusCode));
      }).end();
    });
    await new Promise((done) => proxy.listen(0, "127.0.0.1", done));
    const afar = ["--admin-port", `${proxy.address().port}`];
    try {
      await refuses(1, /only an administrator .*; call localhost .*log in with --auth/, ...afar);
      await refuses(1, /only an administrator/, ...afar, "--auth", "admin:wrong");
      await refuses(1, /printable ASCII/, "--auth", "admin:a\r\nb");
      const { code, out } = await run(...afar, "--auth", "admin:secret", "--to", "1");
      assert.deepEqual([code, sidOf(leader()), states], [0, 1, []], out);
    } finally {
      proxy.close();
    }
  });

  it("refuses when the others could not take over", async () => {
    await until(() => ensemble.members.every(({ peer }) => peer.server));
    const other = ensemble.members.find(({ peer }) => peer.server.role === "follower");
    await other.stop();
    await refuses(1, /still leads: the others could not take over: 1 of 3 voters/);
    await refuses(1, /was not seen to follow/, "--to", `${sidOf(other)}`);
  });

  it("refuses a server that stands alone", async () => {
    await using server = await startServer();
    const { code, err } = await runHere(["step-down", server.connectString, "--admin-port", "0"]);
    assert.deepEqual([code, /stands alone/.test(err)], [1, true]);
  });
});

describe("an embedded ensemble", () => {
  it("closes its clients at an election unless it is asked to keep them", async () => {
    await using ensemble = await startEnsemble();
    for (const { peer } of ensemble.members) assert.equal(peer.config.maxClientHoldTimeMs, 0);
  });
});
