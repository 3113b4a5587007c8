// An unlisted observer beside simulated members that behave as Java: what it sends, when it goes to
// a leader, and what it costs that leader.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { parseMembership } from "../../lib/server/config/config.ts";
import { sourceOf } from "../../lib/tools/feed/peer_source.ts";
import { missedCount } from "../../lib/server/peer/unlisted_observer/gap.ts";
import { freeSessionByte } from "../../lib/server/peer/unlisted_observer/ids.ts";
import { LAG_MAX, PAUSE_MAX, Pauses } from "../../lib/server/peer/unlisted_observer/pace.ts";
import { Cluster, ELECTION_PORT, memberLine, QUORUM_PORT } from "../../lib/sim/cluster.ts";
import { SimDisk } from "../../lib/sim/disk.ts";
import { UnlistedObserverMachine } from "../../lib/sim/unlisted_observer_machine.ts";
import { SimClient } from "../../lib/sim/workload.ts";
import { SimRandom, World } from "../../lib/sim/world.ts";
import { filesOf } from "../../lib/server/store/names.ts";
import { HeldClients } from "./held_clients.ts";

const ALL = [1n, 2n, 3n].map((sid) => memberLine(sid, false));

function stage(kind: "3.9" | "zkpeer" = "3.9", more = {}) {
  const world = new World(1);
  const settings = { initLimit: "100", snapCount: "100000", snapshotSizeFactor: "0", ...more };
  const cluster = new Cluster(world, {
    voters: 3,
    observers: 0,
    kinds: [kind, kind, kind],
    settings,
  });
  const unlisted = new UnlistedObserverMachine(cluster, 1);
  const sent: { port: number; bytes: Uint8Array }[] = [];
  const leader = { queuedMax: 0 };
  cluster.internet.tap = ({ local, remote, queued }, bytes) => {
    if (local.host === unlisted.host) sent.push({ port: remote.port, bytes: bytes.slice() });
    if (remote.host === unlisted.host) leader.queuedMax = Math.max(leader.queuedMax, queued);
  };
  const reach = (claim, ms = 60_000) =>
    assert.ok(world.runFor(ms, claim), `${claim}\n${world.tail(20).join("\n")}`);
  const pass = (ms) => world.runUntil(world.now + ms);
  const workload = { clients: 1, registers: 1, timeoutMs: 10_000, thinkMs: 1000, burst: 1 };
  const client = new SimClient(1, cluster, workload, { violation: assert.fail });
  let made = 0;
  /** Each write has 1000 bytes of data. */
  const write = (count, everyMs = 0) => {
    if (made === 0) client.start();
    for (let i = 0; i < count; i++) {
      client.make(`/${made}`, new Uint8Array(1000), () => void (made += 1));
      const before = made;
      reach(() => made > before);
      pass(everyMs);
    }
  };
  const join = (list = ALL, options = {}) => {
    unlisted.start(list, options);
    reach(() => unlisted.isJoined);
  };
  const isLevel = () =>
    unlisted.isJoined && unlisted.peer?.tree?.digest() === cluster.leader()?.peer?.tree?.digest();
  client.stop();
  for (const node of cluster.nodes) node.start();
  return {
    cluster,
    unlisted,
    sent,
    leader,
    reach,
    pass,
    write,
    join,
    isLevel,
    warned: () => unlisted.warnings.join("\n"),
  };
}

