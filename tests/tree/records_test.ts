// A znode stores only the fields of its stat that differ from those of a new znode. No combination of
// fields may get lost, whichever way the stat comes in and goes out.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Input } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { readStat, readStatPersisted, writeStatPersisted } from "../../lib/codec/records/data.ts";
import { contentSum, finishDigest } from "../../lib/server/tree/digest.ts";
import { NodeStore } from "../../lib/server/tree/node_store.ts";
import { ZERO_STAT } from "../support/data/stats.ts";
import { seeded } from "../support/data/tree_txns.ts";

const FRESH = { ...ZERO_STAT, czxid: 7n, mzxid: 7n, pzxid: 7n, ctime: 9n, mtime: 9n };
const FIELDS = Object.keys(FRESH);

const newStore = () => new NodeStore({ digest: true, extendedTypes: false, emulate353Ttl: false });

function make(store, path, data, list, stat) {
  store.locate(path);
  return store.make(path, data, store.acls.use(list), stat);
}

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
  const pathSum = contentSum("/a", null);
  assert.equal(nodes.computeDigest(node, pathSum), finishDigest(pathSum, stat) | 0);
}

for (const how of ["created", "loaded"]) {
  it(`a ${how} znode keeps every combination of fields in its stat, also through changes`, () => {
    const store = newStore();
    const { nodes } = store;
    for (const stat of stats()) {
      const node = make(store, "/a", null, null, how === "created" ? stat : FRESH);
      if (how === "loaded") {
        const out = new Output();
        writeStatPersisted(out, stat);
        nodes.loadStat(node, nodes.acl(node), out.dataView, 0);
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

it("a znode keeps its digest when it gets a second record, and a larger one", () => {
  const store = newStore();
  const { nodes } = store;
  const node = make(store, "/a", null, null, FRESH);
  const digest = nodes.computeDigest(node, store.pathSum("/a"));
  nodes.setModified(node, 70n, 90n, 30);
  assert.equal(nodes.digest(node), digest);
  nodes.setKind(node, "container");
  assert.equal(nodes.digest(node), digest);
});

it("names and data keep their lengths on both sides of 32 KiB", () => {
  const store = newStore();
  const { nodes } = store;
  const lengths = [1, 32766, 32767, 32768, 65535, 65536, 1_000_000];
  for (const nameLength of lengths) {
    const name = "n".repeat(nameLength);
    const node = make(store, `/${name}`, null, null, FRESH);
    for (const length of [...lengths, null, 70_000, 0, 32768]) {
      const data = length === null ? null : new Uint8Array(length).fill(length);
      store.setData(node, data);
      assert.equal(store.find(`/${name}`), node);
      assert.deepEqual(nodes.data(node), data);
    }
  }
  const names = [];
  for (let node = nodes.first(store.find("/")); node !== 0; node = nodes.next(node)) {
    names.push([nodes.name(node).length, nodes.dataLength(node)]);
  }
  assert.deepEqual(names, lengths.map((length) => [length, 32768]));
});

it("znodes that come and go keep their own list, epoch and time", () => {
  const store = newStore();
  const below = seeded(8);
  const someList = () => below(3) === 0 ? null : [{ perms: below(4), id: { scheme: "a", id: "" } }];
  const someLong = () => BigInt(below(4) - 1) << 32n | BigInt(below(2 ** 31) * 2);
  const held = new Map();
  for (let step = 0; step < 20_000; step++) {
    const path = `/${below(60)}`;
    const known = held.get(path);
    if (known === undefined) {
      const [list, stat] = [someList(), { ...FRESH, czxid: someLong(), ctime: someLong() }];
      held.set(path, { list, stat, node: make(store, path, null, list, stat) });
      continue;
    }
    const { node, list, stat } = known;
    assert.deepEqual(store.nodes.stat(node), stat);
    assert.deepEqual(store.acls.list(store.nodes.acl(node)), list);
    assert.ok(store.nodes.isCreatedAfter(node, stat.czxid - 1n));
    assert.ok(!store.nodes.isCreatedAfter(node, stat.czxid));
    if (below(2) === 0) store.setAcl(node, known.list = someList());
    else if (held.delete(path)) store.remove(node, path, () => {});
  }
});

it("znodes with ever new lists, epochs and long data leave no memory behind", () => {
  const store = newStore();
  const data = new Uint8Array(40_000);
  const reserved = Array.from({ length: 2000 }, (_, i) => {
    const list = [{ perms: 1, id: { scheme: "digest", id: `user-${i}` } }];
    const node = make(store, "/a", data, list, { ...FRESH, czxid: BigInt(i) << 32n });
    store.setAcl(node, null);
    store.remove(node, "/a", () => {});
    return store.nodes.reserved;
  });
  assert.equal(reserved.at(-1), reserved[0]);
});

it("znodes of a few epochs in any order take no more memory than those of one", () => {
  const [one, mixed] = [1, 7].map((epochs) => {
    const store = newStore();
    for (let i = 0; i < 2000; i++) {
      const zxid = BigInt(1 + i % epochs) << 32n;
      make(store, `/${i}`, null, null, { ...FRESH, czxid: zxid, mzxid: zxid, pzxid: zxid });
    }
    return store.nodes.reserved;
  });
  assert.equal(mixed, one);
});

it("znodes with any characters leave the index by the path that the tree gives them", () => {
  const store = newStore();
  const digest = store.digestSum.value;
  const paths = ["/ä", "/ä/😀", "/ä/😀/\ud800", "/ä/\ufffd", "/ä/", "/ä//x", "/ä/\u0000"];
  for (let round = 0; round < 2; round++) {
    const [top] = paths.map((path) => make(store, path, null, null, FRESH));
    const below = [];
    store.remove(top, store.nodes.path(top), (path) => below.push(path));
    assert.deepEqual(below.sort(), paths.slice(1).sort());
    assert.deepEqual(paths.filter((path) => store.find(path) !== 0), []);
    assert.equal(store.digestSum.value, digest);
  }
});
