// A capture that begins in mid-stream reads long messages, and its first lines say what it could not
// read.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { findingsText } from "../../../lib/tools/capture/output/findings.ts";
import { OpCode } from "../../../lib/codec/txn/opcodes.ts";
import { b32, Conversation, pcapFile, put, seeded } from "../../capture/capture_build.ts";
import { decodeAll } from "../../capture/capture_damage.ts";

const sized = (bytes) => put(b32(bytes.length), bytes);
const setData = (xid, data) =>
  sized(put(b32(xid), b32(OpCode.setData), sized(Buffer.from("/big")), sized(data), b32(-1)));
const reply = (xid, { length }) =>
  sized(put(...[xid, 0, xid, 0].map(b32), new Uint8Array(52), b32(length), new Uint8Array(12)));
const talk = (segmentMax) =>
  new Conversation(["10.0.0.1", 40_000], ["10.0.0.2", 2181], { segmentMax });
const PLAIN = new Proxy({}, { get: () => (text) => text });
const firstLines = (facts) => findingsText(facts, PLAIN).split("\n").slice(0, 2).join(" ");

describe("a capture that begins in mid-stream", () => {
  for (const [seed, kB] of [270, 300, 500, 900, 1040, 1300].entries()) {
    it(`reads each whole request of ${kB} kB, and counts the bytes before the first`, () => {
      const random = seeded(seed);
      const pattern = [[0], [120], Array.from({ length: 4099 }, () => random(256))][seed % 3];
      const data = Buffer.alloc(1000 * kB, Buffer.from(pattern));
      const one = talk([1448, 8948, 65_000][random(3)]);
      const cut = seed % 2 === 0 ? 0 : data.length - random(20_000);
      if (cut > 0) one.send(0, setData(1, data).subarray(-cut));
      for (const xid of [2, 3]) one.send(0, setData(xid, data)).send(1, reply(xid, data));
      const { messages, facts } = decodeAll(pcapFile(one.frames));
      assert.deepEqual(
        messages.map(({ name, xid }) => `${name} ${xid}`),
        [2, 2, 3, 3].map((xid) => `setData ${xid}`),
      );
      assert.equal(facts.unreadable, cut);
      assert.deepEqual(facts.findings.map(({ what }) => what), kB > 740 ? ["large znode"] : []);
      assert.equal(firstLines(facts).includes(`${cut} bytes could not be read`), cut > 0);
    });
  }

  it("says so if a connection to the client port never shows a whole message", () => {
    const { facts } = decodeAll(pcapFile(talk(1448).send(0, Buffer.alloc(5000, "x")).frames));
    assert.match(firstLines(facts), /5000 bytes could not be read/);
  });
});
