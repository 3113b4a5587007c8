// The mark of a folder (storage.md 7.6) beside real Java servers: nothing that they or an operator
// ordinarily do causes an alarm, and they read a folder that has it.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { clientOf, startJava } from "../support/data/data_dir.ts";
import { runHere } from "../support/fakes/io.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runCommand } from "../support/servers/run_command.ts";
import { eventually } from "../support/until.ts";

const SMALL = { snapCount: "10", preAllocSize: "64" };
const ALL = { recursive: true };
const settings = Object.entries(SMALL).map((line) => line.join("="));
const logsIn = (dir) =>
  fs.readdirSync(dir).filter((name) => name.startsWith("log.")).map((name) => join(dir, name));

/** Returns how many znodes of earlier visits the server had. */
async function visit(zk, server, writes) {
  try {
    const had = (await zk.children("/")).length - 1;
    for (let i = 0; i < writes; i++) await zk.create("/n", "", { sequential: true });
    return had;
  } finally {
    await zk.close();
    await server.stop();
  }
}

async function ours(dataDir, writes = 0) {
  const server = await startServer({ dataDir, settings });
  return await visit(connect(server.connectString), server, writes);
}

for (const version of ["3.4.14", "3.9.5"]) {
  describe(
    `a folder with a mark and Java ${version}`,
    { skip: javaUnavailable(version) ?? false },
    () => {
      it("starts after Java, its purge, a copy, a restore and an accepted loss", async () => {
        const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-lost-logs-"));
        const [data, dist] = [join(dir, "data"), await prepare(version)];
        const java = async (writes = 0) => {
          const server = await startJava(dist, dir, [], SMALL);
          return await visit(await clientOf(server), server, writes);
        };
        assert.deepEqual([await ours(data, 40), await java(40), await ours(data, 3)], [0, 40, 80]);

        const purge = ["org.apache.zookeeper.server.PurgeTxnLog", data, "-n", "3"];
        assert.equal((await runCommand(["java", "-cp", dist.classpath, ...purge])).code, 0);
        assert.equal(fs.existsSync(join(data, "version-2/log.1")), false);
        fs.cpSync(data, join(dir, "copy"), { recursive: true });
        assert.deepEqual([await ours(data, 20), await ours(join(dir, "copy"))], [83, 83]);

        const restore = [
          "restore",
          join(dir, "copy"),
          "--to",
          "latest",
          "--data-dir",
          `${dir}/new`,
        ];
        assert.equal((await runHere(restore)).code, 0);
        fs.renameSync(join(data, "version-2"), join(dir, "away"));
        fs.cpSync(join(dir, "new/version-2"), join(data, "version-2"), { recursive: true });
        assert.deepEqual([await ours(data), await java(), await ours(data, 2)], [83, 83, 83]);

        for (const path of logsIn(join(data, "version-2"))) fs.rmSync(path);
        const refusal = await ours(data).catch(({ message }) => message);
        const [, command] = /To accept the loss, run: zkpeer (.*)$/.exec(refusal);
        assert.equal((await runHere(command.split(" "))).code, 0);
        const left = await ours(data);
        assert.deepEqual([left >= 83, await java()], [true, left]);
        fs.rmSync(dir, { recursive: true });
      });

      it("starts on a copy of a running server that has begun a log meanwhile", async () => {
        const dir = fs.mkdtempSync(join(tmpdir(), "zkpeer-lost-logs-"));
        const [live, copy] = ["live", "data"].map((name) => join(dir, name, "version-2"));
        const server = await startServer({ dataDir: join(dir, "live"), settings });
        const zk = connect(server.connectString);
        const write = async () => {
          for (let i = 0; i < 40; i++) await zk.create("/n", "", { sequential: true });
        };
        await write();
        // As cp and tar do: they list the folder first, and read each file later.
        const names = fs.readdirSync(live).filter((name) => /^(log|snapshot)\.\w+$/.test(name));
        await write();
        for (const name of [...names, "zkpeer.mark"]) fs.cpSync(join(live, name), join(copy, name));
        for (const name of ["newest", "all"]) fs.cpSync(copy, join(dir, name, "version-2"), ALL);
        const mark = fs.readFileSync(join(live, "zkpeer.mark"));
        await visit(zk, server, 0);

        const had = await ours(join(dir, "data"));
        assert.ok(had >= 40 && had < 80, `${had}`);
        const java = await startJava(await prepare(version), dir, [], SMALL);
        assert.equal(await visit(await clientOf(java), java, 0), had);
        assert.equal(await ours(join(dir, "data")), had);

        // A copy without any log, that of a stopped server, and the folder itself after a crash
        for (const path of logsIn(join(dir, "all/version-2"))) fs.rmSync(path);
        fs.cpSync(join(live, "zkpeer.mark"), join(dir, "newest/version-2/zkpeer.mark"));
        for (const name of fs.readdirSync(live)) {
          if (!names.includes(name)) fs.rmSync(join(live, name));
        }
        fs.writeFileSync(join(live, "zkpeer.mark"), mark);
        for (const name of ["all", "newest", "live"]) {
          await assert.rejects(ours(join(dir, name)), /logs are missing/, name);
        }
        fs.rmSync(dir, { recursive: true });
      });

      it("is not empty after Java has had a TRUNC there, or was killed there", async () => {
        const mixed = await MixedEnsemble.lay([version, version, OURS], { settings: SMALL });
        const assertWhole = async () => {
          await mixed.kill(3);
          await mixed.become(3, OURS);
          await mixed.serving();
          assert.doesNotMatch(mixed.server(3).log(), /logs are missing/);
          const zk = mixed.client([3]);
          assert.deepEqual((await zk.children("/")).sort(), ["a", "zookeeper"]);
        };
        try {
          await mixed.startFirst(3, 1, 2);
          await mixed.serving();
          await mixed.lead(3);
          await mixed.align("/a");
          const zk = mixed.client([3], { timeoutMs: 100_000 });
          await zk.connected();
          await mixed.align("/a/level");
          for (const sid of [1, 2]) mixed.pause(sid);
          zk.create("/tail").catch(() => {});
          const hasTail = () =>
            logsIn(mixed.versionDir(3)).some((path) => fs.readFileSync(path).includes("/tail"));
          await eventually(hasTail);
          zk.abandon();
          await mixed.kill(1, 2);
          await mixed.stop(3);
          await mixed.start(1, 2);
          await mixed.serving([1, 2]);
          await mixed.become(3, version);
          await mixed.serving();
          assert.equal(hasTail(), false);
          await assertWhole();
        } finally {
          await mixed.close();
        }
        fs.rmSync(mixed.dir, { recursive: true });
      });
    },
  );
}

it("a leader without extended types keeps the znodes with a TTL that Java has created", {
  skip: javaUnavailable("3.9.5") ?? false,
}, async () => {
  const java = { version: "3.9.5", settings: { extendedTypesEnabled: "true" } };
  const mixed = await MixedEnsemble.lay([java, java, OURS]);
  try {
    await mixed.start(1, 2);
    await mixed.serving([1, 2]);
    await mixed.start(3);
    await mixed.serving();
    await mixed.client([1]).create("/ttl", "", { ttlMs: 90_000_000 });
    await mixed.lead(3);
    await mixed.align("/later");
    assert.ok((await mixed.client([1]).children("/")).includes("ttl"));
    assert.match(mixed.server(3).log(), /do not expire while this server leads.*znodes=1/);
  } finally {
    await mixed.close();
  }
  fs.rmSync(mixed.dir, { recursive: true });
});
