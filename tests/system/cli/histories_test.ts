// The commands that read saved data, on a backup whose histories use the same zxids.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { adler32 } from "../../../lib/base/adler32.ts";
import { historyFolder } from "../../../lib/tools/backup/histories.ts";
import { recordLoss } from "../../../lib/tools/backup/losses.ts";
import { HostDisk } from "../../../lib/host/disk/disk.ts";
import { LogReader } from "../../../lib/server/store/log/reader.ts";
import { decodeTxn, makeTxn } from "../../../lib/codec/txn/txn.ts";
import { connect, part, startServer } from "../../../mod.ts";
import { logOf } from "../../backup/folders.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { filesIn } from "../../cli/server_folders.ts";

const SETTINGS = ["preAllocSize=64", "forceSync=no"];

/** Two servers write the histories. Only the first deletes /app, and only the second has 0x8. */
function story(title: string, work): void {
  it(title, async () => {
    const dir = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "zkpeer-histories-")));
    const run = async (line: string): Promise<string> => {
      const { code, out, err } = await runHere(line.split(" "), fakeIo({ HOME: dir }, dir));
      return `${code} ${out}${err}`.replaceAll(`${dir}/`, "");
    };
    const write = async (name: string, fill) => {
      const dataDir = join(dir, "backup", name);
      await using server = await startServer({ dataDir, settings: SETTINGS });
      await using zk = connect(server.connectString);
      await zk.create("/app", name);
      await fill(zk);
      fs.writeFileSync(join(dataDir, "covers.json"), "{}");
    };
    try {
      await write("history-001", async (zk) => {
        await zk.set("/app", "right");
        await zk.delete("/app"); // 0x4
      });
      await write("history-002", async (zk) => {
        for (let count = 0; count < 6; count++) await zk.set("/app", "wrong");
      });
      await work({ run, dir, write });
    } finally {
      fs.rmSync(dir, { recursive: true });
    }
  });
}

story("a restore refuses a zxid of two histories, and takes the finder's hint", async ({ run }) => {
  await using server = await startServer({ settings: SETTINGS });
  await using zk = connect(server.connectString);
  const into = `--path /app --into ${server.connectString} --overwrite`;
  for (const moment of ["--before 0x4", "--to 0x3"]) {
    for (const work of [into, `${into} --dry-run`, "--data-dir out"]) {
      assert.match(
        await run(`restore backup ${moment} ${work}`),
        /^2 [^\n]*several histories have 0x.*backup\/history-001 or backup\/history-002; /,
      );
    }
  }
  assert.deepEqual(await zk.children("/"), ["zookeeper"]);
  const [, hint] = /the state before it: (.*)/.exec(await run("restore backup --path /app"));
  assert.equal(hint, "backup/history-001 --before 0x4");
  assert.match(await run(`restore ${hint} ${into}`), /^0 .*\nrestored/s);
  assert.equal(new TextDecoder().decode((await zk.get("/app")).data), "right");
});

story("commands that only read name the history that they use", async ({ run }) => {
  assert.match(await run("restore backup"), /\n.* to 0x5 .*history-001\n.* to 0x9 .*history-002\n/);
  assert.doesNotMatch(await run("restore backup/history-001"), /, in /);
  for (const line of ["restore backup --to 0x3 --check", "shell --from backup --at 0x3 ls /"]) {
    assert.match(await run(line), /^0 .*warning: .*the newest is used.*history-001.*history-002/s);
  }
  for (const moment of ["0x8", "latest"]) {
    const output = await run(`restore backup --to ${moment} --data-dir ${moment}`);
    assert.match(output, /^0 restored: .*\n.*\nhistory: backup\/history-002\n/);
    assert.doesNotMatch(output, /histories/);
  }
});

story("a zxid that a newer history only spans comes from the older one", async ({ run, dir }) => {
  // With this one record, the history goes from 0x0 to a later epoch.
  const log = join(dir, "backup/history-002/version-2/log.1");
  const bytes = fs.readFileSync(log);
  const entry = bytes.subarray(28, 28 + bytes.readInt32BE(24));
  entry.writeBigInt64BE(0x100000001n, 12);
  bytes.writeUInt32BE(adler32(1, entry) >>> 0, 20);
  fs.writeFileSync(`${log}00000001`, bytes.subarray(0, 29 + entry.length));
  fs.rmSync(log);
  await using server = await startServer({ settings: SETTINGS });
  const into = `--path /app --into ${server.connectString} --dry-run`;
  assert.match(
    await run(`restore backup --before 0x4 ${into}`),
    /^0 from: 0x3 .*\n.*\nhistory: .*history-001\n/,
  );
  assert.match(await run(`restore backup --to 0x5 ${into} --path /`), /history-001 --before 0x4/);
});

