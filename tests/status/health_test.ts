// The verdict for ensembles of unusual shapes, each check of protocol/heuristics.md, and the recent
// speed of a disk.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { servingFacts } from "../../lib/tools/status/facts.ts";
import { healthOf, mayStop } from "../../lib/tools/status/health.ts";
import { lagOf } from "../../lib/tools/status/ensemble_view.ts";
import { statusOf } from "../../lib/tools/status/status.ts";
import { skippedChecks } from "../../lib/tools/status/unknowns.ts";
import { parseMembership } from "../../lib/server/config/dynamic_config.ts";
import { FlushTimes } from "../../lib/tools/remote/flush_times.ts";
import { votersText } from "../../lib/tools/remote/identity.ts";
import { unknownMember } from "../../lib/tools/remote/probe.ts";
import { QuorumRule } from "../../lib/server/zab/quorums.ts";
import { selfTestReport } from "../support/fakes/self_test_reports.ts";
import { Seeded } from "../support/generate.ts";

const facts = (mode: string, gauges = {}) =>
  servingFacts("3.9.5", { mode, lastZxid: 1n }, new Map(Object.entries(gauges)));

/**
 * A letter for each member: Leader, Follower, Observer, Read-only, Standalone; l is looking,
 * r refuses the question, s is slow, t needs TLS, c closes the connection, x is down,
 * ? was not asked.
 */
function view(letters: string, more: string | null = "", gauges = {}) {
  const modes = { L: "leader", F: "follower", O: "observer", R: "read-only", S: "standalone" };
  const states = { l: "looking", r: "refusing", s: "slow", t: "needs-tls", c: "closed" };
  const members = [...letters].map((letter, i) =>
    unknownMember(
      BigInt(i + 1),
      letter === "?" ? null : `h${i}:1`,
      letter in modes
        ? facts(modes[letter], gauges)
        : { state: states[letter] ?? "unreachable", why: "" },
    )
  );
  const lines = [...letters].map((letter, i) =>
    `server.${i + 1}=h${i}:2:3${letter === "O" ? ":observer" : ""}\n`
  );
  return {
    members,
    rule: more === null ? null : new QuorumRule(parseMembership(lines.join("") + more)),
  };
}

/** Changes fields of some members, and of their facts. The keys are sids. */
function having(changes, seen = view("LFF")) {
  const members = seen.members.map((member) => {
    const change = changes[member.sid];
    return { ...member, ...change, facts: { ...member.facts, ...change?.facts } };
  });
  return { ...seen, members };
}

const gauge = (name, value) => ({ facts: { gauges: new Map([[name, `${value}`]]) } });
/** A letter for the digest at every 128th zxid; a blank where the member has none. */
const digests = (letters) => ({
  digests: new Map([...letters].flatMap((one, i) => one === " " ? [] : [[128n * BigInt(i), one]])),
});
const tested = (kind, code) => ({
  selfTestReport: {
    failures: [],
    doubts: [],
    mute: [],
    [kind]: [{ code, other: null, why: code }],
  },
});
const PASSED = { selfTestReport: { failures: [], doubts: [], mute: [] } };
const FAILED = tested("failures", "disk-fails");
const DOUBTED = tested("doubts", "disk-fails");
const WARNED = tested("failures", "certificate-ends");

