// A simulated ensemble that loses acknowledged writes: two of its three disks are emptied, and those
// members are allowed to elect a leader.

import assert from "node:assert/strict";
import { statusOf } from "../../lib/tools/status/status.ts";
import { Monitor, TESTS_MS } from "../../lib/tools/remote/monitor.ts";
import { Trial } from "./verdict_run.ts";

export class LossTrial extends Trial {
  paths = ["/app", "/app/a", "/app/b", "/last"];

  constructor(seed, settings = {}) {
    super({ seed, settings: { "db.autocreate": "true", ...settings } });
    [this.keeper, ...this.others] = this.cluster.nodes;
  }

  status = async () =>
    statusOf(await new Monitor(this.target, { testsWithin: TESTS_MS }).look(), 0);

  /** `keeper` has the lost history afterwards. */
  async lose({ restarts = false } = {}) {
    const { keeper, others, cluster } = this;
    for (const path of this.paths) {
      const zk = this.client();
      await zk.create(path, path);
      await zk.close();
    }
    await this.sleep(1000);
    for (const { host } of others) cluster.internet.separate(keeper.host, host);
    if (restarts) keeper.crash();
    for (const node of others) {
      node.crash();
      node.storage.wipe();
    }
    // A member does not follow a leader of an older epoch than its own.
    do {
      for (const node of others) node.crash();
      for (const node of others) node.start();
      assert.ok(await this.until(() => others.every(({ peer }) => peer.server)));
    } while (others[0].acceptedEpoch <= keeper.acceptedEpoch);
    cluster.internet.healAll();
    if (restarts) keeper.start();
    for (let i = 0; i < 2; i++) {
      await this.sleep(5000);
      assert.ok(await this.allServe() && await this.writes());
    }
    await this.sleep(12_000);
  }

  /** The paths of the files in the folders of lost histories. */
  lostFiles = () =>
    [...this.keeper.storage.files.keys()].filter((path) => /lost-history/.test(path));
}
