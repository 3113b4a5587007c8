// A call that hangs holds up only its own driver. A server runs in this process, and writes to a named
// pipe that nobody reads stand in for a file system that hangs.
// Runs in its own process: it blocks threads that serve the whole process.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { withLogFile } from "../../../lib/cli/serve/log_file.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { callsOffTheLoop } from "../../../lib/host/disk/file_thread.ts";
import { call, runLater } from "../../../lib/host/disk/steps.ts";
import { Peer } from "../../../lib/server/peer/peer.ts";
import { connect } from "../../../lib/host/wiring/client.ts";
import { hostPorts } from "../../../lib/host/wiring/host_ports.ts";
import { freePorts } from "../../support/servers/java.ts";
import { eventually, until, within } from "../../support/until.ts";

const SNAP_COUNT = 20;

/** Gives a driver more calls that hang than Node has threads. Returns a function that ends them. */
async function hang(driver, dir) {
  const [calls, pipe] = [callsOffTheLoop(driver), join(dir, `${driver}.pipe`)];
  execFileSync("mkfifo", [pipe]);
  const handle = await runLater(call("open", pipe, "r+"), calls);
  const reader = fs.openSync(pipe, fs.constants.O_RDWR | fs.constants.O_NONBLOCK);
  const bytes = new Uint8Array(1 << 17);
  let left = 8;
  for (let count = left; count > 0; count--) {
    calls("write", [handle, bytes, null, false], () => left -= 1);
  }
  return async () => {
    await until(() => {
      try {
        fs.readSync(reader, new Uint8Array(bytes.length));
      } catch (error) {
        assert.equal(error.code, "EAGAIN");
      }
      return left === 0;
    });
    fs.closeSync(reader);
    await runLater(call("close", handle), calls);
  };
}

async function start(dir, isMember) {
  const [port, quorum, election] = await freePorts(3);
  const overrides = [
    `dataDir=${dir}/data`,
    `dataLogDir=${dir}/log`,
    `snapCount=${SNAP_COUNT}`,
    "maxSessionTimeout=120000",
    "admin.enableServer=false",
    "audit.enable=true",
    `auditlog.file=${dir}/audit`,
    ...isMember
      ? [
        ...["standaloneEnabled=false", "initLimit=60", "syncLimit=60"],
        `server.1=127.0.0.1:${quorum}:${election};127.0.0.1:${port}`,
      ]
      : [`clientPort=${port}`, "clientPortAddress=127.0.0.1"],
  ];
  const { config } = loadConfig({
    path: null,
    readFile: () => null,
    overrides,
    myid: "1",
    env: {},
  });
  const peer = new Peer(config, hostPorts(config, () => {}), { failed: assert.fail });
  peer.start();
  const zk = connect(`127.0.0.1:${port}`, { timeoutMs: 120_000 });
  const { stderr } = withLogFile({ cwd: dir, stderr: { write: () => {} } }, "server.log");
  return { peer, zk, log: stderr.write };
}

const has = (path, text) => fs.existsSync(path) && fs.readFileSync(path, "utf8").includes(text);

/** A stop does not wait for the last audit lines, and they make their file again. */
function isRemoved(dir) {
  try {
    fs.rmSync(dir, { recursive: true });
    return true;
  } catch (error) {
    if (error.code !== "ENOTEMPTY") throw error;
    return false;
  }
}

/** Whether the work of a driver has reached its files. */
const IS_DONE = {
  "snapshots": (dir) =>
    fs.readdirSync(join(dir, "data/version-2")).some((name) =>
      name.startsWith("snapshot.") && parseInt(name.slice(9), 16) % 2 ** 32 >= SNAP_COUNT / 2
    ),
  "audit log": (dir) => has(join(dir, "audit"), "/last"),
  "log file": (dir) => has(join(dir, "server.log"), "the last line"),
};
const DRIVERS = Object.keys(IS_DONE);

for (const [server, isMember] of [["member", true], ["standalone server", false]]) {
  describe(`a ${server} goes on with its log and its other files`, () => {
    for (const hung of [...DRIVERS.map((driver) => [driver]), DRIVERS]) {
      it(`while these hang: ${hung.join(", ")}`, async () => {
        const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-drivers-"));
        const { peer, zk, log } = await start(dir, isMember);
        const [ends, done] = [[], () => DRIVERS.filter((driver) => IS_DONE[driver](dir))];
        const write = async () => {
          for (let count = 0; count < 2 * SNAP_COUNT; count++) await zk.create(`/${count}`);
          await zk.create("/last");
        };
        // A snapshot that is due during another one is skipped, so the writes go on.
        const writeUntilDone = (drivers) =>
          eventually(async () => {
            await zk.set("/last", "");
            return drivers.every((driver) => done().includes(driver));
          }, `the files of ${drivers}`);
        try {
          await zk.sync("/"); // a member needs its epoch files to begin
          for (const driver of hung) ends.push(await hang(driver, dir));
          log("the last line\n");
          await within(write(), 60_000, () => "the writes");
          const others = DRIVERS.filter((driver) => !hung.includes(driver));
          await writeUntilDone(others);
          assert.deepEqual(done(), others);
          await Promise.all(ends.splice(0).map((end) => end()));
          await writeUntilDone(hung);
        } finally {
          await Promise.all(ends.map((end) => end()));
          await zk.close();
          await new Promise((stopped) => peer.stop(stopped));
          await until(() => isRemoved(dir), "the folder is removed");
        }
      });
    }
  });
}
