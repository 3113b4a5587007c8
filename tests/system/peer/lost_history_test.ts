// A sync that discards acknowledged writes must say so and keep them, and no other sync may. The
// judge is the list of what clients were told. Seeded runs check the second half too (sim/checks.ts).

import assert from "node:assert/strict";
import process from "node:process";
import { it } from "node:test";
import { atOnce } from "../../../lib/base/steps.ts";
import { loadConfig } from "../../../lib/server/config/config.ts";
import { DATA_DIFFERS, DATA_LOST, DATA_MAY_BE_LOST } from "../../../lib/server/peer/loss_watch.ts";
import { SimDisk } from "../../../lib/sim/disk.ts";
import { planPurge } from "../../../lib/server/store/retention.ts";
import { survey } from "../../../lib/server/store/survey.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../../lib/codec/txn/txn.ts";
import { SimClients } from "../../client/sim_clients.ts";

const SEEDS = Number(process.env.SEEDS ?? 6);
const TREE = { digest: true, extendedTypes: true, emulate353Ttl: false, note() {} };

class Story extends SimClients {
  alarms = [];
  /** The members that have said that their data is not the leader's. */
  differing = [];

  constructor(seed, settings = {}) {
    super({ seed, isStarted: false, settings });
    this.random = this.world.random("story");
    [this.subject, ...this.others] = this.cluster.nodes;
    this.cluster.observer.noted = (node, { level, text, detail }) => {
      if (text === DATA_DIFFERS) this.differing.push(node);
      if (text === DATA_LOST || text === DATA_MAY_BE_LOST) {
        this.alarms.push({ node: node.name, level, ...detail });
      }
    };
  }

  pick = (...choices) => choices[this.random.below(choices.length, "choice")];

  async until(claim) {
    const end = this.world.now + 120_000;
    while (!claim()) {
      assert.ok(this.world.now < end, `not in time: ${claim}; ${this.cluster.status()}`);
      await this.sleep(20);
    }
  }

  async start(...nodes) {
    for (const node of nodes) if (!node.isUp) node.start();
    await this.until(() => nodes.every((node) => node.peer?.server));
  }

  /** Creates these znodes in one session, in order. */
  async create(nodes, paths) {
    const zk = this.client({ timeoutMs: 10_000 }, nodes);
    await zk.connected();
    await Promise.all(paths.map((path) => zk.create(path, null)));
    await zk.close();
    return paths;
  }

  /** Writes one znode again and again, as a heartbeat does. */
  async beat(nodes) {
    const zk = this.client({ timeoutMs: 10_000 }, nodes);
    await zk.connected();
    for (let i = 0; i < 3; i++) await zk.set("/zookeeper", "");
    await zk.close();
  }

  /** Server 1 runs with these lines in place of the members. */
  async alone(lines, work) {
    const text = ["dataDir=/data", "clientPort=2181", "initLimit=5", "syncLimit=2", ...lines];
    const overrides = [
      "preAllocSize=8",
      "diskReserveSize=0",
      `snapCount=${this.pick(30, 100_000)}`,
    ];
    const readFile = (path) => path === "/zoo.cfg" ? text.join("\n") : null;
    const { config } = loadConfig({ path: "/zoo.cfg", readFile, myid: "1", overrides });
    this.cluster.configOf = () => config;
    await this.start(this.subject);
    const paths = await work();
    await this.stop(this.subject);
    delete this.cluster.configOf;
    return paths;
  }

  async stop(...nodes) {
    for (const node of nodes) node.stop();
    await this.until(() => nodes.every((node) => !node.isUp));
  }

  /** Resets the links of server 1 to the others, and refuses new ones. */
  isolate() {
    for (const { host } of this.others) this.cluster.internet.separate(this.subject.host, host);
  }

