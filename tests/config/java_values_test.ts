// The warnings about values that Java takes in an odd way. tests/interop/values_test.ts compares the
// values themselves with Java.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { variableOf } from "../../lib/server/config/entries.ts";
import { KEYS } from "../../lib/server/config/keys_access.ts";
import { isSecurity } from "../../lib/server/config/security_names.ts";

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
    it(`is refused where it would leave a protection off: ${line}`, () => {
      const wanted = new RegExp(
        `^error: .*true or false; .*, write ${line.split("=")[0]}=${advice}$`,
      );
      assert.match(load(line).said, wanted);
      assert.match(load("", flags(`'-Dzookeeper.${line}'`)).said, wanted);
    });
  }

  it("says that a protection is off if its flag is empty", () =>
    assert.match(load("", flags("-Dzookeeper.audit.enable")).said, /^warning: .* is OFF; /));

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

describe("each switch of security", () => {
  const switches = KEYS.filter(({ name, kind }) =>
    isSecurity(name) && kind.allowed === "true or false"
  );
  const SOURCES = {
    "zoo.cfg": ({ name }, value) => load(`${name}=${value}\r\n`),
    "zoo.cfg with the prefix": ({ name }, value) => load(`zookeeper.${name}=${value}`),
    "a flag": ({ property }, value) => property && load("", flags(`'-D${property}=${value}'`)),
    "a variable": ({ name }, value) => load("", { env: { [variableOf(name)]: value } }),
    "--set": ({ name }, value) => load("", { overrides: [`${name}=${value}`] }),
  };
  for (const [source, loadWith] of Object.entries(SOURCES)) {
    it(`in ${source} is refused once, unless it is true or false`, () => {
      assert.ok(switches.length > 30);
      for (const key of switches) {
        for (const value of ["yes", "no", "on", "1", '"true"', "ture"]) {
          const result = loadWith(key, value);
          if (result === null) continue;
          const errors = result.said.split("\n").filter((line) => line.startsWith("error"));
          assert.deepEqual([result.exitCode, errors.length], [2, 1], `${key.name}=${value}`);
          assert.ok(errors[0].includes(`${key.name}=${value}`), errors[0]);
          assert.match(errors[0], /true or false|remove the quotes/);
        }
        for (const value of ["true", "TRUE", "False", "false  "]) {
          assert.doesNotMatch(loadWith(key, value)?.said ?? "", /Invalid option/);
        }
      }
    });
  }

  it("may have any value where another source overrides it", () => {
    assert.equal(load("audit.enable=false", flags("-Dzookeeper.audit.enable=yes")).said, "");
    const twice = flags("-Dzookeeper.audit.enable=yes -Dzookeeper.audit.enable=false");
    assert.equal(load("", twice).said, "");
    assert.equal(load("audit.enable=yes", { overrides: ["audit.enable=false"] }).said, "");
  });
});
