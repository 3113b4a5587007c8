// Whom a learner asks about its silent leader, and which answers make it leave (quorum.md 7.14).
// system/peer/silent_leader_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { NOBODY, ServerState } from "../../lib/server/zab/election/election.ts";
import { Silence } from "../../lib/server/zab/election/silence.ts";
import { at } from "../support/fakes/zab.ts";

const SYNCED = { epoch: 5n };

/** A learner whose leader 3 is silent from the time 0 on. */
class Watch {
  /** Each effect, with its time. */
  effects = [];
  #events = [];

  constructor({ sid = 1n, link = SYNCED, tickMs = 2000 } = {}) {
    const voters = new Set([1n, 2n, 3n]);
    const isQuorum = (sids) => [...sids].filter((one) => voters.has(one)).length >= 2;
    this.link = { silentSince: 0, ...link };
    this.silence = new Silence(
      { leader: 3n, tickMs },
      this.link,
      () => ({ sid, voters, isVoter: voters.has(sid), isQuorum, isLed: isQuorum }),
      at(0),
    );
  }

  hears(time, from, notification) {
    this.#events.push({ time, event: { type: "notified", from, notification } });
    return this;
  }

  /** Its process does not run from now until that time. */
  wakes(time) {
    this.#step({ type: "time" }, time);
    return this;
  }

  until(end) {
    while (this.leftAt === null) {
      const [next] = this.#events.sort((a, b) => a.time - b.time);
      const time = Math.min(next?.time ?? Infinity, this.silence.deadline);
      if (time > end) break;
      this.#step(time === next?.time ? this.#events.shift().event : { type: "time" }, time);
    }
    return this;
  }

  #step(event, time) {
    for (const effect of this.silence.step(event, at(time))) {
      this.effects.push({ time, ...effect });
    }
  }

  of = (type) => this.effects.filter((effect) => effect.type === type);

  get questions() {
    return this.of("ask").map(({ time, to }) => [time, to]);
  }

  get leftAt() {
    return this.of("leave")[0]?.time ?? null;
  }
}

const question = (peerEpoch = 5n, leader = 3n) => (
  { state: ServerState.looking, leader, zxid: NOBODY, electionEpoch: NOBODY, peerEpoch }
);
const vote = (state, leader, peerEpoch = 5n) => (
  { state: ServerState[state], leader, zxid: 7n, electionEpoch: 2n, peerEpoch }
);

describe("about a silent leader", () => {
  it("a follower asks the other voters after 3 s, and then once a second", () => {
    assert.deepEqual(new Watch().until(4500).questions, [[3000, [2n, 3n]], [4000, [2n, 3n]]]);
  });

  it("an observer asks all voters", () => {
    assert.deepEqual(new Watch({ sid: 4n }).until(3500).questions, [[3000, [1n, 2n, 3n]]]);
  });

  it("a learner waits a tick, if that is longer", () => {
    assert.deepEqual(new Watch({ tickMs: 5000 }).until(5500).questions, [[5000, [2n, 3n]]]);
  });

  it("a learner that is not synced does not ask that leader, which might give up", () => {
    assert.deepEqual(new Watch({ link: { epoch: null } }).until(3500).questions, [[3000, [2n]]]);
  });

  it("a learner withdraws its question when the leader is heard, and counts anew", () => {
    const watch = new Watch().until(3100);
    watch.link.silentSince = 3250;
    watch.until(6500);
    assert.deepEqual(watch.of("withdraw").map(({ time }) => time), [3250]);
    assert.deepEqual(watch.questions.map(([time]) => time), [3000, 6250]);
  });

  it("the count begins again after a stall of more than half a second", () => {
    const firstAfter = (time) => new Watch().wakes(time).until(9000).questions[0][0];
    assert.deepEqual([firstAfter(250 + 500), firstAfter(250 + 501)], [3000, 751 + 3000]);
  });

  it("a learner that works on its own disk does not count the silence", () => {
    assert.deepEqual(new Watch({ link: { ...SYNCED, silentSince: null } }).until(9000).effects, []);
  });
});

describe("a voter does not leave its silent leader", () => {
  it("when the other voter asks too, also with the epoch that 1.3.0 names", () => {
    for (const other of [question(NOBODY), question(5n)]) {
      assert.equal(new Watch().hears(3100, 2n, other).until(9000).leftAt, null);
    }
  });

  it("when the other voter looks for a leader", () => {
    const looks = vote("looking", 2n);
    assert.equal(
      new Watch().hears(3100, 2n, looks).hears(4100, 2n, looks).until(9000).leftAt,
      null,
    );
  });
});

describe("a message about a newer leader does not count", () => {
  const [FOLLOWS, LEADS] = [vote("following", 2n, 6n), vote("leading", 2n, 6n)];
  const leftAt = (watch) => watch.hears(3000, 2n, LEADS).until(9000).leftAt;

  it("from an observer, or with the learner's own sid", () => {
    const from = (sid) => leftAt(new Watch().hears(2900, sid, FOLLOWS));
    assert.deepEqual([4n, 1n, 3n].map(from), [null, null, 3000]);
  });

  it("when it is 2.5 s old", () => {
    const heardAt = (time) => leftAt(new Watch().hears(time, 3n, FOLLOWS));
    assert.deepEqual([heardAt(500), heardAt(501)], [null, 3000]);
  });

  it("when the voter has said something else since", () => {
    assert.equal(leftAt(new Watch().hears(2800, 3n, FOLLOWS).hears(2900, 3n, question())), null);
  });
});

describe("an observer leaves its silent leader", () => {
  const leftAt = (first, second, link = SYNCED) =>
    new Watch({ sid: 4n, link }).hears(3100, 1n, first).hears(3200, 2n, second).until(9000).leftAt;
  const under = (
    leader,
    epoch,
  ) => [vote("following", leader, epoch), vote("leading", leader, epoch)];

  it("when a quorum has another leader, of this epoch or a later one", () => {
    assert.deepEqual([leftAt(...under(2n, 5n)), leftAt(...under(2n, 6n))], [3200, 3200]);
  });

  it("not for a leader of an earlier epoch, unless it is not synced", () => {
    assert.equal(leftAt(...under(2n, 4n)), null);
    assert.equal(leftAt(...under(2n, 4n), { epoch: null }), 3200);
  });

  it("behind an observer master only for a later epoch, because its vote may be outdated", () => {
    const link = { epoch: 5n, isRelayed: true };
    assert.deepEqual([5n, 6n].map((epoch) => leftAt(...under(2n, epoch), link)), [null, 3200]);
  });

  it("not unless that leader says itself that it leads", () => {
    assert.equal(leftAt(vote("following", 2n, 6n), vote("following", 2n, 6n)), null);
  });

  it("not for a leader that no quorum follows", () => {
    assert.equal(leftAt(vote("following", 3n), vote("leading", 2n, 6n)), null);
    assert.equal(leftAt(vote("looking", 2n, 6n), vote("leading", 2n, 6n)), null);
  });

  it("when a quorum has elected the same server again", () => {
    const again = (epoch) =>
      new Watch({ sid: 4n }).hears(3100, 1n, vote("following", 3n, epoch))
        .hears(3200, 3n, vote("leading", 3n, epoch)).until(9000).leftAt;
    assert.deepEqual([again(5n), again(6n)], [null, 3200]);
  });

  it("not when the voters only ask too", () => {
    assert.equal(leftAt(question(), question()), null);
  });
});
