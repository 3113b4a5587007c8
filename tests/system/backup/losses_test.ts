// Which beginnings of a history are losses. The model of an ensemble is the list of its writes. It has
// lost data if that list lacks a write of the list that the backup saved last.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Backup } from "../../../lib/tools/backup/backup.ts";
import { rangesIn, unheard } from "../../../lib/tools/backup/contents.ts";
import { contradiction } from "../../../lib/tools/backup/descent.ts";
import { epochAfter } from "../../../lib/tools/backup/epoch.ts";
import { hasBegun, historiesOf } from "../../../lib/tools/backup/histories.ts";
import { acceptLoss, openLosses } from "../../../lib/tools/backup/losses.ts";
import { rebuildSteps } from "../../../lib/tools/backup/rebuild.ts";
import { finishRemains } from "../../../lib/tools/backup/remains.ts";
import { atOnce } from "../../../lib/base/steps.ts";
import { World } from "../../../lib/sim/world.ts";
import { Tree } from "../../../lib/server/tree/tree.ts";
import * as txns from "../../support/data/tree_txns.ts";
import { MemoryDisk } from "../../support/fakes/memory_disk.ts";
import { breakDisk, DISK_FAULT, notebook } from "../../backup/folders.ts";
import { Time } from "../../backup/time.ts";

const DAY = 86_400_000;
const PATHS = ["/a", "/b", "/a/a", "/a/b", "/b/a", "/a/a/a", "/a/a/b"];
let lastTime = 0n;

class Ensemble {
  tree = new Tree(txns.treeOptions());
  writes = [];

  /** Starts with these writes, and elects a leader. */
  constructor(writes = [], epoch = (writes.at(-1)?.header.zxid ?? 0n) >> 32n) {
    for (const txn of writes) this.#apply(txn);
    this.epoch = epoch;
    this.elect();
  }

  elect() {
    this.tree.lastZxid = ++this.epoch << 32n;
  }

  write(part) {
    return this.#apply(txns.txnOf(part, { zxid: this.tree.lastZxid + 1n, time: ++lastTime }));
  }

  /** Any write that succeeds. The few paths make later writes hide earlier ones. */
  churn(dice) {
    const { tree } = this;
    const path = dice.pick(PATHS.filter((each) => tree.get(each.slice(0, -2)) !== undefined));
    const node = tree.get(path);
    if (node === undefined) return this.write(txns.createPart(path));
    const { version, aversion } = tree.persisted(node);
    if (tree.childCount(node) === 0 && dice.oneIn(2)) return this.write(txns.deletePart(path));
    if (dice.oneIn(3)) return this.write(txns.setAclPart(path, txns.OPEN, aversion + 1));
    return this.write(txns.setDataPart(path, null, version + 1));
  }

  #apply(txn) {
    assert.equal(this.tree.apply(txn, false).err, 0);
    this.writes.push(txn);
    return txn;
  }
}

describe("a tree", () => {
  it("never contradicts one from which it has grown", () => {
    for (let seed = 1; seed <= 500; seed++) {
      const [dice, ensemble] = [new World(seed).random("writes"), new Ensemble()];
      for (let n = dice.below(30); n > 0; n--) ensemble.churn(dice);
      const [saved, upTo] = [new Ensemble(ensemble.writes).tree, ensemble.tree.lastZxid];
      for (let n = 0; n < 30; n++) {
        assert.equal(contradiction(saved, ensemble.tree, upTo), null, `seed ${seed}`);
        if (dice.oneIn(8)) ensemble.elect();
        else ensemble.churn(dice);
      }
    }
  });

  it("shows each loss of writes that no later write has hidden", () => {
    for (let seed = 1; seed <= 500; seed++) {
      const [dice, ensemble] = [new World(seed).random("writes"), new Ensemble()];
      for (let n = 0; n < 30; n++) ensemble.churn(dice);
      const older = new Ensemble(ensemble.writes.slice(0, -1 - dice.below(dice.pick([2, 30]))));
      for (let n = dice.below(3); n > 0; n--) older.write(txns.createPart(`/new${n}`));
      const { tree } = ensemble;
      assert.notEqual(contradiction(tree, older.tree, tree.lastZxid), null, `seed ${seed}`);
    }
  });

  it("may differ in what a server changes without a transaction", () => {
    const ensemble = new Ensemble();
    ensemble.write(txns.createPart("/orphan", { ephemeral: true }));
    const { tree } = new Ensemble(ensemble.writes);
    tree.killOrphanEphemerals();
    tree.setConfigNode(txns.bytes("server.1=a:1:2"), 5n, 5);
    assert.equal(contradiction(ensemble.tree, tree, tree.lastZxid), null);
    assert.equal(contradiction(tree, ensemble.tree, tree.lastZxid), null);
  });
});

