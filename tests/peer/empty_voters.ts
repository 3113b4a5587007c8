// A simulated ensemble whose members lose their disks or their logs.

import assert from "node:assert/strict";
import { HeldClients } from "./held_clients.ts";

export const INITIALIZE = "/data/initialize";
export const LONG = 60_000;

export class Ensemble extends HeldClients {
  warnings = [];

  constructor(options) {
    super(options);
    this.cluster.observer.noted = (node, { level, area, text, detail }) => {
      if (level === "warn" && area === "election") this.warnings.push({ node, text, ...detail });
    };
  }

  get nodes() {
    return this.cluster.nodes;
  }

  async write(path, nodes = this.nodes.filter(({ isUp }) => isUp)) {
    await this.allServe();
    const zk = this.client({}, nodes);
    await zk.create(path, null);
    await zk.close();
  }

  empty(...nodes) {
    for (const node of nodes) node.crash(), this.cluster.emptyDisk(node);
  }

  start(...nodes) {
    for (const node of nodes) node.start();
  }

  async nobodyServes(forMs = LONG) {
    for (let ms = 0; ms < forMs; ms += 100) {
      await this.sleep(100);
      assert.deepEqual(this.nodes.filter(({ peer }) => peer?.server).map(({ name }) => name), []);
    }
  }

  async allHave(path) {
    await this.allServe();
    await this.write(`/at-${this.world.now}`);
    for (const { name, peer } of this.nodes) assert.ok(peer === null || peer.tree.get(path), name);
  }

  /** How long these members take to start and serve; without any, the running ones. */
  async startMs(...nodes) {
    const began = this.world.now;
    this.start(...nodes);
    const awaited = nodes.length > 0 ? nodes : this.nodes.filter(({ isUp }) => isUp);
    await this.until(() => awaited.every(({ peer }) => peer.server));
    return this.world.now - began;
  }

  /** Only `holder` and `emptied` get /a. Then both stop, and `emptied` loses its disk. */
  async loseSecondCopy(holder, emptied) {
    const lagging = this.nodes.filter((node) => node !== holder && node !== emptied);
    for (const node of lagging) node.crash();
    await this.sleep(5000);
    await this.write("/a");
    holder.crash();
    this.empty(emptied);
    this.start(emptied, ...lagging);
  }
}

export function forget({ storage: { files } }, pattern) {
  for (const path of [...files.keys()]) if (pattern.test(path)) files.delete(path);
}

export const told = ({ peer }) => peer.ensemble.processReport.emptyStart;

export const stories = (story, { seeds = 3, ...options } = {}) => async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    await new Ensemble({ seed, ...options }).run(story, 10 * LONG)
      .catch((error) => assert.fail(`seed ${seed}: ${error.stack}`));
  }
};
