// With `onBadMessage`, a codec reads on behind a message of a right length and a bad content. The
// judge is a new codec without that option for each message.

import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { describe, it } from "node:test";
import { clientCodec, electionCodec, quorumCodec } from "../../mod.ts";
import { Seeded } from "../support/generate.ts";
import { bytesOf, codecFor, vectors } from "./vectors.ts";

/** The vector with a shorter content, and the length that fits it. */
function shortened({ kind, bytes: hex }, random) {
  const [bytes, at] = [Buffer.from(hex, "hex"), kind === "packet" ? 12 : 0];
  const length = bytes.readInt32BE(at);
  if (length <= 0) return bytesOf(hex);
  const left = 1 + random.below(length);
  bytes.writeInt32BE(left, at);
  return Uint8Array.of(...bytes.subarray(0, at + 4 + left), ...bytes.subarray(at + 4 + length));
}

function judged(vector, bytes, number) {
  try {
    return [...codecFor(vector).decode(bytes, vector.from)][0];
  } catch (error) {
    const hasXid = vector.port === "client" && bytes.length >= 8;
    const fault = `${error.code} ${error.message.replace("message 1 ", `message ${number} `)}`;
    return {
      fault,
      from: vector.from,
      bytes,
      xid: hasXid ? Buffer.from(bytes).readInt32BE(4) : null,
    };
  }
}

describe("a codec with onBadMessage", () => {
  const STREAMS = [["request", "client"], ["event", "server"], ["notification", "acceptor"], [
    "packet",
    "leader",
  ], ["packet", "learner"]];
  for (const [kind, from] of STREAMS) {
    it(`gives each good and bad ${kind} of the ${from} in its turn, however cut`, () => {
      const some = vectors.filter((one) =>
        one.kind === kind && one.name !== "SNAP" && (kind !== "packet" || one.from === from)
      )
        .map((one) => ({ ...one, from }));
      let skipped = 0;
      for (let seed = 1; seed <= 40; seed++) {
        const random = new Seeded(seed);
        const sent = Array.from({ length: 10 }, () => random.pick(some))
          .map((one) => random.below(2) === 0 ? bytesOf(one.bytes) : shortened(one, random));
        const read = [];
        const onBadMessage = (bad) =>
          read.push({ ...bad, fault: `${bad.fault.code} ${bad.fault.message}` });
        const codec = codecFor(some[0], { onBadMessage });
        const [stream, size] = [Buffer.concat(sent), random.pick([1, 7, 5000])];
        for (let at = 0; at < stream.length; at += size) {
          for (const message of codec.decode(stream.subarray(at, at + size), from)) {
            read.push(message);
          }
        }
        codec.end(from);
        assert.deepEqual(
          read,
          sent.map((bytes, at) => judged(some[0], bytes, at + 1)),
          `seed ${seed}`,
        );
        skipped += read.filter(({ fault }) => fault).length;
      }
      assert.ok(skipped > 40, `only ${skipped} were bad`);
    });
  }

  /** What a codec makes of `[from, hex]` pairs: kinds, names of records and codes of faults. */
  function kindsOf(newCodec, ...talk) {
    const read = [];
    const codec = newCodec({ onBadMessage: ({ fault }) => read.push(fault.code) });
    for (const [from, hex] of talk) {
      for (const one of codec.decode(bytesOf(hex.replaceAll(" ", "")), from)) {
        read.push(one.reply?.body.codec?.shape.name ?? one.part?.kind ?? one.kind);
      }
    }
    return read.join(" ");
  }
  const zeros = (count) => "00".repeat(count);
  const SNAP = `0000000f ${zeros(8)} ffffffff ffffffff ${zeros(8)}`;

  it("pairs replies with requests behind bad ones with the same xid, and bad connect records", () => {
    const [getData, sync] = ["00000008 00000001 00000004", "00000008 00000001 00000009"];
    const reply = `00000014 00000001 ${zeros(16)}`;
    assert.equal(
      kindsOf(clientCodec, ["client", zeros(4) + getData + sync], [
        "server",
        zeros(4) + reply + reply,
      ]),
      "SHORT SHORT SHORT SHORT SHORT SyncResponse",
    );
  });

  it("skips a greeting with a bad address, a vote of one byte, and a znode without a path", () => {
    const votes = `ffffffffffff0000 ${zeros(8)} 00000001 78 0000001c ${zeros(28)} 00000001 00`;
    assert.equal(kindsOf(electionCodec, ["dialler", votes]), "PROTOCOL notification SHORT");
    assert.equal(
      kindsOf(quorumCodec, ["leader", `${SNAP} ffffffff ${zeros(72)} ${zeros(76)}`]),
      "packet sessionCount aclCount PROTOCOL node",
    );
  });

  it("still throws where the next message cannot be found", () => {
    const ROWS = [
      [clientCodec, "client", "ffffffff", "LENGTH"],
      [electionCodec, "acceptor", "7fffffff 00000000", "FRAME_TOO_LONG"],
      [electionCodec, "dialler", "ffffffffffff0002", "PROTOCOL"],
      [quorumCodec, "leader", `00000002 ${zeros(8)} 7fffffff 00000000`, "LENGTH"],
      [quorumCodec, "leader", `${SNAP} 00000001 2f 00000000`, "BAD_MAGIC"],
    ];
    for (const [newCodec, from, hex, code] of ROWS) {
      assert.throws(() => kindsOf(newCodec, [from, hex]), { code });
    }
  });

  it("needs a function", () => {
    assert.throws(() => clientCodec({ onBadMessage: true }), /onBadMessage must be a function/);
  });
});
