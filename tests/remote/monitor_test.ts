// What a look says about members whose address it cannot tell.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { HostClock } from "../../lib/host/clock.ts";
import { HostRandom } from "../../lib/host/random.ts";
import { Monitor } from "../../lib/tools/remote/monitor.ts";
import { findTarget } from "../../lib/tools/remote/target.ts";

const network = {
  dial(_to, _within, done) {
    queueMicrotask(() => done(new Fault("LINK", "connection refused")));
    return { close() {} };
  },
};
const remote = {
  network,
  plainNetwork: network,
  newClock: () => new HostClock(),
  random: new HostRandom(),
};
const SRVR = "Zookeeper version: 3.9.5-x\nLatency min/avg/max: 0/0/0\nConnections: 1\n" +
  "Outstanding: 0\nZxid: 0x100000001\nNode count: 5\n";
const MEMBERS = [1, 2, 3].map((sid) => `server.${sid}=h:288${sid}:388${sid}:participant\n`);

/** Three Java members on one host. Only the one at port 1 answers `conf` in time. */
function answer({ port }, word) {
  const mode = port === 1 ? "leader" : "follower";
  if (word === "srvr") return `${SRVR}Mode: ${mode}\n`;
  if (word !== "conf" || port !== 1) return { state: "slow", why: "no answer in time" };
  return `serverId=1\nmembership: \n${MEMBERS.join("")}version=0\n`;
}

async function reasons(servers) {
  const ask = (_remote, { client }, word) => Promise.resolve(answer(client, word));
  const monitor = new Monitor(findTarget(servers, remote, () => null), { ask, within: 100 });
  const { members } = await monitor.look();
  return members.filter(({ address }) => address === null).map(({ facts }) => facts.why);
}

it("a look blames the configuration for a member that no given address can be", async () => {
  assert.deepEqual(await reasons("h:1"), Array(2).fill("its server.N line names no client port"));
});

it("a look says so when the address of a member leads to a server with another id", async () => {
  const lines = [1, 2, 3].map((sid) => `server.${sid}=h${sid}:2888:3888;2181\n`).join("");
  const ask = (_remote, { client: { host } }, word) =>
    Promise.resolve(
      word === "srvr"
        ? `${SRVR}Mode: ${host === "h3" ? "leader" : "follower"}\n`
        : `serverId=${host === "h3" ? 3 : 1}\nmembership: \n${lines}version=0\n`,
    );
  const { members } = await new Monitor(findTarget("h3", remote, () => null), { ask }).look();
  assert.equal(members[1].facts.why, "the server at its address, h2:2181, has the id 1");
});

it("a look names the given addresses that serve without telling their id", async () => {
  const why = "it may be at h:2 or h:3, where the server did not tell its id";
  assert.deepEqual(await reasons("h:1,h:2,h:3"), [why, why]);
});

it("a look finds a member at the address that only another member's lines name", async () => {
  const linesWith = (host) =>
    ["h1", "h2", host].map((one, i) => `server.${i + 1}=${one}:2888:3888;2181\n`).join("");
  const sids = { h1: 1, h2: 2, moved: 3 };
  const answerOf = (host, word) =>
    !(host in sids)
      ? { state: "unreachable", why: "connection refused" }
      : word === "srvr"
      ? `${SRVR}Mode: ${host === "h1" ? "leader" : "follower"}\n`
      : `serverId=${sids[host]}\nmembership: \n${
        linesWith(host === "h1" ? "h3" : "moved")
      }version=0\n`;
  const ask = (_remote, { client: { host } }, word) => Promise.resolve(answerOf(host, word));
  const { members } = await new Monitor(findTarget("h1", remote, () => null), { ask }).look();
  assert.deepEqual(members.map(({ address }) => address), ["h1:2181", "h2:2181", "moved:2181"]);
});
