// What a member finds out about the way to another voter (status.md, "Self-tests").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { selfTestLine } from "../../lib/server/admin/self_test_report.ts";
import { Fault } from "../../lib/base/errors.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { VoterTests } from "../../lib/server/peer/self_test/voter.ts";
import {
  CONSULTING_SID,
  NAMELESS_SID,
  writeInitialMessage,
} from "../../lib/codec/wire/election.ts";
import { DROPPED, fakeNetwork, REFUSED } from "../support/fakes/network.ts";
import { selfTestReport } from "../support/fakes/self_test_reports.ts";
import { FakeTime } from "../support/fakes/time.ts";

const [ELECTION, QUORUM] = [3888, 2888];
const MINUTE = 60_000;

/** The text of a notification begins at byte 48. */
const tells = (told) => () => `${"x".repeat(48)}${selfTestLine(selfTestReport(told))}`;
const expired = (side) =>
  Object.assign(side, { certificateLives: [{ beginsAt: 0, endsAt: 1, isIssuer: false }] });
const ZKPEER = tells();
const JAVA = () => "";
const BAD_CERTIFICATE = new Fault("LINK", "its certificate is not trusted", { isHandshake: true });

function voter(election, quorum = REFUSED, hosts = ["a"], connectTimeoutMs = 5000) {
  const time = new FakeTime();
  const sides = { [ELECTION]: election, [QUORUM]: quorum, hosts };
  const network = fakeNetwork(time, ({ host, port }) => host === "dead" ? DROPPED : sides[port]);
  const at = (port) => () => sides.hosts.map((host) => ({ host, port }));
  const place = { election: at(ELECTION), quorum: at(QUORUM), connectTimeoutMs };
  const tests = new VoterTests(2n, { network, sasl: null, newClock: time.newClock }, place);
  const dials = (port = ELECTION) => network.dials.filter(({ to }) => to.port === port);
  const failures = () => tests.routines.flatMap(({ failure }) => failure ?? []);
  /** Plays events: a pause in ms, a new behaviour of the election port, "looks" or "consult". */
  const play = (...events) => {
    for (const event of events) {
      if (typeof event === "number") time.pass(event);
      else if (event === "looks") tests.looks();
      else if (event === "consult") tests.consult(30_000, time.now);
      else sides[ELECTION] = event;
    }
  };
  return { time, tests, dials, failures, play };
}

describe("the election port of a voter", () => {
  const ROWS = [
    ["a zkpeer answers", [ZKPEER], null],
    ["Java closes the connection", [JAVA], null],
    ["a zkpeer answers again", [REFUSED, MINUTE, ZKPEER], null],
    ["Java has taken a zkpeer's place", [ZKPEER, MINUTE, JAVA, "looks"], null],
    ["nothing listens", [REFUSED], /refused/],
    ["packets are lost", [DROPPED], /in time/],
    ["we do not trust its certificate", [BAD_CERTIFICATE], /not trusted/],
    ["it refuses our certificate after the handshake", [() => new Fault("LINK", "alert")], /alert/],
    ["its listener hangs", [() => null], /does not read/],
    ["its answer has no end", [() => "x".repeat(300_000)], /too long/],
    ["a zkpeer stops answering", [ZKPEER, MINUTE, JAVA], /closes the connection at once/],
  ];
  for (const [when, events, why] of ROWS) {
    it(`${why === null ? "passes" : "fails"} if ${when}`, () => {
      const { failures, play, tests } = voter(REFUSED);
      play(...events, MINUTE);
      const found = failures().map(({ code, other }) => [code, other]);
      assert.deepEqual(found, why === null ? [] : [["election-port-unreachable", 2n]]);
      if (why !== null) assert.match(failures()[0].why, why);
      assert.equal(tests.isMute, events.includes(JAVA));
    });
  }

  const PAUSES = [
    ["a zkpeer", [ZKPEER], 10_000],
    ["a port that refuses", [REFUSED], 10_000],
    ["Java, which logs each test", [JAVA], 5 * MINUTE],
    ["a failed handshake, which is logged", [BAD_CERTIFICATE], 5 * MINUTE],
  ];
  for (const [what, events, pause] of PAUSES) {
    it(`is tested every ${pause / 1000} s for ${what}`, () => {
      const { dials, play } = voter(REFUSED);
      play(...events, 11 * MINUTE);
      assert.equal(dials().at(-1).at - dials().at(-2).at, pause);
    });
  }

  it("is tested soon after an election, even if it is Java's", () => {
    const { dials, play } = voter(JAVA);
    play(MINUTE, "looks", MINUTE);
    assert.deepEqual(dials().map(({ at }) => at), [10_000, 70_000]);
  });

  it("gets short tries first, and then one as long as an election waits", () => {
    for (const [connectMs, last] of [[9000, 9000], [100, 3000]]) {
      const { dials, play } = voter(DROPPED, DROPPED, ["a"], connectMs);
      play(MINUTE);
      for (const port of [ELECTION, QUORUM]) {
        assert.deepEqual(dials(port).slice(0, 3).map(({ within }) => within), [2000, 3000, last]);
      }
    }
  });

  it("is closed from our side if the voter waits for that, and dropped at the stop", () => {
    const { dials, play, tests } = voter(() => null);
    const states = [10_499, 1].map((ms) => (play(ms), dials()[0].link.state));
    tests.routines[0].stop();
    assert.deepEqual([...states, dials()[0].link.state], ["open", "ended", "destroyed"]);
  });
});

