// A misspelt setting that was meant to keep somebody out stops the start. No other unknown key does.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { startServer } from "../../mod.ts";
import { runHere } from "../support/fakes/io.ts";

function load(lines, more = {}) {
  const text = ["dataDir=/data", "clientPort=2181", ...lines].join("\n");
  const readFile = (path) => path === "zoo.cfg" ? text : null;
  return loadConfig({ path: "zoo.cfg", readFile, servesClients: true, ...more });
}

const SOURCES = {
  "zoo.cfg": (name, value) => load([`${name}=${value}`]),
  "--set": (name, value) => load([], { overrides: [`${name}=${value}`] }),
  "a flag": (name, value) => load([], { env: { JVMFLAGS: `-Dzookeeper.${name}=${value}` } }),
  "a variable": (name, value) =>
    load([], { env: { [`ZKPEER_${name.toUpperCase().replaceAll(".", "_")}_`]: value } }),
};

const GUARDS = [
  ["sessionRequireClientSASLAuth", "true"],
  ["enforce.auth.enabled", "true"],
  ["sslQuorum", "true"],
  ["quorum.auth.serverRequireSasl", "true"],
  ["admin.enableServer", "false"],
  ["admin.serverAddress", "127.0.0.1"],
  ["audit.enable", "true"],
];

/** The name in capitals, and with each of its letters left out, doubled or replaced. */
const slipsOf = (name) => [
  name.toUpperCase(),
  ...[...name].flatMap((letter, at) =>
    ["", letter + letter, "x"].map((slip) => name.slice(0, at) + slip + name.slice(at + 1))
  ),
];

describe("a misspelt setting", () => {
  for (const [key, value] of GUARDS) {
    for (const [source, loadWith] of Object.entries(SOURCES)) {
      it(`of ${key} in ${source} gives one error, which names the key`, () => {
        for (const name of slipsOf(key)) {
          const result = loadWith(name, value);
          assert.equal(result.exitCode, 2, name);
          const texts = result.complaints.map(complaintText);
          assert.equal(texts.length, 1, texts.join("\n"));
          assert.ok(texts[0].includes(`looks like a misspelt ${key}; remove it`), texts[0]);
        }
      });
    }
  }

  it("stops a start and an embedded server, but no tool", async () => {
    const line = "enforce.auth.enable=true";
    const { code, err } = await runHere(["serve", "--set", line, "--check-config"]);
    assert.match(`${code} ${err}`, /^2 error: .*misspelt enforce\.auth\.enabled/);
    await assert.rejects(startServer({ settings: [line] }), /misspelt/);
    assert.ok(load([line], { servesClients: false }).ok);
  });

  for (
    const [what, ...lines] of [
      ["would open the server", "sslQuorom=false", "admin.enableServr=true", "skipAcl=yes"],
      ["stands beside the right one", "audit.enabled=true", "audit.enable=true"],
      ["has no value", "admin.serverAdress="],
      ["does not concern security", "tickTme=1000", "forceSinc=yes"],
      ["is Kafka's key", "ssl.client.enable=true", "ssl.keystore.location=/a", "set.acl=true"],
      ["is that of old guides", "requireClientAuthScheme=sasl", "jaasLoginRenew=3600000"],
      ["may be a key of a newer Java", "quorum.auth.observerRequireSasl=true", "ssl.pinned=true"],
    ]
  ) {
    it(`only warns if it ${what}`, () => {
      const result = load(lines);
      assert.ok(result.ok, result.complaints?.map(complaintText).join("\n"));
      assert.match(result.warnings.map(complaintText).join(), /unknown key/);
    });
  }
});
