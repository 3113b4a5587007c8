// Disks that are full, fail or hold wrong files: the server stops acknowledging, reports the cause
// and the place, exits with its own code, and loses no write that it acknowledged.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  appendFileSync,
  chmodSync,
  chownSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { type ZkClient, ZkError } from "../../../lib/client/client.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { http } from "../../support/clients/http.ts";
import { fourLetter, freePorts, type TestServer } from "../../support/servers/java.ts";
import { mountProblem, onSmallDisk, type SmallDisk } from "../../support/servers/small_disk.ts";
import { until } from "../../support/until.ts";
import { inPlace, type Place } from "../../support/servers/zkpeer_process.ts";

/** Exit codes of operations.md 7. */
const UNEXPECTED = 1;
const DATA_DIR = 3;
const DISK = 10;

const PIECE = new Uint8Array(2000).fill(0x70);

/** Removes the capabilities that let root ignore owners and permissions. */
const UNPRIVILEGED = "setpriv --bounding-set -dac_override,-dac_read_search,-fowner --";

/** Why no small file system can be mounted here; false when one can. */
const noMount = mountProblem();

/** Creates nodes, several at a time, until the server ends; returns the acknowledged names. */
async function fill(client: ZkClient, prefix: string): Promise<string[]> {
  const acknowledged: string[] = [];
  let isOver = false;
  let next = 0;
  const lane = async (): Promise<void> => {
    while (!isOver) {
      const path = `/${prefix}${next++}`;
      try {
        await client.create(path, PIECE);
        acknowledged.push(path);
      } catch (error) {
        if (!(error instanceof ZkError) || error.code !== ErrorCode.CONNECTIONLOSS) throw error;
        isOver = true;
      }
    }
  };
  await Promise.all([lane(), lane(), lane(), lane()]);
  return acknowledged;
}

async function hasAll(client: ZkClient, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    assert.deepEqual(Array.from((await client.get(path)).data ?? []), Array.from(PIECE), path);
  }
}

/** Fills a server's disk; returns what the server acknowledged before it ended. */
async function fillUp(place: Place, server: TestServer, prefix: string): Promise<string[]> {
  await server.waitServing();
  const acknowledged = await fill(await place.client(), prefix);
  await until(() => server.exit() !== null, "the server ends");
  assert.ok(acknowledged.length > 10, `${acknowledged.length} writes are too few to show it`);
  return acknowledged;
}

describe("a disk that is full", () => {
  it("makes the server exit with 10 at a file size limit, and no acknowledged write is lost", async () => {
    await inPlace({ preAllocSize: "64" }, async (place) => {
      // 512-byte blocks. The shell ignores the signal that comes with the limit, as Node does
      // itself.
      const server = place.start({ before: "ulimit -f 600" });
      const acknowledged = await fillUp(place, server, "a");
      assert.deepEqual(server.exit(), { code: DISK, signal: null }, server.log());
      assert.match(server.log(), /ERROR .*the file would be too large/);
      assert.match(server.log(), /raise the size limit/);
      assert.ok(server.log().includes(join(place.dataDir, "version-2", "log.1")), server.log());
      const next = place.start();
      await next.waitServing();
      const client = await place.client();
      await hasAll(client, acknowledged);
      await client.create("/goes-on");
    });
  });

  it("makes the server exit with 10 when no space is left; with space it starts again", {
    skip: noMount,
  }, async () => {
    const settings = { preAllocSize: "64", snapCount: "100000", diskReserveSize: "0" };
    await inPlace(settings, async (place) => {
      await onSmallPlace(place, "768k", async ({ resize }) => {
        const acknowledged = await fillUp(place, place.start(), "a");
        const [first] = place.servers;
        assert.deepEqual(first.exit(), { code: DISK, signal: null }, first.log());
        assert.match(first.log(), /ERROR .*no space left/);
        assert.match(first.log(), /free space on this file system/);
        assert.ok(first.log().includes(join(place.dataDir, "version-2", "log.1")), first.log());
        // Still full: the server reports that, and does not start.
        const second = place.start();
        await until(() => second.exit() !== null, "the second start ends");
        assert.deepEqual(second.exit(), { code: DISK, signal: null }, second.log());
        assert.match(second.log(), /no space left/);
        resize("32m");
        const third = place.start();
        await third.waitServing();
        const client = await place.client();
        await hasAll(client, acknowledged);
        await client.create("/goes-on");
      });
    });
  });

  it("does not stop a server that has room for its log but not for a snapshot", {
    skip: noMount,
  }, async () => {
    const settings = { preAllocSize: "64", snapCount: "100", diskReserveSize: "0" };
    await inPlace(settings, async (place) => {
      appendFileSync(place.cfgFile, `dataLogDir=${join(place.dir, "logs")}\n`);
      await onSmallPlace(place, "200k", async ({ resize }) => {
        const server = place.start();
        await server.waitServing();
        const client = await place.client();
        const acknowledged: string[] = [];
        const why = "a snapshot could not be written";
        while (!server.log().includes(why)) {
          const path = `/n${acknowledged.length}`;
          await client.create(path, PIECE);
          acknowledged.push(path);
          assert.ok(acknowledged.length < 2000, "the snapshots fit, though they cannot");
        }
        assert.match(server.log(), /ERROR .*a snapshot could not be written .*no space left/);
        await client.create("/goes-on", PIECE);
        // The server reports the failure while it is still removing the file.
        const names = () => readdirSync(join(place.dataDir, "version-2"));
        await until(() => !names().some((name) => name.endsWith(".tmp")), "no unfinished file");
        server.kill("SIGKILL");
        await server.exited;
        // The log is complete, so nothing is missing once there is room for a snapshot.
        resize("32m");
        await place.start().waitServing();
        await hasAll(client, [...acknowledged, "/goes-on"]);
      });
    });
  });
});

