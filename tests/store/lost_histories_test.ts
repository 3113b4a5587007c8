// The record in a folder `lost-history-<n>`: when it is written, and when it is only read.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LostHistories } from "../../lib/server/store/lost_histories.ts";
import { silent } from "../support/data/store_kit.ts";
import { newDisk } from "../support/data/store_open.ts";

const DIR = "/data/lost-history-1";
const RECORD = `${DIR}/loss`;
const LOSS = { isProven: true, zxid: 0x100000007n };

/** A server has recorded a loss, on a disk that refuses writes to the paths `failing`. */
function recorded(failing: RegExp | null) {
  const disk = newDisk();
  disk.makeDir(DIR);
  const histories = new LostHistories(disk, { snapshots: "/data", logs: "/data" }, silent);
  disk.failing = failing;
  histories.record({ snapshots: DIR, logs: DIR }, LOSS);
  disk.failing = null;
  const look = () => {
    histories.look(() => {});
    disk.run();
    return histories.all.map(({ record }) => record);
  };
  return { disk, look };
}

describe("the record of a loss", () => {
  test("is written at the next look if the disk has refused it", () => {
    const { disk, look } = recorded(/loss/);
    assert.equal(disk.size(RECORD), null);
    assert.deepEqual(look(), [LOSS]);
    assert.equal(new TextDecoder().decode(disk.get(RECORD)), "proven=true\nzxid=0x100000007\n");
  });

  test("is only read once it is on disk, so a look keeps an operator's change", () => {
    const { disk, look } = recorded(null);
    const edited = new TextEncoder().encode("proven=false\nzxid=0x100000007\n");
    disk.put(RECORD, edited);
    assert.deepEqual(look(), [{ ...LOSS, isProven: false }]);
    assert.deepEqual(disk.get(RECORD), edited);
  });
});
