// Data directories of every release open whole (recorded by tools/record/data_dirs.ts).

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { historiesIn } from "../../lib/tools/backup/histories.ts";
import { rebuildSteps } from "../../lib/tools/backup/rebuild.ts";
import { atOnce } from "../../lib/base/steps.ts";
import { seenIn } from "../support/data/data_dir.ts";
import { newDisk, open } from "../support/data/store_open.ts";
import { LAST_RELEASE } from "../support/last_release.ts";

const FIXTURES = new URL("../../fixtures/data_dirs/", import.meta.url);
const FOLDERS = readdirSync(FIXTURES).flatMap((file) =>
  JSON.parse(gunzipSync(readFileSync(new URL(file, FIXTURES))).toString())
    .map((folder) => ({ ...folder, release: file.replace(".json.gz", "") }))
);

test("the data directories of the last release are recorded", () => {
  const isRecorded = FOLDERS.some(({ release }) => release === LAST_RELEASE.version);
  assert.ok(isRecorded, "run tests/tools/record/data_dirs.ts");
});

for (const { release, name, files, seen } of FOLDERS) {
  test(`a start and a restore give every znode of ${name} of ${release}`, () => {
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
