// `zkpeer conform` on real Java servers: the oldest and the newest release pass every case that
// they should pass, an ensemble also those that need more than a port, and no node remains.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { digestIdOf } from "../../lib/server/auth/mod.ts";
import { choose } from "../../lib/tools/conform/groups.ts";
import { failureText } from "../../lib/tools/conform/report.ts";
import { type Outcome, runCases } from "../../lib/tools/conform/run.ts";
import { sentencesOf } from "../../lib/tools/conform/sentences.ts";
import { HostClock } from "../../lib/host/clock.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { HostRandom } from "../../lib/host/random.ts";
import { UNPAINTED } from "../../lib/base/text/palette.ts";
import { connect } from "../../mod.ts";
import { runConform, withoutProgress } from "../support/conform.ts";
import { startFaulty } from "../support/planted_faults/faulty_server.ts";
import { javaUnavailable, prepare, standalone } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { until } from "../support/until.ts";
import { runZkpeer } from "../support/servers/zkpeer_process.ts";

const VERSIONS = ["3.4.14", "3.9.6", "3.9.7", "3.10.0"];
const NEWEST = "3.9.6";
const SUPER = "super:secret";

async function rootChildren(address: string): Promise<readonly string[]> {
  const zk = connect(address);
  const names = await zk.children("/");
  await zk.close();
  return names;
}