/** Takes 0x3 to 0x5 out of the logs of the second history. */
function makeHole(dir: string): void {
  const files = join(dir, "backup/history-002/version-2");
  const log = fs.readFileSync(join(files, "log.1"));
  const starts = [16];
  while (starts.length < 6) starts.push(starts.at(-1) + 13 + log.readInt32BE(starts.at(-1) + 8));
  fs.writeFileSync(join(files, "log.1"), log.subarray(0, starts[2]));
  fs.writeFileSync(join(files, "log.6"), log.subarray(0, 16));
  fs.appendFileSync(join(files, "log.6"), log.subarray(starts[5]));
}

story("a history whose logs have a hole at a zxid still counts", async ({ run, dir }) => {
  makeHole(dir);
  assert.match(await run("restore backup --to 0x3 --data-dir out"), /^2 .*several.*a hole there/);
  assert.match(
    await run("restore backup --to 0x3 --check"),
    /^2 .*does not have the state at 0x3/s,
  );
});

story("a state before a gap says that it lacks the gap", async ({ run, dir }) => {
  makeHole(dir);
  const check = (zxid) => run(`restore backup/history-002 --to ${zxid} --check`);
  assert.match(await check("0x2"), /\nnot in it: a gap in the logs, and then 0x6 \(\S+\)\n/);
  assert.match(await check("0x1"), /\nnot in it: \S+ zxid 0x2 /);
});

story("a check prints no protected data and no hash of a password", async ({ run, write }) => {
  const writeOnly = [{ perms: 2, id: { scheme: "world", id: "anyone" } }];
  await write("history-003", async (zk) => {
    await zk.create("/key", "secret", { acl: writeOnly }); // 0x3
    await zk.set("/key", "secret");
    await zk.transaction([part.set("/app", "open"), part.set("/key", "secret")]);
    await zk.setAcl("/app", [{ perms: 31, id: { scheme: "digest", id: "me:secret" } }]);
  });
  const lines = [
    /create2? \/app "history-003"/,
    /create2? \/key /,
    /setData \/key /,
    /multi \/app \/key /,
    /setACL \/app /,
  ];
  for (const [at, line] of lines.entries()) {
    const said = await run(`restore backup/history-003 --before 0x${2 + at} --check`);
    assert.match(said, line);
    assert.doesNotMatch(said, /secret/);
  }
});

story("a check sums up a large multi, with the subtree of its paths", async ({ run, write }) => {
  // The last part of each multi, and the subtree. /app/ab begins like /app/a, but is not in it.
  const rows = [["/app/a/last", "/app/a"], ["/app/ab", "/app"], ["/other", "/"]];
  await write("history-003", async (zk) => {
    await zk.create("/app/a"); // 0x3
    for (const [row, [last]] of rows.entries()) {
      const paths = Array.from({ length: 10 }, (_, at) => `/app/a/${row}-${at}`);
      await zk.transaction([...paths, last].map((path) => part.create(path)));
    }
  });
  for (const [row, [, subtree]] of rows.entries()) {
    const said = await run(`restore backup/history-003 --before 0x${4 + row} --check`);
    assert.match(said, new RegExp(`multi of 11 parts: 11 create2? in ${subtree} digest`));
  }
});

story("the finder orders runs by their history first", async ({ run, write }) => {
  await write("history-003", async (zk) => {
    await zk.create("/app/item-0000000001");
    await zk.delete("/app/item-0000000001"); // 0x4 as well
  });
  assert.match(
    await run("restore backup --path /app"),
    /^0 the last run .*\n.*history-003 --before/,
  );
});

story("the finder names each gap in which a later accident may lie", async (given) => {
  const { run, dir, write } = given;
  const gaps = async (line: string) =>
    [...(await run(line)).matchAll(/warning: .*gap.*\n.*before the gap: (.*)/g)].map((m) => m[1]);
  const first = "backup/history-001 --to 0x5";
  assert.deepEqual(await gaps("restore backup --path /app"), [first]);
  assert.match(await run(`restore ${first} --check`), /^0 /);
  assert.deepEqual(await gaps("restore backup/history-001 --path /app"), []);
  assert.match(await run("restore backup --path /app"), /^0 .*\nthe logs end with 0x9 /s);
  assert.match(await run("restore backup --path /never"), /no deletion .* from 0x1 .* up to 0x9 /);

  makeHole(dir);
  const both = [first, "backup/history-002 --to 0x2"];
  assert.deepEqual(await gaps("restore backup --path /app"), both);
  assert.deepEqual(await gaps("restore backup --path /never"), both);
  assert.deepEqual(await gaps("restore backup/history-002 --path /app"), ["--to 0x2"]);

  await write("history-003", (zk) => zk.delete("/app"));
  // The accident may have begun in a gap of the same day.
  assert.deepEqual(await gaps("restore backup --path /app"), [
    ...both,
    "backup/history-002 --to 0x9",
  ]);
  fs.rmSync(join(dir, "backup/history-003/version-2/log.1"));
  await write("history-004", () => {});
  assert.deepEqual(await gaps("restore backup --path /app"), [
    ...both,
    "backup/history-002 --to 0x9",
    "backup/history-003 --to latest",
  ]);
});

