// The inner loop on real sockets and files. It exists only on Deno.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { spawn, spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { HostClock } from "../../lib/host/clock.ts";
import { HostDisk } from "../../lib/host/disk.ts";
import { HostHttp } from "../../lib/host/http.ts";
import { openInnerLoop } from "../../lib/host/inner_loop/open.ts";
import { HostNetwork, listenError } from "../../lib/host/network.ts";
import { LINGER } from "../../lib/host/socket_link.ts";
import { diskContract } from "../support/contracts/disk.ts";
import { networkContract } from "../support/contracts/network.ts";
import { mountProblem, onDiskImage } from "../support/servers/small_disk.ts";
import { until } from "../support/until.ts";

const HOST = "127.0.0.1";
/** Such a run ends only when the runtime is needed. */
const ENDLESS = 60_000;

const newLoop = (limits) =>
  openInnerLoop({ runMs: ENDLESS, pauseMs: 0, handles: Infinity, ...limits });

function askForRun(loop) {
  loop.heard();
  loop.expectEvents();
}

/** Calls `work` in a run. Resolves after the run, and fails if nothing has ended it. */
async function inRun(loop, work) {
  const watchdog = new HostClock(loop);
  let isStuck = false;
  watchdog.wakeAt(performance.now() + ENDLESS / 3, () => {
    isStuck = true;
    loop.needRuntime();
  });
  askForRun(loop);
  const hasRun = await new Promise((done) =>
    loop.soon(() => {
      done(loop.blocksRuntime);
      work();
    })
  );
  watchdog.wakeAt(null, () => {});
  assert.deepEqual({ hasRun, isStuck }, { hasRun: true, isStuck: false });
}

const nextTaskIsInRun = (loop) => new Promise((done) => loop.soon(() => done(loop.blocksRuntime)));

/** Like `until`, while runs and the runtime take turns. */
const untilWithRuns = (loop) => (condition) =>
  until(() => {
    askForRun(loop);
    return condition();
  });

function endOf(link, loop) {
  const end = { link, chunks: [], size: 0, inRuns: 0, closed: [], onChunk() {} };
  link.attach({
    bytes(chunk) {
      end.chunks.push(chunk);
      end.size += chunk.length;
      if (loop.blocksRuntime) end.inRuns += 1;
      end.onChunk();
    },
    drained() {},
    closed: (why) => end.closed.push(why),
  });
  return end;
}

/** Both ends of a link. Only the first one belongs to the loop. */
async function pair(t, loop) {
  const ends = [];
  let listener;
  const at = await new Promise((done) => {
    const accepted = (link) => ends.push(endOf(link, loop));
    listener = new HostNetwork(null, LINGER, loop).listen({ host: HOST, port: 0 }, accepted, done);
  });
  const far = await new Promise((done) => new HostNetwork().dial(at, 30_000, done));
  await until(() => ends.length > 0);
  ends.push(endOf(far, loop));
  listener.close();
  t.after(() => ends.forEach(({ link }) => link.destroy()));
  return ends;
}

function newFolder(t) {
  const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-loop-"));
  t.after(() => fs.rmSync(dir, { recursive: true }));
  return dir;
}

function openFile(t, path = join(newFolder(t), "file")) {
  const handle = fs.openSync(path, "w");
  t.after(() => fs.closeSync(handle));
  return handle;
}

function contracts() {
  const loop = newLoop({ runMs: 1 });
  networkContract("host network in the inner loop", () => ({
    network: new HostNetwork(null, LINGER, loop),
    host: HOST,
    name: "localhost",
    unknownName: "no-such-host.invalid",
    until: untilWithRuns(loop),
    close() {},
  }));
  for (const mayWait of [false, true]) {
    diskContract(`host disk in the inner loop, mayWait ${mayWait}`, () => {
      const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-loop-"));
      return {
        disk: new HostDisk({ mayWait, loop }),
        dir,
        until: untilWithRuns(loop),
        close: () => fs.rmSync(dir, { recursive: true, force: true }),
      };
    });
  }
}

