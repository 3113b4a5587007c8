// Whom a learner calls and asks about its silent leader, and which answers make it leave (quorum.md
// 7.14). peer/silent_leader_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { NOBODY, ServerState } from "../../lib/zab/election/election.ts";
import { Silence } from "../../lib/zab/election/silence.ts";
import { at } from "../support/fakes/zab.ts";

const AGREED = { epoch: 5n, isReplaceable: true };
const SOUND = {
  electionMs: 0,
  canFollow: () => true,
  canCall: () => true,
  answerMs: () => 0,
  isJava: () => false,
};

/** A learner whose leader 3 is silent from the time 0 on. */
class Watch {
  /** Each effect, with its time. */
  effects = [];
  /** After how many ms each voter answers a call. The others never do. */
  answers = new Map([[2n, 1]]);
  #events = [];

  constructor({ sid = 1n, link = AGREED, prospects, silenceMs = 1500, count = 3 } = {}) {
    const voters = new Set(Array.from({ length: count }, (_, i) => BigInt(i + 1)));
    const isQuorum = (sids) => 2 * [...sids].filter((one) => voters.has(one)).length > count;
    this.link = { silentSince: 0, ...link };
    this.prospects = { ...SOUND, ...prospects };
    this.silence = new Silence(
      { leader: 3n, silenceMs, tickMs: 2000 },
      this.link,
      () => ({ sid, voters, isVoter: voters.has(sid), isQuorum, isLed: isQuorum }),
      this.prospects,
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
      if (effect.type === "hangUp") {
        this.#events = this.#events.filter(({ event }) => event.type !== "answered");
      }
      if (effect.type !== "call") continue;
      for (const from of effect.to.filter((sid) => this.answers.has(sid))) {
        const event = { type: "answered", from };
        this.#events.push({ time: time + this.answers.get(from), event });
      }
    }
  }

  of = (type) => this.effects.filter((effect) => effect.type === type);

  get questions() {
    return this.of("ask").map(({ time, to, epoch }) => [time, to, epoch]);
  }

  get calls() {
    return this.of("call").map(({ time, to }) => [time, to]);
  }

  /** When it first said that it would replace the leader. */
  get wouldReplaceAt() {
    return this.of("ask").find(({ epoch }) => epoch !== NOBODY)?.time ?? null;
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
  it("a follower asks the other voters once a second, and names the leader's epoch", () => {
    assert.deepEqual(new Watch().until(3000).questions, [
      [1500, [2n, 3n], 5n],
      [2500, [2n, 3n], 5n],
    ]);
  });

  it("an observer asks all voters ten times a second", () => {
    const watch = new Watch({ sid: 4n }).until(3000);
    assert.deepEqual(
      watch.questions,
      Array.from({ length: 16 }, (_, i) => [1500 + 100 * i, [1n, 2n, 3n], NOBODY]),
    );
    assert.deepEqual(watch.calls, []);
  });

  it("a learner waits a tick and names no epoch, if the leader has not agreed to be replaced", () => {
    const watch = new Watch({ link: { epoch: 5n, isReplaceable: false } }).until(3000);
    assert.deepEqual(watch.questions, [[2000, [2n, 3n], NOBODY], [3000, [2n, 3n], NOBODY]]);
    assert.deepEqual([watch.calls, watch.of("probe")], [[], []]);
  });

  it("a learner that is not synced does not ask that leader, which might give up", () => {
    const watch = new Watch({ link: { epoch: null, isReplaceable: false } }).until(3000);
    assert.deepEqual(watch.questions, [[2000, [2n], NOBODY], [3000, [2n], NOBODY]]);
  });

  for (const [silenceMs, lookMs] of [[500, 100], [1500, 250], [3000, 250], [8000, 250]]) {
    it(`with maxLeaderSilence=${silenceMs}, a look of ${lookMs} ms times the probe and the calls`, () => {
      const watch = new Watch({ silenceMs }).until(silenceMs);
      assert.deepEqual(watch.of("probe").map(({ time }) => time), [lookMs]);
      assert.deepEqual(watch.calls, [[silenceMs - 2 * lookMs, [2n, 3n]], [silenceMs - lookMs, [
        3n,
      ]]]);
      assert.equal(watch.wouldReplaceAt, silenceMs);
    });
  }

  it("a learner withdraws its question when the leader is heard, and forgets the roll call", () => {
    const watch = new Watch().until(1600);
    watch.link.silentSince = 1600;
    watch.answers.clear();
    watch.until(3200);
    assert.equal(watch.of("withdraw").length, 1);
    assert.deepEqual(watch.questions.at(-1), [3100, [2n, 3n], NOBODY]);
  });

  it("the count begins again after a stall of more than a fifth of maxLeaderSilence", () => {
    assert.equal(new Watch().wakes(250 + 300).until(3000).wouldReplaceAt, 1500);
    assert.equal(new Watch().wakes(250 + 301).until(3000).wouldReplaceAt, 551 + 1500);
  });

  it("a learner that works on its own disk does not count the silence", () => {
    assert.deepEqual(new Watch({ link: { ...AGREED, silentSince: null } }).until(9000).effects, []);
  });
});

