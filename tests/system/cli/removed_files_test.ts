// Files that go from a real disk while the server runs, the rehearsal beside such a server, and the
// command that `status` names after a loss. system/peer/removed_files_test.ts has seeded cases.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname } from "node:path";
import process from "node:process";
import { it } from "node:test";
import { crc32 } from "node:zlib";
import { lockHolder } from "../../../lib/host/disk/folder_lock.ts";
import {
  FILES_GONE,
  FILES_NOT_WRITTEN,
  FILES_WRITTEN,
} from "../../../lib/server/store/file_keeper.ts";
import { connect, startServer } from "../../../mod.ts";
import { LossTrial } from "../../sim/loss_run.ts";
import { runHere } from "../../support/fakes/io.ts";
import { whileFrozen } from "../../support/servers/frozen.ts";
import { BIN, scriptEnv } from "../../support/servers/plain_user.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { rehearsalOf } from "../../support/servers/swaps.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { inPlace } from "../../support/servers/zkpeer_process.ts";
import { WITHOUT_FLUSHES } from "../../support/status.ts";
import { withoutLateness } from "../../support/status.ts";
import { eventually, until } from "../../support/until.ts";

const skip = process.platform !== "linux" && "it needs /proc";

const filesIn = (dir, prefix) =>
  fs.readdirSync(dir).filter((name) => name.startsWith(prefix)).map((name) => `${dir}/${name}`);

async function create(zk, count) {
  await Promise.all(Array.from({ length: count }, () => zk.create("/n", "", { sequential: true })));
}

const status = async ({ port }, ...args) => await runHere(["status", `127.0.0.1:${port}`, ...args]);

it(
  "a server writes its files anew after each accident, and a kill loses nothing",
  { skip },
  () =>
    inPlace({ ...WITHOUT_FLUSHES, snapCount: "100000" }, async (place) => {
      const dir = `${place.dataDir}/version-2`;
      const server = place.start();
      await server.waitServing();
      const zk = await place.client();
      const said = (text) => server.log().split(text).length - 1;
      const accidents = [
        () => filesIn(dir, "log.").forEach((path) => fs.rmSync(path)),
        () =>
          filesIn(dir, "snapshot.").forEach((path) => fs.renameSync(path, `${place.dir}/moved`)),
        () => fs.truncateSync(filesIn(dir, "log.")[0], 0),
        () => {
          const [log] = filesIn(dir, "log.");
          fs.writeFileSync(`${dir}/copy`, fs.readFileSync(log));
          fs.renameSync(`${dir}/copy`, log);
        },
        () => fs.rmSync(dir, { recursive: true }),
      ];
      for (const [before, accident] of accidents.entries()) {
        await create(zk, 10);
        assert.equal(said(FILES_GONE), before);
        await whileFrozen(server, accident);
        await status(place, "--may-stop", "1"); // this makes it look now
        await until(() => said(FILES_WRITTEN) === before + 1);
      }
      await create(zk, 10);
      assert.equal(lockHolder(dir), server.pid);
      assert.equal(fs.statSync(dir).mode & 0o777, 0o700);
      await server.stop("SIGKILL");
      await place.start().waitServing();
      assert.equal((await (await place.client()).children("/")).length, 61);
    }),
);

it(
  "a server whose folder was emptied knows the snapshots and logs that it has written since",
  { skip },
  () =>
    inPlace({ ...WITHOUT_FLUSHES, snapCount: "20", preAllocSize: "64" }, async (place) => {
      const dir = `${place.dataDir}/version-2`;
      const server = place.start();
      await server.waitServing();
      const zk = await place.client();
      await until(() => server.log().includes("snapshot taken"));
      await whileFrozen(server, () => filesIn(dir, "").forEach((path) => fs.rmSync(path)));
      for (let i = 0; i < 60; i++) await create(zk, 1);
      // Now a file that a start needs is missing, beside older ones from after the accident.
      await eventually(async () => {
        await create(zk, 1);
        return filesIn(dir, "snapshot.").length > 1;
      });
      const count = (await zk.children("/")).length;
      await whileFrozen(server, () => filesIn(dir, "log.").forEach((path) => fs.rmSync(path)));
      await server.stop();
      assert.match(server.log(), /Exiting with code 143/);
      await place.start().waitServing();
      assert.equal((await (await place.client()).children("/")).length, count);
    }),
);