describe("an unlisted observer", () => {
  it("sends only a vote for nobody, without a membership", () => {
    const { sent, join } = stage();
    join();
    const votes = sent.filter(({ port, bytes }) => port === ELECTION_PORT && bytes.length > 8);
    const nobody = "8000000000000000";
    const texts = votes.map(({ bytes }) =>
      Array.from(bytes, (b) => b.toString(16).padStart(2, "0")).join("")
    );
    assert.deepEqual(
      [...new Set(texts)],
      [`0000002800000000${nobody}${nobody}${"0".repeat(16)}${nobody}00000001`],
    );
  });

  it("greets the leader with one id in every run, and election ports with another each time", () => {
    const { sent, join } = stage();
    const idsOfRun = () => {
      sent.length = 0;
      join();
      const greeting = (wanted) => Buffer.from(sent.find(({ port }) => port === wanted).bytes);
      return [greeting(QUORUM_PORT).readBigInt64BE(16), greeting(ELECTION_PORT).toString("hex")];
    };
    const [first, second] = [idsOfRun(), idsOfRun()];
    assert.deepEqual([first[0], second[0]], [9n * 10n ** 18n, 9n * 10n ** 18n]);
    assert.notEqual(first[1], second[1]);
  });

  it("learns the members from one of them, and says how its list differs", () => {
    const { cluster, unlisted, join, reach, warned } = stage();
    join(["server.7=10.0.0.3:2888:3888:observer"]);
    assert.match(
      warned(),
      /server 1 at 10.0.0.1:2888:3888 is not listed.*server 7 is not a member/,
    );
    assert.equal(unlisted.peer?.unlistedObserver?.leader, 3n);
    cluster.node(3n).crash();
    reach(() => unlisted.isJoined && unlisted.peer?.unlistedObserver?.leader !== 3n);
  });

  for (const isAfterEmptyEpoch of [false, true]) {
    it(`stays away from a leader that is only elected${isAfterEmptyEpoch ? ", after an empty epoch" : ""}`, () => {
      const { cluster, unlisted, sent, reach, pass } = stage("zkpeer");
      if (isAfterEmptyEpoch) reach(() => cluster.nodes.every(({ peer }) => peer?.server));
      for (const node of cluster.nodes) node.crash();
      const [, follower, leader] = cluster.nodes;
      for (const node of [follower, leader]) node.storage.put("/data/initialize", "");
      leader.start();
      if (isAfterEmptyEpoch) unlisted.start(ALL);
      pass(1000);
      follower.start();
      reach(() => leader.roleName === "leading");
      follower.pause();
      if (!isAfterEmptyEpoch) unlisted.start(ALL);
      pass(3000);
      assert.deepEqual(sent.filter(({ port }) => port === QUORUM_PORT), []);
      follower.resume();
      reach(() => unlisted.isJoined, 10_000);
    });
  }

  it("leaves when its link is slower than the writes, and comes back", () => {
    const { unlisted, leader, join, write, reach, isLevel, warned } = stage();
    join();
    unlisted.bytesPerMs = 2;
    while (unlisted.isJoined && leader.queuedMax < 1e6) write(1, 100);
    assert.ok(leader.queuedMax < LAG_MAX / 100 * 1200, `${leader.queuedMax} bytes`);
    assert.match(warned(), /it is 10 s behind the leader/);
    unlisted.bytesPerMs = Infinity;
    reach(isLevel);
  });

  it("stays on a slow link that carries the writes", () => {
    const { unlisted, join, write, warned } = stage();
    write(1);
    join();
    unlisted.bytesPerMs = 2;
    write(60, 1000);
    assert.equal(warned(), "");
  });

  it("leaves when its disk falls behind", () => {
    const { unlisted, join, write, warned } = stage();
    join(ALL, { isKept: true });
    unlisted.storage.hold();
    write(13, 1000);
    assert.match(warned(), /its disk is 10 s behind/);
  });

  for (const [kind, how] of [["3.9", "Ctrl-Z"], ["zkpeer", "SIGSTOP"]] as const) {
    it(`loses its link to a ${kind} leader after ${how} during a snapshot`, () => {
      const { cluster, unlisted, write, reach, pass } = stage(kind);
      write(600);
      let served;
      cluster.internet.tap = (link) => {
        if (link.local.port === QUORUM_PORT && link.remote.host === unlisted.host) served = link;
      };
      unlisted.bytesPerMs = 2;
      unlisted.start(ALL);
      reach(() => served?.queued > 100_000);
      if (how === "Ctrl-Z") {
        unlisted.proc?.run(() => unlisted.peer?.unlistedObserver?.fellBehind("suspended"));
      }
      pass(20);
      unlisted.proc?.pause();
      reach(() => !served.isWritable, how === "Ctrl-Z" ? 100 : 60_000);
    });
  }

  it("begins no visit just after Ctrl-Z, even if its pause ends then", () => {
    const { unlisted, sent, join, pass, reach } = stage();
    join();
    const suspend = () =>
      unlisted.proc?.run(() => unlisted.peer?.unlistedObserver?.fellBehind("suspended"));
    suspend();
    pass(1990); // of a pause of 2 s
    suspend();
    sent.length = 0;
    pass(900);
    assert.equal(sent.length, 0);
    reach(() => unlisted.isJoined);
  });

  it("gives up a snapshot that takes too long, and asks for the next ever more rarely", () => {
    const { unlisted, write, pass, warned } = stage();
    write(100);
    unlisted.bytesPerMs = 2;
    unlisted.start(ALL);
    // Each try takes 20 s, and the pauses between them take 40, 80 and 160 s.
    const tries = [22_000, 50_000, 15_000, 85_000, 15_000, 160_000].map((ms) => {
      pass(ms);
      return warned().match(/the sync took more than 20 s/g)?.length;
    });
    assert.deepEqual(tries, [1, 1, 2, 2, 3, 3]);
  });

  for (const [catchUpMax, answer] of [[500_000, "costly"], [800_000, "found"]] as const) {
    it(`weighs 660 kB of missed txns against a limit of ${catchUpMax} bytes`, () => {
      const { unlisted, join, write, pass, reach, isLevel, warned } = stage();
      write(2);
      join(ALL, { isKept: true });
      const after = unlisted.peer.tree.lastZxid;
      pass(1000);
      unlisted.kill();
      write(600);
      join(ALL, { isKept: true, catchUpMax });
      reach(isLevel);
      assert.equal(/asking for a snapshot/.test(warned()), answer === "costly");
      let missed;
      sourceOf(unlisted.peer, null).askMissed(after, "all", (result) => missed = result);
      reach(() => missed !== undefined);
      assert.equal(missed.kind, answer);
    });
  }

  describe("with clients and the folder of an earlier run", () => {
    const syncsOfRestart = (settings) => {
      const { cluster, unlisted, join, write, pass } = stage("zkpeer", settings);
      const options = { isKept: true, client: { host: unlisted.host, port: 2181 } };
      write(3);
      join(ALL, options);
      pass(1000);
      unlisted.kill();
      write(3);
      const syncs = [];
      cluster.observer.syncing = (_, by) => syncs.push(by);
      join(ALL, options);
      assert.equal(unlisted.peer.tree.nodeCount, cluster.leader().peer.tree.nodeCount);
      return syncs.filter((by) => by !== "trunc"); // a short link weighs what it has missed
    };

    it("asks only for what it has missed, if a digest confirms its tree", () => {
      assert.deepEqual(syncsOfRestart({}), ["diff"]);
    });

    it("serves only after a snapshot, if the ensemble sends no digests", () => {
      assert.deepEqual(syncsOfRestart({ "digest.enabled": "false" }), ["diff", "snap"]);
    });
  });

  for (const [tickTime, warning] of [["2000", /^$/], ["10000", /short sessions .* will expire/]]) {
    it(`tells whether its sessions are too short for a leader with tickTime=${tickTime}`, () => {
      const { unlisted, join, pass, warned } = stage("3.9", { tickTime });
      join(ALL, { client: { host: unlisted.host, port: 2181 }, settings: ["diskReserveSize=0"] });
      pass(20_000);
      assert.match(warned(), warning);
    });
  }

  it("copies an ensemble that was made anew", () => {
    const { cluster, unlisted, join, write, reach, isLevel } = stage("zkpeer");
    write(3);
    cluster.leader()?.crash();
    join();
    assert.equal(unlisted.peer?.unlistedObserver?.epoch, 2n);
    for (const node of cluster.nodes) {
      node.crash();
      node.storage.wipe();
      node.start();
    }
    reach(() => unlisted.peer?.unlistedObserver?.epoch === 1n && isLevel(), 10_000);
  });
});

