// The runtime's CRC-32, held against ours.

import assert from "node:assert/strict";
import { it } from "node:test";
import { crc32 } from "../../lib/base/crc32.ts";
import { dataSum, LONG_DATA } from "../../lib/server/tree/data_sum.ts";

it("the checksum of data is the same for every length, offset and sign", () => {
  const bytes = Uint8Array.from({ length: 70_003 }, (_, i) => i * i >> 3);
  for (const length of [0, LONG_DATA - 1, LONG_DATA, 4097, 70_000]) {
    const data = bytes.subarray(3, 3 + length);
    for (const sum of [0, -1, 0x7fffffff, -0x12345678]) {
      assert.equal(dataSum(sum, data), crc32(sum, data) | 0);
    }
  }
});

it("the checksum is right for data that keeps its highest bit set", () => {
  assert.equal(dataSum(-1, new Uint8Array(LONG_DATA)), -1);
});
