// `zkpeer observe --backup` beside an ensemble in the process of the test, and `zkpeer restore` from
// what it wrote.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { isFault } from "../../../lib/base/errors.ts";
import { rangesIn } from "../../../lib/tools/backup/contents.ts";
import { nodeIo } from "../../../lib/cli/frame/io.ts";
import { main } from "../../../lib/cli/main.ts";
import { parseTarget } from "../../../lib/cli/frame/moment.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, type EmbeddedEnsemble, startEnsemble, startServer } from "../../../mod.ts";
import { listOf, startObserver } from "../../support/servers/observer.ts";
import { fourTimes, unbroken, until } from "../../support/until.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { runZkpeer } from "../../support/servers/zkpeer_process.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (data: Uint8Array | null): string => new TextDecoder().decode(data ?? bytes("null"));

async function beside(work: (ensemble: EmbeddedEnsemble, dir: string) => Promise<void>) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-backup-"));
  const ensemble = await startEnsemble();
  try {
    await work(ensemble, dir);
  } finally {
    await ensemble.stop();
    rmSync(dir, { recursive: true, force: true });
  }
}

/** The data of a znode on a server of its own that starts on this folder. */
async function dataIn(dataDir: string, path: string): Promise<string> {
  const server = await startServer({ dataDir });
  const zk = connect(server.connectString);
  try {
    return text((await zk.get(path)).data);
  } finally {
    await zk.close();
    await server.stop();
  }
}

/** The newest zxid that can be restored. */
function endOf(backup: string): bigint {
  try {
    return rangesIn(new HostDisk(), backup).at(-1)?.last.zxid ?? -1n;
  } catch (error) {
    if (!isFault(error, "DISK")) throw error;
    return -1n; // the observer gave a file its final name while we read the folder
  }
}

const snapshotIn = (backup: string): boolean =>
  existsSync(join(backup, "history-001/covers.json")) &&
  readdirSync(join(backup, "history-001/version-2")).some((name) => /^snapshot\.\w+$/.test(name));

describe("zkpeer observe --backup", () => {
  it("ends with 1 if it is stopped before it has saved anything", () =>
    beside(async (ensemble, dir) => {
      const [list, backup] = [listOf(ensemble), join(dir, "backup")];
      for (const member of [2, 3]) await ensemble.stopMember(member);
      const child = startChild([...zkpeerCommand(), "backup", list, backup], {
        logFile: join(dir, "log"),
      });
      try {
        await until(() => existsSync(join(backup, "backup.pid")), "the backup has begun");
      } finally {
        await child.stop();
      }
      assert.match(child.log(), /stopped before it had saved/);
      assert.equal(child.exit().code, 1);
    }));

  it("can restore any write, after an election and after a stop and a kill of the observer", () =>
    beside(async (ensemble, dir) => {
      const backup = join(dir, "backup");
      const leader = ensemble.members.find(({ peer }) => peer.ensemble?.leaderRole);
      assert.ok(leader);
      const others = ensemble.members.filter((member) => member !== leader);
      const zk = connect(fourTimes(others.map((m) => m.connectString)).join(","));
      await zk.create("/a", bytes("0"));
      const zxids: bigint[] = [];
      const write = async (value: number) => {
        const stat = await unbroken(() => zk.set("/a", bytes(String(value))));
        zxids[value] = stat.mzxid;
      };
      const observe = () => startObserver(dir, listOf(ensemble), "--backup", backup);
      const first = await observe();
      await until(() => snapshotIn(backup), "the first snapshot");
      for (let i = 1; i <= 10; i++) await write(i);
      await leader.stop();
      for (let i = 11; i <= 20; i++) await write(i);
      await until(() => endOf(backup) >= zxids[20], "the backup has everything");
      assert.deepEqual(await first.child.stop(), { code: 0, signal: null }, first.child.log());
      for (let i = 21; i <= 30; i++) await write(i); // missed, and sent again
      const second = await observe();
      for (let i = 31; i <= 40; i++) await write(i);
      await until(() => endOf(backup) >= zxids[40], "the backup has everything again");
      second.child.kill("SIGKILL");
      await second.child.exited;
      for (let i = 41; i <= 50; i++) await write(i);
      const third = await observe();
      await until(() => endOf(backup) >= zxids[50], "the backup goes on after a kill");
      await third.child.stop();
      await zk.close();
      assert.deepEqual(readdirSync(backup).sort(), ["backup.pid", "history-001"]);
      for (const value of [3, 15, 25, 35, 45, 50]) {
        const out = join(dir, `restored-${value}`);
        const { code, stdout, stderr } = runZkpeer(
          ...["restore", backup, "--to", `0x${zxids[value].toString(16)}`, "--data-dir", out],
        );
        assert.equal(code, 0, stderr);
        assert.match(stdout, /digest 0x[0-9a-f]+\nnot in it: /);
        assert.equal(await dataIn(out, "/a"), String(value));
      }
      const { code, stderr } = runZkpeer("restore", backup, "--to", "0x1", "--check");
      assert.equal(code, 2);
      assert.match(
        stderr,
        /^\S+backup does not have the state at 0x1\. It has these ranges.*\n\s+0x\w+ .* to .*\nnearest: 0x/,
      );
    }));
});

