// One seed of the recipes: clients lock, elect, register, write and cache while the simulator's
// faults strike the ensemble, and the clients are cut off and paused. Gives the broken promises.

import { isDeepStrictEqual } from "node:util";
import { PASSING_ERRORS } from "../../../lib/client/errors.ts";
import { textOf } from "../../../lib/client/values.ts";
import { Nemesis, weatherOf } from "../../../lib/sim/nemesis.ts";
import { endNodes } from "../../../lib/sim/script_end.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { SimClients, TIMEOUT_MS } from "../../client/sim_clients.ts";

const FAULTS_MS = 45_000;
const LINES = {
  "/lock": ["lock", "lock", "tryLock"],
  "/rw": ["readLock", "writeLock"],
  "/leader": ["elect"],
};
const PATHS = ["/tree/a", "/tree/a/x", "/tree/a/y", "/tree/b", "/tree/b/x/deep", "/tree/c"];

class RecipeRun {
  wrong = [];
  grants = 0;
  losses = 0;
  /** Locks that were still held after the end of their link. */
  outlived = 0;
  isOver = false;
  #holders = new Set();
  #tokens = new Map();

  constructor(seed, Client) {
    this.profile = ["partition", "chaos", "calm"][seed % 3];
    // A member that is cut off goes on answering pings for longer than a session lasts.
    const settings = { syncLimit: seed % 2 === 0 ? "16" : "5" };
    this.sim = new SimClients({ seed, Client, settings, weather: weatherOf(this.profile) });
    this.random = this.sim.world.random("recipes");
  }

  async story() {
    const { sim } = this;
    const clients = [1, 2, 3, 4].map(() => sim.client({ renewSession: true }));
    const cache = await clients[0].cache("/tree");
    for (const [at, zk] of clients.entries()) await zk.register(`/members/${at}`, `${at}`);
    const nemesis = new Nemesis(sim.cluster, {
      profile: this.profile,
      tickMs: 1500,
      skip: new Set(),
    });
    nemesis.start();
    await Promise.all([
      ...clients.flatMap((zk) =>
        Object.keys(LINES).map((path) => this.#repeat(() => this.#contend(zk, path)))
      ),
      this.#repeat(() => this.#write(clients[1])),
      this.#repeat(() => this.#harm(this.random.pick(clients))),
      sim.sleep(FAULTS_MS).then(async () => {
        nemesis.stop();
        this.isOver = true;
        sim.cluster.heal();
        await sim.sleep(2000); // a flush that has failed may still end its server
        sim.cluster.heal();
      }),
    ]);
    await sim.sleep(25_000);
    this.#judgeEnd(clients, cache);
  }

  async #repeat(work) {
    const expected = [...PASSING_ERRORS, ErrorCode.NONODE, ErrorCode.NODEEXISTS];
    while (!this.isOver) {
      await work().catch((error) => {
        if (error !== "impatient" && !expected.includes(error.code)) throw error;
      });
      await this.sim.sleep(this.random.below(400));
    }
  }

  async #contend(zk, path) {
    const { sim, random } = this;
    const proc = sim.procOf(zk);
    const patience = new AbortController();
    proc.after(random.pick([2, 500, 15_000, 15_000]), () => patience.abort("impatient"));
    const call = random.pick(LINES[path]);
    const outliveBreaks = random.pick([false, true]);
    const lock = await zk[call](path, { signal: patience.signal, outliveBreaks });
    if (lock === null) return;
    let hadBreak = false;
    const forget = zk.onStateChange(() => (hadBreak = true));
    const holder = { lock, path, proc, isShared: call === "readLock" };
    this.#granted(holder);
    await sim.sleep(random.pick([1, 50, 500, 2 * TIMEOUT_MS]), proc);
    forget();
    if (lock.signal.aborted) this.losses += 1;
    else if (hadBreak) this.outlived += 1;
    await lock.release();
    this.#holders.delete(holder);
  }

  #granted(holder) {
    const { lock, path, isShared } = holder;
    this.grants += 1;
    for (const other of this.#holders) {
      if (other.path !== path || (isShared && other.isShared)) continue;
      if (other.lock.signal.aborted || other.proc.isPaused) continue;
      this.wrong.push(`two holders at ${this.sim.world.now}: ${other.lock.path} and ${lock.path}`);
    }
    this.#holders.add(holder);
    const { highest, exclusive } = this.#tokens.get(path) ?? { highest: 0n, exclusive: 0n };
    if (lock.token <= (isShared ? exclusive : highest)) {
      this.wrong.push(`the token of ${lock.path} does not rise`);
    }
    this.#tokens.set(path, {
      highest: lock.token > highest ? lock.token : highest,
      exclusive: isShared ? exclusive : lock.token,
    });
  }

  #write(zk) {
    const path = this.random.pick(PATHS);
    const data = `${this.sim.world.now}`;
    return this.random.pick([
      () => zk.create(path, data, { parents: true }),
      () => zk.create("/tree/n-", data, { parents: true, sequential: true, protect: true }),
      () => zk.set(path, data),
      () => zk.deleteTree(path),
    ])();
  }

  async #harm(zk) {
    const { sim, random } = this;
    // After `cutOff`, a client's leases end while it still believes that it is connected. After
    // `shutOut` it knows of the loss at once, so they end while it tries to reconnect.
    const harm = random.pick(["pause", "cutOff", "deafen", "deafen", "shutOut", "shutOut"]);
    if (harm === "pause") sim.procOf(zk).pause();
    else sim[harm](zk);
    await sim.sleep(random.pick([100, 600, 600, 2 * TIMEOUT_MS]));
    if (harm === "pause") sim.procOf(zk).resume();
    else sim.reconnect(zk);
    await sim.sleep(random.below(2000));
  }

  #judgeEnd(clients, cache) {
    const children = (path) => endNodes(this.sim.cluster.leader(), path);
    for (const { path } of Object.keys(LINES).flatMap(children)) {
      this.wrong.push(`an orphan: ${path}`);
    }
    const made = children("/tree").filter(({ path }) => path.includes("_c_")).map(({ value }) =>
      value
    );
    if (new Set(made).size < made.length) this.wrong.push("an orphan of a protected create");
    const owners = new Set(children("/members").map(({ stat }) => stat.ephemeralOwner));
    if (!clients.every((zk) => owners.has(zk.sessionId))) this.wrong.push("a registration is gone");
    const subtree = (node) => [node, ...children(node.path).flatMap(subtree)];
    const tree = children("/").filter(({ path }) => path === "/tree").flatMap(subtree);
    const real = new Map(tree.map(({ path, value, stat }) => [path, [value, stat]]));
    const cached = new Map(
      [...cache].map(([path, { data, stat }]) => [path, [textOf(data), stat]]),
    );
    if (!isDeepStrictEqual(real, cached)) this.wrong.push("the cache differs from the tree");
    for (const error of this.sim.errors) this.wrong.push(`reported: ${error.stack}`);
  }
}

/** `Client` replaces the real class, for planted faults. */
export async function runRecipes(seed, Client = undefined) {
  const run = new RecipeRun(seed, Client);
  await run.sim.run(() => run.story());
  return { wrong: run.wrong, grants: run.grants, losses: run.losses, outlived: run.outlived };
}
