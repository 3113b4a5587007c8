// No command creates a file that other users can read, even with the umask 0 and in folders that are
// open to all. A new command fails here until it has a row.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { describe, it } from "node:test";
import { COMMANDS } from "../../../lib/cli/main.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, startEnsemble, startServer } from "../../../mod.ts";
import { freePorts } from "../../support/servers/java.ts";
import { listOf } from "../../support/servers/observer.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { until } from "../../support/until.ts";
import { CHANGES, inServer } from "../../cli/server_folders.ts";

const modeOf = (path: string): number => fs.statSync(path).mode & 0o777;
const filesBelow = (dir: string): string[] =>
  fs.readdirSync(dir, { recursive: true }).map((name) => join(dir, String(name)))
    .filter((path) => fs.statSync(path, { throwIfNoEntry: false })?.isFile());
/** These hold the number of a process or of a member. */
const WITHOUT_DATA = /\.(lock|pid)$|\/myid$/;

/** `wanted` matches the list of the files that are new since `before`. */
function assertClosed(dir: string, before: readonly string[], wanted: RegExp): void {
  const created = filesBelow(dir).filter((path) => !before.includes(path));
  assert.match(created.join("\n"), wanted);
  const isOpen = (path: string): boolean => (modeOf(path) & 0o007) !== 0;
  assert.deepEqual(created.filter((path) => isOpen(path) && !WITHOUT_DATA.test(path)), []);
}

/** Runs a command with the umask 0, until it ends or has created a file that matches `awaited`. */
async function runOpenly(dir: string, line: string, awaited?: RegExp): Promise<void> {
  const command = ["sh", "-c", 'umask 0 && exec "$@"', "sh", ...zkpeerCommand()];
  const child = startChild([...command, ...line.split(" ")], {
    logFile: join(dir, "output"),
    cwd: dir,
  });
  if (awaited !== undefined) {
    const isThere = () => awaited.test(filesBelow(dir).join("\n"));
    await until(() => isThere() || child.exit() !== null, `a file ${awaited}`);
    await child.stop();
  }
  assert.ok([0, 143].includes((await child.exited).code), child.log());
}

interface Row {
  /** In the folders of a server. `out` is an empty folder that everybody may enter. */
  readonly line: string;
  /** The files that it must create. */
  readonly creates: RegExp;
  readonly runsOn?: true;
  readonly prepare?: (dir: string) => void;
}

const shell = (name: string): Row => ({
  line: `${name} -s CLIENTS export / out/tree.jsonl`,
  creates: /tree\.jsonl/,
});

const ROWS: Record<string, Row> = {
  serve: {
    line: "serve --client-port PORT --data-dir out --log-file out/server.log " +
      "--set clientPortAddress=127.0.0.1 --set admin.enableServer=false --set audit.enable=true " +
      "--set auditlog.file=out/audit.log",
    creates: /^(?=.*snapshot\.0$)(?=.*server\.log$)(?=.*audit\.log$)/ms,
    runsOn: true,
  },
  init: { line: "init one.cfg --force --myid 1", creates: /initialize/ },
  shell: shell("shell"),
  cli: shell("cli"),
  observe: {
    line: "observe MEMBERS --changes --data-dir out",
    creates: /currentEpoch$/m,
    runsOn: true,
  },
  backup: { line: "backup MEMBERS out", creates: /out\/history.*snapshot\.\w+$/m, runsOn: true },
  restore: { line: "restore zoo.cfg --to latest --data-dir out", creates: /out.*snapshot/ },
  repair: {
    line: "repair one.cfg --yes",
    creates: /data\/version-2\/snapshot/,
    prepare(dir) {
      CHANGES.damage(`${dir}/logs/version-2/log.21`);
      // The originals move into a folder, which must hide them.
      for (const path of filesBelow(dir)) fs.chmodSync(path, 0o640);
    },
  },
  "copy-log": { line: "copy-log logs/version-2/log.1 --recover", creates: /log\.1\.fixed/ },
  conform: {
    line: "conform server CLIENTS --only create/1 --html out/a.html --junit out/a.xml " +
      "--pcap out/a.pcap",
    creates: /^(?=.*html)(?=.*xml)(?=.*pcap)/s,
  },
};