describe("zkpeer conform server", () => {
  for (const version of VERSIONS) {
    const skip = javaUnavailable(version) ?? false;
    it(`passes Java ${version} with --as ${version}`, { skip }, async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
      const java = await standalone(await prepare(version), { dir });
      try {
        const address = `127.0.0.1:${java.clientPort}`;
        const args = ["conform", "server", address, "--as", version, "--wait", "60"];
        const { code, stdout, stderr } = runZkpeer(...args);
        assert.equal(withoutProgress(stderr), "");
        const total = /compared with Java (\S+): must (\d+)\/(\d+), should (\d+)\/(\d+)/;
        const [, release, must, ofMust, should, ofShould] = total.exec(stdout) ?? [];
        assert.deepEqual([release, must, should], [version, ofMust, ofShould], stdout);
        assert.ok(Number(must) >= 100, stdout);
        assert.equal(code, 0);
        assert.deepEqual(await rootChildren(address), ["zookeeper"]);
        // Java lists nodes in the order of their hashes, and each run has another root.
        const lists = ["read/4", "read/8", "read/11", "read/12", "watch/1", "words/2"];
        const only = lists.flatMap((id) => ["--only", id]);
        const relay = await startFaulty(Number(address.split(":")[1]), {});
        const same = await runConform([
          "proxy",
          `127.0.0.1:${relay.port}`,
          "--behind",
          address,
          "--wait",
          "60",
          ...only,
        ]).finally(() => relay.stop());
        assert.equal(same.code, 0, same.out);
      } finally {
        await java.stop();
        rmSync(dir, { recursive: true, force: true });
      }
    });
  }

  const skip = javaUnavailable(NEWEST) ?? false;
  const digest = digestIdOf(SUPER);
  it(`passes an ensemble of Java ${NEWEST} in the cases that need one`, { skip }, async () => {
    await inFolder(async (dir) => {
      const java = await ensemble([NEWEST, NEWEST, NEWEST], {
        dir,
        settings: { reconfigEnabled: "true" },
        jvmArgs: [`-Dzookeeper.DigestAuthenticationProvider.superDigest=${digest}`],
      });
      const alone = await ensemble([NEWEST, NEWEST, NEWEST], { dir: join(dir, "b"), start: false });
      try {
        const lonely = await alone.start(1, { wait: false });
        await until(() => lonely.log().includes("New election")); // after the client port
        const cases = choose([]).filter(({ id, needs, java }) =>
          needs?.includes("slow") === false && java === undefined || id === "reconfig/1"
        );
        const [first, second] = java.members;
        const { outcomes, left } = await runCases(cases, {
          ...COMMON,
          address: addressOf(first),
          second: addressOf(second),
          minority: addressOf(alone.member(1)),
          superUser: SUPER,
          mayHarm: true,
          restart: async () => {
            await java.stop(first.sid);
            await java.start(first.sid);
            return null;
          },
        });
        assert.deepEqual(unfit(outcomes), [
          "errors/10: the server gives no read-only sessions",
          "limits/5: the server does not enforce quotas",
          "session/14: the sessions of the server are not local",
        ]);
        assert.equal(outcomes.length, cases.length);
        assert.equal(left, null);
        assert.deepEqual(await rootChildren(java.connectString), ["zookeeper"]);
      } finally {
        await Promise.all([java.stopAll(), alone.stopAll()]);
      }
    });
  });

  it("passes a read-only server, and an ensemble with local sessions", { skip }, async () => {
    await inFolder(async (dir) => {
      const settings = { localSessionsEnabled: "true", localSessionsUpgradingEnabled: "true" };
      const java = await ensemble([NEWEST, NEWEST], { dir, settings });
      const alone = await ensemble([NEWEST, NEWEST, NEWEST], {
        dir: join(dir, "b"),
        settings,
        jvmArgs: ["-Dreadonlymode.enabled=true"],
        start: false,
      });
      try {
        await (await alone.start(1, { wait: false })).waitServing();
        const [first, second] = java.members;
        const ids = ["connect/18", "connect/19", "connect/23", "errors/10", "session/14"];
        const { outcomes } = await runCases(choose(ids), {
          ...COMMON,
          address: addressOf(first),
          second: addressOf(second),
          minority: addressOf(alone.member(1)),
        });
        assert.deepEqual(unfit(outcomes), []);
      } finally {
        await Promise.all([java.stopAll(), alone.stopAll()]);
      }
    });
  });

  it("passes a leader and a follower that do not upgrade local sessions", { skip }, async () => {
    await inFolder(async (dir) => {
      const settings = { localSessionsEnabled: "true" };
      const java = await ensemble([NEWEST, NEWEST], { dir, settings });
      try {
        for (const member of java.members) {
          const address = addressOf(member);
          const { outcomes } = await runCases(choose(["session/13"]), { ...COMMON, address });
          assert.deepEqual(unfit(outcomes), []);
        }
      } finally {
        await java.stopAll();
      }
    });
  });

  /** Settings that are off by default, and the cases about them. */
  const SET: readonly [jvmArgs: string[], settings: Record<string, string>, ids: string[]][] = [
    [
      [
        "-Dzookeeper.extendedTypesEnabled=true",
        "-Dzookeeper.enforceQuota=true",
        "-Dznode.container.checkIntervalMs=1000",
      ],
      {},
      ["create/17", "create/20", "create/21", "limits/5"],
    ],
    [
      ["-Dzookeeper.sessionRequireClientSASLAuth=true"],
      { "authProvider.1": "org.apache.zookeeper.server.auth.SASLAuthenticationProvider" },
      ["auth/8"],
    ],
    [
      [
        "-Dzookeeper.request_throttle_max_requests=1",
        "-Dzookeeper.request_throttle_stall_time=5",
        "-Dzookeeper.throttled_op_wait_time=1",
      ],
      {},
      ["errors/11"],
    ],
  ];
  for (const [jvmArgs, settings, ids] of SET) {
    it(`passes a server set up for ${ids.join(", ")}`, { skip }, async () => {
      await inFolder(async (dir) => {
        const java = await standalone(await prepare(NEWEST), { dir, jvmArgs, settings });
        try {
          const address = { host: "127.0.0.1", port: java.clientPort };
          const options = { ...COMMON, address, mayHarm: true, slow: true };
          const { outcomes } = await runCases(choose(ids), options);
          assert.deepEqual(unfit(outcomes), []);
        } finally {
          await java.stop();
        }
      });
    });
  }

  for (const version of ["3.8.7", "3.9.6", "3.9.7", "3.10.0"]) {
    it(`passes Java ${version} in errors/8, and fails it in errors/12`, { skip }, async () => {
      await inFolder(async (dir) => {
        const java = await standalone(await prepare(version), { dir });
        try {
          const address = { host: "127.0.0.1", port: java.clientPort };
          const options = { ...COMMON, release: version, address, mayHarm: true };
          const { outcomes } = await runCases(choose(["errors/8", "errors/12"]), options);
          assert.deepEqual(outcomes.map(({ end }) => end), ["passed", "failed"]);
        } finally {
          await java.stop();
        }
      });
    });
  }

  it(`finds what Java ${NEWEST} itself does wrong`, { skip }, async () => {
    await inFolder(async (dir) => {
      const jvmArgs = ["-Dzookeeper.extendedTypesEnabled=true"];
      const java = await ensemble([NEWEST], { dir, jvmArgs });
      try {
        const cases = choose([]).filter((one) => one.java !== undefined);
        const { outcomes } = await runCases(cases, {
          ...COMMON,
          address: addressOf(java.members[0]),
          mayHarm: true,
          restart: async () => {
            await java.stop(1, "SIGKILL");
            // It has logged a transaction at which each start ends.
            rmSync(join(java.member(1).dataDir, "version-2"), { recursive: true });
            await java.start(1);
            return null;
          },
        });
        assert.deepEqual(outcomes.map(({ end }) => end), cases.map(() => "failed"));
        assert.match(
          failureText(outcomes[0], UNPAINTED),
          /^ {2}Java's newest release fails too: it ends$/m,
        );
      } finally {
        await java.stopAll();
      }
    });
  });
});

const COMMON = {
  ports: {
    network: new HostNetwork(),
    newClock: () => new HostClock(),
    random: new HostRandom(),
  },
  release: NEWEST,
  patienceMs: 60_000,
};

const addressOf = ({ host, clientPort }: { host: string; clientPort: number }) => ({
  host,
  port: clientPort,
});

/** The cases that did not pass, each with the reason. */
const unfit = (outcomes: readonly Outcome[]): string[] =>
  outcomes.filter(({ end }) => end !== "passed")
    .map((outcome) => `${outcome.case.id}: ${sentencesOf(outcome).join("; ")}`).sort();

async function inFolder(work: (dir: string) => Promise<void>): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-conform-"));
  try {
    await work(dir);
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}
