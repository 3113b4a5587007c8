// Data directories of earlier releases open whole (recorded by tools/record/data_dirs.ts).

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { historiesIn } from "../../lib/backup/histories.ts";
import { rebuildSteps } from "../../lib/backup/rebuild.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { seenIn } from "../support/data/data_dir.ts";
import { newDisk, open } from "../support/data/store_open.ts";

const packed = readFileSync(new URL("../../fixtures/data_dirs/9368254.json.gz", import.meta.url));

for (const { name, files, seen } of JSON.parse(gunzipSync(packed).toString())) {
  test(`a start and a restore give every znode of ${name} of 9368254`, () => {
    const disk = newDisk();
    for (const [file, text] of files) {
      disk.put(`/data/version-2/${file}`, new Uint8Array(Buffer.from(text, "base64")));
    }
    const [history] = historiesIn(disk, "/data");
    const restored = atOnce(rebuildSteps(disk, history, null, (_l, _a, text) => assert.fail(text)));
    const { found, store } = open(disk);
    assert.ok(seen.length > 30);
    for (const tree of [found.tree, restored]) {
      assert.deepEqual([...seenIn(tree)].filter(([path]) => path.startsWith("/round")), seen);
    }
    assert.equal(store.epochs().current, found.lastZxid >> 32n);
  });
}
