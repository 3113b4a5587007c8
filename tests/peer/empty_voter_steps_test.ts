// What a member without data tells and looks for (quorum.md 9.5), without an election.
// system/peer/empty_voter_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { EmptyVoter } from "../../lib/server/peer/empty_voter.ts";
import { NO_HISTORY, UNKNOWN_HISTORY } from "../../lib/server/zab/election/empty_voter_check.ts";
import { ServerState } from "../../lib/server/zab/election/election.ts";
import { ManualClock } from "../support/data/store_kit.ts";

const voteOf = (zxid) => ({ zxid, peerEpoch: zxid > 0n ? 1n : 0n });

/** Server 1 of three. `zxids` are the histories of the servers 2 and 3, as far as they are heard. */
class Member {
  clock = new ManualClock();
  notes = [];
  floors = [];
  rounds = 0;
  /** The looks for the file `initialize` that the disk has not answered. */
  looks = [];

  constructor(
    zxids,
    { accepted = 0n, current = 0n, lastZxid = 0n, dbAutocreate = true, files, ...state } = {},
  ) {
    Object.assign(this, { isVoter: true, abstains: true }, state);
    const ports = {
      newClock: () => this.clock,
      note: (level, area, text, facts) => this.notes.push({ level, area, text, ...facts }),
      emptiness: { lookForInitialize: (done) => this.looks.push(done), ...files },
    };
    const electorate = { sid: 1n, voters: new Set([1n, 2n, 3n]), weightOf: () => 1n };
    this.voter = new EmptyVoter(
      ports,
      { dbAutocreate, dataDir: "/data" },
      { accepted, current, lastZxid },
      {
        electorate: () => ({ ...electorate, isVoter: this.isVoter, isQuorum: (s) => s.size >= 2 }),
        abstains: () => this.abstains,
        floorChanged: (floor) => this.floors.push(floor),
        readsLateFiles: () => false,
        epochChanged: () => this.rounds++,
      },
    );
    zxids.forEach((zxid, at) => this.hear(BigInt(2 + at), zxid));
  }

  hear(from, zxid) {
    const vote = { state: ServerState.looking, leader: from, electionEpoch: 1n, ...voteOf(zxid) };
    this.voter.step({ type: "notified", from, notification: vote, mayBeOld: false });
  }

  /** Lets a second pass, and returns the members that new log lines name. */
  second() {
    this.clock.run();
    return this.notes.splice(0).map(({ text }) => /hears members? (.*)/.exec(text)[1]).join();
  }
}

describe("an empty member", () => {
  const WAITS = [
    ["waits for a voter that is not heard", [9n], {}, [3n], false],
    ["waits for the voter with the best history", [9n, 5n], {}, [2n], false],
    ["does not wait once it has a candidate", [9n, 5n], { abstains: false }, null, false],
    ["votes for anybody at a first start", [0n, 0n], {}, null, true],
    ["votes for nobody as an observer", [0n, 0n], { isVoter: false }, null, false],
  ];
  for (const [claim, zxids, options, sids, votesForAnybody] of WAITS) {
    it(claim, () => {
      const { voter } = new Member(zxids, options);
      const wait = sids && { state: "waits", sids };
      assert.deepEqual([voter.wait, voter.votesForAnybody], [wait, votesForAnybody]);
    });
  }

  it("waits for an operator if nobody has data, and db.autocreate=false", () => {
    const waits = [false, true].map((dbAutocreate) => new Member([-1n, -1n], { dbAutocreate }));
    assert.deepEqual(waits.map(({ voter }) => voter.wait), [{ state: "waits", sids: [] }, null]);
  });

  it("tells the election when its floor falls or rises, and only then", () => {
    const member = new Member([5n]);
    assert.deepEqual([member.floors, member.voter.floor], [[], UNKNOWN_HISTORY]);
    for (const zxid of [0n, 4n, 9n, 9n]) member.hear(3n, zxid);
    assert.deepEqual(member.floors.map(({ lastZxid }) => lastZxid), [5n, 9n]);
  });

  const BACKS = [
    ["backs no leader before all voters are heard", [5n], 9n, false],
    ["backs no leader below its floor", [5n, 9n], 8n, false],
    ["backs a leader at its floor", [5n, 9n], 9n, true],
    ["backs any leader at a first start", [0n, 0n], -1n, true],
  ];
  for (const [claim, zxids, zxid, backs] of BACKS) {
    it(claim, () => assert.equal(new Member(zxids).voter.backs(voteOf(zxid)), backs));
  }
});

