// An unlisted observer opens nothing that the members keep shut, and uses none of their files.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { unlistedObserverConfig } from "../../lib/server/peer/unlisted_observer/config.ts";
import { SimRandom } from "../../lib/sim/world.ts";

const at = (host) => ({ host, port: 9 });
/** What the options make of a bare port. */
const bare = at("127.0.0.1");

function configOf(lines, options = {}) {
  const warnings: string[] = [];
  const config = unlistedObserverConfig({
    path: "/zoo.cfg",
    readFile: (path) =>
      path === "/zoo.cfg" ? ["dataDir=/member", "server.1=a:1:2", ...lines].join("\n") : null,
    dataDir: "/unlisted",
    isKept: false,
    random: new SimRandom(1, "guest"),
    warn: (text) => void warnings.push(text),
    ...options,
  });
  return { ...config, warned: warnings.join("\n") };
}

describe("the client port of an unlisted observer", () => {
  const rows = [
    ["is shut unless asked for", ["clientPort=1", "secureClientPort=2"], {}, null, null, /^$/],
    ["has all addresses if asked", [], { client: at("0.0.0.0") }, at(null), null, /^$/],
    [
      "has the address of the option",
      ["clientPortAddress=c"],
      { client: at("b") },
      at("b"),
      null,
      /^$/,
    ],
    [
      "does not take the address of the file",
      ["clientPort=1", "clientPortAddress=c"],
      { client: bare },
      bare,
      null,
      /^$/,
    ],
    [
      "does not take the address of --set",
      [],
      { client: bare, settings: ["clientPortAddress=c"] },
      bare,
      null,
      /clientPortAddress has no effect on an observer; use --client-port ADDR:PORT/,
    ],
    [
      "stays on loopback if members serve on one address",
      ["server.2=b:1:2;b:3"],
      { client: bare },
      at("127.0.0.1"),
      null,
      /^$/,
    ],
    [
      "has TLS if the members have no other",
      ["secureClientPort=2", "secureClientPortAddress=c"],
      { client: bare },
      null,
      bare,
      /^$/,
    ],
    [
      "has TLS if the user needs it",
      [],
      { client: at("b"), demandsTls: true },
      null,
      at("b"),
      /^$/,
    ],
    [
      "has TLS on loopback with --set secureClientPort",
      ["secureClientPort=2", "secureClientPortAddress=0.0.0.0"],
      { settings: ["secureClientPort=9"] },
      null,
      bare,
      /^$/,
    ],
    [
      "has TLS at the address of --set",
      [],
      { settings: ["secureClientPort=9", "secureClientPortAddress=c"] },
      null,
      at("c"),
      /^$/,
    ],
  ] as const;
  for (const [title, lines, options, client, secureClient, warned] of rows) {
    it(title, () => {
      const config = configOf(lines, options);
      assert.deepEqual([config.client, config.secureClient], [client, secureClient]);
      assert.match(config.warned, warned);
    });
  }

  it("demands the login that the members demand", () => {
    const lines = ["enforce.auth.enabled=true", "enforce.auth.schemes=digest"];
    assert.equal(configOf(lines, { client: bare }).enforceAuthEnabled, true);
  });
});

it("the observer needs the users of a member that demands SASL only for clients of its own", () => {
  const enforced = ["enforce.auth.enabled=true", "enforce.auth.schemes=sasl"];
  for (const lines of [["sessionRequireClientSASLAuth=true"], enforced]) {
    const { requireClientSasl, enforceAuthEnabled } = configOf(lines);
    assert.deepEqual([requireClientSasl, enforceAuthEnabled], [false, false]);
    for (const options of [{ client: bare }, { settings: ["secureClientPort=9"] }]) {
      assert.throws(() => configOf(lines, options), /there are no users/);
    }
  }
});

it("the metrics port of the observer has the address of the option, and the TLS that is set", () => {
  const lines = ["metricsProvider.httpHost=c", "metricsProvider.httpsPort=1"];
  const { prometheus } = configOf(lines, { metrics: bare });
  assert.deepEqual(
    [prometheus?.host, prometheus?.port, prometheus?.tls?.clientAuth],
    ["127.0.0.1", 9, "need"],
  );
  assert.equal(configOf(lines, { metrics: at("b") }).prometheus?.host, "b");
  assert.equal(configOf([], { metrics: at("::") }).prometheus?.host, "");
});

it("the observer uses no file of a member", () => {
  const lines = ["dataLogDir=/logs", "audit.enable=true", "auditlog.file=/audit"];
  const config = configOf(lines, { client: at("b"), settings: ["dataDir=/member"] });
  assert.deepEqual(
    [config.dataDir, config.dataLogDir, config.auditFile, config.configPath],
    ["/unlisted", "/unlisted", null, null],
  );
  assert.match(config.warned, /dataDir has no effect on an observer; use --data-dir/);
});

it("the observer with clients refuses or reports a mistyped key for logins in the member's file", () => {
  const [near, far] = [["enforce.auth.enable=true"], ["enforce.auth.on=true"]];
  assert.throws(() => configOf(near, { client: at("a") }), /misspelt enforce\.auth\.enabled/);
  assert.match(configOf(far, { client: at("a") }).warned, /enforce\.auth\.on\b/);
  assert.equal(configOf([...near, ...far]).warned, "");
});

it("the observer reports an unknown key of --set, and ignores an id that it is given", () => {
  const config = configOf([], { settings: ["sslQuorom=true"], env: { ZKPEER_MYID: "1" } });
  assert.match(config.warned, /sslQuorom.*sslQuorum/);
  assert.match(String(config.sid), /^9\d{18}$/);
});
