// kazoo's own tests, unchanged, with three zkpeers from the archive as their ensemble.
//
// Runs alone: six of these tests give a server only 5 s to start and join the others.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { SERVER_VERSION } from "../support/clients/compare.ts";
import { install, scripts } from "../support/clients/install.ts";
import { archiveFor, noNamespaces, runApart } from "../support/clients/own_suite.ts";

const VERSION = "2.11.0";
const TESTS = 493;

/** The tests that do not pass, with what pytest must say of each. */
const EXCEPTIONS = {
  // The harness makes a client certificate of X.509 version 1. On Deno, zkpeer refuses those on
  // purpose (docs/operate/security.md, "Different from Java").
  "TestSSLClient.test_create": /<failure.*CN=client: it has X.509 version 1/s,
  // These two need a Kerberos realm from init_krb5.sh, which the source distribution lacks.
  // tests/interop/kerberos_test.ts lets kazoo log in with Kerberos.
  "TestSASLGSSAPIAuthentication.test_connect_gssapi_auth": /<skipped.*Kerberos/,
  "TestSASLGSSAPIAuthentication.test_invalid_gssapi_auth": /<skipped.*Kerberos/,
};

const pip = ["env/bin/pip", "--quiet"];
const suite = await install({
  name: `kazoo-suite-${VERSION}`,
  needs: [["python3", "--version"], ["gcc", "--version"]],
  steps: [
    ["python3", "-m", "venv", "env"],
    [...pip, "install", "-r", join(scripts, "kazoo_suite.txt")],
    [...pip, "download", "--no-deps", "--no-binary=kazoo", `kazoo==${VERSION}`],
    ["tar", "-xf", `kazoo-${VERSION}.tar.gz`],
  ],
  sources: ["kazoo_suite.txt"],
});

/** The tests of a JUnit report. `text` has a test's result and output. */
const testsIn = (report: string) =>
  report.split("<testcase ").slice(1).map((text) => ({
    name: /^classname="[^"]*?(\w+)" name="([^"]+)"/.exec(text).slice(1).join("."),
    hasPassed: !/<(failure|error|skipped)\b/.test(text),
    text,
  }));

it(`kazoo ${VERSION} passes its own tests, except for three`, {
  skip: suite.why ?? noNamespaces,
}, async (test) => {
  const { dir, bin } = await archiveFor(test);
  mkdirSync(join(dir, "path"));
  symlinkSync(join(scripts, "java_for_kazoo.sh"), join(dir, "path", "java"));
  const report = join(dir, "report.xml");
  const pytest = [join(suite.dir, "env/bin/python"), "-m", "pytest", "--color=no"];
  const options = [`--junitxml=${report}`, "-o", "junit_logging=system-err", "-o", "log_cli=false"];
  const code = runApart([...pytest, ...options, "kazoo/tests"], `${suite.dir}/kazoo-${VERSION}`, {
    PATH: `${dir}/path:${process.env.PATH}`,
    TMPDIR: dir,
    ZOOKEEPER_PATH: bin,
    ZOOKEEPER_VERSION: SERVER_VERSION,
    CI: "true", // Otherwise the test of the server's version is skipped.
  });
  const tests = testsIn(readFileSync(report, "utf8"));
  const others = tests.filter(({ hasPassed }) => !hasPassed);
  test.diagnostic(`${tests.length - others.length} of ${tests.length} passed`);
  assert.deepEqual(others.map(({ name }) => name), Object.keys(EXCEPTIONS));
  for (const { name, text } of others) assert.match(text, EXCEPTIONS[name]);
  assert.equal(tests.length, TESTS);
  assert.equal(code, 1, "pytest ran to its end");
});
