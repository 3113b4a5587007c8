// The tree's list of sequence counters that near their end, beside a search of all znodes.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Output } from "../../lib/codec/bytes/output.ts";
import { writeStatPersisted } from "../../lib/codec/records/data.ts";
import { HIGH_COUNTERS_MAX } from "../../lib/server/tree/high_counters.ts";
import { TreeLoader } from "../../lib/server/tree/loader.ts";
import { freshStat } from "../../lib/server/tree/tree.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import {
  createPart,
  deletePart,
  multiPart,
  seeded,
  treeOptions,
  txnOf,
} from "../support/data/tree_txns.ts";

const MAX = 2 ** 31 - 1;
/** Around nine tenths, around the end, and the negative ones that 3.4 and 3.5 leave behind. */
const COUNTERS = [0, 7, 2 ** 30, 1932735281, 1932735282, 1932735283, MAX - 2, MAX, -MAX - 1, -3];

/** `isRaw`: straight from the bytes of a snapshot, as most znodes are loaded. */
function loaded(counters, isRaw = () => false) {
  const loader = new TreeLoader(treeOptions());
  for (const [path, cversion] of counters) {
    const stat = { ...freshStat(0n, 0n, 0n), cversion };
    if (path === "" || !isRaw()) {
      loader.node(path, null, -1n, stat);
      continue;
    }
    const out = new Output();
    out.ustring(path), out.buffer(null), out.long(-1n), writeStatPersisted(out, stat);
    assert.ok(loader.record(new DataView(Uint8Array.from(out.take()).buffer), 0));
  }
  return loader.finish();
}

function searched(tree) {
  const [near, full] = [[], []];
  tree.forEachFromLeaves((node) => {
    const { cversion } = tree.persisted(node);
    if (cversion === MAX || cversion < 0) full.push([node, cversion]);
    else if (cversion / MAX >= 0.9) near.push([node, cversion]);
  });
  return { near: new Map(near), full: new Map(full), size: near.length + full.length };
}

it("a tree lists exactly the counters from nine tenths on, after a load and after each txn", () => {
  const seen = new Set();
  for (let seed = 1; seed <= 60; seed++) {
    const below = seeded(seed);
    const pick = (items) => items[below(items.length)];
    const parents = ["", "/a", "/b", "/a/c", "/d"];
    const tree = loaded(parents.map((path) => [path, pick(COUNTERS)]), () => below(2) === 0);
    for (let zxid = 1n; zxid <= 60n; zxid++) {
      const { near, full, size } = tree.highCounters;
      assert.deepEqual(
        { near: near.counters, full: full.counters, size },
        searched(tree),
        `seed ${seed}, zxid ${zxid}`,
      );
      for (const level of [near, full]) {
        const counters = [...level.counters.values()].sort((a, b) => b - a);
        assert.deepEqual(level.highest(2).map(([, counter]) => counter), counters.slice(0, 2));
      }
      seen.add(`${near.counters.size} ${full.counters.size}`);
      const path = pick([pick(parents.slice(1)), `${pick(parents)}/n${below(3)}`]);
      const type = pick([OpCode.create, OpCode.createContainer, OpCode.createTTL]);
      const create = createPart(path, { type, cversion: pick([-1, -1, pick(COUNTERS)]) });
      const part = pick([create, create, deletePart(path), multiPart(deletePart(path), create)]);
      tree.apply(txnOf(part, { zxid }), false);
    }
  }
  assert.ok(seen.size >= 10, `only ${[...seen]}`);
});

it("the list has a limit, and counters that near their end leave room for full ones", () => {
  const many = Array.from({ length: HIGH_COUNTERS_MAX + 5 }, (_, i) => [`/p${i}`, MAX - 1]);
  const { near, full } = loaded([["", 0], ...many, ["/last", MAX]]).highCounters;
  assert.deepEqual([near.counters.size, full.counters.size], [HIGH_COUNTERS_MAX, 1]);
});