  /** All serve, and a client has been there. A member that differs has `paths` until it restarts. */
  async settle(paths = null) {
    this.cluster.internet.healAll();
    await this.start(...this.cluster.nodes);
    await this.create(this.others, []);
    await this.sleep(10_000);
    await this.start(...this.cluster.nodes);
    if (this.differing.length > 0) {
      assert.deepEqual(this.differing.map(({ name }) => name), ["s1"]);
      assert.deepEqual(paths.filter((path) => this.subject.peer.tree.get(path) === undefined), []);
      await this.stop(this.subject);
      await this.start(this.subject);
    }
    const digests = this.cluster.nodes.map(({ peer }) => peer.tree.digest());
    assert.equal(new Set(digests).size, 1, "all members have one tree");
  }

  /** One alarm tells the truth about `paths`, and its folder has them. A warning may come first. */
  expectAlarm(paths, mayDoubt = false) {
    const [first, second] = this.alarms;
    if (first?.level === "warn" && second?.keptIn === first.keptIn) this.alarms.shift();
    assert.deepEqual(this.alarms.map(({ node }) => node), [this.subject.name]);
    const [{ level, znodesBefore, zxidBefore, keptIn }] = this.alarms;
    if (!mayDoubt) assert.equal(level, "error");
    const lastZxidBefore = BigInt(zxidBefore);
    // With the two znodes below /zookeeper, itself, and the root, which Java counts twice.
    assert.equal(znodesBefore, paths.length + 5);
    const disk = new SimDisk(this.subject.storage, this.own);
    const [snapshots, logs = snapshots] = keptIn.split(" and ");
    const { damage, tree } = atOnce(
      survey(disk, { snapshots, logs }, TREE, { upTo: lastZxidBefore }),
    );
    assert.equal(damage, null);
    assert.deepEqual([tree.lastZxid, tree.nodeCount], [lastZxidBefore, znodesBefore]);
    assert.deepEqual(paths.filter((path) => tree.get(path) === undefined), []);
    const { remove } = planPurge(disk, this.subject.peer.store.dirs, 0);
    assert.deepEqual(remove.filter(({ path }) => path.includes("lost-history")), []);
  }
}

const names = (count, prefix) => Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const ONE_MEMBER = ["standaloneEnabled=false", "server.1=10.0.0.1:2888:3888"];

/** The member keeps its zxid, as a Java server does that has lost its snapshots and trusts that. */
function dropUnseen({ peer: { tree } }, path) {
  const header = { clientId: 0n, cxid: 0, zxid: tree.lastZxid, time: 0n, type: OpCode.delete };
  tree.apply(makeTxn(header, { kind: "delete", record: { path } }, null), false);
}

const someData = (story, nodes, count = story.pick(1, 8, 60, 700)) =>
  story.create(nodes, story.pick(["/app", ...names(count, "/app/n")], names(count, "/top")));

/** Each leaves data on server 1 alone, and returns its paths. */
const FORMER_LIVES = {
  "a standalone server": (story) => story.alone([], () => someData(story, [story.subject])),
  "the only member": (story) => story.alone(ONE_MEMBER, () => someData(story, [story.subject])),
  async "the only member, after restarts"(story) {
    const first = await story.alone(ONE_MEMBER, () => someData(story, [story.subject]));
    return [
      ...first,
      ...await story.alone(ONE_MEMBER, () => story.create([story.subject], ["/late"])),
    ];
  },
  async "the last member with a disk"(story) {
    await story.start(...story.cluster.nodes);
    const paths = await someData(story, story.cluster.nodes);
    await story.sleep(1000);
    story.isolate();
    if (story.pick(true, false)) story.subject.crash();
    for (const node of story.others) {
      node.crash();
      node.storage.wipe();
    }
    return paths;
  },
};

/** An operator lets the two others begin without the member that has the data. */
function beginWithout(story) {
  for (const node of story.others) node.storage.put("/data/initialize", "");
  return story.start(...story.others);
}

