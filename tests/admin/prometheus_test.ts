// What a Prometheus server scrapes: the names, types and values of a Java 3.9 server.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Metrics } from "../../lib/server/admin/metrics.ts";
import { prometheusText } from "../../lib/server/admin/prometheus.ts";

const ALL = new Set();
const textOf = (
  { metrics = new Metrics(true), gauges = [], process = [] },
  naming = "3.9",
  wanted = ALL,
) => prometheusText({ metrics, gauges, process }, naming, wanted);

describe("the text for Prometheus", () => {
  it("has counters without a suffix, as in 3.9, or with one, as in later releases", () => {
    const metrics = new Metrics(true);
    metrics.tally("commit_count").add(3);
    const of39 =
      "# HELP commit_count commit_count\n# TYPE commit_count counter\ncommit_count 3.0\n";
    assert.ok(textOf({ metrics }).includes(of39));
    const later = textOf({ metrics }, "total");
    assert.ok(later.includes("# TYPE commit_count_total counter\ncommit_count_total 3.0\n"));
    assert.ok(!later.includes("_total_total"));
  });

  it("has zkpeer's version as a label", () => {
    const text = textOf({ gauges: [["zkpeer_version", "1.2.3"]] });
    assert.ok(text.includes('# TYPE zkpeer_version gauge\nzkpeer_version{version="1.2.3"} 1.0\n'));
  });

  it("has a median for a plain summary and three quantiles for an advanced one", () => {
    const metrics = new Metrics(true);
    for (let i = 1; i <= 99; i++) {
      metrics.tally("fsynctime").add(i);
      metrics.tally("readlatency").add(i);
    }
    const text = textOf({ metrics });
    assert.ok(text.includes(
      '# TYPE fsynctime summary\nfsynctime{quantile="0.5"} 50.0\nfsynctime_count 99.0\nfsynctime_sum 4950.0\n',
    ));
    assert.match(
      text,
      /readlatency\{quantile="0\.9"\} 90\.0\nreadlatency\{quantile="0\.99"\} 99\.0/,
    );
    assert.match(textOf({ metrics }, "total"), /readlatency\{quantile="0\.95"\} 95\.0/);
  });

  it("shows recent values: quantiles ignore what is older than two rotations", () => {
    const metrics = new Metrics(true);
    metrics.tally("fsynctime").add(1000);
    metrics.rotate();
    metrics.tally("fsynctime").add(10);
    metrics.rotate();
    assert.match(textOf({ metrics }), /fsynctime\{quantile="0\.5"\} 10\.0\nfsynctime_count 2\.0/);
    metrics.rotate();
    assert.match(textOf({ metrics }), /fsynctime\{quantile="0\.5"\} NaN\n/);
  });

  it("escapes the text of namespaces in their label", () => {
    const metrics = new Metrics(true);
    metrics.keyed("quota_exceeded_error_per_namespace", 'a"b\\c\nd').add(1);
    const gauges = [["app_quota_count_limit_per_namespace", 5n], [
      "x_quota_count_limit_per_namespace",
      6n,
    ]];
    const text = textOf({ metrics, gauges });
    assert.ok(text.includes('quota_exceeded_error_per_namespace{key="a\\"b\\\\c\\nd"} 1.0\n'));
    assert.equal(text.match(/# TYPE quota_count_limit_per_namespace gauge/g)?.length, 1);
    assert.ok(text.includes('quota_count_limit_per_namespace{key="app"} 5.0\n'));
  });

  it("omits what only mntr has, and everything that was not requested", () => {
    const gauges = [["server_state", "leader"], ["znode_count", 5], ["uptime", 7]];
    assert.ok(!textOf({ gauges }).includes("server_state"));
    const text = textOf({ gauges }, "3.9", new Set(["znode_count"]));
    assert.equal(
      text,
      "# HELP znode_count znode_count\n# TYPE znode_count gauge\nznode_count 5.0\n",
    );
  });
});