function runs() {
  it("keeps the order of tasks, and passes the rest to the runtime", async () => {
    const loop = newLoop();
    const seen = [];
    const task = (name) => () => seen.push(`${name} ${loop.blocksRuntime ? "in" : "after"} it`);
    await inRun(loop, () => {
      loop.soon(task("second"));
      loop.soon(() => {
        loop.soon(task("third"));
        loop.needRuntime();
      });
      loop.afterEvent(task("first"));
    });
    await until(() => seen.length === 3);
    assert.deepEqual(seen, ["first in it", "second in it", "third after it"]);
  });

  it("ends at its limit although tasks keep coming", async () => {
    const loop = newLoop({ runMs: 200 });
    const again = () => loop.blocksRuntime && loop.soon(again);
    await inRun(loop, again);
  });

  it("rings each alarm once, in order and never early", async () => {
    const loop = newLoop();
    const rung = [];
    await inRun(loop, () => {
      const now = performance.now();
      const clocks = [9, 1, 6, 3].map((after) => {
        const clock = new HostClock(loop);
        clock.wakeAt(now + after, () => {
          rung.push([after, loop.blocksRuntime && performance.now() >= now + after]);
          if (after === 9) loop.needRuntime();
        });
        return clock;
      });
      clocks[1].wakeAt(null, () => {});
    });
    await new Promise((done) => setTimeout(done, 10)); // after the timers of those clocks
    assert.deepEqual(rung, [[3, true], [6, true], [9, true]]);
  });

  it("does not follow another before the runtime has read a socket", async (t) => {
    const loop = newLoop({ runMs: 1 });
    const [near, far] = await pair(t, loop);
    await inRun(loop, () => {});
    loop.expectEvents();
    assert.equal(await nextTaskIsInRun(loop), false);
    far.link.write(Uint8Array.of(1));
    await until(() => near.size === 1);
    loop.expectEvents();
    assert.equal(await nextTaskIsInRun(loop), true);
  });

  it("does not begin soon after the runtime was needed", async () => {
    const loop = newLoop({ runMs: 1, pauseMs: ENDLESS });
    loop.needRuntime();
    askForRun(loop);
    assert.equal(await nextTaskIsInRun(loop), false);
  });

  it("does not begin while a socket has no second handle", async (t) => {
    const loop = newLoop({ runMs: 200, handles: 0 });
    const [near, far] = await pair(t, loop);
    askForRun(loop);
    assert.equal(await nextTaskIsInRun(loop), false);
    far.link.write(Uint8Array.of(1));
    far.link.end();
    await until(() => near.closed.length > 0);
    assert.equal(near.size, 1);
    await inRun(loop, () => {});
  });

  const LISTENERS = {
    "TCP": (loop) => new HostNetwork(null, LINGER, loop),
    "HTTP": (loop) => new HostHttp(null, loop),
  };
  for (const [name, portOf] of Object.entries(LISTENERS)) {
    it(`ends for a new ${name} connection, and leaves the port free after a close`, async () => {
      const loop = newLoop();
      let listener;
      const at = await new Promise((done) => {
        const drop = (link) => link.destroy();
        listener = portOf(loop).listen({ host: HOST, port: 0 }, drop, done, { idleMs: 1000 });
      });
      await inRun(loop, () => spawnSync("bash", ["-c", `: > /dev/tcp/${HOST}/${at.port}`]))
        .finally(() => listener.close());
      // The runtime closes its own handle a little later.
      for (let tries = 0; await listenError(at) !== null; tries++) {
        assert.ok(tries < 500, "the port is still in use");
        await new Promise((done) => setTimeout(done, 10));
      }
    });
  }
}

