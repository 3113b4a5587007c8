// A setting that would keep somebody out stops the start if it has no effect. No other setting does.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { keyNamed, KEYS } from "../../lib/server/config/keys_access.ts";
import { shown } from "../../lib/server/config/values.ts";

const MEMBER = [
  ...["dataDir=/data", "clientPort=2181", "initLimit=5", "syncLimit=2"],
  ...[1, 2, 3].map((sid) => `server.${sid}=zk${sid}:2888:3888`),
];

function load(lines, flags = "", more = {}) {
  const readFile = (path) => path === "zoo.cfg" ? [...MEMBER, ...lines].join("\n") : null;
  const input = { path: "zoo.cfg", readFile, myid: "1", env: { JVMFLAGS: flags } };
  const result = loadConfig({ ...input, servesClients: true, ...more });
  const errors = result.ok ? [] : result.complaints.filter(({ severity }) => severity === "error");
  return { ...result, errors: errors.map(complaintText) };
}

const TLS = "secureClientPort=2281";
const QUORUM_TLS = "sslQuorum=true";
const PROMETHEUS =
  "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider";

/** Each row is the setting, and then the lines that are in force beside it. */
const PROTECTING = [
  ["enforce.auth.enabled=true"],
  ["enforce.auth.enabled=TRUE"],
  ["enforce.auth.enabled=yes"],
  ["sessionRequireClientSASLAuth=true"],
  ["sslQuorum=true"],
  ["quorum.auth.enableSasl=true"],
  ["quorum.auth.serverRequireSasl=true"],
  ["quorum.auth.learnerRequireSasl=true"],
  ["clientPortAddress=127.0.0.1"],
  ["secureClientPortAddress=10.0.0.1", TLS],
  ["admin.enableServer=false"],
  ["admin.serverAddress=127.0.0.1"],
  ["admin.forceHttps=true"],
  ["admin.snapshot.enabled=false"],
  ["admin.restore.enabled=false"],
  ["audit.enable=true"],
  ["DigestAuthenticationProvider.enabled=false"],
  ["ssl.crl=true", TLS],
  ["ssl.protocol=TLSv1.3", TLS],
  ["ssl.enabledProtocols=TLSv1.3", TLS],
  ["ssl.clientHostnameVerification=true", TLS],
  ["ssl.quorum.ocsp=true", QUORUM_TLS],
  ["ssl.quorum.hostnameVerification=true", QUORUM_TLS],
];

const HARMLESS = [
  ["enforce.auth.enabled=false"],
  ["enforce.auth.enabled="],
  ["enforce.auth.schemes=digest"],
  ["enforce.auth.enabled=true", "enforce.auth.enabled=true", "enforce.auth.schemes=digest"],
  ["sslQuorum=false"],
  ["quorum.auth.enableSasl=false"],
  ["quorum.auth.learner.saslLoginContext=Other"],
  ["skipACL=yes"],
  ["superUser=root"],
  ["4lw.commands.whitelist=*"],
  ["clientPortAddress=0.0.0.0"],
  ["secureClientPortAddress=127.0.0.1"],
  ["admin.serverAddress=0.0.0.0"],
  ["admin.serverAddress=10.0.0.1", "admin.serverAddress=127.0.0.1"],
  ["admin.forceHttps=true", "admin.enableServer=false"],
  ["ssl.crl=true"],
  ["ssl.clientAuth=need", TLS],
  ["ssl.enabledProtocols=TLSv1.2,TLSv1.3", TLS],
  ["ssl.quorum.hostnameVerification=true"],
  ["ssl.quorum.hostnameVerification=true", QUORUM_TLS, "fips-mode=false"],
  ["ensembleAuthName=a"],
  ["snapCount=5000"],
];

/** The places in which Java ignores a setting. */
const PLACES = {
  "a line with the prefix": (setting, lines) => load([...lines, `zookeeper.${setting}`]),
  "a flag without the prefix": (setting, lines) => load(lines, `-D${setting}`),
  "a flag that is written as a line": (setting, lines) =>
    load([...lines, `-Dzookeeper.${setting}`]),
};

for (const [place, loadWith] of Object.entries(PLACES)) {
  describe(`at a member, ${place}`, () => {
    it("stops the start if it would protect, and the first advice is to remove it", () => {
      for (const [setting, ...lines] of PROTECTING) {
        const { exitCode, errors } = loadWith(setting, lines);
        assert.deepEqual([exitCode, errors.length], [2, 1], `${setting}: ${errors}`);
        assert.ok(errors[0].includes(setting.split("=")[0]), errors[0]);
        assert.match(errors[0], /^[^;]*; remove /);
      }
    });

    it("does not stop it if it would protect nothing", () => {
      const defaults = KEYS.filter(({ fallback }) => fallback !== null)
        .map((key) => [`${key.name}=${shown(key, key.fallback)}`])
        .filter(([setting]) => !/\s/.test(setting));
      for (const [setting, ...lines] of [...HARMLESS, ...defaults]) {
        assert.deepEqual(loadWith(setting, lines).errors, [], setting);
      }
    });
  });
}

describe("a security setting without effect", () => {
  it("is refused as a flag with the prefix, if Java reads the key only from zoo.cfg", () => {
    for (const [setting, ...lines] of PROTECTING) {
      if (keyNamed(setting.split("=")[0]).property !== null) continue;
      assert.match(load(lines, `-Dzookeeper.${setting}`).errors.join(), /^[^;]*; remove the flag/);
    }
  });

  it("is refused beside a weaker line, unless an option decides", () => {
    for (
      const [line, weaker, ...more] of [
        ["zookeeper.skipACL=no", "skipACL=yes"],
        ["zookeeper.admin.enableServer=false", "admin.enableServer=true"],
        ["zookeeper.ssl.clientAuth=need", "ssl.clientAuth=none", TLS],
        ["zookeeper.metricsProvider.httpHost=::1", "metricsProvider.httpHost=0.0.0.0", PROMETHEUS],
        ["java.net.preferIPv4Stack=true", "java.net.preferIPv4Stack=true"],
      ]
    ) {
      assert.equal(load([line, weaker, ...more]).errors.length, 1, line);
      assert.deepEqual(load([line, ...more], "", { overrides: [weaker] }).errors, [], line);
    }
  });

  it("is no reason to refuse if a flag puts it in force, or for a tool", () => {
    const line = "zookeeper.audit.enable=true";
    assert.deepEqual(load([line], `-D${line}`).errors, []);
    assert.deepEqual(load([line], "", { servesClients: false }).errors, []);
  });

  it("is refused if it demands certificates at an AdminServer without TLS", () => {
    const line = "admin.needClientAuth=true";
    assert.match(load([line]).errors.join(), /has no TLS; remove it, or set admin.forceHttps/);
    for (const other of ["forceHttps=true", "portUnification=true", "enableServer=false"]) {
      assert.deepEqual(load([line, `admin.${other}`]).errors, []);
    }
  });

  it("is refused in the dynamic file", () => {
    const files = {
      "zoo.cfg": [...MEMBER.slice(0, 4), "dynamicConfigFile=dynamic"],
      "dynamic": [...MEMBER.slice(4), "enforce.auth.enabled=true"],
    };
    const { errors } = load([], "", { readFile: (path) => files[path]?.join("\n") ?? null });
    assert.match(errors[0], /dynamic:4: Unrecognised parameter: enforce.auth.enabled/);
  });
});