describe("the health of an ensemble", () => {
  const rows = [
    ["five voters with one down", view("LFFFx"), "degraded member-down", "12345"],
    ["four voters with one down", view("LFFx"), "degraded member-down no-spare-voter", "4"],
    ["observers in place of voters", view("LxxOO"), "down no-quorum member-down member-down", ""],
    ["two voters and an observer", view("LFO"), "healthy", "3"],
    ["a heavy voter", view("LFF", "group.1=1:2:3\nweight.1=5"), "healthy", "23"],
    ["a frozen leader", view("xFF"), "down no-quorum member-down", ""],
    ["only read-only members", view("RRR"), "down no-quorum", ""],
    ["a member that was not asked", view("LF?"), "degraded not-asked", "3"],
    ["a list without a membership", view("LFF", null), "healthy", ""],
    ["too short a list", view("LFF", null, { synced_followers: "4" }), "degraded not-asked", ""],
    ["an old zoo.cfg", view("LFF", "", { quorum_size: "5" }), "degraded memberships-differ", ""],
    [
      "an old zoo.cfg of 3.4",
      view("LFF", "", { synced_followers: "3" }),
      "degraded memberships-differ",
      "",
    ],
    [
      "a follower that the leader has dropped",
      view("LFF", "", { synced_followers: "1" }),
      "degraded member-outside",
      "",
    ],
  ];
  for (const [what, seen, wanted, stoppable] of rows) {
    it(`is "${wanted}" with ${what}`, () => {
      const { verdict, findings } = healthOf(seen);
      assert.equal([verdict, ...findings.map(({ code }) => code)].join(" "), wanted);
      const sids = seen.members.map(({ sid }) => sid).filter((sid) => mayStop(seen, sid).isSafe);
      assert.equal(sids.join(""), stoppable);
    });
  }

  it("does not count on a voter with a full disk when another one stops", () => {
    const seen = view("LFF");
    seen.members[2] = unknownMember(3n, "h2:1", facts("follower", { disk_space_low: "1" }));
    assert.deepEqual([1n, 2n, 3n].map((sid) => mayStop(seen, sid).isSafe), [false, false, true]);
  });

  it("does not count on a voter that lags when another one stops", () => {
    const seen = view("LFF");
    seen.members[2] = { ...seen.members[2], isLagging: true, lag: 5000 };
    assert.deepEqual([1n, 2n, 3n].map((sid) => mayStop(seen, sid).isSafe), [false, false, true]);
  });

  it("says why it cannot compare digests, only of members that tell none", () => {
    const seen = view("LFF");
    seen.members[0] = { ...seen.members[0], digests: new Map() };
    seen.members[1].facts = { ...seen.members[1].facts, release: "3.5.10" };
    const [old, silent, ...more] = healthOf(seen).unknown.filter(({ what }) => /digest/.test(what));
    assert.match(`${old.what}: ${old.advice}`, /^\D+2: they need release 3\.6/);
    assert.match(`${silent.what}: ${silent.advice}`, /^\D+3: .*hash/);
    assert.deepEqual(more, []);
  });

  it("names the members on each side of a disagreement on the membership", () => {
    const seen = view("LFF");
    seen.members = seen.members.map((member, i) => ({ ...member, membership: "aba"[i] }));
    assert.match(healthOf(seen).reason, /a \(\D*1\D+3\) against b \(\D*2\)/);
  });

  it("blames the member whose digest differs from those of the others", () => {
    const seen = view("LFF");
    seen.members = seen.members.map((member, i) => ({
      ...member,
      digests: new Map([[128n, i === 1 ? "b" : "a"]]),
    }));
    const [{ code, members }] = healthOf(seen).findings;
    assert.deepEqual([code, members.map(({ sid }) => sid)], ["digests-differ", [2n]]);
  });

  it("takes two of four listed voters for no quorum", () => {
    const codes = (letters) => healthOf(view(letters, null)).findings.map(({ code }) => code);
    assert.deepEqual(codes("LFFx"), ["member-down", "no-spare-voter"]);
    assert.deepEqual(codes("LFFFx"), ["member-down"]);
  });

  it("takes a new epoch without writes for no lag", () => {
    assert.deepEqual([lagOf(0x100000007n, 0x200000000n), lagOf(0x100000007n, 0x200000003n)], [
      0,
      3,
    ]);
  });
});

