// The limits of the lobby, on links without sockets. arrivals_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { GREETING_MAX, Lobby } from "../../lib/server/peer/links/lobby.ts";
import { ManualClock } from "../support/data/store_kit.ts";
import { FakeLink } from "../support/fakes/link.ts";

const IDLE_MS = 500;
const NOTHING = new Uint8Array();

/** A connect request, with zeros behind it up to `length`. Here a client waits for its timeout. */
function request(timeoutMs = 2000, length = 49) {
  const bytes = Buffer.alloc(length);
  bytes.writeInt32BE(45, 0);
  bytes.writeInt32BE(timeoutMs, 16);
  bytes.writeInt32BE(16, 28);
  return new Uint8Array(bytes);
}

class Stage {
  clock = new ManualClock();
  hasServer = false;
  /** The arguments of each call of `hasRoom`. */
  asked = [];
  rules = {
    takesArrivals: true,
    waitsUntil: (acceptedAt, timeoutMs) => acceptedAt + timeoutMs,
    hasRoom: (...counts) => this.asked.push(counts.join(" ")) > 0,
  };

  constructor(options = {}) {
    this.lobby = new Lobby(this.clock, {
      idleMs: IDLE_MS,
      rules: this.rules,
      hasServer: () => this.hasServer,
      word: (word) => `answer to ${word}`,
      ...options,
    });
  }

  enter(greeting = NOTHING, { host = "10.0.0.1", acceptedAt = this.clock.mono } = {}) {
    const link = Object.assign(new FakeLink(), { remote: { host, port: 40_000 } });
    this.lobby.enter({ link, acceptedAt, greeting });
    return link;
  }

  runUntil(mono) {
    while (this.clock.alarm?.mono <= mono) this.clock.run();
    this.clock.mono = mono;
  }
}

const statesOf = (...links) => links.map(({ state }) => state).join();

describe("the lobby has room", () => {
  it("for a thousand silent links, beside the clients that wait", () => {
    const stage = new Stage();
    stage.enter(request());
    const links = Array.from({ length: 1001 }, () => stage.enter());
    assert.equal(statesOf(...links.slice(-2)), "open,destroyed");
    links[0].handler.closed(null);
    assert.equal(statesOf(stage.enter(), stage.enter()), "open,destroyed");
  });

  it("for a greeting up to its limit, also from a client that waits already", () => {
    const stage = new Stage();
    const [full, over] = [0, 1].map((more) => stage.enter(request(2000, GREETING_MAX + more)));
    assert.equal(statesOf(full, over), "open,ended");
    full.says("x");
    assert.equal(full.state, "ended");
  });

  it("as the hold says, which learns how many clients wait, and how many of that host", () => {
    const stage = new Stage();
    const first = stage.enter(request());
    first.says("more bytes do not count it again");
    stage.enter(request(), { host: "10.0.0.2" });
    stage.enter(request());
    stage.enter().handler.closed(null);
    first.handler.ended();
    first.handler.closed(null);
    stage.enter(request());
    assert.deepEqual(stage.asked, ["10.0.0.1 0 0", "10.0.0.2 0 1", "10.0.0.1 1 2", "10.0.0.1 1 2"]);
    stage.rules.hasRoom = () => false;
    assert.equal(statesOf(first, stage.enter(request())), "ended,ended");
  });

  it("again for an IPv6 host whose client has left", () => {
    const stage = new Stage();
    const enter = () => stage.enter(request(), { host: "fd00::1" });
    enter();
    enter().handler.closed(null);
    enter();
    assert.deepEqual(stage.asked, [0, 1, 1].map((count) => `fd00:0:0:0:0:0:0:1 ${count} ${count}`));
  });
});

describe("the lobby closes", () => {
  it("a silent link after its idle time, and a waiting client at the time of the hold", () => {
    const stage = new Stage();
    const links = [stage.enter(request(2000)), stage.enter(), stage.enter(request(100))];
    const openAt = (mono) => {
      stage.runUntil(mono);
      return links.map(({ state }) => Number(state === "open")).join("");
    };
    const times = [99, 100, IDLE_MS - 1, IDLE_MS, 1999, 2000];
    assert.deepEqual(times.map(openAt), ["111", "110", "110", "100", "100", "000"]);
    assert.deepEqual([stage.lobby.isEmpty, stage.clock.alarm], [true, null]);
  });

  it("links whose times are close together in one sweep", () => {
    const stage = new Stage();
    for (let ms = 100; ms <= 140; ms++) stage.enter(request(ms));
    const sweeps = [];
    while (stage.clock.run() > 0) sweeps.push(stage.clock.mono);
    assert.deepEqual(sweeps, [100, 120, 140]);
  });

  it("a client at once whose time is over when its request comes", () => {
    const stage = new Stage();
    stage.runUntil(100);
    const links = [100, 101].map((ms) => stage.enter(request(ms), { acceptedAt: 0 }));
    assert.equal(statesOf(...links), "ended,open");
  });

  it("every client if there are no holds, but answers a word that comes in pieces", () => {
    const stage = new Stage({ rules: null });
    const [client, probe] = [stage.enter(request()), stage.enter()];
    probe.says("ru");
    assert.equal(statesOf(client, probe), "ended,open");
    probe.says("ok");
    probe.says("bytes after the end");
    assert.deepEqual([probe.state, probe.written], ["ended", "answer to ruok"]);
  });

  it("a client that came before the hold, whenever it speaks", () => {
    const stage = new Stage();
    stage.rules.takesArrivals = false;
    const [speaking, silent] = [stage.enter(), stage.enter()];
    stage.rules.takesArrivals = true;
    const invited = stage.enter();
    speaking.handler.bytes(request());
    stage.lobby.closeUninvited();
    assert.equal(statesOf(speaking, silent, invited), "ended,destroyed,open");
  });

  it("a client that speaks after the hold, unless a server is about to take it", () => {
    for (const [hasServer, state] of [[false, "ended"], [true, "open"]]) {
      const stage = new Stage();
      const link = stage.enter();
      [stage.rules.takesArrivals, stage.hasServer] = [false, hasServer];
      link.handler.bytes(request());
      assert.equal(link.state, state);
    }
  });

  it("only the waiting clients when no role will come soon, and all links at a stop", () => {
    const stage = new Stage();
    const links = [stage.enter(request()), stage.enter(request().subarray(0, 48))];
    stage.lobby.dismissWaiting();
    assert.equal(statesOf(...links), "ended,open");
    stage.lobby.closeAll();
    assert.deepEqual([statesOf(...links), stage.clock.alarm], ["ended,destroyed", null]);
  });
});

describe("the lobby", () => {
  it("hands over the links whose time is not over, in their order, and forgets them", () => {
    const stage = new Stage();
    const [first, late, last] = [300, 100, 200].map((ms) => stage.enter(request(ms)));
    stage.clock.mono = 100;
    assert.deepEqual(stage.lobby.takeAll().map(({ link }) => [first, last].indexOf(link)), [0, 1]);
    assert.deepEqual(
      [late.state, stage.lobby.isEmpty, stage.clock.alarm],
      ["destroyed", true, null],
    );
  });

  it("sets its timer again after it was empty", () => {
    const stage = new Stage();
    stage.enter().handler.closed(null);
    stage.runUntil(100);
    const link = stage.enter();
    stage.runUntil(100 + IDLE_MS);
    assert.equal(link.state, "destroyed");
  });

  it("does not take a bug of the hold for a fault of the client", () => {
    const stage = new Stage();
    stage.rules.hasRoom = () => assert.fail("a bug");
    assert.throws(() => stage.enter(request()), /a bug/);
  });
});