describe("a disk that is nearly full", () => {
  it("makes the server refuse writes that add data; reads, deletions and sessions continue", {
    skip: noMount,
  }, async () => {
    const [admin = 0] = await freePorts(1);
    const settings = {
      preAllocSize: "64",
      diskReserveSize: "4096",
      "admin.enableServer": "true",
      "admin.serverPort": String(admin),
      "admin.serverAddress": "127.0.0.1",
      "admin.rateLimiterIntervalInMS": "0",
    };
    await inPlace(settings, async (place) => {
      await onSmallPlace(place, "8m", async ({ resize }) => {
        const server = place.start();
        await server.waitServing();
        const client = await place.client();
        const isRefused = (code: number) => code === ErrorCode.SYSTEMERROR;
        const acknowledged: string[] = [];
        const large = new Uint8Array(100_000).fill(0x70);
        for (let code = 0; !isRefused(code);) {
          const path = `/n${acknowledged.length}`;
          code = await client.create(path, large).then(() => 0, codeOf);
          if (code === 0) acknowledged.push(path);
          else assert.ok(isRefused(code), `error ${code}`);
          assert.ok(acknowledged.length < 80, "the disk should be full by now");
          await wait(code === 0 ? 50 : 0); // the space is checked once a second
        }
        assert.match(
          server.log(),
          /ERROR .*nearly full: writes that add data are refused free=\d+/,
        );
        assert.match(await fourLetter(place.port, "mntr"), /zk_disk_space_low\t1/);
        assert.equal(await client.set("/n0", large).then(() => 0, codeOf), ErrorCode.SYSTEMERROR);
        assert.equal((await client.get("/n0")).data?.length, large.length);
        await client.delete("/n0");
        await (await place.client()).get("/n1");
        const asked = await http({
          port: admin,
          path: "/commands/snapshot",
          headers: { authorization: "digest a:b" },
        });
        assert.equal(asked.status, 507);
        assert.match(asked.text, /not enough space for a snapshot .*free \d+ bytes/);
        assert.equal(server.exit(), null);
        resize("32m");
        await until(() => server.log().includes("room on the disk again"), "space is seen");
        await client.set("/n1", large);
        const names = readdirSync(join(place.dataDir, "version-2"));
        assert.deepEqual(names.filter((name) => name.endsWith(".tmp")), []);
      });
    });
  });
});

const codeOf = (error: unknown): number => {
  if (error instanceof ZkError) return error.code;
  throw error;
};

