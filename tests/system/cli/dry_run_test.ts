// What a rehearsal says of unknown keys, of Java's defaults, and of a zkpeer that runs.
// tests/interop/swaps_test.ts compares it with real swaps.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { createServer } from "node:http";
import { createServer as createTcpServer } from "node:net";
import process from "node:process";
import { describe, it } from "node:test";
import { changedDefaults, isNewerThanKnown } from "../../../lib/cli/serve/java_defaults.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { KEYS } from "../../../lib/server/config/keys_access.ts";
import { isSecurity, mayConcernSecurity } from "../../../lib/server/config/security_names.ts";
import { rehearse as rehearseStart } from "../../../lib/host/wiring/dry_run/rehearsal.ts";
import { servedAt } from "../../../lib/host/wiring/dry_run/served_data.ts";
import { digestAcl } from "../../../mod.ts";
import { defaultConfig } from "../../support/default_config.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { freePorts } from "../../support/servers/java.ts";
import { BIN, scriptEnv } from "../../support/servers/plain_user.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { partOf, rehearsalOf } from "../../support/servers/swaps.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";

const skip = process.platform !== "linux" && "it needs /proc";

/** Runs `work` beside a shell that has the name and the arguments of a Java server. */
async function besideJava({ dir, cfgFile }, release, flags, work) {
  fs.symlinkSync("/bin/sh", `${dir}/java`);
  const main = ["-cp", `lib/zookeeper-${release}.jar`, "a.QuorumPeerMain", cfgFile];
  fs.mkdirSync(`${dir}/data/version-2`);
  const java = spawn(`${dir}/java`, ["-c", "echo; read x", ...flags, ...main], { env: {} });
  const ended = once(java, "close");
  try {
    await once(java.stdout, "data");
    await work();
  } finally {
    java.stdin.end();
    await ended;
  }
}

/** The exit code if the start would succeed, but there is no server to compare with. */
const NO_SERVER = 5;

const rehearse = ({ cfgFile }, ...args) => runCommand([...rehearsalOf(cfgFile), ...args]);

it(
  "a rehearsal finds a zkpeer that allows no word but srvr",
  { skip },
  () =>
    inPlace({ "4lw.commands.whitelist": "srvr" }, async (place) => {
      const server = place.start();
      await server.waitServing();
      const { code, said } = await rehearse(place);
      assert.equal(code, 0, said);
      assert.match(said, new RegExp(`^runs there +zkpeer, process ${server.pid}$`, "m"));
      assert.doesNotMatch(said, /would (open|lose)|not compared|warning/);
    }),
);

it(
  "a rehearsal names what a swap would close at the AdminServer",
  { skip },
  () =>
    inPlace({ "4lw.commands.whitelist": "srvr,dump" }, async (place) => {
      const [own, older] = await freePorts(2);
      const adminAt = (port, address = "127.0.0.1") =>
        ["enableServer=true", `serverAddress=${address}`, `serverPort=${port}`]
          .map((setting) => `-Dadmin.${setting}`);
      await place.start({ args: adminAt(own) }).waitServing();
      // Java and zkpeer 1.3.0 answer anybody.
      const open = createServer((_, answer) => answer.end("{}")).listen(older, "127.0.0.1");
      const closed = async (...args) => partOf((await rehearse(place, ...args)).said, "close");
      try {
        assert.deepEqual(await closed(...adminAt(older)), []);
        const [ofReach] = await closed(...adminAt(older, "0.0.0.0"));
        assert.match(
          ofReach,
          /snapshot, restore.* the client port listens on another address; configure the super/,
        );
        const readOnly = [{ perms: 1, id: { scheme: "world", id: "anyone" } }];
        await (await place.client()).create("/notice", "", { acl: readOnly });
        const [ofChanges, ...more] = await closed(...adminAt(older));
        assert.match(ofChanges, /snapshot, restore, set_trace_mask.* some znodes are protected/);
        assert.deepEqual(more, []);
        await (await place.client()).create("/vault", "", { acl: [digestAcl("ann", "pw")] });
        const [pages, words] = await closed(...adminAt(older), "-DsuperUser=ann");
        assert.match(pages, /snapshot, restore, dump.* are protected; log in as the super user/);
        assert.match(words, /the paths in the answer to dump +some znodes are protected/);
        assert.deepEqual(await closed(...adminAt(own)), []);
      } finally {
        open.close();
      }
    }),
);

