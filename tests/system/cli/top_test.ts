// `zkpeer top` and the console's view of it, against real servers.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { digestIdOf } from "../../../lib/server/auth/mod.ts";
import { UsageReader } from "../../../lib/tools/remote/usage.ts";
import { exchange } from "../../../lib/tools/remote/words.ts";
import { hostRemote } from "../../../lib/host/wiring/connect.ts";
import { connect, digestAcl, startServer } from "../../../mod.ts";
import { adminAnswer, httpAnswer } from "../../support/fakes/answers.ts";
import { runHere } from "../../support/fakes/io.ts";
import { fakeNetwork } from "../../support/fakes/network.ts";
import { FakeTime } from "../../support/fakes/time.ts";
import { issue } from "../../support/pki/certificates.ts";
import { pemStore, pemTrust } from "../../support/pki/key_stores.ts";
import { freePorts } from "../../support/servers/java.ts";
import { becomes, findableEnsemble, startConsole } from "../../support/status.ts";
import { eventually } from "../../support/until.ts";

const ADMIN = ["admin.enableServer=true", "admin.serverPort=0", "admin.serverAddress=127.0.0.1"];

async function http(port: number, head: string, body = "") {
  const request = `${head}\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  const { bytes } = await exchange(hostRemote(), { host: "127.0.0.1", port }, request, 60_000);
  return new TextDecoder().decode(bytes);
}

describe("top of three members on one host", () => {
  let ensemble, clients;
  const more = () => ["--admin-port", `${ensemble.adminPorts[0]}`, "--timeout", "30"];
  const top = (...args: string[]) =>
    runHere(["top", ensemble.addresses[0], "--last", "1m", ...more(), ...args]);

  before(async () => {
    ensemble = await findableEnsemble([
      ...ADMIN,
      "4lw.commands.whitelist=srvr,conf",
      `DigestAuthenticationProvider.superDigest=${digestIdOf("ann:pw")}`,
    ]);
    await becomes(ensemble.addresses.join(), "healthy");
    clients = ensemble.addresses.map((address) => connect(address));
    await clients[0].auth("digest", "ann:pw");
    await clients[0].create("/private", "dear diary".repeat(1000));
    for (const zk of clients) {
      await zk.sync("/");
      for (let i = 0; i < 20; i++) await zk.get("/private");
    }
    await clients[0].create("/q");
    for (const zk of clients) {
      await zk.create("/q/lock-", "", { ephemeral: true, sequential: true });
    }
    await clients[0].setAcl("/", [digestAcl("ann", "pw")]);
    for (const zk of clients) await zk.sync("/");
  });
  after(() => Promise.all(clients.map((zk) => zk.close())).then(() => ensemble.close()));

  it("finds all AdminServers and adds up their accounts", async () => {
    const { code, out } = await top("--auth", "ann:pw", "--json");
    const { members, paths, clients } = JSON.parse(out);
    assert.deepEqual(members.map(({ source }) => source), ["account", "account", "account"]);
    assert.deepEqual(
      [code, paths[0].path, paths[0].reads, paths[0].writes],
      [0, "/private", 60, 1],
    );
    assert.deepEqual(clients.map(({ client }) => client).sort(), ["127.0.0.1", "ann@127.0.0.1"]);
    assert.doesNotMatch(out, /diary/);
  });

  it("shows the state once, with the hosts that each member knows", async () => {
    const { queues, owners } = JSON.parse((await top("--auth", "ann:pw", "--json")).out).state;
    assert.deepEqual(queues.map((row) => [row.path, row.waiting, row.client]), [[
      "/q",
      2,
      "ann@127.0.0.1",
    ]]);
    assert.deepEqual(owners.map(({ client }) => client), [
      "ann@127.0.0.1",
      "127.0.0.1",
      "127.0.0.1",
    ]);
  });

  it("prints tables when its output is not a terminal", async () => {
    const { out } = await top("--auth", "ann:pw", "--rows", "1");
    assert.match(out, /^accounts of 3 of 3 members\n/);
    assert.match(out, /\npaths:\ncost%.*\n.* \/private +127\.0\.0\.1\n\nrequests:/);
  });

  it("gets no path unless it is the super user, and says how to log in", async () => {
    for (const { code, out } of await Promise.all([top(), top("--auth", "ann:wrong")])) {
      assert.equal(code, 1);
      assert.match(
        out,
        /member 2: it gave no account: some znodes are protected, so only an admin/,
      );
      assert.match(out.replaceAll(/\s+/g, " "), /log in with --auth or --key-store/);
      assert.doesNotMatch(out, /private/);
    }
    const page = (head: string) => http(ensemble.adminPorts[0], `GET /commands/${head}`);
    assert.match(await page("usage HTTP/1.0"), /^HTTP\/1.\d 401/);
    const login = "HTTP/1.0\r\nAuthorization: digest ann:pw";
    assert.match(await page(`usage ${login}`), /"path" : "\/private"/);
    assert.match(await page(`usage?seconds=61 ${login}`), /^HTTP\/1.\d 400/);
  });

  it("is shown by the console only with the visitor's own login", async () => {
    await using site = await startConsole(ensemble.addresses[0], "--auth", "ann:pw", ...more());
    const login = { scheme: "digest", user: "ann", password: "pw" };
    await Promise.all([site.port, ensemble.adminPorts[1]].map(async (port) => {
      const ask = (login) => http(port, "POST / HTTP/1.0", JSON.stringify({ ask: "usage", login }));
      assert.match(await ask(login), /"name":"\/private"/);
      const anonymous = await ask(null);
      assert.match(anonymous, /only an administrator may do this; log in as/);
      assert.doesNotMatch(anonymous, /private/);
    }));
  });

  it("says that an observer is missing, and counts it when it is named", async () => {
    const observer = await ensemble.addUnlistedObserver();
    await using zk = connect(observer);
    await zk.get("/private");
    // The word mntr is not allowed here, so only the leader's own page tells its links.
    const ask = (servers: string, admin: number, ...args: string[]) =>
      runHere(["top", servers, "--admin-port", `${admin}`, "--auth", "ann:pw", ...args]);
    const admins = ensemble.adminPorts.slice(0, 3);
    const unnamed = await Promise.all(admins.map((port) => ask(ensemble.addresses[0], port)));
    const lines = unnamed.map(({ out }) => /\n(.*) that the configuration/.exec(out)?.[1]);
    const unknown = "no leader has answered mntr, so there may be observers";
    assert.deepEqual(lines.toSorted(), [unknown, unknown, "the ensemble has 1 observer"]);
    assert.deepEqual(unnamed.map(({ code }) => code), [0, 0, 0]);
    const leader = admins[lines.findIndex((line) => line !== unknown)];
    const named = await ask(`${ensemble.addresses[0]},${observer}`, leader, "--json");
    const { members, unlistedObservers } = JSON.parse(named.out);
    assert.deepEqual([named.code, members.length, unlistedObservers], [0, 4, 0]);
    await zk.close();
    await ensemble.stop(4);
  });

  it("names a member that is down, and ends with 1", async () => {
    await ensemble.stop(2);
    // The others may have to elect a leader first.
    const { code, out } = await eventually(async () => {
      const ended = await top("--auth", "ann:pw");
      return ended.out.startsWith("accounts of 2 of 3 members\n") && ended;
    });
    assert.equal(code, 1);
    assert.match(out, /\nmember 2: it has not answered/);
  });
});

describe("top of a standalone server", { concurrency: true }, () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-top-"));
  after(() => rmSync(dir, { recursive: true }));
  const root = issue({ name: "Root", isCa: true });
  const trust = pemTrust(join(dir, "ca.pem"), root);
  const own = pemStore(join(dir, "own.pem"), issue({ issuer: root, hosts: ["127.0.0.1"] }));
  const strange = pemStore(join(dir, "strange.pem"), issue({ hosts: ["127.0.0.1"] }));
  const top = async (server, address: string, ...args: string[]) => {
    const more = ["--admin-port", `${server.adminPort ?? 0}`, "--timeout", "30"];
    const ended = await runHere(["top", address, ...more, ...args]);
    return { ...ended, out: ended.out.replaceAll("\n", " ") };
  };
  const overTls = async (...settings: string[]) => {
    const [port] = await freePorts(1);
    await using server = await startServer({
      settings: [
        ...ADMIN,
        `secureClientPort=${port}`,
        `ssl.keyStore.location=${own}`,
        `ssl.trustStore.location=${trust}`,
        "ssl.clientAuth=none",
        ...settings,
      ],
    });
    return await top(server, `127.0.0.1:${port}`, "--trust-store", trust);
  };

  it("counts it once under two names, and refuses more than the minute that it keeps", async () => {
    await using server = await startServer({ settings: ADMIN });
    const port = server.connectString.split(":").at(-1);
    const names = `127.0.0.1:${port},localhost:${port}`;
    const { code, out } = await top(server, names, "--last", "1m");
    assert.match(out, /^accounts of 1 of 2 members .* it is not counted, because it is standalone/);
    assert.equal(code, 1);
    const refused = await top(server, names, "--last", "61s");
    assert.match(refused.err, /--last .*at most 60s/);
    assert.deepEqual([refused.code, refused.out], [2, ""]);
  });

  it("finds its AdminServer from the port for TLS", async () => {
    const { code, out } = await overTls();
    assert.match(out, /^accounts of 1 of 1 member/);
    assert.equal(code, 0);
  });

  it("names TLS if the AdminServer's certificate is not trusted", async () => {
    const stores = [
      `ssl.quorum.keyStore.location=${strange}`,
      `ssl.quorum.trustStore.location=${trust}`,
    ];
    assert.match((await overTls("admin.forceHttps=true", ...stores)).out, /TLS with it fails: /);
  });
});

/** What `top` reads of one member, whose words `ask` answers, and whose page `usage` is `page`. */
function readFake(isZkpeer, ask, page = null) {
  const time = new FakeTime();
  const admin = (request) => adminAnswer(request, { sid: 3, port: 2181, voters: [] }) ?? page;
  const network = fakeNetwork(time, () => admin);
  const place = { sid: 3n, client: { host: "a", port: 2181 }, admin: { host: "a", port: 8080 } };
  const probe = { place, ask: (word) => Promise.resolve(ask(word)) };
  const seen = { address: "a", facts: { state: "serving", isZkpeer }, probe };
  const reader = new UsageReader({ network, plainNetwork: network, newClock: time.newClock }, 1000);
  return time.finish(reader.read([{ id: 3, address: "a" }], [seen], {}, 10));
}

describe("top of a Java member", () => {
  it("adds up the sessions of a host, and shows the last operation of its busiest", async () => {
    // The client, its requests in the first answer and in the one a second later, and its last.
    const SESSIONS = [
      ["10.0.0.1:1", 900, 901, "PING"],
      ["10.0.0.1:2", 10, 50, "GETD"],
      ["10.0.0.1:3", null, 2, "SESS"],
      ["0:0:0:0:0:0:0:1:4", 0, 100, "SETD"],
      ["10.0.0.2:5", 70, 3, "EXIS"], // its counts were reset
      ["10.0.0.3:6", 5, null, "CLOS"],
    ];
    const answers = [1, 2].map((column) =>
      SESSIONS.filter((row) => row[column] !== null).map((row, i) =>
        ` /${row[0]}[1](queued=0,recved=${row[column]},sent=0,sid=0x${i + 1},lop=${row[3]})\n`
      ).join("")
    );
    const ask = (word) => word === "cons" ? answers.shift() : "Total watches:7";
    const { members, connections } = await readFake(false, ask);
    assert.deepEqual([members[0].trouble, members[0].dataWatches], [null, 7]);
    assert.deepEqual(
      connections.map((one) => [one.client, one.sessions, one.requestsPerSecond, one.lastOp]),
      [
        ["0:0:0:0:0:0:0:1", 1, 100, "SETD"],
        ["10.0.0.1", 3, 43, "GETD"],
        ["10.0.0.2", 1, 0, "EXIS"],
      ],
    );
  });

  it("says so if wchs is not allowed", async () => {
    const ask = (word: string) =>
      Promise.resolve(word === "cons" ? "" : { state: "refusing", why: "wchs is not allowed" });
    const seen = { address: "a", facts: { state: "serving", isZkpeer: false }, probe: { ask } };
    const reader = new UsageReader(hostRemote(), 1000);
    const { members } = await reader.read([{ id: 3, address: "a" }], [seen], {}, 10);
    assert.equal(members[0].trouble, "it does not tell its watches: wchs is not allowed");
  });
});

describe("top of a server without an account", { concurrency: true }, () => {
  const CASES = [
    [[...ADMIN, "usage.enabled=false"], /it is turned off by usage\.enabled=false/],
    [["admin.enableServer=false"], /needs the AdminServer; set admin\.enableServer=true/],
  ] as const;
  for (const [settings, why] of CASES) {
    it(`says why, and shows its connections: ${settings.at(-1)}`, async () => {
      await using server = await startServer({
        settings: [...settings, "4lw.commands.whitelist=*"],
      });
      await using zk = connect(server.connectString);
      await zk.exists("/");
      const port = `${server.adminPort ?? 0}`;
      const { code, out } = await runHere([
        "top",
        server.connectString,
        "--admin-port",
        port,
        "--timeout",
        "30",
      ]);
      assert.equal(code, 1);
      assert.match(out, why);
      assert.match(out, /\nconnections:\n.*\n +\S+ +1 {2}127\.0\.0\.1 /);
    });
  }
});

describe("top of a zkpeer whose AdminServer gives no account", () => {
  const ANSWERS = {
    "it refuses": [httpAnswer({ error: "not now" }), /^it gave no account: not now$/],
    "its page is another one": [httpAnswer({ error: null }), /is not a page of usage$/],
    "it is silent": [null, /^its AdminServer gave no account: .*in time/],
  };
  for (const [name, [page, why]] of Object.entries(ANSWERS)) {
    it(`says why: ${name}`, async () => {
      const { members: [{ trouble, source }] } = await readFake(true, () => "", page);
      assert.match(trouble, why);
      assert.equal(source, "connections");
    });
  }
});

it("a single report of a large tree waits for a new survey, in place of an old one", async () => {
  const [port] = await freePorts(1);
  const settings = [...ADMIN.with(1, `admin.serverPort=${port}`), "forceSync=no"];
  await using server = await startServer({ settings });
  await using zk = connect(server.connectString);
  const fill = async (top, count) => {
    await zk.create(top);
    await Promise.all(Array.from({ length: count }, (_, at) => zk.create(`${top}/${at}`)));
  };
  await fill("/old", 120_000);
  await wait(2500); // for a survey of that size, after which the next is not due for long
  await fill("/new", 2000);
  await wait(6000);
  const { out } = await runHere(["top", server.connectString, "--admin-port", `${port}`, "--json"]);
  const { ageSeconds, subtrees } = JSON.parse(out).state;
  assert.ok(ageSeconds < 5 && subtrees.some(({ path }) => path === "/new"), out.slice(-2000));
});
