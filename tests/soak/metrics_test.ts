// The metrics of an ensemble of ours beside those of Java servers after the same work: the same
// names, and the same metrics that count something. Differences are listed here, with reasons.
// UPDATE=1 records Java's names again, for tests/peer/metrics_test.ts; review the diff.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { after, before, describe, it } from "node:test";
import { OWN_METRICS } from "../../lib/server/admin/metric_names.ts";
import { connect } from "../../mod.ts";
import { install } from "../support/clients/install.ts";
import { freePorts, javaUnavailable, prepare, startServer } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { startZkpeer } from "../support/servers/zkpeer.ts";

const JAVA = "3.9.6";
/** The provider is a plug-in of its own. It only turns the server's metrics into text. */
const PROVIDER = "3.9.4";
const RECORDED = new URL("../../fixtures/java_metrics.txt", import.meta.url);
const jar = (name) => [
  ...["mvn", "-q", "-B", "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy"],
  `-Dartifact=${name}`,
  "-DoutputDirectory={dir}",
];
const provider = await install({
  name: `zookeeper-prometheus-metrics-${PROVIDER}`,
  needs: [["mvn", "-v"]],
  steps: [
    jar(`org.apache.zookeeper:zookeeper-prometheus-metrics:${PROVIDER}`),
    ...["", "_common", "_hotspot", "_servlet"]
      .map((part) => jar(`io.prometheus:simpleclient${part}:0.9.0`)),
  ],
});

/** Names that only Java has. */
const ONLY_JAVA = [
  [/^jvm_/, "there is no Java virtual machine; its memory is shown as that of the process"],
  [/^process_virtual_memory_bytes$/, "the runtimes reserve what they never use"],
];
/** Names that only we have. */
const ONLY_OURS = OWN_METRICS.flatMap(({ names, why }) =>
  names.map((name) => [new RegExp(`^${name}$`), why])
);
/** What Java counts and we do not. */
const STAY_0 = [
  [/commit_?proc/, "there is no commit processor"],
  [/_in_commit_processor/, "there is no commit processor"],
  [/_session_queue|session_queues_drained/, "there is no commit processor"],
  [/^(commit_process_time|request_commit_queued|.*_write_committed_time_ms)$/, "the same"],
  [/^(read|write)_final_proc_time_ms$/, "a request's steps take no time that the clock shows"],
  [/^(prep_process.*|proposal_process_time|close_session_prep_time)$/, "the same"],
  [/^sync_process(or_queue(_and_flush)?_time_ms|or_queue_size|_time)$/, "txns wait in no queue"],
  [/^learner_request_processor_queue_size$/, "requests to the leader wait in no queue"],
  [/^response_packet_/, "there is no cache"],
  [/^request_throttle_queue_time_ms$/, "only requests that had to wait are counted"],
];
/** What we count and Java does not. */
const ONLY_WE_COUNT = [
  [/^non_mtls_local_conn_count$/, "Java counts them with Netty only"],
];

/** The same, on a follower. Java's counts it too if it connects late and gets a SNAP. */
const OUR_FOLLOWER_COUNTS = [
  [/^snapshottime$/, "each member of a new ensemble writes a first snapshot"],
];

/** What differs from run to run. */
const CHANCE = [
  [/^(min|avg|max)_latency$/, "0 where a request takes less than a millisecond"],
  [/^connection_drop_count$/, "after the end of a session, client or server closes first"],
  [
    /^(inflight_)?(snap|diff)_count$/,
    "a follower that connects late may need another kind of sync",
  ],
  [/^socket_closing_time$/, "Java counts the ends of links between members"],
];

const unexplained = (names, reasons) =>
  names.filter((name) => !reasons.some(([pattern]) => pattern.test(name))).sort();

async function start(kind, root) {
  const dir = join(root, kind);
  mkdirSync(dir);
  const ports = await freePorts(3);
  const members = ports.map((port) => ({
    version: kind === "java" ? JAVA : "external",
    settings: { "metricsProvider.httpPort": String(port) },
  }));
  const className = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
  const layout = await ensemble(members, {
    dir,
    start: false,
    settings: {
      "metricsProvider.className": className,
      "metricsProvider.httpHost": "127.0.0.1",
      "authProvider.1": "org.apache.zookeeper.server.auth.EnsembleAuthenticationProvider",
      ensembleAuthName: "ours",
      "leader.ackLoggingFrequency": "10",
      // Each role is compared with the same role: no member may lose its leader on a busy machine.
      tickTime: "2000",
      initLimit: "60",
      syncLimit: "60",
      snapCount: "100000",
    },
  });
  const java = await prepare(JAVA);
  const classpath = `${java.classpath}:${provider.dir}/*`;
  const servers = layout.members.map((member) => {
    const { sid, dir, host: clientHost, clientPort } = member;
    const options = { dir, cfg: layout.cfg(sid), clientHost, clientPort, myid: sid };
    return kind === "java" ? startServer({ ...java, classpath }, options) : startZkpeer(options);
  });
  const roles = await Promise.all(servers.map((server) => server.waitServing(600_000)));
  return {
    async work() {
      for (const role of ["leader", "follower"]) {
        await use(layout.members[roles.indexOf(role)].clientPort, role);
      }
    },
    async metrics(role) {
      const response = await fetch(`http://127.0.0.1:${ports[roles.indexOf(role)]}/metrics`);
      return read(await response.text());
    },
    stop: () => Promise.all(servers.map((server) => server.stop())),
  };
}

