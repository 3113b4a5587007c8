// A member that listens where the others cannot reach it gets a warning, and no other member does.
// tests/soak/machine_test.ts tries it with a real /etc/hosts.

import assert from "node:assert/strict";
import { isIP } from "node:net";
import { it } from "node:test";
import { complaintText, loadConfig } from "../../lib/server/config/config.ts";
import { loopbackComplaints } from "../../lib/host/wiring/loopback_check.ts";

/** What a host in a member's line is: only on this machine, on its network, elsewhere, or unknown. */
const HOSTS = {
  debian: ["127.0.1.1", "loopback"],
  six: ["::1", "loopback"],
  "127.0.0.1": ["127.0.0.1", "loopback"],
  "[::1]": ["::1", "loopback"],
  mapped: ["::ffff:127.0.0.2", "loopback"],
  here: ["10.0.0.1", "network"],
  "[fd00::1]": ["fd00::1", "network"],
  "0.0.0.0": ["0.0.0.0", "network"],
  there: ["10.0.0.2", "elsewhere"],
  "[fd00::2]": ["fd00::2", "elsewhere"],
  "10.127.0.1": ["10.127.0.1", "elsewhere"],
  missing: [null, "unknown"],
};

const MACHINE = {
  addressOf: (host) => Promise.resolve(isIP(host) === 0 ? HOSTS[host][0] : host),
  addresses: () => ["127.0.0.1", "::1", "10.0.0.1", "fd00:0::1"],
};

async function warningOf(lines, myid = "1") {
  const text = ["dataDir=/data", "initLimit=5", "syncLimit=2", ...lines].join("\n");
  const result = loadConfig({
    path: "cfg",
    readFile: (path) => path === "cfg" ? text : null,
    myid,
  });
  assert.ok(result.ok, JSON.stringify(result.complaints));
  return (await loopbackComplaints(result.config, MACHINE)).map(complaintText).join("\n");
}

const linesOf = (...hosts) => hosts.map((host, at) => `server.${at + 1}=${host}:288${at}:388${at}`);

it("a member is warned exactly if it is on loopback and another one is elsewhere", async () => {
  const hosts = Object.keys(HOSTS);
  for (const own of hosts) {
    for (const second of hosts) {
      for (const third of hosts) {
        const [mine, ...others] = [own, second, third].map((host) => HOSTS[host][1]);
        const lines = linesOf(own, second, third);
        const isCutOff = mine === "loopback" && others.includes("elsewhere");
        assert.equal(await warningOf(lines) !== "", isCutOff, `${lines}`);
        if (isCutOff) assert.equal(await warningOf([...lines, "quorumListenOnAllIPs=true"]), "");
      }
    }
  }
});

it("the warning names the name, the address, the members and the remedies", async () => {
  assert.match(
    await warningOf(linesOf("debian", "here", "there")),
    /^warning: server.3 cannot reach server.1: .* debian .* 127.0.1.1 .*\/etc\/hosts.*quorumListenOnAllIPs/,
  );
  assert.doesNotMatch(await warningOf(linesOf("[::1]", "there", "there")), /hosts|name/);
});

it("one address on the network is enough for a member with several", async () => {
  const lines = ["multiAddress.enabled=true", ...linesOf("debian", "there", "there").slice(1)];
  assert.equal(await warningOf([...lines, "server.1=debian:1:2|here:1:2"]), "");
  assert.match(await warningOf([...lines, "server.1=debian:1:2|six:1:2"]), /cannot reach/);
});

it("an observer is warned only if a voter has to connect to it", async () => {
  const voters = ["peerType=observer", "server.2=there:1:2", "server.3=there:3:4"];
  assert.match(await warningOf([...voters, "server.1=debian:1:2:observer"]), /cannot reach/);
  assert.equal(await warningOf([...voters, "server.4=debian:1:2:observer"], "4"), "");
});
