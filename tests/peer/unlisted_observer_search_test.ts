// When an unlisted observer believes a leader. The election ports are scripted: simulated members
// always tell a membership, and those of Java 3.4 do not.

import assert from "node:assert/strict";
import { it } from "node:test";
import { unlistedObserverConfig } from "../../lib/server/peer/unlisted_observer/config.ts";
import { LeaderSearch } from "../../lib/server/peer/unlisted_observer/search.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { notificationFrame } from "../../lib/codec/wire/election.ts";
import { ServerState } from "../../lib/server/zab/election/election.ts";

const LIST = [1, 2, 3].map((sid) => `server.${sid}=zk${sid}:2888:3888`);
const WITH_PORTS = LIST.map((line) => `${line};2181`);
const NOT_SERVING = "This ZooKeeper instance is not currently serving requests\n";
const GREETING_BYTES = 8;
const ANY_LEADER = { after: null, hurryMs: 0, heard() {} };

/** Server 3 leads. Its vote fits both an established epoch 1 and an election after an empty one. */
function stage(membership: string | null, members = LIST) {
  const world = new World(1);
  const proc = new Process(world, "unlisted");
  const vote = { leader: 3n, zxid: 0n, electionEpoch: 1n, peerEpoch: 1n, config: membership };
  const silent = new Set(["zk1"]);
  const looking = new Set<string>();
  /** What a member tells differently from `vote`. */
  const own = new Map();
  const warnings: string[] = [];
  const answerOf = (host) => {
    const state =
      ServerState[host === "zk3" ? "leading" : looking.has(host) ? "looking" : "following"];
    const answer = { ...vote, ...own.get(host), state, version: membership ? 2 : 1 };
    return notificationFrame(answer, membership ? 44 : 40);
  };
  const srvr = new Map<string, string>();
  const dial = ({ host, port }, _within, done) => {
    let reader;
    const write = ({ length }) => {
      if (port === 2181) {
        if (!srvr.has(host)) return;
        proc.after(1, () => reader.bytes(new TextEncoder().encode(srvr.get(host))));
        return void proc.after(2, () => reader.closed(null));
      }
      if (length === GREETING_BYTES || silent.has(host)) return;
      proc.after(1, () => reader.bytes(answerOf(host)));
    };
    proc.after(1, () => done({ write, attach: (given) => reader = given, destroy() {} }));
    return { close() {} };
  };
  const network = { dial, listen: () => assert.fail("an unlisted observer does not listen") };
  const random = world.random("guest");
  const config = unlistedObserverConfig({ members, dataDir: "/data", isKept: false, random });
  const search = new LeaderSearch(config, {
    network,
    newClock: () => new SimClock(proc, { offset: 0 }),
    note: (_level, _area, text) => void warnings.push(text),
  }, network);
  const assertFoundAfter = (leastMs, seen = { epoch: 0n, zxid: 0n }) => {
    const began = world.now;
    let isFound = false;
    search.find({ ...ANY_LEADER, seen, found: () => isFound = true });
    assert.ok(world.runFor(leastMs * 1.25 + 100, () => isFound), "the leader is found");
    assert.ok(world.now - began >= leastMs, `found after ${world.now - began} ms`);
  };
  return { world, search, srvr, vote, own, silent, looking, warnings, assertFoundAfter };
}

it("a starting observer outwaits a leader of 3.4 without a client port, and says so", () => {
  const { warnings, assertFoundAfter } = stage(null);
  assertFoundAfter(22_000);
  assert.match(warnings.join("\n"), /waiting up to 22 s; with 3.4, name client ports/);
});

it("the observer does not lack a leader while it waits for one that it has found", () => {
  const { world, search } = stage(null);
  search.find({ ...ANY_LEADER, seen: { epoch: 0n, zxid: 0n }, found() {} });
  assert.ok(search.lacksLeader);
  world.runFor(15_000, () => false);
  assert.deepEqual([search.isSearching, search.lacksLeader], [true, false]);
});

