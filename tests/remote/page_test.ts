// Answers of a member, as words and as pages: numbers of 64 bits stay exact.

import assert from "node:assert/strict";
import { it } from "node:test";
import { parseMembership } from "../../lib/server/config/config.ts";
import { digestsOf, gaugesOf, readFacts, sessionsOf } from "../../lib/tools/remote/facts.ts";
import { identityInConf, sidsBehind } from "../../lib/tools/remote/identity.ts";

it("digests of a page keep all 64 bits", () => {
  const page =
    '{"digests": [{"zxid": 9007199254740993, "digest": -2}, {"zxid": 1.5, "digest": 1}]}';
  assert.deepEqual([...digestsOf(page)], [[2n ** 53n + 1n, 2n ** 64n - 2n]]);
});

it("sessions are the same by the word and by the page", () => {
  const word = " /10.0.0.1:5[1](queued=0,recved=7,sent=7,sid=0x100000000000001,lop=PING,to=4000," +
    "avglat=2)\n /10.0.0.2:6[0](queued=0,recved=1,sent=0)\n\n";
  const page = `{ "connections" : [ { "remote_socket_address" : "10.0.0.1:5",
    "packets_received" : 7, "session_id" : 72057594037927937, "last_operation" : "PING",
    "session_timeout" : 4000, "avg_latency" : 2
  }, { "remote_socket_address" : "10.0.0.2:6", "session_id" : 0 } ], "error" : null }`;
  const session = { id: "0x100000000000001", client: "10.0.0.1:5", timeoutMs: 4000 };
  for (const answer of [word, page]) {
    assert.deepEqual(sessionsOf(answer), [{
      ...session,
      received: 7,
      lastOp: "PING",
      latencyMs: 2,
    }]);
  }
});

it("gauges of a page keep their text, at any depth", () => {
  const gauges = gaugesOf('{"a": 1.0, "b": "x", "c": {"d": 1.0E7}, "e": [3], "f": 1, "f": true}');
  assert.deepEqual(Object.fromEntries(gauges), { a: "1.0", b: "x", d: "1.0E7", f: "true" });
});

it("a page that is cut off or nested without end tells nothing", () => {
  for (const page of ['{"digests": [{"zxid": 1, "digest": 2}', '{"a":'.repeat(100_000)]) {
    assert.equal(digestsOf(page).size, 0);
    assert.equal(readFacts(page).state, "foreign");
  }
});

it("a member's number comes from the word conf or from its page", () => {
  const answers = ["a=1\nserverId=9007199254740993\n", '{"server_id" : 9007199254740993}', "a=1"];
  const sid = 2n ** 53n + 1n;
  assert.deepEqual(answers.map((conf) => identityInConf(conf).sid), [sid, sid, null]);
});

it("a session id names the members with its first byte, or that byte", () => {
  const members = parseMembership("server.1=a:1:2\nserver.257=b:1:2\nserver.456=c:1:2");
  const sids = [1n, -56n, 9n].map((byte) => sidsBehind(byte << 56n, members));
  assert.deepEqual(sids, [[1n, 257n], [456n], [9n]]);
});
