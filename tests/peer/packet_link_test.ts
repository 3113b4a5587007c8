// A link of the quorum port: the requests that it writes, and its buffer, which it uses again.

import assert from "node:assert/strict";
import { connect } from "node:net";
import { it } from "node:test";
import { HostNetwork } from "../../lib/host/net/network.ts";
import { PacketLink } from "../../lib/server/peer/links/packet_link.ts";
import { OpCode, PacketType } from "../../lib/codec/txn/opcodes.ts";
import { PacketReader } from "../../lib/codec/wire/learner.ts";

const IGNORE = { packet() {}, heard() {}, drained() {}, closed() {} };

/** The packet that a link writes for a request. */
function forwarded(request) {
  const packets = new PacketLink({ remote: { host: "127.0.0.1", port: 1 } }, 1000, IGNORE);
  packets.sendRequest(request);
  const reader = new PacketReader();
  reader.push(packets.out.take());
  return reader.next();
}

it("a request is forwarded with its session and cxid unchanged (H-F14, H-F16, H-L21)", () => {
  const auth = [{ scheme: "digest", id: "u:h" }];
  const body = new Uint8Array([1, 2, 3]);
  const { data, ...rest } = forwarded({ sessionId: 0x1234n, cxid: 9, op: 5, body, auth });
  assert.deepEqual(rest, { type: PacketType.REQUEST, zxid: -1n, authinfo: auth });
  assert.deepEqual([...data], [0, 0, 0, 0, 0, 0, 0x12, 0x34, 0, 0, 0, 9, 0, 0, 0, 5, 1, 2, 3]);
});

it("createSession is forwarded without auth ids", () => {
  const [body, auth] = [new Uint8Array(4), [{ scheme: "ip", id: "::1" }]];
  const packet = forwarded({ sessionId: 1n, cxid: 0, op: OpCode.createSession, body, auth });
  assert.equal(packet.authinfo, null);
});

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
