// What a voter without data concludes from each kind of vote (quorum.md 9.5). Whole ensembles are in
// system/peer/empty_voter_test.ts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  EmptyVoterCheck,
  NO_HISTORY,
  UNKNOWN_HISTORY,
} from "../../lib/server/zab/election/empty_voter_check.ts";
import { ServerState } from "../../lib/server/zab/election/election.ts";
import { UNTRUSTED_ZXID } from "../../lib/server/zab/leader/discovery.ts";

const electorate = {
  sid: 1n,
  voters: new Set([1n, 2n, 3n]),
  weightOf: () => 1n,
  isQuorum: (sids) => sids.size >= 2,
};

/** The check of server 1, after servers 2 and 3 have voted for themselves. */
function after(votes, mayBeginEmpty = true) {
  const check = new EmptyVoterCheck(() => electorate, {
    mayBeginEmpty,
    hadLeader: false,
    kept: NO_HISTORY,
  });
  for (const [at, vote] of votes.entries()) {
    const from = BigInt(2 + at);
    const notification = { state: ServerState.looking, leader: from, electionEpoch: 1n, ...vote };
    check.step({ type: "notified", from, notification, mayBeOld: false });
  }
  return check;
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
    const check = after([EMPTY, EMPTY]);
    assert.deepEqual([check.verdict.floor, check.hasSeenHistory], [NO_HISTORY, false]);
  });

  it("with db.autocreate=false begins empty only beside a voter that was allowed to", () => {
    assert.deepEqual(after([UNTRUSTED, UNTRUSTED], false).verdict.floor, UNKNOWN_HISTORY);
    assert.deepEqual(after([UNTRUSTED, EMPTY], false).verdict.floor, NO_HISTORY);
  });
});

const VOTES = {
  none: EMPTY,
  untrusted: UNTRUSTED,
  zeros: { ...EMPTY, electionEpoch: 0n },
  aside: { zxid: 0n, peerEpoch: -1n },
  negative: { zxid: -2n, peerEpoch: 1n },
  alone: { zxid: 5n, peerEpoch: 0n },
  less: { zxid: 5n, peerEpoch: 1n },
  more: { zxid: 9n, peerEpoch: 1n },
  later: { zxid: 2n, peerEpoch: 2n },
  // Abstentions: of a member with nothing, of members that lack logs, and of 1.4.0.
  nothing: { zxid: ~0n, peerEpoch: ~0n, electionEpoch: -1n },
  bare: { zxid: ~0n, peerEpoch: ~3n, electionEpoch: -1n },
  short: { zxid: ~0x1_0000_0005n, peerEpoch: ~3n, electionEpoch: -1n },
  long: { zxid: ~0x2_0000_0001n, peerEpoch: ~2n, electionEpoch: -1n },
  holed: { zxid: ~0x2_0000_0009n, peerEpoch: ~0n, electionEpoch: -1n },
  hidden: { zxid: -1n, peerEpoch: 0n, electionEpoch: -1n },
  follows: { zxid: 5n, peerEpoch: 1n, state: ServerState.following },
};

/**
 * The check of server 1. `2more` is a vote of server 2 for itself, and `2more3` one for server 3.
 * With `?`, it is the first message of a link. `2absent` cannot be reached.
 */
function told(
  story,
  { count = 3, weightless, quorum = (count + 1) / 2, mayStandAlone, ...options } = {},
) {
  const voters = new Set(Array.from({ length: count }, (_, at) => BigInt(at + 1)));
  const weightOf = (sid) => sid === weightless ? 0n : 1n;
  const check = new EmptyVoterCheck(
    () => ({ sid: 1n, voters, weightOf, isQuorum: (sids) => sids.size >= quorum, mayStandAlone }),
    { mayBeginEmpty: true, hadLeader: false, kept: NO_HISTORY, ...options },
  );
  for (const [, sid, word, leader, old] of story.matchAll(/(\d?)([a-z]+)(\d?)(\??)/g)) {
    const from = BigInt(sid);
    const vote = { state: ServerState.looking, leader: BigInt(leader || sid), electionEpoch: 1n };
    const notification = { ...vote, ...VOTES[word] };
    if (word in VOTES) check.step({ type: "notified", from, notification, mayBeOld: old === "?" });
    else check.step({ type: word, sid: from });
  }
  return check;
}

