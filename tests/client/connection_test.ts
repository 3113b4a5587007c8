// Which server the client tries when, the states that it reports, and what becomes of waiting calls.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Connection } from "../../lib/client/connection.ts";
import { ErrorCode, OpCode } from "../../lib/codec/txn/opcodes.ts";
import { Dialogue, frame, outcomeOf, scripted } from "./dialogue.ts";

function statesOf(zk) {
  const states = [];
  zk.onStateChange((state) => states.push(state));
  return states;
}

describe("a client", () => {
  it("tries its servers in turn, with pauses that grow twentyfold and begin anew", async () => {
    const talk = new Dialogue({ hosts: ["a", "b"], retryMs: 10 });
    talk.greet = () => talk.clock.mono < 700 ? null : {};
    await talk.pass(700);
    assert.deepEqual([talk.zk.state, talk.zk.server], ["connecting", null]);
    await talk.play("+ 300; ! lost");
    assert.equal(talk.dials.join(), "a 0,b 10,a 30,b 70,a 150,b 310,a 510,b 710,a 1010");
    const { request, readOnly } = talk.links[1].hello;
    assert.deepEqual([talk.zk.server.host, request.timeOut, readOnly], ["a", 30_000, false]);
  });

  it("says why it has lost each link, and ignores the bytes of an old one", async () => {
    const [losses, steps] = [[], []];
    const onLost = (why, fault) => losses.push(`${talk.clock.mono} ${why} ${fault?.code ?? "-"}`);
    const talk = new Dialogue({ hosts: [..."abc"], onLost, onState: (step) => steps.push(step) });
    const states = statesOf(talk.zk);
    talk.greet = (host) => ({ a: null, b: { isMute: true }, c: {} })[host];
    await talk.pass(11_000);
    talk.greet = () => ({});
    talk.links[1].handler.bytes(frame((out) => out.int(1)));
    await talk.pass(50);
    talk.links[1].handler.bytes(frame((out) => out.int(1)));
    talk.links[1].handler.closed(null);
    await talk.play("+ 950; ! lost");
    assert.equal(
      losses.join(),
      "0 unreachable LINK,10050 silent -,11000 nonsense SHORT,12000 closed -",
    );
    assert.equal(talk.links.map(({ state }) => state).join(), "destroyed,destroyed,ended,open");
    assert.equal(steps.slice(0, 4).join(), "connecting,disconnected,connecting,connected");
    assert.equal(states.join(), "connected,suspended,connected,suspended,connected");
  });

  it("fails each waiting call after its own minute, and never sends it", async () => {
    const talk = new Dialogue();
    talk.greet = () => talk.clock.mono < 61_000 ? null : {};
    const first = outcomeOf(talk.zk.delete("/a"));
    await talk.pass(100);
    const second = outcomeOf(talk.zk.connected());
    await talk.pass(59_899);
    assert.equal(first.now, "waits");
    await talk.pass(1);
    assert.match(first.error.message, /a:2181, session disconnected; .* a is down \(delete \/a\)$/);
    assert.equal(second.now, "waits");
    await talk.play("+ 3000");
    assert.match(second.error.message, /^CONNECTIONLOSS: .* a is down$/);
  });

  it("names no last try before the first has failed", async () => {
    const talk = new Dialogue({ connectWithinMs: 5 });
    talk.greet = () => ({ isMute: true });
    await Promise.all([assert.rejects(talk.zk.connected(), /session connecting$/), talk.pass(5)]);
  });

  it(
    "sends no call that is aborted or cannot be encoded",
    scripted(async (talk, zk) => {
      assert.equal(await talk.ends(zk.delete("/a", { signal: AbortSignal.abort("no") })), "no");
      talk.hangUp();
      const broken = outcomeOf(zk.ask(OpCode.sync, "/", () => assert.fail("no bytes")));
      await talk.ends(zk.sync(), "+ 50; sync /; ! lost");
      assert.equal(broken.error.message, "no bytes");
    }),
  );

  it(
    "with retryReads tries each read five times, and none after its end",
    scripted(async (talk, zk) => {
      const reads = { get: "getData", countDescendants: "getAllChildrenNumber", sync: "sync" };
      for (const [call, op] of Object.entries(reads)) {
        assert.equal(await talk.ends(zk[call]("/"), `${op} / → lost;`.repeat(5)), "CONNECTIONLOSS");
      }
      assert.equal(await talk.ends(zk.get("/"), "getData / → NOAUTH"), "NOAUTH");
      const last = zk.get("/");
      zk.abandon();
      assert.equal(await talk.ends(last), "CONNECTIONLOSS");
    }, { retryReads: true }),
  );

  it("prints errors if onError is missing or throws", () => {
    const [printed, { error }] = [[], console];
    console.error = (_, { message }) => printed.push(message);
    for (const onError of [undefined, () => assert.fail("second")]) {
      new Dialogue({ onError, onState: () => assert.fail("first") }).zk.close();
    }
    console.error = error;
    assert.deepEqual(printed, ["first", "second"]);
  });
});

