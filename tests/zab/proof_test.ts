// What a leader has proved of its quorum, and when it answers a probe (quorum.md 7.16).
// system/peer/client_lease_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PROBE_SESSION, revalidatedPacket } from "../../lib/codec/wire/packets.ts";
import { QuorumProof } from "../../lib/server/zab/leader/proof.ts";

/** A leader with the followers 2 and 3, of which it needs one, and the observer 4. */
class Leader {
  now = 0;
  links = new Map(
    [2, 3, 4].map((id) => [id, { sid: BigInt(id), isObserver: id === 4, followedAt: -Infinity }]),
  );
  rounds = [];
  answers = [];
  isFavoured = false;
  needsNobody = false;
  oracleReads = 0;
  proof = new QuorumProof(this, {
    quorumTime: (times) => this.needsNobody ? Infinity : Math.max(...times.map(([, at]) => at)),
    isFavoured: () => (this.oracleReads++, this.isFavoured),
    pingAll: () => this.rounds.push(this.now),
  });

  answer(link, packet) {
    this.answers.push([link, packet]);
  }

  /** A number sets the time. `pong2` is the answer of learner 2 to the latest round. */
  play(story) {
    const { proof } = this;
    const WORDS = {
      beat: () => proof.beat(),
      renew: () => proof.renew(),
      look: () => proof.look(),
      pong: (id) => (this.links.get(id).followedAt = this.rounds.at(-1), proof.look()),
      gone: (id) => (this.links.delete(id), proof.look()),
      probe: (id) => proof.probed(id, false),
      urgent: (id) => proof.probed(id, true),
      alone: () => (this.needsNobody = !this.needsNobody, proof.look()),
      oracle: () => this.isFavoured = !this.isFavoured,
    };
    for (const [, word, number] of story.matchAll(/(?=\S)([a-z]*)(\d*)/g)) {
      if (word === "") this.now = Number(number);
      else WORDS[word](Number(number));
    }
    return this;
  }
}

describe("at 900 ms, a leader has proved", () => {
  const ROWS = [
    ["nothing before an answer", "100 beat 200 beat", -Infinity],
    ["the time at which the answered PING was sent", "100 beat 150 pong2", 100],
    ["the time of the latest such PING", "100 beat pong2 200 beat 250 pong3", 200],
    ["nothing by an observer's answer", "100 beat 150 pong4", -Infinity],
    ["no less when a follower has left", "100 beat pong2 gone2", 100],
    ["the present if it is a quorum by itself", "100 alone", 900],
    ["only the past once it needs others again", "100 alone 200 beat 300 alone", 200],
    ["the present if the oracle favours it after a missed round", "oracle 100 beat 200 beat", 900],
    ["nothing by the oracle before the next beat", "oracle 100 beat 150 look", -Infinity],
    ["the present for as long as that favour lasts", "oracle 100 beat 200 beat 250 look", 900],
    ["only the past when that favour ends", "oracle 100 beat 200 beat oracle 250 look", 200],
    ["only the past when a follower is back", "oracle 100 beat 200 beat 250 pong2", 200],
  ];
  for (const [claim, story, provedAt] of ROWS) {
    it(claim, () => assert.equal(new Leader().play(story).proof.provedAt(900), provedAt));
  }

  it("its quorum without reading the oracle, while a follower answers", () =>
    assert.equal(new Leader().play("100 beat look pong2 200 beat pong2 300 beat").oracleReads, 0));
});

describe("a round of PINGs", () => {
  const ROWS = [
    ["begins at each beat", "100 beat 200 beat", [100, 200]],
    ["does not begin unasked", "50 look 100 beat 150 pong2 probe2", [100]],
    ["begins at once for a reply that waits", "100 beat pong2 150 renew", [100, 150]],
    ["begins at once for an urgent probe", "100 beat pong2 150 urgent2", [100, 150]],
    ["waits for the round that is under way", "100 beat 150 renew", [100]],
    ["begins once when that is answered", "100 beat renew renew 170 pong2 190 pong2", [100, 170]],
    ["is not repeated after a beat", "100 beat renew 200 beat 250 pong2", [100, 200]],
  ];
  for (const [claim, story, rounds] of ROWS) {
    it(claim, () => assert.deepEqual(new Leader().play(story).rounds, rounds));
  }
});

describe("a probe", () => {
  const answerOf = ([link, ageMs]) => [link, revalidatedPacket(PROBE_SESSION, false, ageMs)];
  const ROWS = [
    ["is answered at once after an answered round", "100 beat pong2 130 probe4", [[4, 30]]],
    ["waits for the round that is under way", "100 beat pong2 200 beat probe4", []],
    ["is answered with that round", "100 beat probe4 110 probe3 120 pong2", [[4, 0], [3, 10]]],
    ["is not told its own wait as an age", "100 beat pong2 130 urgent4 900 pong2", [[4, 0]]],
    ["gets no negative age from a later round", "100 beat probe4 200 beat 220 pong2", [[4, 0]]],
    ["waits for its own round if it is urgent", "100 beat pong2 130 urgent4", []],
    ["does not wait for a later round", "100 beat probe4 renew 120 pong2 probe3", [[4, 0]]],
    ["is answered at the beat that asks the oracle", "oracle 100 beat probe4 200 beat", [[4, 0]]],
    ["gets the greatest age before any round", "probe4", [[4, Number.MAX_SAFE_INTEGER]]],
  ];
  for (const [claim, story, answers] of ROWS) {
    it(claim, () => assert.deepEqual(new Leader().play(story).answers, answers.map(answerOf)));
  }

  it("is never told a younger age than the true one", () => {
    const leader = Object.assign(new Leader().play("100 beat pong2"), { now: 100.25 });
    assert.deepEqual(leader.play("probe4").answers, [answerOf([4, 1])]);
  });

  it("is answered with its true age when 10,000 later ones wait", () => {
    const leader = new Leader().play(`100 beat pong2 200 beat probe4 ${"probe3 ".repeat(9999)}`);
    assert.deepEqual(leader.answers, []);
    assert.deepEqual(leader.play("probe3").answers, [answerOf([4, 100])]);
  });
});