const LACKS = { kept: { currentEpoch: 3n, lastZxid: 0n } };

function verdictText({ floor, awaited, isForLogs }) {
  if (floor === UNKNOWN_HISTORY && isForLogs) return `waits for the logs of ${awaited}`;
  if (floor === UNKNOWN_HISTORY) return `waits for ${awaited.join() || "an operator"}`;
  if (floor === NO_HISTORY && awaited.length === 0) return "votes for anybody";
  return `demands ${floor.currentEpoch}/${floor.lastZxid} of ${awaited}`;
}

describe("the verdict of an empty voter's check", () => {
  const FORBIDDEN = { mayBeginEmpty: false };
  const ROWS = [
    ["nobody is heard", "", "waits for 2,3"],
    ["a silent voter may have the data", "2none", "waits for 3"],
    ["a voter cannot be reached", "2none 3absent", "waits for 3"],
    ["the silent voter has no weight", "2none", "votes for anybody", { weightless: 3n }],
    ["the best history comes first", "2more 3less", "demands 1/9 of 2"],
    ["the best history comes last", "2less 3more", "demands 1/9 of 3"],
    ["a later epoch has a lower zxid", "2more 3later", "demands 2/2 of 3"],
    ["a voter votes for another one", "2more3 3less", "demands 1/9 of 3"],
    ["a voter takes its vote back", "2more3 3less 2less", "demands 1/5 of 2"],
    ["the only history is gone", "2more 3none 2none", "votes for anybody"],
    ["a vote may be old", "2none 3none?", "waits for 3"],
    ["an old vote shows a history", "2none 3none 3more?", "waits for 3"],
    ["that voter then has none", "2none 3more? 3none", "votes for anybody"],
    ["a voter follows", "2more 3follows", "waits for 3"],
    ["an empty voter has begun to follow", "2none 3none 3follows", "waits for 3"],
    ["a voter stands aside", "2more 3aside", "waits for 3"],
    ["an empty voter then stands aside", "2none 3none 3aside", "waits for 3"],
    ["a vote has a negative zxid", "2more 3negative", "waits for 3"],
    ["a vote is for an unknown server", "2none 3more9", "waits for 3"],
    ["a voter has not begun its first round", "2none 3zeros", "waits for 3"],
    ["a server that is no voter has a history", "2none 3none 9more2", "votes for anybody"],
    ["its own vote comes back", "2none 3none 1more", "votes for anybody"],
    ["no voter trusts its empty disk", "2untrusted 3untrusted", "votes for anybody"],
    ["none may begin empty", "2untrusted 3untrusted", "waits for an operator", FORBIDDEN],
    ["one may begin empty", "2none 3untrusted", "votes for anybody", FORBIDDEN],
    ["an operator allows it", "2none initialized", "votes for anybody", FORBIDDEN],
    ["all abstain with nothing", "2nothing 3nothing", "votes for anybody"],
    ["they may not begin empty", "2nothing 3nothing", "waits for an operator", FORBIDDEN],
    ["an old abstention shows nothing", "2nothing 3nothing 3nothing?", "votes for anybody"],
    ["an old abstention shows data", "2nothing 3nothing 3short?", "waits for 3"],
    ["a member of 1.4.0 hides what it has", "2nothing 3hidden", "waits for 3"],
    ["that member then votes with nothing", "2nothing 3hidden 3none", "votes for anybody"],
    ["a voter abstains with data", "2short 3nothing", "waits for the logs of 2"],
    ["a voter has only its epoch left", "2bare 3more", "waits for the logs of 2"],
    ["a voter has a hole in its history", "2holed 3more", "waits for the logs of 2"],
    ["it lacks logs, and another is not heard", "2short", "waits for 3", LACKS],
    ["it lacks logs alone", "2less 3more", "demands 1/9 of 3", LACKS],
    ["the other's logs have come", "2short 3less 2more", "demands 1/9 of 2", LACKS],
    ["that one has a candidate", "2short 3more 2more3", "demands 1/9 of 3", LACKS],
    ["two of five lack logs", "2long 3less 4less 5more", "demands 1/9 of 5", {
      ...LACKS,
      count: 5,
    }],
    ["an operator allows it, and a voter has data", "2more initialized", "demands 1/9 of 2"],
    ["that voter is gone", "2more 3less 2absent initialized", "demands 1/5 of 3"],
    ["only a vote for a gone voter is left", "2more3 3absent initialized", "votes for anybody"],
    ["only a vote for its own lost data is left", "2more1 initialized", "votes for anybody"],
    [
      "the later zxid has the lower epoch file",
      "2short 3long initialized",
      "demands 2/8589934593 of 3",
    ],
    ["an epoch file is all that a voter has", "2bare 3less initialized", "demands 1/5 of 3"],
    ["the later zxid follows a hole", "2holed 3less initialized", "demands 1/5 of 3"],
  ];
  for (const [when, story, verdict, options] of ROWS) {
    it(`${verdict} if ${when}`, () =>
      assert.equal(verdictText(told(story, options).verdict), verdict));
  }
});