describe("a call whose link breaks before each reply", () => {
  const READS = {
    exists: (zk) => zk.exists("/a"),
    children: (zk) => zk.children("/a"),
    childrenWithStat: (zk) => zk.childrenWithStat("/a"),
    getAcl: (zk) => zk.getAcl("/a"),
    ephemerals: (zk) => zk.ephemerals(),
    readMany: (zk) => zk.readMany([{ get: "/a" }]),
    whoAmI: (zk) => zk.whoAmI(),
  };
  const WRITES = {
    create: (zk) => zk.create("/a", ""),
    set: (zk) => zk.set("/a", ""),
    delete: (zk) => zk.delete("/a"),
  };
  for (
    const [what, calls, retryReads, times] of [
      ["five times if it reads, with retryReads", READS, true, 5],
      ["once if it reads, without retryReads", READS, undefined, 1],
      ["once if it writes, also with retryReads", WRITES, true, 1],
    ]
  ) {
    it(
      `is sent ${what}`,
      scripted(async (talk, zk) => {
        for (const [name, call] of Object.entries(calls)) {
          const outcome = outcomeOf(call(zk));
          let sent = 0;
          for (await talk.pass(0); talk.asked.length > 0; await talk.pass(50)) {
            sent += 1;
            talk.hangUp();
          }
          assert.deepEqual([name, sent, outcome.now], [name, times, "CONNECTIONLOSS"]);
        }
      }, { retryReads }),
    );
  }
});

describe("a call that waits for a link", () => {
  it(
    "is never sent after its signal has aborted",
    scripted(async (talk, zk) => {
      const stop = new AbortController();
      talk.hangUp();
      const call = outcomeOf(zk.delete("/a", { signal: stop.signal }));
      await talk.pass(0);
      stop.abort("stopped");
      await talk.play("+ 50");
      assert.deepEqual([call.now, zk.state], ["stopped", "connected"]);
    }),
  );

  it("is sent before one that a listener makes at the end of the handshake", async () => {
    const call = (path) => talk.zk.call(OpCode.sync, path, (out) => out.ustring(path), () => {});
    const onState = (step) => step === "connected" && call("/second");
    const talk = new Dialogue({ Client: Connection, onState });
    await talk.ends(call("/first"), "sync /first; sync /second");
  });
});

describe("the state of a client", () => {
  it(
    "is lost one timeout after the last packet, and only once if the session has expired",
    scripted(async (talk, zk) => {
      const states = statesOf(zk);
      talk.greet = () => null;
      await talk.play("+ 900");
      talk.hangUp();
      await talk.play("+ 2099");
      assert.deepEqual(states, ["suspended"]);
      await talk.play("+ 1");
      assert.deepEqual(states, ["suspended", "lost"]);
      talk.greet = () => ({ timeOut: 0 });
      await talk.play("+ 1000");
      assert.deepEqual(states, ["suspended", "lost", "closed"]);
    }, { timeoutMs: 3000 }),
  );

  it("stays closed if a listener closes it at the end of the handshake", async () => {
    const talk = new Dialogue({ onState: (step) => step === "connected" && talk.zk.close() });
    const states = statesOf(talk.zk);
    await talk.play();
    assert.deepEqual(states, ["closed"]);
  });

  for (
    const [how, end, script, code] of [
      ["its user closes it", (conn) => conn.close(), "", undefined],
      ["its user abandons it", (conn) => conn.abandon(), "", undefined],
      ["its session expires", () => {}, "! expired", ErrorCode.SESSIONEXPIRED],
    ]
  ) {
    it(`has ${code ? "a" : "no"} failure when ${how}, and ends the signal of its first link`, async () => {
      const talk = new Dialogue({ Client: Connection });
      const { linkEnded } = talk.zk;
      await talk.play();
      assert.equal(linkEnded.aborted, false);
      end(talk.zk);
      await talk.play(script);
      const reason = script === "" ? ErrorCode.SESSIONEXPIRED : ErrorCode.CONNECTIONLOSS;
      assert.deepEqual([talk.zk.failure?.code, linkEnded.reason?.code], [code, reason]);
    });
  }
});