/** The two others elect a leader, perhaps several times, and get data of their own. */
async function foundAnew(story) {
  const kind = story.pick("zkpeer", "zkpeer", "3.9");
  for (const node of story.others) node.kind = kind;
  await beginWithout(story);
  const paths = story.pick(null, ["/new"], ["/app", "/app/n0", "/top0"], names(100, "/new"));
  if (paths !== null) await story.create(story.others, paths);
  // A member does not follow a leader of an older epoch than its own.
  const least = (story.subject.acceptedEpoch ?? 0n) + BigInt(story.pick(0, 0, 1));
  while (story.others[0].acceptedEpoch < least) {
    await story.stop(...story.others);
    await story.start(...story.others);
  }
}

for (const [life, live] of Object.entries(FORMER_LIVES)) {
  for (let seed = 1; seed <= SEEDS; seed++) {
    it(`${life} reports and keeps the data that two empty members replace, seed ${seed}`, () =>
      new Story(seed).run(async (story) => {
        const paths = await live(story);
        await foundAnew(story);
        // One session in the first epoch leaves the same files as a tail that a later leader lacks.
        const mayDoubt = story.subject.currentEpoch === 1n && story.others[0].acceptedEpoch > 1n;
        await story.settle(paths);
        story.expectAlarm(paths, mayDoubt || story.differing.length > 0);
      }, Infinity));
  }
}

it("a digest that differs at every sync makes only three folders", () =>
  new Story(1).run(async (story) => {
    const { subject, cluster: { nodes } } = story;
    await story.start(...nodes);
    const paths = await someData(story, nodes, 8);
    for (const path of paths.slice(1, 6)) {
      await story.sleep(1000);
      dropUnseen(subject, path);
      story.isolate();
      await story.create(story.others, []);
      await story.settle();
    }
    const folders = [...subject.storage.files.keys()].flatMap((path) =>
      /lost-history-\d+/.exec(path) ?? []
    );
    assert.deepEqual([new Set(folders).size, story.alarms.length], [3, 3]);
  }, Infinity));

it("a truncation of more than any tail is reported before the next write", () =>
  new Story(1).run(async (story) => {
    const paths = await story.alone(ONE_MEMBER, () => someData(story, [story.subject], 10_100));
    await beginWithout(story);
    await story.create(story.others, ["/new"]);
    await story.start(story.subject);
    story.expectAlarm(paths);
  }, Infinity));

