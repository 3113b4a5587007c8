// What a server's self-test report says about its disk, handles and certificates, and when a leader
// may leave its place to the others (status.md, "Self-tests"; disks.md, "A disk that hangs").

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { Routine } from "../../lib/server/peer/self_test/routine.ts";
import { SelfTest } from "../../lib/server/peer/self_test/self_test.ts";
import { whyStay } from "../../lib/server/peer/self_test/stepping_down.ts";
import { failure, majorityOf, selfTestReport } from "../support/fakes/self_test_reports.ts";
import { FakeTime } from "../support/fakes/time.ts";

/** `faults` has, by folder, the fault of its renames or "hangs". */
function server({ syncMs = 4000, logs = "/logs", faults = {}, ...ports } = {}) {
  const time = new FakeTime();
  const [files, tested, notes] = [new Set(), [], []];
  const disk = {
    write: (path) => files.add(path),
    rename(path, to, done) {
      const dir = path.slice(0, path.lastIndexOf("/"));
      tested.push(dir);
      if (faults[dir] === "hangs") return;
      if (faults[dir] === undefined && files.delete(path)) files.add(to);
      time.proc.after(0, () => done(faults[dir] ?? null));
    },
    discard: (path, done) => time.proc.after(0, () => (files.delete(path), done(null))),
  };
  const store = { dirs: { snapshots: "/data", logs }, flushBegan: null, isOverrun: false };
  const note = (level, _area, _text, { code }) => notes.push(`${level} ${code}`);
  const tests = new SelfTest({ disk, note, newClock: time.newClock, ...ports }, store, syncMs);
  const codes = () => [tests.report.failures, tests.report.doubts].map((some) => some.map(codeOf));
  return { time, tests, store, files, tested, notes, codes };
}

const codeOf = ({ code }) => code;
const certificates = (more) => ({
  certificates: {
    ends: () => [],
    lookAtFiles: (done) => done(null),
    whyUnfit: () => null,
    ...more,
  },
});

describe("the self-test report of a server", () => {
  const full = new Fault("DISK_FULL", "no space in /logs");
  const ended = { use: "members", lives: [{ beginsAt: 0, endsAt: 1, isIssuer: false }] };
  const ROWS = [
    ["all is well", { hasHandles: (count) => count <= 16, ...certificates() }, null],
    ["dataDir fails", { faults: { "/data": new Fault("DISK", "broken") } }, "disk-fails"],
    ["dataLogDir is full", { faults: { "/logs": full } }, "disk-unwritable"],
    ["a folder is read-only", {
      faults: { "/data": new Fault("DISK", "read-only", { system: "EROFS" }) },
    }, "disk-unwritable"],
    ["the test of the disk hangs", { faults: { "/logs": "hangs" } }, "disk-hangs"],
    ["15 handles are left", { hasHandles: (count) => count <= 15 }, "few-handles"],
    [
      "a store is not loaded",
      certificates({ lookAtFiles: (done) => done("x") }),
      "certificate-not-loaded",
    ],
    ["its certificate is unfit", certificates({ whyUnfit: () => "x" }), "certificate-unfit"],
    ["its certificate has expired", certificates({ ends: () => [ended] }), "certificate-expired"],
  ];
  for (const [when, options, code] of ROWS) {
    it(`has ${code ?? "no failure"} if ${when}, and the log tells it once`, () => {
      const { time, tests, codes, notes } = server(options);
      tests.renew(0);
      time.pass(60_000);
      assert.deepEqual(codes(), [code === null ? [] : [code], []]);
      assert.deepEqual(notes, code === null ? [] : [`warn ${code}`]);
    });
  }

  it("names the key of a folder and not its path, and shows the end of a fault in a second", () => {
    const faults = { "/logs": full };
    const { time, tests, codes, notes, files } = server({ faults });
    time.pass(12_200);
    assert.match(tests.report.failures[0].why, /^[^/]* in dataLogDir: no space in dataLogDir$/);
    assert.equal(files.size, 0);
    delete faults["/logs"];
    time.pass(1000);
    assert.deepEqual(codes(), [[], []]);
    time.pass(5000);
    assert.deepEqual([notes, files.size], [["warn disk-unwritable", "info disk-unwritable"], 0]);
  });

  it("costs one test of each folder in 10 s, and none after the stop", () => {
    for (const [logs, dirs] of [["/logs", ["/data", "/logs"]], ["/data", ["/data"]]]) {
      const { time, tests, tested, store, notes } = server({ logs });
      time.pass(19_000);
      tests.stop();
      store.flushBegan = time.now;
      time.pass(60_000);
      assert.deepEqual([tested, notes], [dirs, []]);
    }
  });

  it("has doubts until the tests whose results were too old have run again", () => {
    const { time, tests, codes } = server();
    time.pass(15_000);
    tests.renew(5000);
    assert.deepEqual(codes(), [[], []]);
    tests.renew(4999);
    assert.deepEqual(codes(), [[], ["disk-fails"]]);
    time.pass(1);
    assert.deepEqual(codes(), [[], []]);
  });
});