describe("the quorum port of a voter", () => {
  const unroutable = (system) => new Fault("LINK", system, { system });
  const ROWS = [
    ["it refuses, as on every follower", REFUSED, false],
    ["it accepts", () => null, false],
    ["packets are lost", DROPPED, true],
    ["the name is unknown", new Fault("RESOLVE", "unknown host"), true],
    ...["EHOSTUNREACH", "ENETUNREACH", "EPERM", "EACCES"]
      .map((code) => [`the system says ${code}`, unroutable(code), true]),
  ];
  for (const [when, side, fails] of ROWS) {
    it(`${fails ? "fails" : "passes"} if ${when}`, () => {
      const { failures, play, dials } = voter(ZKPEER, side);
      play(MINUTE);
      assert.deepEqual(
        failures().map(({ code }) => code),
        fails ? ["quorum-port-unreachable"] : [],
      );
      if (typeof side === "function") assert.equal(dials(QUORUM)[0].link.state, "destroyed");
    });
  }

  it("fails beside the election port if the whole voter is out of reach", () => {
    const { failures, play } = voter(DROPPED, DROPPED);
    play(MINUTE);
    assert.equal(failures().length, 2);
  });
});

it("one good address of a voter is enough, and a voter without any is not tested", () => {
  for (const [hosts, count] of [[["dead", "a"], 0], [["a", "dead"], 0], [[], 0], [["dead"], 2]]) {
    const { failures, play } = voter(ZKPEER, REFUSED, hosts);
    play(MINUTE);
    assert.equal(failures().length, count, `${hosts}`);
  }
});

it("an expired certificate is reported only for a voter that does not test itself", () => {
  const reported = (...events) => {
    const { play, tests, time } = voter(REFUSED);
    play(...events);
    const failure = tests.certificateFailure(time.newClock().now());
    return failure && `${failure.code} ${failure.other}`;
  };
  assert.equal(reported(expired(() => ""), MINUTE), "certificate-expired 2");
  assert.equal(reported(expired(tells()), MINUTE), null);
  assert.equal(reported(expired(() => ""), MINUTE, "looks"), null, "it may have a new one");
});

describe("a leader that wants results from after 30 s", () => {
  const greeting = (sid) => {
    const out = new Output();
    writeInitialMessage(out, { sid, version: 0n, addresses: [] });
    return String.fromCharCode(...out.take());
  };
  const NAMES = { [greeting(CONSULTING_SID)]: "repeat", [greeting(NAMELESS_SID)]: "tell" };
  const ASK = ["consult", 1500];
  const ROWS = [
    ["has a zkpeer repeat its tests once", ZKPEER, [...ASK, ...ASK], ["repeat"]],
    ["does not ask Java", JAVA, ASK, []],
    [
      "asks on while tests are open",
      tells({ doubts: ["disk-fails"] }),
      [...ASK, ...ASK],
      ["repeat", "tell"],
    ],
    ["asks only once for many looks", ZKPEER, ["consult", "consult", 12_000], ["repeat", "tell"]],
    [
      "asks anew if the question was lost",
      ZKPEER,
      [REFUSED, "consult", 1, ZKPEER, 1500, ...ASK],
      ["", "tell", "repeat"],
    ],
    [
      "does not send a voter that may be Java by now the zkpeer's greeting",
      ZKPEER,
      ["looks", ...ASK],
      ["tell"],
    ],
  ];
  for (const [claim, side, events, asked] of ROWS) {
    it(claim, () => {
      const { play, dials } = voter(side);
      play(32_000, ...events);
      const since = dials().filter(({ at }) => at >= 32_000);
      assert.deepEqual(since.map(({ link }) => NAMES[link.written] ?? link.written), asked);
    });
  }
});
