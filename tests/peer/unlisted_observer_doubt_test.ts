// The table of waits in the manual, row by row: for how long an unlisted observer doubts a leader.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { it } from "node:test";
import { parseMembership } from "../../lib/server/config/config.ts";
import { doubtMsOf } from "../../lib/server/peer/unlisted_observer/doubt.ts";
import { ServerState } from "../../lib/server/zab/election/election.ts";

const membership = parseMembership([1, 2, 3].map((n) => `server.${n}=zk${n}:2888:3888`).join("\n"));
const CONFIG = { membership, tickTimeMs: 2000, initLimitTicks: 10, syncLimitTicks: 3 };
const INIT = 20_000;
const SYNC = 6000;

/** A vote for server 3 in epoch 5. */
const vote = (state: string, more = {}) => ({
  leader: 3n,
  zxid: 0n,
  electionEpoch: 2n,
  peerEpoch: 5n,
  version: 2,
  state: ServerState[state],
  ...more,
});
const earlier = (peerEpoch: bigint) => vote("leading", { peerEpoch, electionEpoch: 1n });

/** By default, a leader of 3.5 or later serves, and both other voters follow it for a second. */
function doubtMs(
  { others = ["following", "following"], forMs = 1000, hasOldEpoch = false, version = 2, ...more },
) {
  const heardOf = (state) => ({ answer: vote(state, { version }), since: 0, until: forMs });
  const claim = { ...heardOf("leading"), hasOldEpoch };
  const heard = new Map(others.map((state, i) => [`zk${i + 1}:3888`, heardOf(state)]));
  return doubtMsOf({
    claim,
    told: membership,
    testimony: "serving",
    heard: heard.set("zk3:3888", claim),
    lastLeader: null,
    seen: { epoch: 5n, zxid: 0x500000000n },
    ...more,
  }, CONFIG);
}

const NO_PORT = { testimony: "unknown" };
const OLD = { told: null };
const OLD_NO_PORT = { ...OLD, ...NO_PORT };

/** The first cell of each row, and its cases: what was heard, and the wait. */
const TABLE = {
  "tells an epoch that the observer knows from before the election": [
    [{ hasOldEpoch: true }, 2 * INIT],
    [{ lastLeader: earlier(5n) }, 2 * INIT],
    [{ lastLeader: earlier(4n) }, 0], // the new epoch
    [{ lastLeader: vote("leading") }, 0], // no election
    [{ lastLeader: earlier(5n), seen: { epoch: 5n, zxid: 0x500000001n } }, 0], // not empty
    [{ ...OLD, hasOldEpoch: true, version: 0 }, 2000], // before 3.4.6, votes tell no epoch
  ],
  "or a follower says that it does not serve": [
    [{ testimony: "notServing" }, INIT],
    [{ testimony: "notServing", lastLeader: earlier(4n) }, INIT],
    [{ testimony: "pending" }, INIT],
    [{ testimony: "serving", others: ["looking", "looking"] }, 0],
  ],
  "is of 3.5 or later, and no client port answers": [
    [{ ...NO_PORT, others: ["following", "looking"] }, 0],
    [{ ...NO_PORT, others: [] }, 1000],
    [{ ...NO_PORT, others: ["looking"] }, INIT],
    [{ ...NO_PORT, others: ["looking", "looking"] }, INIT],
  ],
  "is of 3.4": [[OLD, 2000]],
  "is of 3.4, and no client port answers": [
    [OLD_NO_PORT, 2000 + INIT],
    [{ ...OLD_NO_PORT, lastLeader: vote("leading") }, 2000],
    [{ ...OLD_NO_PORT, lastLeader: earlier(4n), others: ["following"] }, 2000],
    [{ ...OLD_NO_PORT, lastLeader: earlier(3n) }, 2000 + INIT],
    [{ ...OLD_NO_PORT, lastLeader: earlier(4n), others: ["looking"] }, 2000 + INIT],
    [{ ...OLD_NO_PORT, lastLeader: earlier(4n), forMs: 999 }, 2000 + INIT],
  ],
};

for (const [row, cases] of Object.entries(TABLE)) {
  it(`the observer waits as the manual says if the leader ${row}`, () => {
    assert.deepEqual(cases.map(([heard]) => doubtMs(heard)), cases.map(([, ms]) => ms));
  });
}

it("the observer doubts an older epoch than its own for twice syncLimit, unless a quorum is in it", () => {
  const seen = { epoch: 6n, zxid: 0n };
  assert.equal(doubtMs({ seen, others: ["looking"] }), 2 * SYNC);
  assert.equal(doubtMs({ seen, others: ["following"] }), 0);
});

it("each row of the manual's table of waits has its cases", () => {
  const docs = new URL("../../docs/", import.meta.url);
  const manual = readdirSync(docs, { recursive: true }).filter((name) => name.endsWith(".md"))
    .map((name) => readFileSync(new URL(name, docs), "utf8")).join("\n");
  const [, rows] = /^\| the leader \| the observer waits \|\n.*\n((?:\|.*\n)+)/m.exec(manual);
  assert.deepEqual(rows.match(/(?<=^\| ).*?(?= \|)/gm), Object.keys(TABLE));
});
