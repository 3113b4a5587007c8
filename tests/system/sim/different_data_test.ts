// Members with different data, as a swap from ZooKeeper 3.5 may find them: their snapshots have no
// digest. The judge is a listing of each member's znodes. SEEDS sets the number of cases.

import assert from "node:assert/strict";
import process from "node:process";
import { it } from "node:test";
import { mayStop } from "../../../lib/tools/status/health.ts";
import { statusOf } from "../../../lib/tools/status/status.ts";
import { DATA_LOST, DATA_MAY_BE_LOST } from "../../../lib/server/peer/loss_watch.ts";
import { Monitor, TESTS_MS } from "../../../lib/tools/remote/monitor.ts";
import { SimDisk } from "../../../lib/sim/disk.ts";
import { Process } from "../../../lib/sim/world.ts";
import { SnapshotWriter } from "../../../lib/server/store/snapshot/writer.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../../lib/codec/txn/txn.ts";
import { Trial } from "../../sim/verdict_run.ts";

const SEEDS = Number(process.env.SEEDS ?? 12);
const DIR = "/data/version-2";
const OPEN = [{ perms: 31, id: { scheme: "world", id: "anyone" } }];

const DAMAGES = {
  "a znode more": [OpCode.create, {
    kind: "create",
    beforeV34: false,
    record: { path: "/app/more", data: null, acl: OPEN, ephemeral: false, parentCVersion: -1 },
  }],
  "a znode less": [OpCode.delete, { kind: "delete", record: { path: "/app/0" } }],
  "other bytes": [OpCode.setData, {
    kind: "setData",
    record: { path: "/app/0", data: Uint8Array.of(7), version: 0 },
  }],
};

function spoil(tree, damage) {
  const [type, body] = DAMAGES[damage];
  const { mzxid: zxid } = tree.persisted(tree.get("/app/0"));
  tree.apply(makeTxn({ clientId: 0n, cxid: 0, zxid, time: 0n, type }, body, null), false);
}

class Swap extends Trial {
  /** The members that have said that a sync has replaced their data. */
  replaced = new Set();

  constructor(seed, settings = {}) {
    super({ seed, settings, voters: seed % 4 === 3 ? 5 : 3 });
    this.dice = this.world.random("swap");
    this.cluster.observer.noted = (node, { text }) => {
      if (text === DATA_LOST || text === DATA_MAY_BE_LOST) this.replaced.add(node);
    };
  }

  /** All start again on snapshots without a digest, and `victim` on one with that damage. */
  async plant(victim, damage) {
    const zk = this.client();
    for (const path of ["/app", "/app/0", "/app/1"]) await zk.create(path, null);
    await zk.close();
    await this.sleep(1000);
    const trees = this.cluster.nodes.map(({ peer }) => peer.tree);
    for (const [i, node] of this.cluster.nodes.entries()) {
      node.crash();
      if (node === victim) spoil(trees[i], damage);
      const disk = new SimDisk(node.storage, new Process(this.world, "operator"));
      for (const path of [...node.storage.files.keys()]) {
        if (/\/(log|snapshot)\./.test(path)) disk.remove(path);
      }
      SnapshotWriter.writeNow(disk, DIR, trees[i], { digest: false, lastZxid: false });
    }
    for (const node of this.cluster.nodes) node.start();
    assert.ok(await this.allServe());
  }

  async write(count, nodes = this.cluster.nodes) {
    const zk = this.client({}, nodes);
    for (let i = 0; i < count; i++) await zk.set("/app/1", `${i}`);
    await zk.close();
    await this.sleep(500);
  }

  /** The members whose znodes are not those of most members. */
  get oddOnes() {
    const texts = this.cluster.nodes.map(({ peer: { tree } }) =>
      ["/app/0", "/app/more"].map((path) => tree.get(path) && `${tree.dataOf(tree.get(path))}`)
        .join()
    );
    const isOdd = (text) => texts.filter((other) => other === text).length < texts.length / 2;
    return this.cluster.nodes.filter((_, i) => isOdd(texts[i]));
  }

  look = () => new Monitor(this.target, { testsWithin: TESTS_MS, isThorough: true }).look();

  async assertVerdict(story) {
    const odd = this.oddOnes.map(({ sid }) => sid);
    const { findings } = await this.health();
    assert.deepEqual(
      findings.map(({ code, members }) => [code, members.map(({ sid }) => sid)]),
      odd.length === 0 ? [] : [["digests-differ", odd]],
      story,
    );
    const view = await this.look();
    for (const { sid } of this.cluster.nodes) {
      assert.equal(mayStop(view, sid).isSafe, odd.length === 0, story);
      assert.equal(mayStop(view, sid, { acceptsDifferentData: true }).isSafe, true, story);
    }
  }
}

const settingsOf = (seed) => ({ "4lw.commands.whitelist": ["*", "conf", "mntr"][seed % 3] });