it("the sessions of an observer begin with a byte that no member and no open session has", () => {
  const sids = Array.from({ length: 252 }, (_, i) => 256 + i + 1);
  const membership = parseMembership(sids.map((sid) => `server.${sid}=a:1:2`).join("\n"));
  const byteBeside = (...bytes) =>
    freeSessionByte(
      membership,
      bytes.map((byte) => BigInt.asIntN(64, byte << 56n)),
      new SimRandom(1, ""),
    );
  assert.deepEqual([byteBeside(253n), byteBeside(254n), byteBeside(253n, 254n)], [254, 253, null]);
});

it("pauses double with each further snapshot, and begin anew after a long stay", () => {
  const pauses = new Pauses();
  const after = (servedMs) =>
    pauses.after({ lastedMs: servedMs, servedMs, tookSnapshot: true, wasBehind: false });
  assert.deepEqual([5000, 5000, 5000, 5000, PAUSE_MAX, 5000].map(after), [
    0,
    2000,
    4000,
    8000,
    0,
    2000,
  ]);
});

it("missed txns are counted across the last election", () => {
  const counts = [0x300000005n, 0x200000004n, 0x100000009n, 0x400000001n].map((after) =>
    missedCount(after, 0x20000000an, 0x300000007n)
  );
  assert.deepEqual(counts, [2, 13, 17, 0]);
});

