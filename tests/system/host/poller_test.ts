// The loop of a member on epoll: what it runs itself, when it lets the runtime run, and how it hears
// of a flush. On other runtimes the same must hold for the runtime's own loop.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect, createServer } from "node:net";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { HostClock } from "../../../lib/host/clock.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { callsOffTheLoop } from "../../../lib/host/disk/file_thread.ts";
import { call, runLater } from "../../../lib/host/disk/steps.ts";
import { afterEvent, loopWork, soon } from "../../../lib/host/loop_work.ts";
import { loadPoller, mayHaveEpoll, nativeCallsBound } from "../../../lib/host/net/epoll/load.ts";
import { HostHttp } from "../../../lib/host/net/http.ts";
import { Names } from "../../../lib/host/net/names.ts";
import { flagSignals, maySignalWait } from "../../../lib/host/net/epoll/signal_flag.ts";
import { LinkStream } from "../../../lib/host/net/link_stream.ts";
import { RevocationProofs } from "../../../lib/host/tls/revocation_proofs.ts";
import { diskContract } from "../../support/contracts/disk.ts";
import { Seeded } from "../../support/generate.ts";
import { TRANSPORTS } from "../../support/transports.ts";
import { eventually, until } from "../../support/until.ts";

loadPoller({ hearsDisk: true });
await nativeCallsBound();
const network = (TRANSPORTS.epoll ?? TRANSPORTS["node:net"])();
const calls = callsOffTheLoop();
const HOST = "127.0.0.1";

/** Two links that pass a byte back and forth until the test ends, so that events never stop. */
async function busyLinks(t) {
  const [links, seen] = [[], { rounds: 0 }];
  const echo = (link) => {
    links.push(link);
    const bytes = (chunk) => {
      seen.rounds += 1;
      link.write(chunk);
    };
    link.attach({ bytes, drained() {}, closed() {} });
    return link;
  };
  let listener;
  const at = await new Promise((done) =>
    listener = network.listen({ host: HOST, port: 0 }, echo, done)
  );
  echo(await new Promise((done) => network.dial(at, 10_000, done))).write(Uint8Array.of(1));
  t.after(() => [listener.close(), ...links.map((link) => link.destroy())]);
  await until(() => seen.rounds > 100);
  return seen;
}

/** A task that always asks for the next one. */
function endlessTasks(t) {
  let isOver = false;
  const again = () => isOver || soon(again);
  t.after(() => isOver = true);
  again();
}

describe("while events and tasks never stop", () => {
  it("the runtime's timers, signals and sockets are served", async (t) => {
    const seen = await busyLinks(t);
    endlessTasks(t);
    await wait(1);
    const signalled = once(process, "SIGWINCH");
    process.kill(process.pid, "SIGWINCH");
    await signalled;
    const server = createServer((socket) => socket.end("page")).listen(0, HOST);
    t.after(() => server.close());
    await once(server, "listening");
    const [page] = await once(connect(server.address().port, HOST), "data");
    assert.equal(`${page}`, "page");
    const { rounds } = seen;
    await until(() => seen.rounds > rounds);
  });

  // A timer that is due rings once each time that the runtime gets its loop back, so it counts those.
  const SOON_DONE = {
    "a page": async (t) => {
      const page = (exchange) => (exchange.answer(200, {}), exchange.end());
      const at = await new Promise((done) => {
        const listener = new HostHttp(network).listen({ host: HOST, port: 0 }, page, done, {
          idleMs: 0,
        });
        t.after(() => listener.close());
      });
      return () =>
        new Promise((bytes) =>
          network.dial(at, 10_000, (link) => {
            t.after(() => link.destroy());
            link.attach({ bytes, drained() {}, closed() {} });
            link.write(new TextEncoder().encode("GET / HTTP/1.0\r\n\r\n"));
          })
        );
    },
    // Deno finds a signal at once if it comes right after the one before.
    "a signal": () => async () => {
      await wait(1);
      process.kill(process.pid, "SIGWINCH");
      return once(process, "SIGWINCH");
    },
    "the look-up of a name": () => () =>
      new Promise((done) => new Names().addressesOf("localhost", done)),
    "a list of revoked certificates": async (t) => {
      const server = createServer((socket) => socket.end("HTTP/1.0 404 No\r\n\r\n").resume())
        .listen(0, HOST);
      t.after(() => server.close());
      await once(server, "listening");
      const url = `http://${HOST}:${server.address().port}/`;
      return () => new Promise((done) => new RevocationProofs().fetch([url], done));
    },
  };
  for (const [what, prepare] of Object.entries(SOON_DONE)) {
    it(`${what} waits for the runtime's loop only a few times`, async (t) => {
      await busyLinks(t);
      endlessTasks(t);
      const ask = await prepare(t);
      const ignore = () => {};
      process.on("SIGWINCH", ignore);
      let holds = 0;
      const timer = setInterval(() => holds += 1, 15);
      t.after(() => (clearInterval(timer), process.off("SIGWINCH", ignore)));
      const waits = [];
      for (let round = 0; round < 9; round++) {
        const before = holds;
        await ask();
        waits.push(holds - before);
      }
      // Other threads do a part of the work, and a busy machine may delay some of them.
      assert.ok(waits.toSorted((a, b) => a - b)[4] <= 3, `${waits}`);
    });
  }

  it("alarms ring once, never early, and not after they were cleared", async (t) => {
    await busyLinks(t);
    const [dice, rung] = [new Seeded(1), []];
    const alarms = Array.from({ length: 60 }, (_, i) => {
      const [clock, due] = [new HostClock(), performance.now() + dice.below(50)];
      clock.wakeAt(due - 20, () => rung.push("a replaced alarm"));
      clock.wakeAt(due, () => rung.push(performance.now() >= due ? i : "an early alarm"));
      return clock;
    });
    for (const clock of alarms.slice(40)) clock.wakeAt(null, () => {});
    await until(() => rung.length >= 40);
    await new Promise((done) => new HostClock().wakeAt(performance.now() + 60, done));
    assert.deepEqual(rung.sort((a, b) => a - b), [...Array(40).keys()]);
  });

  it("what follows an event comes before the next task, and what follows a task too", async (t) => {
    await busyLinks(t);
    const order = [];
    const follow = (name) => afterEvent(() => afterEvent(() => order.push(name)));
    new HostClock().wakeAt(0, () => {
      soon(() => {
        order.push("task");
        soon(() => order.push("next task"));
        follow("after the task");
      });
      follow("after the event");
    });
    await until(() => order.length === 4);
    assert.deepEqual(order, ["after the event", "task", "after the task", "next task"]);
  });

  it("while a stream is open, a task comes after all microtasks of the event before it", async (t) => {
    await busyLinks(t);
    const place = { host: HOST, port: 1 };
    const stream = new LinkStream({ remote: place, local: place, attach() {}, destroy() {} });
    t.after(() => stream.destroy());
    const order = [];
    new HostClock().wakeAt(0, () => {
      soon(() => order.push("task"));
      queueMicrotask(() => queueMicrotask(() => queueMicrotask(() => order.push("microtask"))));
    });
    await until(() => order.length === 2);
    assert.deepEqual(order, ["microtask", "task"]);
    const open = loopWork.streams;
    await once(stream.destroy(), "close");
    assert.equal(loopWork.streams, open - 1);
  });
});

