// What real servers give to a caller without rights, and whether the way in that they name works.
// admin/page_auth_test.ts has each rule.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { allowedWords } from "../../../lib/server/admin/four_letter.ts";
import { ROUTES } from "../../../lib/server/admin/routes.ts";
import { digestIdOf } from "../../../lib/server/auth/mod.ts";
import { QUESTION } from "../../../lib/tools/console/site.ts";
import { connect, digestAcl, startServer } from "../../../mod.ts";
import { http } from "../../support/clients/http.ts";
import { runHere } from "../../support/fakes/io.ts";
import { fourLetter, freePorts } from "../../support/servers/java.ts";
import { becomes, findableEnsemble, startConsole } from "../../support/status.ts";

const ADMIN = [
  "admin.enableServer=true",
  "admin.serverPort=0",
  "admin.serverAddress=127.0.0.1",
  "admin.rateLimiterIntervalInMS=0",
];
const [SECRET, NAME] = ["planted-secret", "planted-name"];
const PLANTED = /planted-/;
const SUPER = { scheme: "digest", user: "super", password: "pw" };
const STRANGER = { scheme: "digest", user: "made", password: "up" };
const THROUGH_PROXY = { "x-forwarded-for": "192.0.2.7" };

const loginOf = ({ user, password }) => ({ authorization: `digest ${user}:${password}` });

const askConsole = (port, question, headers = {}) =>
  http({ port, path: "/", method: "POST", headers, body: Buffer.from(JSON.stringify(question)) });

/** Returns a client that owns, reads and watches a znode below a protected one. */
async function plant(address, acl = [digestAcl("app", "pw")]) {
  const zk = connect(address);
  await zk.auth("digest", "app:pw");
  await zk.create("/vault", SECRET, { acl });
  await zk.create(`/vault/${NAME}`, SECRET, { acl, ephemeral: true });
  await zk.get(`/vault/${NAME}`, { watch: true });
  return zk;
}

/** Closes `/`, and gives a znode directly below it each kind of metric that has its name. */
async function plantBelowRoot(zk, acl = [digestAcl("app", "pw")]) {
  await zk.create(`/${NAME}`, SECRET, { acl });
  await zk.get(`/${NAME}`);
  for (const path of ["", "/zookeeper_limits", "/zookeeper_stats"]) {
    const data = path.endsWith("limits") ? "countHardLimit=1" : "count=1,bytes=14";
    await zk.create(`/zookeeper/quota/${NAME}${path}`, data, { acl });
  }
  await assert.rejects(zk.create(`/${NAME}/more`), { code: -125 });
  await zk.setAcl("/", acl);
}

/** The answers of every route under each name and method, by "METHOD PATH". */
async function allPages(port, headers, body, routes = ROUTES) {
  const answers = new Map();
  for (const name of routes.flatMap(({ names }) => names)) {
    const path = name.startsWith("/") ? name : `/commands/${name}`;
    answers.set(`GET ${path}`, await http({ port, path, headers }));
    answers.set(`POST ${path}`, await http({ port, path, headers, method: "POST", body }));
  }
  return answers;
}

async function allQuestions(port, login) {
  const answers = new Map();
  for (const ask of QUESTION.shape.ask.options) {
    for (const path of ["/", "/vault"]) {
      const { text } = await askConsole(port, { ask, path, login });
      const data = /"base64":"(.*?)"/.exec(text)?.[1] ?? "";
      answers.set(`console ${ask} ${path}`, { text: text + Buffer.from(data, "base64") });
    }
  }
  return answers;
}

async function allWords(address) {
  const answers = new Map();
  for (const word of allowedWords("*", true)) {
    if (word.length !== 4) continue;
    const request = word === "stmk" ? word + "\0".repeat(8) : word;
    answers.set(word, { text: await fourLetter(Number(address.split(":")[1]), request) });
  }
  return answers;
}

