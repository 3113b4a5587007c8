// A znode stores only the fields of its stat that differ from those of a new znode. No combination of
// fields may get lost, whichever way the stat comes in and goes out.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Input } from "../../lib/codec/input.ts";
import { Output } from "../../lib/codec/output.ts";
import { readStat, readStatPersisted, writeStatPersisted } from "../../lib/records/data.ts";
import { contentSum, finishDigest } from "../../lib/tree/digest.ts";
import { NodeStore } from "../../lib/tree/node_store.ts";
import { ZERO_STAT } from "../support/stats.ts";

const FRESH = { ...ZERO_STAT, czxid: 7n, mzxid: 7n, pzxid: 7n, ctime: 9n, mtime: 9n };
const FIELDS = Object.keys(FRESH);

function* stats() {
  for (const step of [1n, 1n << 32n]) {
    for (let bits = 0; bits < 1 << FIELDS.length; bits++) {
      const stat = { ...FRESH };
      for (const [i, field] of FIELDS.entries()) {
        if (bits >> i & 1) {
          stat[field] += typeof stat[field] === "bigint" ? step * BigInt(i + 1) : i;
        }
      }
      yield stat;
    }
  }
}

function assertStat(nodes, node, stat) {
  const out = new Output();
  nodes.writeStoredStat(node, out);
  nodes.writeStat(node, out);
  const input = new Input(out.take());
  const shown = { ...stat, cversion: 2 * stat.cversion, dataLength: 0, numChildren: 0 };
  assert.deepEqual(nodes.stat(node), stat);
  assert.deepEqual(readStatPersisted(input), stat);
  assert.deepEqual(readStat(input), shown);
  assert.equal(nodes.computeDigest(node), finishDigest(contentSum("/a", null), stat) | 0);
}

for (const how of ["created", "loaded"]) {
  it(`a ${how} znode keeps every combination of fields in its stat, also through changes`, () => {
    const store = new NodeStore({ digest: true, extendedTypes: false, emulate353Ttl: false });
    const { nodes } = store;
    for (const stat of stats()) {
      store.locate("/a");
      const node = store.make("/a", null, store.acls.use(null), how === "created" ? stat : FRESH);
      if (how === "loaded") {
        const out = new Output();
        writeStatPersisted(out, stat);
        nodes.loadStat(node, out.dataView, 0);
      }
      assertStat(nodes, node, stat);
      const modified = { ...stat, mzxid: 70n, mtime: 90n, version: 30 };
      nodes.setModified(node, 70n, 90n, 30);
      assertStat(nodes, node, modified);
      store.setAversion(node, 50);
      assertStat(nodes, node, { ...modified, aversion: 50 });
      store.remove(node, "/a", () => {});
    }
  });
}