describe("the checks", () => {
  const flushing = (flushes) => having({ 2: { flushes } });
  const leadingAt = (zxid, seen) => having({ 1: { facts: { zxid } } }, seen);
  const hashed = (...all) => having([{}, ...all.map(digests)]);
  /** Member 3 has applied ten txns since its second digest. */
  const counted = (count, own) => {
    const facts = { zxid: 138n, ...gauge("digest_mismatches_count", count).facts };
    return having({ 3: { facts } }, hashed("ab", "ab", own));
  };
  /** Each row has the findings with their sids, and perhaps a part of "reason: advice". */
  const checks = {
    "find more than one leader": [
      [view("LLF"), "two-leaders:1,2"],
      [view("SSS"), "two-leaders:1,2,3"],
    ],
    "say why there is no quorum": [
      [view("xx"), "no-quorum member-down:1 member-down:2", /no member answers: check the addr/],
      [view("lxl"), "no-quorum member-down:2", /no member that was asked has a leader: start/],
      [view("lFl"), "no-quorum member-outside:1 member-outside:3", /no leader answers/],
      [view("Lxx"), "no-quorum member-down:2 member-down:3", /1 of 3 voters/],
    ],
    "do not take an observer for the hidden leader or for a missing voter": [
      [{ ...view("xFFl"), rule: view("LFF").rule }, "no-quorum member-down:1 member-outside:4"],
      [
        { ...view("Lxxr"), rule: view("LFF").rule },
        "no-quorum member-down:2 member-down:3 not-asked:4",
      ],
    ],
    "allow for a hidden leader, an oracle, and members that were not asked": [
      [view("lFF"), "member-outside:1 no-spare-voter"],
      [view("Lx"), "member-down:2 no-spare-voter"],
      [view("rrx"), "member-down:3 not-asked:1 not-asked:2", /add srvr to 4lw/],
      [
        view("sss"),
        "no-quorum member-down:1 member-down:2 member-down:3",
        /^no quorum can be seen: members 1, 2, 3 did not answer in time: raise --timeout/,
      ],
      [
        view("Lss"),
        "no-quorum member-down:2 member-down:3",
        /^no quorum can be seen: members 2, 3/,
      ],
      [view("sxx"), "no-quorum member-down:1 member-down:2 member-down:3", /^no quorum: /],
      [view("LFs"), "member-down:3 no-spare-voter", /3 is too slow or frozen.*raise --timeout/],
      [view("ccc"), "no-quorum member-down:1 member-down:2 member-down:3", /gives no answer/],
      [view("ttt"), "not-asked:1 not-asked:2 not-asked:3", /could not be asked.*--trust-store/],
      [view("ttx"), "member-down:3 not-asked:1 not-asked:2"],
      [view("L??"), "not-asked:2 not-asked:3", /list the client ports/],
      [having({ 1: { address: null } }), ""],
      [view("S"), ""],
    ],
    "compare the newest digests that two members share": [
      [hashed("ab", "abc", "a"), ""],
      [hashed("ab", "ab", "acd"), "digests-differ:3"],
      [hashed("ab", "ab", "cb"), ""],
      [hashed("a", " b", ""), ""],
      [hashed("a", "b"), "digests-differ:1,2"],
      [hashed("a", "b", " c"), "digests-differ:1,2"],
      [having({ 2: gauge("digest_mismatches_count", 1) }), "digests-differ:2"],
      [having({ 2: gauge("digest_mismatches_count", 0) }), ""],
    ],
    "forgive the mismatches that Java has counted before it had the leader's digest": [
      [counted(200, "xb"), ""],
      [counted(11, "xb"), ""],
      [counted(10, "xb"), "digests-differ:3"],
      [counted(200, "ax"), "digests-differ:3"],
      [counted(200, ""), "digests-differ:3"],
      [having({ 3: { facts: { isZkpeer: true } } }, counted(200, "xb")), "digests-differ:3"],
    ],
    "believe the members about the membership, and else the leader's count": [
      [having({ 1: { membership: "a" }, 2: { membership: "b" } }), "memberships-differ"],
      [having({ 2: { membership: "a" } }, view("LFF", "", { quorum_size: 4 })), ""],
      [view("LFF", "", { quorum_size: 4 }), "memberships-differ", /counts 4 voters.* name 3/],
      [view("LFF", "", { quorum_size: 3, synced_followers: 2 }), ""],
    ],
    "tell a member that syncs from one without a link": [
      [view("LFFOl", "", { learners: 4 }), "member-syncing:5 no-spare-voter"],
      [view("LFFOl", "", { followers: 4 }), "member-syncing:5 no-spare-voter"],
      [view("LFFOl", "", { learners: 3 }), "member-outside:5 no-spare-voter"],
      [view("LFFlx", "", { learners: 3 }), "member-syncing:4 member-down:5 no-spare-voter"],
      [view("LFFFR"), "member-outside:5"],
      [view("LFF", "", { synced_followers: 1 }), "member-outside", /only 1 of the 2/],
    ],
    "find full memories, and full or slow disks": [
      [having({ 2: gauge("memory_low", 1), 3: gauge("memory_low", 0) }), "memory-full:2"],
      [having({ 2: { facts: { isDiskFull: true } } }), "disk-full:2"],
      [flushing({ meanMs: 99.9 }), ""],
      [flushing({ meanMs: 100, span: "lately" }), "disk-slow:2", /100 ms on average lately/],
      [flushing({ newWarnings: 0 }), ""],
      [flushing({ newWarnings: 1 }), "disk-slow:2", /longer than fsync/],
    ],
    "compare the zxids with that of the leader": [
      [leadingAt(8n, having({ 2: { isLagging: true } })), "member-lags:2", / 2 s .*\(lag 7\)/],
      [having({ 2: { isLagging: true } }, view("LFL")), "two-leaders:1,3"],
      [having({ 2: { isAhead: true } }), "member-ahead:2", /after 2 s/],
    ],
    "warn a leader in the last sixteenth of the counter": [
      [leadingAt(0x5efffffffn), ""],
      [leadingAt(0x5f0000000n), "zxid-near-end:1", /0x5f0000000/],
      [leadingAt(0x5f0000000n, view("S", null)), ""],
    ],
    "name the voters that the quorum needs": [
      [view("LFx"), "member-down:3 no-spare-voter", /2 of 3 serve.*not stop members 1, 2 until/],
      [having({ 3: FAILED }), "disk-fails:3 no-spare-voter", /of member 1 or member 2: /],
      [having({ 3: FAILED }, view("LFF", null)), "disk-fails:3"],
      [having({ 2: WARNED, 3: DOUBTED }), "certificate-ends:2"],
      [having({ 2: WARNED }, view("LF")), "certificate-ends:2"],
      [{ ...view("LFxF"), rule: view("LFF").rule }, "member-down:3 no-spare-voter"],
      [having({ 3: { sid: null } }), ""],
    ],
    "put a failed test before a member that is down, and a warning after it": [
      [
        having({ 2: WARNED, 3: FAILED }, view("LFFFFFx")),
        "disk-fails:3 member-down:7 certificate-ends:2",
      ],
    ],
    "notice that a list without a membership lacks voters": [
      [view("FFF", null), "not-asked", /of the leader is unknown/],
      [view("O", null), "not-asked", /of the leader is unknown/],
      [view("L", null), "not-asked", /of the other voters is unknown/],
      [view("LFO", null), "not-asked"],
      [view("LFO", null, { quorum_size: 2 }), ""],
      [view("LFF", null, { synced_followers: 3 }), "not-asked"],
    ],
  };
  for (const [claim, rows] of Object.entries(checks)) {
    it(claim, () => {
      for (const [seen, wanted, text = /^/] of rows) {
        const { verdict, findings } = healthOf(seen);
        const found = findings.map(({ code, members }) =>
          members.length === 0 ? code : `${code}:${members.map(({ sid }) => sid)}`
        );
        assert.equal(found.join(" "), wanted);
        const isDown = /no-quorum|two-leaders/.test(wanted);
        assert.equal(verdict, isDown ? "down" : wanted === "" ? "healthy" : "degraded");
        assert.match(findings.map(({ reason, advice }) => `${reason}: ${advice}`).join("\n"), text);
      }
    });
  }

  it("end in one line, which says what was not checked unless the ensemble is down", () => {
    const rows = [
      [view("S", null), /^the only server serves clients; not checked: /],
      [view("LFF"), /^all 3 members serve, and any one may fail; not checked: /],
      [view("LFO"), /^all 3 members serve, and the quorum needs members 1, 2;/],
      [view("LFF", null), /^all 3 listed members serve;/],
      [view("xFF"), /^no quorum: no leader answers$/],
    ];
    for (const [seen, line] of rows) assert.match(healthOf(seen).reason, line);
  });

  it("are listed as unknown for the members that tell too little", () => {
    const facts = { isZkpeer: true, ...gauge("uptime", 1).facts };
    const told = { facts, flushes: { meanMs: 1 }, membership: "a", ...digests("a") };
    const rows = [
      [{}, /^$/],
      [
        { facts: { gauges: new Map() }, flushes: null },
        /^disk and data size of member 1: add mntr .*$/,
      ],
      [{ flushes: null }, /^disk speed of member 1: .*$/],
      [{ facts: { isZkpeer: false } }, /^free disk space of member 1: .*$/],
      [{ facts: { release: "13.5.0" }, digests: null }, /^digests of member 1: add hash .*$/],
      [{ membership: null }, /^the server.N lines of member 1: .*$/],
      [{}, /^whether there are more members: .*$/, view("L", null)],
      [{}, /^whether there are more members: .*$/, view("SS", null)],
      [{ membership: null, digests: null }, /^$/, view("S", null)],
    ];
    for (const [change, wanted, seen] of rows) {
      const { unknown } = healthOf(
        having({ 1: change }, having({ 1: told, 2: told, 3: told }, seen)),
      );
      assert.match(unknown.map(({ what, advice }) => `${what}: ${advice}`).join("\n"), wanted);
    }
  });
});

