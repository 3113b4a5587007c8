// A link on epoll whose system the test plays: what the socket takes, and what it reports.
// system/host/network_test.ts has real sockets.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Errno, Events } from "../../lib/host/net/epoll/libc.ts";
import { EpollLink } from "../../lib/host/net/epoll/link.ts";
import { soon } from "../../lib/host/loop_work.ts";
import { QUEUE_BYTES } from "../../lib/host/net/socket_link.ts";
import { until } from "../support/until.ts";

const { IN, OUT, ERROR, HANG_UP } = Events;
const ECONNRESET = 104;
const ADDRESS = { host: "127.0.0.1", port: 2181 };
const NEVER_MS = 3_600_000;
const nextTask = () => new Promise((done) => soon(done));

/** The poller and the system for one link. `calls` has what the link did to them and its handler. */
class Socket {
  calls = [];
  /** How many more bytes the system takes, and those that it has taken. */
  room = Infinity;
  sent = [];
  /** The results of the next reads. */
  incoming = [];
  /** Minus an errno, with which sending fails. */
  error = 0;
  watched = 0;

  libc = {
    localAddress: () => ADDRESS,
    takeError: () => this.error,
    stopSending: () => this.calls.push("FIN"),
    send: (handle, bytes) => {
      assert.ok(handle >= 0 && bytes.length > 0);
      const length = Math.min(bytes.length, this.room);
      if (this.error < 0 || length === 0) return this.error || -Errno.EAGAIN;
      this.room -= length;
      this.sent.push(bytes.subarray(0, length));
      return length;
    },
  };
  handler = {
    bytes: (chunk) => this.calls.push(`bytes ${chunk}`),
    drained: () => this.calls.push("drained"),
    closed: (fault) => this.calls.push(`closed ${fault?.code ?? "in order"}`),
  };

  constructor(t, lingerMs = NEVER_MS) {
    this.link = new EpollLink(this, 5, ADDRESS, lingerMs);
    t.after(() => this.link.destroy());
  }

  watch(handle, events, ready) {
    assert.ok(handle >= 0, "a closed handle may be another socket's");
    [this.watched, this.ready] = [events, ready];
  }
  read = () => this.incoming.shift() ?? -Errno.EAGAIN;
  close = () => this.calls.push("close");

  makeRoom(room = Infinity) {
    this.room = room;
    this.ready(OUT);
  }
  receive(result, events = IN) {
    this.incoming.push(result);
    this.ready(events);
  }
}

/** A socket with a handler, and with `queued` bytes that the system has not taken. */
function attached(t, queued = 0, more = {}) {
  const socket = new Socket(t);
  socket.link.attach({ ...socket.handler, ...more });
  socket.room = 0;
  socket.link.write(new Uint8Array(queued));
  return socket;
}

describe("a link on epoll that writes", () => {
  it("keeps the order of its bytes, however few the system takes at a time", (t) => {
    const socket = attached(t);
    socket.room = 1;
    socket.link.write(Uint8Array.of(1, 2, 3, 4));
    socket.makeRoom(1);
    socket.room = 9;
    socket.link.write(Uint8Array.of(5));
    assert.deepEqual([socket.link.queued, socket.watched], [3, IN | OUT]);
    socket.makeRoom();
    assert.deepEqual([socket.sent.join(), socket.link.queued, socket.watched], [
      "1,2,3,4,5",
      0,
      IN,
    ]);
    assert.deepEqual(socket.calls, [], "nobody has waited for the queue to drain");
  });

  it("asks for room only while bytes wait, or the poller would never sleep", (t) => {
    const socket = attached(t);
    assert.equal(socket.watched, IN);
    socket.link.write(Uint8Array.of(1));
    assert.equal(socket.watched, IN | OUT);
    socket.makeRoom();
    assert.equal(socket.watched, IN);
  });

  it("asks its writer to wait only above the limit, and calls it once when all is sent", (t) => {
    const socket = attached(t, QUEUE_BYTES - 1);
    assert.deepEqual([1, 2].map((byte) => socket.link.write(Uint8Array.of(byte))), [true, false]);
    socket.makeRoom(QUEUE_BYTES);
    assert.deepEqual(socket.calls, []);
    socket.makeRoom(1);
    socket.link.write(Uint8Array.of(3));
    socket.makeRoom();
    assert.deepEqual(socket.calls, ["drained"]);
  });

  it("lets the other links have their turn after a mebibyte", (t) => {
    const socket = attached(t);
    for (let i = 0; i < 5; i++) socket.link.write(new Uint8Array(1 << 18));
    socket.makeRoom();
    assert.deepEqual([socket.link.queued, socket.watched, socket.calls], [1 << 18, IN | OUT, []]);
  });

  it("outlives a signal, and reports any other error after the call has returned", async (t) => {
    const socket = attached(t);
    socket.error = -Errno.EINTR;
    socket.link.write(Uint8Array.of(1));
    assert.deepEqual([socket.link.queued, socket.calls], [1, []]);
    const broken = attached(t);
    broken.error = -ECONNRESET;
    assert.equal(broken.link.write(new Uint8Array(2 * QUEUE_BYTES)), true);
    assert.deepEqual([broken.link.queued, broken.calls], [0, ["close"]]);
    await nextTask();
    assert.deepEqual(broken.calls, ["close", "closed LINK"]);
  });

  it("forgets its queue when sending fails, and says nothing of a drain", async (t) => {
    const socket = attached(t, 2 * QUEUE_BYTES);
    socket.error = -ECONNRESET;
    socket.makeRoom();
    await nextTask();
    assert.deepEqual([socket.link.queued, socket.calls], [0, ["close", "closed LINK"]]);
  });
});