describe("after a roll call, a voter would replace its leader", () => {
  const answering = (answers, options) =>
    Object.assign(new Watch(options), {
      answers: new Map(Object.entries(answers).map(([sid, ms]) => [BigInt(sid), ms])),
    });
  const ROWS = [
    ["when only the other voter answers", { 2: 1 }, 1500],
    ["not while the leader answers", { 2: 1, 3: 499 }, null],
    ["not when only the leader answers", { 3: 1 }, null],
    ["not while nobody answers, because the network is down", {}, null],
    ["when the leader answers too late", { 2: 1, 3: 501 }, 1500],
    ["only when the leader has had twice the time of a slow quorum", { 2: 400 }, 1000 + 800],
    ["not when the leader answers within that time", { 2: 400, 3: 799 }, null],
    ["when the quorum answers after a lost SYN", { 2: 1001 }, 1000 + 2002],
    ["not when the quorum answers after the call is over", { 2: 2501 }, null],
  ];
  for (const [title, answers, time] of ROWS) {
    it(title, () => assert.equal(answering(answers).until(9000).wouldReplaceAt, time));
  }

  it("not when the first call of the leader is lost, and it answers the second", () => {
    const watch = new Watch().until(1200);
    watch.answers.set(3n, 1);
    assert.equal(watch.until(9000).wouldReplaceAt, null);
  });

  it("only when a distant leader has had twice its usual time", () => {
    const prospects = { answerMs: (sid) => sid === 3n ? 300 : 0 };
    assert.equal(new Watch({ prospects }).until(9000).wouldReplaceAt, 1000 + 600);
  });

  it("of five voters, only when two others answer", () => {
    assert.equal(answering({ 2: 1 }, { count: 5 }).until(9000).wouldReplaceAt, null);
    assert.equal(answering({ 2: 1, 5: 1 }, { count: 5 }).until(9000).wouldReplaceAt, 1500);
  });

  it("only a look later, if its own process was late and may not have read the answer", () => {
    assert.equal(new Watch().until(1400).wakes(1625).until(3000).wouldReplaceAt, 1625);
    assert.equal(new Watch().until(1400).wakes(1626).until(3000).wouldReplaceAt, 1626 + 250);
  });

  it("no more, when the leader answers the next call a second later", () => {
    const watch = new Watch().until(1900);
    watch.answers.set(3n, 1);
    assert.deepEqual(watch.until(2400).questions.at(-1), [2001, [2n, 3n], NOBODY]);
  });

  it("not if calls failed already before the silence, but if they fail only since", () => {
    const before = new Watch({ prospects: { canCall: () => false } }).until(9000);
    assert.deepEqual([before.calls, before.wouldReplaceAt], [[], null]);
    const since = new Watch().until(251);
    since.prospects.canCall = () => false;
    assert.equal(since.until(9000).wouldReplaceAt, 1500);
  });

  it("only when the silence has cost as much as an election would", () => {
    const watch = new Watch({ prospects: { electionMs: 4500 } }).until(9000);
    assert.deepEqual([watch.calls[0][0], watch.wouldReplaceAt], [4000, 4500]);
  });
});

describe("a Java voter is called", () => {
  const prospects = { isJava: (sid) => sid === 2n };

  it("not while it follows, and nor is the leader if the others are no quorum", () => {
    const watch = new Watch({ prospects }).hears(1600, 2n, vote("following", 3n));
    assert.deepEqual(watch.until(9000).calls, []);
    assert.deepEqual(new Watch({ prospects, count: 5 }).until(1200).calls, [[1000, [4n, 5n, 3n]]]);
  });

  it("as soon as it looks for a leader", () => {
    const watch = new Watch({ prospects }).hears(1600, 2n, vote("looking", 2n));
    assert.deepEqual(watch.until(1800).calls, [[1600, [2n, 3n]]]);
  });
});