/** They write their reports as `conform` does. */
const LIKE_CONFORM = ["conform client", "conform peer", "conform proxy"];
/** They have tests of their own below. */
const WITH_FOLDERS = ["ensemble", "testbed"];
const CREATE_NOTHING = [
  ...["health", "step-down", "lock", "status", "top", "console", "diff", "inspect", "purge"],
  ...["decode", "tap", "wireshark", "conform matrix", "sim"],
];

describe("other users have no rights on the files of", () => {
  it("any command", () => {
    const named = [...Object.keys(ROWS), ...LIKE_CONFORM, ...WITH_FOLDERS, ...CREATE_NOTHING];
    assert.deepEqual(named.sort(), [...COMMANDS.keys()].sort());
  });

  for (const [name, { line, creates, runsOn, prepare }] of Object.entries(ROWS)) {
    it(name, () =>
      inServer(async (_run, dir) => {
        await using ensemble = /CLIENTS|MEMBERS/.test(line) ? await startEnsemble() : null;
        fs.mkdirSync(`${dir}/out`);
        const alone = "dataDir=data\ndataLogDir=logs\nextendedTypesEnabled=true\n";
        fs.writeFileSync(`${dir}/one.cfg`, alone);
        prepare?.(dir);
        const before = [...filesBelow(dir), `${dir}/output`];
        const words = line.replace("PORT", String((await freePorts(1))[0]))
          .replace("CLIENTS", () => ensemble.members[0].connectString)
          .replace("MEMBERS", () => listOf(ensemble));
        await runOpenly(dir, words, runsOn && creates);
        assertClosed(dir, before, creates);
      }));
  }

  it("ensemble, whose members may be Java servers", () =>
    inServer(async (_run, dir) => {
      await runOpenly(dir, "ensemble --members 2 --base-port 0 --dir out", /2.*currentEpoch$/m);
      assert.deepEqual(
        [modeOf(`${dir}/out/member-1`), modeOf(`${dir}/out/member-2`)],
        [0o770, 0o770],
      );
    }));
});

describe("the group has what the umask gives it", () => {
  for (const [umask, file, folder] of [[0o002, 0o660, 0o770], [0o022, 0o640, 0o750]]) {
    it(`in an embedded server, as in that of testbed, with the umask 0${umask.toString(8)}`, () =>
      inServer(async (_run, dir) => {
        const usual = process.umask(umask);
        try {
          await using server = await startServer({ dataDir: `${dir}/out` });
          await using zk = connect(server.connectString);
          await zk.create("/a");
        } finally {
          process.umask(usual);
        }
        const files = filesBelow(`${dir}/out`).filter((path) => !WITHOUT_DATA.test(path));
        assert.match(files.join(), /log\.1/);
        assert.deepEqual(new Set(files.map(modeOf)), new Set([file]));
        assert.equal(modeOf(dirname(files[0])), folder);
      }));
  }
});

it("a copy gets no right that its original lacks", () =>
  inServer(async (run, dir) => {
    fs.chmodSync(`${dir}/logs/version-2/log.1`, 0o400);
    assert.match(await run("copy-log logs/version-2/log.1 --recover"), /^0 /);
    assert.equal(modeOf(`${dir}/logs/version-2/log.1.fixed`), 0o600);
  }));

it("the checks before a swap name data that every user can read, until their advice is followed", () =>
  inServer(async (run, dir) => {
    const alone = "dataDir=data\ndataLogDir=logs\nextendedTypesEnabled=true\n";
    fs.writeFileSync(`${dir}/zoo.cfg`, `${alone}admin.enableServer=false\n`);
    const WARNING = /every user of this machine can read.* chmod -R o= \S+data\S+ \S+logs\S+$/m;
    const check = "serve zoo.cfg --check-config";
    assert.doesNotMatch(await run(check), WARNING);
    for (const name of ["", ...fs.readdirSync(dir, { recursive: true })]) {
      fs.chmodSync(`${dir}/${name}`, 0o755);
    }
    assert.match(await run(check), WARNING);
    assert.match(await run("serve zoo.cfg --dry-run"), WARNING);
    for (const path of filesBelow(dir)) fs.chmodSync(path, 0o640);
    assert.doesNotMatch(await run(check), WARNING);
  }));
