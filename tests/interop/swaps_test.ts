// Rehearsals beside healthy servers raise no alarm, and say exactly which ports a swap changes.

import assert from "node:assert/strict";
import { appendFileSync, rmSync } from "node:fs";
import { it } from "node:test";
import { runHere } from "../support/fakes/io.ts";
import { rows } from "../support/rows.ts";
import { Samples } from "../support/samples.ts";
import { freePorts, javaUnavailable, prepare, startServer } from "../support/servers/java.ts";
import { BIN, scriptEnv } from "../support/servers/plain_user.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { APACHE_FLAGS, ipv6Problem, partOf, swapSeed, ZKPEER } from "../support/servers/swaps.ts";
import { inPlace } from "../support/servers/zkpeer_process.ts";

const skip = javaUnavailable() ?? ipv6Problem();

it("beside 3.10, a rehearsal begins with the AdminServer, and ends with Apache's flags", {
  skip,
}, async () => {
  const said = await swapSeed(1, "3.10.0", false, ["leader"]);
  assert.match(said, /^A swap would open:\n.*AdminServer .*set admin.enableServer=false\n\n/);
  const lost = partOf(said, "lose");
  assert.match(lost[0], /set multiRead.maxOps=1000/);
  assert.match(lost.join("\n"), /maxNeverUsedIntervalMs=300000[^]*OutOfMemoryError/);
});

const ROWS = [
  ["3.9.5", false, ["only TLS", "only IPv6", "frozen"]],
  ["3.9.5", true, ["follower"]],
  [ZKPEER, false, ["leader", "only TLS", "no admin", "frozen"]],
  [ZKPEER, true, []],
];
for (const [seed, [old, drifts, traits]] of rows([...ROWS.entries()], [0], ([seed]) => seed)) {
  const title = `a rehearsal beside ${old} (${traits.join(", ") || "plain"}) foretells a swap`;
  it(title + (drifts ? " to other addresses" : ""), { skip }, async () => {
    await swapSeed(seed, old, drifts, traits);
  });
}

it("swapping.md shows what rehearsals print", { skip }, async () => {
  const page = new Samples("docs/start/swapping.md");
  await inPlace({}, async ({ dir, dataDir, cfgFile, port, client }) => {
    const [admin] = await freePorts(1);
    const java = startServer(await prepare("3.10.0"), {
      dir,
      cfg: `dataDir=${dataDir}\nclientPort=${port}\nadmin.serverPort=${admin}\n`,
      clientHost: "127.0.0.1",
      clientPort: port,
      isMeasured: true,
      jvmArgs: ["-Dzookeeper.extendedTypesEnabled=true", "-Xmx1000m", ...APACHE_FLAGS],
    });
    try {
      await java.waitServing();
      await (await client()).create("/app");
      const env = { ...scriptEnv(), ZOO_LOG_DIR: `${dir}/logs` };
      const script = [`${BIN}/zkServer.sh`, "--config", dir, "--dry-run"];
      const { code, said } = await runCommand(script, { env });
      const names = {
        [dir]: "/etc/zookeeper",
        [dataDir]: "/var/lib/zookeeper",
        [`port ${admin} `]: "port 8080 ",
      };
      // The process id, the digest, the port of JMX, and the memory of this machine.
      const varying = [/(?<=process |digest +)\d+/g, /\d+(?=[a-z ]+chose)/g, /\w+ allows .*/g];
      page.sample("A swap would open").assertShows(said, { names, varying });
      assert.equal(code, 5);

      appendFileSync(cfgFile, "ssl.pinnedKeys=a\n");
      const unknown = await runHere(["serve", cfgFile, "--dry-run"]);
      page.sample("unknown key").assertShows(unknown.err, { names });
      assert.equal(unknown.code, 2);
    } finally {
      await java.stop();
    }
  });
  await inPlace({}, async ({ start, dataDir, cfgFile }) => {
    await start().waitServing();
    // As in another container: only the client port tells of the server.
    rmSync(`${dataDir}/version-2/zkpeer.lock`);
    const { out } = await runHere(["serve", cfgFile, "--dry-run"]);
    page.sample("cannot be read").assertShows(out);
  });
  // system/cli/member_names_test.ts compares this one, because it has members with TLS.
  page.sample("A swap would close").isCompared = true;
  // system/cli/dry_run_names_test.ts and interop/closings_test.ts compare these.
  page.sample("error: this member").isCompared = true;
  page.sample("the AdminServer's restore").isCompared = true;
  page.assertAllCompared();
});