for (let seed = 1; seed <= SEEDS; seed++) {
  it(`a member reports the writes that older disks of the others lack, seed ${seed}`, () =>
    new Story(seed, { "db.autocreate": "true" }).run(async (story) => {
      const { nodes } = story.cluster;
      await story.start(...nodes);
      const paths = await story.create(nodes, ["/app", "/app/old"]);
      await story.sleep(1000);
      const [older, newer] = story.others;
      await story.stop(older);
      await story.start(story.subject, newer);
      paths.push(...await story.create([story.subject], names(story.pick(1, 600), "/app/n")));
      // After a restart, only a later session proves that those writes were committed.
      paths.push(...await story.create([story.subject], ["/app/last"]));
      await story.beat([story.subject]);
      story.isolate();
      if (story.pick(true, false)) story.subject.crash();
      newer.crash();
      newer.storage.wipe();
      await story.start(older, newer);
      while (older.acceptedEpoch <= story.subject.acceptedEpoch) {
        await story.stop(older, newer);
        await story.start(older, newer);
      }
      await story.beat([older]);
      await story.settle();
      story.expectAlarm(paths);
    }, Infinity));

  it(`a member reports lost children of a parent that was busy to the end, seed ${seed}`, () =>
    new Story(seed, { "db.autocreate": "true", forceSnapshotSync: "true" }).run(async (story) => {
      const { nodes } = story.cluster;
      await story.start(...nodes);
      const paths = await story.create(nodes, ["/queue", "/queue/old"]);
      await story.sleep(1000);
      const [older, newer] = story.others;
      await story.stop(older);
      await story.start(story.subject, newer);
      const writer = story.client({ timeoutMs: 10_000 }, [story.subject]);
      await writer.connected();
      const add = async () =>
        paths.push(await writer.create("/queue/n", null, { sequential: true }));
      for (let left = story.pick(1, 20); left > 0; left--) await add();
      paths.push(...await story.create([story.subject], ["/late"])); // proves the items so far
      await add();
      writer.abandon();
      story.subject.crash();
      newer.crash();
      newer.storage.wipe();
      await story.start(older, newer);
      while (older.acceptedEpoch <= story.subject.acceptedEpoch) {
        await story.stop(older, newer);
        await story.start(older, newer);
      }
      await story.beat([older]);
      await story.settle();
      story.expectAlarm(paths);
    }, Infinity));

  it(`a leader that lacks data does not take it from two followers, seed ${seed}`, () =>
    new Story(seed).run(async (story) => {
      const { nodes } = story.cluster;
      await story.start(...nodes);
      const paths = await someData(story, nodes);
      await story.sleep(1000);
      const wrong = nodes.at(-1);
      const right = nodes.filter((node) => node !== wrong);
      await story.stop(...right);
      dropUnseen(wrong, paths.at(-1));
      await story.start(wrong, right[0]);
      await story.start(right[1]);
      assert.equal(story.cluster.leader().name, wrong.name);
      await story.create(nodes, ["/next"]);
      await story.sleep(10_000);
      for (const { peer } of right) assert.notEqual(peer.tree.get(paths.at(-1)), undefined);
      assert.deepEqual(story.differing.map(({ name }) => name).sort(), ["s1", "s2"]);

      await story.stop(right[0]);
      await story.start(right[0]);
      story.subject = right[0];
      story.expectAlarm([...paths, "/next"], true);
    }, Infinity));

  it(`a lost leader's tail is no loss, even with the first znodes, seed ${seed}`, () =>
    new Story(seed).run(async (story) => {
      await story.start(...story.cluster.nodes);
      const leader = story.subject = story.cluster.leader();
      story.others = story.cluster.nodes.filter((node) => node !== leader);
      const hasData = story.pick(true, false);
      if (hasData) await someData(story, [leader]);
      const zk = story.client({}, [leader]);
      await zk.connected();
      await story.sleep(100);
      for (const { host } of story.others) story.cluster.internet.cut(leader.host, host);
      const before = leader.durable;
      for (const path of names(story.pick(1, 300), "/tail")) zk.create(path, null).catch(() => {});
      await story.until(() => leader.durable > before);
      story.isolate();
      zk.abandon();
      if (story.pick(true, false)) leader.crash();
      await story.until(() => story.others.some((node) => node.peer.server?.role === "leader"));
      await story.start(...story.others);
      await story.create(story.others, names(story.pick(0, 2, 900), "/new"));
      await story.settle();
      assert.equal(leader.peer.tree.get("/tail0"), undefined);
      assert.deepEqual(story.alarms.filter(({ level }) => hasData || level === "error"), []);
    }, Infinity));

  it(`a follower that has missed the deletion of all znodes has lost nothing, seed ${seed}`, () =>
    new Story(seed, { forceSnapshotSync: "true" }).run(async (story) => {
      await story.start(...story.cluster.nodes);
      const paths = await someData(story, story.cluster.nodes);
      await story.sleep(1000);
      story.isolate();
      if (story.pick(true, false)) story.subject.crash();
      await story.sleep(10_000);
      const zk = story.client({}, story.others);
      await zk.connected();
      await Promise.all(paths.toReversed().map((path) => zk.delete(path)));
      await zk.close();
      await story.create(story.others, story.pick([], paths, ["/new"]));
      await story.settle();
      assert.ok(
        [...story.subject.storage.files.keys()].some((path) => /before-sync.*\.log/.test(path)),
      );
      assert.deepEqual(story.alarms, []);
    }, Infinity));
}
