// What the results of self-tests mean for the next election (status.md, "May I stop a member?").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  notChecked,
  selfTestFindings,
  whyNoSuccession,
} from "../../lib/tools/status/next_election.ts";
import { obstacleOf } from "../../lib/server/admin/prospects.ts";
import {
  failure,
  majorityOf,
  seenMember,
  selfTestReport,
} from "../support/fakes/self_test_reports.ts";

describe("the voters that remain", () => {
  const sids = (digits) => [...digits].map(BigInt);
  const [TWO, FOUR] = [{ of: 3, voters: "12" }, { of: 5, voters: "1234" }];
  const SOUND = { 1: [], 2: [], 3: [], 4: [] };
  /** A member without a list of failures does not test itself. Null: they can elect and commit. */
  const ROWS = [
    ["none reports a failure", TWO, SOUND, null],
    ["none tests itself", TWO, {}, null],
    ["one has only a warning", TWO, { 1: ["certificate-ends"] }, null],
    ["one cannot reach the member that stops", TWO, { 1: ["election 3"] }, null],
    ["one of two is disabled", TWO, { 2: ["few-handles"] }, /^member 2: few-handles/],
    ["one fails a check from outside", { ...TWO, outside: new Map([[2n, "shut"]]) }, {}, /^shut/],
    ["too few are fit", { ...TWO, fit: "1" }, {}, /too few/],
    ["there are none", { ...TWO, voters: "" }, {}, /no voter/],
    ["all disks fail", TWO, { 1: ["disk-fails"], 2: ["disk-hangs"] }, /^member 1: disk-fails/],
    ["one with a bad disk stands aside", FOUR, { 4: ["disk-hangs"] }, null],
    ["one that cannot lead may win", FOUR, { 4: ["port-closed"] }, /^member 4: port-closed/],
    ["that one follows a leader that stays", { ...FOUR, leader: 1n }, { 4: ["port-closed"] }, null],
    ["the leader's disk may cause an election", { ...FOUR, leader: 1n }, {
      ...SOUND,
      1: ["disk-hangs"],
      2: ["quorum 4"],
    }, /^member 1: disk-hangs/],
    ["the leader stays, but no quorum could form again", { ...TWO, leader: 1n }, {
      2: ["few-handles"],
    }, /^member 2/],
    ["one could not follow the other", TWO, { 1: ["quorum 2"], 2: [] }, /quorum port of member 2/],
    ["only the way to the follower's quorum port is shut", { ...TWO, leader: 1n }, {
      1: ["quorum 2"],
      2: [],
    }, null],
    ["the leader could not send its vote", { ...TWO, leader: 1n }, {
      1: ["election 2"],
      2: [],
    }, /election port of member 2/],
    ["one broken way leaves a quorum", FOUR, { ...SOUND, 1: ["quorum 4"] }, null],
    [
      "two broken ways leave none",
      FOUR,
      { ...SOUND, 1: ["quorum 4"], 2: ["quorum 4"] },
      /member 4/,
    ],
    ["Java needs a port that no tester reaches", TWO, { 2: [], 3: ["quorum 2"] }, /^member 3/],
    ["Java needs a port that one tester reaches", TWO, { 3: ["quorum 2"], 4: [] }, null],
    ["the tester's own certificate has expired", TWO, {
      3: ["certificate-expired", "election 2"],
    }, null],
    ["the tester has seen another's expired certificate", TWO, {
      3: ["certificate-expired 2", "election 2"],
    }, /^member 3: .*port of member 2/],
  ];
  for (const [when, { of, voters, fit = voters, leader = null, outside }, failures, why] of ROWS) {
    it(`${why === null ? "can" : "cannot"} go on if ${when}`, () => {
      const reports = Object.entries(failures).map((
        [sid, some],
      ) => [BigInt(sid), some.map(failure)]);
      const rest = { voters: sids(voters), fit: sids(fit), isQuorum: majorityOf(of) };
      const obstacle = obstacleOf({ ...rest, leader, outside }, new Map(reports));
      assert.match(`${obstacle}`, why ?? /^null$/);
    });
  }
});

