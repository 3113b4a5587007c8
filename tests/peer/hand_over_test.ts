// The steps of a leader that leaves on purpose, one by one (quorum.md 7.13). step_down_test.ts has
// whole ensembles.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { HandOver } from "../../lib/server/peer/roles/hand_over.ts";
import { StepDown } from "../../lib/server/peer/step_down.ts";
import { FakeTime } from "../support/fakes/time.ts";

describe("a hand-over", () => {
  /** Events: a pause in ms, "commit" of all, "ack" of all by member 2, or the "end" of the role. */
  const ROWS = [
    ["is ready when all is committed", null, [5, "commit"], ["5 ready"]],
    ["is late after a second", null, [1000, "commit"], ["1000 late"]],
    [
      "gives the successor one more txn",
      2n,
      ["commit", 5, "ack", 5, "ack"],
      ["5 favour 2", "10 ready"],
    ],
    ["favours nobody while a write is open", 2n, ["ack"], ["1000 late"]],
    ["favours no successor that lags", 2n, ["commit"], ["1000 late"]],
    ["favours nobody once it is late", 2n, [1000, "commit", "ack"], ["1000 late"]],
    [
      "cannot be late once it has favoured",
      2n,
      ["commit", 900, "ack"],
      ["900 favour 2", "1900 ready"],
    ],
    ["ends with the role", 2n, [5, "end", "commit", "ack"], ["5 ended"]],
    ["has only one result", null, ["commit", "end"], ["0 ready"]],
  ];
  for (const [claim, successor, events, wanted] of ROWS) {
    it(claim, () => {
      const [time, seen] = [new FakeTime(), []];
      let acked = null;
      const leader = {
        outstandingCount: 1,
        hasAll: (sid) => sid === acked,
        favour: (sid) => (acked = null, seen.push(`${time.now} favour ${sid}`)),
      };
      const done = (result) => seen.push(`${time.now} ${result}`);
      const handOver = new HandOver(leader, successor, time.newClock(), done);
      for (const event of [0, ...events, 5000]) {
        if (event === "commit") leader.outstandingCount = 0;
        else if (event === "ack") acked = 2n;
        else if (event === "end") handOver.end("ended");
        else time.pass(event);
        handOver.look();
      }
      assert.deepEqual(seen, wanted);
    });
  }
});

/** A leader whose hand-over takes 10 ms. `seen` has what it does and answers, with the times. */
function leading({ result = "ready", obstacle = null, server = {}, ...more } = {}) {
  const [time, seen] = [new FakeTime(), []];
  const log = (text) => seen.push(`${time.now} ${text}`);
  const member = {
    leaderRole: {
      server,
      whyNoHandOver: () => obstacle,
      finish: (to, done) => (log(`finish for ${to}`), time.proc.after(10, () => done(result))),
      goOn: () => log("go on"),
      handOver: () => log("hand over"),
    },
    isRoleYoung: false,
    whyStay: () => null,
    standAside: () => log("stand aside"),
    ...more,
  };
  const stepDown = new StepDown(member, time.newClock());
  const ask = (to = null) => stepDown.ask(to, (refusal) => log(refusal ?? "done"));
  return { time, seen, member, stepDown, ask };
}

describe("a request to step down", () => {
  const ENDED = "this server has stopped leading for another reason";
  const LATE = "did not acknowledge the open writes in time";
  const doubt = { whyStay: () => "a doubt" };
  const steps = (at, to) => [
    `${at} finish for ${to}`,
    ...["stand aside", "hand over", "done"].map((step) => `${at + 10} ${step}`),
  ];
  /** The last column changes the member after 5 ms. */
  const ROWS = [
    ["makes the leader stand aside before its role ends", {}, 2n, steps(0, 2n)],
    ["is refused by a follower", { leaderRole: null }, null, ["0 this server does not lead"]],
    ["is refused before the leader serves", { server: null }, 2n, ["0 this server does not lead"]],
    ["is refused at once for an unfit successor", { obstacle: "no vote" }, 2n, ["0 no vote"]],
    ["waits for the self-tests", doubt, null, steps(20, null), { whyStay: () => null }],
    ["is refused if they do not pass in 8 s", doubt, null, ["8000 a doubt"]],
    ["waits while the role is young", { isRoleYoung: true }, 2n, steps(20, 2n), {
      isRoleYoung: false,
    }],
    ["does not end the next role", doubt, null, [`20 ${ENDED}`], { leaderRole: {} }],
    ["does not end a role that began during the hand-over", {}, 2n, [
      "0 finish for 2",
      `10 ${ENDED}`,
    ], { leaderRole: {} }],
    ["fails if the role ends meanwhile", { result: "ended" }, 2n, [
      "0 finish for 2",
      `10 ${ENDED}`,
    ]],
    ["lets the leader go on if the successor is late", { result: "late" }, 2n, [
      "0 finish for 2",
      "10 go on",
      `10 server 2 ${LATE}`,
    ]],
    ["lets the leader go on if the quorum is late", { result: "late" }, null, [
      "0 finish for null",
      "10 go on",
      `10 a quorum ${LATE}`,
    ]],
  ];
  for (const [claim, options, to, wanted, change] of ROWS) {
    it(claim, () => {
      const { time, seen, member, ask } = leading(options);
      ask(to);
      time.pass(5);
      Object.assign(member, change);
      time.pass(20_000);
      assert.deepEqual(seen, wanted);
    });
  }

  it("is refused during another one, but not after it", () => {
    const { time, seen, ask } = leading(doubt);
    for (const ms of [1, 9999, 10_000]) {
      ask();
      time.pass(ms);
    }
    assert.deepEqual(seen, ["1 another step-down is under way", "8000 a doubt", "18000 a doubt"]);
  });

  it("does nothing more when the server has stopped", () => {
    const { time, seen, member, stepDown, ask } = leading(doubt);
    ask();
    stepDown.stop();
    member.whyStay = () => null;
    time.pass(20_000);
    assert.deepEqual(seen, []);
  });
});
