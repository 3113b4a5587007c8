// Checksums and copies that work on whole words, compared with zlib and with the runtime.

import assert from "node:assert/strict";
import { it } from "node:test";
import { deflateSync, gzipSync } from "node:zlib";
import { adler32, ADLER32_START, adler32OfView } from "../../lib/base/adler32.ts";
import { copyRange } from "../../lib/base/copy.ts";
import { crc32, CRC32_START, crc32Change, crc32OfView } from "../../lib/base/crc32.ts";
import { longOf, numberOf } from "../../lib/base/ids.ts";
import { SeededRandom } from "../support/data/store_kit.ts";

const LENGTHS = [...Array(40).keys(), 255, 256, 257, 3799, 3800, 3801, 100_003];
const viewOf = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Random bytes at an odd address, and the bytes that make the largest sums. */
function* samples() {
  const random = new SeededRandom(1);
  for (const length of LENGTHS) {
    yield random.bytes(length + 3).subarray(3);
    yield new Uint8Array(length).fill(0xff);
  }
}

for (
  const [name, start, ofBytes, ofView, ofZlib] of [
    [
      "Adler-32",
      ADLER32_START,
      adler32,
      adler32OfView,
      (bytes) => deflateSync(bytes).subarray(-4).readUInt32BE(),
    ],
    [
      "CRC-32",
      CRC32_START,
      crc32,
      crc32OfView,
      (bytes) => gzipSync(bytes).subarray(-8).readUInt32LE(),
    ],
  ]
) {
  it(`${name} is that of zlib, also when it is continued`, () => {
    for (const bytes of samples()) {
      const cut = bytes.length >> 1;
      const half = ofView(start, viewOf(bytes), 0, cut);
      assert.equal(ofBytes(start, bytes), ofZlib(bytes));
      assert.equal(ofView(half, viewOf(bytes), cut, bytes.length) >>> 0, ofZlib(bytes));
    }
  });
}

it("Adler-32 does not overflow from its largest state", () => {
  const bytes = new Uint8Array(20_000).fill(0xff);
  assert.equal(adler32OfView(0xfff0fff0, viewOf(bytes), 0, 20_000), adler32(0xfff0fff0, bytes));
});

it("a CRC-32 follows the change of an int at each place near the end", () => {
  const random = new SeededRandom(2);
  const bytes = random.bytes(100);
  const view = viewOf(bytes);
  for (let following = 0; following <= 60; following++) {
    for (const flipped of [0, 1, -0x80000000, random.below(2 ** 32)]) {
      const expected = (crc32(CRC32_START, bytes) ^ crc32Change(flipped, following)) >>> 0;
      view.setInt32(96 - following, view.getInt32(96 - following) ^ flipped);
      assert.equal(crc32(CRC32_START, bytes), expected);
    }
  }
});

it("a copy changes its range and nothing else", () => {
  for (const bytes of samples()) {
    const start = Math.min(1, bytes.length);
    const target = new Uint8Array(bytes.length + 20).fill(7).subarray(1);
    const expected = target.slice();
    expected.set(bytes.subarray(start), 5);
    copyRange(viewOf(bytes), start, bytes.length, viewOf(target), 5);
    assert.deepEqual(target, expected);
  }
});

it("a long is converted from its words and to a number", () => {
  for (const long of [0n, -1n, 0xffffffffn, 1_800_000_000_000n, 2n ** 63n - 1n, -(2n ** 63n)]) {
    assert.equal(longOf(Number(long >> 32n), Number(BigInt.asIntN(32, long))), long);
    assert.equal(numberOf(long), Number(long));
  }
});
