// The disk contract, for real files and for the in-memory disk that the tests of the store use.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, statfsSync, statSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { blockSizeByDf, HostDisk } from "../../lib/host/disk.ts";
import { diskContract } from "../support/contracts/disk.ts";
import { MemoryDisk } from "../support/fakes/memory_disk.ts";
import { mountProblem, onDiskImage, onSmallDisk } from "../support/servers/small_disk.ts";
import { until } from "../support/until.ts";

for (const mayWait of [false, true]) {
  diskContract(mayWait ? "host disk that may wait for flushes" : "host disk", () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-disk-"));
    return {
      disk: new HostDisk({ mayWait }),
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

const flush = (disk, path) => new Promise((done) => disk.flush(path, done));

for (const mayWait of [false, true]) {
  describe(`a flush of the host disk, with mayWait ${mayWait}`, () => {
    it("reports each result, errors too", async (t) => {
      const disk = new HostDisk({ mayWait });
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
      const disk = new HostDisk({ mayWait });
      const paths = [join(newFolder(t), "a"), join(newFolder(t), "b")];
      for (let round = 0; round < 5; round++) {
        for (const path of paths) disk.write(path, round * 100_000, new Uint8Array(100_000));
        assert.deepEqual(await Promise.all(paths.map((path) => flush(disk, path))), [null, null]);
      }
      for (const path of paths) disk.release(path);
    });

    it("has put the bytes on the device when it is done", { skip: mountProblem() }, async (t) => {
      const disk = new HostDisk({ mayWait });
      const [folder, image] = [newFolder(t), join(newFolder(t), "image")];
      const path = join(folder, "log");
      const txn = Buffer.from("an acknowledged write");
      const isOnDevice = () => readFileSync(image).includes(txn);
      await onDiskImage(folder, image, async () => {
        await flush(disk, path); // creates the file
        disk.write(path, 0, txn);
        const before = isOnDevice();
        const seen = { before, fault: await flush(disk, path), after: isOnDevice() };
        disk.release(path);
        assert.deepEqual(seen, { before: false, fault: null, after: true });
      });
    });
  });
}
