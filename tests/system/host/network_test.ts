// The network contract on real sockets. The simulator's network runs the same suite.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import process from "node:process";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { HostHttp } from "../../../lib/host/net/http.ts";
import { hasIpv6 } from "../../../lib/host/net/listeners.ts";
import { probePort } from "../../../lib/host/net/network.ts";
import { soon } from "../../../lib/host/loop_work.ts";
import { networkContract } from "../../support/contracts/network.ts";
import { lacking } from "../../support/programs.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { TRANSPORTS } from "../../support/transports.ts";
import { eventually, until, within } from "../../support/until.ts";

for (const [transport, newNetwork] of Object.entries(TRANSPORTS)) {
  networkContract(`real sockets on ${transport}`, () => ({
    network: newNetwork(),
    host: "127.0.0.1",
    name: "localhost",
    unknownName: "no-such-host.invalid",
    until,
    close: () => {},
  }));
  describe(`listeners on ${transport}`, () => listeners(transport, newNetwork));
  describe(`links on ${transport}`, () => links(newNetwork));
}

function listeners(transport, newNetwork) {
  const HOST = "127.0.0.1";
  const echo = (link) =>
    link.attach({ bytes: (chunk) => link.write(chunk), drained() {}, closed() {} });
  const listen = (t, at, accepted = echo, options = {}) =>
    new Promise((done) => {
      const listener = newNetwork().listen(at, accepted, (bound) =>
        done({ listener, bound }), options);
      t.after(() =>
        listener.close()
      );
    });
  /** Resolves to the socket if the byte comes back, else to null. */
  const echoed = (t, port, byte = 7, host = HOST) =>
    new Promise((done) => {
      const socket = connect(port, host, () => socket.write(Uint8Array.of(byte)));
      socket.on("data", () => done(socket)).on("error", () => {}).on("close", () => done(null));
      t.after(() => socket.destroy());
    });

  it("a port can be bound again right after its listener was closed", async (t) => {
    let at = { host: HOST, port: 0 };
    for (let i = 0; i < 20; i++) {
      const { listener, bound } = await listen(t, at);
      assert.equal(bound.message, undefined);
      assert.ok(await echoed(t, bound.port));
      at = bound;
      listener.close();
    }
  });

  for (const host of ["", "localhost"]) {
    it(`a listener at "${host}" serves, and knows its clients by plain addresses`, async (t) => {
      const hosts = [];
      const { bound } = await listen(t, { host, port: 0 }, (link) => {
        hosts.push(link.remote.host);
        echo(link);
      });
      assert.ok(await echoed(t, bound.port, 7, host || HOST));
      assert.match(hosts.join(), /^(127\.0\.0\.1|::1)$/);
    });
  }

  for (const host of ["", "::", "::1"]) {
    it(`a listener at "${host}" serves IPv6 if the machine has it`, async (t) => {
      const accepted = [];
      const { bound } = await listen(t, { host, port: 0 }, (link) => accepted.push(link));
      const to = { host: "0:0:0:0:0:0:0:1", port: bound.port ?? 1 };
      const link = await new Promise((done) => newNetwork().dial(to, 10_000, done));
      if (!hasIpv6()) return assert.equal(link.code, "LINK");
      await until(() => accepted.length > 0);
      t.after(() => [link, ...accepted].forEach((one) => one.destroy()));
      assert.deepEqual(accepted[0].local, { host: "::1", port: bound.port });
      assert.deepEqual(accepted[0].remote, link.local);
    });
  }

  it("a listener at an unknown name reports a fault of the name", async (t) => {
    const { bound } = await listen(t, { host: "no-such-host.invalid", port: 0 });
    assert.equal(bound.code, "RESOLVE");
  });

  it("a listener that is closed before it is ready reports nothing, and keeps no port", async (t) => {
    const { listener, bound } = await listen(t, { host: HOST, port: 0 });
    listener.close();
    newNetwork().listen(bound, assert.fail, assert.fail).close();
    await wait(50);
    assert.equal(await probePort(bound), null);
  });

  it("connections that were reset before they were accepted do not trouble it", {
    skip: lacking("python3"),
  }, async (t) => {
    const troubled = (fault) => assert.fail(fault.message);
    const { bound } = await listen(t, { host: HOST, port: 0 }, echo, { troubled });
    const script = `import socket, struct
for i in range(20):
  s = socket.create_connection(("${HOST}", ${bound.port}))
  s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
  s.close()`;
    execFileSync("python3", ["-c", script]); // this process accepts nothing meanwhile
    assert.ok(await echoed(t, bound.port));
  });

  it("a listener without free handles serves old links, and new ones again later", async (t) => {
    const program = fileURLToPath(new URL("./full_listener.ts", import.meta.url));
    const command = zkpeerCommand(undefined, [], undefined, program);
    const child = spawn("sh", ["-c", 'ulimit -n 200 && exec "$@"', "sh", ...command, transport], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => child.kill("SIGKILL"));
    const port = Number(String((await once(child.stdout, "data"))[0]));
    const old = await echoed(t, port, 1);
    const during = Promise.all([1, 2, 3].map(() => echoed(t, port)));
    old.write("x");
    await once(old, "data");
    await within(during, 60_000, () => "the waiting connections to be served or closed");
    // Until the handles are free and the port is bound anew, a new connection may be closed too.
    await within(eventually(() => echoed(t, port)), 60_000, () => "a new connection to be served");
    assert.equal(child.exitCode, null);
  });
}