const leaks = (answers) =>
  [...answers].filter(([, { text }]) => PLANTED.test(text)).map(([at]) => at);

describe("a caller without rights", () => {
  const OPEN = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];
  const ENSEMBLES = {
    "a znode is protected": [[], undefined],
    "clients must log in": [["enforce.auth.enabled=true", "enforce.auth.schemes=digest"], OPEN],
  };
  for (const [name, [settings, acl]] of Object.entries(ENSEMBLES)) {
    it(`gets no secret and no path from any page or word, and replaces nothing: ${name}`, async () => {
      const [metricsPort] = await freePorts(1);
      await using server = await startServer({
        settings: [
          ...ADMIN,
          ...settings,
          "4lw.commands.whitelist=*",
          "enforceQuota=true",
          // Where any password opens the client port, the tree of the console is open too.
          `admin.console.tree=${acl === undefined}`,
          `DigestAuthenticationProvider.superDigest=${digestIdOf("super:pw")}`,
          "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
          `metricsProvider.httpPort=${metricsPort}`,
        ],
      });
      const port = server.adminPort;
      const empty = await http({ port, path: "/commands/snapshot", headers: loginOf(SUPER) });
      await using zk = await plant(server.connectString, acl);
      await plantBelowRoot(zk, acl);
      const scrape = async (headers) =>
        (await http({ port: metricsPort, path: "/metrics", headers })).text;

      for (const headers of [{}, loginOf(STRANGER), { authorization: "ip" }]) {
        assert.deepEqual(leaks(await allPages(port, headers, empty.bytes)), []);
        assert.doesNotMatch(await scrape(headers), PLANTED);
      }
      for (const login of [null, STRANGER]) {
        assert.deepEqual(leaks(await allQuestions(port, login)), []);
      }
      assert.deepEqual(leaks(await allWords(server.connectString)), []);
      assert.notEqual(await zk.exists("/vault"), null);

      // The same search finds what is there.
      const reads = ROUTES.filter(({ method }) => method === "GET");
      const found = leaks(await allPages(port, loginOf(SUPER), undefined, reads));
      for (const name of ["dump", "monitor", "snapshot", "usage", "watches", "watches_by_path"]) {
        assert.ok(found.includes(`GET /commands/${name}`), name);
      }
      assert.ok(leaks(await allQuestions(port, SUPER)).includes("console usage /"));
      const families = (await scrape(loginOf(SUPER))).match(/^\w+(?=\{key="planted-name"\})/gm);
      for (const name of ["read_per", "write_per", "quota_count_limit", "quota_exceeded"]) {
        assert.ok(families.some((family) => family.startsWith(name)), name);
      }
    });
  }

  it("gets the metrics of each namespace if it could list /", async () => {
    await using server = await startServer({ settings: [...ADMIN, "4lw.commands.whitelist=*"] });
    await using _ = await plant(server.connectString);
    const monitor = async (headers) =>
      (await http({ port: server.adminPort, path: "/commands/monitor", headers })).text;
    assert.match(await monitor({}), /vault_write_per_namespace/);
    assert.match((await allWords(server.connectString)).get("mntr").text, /vault_write_per/);
    // The client port listens on loopback.
    assert.doesNotMatch(await monitor(THROUGH_PROXY), /vault/);
  });

  it("gets no statistics that still have the path of a deleted protected znode", async () => {
    await using server = await startServer({ settings: ADMIN });
    await using zk = await plant(server.connectString);
    await zk.delete(`/vault/${NAME}`);
    await zk.delete("/vault");
    const port = server.adminPort;
    assert.deepEqual(leaks(await allQuestions(port, STRANGER)), []);
    const reads = ROUTES.filter(({ method }) => method === "GET");
    const pages = await allPages(port, loginOf(STRANGER), undefined, reads);
    assert.deepEqual(leaks(pages), []);
    assert.match(pages.get("GET /commands/usage").text, /were protected until a moment ago/);
  });

  it("gets all again when the last protected znode is gone", async () => {
    await using server = await startServer({ settings: [...ADMIN, "4lw.commands.whitelist=*"] });
    await using zk = await plant(server.connectString);
    const dump = () => http({ port: server.adminPort, path: "/commands/dump" });
    await zk.setAcl("/vault", OPEN);
    assert.equal((await dump()).status, 401);
    assert.equal(
      (await allWords(server.connectString)).get("wchp").text,
      "Paths are not shown, because some znodes are protected. Ask the AdminServer's command wchp.\n",
    );
    await zk.setAcl(`/vault/${NAME}`, OPEN);
    assert.match((await dump()).text, PLANTED);
    assert.deepEqual(leaks(await allWords(server.connectString)), ["dump", "wchc", "wchp"]);
  });

  it("does not become an administrator through the ACL of /", async () => {
    await using server = await startServer({ settings: ADMIN });
    const port = server.adminPort;
    const empty = await http({ port, path: "/commands/snapshot", headers: loginOf(STRANGER) });
    await using zk = await plant(server.connectString);
    await using stranger = connect(server.connectString);
    const address = { perms: 31, id: { scheme: "ip", id: "127.0.0.1" } };
    await stranger.setAcl("/", [digestAcl(STRANGER.user, STRANGER.password), address]);
    for (const headers of [loginOf(STRANGER), { authorization: "ip" }]) {
      assert.deepEqual(leaks(await allPages(port, headers, empty.bytes)), []);
    }
    assert.notEqual(await zk.exists("/vault"), null);
  });

  it("gets the paths, but no snapshot, if the world may read every znode", async () => {
    await using server = await startServer({ settings: [...ADMIN, "4lw.commands.whitelist=*"] });
    const readable = { perms: 1, id: { scheme: "world", id: "anyone" } };
    await using zk = await plant(server.connectString, [digestAcl("app", "pw"), readable]);
    await zk.create("/vault/gone", "", { acl: [readable] });
    await zk.delete("/vault/gone");
    const rows = ROUTES.filter(({ method, guard }) => method === "GET" && guard);
    const pages = await allPages(server.adminPort, { authorization: "ip" }, undefined, rows);
    assert.deepEqual(
      leaks(pages).map((at) => at.replace("GET /commands/", "")),
      ["dump", "usage", "watches", "wchc", "watches_by_path", "wchp"],
    );
    assert.equal(pages.get("GET /commands/snapshot").status, 403);
    assert.deepEqual(leaks(await allWords(server.connectString)), ["dump", "wchc", "wchp"]);
    assert.match((await askConsole(server.adminPort, { ask: "usage" })).text, PLANTED);
  });

  it("does not inherit the console's way to a client port on loopback", async () => {
    await using server = await startServer({ settings: ADMIN });
    await using _ = await plant(server.connectString, OPEN);
    assert.match((await askConsole(server.adminPort, { ask: "usage" })).text, PLANTED);
    const { text } = await askConsole(server.adminPort, { ask: "usage" }, THROUGH_PROXY);
    assert.doesNotMatch(text, PLANTED);
    assert.match(text, /the client port listens on another address, so only an administrator/);
  });
});

