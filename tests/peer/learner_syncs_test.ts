// A long sync must leave time for the sockets of clients and of other learners.

import assert from "node:assert/strict";
import { it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { PacketLink } from "../../lib/server/peer/links/packet_link.ts";
import { LearnerSyncs } from "../../lib/server/peer/roles/learner_syncs.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { makeTxn } from "../../lib/codec/txn/txn.ts";

function txnAt(zxid) {
  const header = { clientId: 1n, cxid: 1, zxid, time: 0n, type: OpCode.setData };
  const record = { path: "/a", data: new Uint8Array(MIB), version: 1 };
  return makeTxn(header, { kind: "setData", record }, null);
}

it("a backlog of many parts pauses, although the link takes everything at once", () => {
  const PARTS = 20n;
  const turns = [];
  let [sent, most, zxid, alarm] = [0, 0, 0n, null];
  const link = {
    remote: { host: "a", port: 1 },
    queued: 0,
    write: ({ length }) => !!(sent += length),
  };
  const learner = { sid: 1n, log: null, packets: new PacketLink(link, MIB, {}) };
  const clock = { now: () => ({ mono: 0 }), wakeAt: (_, wake) => alarm = wake };
  const context = {
    replica: {
      logSource: () => ({
        durable: () => PARTS,
        read: (first, _last, done) => done([txnAt(first)]),
      }),
    },
    note: () => {},
    newClock: () => clock,
    busy: () => turns.push(() => learner.stream && syncs.send(1, learner, learner.stream)),
  };
  const streamed = () => {
    if (++zxid <= PARTS) syncs.beginLog({ link: 1, first: zxid, last: zxid, form: "follower" });
  };
  const options = { committed: { members: new Map() }, packetLimit: MIB };
  const syncs = new LearnerSyncs(context, clock, options, new Map([[1, learner]]), { streamed });
  for (alarm = streamed; alarm !== null; most = Math.max(most, sent)) {
    turns.push(alarm);
    [sent, alarm] = [0, null];
    while (turns.length > 0) turns.shift()();
  }
  assert.equal(zxid, PARTS + 1n);
  assert.ok(most < 4 * MIB, `${most} bytes in a row`);
});

it("a link that both ends close has its sync given up once", () => {
  let cancelled = 0;
  const learner = { cancelSync: () => cancelled++ };
  const syncs = new LearnerSyncs({}, {}, {}, new Map([[1, learner]]), {});
  assert.deepEqual([syncs.forget(1), syncs.forget(1), cancelled], [learner, null, 1]);
});