describe("the logs for which a voter that lacks its own waits", () => {
  const FIVE = { count: 5 };
  const ROWS = [
    ["the others have data", "2more 3more", ""],
    ["another voter is empty", "2more 3none", "1"],
    ["another voter lacks logs", "2more 3short", "1,3"],
    ["that voter has data by now", "2more 3none 3more", ""],
    ["an operator has accepted the loss", "2more 3none initialized", ""],
    ["this server is a quorum by itself", "2more 3more", "1", { quorum: 1 }],
    ["it is one by itself, and another is empty", "2none 3more", "1", { quorum: 1 }],
    ["its oracle lets it commit alone", "2more", "1", { count: 2, mayStandAlone: () => true }],
    ["its oracle favours the other", "2more", "", { count: 2, mayStandAlone: () => false }],
    ["two of five are empty", "2more 3more 5more 4none", "", FIVE],
    ["three of five are empty", "3more 5more 4none 2untrusted", "1", FIVE],
    ["one got data before the next was empty", "3more 5more 4none 4more 2none", "", FIVE],
    ["an empty one has only begun to follow", "3more 5more 4none 4follows 2none", "1", FIVE],
    ["an empty one has found the best history", "3more 5more 4none 4more5 2none", "", FIVE],
  ];
  for (const [when, story, sids, options] of ROWS) {
    it(`are those of ${sids || "nobody"} if ${when}`, () => {
      const { awaited, isForLogs } = told(story, { ...LACKS, ...options }).verdict;
      assert.equal(isForLogs ? awaited.join() : "", sids);
    });
  }
});

describe("the voters whose writes may be missing", () => {
  const ROWS = [
    ["the ensemble is new", "2none 3none", ""],
    ["only the epoch files show a leader", "2none 3none", "1,2,3", { hadLeader: true }],
    ["all others have data", "2less 3more", ""],
    ["another voter is empty too", "2more 3none", "1,3"],
    ["a voter is not heard", "3more initialized", "1,2"],
    ["a standalone server has written all", "2alone 3none", ""],
    ["a voter is not heard beside such a server", "2alone initialized", "1,3"],
    ["an operator does without the best voter", "2less 3more 3absent initialized", "1,3"],
    ["the best voter is absent, and still awaited", "2less 3more 3absent", ""],
    ["the best voter is back", "2less 3absent 3more initialized", ""],
    ["only an old vote of it has come", "2less 3more 3absent 3more? initialized", "1,3"],
    ["an operator does without a lesser voter", "2less 3more 2absent initialized", ""],
    ["an operator does without all", "initialized", "1,2,3", { hadLeader: true }],
  ];
  for (const [when, story, sids, options] of ROWS) {
    it(`are ${sids || "none"} if ${when}`, () =>
      assert.equal(told(story, options).missing.join(), sids));
  }
});
