// The mailbox between the event loop and the thread for files, with a disk that the test steers. A
// write may be called durable only after its flush, and each write gets one answer.

import assert from "node:assert/strict";
import { once } from "node:events";
import { it } from "node:test";
import { Worker } from "node:worker_threads";
import { FlushMailbox, MAILBOX_LAYOUT } from "../../lib/host/disk/flush_mailbox.ts";
import { serveMailbox } from "../../lib/host/disk/thread_program.ts";
import { Seeded } from "../support/generate.ts";

const [QUICK, FAILS, HANGS, HANGS_AND_FAILS, AT_THE_LIMIT] = [0, 1, 2, 3, 4];

/** The first byte of a write says what its flush does. `disk` has what is durable, and a gate. */
const THREAD = `
import { parentPort } from "node:worker_threads";
let disk;
const calls = {
  write(handle, bytes, at, flushes) {
    if (!flushes) return;
    const [kind, sum] = [bytes[0], handle + at + bytes.length];
    if (kind === ${AT_THE_LIMIT}) Atomics.wait(disk, 1, 0, 1.9);
    if (kind === ${HANGS} || kind === ${HANGS_AND_FAILS}) Atomics.wait(disk, 1, 0);
    if (kind === ${FAILS} || kind === ${HANGS_AND_FAILS}) throw new Error("failed");
    Atomics.store(disk, 0, sum);
  },
};
const answer = (id, error) => parentPort.postMessage([id, error?.message ?? null]);
const layout = ${JSON.stringify(MAILBOX_LAYOUT)};
parentPort.on("message", ([name, memory]) => {
  if (name === "mailbox") return (${serveMailbox})(memory, layout, calls, answer);
  disk = new Int32Array(memory);
  parentPort.postMessage("here");
});
`;

it("each write is answered once, after its flush, and a disk that hangs frees the loop", async (t) => {
  const thread = new Worker(new URL(`data:text/javascript,${encodeURIComponent(THREAD)}`));
  const mailbox = new FlushMailbox((memory) => thread.postMessage(["mailbox", memory]));
  t.after(() => thread.terminate());
  const disk = new Int32Array(new SharedArrayBuffer(8));
  const otherCall = async () => {
    mailbox.dismissThread();
    thread.postMessage(["other", disk.buffer]);
    assert.deepEqual(await once(thread, "message"), ["here"]);
  };
  const random = new Seeded(1);
  let atOnce = 0;
  for (let id = 1; id <= 400; id++) {
    if (id === 1 || random.below(8) === 0) await otherCall();
    const kind = random.below(2) === 0 ? QUICK : random.below(5);
    const bytes = new Uint8Array(1 + random.below(4096)).fill(kind);
    const fails = kind === FAILS || kind === HANGS_AND_FAILS;
    Atomics.store(disk, 0, 0);
    Atomics.store(disk, 1, 0);
    if (mailbox.write(id, 7, bytes, 10_000 * id)) {
      assert.ok(kind === QUICK || kind === AT_THE_LIMIT, `write ${id} is not durable`);
      atOnce += 1;
    } else {
      Atomics.store(disk, 1, 1);
      Atomics.notify(disk, 1);
      assert.deepEqual(await once(thread, "message"), [[id, fails ? "failed" : null]]);
    }
    assert.equal(Atomics.load(disk, 0), fails ? 0 : 7 + 10_000 * id + bytes.length);
  }
  await otherCall();
  assert.ok(atOnce > 0, "no write took the quick way");
});