it("a rehearsal takes no silence of the AdminServer for a good answer", { skip }, async () => {
  const [port] = await freePorts(1);
  const admin = { "admin.serverAddress": "127.0.0.1", "admin.serverPort": `${port}` };
  await inPlace({ ...admin, "admin.enableServer": "true" }, async (place) => {
    await place.start({ args: ["-Dadmin.enableServer=false"] }).waitServing();
    await (await place.client()).create("/vault", "", { acl: [digestAcl("ann", "pw")] });
    assert.deepEqual(partOf((await rehearse(place)).said, "close"), [], "nothing listens");
    const ROWS = [
      ["slow", (answer) => setTimeout(() => answer.end("{}"), 2500), false],
      ["closed", (answer) => answer.destroy(), true],
      ["failing", (answer) => answer.writeHead(500).end(), true],
    ];
    for (const [how, respond, isGap] of ROWS) {
      const server = createServer((_, answer) => respond(answer)).listen(port, "127.0.0.1");
      const { said } = await rehearse(place).finally(() => once(server.close(), "close"));
      assert.match(partOf(said, "close")[0], /snapshot, restore, dump/, how);
      assert.equal(/^The commands of the AdminServer .* were not compared/m.test(said), isGap, how);
    }
  });
});

it(
  "a rehearsal doubts if it cannot read the flags of the running server",
  { skip },
  () =>
    inPlace({}, async (place) => {
      const file = `${place.dir}/flags`;
      fs.writeFileSync(file, "-Dzookeeper.ssl.crl=true");
      await place.start({ before: `export JVMFLAGS=@${file}` }).waitServing();
      fs.rmSync(file);
      const { code, said } = await rehearse(place);
      assert.equal(code, 5, said);
      assert.match(
        said,
        /the arguments in .*flags [^]*^Some flags of the running server could not/m,
      );
    }),
);

it("a rehearsal has compared no data if the server answers only once", () =>
  inPlace({}, async ({ dataDir }) => {
    const config = defaultConfig({ clientPort: 0, dataDir });
    const state = { zxid: 0n, znodes: 1, digest: null };
    for (const second of [state, null]) {
      const answers = [state, second];
      const { served, failure } = await rehearseStart(
        config,
        [],
        () => Promise.resolve(answers.shift()),
      );
      assert.deepEqual([served, failure], [second, null]);
    }
  }));

it("a zkpeer that gives srvr but not its digest has not told its data", async () => {
  const srvr = "Zookeeper version: 3.9.6-zkpeer\nLatency min/avg/max: 0/0/0\nConnections: 1\n" +
    "Outstanding: 0\nZxid: 0x5\nMode: standalone\nNode count: 7\n";
  const tree = "Tree: zxid=0x5 znodes=7 digest=9 fitsLeader=null\n";
  for (const [more, served] of [[tree, { znodes: 7, digest: 9n }], ["", null]]) {
    const server = createTcpServer((link) => link.once("data", () => link.end(srvr + more)));
    await once(server.listen(0, "127.0.0.1"), "listening");
    const at = { host: "127.0.0.1", port: server.address().port };
    const told = await servedAt(at, defaultConfig({ clientPort: 0, dataDir: "/data" }))
      .finally(() => server.close());
    assert.deepEqual(told && { znodes: told.znodes, digest: told.digest }, served);
  }
});

it(
  "a rehearsal says so if it cannot see the sockets of the server",
  { skip },
  () =>
    inPlace({}, async (place) => {
      await place.start().waitServing();
      // As in another container: only the client port tells of the server.
      fs.rmSync(`${place.dataDir}/version-2/zkpeer.lock`);
      const { code, said } = await rehearse(place);
      assert.equal(code, 5, said);
      assert.match(said, /the server on port \d+\n[^]*its ports were not compared/);
      assert.doesNotMatch(said, /Java|its release/);
    }),
);

it(
  "a rehearsal names a protection that only the running zkpeer has",
  { skip },
  () =>
    inPlace({}, async (place) => {
      const flag = "-Dzookeeper.ssl.crl";
      await place.start({ before: `export JVMFLAGS="-Xmx1g ${flag}=true"` }).waitServing();
      const { said } = await rehearse(place);
      assert.match(said, new RegExp(`^A swap would open:\n  ${flag} .*\n\nsettings`));
    }),
);