describe("a client leaves no link and no timer, and fails later calls,", () => {
  const CLOSED = /SESSIONEXPIRED: the client is closed \(sync \/\)$/;
  const closeAt = (wanted) => (zk) => zk.onStateChange((state) => state === wanted && zk.close());
  for (
    const [when, act, script, states, error, options] of [
      ["after await using", (zk) => zk[Symbol.asyncDispose](), "", [], CLOSED],
      ["after abandon", (zk) => zk.abandon(), "", [], CLOSED],
      ["when closed at a break", closeAt("suspended"), "! lost", ["suspended"], CLOSED],
      ["after an expiry", () => {}, "! expired", ["suspended", "lost"], /renewSession/],
      [
        "when closed before a renewal",
        closeAt("lost"),
        "! expired",
        ["suspended", "lost"],
        CLOSED,
        {
          renewSession: true,
        },
      ],
    ]
  ) {
    it(
      when,
      scripted(async (talk, zk) => {
        const seen = statesOf(zk);
        act(zk);
        await talk.play(script);
        assert.deepEqual([seen, talk.clock.alarm], [[...states, "closed"], null]);
        assert.notEqual(talk.links.at(-1).state, "open");
        await assert.rejects(zk.sync(), error);
        assert.equal(await talk.ends(Promise.race([zk.close(), zk.close()])), undefined);
      }, options),
    );
  }

  it("after a refused SASL login", async () => {
    const talk = new Dialogue({ sasl: { user: "ann", password: "pw", nonce: () => "n" } });
    assert.equal(await talk.ends(talk.zk.sync(), "sasl → lost; sasl → AUTHFAILED"), "AUTHFAILED");
    assert.deepEqual([talk.zk.state, talk.links[1].state, talk.clock.alarm], [
      "closed",
      "ended",
      null,
    ]);
  });
});

it(
  "no state follows closed, also if the end of a link causes it",
  scripted((talk, conn) => {
    const states = [];
    conn.states.add((state) => states.push(state));
    conn.linkEnded.addEventListener("abort", () => conn.close());
    talk.hangUp();
    assert.deepEqual([states, talk.clock.alarm], [["closed"], null]);
  }, { Client: Connection }),
);

describe("a session that has seen zxid 5 and is turned away", () => {
  const [BEHIND, LEVEL] = ["zxid=4", "zxid=5"];
  for (
    const [answers, renewSession, state, lastZxid] of [
      [[BEHIND], false, "closed", 0n],
      [[BEHIND, BEHIND, LEVEL], true, "connected", 0n],
      [[BEHIND, LEVEL], true, "lost", 5n],
      [[`THROTTLEDOP ${BEHIND}`], true, "lost", 5n],
      [[`THROTTLEDOP ${LEVEL}`], true, "lost", 5n],
      [[`NOTREADONLY ${BEHIND}`], true, "lost", 5n],
      [[`NOTREADONLY ${LEVEL}`], false, "lost", 5n],
      [[`NOTREADONLY ${LEVEL}`], true, "connected", 5n],
    ]
  ) {
    it(
      `is ${state} if probes get ${answers}, with renewSession ${renewSession}`,
      scripted(async (talk, zk) => {
        await talk.ends(zk.sync(), "sync / → zxid=5");
        talk.greet = (_, request) => ({ hangsUp: request?.sessionId === 7n });
        // The session is lost after 3 s. Then each server gets one more try, a second apart.
        await talk.play(`! lost; + ${2500 + 1000 * answers.length}`);
        talk.answer = (line, host) => line === "multi check /" ? answers[host] : null;
        await talk.play("+ 2000");
        assert.deepEqual([zk.state, zk.session.lastZxid], [state, lastZxid]);
        talk.answer = state === "lost" ? talk.answer : assert.fail;
        const before = talk.dials.length;
        await talk.play("+ 3000");
        // A lost client makes one try and one probe a second.
        assert.deepEqual([zk.state, talk.dials.length - before], [state, state === "lost" ? 6 : 0]);
      }, { hosts: Object.keys(answers), timeoutMs: 3000, renewSession }),
    );
  }
});