describe("an unlisted observer beside members that keep their clients", () => {
  /** How the observer is synced after a step-down, during which the clients have written on. */
  async function syncsAfterStepDown(settings) {
    const sim = new HeldClients({ settings: { snapCount: "100000", ...settings } });
    await sim.run(async () => {
      const unlisted = new UnlistedObserverMachine(sim.cluster, 1);
      const zk = await sim.at(sim.others[0]);
      await zk.create("/a");
      unlisted.start(ALL);
      await sim.until(() => unlisted.isJoined);
      await sim.sleep(3000);
      assert.equal(await sim.stepDown(), null);
      unlisted.proc.pause();
      await Promise.all(Array.from({ length: 1000 }, () => zk.set("/a", "new")));
      sim.syncs.length = 0;
      unlisted.proc.resume();
      await sim.until(() =>
        unlisted.peer.tree.lastZxid === sim.cluster.leader().peer.tree.lastZxid
      );
    });
    return sim.syncs;
  }

  it("is synced by what it has, whatever gap another unlisted observer has met", async () => {
    const sim = new HeldClients({ settings: { snapCount: "500", snapshotSizeFactor: "1000" } });
    await sim.run(async () => {
      const [early, late] = [1, 2].map((number) =>
        new UnlistedObserverMachine(sim.cluster, number)
      );
      const zk = await sim.at(sim.others[0]);
      const write = (count) => Promise.all(Array.from({ length: count }, () => zk.set("/a", "b")));
      const leader = sim.cluster.leader();
      const isLevel = ({ peer }) => peer.tree?.lastZxid === leader.peer.tree.lastZxid;
      const visit = async (unlisted) => {
        sim.syncs.length = 0;
        unlisted.start(ALL, { isKept: true });
        await sim.until(() => unlisted.isJoined && isLevel(unlisted));
        await sim.sleep(1000);
        unlisted.kill();
        return [...sim.syncs];
      };
      await zk.create("/a");
      await visit(early);
      for (let batch = 0; batch < 40; batch++) await write(50);
      await visit(late);
      await write(10);
      const disk = new SimDisk(leader.storage, leader.proc);
      disk.remove(filesOf(disk, "/data/version-2", "log")[1].path);
      let hasMetGap = false;
      sim.cluster.observer.noted = (_, { text, detail }) =>
        hasMetGap ||= `${text} ${Object.values(detail ?? {})}`.includes("the logs have a gap");
      early.start(ALL, { isKept: true });
      await sim.until(() => hasMetGap);
      early.kill();
      const syncs = await visit(late);
      assert.ok(syncs.at(-1) === "diff" && !syncs.includes("snap"), `${syncs}`);
      assert.equal((await visit(early)).at(-1), "snap");
    });
  });

  it("misses no txn, although a snapshot would be smaller", async () => {
    assert.deepEqual(await syncsAfterStepDown({}), ["diff"]);
  });

  it("gets a snapshot from a leader that must not read its log", async () => {
    assert.deepEqual(await syncsAfterStepDown({ snapshotSizeFactor: "-1" }), ["snap"]);
  });
});