describe("the stop of a member", () => {
  const sound = having({ 1: PASSED, 2: PASSED, 3: PASSED });
  const rows = [
    ["a follower", sound, 2n, true, /^a quorum remains with members 1, 3$/],
    ["the leader", sound, 1n, true, /members 2, 3; it leads/],
    ["an observer", view("LFO"), 3n, true, /does not vote/],
    ["a server that stands alone", view("S", null), 1n, false, /only server/],
    ["unknown voters", view("LFF", null), 2n, false, /voters are unknown/],
    ["a leader that was not asked", view("?FFFF"), 2n, false, /leader did not answer/],
    ["two leaders", view("LLFO"), 4n, false, /each lead/],
    ["a member that is ahead", having({ 2: { isAhead: true } }), 2n, false, /still lacks/],
    [
      "other data on a voter",
      having({ 3: gauge("digest_mismatches_count", 1) }),
      2n,
      false,
      /different data on member 3.*observe --compare/,
    ],
    ["its own other data", having({ 3: { fitsLeader: false } }), 3n, false, /different data/],
    [
      "an observer with other data",
      having({ 4: { fitsLeader: false } }, view("LFFO")),
      4n,
      false,
      /different data/,
    ],
    ["another's failed test", having({ 3: FAILED }), 2n, false, /unable to elect.*member 3/],
    ["another's unfinished test", having({ 3: DOUBTED }), 2n, false, /unable to elect.*member 3/],
    ["its own failed test", having({ 3: FAILED }), 3n, true, /members 1, 2/],
    [
      "a leader whose successor may be unable to lead",
      having({ 3: tested("failures", "port-closed") }, view("LFFFF")),
      1n,
      false,
      /member 3: port-closed/,
    ],
  ];
  for (const [what, seen, sid, isSafe, reason] of rows) {
    it(`is ${isSafe ? "safe" : "refused"} for ${what}`, () => {
      const answer = mayStop(seen, sid);
      assert.equal(answer.isSafe, isSafe);
      assert.match(answer.reason, reason);
    });
  }

  it("depends on the quorum alone if different data is accepted", () => {
    const wrong = { 2: { fitsLeader: false }, 3: { fitsLeader: false } };
    const isSafe = (letters) =>
      mayStop(having(wrong, view(letters)), 1n, { acceptsDifferentData: true }).isSafe;
    assert.deepEqual([isSafe("LFF"), isSafe("LFx")], [true, false]);
  });
});

