// Another process takes a port of an ensemble after it was found free, and before its member listens.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { statusOf } from "../../../lib/cli/ensemble/status.ts";
import { freePorts, STARTS_MAX } from "../../../lib/host/net/free_ports.ts";
import { startMembers } from "../../../lib/host/launch/members.ts";
import { startEnsembleOn } from "../../../lib/testbed/embed.ts";
import { connect } from "../../../mod.ts";

/** Chooses ports as zkpeer does. For each of the first choices, it takes the port at one index. */
function neighbour(...indexes) {
  const [servers, choices] = [[], []];
  const take = (port) =>
    new Promise((done) => {
      servers.push(createServer((socket) => socket.destroy()).listen(port, "127.0.0.1", done));
    });
  const choose = async (count, host) => {
    const ports = await freePorts(count, host);
    if (choices.length < indexes.length) await take(ports[indexes[choices.length]]);
    choices.push(ports);
    return ports;
  };
  return { choose, choices, take, [Symbol.dispose]: () => servers.forEach((s) => s.close()) };
}

async function assertServes(address) {
  await using zk = connect(address);
  assert.match(await zk.create(`/${address}`), /^\/127/);
}

for (const members of [1, 3]) {
  for (const [index, kind] of ["quorum", "election", "client"].entries()) {
    it(`an embedded ensemble of ${members} serves although its ${kind} port was taken`, async () => {
      using other = neighbour(3 * (members - 1) + index);
      await using ensemble = await startEnsembleOn(other.choose, { members });
      assert.ok(other.choices.length > 1);
      for (const { connectString } of ensemble.members) await assertServes(connectString);
    });
  }
}

it("an embedded ensemble gives up when a port is taken at every start", async () => {
  using other = neighbour(...Array(STARTS_MAX + 1).fill(0));
  await assert.rejects(startEnsembleOn(other.choose, {}), { code: "PORT_IN_USE" });
  assert.equal(other.choices.length, STARTS_MAX);
});

it("an embedded ensemble does not start again for a port of the caller", async () => {
  using other = neighbour();
  const [port] = await freePorts(1, "127.0.0.1");
  await other.take(port);
  const options = { members: 1, settings: [`clientPort=${port}`] };
  await assert.rejects(startEnsembleOn(other.choose, options), /set clientPort to another/);
  assert.equal(other.choices.length, 1);
});

it("members in processes do not start again if a setting names a port", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-taken-ports-"));
  using other = neighbour();
  const [port] = await freePorts(1, "127.0.0.1");
  await other.take(port);
  const settings = [`clientPort=${port}`];
  const plan = { count: 1, javaCount: 0, javaVersion: "", dir, basePort: 0, settings };
  const [{ child }] = await startMembers(plan, () => Promise.resolve(false), other.choose);
  await child.stop();
  rmSync(dir, { recursive: true });
  assert.equal(other.choices.length, 1);
});

it("members in processes serve although a client, quorum and election port were taken", async () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-taken-ports-"));
  using other = neighbour(1, 3, 5);
  const plan = { count: 2, javaCount: 0, javaVersion: "", dir, basePort: 0, settings: [] };
  const serves = async (member) => (await statusOf(member, null)).serving !== null;
  const members = await startMembers(plan, serves, other.choose);
  try {
    assert.equal(other.choices.length, 4);
    for (const { clientPort } of members) await assertServes(`127.0.0.1:${clientPort}`);
  } finally {
    await Promise.all(members.map(({ child }) => child.stop()));
    rmSync(dir, { recursive: true });
  }
});