diskContract("host disk of a member whose thread rings", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-ring-"));
  const close = () => rmSync(dir, { recursive: true, force: true });
  return { disk: new HostDisk({ calls }), dir, until, close };
});

describe("the short flush of a member", { skip: process.platform !== "linux" }, () => {
  // Linux refuses to flush the null device, so the error shows that the call has reached the system.
  it("reaches the system, and on epoll needs no message to get there", async () => {
    const handle = await runLater(call("open", devNull, "w"), calls);
    // A flush that a busy machine has made slow sends the next one as a message.
    await eventually(async () => {
      const flushed = runLater(call("write", handle, Uint8Array.of(1), 0, true), calls);
      const isQuick = loopWork.awaited === 0;
      await assert.rejects(flushed, { code: "EINVAL" });
      return isQuick === mayHaveEpoll();
    });
    await runLater(call("close", handle), calls);
  });

  it("is told only when its bytes are in the file, also among other calls", async (t) => {
    const dir = mkdtempSync("/dev/shm/zkpeer-ring-"); // slow flushes would all go as messages
    t.after(() => rmSync(dir, { recursive: true }));
    const [path, dice] = [join(dir, "log"), new Seeded(2)];
    const handle = await runLater(call("open", path, "w"), calls);
    for (let round = 0, at = 0; round < 100; round++) {
      const bytes = dice.bytes(1 + dice.below(dice.pick([100, 40_000])));
      const other = () => dice.below(4) === 0 && runLater(call("stat", path), calls);
      const written = () =>
        runLater(call("write", handle, bytes, at, true), calls)
          .then(() => assert.ok(readFileSync(path).subarray(at).equals(bytes)));
      await Promise.all([other(), written(), other()]);
      at += bytes.length;
    }
    await runLater(call("close", handle), calls);
  });
});

// This comes last, because the thread stays.
if (mayHaveEpoll()) {
  it("a thread's flag brings a signal to a poller that holds the loop for long", async (t) => {
    assert.equal(maySignalWait(), true);
    flagSignals(["SIGWINCH"]);
    await until(() => !maySignalWait());
    await busyLinks(t);
    endlessTasks(t);
    let holds = 0;
    const timer = setInterval(() => holds += 1, 15);
    t.after(() => clearInterval(timer));
    const waits = [];
    for (let round = 0; round < 5; round++) {
      await wait(1);
      const [before, signalled] = [holds, once(process, "SIGWINCH")];
      process.kill(process.pid, "SIGWINCH");
      await signalled;
      waits.push(holds - before);
    }
    assert.ok(waits.toSorted((a, b) => a - b)[2] <= 3, `${waits}`);
    await until(() => !maySignalWait());
  });
}
