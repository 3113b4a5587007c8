// The disk contract, for real files and for the in-memory disk that the tests of the store use.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { execFileSync } from "node:child_process";
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import {
  closeSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { callsOffTheLoop } from "../../../lib/host/disk/file_thread.ts";
import { blockSizeByDf } from "../../../lib/host/disk/operations.ts";
import { SHORT_FLUSH } from "../../../lib/host/disk/patience.ts";
import { diskContract } from "../../support/contracts/disk.ts";
import { MemoryDisk } from "../../support/fakes/memory_disk.ts";
import { Seeded } from "../../support/generate.ts";
import { mountProblem, onDiskImage, onSmallDisk } from "../../support/servers/small_disk.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { until, within } from "../../support/until.ts";

const KINDS = Object.entries({
  "host disk": {},
  "host disk that may wait for flushes": { mayWait: true },
  "host disk of a member": { calls: callsOffTheLoop() },
});

for (const [kind, options] of KINDS) {
  diskContract(kind, () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-disk-"));
    return {
      disk: new HostDisk(options),
      dir,
      until,
      close: () => rmSync(dir, { recursive: true, force: true }),
    };
  });
}

diskContract("memory disk", () => {
  const disk = new MemoryDisk();
  disk.makeDir("/data");
  return {
    disk,
    dir: "/data",
    until: (condition) =>
      until(() => {
        disk.run();
        return condition();
      }),
    close: () => {},
  };
});

describe("host disk", () => {
  const disk = new HostDisk();

  it("counts free space in the blocks of the file system, whatever its transfers are", () => {
    const { blocks, bavail, frsize, bsize } = statfsSync(tmpdir());
    const size = blockSizeByDf(tmpdir(), blocks);
    assert.equal(size, frsize ?? bsize);
    const free = disk.free(tmpdir());
    assert.ok(free !== null && Math.abs(free - bavail * size) < 0.1 * blocks * size);
    assert.equal(blockSizeByDf("/no such folder", blocks), null);
  });

  const CHAINS = {
    "writes": (disk, path, at, done) => disk.write(path, at, Uint8Array.of(1), done),
    "short flushes": (disk, path, at, done) => {
      disk.write(path, at, Uint8Array.of(1));
      disk.flush(path, done);
    },
  };
  for (const [name, step] of Object.entries(CHAINS)) {
    it(`lets sockets be served during a chain of ${name}`, async () => {
      const patient = new HostDisk({ mayWait: true });
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-disk-"));
      const path = join(dir, "file");
      const server = createServer((socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
      await once(server, "listening");
      const client = connect(server.address().port, "127.0.0.1");
      // A starved socket is still served now and then, so only echoes that come soon count.
      let [echoes, steps] = [0, 0];
      let isOver = false;
      client.on("data", () => {
        if (steps > 0 && steps < 10) echoes += 1;
        steps = 0;
        if (isOver) client.end();
        else client.write("x");
      }).write("x");
      await new Promise((done) => {
        const append = (at) => {
          steps += 1;
          if (echoes >= 50 || at === 50_000) return done();
          step(patient, path, at, () => append(at + 1));
        };
        append(0);
      });
      isOver = true;
      await Promise.all([once(client, "close"), once(server.close(), "close")]);
      patient.release(path);
      rmSync(dir, { recursive: true });
      assert.ok(echoes >= 50, `${echoes} echoes`);
    });
  }

  it("makes a folder by a relative name, with its parents", () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-disk-"));
    const name = relative(process.cwd(), join(dir, "a", "b"));
    disk.makeDir(name);
    disk.makeDir(name); // it may be there
    assert.ok(statSync(join(dir, "a", "b")).isDirectory());
    writeFileSync(join(dir, "file"), "");
    assert.throws(() => disk.makeDir(join(dir, "file")), /creating the folder failed/);
    rmSync(dir, { recursive: true });
  });

  it("calls a read-only file system by its name", { skip: mountProblem() }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-disk-"));
    await onSmallDisk(dir, "1m", ({ remount }) => {
      remount("ro");
      for (const path of [join(dir, "a"), join(dir, "a", "b", "c")]) {
        assert.throws(() => disk.makeDir(path), (error) => {
          assert.match(error.message, /the file system is read-only .*; mount it for writing/);
          assert.equal(error.message.split(path).length, 2, "the path stands there once");
          return true;
        });
      }
      return Promise.resolve();
    });
    rmSync(dir, { recursive: true });
  });
});

function newFolder(t) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-disk-"));
  t.after(() => rmSync(dir, { recursive: true }));
  return dir;
}

