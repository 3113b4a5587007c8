// A link of the quorum port on a real socket. It writes from one buffer, which it uses again.

import assert from "node:assert/strict";
import { connect } from "node:net";
import { it } from "node:test";
import { HostNetwork } from "../../lib/host/network.ts";
import { PacketLink } from "../../lib/peer/links/packet_link.ts";
import { PacketType } from "../../lib/txn/opcodes.ts";
import { PacketReader } from "../../lib/wire/learner.ts";

const IGNORE = { packet() {}, heard() {}, drained() {}, closed() {} };

for (const size of [1000, 100_000, 300_000]) {
  it(`packets of ${size} bytes that wait for a slow reader are not overwritten`, async () => {
    const packetOf = (i) => ({
      type: PacketType.PROPOSAL,
      zxid: BigInt(i),
      data: new Uint8Array(size).fill(i),
      authinfo: null,
    });
    let listener, sent = 0, waiting = 0;
    const port = await new Promise((done) =>
      listener = new HostNetwork().listen({ host: "127.0.0.1", port: 0 }, (link) => {
        const packets = new PacketLink(link, size, IGNORE);
        packets.attach();
        while (waiting < 5 && sent * size < 100e6) {
          packets.send(packetOf(sent++));
          packets.flush();
          if (packets.backlog > 0) waiting += 1;
        }
        packets.end();
      }, ({ port }) => done(port))
    );
    const reader = new PacketReader();
    for await (const chunk of connect(port, "127.0.0.1")) reader.push(new Uint8Array(chunk));
    listener.close();
    assert.equal(waiting, 5);
    for (let i = 0; i < sent; i++) assert.deepEqual(reader.next(), packetOf(i));
    assert.equal(reader.next(), null);
  });
}