it(
  "a rehearsal fails beside a server whose logs are gone, and a stop saves them",
  { skip },
  () =>
    inPlace(WITHOUT_FLUSHES, async (place) => {
      const dir = `${place.dataDir}/version-2`;
      const server = place.start();
      await server.waitServing();
      await create(await place.client(), 20);
      // The server would mend its own folder, so the rehearsal gets a second one with its lock.
      const other = `${place.dir}/other/version-2`;
      fs.mkdirSync(other, { recursive: true });
      fs.linkSync(`${dir}/zkpeer.lock`, `${other}/zkpeer.lock`);
      const { code, said } = await runCommand([
        ...rehearsalOf(place.cfgFile),
        "--data-dir",
        dirname(other),
      ]);
      assert.match(
        said,
        /^error: the files have less .*5 znodes at zxid 0x0, .* 25 znodes at zxid 0x15/,
      );
      assert.equal(code, 1);

      for (const path of filesIn(dir, "log.")) fs.rmSync(path);
      await server.stop();
      assert.match(server.log(), /Exiting with code 143/);
      await place.start().waitServing();
      assert.equal((await (await place.client()).children("/")).length, 21);
    }),
);

it(
  "a stop that cannot write the missing files ends with the code of a failed disk",
  { skip },
  () =>
    inPlace(WITHOUT_FLUSHES, async (place) => {
      const dir = `${place.dataDir}/version-2`;
      const server = place.start();
      await server.waitServing();
      const zk = await place.client();
      await create(zk, 20);
      await zk.close();
      await whileFrozen(server, () => {
        fs.rmSync(dir, { recursive: true });
        fs.writeFileSync(dir, ""); // so that the folder cannot be made again
      });
      await server.stop();
      assert.match(server.log(), /ERROR .* stopping without all files.*Exiting with code 10\n/s);
      assert.equal((await server.exited).code, 10);
    }),
);

it(
  "zkServer.sh stop fails only if the server could not save its data",
  { skip },
  () =>
    inPlace({ ...WITHOUT_FLUSHES, "log.level": "error" }, async (place) => {
      const env = { ...scriptEnv(), ZOO_LOG_DIR: `${place.dir}/logs` };
      const script = (verb) =>
        runCommand([`${BIN}/zkServer.sh`, "--config", place.dir, verb], { env });
      try {
        for (const verb of ["start", "stop", "start"]) {
          const { code, said } = await script(verb);
          assert.equal(code, 0, said);
        }
        const zk = await place.client();
        await create(zk, 20);
        await zk.close();
        const dir = `${place.dataDir}/version-2`;
        const pid = lockHolder(dir);
        await whileFrozen({ pid, kill: (signal) => process.kill(pid, signal) }, () => {
          fs.rmSync(dir, { recursive: true });
          fs.writeFileSync(dir, "");
        });
        const { code, said } = await script("stop");
        assert.match(said, /the next start will lack data[^]*ended with code 10/);
        assert.equal(code, 1);
      } finally {
        await script("stop");
      }
    }),
);

it(
  "an embedded server's stop() rejects if it cannot write the missing files",
  { skip },
  async () => {
    const dataDir = fs.mkdtempSync(`${tmpdir()}/zkpeer-unsaved-`);
    const spoiled = async (options) => {
      const server = await startServer(options);
      await using zk = connect(server.connectString);
      await create(zk, 20);
      await zk.close();
      const dir = `${server.peer.config.dataDir}/version-2`;
      fs.rmSync(dir, { recursive: true });
      fs.writeFileSync(dir, "");
      return server;
    };
    try {
      const server = await spoiled({ dataDir });
      const control = await server.control();
      await assert.rejects(server.stop(), { name: "Fault", message: /next start will lack data/ });
      await assert.rejects(fetch(control));
      // Nobody misses the data of a temporary folder.
      await (await spoiled({})).stop();
    } finally {
      fs.rmSync(dataDir, { recursive: true });
    }
  },
);

/** Ways to put the data of the folder `from` into `dir`, whose server runs. */
const SWAPS = {
  "the folder is exchanged"(from, dir) {
    fs.renameSync(dir, `${from}.old`);
    fs.renameSync(from, dir);
  },
  "all its files are exchanged"(from, dir) {
    for (const path of filesIn(dir, "")) fs.rmSync(path);
    for (const path of filesIn(from, "")) fs.copyFileSync(path, `${dir}/${basename(path)}`);
  },
};