describe("a link on epoll that ends", () => {
  it("sends its FIN at once and only once, and no byte after it", (t) => {
    const socket = attached(t);
    socket.room = Infinity;
    socket.link.end();
    socket.link.end();
    socket.link.write(Uint8Array.of(1));
    assert.deepEqual([socket.calls, socket.sent], [["FIN"], []]);
  });

  it("with a full queue sends its FIN right after the last byte", (t) => {
    const socket = attached(t, QUEUE_BYTES + 1);
    socket.link.end();
    socket.makeRoom(QUEUE_BYTES);
    assert.deepEqual(socket.calls, []);
    socket.makeRoom();
    assert.deepEqual(socket.calls, ["FIN"]);
  });

  it("closes when both sides have ended and its queue is sent, in either order", async (t) => {
    const [idle, busy] = [attached(t), attached(t, 10)];
    for (const socket of [idle, busy]) {
      socket.link.end();
      socket.receive(0);
    }
    assert.deepEqual([idle.calls, busy.calls, busy.watched], [["FIN", "close"], [], OUT]);
    busy.makeRoom();
    await nextTask();
    for (const { calls } of [idle, busy]) assert.equal(calls.join(), "FIN,close,closed in order");
  });

  it("reads again to see the other side's end, also if it was held or has no handler", (t) => {
    const [held, bare] = [attached(t), new Socket(t)];
    held.link.hold(true);
    assert.deepEqual([held.watched, bare.watched], [0, 0]);
    for (const { link } of [held, bare]) link.end();
    assert.deepEqual([held.watched, bare.watched], [IN, IN]);
  });

  it("is cut if the other side never closes", async (t) => {
    const socket = new Socket(t, 1);
    socket.link.attach(socket.handler);
    socket.link.end();
    await until(() => socket.calls.length === 3);
    assert.deepEqual(socket.calls, ["FIN", "close", "closed in order"]);
  });
});

describe("a link on epoll whose other side", () => {
  it("ends, ends too, unless its handler wants to decide that", (t) => {
    const plain = attached(t);
    const halfOpen = attached(t, 0, { ended: () => halfOpen.calls.push("ended") });
    for (const socket of [plain, halfOpen]) socket.receive(0);
    assert.deepEqual([plain.calls, halfOpen.calls], [["FIN", "close"], ["ended"]]);
    assert.equal(halfOpen.watched, 0, "the end would be reported again and again");
  });

  for (const [name, events] of Object.entries({ "an error": ERROR, "a hang-up": HANG_UP })) {
    it(`causes ${name} gives its last bytes first, or closes at once if it is held`, async (t) => {
      const [reading, held] = [attached(t), attached(t)];
      held.link.hold(true);
      for (const socket of [reading, held]) {
        socket.error = -ECONNRESET;
        socket.receive(Uint8Array.of(7), events);
        socket.receive(-ECONNRESET, events);
      }
      await nextTask();
      assert.deepEqual(reading.calls, ["bytes 7", "close", "closed LINK"]);
      assert.deepEqual(held.calls, ["close", "closed LINK"]);
    });
  }

  it("hangs up while bytes wait learns the reason by sending them", (t) => {
    const socket = attached(t, 10);
    socket.link.hold(true);
    socket.libc.takeError = () => 0;
    socket.error = -ECONNRESET;
    socket.ready(HANG_UP);
    assert.deepEqual(socket.calls, ["close"]);
  });

  it("sends while it is held is not read, also for an event that is out of date", (t) => {
    const socket = attached(t);
    socket.link.hold(true);
    socket.receive(Uint8Array.of(7));
    assert.deepEqual(socket.calls, []);
    socket.link.hold(false);
    socket.ready(IN);
    assert.deepEqual([socket.watched, socket.calls], [IN, ["bytes 7"]]);
  });
});

describe("a closed link on epoll", () => {
  it("never uses its handle again", (t) => {
    const socket = attached(t, 10);
    socket.link.destroy();
    socket.link.hold(true);
    socket.link.write(Uint8Array.of(1));
    socket.link.end();
    socket.link.destroy();
    assert.deepEqual([socket.calls, socket.link.queued], [["close"], 0]);
  });

  it("tells a handler that comes later once, and none that has destroyed it", async (t) => {
    const [late, destroyed] = [new Socket(t), attached(t)];
    for (const socket of [late, destroyed]) {
      socket.error = -ECONNRESET;
      socket.link.write(Uint8Array.of(1));
    }
    destroyed.link.destroy();
    await nextTask();
    for (let i = 0; i < 2; i++) late.link.attach(late.handler);
    await nextTask();
    assert.deepEqual([late.calls, destroyed.calls], [["close", "closed LINK"], ["close"]]);
  });
});
