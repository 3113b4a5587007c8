// One seed of an undo in the simulator. Producers and consumers have the restore's login, the
// restore loses connections and is killed, and a follower lags. Gives the broken promises.

import { isDeepStrictEqual } from "node:util";
import { isZkError, PASSING_ERRORS } from "../../lib/client/errors.ts";
import { digestAcl, OPEN_ACL, textOf } from "../../lib/client/values.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { verdictOf } from "../../lib/tools/undo/outcome.ts";
import { subtreeOf } from "../../lib/tools/undo/saved.ts";
import { undo } from "../../lib/tools/undo/undo.ts";
import { SimClients } from "../client/sim_clients.ts";

export const OWNER = "owner:secret";
const PRIVATE = [digestAcl("owner", "secret")];
const [TOP, QUEUE] = ["/app", "/app/queue"];
const RUNS_MAX = 12;

/** The saved znodes of a subtree, with data of their own. */
export function savedIn(sim, top) {
  const { znodes } = subtreeOf(sim.cluster.leader().peer.tree, top, true);
  for (const saved of znodes) saved.data = saved.data?.slice() ?? null;
  return znodes;
}

export const undoWith = (zk, znodes, more = {}) =>
  undo(zk, znodes, {
    overwrites: false,
    isDry: () => false,
    password: () => "pw",
    progress() {},
    planned() {},
    interrupted: async () => {},
    ...more,
  });

class UndoRun {
  wrong = [];
  /** What consumers have deleted: path and data. */
  #taken = new Set();
  /** Where each run of the restore began, and the items of each run that a consumer took. */
  #starts = [];
  #takenOfRuns = new Set();
  #consumers = new Set();
  #wasUnanswered = false;
  /** What producers were told that they have created. */
  #produced = new Map();
  #isOver = false;

  constructor(seed) {
    this.sim = new SimClients({ seed });
    this.random = this.sim.world.random("undo");
    const { random } = this;
    this.acl = random.pick([OPEN_ACL, PRIVATE]);
    this.accident = random.pick(["all", "all", "queue", "items"]);
    /** The application makes a missing queue anew. */
    this.remakes = random.below(3) === 0;
    this.kills = random.below(3);
  }

