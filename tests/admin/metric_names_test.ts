// Every metric is counted somewhere, or the docs say why it stays 0.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { METRIC_KINDS } from "../../lib/server/admin/metric_names.ts";

const root = new URL("../../", import.meta.url).pathname;
const sources = readdirSync(join(root, "lib"), { recursive: true })
  .filter((name) => name.endsWith(".ts"))
  .map((name) => readFileSync(join(root, "lib", name), "utf8"));

/** The names in calls such as `tally("fsynctime")`, where `${x}` stands for any word. */
const counted = sources.flatMap((text) =>
  [...text.matchAll(/(?:tally|keyed|#follow|NamespaceMeter)\((?:[\w.]+, )?\s*(["`])(.+?)\1/g)]
    .map(([, , name]) => new RegExp(`^${name.replaceAll(/\$\{.+?\}/g, "[a-z]+")}$`))
);

/** The names in the first column of the table, where `*` stands for any part. */
function documented() {
  const text = readFileSync(join(root, "docs", "protocol", "operations.md"), "utf8");
  const section = text.split("## Metrics that stay 0")[1].split("\n## ")[0];
  const rows = section.split("\n").filter((line) => line.startsWith("| `"));
  return rows.flatMap((row) => [...row.split("|")[1].matchAll(/`([^`]+)`/g)])
    .map(([, name]) => new RegExp(`^${name.replaceAll("*", ".*")}$`));
}

describe("a metric", () => {
  it("is either counted, or listed in the docs with the reason why it stays 0", () => {
    const excused = documented();
    const is = (patterns, name) => patterns.some((pattern) => pattern.test(name));
    const names = [...METRIC_KINDS.keys()];
    assert.deepEqual(names.filter((name) => !is(counted, name) && !is(excused, name)), []);
    assert.deepEqual(names.filter((name) => is(counted, name) && is(excused, name)), []);
  });
});
