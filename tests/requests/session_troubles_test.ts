// The warnings about sessions that expire, and about locks whose holder stays.

import assert from "node:assert/strict";
import { describe } from "node:test";
import { hex } from "../../lib/base/ids.ts";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { FakeServer } from "../support/fakes/server.ts";
import { it } from "../support/fakes/story.ts";

function clientAt(server, host) {
  const client = server.dial(host);
  client.connect(20_000);
  return client;
}

const warnings = ({ notes, details }, text) => details.filter((_, i) => notes[i].startsWith(text));

describe("the warning about an expired session", () => {
  for (const hasLeft of [false, true]) {
    it(`names the host and the ephemerals of a client that ${hasLeft ? "left" : "is silent"}`, () => {
      const server = new FakeServer();
      const client = clientAt(server, "10.0.0.8");
      for (const name of "abcde") client.create(`/${name}`, "", 1);
      clientAt(server, "10.0.0.9").ask(OpCode.closeSession, () => {});
      if (hasLeft) client.close();
      server.pass(30_000);
      assert.deepEqual(warnings(server, "a session has expired"), [
        { client: "10.0.0.8", session: hex(client.sessionId), ephemerals: 5, paths: "/a /b /c" },
      ]);
    });
  }

  it("comes ten times in a minute, and then counts the others", () => {
    const server = new FakeServer();
    for (const count of [30, 1]) {
      for (let i = 0; i < count; i++) clientAt(server, `10.0.0.${i}`);
      server.pass(90_000);
    }
    const lines = warnings(server, "a session has expired");
    assert.deepEqual([lines.length, lines[10].omitted], [11, 20]);
  });
});

describe("the warning about a stuck lock", () => {
  /** Every 10 s, the waiter creates a znode. Then it deletes that one, or its oldest. */
  function after(name, isStuck) {
    const server = new FakeServer();
    const [holder, waiter] = ["10.0.0.1", "10.0.0.2"].map((host) => clientAt(server, host));
    holder.create("/l");
    (isStuck ? holder : waiter).create(`/l/${name}`, "", 3);
    for (let i = 1; i <= 6; i++) {
      holder.read(OpCode.exists, "/");
      server.pass(10_000);
      waiter.create(`/l/${name}`, "", 3);
      assert.equal(waiter.delete(`/l/${name}000000000${isStuck ? i : i - 1}`), 0);
    }
    return { lines: warnings(server, "waiters give up"), session: hex(holder.sessionId) };
  }

  for (const name of ["_c_1-lock-", "1f__lock__"]) {
    it(`names the holder once: ${name}`, () => {
      const { lines, session } = after(name, true);
      const holder = `/l/${name}0000000000`;
      assert.deepEqual(lines, [{ holder, session, client: "10.0.0.1", ageSeconds: 30 }]);
    });
  }

  it("does not come for a lock that is passed on, for an election or for readers", () => {
    for (const [name, isStuck] of [["lock-", false], ["latch-", true], ["1f__rlock__", true]]) {
      assert.deepEqual(after(name, isStuck).lines, []);
    }
  });
});
