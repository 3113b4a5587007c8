// A client that arrives during a hold waits for the next role (quorum.md 7.12). These clients only
// send bytes, so no library hides a refusal by trying again.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import {
  GREETING_MAX,
  greetingWith,
  Lobby,
  WAITING_MAX,
} from "../../lib/server/peer/links/lobby.ts";
import { FakeLink } from "../support/fakes/link.ts";
import { held, TIMEOUT_MS } from "./held_clients.ts";
import { arrive, connectRequest, outcomes } from "./arrival_story.ts";

/** The leader dies, and the next election lasts until the returned function is called. */
async function longElection(sim) {
  const [node, other] = sim.others;
  other.pause();
  sim.leader.crash();
  await sim.until(() => node.peer.server === null);
  return async () => {
    other.resume();
    await sim.allServe();
    await sim.sleep(100);
  };
}

describe("a client that arrives during an election", () => {
  it(
    "keeps its session if the dead leader was asked about it",
    held(async (sim) => {
      const first = await arrive(sim, sim.leader);
      await sim.sleep(100);
      sim.leader.pause();
      const moved = await arrive(sim, sim.others[0], connectRequest(TIMEOUT_MS, first.session));
      await sim.sleep(100);
      await (await longElection(sim))();
      assert.deepEqual([outcomes([moved]), moved.session], [["served"], first.session]);
    }),
  );

  for (const [size, outcome] of [[GREETING_MAX, "served"], [GREETING_MAX + 1, "closed"]]) {
    it(
      `is ${outcome} if it has sent ${size} bytes before the leader's death was known`,
      held(async (sim) => {
        const first = await arrive(sim, sim.leader);
        await sim.sleep(100);
        sim.leader.pause();
        const bytes = Buffer.alloc(size);
        bytes.set(connectRequest(TIMEOUT_MS, first.session));
        bytes.writeInt32BE(size, 49); // a request that is not complete yet
        const moved = await arrive(sim, sim.others[0], bytes);
        await sim.sleep(100);
        await (await longElection(sim))();
        assert.deepEqual(outcomes([moved]), [outcome]);
      }),
    );
  }

  it(
    "is served if it says nothing until the election is over",
    held(async (sim) => {
      const elect = await longElection(sim);
      const client = await arrive(sim, sim.others[0], new Uint8Array(0));
      await elect();
      client.link.write(connectRequest());
      await sim.sleep(100);
      assert.deepEqual(outcomes([client]), ["served"]);
    }),
  );

  it(
    "shares maxClientCnxns with the kept clients, and keeps no four-letter word waiting",
    held(async (sim) => {
      const [node] = sim.others;
      const clients = [await arrive(sim, node)];
      await sim.sleep(100);
      const elect = await longElection(sim);
      for (const host of ["10.0.2.1", "10.0.2.1", "10.0.2.2"]) {
        clients.push(await arrive(sim, node, connectRequest(), host));
        await sim.sleep(5);
      }
      const probe = await arrive(sim, node, new TextEncoder().encode("srvr"));
      await sim.sleep(10);
      assert.match(probe.got.toString(), /not currently serving/);
      assert.deepEqual(outcomes(clients), ["served", "waits", "closed", "waits"]);
      await elect();
      assert.deepEqual(outcomes(clients), ["served", "served", "closed", "served"]);
    }, { settings: { maxClientCnxns: "2" } }),
  );
});

describe("a client that arrives without a leader is closed", () => {
  const AT_ONCE = {
    "with maxClientHoldTime=0": [connectRequest(), { settings: { maxClientHoldTime: "0" } }],
    "if it sends too much": [Buffer.concat([connectRequest(), Buffer.alloc(GREETING_MAX)])],
    "if it speaks another protocol": [new TextEncoder().encode("GET / HTTP/1.1\r\n")],
    "if its request is too short": [Uint8Array.of(0, 0, 0, 2, 0, 0)],
  };
  for (const [name, [bytes, options]] of Object.entries(AT_ONCE)) {
    it(
      `at once ${name}`,
      held(async (sim) => {
        await longElection(sim);
        const client = await arrive(sim, sim.others[0], bytes);
        await sim.sleep(10);
        assert.deepEqual(outcomes([client]), ["closed"]);
      }, options),
    );
  }

  it(
    "at once by a member that has not served since its start",
    held(async (sim) => {
      for (const node of sim.cluster.nodes) node.crash();
      sim.leader.start();
      await sim.sleep(10);
      const client = await arrive(sim, sim.leader);
      await sim.sleep(10);
      assert.deepEqual(outcomes([client]), ["closed"]);
    }),
  );

  it(
    "as soon as the member hears that the others still have their leader",
    held(async (sim) => {
      const [node] = sim.others;
      const rejoin = sim.isolate(node);
      await sim.until(() => node.peer.server === null);
      const client = await arrive(sim, node);
      await sim.sleep(50);
      assert.deepEqual(outcomes([client]), ["waits"]);
      rejoin();
      await sim.until(() => client.closedAt !== null, 1500);
    }),
  );

  it(
    "when the member stops",
    held(async (sim) => {
      await longElection(sim);
      const [node] = sim.others;
      const client = await arrive(sim, node);
      await sim.sleep(10);
      node.proc.run(() => node.peer.stop(() => {}));
      await sim.until(() => client.closedAt !== null, 10);
    }),
  );
});

describe("the lobby", () => {
  it("closes the client beyond its limit, and still answers a four-letter word", () => {
    const clock = { now: () => ({ mono: 0, wall: 0 }), wakeAt: () => {} };
    const rules = { takesArrivals: true, waitsUntil: () => 1000, hasRoom: () => true };
    const options = { idleMs: 1000, rules, hasServer: () => false, word: () => "imok" };
    const lobby = new Lobby(clock, options);
    const enter = (greeting) => {
      const link = new FakeLink();
      lobby.enter({ link, acceptedAt: 0, greeting });
      return link;
    };
    const links = Array.from({ length: WAITING_MAX + 1 }, () => enter(connectRequest()));
    assert.deepEqual(links.slice(-2).map(({ state }) => state), ["open", "ended"]);
    assert.equal(enter(new TextEncoder().encode("ruok")).written, "imok");
    assert.equal(lobby.takeAll().length, WAITING_MAX);
  });

  it("keeps at most one byte more of a link than its limit, however the bytes arrive", () => {
    const sent = Uint8Array.from({ length: 3 * GREETING_MAX }, (_, i) => i % 251);
    for (const size of [49, GREETING_MAX, GREETING_MAX + 1, sent.length]) {
      let kept = new Uint8Array(0);
      for (let at = 0; at < sent.length; at += size) {
        kept = greetingWith(kept, sent.subarray(at, at + size));
      }
      assert.deepEqual(kept, sent.subarray(0, GREETING_MAX + 1), `chunks of ${size}`);
    }
  });
});