/** The work: what clients do on most days, with an error. */
async function use(port, name) {
  const bytes = new TextEncoder().encode("hello");
  const path = `/${name}`;
  await using zk = connect(`127.0.0.1:${port}`);
  await zk.auth("ensemble", new TextEncoder().encode("ours"));
  await zk.exists(path, true);
  await zk.create(path, bytes);
  await zk.children(path, true);
  for (let i = 0; i < 40; i++) await zk.create(`${path}/n${i}`, bytes);
  await zk.get(`${path}/n1`, true);
  await zk.set(`${path}/n1`, bytes);
  await zk.get(`${path}/n1`, true);
  await zk.delete(`${path}/n1`);
  await Promise.all(
    Array.from(
      { length: 20 },
      (_, i) => i % 2 === 0 ? zk.get(`${path}/n2`) : zk.set(`${path}/n2`, bytes),
    ),
  );
  await zk.sync("/");
  await assert.rejects(zk.create(`${path}/missing/child`, null));
}

/** The names of all families, and of those that have counted something. */
function read(text) {
  const names = [...text.matchAll(/^# TYPE (\S+)/gm)].map(([, name]) => name);
  const counted = new Set();
  for (const [, sample, value] of text.matchAll(/^(\w+)(?:\{key="[^"]*",?\})? (\S+)$/gm)) {
    if (Number(value) !== 0) counted.add(sample.replace(/_count$/, "")).add(sample);
  }
  return { names, counted: names.filter((name) => counted.has(name)) };
}

const why = javaUnavailable(JAVA) ?? ("why" in provider ? provider.why : null);

describe("metrics after the same work", { skip: why ?? false }, () => {
  const root = mkdtempSync(join(tmpdir(), "zkpeer-metrics-"));
  const shown = {};
  after(() => rmSync(root, { recursive: true, force: true }));
  before(async () => {
    for (const kind of ["java", "ours"]) {
      const servers = await start(kind, root);
      try {
        await servers.work();
        shown[kind] = {
          leader: await servers.metrics("leader"),
          follower: await servers.metrics("follower"),
        };
      } finally {
        await servers.stop();
      }
    }
  });

  const missingOn = (role, what, from, to) => {
    const there = new Set(shown[to][role][what]);
    return shown[from][role][what].filter((name) => !there.has(name));
  };

  it("have every difference that is listed here", () => {
    const roles = ["leader", "follower"];
    const isOver = (reasons, what, from, to) => {
      const names = roles.flatMap((role) => missingOn(role, what, from, to));
      return reasons.filter(([pattern]) => !names.some((name) => pattern.test(name)));
    };
    assert.deepEqual(isOver(ONLY_JAVA, "names", "java", "ours"), []);
    assert.deepEqual(isOver(ONLY_OURS, "names", "ours", "java"), []);
    assert.deepEqual(isOver(STAY_0, "counted", "java", "ours"), []);
    assert.deepEqual(isOver(ONLY_WE_COUNT, "counted", "ours", "java"), []);
  });

  it("have the recorded names in Java", () => {
    const names = new Set([...shown.java.leader.names, ...shown.java.follower.names]);
    // The names of the virtual machine depend on the JDK, so only those that we have are kept.
    const kept = [...names].filter((name) =>
      !/^jvm_/.test(name) || shown.ours.leader.names.includes(name)
    ).sort();
    const text = [
      `# The metrics of Java ${JAVA}, recorded by tests/soak/metrics_test.ts.`,
      ...kept,
      "",
    ].join("\n");
    if (process.env.UPDATE === "1") writeFileSync(RECORDED, text);
    assert.equal(text, readFileSync(RECORDED, "utf8"));
  });

  for (const role of ["leader", "follower"]) {
    const missing = (what, from, to) => missingOn(role, what, from, to);

    it(`have Java's names on a ${role}`, () => {
      assert.deepEqual(unexplained(missing("names", "java", "ours"), ONLY_JAVA), []);
      assert.deepEqual(unexplained(missing("names", "ours", "java"), ONLY_OURS), []);
    });

    it(`count the same on a ${role} as in Java`, () => {
      const known = [...ONLY_JAVA, ...STAY_0, ...CHANCE];
      assert.deepEqual(unexplained(missing("counted", "java", "ours"), known), []);
      const ours = [...ONLY_OURS, ...ONLY_WE_COUNT, ...CHANCE];
      if (role === "follower") ours.push(...OUR_FOLLOWER_COUNTS);
      assert.deepEqual(unexplained(missing("counted", "ours", "java"), ours), []);
    });
  }
});