it("calls that hang leave a thread to resolve host names", async (t) => {
  const disk = new HostDisk({ calls: callsOffTheLoop() });
  const pipe = join(newFolder(t), "pipe");
  execFileSync("mkfifo", [pipe]); // opening it hangs until it has a writer
  let ended = 0;
  for (let count = 0; count < 8; count++) disk.later("read", [pipe, 0, 1], () => ended += 1);
  try {
    await within(lookup("localhost"), 30_000, () => "the look-up");
    assert.equal(ended, 0);
  } finally {
    const writer = openSync(pipe, "r+");
    await until(() => ended === 8);
    closeSync(writer);
  }
});

describe("a process works on beside calls that hang, and ends by itself after the last", () => {
  const PROGRAM = fileURLToPath(new URL("./hanging_calls.ts", import.meta.url));
  const ROWS = [
    ["on this runtime", undefined, undefined],
    ["on Node with its usual pool", "node", undefined],
    ["on Node with a pool of 2 threads", "node", "2"],
    ["on Node with a pool of 8 threads", "node", "8"],
  ];
  for (const [name, runtime, UV_THREADPOOL_SIZE] of ROWS) {
    it(name, (t) => {
      const pipe = join(newFolder(t), "pipe");
      execFileSync("mkfifo", [pipe]);
      const [command, ...args] = zkpeerCommand(runtime, [], undefined, PROGRAM);
      const env = { ...process.env, UV_THREADPOOL_SIZE };
      assert.equal(
        execFileSync(command, [...args, pipe], { env, encoding: "utf8", timeout: 30_000 }),
        "another call has ended\na name is resolved\nall calls have ended\n",
      );
    });
  }
});

const flush = (disk, path) => new Promise((done) => disk.flush(path, done));

for (const [kind, options] of KINDS) {
  describe(`a flush of the ${kind}`, () => {
    it("reports each result, errors too", async (t) => {
      const disk = new HostDisk(options);
      const [good, bad] = [join(newFolder(t), "file"), "/dev/null"];
      const codes = [];
      for (const path of [good, bad, bad, good, good, bad]) {
        disk.write(path, 0, Uint8Array.of(1));
        codes.push((await flush(disk, path))?.cause.code ?? null);
      }
      for (const path of [good, bad]) disk.release(path);
      assert.deepEqual(codes, [null, "EINVAL", "EINVAL", null, null, "EINVAL"]);
    });

    it("ends while another file is flushed too", async (t) => {
      const disk = new HostDisk(options);
      const paths = [join(newFolder(t), "a"), join(newFolder(t), "b")];
      for (let round = 0; round < 5; round++) {
        for (const path of paths) disk.write(path, round * 100_000, new Uint8Array(100_000));
        assert.deepEqual(await Promise.all(paths.map((path) => flush(disk, path))), [null, null]);
      }
      for (const path of paths) disk.release(path);
    });

    it("follows short writes in their order, between other calls", async (t) => {
      const disk = new HostDisk(options);
      const [path, other] = [join(newFolder(t), "log"), join(newFolder(t), "other")];
      const [random, sent] = [new Seeded(3), []];
      for (let at = 0; sent.length < 150; at += sent.at(-1).length) {
        sent.push(random.bytes(random.pick([1, 300, 5000, SHORT_FLUSH, SHORT_FLUSH + 1])));
        disk.write(path, at, sent.at(-1));
        const flushed = flush(disk, path);
        if (random.below(5) === 0) disk.write(other, at, Uint8Array.of(1));
        assert.equal(await flushed, null);
        await wait(0);
      }
      assert.equal(await flush(disk, other), null);
      for (const one of [path, other]) disk.release(one);
      assert.ok(readFileSync(path).equals(Buffer.concat(sent)));
    });

    it("has put the bytes on the device when it is done", { skip: mountProblem() }, async (t) => {
      const disk = new HostDisk(options);
      const [folder, image] = [newFolder(t), join(newFolder(t), "image")];
      const path = join(folder, "log");
      // Deno searches text much faster than a Buffer.
      const isOnDevice = (txn) => readFileSync(image, "latin1").includes(txn.toString());
      await onDiskImage(folder, image, async () => {
        await flush(disk, path); // creates the file
        const seen = [];
        // After a quick flush, a member's next one takes another way.
        for (let i = 0; i < 10; i++) {
          const txn = Buffer.from(`the acknowledged write ${i}`);
          disk.write(path, 100 * i, txn);
          const before = isOnDevice(txn);
          seen.push({ before, fault: await flush(disk, path), after: isOnDevice(txn) });
          await wait(0);
        }
        disk.release(path);
        assert.deepEqual(seen, Array(10).fill({ before: false, fault: null, after: true }));
      });
    });
  });
}