const dataFiles = (dir) =>
  [...filesIn(dir, "log."), ...filesIn(dir, "snapshot.")].map((path) => [
    basename(path),
    crc32(fs.readFileSync(path)),
  ]);

for (const [how, swap] of Object.entries(SWAPS)) {
  it(
    `a server leaves an older copy of its data alone if ${how}, and a restart begins from it`,
    { skip },
    () =>
      inPlace({ ...WITHOUT_FLUSHES, preAllocSize: "64" }, async (place) => {
        const [dir, copy] = [`${place.dataDir}/version-2`, `${place.dir}/copy`];
        const server = place.start();
        await server.waitServing();
        const zk = await place.client();
        await zk.create("/good", "");
        await whileFrozen(server, () => fs.cpSync(dir, copy, { recursive: true }));
        const copied = dataFiles(copy);
        await zk.delete("/good");
        await zk.create("/bad", "");
        await zk.close();
        await whileFrozen(server, () => swap(copy, dir));
        await server.stop();
        assert.deepEqual(dataFiles(dir), copied);
        assert.match(
          server.log(),
          /ERROR .* data that this server did not write .*(snapshot\.0|log\.1)/,
        );
        assert.equal((await server.exited).code, 10);
        await place.start().waitServing();
        const names = await (await place.client()).children("/");
        assert.deepEqual(names.sort(), ["good", "zookeeper"]);
      }),
  );
}

it(
  "a server leaves the log of another server alone, and writes its own files once that is gone",
  { skip },
  () =>
    inPlace({ ...WITHOUT_FLUSHES, preAllocSize: "64" }, async (place) => {
      const dir = `${place.dataDir}/version-2`;
      const server = place.start();
      await server.waitServing();
      const zk = await place.client();
      await create(zk, 1);
      const other = fs.readFileSync(`${dir}/log.1`);
      await create(zk, 9);
      // As if ZooKeeper 3.4 had started in a new folder. It begins without a snapshot.
      await whileFrozen(server, () => {
        fs.rmSync(dir, { recursive: true });
        fs.mkdirSync(dir);
        fs.writeFileSync(`${dir}/log.1`, other);
      });
      assert.equal((await status(place, "--may-stop", "1")).code, 1);
      await until(() => server.log().includes(FILES_NOT_WRITTEN));
      assert.deepEqual(dataFiles(dir), [["log.1", crc32(other)]]);
      assert.equal(lockHolder(dir), null);

      fs.rmSync(`${dir}/log.1`);
      await until(() => server.log().includes(FILES_WRITTEN));
      await server.stop("SIGKILL");
      await place.start().waitServing();
      assert.equal((await (await place.client()).children("/")).length, 11);
    }),
);

it("the command that status names brings the lost znodes back", async () => {
  const sim = new LossTrial(1, { dataLogDir: "/logs" });
  await sim.run(() => sim.lose(), Infinity);
  await inPlace(WITHOUT_FLUSHES, async (place) => {
    const folders = { data: place.dataDir, logs: `${place.dir}/it's  $logs` };
    for (const path of sim.lostFiles()) {
      const real = path.replace(/^\/(data|logs)/, (_, key) => folders[key]);
      fs.mkdirSync(dirname(real), { recursive: true });
      fs.writeFileSync(real, sim.keeper.storage.files.get(path).read(0, Infinity));
    }
    await place.start({ args: ["--set", `dataLogDir=${folders.logs}`] }).waitServing();
    const run = async (label) => {
      const { code, out } = await withoutLateness(() => status(place));
      assert.match(out, label);
      const [, words] = /^ +zkpeer (restore .*)$/m.exec(out);
      const ran = await runCommand(["sh", "-c", `exec "$@" ${words}`, "sh", ...zkpeerCommand()], {
        env: { XDG_STATE_HOME: `${place.dir}/state` },
      });
      assert.equal(ran.code, 0, ran.said);
      return code;
    };
    const record = sim.lostFiles().find((path) => basename(path) === "loss").replace(
      "/data",
      place.dataDir,
    );
    assert.equal(await run(/^degraded: data was lost/m), 1);
    const zk = await place.client();
    for (const path of sim.paths) {
      assert.equal(new TextDecoder().decode((await zk.get(path)).data), path);
    }

    fs.writeFileSync(record, ""); // as unknown as the folder of an earlier release
    await eventually(async () => (await status(place)).code === 0);
    assert.equal(await run(/^note: .* only its log tells/m), 0);
  });
});
