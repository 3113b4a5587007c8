// Runs real clients against a simulated ensemble. Their promises settle between two events of the
// world, so a seed still fixes the whole run.

import assert from "node:assert/strict";
import { setImmediate as settled } from "node:timers/promises";
import { ZkClient } from "../../lib/client/client.ts";
import { CLIENT_PORT, Cluster } from "../../lib/sim/cluster.ts";
import { SimNetwork } from "../../lib/sim/network.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";

export const TIMEOUT_MS = 3000;

export const reaches = (zk, wanted) =>
  new Promise((done) => zk.onStateChange((state) => state === wanted && done()));

export class SimClients {
  /** What clients have passed to `onError`. */
  errors = [];
  #places = new Map();

  constructor({ seed = 1, Client = ZkClient, isStarted = true, ...options } = {}) {
    this.Client = Client;
    this.world = new World(seed);
    this.cluster = new Cluster(this.world, { voters: 3, observers: 0, ...options });
    this.own = new Process(this.world, "client's test");
    if (!isStarted) return;
    for (const node of this.cluster.nodes) node.start();
    assert.ok(
      this.world.runFor(60_000, () => this.cluster.nodes.every((node) => node.peer?.server)),
    );
  }

  client({ host: chosen, ...options } = {}, nodes = this.cluster.nodes) {
    const number = this.#places.size + 1;
    const proc = new Process(this.world, `client ${number}`);
    const host = chosen ?? `10.0.1.${number}`;
    const servers = nodes.map((_, at) => ({
      host: nodes[(at + number) % nodes.length].host,
      port: CLIENT_PORT,
    }));
    const zk = new this.Client(
      new SimNetwork(this.cluster.internet, proc, host),
      new SimClock(proc, { offset: 0 }),
      {
        servers,
        timeoutMs: TIMEOUT_MS,
        onError: (error) => this.errors.push(error),
        ...options,
      },
    );
    this.#places.set(zk, { proc, host });
    return zk;
  }

  procOf = (zk) => this.#places.get(zk).proc;

  hostOf = (zk) => this.#places.get(zk).host;

  sleep = (ms, proc = this.own) => new Promise((done) => proc.after(ms, done));

  /** The client's requests still arrive, but it gets no replies. */
  deafen(zk) {
    for (const { host } of this.cluster.nodes) {
      this.cluster.internet.cut(host, this.#places.get(zk).host);
    }
  }

  cutOff(zk) {
    this.deafen(zk);
    for (const { host } of this.cluster.nodes) {
      this.cluster.internet.cut(this.#places.get(zk).host, host);
    }
  }

  /** Breaks the client's connection, and lets it make a new one. */
  reconnect(zk) {
    const { internet, nodes } = this.cluster;
    const own = this.#places.get(zk).host;
    for (const { host } of nodes) {
      internet.breakBetween(host, own);
      internet.heal(host, own);
      internet.heal(own, host);
    }
  }

  /** As `cutOff`, but the client learns at once that its connection is gone. */
  shutOut(zk) {
    this.reconnect(zk);
    this.cutOff(zk);
  }

  /** All members start again with empty disks. */
  loseData() {
    for (const node of this.cluster.nodes) {
      node.crash();
      node.storage.wipe();
      node.start();
    }
  }

  /** Runs the world until `story` ends. */
  async run(story, limitMs = 300_000) {
    let isOver = false;
    const result = story(this).finally(() => (isOver = true));
    result.catch(() => {});
    await settled();
    while (!isOver) {
      this.world.actor = null;
      assert.ok(this.world.step() && this.world.now < limitMs, "the story does not end");
      if (this.world.actor?.name.startsWith("client")) await settled();
    }
    return result;
  }
}

/** The body of a test. No client may report an error that the story has not taken. */
export const simulated = (story, options) => async () => {
  const sim = new SimClients(options);
  await sim.run(story);
  assert.deepEqual(sim.errors, []);
};
