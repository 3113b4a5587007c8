// The alert rules and the dashboard with a real Prometheus, and sizes in metrics beside Java's.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { METRIC_KINDS } from "../../lib/server/admin/metric_names.ts";
import { ownPath } from "../../lib/host/paths.ts";
import { connect, startEnsemble, startServer } from "../../mod.ts";
import { debianFiles, output } from "../support/servers/archive.ts";
import { startChild } from "../support/servers/child.ts";
import {
  fourLetter,
  freePorts,
  javaUnavailable,
  prepare,
  standalone,
} from "../support/servers/java.ts";
import { listOf } from "../support/servers/observer.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { eventually } from "../support/until.ts";

const debian = await debianFiles("prometheus");
const promtool = `${debian.dir}/usr/bin/promtool`;
const read = (path) => readFileSync(ownPath(path), "utf8");
const rules = read("lib/deploy/monitoring/alerts.yaml");

describe("monitoring", { skip: debian.why ?? javaUnavailable() ?? false }, () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-monitoring-"));
  after(() => rmSync(dir, { recursive: true, force: true }));

  it("fires each alert for a bad server only", async () => {
    assert.deepEqual(
      read("fixtures/alerts.yaml").match(/(?<=alertname: ).*/g),
      rules.match(/(?<=alert: ).*/g),
    );
    assert.match(
      await output(promtool, "test", "rules", ownPath("fixtures/alerts.yaml")),
      /SUCCESS/,
    );
  });

  it("fires the same alerts with the names of 3.10", async () => {
    const renamed = read("fixtures/alerts.yaml").replace("..", ownPath("."))
      .replace(/jvm_memory_bytes_(\w+)/g, "jvm_memory_$1_bytes")
      .replace(
        /\w+(?=\{job)/g,
        (name) => METRIC_KINDS.get(name) === "counter" ? `${name}_total` : name,
      );
    assert.match(renamed, /digest_mismatches_count_total/);
    writeFileSync(`${dir}/renamed.yaml`, renamed);
    assert.match(await output(promtool, "test", "rules", `${dir}/renamed.yaml`), /SUCCESS/);
  });

  it("has data for each query of the dashboard and each metric of the alerts", async () => {
    const [metrics, web, backupMetrics] = await freePorts(3);
    await using ensemble = await startEnsemble({
      members: 1,
      settings: [
        "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
        `metricsProvider.httpPort=${metrics}`,
      ],
    });
    await using zk = connect(ensemble.connectString);
    await zk.create("/a", null);
    const input = await (await fetch(`http://127.0.0.1:${metrics}/metrics`)).text();
    const { status, stderr } = spawnSync(promtool, ["check", "metrics"], {
      input,
      encoding: "utf8",
    });
    // 1 is an error of syntax. 3 is advice on names, which must stay Java's.
    assert.equal(status, 3, stderr);
    assert.deepEqual(
      stderr.trim().split("\n").filter((line) => !/suffix|abbreviated units/.test(line)),
      [],
    );

    const job = {
      job_name: "zookeeper",
      scrape_interval: "500ms",
      static_configs: [{ targets: [`127.0.0.1:${metrics}`] }],
    };
    const backupJob = {
      ...job,
      job_name: "zookeeper-backup",
      static_configs: [{ targets: [`127.0.0.1:${backupMetrics}`] }],
    };
    writeFileSync(`${dir}/prometheus.yaml`, JSON.stringify({ scrape_configs: [job, backupJob] }));
    const backup = startChild(
      [...zkpeerCommand(), "backup", listOf(ensemble), `${dir}/backup`]
        .concat("--metrics-port", `${backupMetrics}`),
      { logFile: `${dir}/backup.log` },
    );
    const prometheus = startChild([
      `${debian.dir}/usr/bin/prometheus`,
      `--config.file=${dir}/prometheus.yaml`,
      `--storage.tsdb.path=${dir}/series`,
      `--web.listen-address=127.0.0.1:${web}`,
    ], { logFile: `${dir}/prometheus.log` });
    const queries = JSON.parse(read("lib/deploy/monitoring/dashboard.json")).panels
      .flatMap(({ targets }) => targets)
      .map(({ expr }) => expr.replaceAll("$job", "zookeeper").replaceAll("$__rate_interval", "1m"));
    try {
      await eventually(() => prometheus.log().includes("ready to receive"), prometheus.log);
      for (
        const query of [...queries, ...rules.match(/\w+(?<!_total|_(used|max)_bytes)\{job.*?\}/g)]
      ) {
        await eventually(async () => {
          await Promise.all([zk.set("/a", "x"), zk.get("/a")]);
          const answer = await fetch(
            `http://127.0.0.1:${web}/api/v1/query?${new URLSearchParams({ query })}`,
          );
          return Number.isFinite(Number((await answer.json()).data.result[0]?.value[1]));
        }, query);
      }
    } finally {
      prometheus.kill("SIGKILL");
      await prometheus.exited;
      await backup.stop();
    }
  });

  it("counts the same bytes as Java for the same requests", async () => {
    const sizes = async (port) => {
      await using zk = connect(`127.0.0.1:${port}`);
      for (const path of ["/app", "/app/a", "/app/long-name"]) await zk.create(path, "12345");
      await zk.get("/app/a", true);
      await zk.set("/app/a", "1");
      for (const call of ["exists", "children", "childrenWithStat", "getAcl"]) {
        await zk[call]("/app");
      }
      await zk.exists("/app/none");
      const wanted =
        /^zk_((cnt|sum|min|max)_app_read_per_namespace|\w+_response_size|(response|watch)_bytes)\t.*/gm;
      // Java counts a reply after it has sent it.
      await fourLetter(port, "mntr");
      return (await fourLetter(port, "mntr")).match(wanted).sort();
    };
    const java = await standalone(await prepare("3.9.5"), { dir, settings: { tickTime: "3000" } });
    try {
      await using ours = await startServer({ settings: ["4lw.commands.whitelist=*"] });
      const expected = await sizes(java.clientPort);
      assert.equal(expected.length, 9);
      assert.deepEqual(await sizes(Number(ours.connectString.split(":")[1])), expected);
    } finally {
      java.kill("SIGKILL");
      await java.exited;
    }
  });
});
