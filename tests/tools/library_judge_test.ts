// The judge of the libraries' bad days allows each exception only in its own case.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { verdictsOf } from "../support/libraries/judge.ts";
import { BUSY_HOLDER, HOLDER, holding, listener, READER } from "../support/libraries/roles.ts";

const LIBRARY = { notices: "always", patience: 2 / 3, readsAtConnect: false, endsSessions: false };
const UNHARMED = {
  states: [],
  disconnects: 0,
  isExpired: false,
  longestWaitMs: 0,
  eventDelaysMs: [0],
  lockFreeAfterMs: Infinity,
  twoHoldersMs: 0,
};

const [LAG, MOVE, CUT] = [{ doubtMs: 9000 }, { moveWaitsMs: 9000 }, { cutsClients: "both ways" }];
const SLOW = { roundTripMs: 1000 };
const TWO = { twoHoldersMs: 2000 };
const ONCE = { disconnects: 1 };
const GAVE_UP = { isExpired: true, states: [{ afterMs: 8000 }], lockFreeAfterMs: 12_000 };
const NO_EVENT = { eventDelaysMs: [Infinity] };
const freeAfter = (lockFreeAfterMs) => ({ lockFreeAfterMs });
const told = (share) => holding(listener(share));

// What it is, the day, the role, zkpeer's figures, Java's, and the library. The timeout is 12 s.
const ALLOWED = [
  ["a holder's disconnect at a lagging member", LAG, HOLDER, ONCE],
  ["a holder's wait there", LAG, holding(READER), { longestWaitMs: 7000 }],
  ["a library that then gives up", LAG, HOLDER, GAVE_UP, {}, { endsSessions: true }],
  ["a reader's wait for its move", MOVE, READER, { longestWaitMs: 9000 }],
  ["a reader's disconnect in that wait", MOVE, READER, ONCE],
  ["a holder's wait for an extension", SLOW, holding(READER), { longestWaitMs: 3000 }],
  ["a later lock after an event", CUT, told(0.5), freeAfter(19_000), freeAfter(12_000)],
  ["a silent holder without its event", CUT, told(0.8), NO_EVENT],
  ["a second holder with a busy kazoo", CUT, BUSY_HOLDER, TWO, TWO, { notices: "idle" }],
];
const REFUSED = [
  ["a reader's disconnect at a lagging member", LAG, READER, ONCE],
  ["a holder's second disconnect there", LAG, HOLDER, { disconnects: 2 }],
  ["a holder's wait beyond the lag", LAG, holding(READER), { longestWaitMs: 9000 }],
  ["a holder's disconnect after a short doubt", { doubtMs: 4000 }, HOLDER, ONCE],
  ["a lock that the server ends there", LAG, HOLDER, { ...GAVE_UP, ...freeAfter(7000) }, {}, {
    endsSessions: true,
  }],
  ["a wait beyond the move's commit", MOVE, READER, { longestWaitMs: 11_000 }],
  ["an idle client's disconnect in a move", MOVE, HOLDER, ONCE],
  ["a wait of five round trips", SLOW, holding(READER), { longestWaitMs: 5000 }],
  ["a reader's wait on a slow link", SLOW, READER, { longestWaitMs: 3000 }],
  ["a later lock without an event", CUT, HOLDER, freeAfter(19_000), freeAfter(12_000)],
  ["a lock that is much later", CUT, told(0.5), freeAfter(21_000), freeAfter(12_000)],
  ["a missing event of a holder that was heard", CUT, told(0.5), NO_EVENT],
  ["a missing event of a watcher", CUT, listener(0.8), NO_EVENT],
  ["a second holder that Java has too", CUT, HOLDER, TWO, TWO],
  ["a second holder with an idle kazoo", CUT, HOLDER, TWO, TWO, { notices: "idle" }],
  ["a second holder that Java lacks", CUT, HOLDER, TWO, {}, { notices: "never" }],
  ["a second holder that a close could tell", LAG, HOLDER, TWO, TWO, { notices: "never" }],
];

describe("the judge of the libraries", () => {
  for (const [isAllowed, rows] of [[true, ALLOWED], [false, REFUSED]]) {
    for (const [what, day, role, ours, java, library] of rows) {
      it(`${isAllowed ? "allows" : "refuses"} ${what}`, () => {
        const verdicts = verdictsOf(day, {
          library: { ...LIBRARY, ...library },
          role,
          timeoutMs: 12_000,
          ours: { ...UNHARMED, ...ours },
          java: { ...UNHARMED, ...java },
        });
        assert.deepEqual(verdicts.map(({ exception }) => exception !== null), [isAllowed]);
      });
    }
  }
});
