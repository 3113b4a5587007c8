// What a voter without data concludes from each kind of vote (quorum.md 9.5). Whole ensembles are in
// peer/empty_voter_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Census, NO_HISTORY, UNKNOWN_HISTORY } from "../../lib/zab/election/census.ts";
import { ServerState } from "../../lib/zab/election/election.ts";
import { UNTRUSTED_ZXID } from "../../lib/zab/leader/discovery.ts";

const electorate = {
  sid: 1n,
  voters: new Set([1n, 2n, 3n]),
  weightOf: () => 1n,
  isQuorum: (sids) => sids.size >= 2,
};

/** The census of server 1, after servers 2 and 3 have voted for themselves. */
function after(votes, mayBeginEmpty = true) {
  const census = new Census(() => electorate, { mayBeginEmpty, hadLeader: false });
  for (const [at, vote] of votes.entries()) {
    const from = BigInt(2 + at);
    const notification = { state: ServerState.looking, leader: from, electionEpoch: 1n, ...vote };
    census.step({ type: "notified", from, notification, mayBeOld: false });
  }
  return census;
}

const EMPTY = { zxid: 0n, peerEpoch: 0n };
/** A Java server with db.autocreate=false that has no data. */
const UNTRUSTED = { zxid: UNTRUSTED_ZXID, peerEpoch: 0n };

describe("a voter without data", () => {
  const histories = [
    ["writes", { zxid: 0x2_0000_0005n, peerEpoch: 2n }],
    ["writes of a standalone server, which have epoch 0", { zxid: 5n, peerEpoch: 0n }],
    ["an epoch without writes", { zxid: 0n, peerEpoch: 1n }],
  ];
  for (const [what, vote] of histories) {
    it(`waits for all voters if one has ${what}, and then demands that history`, () => {
      assert.deepEqual(after([vote]).verdict, { floor: UNKNOWN_HISTORY, awaited: [3n] });
      assert.deepEqual(after([vote, EMPTY]).verdict, {
        floor: { currentEpoch: vote.peerEpoch, lastZxid: vote.zxid },
        awaited: [2n],
      });
    });
  }

  it("votes for anybody if all others have nothing", () => {
    const census = after([EMPTY, EMPTY]);
    assert.deepEqual([census.verdict.floor, census.hasSeenHistory], [NO_HISTORY, false]);
  });

  it("with db.autocreate=false begins empty only beside a voter that was allowed to", () => {
    assert.deepEqual(after([UNTRUSTED, UNTRUSTED], false).verdict.floor, UNKNOWN_HISTORY);
    assert.deepEqual(after([UNTRUSTED, EMPTY], false).verdict.floor, NO_HISTORY);
  });
});
