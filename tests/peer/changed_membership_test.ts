// What a reconfig request asks for, and the codes of the requests that are refused: each as a Java
// server of 3.9.5 answers it, unless the title says otherwise.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { configText, parseMembership } from "../../lib/server/config/config.ts";
import { changedMembership } from "../../lib/server/peer/changed_membership.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";

const { BADARGUMENTS, MARSHALLINGERROR } = ErrorCode;
const THREE = "server.1=a:1:2:participant;0.0.0.0:9\nserver.2=b:1:2:participant;0.0.0.0:9\n" +
  "server.3=c:1:2:observer;0.0.0.0:9";
const GROUPED = "server.1=a:1:2\nserver.2=b:1:2\ngroup.1=1:2";
const NOTHING = { joiningServers: null, leavingServers: null, newMembers: null };

type Asked = Partial<typeof NOTHING | Record<keyof typeof NOTHING, string>>;

const ask = (asked: Asked, current = THREE, standaloneEnabled = true) => {
  const rules = { multiAddress: false, standaloneEnabled };
  const next = changedMembership(
    parseMembership(current),
    { ...NOTHING, ...asked },
    rules,
    0x100000005n,
  );
  return typeof next === "number" ? next : configText(next).replaceAll(";0.0.0.0:9", "");
};

const [ONE, TWO, OBSERVER] = [
  "server.1=a:1:2:participant",
  "server.2=b:1:2:participant",
  "server.3=c:1:2:observer",
];
const VERSION = "version=100000005";
const lines = (...list: string[]): string => [...list, VERSION].join("\n");

describe("an incremental reconfig", () => {
  const rows: readonly [string, Asked, string | number][] = [
    ["without a change makes a new version", {}, lines(ONE, TWO, OBSERVER)],
    ["removes servers; unknown ids are no error", {
      leavingServers: " 3, 77",
    }, lines(ONE, TWO)],
    [
      "adds a server; blanks and capitals are fine",
      { joiningServers: "server.4 = d:1:2:OBSERVER;9 , " },
      lines(ONE, TWO, OBSERVER, "server.4=d:1:2:observer"),
    ],
    [
      "replaces a server that is there: its role and its ports",
      { joiningServers: "server.3=c:3:4;9" },
      lines(ONE, TWO, "server.3=c:3:4:participant"),
    ],
    [
      "removes first, then adds",
      { leavingServers: "3", joiningServers: "server.3=c:1:2:participant;9" },
      lines(ONE, TWO, "server.3=c:1:2:participant"),
    ],
    ["refuses an id that is not a number", { leavingServers: "x" }, MARSHALLINGERROR],
    ["refuses a server that joins without a client port", {
      joiningServers: "server.4=d:1:2",
    }, BADARGUMENTS],
    ["refuses a server that joins without a number", {
      joiningServers: "server.x=d:1:2;9",
    }, MARSHALLINGERROR],
    ["refuses a line without `=`", { joiningServers: "server.4" }, BADARGUMENTS],
    ["refuses an unknown role", { joiningServers: "server.4=d:1:2:boss;9" }, BADARGUMENTS],
    ["refuses the address of another member", {
      joiningServers: "server.4=a:5:2;9",
    }, BADARGUMENTS],
    ["refuses to leave fewer than two voters", { leavingServers: "1" }, BADARGUMENTS],
    ["refuses a TLS port, which members before 3.10 cannot read (stricter than head)", {
      joiningServers: "server.4=d:1:2;9;10",
    }, BADARGUMENTS],
  ];
  for (const [title, asked, want] of rows) {
    it(title, () => assert.equal(ask(asked), want));
  }

  it("may reduce the voters to one if standaloneEnabled=false, but not to none", () => {
    assert.equal(ask({ leavingServers: "1,3" }, THREE, false), lines(TWO));
    assert.equal(ask({ leavingServers: "1,2,3" }, THREE, false), BADARGUMENTS);
  });

  describe("in an ensemble whose lines have TLS ports, as Java 3.10 answers", () => {
    const SECURE = THREE.replaceAll("0.0.0.0:9", "0.0.0.0:9;x:10");
    const [one, two, observer] = [ONE, TWO, OBSERVER].map((line) => `${line};x:10`);
    const four = "server.4=d:1:2:participant";
    const joins = (ports) => ask({ joiningServers: `${four};${ports}` }, SECURE);

    it("removes a member, and takes a whole new list", () => {
      assert.equal(ask({ leavingServers: "3" }, SECURE), lines(one, two));
      assert.equal(ask({ newMembers: `${ONE};9;x:10,${TWO};9;x:10` }, SECURE), lines(one, two));
    });

    it("adds a member with both client ports, or with one of them", () => {
      assert.equal(joins("9;d:10"), lines(one, two, observer, `${four};d:10`));
      assert.equal(joins(";d:10"), lines(one, two, observer, `${four};;d:10`));
      assert.equal(joins("9"), lines(one, two, observer, four));
    });

    it("refuses a member without a client port, or with the TLS address of another", () => {
      for (const ports of [";", "9;x:10", "x:10"]) assert.equal(joins(ports), BADARGUMENTS, ports);
    });
  });

  it("is refused in an ensemble with groups", () => {
    assert.equal(ask({ leavingServers: "3" }, GROUPED), BADARGUMENTS);
  });

  it("compares loopback addresses if all members are on one machine (stricter than Java)", () => {
    const local = THREE.replace(/=[abc]:1:2/g, (_, at) => `=127.0.0.1:${at}:${at + 1}`)
      .replace(/0\.0\.0\.0:9/g, (_, at) => `127.0.0.1:${9000 + at}`);
    const taken = /=127\.0\.0\.1:(\d+)/.exec(local)?.[1];
    assert.equal(
      ask({ joiningServers: `server.4=127.0.0.1:${taken}:7;7777` }, local),
      BADARGUMENTS,
    );
    assert.match(
      String(ask({ joiningServers: "server.4=127.0.0.1:6:7;7777" }, local)),
      /server\.4/,
    );
    // Elsewhere, each machine has its own.
    assert.match(String(ask({ joiningServers: "server.4=127.0.0.1:1:2;9" })), /server\.4/);
  });
});

describe("a full reconfig", () => {
  const full = (newMembers: string, standaloneEnabled = true) =>
    ask({ newMembers, joiningServers: "nonsense", leavingServers: "x" }, THREE, standaloneEnabled);

  it("takes lines or commas, ignores the other fields, and replaces the version", () => {
    assert.equal(full("server.1=a:1:2,server.2=b:1:2\nversion=7"), lines(ONE, TWO));
  });

  it("may introduce groups", () => {
    assert.match(String(full(GROUPED)), /^group\.1=1:2$/m);
  });

  it("is refused if it cannot be read, or has too few voters", () => {
    assert.equal(full("server.1=a:1:2\nclientPort=3"), BADARGUMENTS);
    assert.equal(full("server.1=a:1"), BADARGUMENTS);
    assert.equal(full("server.x=a:1:2"), MARSHALLINGERROR);
    assert.equal(full("server.1=a:1:2"), BADARGUMENTS);
    assert.equal(full("server.1=a:1:2\nserver.2=b:1:2:observer"), MARSHALLINGERROR);
    assert.equal(full("server.1=a:1:2:observer", false), MARSHALLINGERROR);
    assert.equal(full("server.1=a:1:2", false), lines(ONE));
  });
});
