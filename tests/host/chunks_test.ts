// A runtime may read all sockets into one buffer. No link may see the bytes of another, or lose
// its own.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { connect } from "node:net";
import { describe, it } from "node:test";
import { TRANSPORTS } from "../support/transports.ts";
import { until } from "../support/until.ts";

const HOST = "127.0.0.1";
/** Many short chunks, and sizes around those of a runtime's buffers. */
const SIZES = [
  ...Array(20).fill(201),
  1,
  255,
  256,
  257,
  512,
  2048,
  4097,
  65_535,
  65_536,
  65_537,
  300_000,
];

/** Links whose handlers keep every chunk, and the sockets at their other ends. */
async function pairs(t, network, count) {
  const ends = [];
  const accepted = (link) => {
    const chunks = [];
    link.attach({ bytes: (chunk) => chunks.push(chunk), drained() {}, closed() {} });
    ends.push({ link, chunks, size: () => chunks.reduce((sum, { length }) => sum + length, 0) });
  };
  let listener;
  const { port } = await new Promise((done) => {
    listener = network.listen({ host: HOST, port: 0 }, accepted, done);
  });
  for (let i = 0; i < count; i++) {
    const socket = connect(port, HOST).on("error", () => {});
    await until(() => ends.length > i);
    ends[i].socket = socket;
  }
  listener.close();
  t.after(() => {
    for (const { link, socket } of ends) {
      link.destroy();
      socket.destroy();
    }
  });
  return ends;
}

const pattern = (size, seed) => new Uint8Array(size).map((_, i) => (i % 251) + seed);

for (const [transport, newNetwork] of Object.entries(TRANSPORTS)) {
  describe(`reading on ${transport}`, () => reading(newNetwork));
}

function reading(newNetwork) {
  it("never changes a chunk that a handler has kept", async (t) => {
    const ends = await pairs(t, newNetwork(), 3);
    const sent = ends.map(() => []);
    let total = 0;
    for (const size of SIZES) {
      for (const [i, { socket }] of ends.entries()) {
        sent[i].push(pattern(size, total + i));
        socket.write(sent[i].at(-1));
      }
      total += size;
      await until(() => ends.every((end) => end.size() === total));
    }
    for (const [i, { chunks }] of ends.entries()) {
      assert.ok(Buffer.concat(chunks).equals(Buffer.concat(sent[i])), `link ${i}`);
    }
  });

  it("loses nothing of a held link while another link is read", async (t) => {
    const [held, other] = await pairs(t, newNetwork(), 2);
    const sent = [];
    for (const [i, size] of SIZES.entries()) {
      // Releasing a link starts a read a little later, when it is held again.
      for (const on of [true, false, true]) held.link.hold(on);
      sent.push(pattern(size, i));
      held.socket.write(sent.at(-1));
      other.socket.write(new Uint8Array(1000));
      await until(() => other.size() === 1000 * (i + 1));
    }
    assert.equal(held.size(), 0);
    held.link.hold(false);
    await until(() => held.size() === SIZES.reduce((a, b) => a + b));
    assert.ok(Buffer.concat(held.chunks).equals(Buffer.concat(sent)));
    assert.ok(held.chunks.every((chunk) => chunk.constructor === Uint8Array));
  });
}
