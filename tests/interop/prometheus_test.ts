// The Prometheus endpoint of a leader, read by the reference parser.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect, startEnsemble } from "../../mod.ts";
import { METRIC_KINDS } from "../../lib/server/admin/metric_names.ts";
import { install } from "../support/clients/install.ts";
import { freePorts } from "../support/servers/java.ts";

const VERSION = "0.25.0";
const installed = await install({
  name: `prometheus-client-${VERSION}`,
  needs: [["python3", "--version"]],
  steps: [
    ["python3", "-m", "venv", "env"],
    ["env/bin/pip", "install", "--quiet", `prometheus-client==${VERSION}`],
  ],
});
const PARSE = `import json, sys
from prometheus_client.parser import text_string_to_metric_families as families
rows = [[s.name, s.labels, str(s.value)] for f in families(sys.stdin.read()) for s in f.samples]
print(json.dumps(rows))`;

describe("Prometheus", () => {
  const skip = "why" in installed ? installed.why : false;

  it("reads every metric of a leader, by Java's names", { skip }, async () => {
    const python = join(installed.dir, "env", "bin", "python");
    const ports = await freePorts(1);
    const className = "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";
    await using ensemble = await startEnsemble({
      members: 1,
      settings: [
        `metricsProvider.className=${className}`,
        `metricsProvider.httpPort=${ports[0]}`,
        "metricsProvider.httpHost=127.0.0.1",
      ],
    });
    await using zk = connect(ensemble.connectString);
    for (let i = 0; i < 20; i++) await zk.create(`/n${i}`, null);
    const response = await fetch(`http://127.0.0.1:${ports[0]}/metrics`);
    assert.match(response.headers.get("content-type") ?? "", /^text\/plain; version=0\.0\.4/);
    const input = await response.text();
    const rows = JSON.parse(execFileSync(python, ["-c", PARSE], { input, encoding: "utf8" }));
    const values = new Map(
      rows.map(([name, labels, value]) => [name + (labels.quantile ?? ""), value]),
    );
    // The parser itself ends the names of counters in _total.
    for (const [name, kind] of METRIC_KINDS) {
      if (kind.endsWith("Set")) continue; // shown once they have a key
      const sample = kind === "counter" ? name.replace(/(_total)?$/, "_total") : `${name}_count`;
      assert.ok(values.has(sample), name);
    }
    assert.equal(Number(values.get("commit_count_total")) >= 20, true);
    assert.equal(values.get("quorum_size"), "1.0");
    assert.ok(values.has("updatelatency0.99"));
    assert.ok(Number(values.get("quorum_ack_latency_count")) >= 20);
  });
});