it("status names the member with different data, until it has the others' data", async () => {
  const roles = new Set();
  for (let seed = 1; seed <= SEEDS; seed++) {
    await new Swap(seed, settingsOf(seed)).run(async (sim) => {
      const { dice, cluster } = sim;
      const [victim, damage] = [dice.pick(cluster.nodes), dice.pick(Object.keys(DAMAGES))];
      const writes = dice.pick([0, 0, 3, 200]);
      await sim.plant(victim, damage);
      if (writes > 0) await sim.write(writes);
      const story =
        `seed ${seed}: ${damage} on ${victim.name}, ${victim.roleName}, ${writes} writes`;
      if (sim.oddOnes.length > 0) roles.add(victim.roleName);
      await sim.assertVerdict(story);
      for (const node of sim.oddOnes) {
        node.crash();
        node.storage.wipe();
        assert.ok(await sim.until(() => cluster.leader()?.peer.server), story);
        node.start();
      }
      await sim.sleep(5000);
      assert.ok(await sim.allServe());
      assert.deepEqual(sim.oddOnes, [], story);
      await sim.assertVerdict(`${story}, then mended`);
    }, 600_000);
  }
  assert.deepEqual([...roles].sort(), ["following", "leading"]);
});

it("a follower counts each mismatch of a tree that has never matched", () =>
  new Swap(1, settingsOf(0)).run(async (sim) => {
    const [victim] = sim.cluster.nodes;
    await sim.plant(victim, "a znode more");
    await sim.write(30);
    const mntr = victim.peer.operator.word("mntr", null);
    assert.match(mntr, /^zk_digest_mismatches_count\t32$/m); // with the session's two txns
  }));

it("a member says so when a sync replaces its different data", async () => {
  const absences = {
    "a restart": [(node) => node.crash(), (node) => node.start()],
    "a pause": [(node) => node.pause(), (node) => node.resume()],
  };
  for (const [absence, [leave, comeBack]] of Object.entries(absences)) {
    for (const missed of [0, 1500]) {
      await new Swap(1, { snapshotSizeFactor: "-1" }).run(async (sim) => {
        const [victim, ...others] = sim.cluster.nodes;
        await sim.plant(victim, "other bytes");
        await sim.write(3);
        assert.deepEqual(sim.oddOnes, [victim]);
        leave(victim);
        await sim.sleep(10_000);
        if (missed > 0) await sim.write(missed, others);
        comeBack(victim);
        await sim.sleep(20_000);
        const story = `${absence}, ${missed} writes missed`;
        assert.deepEqual(sim.oddOnes, [], story);
        assert.deepEqual([...sim.replaced].map(({ name }) => name), [victim.name], story);
      }, 600_000);
    }
  }
});

it("equal members get a yes under writes, also after one has copied the leader's tree", async () => {
  for (let seed = 1; seed <= SEEDS / 2; seed++) {
    await new Swap(seed, settingsOf(seed)).run(async (sim) => {
      await sim.plant(null, null);
      const { dice, cluster } = sim;
      const zk = sim.client({}, [cluster.leader()]);
      const pauseMs = dice.pick([1, 30, 300]);
      let isOver = false;
      const writing = (async () => {
        for (; !isOver; await sim.sleep(pauseMs)) {
          await zk.create("/app/n", new Uint8Array(2000), { sequential: true });
        }
      })();
      await sim.sleep(1000);
      const copier = cluster.nodes.find((node) => node !== cluster.leader());
      copier.crash();
      copier.storage.wipe();
      copier.start();
      assert.ok(await sim.allServe());
      for (let i = 0; i < 3; i++) await sim.assertVerdict(`seed ${seed}`);
      isOver = true;
      await writing;
      assert.equal(sim.replaced.size, 0);
    }, 600_000);
  }
});

it("the others serve again long before initLimit when a wrong leader stops", async () => {
  for (const seed of [1, 2, 4]) {
    await new Swap(seed, { tickTime: "2000", initLimit: "30" }).run(async (sim) => {
      const victim = sim.cluster.nodes[2];
      await sim.plant(victim, "a znode less");
      assert.equal(sim.cluster.leader(), victim);
      await sim.write(3);
      victim.crash();
      await sim.sleep(6000);
      assert.ok(sim.cluster.leader()?.peer.server, `seed ${seed}`);
    }, 600_000);
  }
});

it("the doubt of a right member after the stop of a wrong leader changes no verdict", async () => {
  let doubts = 0;
  for (const [i, damage] of [...Object.keys(DAMAGES), ...Object.keys(DAMAGES)].entries()) {
    await new Swap(i + 1).run(async (sim) => {
      const victim = sim.cluster.nodes.at(-1);
      await sim.plant(victim, damage);
      await sim.write(3);
      victim.crash();
      victim.storage.wipe();
      assert.ok(await sim.until(() => sim.cluster.leader()?.peer.server));
      await sim.sleep(6000);
      victim.start();
      assert.ok(await sim.allServe() && await sim.writes());
      await sim.sleep(12_000);
      const { verdict, reason, notes } = statusOf(await sim.look(), 0);
      assert.deepEqual([verdict, notes.length], ["healthy", sim.replaced.size], reason);
      doubts += notes.length;
    }, 600_000);
  }
  assert.ok(doubts > 0);
});

it("status compares a follower whose snapshot is named after an epoch without a txn", () =>
  new Swap(1, settingsOf(0)).run(async (sim) => {
    await sim.plant(null, null);
    const [victim] = sim.cluster.nodes;
    victim.crash();
    victim.storage.wipe();
    victim.start();
    assert.ok(await sim.allServe());
    const { tree } = victim.peer;
    assert.ok(tree.lastZxid > sim.cluster.leader().peer.tree.lastZxid);
    await sim.sleep(15_000);
    await sim.assertVerdict("equal");
    spoil(tree, "other bytes");
    assert.deepEqual(sim.oddOnes, [victim]);
    await sim.assertVerdict("different");
  }, 600_000));
