// A sound ensemble of Java servers and ours, with TLS between members and for clients, raises no false
// alarm under light load: not in `status`, not in readiness, and not in a real Prometheus with the
// shipped alerts. It takes ten minutes; STATUS_MINUTES=60 gives the long run. On a machine that is
// overloaded, STATUS_TIMEOUT gives members more seconds to answer.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import process from "node:process";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { ownPath } from "../../lib/host/paths.ts";
import { connect } from "../../lib/host/wiring/connect.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { debianFiles } from "../support/servers/archive.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { secure, using } from "../support/servers/secured.ts";
import { addressesOf, becomes, runStatus } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const MINUTES = Number(process.env.STATUS_MINUTES ?? 10);
const debian = await debianFiles("prometheus");
const skip = debian.why ?? javaUnavailable() ?? false;

function startPrometheus(dir, web, ports) {
  const targets = ports.map((port) => `127.0.0.1:${port}`);
  const config = {
    global: { scrape_interval: "5s", evaluation_interval: "5s" },
    rule_files: [ownPath("lib/deploy/monitoring/alerts.yaml")],
    scrape_configs: [{ job_name: "zookeeper", static_configs: [{ targets }] }],
  };
  writeFileSync(`${dir}/prometheus.yaml`, JSON.stringify(config));
  return startChild([
    `${debian.dir}/usr/bin/prometheus`,
    `--config.file=${dir}/prometheus.yaml`,
    `--storage.tsdb.path=${dir}/series`,
    `--web.listen-address=127.0.0.1:${web}`,
  ], { logFile: `${dir}/prometheus.log` });
}

it(`a sound mixed ensemble raises no alarm in ${MINUTES} minutes`, { skip }, async () => {
  const [web, ...ports] = await freePorts(5);
  const [admins, metrics] = [ports.slice(0, 2), ports.slice(2)];
  const ours = (i) => ({
    version: OURS,
    settings: {
      "admin.enableServer": "true",
      "admin.serverAddress": "127.0.0.1",
      "admin.serverPort": `${admins[i]}`,
      "metricsProvider.className":
        "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpHost": "127.0.0.1",
      "metricsProvider.httpPort": `${metrics[i]}`,
    },
  });
  const settings = { snapCount: "5000", tickTime: "2000", initLimit: "10", syncLimit: "5" };
  const mixed = await MixedEnsemble.lay([ours(0), "3.8.7", ours(1), "3.9.5"], { settings });
  await using(mixed, async () => {
    const { keyStore, trustStore } = secure(mixed);
    mixed.configure({
      "client.portUnification": "true",
      serverCnxnFactory: "org.apache.zookeeper.server.NettyServerCnxnFactory",
      "authProvider.1": "org.apache.zookeeper.server.auth.X509AuthenticationProvider",
      "ssl.keyStore.location": keyStore,
      "ssl.trustStore.location": trustStore,
    });
    const servers = addressesOf(mixed);
    const stores = ["--trust-store", trustStore, "--key-store", keyStore];
    await mixed.startAll();
    await mixed.persist(mixed.sids, "/load");
    await becomes(servers, "healthy", ...stores);

    const prometheus = startPrometheus(mixed.dir, web, metrics);
    const query = async (query) => {
      const url = `http://127.0.0.1:${web}/api/v1/query?${new URLSearchParams({ query })}`;
      return (await (await fetch(url)).json()).data.result;
    };
    try {
      await eventually(() => prometheus.log().includes("ready to receive"), prometheus.log);
      const over = AbortSignal.timeout(MINUTES * 60_000);
      const alarms = [];
      const alarm = (text) => {
        alarms.push(text);
        console.log(new Date().toISOString(), text);
      };
      const counts = { writes: 0, probes: 0, questions: 0 };
      const repeat = async (everyMs, work) => {
        do await work().catch((error) => alarm(`${error}`)); while (
          await wait(everyMs, true, { signal: over }).catch(() => false)
        );
      };
      const load = mixed.seats.map(async ({ host, clientPort }) => {
        const tls = { keyStore, trustStore };
        await using zk = connect(`${host}:${clientPort}`, { tls, timeoutMs: 40_000 });
        await repeat(150, async () => {
          const path = await zk.create("/load/n", "x".repeat(500), { sequential: true });
          await Promise.all([
            zk.get(path),
            zk.set(path, "y"),
            zk.children("/load"),
            zk.delete(path),
          ]);
          counts.writes += 3;
        });
      });
      const probes = admins.map((port) =>
        repeat(1000, async () => {
          const text = await (await fetch(`http://127.0.0.1:${port}/health/ready`)).text();
          if (!/^ready: .*\n$/.test(text)) alarm(text);
          counts.probes += 1;
        })
      );
      const questions = repeat(60_000, async () => {
        const sid = `${mixed.sids[counts.questions++ % mixed.sids.length]}`;
        const { code, out } = await runStatus(servers, ...stores, "--may-stop", sid);
        if (code !== 0) alarm(out);
      });
      const args = ["status", servers, ...stores, "--admin-port", "0", "--watch", "--json"];
      args.push("--timeout", process.env.STATUS_TIMEOUT ?? "2");
      const watch = runHere(args, fakeIo({}, "/", false, over));
      const [{ out }] = await Promise.all([watch, questions, ...load, ...probes]);

      const looks = out.trim().split("\n").map((line) => JSON.parse(line));
      for (const { time, findings } of looks) {
        for (const { reason } of findings) alarm(`${new Date(time).toISOString()}: ${reason}`);
      }
      // ALERTS also has the alerts that are only pending.
      const span = `[${MINUTES + 1}m]`;
      for (const { metric } of await query(`max_over_time(ALERTS${span})`)) alarm(metric.alertname);
      assert.equal((await query(`count_over_time(self_test_failures${span})`)).length, 2);
      const tests = mixed.server(2).log().split("arbitrary identifier").length - 1;
      console.log(`${looks.length} looks, ${tests} tests of member 2,`, counts);
      assert.deepEqual(alarms, []);
      assert.ok(looks.length > 5 * MINUTES && counts.writes > 200 * MINUTES && tests >= MINUTES);
    } finally {
      prometheus.kill("SIGKILL");
      await prometheus.exited;
    }
  });
});
