// Applications that keep their state in ZooKeeper, on ensembles that lose their leader: Kafka 3.9,
// the last line that needs ZooKeeper, and Patroni with PostgreSQL.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { connect } from "../../mod.ts";
import { startChild } from "../support/servers/child.ts";
import { scripts } from "../support/clients/install.ts";
import { installed as kafka } from "../support/clients/kafka.ts";
import { freePorts } from "../support/servers/java.ts";
import { javaUnavailable } from "../support/servers/java_dist.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { PatroniCluster, programs } from "./patroni.ts";

const JAVA = "3.9.5";
const LIMIT_MS = 240_000;

/** Polls until `look` returns a value. An error counts as no value yet. */
async function eventually(what, look, limitMs = 120_000) {
  const deadline = performance.now() + limitMs;
  for (let last;;) {
    try {
      const value = await look();
      if (value !== null && value !== undefined && value !== false) return value;
    } catch (error) {
      last = error;
    }
    if (performance.now() > deadline) throw new Error(`${what} did not come about: ${last}`);
    await wait(200);
  }
}

async function withEnsemble(kinds, use) {
  const ensemble = await MixedEnsemble.lay(kinds);
  try {
    await ensemble.startAll();
    await ensemble.serving();
    const hosts = ensemble.seats.map(({ host, clientPort }) => `${host}:${clientPort}`);
    /** kill -9 of the leader. It comes back once another one leads. */
    const loseLeader = async () => {
      const old = await ensemble.leader();
      await ensemble.kill(old);
      const next = await ensemble.leader();
      assert.notEqual(next, old);
      await ensemble.start(old);
    };
    await use(hosts, loseLeader);
  } finally {
    await ensemble.close();
    rmSync(ensemble.dir, { recursive: true, force: true });
  }
}

const patroni = await programs();

describe("on an ensemble that loses its leader", { timeout: 2 * LIMIT_MS }, () => {
  it("Kafka creates topics and keeps its messages", { skip: kafka.why ?? false }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-kafka-"));
    const classpath = `${join(kafka.dir, "jars")}/*`;
    const java = (heap, main, ...args) => ["java", heap, "-cp", classpath, main, ...args];
    const run = (main, ...args) => {
      const [command, ...words] = java("-Xmx128m", main, ...args);
      return execFileSync(command, words, {
        encoding: "utf8",
        stdio: ["ignore", "pipe", "ignore"],
      });
    };
    await withEnsemble([OURS, OURS, JAVA], async (hosts, loseLeader) => {
      const [port] = await freePorts(1);
      const at = `127.0.0.1:${port}`;
      const settings = {
        "broker.id": 1,
        listeners: `PLAINTEXT://${at}`,
        "log.dirs": join(dir, "logs"),
        "zookeeper.connect": hosts.join(","),
        "offsets.topic.replication.factor": 1,
        "log.cleaner.enable": false,
      };
      const file = join(dir, "server.properties");
      writeFileSync(file, Object.entries(settings).map((pair) => pair.join("=")).join("\n"));
      const logFile = join(dir, "broker.log");
      const broker = startChild(java("-Xmx400m", "kafka.Kafka", file), { logFile, cwd: dir });
      try {
        const TOPICS = "org.apache.kafka.tools.TopicCommand";
        const create = (topic) =>
          run(TOPICS, "--bootstrap-server", at, "--create", "--topic", topic, "--partitions", "3");
        const send = (topic) => {
          const words = ["--bootstrap-server", at, "--topic", topic, "--max-messages", "500"];
          run("org.apache.kafka.tools.VerifiableProducer", ...words);
        };
        const count = (topic) => {
          const rows = run(
            "org.apache.kafka.tools.GetOffsetShell",
            "--bootstrap-server",
            at,
            "--topic",
            topic,
          );
          return rows.trim().split("\n").reduce((sum, row) => sum + Number(row.split(":")[2]), 0);
        };
        await using zk = connect(hosts.join(","));
        await eventually("the broker", () => zk.exists("/brokers/ids/1"), LIMIT_MS);
        create("before");
        send("before");
        await loseLeader();
        await eventually("a topic after the loss of the leader", () => create("after"));
        send("after");
        send("before");
        assert.equal(count("before"), 1000);
        assert.equal(count("after"), 500);
      } catch (error) {
        throw new Error(`${error}\n${broker.log().split("\n").slice(-30).join("\n")}`);
      } finally {
        await broker.stop();
      }
    });
    rmSync(dir, { recursive: true, force: true });
  });

  const ours = { title: "three zkpeers", kinds: [OURS, OURS, OURS] };
  // The highest sid wins the first election: a zkpeer leads.
  const mixed = { title: "two zkpeers and a Java server", kinds: [JAVA, OURS, OURS] };
  for (const { title, kinds } of [ours, mixed]) {
    const noJava = kinds.includes(JAVA) ? javaUnavailable(JAVA) : null;
    const skip = "why" in patroni ? patroni.why : noJava ?? false;
    it(`Patroni keeps every acknowledged row on ${title}`, { skip }, async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-patroni-"));
      await withEnsemble(kinds, async (hosts, loseLeader) => {
        const cluster = await PatroniCluster.lay(patroni, dir, ["one", "two"], hosts);
        await using zk = connect(hosts.join(","));
        const read = async (name) => {
          const { data, stat } = await zk.get(`${cluster.path}/${name}`);
          return { text: new TextDecoder().decode(data), stat };
        };
        const primary = async () => (await read("leader")).text;
        const standby = async () => JSON.parse((await read("sync")).text).sync_standby;
        // Each fail-over begins a new one: the first 8 digits of the log's file name.
        const timeline = () =>
          parseInt(
            cluster.query("SELECT pg_walfile_name(pg_current_wal_lsn())")[0].slice(0, 8),
            16,
          );
        const writer = startChild([patroni.python, join(scripts, "patroni_rows.py"), cluster.dsn], {
          logFile: join(dir, "writer.log"),
        });
        const acknowledged = () => writer.log().split("\n").filter((line) => /^\d+$/.test(line));
        const writesGoOn = async () => {
          const { length } = acknowledged();
          await eventually("more rows", () => acknowledged().length > length + 100);
        };
        try {
          cluster.start("one");
          cluster.start("two");
          await eventually("a standby", standby, LIMIT_MS);
          await writesGoOn();

          const before = timeline();
          const { stat } = await read("status");
          await loseLeader();
          await eventually("a status that the next leader has committed", async () => {
            return (await read("status")).stat.mzxid >> 32n > stat.mzxid >> 32n;
          });
          await writesGoOn();
          assert.ok(timeline() <= before + 1, "PostgreSQL failed over once at most");

          await eventually("a standby after the loss of the leader", standby);
          const lost = await primary();
          await cluster.kill(lost);
          await eventually("another primary", async () => await primary() !== lost);
          await writesGoOn();
          cluster.start(lost);
          await eventually("the lost node as a standby", async () => await standby() === lost);

          await writer.stop();
          const kept = new Set(cluster.query("SELECT number FROM written"));
          assert.deepEqual(acknowledged().filter((number) => !kept.has(number)), []);
        } catch (error) {
          const log = writer.log().split("\n").slice(-5).join("\n");
          throw new Error(`${error}\n${cluster.logs()}\n== writer\n${log}`);
        } finally {
          await writer.stop();
          await cluster.close();
        }
      });
      // Processes of the killed PostgreSQL servers may still write.
      await eventually("an empty folder", () => rmSync(dir, { recursive: true }) ?? true);
    });
  }
});
