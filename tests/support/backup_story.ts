// A backup beside a simulated ensemble, and what operators do to that ensemble. A ledger notes each
// state that a member passes on its way to serving. The backup may offer only those.

import assert from "node:assert/strict";
import { type Range, rangesOf } from "../../lib/tools/backup/contents.ts";
import { epochAfter } from "../../lib/tools/backup/epoch.ts";
import { historiesOf, logsOf } from "../../lib/tools/backup/histories.ts";
import { openLosses } from "../../lib/tools/backup/losses.ts";
import { rebuildSteps, writeDataDir } from "../../lib/tools/backup/rebuild.ts";
import { isFault } from "../../lib/base/errors.ts";
import { hex } from "../../lib/base/ids.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { BackupMachine } from "./backup_machine.ts";
import { Cluster, type Kind } from "../../lib/sim/cluster.ts";
import { SimDisk, type SimStorage } from "../../lib/sim/disk.ts";
import { drawKinds } from "../../lib/sim/kinds.ts";
import { BALLAST_BYTES } from "../../lib/sim/shape.ts";
import { SimClient } from "../../lib/sim/workload.ts";
import { Process, World } from "../../lib/sim/world.ts";
import { LogHistory } from "../../lib/server/store/log/history.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { copyTxn } from "../../lib/codec/txn/txn.ts";

export const MINUTE = 60_000;
const BACKUP = "/backup";
const DATA = "/data/version-2";
const WORKLOAD = { clients: 1, registers: 2, timeoutMs: 6000, thinkMs: 400, burst: 4 };
const silent = () => {};

/** The sessions and the clients' znodes. A zxid and a time name the write that a znode shows. */
function stateOf(tree: Tree): string {
  const lines = [...tree.sessions.keys()].map(hex);
  tree.forEachFromLeaves((node) => {
    const path = tree.pathOf(node);
    if (path.startsWith("/zookeeper")) return;
    lines.push(`${path} ${hex(tree.mzxidOf(node))} ${tree.mtimeOf(node)} ${tree.dataLength(node)}`);
  });
  return lines.sort().join("\n");
}

export interface StoryOptions {
  readonly kinds?: readonly Kind[];
  readonly settings?: Record<string, string>;
  readonly keepMs?: number;
}

export class Story {
  readonly world: World;
  readonly cluster: Cluster;
  readonly backup: BackupMachine;
  /** The log of the backup's processes. */
  readonly log: string[] = [];
  client: SimClient;
  readonly #had = new Set<string>();
  /** States that count when their tree serves. Until then a leader may take them back. */
  readonly #passed = new WeakMap<Tree, string[]>();
  #clients = 0;
  #writes = 0;

  constructor(world: World, { kinds, settings, keepMs = 600 * MINUTE }: StoryOptions = {}) {
    this.world = world;
    world.onTraceLine = (line) => /^\d+ backup /.test(line) && this.log.push(line);
    this.cluster = new Cluster(world, { voters: 3, observers: 0, kinds, settings });
    const options = { path: BACKUP, keepMs, keepBytes: 0, giveUpMs: 10 * MINUTE };
    this.backup = new BackupMachine(this.cluster, options);
    this.#startAll();
    this.newClient();
  }

