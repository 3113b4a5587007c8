// The samples of docs/recover/backup.md and data_directory.md.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, startEnsemble, startServer } from "../../../mod.ts";
import { CHANGES, inServer } from "../../cli/server_folders.ts";
import { runHere } from "../../support/fakes/io.ts";
import { Samples } from "../../support/samples.ts";
import { freePorts } from "../../support/servers/java.ts";
import { listOf } from "../../support/servers/observer.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { eventually } from "../../support/until.ts";
import { assertRuns, besideEnsemble, nextMillisecond } from "./recovery.ts";

const page = new Samples("docs/recover/backup.md");

it("a backup is made, checked and restored as backup.md shows", () =>
  besideEnsemble(async ({ dir, zk, names, backingUp }) => {
    let time;
    const said = await backingUp(async () => {
      await zk.create("/prod/config", "rate=5");
      time = new Date(Number((await zk.set("/prod/config", "rate=6")).mtime)).toISOString();
      await nextMillisecond();
      await zk.delete("/prod/config");
    });
    const leader = /server \d \(\S+\) as observer \d{19}/g;
    page.sample("zkpeer backup").assertShows(said.split("\n")[0], { varying: [leader] });
    const shows = (code, texts: string[], more = {}) =>
      assertRuns(page.sample(...texts), code, dir, { ...names, ...more });

    await shows(0, ["has the states", "Z)\n"]);
    await shows(0, ["/backup --to latest --check", "can be restored"]);
    const missing = await runHere(["restore", join(dir, "backup"), "--to", "3h ago", "--check"]);
    assert.equal(missing.code, 2);
    assert.match(missing.err, /does not have the state at .*\n +0x.* to 0x.*\nnearest: 0x/);

    const restored = join(dir, "restored");
    const [, shown] = /--to (\S+)/.exec(page.sample("written:").command);
    await shows(0, ["written:"], { [time]: shown, [restored]: "/var/lib/zookeeper/restored" });
    await using server = await startServer({ dataDir: restored });
    await using client = connect(server.connectString);
    assert.equal(new TextDecoder().decode((await client.get("/prod/config")).data), "rate=6");

    await zk.set("/prod", "missed");
    const again = await backingUp(async () => {});
    assert.match(again, /WARN .* the backup has a gap, and begins again .*no longer has/);
    await shows(0, ["has the states", "history-002"]);

    await using emptied = await startEnsemble({ members: 1 });
    const [port] = await freePorts(1);
    const args = ["backup", listOf(emptied), join(dir, "backup"), "--metrics-port", `${port}`];
    const child = startChild([...zkpeerCommand(), ...args], { logFile: join(dir, "emptied.log") });
    try {
      const check = ["restore", join(dir, "backup"), "--to", "latest", "--check"];
      await eventually(async () => (await runHere(check)).code !== 0, "the check fails");
      await shows(5, ["check failed"]);
      const metrics = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      assert.match(await metrics(), /^backup_open_losses 1(\.0)?$/m);
      assert.equal((await runHere(["restore", join(dir, "backup"), "--accept-loss"])).code, 0);
      assert.match(await metrics(), /^backup_open_losses 0(\.0)?$/m);
    } finally {
      await child.stop();
    }
  }));

const namesIn = (dir: string) => ({ [`${dir}/data`]: "/data", [`${dir}/logs`]: "/datalog" });

it("a server's files are restored as backup.md shows", () =>
  inServer((_, dir) => assertRuns(page.sample("restore zoo.cfg"), 0, dir, namesIn(dir))));

it("each sample of backup.md is compared", () => page.assertAllCompared());

it("a server's files are checked and repaired as data_directory.md shows", () =>
  inServer(async (_, dir) => {
    const page = new Samples("docs/recover/data_directory.md");
    const shows = (code, ...texts) => assertRuns(page.sample(...texts), code, dir, namesIn(dir));
    const log = join(dir, "logs/version-2/log.21");
    const whole = fs.readFileSync(log);
    fs.truncateSync(log, 500);
    await shows(0, "inspect data");
    fs.writeFileSync(log, whole);
    CHANGES.damage(log);
    await shows(1, "repair zoo.cfg\n");
    await shows(0, "repair zoo.cfg --yes");

    const folders = { dataDir: join(dir, "data"), dataLogDir: join(dir, "logs") };
    const settings = [`dataLogDir=${folders.dataLogDir}`, "extendedTypesEnabled=true"];
    const start = () => startServer({ dataDir: folders.dataDir, settings });
    const server = await start();
    const zk = connect(server.connectString);
    await zk.connected();
    await zk.close();
    await server.stop();
    fs.rmSync(folders.dataLogDir, { recursive: true });
    page.sample("logs are missing").assertShows(await start().catch(({ message }) => message), {
      names: { [folders.dataDir]: "/data", [folders.dataLogDir]: "/datalog" },
    });
    page.assertAllCompared();
  }));
