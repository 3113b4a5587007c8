// Ensembles with little memory: each limit refuses in clear words, and all members go on. V8 ends a
// member that passes its heap, and the test reads the peak of its resident memory.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { it } from "node:test";
import { OPEN_ACL, part } from "../../mod.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { launchWith, peakMib, promisedMib } from "../support/memory/ensemble.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { runZkpeer } from "../support/servers/zkpeer_process.ts";
import { eventually } from "../support/until.ts";

const JAVA = "3.9.6";
const skip = javaUnavailable(JAVA) ?? false;
const HEAP_MIB = 128;

const ownList = (i) => [...OPEN_ACL, { perms: 1, id: { scheme: "digest", id: `user${i}:x` } }];
const creates = (client, count, data, options = () => ({})) => (round) =>
  client.transaction(
    Array.from({ length: count }, (_, i) =>
      part.create(`/f/${round}-${i}`, data, options(`${round}-${i}`))),
  );

/** Server 3 leads. `settings` gives the lines of each server. */
async function capped(kinds, settings, story) {
  const mixed = await MixedEnsemble.lay(kinds, launchWith(HEAP_MIB));
  try {
    mixed.configure(settings(3));
    await mixed.start(3);
    mixed.configure(settings(1));
    writeFileSync(`${mixed.seat(1).dataDir}/initialize`, ""); // or it would wait for 2
    await mixed.start(1);
    await mixed.serving([1, 3]); // only now 2 starts, because 1 and 2 could elect without 3
    await mixed.start(2);
    assert.deepEqual(await mixed.serving(), ["follower", "follower", "leader"]);
    const client = mixed.client([1]);
    await client.create("/f");
    await story(mixed, client);
    await mixed.align("/goes-on");
    checkPeaks(mixed);
  } finally {
    await mixed.close();
    rmSync(mixed.dir, { recursive: true, force: true });
  }
}

function checkPeaks(mixed) {
  for (const { sid, server } of mixed.seats.filter(({ kind }) => kind === OURS)) {
    const peak = peakMib(server);
    assert.ok(peak < promisedMib(HEAP_MIB), `server ${sid} needed ${peak} MiB`);
  }
}

/** Repeats a request until it is refused, and expects these words in the log. */
async function untilRefused(server, logged, ask) {
  await assert.rejects(async () => {
    for (let round = 0; round < 5000; round++) await ask(round);
  }, { code: ErrorCode.SYSTEMERROR });
  await eventually(() => logged.test(server.log()), server.log);
}

it("a small memory stops watches, access lists and data", async () => {
  await capped([OURS, OURS, OURS], () => ({}), async (mixed, client) => {
    const leader = mixed.server(3);
    const leaking = mixed.client([2]);
    const watch = (i) => leaking.exists(`/${"w".repeat(100_000)}${i}`, true);
    await untilRefused(mixed.server(2), /refused a watch.*fill the memory/, watch);
    assert.ok(await mixed.client([2]).exists("/f", true));
    await leaking.close();
    const large = (i) => client.create(`/large${i}`, new Uint8Array(500_000));
    await untilRefused(leader, /refused a write: .*fill the memory/, large);
    for (let i = 2; i < 40; i++) await client.delete(`/large${i}`);
    await eventually(() => client.create("/room").catch(() => false)); // after the next heartbeat
    const lists = creates(client, 1000, null, (i) => ({ acl: ownList(i) }));
    await untilRefused(leader, /refused a write: .*fill the memory/, lists);
    const { host, clientPort } = mixed.seat(3);
    assert.match(runZkpeer("status", `${host}:${clientPort}`).stdout, /no memory for more znodes/);
    checkPeaks(mixed);
    await mixed.kill(1, 2, 3);
    await mixed.startAll();
    const later = mixed.client([1]);
    await assert.rejects(later.create("/more"), { code: ErrorCode.SYSTEMERROR });
    for (const i of [0, 1]) await later.delete(`/large${i}`);
    await eventually(() => later.create("/more").catch(() => false)); // after the next heartbeat
  });
});

it("a full leader drops a frozen follower, which then has room for a snapshot", async () => {
  // The writes must fill the backlog before the leader drops the follower for its silence.
  await capped([OURS, OURS, OURS], () => ({ syncLimit: "600" }), async (mixed, client) => {
    const [leader, data] = [mixed.server(3), new Uint8Array(500_000)];
    await untilRefused(leader, /fill the memory/, (i) => client.create(`/large${i}`, data));
    mixed.pause(2);
    for (let i = 0; i < 160; i++) await client.set("/large0", data);
    mixed.resume(2);
    await eventually(() => leader.log().includes("too slowly for the memory"), leader.log);
    await mixed.client([2]).connected();
    await mixed.serving();
    await client.delete("/large0");
    await eventually(() => client.create("/more").catch(() => false));
  });
});

it("the limits of pages, tables and sessions hold beside a Java member", { skip }, async () => {
  const settings = () => ({ maxPagedMemory: "8192", maxTableSize: "100", maxSessions: "5" });
  await capped([JAVA, OURS, OURS], settings, async (mixed, client) => {
    const leader = mixed.server(3);
    for (
      const [logged, ask] of [
        [/have reached maxPagedMemory/, creates(client, 10, new Uint8Array(20_000))],
        [/has maxTableSize entries/, creates(client, 10, null, (i) => ({ acl: ownList(i) }))],
        [/too many ephemerals/, creates(client, 10, null, () => ({ ephemeral: true }))],
      ]
    ) {
      await untilRefused(leader, logged, ask);
      await client.deleteTree("/f");
      await eventually(() => client.create("/f").catch(() => false));
    }
    const four = [1, 2, 3, 4].map(() => mixed.client([3]));
    for (const one of four) await one.connected();
    const late = mixed.client([3]);
    await eventually(() => /refused a session.*maxSessions/.test(leader.log()));
    for (const one of four) await one.close();
    await late.connected();
  });
});

it("a leader with room refuses data for which no quorum has room", async () => {
  const settings = (sid) => ({ maxDataMemory: sid === 3 ? "0" : "100" });
  await capped([OURS, OURS, OURS], settings, async (mixed, client) => {
    await client.create("/large", new Uint8Array(200_000));
    await untilRefused(
      mixed.server(3),
      /no quorum has room in its memory/,
      creates(client, 1, null),
    );
    await eventually(() => mixed.server(1).log().includes("the memory for znodes is full"));
    await client.deleteTree("/f");
    await client.delete("/large");
    await eventually(() => client.create("/more").catch(() => false));
  });
});