/** Runs a command line in this process. */
async function ask(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }> {
  const texts = { stdout: "", stderr: "" };
  const writer = (name: keyof typeof texts) => ({
    write: (data: string | Uint8Array) => void (texts[name] += data),
  });
  const code = await main(args, {
    ...nodeIo(new AbortController().signal),
    stdout: writer("stdout"),
    stderr: writer("stderr"),
  });
  return { code, ...texts };
}

describe("the options of a backup", () => {
  const list = "127.0.0.1:1:2,127.0.0.1:3:4";
  const rows: [args: string[], complaint: RegExp][] = [
    [["observe", list, "--keep", "3d"], /^--keep needs --backup/],
    [["observe", list, "--backup", "b", "--keep", "soon"], /^--keep wants a time such as 90m, 12h/],
    [["observe", list, "--backup", "b", "--keep-size", "9"], /^--keep-size wants a size such as/],
    [["observe", list, "--backup", "b", "--data-dir", "d"], /leave out --data-dir/],
    [["restore"], /^name a backup, a data directory/],
    [
      ["restore", "b", "--to", "yesterday", "--data-dir", "x"],
      /^--to wants a time .*not yesterday/,
    ],
    [["restore", "b", "--to", "0x5"], /^name a new folder: --data-dir DIR/],
    [["restore", "b", "--data-dir", "x"], /^say which state: --to TIME, ZXID or latest/],
    [
      ["restore", "/nowhere", "--to", "0x5", "--check"],
      /there is no such file or folder \(\/nowhere/,
    ],
  ];
  for (const [args, complaint] of rows) {
    it(`${args.join(" ")} is refused with a hint`, async () => {
      const { code, stderr } = await ask(...args);
      assert.equal(code, 2);
      assert.match(stderr.replace(/^zkpeer \w+: /, ""), complaint);
    });
  }

  it("a folder with other files is refused, and these do not change", () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-backup-"));
    writeFileSync(join(dir, "letter.txt"), "dear");
    try {
      const { code, stderr } = runZkpeer("observe", list, "--backup", dir);
      assert.equal(code, 3);
      assert.match(stderr, /this folder is not empty, and not that of a backup/);
      assert.deepEqual(readdirSync(dir), ["letter.txt"]);
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  });
});

describe("--to", () => {
  const now = new Date(2026, 4, 4, 16, 0);
  const time = (at: Date) => ({ kind: "time", time: at.getTime() });
  const rows: [text: string, target: unknown][] = [
    ["0x1000001ef", { kind: "zxid", zxid: 0x1000001efn }],
    ["4294967791", { kind: "zxid", zxid: 0x1000001efn }],
    ["latest", { kind: "latest" }],
    ["2026-05-04T14:03:00Z", time(new Date("2026-05-04T14:03:00Z"))],
    ["2026-05-04 14:03:00.5+02:00", time(new Date("2026-05-04T12:03:00.500Z"))],
    ["2026-05-04T14:03-0330", time(new Date("2026-05-04T17:33:00Z"))],
    ["2026-05-04 14:03", time(new Date(2026, 4, 4, 14, 3))],
    ["14:03:07", time(new Date(2026, 4, 4, 14, 3, 7))],
    ["2026-05-04", null],
    ["2026-02-30 14:03", null],
    ["25:00", null],
    ["0x", null],
    ["-1", null],
    ["", null],
  ];
  for (const [text, target] of rows) {
    it(`reads ${JSON.stringify(text)}`, () => assert.deepEqual(parseTarget(text, now), target));
  }
});

it("the backup of snapshots.md leaves the last one alone when the download breaks", async () => {
  const page = readFileSync(new URL("../../../docs/recover/snapshots.md", import.meta.url), "utf8");
  const lines = /^curl .*\/commands\/snapshot .*\n.*$/m.exec(page)?.[0] ?? assert.fail("no lines");
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-backup-"));
  const server = createServer((_, answer) => {
    answer.writeHead(200, { "content-length": 1000 });
    answer.write("the first bytes", () => answer.destroy());
  }).listen(0, "127.0.0.1");
  try {
    await once(server, "listening");
    writeFileSync(join(dir, "zk.backup"), "the last backup");
    const at = `127.0.0.1:${server.address().port}`;
    // The second line checks the file, and such a part of one does not pass.
    const script = `zkpeer() { return 1; }\n${lines.replace("localhost:8080", at)}`;
    const shell = spawn("sh", ["-c", script], { cwd: dir, stdio: "ignore" });
    assert.notDeepEqual(await once(shell, "exit"), [0, null]);
    assert.equal(readFileSync(join(dir, "zk.backup"), "utf8"), "the last backup");
  } finally {
    server.close();
    rmSync(dir, { recursive: true, force: true });
  }
});