describe("a flush of the log", () => {
  const [NONE, DOUBT, FAILURE] = [[[], []], [[], ["disk-hangs"]], [["disk-hangs"], []]];
  /** The first look at it comes after 500 ms. */
  const ROWS = [
    [4000, 500, NONE],
    [4000, 1000, DOUBT],
    [4000, 4000, DOUBT],
    [4000, 4500, FAILURE],
    [100, 2000, DOUBT],
    [100, 2500, FAILURE],
    [4000, 30_000, FAILURE],
    [4000, 30_500, FAILURE, "makes a leader step down"],
    [40_000, 40_000, DOUBT],
  ];
  for (const [syncMs, ms, wanted, step] of ROWS) {
    const claim = step ??
      `is ${wanted === FAILURE ? "a failure" : wanted === DOUBT ? "a doubt" : "fine"}`;
    it(`${claim} after ${ms} ms, with a syncLimit of ${syncMs} ms`, () => {
      const { time, tests, store, codes } = server({ syncMs });
      store.flushBegan = 0;
      time.pass(ms);
      assert.deepEqual([codes(), tests.doesLogHang], [wanted, step !== undefined]);
      store.flushBegan = time.now;
      time.pass(500);
      assert.deepEqual(codes(), NONE, "the next flush counts from its own beginning");
    });
  }

  it("does not hang because the process was paused", () => {
    const { time, store, codes } = server();
    store.flushBegan = 0;
    time.pass(600);
    time.proc.pause();
    time.pass(60_000);
    time.proc.resume();
    time.pass(1);
    assert.deepEqual(codes(), DOUBT);
  });

  it("hangs at once if too many txns wait for it", () => {
    const { tests, store, codes } = server();
    store.isOverrun = true;
    assert.deepEqual(codes(), FAILURE);
    assert.match(tests.report.failures[0].why, /too many txns/);
  });
});

/** Member 1 of three. `ways` has the failure of the way to a voter, `told` its report. */
function member({ ways = {}, told = {}, port = null } = {}) {
  const made = server();
  const [sids, runs, consulted] = [new Set([2n, 3n]), [], []];
  const test = (about, found) => ({
    about,
    run: (done) => (runs.push(about.other), done({ failure: found })),
  });
  made.tests.include({
    portTest: test(failure("port-closed"), port),
    otherVoters: () => sids,
    newTests: (sid, newClock) => ({
      routines: [new Routine(newClock(), test(failure(`election ${sid}`), ways[sid] ?? null))],
      report: told[sid] ?? null,
      isMute: told[sid] === undefined,
      certificateFailure: () => null,
      consult: (since) => consulted.push(since),
    }),
    tested() {},
  });
  made.time.pass(15_000);
  return { ...made, sids, runs, consulted };
}

describe("a member", () => {
  it("reports its own ports, the ways to the others, and who is mute", () => {
    const ways = { 2: failure("election 2"), 3: failure("election 3") };
    const { tests, notes } = member({
      ways,
      told: { 2: selfTestReport() },
      port: failure("port-closed"),
    });
    const failures = ["port-closed", "election 2", "election 3"];
    assert.deepEqual([tests.report, notes.length], [selfTestReport({ failures, mute: [3n] }), 3]);
  });

  it("tests a voter that was added, and no more one that was removed", () => {
    const { time, tests, sids, runs, codes } = member({ ways: { 3: failure("election 3") } });
    sids.delete(3n);
    sids.add(4n);
    runs.length = 0;
    tests.renew(30_000);
    assert.deepEqual(codes(), [[], ["election-port-unreachable"]]);
    time.pass(20_000);
    assert.deepEqual(new Set(runs), new Set([null, 2n, 4n]));
  });
});

describe("a leader", () => {
  const followers = (...sids) => ({ sids, isQuorum: majorityOf(3) });
  const ROWS = [
    ["may leave if its followers have passed their tests", {
      2: selfTestReport(),
      3: selfTestReport(),
    }, /^null/],
    ["may leave if its followers are Java servers", {}, /^null/],
    [
      "stays for a follower's failure",
      { 2: selfTestReport({ failures: ["few-handles"] }) },
      /2: few-handles/,
    ],
    [
      "stays for a follower's doubt",
      { 3: selfTestReport({ doubts: ["election 2"] }) },
      /3: .* member 2/,
    ],
  ];
  for (const [claim, told, why] of ROWS) {
    it(claim, () => {
      const { time, tests } = member({ told });
      assert.notEqual(whyStay(1n, followers(2n, 3n), tests), null, "old results do not count");
      time.pass(1000);
      assert.match(`${whyStay(1n, followers(2n, 3n), tests)}`, why);
      assert.match(whyStay(1n, followers(2n), tests), /not a quorum/);
    });
  }

  it("stays if it cannot reach a Java follower, because the other may not either", () => {
    const { time, tests } = member({ ways: { 2: failure("election 2") } });
    whyStay(1n, followers(2n, 3n), tests);
    time.pass(1000);
    assert.match(whyStay(1n, followers(2n, 3n), tests), /member 1: .* port of member 2/);
  });

  it("has all voters repeat their tests once in 30 s", () => {
    const { time, tests, consulted } = member();
    for (const ms of [0, 29_999, 1]) {
      time.pass(ms);
      tests.renewEverywhere();
    }
    assert.deepEqual(consulted, [15_000, 15_000, 15_000, 15_000, 45_000, 45_000]);
  });
});