for (const [release, told] of [["3.4", null], ["3.5", LIST.join("\n")]]) {
  for (const [host, mode] of [["zk3", "leader"], ["zk2", "follower"]]) {
    it(`a starting observer waits until a ${mode} of ${release} serves`, () => {
      const { world, srvr, assertFoundAfter } = stage(told, WITH_PORTS);
      srvr.set("zk2", NOT_SERVING).set("zk3", NOT_SERVING);
      world.after(10_000, () => srvr.set(host, `Mode: ${mode}\n`));
      assertFoundAfter(10_000);
    });
  }
}

it("the observer takes no proof from a standalone server or from a member without a vote", () => {
  const { srvr, assertFoundAfter } = stage(null, WITH_PORTS);
  srvr.set("zk1", "Mode: leader\n").set("zk3", "Mode: standalone\n");
  assertFoundAfter(22_000);
});

it("the observer joins a current leader at once, or after a second if srvr is not answered", () => {
  const { srvr, assertFoundAfter } = stage(WITH_PORTS.join("\n"));
  assertFoundAfter(1000);
  srvr.set("zk3", "Mode: leader\n");
  assertFoundAfter(0);
});

it("the observer waits while the voters do not follow a leader whose vote looks established", () => {
  const { world, silent, looking, assertFoundAfter } = stage(LIST.join("\n"));
  silent.clear();
  looking.add("zk1").add("zk2");
  world.after(10_000, () => looking.delete("zk1"));
  assertFoundAfter(10_000);
});

it("the observer that reaches only the leader waits a second for its followers", () => {
  const { silent, assertFoundAfter } = stage(LIST.join("\n"));
  silent.add("zk2");
  assertFoundAfter(1000);
});

it("the observer does not trust a leader's silent voters while another follows in a later epoch", () => {
  const { own, assertFoundAfter } = stage(LIST.join("\n"));
  own.set("zk2", { leader: 1n, peerEpoch: 2n });
  assertFoundAfter(20_000);
});

it("the observer does not trust a leader's silent voter while the other one looks", () => {
  const { looking, assertFoundAfter } = stage(LIST.join("\n"));
  looking.add("zk2");
  assertFoundAfter(20_000);
});

it("a running observer believes the next leader of 3.4 that a majority has followed for a while", () => {
  const { vote, warnings, assertFoundAfter } = stage(null);
  assertFoundAfter(22_000);
  warnings.length = 0;
  vote.peerEpoch = 2n;
  assertFoundAfter(2000);
  assert.deepEqual(warnings, []);
  vote.peerEpoch = 4n;
  assertFoundAfter(22_000);
});

for (const ms of [0, 500]) {
  it(`the observer outwaits a leader of 3.4 whose follower is silent after ${ms} ms`, () => {
    const { world, silent, warnings, assertFoundAfter } = stage(null);
    assertFoundAfter(22_000);
    world.after(ms, () => silent.add("zk2"));
    assertFoundAfter(22_000);
    assert.match(warnings.join("\n"), /server 3 .* may have no quorum yet: waiting up to 22 s/);
  });
}

for (const zxid of [0n, 0x100000000n]) {
  it(`the observer at zxid ${zxid} waits for a new epoch after an election that it has missed`, () => {
    const { world, vote, assertFoundAfter } = stage(LIST.join("\n"));
    assertFoundAfter(0);
    assertFoundAfter(0, { epoch: 1n, zxid });
    vote.electionEpoch = 2n;
    world.after(10_000, () => vote.peerEpoch = 2n);
    assertFoundAfter(10_000, { epoch: 1n, zxid });
  });
}

it("the observer does not wait for an ensemble that was made anew and lacks its txns", () => {
  const { vote, assertFoundAfter } = stage(LIST.join("\n"));
  assertFoundAfter(0);
  vote.electionEpoch = 2n;
  assertFoundAfter(0, { epoch: 1n, zxid: 0x100000001n });
});
