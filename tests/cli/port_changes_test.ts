// What a rehearsal says of each port that differs from the running server's, and that its advice
// removes the difference. No port is opened.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { portChanges } from "../../lib/cli/serve/port_changes.ts";
import { loadConfig } from "../../lib/server/config/config.ts";

const [HERE, THERE, ALL] = ["127.0.0.1", "127.0.0.2", ""];
const ALONE = { clientPort: 2181, clientPortAddress: HERE, "admin.enableServer": false };
const MEMBER = {
  ...{ ...ALONE, initLimit: 5, syncLimit: 5 },
  ...{ "server.1": `${HERE}:2888:3888`, "server.2": `${HERE}:2889:3889` },
};
const ADMIN = { "admin.enableServer": true, "admin.serverAddress": HERE };
const METRICS = {
  "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
  "metricsProvider.httpHost": HERE,
};

/** `running` has the host of each port. Unless it says otherwise, the client port is the same. */
async function changesOf(settings, running) {
  const lines = Object.entries({ dataDir: "/data", ...settings }).map((pair) => pair.join("="));
  const files = { cfg: lines.join("\n"), "/data/myid": "1" };
  const { config } = loadConfig({ path: "cfg", readFile: (path) => files[path] ?? null, env: {} });
  const listeners = Object.entries({ 2181: HERE, ...running })
    .map(([port, host]) => ({ host, port: Number(port) }));
  return (await portChanges(config, listeners, []))
    .map(([what, consequence, weight]) => `${weight}: ${what}: ${consequence}`);
}

describe("a rehearsal compares the ports", () => {
  const ROWS = {
    "a follower, which does not listen on its quorum port": [MEMBER, { 3888: HERE }],
    "a port that the system chooses for both": [
      { ...ALONE, ...ADMIN, "admin.serverPort": 0 },
      { 65000: HERE },
    ],
    "an AdminServer that only zkpeer has": [
      { ...ALONE, ...ADMIN },
      {},
      /^opens: 127.0.0.1:8080, the AdminServer: .* no such port; set admin.enableServer=false$/,
    ],
    "an AdminServer that only the running server has": [
      { ...ALONE, "admin.serverAddress": HERE },
      { 8080: HERE },
      /^setting: 127.0.0.1:8080, the AdminServer: set admin.enableServer=true$/,
    ],
    "ports that no key names": [
      ALONE,
      { 999: HERE, 65000: HERE },
      /^setting: 127.0.0.1:999: no key names this port/,
      /^routine: 127.0.0.1:65000: the system chose this port/,
    ],
    "metrics that may have moved": [
      { ...ALONE, ...METRICS },
      { 999: HERE },
      /^opens: 127.0.0.1:7000, the metrics: .* remove \S+className, or set metricsProvider.httpPort if/,
      /^setting: 127.0.0.1:999: /,
    ],
    "a client port on fewer addresses": [
      ALONE,
      { 2181: ALL },
      /^setting: port 2181 on all .*, the client port: .* only 127.0.0.1:2181; set clientPortAddress=0.0.0.0$/,
    ],
    "a client port on more addresses": [
      { ...ALONE, clientPortAddress: "0.0.0.0" },
      {},
      /^opens: port 2181 on all .*, the client port: .* only 127.0.0.1:2181; set clientPortAddress=127.0.0.1$/,
    ],
    "a client port in the member's line": [
      { ...MEMBER, "server.1": `${HERE}:2888:3888;${HERE}:2181` },
      { 2181: ALL, 3888: HERE },
      /^setting: .* the client port: .*; write 0.0.0.0 before this port in server.1$/,
    ],
    "an election port on fewer addresses": [
      MEMBER,
      { 3888: ALL },
      /^setting: port 3888 on all .*, the election port: .*; set quorumListenOnAllIPs=true$/,
    ],
    "an election port on more addresses": [
      { ...MEMBER, quorumListenOnAllIPs: true },
      { 3888: HERE },
      /^opens: port 3888 on all .*, the election port: .*; set quorumListenOnAllIPs=false$/,
    ],
    "an election port on another address": [
      MEMBER,
      { 3888: THERE },
      /^opens: 127.0.0.1:3888, the election port: .*; write 127.0.0.2 in server.1$/,
      /^setting: 127.0.0.2:3888, the election port: .*; write 127.0.0.2 in server.1$/,
    ],
    "an election port that only zkpeer has": [
      MEMBER,
      {},
      /^opens: 127.0.0.1:3888, the election port: .* no such port; compare server.1 with/,
    ],
  };
  for (const [name, [settings, running, ...expected]] of Object.entries(ROWS)) {
    it(name, async () => {
      const changes = await changesOf(settings, running);
      assert.equal(changes.length, expected.length, changes.join("\n"));
      changes.forEach((change, i) => assert.match(change, expected[i]));
      const [, key, value] = /set (\S+)=(\S+)$/.exec(changes[0] ?? "") ?? [];
      if (key) assert.deepEqual(await changesOf({ ...settings, [key]: value }, running), []);
    });
  }
});
