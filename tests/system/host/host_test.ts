// The host's clock, randomness and exit codes, and links that need real sockets to test.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { ExitCode, Fault } from "../../../lib/base/errors.ts";
import { HostClock } from "../../../lib/host/clock.ts";
import { fileTime } from "../../../lib/host/system/facts.ts";
import { HostNetwork } from "../../../lib/host/net/network.ts";
import { exitCodeOf } from "../../../lib/host/system/process.ts";
import { HostRandom } from "../../../lib/host/random.ts";
import { diskFault } from "../../../lib/host/system_errors.ts";
import type { Link } from "../../../lib/ports.ts";
import { until } from "../../support/until.ts";

test("clock never wakes before its instant", async () => {
  const clock = new HostClock();
  for (let i = 0; i < 20; i++) {
    const at = clock.now().mono + 1 + i / 7;
    let woken = 0;
    clock.wakeAt(at, () => void (woken = clock.now().mono));
    await until(() => woken > 0);
    assert.ok(woken >= at, `${woken} is before ${at}`);
  }
});

test("clock has one alarm: a later one replaces the earlier, null cancels it", async () => {
  const clock = new HostClock();
  const woken: string[] = [];
  const now = clock.now().mono;
  clock.wakeAt(now, () => void woken.push("first"));
  clock.wakeAt(now + 5, () => void woken.push("second"));
  await until(() => woken.length > 0);
  clock.wakeAt(clock.now().mono, () => void woken.push("third"));
  clock.wakeAt(null, () => {});
  await wait(10); // a wrong alarm would come now
  assert.deepEqual(woken, ["second"]);
});

test("clock waits for longer than a timer of the runtime can", async () => {
  const clock = new HostClock();
  let isWoken = false;
  clock.wakeAt(clock.now().mono + 2 ** 31 + 1000, () => void (isWoken = true));
  await wait(20); // a timer beyond its limit fires after 1 ms
  clock.wakeAt(null, () => {});
  assert.equal(isWoken, false);
});

test("clock runs soon() tasks after the current work and before any alarm", async () => {
  const clock = new HostClock();
  const order: string[] = [];
  // Late enough that it is not due when this thread is delayed.
  clock.wakeAt(clock.now().mono + 1000, () => void order.push("alarm"));
  clock.soon(() => void order.push("soon"));
  order.push("now");
  await until(() => order.length === 3);
  assert.deepEqual(order, ["now", "soon", "alarm"]);
});

test("random numbers are below their bound and reach all values", () => {
  const random = new HostRandom();
  const seen = new Set<number>();
  for (let i = 0; i < 500; i++) seen.add(random.below(4, "test"));
  assert.deepEqual([...seen].sort(), [0, 1, 2, 3]);
  assert.equal(random.below(1, "test"), 0);
  assert.notDeepEqual(random.bytes(16, "test"), random.bytes(16, "test"));
});

test("faults of the system have a code, a place and a hint", () => {
  const full = diskFault({ code: "ENOSPC", message: "ENOSPC" }, "flushing", "/data/log.1");
  assert.equal(full.code, "DISK_FULL");
  assert.match(full.message, /flushing failed: no space left \(\/data\/log\.1\); free space/);
  assert.equal(diskFault({ code: "EDQUOT" }, "writing", "/f").code, "DISK_FULL");
  assert.equal(diskFault({ code: "EIO" }, "writing", "/f").code, "DISK");
  assert.equal(diskFault(new Error("odd"), "writing", "/f").code, "DISK");
});

test("exit codes show what ended the process, and after a disk fault the code is never 0", () => {
  const code = (name: "CONFIG" | "DATA_DIR" | "DISK" | "DISK_FULL" | "CORRUPT" | "PORT_IN_USE") =>
    exitCodeOf(new Fault(name, "x"));
  assert.deepEqual(
    [code("CONFIG"), code("DATA_DIR"), code("DISK"), code("DISK_FULL"), code("CORRUPT")],
    [ExitCode.invocation, ExitCode.dataDir, ExitCode.disk, ExitCode.disk, ExitCode.unexpected],
  );
  assert.equal(code("PORT_IN_USE"), 1);
  assert.equal(exitCodeOf(new Error("x")), 1);
});

/** Both ends of a new link on this machine, and a function that closes them. */
async function linked(): Promise<{ near: Link; far: Link; close: () => void }> {
  const network = new HostNetwork();
  const accepted: Link[] = [];
  const dialled: Link[] = [];
  const at = { host: "127.0.0.1", port: 0 };
  const listener = network.listen(at, (link) => void accepted.push(link), (bound) => {
    assert.ok(!(bound instanceof Fault));
    network.dial(bound, 5000, (link) => {
      assert.ok(!(link instanceof Fault));
      dialled.push(link);
    });
  });
  await until(() => accepted.length > 0 && dialled.length > 0);
  const [near, far] = [dialled[0], accepted[0]];
  const close = (): void => {
    near.destroy();
    far.destroy();
    listener.close();
  };
  return { near, far, close };
}

