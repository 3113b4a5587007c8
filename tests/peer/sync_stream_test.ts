// What the sync of a learner writes to its link, and when.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { PacketLink } from "../../lib/server/peer/links/packet_link.ts";
import { SyncStream } from "../../lib/server/peer/links/sync_stream.ts";
import { PacketType } from "../../lib/codec/txn/opcodes.ts";
import { PacketReader } from "../../lib/codec/wire/learner.ts";
import { emptyTxnAfterCut } from "../../lib/codec/wire/packets.ts";

describe("the sync of a learner with a large snapshot", () => {
  for (const [hasRoom, state] of [[true, "more"], [false, "waiting"]]) {
    it(hasRoom ? "continues while its link has room" : "waits when its link is full", () => {
      const link = { remote: { host: "learner", port: 1 }, queued: 0, write: () => hasRoom };
      const endless = { fill: (out, bytes) => (out.raw(new Uint8Array(bytes)), false) };
      const wire = new PacketLink(link, 1024, {});
      assert.equal(new SyncStream({ syncMode: "snap", upTo: 1n }, wire, endless, 0).run(0), state);
    });
  }
});

describe("the sync of a learner with a lost write", () => {
  // A Java member that gets only the TRUNC hides the write from the next leader.
  it("sends the TRUNC and the empty txn after it in one write", () => {
    const writes = [];
    const remote = { host: "learner", port: 1 };
    const link = { remote, queued: 0, write: (bytes) => writes.push(bytes) > 0, end() {} };
    const wire = new PacketLink(link, 1024, {});
    assert.equal(new SyncStream({ syncMode: "cut", zxid: 1n }, wire, null, 0).run(0), "done");
    wire.sendProposals([emptyTxnAfterCut(2n)]);
    wire.end();
    assert.equal(writes.length, 1);
    const reader = new PacketReader();
    reader.push(writes[0]);
    const types = [reader.next().type, reader.next().type];
    assert.deepEqual(types, [PacketType.TRUNC, PacketType.PROPOSAL]);
  });
});