it("top and the console admit the SASL super user, and no other user of the JAAS file", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-jaas-"));
  await using _ = {
    [Symbol.asyncDispose]: () => Promise.resolve(rmSync(dir, { recursive: true })),
  };
  const module = "org.apache.zookeeper.server.auth.DigestLoginModule required";
  writeFileSync(join(dir, "jaas"), `Server { ${module} user_boss="pw" user_ann="pw"; };`);
  const jaas = `java.security.auth.login.config=${join(dir, "jaas")}`;
  await using server = await startServer({ settings: [...ADMIN, jaas, "superUser=boss"] });
  await using _zk = await plant(server.connectString);
  const at = [server.connectString, "--admin-port", `${server.adminPort}`, "--timeout", "30"];
  await using site = await startConsole(...at, "--sasl", "boss:pw");
  const consoles = [site.port, server.adminPort];
  for (
    const [user, password, isShown] of [["boss", "pw", true], ["boss", "no", false], [
      "ann",
      "pw",
      false,
    ]]
  ) {
    for (const [option, scheme] of [["--auth", "digest"], ["--sasl", "sasl"]]) {
      const texts = [(await runHere(["top", ...at, option, `${user}:${password}`])).out];
      for (const port of consoles) {
        texts.push(
          (await askConsole(port, { ask: "usage", login: { scheme, user, password } })).text,
        );
      }
      assert.deepEqual(
        texts.map((text) => PLANTED.test(text)),
        [isShown, isShown, isShown],
        `${option} ${user}`,
      );
    }
  }
  const { text } = await askConsole(site.port, { ask: "usage" });
  assert.doesNotMatch(text, PLANTED, "the console does not lend its own login");
});

