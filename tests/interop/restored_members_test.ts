// What must not go on as if nothing had happened, beside real Java servers: a client's session after
// a restore, and a standalone server on the folder of a member.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { dirname, join } from "node:path";
import { it } from "node:test";
import { connect, startServer } from "../../mod.ts";
import { clientOf, startJava } from "../support/data/data_dir.ts";
import { runHere } from "../support/fakes/io.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { startObserver } from "../support/servers/observer.ts";
import { eventually, unbroken } from "../support/until.ts";

const JAVA = "3.9.5";
/** No session ends by itself during a test. */
const SESSION_MS = 1_000_000;
const settings = { maxSessionTimeout: `${SESSION_MS}` };

/** A member of 3.4 has no snapshot at first. */
const startAlone = (dataDir) => startServer({ dataDir, settings: ["snapshot.trust.empty=true"] });

async function inEnsemble(kind, work) {
  const mixed = await MixedEnsemble.lay([kind, kind], { settings });
  try {
    await mixed.startAll();
    await work(mixed);
  } finally {
    await mixed.close();
  }
  fs.rmSync(mixed.dir, { recursive: true });
}

/** `restore` follows the steps that the command prints, and returns its output. */
const besideBackup = (kind, work) =>
  inEnsemble(kind, async (mixed) => {
    const [backup, out] = ["backup", "restored"].map((name) => join(mixed.dir, name));
    const list = mixed.sids.map((sid) => mixed.seat(sid))
      .map((m) => `${m.host}:${m.quorumPort}:${m.electionPort};${m.clientPort}`).join();
    const { child } = await startObserver(mixed.dir, list, "--backup", backup);
    const savedLock = (data) =>
      eventually(async () =>
        (await runHere(["shell", "--from", backup, "get", "/lock"])).out === `${data}\n`
      );
    const restore = async (to) => {
      await mixed.kill(1, 2);
      const restored = await runHere(["restore", backup, "--to", `${to}`, "--data-dir", out]);
      assert.equal(restored.code, 0, restored.err);
      for (const sid of mixed.sids) {
        mixed.wipe(sid);
        fs.cpSync(join(out, "version-2"), mixed.versionDir(sid), { recursive: true });
      }
      await mixed.startAll();
      return restored.out;
    };
    try {
      await work(mixed, savedLock, restore);
      await mixed.client([1, 2]).create("/lock", "after the restore");
      await savedLock("after the restore");
      const check = await runHere(["restore", backup, "--to", "latest", "--check"]);
      assert.equal(check.code, 0, check.err);
    } finally {
      await child.stop();
    }
  });

for (const kind of rows([OURS, "3.4.14", JAVA], [OURS, JAVA])) {
  const skip = kind !== OURS && (javaUnavailable(kind) ?? false);
  it(
    `on ${kind}, a restore ends the sessions of a lock's old and new holder`,
    { skip },
    () =>
      besideBackup(kind, async (mixed, savedLock, restore) => {
        const [old, next] = [1, 2].map((sid) => mixed.client([sid], { timeoutMs: SESSION_MS }));
        await next.create("/kept");
        await old.create("/lock", "old", { ephemeral: true });
        const { czxid } = await old.exists("/lock");
        await old.delete("/lock");
        await next.create("/lock", "next", { ephemeral: true });
        await savedLock("next");

        assert.match(await restore(czxid), /^ended: .* with 1 ephemeral,/m);
        assert.deepEqual((await mixed.client([1, 2]).children("/")).sort(), ["kept", "zookeeper"]);
        for (const zk of [old, next]) {
          await assert.rejects(unbroken(() => zk.children("/")), /SESSIONEXPIRED/);
        }
      }),
  );
}

// The restored tree has the backup's zxid, but not its ephemerals. No digest shows that in 3.4.
for (const kind of rows([OURS, "3.4.14", JAVA], ["3.4.14"])) {
  const skip = kind !== OURS && (javaUnavailable(kind) ?? false);
  it(
    `on ${kind}, a backup follows a restore of its last state, and sees no loss`,
    { skip },
    () =>
      besideBackup(kind, async (mixed, savedLock, restore) => {
        await mixed.client([1], { timeoutMs: SESSION_MS }).create("/lock", "old", {
          ephemeral: true,
        });
        await savedLock("old");
        await restore("latest");
      }),
  );
}

for (const version of rows(["3.4.14", JAVA], [JAVA])) {
  const skip = javaUnavailable(version) ?? false;
  it(
    `no server stands alone on a member of ${version}, unless Java has done so`,
    { skip },
    () =>
      inEnsemble(version, async (mixed) => {
        await mixed.client([2]).create("/of-the-ensemble");
        await eventually(() => mixed.client([1]).exists("/of-the-ensemble"));
        await mixed.stop(1, 2);
        const copy = (name) => {
          const dataDir = join(mixed.dir, name, "data");
          fs.cpSync(dirname(mixed.versionDir(1)), dataDir, { recursive: true });
          return dataDir;
        };
        const assertServes = async (dataDir) => {
          const server = await startAlone(dataDir);
          const zk = connect(server.connectString);
          await zk.set("/of-the-ensemble", "alone");
          await zk.close();
          await server.stop();
        };

        const [accepted, shrunk] = [copy("accepted"), copy("shrunk")];
        await assert.rejects(
          startAlone(accepted),
          /stand alone.* files currentEpoch/,
        );
        fs.rmSync(join(accepted, "version-2/currentEpoch"));
        await assertServes(accepted);

        const java = await startJava(await prepare(version), dirname(shrunk));
        await (await clientOf(java)).close();
        await java.stop();
        for (const _ of [1, 2]) await assertServes(shrunk);
      }),
  );
}
