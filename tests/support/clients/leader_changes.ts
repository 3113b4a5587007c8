// Real clients stay connected, and keep their locks, while the leader of real servers changes.

import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import { runHere } from "../fakes/io.ts";
import { startChild } from "../servers/child.ts";
import { freePorts, javaUnavailable } from "../servers/java.ts";
import { loopback, MixedEnsemble, OURS } from "../servers/mixed_ensemble.ts";
import { using } from "../servers/secured.ts";
import { zkpeerCommand } from "../servers/zkpeer.ts";
import { addressesOf, runStatus } from "../status.ts";
import { administered } from "../step_down.ts";
import { eventually } from "../until.ts";
import { curatorCommand, installed as curator } from "./curator.ts";
import { installed as kazoo, kazooCommand } from "./kazoo.ts";
import { startWriters } from "./writers.ts";

const skip = javaUnavailable() ?? curator.why ?? kazoo.why ?? false;

/** Runs `story` with serving members of these kinds, and a function that runs `zkpeer step-down`. */
async function withMembers(kinds, story) {
  const host = await loopback();
  const ports = await freePorts(kinds.length, host);
  const members = kinds.map((kind, i) => kind === OURS ? administered(ports[i], host) : kind);
  const mixed = await MixedEnsemble.lay(members, { host });
  const stepDown = async (...more) => {
    const admin = ["--admin-port", `${ports[await mixed.leader() - 1]}`, "--timeout", "30"];
    return await runHere(["step-down", addressesOf(mixed), ...admin, ...more]);
  };
  await using(mixed, async () => {
    await mixed.startAll();
    await story(mixed, stepDown);
  });
}

/**
 * Waits until the others could take over, as `step-down` demands. A former leader needs time to
 * rejoin, and a member that has just restarted serves before it has caught up with the writers.
 */
async function awaitSuccessors(mixed) {
  await mixed.serving();
  const mayStop = async () =>
    runStatus(addressesOf(mixed), "--may-stop", `${await mixed.leader()}`);
  await eventually(async () => (await mayStop()).code === 0, "a yes of --may-stop");
}

export function testStepDowns(count) {
  it(
    `Curator, kazoo and zkpeer lock hold through ${count} step-downs under load`,
    { skip },
    () =>
      withMembers([OURS, OURS, OURS], async (mixed, stepDown) => {
        const servers = addressesOf(mixed);
        const job = ["sh", "-c", "echo 'state: holds'; exec sleep 100000"];
        const holders = Object.entries({
          curator: curatorCommand(curator.dir, "CuratorLatch", servers),
          kazoo: kazooCommand(kazoo.dir, "kazoo_holder.py", servers),
          lock: [...zkpeerCommand(), "lock", "-s", servers, "/job", "--", ...job],
        }).map(([name, command]) =>
          startChild(command, { logFile: join(mixed.dir, `${name}.log`) })
        );
        const states = () => holders.map(({ log }) => log().match(/(?<=^state: ).*/gm)?.join(", "));
        try {
          await eventually(
            () => states().every((text) => text?.includes("holds")),
            () => `${states()}`,
          );
          await using writers = await startWriters(mixed, mixed.sids);
          const before = states();
          for (let i = 0; i < count; i++) {
            await awaitSuccessors(mixed);
            const to = await mixed.leader() % 3 + 1;
            const { code, err } = await stepDown(...i % 2 === 0 ? ["--to", `${to}`] : []);
            assert.equal(code, 0, err);
            if (i % 2 === 0) assert.equal(await mixed.leader(), to);
            await writers.allWrite();
          }
          assert.deepEqual(writers.report().troubles, []);
          assert.deepEqual(
            [states(), holders.map(({ exit }) => exit())],
            [before, [
              null,
              null,
              null,
            ]],
          );
        } finally {
          await Promise.all(holders.map((holder) => holder.stop()));
        }
      }),
  );
}

/**
 * Server 2 is ours. It becomes the leader of `java`, hands over to each of them, and outlives them.
 * Writers stay through its own step-down. After a Java leader they may have to reconnect.
 */
export function testBesideJava(java, rounds) {
  it(
    `Apache's client stays with a zkpeer between two servers of ${java}`,
    { skip },
    () =>
      withMembers([java, OURS, java], async (mixed, stepDown) => {
        const reader = mixed.client([2], { timeoutMs: 30_000 });
        await reader.exists("/");
        const states = [];
        reader.onStateChange((state) => states.push(state));
        const killLeader = async (writers) => {
          const leader = await mixed.leader();
          await mixed.kill(leader);
          await Promise.all([writers.allWrite(), reader.sync()]);
          await mixed.start(leader);
          await mixed.serving();
          const isReconnect = (text) => /Disconnected|CONNECTIONLOSS|SyncConnected/.test(text);
          assert.deepEqual(writers.report().troubles.filter((text) => !isReconnect(text)), []);
        };
        for (let round = 0; round < rounds; round++) {
          if (await mixed.leader() !== 2) {
            await using writers = await startWriters(mixed, [2]);
            while (await mixed.leader() !== 2) await killLeader(writers);
          }
          await using writers = await startWriters(mixed, [2]);
          const to = round % 2 === 0 ? 1 : 3;
          await awaitSuccessors(mixed);
          const { code, err } = await stepDown("--to", `${to}`);
          assert.deepEqual([code, await mixed.leader()], [0, to], err);
          await writers.allWrite();
          await mixed.serving();
          assert.deepEqual(writers.report().troubles, []);
          const refused = await stepDown();
          assert.deepEqual([refused.code, /it is a Java server/.test(refused.err)], [1, true]);
          await killLeader(writers);
        }
        assert.deepEqual(states, []);
      }),
  );
}
