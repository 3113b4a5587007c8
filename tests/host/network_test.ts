// The network contract on real sockets. The simulator's network runs the same suite.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers";
import { setTimeout as wait } from "node:timers/promises";
import { HostHttp } from "../../lib/host/http.ts";
import { HostNetwork, probePort } from "../../lib/host/network.ts";
import { networkContract } from "../support/contracts/network.ts";
import { until } from "../support/until.ts";

networkContract("host network", () => ({
  network: new HostNetwork(),
  host: "127.0.0.1",
  name: "localhost",
  unknownName: "no-such-host.invalid",
  until,
  close: () => {},
}));

describe("an address that this machine does not have", () => {
  const at = { host: "192.0.2.77", port: 0 }; // for documentation only
  const ways = {
    "by the check before the start": (done) => probePort(at, done),
    "by a listener": (done) => new HostNetwork().listen(at, () => {}, done),
    "by a web server": (done) => new HostHttp().listen(at, () => {}, done, { idleMs: 1000 }),
  };
  for (const [way, listen] of Object.entries(ways)) {
    it(`is reported as such ${way}`, async () => {
      const fault = await new Promise(listen);
      assert.match(fault.message, /this machine does not have the address/);
    });
  }
});

describe("a link whose other side exits", () => {
  for (const [how, unread, code] of [["an end", 0], ["a reset", 1, "ECONNRESET"]]) {
    it(`reports ${how}`, async (t) => {
      const closed = [];
      const accepted = (link) =>
        link.attach({
          bytes: () => link.write(new Uint8Array(1 + unread).fill(65)),
          drained() {},
          closed: (fault) => closed.push(fault?.cause.code),
        });
      const { host, port } = await new Promise((done) => {
        const listener = new HostNetwork().listen({ host: "127.0.0.1", port: 0 }, accepted, done);
        t.after(() => listener.close());
      });
      // It sends a byte, reads one and exits. If one is unread, the system resets the connection.
      const script = `{ echo >&0; read -n 1; } <> /dev/tcp/${host}/${port}`;
      const far = spawn("bash", ["-c", script], { stdio: "ignore" });
      await until(() => closed.length > 0 && far.exitCode !== null);
      assert.deepEqual(closed, [code]);
    });
  }
});

it("a link that always has more to read lets other events run", async (t) => {
  const SIZE = 16 << 20;
  const pause = new Int32Array(new SharedArrayBuffer(4));
  let [total, inTurn, most] = [0, 0, 0];
  const bytes = ({ length }) => {
    if (inTurn === 0) setImmediate(() => inTurn = 0);
    total += length;
    inTurn += length;
    most = Math.max(most, inTurn);
    Atomics.wait(pause, 0, 0, 1); // the sender is faster than this handler
  };
  const { host, port } = await new Promise((done) => {
    const accepted = (link) => link.attach({ bytes, drained() {}, closed() {} });
    const listener = new HostNetwork().listen({ host: "127.0.0.1", port: 0 }, accepted, done);
    t.after(() => listener.close());
  });
  const script = `head -c ${SIZE} /dev/zero > /dev/tcp/${host}/${port}`;
  const far = spawn("bash", ["-c", script], { stdio: "ignore" });
  await until(() => total === SIZE && far.exitCode !== null);
  assert.ok(most <= 1 << 20, `one turn has read ${most} bytes`);
});

describe("a link that has ended", () => {
  let listener;

  it("gives a slow reader everything, as long as it reads", async () => {
    const network = new HostNetwork(null, 1000);
    const bytes = new Uint8Array(24 << 20).fill(7);
    const port = await new Promise((done) =>
      listener = network.listen({ host: "127.0.0.1", port: 0 }, (link) => {
        link.attach({ bytes() {}, drained() {}, closed() {} });
        link.write(bytes);
        link.end();
      }, ({ port }) => done(port))
    );
    const socket = connect(port, "127.0.0.1");
    let size = 0;
    const began = performance.now();
    for await (const chunk of socket) {
      size += chunk.length;
      await wait(6);
    }
    listener.close();
    assert.equal(size, bytes.length);
    assert.ok(performance.now() - began > 1500, "it took longer than the limit");
  });

  for (const more of [0, 1, 3000]) {
    it(`sends a short write that had to wait, and ${more} more after it, in order`, async () => {
      const sent = [];
      const port = await new Promise((done) =>
        listener = new HostNetwork().listen({ host: "127.0.0.1", port: 0 }, (link) => {
          const write = () => {
            sent.push(new Uint8Array(1001).fill(sent.length));
            link.write(sent.at(-1));
          };
          link.attach({ bytes() {}, drained() {}, closed() {} });
          while (link.queued === 0 && sent.length < 100_000) write();
          for (let i = 0; i < more; i++) write();
          link.end();
        }, ({ port }) => done(port))
      );
      const got = [];
      for await (const chunk of connect(port, "127.0.0.1")) got.push(chunk);
      listener.close();
      assert.ok(sent.length < 100_000, "the waiting write counts as queued");
      assert.ok(Buffer.concat(got).equals(Buffer.concat(sent)));
    });
  }

  it("is closed when the other side reads nothing", async () => {
    const network = new HostNetwork(null, 100);
    let closed;
    const isClosed = new Promise((done) => closed = done);
    const port = await new Promise((done) =>
      listener = network.listen({ host: "127.0.0.1", port: 0 }, (link) => {
        link.attach({ bytes() {}, drained() {}, closed });
        link.write(new Uint8Array(24 << 20));
        link.end();
      }, ({ port }) => done(port))
    );
    const socket = connect(port, "127.0.0.1");
    socket.on("error", () => {});
    socket.pause();
    await isClosed;
    socket.destroy();
    listener.close();
  });
});
