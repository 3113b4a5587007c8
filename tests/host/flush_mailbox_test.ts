// The mailbox between the event loop and the thread for files, with a disk that the test steers. A
// write may be called durable only after its flush, and each write gets one answer.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Worker } from "node:worker_threads";
import { FlushMailbox, MAILBOX_LAYOUT } from "../../lib/host/disk/flush_mailbox.ts";
import { serveMailbox } from "../../lib/host/disk/thread_program.ts";
import { Seeded } from "../support/generate.ts";
import { until } from "../support/until.ts";

const [QUICK, FAILS, HANGS, HANGS_AND_FAILS, SLOW] = [0, 1, 2, 3, 4];

/** The first byte of a write says what its flush does. `disk` has what is durable, and a gate. */
const THREAD = `
import { parentPort } from "node:worker_threads";
let disk;
const calls = {
  write(handle, bytes, at, flushes) {
    if (!flushes) return;
    const [kind, sum] = [bytes[0], handle + at + bytes.length];
    if (kind === ${SLOW}) Atomics.wait(disk, 1, 0, 1.9);
    if (kind === ${HANGS} || kind === ${HANGS_AND_FAILS}) Atomics.wait(disk, 1, 0);
    if (kind === ${FAILS} || kind === ${HANGS_AND_FAILS}) throw new Error("failed");
    Atomics.store(disk, 0, sum);
  },
};
const ring = () => parentPort.postMessage("ring");
const failed = (id, error) => parentPort.postMessage([id, error.message]);
const layout = ${JSON.stringify(MAILBOX_LAYOUT)};
parentPort.on("message", ([name, memory]) => {
  if (name === "mailbox") return (${serveMailbox})(memory, layout, calls, ring, failed);
  disk = new Int32Array(memory);
  parentPort.postMessage("here");
});
`;

it("each write is answered once, after its flush, and the loop never waits for it", async (t) => {
  const thread = new Worker(new URL(`data:text/javascript,${encodeURIComponent(THREAD)}`));
  t.after(() => thread.terminate());
  const disk = new Int32Array(new SharedArrayBuffer(8));
  const seen = { answers: [], otherCalls: 0 };
  let look;
  const mailbox = new FlushMailbox(
    { onRing: (heard) => look = heard },
    (memory) => thread.postMessage(["mailbox", memory]),
    (id) => seen.answers.push([id, Atomics.load(disk, 0)]),
  );
  thread.on("message", (message) => {
    if (message === "ring") look();
    else if (message === "here") seen.otherCalls -= 1;
    else seen.answers.push(message);
  });
  const otherCall = () => {
    seen.otherCalls += 1;
    mailbox.dismissThread();
    thread.postMessage(["other", disk.buffer]);
  };
  const random = new Seeded(1);
  otherCall();
  for (let id = 1; id <= 400; id++) {
    if (random.below(8) === 0) otherCall();
    await until(() => seen.otherCalls === 0);
    const kind = random.below(2) === 0 ? QUICK : random.below(5);
    const bytes = new Uint8Array(1 + random.below(4096)).fill(kind);
    Atomics.store(disk, 0, 0);
    Atomics.store(disk, 1, 0);
    mailbox.write(id, 7, bytes, 10_000 * id); // would never return if it waited for a hung flush
    look(); // the poller may look without a ring
    if (random.below(4) === 0) otherCall();
    Atomics.store(disk, 1, 1);
    Atomics.notify(disk, 1);
    await until(() => seen.answers.length > 0);
    look();
    const fails = kind === FAILS || kind === HANGS_AND_FAILS;
    const expected = fails ? "failed" : 7 + 10_000 * id + bytes.length;
    assert.deepEqual(seen.answers.splice(0), [[id, expected]]);
  }
  otherCall();
  await until(() => seen.otherCalls === 0);
  assert.deepEqual(seen.answers, []);
});