  /** Runs the world. The ledger sees every transaction that a member applies meanwhile. */
  until(what: string, claim: () => boolean, ms = 15 * MINUTE): void {
    const { apply } = Tree.prototype;
    const passed = this.#passed;
    Tree.prototype.apply = function (...args) {
      const applied = apply.call(this, ...args);
      if (!passed.has(this)) passed.set(this, []);
      passed.get(this).push(stateOf(this));
      return applied;
    };
    try {
      const isReached = this.world.runFor(ms, () => {
        for (const { peer } of this.cluster.nodes) {
          if (!peer?.server) continue;
          for (const state of passed.get(peer.tree) ?? [stateOf(peer.tree)]) this.#had.add(state);
          passed.set(peer.tree, []);
        }
        return claim();
      });
      assert.ok(isReached, this.#report(`not in time: ${what}; ${this.cluster.status()}`));
    } finally {
      Tree.prototype.apply = apply;
    }
  }

  wait(ms: number): void {
    let isOver = false;
    this.world.after(ms, () => void (isOver = true));
    this.until("a pause", () => isOver, ms + 1);
  }

  // ---- clients ----------------------------------------------------------------------------------

  /** Replaces the client. A busy one also writes at random. */
  newClient(isBusy = false): void {
    this.client?.stop();
    // A restore breaks the guarantees of a session on purpose.
    this.client = new SimClient(++this.#clients, this.cluster, WORKLOAD, { violation: silent });
    if (!isBusy) this.client.stop();
    this.client.start();
    for (const path of ["/n", "/q", "/r0", "/r1"]) this.#make(path, null);
  }

  write(count: number, bytes = 1): void {
    for (let i = 0; i < count; i++) this.#make(`/w${++this.#writes}`, new Uint8Array(bytes));
  }

  #make(path: string, data: Uint8Array | null): void {
    let isMade = false;
    this.client.make(path, data, () => void (isMade = true));
    this.until(`a client creates ${path}`, () => isMade, 2 * MINUTE);
  }

  // ---- operators --------------------------------------------------------------------------------

  elect(): void {
    this.cluster.leader()?.crash();
    this.wait(3000);
    this.#startAll();
  }

  makeAnew(): void {
    this.#replaceFolders(silent);
  }

  /** Stops the members and copies their folders. Returns the step that puts the copies back. */
  copyFolders(): () => void {
    for (const node of this.cluster.nodes) node.stop();
    this.until("all stop", () => this.cluster.nodes.every(({ isUp }) => !isUp));
    const copies = this.cluster.nodes.map(({ storage }) =>
      [...storage.files].map(([path, file]) => [path, file.read(0, file.length).slice()])
    );
    this.#startAll();
    return () =>
      this.#replaceFolders((disk, index) => {
        for (const [path, bytes] of copies[index]) disk.replaceNow(path, bytes.slice());
      });
  }

  /** Gives all members a state of the backup, as `zkpeer restore` says. */
  restore(range: Range, zxid: bigint): void {
    const tree = this.rebuild(range, zxid);
    const epoch = epochAfter(this.#diskOf(this.backup.storage), this.ranges(), zxid);
    this.#replaceFolders((disk) => {
      let isWritten = false;
      writeDataDir(disk, DATA, tree, epoch, (result) => void (isWritten = !isFault(result)));
      this.until("a folder is restored", () => isWritten);
    });
  }

  stopBackup(): void {
    this.backup.stop();
    this.until("the backup stops", () => !this.backup.isUp);
  }

  #replaceFolders(fill: (disk: SimDisk, index: number) => void): void {
    for (const node of this.cluster.nodes) node.crash();
    for (const [index, { storage }] of this.cluster.nodes.entries()) {
      storage.wipe();
      fill(this.#diskOf(storage), index);
    }
    this.wait(1000);
    this.#startAll();
  }

  #startAll(): void {
    for (const node of this.cluster.nodes) if (!node.isUp) node.start();
    this.until("all serve", () => this.cluster.nodes.every(({ peer }) => peer?.server));
  }

  // ---- what the backup offers -------------------------------------------------------------------

  ranges(): Range[] {
    const disk = this.#diskOf(this.backup.storage);
    const histories = historiesOf(disk, BACKUP);
    try {
      return histories.length === 0 ? [] : rangesOf(disk, histories, silent);
    } catch (error) {
      if (isFault(error, "CONFIG")) return []; // no snapshot is complete yet
      throw error;
    }
  }

  /** The histories that began with a loss which is still open. */
  losses(): number[] {
    const disk = this.#diskOf(this.backup.storage);
    return openLosses(disk, historiesOf(disk, BACKUP)).map(({ history }) => history.number);
  }

  rebuild({ history }: Range, zxid: bigint): Tree {
    return atOnce(rebuildSteps(this.#diskOf(this.backup.storage), history, zxid, silent));
  }

  /** Runs the backup until its newest state is the leader's. */
  save(): void {
    this.backup.start();
    for (let ms = 1000; ms < 10 * MINUTE; ms *= 2) {
      this.wait(ms);
      assert.deepEqual(this.backup.faults, [], this.#report("the backup has failed"));
      const range = this.ranges().at(-1);
      const tree = this.cluster.leader()?.peer?.tree;
      if (range && tree && stateOf(this.rebuild(range, range.last.zxid)) === stateOf(tree)) return;
    }
    assert.fail(this.#report("the backup does not reach the state of the ensemble"));
  }

  /** Checks every state of the backup against the ledger. Returns their number. */
  check(): number {
    const disk = this.#diskOf(this.backup.storage);
    let count = 0;
    for (const range of this.ranges()) {
      const { history, first, last } = range;
      const tree = this.rebuild(range, first.zxid);
      const options = { allowGaps: false, note: silent };
      const log = new LogHistory(disk, logsOf(disk, history.files), first.zxid, options);
      for (;; tree.apply(copyTxn(log.next().entry), false)) {
        count += 1;
        const place = `${hex(tree.lastZxid)} of ${history.path}`;
        assert.ok(this.#had.has(stateOf(tree)), this.#report(`no member had ${place}`));
        if (tree.lastZxid >= last.zxid) break;
      }
      assert.equal(stateOf(this.rebuild(range, last.zxid)), stateOf(tree), "its newest snapshot");
    }
    return count;
  }

  #diskOf(storage: SimStorage): SimDisk {
    return new SimDisk(storage, new Process(this.world, "operator"));
  }

  #report(what: string): string {
    return `seed ${this.world.seed}: ${what}\n${this.log.slice(-25).join("\n")}`;
  }
}

/** Plays a random story, and returns the number of states that were checked. */
export function playSeed(seed: number): number {
  const world = new World(seed);
  const dice = world.random("story");
  const story = new Story(world, {
    kinds: dice.oneIn(2) ? drawKinds(world, 3) : [],
    settings: {
      "digest.enabled": String(dice.oneIn(2)),
      commitLogCount: dice.pick(["500", "500", "8"]),
    },
    keepMs: dice.pick([MINUTE / 4, 600 * MINUTE]),
  });
  const { backup, cluster: { internet, nodes } } = story;
  story.write(dice.pick([0, 0, 6]), BALLAST_BYTES);
  const putBack = dice.oneIn(2) ? story.copyFolders() : () => story.makeAnew();
  story.save();
  story.newClient(true);
  const toBackup = [
    () => backup.start(),
    () => backup.start(),
    () => story.stopBackup(),
    () => backup.crash(),
    () => backup.storage.dieAfter(dice.below(30), () => backup.crash()),
    () => nodes.forEach(({ host }) => internet.cut(host, backup.host)),
  ];
  let hasGoneBack = false;
  const toEnsemble = [
    () => story.elect(),
    () => story.elect(),
    () => internet.breakOne(),
    () => {
      putBack();
      hasGoneBack = true;
      story.newClient(true);
    },
    () => {
      const range = dice.pick(story.ranges());
      story.restore(range, dice.pick([range.first, range.last]).zxid);
      story.newClient(true);
    },
  ];
  let count = 0;
  for (let round = 0; round < 6; round++) {
    dice.pick(toBackup)();
    dice.pick(toEnsemble)();
    story.write(dice.pick([0, 3, 30]));
    internet.healAll();
    if (!dice.oneIn(4)) backup.start();
    story.wait(dice.below(dice.pick([40, 4000, 4000])));
    backup.storage.spare();
    if (dice.oneIn(3)) count += story.check();
  }
  story.client.stop();
  story.write(1);
  story.save();
  if (!hasGoneBack) assert.deepEqual(story.losses(), [], `seed ${seed}: a false alarm`);
  return count + story.check();
}