describe("a data directory", () => {
  it(
    "of another user is refused with exit code 3 and its name",
    { skip: noOtherUser() },
    async () => {
      await inPlace({}, async (place) => {
        const folder = join(place.dataDir, "version-2");
        mkdirSync(folder);
        chownSync(folder, 65_534, 65_534);
        chmodSync(folder, 0o755);
        // Root ignores permissions by its capabilities; without them it is a user like others.
        const server = place.start({ before: `set -- ${UNPRIVILEGED} "$@"` });
        assert.deepEqual(await server.exited, { code: DATA_DIR, signal: null }, server.log());
        assert.match(server.log(), /ERROR .*Cannot write to the data directory/);
        assert.ok(server.log().includes(folder), server.log());
        assert.match(server.log(), /check its owner/);
      });
    },
  );

  it("that cannot be listed is refused with exit code 3 and its name", {
    skip: noOtherUser(),
  }, async () => {
    await inPlace({}, async (place) => {
      const folder = join(place.dataDir, "version-2");
      mkdirSync(folder);
      chownSync(folder, 65_534, 65_534);
      chmodSync(folder, 0o700);
      const server = place.start({ before: `set -- ${UNPRIVILEGED} "$@"` });
      assert.deepEqual(await server.exited, { code: DATA_DIR, signal: null }, server.log());
      assert.ok(server.log().includes(folder), server.log());
      assert.match(server.log(), /permission denied|check the owner/);
    });
  });

  it("that is read-only is refused with exit code 3 and its name", { skip: noMount }, async () => {
    await inPlace({}, async (place) => {
      await onSmallPlace(place, "1m", async ({ remount }) => {
        mkdirSync(join(place.dataDir, "version-2"));
        remount("ro");
        const server = place.start();
        assert.deepEqual(await server.exited, { code: DATA_DIR, signal: null }, server.log());
        assert.match(server.log(), /Cannot write to the data directory/);
        assert.ok(server.log().includes(join(place.dataDir, "version-2")), server.log());
        assert.match(server.log(), /mounted for writing/);
      });
    });
  });

  it("with unrelated files is used, and these files stay", async () => {
    await inPlace({}, async (place) => {
      const folder = join(place.dataDir, "version-2");
      mkdirSync(folder);
      const names = ["log.xyz", "snapshot.zz", "core", "lost+found", ".hidden", "log", "snapshot."];
      for (const name of names) writeFileSync(join(folder, name), "nothing of ours");
      const server = place.start();
      await server.waitServing();
      await (await place.client()).create("/n");
      await server.stop();
      for (const name of names) {
        assert.equal(readFileSync(join(folder, name), "utf8"), "nothing of ours");
      }
    });
  });

  it("whose log file is not a log is refused with exit code 1 and the name of the file", async () => {
    await withHistory(async (place, log) => {
      writeFileSync(log, "this is a text and no transaction log, however long it may be");
      await refused(place, [log, "byte 0"]);
    });
  });

  it("with a damaged record in the middle is refused with exit code 1, file and position", async () => {
    await withHistory(async (place, log) => {
      const middle = 4000;
      flip(log, middle);
      const text = await refused(place, [
        log,
        "the transaction log is damaged",
        "restore the file",
      ]);
      const at = Number(/log\.1, byte (\d+)/.exec(text)?.[1]);
      assert.ok(at <= middle && at > middle - 200, `byte ${at} is not the record around ${middle}`);
      assert.ok(text.includes(`truncate -s ${at}`), text);
      // The remedy that the message names works.
      truncateSync(log, at);
      const server = place.start();
      await server.waitServing();
    });
  });

  it("without a readable snapshot is refused with exit code 1 and the name of one", async () => {
    await withHistory(async (place, _log, folder) => {
      const last = place.start();
      await last.waitServing();
      await until(() => last.log().includes("snapshot taken"), "a snapshot is taken");
      await last.stop();
      const names = readdirSync(folder).filter((name) => name.startsWith("snapshot."));
      for (const name of names) truncateSync(join(folder, name), 60);
      const newest = names.toSorted((a, b) => numberOf(a) - numberOf(b)).at(-1) ?? "";
      await refused(place, [join(folder, newest), "Not able to find valid snapshots", "restore"]);
    });
  });
});

const numberOf = (name: string): number => parseInt(name.split(".")[1], 16);

/** A folder whose log holds a few hundred transactions that no snapshot has. */
async function withHistory(
  work: (place: Place, log: string, folder: string) => Promise<void>,
): Promise<void> {
  await inPlace({ preAllocSize: "64" }, async (place) => {
    const server = place.start();
    await server.waitServing();
    const client = await place.client();
    await client.create("/n");
    for (let i = 0; i < 100; i++) await client.set("/n", new TextEncoder().encode(`value ${i}`));
    server.kill("SIGKILL");
    await server.exited;
    client.abandon();
    const folder = join(place.dataDir, "version-2");
    await work(place, join(folder, "log.1"), folder);
  });
}

async function refused(place: Place, words: readonly string[]): Promise<string> {
  const server = place.start();
  await until(() => server.exit() !== null, "the start is refused");
  const text = server.log();
  assert.deepEqual(server.exit(), { code: UNEXPECTED, signal: null }, text);
  const line = text.split("\n").find((line) => line.includes("ERROR")) ?? "";
  for (const word of words) assert.ok(line.includes(word), `${word} is not in: ${line}`);
  return line;
}

function flip(path: string, at: number): void {
  const byte = readFileSync(path)[at];
  writeSync(openSync(path, "r+"), Uint8Array.of(byte ^ 0x10), 0, 1, at);
}

/** Mounts a file system of this size in place of the data directory. */
const onSmallPlace = (
  { dataDir, servers }: Place,
  size: string,
  work: (disk: SmallDisk) => Promise<void>,
): Promise<void> =>
  onSmallDisk(dataDir, size, async (disk) => {
    try {
      await work(disk);
    } finally {
      for (const server of servers) await server.stop();
    }
  });

function noOtherUser(): string | false {
  if (process.getuid?.() !== 0) return "giving a folder to another user needs root";
  const { status } = spawnSync("sh", ["-c", `${UNPRIVILEGED} true`]);
  return status === 0 ? false : "setpriv cannot take capabilities away here";
}