describe("members with different lines", () => {
  const linesOf = (hosts) =>
    parseMembership(hosts.map((host, i) => host && `server.${i + 1}=${host}:2:3\n`).join(""));
  /** For each member, the hosts in its lines. */
  const listing = (seen, lists) => {
    const own = lists.map(linesOf).map((lines) => ({
      lines,
      rule: new QuorumRule(lines),
      membership: votersText(lines),
    }));
    return { ...having([{}, ...own], seen), rule: own[0].rule };
  };

  it("may stop a follower exactly if each other list keeps a majority", () => {
    const answers = new Set();
    for (let seed = 1; seed <= 500; seed++) {
      const dice = new Seeded(seed);
      const letters = `LFF${dice.pick(["F", "x"])}${dice.pick(["F", "x"])}`;
      const lists = [...letters].map((_, own) =>
        [...letters].map((_, i) => i === 0 || i === own || dice.pick([0, 1, 1]) ? `h${i}` : "")
      );
      const up = [0, 1, 2, 3, 4].filter((i) => letters[i] !== "x");
      const keeps = (list, some) =>
        2 * some.filter((i) => list[i]).length > list.filter(Boolean).length;
      if (!up.every((i) => keeps(lists[i], up))) continue;
      const rest = up.filter((i) => i !== 1);
      const { isSafe } = mayStop(listing(view(letters), lists), 2n);
      assert.equal(isSafe, rest.every((i) => keeps(lists[i], rest)), `seed ${seed}`);
      answers.add(isSafe);
    }
    assert.equal(answers.size, 2);
  });

  const [OLD, MOVED] = [["a", "b", "c"], ["a", "b", "new"]];
  const unreached = (kind) => ({ selfTestReport: selfTestReport({ [kind]: ["election 3"] }) });
  const stoppable = (seen) => [1n, 2n, 3n].filter((sid) => mayStop(seen, sid).isSafe).join("");

  it("name an address whose test fails, and let its holders restart, the leader last", () => {
    const moved = having({ 1: unreached("failures"), 2: unreached("failures") });
    const seen = listing(moved, [OLD, OLD, MOVED]);
    const { findings } = healthOf(seen);
    assert.deepEqual(findings.map(({ code }) => code), ["addresses-differ"]);
    assert.match(
      findings[0].reason,
      /^member 3 has the address new:2:3, but members 1, 2 .* c:2:3/,
    );
    assert.equal(stoppable(seen), "23");
    const next = listing(having({ 1: unreached("failures"), 2: PASSED }), [OLD, MOVED, MOVED]);
    assert.equal(stoppable(next), "13");
    const besideJava = listing(having({ 1: unreached("failures") }), [OLD, OLD, MOVED]);
    assert.equal(stoppable(besideJava), "23");
    const onlyLeader = listing(having({ 1: unreached("failures"), 2: PASSED }), [OLD, OLD, MOVED]);
    assert.equal(mayStop(onlyLeader, 1n).isSafe, true, "the address works for the other");
  });

  it("are healthy if the other address works, is still being tested, or has no test", () => {
    const notesOf = (change, own = MOVED) => {
      const seen = listing(having({ 1: change, 2: change }), [OLD, OLD, own]);
      const { verdict, notes } = statusOf(seen, 0);
      assert.equal(verdict, "healthy");
      return notes.map(({ what }) => what).join();
    };
    assert.deepEqual([notesOf(PASSED), notesOf(unreached("doubts"))], ["", ""]);
    assert.equal(notesOf({}, ["a", "b", "0.0.0.0"]), "");
    assert.match(notesOf({}), /^member 3 has the address new:2:3, but .* c:2:3$/);
  });
});

