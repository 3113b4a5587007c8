// What a server says about its event loop, in the log and in `status`, for made-up delays.
// system/cli/late_loop_test.ts pauses a real server, and soak/late_loop_test.ts throttles one.

import assert from "node:assert/strict";
import { it } from "node:test";
import { servingFacts } from "../../lib/tools/status/facts.ts";
import { selfTestLine, selfTestReportIn } from "../../lib/server/admin/self_test_report.ts";
import { statusOf } from "../../lib/tools/status/status.ts";
import { LateLoop } from "../../lib/server/peer/operators/late_loop.ts";
import { unknownMember } from "../../lib/tools/remote/probe.ts";
import { Seeded } from "../support/generate.ts";

/** A process in a group that has run for long without being throttled. */
class Machine {
  now = 0;
  usedMs = 0;
  readings = 0;
  lines = [];
  group = { name: "zk", processors: 0.25, periods: 1e6, throttledPeriods: 0 };
  loop = new LateLoop(
    { usedMs: () => this.usedMs, groups: () => (this.readings++, [{ ...this.group }]) },
    (level, _, text, detail) => this.lines.push([level, text, detail?.why].join(": ")),
  );

  constructor() {
    this.looks(1, 5000); // the rest of the start
  }

  looks(count, lateMs, { use = 0.1, isThrottled = false } = {}) {
    for (let i = 0; i < count; i++) {
      this.now += 500 + lateMs;
      this.usedMs += use * (500 + lateMs);
      this.group.periods += 5;
      if (isThrottled) this.group.throttledPeriods += 5;
      this.loop.look(this.now, lateMs);
    }
    return this;
  }

  get status() {
    const lateness = this.loop.lateness ?? undefined;
    const selfTestReport = selfTestReportIn(
      selfTestLine({ failures: [], doubts: [], mute: [], lateness }),
    );
    const facts = servingFacts("3.9.5-zkpeer", { mode: "standalone", lastZxid: 1n }, new Map());
    return statusOf({
      members: [{ ...unknownMember(1n, "h:1", facts), selfTestReport }],
      rule: null,
    }, 0);
  }
}

it("a day of short delays and rare hiccups says nothing, and reads no group", () => {
  const [machine, random] = [new Machine(), new Seeded(1)];
  for (let look = 1; look <= 172_800; look++) {
    machine.looks(1, look % 21 === 0 ? random.below(1000) : random.below(50), { use: 1 });
  }
  const { verdict, notes } = machine.status;
  assert.deepEqual([machine.lines, machine.readings, verdict, notes], [[], 0, "healthy", []]);
});

for (
  const [how, why, advice] of [
    [
      { isThrottled: true },
      /0.25 processors, .* in 15 of 15 periods in the last 2 s$/,
      /limits.cpu/,
    ],
    [{ use: 0.95 }, /it used 95% of a processor/, /zkpeer top/],
    [{ use: 0.05 }, /it used 5% of a processor/, /overloaded/],
  ]
) {
  it(`lateness that lasts is logged once, and is a finding until it ends: ${advice.source}`, () => {
    const machine = new Machine().looks(30, 1).looks(5, 80, how);
    assert.equal(machine.status.verdict, "healthy");
    const { verdict, findings: [finding, ...others] } = machine.looks(1, 80, how).status;
    assert.deepEqual([verdict, finding.code, others], ["degraded", "member-late", []]);
    assert.match(finding.reason, /^member 1 runs late: 5 of its last 20 timers .* up to 80 ms; /);
    assert.match(finding.reason, why);
    assert.match(finding.advice, advice);
    assert.match(machine.looks(1000, 90, how).status.reason, /20 of its last 20 .* up to 90 ms/);
    assert.ok(machine.readings < 62, `${machine.readings} readings in ten minutes`);
    assert.equal(machine.looks(20, 1).status.verdict, "degraded");
    assert.equal(machine.looks(1, 1).status.verdict, "healthy");
    assert.equal(machine.lines.length, 2);
    assert.match(machine.lines[0], /^warn: this server runs late: 5 of/);
    assert.match(machine.lines[1], /^info: this server runs on time again/);
  });
}

it("one pause is logged, and is a note for a minute", () => {
  const machine = new Machine().looks(1, 3500, { use: 0 }).looks(119, 0);
  const why =
    "its event loop stood still for at least 3500 ms; it used 0% of a processor meanwhile";
  assert.deepEqual(machine.lines, [`warn: this server ran late: ${why}`]);
  const { verdict, notes } = machine.status;
  assert.equal(verdict, "healthy");
  assert.deepEqual(notes.map(({ what }) => what), [
    `member 1 ran late within the last minute: ${why}`,
  ]);
  assert.deepEqual(machine.looks(2, 0).status.notes, []);
});

it("a row of pauses under a quota does not read the groups for each", () => {
  const machine = new Machine();
  machine.group.periods = 0;
  machine.looks(41, 1500, { isThrottled: true });
  assert.equal(machine.lines.filter((line) => /ran late.*was throttled/.test(line)).length, 40);
  assert.ok(machine.readings <= 12, `${machine.readings} readings`);
});

it("a loop that has waited for the disk does not blame the processor", () => {
  const machine = new Machine();
  for (let i = 0; i < 30; i++) machine.looks(1, 2000).loop.mayHaveWaited(2100);
  assert.deepEqual([machine.lines, machine.loop.lateness], [[], null]);
});