/** A backup with `--keep 1d` on a disk in memory. */
class Site {
  disk = new MemoryDisk();
  time = new Time();
  faults = [];
  log = notebook();

  constructor(keepBytes = 0) {
    this.options = { keepMs: DAY, keepBytes, isTreeRight: () => true };
    this.start();
  }

  /** Also stands for a kill: the timers of the former process never run again. */
  start() {
    this.disk.run();
    this.time = Object.assign(new Time(), { now: this.time.now });
    finishRemains(this.disk, "/backup", unheard);
    const ports = { disk: this.disk, newClock: this.time.newClock, note: this.log.note };
    this.backup = new Backup(ports, "/backup", this.options, {
      failed: (fault) => this.faults.push(fault),
    });
  }

  join({ tree, epoch }, turns = Infinity) {
    this.backup.begin(tree);
    this.backup.follow(tree);
    this.backup.sawEpoch(epoch);
    this.settle(turns);
  }

  settle(turns = Infinity) {
    while (turns-- > 0 && this.time.run() + this.disk.run() > 0);
  }

  wait(days) {
    for (let day = 0; day < days; day++) {
      this.time.now += DAY;
      this.settle();
    }
  }

  histories = () => historiesOf(this.disk, "/backup");
  losses = () => openLosses(this.disk, this.histories());
  rebuild(number, zxid) {
    const history = this.histories().find((each) => each.number === number);
    return atOnce(rebuildSteps(this.disk, history, zxid, unheard));
  }
}

function play(seed, seen) {
  const dice = new World(seed).random("story");
  const site = new Site(dice.pick([0, 2000]));
  let ensemble = new Ensemble();
  /** By the number of each history: the writes of its last state. */
  const saved = new Map();
  /** The open losses: the history that began with each, and the one before it. */
  let open = [];
  let newest = 1;
  site.join(ensemble);
  for (let round = 0; round < 8; round++) {
    const writes = [];
    for (let n = dice.below(8); n > 0; n--) writes.push(ensemble.churn(dice));
    // No later write hides the loss of this one.
    writes.push(ensemble.write(txns.createPart(`/kept${lastTime}`)));
    writes.push(ensemble.write(txns.createPart(`/too${lastTime}`)));
    for (const txn of writes) site.backup.append(txn);
    if (dice.oneIn(2)) site.wait(3);
    saved.set(newest, [...ensemble.writes]);

    const event = dice.pick(["gap", "emptied", "old volume", "restore", "right volume"]);
    if (event === "right volume" && open.length > 0) {
      ensemble = new Ensemble(saved.get(dice.pick(open).good));
    }
    if (event === "emptied") ensemble = new Ensemble();
    if (event === "old volume") {
      ensemble = new Ensemble(ensemble.writes.slice(0, -2 - dice.below(8)));
    }
    if (event === "restore") {
      site.settle();
      const ranges = rangesIn(site.disk, "/backup");
      const { history, first } = dice.pick(ranges);
      const all = saved.get(history.number);
      const state = dice.oneIn(2) && all.at(-2)?.header.zxid > first.zxid ? all.slice(0, -1) : all;
      ensemble = new Ensemble(state, epochAfter(site.disk, ranges, 0n));
    }
    site.backup.follow(null);
    for (let n = dice.pick([0, 5, 40]); n > 0; n--) {
      if (dice.oneIn(5)) ensemble.elect();
      else ensemble.write(txns.createPart(`/unseen${lastTime}`));
    }
    if (event === "gap") { for (let n = dice.below(30); n > 0; n--) ensemble.churn(dice); }

    while (dice.oneIn(3)) {
      site.settle();
      site.join(ensemble, dice.below(8));
      site.start();
      if (hasBegun(site.disk, site.histories().at(-1))) break;
    }
    const begun = site.histories().findLast((history) => hasBegun(site.disk, history)).number;
    site.join(ensemble);
    const number = site.histories().at(-1).number;
    if (begun > newest) saved.set(begun, [...ensemble.writes]);
    const lacks = (history) => saved.get(history).some((txn) => !ensemble.writes.includes(txn));
    const isBack = open.some(({ good }) => !lacks(good));
    open = open.filter(({ good }) => lacks(good));
    if (isBack) seen.add(`back by ${event}`);
    const isLost = lacks(newest) && !isBack;
    if (event !== "restore" && isLost) {
      open.push({ good: newest, after: begun > newest ? begun : number });
    }
    newest = number;
    seen.add(`${event}, ${Math.min(open.length, 2)} open`);

    if (dice.oneIn(2)) site.wait(3);
    const where = `seed ${seed}, round ${round}, ${event}`;
    const losses = site.losses();
    const found = losses.map(({ history, facts }) => ({
      good: facts.good.history,
      after: history.number,
    }));
    assert.deepEqual(found, open, where);
    for (const { facts: { good } } of losses) {
      const { tree } = new Ensemble(saved.get(good.history));
      assert.equal(site.rebuild(good.history, good.zxid).digest(), tree.digest(), where);
      assert.equal(good.znodes, tree.nodeCount, where);
    }
    if (dice.oneIn(5)) {
      for (const loss of losses) acceptLoss(site.disk, loss, site.time.now);
      open = [];
    }
  }
  for (const loss of site.losses()) acceptLoss(site.disk, loss, site.time.now);
  site.options.keepBytes = 0;
  site.wait(3);
  assert.deepEqual(rangesIn(site.disk, "/backup").map((r) => r.history.number), [newest]);
  assert.deepEqual([site.losses(), site.faults], [[], []]);
}