describe("a check for a stop counts as skipped", () => {
  const ALL = {
    ...gauge("uptime", 1),
    membership: "a",
    fitsLeader: true,
    isTestedFromOutside: true,
  };
  const OLD = { facts: { release: "3.4.14" }, fitsLeader: null, membership: null };
  const TERSE = { facts: { gauges: new Map() } };
  const STRANGER = gauge("synced_non_voting_followers", 1);
  const rows = [
    ["never if all have run", {}, ""],
    ["if another voter has no mntr", { 3: TERSE }, "the disks and links of member 3"],
    ["not if only the stopping follower has none", { 2: TERSE }, ""],
    ["if data was not compared", { 2: { fitsLeader: null } }, "the data of member 2"],
    [
      "if a voter's lines are unknown",
      { 3: { membership: null } },
      "the server.N lines of member 3",
    ],
    ["if nobody has tried a port", { 3: { isTestedFromOutside: false } }, "the ports of member 3"],
    ["not if a zkpeer tries it", { 1: PASSED, 3: { isTestedFromOutside: false } }, ""],
    [
      "if its files are in doubt",
      { 2: tested("doubts", "files-missing") },
      "the files of member 2",
    ],
    ["not if the release lacks it", { 3: OLD }, ""],
    [
      "for the leader of an unseen follower",
      { 1: STRANGER },
      "a follower that no server.N line names",
      1n,
    ],
    ["not for another follower of it", { 1: STRANGER }, ""],
  ];
  for (const [when, changes, wanted, sid = 2n] of rows) {
    it(when, () => {
      const seen = having(changes, having({ 1: ALL, 2: ALL, 3: ALL }));
      assert.equal([...skippedChecks(seen, sid)].map(({ what }) => what).join(), wanted);
    });
  }
});

describe("the speed of a disk", () => {
  it("ignores one hiccup, shows a new fault behind a long good past, and forgets it", () => {
    const times = new FlushTimes();
    const mean = (at, cnt_fsynctime, sum_fsynctime) =>
      Math.round(times.add(facts("leader", { cnt_fsynctime, sum_fsynctime }), at).meanMs);
    assert.deepEqual([
      mean(0, 9000, 9000),
      mean(1000, 9001, 9300),
      mean(2000, 9005, 10_500),
      mean(20_000, 9015, 10_520),
    ], [1, 1, 300, 2]);
  });

  it("counts only new warnings of old releases", () => {
    const times = new FlushTimes();
    const warnings = (at, fsync_threshold_exceed_count) =>
      times.add(facts("leader", { fsync_threshold_exceed_count }), at).newWarnings;
    assert.deepEqual([warnings(0, 5), warnings(1000, 6), warnings(20_000, 6)], [0, 1, 0]);
  });
});
