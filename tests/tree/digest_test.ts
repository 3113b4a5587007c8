// The tree digest, compared with values of real servers (storage.md 5 and 14, quorum.md 14.3).

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { StatPersisted } from "../../lib/codec/records/data.ts";
import { contentSum, DigestSum, finishDigest, nodeDigest } from "../../lib/server/tree/digest.ts";
import type { DigestCheck } from "../../lib/server/tree/digest_check.ts";
import { TreeLoader } from "../../lib/server/tree/loader.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";
import { ZERO_STAT } from "../support/data/stats.ts";
import { bytes, createPart, Script, treeOptions } from "../support/data/tree_txns.ts";

const FULL: StatPersisted = {
  czxid: 2n,
  mzxid: 3n,
  pzxid: 4n,
  ctime: 1000n,
  mtime: 2000n,
  version: 5,
  cversion: 6,
  aversion: 7,
  ephemeralOwner: 0x0100001c59390000n,
};
const made = (zxid: bigint, time: bigint): StatPersisted => ({
  ...ZERO_STAT,
  czxid: zxid,
  mzxid: zxid,
  pzxid: zxid,
  ctime: time,
  mtime: time,
});

describe("a node's digest", () => {
  const rows: [string, string, Uint8Array | null, StatPersisted, bigint][] = [
    ["the root of a fresh tree", "", bytes(""), ZERO_STAT, 68323592n],
    ["the root under its other name", "/", null, ZERO_STAT, 68323592n],
    ["/zookeeper of a fresh tree", "/zookeeper", bytes(""), ZERO_STAT, 1303661912n],
    ["null data", "/nulld", null, made(0x1dn, 1795252542327n), 163808853n],
    ["empty data counts as null", "/nulld", bytes(""), made(0x1dn, 1795252542327n), 163808853n],
    ["data and every field", "/a/b", bytes("data"), FULL, 3010892822n],
    ["a path outside ASCII", "/é", null, FULL, 469710058n],
    ["nodes below /zookeeper do not count", "/zookeeper/quota", bytes("x"), FULL, 0n],
    [
      "but a sibling that begins like it",
      "/zookeeperx",
      null,
      ZERO_STAT,
      nodeSum("/zookeeperx"),
    ],
  ];
  for (const [title, path, data, stat, digest] of rows) {
    test(title, () => assert.equal(nodeDigest(path, data, stat), digest));
  }
});

function nodeSum(path: string): bigint {
  return BigInt(finishDigest(contentSum(path, null), ZERO_STAT));
}

test("a new tree has the digest of every new server", () => {
  assert.equal(new Tree(treeOptions()).digest(), 1371985504n);
});

test("a tree with known nodes has the digest that its leader sent", () => {
  const loader = new TreeLoader(treeOptions());
  loader.node("", bytes(""), -1n, { ...ZERO_STAT, pzxid: 0x100000008n, cversion: 4 });
  loader.node("/zookeeper", bytes(""), -1n, ZERO_STAT);
  loader.node("/t0", bytes("x0"), -1n, made(0x100000002n, 1795253085311n));
  loader.node("/t1", bytes("x1"), -1n, made(0x100000003n, 1795253085322n));
  loader.node("/t2", bytes("x2"), -1n, made(0x100000004n, 1795253085326n));
  loader.node("/u", bytes("live"), -1n, made(0x100000008n, 1795253087405n));
  assert.equal(loader.finish().digest(), 0x2c67d0c81n);
});

test("the sum wraps around at 64 bits and is signed", () => {
  const sum = new DigestSum();
  sum.subtract(1);
  assert.equal(sum.value, -1n);
  assert.equal(sum.is(-1n), true);
  sum.add(1);
  assert.equal(sum.value, 0n);
  let expected = 0n;
  for (let i = 0; i < 1000; i++) {
    const digest = (i * 2654435761) >>> 0;
    sum.add(digest);
    expected = BigInt.asIntN(64, expected + BigInt(digest));
  }
  assert.equal(sum.value, expected);
  assert.equal(sum.is(expected), true);
  assert.equal(sum.is(expected ^ (1n << 63n)), false);
});

test("a tree without digests returns 0 and applies transactions normally", () => {
  const script = new Script({ digest: false });
  assert.equal(script.create("/a", { data: bytes("x") }), 0);
  assert.equal(script.tree.digest(), 0n);
  assert.equal(script.tree.check.history.list().length, 0);
});

test("the history keeps every 128th zxid, up to 1024 of them", () => {
  const script = new Script();
  for (let i = 0; i < 128 * 1026; i++) script.apply({ type: -1, body: errorBody });
  const kept = script.tree.check.history.list();
  assert.equal(kept.length, 1024);
  assert.equal(kept[0].zxid, 128n * 3n);
  assert.equal(kept[1023].zxid, 128n * 1026n);
  assert.equal(kept[1023].digest, script.tree.digest());
});
const errorBody = { kind: "error", record: { err: -101 } } as const;

