// A session that deletes items, and leaves their queue or pauses, does just what a consumer does. So
// an undo must not end with 0 if it would bring such items back, even if no other session deleted.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { Aftermath } from "../../../lib/tools/backup/aftermath.ts";
import { SubtreeChanges } from "../../../lib/tools/backup/subtree_changes.ts";
import { connect, startServer } from "../../../mod.ts";
import { treeAfter } from "../../support/data/store_open.ts";
import { createPart, deletePart, txnOf } from "../../support/data/tree_txns.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import { Seeded } from "../../support/generate.ts";
import { eventually } from "../../support/until.ts";

const SETTINGS = [
  "preAllocSize=64",
  "forceSync=no",
  "extendedTypesEnabled=true",
  "znode.container.checkIntervalMs=50",
];
const ITEM = "/app/a/item-0000000000";

/** /app has the queues a and b, whose second item has a child, and a znode named after a time. */
async function withQueues(work) {
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-taken-items-"));
  try {
    await using server = await startServer({ dataDir: join(dir, "live"), settings: SETTINGS });
    await using zk = connect(server.connectString);
    await using other = connect(server.connectString);
    const items = [];
    for (const queue of "aaabbb") {
      items.push(
        await zk.create(`/app/${queue}/item-`, "job", { sequential: true, parents: true }),
      );
    }
    for (const path of [`${items[1]}/part`, `${items[4]}/part`, "/app/days/1800000000/sum"]) {
      await zk.create(path, "", { parents: true });
    }
    const { zxid } = await zk.sync();
    const restore = async (more = "", state = `--to ${zxid}`, path = "/app") => {
      const line = `restore live ${state} --path ${path} --into ${server.connectString} ${more}`;
      const { code, out, err } = await runHere(line.trim().split(" "), fakeIo({ HOME: dir }, dir));
      return `${code} ${out}${err}`;
    };
    const present = async () => {
      const stats = await Promise.all(items.map((path) => zk.exists(path)));
      return items.filter((_, at) => stats[at] !== null);
    };
    await work({ zk, other, items, zxid, restore, present });
  } finally {
    rmSync(dir, { recursive: true });
  }
}

for (let seed = 1; seed <= 24; seed++) {
  it(`an undo asks if it would bring items back into a queue that stayed, seed ${seed}`, () =>
    withQueues(async ({ zk, items, restore, present }) => {
      const random = new Seeded(seed);
      const taken = items.filter(() => random.below(4) === 0);
      const accident = random.pick(["/app", "/app/a", "/app/b", "/app/days/1800000000"]);
      for (const path of [...taken, accident]) await zk.deleteTree(path);
      const isConsumed = taken.some((path) => !path.startsWith(`${accident}/`));
      const before = await present();

      assert.match(await restore("--dry-run"), isConsumed ? /^4 / : /^0 /);
      if (isConsumed) {
        assert.match(await restore(), /^4 .*no znode was changed.*--confirm.* as a consumer does/s);
        assert.deepEqual(await present(), before);
      }
      assert.match(await restore(isConsumed ? "--confirm" : ""), /^0 .*\nrestored: \/app/s);
      assert.deepEqual(await present(), items);
    }));
}

it("after a finished undo, the state before a consumer needs --confirm too", () =>
  withQueues(async ({ zk, other, items, restore, present }) => {
    await zk.deleteTree("/app");
    assert.match(await restore(), /^0 /);
    await other.delete(ITEM);
    const again = await restore();
    assert.match(again, /^4 .*1 znode, such as \S+0000, came back .* nothing is left to do\n/s);
    const [, named] = /(--before \w+) has/.exec(again);
    assert.match(await restore("", named), /^4 .*no znode was changed.* as a consumer does/s);
    assert.deepEqual(await present(), items.slice(1));
  }));

it("an item that --path names comes back at the first try", () =>
  withQueues(async ({ zk, items, zxid, restore, present }) => {
    await zk.delete(ITEM);
    assert.match(await restore("", `--to ${zxid}`, ITEM), /^0 /);
    assert.deepEqual(await present(), items);
  }));

it("a deleteall of a znode that is named after a time ends with 0", () =>
  withQueues(async ({ zk, restore }) => {
    await zk.deleteTree("/app/days/1800000000");
    assert.match(await restore(), /^0 /);
  }));

it("the items of a container need --confirm if the server has removed it, and no client", () =>
  withQueues(async ({ zk, restore }) => {
    await zk.create("/app/c", "", { container: true });
    const item = await zk.create("/app/c/item-", "job", { sequential: true });
    const { zxid } = await zk.sync();
    await zk.delete(item);
    await eventually(async () => await zk.exists("/app/c") === null, "the container is gone");
    assert.match(await restore("", `--to ${zxid}`), /^4 .* as a consumer does/s);
  }));

it("an item whose TTL has ended does not count as consumed", () =>
  withQueues(async ({ zk, restore }) => {
    const item = await zk.create("/app/a/item-", "job", { sequential: true, ttlMs: 1 });
    await eventually(async () => await zk.exists(item) === null, "the item is gone");
    const { pzxid } = await zk.exists("/app/a");
    await zk.deleteTree("/app/b");
    assert.match(await restore("--dry-run", `--before ${pzxid}`), /^0 .*item-0000000003/s);
  }));

// One session deletes three items and then their queue. The pauses lie between these four deletions.
const PAUSES = [
  [[1, 1, 1], 0],
  [[5000, 5000, 5000], 0],
  [[5001, 1, 1], 1],
  [[40_000, 40_000, 1], 2],
  [[1, 1, 5001], 3],
];
for (const [pausesMs, consumed] of PAUSES) {
  it(`pauses of ${pausesMs.join(", ")} ms leave a doubt about the first ${consumed} items`, () => {
    const items = [0, 1, 2].map((number) => `/q/item-000000000${number}`);
    let [zxid, time] = [0n, 1_800_000_000_000n];
    const next = (part, pauseMs = 0) =>
      txnOf(part, { zxid: ++zxid, time: time += BigInt(pauseMs), session: 1n });
    const state = treeAfter([
      next(createPart("/q", { cversion: 1 })),
      ...items.map((path, at) => next(createPart(path, { cversion: at + 1 }))),
    ]);
    const [aftermath, changes] = [new Aftermath(state), new SubtreeChanges("/q")];
    for (const [at, path] of [...items, "/q"].entries()) {
      const txn = next(deletePart(path), pausesMs[at - 1]);
      aftermath.add(txn, changes.of(txn));
    }
    assert.deepEqual(
      items.filter((path) => aftermath.mayBeConsumed(path)),
      items.slice(0, consumed),
    );
  });
}