describe("an empty member that has found a leader", () => {
  const OLD = { accepted: 3n, current: 2n };
  const ROWS = [
    ["is silent if all others have data", [9n, 9n], OLD, 9n, null],
    ["is silent in a new ensemble", [0n, 0n], {}, 0n, null],
    ["is silent if it waits for its logs, and only copies that leader", [9n, 0n], OLD, 9n, null],
    ["warns if a quorum was empty, and it may be new", [9n, 0n], {}, 9n, [1n, 3n]],
    ["warns if it has only promised an epoch", [0n, 0n], { accepted: 1n }, 0n, [1n, 2n, 3n]],
    ["is silent if it only copies that leader", [9n], {}, 9n, null],
  ];
  for (const [claim, zxids, epochs, zxid, doubted] of ROWS) {
    it(claim, () => {
      const { voter, notes } = new Member(zxids, epochs);
      const doubt = voter.warnOfMissingWrites(voteOf(zxid));
      assert.deepEqual(doubt, doubted && { state: "voted", sids: doubted });
      const advice = doubted && [/not new/];
      assert.equal(notes.length, advice?.length ?? 0);
      for (const { level, area, hint } of notes) {
        assert.deepEqual([level, area, advice[0].test(hint)], ["warn", "election", true]);
      }
    });
  }
});

describe("a member that lacks logs", () => {
  const LACKS = { files: { lacksLogs: true } };
  const ROWS = [
    ["its epoch and zxid", { ...LACKS, current: 5n, lastZxid: 0x3_0000_0001n }, 5n, 3n],
    ["the epoch 1 if it was standalone, and has no txn left", LACKS, 1n, 0n],
    [
      "no epoch if its history has a hole",
      { files: { lacksLogs: true, hasHole: true }, current: 5n, lastZxid: 0x5_0000_0001n },
      0n,
      0n,
    ],
  ];
  for (const [what, options, told, standing] of ROWS) {
    it(`tells ${what}, and stands with the epoch ${standing} when an operator allows it`, () => {
      const member = new Member([0n, 0n], options);
      const { voter } = member;
      assert.deepEqual(voter.terms.kept, { currentEpoch: told, lastZxid: options.lastZxid ?? 0n });
      assert.deepEqual([voter.wait, voter.epoch], [{ state: "logs", sids: [1n] }, 0n]);
      member.second();
      member.looks[0](true);
      assert.deepEqual([voter.epoch, member.rounds], [standing, Number(standing > 0n)]);
    });
  }

  it("does not say that it has no data", () => {
    const member = new Member([], { ...LACKS, current: 1n, lastZxid: 0x1_0000_0001n });
    for (const _ of [1, 2]) member.clock.run();
    assert.match(member.notes[0].text, /^this server lacks transaction logs, and does not vote /);
  });

  it("with the file initialize demands the data of a voter until that falls silent", () => {
    const member = new Member([9n], LACKS);
    member.second();
    member.looks[0](true);
    const floors = [1, 2, 3, 4, 5].map(() => (member.clock.run(), member.voter.floor.lastZxid));
    assert.deepEqual(floors, [9n, 9n, 9n, 9n, 0n]);
  });
});

describe("each second, an empty member", () => {
  it("tells of a wait that two looks in a row have found, and only once", () => {
    const member = new Member([]);
    assert.deepEqual([1, 2, 3].map(() => member.second()), ["", "2, 3", ""]);
    member.hear(2n, 9n);
    assert.deepEqual([1, 2, 3].map(() => member.second()), ["", "3", ""]);
    assert.equal(member.clock.mono, 6000);
  });

  it("does not tell of a wait that was interrupted", () => {
    const member = new Member([]);
    const lines = [true, false, false, true, true].map((abstains) => {
      member.abstains = abstains;
      return member.second();
    });
    assert.deepEqual(lines, ["", "", "", "", "2, 3"]);
  });

  it("looks for the file initialize while it waits, one look at a time", () => {
    const member = new Member([], { abstains: false });
    member.second();
    assert.equal(member.looks.length, 0);
    member.abstains = true;
    for (const _ of [1, 2]) member.second();
    assert.equal(member.looks.length, 1);
    member.looks[0](false);
    assert.deepEqual([member.looks.length, member.floors], [2, []]);
  });

  const FOUND = [
    ["votes for anybody when it finds that file", () => {}, ["info election"], [NO_HISTORY]],
    ["ignores that file after its stop", (member) => member.voter.stop(), [], []],
    ["ignores that file after a first start", (member) => member.hear(3n, 0n), [], [NO_HISTORY]],
  ];
  for (const [claim, meanwhile, lines, floors] of FOUND) {
    it(claim, () => {
      const member = new Member([0n]);
      member.second();
      meanwhile(member);
      member.looks[0](true);
      assert.deepEqual(member.notes.map(({ level, area }) => `${level} ${area}`), lines);
      assert.deepEqual(member.floors, floors);
    });
  }
});

it("an empty member that has stopped has no alarm, and hears no vote", () => {
  const member = new Member([9n]);
  member.voter.stop();
  member.hear(3n, 9n);
  assert.deepEqual([member.clock.alarm, member.floors], [null, []]);
});
