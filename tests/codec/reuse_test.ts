// Memory and texts that the codec uses again must never show in a result.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Blocks } from "../../lib/codec/bytes/blocks.ts";
import { decodeText } from "../../lib/codec/bytes/input.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { SeededRandom } from "../support/data/store_kit.ts";

it("bytes in blocks never change, and keep no more than a block or their own length", () => {
  const random = new SeededRandom(3);
  const blocks = new Blocks(1024);
  const out = new Output();
  const ways = [
    (bytes) => blocks.copy(bytes),
    (bytes) => (out.raw(bytes), blocks.take(out)),
    (bytes) => (blocks.begin().raw(bytes), blocks.end()),
  ];
  const made = Array.from({ length: 900 }, (_, i) => {
    const expected = random.bytes(random.below(i % 7 === 0 ? 3000 : 150));
    const given = expected.slice();
    const kept = ways[i % 3](given);
    given.fill(0);
    return { expected, kept };
  });
  for (const { expected, kept } of made) {
    assert.deepEqual(kept, expected);
    assert.ok(kept.buffer.byteLength <= Math.max(1024, kept.length));
  }
});

it("long strings share the memory in which they are written, also with short ones between", () => {
  const blocks = new Blocks(1024);
  const memoryFor = (length) => {
    const out = blocks.begin();
    out.raw(new Uint8Array(length));
    assert.equal(blocks.end().length, length);
    return out.bytes;
  };
  const first = memoryFor(3000);
  blocks.begin().int(1); // a writer that throws leaves this behind
  for (const length of [3000, 10, 10, 2000]) assert.equal(memoryFor(length), first);
  for (let count = 0; count < 64; count++) memoryFor(10);
  assert.equal(memoryFor(10).length, 1024);
});

it("a short text does not depend on the texts before it", () => {
  for (const text of ["\0\0", "ab", "ab", "é", "é", "ab", "aa", "ba", "\0\0", ""]) {
    const bytes = new TextEncoder().encode(text);
    assert.equal(decodeText(bytes, 0, bytes.length), text);
  }
});