describe("digests are compared", () => {
  const run = (digests: (bigint | null)[], prepare?: (check: DigestCheck) => void) => {
    const notes: string[] = [];
    const tree = new Tree(treeOptions({ note: (_level, _area, said) => notes.push(said) }));
    prepare?.(tree.check);
    digests.forEach((treeDigest, i) => {
      const { type, body } = createPart("/", {}); // changes nothing, because the root exists
      const header = { clientId: 0n, cxid: 0, zxid: BigInt(i + 1), time: 0n, type };
      const digest = treeDigest === null ? null : { version: 2, treeDigest };
      tree.apply(makeTxn(header, body, digest), false);
    });
    return { check: tree.check, notes };
  };
  const RIGHT = 1371985504n;

  test("an equal digest and a missing one are not logged", () => {
    const { check, notes } = run([RIGHT, null, RIGHT]);
    assert.deepEqual([check.mismatches, notes], [0, []]);
  });

  test("every difference is counted and only the first is logged", () => {
    const { check, notes } = run([1n, 2n, RIGHT, 3n]);
    assert.equal(check.mismatches, 3);
    assert.equal(notes.length, 1);
    assert.match(notes[0], /Digests are not matching/);
  });

  test("nothing is compared before the zxid of the snapshot's digest is reached", () => {
    const { check } = run([7n, 7n, RIGHT, 7n], (c) => c.loadedWith(0n, 3n, 2, RIGHT));
    assert.deepEqual([check.fuzzyUntil, check.compared, check.mismatches], [null, 3, 1]);
    assert.deepEqual(check.differences, { count: 1, first: 4n });
  });

  test("a different digest in a snapshot is noticed when its zxid is reached", () => {
    const { check } = run([null, null], (c) => c.loadedWith(0n, 2n, 2, 5n));
    assert.deepEqual(check.differences, { count: 1, first: 2n });
    assert.equal(check.isSure, false);
  });

  test("a snapshot's digest counts for nothing when the next one is right", () => {
    const { check, notes } = run([null, null, RIGHT], (c) => c.loadedWith(0n, 2n, 2, 5n));
    assert.deepEqual([check.isSure, check.mismatches, notes], [true, 0, []]);
    assert.deepEqual(check.differences, { count: 0, first: null });
  });

  test("a snapshot's digest at its own zxid is compared at once", () => {
    const { check } = run([], (c) => c.loadedWith(9n, 9n, 2, 5n));
    assert.deepEqual([check.fuzzyUntil, check.differences], [null, { count: 1, first: 9n }]);
  });

  test("zxid 0, an older zxid and another digest version are ignored", () => {
    for (const [zxid, version] of [[0n, 2], [8n, 2], [9n, 1]] as const) {
      const { check } = run([], (c) => c.loadedWith(9n, zxid, version, 5n));
      assert.deepEqual([check.fuzzyUntil, check.compared], [null, 0]);
    }
  });

  test("differences in a fuzzy tree of unknown extent do not count until it matches once", () => {
    const { check, notes } = run([7n, 8n, RIGHT, 9n], (c) => c.loaded());
    assert.deepEqual([check.compared, check.mismatches], [4, 1]);
    assert.deepEqual(check.differences, { count: 1, first: 4n });
    assert.equal(notes.length, 1);
  });

  test("nor do those in one that skipped the zxid of the snapshot's digest", () => {
    const gap = { clientId: 0n, cxid: 0, zxid: 5n, time: 0n, type: -1 };
    const { check } = run([7n, 8n], (c) => {
      c.loadedWith(0n, 2n, 2, 5n);
      c.applied(makeTxn(gap, errorBody, { version: 2, treeDigest: 4n }));
    });
    assert.deepEqual([check.fuzzyUntil, check.mismatches, check.isSure], [null, 0, false]);
  });

  test("a sync ends every doubt, however far the snapshot seemed to reach", () => {
    const loads = [
      (c) => c.loaded(),
      (c) => c.loadedWith(0n, 99n, 2, 5n),
      (c) => c.mixesUntil(99n),
    ];
    for (const load of loads) {
      const { check, notes } = run([7n, 8n], (c) => (load(c), c.synced()));
      assert.deepEqual([check.mismatches, notes.length, check.fitsLeaderOf(2n)], [2, 1, false]);
    }
  });

  test("only a txn of the same epoch shows that the tree fits its leader", () => {
    const { check } = run([RIGHT]);
    assert.deepEqual([check.fitsLeaderOf(5n), check.fitsLeaderOf(1n << 32n)], [true, null]);
    assert.equal(run([], (c) => c.loadedWith(9n, 9n, 2, RIGHT)).check.fitsLeaderOf(9n), null);
  });

  test("a leader's locale hides no real difference, and its digests are listed", () => {
    const [ours, javas] = [new Tree(treeOptions()), new Tree(treeOptions())];
    const create = (zxid, path, data = path) => {
      const txn = (path, data, digest) => {
        const { type, body } = createPart(path, { data: bytes(data) });
        return makeTxn({ clientId: 0n, cxid: 0, zxid, time: 0n, type }, body, digest);
      };
      javas.apply(txn(path.replaceAll("ä", "?"), data, null), false);
      ours.apply(txn(path, path, { version: 2, treeDigest: javas.digest() }), false);
    };
    for (let zxid = 1n; zxid <= 128n; zxid++) create(zxid, `/${zxid % 3n ? "a" : "ä"}${zxid}`);
    assert.equal(ours.check.mismatches, 0);
    assert.deepEqual(ours.check.history.list(), javas.check.history.list());
    create(129n, "/a", "other data");
    create(130n, "/ä");
    assert.equal(ours.check.mismatches, 2);
  });

  test("`hash` records nothing while the tree may be fuzzy", () => {
    const kept = (prepare: (check: DigestCheck) => void): bigint[] => {
      const { check } = run(new Array(256).fill(null), prepare);
      return check.history.list().map(({ zxid }) => zxid);
    };
    assert.deepEqual(kept(() => {}), [128n, 256n]);
    assert.deepEqual(kept((c) => c.loaded()), []);
    assert.deepEqual(kept((c) => c.loadedWith(0n, 200n, 2, RIGHT)), [256n]);
  });
});
