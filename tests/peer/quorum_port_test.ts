// A member whose quorum port another program has cannot lead, and knows that before it votes.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { HostClock } from "../../lib/host/clock.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { QuorumPort } from "../../lib/server/peer/quorum_port.ts";
import { freePorts } from "../support/servers/java.ts";
import { until } from "../support/until.ts";

const host = "127.0.0.1";

function portOf() {
  const notes = [];
  const note = (level, _area, text) => notes.push(`${level} ${text}`);
  return { notes, port: new QuorumPort(new HostNetwork(), new HostClock(), note) };
}

const known = (port, at) => new Promise((done) => port.whenKnown(at, done));

describe("the quorum port", () => {
  it("that is free is tried once, and is free for the leader afterwards", async () => {
    const [number] = await freePorts(1);
    const { port, notes } = portOf();
    const at = [{ host, port: number }];
    await known(port, at);
    assert.equal(port.isTaken, false);
    let isSync = false;
    port.whenKnown(at, () => isSync = true);
    assert.ok(isSync);
    const server = createServer();
    await new Promise((done) => server.listen(number, host, done));
    port.forget();
    await known(port, at);
    assert.equal(port.isTaken, true);
    server.close();
    port.stop();
    assert.equal(notes.length, 1);
  });

  it("that passes a self-test does not delay the next election", async () => {
    const [number] = await freePorts(1);
    const { port } = portOf();
    const at = [{ host, port: number }];
    await known(port, at);
    assert.equal(await new Promise((done) => port.test(at, done)), null);
    let isSync = false;
    port.whenKnown(at, () => isSync = true);
    port.stop();
    assert.ok(isSync);
  });

  it("that is taken is tried again until it is free", async () => {
    const [number] = await freePorts(1);
    const server = createServer();
    await new Promise((done) => server.listen(number, host, done));
    const { port, notes } = portOf();
    let calls = 0;
    port.whenKnown([{ host, port: number }], () => calls += 1);
    await until(() => calls === 1, "it is known");
    assert.ok(port.isTaken);
    assert.match(notes[0], /^error this server cannot lead: it cannot open its quorum port/);
    server.close();
    await until(() => calls === 2, "it is free again");
    assert.equal(port.isTaken, false);
    assert.match(notes[1], /^info the quorum port is open/);
  });

  it("that is being tried when the member stops is not tried again", async () => {
    const [number] = await freePorts(1);
    const server = createServer();
    await new Promise((done) => server.listen(number, host, done));
    const at = [{ host, port: number }];
    const { port, notes } = portOf();
    let calls = 0;
    port.whenKnown(at, () => calls += 1);
    port.stop();
    const other = portOf().port;
    await known(other, at); // began later, so the first try is over as well
    other.stop();
    server.close();
    assert.deepEqual([calls, notes], [0, []]);
  });

  it("of a member without an address delays nothing", async () => {
    const { port } = portOf();
    await known(port, []);
    assert.equal(port.isTaken, false);
  });
});
