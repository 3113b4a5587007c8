// What passes between a TCP socket and the TLS above it, with plain streams in the place of both.
// system/host/tls_test.ts has real ones.

import assert from "node:assert/strict";
import { Duplex } from "node:stream";
import { describe, it } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LinkStream } from "../../lib/host/net/link_stream.ts";
import { isDeno } from "../../lib/host/tls/credentials.ts";
import { tlsAbove } from "../../lib/host/tls/tls_feed.ts";
import { FakeLink } from "../support/fakes/link.ts";

const ADDRESSES = {
  remoteAddress: "10.0.0.1",
  remotePort: 7,
  localAddress: "10.0.0.2",
  localPort: 8,
};

/** `below` is what TLS has been given, and `fed` what it has read from that. */
function stacked(link) {
  const stack = { fed: "", written: [], errors: [], isNoDelay: false };
  const write = (chunk, _, done) => stack.written.push({ text: `${chunk}`, done });
  stack.socket = link
    ? new LinkStream(link)
    : Object.assign(new Duplex({ read() {}, write }).pause(), ADDRESSES, {
      setNoDelay: (on) => stack.isNoDelay = on,
    });
  stack.secure = tlsAbove(stack.socket, (below) => {
    stack.below = below.on("data", (chunk) => stack.fed += chunk);
    return new Duplex({ read() {}, write: (_chunk, _, done) => done() });
  });
  stack.secure.on("error", ({ message }) => stack.errors.push(message));
  return stack;
}

/** Does something to a stack whose TLS has started, and lets the streams come to rest. */
async function after(act, stack = stacked()) {
  await nextTurn();
  act(stack);
  await nextTurn();
  return stack;
}

it("TLS gets the socket itself on Node, and a stream in between on Deno", () => {
  const { below, socket } = stacked();
  assert.equal(below === socket, !isDeno);
});

if (isDeno) {
  describe("the stream below Deno's TLS", () => {
    it("has no byte before the next tick, in which that TLS starts", async () => {
      const stack = stacked();
      stack.socket.resume().emit("data", "too early");
      assert.deepEqual([stack.socket.listenerCount("data"), stack.below.readableLength], [0, 0]);
      assert.equal((await after(({ socket }) => socket.push("hello"), stack)).fed, "hello");
    });

    it("shows the addresses of the socket, and sends short writes without a delay", () => {
      const { secure, isNoDelay } = stacked();
      for (const [name, value] of Object.entries(ADDRESSES)) assert.equal(secure[name], value);
      assert.equal(isNoDelay, true);
    });

    it("reads the socket only while TLS is not paused", async () => {
      const stack = await after(({ secure, socket }) => secure.pause() && socket.push("a"));
      assert.deepEqual([stack.fed, stack.socket.isPaused()], ["", true]);
      // A stream tells of a resume a tick later, when it may be paused again.
      await after(({ secure }) => secure.resume().pause(), stack);
      assert.equal(stack.fed, "");
      assert.equal((await after(({ secure }) => secure.resume(), stack)).fed, "a");
    });

    it("drops the bytes that come after the end of TLS, and still sees the end of TCP", async () => {
      const stack = await after(({ secure }) => secure.resume().push(null));
      await after(({ socket }) => ["more", null].forEach((chunk) => socket.push(chunk)), stack);
      assert.deepEqual([stack.fed, stack.below.readableEnded], ["", true]);
    });

    it("reports a write only when the socket has taken it", async () => {
      const stack = await after(({ below }) => below.write("abc"));
      assert.deepEqual([stack.written[0].text, stack.below.writableLength], ["abc", 3]);
      await after(({ written }) => written[0].done(), stack);
      assert.equal(stack.below.writableLength, 0);
    });

    it("ends TCP when TLS has sent its end, and goes on reading", async () => {
      const { socket } = await after(({ secure }) => secure.end());
      assert.deepEqual([socket.writableEnded, socket.destroyed], [true, false]);
    });

    it("leaves TLS its unread bytes when TCP closes after a normal end", async () => {
      const { socket, secure } = await after(({ socket }) => socket.end().push(null));
      assert.deepEqual([socket.destroyed, secure.destroyed], [true, false]);
    });

    it("closes TLS when TCP is destroyed after only the other side has ended", async () => {
      const stack = await after(({ socket }) => socket.push(null));
      assert.equal(stack.secure.destroyed, false);
      assert.equal((await after(({ socket }) => socket.destroy(), stack)).secure.destroyed, true);
    });

    it("closes TLS when TCP is destroyed after only this side has ended", async () => {
      const stack = await after(({ secure }) => secure.end());
      assert.equal((await after(({ socket }) => socket.destroy(), stack)).secure.destroyed, true);
    });

    it("keeps the order of a link's bytes through a pause of TLS", async () => {
      const link = new FakeLink();
      const stack = stacked(link);
      link.says("a");
      await after(() => link.says("b"), stack);
      await after(({ secure }) => secure.pause() && link.says("c"), stack);
      assert.equal(stack.fed, "ab");
      await after(({ secure }) => secure.resume() && link.says("d"), stack);
      assert.equal((await after(() => link.says("e"), stack)).fed, "abcde");
      stack.secure.destroy();
    });

    it("passes bytes from and to a link without the stream in between", async () => {
      const link = new FakeLink();
      const stack = await after(
        ({ socket }) => socket.push = socket.write = assert.fail,
        stacked(link),
      );
      await after(({ below }) => below.write("out") && link.says("in"), stack);
      assert.deepEqual([stack.fed, link.written, stack.below.writableLength], ["in", "out", 0]);
      stack.secure.destroy();
    });

    for (const part of ["socket", "below", "secure"]) {
      it(`closes both TLS and TCP when "${part}" is destroyed, with an error or without`, async () => {
        for (const error of [undefined, new Error("broken")]) {
          const { socket, secure } = await after((stack) => stack[part].destroy(error));
          assert.deepEqual([socket.destroyed, secure.destroyed], [true, true]);
        }
      });
    }

    it("passes an error of TCP, and one of its own, up to TLS", async () => {
      for (const part of ["socket", "below"]) {
        const { errors } = await after((stack) => stack[part].emit("error", new Error(part)));
        assert.deepEqual(errors, [part]);
      }
    });
  });
}