describe("a backup", () => {
  it("has the open losses of the model, and keeps the state before each", () => {
    const seen = new Set();
    for (let seed = 1; seed <= 60; seed++) play(seed, seen);
    for (const kind of ["restore, 0", "restore, 1", "gap, 0", "old volume, 1", "emptied, 2"]) {
      assert.ok(seen.has(`${kind} open`), kind);
    }
    assert.ok(seen.has("back by right volume") && seen.has("back by restore"));
  });

  /** Its history begins with /a, and has /b in its log. */
  function withData() {
    const [site, ensemble] = [new Site(), new Ensemble()];
    ensemble.write(txns.createPart("/a"));
    site.join(ensemble);
    site.backup.append(ensemble.write(txns.createPart("/b")));
    site.settle();
    site.backup.follow(null);
    return site;
  }
  const FILES = "/backup/history-001/version-2";

  /** Joins the ensemble, and saves the creation of these znodes. */
  function save(site, ensemble, ...paths) {
    site.join(ensemble);
    for (const path of paths) site.backup.append(ensemble.write(txns.createPart(path)));
    site.settle();
    site.backup.follow(null);
    return ensemble;
  }
  const goodOf = (site) => site.losses().map(({ facts }) => facts.good.history);

  for (const paths of [[], ["/app"]]) {
    it(`ends a loss when the right volume is back, after ${paths.length} other writes`, () => {
      const site = new Site();
      const right = save(site, new Ensemble(), "/a", "/b");
      const empty = save(site, new Ensemble(), ...paths);
      assert.deepEqual(goodOf(site), [1]);
      save(site, new Ensemble(right.writes), "/new");
      assert.deepEqual(goodOf(site), []);
      assert.match(site.log.notes(), /^warn: the ensemble has the lost data again.*history-002/m);
      assert.equal(site.rebuild(2, null).digest(), empty.tree.digest());
      save(site, new Ensemble());
      assert.deepEqual(goodOf(site), [3]);
    });
  }

  it("does not end a loss because later writes have hidden it", () => {
    const site = new Site();
    save(site, new Ensemble(), "/a");
    const empty = save(site, new Ensemble([], 1n));
    empty.write(txns.createPart("/x"));
    empty.write(txns.deletePart("/x"));
    save(site, empty);
    assert.deepEqual(goodOf(site), [1]);
  });

  it("ends a loss by the restore of its good state, which a later history has too", () => {
    const site = new Site();
    const right = save(site, new Ensemble(), "/a", "/b");
    save(site, new Ensemble(), "/app");
    save(site, new Ensemble(right.writes), "/new");
    // As if the backup had not noticed that the volume was back.
    site.disk.remove("/backup/history-003/recovered.json");
    assert.deepEqual(goodOf(site), [1]);
    save(site, new Ensemble(right.writes, 10_002n));
    assert.deepEqual(goodOf(site), []);
  });

  it("warns with both sizes if a restored state is older than the last saved one", () => {
    const site = new Site();
    const { writes } = save(site, new Ensemble(), "/a", "/b", "/c");
    save(site, new Ensemble(writes, 10_001n));
    assert.doesNotMatch(site.log.notes(), /^warn/m);
    save(site, new Ensemble(writes.slice(0, 1), 20_002n));
    assert.match(site.log.notes(), /^warn: the restored state is older .* 6 8 .*history-002$/m);
    assert.deepEqual(goodOf(site), []);
  });

  for (const isOfRelease of [false, true]) {
    const by = isOfRelease ? ", which 1.3.0 has recorded" : "";
    it(`keeps a loss and its good state after the restore of an older one${by}`, () => {
      const site = new Site();
      const { writes, tree } = save(site, new Ensemble(), "/a", "/b", "/c");
      save(site, new Ensemble());
      save(site, new Ensemble(writes.slice(0, 1), 10_001n), "/new");
      const record = "/backup/history-003/restored.json";
      if (isOfRelease) site.disk.put(record, txns.bytes('{\n  "from": 1\n}\n'));
      assert.match(site.log.notes(), /^error: the restored state lacks .* 6 8 .*--accept-loss/m);
      site.wait(3);
      assert.deepEqual(goodOf(site), [1]);
      assert.equal(site.rebuild(1, null).digest(), tree.digest());
      save(site, new Ensemble(writes, 20_002n));
      assert.deepEqual(goodOf(site), []);
      site.wait(3);
      assert.deepEqual(rangesIn(site.disk, "/backup").map((r) => r.history.number), [4]);
      assert.equal(site.disk.size(record), null);
    });
  }

  const DAMAGES = {
    "a flipped bit in its snapshot": ["snapshot.100000000", (bytes) => (bytes[200] ^= 1, bytes)],
    "half of its snapshot": ["snapshot.100000000", (bytes) => bytes.slice(0, 100)],
    "only its first state": ["log.100000001", (bytes) => bytes.fill(7, 20, 40)],
  };
  for (const [what, [name, damage]] of Object.entries(DAMAGES)) {
    it(`waits for a person if the history to compare with has ${what}`, () => {
      const site = new Site();
      save(site, new Ensemble(), "/a", "/b");
      site.backup.close(() => {});
      site.settle();
      site.disk.put(`${FILES}/${name}`, damage(site.disk.get(`${FILES}/${name}`)));
      site.start();
      site.join(new Ensemble());
      assert.match(site.log.notes(), /^error: the ensemble may have lost data/m);
      site.wait(3);
      assert.deepEqual(site.losses().map(({ isProven }) => isProven), [false]);
      assert.notEqual(site.disk.size(`${FILES}/log.100000001`), null);
      acceptLoss(site.disk, site.losses()[0], 0);
      assert.deepEqual(site.losses(), []);
    });
  }

  it("does not take another ensemble with a high epoch for a restore", () => {
    const [site, other] = [withData(), new Ensemble()];
    other.write(txns.createPart("/a"));
    site.join(new Ensemble(other.writes, 10_001n));
    assert.match(site.losses()[0].facts.why, /^\/a was created at 0x100000001, but /);
  });

  it("compares with the first state of a history whose last one is damaged", () => {
    const site = withData();
    site.backup.close(() => {});
    site.settle();
    site.disk.put(
      `${FILES}/log.100000002`,
      site.disk.get(`${FILES}/log.100000002`).fill(7, 20, 40),
    );
    site.start();
    site.join(new Ensemble());
    assert.equal(site.losses()[0].facts.good.zxid, 0x100000001n);
  });

  it("counts a loss whose file is damaged, and keeps all before it", () => {
    const site = withData();
    site.join(new Ensemble());
    site.disk.put("/backup/history-002/loss.json", txns.bytes("{"));
    site.wait(3);
    assert.deepEqual(site.losses().map(({ facts }) => facts), [null]);
    assert.notEqual(site.rebuild(1, null).get("/b"), undefined);
  });

  it("ends without a new state if it cannot read the old one", () => {
    const site = withData();
    breakDisk(site.disk, "read", /history-001.*snapshot/, DISK_FAULT);
    site.join(new Ensemble());
    assert.deepEqual(site.faults.map(({ code }) => code), ["DISK"]);
    assert.equal(hasBegun(site.disk, site.histories()[1]), false);
  });

  it("logs an open loss again at each start", () => {
    const site = withData();
    site.join(new Ensemble());
    const line = /^error: the ensemble has lost data .* 7 5 .* zkpeer restore \/backup$/m;
    assert.match(site.log.notes(), line);
    site.start();
    site.backup.resume(1n << 32n);
    assert.match(site.log.notes(), line);
  });
});