describe("an unknown key", () => {
  const ROWS = [
    ["in zoo.cfg", "ssl.server.pinnedKeys", { "ssl.server.pinnedKeys": "a" }, {}],
    ["that is misspelt twice", "sllQuorom", { sllQuorom: "true" }, {}],
    ["in a flag", "ipAllowList", {}, { SERVER_JVMFLAGS: "-Dzookeeper.ipAllowList=10.0.0.0/8" }],
    ["in a variable", "ZKPEER_REQUIRE_TLS", {}, { ZKPEER_REQUIRE_TLS: "true" }],
    [
      "of the metrics",
      "metricsProvider.ssl.crl",
      {
        "metricsProvider.className":
          "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
        "metricsProvider.httpPort": "0",
        "metricsProvider.ssl.crl": "true",
      },
      {},
    ],
  ];
  for (const [where, name, settings, env] of ROWS) {
    it(`for security ${where} fails a rehearsal until it is accepted, but no start`, () =>
      inPlace(settings, async ({ cfgFile }) => {
        const serve = (...args) => runHere(["serve", cfgFile, ...args], fakeIo(env));
        const refused = await serve("--dry-run", "--accept-unknown", "ssl.other");
        assert.equal(refused.code, 2);
        assert.match(refused.err, new RegExp(`^error: .*add --accept-unknown ${name}\n`));
        for (const args of [["--dry-run", "--accept-unknown", name], ["--check-config"]]) {
          const { code, err } = await serve(...args);
          assert.equal(code, args[0] === "--dry-run" ? NO_SERVER : 0, err);
          assert.match(err, new RegExp(`^warning: .*${name}`));
        }
      }));
  }

  it("for something else only gets a warning", () =>
    inPlace({ oracleRetries: "3" }, async ({ cfgFile }) => {
      const { code, err } = await runHere(["serve", cfgFile, "--dry-run"]);
      assert.equal(code, NO_SERVER);
      assert.match(err, /^warning: .*unknown key oracleRetries/);
    }));

  it(
    "is accepted through zkServer.sh too",
    { skip },
    () =>
      inPlace({ "ssl.new": "a" }, async ({ dir }) => {
        const script = [`${BIN}/zkServer.sh`, "--config", dir, "--dry-run"];
        const env = { ...scriptEnv(), ZOO_LOG_DIR: `${dir}/logs` };
        const codeOf = async (...args) => (await runCommand([...script, ...args], { env })).code;
        const accept = ["--accept-unknown", "ssl.new"];
        assert.deepEqual(
          [await codeOf(), await codeOf(...accept), await codeOf("zoo.cfg", ...accept)],
          [2, NO_SERVER, NO_SERVER],
        );
      }),
  );

  it("is judged by its name as the known keys would be", () => {
    const missed = KEYS.filter(({ name }) => isSecurity(name) && !mayConcernSecurity(`${name}2`));
    assert.deepEqual(missed, []);
    const others = ["classLoader", "oraclePath2", "root.logger", "log.threshold", "snapCount2"];
    assert.deepEqual(others.filter(mayConcernSecurity), []);
  });
});

describe("beside Java, a rehearsal", { skip }, () => {
  it("fails for an unknown flag for security that only the running server has", () =>
    inPlace(
      {},
      (place) =>
        besideJava(place, "3.9.5", ["-Dzookeeper.tls.pins=SECRET", "-Dzookeeper.x=1"], async () => {
          const { code, said } = await rehearse(place);
          assert.equal(code, 2, said);
          assert.match(said, /^error: the running server: unknown flag -Dzookeeper.tls.pins;/m);
          assert.doesNotMatch(said, /SECRET|zookeeper\.x|is newer/);
          assert.equal((await rehearse(place, "--accept-unknown", "zookeeper.tls.pins")).code, 5);
        }),
    ));

  it("prints lost protections first and Apache's own flags last", () => {
    const flags = [
      "-Xmx1000m",
      "-javaagent:a.jar",
      "-Dzookeeper.snapCount=5",
      "-Dzookeeper.superUser=ann",
      "-Dzookeeper.sessionRequireClientSASLAuth=true",
    ];
    return inPlace({}, (place) =>
      besideJava(place, "3.9.5", flags, async () => {
        const { said } = await rehearse(place, "--set", "skipACL=yes", "--set", "ssl.crl=false");
        const names = (verb) => partOf(said, verb).map((line) => line.trim().split("  ")[0]);
        assert.match(said, /^A swap would open:/);
        assert.deepEqual(names("open"), [
          "-Dzookeeper.sessionRequireClientSASLAuth",
          "skipACL",
          `127.0.0.1:${place.port}, the client port`,
        ]);
        assert.deepEqual(
          names("lose"),
          flags.slice(0, 4).map((one) => one.split("=")[0]).reverse(),
        );
      }));
  });

  it("says that a release is newer than zkpeer knows", () =>
    inPlace({}, (place) =>
      besideJava(place, "3.11.0", [], async () => {
        const { code, said } = await rehearse(place);
        assert.equal(code, 5, said);
        assert.match(said, /^warning: .*ZooKeeper 3.11.0 is newer than/m);
        const known = ["3.3.6", "3.4.14", "3.8.7", "3.9.7", "3.10.0"];
        assert.deepEqual(known.filter(isNewerThanKnown), []);
        assert.ok(["3.8.8", "3.9.8", "3.10.1", "4.0.0"].every(isNewerThanKnown));
      })));
});