const SIGNS_OF_A_GAP = {
  "a snapshot": (files: string) =>
    fs.copyFileSync(join(files, "snapshot.0"), join(files, "snapshot.b")),
  "a damaged record": (files: string) => {
    const log = fs.readFileSync(join(files, "log.1"));
    const record = log.subarray(16, 29 + log.readInt32BE(24));
    const end = log.lastIndexOf(record.at(-1)) + 1;
    const damaged = Buffer.concat([log.subarray(0, end), record]);
    damaged[end + 20] ^= 1;
    fs.writeFileSync(join(files, "log.1"), damaged);
  },
};
for (const [sign, leave] of Object.entries(SIGNS_OF_A_GAP)) {
  for (const goesOn of [false, true]) {
    const part = goesOn ? "an epoch" : "the logs";
    story(`the finder sees by ${sign} that the end of ${part} is missing`, async (given) => {
      const { run, dir } = given;
      const files = join(dir, "backup/history-001/version-2");
      if (goesOn) {
        const reader = new LogReader(new HostDisk(), join(files, "log.1"));
        const [, , , , last] = Array.from({ length: 5 }, () => reader.next());
        const { header, body, digest } = decodeTxn(last.entry);
        const again = makeTxn({ ...header, zxid: 0x100000001n }, body, digest);
        fs.writeFileSync(join(files, "log.100000001"), logOf([again]));
        fs.copyFileSync(join(files, "snapshot.0"), join(files, "snapshot.100000000"));
      }
      const line = "restore backup/history-001 --path /app";
      assert.doesNotMatch(await run(line), /gap/);
      leave(files);
      const said = await run(line);
      assert.match(
        said,
        /^0 .*--before 0x4\n.*warning: .*before the gap: --to 0x5\n.*: --before 0x4\n$/s,
      );
      assert.equal(said.match(/warning/g).length, 1);
    });
  }
}

story("a restore from one history skips the epochs of the others", async ({ run, dir }) => {
  fs.writeFileSync(join(dir, "backup/history-002/covers.json"), '{"epoch":10001}');
  assert.match(await run("restore backup/history-001 --to 0x3 --data-dir out"), /^0 /);
  assert.equal(fs.readFileSync(join(dir, "out/version-2/acceptedEpoch"), "utf8"), "20001");
});

story("diff and shell take --before as restore does", async ({ run }) => {
  const source = "backup/history-001";
  assert.match(await run(`diff ${source} --before 0x4`), /^0 - \/app "right"\n0x3 /);
  assert.match(await run(`diff ${source} ${source} --before 0x4`), /^0 - \/app "right"\n0x3 /);
  assert.match(await run(`shell --from ${source} --before 0x4 get /app`), /^0 right\n/);
  for (const line of [`diff ${source}`, `shell --from ${source}`, `restore ${source}`]) {
    assert.match(await run(`${line} --before latest`), /^2 .*--before wants a zxid or a time/);
  }
  assert.match(await run(`diff ${source} --from 0x2 --before 0x4`), /^2 .*exclude each other/);
  assert.match(await run(`shell --from ${source} --at 0x2 --before 0x4`), /^2 .*exclude each/);
  assert.match(await run("shell --before 0x4"), /^2 .*--before needs --from/);
});

/** Notes that the second history began with a loss, as a running backup does. */
function loseData(dir: string): void {
  const good = { history: 1, zxid: 3n, time: 0, znodes: 6 };
  const facts = { good, znodes: 5, why: "/app\x1b is missing" };
  recordLoss(new HostDisk(), historyFolder(join(dir, "backup"), 2), facts);
}

