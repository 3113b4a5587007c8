// How long a member without a leader holds its clients, and what it logs and counts
// (leader_changes.md, "When clients are closed"). keeping_test.ts has whole ensembles.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { ClientHold } from "../../lib/server/peer/client_hold.ts";
import { FakeLearner } from "../support/fakes/learner.ts";
import { it } from "../support/fakes/story.ts";
import { FakeTime } from "../support/fakes/time.ts";

const BACKEND = { role: "follower" };

/** The role of epoch 0 has just ended. Each client has a session of 10 s. */
function holding({ maxMs = 5000, silentMs = 0, count = 1, hasQuorumLeft = false } = {}) {
  const [time, learner] = [new FakeTime(), new FakeLearner()];
  time.pass(learner.mono);
  Object.defineProperty(learner, "mono", { get: () => time.now });
  const clients = Array.from({ length: count }, () => learner.connect());
  const [calls, notes, began] = [[], [], time.now];
  const note = (_level, _area, _text, detail) => notes.push(detail);
  const handler = {
    begins: () => calls.push("begins"),
    ends: () => calls.push("ends"),
    hasQuorumLeft: () => hasQuorumLeft,
  };
  const hold = new ClientHold(maxMs, time.newClock(), note, handler);
  assert.equal(hold.takesArrivals, false);
  hold.begin(learner.server, began - silentMs);
  return { time, learner, hold, clients, calls, notes, began };
}

describe("a hold", () => {
  const elect = (epoch) => (hold) => hold.takeOver(epoch, BACKEND, null) && hold.release();
  const followOn = (hold) => hold.othersFollowOn();
  const twice = (hold) => [1, 2].forEach(() => hold.closeAll("not_serving"));
  const wait = () => {};
  const closed = (reason, heldMs) => [{ kept: 0, closed: 1, [reason]: 1, heldMs }];
  const SILENT = { silentMs: 9000 };
  const ELECTING = { ...SILENT, hasQuorumLeft: true };
  /** After the pause and the event: the log, and whether clients that arrive may still wait. */
  const ROWS = [
    ["keeps a client for the next epoch", {}, 50, elect(1n), [
      { kept: 1, closed: 0, heldMs: 50 },
    ], false],
    ["closes it in the same epoch", {}, 50, elect(0n), closed("same_epoch", 50), true],
    ["closes it after a missed epoch", {}, 50, elect(2n), closed("skipped_epoch", 50), true],
    ["keeps it within a quarter of its timeout", {}, 2499, wait, [], true],
    ["closes it after that quarter", {}, 2500, wait, closed("timeout", 2500), true],
    ["counts the leader's silence", { silentMs: 2000 }, 500, wait, closed("timeout", 500), true],
    ["listens for 400 ms after a long silence", SILENT, 399, wait, [], true],
    ["closes it then", SILENT, 400, wait, closed("timeout", 400), true],
    ["keeps it if a quorum has left too", ELECTING, 999, wait, [], true],
    ["but only for a tenth of its timeout", ELECTING, 1000, wait, closed("timeout", 1000), true],
    [
      "and within maxClientHoldTime",
      { ...ELECTING, maxMs: 700 },
      700,
      wait,
      closed("timeout", 700),
      false,
    ],
    ["ends after maxClientHoldTime", { maxMs: 700 }, 700, wait, closed("timeout", 700), false],
    ["gives the others time to notice the leader's end", {}, 1199, followOn, [], true],
    ["ends if they still follow it then", {}, 1200, followOn, closed("same_epoch", 1200), false],
    ["ends once", {}, 5, twice, closed("not_serving", 5), false],
    ["takes arrivals without old clients, and logs nothing", { count: 0 }, 4999, wait, [], true],
  ];
  for (const [claim, options, ms, event, wanted, takesArrivals] of ROWS) {
    it(claim, () => {
      const { time, hold, clients, notes } = holding(options);
      time.pass(ms);
      event(hold);
      assert.deepEqual([notes, hold.takesArrivals], [wanted, takesArrivals]);
      for (const { isClosed } of clients) assert.equal(isClosed, wanted[0]?.closed === 1);
    });
  }

  it("tells its beginning and its end once, and leaves the next role alone", () => {
    const { time, hold, calls, clients, learner } = holding();
    assert.equal(hold.server, learner.server);
    elect(1n)(hold);
    learner.server.tick = () => assert.fail("the alarm of the hold has rung");
    hold.release();
    hold.closeAll("not_serving");
    time.pass(9000);
    assert.deepEqual([calls, clients[0].isClosed, hold.server], [["begins", "ends"], false, null]);
  });

  it("does not begin with maxClientHoldTime=0", () => {
    const { hold, calls, clients, notes } = holding({ maxMs: 0 });
    assert.deepEqual([calls, notes, clients[0].isClosed, hold.server], [[], [], true, null]);
    assert.equal(hold.takeOver(1n, BACKEND, null), null);
  });

  it("counts its clients since the start", () => {
    const { time, hold, learner } = holding({ count: 2 });
    elect(1n)(hold);
    hold.begin(learner.server, time.now);
    hold.closeAll("tree_replaced");
    assert.deepEqual([...hold.gauges()].filter(([, count]) => count !== 0), [
      ["hold_kept_clients", 2],
      ["hold_closed_tree_replaced", 2],
    ]);
  });
});

describe("a client that arrives waits", () => {
  /** The hold, the client's arrival in it, its timeout, the number of members, the end. */
  const ROWS = [
    ["a quarter of its timeout", {}, 100, 10_000, 3, 2500],
    ["less after a silence", { silentMs: 1000 }, 100, 10_000, 3, 1500],
    ["a second even after a long silence", { silentMs: 9000 }, 100, 30_000, 3, 1000],
    ["only a tenth of a short timeout then", { silentMs: 9000 }, 100, 4000, 3, 400],
    ["no longer than maxClientHoldTime", {}, 100, 40_000, 3, 5000],
    ["less where it has more members to try", {}, 100, 12_000, 5, 2100],
    ["as if there were three members at least", {}, -500, 10_000, 1, 2000],
  ];
  for (const [claim, options, arrivedAt, timeoutMs, hosts, until] of ROWS) {
    it(claim, () => {
      const { hold, began } = holding(options);
      assert.equal(hold.waitsUntil(began + arrivedAt, timeoutMs, hosts) - began, until);
    });
  }
});