describe("an ensemble", () => {
  async function start(settings = []) {
    const ensemble = await findableEnsemble([...ADMIN, ...settings]);
    const { members } = await becomes(ensemble.addresses.join(), "healthy");
    const at = members.findIndex(({ role }) => role === "leader");
    const [address, port] = [ensemble.addresses[at], ensemble.adminPorts[at]];
    const more = ["--admin-port", `${port}`, "--timeout", "30"];
    const run = (command, ...args) =>
      runHere([command, ensemble.addresses.join(), ...more, ...args]);
    return { address, port, run, [Symbol.asyncDispose]: () => ensemble.close() };
  }

  it("without access lists needs no login for status, top, the console and step-down", async () => {
    await using ensemble = await start();
    const { port, run } = ensemble;
    assert.deepEqual(JSON.parse((await askConsole(port, { ask: "usage" })).text).gaps, []);
    for (const command of ["status", "top", "step-down"]) {
      const { code, out, err } = await run(command);
      assert.equal(code, 0, out + err);
    }
  });

  it("with a protected znode needs none for probes, status and a local step-down", async () => {
    await using ensemble = await start();
    const { address, port, run } = ensemble;
    await using _ = await plant(address);
    for (const path of ["/health/live", "/health/ready", "/commands/monitor"]) {
      assert.equal((await http({ port, path, headers: THROUGH_PROXY })).status, 200, path);
    }
    const headers = { ...THROUGH_PROXY, authorization: "ip" };
    const path = "/commands/step_down";
    assert.equal((await http({ port, path, method: "POST", headers })).status, 403);
    // The members share a host, so status finds the AdminServer of only one.
    const mayStop = ["status", "--may-stop", "1", "--accept-unchecked"];
    for (const command of [["status"], mayStop, ["step-down"]]) {
      const { code, out, err } = await run(...command);
      assert.equal(code, 0, out + err);
    }
  });

  it("admits top, the console and a snapshot by the line that its refusal names", async () => {
    const admin = { scheme: "digest", user: "super", password: "PASSWORD" };
    const answers = async (settings) => {
      await using ensemble = await start(settings);
      const { address, port, run } = ensemble;
      await using _ = await plant(address);
      return [
        (await http({ port, path: "/commands/snapshot", headers: loginOf(admin) })).text,
        (await run("top", "--auth", "super:PASSWORD")).out,
        (await askConsole(port, { ask: "usage", login: admin })).text,
      ];
    };
    const [advice, ...others] = (await answers([])).map((text) =>
      /"(echo .*?)\\?"/.exec(text.replaceAll(/\s+/g, " "))[1]
    );
    assert.deepEqual(others, [advice, advice]);
    const line = execFileSync("sh", ["-c", advice], { encoding: "utf8" }).trim();
    for (const text of await answers([line])) assert.match(text, PLANTED);
  });
});