test("the queued bytes of a link decrease gradually while the other side reads", async () => {
  const { near, far, close } = await linked();
  const SIZE = 32 << 20;
  let received = 0;
  let drained = 0;
  const seen = new Set<number>();
  near.attach({ bytes: () => {}, drained: () => void (drained += 1), closed: () => {} });
  far.attach({
    bytes: (chunk) => {
      received += chunk.length;
      seen.add(near.queued);
    },
    drained: () => {},
    closed: () => {},
  });
  assert.equal(near.write(new Uint8Array(SIZE)), false);
  await until(() => received === SIZE && drained > 0).finally(close);
  assert.ok(seen.size > 4, `${seen.size} different lengths of the queue`);
  assert.deepEqual([drained, near.queued], [1, 0]);
});

test("small and large writes of a link keep their order", async () => {
  const { near, far, close } = await linked();
  const sizes = Array.from({ length: 400 }, (_, i) => i % 7 === 0 ? 600_000 + i : 1 + i % 90);
  const total = sizes.reduce((sum, size) => sum + size, 0);
  let [received, wrong, isOver] = [0, 0, false];
  let [current, left] = [0, sizes[0]];
  near.attach({ bytes: () => {}, drained: () => {}, closed: () => {} });
  far.attach({
    bytes: (chunk) => {
      received += chunk.length;
      for (const byte of chunk) {
        if (byte !== current % 251) wrong += 1;
        left -= 1;
        if (left === 0) left = sizes[current += 1];
      }
    },
    drained: () => {},
    closed: () => void (isOver = true),
  });
  sizes.forEach((size, i) => near.write(new Uint8Array(size).fill(i % 251)));
  near.end();
  await until(() => isOver).finally(close);
  assert.deepEqual([received, wrong], [total, 0]);
});

test("a dial fails after the given time", async () => {
  // A listener with a full queue answers no further handshake, and nothing leaves this machine.
  const network = new HostNetwork();
  const server = createServer().listen({ port: 0, host: "127.0.0.1", backlog: 1 });
  await until(() => server.listening);
  const address = server.address();
  assert.ok(address !== null && typeof address === "object");
  const heard: (Link | Fault)[] = [];
  const unroutable = { host: "192.0.2.1", port: address.port };
  const before = Date.now();
  network.dial(unroutable, 150, (link) => void heard.push(link));
  await until(() => heard.length > 0);
  server.close();
  const fault = heard[0];
  assert.ok(fault instanceof Fault, "192.0.2.1 is for documentation only");
  // Either nothing answers, or this machine has no route and reports it at once.
  if (fault.code === "TIMEOUT") assert.ok(Date.now() - before >= 149);
  else assert.equal(fault.code, "LINK");
});

test("a closed connection frees its handler, also where the runtime keeps the socket", () => {
  const program = fileURLToPath(new URL("./kept_sockets.ts", import.meta.url));
  const words = ["--expose-gc", "--import", "tsx", program];
  const cwd = fileURLToPath(new URL("../../../", import.meta.url));
  assert.equal(execFileSync("node", words, { cwd, encoding: "utf8" }), "50 sockets, 0 handlers\n");
});

test("the time of a file that cannot be reached is unknown", () => {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-facts-"));
  try {
    symlinkSync("loop", join(dir, "loop"));
    for (const name of ["none", "loop", "loop/below"]) {
      assert.equal(fileTime(join(dir, name)), null);
    }
    assert.ok(Math.abs((fileTime(dir) ?? 0) - Date.now()) < 60_000);
  } finally {
    rmSync(dir, { recursive: true });
  }
});

test("a file waits for a handle when none is left, not even in reserve", () => {
  const program = fileURLToPath(new URL("./no_handles.ts", import.meta.url));
  const cwd = fileURLToPath(new URL("../../../", import.meta.url));
  const line = `ulimit -n 100 && exec node --import tsx ${program}`;
  assert.equal(execFileSync("sh", ["-c", line], { cwd, encoding: "utf8" }), "opened\n");
});

test("the wall time of an instant is that of its moment, however late it is read", async () => {
  const before = Date.now();
  const instants = Array.from({ length: 5 }, () => new HostClock().now());
  const after = Date.now();
  await wait(30);
  // A stall of the process can make one of them late.
  const earliest = Math.min(...instants.map(({ wall }) => wall));
  assert.ok(before <= earliest && earliest <= after + 1, `${before} ${earliest} ${after}`);
});