/** Member 1 leads, and the others follow unless they have a `role`. */
const view = (...members) => ({
  members: members.map(({ role, ...more }, i) =>
    seenMember(i + 1, role ?? (i === 0 ? "leader" : "follower"), more)
  ),
  rule: { holds: majorityOf(3) },
});
const JAVA = {};
const zkpeer = (told) => ({ selfTestReport: selfTestReport(told) });
const OURS = zkpeer();

describe("the followers of a leader that stops", () => {
  const ROWS = [
    ["a failure", [zkpeer({ failures: ["few-handles"] }), OURS], "unfit", "unfit"],
    ["a doubt", [zkpeer({ doubts: ["few-handles"] }), OURS], "unfit", "fit"],
    ["a zkpeer that is mute", [zkpeer({ mute: [3n] }), OURS], "unfit", "fit"],
    ["a Java member that is mute", [zkpeer({ mute: [3n] }), JAVA], "fit", "fit"],
    ["a closed port", [JAVA, { outside: [failure("port-closed")] }], "unfit", "unfit"],
    ["a warning", [JAVA, { outside: [failure("certificate-ends")] }], "fit", "fit"],
  ];
  for (const [what, followers, ...wanted] of ROWS) {
    it(`with ${what} are ${wanted[0]} for a stop, and ${wanted[1]} for the verdict`, () => {
      const seen = view(JAVA, ...followers);
      const rest = seen.members.slice(1);
      const whys = [true, false].map((isWary) => whyNoSuccession(seen, rest, rest, isWary));
      assert.deepEqual(whys.map((why) => why === null ? "fit" : "unfit"), wanted);
    });
  }

  it("are not fit while the voters are unknown", () => {
    const { members } = view(OURS, OURS, OURS);
    assert.match(whyNoSuccession({ members, rule: null }, members, members, true), /too few/);
  });
});

it("findings name the gravest failure first, each once, and none of a member that is down", () => {
  const seen = view(
    zkpeer({ failures: ["certificate-ends 3", "quorum 2", "election 4"] }),
    zkpeer({ failures: ["certificate-ends 3", "disk-fails"] }),
    { outside: [failure("port-closed")] },
    { role: "unreachable" },
  );
  const findings = selfTestFindings(seen);
  assert.deepEqual(findings.map(({ members, reason }) => [members.map(({ sid }) => sid), reason]), [
    [[2n], "member 2: disk-fails"],
    [[3n], "member 3: port-closed"],
    [[1n], "member 1: it cannot reach the quorum port of member 2: quorum"],
    [[3n], "member 3: certificate-ends"],
  ]);
  assert.equal(new Set(findings.map(({ advice }) => advice)).size, 4);
});

describe("the verdict says what was not checked", () => {
  const FILES = "can write new files";
  const TESTED = { isTestedFromOutside: true };
  const ROWS = [
    ["zkpeers", [OURS, OURS, OURS], []],
    ["a member that is down", [zkpeer({ doubts: ["election 3"] }), OURS, { role: "looking" }], []],
    ["a Java observer", [OURS, OURS, { role: "observer" }], [`whether member 3 ${FILES}`]],
    ["a lone Java server", [{ role: "standalone" }], [`whether member 1 ${FILES}`]],
    ["a lone voter", [OURS], []],
    ["one zkpeer and Java", [OURS, JAVA], [
      `whether member 2 ${FILES} and connect to the others`,
      "the ports and certificates of member 1",
    ]],
    ["ports that were tried from outside", [TESTED, TESTED], [
      `whether members 1, 2 ${FILES} and connect to the others`,
    ]],
    ["an open test", [OURS, zkpeer({ doubts: ["disk-fails"] })], [
      "tests of member 2 that have not ended",
    ]],
  ];
  for (const [what, members, parts] of ROWS) {
    it(`for ${what}`, () => {
      const text = parts.length === 0 ? "" : `; not checked: ${parts.join("; ")}`;
      assert.equal(notChecked(view(...members)), text);
    });
  }
});