story("an open loss fails every check, until a person accepts it", async ({ run, dir }) => {
  loseData(dir);
  const checks = ["backup --to latest", "backup --to 0x8", "backup/history-002 --to latest"];
  for (const check of [...checks, "backup --to 0x99"]) {
    const said = await run(`restore ${check} --check`);
    assert.match(said, /^5 .*check failed: .*before: 6 znodes.*after: +5 znodes.*app\\u001b/s);
    assert.doesNotMatch(said, /can be restored/);
  }
  assert.doesNotMatch(await run("restore backup/history-001 --to latest --check"), /^[^0]|lost/);
  assert.match(await run("restore backup/history-001 --accept-loss"), /^2 .*needs the folder/);
  assert.match(await run("restore backup --accept-loss --check"), /^2 .*exclude each other/);
  assert.match(await run("restore backup --accept-loss"), /^0 accepted the loss:\n.*6 znodes/);
  for (const check of checks) assert.match(await run(`restore ${check} --check`), /^0 can be/);
  assert.match(await run("restore backup --accept-loss"), /^0 backup has no loss to accept/);
});

story("each open loss has its own command, the newest first", async ({ run, dir }) => {
  loseData(dir);
  const third = historyFolder(join(dir, "backup"), 3);
  fs.cpSync(join(dir, "backup/history-002"), third.path, { recursive: true });
  const good = { history: 2, zxid: 8n, time: 0, znodes: 7 };
  recordLoss(new HostDisk(), third, { good, znodes: 5, why: "/b is missing" });
  assert.match(
    await run("restore backup --to latest --check"),
    /^5 .*7 znodes.*history-002 --to 0x8 --data-dir.*6 znodes.*history-001 --to 0x3 --data-dir/s,
  );
});

story("a check fails if the backup could not compare, and says so", async ({ run, dir }) => {
  fs.writeFileSync(join(dir, "backup/history-002/not-compared"), "");
  const said = await run("restore backup --to latest --check");
  assert.match(
    said,
    /^5 check failed: the ensemble may have lost data.*inspect data.*accept-loss/s,
  );
  assert.doesNotMatch(said, /has lost|--data-dir/);
  assert.match(await run("restore backup --accept-loss"), /^0 accepted/);
  assert.match(await run("restore backup --to latest --check"), /^0 can be/);
});

story("a restore does not go past an open loss, unless by zxid", async ({ run, dir }) => {
  loseData(dir);
  await using server = await startServer({ settings: SETTINGS });
  await using zk = connect(server.connectString);
  const [, time] = /to 0x9 \((\S+)\)/.exec(await run("restore backup"));
  for (const moment of ["latest", time]) {
    for (const work of ["--data-dir out", `--path /app --into ${server.connectString}`]) {
      assert.match(await run(`restore backup --to ${moment} ${work}`), /^5 not restored: /);
    }
  }
  assert.deepEqual([fs.existsSync(join(dir, "out")), await zk.exists("/app")], [false, null]);
  const [, command] = /zkpeer (.*DIR)\n/.exec(await run("restore backup --to latest --check"));
  assert.match(await run(command), /^0 restored: 0x3 /);
  assert.match(await run("restore backup --to 0x8 --data-dir out"), /^0 restored.*warning: /s);
});

story("commands that only read warn once of an open loss", async ({ run, dir }) => {
  loseData(dir);
  for (
    const line of [
      "restore backup",
      "restore backup --path /app",
      "diff backup --from 0x8",
      "diff backup/history-001 backup",
      "shell --from backup ls /",
    ]
  ) {
    const said = await run(line);
    assert.match(said, /^0 /, line);
    assert.equal(said.match(/warning: the ensemble has lost data/g).length, 1, line);
  }
  fs.renameSync(join(dir, "backup"), join(dir, "it's"));
  assert.match(await run("restore it's"), /restore 'it'\\''s' --accept-loss/);
});

story("a restore writes no data directory into a backup", async ({ run, dir }) => {
  fs.symlinkSync(join(dir, "backup/history-001"), join(dir, "link"));
  fs.mkdirSync(join(dir, "other"));
  fs.writeFileSync(join(dir, "other/backup.pid"), "");
  fs.cpSync(join(dir, "backup/history-001"), join(dir, "copy/history-001"), { recursive: true });
  const before = filesIn(dir);
  for (const out of ["backup", "backup/a/b", "backup/history-001/a", "link/a", "other/a", "copy"]) {
    assert.match(
      await run(`restore backup --to latest --data-dir ${out}`),
      /^2 .*is a backup; name a new folder outside/,
      out,
    );
  }
  assert.deepEqual(filesIn(dir), before);
  for (const out of ["backup-restored", "backup/../beside", "copy/restored"]) {
    assert.match(await run(`restore backup --to latest --data-dir ${out}`), /^0 /, out);
  }
});
