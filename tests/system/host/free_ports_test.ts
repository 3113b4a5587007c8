// Ports that are chosen before their servers listen.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { FREE_PORTS, freePorts } from "../../../lib/host/net/free_ports.ts";
import { startEnsemble } from "../../../mod.ts";

const HOST = "127.0.0.1";
/** Linux assigns ports from here on; macOS and Windows begin higher. */
const FIRST_ASSIGNED = 32_768;

describe("free ports", () => {
  it("differ between calls, although nobody listens on them yet", async () => {
    const together = await Promise.all([freePorts(3, HOST), freePorts(3, HOST)]);
    assert.equal(new Set([...together.flat(), ...await freePorts(3, HOST)]).size, 9);
  });

  it("leave out a port that is in use", async () => {
    const [last] = await freePorts(1, HOST);
    const taken = FREE_PORTS.first + (last + 1 - FREE_PORTS.first) % FREE_PORTS.count;
    const holder = createServer();
    // An error means that another program holds the port. It is in use either way.
    await new Promise((done) => holder.on("error", done).listen(taken, HOST, done));
    try {
      assert.notDeepEqual(await freePorts(1, HOST), [taken]);
    } finally {
      await new Promise((done) => holder.close(done));
    }
  });

  it("of an embedded ensemble are not among those that the system assigns", async () => {
    const ensemble = await startEnsemble();
    const ports = ensemble.members.map(({ port }) => port);
    await ensemble.stop();
    assert.ok(Math.max(...ports) < FIRST_ASSIGNED, ports.join());
  });
});
