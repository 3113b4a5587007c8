// The warnings about values that Java takes in an odd way. tests/interop/values_test.ts compares the
// values themselves with Java.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { complaintText, loadConfig } from "../../lib/config/config.ts";

function load(lines, more = {}) {
  const text = `dataDir=/data\nclientPort=2181\n${lines}`;
  const readFile = (path) => path === "zoo.cfg" ? text : null;
  const result = loadConfig({ path: "zoo.cfg", readFile, ...more });
  return { ...result, said: (result.warnings ?? result.complaints).map(complaintText).join("\n") };
}
const flags = (JVMFLAGS) => ({ env: { JVMFLAGS } });

describe("a value that Java takes in an odd way", () => {
  it("leaves access lists on, and no complaint invites yes", () => {
    const started = [
      load("skipACL=true"),
      load("skipACL=YES"),
      load("skipACL=true", flags("-Dzookeeper.skipACL=yes")),
      load("", flags("-Dzookeeper.skipACL=yes -Dzookeeper.skipACL=false")),
      load("", flags("-Dzookeeper.skipACL=yes -Dzookeeper.skipACL")),
      load("", { env: { ZOO_OPTS: "-Dzookeeper.skipACL=true" } }),
    ];
    for (const { config, said } of started) assert.equal(config?.skipAcl, false, said);
    assert.match(started[0].said, /^warning: zoo.cfg:3: .* the check of access lists stays on/);
    const strict = load("", { overrides: ["skipACL=true"] });
    for (const { said } of [...started, strict]) assert.doesNotMatch(said, /yes/);
  });

  const OFF = [
    ["enforce.auth.enabled=yes", "true"],
    ["sessionRequireClientSASLAuth=1", "true"],
    ["ssl.quorum.hostnameVerification=on", "true"],
    ["ssl.crl=true # a must", "true"],
    ["audit.enable=yes", "true"],
    ["admin.enableServer=no", "false"],
  ];
  for (const [line, advice] of OFF) {
    it(`says that a protection is off: ${line}`, () => {
      const wanted = new RegExp(`^warning: .* is OFF; .*, write ${line.split("=")[0]}=${advice}$`);
      assert.match(load(line).said, wanted);
      assert.match(load("", flags(`'-Dzookeeper.${line}'`)).said, wanted);
    });
  }

  it("says that a limit is off", () => assert.match(load("maxCnxns=5k").said, /limit is OFF/));

  it("keeps a protection that its writer has meant", () => {
    const { config, said } = load("admin.enableServer=False\nssl.hostnameVerification=");
    assert.deepEqual([config.adminEnabled, config.tls.hostnameVerification], [false, true]);
    assert.match(said, /False counts as false, but as true in Java.*\n.*not set, but as false in/);
  });

  it("causes no warning if another source overrides it", () => {
    assert.equal(load("snapCount=many", { overrides: ["snapCount=7"] }).said, "");
    assert.equal(load("snapCount=7", flags("-Dzookeeper.snapCount=many")).said, "");
  });

  it("is refused in our own keys, options and variables", () => {
    const refused = [
      load("maxSessions=many"),
      load("admin.console.tree=yes"),
      load("", { overrides: ["snapCount=many"] }),
      load("", { env: { ZKPEER_SKIPACL: "true" } }),
    ];
    assert.deepEqual(refused.map(({ exitCode }) => exitCode), [2, 2, 2, 2]);
  });

  it("of TLS stops the start only if that TLS is on", () => {
    assert.match(
      load("ssl.clientAuth=required\nsslQuorum=true").said,
      /^warning: .* only with TLS/,
    );
    assert.equal(load("ssl.clientAuth=required\nsecureClientPort=1").exitCode, 2);
    assert.equal(load("sslQuorum=true", flags("-Dzookeeper.ssl.quorum.clientAuth=x")).exitCode, 2);
  });
});