  async #owner(nodes) {
    const zk = this.sim.client({ renewSession: true }, nodes);
    await zk.auth("digest", OWNER);
    return zk;
  }

  async story() {
    const { sim, random, acl } = this;
    const leader = sim.cluster.leader();
    const follower = sim.cluster.nodes.find((node) => node !== leader);
    const app = await this.#owner([leader]);
    await app.create(TOP, "top", { acl });
    await app.create(QUEUE, null, { acl });
    await app.create(`${TOP}/key`, "secret", { acl: PRIVATE });
    const items = await Promise.all(Array.from(
      { length: 10 + random.below(30) },
      // Large items need several multis.
      (_, n) => app.create(`${QUEUE}/item-`, `saved ${n}`.padEnd(9000), { acl, sequential: true }),
    ));
    for (const item of [...items.splice(0, 3), items.pop()]) await app.delete(item);
    const znodes = savedIn(sim, TOP);

    let zk = await this.#owner([follower]);
    sim.cluster.internet.cut(leader.host, follower.host);
    if (this.accident === "items") await Promise.all(items.slice(2).map((one) => app.delete(one)));
    else await app.deleteTree(this.accident === "all" ? TOP : QUEUE);
    sim.sleep(random.below(500)).then(() => sim.cluster.internet.heal(leader.host, follower.host));

    this.#followDeletions(leader.peer.tree);
    const work = [this.#produce, this.#consume, this.#consume]
      .map(async (step) => this.#repeat(step, await this.#owner()));
    work.push(this.#repeat(this.#spy, sim.client({ renewSession: true })));
    let verdict = null;
    for (let run = 0; verdict === null && run < RUNS_MAX; run++) {
      if (run > 0) zk = await this.#owner();
      this.#starts.push(leader.peer.tree.lastZxid);
      verdict = await this.#restore(zk, znodes, run < this.kills);
    }
    await sim.sleep(300);
    this.#isOver = true;
    await Promise.all(work);
    await app.sync();
    await this.#judge(app, znodes, verdict);
    return verdict;
  }

  /** Null if the restore was killed or gave up. */
  async #restore(real, znodes, isKilled) {
    const { sim, random } = this;
    const stepsMax = 4 * znodes.length;
    let [killAt, breakAt] = [isKilled ? random.below(stepsMax) : -1, random.below(stepsMax)];
    const zk = new Proxy(real, {
      get(_, name) {
        if (typeof real[name] !== "function") return real[name];
        return (...args) => {
          // Writes are few beside reads, so each counts for more.
          const steps = ["transaction", "create", "setAcl"].includes(name)
            ? 1 + random.below(8)
            : 1;
          const answer = real[name](...args);
          const soon = (harm) => sim.sleep(random.below(4), sim.procOf(real)).then(harm);
          if (killAt >= 0 && (killAt -= steps) < 0) soon(() => real.abandon());
          if ((breakAt -= steps) < 0) {
            breakAt = random.below(4 * stepsMax);
            soon(() => sim.reconnect(real));
          }
          return answer;
        };
      },
    });
    // A lost password must not leave anything locked either.
    const password = random.pick(["pw", "pw", "other"]);
    try {
      const { differences } = await undoWith(zk, znodes, { password: () => password });
      this.#wasUnanswered = differences.some(({ why }) => why === "unanswered");
      return verdictOf(differences);
    } catch (error) {
      if (!isZkError(error, ...PASSING_ERRORS)) throw error;
      return null;
    } finally {
      real.abandon();
    }
  }

  async #repeat(step, zk) {
    const expected = [...PASSING_ERRORS, ErrorCode.NONODE, ErrorCode.NOAUTH, ErrorCode.NODEEXISTS];
    while (!this.#isOver) {
      await step.call(this, zk).catch((error) => {
        if (!isZkError(error, ...expected)) throw error;
      });
      await this.sim.sleep(this.random.below(40), this.sim.procOf(zk));
    }
  }

  async #produce(zk) {
    const data = `new ${this.sim.world.now}`;
    const options = { acl: this.acl, sequential: true, parents: this.remakes };
    this.#produced.set(await zk.create(`${QUEUE}/item-`, data, options), data);
  }

  async #consume(zk) {
    const [name] = (await zk.children(QUEUE)).sort();
    if (name === undefined) return;
    const path = `${QUEUE}/${name}`;
    await zk.get(path);
    this.#consumers.add(zk.sessionId);
    await zk.delete(path);
  }

  /**
   * Only the server knows what a consumer takes: between its read and its delete, another one may
   * take the item, and the restore may create a saved item of the same name.
   */
  #followDeletions(tree) {
    const apply = tree.apply.bind(tree);
    tree.apply = (txn, wantStats) => {
      if (txn.body.kind === "delete" && this.#consumers.has(txn.header.clientId)) {
        this.#take(tree, txn.body.record.path);
      }
      return apply(txn, wantStats);
    };
  }

  #take(tree, path) {
    const node = tree.get(path);
    const czxid = tree.czxidOf(node);
    const item = `${path} ${textOf(tree.dataOf(node))}`;
    const ofRun = `${item.trim()} of run ${this.#starts.findLastIndex((zxid) => zxid < czxid)}`;
    if (this.#takenOfRuns.has(ofRun)) this.wrong.push(`${ofRun} was taken twice`);
    this.#takenOfRuns.add(ofRun);
    this.#taken.add(item);
  }

  async #spy(zk) {
    this.wrong.push(`a stranger has read ${await zk.getText(`${TOP}/key`)}`);
  }

  async #judge(app, znodes, verdict) {
    const { tree } = this.sim.cluster.leader().peer;
    const has = (path, data) => {
      const node = tree.get(path);
      return this.#taken.has(`${path} ${data}`) ||
        (node !== undefined && textOf(tree.dataOf(node)) === data);
    };
    if (verdict === null) this.wrong.push("no run has finished");
    if (verdict !== "restored" && !this.remakes && !this.#wasUnanswered) {
      this.wrong.push(`${verdict} without a cause`);
    }
    for (const { path, data, acl } of znodes) {
      const node = tree.get(path);
      const now = node === undefined ? acl : tree.aclShown(node);
      if (JSON.stringify(now).includes("zkpeer")) this.wrong.push(`${path} has a temporary list`);
      if (verdict !== "restored") continue;
      if (!has(path, textOf(data))) this.wrong.push(`${path} is not back`);
      if (!isDeepStrictEqual([...now], [...acl])) this.wrong.push(`${path} has another list`);
    }
    for (const [path, data] of this.#produced) {
      if (!has(path, data)) this.wrong.push(`the new item ${path} is lost`);
    }
    const next = await app.create(`${QUEUE}/item-`, null, { sequential: true }).catch(String);
    const { counter } = znodes.find(({ path }) => path === QUEUE);
    if (!(Number(next.slice(-10)) >= counter)) this.wrong.push(`the next item is ${next}`);
    for (const error of this.sim.errors) this.wrong.push(`reported: ${error.stack}`);
  }
}

export async function runUndo(seed) {
  const run = new UndoRun(seed);
  const verdict = await run.sim.run(() => run.story());
  return { wrong: run.wrong, verdict };
}
