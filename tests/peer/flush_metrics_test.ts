// `status` calls a disk slow by the metrics of its flushes. As in Java, they count only real flushes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { SimDisk } from "../../lib/sim/disk.ts";
import { HeldClients } from "./held_clients.ts";

/** What a leader tells after a write that took two seconds. */
function afterSlowWrite(forceSync) {
  const settings = { forceSync, tickTime: "2000", "4lw.commands.whitelist": "mntr" };
  return new HeldClients({ settings }).run(async (sim) => {
    const { leader, cluster } = sim;
    const zk = await sim.at(leader);
    await sim.sleep(1000);
    let warnings = 0;
    cluster.observer.noted = (_, { text }) => warnings += Number(text.startsWith("fsync-ing"));
    leader.storage.bytesPerMs = 50;
    await zk.set("/", new Uint8Array(100_000));
    await sim.sleep(5000);
    const mntr = leader.peer.operator.word("mntr", null);
    const gauge = (name) => Number(new RegExp(`^zk_${name}\t(\\d+)`, "m").exec(mntr)[1]);
    return {
      hasWaited: gauge("max_sync_processor_queue_flush_time_ms") > 1000,
      isTimed: gauge("cnt_fsynctime") > 0,
      exceeded: leader.peer.operator.pagesView().slowFlushes,
      warnings,
    };
  });
}

it("a slow flush is timed, counted and logged", async () => {
  const wanted = { hasWaited: true, isTimed: true, exceeded: 1, warnings: 1 };
  assert.deepEqual(await afterSlowWrite("yes"), wanted);
});

it("with forceSync=no, a slow write does not count as a flush", async () => {
  const wanted = { hasWaited: true, isTimed: false, exceeded: 0, warnings: 0 };
  assert.deepEqual(await afterSlowWrite("no"), wanted);
});

it("a flush that took long, but not on the disk, is neither counted nor logged", async (t) => {
  const { flush } = SimDisk.prototype;
  const quick = t.mock.method(SimDisk.prototype, "flush", function (path, done) {
    flush.call(this, path, (fault) => done(fault, 3));
  });
  t.after(() => quick.mock.restore());
  const wanted = { hasWaited: true, isTimed: true, exceeded: 0, warnings: 0 };
  assert.deepEqual(await afterSlowWrite("yes"), wanted);
});
