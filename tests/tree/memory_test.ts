// The memory of the znodes: pages, cells and the index free what they allocated, and never confuse
// two nodes, however many are created and deleted.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Slab } from "../../lib/server/tree/slab.ts";
import { Tree } from "../../lib/server/tree/tree.ts";
import { createPart, deletePart, seeded, treeOptions, txnOf } from "../support/data/tree_txns.ts";

describe("a slab", () => {
  const SIZES = [1, 15, 16, 17, 255, 256, 257, 288, 289, 1000, 4097, 32767, 32768, 32769, 300_000];

  test("fills adopted memory before it allocates more", () => {
    const slab = new Slab();
    slab.adopt(new Uint8Array(600_000).fill(0xff).buffer);
    const cells = Array.from({ length: 5990 }, () => slab.take(100));
    assert.equal(slab.reserved, 600_000);
    cells.forEach((cell, i) => slab.view(cell).setUint16(slab.start(cell) + 98, i));
    cells.forEach((cell, i) => {
      const [high, low] = slab.bytes(cell).subarray(slab.start(cell) + 98);
      assert.equal(256 * high + low, i);
    });
  });

  test("adopts no more memory while it has enough to spare", () => {
    const slab = new Slab();
    for (let i = 0; i < 100; i++) slab.adopt(new ArrayBuffer(100_000));
    assert.ok(slab.reserved < 1_000_000);
  });

  test("keeps content of every size separate", () => {
    const slab = new Slab();
    const below = seeded(3);
    const held: { cell: number; size: number; mark: number }[] = [];
    for (let i = 0; i < 4000; i++) {
      if (held.length > 0 && below(5) < 2) {
        const { cell, size, mark } = held.splice(below(held.length), 1)[0];
        const start = slab.start(cell);
        const bytes = slab.bytes(cell).subarray(start, start + size);
        assert.ok(bytes.every((byte) => byte === mark), `${size} bytes marked ${mark}`);
        slab.give(cell);
      } else {
        const size = SIZES[below(SIZES.length)];
        const cell = slab.take(size);
        const start = slab.start(cell);
        assert.ok(start + size <= slab.bytes(cell).length);
        slab.bytes(cell).fill(i & 0xff, start, start + size);
        held.push({ cell, size, mark: i & 0xff });
      }
    }
  });

  test("content fits its own cell, and cells of its size class only", () => {
    const slab = new Slab();
    for (const size of SIZES) {
      const cell = slab.take(size);
      assert.equal(slab.fits(cell, size), true, `${size}`);
      assert.equal(slab.fits(cell, 2 * size + 16), false, `${size} doubled`);
    }
  });

  test("keeps every cell when its pages have run out", () => {
    const slab = new Slab(2);
    const cells = Array.from({ length: 2000 }, () => slab.take(1024));
    cells.forEach((cell, i) => slab.view(cell).setUint16(slab.start(cell) + 1022, i));
    cells.forEach((cell, i) => assert.equal(slab.view(cell).getUint16(slab.start(cell) + 1022), i));
    assert.deepEqual([slab.paged, slab.used], [2 << 14, 2000 * 1024]);
  });

  test("gives most empty pages back, and uses their numbers again", () => {
    const slab = new Slab(100);
    for (let round = 0; round < 3; round++) {
      const cells = Array.from({ length: 20_000 }, () => slab.take(1024));
      assert.ok(cells.every((cell) => cell >= 0));
      for (const cell of cells) slab.give(cell);
      assert.equal(slab.used, 0);
      assert.ok(slab.reserved < 5 << 20);
    }
  });

  test("uses empty pages for other sizes instead of allocating more", () => {
    const slab = new Slab();
    const fill = (size: number): number[] =>
      Array.from({ length: 4_000_000 / size | 0 }, () => slab.take(size));
    for (const cell of fill(100)) slab.give(cell);
    const reserved = slab.reserved;
    for (const size of [200, 1000, 5000, 64]) for (const cell of fill(size)) slab.give(cell);
    assert.ok(slab.reserved <= reserved * 1.4, `${slab.reserved} of ${reserved}`);
  });
});

test("a tree that grows and shrinks repeatedly finds its nodes and stops allocating memory", () => {
  const tree = new Tree(treeOptions());
  const below = seeded(11);
  let zxid = 0n;
  const apply = (part: ReturnType<typeof deletePart>): void => {
    zxid += 1n;
    assert.equal(tree.apply(txnOf(part, { zxid }), false).err, 0);
  };
  const fresh = tree.digest();
  let reserved = 0;
  for (let round = 0; round < 4; round++) {
    const paths: string[] = [];
    for (let i = 0; i < 20_000; i++) {
      const path = i % 100 === 0 ? `/p${i}` : `/p${i - i % 100}/${round}-node-${i}`;
      const data = new Uint8Array(below(200));
      apply(createPart(path, { data, cversion: 1 }));
      paths.push(path);
    }
    for (const path of paths) assert.equal(tree.pathOf(tree.get(path) ?? 0), path);
    assert.equal(tree.get(`/p0/${round}-node-20000`), undefined);
    if (round === 0) reserved = tree.reservedBytes;
    for (const path of paths.filter((path) => path.lastIndexOf("/") > 0)) apply(deletePart(path));
    for (const path of paths.filter((path) => path.lastIndexOf("/") === 0)) apply(deletePart(path));
    assert.equal(tree.nodeCount, 5);
    assert.ok(tree.reservedBytes <= reserved * 1.3, `round ${round}: ${tree.reservedBytes}`);
  }
  const root = tree.persisted(tree.get("/") ?? 0);
  assert.deepEqual([root.cversion, root.pzxid], [1, zxid]);
  assert.notEqual(tree.digest(), fresh); // the root's cversion and pzxid have changed
});

test("half a million znodes with 100 bytes of data take less than 155 bytes each", () => {
  const tree = new Tree(treeOptions());
  const data = new Uint8Array(100);
  const count = 500_000;
  for (let i = 0; i < count; i++) {
    const { type, body } = createPart(`/node-${i}`, { data, cversion: i + 1 });
    const header = { clientId: 0n, cxid: 0, zxid: BigInt(i + 1), time: 0n, type };
    tree.apply({ header, body, digest: null, bytes: data }, false);
  }
  assert.equal(tree.nodeCount, count + 5);
  assert.ok(tree.reservedBytes / count < 155, `${tree.reservedBytes / count}`);
});