describe("a voter that would replace its leader leaves", () => {
  const leftAt = (...messages) =>
    messages.reduce((watch, message) => watch.hears(...message), new Watch()).until(9000).leftAt;

  it("when the other voter says that it would too, earlier or later", () => {
    assert.equal(leftAt([100, 2n, question()]), 1500);
    assert.equal(leftAt([4000, 2n, question()]), 4000);
  });

  it("not for a question without an epoch, or about another leader or epoch", () => {
    for (const other of [question(NOBODY), question(4n), question(5n, 1n)]) {
      assert.equal(leftAt([2000, 2n, other]), null);
    }
  });

  it("not for a question of the leader, of an observer, or with its own sid", () => {
    for (const from of [3n, 4n, 1n]) assert.equal(leftAt([2000, from, question()]), null);
  });

  it("not for a question that was withdrawn", () => {
    assert.equal(leftAt([100, 2n, question()], [200, 2n, vote("following", 3n)]), null);
  });

  it("not for a question from before this silence", () => {
    const watch = new Watch().hears(100, 2n, question()).until(100);
    watch.link.silentSince = 101;
    assert.equal(watch.until(9000).leftAt, null);
  });

  it("not for a question that is 2.5 s old", () => {
    const late = (time) => new Watch({ silenceMs: 2750 }).hears(time, 2n, question()).until(9000);
    assert.deepEqual([late(250).leftAt, late(251).leftAt], [null, 2750]);
  });

  it("when the other voter has looked for a leader for half a second", () => {
    const looks = (time) => [time, 2n, vote("looking", 2n)];
    assert.equal(leftAt(looks(2000), looks(2499)), null);
    assert.equal(leftAt(looks(2000), looks(2300), looks(2500)), 2500);
  });

  it("not when that voter looked once in an earlier silence, and once now", () => {
    const watch = new Watch().hears(100, 2n, vote("looking", 2n)).until(100);
    watch.link.silentSince = 101;
    assert.equal(watch.hears(2000, 2n, vote("looking", 2n)).until(9000).leftAt, null);
  });

  it("not together with a voter that it could not follow", () => {
    const watch = new Watch({ prospects: { canFollow: () => false } });
    assert.equal(watch.hears(2000, 2n, question()).until(9000).leftAt, null);
  });

  it("not while the leader answers its calls, whatever the other voter says", () => {
    const watch = new Watch();
    watch.answers.set(3n, 1);
    assert.equal(watch.hears(2000, 2n, question()).until(9000).leftAt, null);
  });

  it("not when its own disk has begun to hang since the roll call", () => {
    const watch = new Watch().until(1600);
    watch.prospects.electionMs = Infinity;
    assert.equal(watch.hears(1700, 2n, question()).until(9000).leftAt, null);
  });
});

describe("an observer leaves its silent leader", () => {
  const leftAt = (first, second, link = AGREED) =>
    new Watch({ sid: 4n, link }).hears(2100, 1n, first).hears(2200, 2n, second).until(9000).leftAt;
  const under = (
    leader,
    epoch,
  ) => [vote("following", leader, epoch), vote("leading", leader, epoch)];

  it("when a quorum has another leader, of this epoch or a later one", () => {
    assert.deepEqual([leftAt(...under(2n, 5n)), leftAt(...under(2n, 6n))], [2200, 2200]);
  });

  it("not for a leader of an earlier epoch, unless it is not synced", () => {
    assert.equal(leftAt(...under(2n, 4n)), null);
    assert.equal(leftAt(...under(2n, 4n), { epoch: null, isReplaceable: false }), 2200);
  });

  it("behind an observer master only for a later epoch, because its vote may be outdated", () => {
    const link = { epoch: 5n, isReplaceable: false, isRelayed: true };
    assert.deepEqual([5n, 6n].map((epoch) => leftAt(...under(2n, epoch), link)), [null, 2200]);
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
      new Watch({ sid: 4n }).hears(2100, 1n, vote("following", 3n, epoch))
        .hears(2200, 3n, vote("leading", 3n, epoch)).until(9000).leftAt;
    assert.deepEqual([again(5n), again(6n)], [null, 2200]);
  });

  it("not when the voters only say that they would replace it", () => {
    assert.equal(leftAt(question(), question()), null);
  });
});
