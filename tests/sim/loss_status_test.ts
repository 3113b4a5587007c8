// What `status` and the metrics say while a member keeps a lost history.
// tests/system/cli/removed_files_test.ts runs the command that `status` names.

import assert from "node:assert/strict";
import { it } from "node:test";
import { lostHistoriesIn, lostLine } from "../../lib/server/admin/lost_history.ts";
import { statusLines } from "../../lib/cli/status/lines.ts";
import { GOOD_DISK, SimDisk } from "../../lib/sim/disk.ts";
import { LostHistories } from "../../lib/server/store/lost_histories.ts";
import { LossTrial } from "./loss_run.ts";

const FOLDER = "/data/version-2/lost-history-1";
const PLAIN = new Proxy({}, { get: () => String });

const gaugeOf = ({ peer }) => new Map(peer.operator.gauges()).get("lost_histories");

async function seen(sim) {
  const { verdict, findings, notes } = await sim.status();
  return [verdict, findings.map(({ code }) => code), notes.length, gaugeOf(sim.keeper)];
}
const DEGRADED = ["degraded", ["data-lost"], 0, 1];

function moveFolder({ keeper: { storage }, lostFiles }, to) {
  for (const path of lostFiles()) {
    if (to !== null) storage.files.set(path.replace("lost-history-1", to), storage.files.get(path));
    storage.files.delete(path);
  }
  for (const dir of storage.folders) if (/lost-history/.test(dir)) storage.folders.delete(dir);
}

for (const [seed, to] of [null, "lost-history-1.done", "old/lost-history-1", null].entries()) {
  it(`a proven loss is degraded through restarts, until its folder is gone, seed ${seed}`, () =>
    new LossTrial(seed + 1, seed % 2 ? { dataLogDir: "/logs" } : {}).run(async (sim) => {
      await sim.lose({ restarts: seed >= 2 });
      assert.deepEqual(await seen(sim), DEGRADED);
      assert.equal((await sim.mayStop(sim.others[0])).isSafe, true);
      sim.keeper.crash();
      sim.keeper.start();
      assert.equal(gaugeOf(sim.keeper), 1, "an alert does not pause at a start");
      await sim.allServe();
      assert.deepEqual(await seen(sim), DEGRADED);
      moveFolder(sim, to);
      await sim.sleep(1000);
      assert.deepEqual(await seen(sim), ["healthy", [], 0, 0]);
    }, Infinity));
}

it("a doubt, and a folder without a readable record, are notes", () =>
  new LossTrial(1).run(async (sim) => {
    await sim.lose();
    const { storage } = sim.keeper;
    const [{ command }] = (await sim.status()).findings;
    for (
      const [record, what, to] of [
        [storage.text(`${FOLDER}/loss`).replace("true", "false"), /has no proof/, /--to 0x/],
        ["\0\0", /only its log tells/, /--to latest/],
        [null, /only its log tells/, /--to latest/],
      ]
    ) {
      sim.keeper.crash();
      if (record === null) storage.files.delete(`${FOLDER}/loss`);
      else storage.put(`${FOLDER}/loss`, record);
      sim.keeper.start();
      await sim.allServe();
      assert.deepEqual(await seen(sim), ["healthy", [], 1, 0]);
      const status = await sim.status();
      assert.match(status.notes[0].what, what);
      assert.match(status.notes[0].command, to);
      const lines = statusLines(status, 40, PLAIN).map((line) => line.trim());
      assert.ok(lines.includes(status.notes[0].command), "a narrow terminal does not break it");
    }
    assert.match(
      command,
      /^zkpeer restore \S+history-1 --to 0x1\w+ --path \/ --confirm --into 10.0.0.1:2181$/,
    );
  }, Infinity));

it("a record that a full disk refuses counts, and is written when there is room", () =>
  new LossTrial(1).run(async (sim) => {
    const { storage, peer: { store } } = sim.keeper;
    const disk = new SimDisk(storage, sim.own);
    const histories = new LostHistories(disk, store.dirs, () => {});
    disk.makeDir(FOLDER);
    storage.health = { ...GOOD_DISK, capacity: 0 };
    const record = { isProven: true, zxid: 7n };
    histories.record({ snapshots: FOLDER, logs: FOLDER }, record);
    histories.lookNow();
    assert.deepEqual([histories.all[0].record, sim.lostFiles()], [record, []]);
    storage.health = GOOD_DISK;
    histories.lookNow();
    await sim.sleep(11_000);
    assert.deepEqual(await seen(sim), DEGRADED);
  }));

it("the line about lost histories has the proven ones first, and no option for a path", () => {
  const report = (isProven, dir = "/d\n'x") => ({
    snapshots: dir,
    logs: dir,
    isProven,
    zxid: "0x7",
  });
  const told = lostHistoriesIn(lostLine([...Array(50).fill(report(false)), report(true)]));
  assert.deepEqual([told.length, told[0]], [20, report(true)]);
  assert.deepEqual(lostHistoriesIn(lostLine([report(true, "--overwrite")])), []);
});
