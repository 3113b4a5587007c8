// `zkpeer restore` and `zkpeer inspect data` on the folders of a server with a dataLogDir.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { MARK } from "../../lib/server/store/mark.ts";
import { CONFIG_PATH } from "../../lib/server/tree/tree.ts";
import { followingRenames } from "../../lib/host/wiring/while_written.ts";
import { closeStore, openStore } from "../support/data/data_dir.ts";
import { newDisk } from "../support/data/store_open.ts";
import { bytes } from "../support/data/tree_txns.ts";
import { CHANGES, inServer } from "./server_folders.ts";

const LATEST = "--to latest --check";
const ROWS: [changes: string[], line: string, expected: RegExp][] = [
  [[], `restore data ${LATEST}`, /^2 .*no transaction log.*--data-log-dir/],
  [["remove snapshot.10", "remove snapshot.20"], `restore data ${LATEST}`, /^2 .*no transaction/],
  [[], "restore data", /^0 .*0x20.*warning: there is no transaction log/s],
  [[], `restore logs ${LATEST}`, /^1 .*No snapshot found/],
  [[], `restore data --data-log-dir logs ${LATEST}`, /^0 can be restored: 0x30 \(2027/],
  [[], `restore data --data-log-dir typo ${LATEST}`, /^2 .*no transaction log.*typo/],
  [[], `restore logs --data-log-dir data ${LATEST}`, /^2 .*dataDir has log files/],
  [[], "restore zoo.cfg --to 0x15 --check", /^0 can be restored: 0x15 .*\nnot in it: .*0x16/],
  [[], `restore data/version-2/snapshot.20 ${LATEST}`, /^0 can be restored: 0x20 /],
  [[], `restore logs/version-2/log.1 ${LATEST}`, /^2 .*neither a snapshot nor a zoo.cfg/],
  [[], "restore zoo.cfg --to 2027-01-15T08:00:00.020Z --check", /^0 can be restored: 0x14 /],
  [[], "restore zoo.cfg --to 2027-01-15T07:00Z --check", /^2 .*nearest: 0x1 /s],
  ...["--check", "--data-dir out", "--to latest"].map((work) => [
    [],
    `restore zoo.cfg --path /app ${work}`,
    /^2 .*--path needs --into/,
  ]),
  [["rename log.21"], `restore zoo.cfg ${LATEST}`, /^1 .*has the transaction 0x21.*log\.21-old/s],
  [["rename log.1"], `restore zoo.cfg ${LATEST}`, /^0 .*0x30.*warning.*log\.1-old/s],
  [["empty log.21"], `restore zoo.cfg ${LATEST}`, /^0 .*ends in an incomplete header.*was cut/s],
  [["damage log.21"], `restore zoo.cfg ${LATEST}`, /^1 .*damaged.*log\.21/],
  [["cut snapshot.20"], `restore zoo.cfg ${LATEST}`, /^0 .*0x30.*warning.*snapshot\.20/s],
  [["remove log.11", "remove log.21"], `restore zoo.cfg ${LATEST}`, /^0 .*0x20.*newer than all/s],
  [
    ["remove log.11", "remove log.21", "cut snapshot.20"],
    `restore zoo.cfg ${LATEST}`,
    /^1 .*do not reach it.*snapshot\.20/s,
  ],
  [
    ["remove log.11"],
    "restore zoo.cfg --to 2027-01-15T08:00:00.020Z --check",
    /^2 .*nearest: 0x10 .* or 0x21/s,
  ],
  [[], "inspect data zoo.cfg", /^0 .*: 0x30, \d+ znodes, from snapshot.20 and 16 transactions\n$/],
  [[], "inspect data data", /^2 .*no transaction log.*--data-log-dir/],
  [[], "inspect data data --data-log-dir data", /^0 .*: 0x20, /],
  [["remove log.11", "remove snapshot.20"], "inspect data zoo.cfg", /^1 .*0x10.*hole.*log\.21/s],
  [["copy log.21"], "inspect log -q logs", /^0 warning: .*log\.21\.bak.*\n(logs.*\n){3}$/],
];

for (const [changes, line, expected] of ROWS) {
  it(`${line} gives the state or the reason${changes.map((c) => `; ${c}`).join("")}`, () =>
    inServer(async (run, dir) => {
      for (const [verb, name] of changes.map((change) => change.split(" "))) {
        CHANGES[verb](join(dir, name.startsWith("log") ? "logs" : "data", "version-2", name));
      }
      assert.match(await run(line), expected);
    }));
}

it("a restored folder has the tree of its source and a later epoch, but not its members", () =>
  inServer(async (run, dir, digest) => {
    const output = await run("restore zoo.cfg --to latest --data-dir out --keep-sessions");
    assert.match(output, /^0 restored: 0x30.*\nnot in it.*\nwritten/);
    const { store, found: { tree } } = openStore(join(dir, "out"));
    const { accepted } = store.epochs();
    await closeStore(store);
    const members = tree.dataOf(tree.get(CONFIG_PATH) ?? 0);
    assert.deepEqual([tree.digest(), accepted, members?.length], [digest, 10_009n, 0]);
  }));

it("a restored folder has all but the sessions and ephemerals of each state", () =>
  inServer(async (run, dir) => {
    const restored = async (zxid, name, ...options) => {
      const out = `${name}-${zxid}`;
      const output = await run(
        [`restore zoo.cfg --to ${zxid} --data-dir`, out, ...options].join(" "),
      );
      const { store, found: { tree } } = openStore(join(dir, out));
      await closeStore(store);
      const znodes = [];
      tree.forEachFromLeaves((node) => znodes.push([tree.pathMaker()(node), tree.kindOf(node)]));
      return { output, sessions: tree.sessions.size, znodes: znodes.sort() };
    };
    let ephemerals = 0;
    for (let zxid = 3; zxid <= 0x60; zxid += 7) {
      const whole = await restored(zxid, "whole", "--keep-sessions");
      const { output, sessions, znodes } = await restored(zxid, "plain");
      const lasting = whole.znodes.filter(([, kind]) => kind !== "ephemeral");
      assert.deepEqual([sessions, znodes], [0, lasting]);
      const gone = whole.znodes.length - lasting.length;
      const line = new RegExp(`^ended: ${whole.sessions} sessions? with ${gone} ephemeral`, "m");
      assert.equal(line.test(output), whole.sessions > 0, output);
      ephemerals += gone;
    }
    assert.ok(ephemerals > 0, "the states have ephemerals");
  }, 6));

it("a restore makes a new folder private, and tells one server to give up its logs", () =>
  inServer(async (run, dir) => {
    const output = await run("restore zoo.cfg --to latest --data-dir new/out");
    assert.match(output, /One server:.*dataLogDir.*lost_quorum\.md.*An ensemble:/s);
    assert.equal(fs.statSync(join(dir, "new/out")).mode & 0o777, 0o700);
  }));

it("a restored folder can be read until it shows that a server has run on it", () =>
  inServer(async (run, dir) => {
    await run("restore zoo.cfg --to latest --data-dir out");
    const lines = ["shell --from out stat /", "diff out zoo.cfg", `restore out ${LATEST}`];
    lines.push("inspect data out");
    for (const line of lines) assert.match(await run(line), /^0 .*0x30.*/s);
    assert.match(await run(lines[0]), /a restore wrote.*--data-log-dir/);
    // A standalone server with a dataLogDir may have run without changing these files.
    assert.match(await run("restore out --to latest --data-dir b"), /^2 .*no transaction log/);
    const files = join(dir, "out/version-2");
    fs.copyFileSync(join(dir, "data/version-2/snapshot.20"), join(files, "snapshot.20"));
    assert.match(await run(lines[0]), /^2 .*no transaction log/);
    fs.rmSync(join(files, "snapshot.20"));
    for (const epoch of ["10009", "damaged"]) {
      fs.writeFileSync(join(files, "currentEpoch"), epoch);
      for (const line of lines) assert.match(await run(line), /^2 .*no transaction log/);
    }
  }));

// A member has no log between a leader's snapshot and its next write.
it("a zoo.cfg without a dataLogDir gives the snapshot of a folder without logs, and warns", () =>
  inServer(async (run, dir) => {
    fs.writeFileSync(join(dir, "zoo.cfg"), "dataDir=data\n");
    const output = await run("restore zoo.cfg --to latest --data-dir out");
    assert.match(output, /^0 restored: 0x20.*warning: there is no transaction log/s);
  }));

/** Copies the server's files into a backup, and returns the path of the newest log. */
function writeBackup(dir: string): string {
  const history = join(dir, "backup/history-001");
  for (const name of ["data", "logs"]) fs.cpSync(join(dir, name), history, { recursive: true });
  fs.writeFileSync(join(history, "covers.json"), '{"from":1,"to":2,"toZxid":"0x30"}');
  return join(history, "version-2/log.21");
}

it("--max-age fails a check if the backup has saved nothing for that long", () =>
  inServer(async (run, dir) => {
    writeBackup(dir);
    const check = `restore backup ${LATEST} --max-age`;
    const covers = (text) => fs.writeFileSync(join(dir, "backup/history-001/covers.json"), text);
    // The last write of these files has a fixed time, so the clock is set to an hour after it.
    const lastWrite = Date.parse("2027-01-15T08:00:00.048Z");
    const { now } = Date;
    Date.now = () => lastWrite + 3_600_000;
    try {
      assert.match(await run(`${check} 59m`), /^2 check failed: nothing was saved after 2027.*48Z/);
      assert.match(await run(`${check} 61m`), /^0 can be restored/);
      covers(`{"from":1,"to":${Date.now() - 90_000},"toZxid":"0x30"}`);
      assert.match(await run(`${check} 10m`), /^0 /, "an idle ensemble");
      covers(`{"from":1,"to":${Date.now()},"toZxid":"0x31"}`);
      assert.match(await run(`${check} 10m`), /^2 /, "a copy without the newest log");
    } finally {
      Date.now = now;
    }
    const snapshot = `restore data/version-2/snapshot.20 ${LATEST} --max-age 1d`;
    assert.match(await run(snapshot), /^2 .*do not tell when they end/);
    assert.match(await run("restore backup --to 0x30 --check --max-age 1d"), /^2 .*--to latest/);
  }));

it("latest is refused if a server's folder once had more, and a zxid gives what is left", () =>
  inServer(async (run, dir) => {
    fs.writeFileSync(join(dir, "data/version-2", MARK), "zxid=0x35\nepoch=0\nby=standalone\n");
    for (const work of ["--check", "--data-dir out"]) {
      const said = await run(`restore zoo.cfg --to latest ${work}`);
      assert.match(said, /^1 .*logs are missing.* at least 0x35.* --to 0x30/s);
      assert.match(await run(`restore zoo.cfg --to 0x30 ${work}`), /^0 /);
    }
    for (const line of ["diff zoo.cfg --from 0x20 --to AT", "shell --from zoo.cfg --at AT ls /"]) {
      const said = await run(line.replace(/ --\w+ AT/, ""));
      assert.match(said, /^1 [^\n]*logs are missing.* --to 0x30.* --at 0x30[^\n]*\n$/);
      assert.match(await run(line.replace("AT", "0x30")), /^0 /);
      assert.match(await run(line.replace("AT", "2027-01-15T09:00Z")), /^2 .*nearest/s);
    }
  }));

for (const size of [0, 16, 500]) {
  it(`a finished log of a backup that is cut to ${size} bytes is damage`, () =>
    inServer(async (run, dir) => {
      const log = writeBackup(dir);
      fs.truncateSync(log, size);
      for (const line of [`restore backup ${LATEST}`, "inspect data backup"]) {
        assert.match(await run(line), /^1 .*finished log.*log\.21/s);
      }
      const [, last] = /--to (0x\w+)/.exec(await run(`restore backup ${LATEST}`)) ?? [];
      assert.match(await run(`restore backup --to ${last} --check`), /^0 /);
      fs.renameSync(log, `${log}.tmp`);
      assert.match(await run(`restore backup ${LATEST}`), /^0 /);
    }));
}

for (const changes of ["damage log.21", "remove log.11, remove snapshot.20"]) {
  it(`after ${changes}, a backup gets no advice that is meant for a server`, () =>
    inServer(async (run, dir) => {
      for (const [verb, name] of changes.split(", ").map((change) => change.split(" "))) {
        CHANGES[verb](join(dir, name.startsWith("log") ? "logs" : "data", "version-2", name));
      }
      writeBackup(dir);
      assert.match(await run(`restore zoo.cfg ${LATEST}`), /^1 .*copy from the leader/);
      for (const line of [`restore backup ${LATEST}`, "inspect data backup"]) {
        const said = await run(line);
        assert.doesNotMatch(said, /leader|truncate|a start/);
        const [, last] = /^1 .*another copy of the backup.*before the damage: (\w+)/s.exec(said);
        assert.match(await run(`restore backup --to ${last} --check`), /^0 /);
      }
    }));
}

it("a state at the end of the logs says whether newer states exist", () =>
  inServer(async (run, dir) => {
    const lacking = async (to) => /not in it: (.*)/.exec(await run(`restore ${to} --check`))[1];
    assert.match(await lacking("zoo.cfg --to latest"), /^any write after 2027.*no newer state$/);
    assert.match(await lacking("data/version-2/snapshot.20 --to latest"), /this state; .*no newer/);
    for (const log of ["log.11", "log.21"]) fs.rmSync(join(dir, "logs/version-2", log));
    assert.match(await lacking("zoo.cfg --to 0x10"), /a gap follows, and then newer states$/);
  }));

it("a restore warns if a backup has had newer states than its files", () =>
  inServer(async (run, dir) => {
    const log = writeBackup(dir);
    assert.doesNotMatch(await run(`restore backup ${LATEST}`), /warning/);
    fs.rmSync(log);
    assert.match(await run(`restore backup ${LATEST}`), /^0 .*0x20.*warning: .*saved newer.*0x30/s);
  }));

it("a log of a running backup stays readable when it gets its final name", () => {
  const disk = newDisk();
  disk.put("/log.1", bytes("abc"));
  const { size, read } = followingRenames(disk);
  assert.deepEqual([size("/log.1.tmp"), read("/log.1.tmp", 1)], [3, bytes("bc")]);
});
