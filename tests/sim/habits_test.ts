// When the client of each library pings and gives up, beside a server that answers only its handshake.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SESSION_DEFAULTS } from "../../lib/client/session.ts";
import { Output } from "../../lib/codec/bytes/output.ts";
import { HABITS, sessionWith } from "../../lib/sim/habits.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { writeConnectResponse } from "../../lib/codec/wire/client.ts";

const [TIMEOUT_MS, REQUEST_AT, END] = [6000, 500, 6000];
const at = (mono) => ({ mono, wall: 0 });

function connected(habit) {
  const handler = { event() {}, state() {}, authFailed() {} };
  const session = sessionWith(habit, { below: () => 0 }, handler, SESSION_DEFAULTS);
  session.linked(at(0));
  const out = new Output(64);
  const start = out.reserve();
  const passwd = new Uint8Array(16);
  writeConnectResponse(
    out,
    { protocolVersion: 0, timeOut: TIMEOUT_MS, sessionId: 1n, passwd },
    false,
  );
  out.patchLength(start);
  session.bytes(out.take(), at(0));
  session.take();
  return session;
}

function deedsOf(session) {
  const deeds = [];
  for (let now = session.deadline; now !== null && now <= END; now = session.deadline) {
    const goesOn = session.tick(at(now));
    deeds.push(`${goesOn ? "ping" : "leave"} ${now}`);
    if (!goesOn) break;
    assert.notEqual(session.take(), null);
  }
  return deeds.join(", ");
}

/** What it does when it is idle, and after a request at 500 ms. */
const DEEDS = {
  "zkpeer": ["ping 2000, leave 4000", "ping 2500, leave 4000"],
  "Java": ["ping 2000, leave 4000", "ping 2500, leave 4000"],
  "C": ["ping 2000, leave 4000", "leave 4000"],
  "kazoo 2.8": ["ping 2000, leave 4000", "ping 2500, leave 4500"],
  "kazoo 2.11": ["ping 2000, leave 4000", "ping 2500, leave 4500"],
  "go-zookeeper": ["ping 2000, leave 4000", "ping 2000, leave 4000"],
  "node-zookeeper-client": ["ping 2000, ping 4000, ping 6000", "ping 2500, ping 4500"],
  "the crate zookeeper-client": ["ping 900, leave 2400", "ping 1400, leave 2400"],
  "the crate zookeeper": ["ping 4000", ""],
};

describe("a simulated client at a silent server", () => {
  for (const habit of HABITS) {
    it(`pings and gives up as ${habit.name} does`, () => {
      const [idle, busy] = [connected(habit), connected(habit)];
      busy.request(OpCode.whoAmI, null, () => {}, at(REQUEST_AT));
      busy.take();
      assert.deepEqual([deedsOf(idle), deedsOf(busy)], DEEDS[habit.name]);
    });
  }
});
