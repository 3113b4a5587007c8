// The judge of the two promises to a session, on both sides of each of its rules.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { SessionJudge } from "../../lib/sim/session_judge.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";

const SESSION = 7n;
const txn = (type, cxid, zxid, body = {}, clientId = SESSION) => (
  { header: { clientId, cxid, type, zxid }, body }
);
const commit = (...fields) => (judge) => judge.committed(txn(...fields), 0);
const write = (cxid, zxid, clientId) => commit(OpCode.setData, cxid, zxid, {}, clientId);
const multi = (type) => commit(OpCode.multi, 3, 6n, { kind: "multi", parts: [{ type }] });
/** The session has sent the requests 1 to 3 before, and now sees the zxid 5. */
const answer = (judge) =>
  judge.answered({ session: SESSION, server: "s1", earlierXid: 3, zxid: 5n });

const sign = (writtenAt, hasLeft = false) => (judge) =>
  judge.heard({
    session: SESSION,
    server: "s1",
    kind: "reply",
    timeoutMs: 3000,
    writtenAt,
    hasLeft: () => hasLeft,
  });
const end = (at, cxid = 0) => (judge) => judge.committed(txn(OpCode.closeSession, cxid, 9n), at);

function judges(rows, wrong) {
  for (const [what, steps, isWrong] of rows) {
    it(`${what}: ${isWrong ? "found" : "accepted"}`, () => {
      const found = [];
      const judge = new SessionJudge((text) => found.push(text));
      for (const step of steps) step(judge);
      assert.deepEqual(found.map((text) => wrong.test(text)), isWrong ? [true] : []);
    });
  }
}

describe("the first answer after a reconnect", () =>
  judges([
    ["shows an earlier write", [write(3, 5n), answer], false],
    ["lacks an earlier write that is committed", [write(3, 6n), answer], true],
    ["lacks an earlier write that is committed later", [answer, write(3, 6n)], true],
    ["lacks a write of its own connection", [answer, write(4, 6n)], false],
    ["lacks a write of another session", [answer, write(3, 6n, 8n)], false],
    ["lacks a write that has failed", [answer, commit(OpCode.error, 3, 6n)], false],
    ["lacks a multi", [answer, multi(OpCode.setData)], true],
    ["lacks a multi that has failed", [answer, multi(OpCode.error)], false],
  ], /^a reconnect has hidden a write: s1 showed 0x5 .* request 3 was executed as 0x6$/));

describe("a session of 3 s", () =>
  judges([
    ["expires 2 s after its server wrote", [sign(1000), end(3000)], false],
    ["expires sooner", [sign(1000), end(2999)], true],
    ["expires too soon for a frame that is still on its way", [end(2999), sign(1000)], true],
    ["expires in time for a frame that is still on its way", [end(3000), sign(1000)], false],
    ["is accepted after it has expired", [end(1000), sign(5000)], true],
    ["expires soon after its client has left", [sign(1000, true), end(1001)], false],
    ["is closed by its client", [sign(1000), end(1001, 4)], false],
    ["is ended by the run", [sign(1000), (judge) => judge.endsByForce(SESSION), end(1001)], false],
    ["has moved to Java", [sign(1000), (judge) => judge.unbound(SESSION), end(1001)], false],
  ], /^a session has expired before its client could know: 0x7 of 3000 ms /));