describe("a session that is lost a second time", () => {
  /** The servers turn the session away for `ms`, and answer probes with these zxids. */
  async function lose(talk, zxids, ms) {
    const probes = [];
    talk.greet = (_, request) => ({ hangsUp: request?.sessionId === 7n });
    talk.answer = (_, host) => probes.push(host) && `zxid=${zxids[host]}`;
    await talk.play(`! lost; + ${ms}`);
    const seen = { state: talk.zk.state, probes: new Set(probes).size };
    talk.greet = () => ({});
    await talk.play("+ 1000");
    await talk.ends(talk.zk.sync());
    return seen;
  }
  const twice = (story) =>
    scripted(async (talk, zk) => {
      await talk.ends(zk.sync(), "sync / → zxid=5");
      assert.deepEqual(await lose(talk, { a: 4, b: 5 }, 7000), { state: "lost", probes: 2 });
      await story(talk);
    }, { hosts: ["a", "b"], timeoutMs: 3000 });

  it(
    "gives each server a try again before it probes",
    twice(async (talk) => {
      assert.deepEqual(await lose(talk, { a: 5, b: 5 }, 4000), { state: "lost", probes: 0 });
    }),
  );

  it(
    "has forgotten which server was behind the first time",
    twice(async (talk) => {
      assert.deepEqual(await lose(talk, { a: 5, b: 4 }, 7000), { state: "lost", probes: 2 });
    }),
  );
});

it("a session that a read-only server has opened is not given up for another such one", async () => {
  const talk = new Dialogue({ readOnly: true, renewSession: true, timeoutMs: 3000 });
  talk.greet = () => ({ readOnly: true });
  await talk.ends(talk.zk.sync(), "sync / → zxid=5");
  // Only a probe comes without a zxid.
  talk.greet = (_, request) => ({ readOnly: true, hangsUp: request?.lastZxidSeen === 5n });
  talk.answer = () => "NOTREADONLY zxid=5";
  await talk.play("! lost; + 7000");
  assert.deepEqual([talk.zk.state, talk.zk.session.id], ["lost", 7n]);
});

describe("a client on a read-only server", () => {
  const readOnly = (story) => async () => {
    const talk = new Dialogue({ hosts: [..."abc"], readOnly: true, timeoutMs: 3000 });
    talk.greet = (host) => ({ readOnly: host === "a" });
    await talk.ends(talk.zk.sync(), "sync / → zxid=5");
    assert.equal(talk.links[0].hello.readOnly, true);
    await story(talk, talk.zk);
  };

  it(
    "moves to the first server that has a quorum and is not behind",
    readOnly(async (talk, zk) => {
      talk.answer = (_, host) => ({ a: "NOTREADONLY zxid=5", b: "zxid=4", c: "zxid=5" })[host];
      await talk.play("+ 5000");
      assert.equal(talk.dials.join(), "a 0,a 100,b 300,c 700,c 750");
      assert.deepEqual([zk.server.host, zk.session.isReadOnly], ["c", false]);
    }),
  );

  it(
    "probes ever more slowly, however a probe fails, until it closes",
    readOnly(async (talk, zk) => {
      talk.greet = (host) => ({ a: {}, b: null, c: { timeOut: 0 } })[host];
      await talk.begin("+ 100; multi check / → lost; + 1350; multi check / → lost; + 2950");
      assert.equal(talk.dials.join(), "a 0,a 100,b 300,c 700,a 1500,b 2500,c 3500,a 4500");
      zk.abandon();
      assert.deepEqual([talk.links.at(-1).state, talk.clock.alarm], ["destroyed", null]);
    }),
  );
});