function links(newNetwork) {
  describe("an address that this machine does not have", () => {
    const at = { host: "192.0.2.77", port: 0 }; // for documentation only
    const ways = {
      "by the check before the start": (done) => probePort(at).then(done),
      "by a listener": (done) => newNetwork().listen(at, () => {}, done),
      "by a web server": (done) => new HostHttp().listen(at, () => {}, done, { idleMs: 1000 }),
    };
    for (const [way, listen] of Object.entries(ways)) {
      it(`is reported as such ${way}`, async () => {
        const fault = await new Promise(listen);
        assert.match(fault.message, /this machine does not have the address/);
      });
    }
  });

  it("a dialled link has TCP's keep-alive only if it asks for it", {
    skip: process.platform !== "linux" && "it reads /proc",
  }, async (t) => {
    const KEEP_ALIVE_TIMER = "02";
    for (const keepAlive of [true, false]) {
      const at = await new Promise((done) => {
        const accepted = (link) => t.after(() => link.destroy());
        const listener = newNetwork().listen({ host: "127.0.0.1", port: 0 }, accepted, done);
        t.after(() => listener.close());
      });
      const link = await new Promise((done) =>
        newNetwork().dial(at, 10_000, done, undefined, { keepAlive })
      );
      t.after(() => link.destroy());
      const port = at.port.toString(16).toUpperCase().padStart(4, "0");
      // The far address, the state "established", the queues, and the kind of timer.
      const row = new RegExp(` 0100007F:${port} 01 \\w+:\\w+ (\\d+):`);
      let timer;
      // The table may skip a row while other sockets come and go.
      await until(() =>
        (timer = row.exec(readFileSync("/proc/net/tcp", "utf8"))?.[1]) !== undefined
      );
      assert.equal(timer === KEEP_ALIVE_TIMER, keepAlive);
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
          const listener = newNetwork().listen({ host: "127.0.0.1", port: 0 }, accepted, done);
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
      if (inTurn === 0) soon(() => inTurn = 0);
      total += length;
      inTurn += length;
      most = Math.max(most, inTurn);
      Atomics.wait(pause, 0, 0, 1); // the sender is faster than this handler
    };
    const { host, port } = await new Promise((done) => {
      const accepted = (link) => link.attach({ bytes, drained() {}, closed() {} });
      const listener = newNetwork().listen({ host: "127.0.0.1", port: 0 }, accepted, done);
      t.after(() => listener.close());
    });
    const script = `head -c ${SIZE} /dev/zero > /dev/tcp/${host}/${port}`;
    const far = spawn("bash", ["-c", script], { stdio: "ignore" });
    await until(() => total === SIZE && far.exitCode !== null);
    assert.ok(most <= 1 << 20, `one turn has read ${most} bytes`);
  });

  /** Accepts `count` links from a network of the same kind. Returns the pairs, the dialler first. */
  async function pairs(t, count) {
    const [network, accepted, dialled] = [newNetwork(), [], []];
    let listener;
    const at = await new Promise((done) => {
      listener = network.listen({ host: "127.0.0.1", port: 0 }, (one) => accepted.push(one), done);
    });
    t.after(() => [...accepted, ...dialled].forEach((link) => link.destroy()));
    for (let i = 0; i < count; i++) {
      dialled.push(await new Promise((done) => network.dial(at, 10_000, done)));
    }
    await until(() => accepted.length === count);
    listener.close();
    return dialled.map((link, i) => [link, accepted[i]]);
  }

  it("each of many busy links gets its share", async (t) => {
    const SIZE = 4 << 20;
    const all = await pairs(t, 24);
    const got = all.map(() => 0);
    let leastAtFirstEnd = null;
    for (const [near] of all) near.write(new Uint8Array(SIZE));
    for (const [i, [, far]] of all.entries()) {
      const bytes = ({ length }) => {
        if ((got[i] += length) === SIZE) leastAtFirstEnd ??= Math.min(...got);
      };
      far.attach({ bytes, drained() {}, closed() {} });
    }
    await until(() => got.every((size) => size === SIZE));
    assert.ok(leastAtFirstEnd >= SIZE / 8, `one link had only ${leastAtFirstEnd} bytes`);
  });

  it("a link that a neighbour's handler destroys or holds hears nothing more", async (t) => {
    for (const stop of [(link) => link.destroy(), (link) => link.hold(true)]) {
      const all = await pairs(t, 8);
      let heard = 0;
      const bytes = () => {
        heard += 1;
        for (const [, far] of all) stop(far);
      };
      for (const [near] of all) near.write(Uint8Array.of(1));
      for (const [, far] of all) far.attach({ bytes, drained() {}, closed: assert.fail });
      await until(() => heard > 0);
      await wait(50);
      assert.equal(heard, 1);
    }
  });

  it("a closed link does not touch the link that gets its handle next", async (t) => {
    const [old] = await pairs(t, 1);
    for (const link of old) link.destroy();
    const got = [];
    const next = (await pairs(t, 2)).flat();
    for (const link of next) {
      link.attach({ bytes: (chunk) => got.push(...chunk), drained() {}, closed: assert.fail });
    }
    for (const link of old) {
      link.write(Uint8Array.of(9));
      link.hold(true);
      link.end();
      link.destroy();
    }
    for (const link of next) link.write(Uint8Array.of(1));
    await until(() => got.length >= 4);
    assert.deepEqual(got, [1, 1, 1, 1]);
  });

  it("a held link whose bytes wait reports a reset, and not from within a call", async (t) => {
    const [[near, far]] = await pairs(t, 1);
    const closed = [];
    near.attach({ bytes() {}, drained() {}, closed: (why) => closed.push(why.cause.code) });
    near.hold(true);
    near.write(new Uint8Array(24 << 20));
    await wait(20);
    far.destroy(); // it has unread bytes, so the system resets the connection
    near.write(Uint8Array.of(1));
    assert.deepEqual(closed, []);
    await until(() => closed.length > 0);
    assert.match(closed.join(), /^(ECONNRESET|EPIPE)$/);
  });

  describe("a link that has ended", () => {
    let listener;

    it("gives a slow reader everything, as long as it reads", async () => {
      const network = newNetwork(1000);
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
          listener = newNetwork().listen({ host: "127.0.0.1", port: 0 }, (link) => {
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

    it("keeps no memory of its writer for the short chunks that had to wait", async () => {
      // Such a chunk may be a small part of a large block. If it is overwritten, no reader sees that.
      const block = new Uint8Array(1000).fill(1);
      let size = 0;
      const port = await new Promise((done) =>
        listener = newNetwork().listen({ host: "127.0.0.1", port: 0 }, (link) => {
          link.attach({ bytes() {}, drained() {}, closed() {} });
          link.write(new Uint8Array(size = 24 << 20).fill(1));
          for (let i = 0; i < 200; i++, size += block.length) link.write(block);
          block.fill(2);
          link.end();
        }, ({ port }) => done(port))
      );
      const got = [];
      for await (const chunk of connect(port, "127.0.0.1")) got.push(chunk);
      listener.close();
      assert.ok(Buffer.concat(got).equals(Buffer.alloc(size, 1)));
    });

    it("is closed when the other side reads nothing", async () => {
      const network = newNetwork(100);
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
}
