// The search for bytes among zeros. A byte that it misses would make a damaged log look complete.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import {
  endOfData,
  firstNonZero,
  leadingZeros,
  unpaddedSize,
} from "../../lib/server/store/zeros.ts";

describe("leading zeros", () => {
  it("end at any non-zero byte, whatever the length and the alignment", () => {
    for (let start = 0; start < 4; start++) {
      for (let length = 0; length <= 100; length++) {
        const bytes = new Uint8Array(110).fill(1).subarray(start, start + length).fill(0);
        assert.equal(leadingZeros(bytes), length);
        for (let at = 0; at < length; at++) {
          bytes.fill(0)[at] = 0x80;
          assert.equal(leadingZeros(bytes), at);
        }
      }
    }
  });
});

// The real disk reads all pieces of a file into the same memory.
describe("a long file of zeros", () => {
  const MIB = 1 << 20;
  const SIZE = 2 * MIB + 7;
  const dir = mkdtempSync(join(tmpdir(), "zkpeer-zeros-"));
  const path = join(dir, "log.1");
  const disk = new HostDisk();
  after(() => rmSync(dir, { recursive: true }));

  function dataRange(positions, from) {
    const bytes = new Uint8Array(SIZE);
    for (const at of positions) bytes[at] = 1;
    writeFileSync(path, bytes);
    return [firstNonZero(disk, path, from), endOfData(disk, path, from)];
  }

  it("has no data after its last non-zero byte", () => {
    assert.deepEqual(dataRange([4], 5), [null, 5]);
    assert.deepEqual(dataRange([SIZE - 1], SIZE), [null, SIZE]);
  });

  it("shows a single byte at either end of a piece", () => {
    for (const at of [5, MIB + 4, MIB + 5, SIZE - 1]) {
      assert.deepEqual(dataRange([at], 5), [at, at + 1]);
    }
  });

  it("shows data that continues after a long gap", () => {
    assert.deepEqual(dataRange([9, MIB + 99], 0), [9, MIB + 100]);
  });
});

it("the size of a log leaves out its padding, but not the zeros in its records", () => {
  for (const data of [0, 16, 900_001, 1 << 20, 3_333_333]) {
    for (const padding of [0, 1, 1 << 20, 9_000_000]) {
      const file = new Uint8Array(data + padding);
      for (let end = data; end > 0; end -= 900_000) file[end - 1] = 0x42;
      const disk = {
        size: () => file.length,
        read: (_, at, length) => file.subarray(at, at + length),
      };
      assert.equal(unpaddedSize(disk, "log"), data);
    }
  }
});
