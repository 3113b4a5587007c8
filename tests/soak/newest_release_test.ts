// The newest release that Maven finds has no setting that our table of keys lacks. This test may
// begin to fail without a commit: then ZooKeeper has a new release, and its keys need rows.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, it } from "node:test";
import { withCacheLock } from "../support/cache_lock.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import {
  assertKnown,
  assertKnownToMetrics,
  namesInJars,
} from "../support/servers/java_properties.ts";
import { runCommand } from "../support/servers/run_command.ts";

const skip = javaUnavailable() ?? false;

/** A range gives the highest version. RELEASE gives the latest, which may be of an older line. */
const POM = `<project><modelVersion>4.0.0</modelVersion>
<groupId>zkpeer</groupId><artifactId>newest</artifactId><version>1</version>
<dependencies><dependency>
<groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId>
<version>[3.10.0,)</version>
</dependency></dependencies></project>`;
const PLUGIN = "org.apache.maven.plugins:maven-dependency-plugin";

const dir = mkdtempSync(join(tmpdir(), "zkpeer-newest-"));
after(() => rmSync(dir, { recursive: true }));

async function maven(...words) {
  const run = () => runCommand(["mvn", "-q", "-B", ...words], { cwd: dir });
  const { code, said } = await withCacheLock("maven", run);
  assert.equal(code, 0, said);
}

/** Puts the newest server with its libraries into `dir`, and returns its version. */
async function newest() {
  writeFileSync(join(dir, "pom.xml"), POM);
  // -U asks for the list of versions again.
  await maven("-U", `${PLUGIN}:3.6.1:copy-dependencies`, "-DoutputDirectory=.");
  const [, version] = /^zookeeper-(\d.*)\.jar$/m.exec(readdirSync(dir).join("\n"));
  console.log(version);
  return version;
}

it("the table of keys has every setting of the newest release", { skip }, async () => {
  await newest();
  assertKnown(namesInJars(dir));
});

it("we read every key of the newest Prometheus provider", { skip }, async () => {
  const [name, version] = ["zookeeper-prometheus-metrics", await newest()];
  // Only the jar is read. Unlike later ones, this plugin does not ask for its descriptors.
  const artifact = `-Dartifact=org.apache.zookeeper:${name}:${version}`;
  await maven(`${PLUGIN}:2.8:copy`, artifact, "-DoutputDirectory=provider");
  assertKnownToMetrics(join(dir, "provider", `${name}-${version}.jar`));
});
