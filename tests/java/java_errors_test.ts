// Errors in Java's log are sorted into kinds, without the parts that differ from run to run.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  errorKind,
  isJudgedByKind,
  isNeverFine,
  listedKinds,
} from "../support/servers/java_errors.ts";

const AT = "2026-11-21 14:27:20,775";
/** Logged by a selector of 3.4 whose links are closed while it uses them. */
const SHUT = `${AT} [NIOServerCxn.Factory:/127.1.2.3:4111] WARN  NIOServerCnxnFactory - Ignoring ` +
  'unexpected runtime exception\njava.lang.NullPointerException: Cannot invoke "x" because "sc" is ' +
  "null\n\tat org.apache.zookeeper.server.NIOServerCnxnFactory.run(NIOServerCnxnFactory.java:215)";
/** Logged by a former leader that is asked for its status just after it stopped leading. */
const ASKED = `${AT} [NIOWorkerThread-4] WARN  WorkerService - Unexpected exception\n` +
  'java.lang.NullPointerException: Cannot invoke "x.Leader.y()" because "leader" is null\n' +
  "\tat org.apache.zookeeper.server.command.StatCommand.commandRun(StatCommand.java:66)\n" +
  "\tat org.apache.zookeeper.server.NIOServerCnxn.doIO(NIOServerCnxn.java:1)";

describe("the kind of a record of Java's log", () => {
  const rows: [string, string, string | null][] = [
    ["a record that is not an error", `${AT} [main] INFO Leader - LEADING`, null],
    [
      "a message",
      `${AT} [LearnerHandler-/127.1.2.3:4111] ERROR LearnerHandler - Unhandled scenario for peer ` +
      "sid: 2 fall back to use snapshot",
      "ERROR LearnerHandler: Unhandled scenario for peer sid: # fall back to use snapshot",
    ],
    [
      "a link that breaks",
      `${AT} [Sender] ERROR LearnerHandler - Exception while sending\n` +
      "java.net.SocketException: Broken pipe\n\tat java.base/Foo.bar(Foo.java:1)",
      "ERROR LearnerHandler: a link is broken",
    ],
    [
      "a link that is closed",
      `${AT} [SyncThread:1] ERROR ZooKeeperCriticalThread - Severe unrecoverable error, from ` +
      "thread : SyncThread:1\njava.lang.NullPointerException\n\tat org.apache.Foo.bar(Foo.java:1)",
      "ERROR ZooKeeperCriticalThread: Severe unrecoverable error, from a thread / " +
      "NullPointerException",
    ],
    [
      "an exception of its own kind behind another",
      `${AT} [CommitProcessor:2] ERROR DataTree - Failed to apply 0x100000007\n` +
      "java.lang.RuntimeException: no\n\tat a.B.c(B.java:2)\nCaused by: java.io.IOException: x",
      "ERROR DataTree: Failed to apply # / RuntimeException, link",
    ],
    [
      "a warning that a sound server does not print",
      SHUT,
      "WARN NIOServerCnxnFactory: Ignoring unexpected runtime exception / NullPointerException",
    ],
    [
      "a fault in any request",
      ASKED,
      "WARN WorkerService: Unexpected exception / NullPointerException at StatCommand.commandRun",
    ],
    [
      "a client that hung up on 3.4",
      `${AT} [CommitProcessor:1] ERROR NIOServerCnxn - Unexpected Exception: \n` +
      "java.nio.channels.CancelledKeyException\n\tat org.apache.Foo.bar(Foo.java:1)",
      "ERROR NIOServerCnxn: a link is broken",
    ],
  ];
  for (const [what, record, kind] of rows) {
    it(`of ${what} is ${kind}`, () => assert.equal(errorKind(record), kind));
  }

  it("is listed when only Java logs it, except for errors that halt a server", () => {
    const listed = listedKinds();
    assert.ok(listed.has(errorKind(ASKED) ?? ""));
    assert.ok(!listed.has(errorKind(ASKED.replace("StatCommand.c", "ByUs.c")) ?? ""));
    for (const kind of listed) assert.doesNotMatch(kind, /UNMATCHED|apply|digest|Committing/i);
  });

  it("is not listed if a wrong packet of ours would cause it too", () => {
    const records = [
      `${AT} [QuorumPeer] WARN  Learner - Got zxid 0x1b00000a36 expected 0x1b00000a37`,
      `${AT} [LearnerHandler-/127.0.0.1:59116] ERROR Leader - NEWLEADER ACK from sid: 3 is from ` +
      "a different epoch - current 0x1100000000 received 0x1000000552",
    ];
    for (const kind of records.map(errorKind)) {
      assert.ok(isJudgedByKind(kind) && !listedKinds().has(kind), kind);
    }
  });

  it("is not accepted where it matters who led", () => {
    const fell = `${AT} [QuorumPeer] WARN  Learner - Exception when following the leader\n` +
      "java.lang.NullPointerException\n\tat org.apache.Foo.bar(Foo.java:1)";
    assert.ok(isNeverFine(fell) && isNeverFine(SHUT));
    assert.equal(isJudgedByKind(errorKind(fell) ?? ""), false);
    assert.ok(
      !listedKinds().has(errorKind(fell) ?? ""),
      "else a leader of ours had the excuse too",
    );
    assert.equal(isJudgedByKind(errorKind(SHUT) ?? ""), true);
  });
});
