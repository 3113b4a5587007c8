// A simulated server or ensemble from which somebody takes files. It lists what its clients were
// told, which is the judge. SEEDS sets the number of cases.

import assert from "node:assert/strict";
import process from "node:process";
import { atOnce } from "../../lib/base/steps.ts";
import { loadConfig } from "../../lib/server/config/config.ts";
import { SimDisk } from "../../lib/sim/disk.ts";
import { SimFile } from "../../lib/sim/file.ts";
import { versionDirs } from "../../lib/server/store/data_dirs.ts";
import { survey } from "../../lib/server/store/survey.ts";
import { Trial } from "../sim/verdict_run.ts";

export const SEEDS = Number(process.env.SEEDS ?? 1);
const TREE = { digest: true, extendedTypes: true, emulate353Ttl: false, note() {} };
export const ROLES = ["standalone", "leader", "follower", "observer"];

export class Story extends Trial {
  acknowledged = [];
  said = [];

  constructor(seed, role, settings = {}) {
    const dataLogDir = (seed + ROLES.indexOf(role)) % 2 === 0 ? "/data" : "/logs";
    const all = { dataLogDir, snapCount: "100000", ...settings };
    const [voters, observers] = role === "standalone" ? [1, 0] : [3, Number(role === "observer")];
    super({ seed, voters, observers, isStarted: false, settings: all });
    this.role = role;
    this.dice = this.world.random("accident");
    this.dirs = versionDirs("/data", all.dataLogDir);
    this.cluster.observer.noted = (_, { text }) => this.said.push(text);
    if (role !== "standalone") return;
    const lines = {
      dataDir: "/data",
      clientPort: 2181,
      preAllocSize: 8,
      diskReserveSize: 0,
      ...all,
    };
    const text = Object.entries(lines).map((line) => line.join("=")).join("\n");
    const readFile = (path) => path === "/zoo.cfg" ? text : null;
    const { config } = loadConfig({ path: "/zoo.cfg", readFile });
    this.cluster.configOf = () => config;
  }

  /** The subject gets a snapshot with data, and two logs after it. */
  async begin() {
    for (const node of this.cluster.nodes) {
      if (this.role !== "standalone") node.storage.put("/data/myid", `${node.sid}\n`);
      node.start();
    }
    assert.ok(await this.allServe());
    this.subject = this.cluster.nodes.find(({ peer }) => peer.server.role === this.role);
    this.storage = this.subject.storage;
    const { store } = this.subject.peer;
    await this.write(5);
    await this.fromServer((done) => store.takeSnapshot(false, done));
    await this.write(5);
    await this.fromServer((done) => store.settle(done));
    await this.write(5);
  }

  fromServer(call) {
    let isDone = false;
    this.subject.proc.run(() => call(() => isDone = true));
    return this.until(() => isDone);
  }

  async write(count, nodes = this.cluster.nodes.filter(({ isUp }) => isUp)) {
    const zk = this.client({ timeoutMs: 10_000 }, nodes);
    await zk.connected();
    for (let i = 0; i < count; i++) {
      this.acknowledged.push(await zk.create("/n", null, { sequential: true }));
    }
    await zk.close();
    await this.sleep(100);
  }

  /** Bursts of writes, so that some are logged and not yet committed at most moments. */
  async whileWriting(work) {
    const zk = this.client({ timeoutMs: 10_000 });
    let isOver = false;
    const one = () =>
      zk.create("/n", null, { sequential: true }).then((path) => this.acknowledged.push(path));
    const writing = (async () => {
      for (; !isOver; await this.sleep(200)) await Promise.all([one(), one()]);
    })();
    // A look that is asked for meets txns on their way.
    const asking = this.sleep(this.dice.below(3000)).then(async () => {
      if (this.dice.oneIn(2)) return;
      const burst = Array.from({ length: 30 }, (_, i) => this.sleep(i / 4).then(one));
      await this.sleep(3);
      this.subject.proc.run(() => this.subject.peer.selfTest.renew(0));
      await Promise.all(burst);
    });
    await work();
    isOver = true;
    await Promise.all([writing, asking]);
    await zk.close();
    await this.sleep(100);
  }

  /** While the subject cannot write its files. Standing alone, it logs nothing, and still reads. */
  async whileStuck(ms) {
    if (this.role !== "standalone") return this.whileWriting(() => this.sleep(ms));
    const reader = this.client({ timeoutMs: 10_000 });
    await reader.connected();
    await this.sleep(11_000);
    const { durable } = this.subject.peer.store;
    assert.equal(await this.writes(ms - 11_000), false);
    assert.equal(this.subject.peer.store.durable, durable);
    assert.notEqual(await reader.exists(this.acknowledged[0]), null);
    reader.abandon();
  }

  files = (pattern) => [...this.storage.files.keys()].filter((path) => pattern.test(path));
  logs = () => this.files(/\/log\.\w+$/);
  snapshots = () => this.files(/\/snapshot\.\w+$/);
  count = (text) => this.said.filter((one) => one === text).length;

  remove(paths) {
    for (const path of paths) this.storage.files.delete(path);
    this.storage.touched();
  }

  /** Another file takes the name. `change` gets the bytes of the old one. */
  replace(path, change, to = path) {
    const old = this.storage.files.get(path);
    const file = new SimFile();
    file.write(0, change(old.read(0, old.length)));
    file.settled();
    this.remove([path]);
    this.storage.files.set(to, file);
  }

  removeFolders(pattern) {
    this.remove(this.files(pattern));
    for (const dir of Object.values(this.dirs)) {
      if (pattern.test(`${dir}/`)) this.storage.folders.delete(dir);
    }
  }

  /** What a start would find on the disk of the subject. */
  onDisk() {
    const { damage, tree } = atOnce(survey(new SimDisk(this.storage, this.own), this.dirs, TREE));
    return { damage, lost: this.acknowledged.filter((path) => tree.get(path) === undefined) };
  }

  async assertSurvivesCrash() {
    const { subject, storage } = this;
    const epochs = subject.peer?.ensemble?.epochs;
    subject.crash();
    assert.deepEqual(this.onDisk(), { damage: null, lost: [] });
    if (epochs !== undefined) {
      assert.deepEqual({ accepted: subject.acceptedEpoch, current: subject.currentEpoch }, epochs);
      assert.equal(storage.text("/data/myid"), `${subject.sid}\n`);
    }
    subject.start();
    assert.equal(subject.peer?.store.emptiness.isEmpty, false);
    assert.ok(await this.allServe(), subject.fault?.message);
    assert.deepEqual(
      this.acknowledged.filter((path) => subject.peer.tree.get(path) === undefined),
      [],
    );
  }
}

/** Runs `story` for each role, with each seed. */
export async function forEach(name, roles, story, settings) {
  for (let round = 0; round < SEEDS; round++) {
    for (const role of roles) {
      const seed = name.length + round;
      await new Story(seed, role, settings).run(async (s) => {
        await s.begin();
        await story(s);
      }, Infinity).catch((error) => {
        throw new Error(`${role}, seed ${seed}: ${error.message}`, { cause: error });
      });
    }
  }
}

export const lostOn = (s) =>
  s.acknowledged.filter((path) => s.subject.peer.tree.get(path) === undefined);

export async function end(s, isClean = s.dice.oneIn(2)) {
  if (!isClean) return s.subject.crash();
  s.subject.stop();
  assert.ok(await s.until(() => !s.subject.isUp));
}
