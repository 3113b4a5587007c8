// A file system may take only a part of what it is given. The rest must follow at the right place,
// and the flush must come after the last part.

import assert from "node:assert/strict";
import { it } from "node:test";
import { writeWhole } from "../../lib/host/disk/pool.ts";
import { waitingCalls } from "../../lib/host/disk/thread_program.ts";
import { Seeded } from "../support/generate.ts";

/** One file, which takes half of each write. The write with the number `failsAt` fails. */
function halvingFile(content, failsAt = Infinity) {
  const file = { content: [...content], durable: null, writes: 0 };
  const writeSync = (_, bytes, from, length, at) => {
    if (++file.writes === failsAt) throw Object.assign(new Error("full"), { code: "ENOSPC" });
    const half = bytes.subarray(from, from + Math.ceil(length / 2));
    file.content.splice(at ?? file.content.length, half.length, ...half);
    return half.length;
  };
  const fdatasyncSync = () => void (file.durable = [...file.content]);
  const later = (call) => (...args) => {
    const ended = args.pop();
    Promise.resolve().then(() => call(...args)).then((result) => ended(null, result), ended);
  };
  const pooled = { write: later(writeSync), fdatasync: later(fdatasyncSync), fstat: later(Object) };
  return { file, fs: { writeSync, fdatasyncSync, ...pooled } };
}

const WAYS = {
  "a call that waits": (fs, args) => Promise.resolve().then(() => waitingCalls(fs).write(...args)),
  "a call in the pool": (fs, args) =>
    new Promise((resolve, reject) =>
      writeWhole(fs, ...args, (error) => error === null ? resolve() : reject(error))
    ),
};

for (const [way, write] of Object.entries(WAYS)) {
  it(`${way} writes every byte to its place when the file system takes half`, async () => {
    const random = new Seeded(1);
    const draw = (length) => Uint8Array.from({ length }, () => random.below(256));
    for (let round = 0; round < 200; round++) {
      const old = draw(random.below(100));
      const bytes = draw(4 + random.below(300)).subarray(3);
      const at = random.below(3) === 0 ? null : random.below(old.length + 1);
      const flushes = random.below(2) === 0;
      const { file, fs } = halvingFile(old);
      await write(fs, [7, bytes, at, flushes]);
      const from = at ?? old.length;
      const wanted = [...old.subarray(0, from), ...bytes, ...old.subarray(from + bytes.length)];
      assert.deepEqual([file.content, file.durable], [wanted, flushes ? wanted : null]);
    }
  });

  it(`${way} fails, and does not flush, when a later part fails`, async () => {
    const { file, fs } = halvingFile([], 3);
    await assert.rejects(write(fs, [7, new Uint8Array(64), 0, true]), { code: "ENOSPC" });
    assert.equal(file.durable, null);
  });
}
