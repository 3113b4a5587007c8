// Each setting of each supported release has a row in our table of keys, which implements it,
// refuses it or says why it has no effect. An unknown key gets only a warning, and may open a port.

import assert from "node:assert/strict";
import { dirname } from "node:path";
import { it } from "node:test";
import { NEWEST_KNOWN } from "../../lib/cli/serve/java_defaults.ts";
import { KEYS } from "../../lib/server/config/keys_access.ts";
import { rows } from "../support/rows.ts";
import {
  compareVersions,
  javaUnavailable,
  prepare,
  SUPPORTED_RELEASES,
} from "../support/servers/java.ts";
import { assertKnown, namesInJars } from "../support/servers/java_properties.ts";

const RELEASES = ["3.9.5", ...SUPPORTED_RELEASES];
/** A Java server has these although its jars do not name them: the JDK or logback reads them. */
const OUTSIDE_THE_JARS = /^(java\..*|log\.dir|auditlog\.file)$/;

it("the releases that a rehearsal takes for known are compared here", () => {
  assert.deepEqual(NEWEST_KNOWN.filter((release) => !RELEASES.includes(release)), []);
});

for (const release of rows(RELEASES, ["3.7.2", "3.8.7", "3.10.0"])) {
  const skip = javaUnavailable(release) ?? false;
  it(`the table of keys has every setting of Java ${release}`, { skip }, async () => {
    const { classpath } = await prepare(release);
    const names = namesInJars(dirname(classpath.split(":")[0]));
    assertKnown(names);
    const isFound = ({ name }) => names.has(name) || names.has(`zookeeper.${name}`);
    const wronglyOwn = KEYS.filter((key) => key.isOwn && isFound(key));
    assert.deepEqual(wronglyOwn.map(({ name }) => name), [], "Java has these, so they are not own");
    if (compareVersions(release, "3.10.0") < 0) return;
    // Java puts these names together while it runs, so the search could miss them most easily.
    const tls = KEYS.filter(({ name, isOwn }) => name.startsWith("ssl.") && !isOwn);
    assert.deepEqual(tls.filter(({ property }) => !names.has(property)), []);
    const unmarked = KEYS.filter((key) => key.verdict === "honoured" && !key.isOwn && !isFound(key))
      .map(({ name }) => name).filter((name) => !OUTSIDE_THE_JARS.test(name));
    assert.deepEqual(unmarked, [], "Java lacks these, so their rows need `own`");
  });
}
