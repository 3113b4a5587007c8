// Those of go-zookeeper's own tests that need a server, unchanged. They start and kill zkpeers with
// the zkServer.sh of the archive.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { SERVER_VERSION } from "../support/clients/compare.ts";
import { install, scripts } from "../support/clients/install.ts";
import { archiveFor, noNamespaces, runApart } from "../support/clients/own_suite.ts";

/** go/go.mod chooses the version, and go/go.sum has its checksum. */
const VERSION = "1.0.4";
const TESTS = 28;

const build = ["go", "test", "-C", join(scripts, "go"), "-c", "-o", "{dir}/suite"];
const suite = await install({
  name: `go-zookeeper-suite-${VERSION}`,
  needs: [["go", "version"]],
  steps: [[...build, "github.com/go-zookeeper/zk"]],
  sources: ["go/go.mod", "go/go.sum"],
});

it(`go-zookeeper ${VERSION} passes all its own tests that need a server`, {
  skip: suite.why ?? noNamespaces,
}, async (test) => {
  const { dir, bin } = await archiveFor(test);
  // The data is in memory, because SetWatchers needs 1,000 flushes within one session timeout of
  // 10 s. On a busy disk it fails, also with a Java server.
  const command = `mkdir "$TMPDIR"; mount -t tmpfs none "$TMPDIR"
    "$0" -test.v -test.run=^TestIntegration_ -test.timeout=30m >results`;
  const code = runApart(["sh", "-ec", command, join(suite.dir, "suite")], dir, {
    TMPDIR: join(dir, "data"),
    ZOOKEEPER_BIN_PATH: bin,
    ZK_VERSION: SERVER_VERSION, // Otherwise the tests of newer operations are skipped.
  });
  const results = readFileSync(join(dir, "results"), "utf8");
  console.log(results);
  const passed = results.match(/^--- PASS: /gm)?.length ?? 0;
  test.diagnostic(`${passed} of ${TESTS} passed`);
  assert.deepEqual(results.match(/--- (FAIL|SKIP): \S+/g) ?? [], []);
  assert.equal(passed, TESTS);
  assert.equal(code, 0);
});
