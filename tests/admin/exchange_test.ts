// When the asker of a four-letter word stops reading from a server that does not close the link.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { MIB } from "../../lib/base/memory.ts";
import { exchangeBytes } from "../../lib/server/admin/exchange.ts";

/** The server sends `chunks` until the asker closes the link. Returns the answers so far. */
function answersTo(chunks, enough) {
  const answers = [];
  let handler = null;
  const link = { attach: (to) => handler = to, write: () => true, destroy: () => handler = null };
  const ports = {
    network: { dial: (_to, _within, done) => done(link) },
    newClock: () => ({ now: () => ({ mono: 0, wall: 0 }), wakeAt() {} }),
  };
  const done = ({ bytes, trouble }) => answers.push([bytes.length, trouble?.why ?? null]);
  exchangeBytes(ports, { host: "server", port: 2181 }, "srvr", 1000, false, done, enough);
  for (const chunk of chunks) handler?.bytes(chunk);
  return answers;
}

describe("an exchange on a link that stays open", () => {
  it("ends as soon as it has enough bytes", () => {
    assert.deepEqual(answersTo(Array(3).fill(new Uint8Array(1)), 2), [[2, null]]);
  });

  it("gives up on an answer of more than 64 MiB", () => {
    const chunks = Array(66).fill(new Uint8Array(MIB));
    assert.deepEqual(answersTo(chunks), [[65 * MIB, "its answer is too long"]]);
  });
});
