// What passes between a link and the stream above it, without a socket. system/host/poller_test.ts
// and system/host/http_test.ts have real ones.

import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { loopWork } from "../../lib/host/loop_work.ts";
import { LinkStream } from "../../lib/host/net/link_stream.ts";
import { FakeLink } from "../support/fakes/link.ts";
import { until } from "../support/until.ts";

/** `taken` has what the stream's reader got: in capitals if that went past the stream's buffer. */
function stacked() {
  const link = Object.assign(new FakeLink(), { isHeld: null, hold: (on) => link.isHeld = on });
  const stack = { link, stream: new LinkStream(link), taken: "", errors: [] };
  const textOf = (chunk) => new TextDecoder().decode(chunk);
  stack.stream.on("error", ({ message }) => stack.errors.push(message));
  stack.listen = () => stack.stream.on("data", (chunk) => stack.taken += textOf(chunk));
  stack.read = () => stack.listen().reader = (chunk) => stack.taken += textOf(chunk).toUpperCase();
  return stack;
}

/** The streams come to rest after each step. */
async function after(...steps) {
  const stack = stacked();
  for (const step of steps) {
    step(stack);
    await nextTurn();
  }
  return stack;
}

const says = (text) => ({ link }) => link.says(text);
const [listen, read] = [(stack) => stack.listen(), (stack) => stack.read()];
const [pause, resume, end, destroy] = ["pause", "resume", "end", "destroy"]
  .map((call) => ({ stream }) => void stream[call]());
const ended = ({ link }) => link.handler.ended();
const closed = (fault) => ({ link }) => link.handler.closed(fault);

describe("a chunk of a link", () => {
  const atOnce = (...steps) => (stack) => steps.forEach((step) => step(stack));
  const ROWS = [
    ["goes through the stream to a listener", [listen, says("a")], "a"],
    ["goes directly to a reader", [read, says("a")], "A"],
    ["waits for a paused reader", [read, pause, says("a")], ""],
    ["comes when that reader goes on", [read, pause, says("a"), resume, says("b")], "aB"],
    ["does not overtake one that waits", [read, pause, says("a"), atOnce(resume, says("b"))], "ab"],
    ["is kept when the link closes normally", [says("a"), closed(null), listen], "a"],
  ];
  for (const [claim, steps, taken] of ROWS) {
    it(claim, async () => {
      const stack = await after(...steps);
      stack.stream.destroy();
      assert.equal(stack.taken, taken);
    });
  }
});

describe("a link", () => {
  const FULL = says("x".repeat(4096));
  const HOLDS = [
    ["is not held below 4 KiB of unread bytes", [says("x".repeat(4095))], false],
    ["is held at 4 KiB", [FULL], true],
    ["is read again when the stream is read", [FULL, ({ stream }) => stream.read()], false],
    ["is held while the stream is paused", [listen, pause], true],
    ["is read again when that pause ends", [listen, pause, resume], false],
  ];
  for (const [claim, steps, isHeld] of HOLDS) {
    it(claim, async () => {
      const { link, stream } = await after(...steps);
      stream.destroy();
      assert.equal(link.isHeld ?? false, isHeld);
    });
  }

  const reset = ({ stream }) => stream.resetAndDestroy();
  const ENDS = [
    ["ends with the stream", [end], "ended", false, false],
    ["ends the stream's reading", [listen, ended], "open", true, false],
    ["ends it also by a normal close", [listen, closed(null)], "open", true, false],
    ["sends its queue after both sides have ended", [listen, end, ended], "ended", true, true],
    ["is destroyed with the stream", [destroy], "destroyed", false, true],
    ["is destroyed after only this side has ended", [end, destroy], "destroyed", false, true],
    ["is destroyed after only the other has", [listen, ended, destroy], "destroyed", true, true],
    ["is destroyed by a reset that it cannot send", [reset], "destroyed", false, true],
  ];
  for (const [claim, steps, ...states] of ENDS) {
    it(claim, async () => {
      const { link, stream, errors } = await after(...steps);
      assert.deepEqual([link.state, stream.readableEnded, stream.destroyed, errors], [
        ...states,
        [],
      ]);
      stream.destroy();
    });
  }

  it("is reset before it is destroyed", async () => {
    const states = [];
    await after(({ link }) => link.abort = () => states.push(link.state), reset);
    assert.deepEqual(states, ["open"]);
  });

  it("destroys the stream with its fault", async () => {
    const { stream, errors } = await after(closed(new Error("broken")));
    assert.deepEqual([stream.destroyed, errors], [true, ["broken"]]);
  });

  it("gets no write while it is full, and the next one when it has drained", () => {
    const { link, stream } = stacked();
    const write = link.write.bind(link);
    link.handler.drained();
    link.write = (bytes) => write(bytes) && link.written !== "ab";
    for (const text of "abcd") stream.write(text);
    assert.equal(link.written, "ab");
    for (const _ of [1, 2]) link.handler.drained();
    assert.deepEqual([link.written, stream.writableLength], ["abcd", 0]);
    stream.destroy();
  });
});

describe("the stream of a link", () => {
  it("has its addresses, and counts as work of the loop until it closes", async () => {
    await nextTurn();
    const before = loopWork.streams;
    const { stream } = stacked();
    const { remoteAddress, remotePort, localAddress, localPort } = stream;
    assert.deepEqual([remoteAddress, remotePort, localAddress, localPort], [
      "10.0.0.1",
      40_000,
      "10.0.0.2",
      2181,
    ]);
    assert.equal(loopWork.streams, before + 1);
    await once(stream.destroy(), "close");
    assert.equal(loopWork.streams, before);
  });

  it("times out only when the link's queue has stopped shrinking", async () => {
    const { link, stream } = stacked();
    const [sizes, timeouts] = [[9, 8, 8, 7, 7, 7], []];
    Object.defineProperty(link, "queued", { get: () => sizes.shift() });
    stream.on("timeout", () => timeouts.push(sizes.length)).setTimeout(1);
    await until(() => timeouts.length > 0, "a timeout");
    stream.destroy();
    assert.deepEqual(timeouts, [0]);
  });

  const SIGNS = [
    ["a chunk", says("a")],
    ["a write", ({ stream }) => stream.write("a")],
    ["a drained link", ({ link }) => link.handler.drained()],
  ];
  for (const [what, sign] of SIGNS) {
    it(`counts its idle time anew after ${what}`, async () => {
      const stack = stacked();
      let timeouts = 0;
      stack.stream.on("timeout", () => timeouts++).setTimeout(1);
      await until(() => timeouts === 1, "the first timeout");
      sign(stack);
      await until(() => timeouts === 2, "the second timeout");
      stack.stream.destroy();
    });
  }

  const STOPS = [
    ["a timeout of 0", (stream) => stream.setTimeout(0)],
    ["its destruction", (stream) => stream.destroy()],
  ];
  for (const [what, stop] of STOPS) {
    it(`does not time out after ${what}`, async () => {
      const [streams, timeouts] = [[stacked().stream, stacked().stream], []];
      streams.forEach((stream, at) => stream.on("timeout", () => timeouts.push(at)));
      streams[0].setTimeout(1);
      stop(streams[0]);
      streams[1].setTimeout(1);
      await until(() => timeouts.includes(1), "the later timeout");
      for (const stream of streams) stream.destroy();
      assert.deepEqual(timeouts, [1]);
    });
  }
});