describe("the defaults in which Java is stricter", () => {
  const MEMBER = "initLimit=5\nsyncLimit=5\nserver.1=a:1:2\nserver.2=b:1:2\nsslQuorum=true\n";
  const NAMES = "ssl.quorum.hostnameVerification";
  const REVERSE = "ssl.quorum.allowReverseDnsLookup";
  const NO_ADMIN = "admin.enableServer=false\n";
  const ROWS = [
    ["3.9.5", "", []],
    ["3.8.7", "", ["admin.snapshot.enabled=false", "admin.restore.enabled=false"]],
    ["3.10.0", "", ["admin.enableServer=false"]],
    ["3.10.0", "admin.enableServer=true", []],
    ["3.10.0", MEMBER + NO_ADMIN, [`${NAMES}=true`, `${REVERSE}=false`]],
    ["3.10.0", `${MEMBER}${NO_ADMIN}${NAMES}=false`, []],
    ["3.9.7", MEMBER, [`${NAMES}=true`]],
    ["3.9.5", MEMBER, []],
    ["3.8.7", MEMBER + NO_ADMIN, [`${NAMES}=true`]],
    ["3.8.7", `${MEMBER}${NO_ADMIN}fips-mode=true`, []],
    ["3.9.5", "secureClientPort=2", ["ssl.enabledProtocols=TLSv1.3"]],
    ["3.9.6", "secureClientPort=2", []],
    ["3.9.7", "ssl.server.trustStore.location=a.pem", ["ssl.server.trustStore.location"]],
    ["3.9.6", "", ["file"], "-Djava.security.auth.login.config=jaas"],
    ["3.9.5", "", [], "-Djava.security.auth.login.config=jaas"],
  ];
  const jaas =
    'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_a="b"; };';
  /** The last word of each advice. */
  const opened = (release, lines, flags = "") => {
    const files = { cfg: `dataDir=/data\nclientPort=1\n${lines}`, "/data/myid": "1", jaas };
    const env = { SERVER_JVMFLAGS: flags };
    const { config } = loadConfig({ path: "cfg", readFile: (path) => files[path] ?? null, env });
    return changedDefaults(config, release, [], false).filter(([, , weight]) => weight === "opens")
      .map(([, consequence]) => consequence.split(" ").at(-1));
  };
  for (const [release, lines, advice, flags] of ROWS) {
    const set = lines.replace(MEMBER, "TLS between members\n").trim().replaceAll("\n", ", ");
    it(`are named for ${release} with ${set || flags || "no key"}`, () => {
      assert.deepEqual(opened(release, lines, flags), advice);
      if (!advice.every((line) => line.includes("="))) return;
      assert.deepEqual(opened(release, [lines, ...advice].join("\n"), flags), []);
    });
  }

  it("include the names that 3.10 gives to Prometheus", () => {
    const provider = "metricsProvider.className=" +
      "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n";
    const isNamed = (release, lines) => {
      const readFile = (path) => path === "cfg" ? `dataDir=/data\nclientPort=1\n${lines}` : null;
      const { config } = loadConfig({ path: "cfg", readFile, env: {} });
      return /set metricsProvider.naming=total/.test(changedDefaults(config, release, [], true));
    };
    assert.equal(isNamed("3.10.0", provider), true);
    assert.equal(isNamed("3.9.7", provider), false);
    assert.equal(isNamed("3.10.0", ""), false);
    for (const naming of ["total", "3.9"]) {
      assert.equal(isNamed("3.10.0", `${provider}metricsProvider.naming=${naming}`), false);
    }
  });
});
