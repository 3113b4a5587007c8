// A name with an address for each member: the order of the attempts, and real connections.

import assert from "node:assert/strict";
import { createServer } from "node:net";
import { describe, it } from "node:test";
import { Rotation } from "../../lib/client/rotation.ts";
import { ScriptedServer } from "../../lib/tools/conform/client/server.ts";
import { Names } from "../../lib/host/net/names.ts";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { openSession } from "../../lib/tools/remote/remote.ts";
import { sameMember } from "../../lib/tools/remote/turns.ts";
import { askMember } from "../../lib/tools/remote/words.ts";
import { hostRemote } from "../../lib/host/wiring/connect.ts";
import { Door } from "../support/servers/doors.ts";
import { loopback } from "../support/servers/mixed_ensemble.ts";

describe("the attempts of a client", () => {
  const firsts = (rotation, count, addressesAt) =>
    Array.from({ length: count }, (_, attempt) => {
      const { server, order } = rotation.at(attempt);
      return `${server.host} ${order(addressesAt(attempt))[0]}`;
    });

  it("begin with each address of each name in turn", () => {
    const rotation = new Rotation([{ host: "a" }, { host: "b" }]);
    assert.deepEqual(firsts(rotation, 5, () => ["1", "2"]), ["a 1", "b 1", "a 2", "b 2", "a 1"]);
    assert.deepEqual([rotation.size, rotation.round], [4, 4]);
  });

  it("make a round as long as the name with the most addresses needs", () => {
    const rotation = new Rotation([{ host: "a" }, { host: "b" }]);
    assert.deepEqual(rotation.at(0).order(["::2", "2", "::1", "1"]), ["::1", "::2", "1", "2"]);
    assert.deepEqual([rotation.size, rotation.round], [5, 8]);
  });

  it("reach each address although the name server rotates them", () => {
    const rotating = (attempt) => attempt % 2 === 0 ? ["1", "2"] : ["2", "1"];
    assert.deepEqual(firsts(new Rotation([{ host: "a" }]), 2, rotating), ["a 1", "a 2"]);
  });

  it("begin anywhere in the family that the system prefers", () => {
    const rotation = new Rotation([{ host: "a" }], (count) => count - 1);
    assert.deepEqual(firsts(rotation, 3, () => ["::1", "1", "::2"]), ["a ::2", "a 1", "a ::1"]);
  });
});

/** The name leads first to a member without a quorum, and then to one that serves. */
async function withName(work) {
  const [looking, serving] = (await Promise.all([loopback(), loopback()])).sort();
  const host = hostRemote();
  const server = new ScriptedServer(host, "3.9.6", () => {});
  const target = await server.listen();
  const gate = { target: () => target, passesIn: () => true, passesOut: () => true };
  const door = await Door.open(serving, gate);
  const alone = createServer((socket) => {
    socket.on("error", () => socket.destroy());
    socket.once(
      "data",
      (bytes) =>
        socket.end(`${bytes}` === "srvr" ? NOT_SERVING : `${bytes}` === "ruok" ? "alone" : ""),
    );
  });
  await new Promise((done) => alone.listen(door.port, looking, done));
  const resolve = (_, answer) => queueMicrotask(() => answer([looking, serving]));
  const network = new HostNetwork(
    null,
    undefined,
    new Names({ bySystem: resolve, byServer: resolve }),
  );
  try {
    await work(
      { ...host, network, plainNetwork: network },
      { host: "zk.test", port: door.port },
      door,
    );
  } finally {
    alone.close();
    server.stop();
    await door.close();
  }
}

const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";
const skip = await loopback() === "127.0.0.1" && "this system has only one loopback address";

describe("a name whose first address has no quorum", { skip }, () => {
  it("gives a session", () =>
    withName(async (remote, at) => {
      const zk = await openSession(remote, { ...sameMember(at), connectWithinMs: 20_000 });
      zk.abandon();
    }));

  it("answers all words by the member that serves, or says that nobody serves", () =>
    withName(async (remote, client, door) => {
      const ask = () => askMember(remote, { sid: 1n, client, admin: null }, "srvr", 60_000);
      assert.match(await ask(), /^Zookeeper version/);
      const other = await askMember(remote, { sid: 1n, client, admin: null }, "ruok", 60_000);
      assert.equal(other, "imok");
      await door.close();
      assert.equal((await ask()).state, "looking");
    }));
});