function sockets() {
  it("keeps the order of bytes while runs and the runtime read in turn", async (t) => {
    const loop = newLoop({ runMs: 1 });
    const [near, far] = await pair(t, loop);
    const sent = [];
    let size = 0;
    near.onChunk = () => {
      if (near.size < size || sent.length === 2000) return;
      if (sent.length % 10 === 0) loop.expectEvents();
      sent.push(new Uint8Array(1 + sent.length * 37 % 900).fill(sent.length));
      size += sent.at(-1).length;
      loop.soon(() => far.link.write(sent.at(-1)));
    };
    near.onChunk();
    await until(() => sent.length === 2000 && near.size === size);
    assert.ok(Buffer.concat(near.chunks).equals(Buffer.concat(sent)));
    assert.ok(near.inRuns > 0 && near.inRuns < near.chunks.length, "both have read");
  });

  it("lets the runtime finish a write that the system takes only in part", async (t) => {
    const loop = newLoop();
    const [near, far] = await pair(t, loop);
    const sent = [];
    await inRun(loop, () => {
      while (near.link.queued < 300_000) {
        sent.push(new Uint8Array(100_001).map((_, i) => i % 251 + sent.length));
        near.link.write(sent.at(-1));
      }
    });
    near.link.end();
    await until(() => far.closed.length > 0);
    assert.ok(Buffer.concat(far.chunks).equals(Buffer.concat(sent)));
  });

  it("is not read while it is held, and is read in runs again afterwards", async (t) => {
    const loop = newLoop();
    const [near, far] = await pair(t, loop);
    far.link.write(Uint8Array.of(0));
    await until(() => near.size === 1);
    near.link.hold(true);
    await inRun(loop, () => far.link.write(Uint8Array.of(1)));
    assert.equal(near.size, 1);
    near.link.hold(false);
    await until(() => near.size === 2);
    near.onChunk = () => loop.needRuntime();
    await inRun(loop, () => far.link.write(Uint8Array.of(2)));
    assert.deepEqual([near.inRuns, ...Buffer.concat(near.chunks)], [1, 0, 1, 2]);
  });

  it("is closed for the other side after destroy, and sends nothing more", async (t) => {
    const loop = newLoop();
    const [near, far] = await pair(t, loop);
    await inRun(loop, () => {
      near.link.destroy();
      near.link.write(Uint8Array.of(1));
    });
    await until(() => far.closed.length > 0);
    assert.equal(far.size, 0);
  });

  for (const [how, unread, system] of [["an end", 0], ["a reset", 1, "ECONNRESET"]]) {
    it(`reports ${how} that happens in a run`, async (t) => {
      const loop = newLoop();
      let listener, near;
      const { port } = await new Promise((done) => {
        const accepted = (link) => near = endOf(link, loop);
        listener = new HostNetwork(null, LINGER, loop).listen(
          { host: HOST, port: 0 },
          accepted,
          done,
        );
      });
      t.after(() => listener.close());
      // It sends a byte, reads one and exits. If one is unread, the system resets the connection.
      const far = spawn("bash", ["-c", `{ echo >&0; read -n 1; } <> /dev/tcp/${HOST}/${port}`], {
        stdio: "ignore",
      });
      await until(() => near?.size === 1);
      await inRun(loop, () => near.link.write(new Uint8Array(1 + unread).fill(65)));
      await until(() => near.closed.length > 0 && far.exitCode !== null);
      assert.deepEqual(near.closed.map((fault) => fault?.cause.code), [system]);
    });
  }
}

function flushes() {
  it("reports each result in the run, errors too", async (t) => {
    const loop = newLoop();
    const [good, bad] = [openFile(t), openFile(t, "/dev/null")];
    const handles = [good, bad, bad, good, good, bad];
    const codes = [];
    const next = () => {
      if (handles.length === 0) return loop.needRuntime();
      loop.flush(handles.shift(), (error) => {
        codes.push(error?.code ?? error);
        next();
      });
    };
    await inRun(loop, next);
    assert.deepEqual(codes, [null, "EINVAL", "EINVAL", null, null, "EINVAL"]);
  });

  it("ends after its run, and so does a second one at the same time", async (t) => {
    const loop = newLoop();
    const handles = [openFile(t), openFile(t)];
    for (let round = 0; round < 5; round++) {
      const results = [];
      await inRun(loop, () => {
        for (const handle of handles) {
          fs.writeSync(handle, new Uint8Array(100_000));
          loop.flush(handle, (error) => results.push(error));
        }
      });
      await until(() => results.length === 2);
      assert.deepEqual(results, [null, null]);
    }
  });

  it("has put the bytes on the device when it is done", { skip: mountProblem() }, async (t) => {
    const loop = newLoop();
    const disk = new HostDisk({ loop });
    const [folder, image] = [newFolder(t), join(newFolder(t), "image")];
    const path = join(folder, "log");
    const txn = Buffer.from("an acknowledged write");
    const isOnDevice = () => fs.readFileSync(image).includes(txn);
    await onDiskImage(folder, image, async () => {
      await new Promise((done) => disk.flush(path, done)); // creates the file
      const seen = {};
      await inRun(loop, () => {
        disk.write(path, 0, txn);
        seen.before = isOnDevice();
        disk.flush(path, (fault) => {
          Object.assign(seen, { fault, after: isOnDevice(), isInRun: loop.blocksRuntime });
          disk.release(path);
        });
      });
      assert.deepEqual(seen, { before: false, fault: null, after: true, isInRun: true });
    });
  });
}

const opened = openInnerLoop();
if (!("Deno" in globalThis)) {
  it("the inner loop says that it needs Deno", () => assert.match(opened, /needs Deno/));
} else if (typeof opened === "string") {
  it("the inner loop", { skip: opened });
} else {
  contracts();
  describe("a run of the inner loop", runs);
  describe("a socket of the inner loop", sockets);
  describe("a flush of the inner loop", flushes);
}
