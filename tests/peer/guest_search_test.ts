// When a guest believes a leader. The election ports are scripted: simulated members always tell a
// membership, and those of Java 3.4 do not.

import assert from "node:assert/strict";
import { it } from "node:test";
import { guestConfig } from "../../lib/peer/guest/config.ts";
import { LeaderSearch } from "../../lib/peer/guest/search.ts";
import { Process, SimClock, World } from "../../lib/sim/world.ts";
import { notificationFrame } from "../../lib/wire/election.ts";
import { ServerState } from "../../lib/zab/election/election.ts";

const LIST = [1, 2, 3].map((sid) => `server.${sid}=zk${sid}:2888:3888`);
const GREETING_BYTES = 8;

/** Server 3 leads. Its vote fits both an established epoch 1 and an election after an empty one. */
function stage(membership: string | null) {
  const world = new World(1);
  const proc = new Process(world, "guest");
  const vote = { leader: 3n, zxid: 0n, electionEpoch: 1n, peerEpoch: 1n, config: membership };
  const silent = new Set(["zk1"]);
  const warnings: string[] = [];
  const answerOf = (host) => {
    const state = host === "zk3" ? ServerState.leading : ServerState.following;
    return notificationFrame({ ...vote, state, version: membership ? 2 : 1 }, membership ? 44 : 40);
  };
  const dial = ({ host }, _within, done) => {
    let reader;
    const write = ({ length }) => {
      if (length === GREETING_BYTES || silent.has(host)) return;
      proc.after(1, () => reader.bytes(answerOf(host)));
    };
    proc.after(1, () => done({ write, attach: (given) => reader = given, destroy() {} }));
    return { close() {} };
  };
  const network = { dial, listen: () => assert.fail("a guest does not listen") };
  const random = world.random("guest");
  const config = guestConfig({ members: LIST, dataDir: "/data", isKept: false, random });
  const search = new LeaderSearch(config, {
    network,
    newClock: () => new SimClock(proc, { offset: 0 }),
    note: (_level, _area, text) => void warnings.push(text),
  }, network);
  const assertFoundAfter = (leastMs, seen = { epoch: 0n, zxid: 0n }) => {
    const began = world.now;
    let isFound = false;
    search.find(seen, () => isFound = true);
    assert.ok(world.runFor(leastMs * 1.25 + 100, () => isFound), "the leader is found");
    assert.ok(world.now - began >= leastMs, `found after ${world.now - began} ms`);
  };
  return { world, vote, silent, warnings, assertFoundAfter };
}

it("a guest believes a leader of 3.4 that a majority has followed for a while", () => {
  const { warnings, assertFoundAfter } = stage(null);
  assertFoundAfter(2000);
  assert.deepEqual(warnings, []);
});

for (const ms of [0, 500]) {
  it(`a guest outwaits a leader of 3.4 whose follower is silent after ${ms} ms`, () => {
    const { world, silent, warnings, assertFoundAfter } = stage(null);
    world.after(ms, () => silent.add("zk2"));
    assertFoundAfter(22_000);
    assert.match(warnings.join("\n"), /server 3 .* may have no quorum yet: waiting up to 22 s/);
  });
}

for (const zxid of [0n, 0x100000000n]) {
  it(`a guest at zxid ${zxid} waits for a new epoch after an election that it has missed`, () => {
    const { world, vote, assertFoundAfter } = stage(LIST.join("\n"));
    assertFoundAfter(0);
    assertFoundAfter(0, { epoch: 1n, zxid });
    vote.electionEpoch = 2n;
    world.after(10_000, () => vote.peerEpoch = 2n);
    assertFoundAfter(10_000, { epoch: 1n, zxid });
  });
}

it("a guest does not wait for an ensemble that was made anew and lacks its txns", () => {
  const { vote, assertFoundAfter } = stage(LIST.join("\n"));
  assertFoundAfter(0);
  vote.electionEpoch = 2n;
  assertFoundAfter(0, { epoch: 1n, zxid: 0x100000001n });
});
