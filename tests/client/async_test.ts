// The queues, listeners, aborts and pipelines of lib/client/async.

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { describe, it } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { onAbort } from "../../lib/client/async/abort.ts";
import { Listeners } from "../../lib/client/async/listeners.ts";
import { pipelined } from "../../lib/client/async/pipeline.ts";
import { Queue } from "../../lib/client/async/queue.ts";

describe("a queue with the values 1 and 2", () => {
  for (
    const [how, end, expected] of [
      ["finish", (queue) => queue.finish(), [1, 2]],
      ["fail", (queue) => queue.fail("error"), [1, 2, "error"]],
      ["an abort", (_, stop) => stop.abort("error"), ["error"]],
      ["close", (queue) => queue.close(), []],
      ["return", async (queue) => assert.equal((await queue.return()).done, true), []],
      ["using", (queue) => queue[Symbol.dispose](), []],
      ["await using", (queue) => queue[Symbol.asyncDispose](), []],
    ]
  ) {
    it(`gives [${expected}] after ${how}, whatever follows`, async () => {
      const [stop, read] = [new AbortController(), []];
      const queue = new Queue(stop.signal);
      queue.push(0);
      queue.replaceAll(1);
      queue.push(2);
      await end(queue, stop);
      queue.replaceAll(3);
      queue.fail("late");
      stop.abort("late");
      try {
        for (let batch; (batch = await queue.nextBatch()) !== null;) read.push(...batch);
      } catch (error) {
        read.push(error);
      }
      assert.deepEqual(read, expected);
    });
  }
});

it("listeners get values in order, and none after their removal", () => {
  const [listeners, told] = [new Listeners(assert.fail), []];
  listeners.add((value) => value === 1 ? listeners.tell(2) : remove());
  const remove = listeners.add((value) => told.push(`removed ${value}`));
  listeners.add((value) => told.push(value));
  listeners.tell(1);
  listeners.tell(3);
  assert.deepEqual(told, ["removed 1", 1, 2, 3]);
});

it("waits share one listener of a signal, and hear of its abort unless they have ended", () => {
  const [stop, told] = [new AbortController(), []];
  const wait = (name) => onAbort(stop.signal, (reason) => told.push(`${name} ${reason}`));
  wait("early");
  wait("ended")();
  assert.equal(getEventListeners(stop.signal, "abort").length, 1);
  stop.abort("why");
  wait("late")();
  assert.deepEqual(told, ["early why", "late why"]);
});

it("a pipeline has 128 items in flight, and after a failure only waits for those", async () => {
  const [begun, errors] = [[], []];
  const work = () => new Promise((done, fail) => begun.push({ done, fail }));
  const ended = pipelined(Array(200).fill(0), work).catch((error) => errors.push(error));
  begun[0].done();
  await settled();
  begun[5].fail("first");
  await settled();
  assert.deepEqual([begun.length, errors], [129, []]);
  for (const { fail } of begun) fail("later");
  await ended;
  assert.deepEqual(errors, ["first"]);
});
