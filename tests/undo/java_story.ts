// Undoes a `deleteall` in an ensemble of Java servers under load, with the commands of the manual.
// The tool is killed while it writes, and so is the leader.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { type Child, startChild } from "../../lib/host/launch/child.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect } from "../../mod.ts";
import { SeededRandom } from "../support/data/store_kit.ts";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { javaTools, prepare, runJava } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { startObserver } from "../support/servers/observer.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { doneOnce, eventually, unbroken } from "../support/until.ts";
import {
  accidentIn,
  contentOf,
  fill,
  itemPath,
  leaksTo,
  OWNER,
  protectedIn,
  TOP,
} from "./accident.ts";

const PATIENT = { limitMs: 300_000, everyMs: 10 };

export async function undoInJava(version: string, items: number, kills: number): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-undo-java-"));
  const java = await ensemble([version, version, version], {
    dir,
    jvmArgs: ["-Dzookeeper.extendedTypesEnabled=true"],
    settings: { maxSessionTimeout: "120000", syncLimit: "100", initLimit: "100" },
  });
  const [zk, stranger] = [0, 1].map(() => connect(java.connectString, { timeoutMs: 120_000 }));
  const children: Child[] = [];
  const random = new SeededRandom(items);
  let isLoading = true;
  try {
    const backup = join(dir, "backup");
    const list = java.members.map((m) => `${m.host}:${m.quorumPort}:${m.electionPort}`).join(",");
    children.push((await startObserver(dir, list, "--backup", backup)).child);
    const run = (...args: string[]) => runHere(args, fakeIo({ XDG_STATE_HOME: dir }));
    await eventually(async () => (await run("restore", backup)).code === 0, "the backup begins");
    await zk.auth("digest", OWNER);
    await zk.create("/others");
    await fill(zk, items, version.startsWith("3.4"));
    const content = await contentOf(zk);
    const secrets = protectedIn(content);
    const leaks: string[] = [];
    const load = (async () => {
      let count = 0;
      for (; isLoading; count++) {
        await doneOnce(() => stranger.create(`/others/${count}`), ErrorCode.NODEEXISTS);
        leaks.push(...await leaksTo(stranger, [secrets[0], secrets[count % secrets.length]]));
        await setTimeout(20); // the rate of the load
      }
      return count;
    })();
    load.catch(() => {}); // it is awaited below
    // Older releases of zkCli delete one znode at a time.
    const cli = await runJava(await prepare("3.9.5"), javaTools.cli, [
      "-server",
      java.connectString,
    ], {
      stdin: `addauth digest ${OWNER}\ndeleteall ${TOP}\nquit\n`,
    });
    await zk.sync();
    assert.equal(await zk.exists(TOP), null, cli.stdout + cli.stderr);
    const zxid = await eventually(
      async () => accidentIn((await run("inspect", "log", backup, "--path", `${TOP}/**`)).out),
      "the backup has the accident",
    );
    const restore = [
      "restore",
      backup,
      "--before",
      zxid,
      "--confirm", // a consumer has taken items just before
      "--path",
      TOP,
      "--into",
      java.connectString,
    ];
    const dry = await run(...restore, "--dry-run");
    assert.equal(dry.code, 0, dry.err);
    assert.equal(await zk.exists(TOP), null);

    /** Starts the tool, and resolves when it has reached some point. */
    const startUntil = async (isReached: () => Promise<unknown>): Promise<Child> => {
      const logFile = join(dir, `restore-${children.length}.log`);
      const child = startChild([...zkpeerCommand(), ...restore], {
        logFile,
        env: { XDG_STATE_HOME: dir },
      });
      children.push(child);
      await eventually(
        async () => child.exit() !== null || Boolean(await isReached()),
        child.log,
        PATIENT,
      );
      return child;
    };
    const queued = async () => (await unbroken(() => zk.exists(`${TOP}/queue`)))?.numChildren ?? 0;
    const grown = async () => {
      const goal = await queued() + random.below(Math.floor(items / (kills + 1) / 2));
      return async () => await queued() > goal;
    };
    const kill = async (child: Child): Promise<void> => {
      child.kill("SIGKILL");
      await child.exited;
      console.log(`${child.log()}killed at ${await queued()} items`);
      leaks.push(...await leaksTo(stranger, secrets));
    };
    for (let round = 0; round < kills; round++) await kill(await startUntil(await grown()));
    const leader = await eventually(() => java.leader());
    const survivor = await startUntil(await grown());
    await java.stop(leader, "SIGKILL");
    // The owner can read this item when the tool has begun to set the lists.
    const isReleased = () => zk.get(itemPath(items - 10)).then(Boolean, () => false);
    await eventually(
      async () => survivor.exit() !== null || await isReleased(),
      survivor.log,
      PATIENT,
    );
    await unbroken(() => zk.sync());
    assert.ok(await isReleased(), survivor.log());
    await kill(survivor);
    const last = await run(...restore);
    console.log(last.out, last.err);
    assert.equal(last.code, 4, "only the owner can compare the finished protected znodes");
    const checked = await run(...restore, "--auth", OWNER);
    assert.match(`${checked.code} ${checked.out}`, /^0 .*write nothing/s);

    isLoading = false;
    const written = await load;
    assert.deepEqual(await contentOf(zk), content);
    assert.deepEqual(leaks, []);
    assert.equal((await zk.children("/others")).length, written);
    assert.equal(
      await zk.create(`${TOP}/queue/item-`, "next", { sequential: true }),
      itemPath(items),
    );
    const diff = ["diff", backup, "--from", String(BigInt(zxid) - 1n), "--path", TOP];
    await eventually(
      async () => (await run(...diff)).out === `+ ${itemPath(items)} "next"\n`,
      "only the new item differs",
    );
  } finally {
    isLoading = false;
    zk.abandon();
    stranger.abandon();
    await Promise.all(children.map((child) => child.stop()));
    await java.stopAll();
    rmSync(dir, { recursive: true });
  }
}
