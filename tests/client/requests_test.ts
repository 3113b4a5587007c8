// The requests that each call sends, and what it makes of the replies. dialogue.ts explains scripts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { part, READ_ACL, textOf } from "../../lib/host/wiring/client.ts";
import { statWith } from "../support/data/stats.ts";
import { atEachStep, outcomeOf, scripted } from "./dialogue.ts";

const stat = statWith({ ephemeralOwner: 7n });

describe("with the root /r", () => {
  for (
    const [name, args, options, script, result] of [
      ["create", ["/a", "x"], { acl: READ_ACL }, "create /r/a data=x perms=1", "/a"],
      ["create", ["/a/b", ""], { parents: false }, "create /r/a/b → NONODE", "NONODE"],
      ["createWithStat", ["/a", ""], {}, "create2 /r/a", { path: "/a", stat }],
      ["set", ["/a", "x"], { version: 0 }, "setData /r/a data=x version=0", stat],
      ["setAcl", ["/a", READ_ACL], {}, "setACL /r/a perms=1", stat],
      ["delete", ["/a"], { version: undefined }, "delete /r/a → zxid=9", { zxid: 9n }],
      ["get", ["/a"], {}, "getData /r/a → data=A", { data: Uint8Array.of(65), stat }],
      ["exists", ["/"], {}, "exists /r → NONODE", null],
      ["children", ["/"], {}, "getChildren /r → names=b,a", ["b", "a"]],
      ["childrenWithStat", ["/"], {}, "getChildren2 /r", { children: [], stat }],
      ["getAcl", ["/"], {}, "getACL /r", { acl: [], stat }],
      ["ephemerals", ["/a"], {}, "getEphemerals prefixPath=/r/a", []],
      ["ephemerals", [""], {}, "getEphemerals prefixPath=/r", []],
      ["sync", ["/a"], {}, "sync /r/a"],
      ["whoAmI", [], {}, "whoAmI", []],
      ["auth", ["digest", "a:b"], {}, "auth scheme=digest auth=a:b"],
      ["auth", ["ip", null], {}, "auth scheme=ip → AUTHFAILED", "AUTHFAILED"],
      ["getConfig", [], {}, "getData /zookeeper/config"],
      ["reconfig", [], { add: ["a", "b"] }, "reconfig joiningServers=a,b"],
      ["reconfig", [], { remove: [10, 2n, "3"] }, "reconfig leavingServers=10,2,3"],
      ["reconfig", [], { members: ["a", "b"] }, "reconfig newMembers=a,b"],
      ["reconfig", [], { version: 0n }, "reconfig curConfigId=0"],
      ["multi", [[part.delete("/a"), part.set("/", "")]], {}, "multi delete /r/a setData /r"],
      ["transaction", [[part.delete("/")]], {}, "multi delete /r", [{ path: "/", stat: null }]],
      ["readMany", [[{ children: "/a" }]], {}, "multiRead getChildren /r/a", [{ children: [] }]],
      ["addWatch", ["/a"], {}, "addWatch /r/a mode=0"],
      ["addWatch", ["/a"], { recursive: true }, "addWatch /r/a mode=1"],
      ["removeWatches", ["/a"], { type: 1 }, "removeWatches /r/a type=1"],
      ["hasWatches", ["/a"], {}, "checkWatches /r/a type=3 → NOWATCHER", false],
    ]
  ) {
    const call = (zk, signal) => zk[name](...args, { ...options, ...signal });
    it(`${name} sends ${script}`, atEachStep(call, script, result, { root: "/r" }));
  }
});

it(
  "a plain value stands for the options",
  scripted(async (talk, zk) => {
    await talk.ends(zk.create("/a", null, 2, READ_ACL), "create /a flags=2 perms=1");
    await talk.ends(zk.create("/a", null, { mode: 1 }, READ_ACL), "create /a flags=1 perms=1");
    await talk.ends(zk.delete("/a", 4), "delete /a version=4");
    await talk.ends(zk.get("/a", true), "getData /a watch");
    await talk.ends(zk.addWatch("/a", true), "addWatch /a mode=1");
  }),
);

it(
  "a result owns its bytes, and its text keeps a byte order mark",
  scripted(async (talk, zk) => {
    const { data } = await talk.ends(zk.get("/a"), "getData /a → data=\ufeffx");
    assert.deepEqual([data.buffer.byteLength, textOf(data), textOf(null)], [4, "\ufeffx", ""]);
  }),
);

it(
  "ask shows also a failed reply, and says why an operation is missing",
  scripted(async (talk, zk) => {
    const taken = [];
    const asked = outcomeOf(zk.ask(107, null, null, ({ err }) => taken.push(err)));
    await talk.play("whoAmI → UNIMPLEMENTED");
    assert.deepEqual(taken, [-6]);
    assert.match(`${asked.error}`, /^ZkError: UNIMPLEMENTED \(whoAmI\): the server is too old/);
  }),
);

describe("a create", () => {
  const creates = (title, options, script, result) => {
    const call = async (zk, signal) =>
      (await zk.create("/p/q/n", "", { ...options, ...signal })).replace(/_c_.{37}/, "*");
    it(title, atEachStep(call, script, result));
  };
  creates(
    "gives parents only their own access list, and makes them again if they vanish",
    { parents: true, parentAcl: READ_ACL, ephemeral: true },
    `create /p/q/n flags=1 → NONODE; create /p/q perms=1 → NONODE
     create /p perms=1 → NODEEXISTS
     create /p/q perms=1; create /p/q/n flags=1 → NONODE
     create /p/q perms=1; create /p/q/n flags=1`,
    "/p/q/n",
  );
  creates(
    "makes plain parents on a server without containers",
    { parents: "containers" },
    `create /p/q/n → NONODE; createContainer /p/q flags=4 → UNIMPLEMENTED
     create /p/q/n → NONODE; create /p/q → UNIMPLEMENTED`,
    "UNIMPLEMENTED",
  );
  creates(
    "with protect is repeated only if its znode is missing",
    { protect: true },
    `create /p/q/*n → lost; multi check / → NOAUTH; getChildren /p/q → NONODE
     create /p/q/*n → lost; multi check /; getChildren /p/q → names=*n; exists /p/q/*n → NONODE
     create /p/q/*n → lost; multi check /; getChildren /p/q → names=n,*n1
     exists /p/q/*n1 → ephemeralOwner=0`,
    "/p/q/*n1",
  );
  creates("with protect accepts a refusal", { protect: true }, "create /p/q/*n → NOAUTH", "NOAUTH");
  for (const kind of [{ ephemeral: true }, { mode: 1 }, { mode: 3 }]) {
    const lost = `create /p/q/*n flags=${kind.mode ?? 1} → lost
      multi check /; getChildren /p/q → names=*n; exists /p/q/*n`;
    creates(
      `with protect and ${JSON.stringify(kind)} takes only a znode of its present session`,
      { protect: true, ...kind },
      `${lost} → ephemeralOwner=6; delete /p/q/*n; ${lost}`,
      "/p/q/*n",
    );
  }

  it(
    "with protect takes a znode that it may not read, unless it needs the stat",
    scripted(async (talk, zk) => {
      const hidden = "lost; multi check /; getChildren / → names=*n; exists /*n → NOAUTH";
      const path = await talk.ends(
        zk.create("/n", "", { protect: true }),
        `create /*n → ${hidden}`,
      );
      assert.equal(path, `/${talk.prefix}n`);
      const script = `create2 /*n → ${hidden}; delete /*n; create2 /*n`;
      const made = await talk.ends(zk.createWithStat("/n", "", { protect: true }), script);
      assert.deepEqual(made.stat, stat);
    }),
  );

  it(
    "with protect deletes its znode after an abort, and after giving up",
    scripted(async (talk, zk) => {
      const stop = new AbortController();
      outcomeOf(zk.create("/n", "", { protect: true, signal: stop.signal }));
      await talk.begin();
      stop.abort();
      await talk.play(
        "create /*n; multi check /; getChildren / → names=*n; exists /*n; delete /*n",
      );
      assert.equal(talk.prefix, "_c_00000000-0000-0007-0000-000000000001-");
      const script = `create /*n → lost; ${"multi check / → lost; + 1000;".repeat(9)}
      multi check /; getChildren /`;
      assert.equal(
        await talk.ends(zk.create("/n", "", { protect: true }), script),
        "CONNECTIONLOSS",
      );
    }),
  );
});

describe("deleteTree", () => {
  const call = (zk, options) => zk.deleteTree("/a", options);
  const script = `getChildren /a → THROTTLEDOP; + 10; getChildren /a → names=b,c; getChildren /a/b
    getChildren /a/c → NONODE; delete /a/b; delete /a/c → NONODE; delete /a → NOTEMPTY
    getChildren /a; delete /a`;
  it("deletes from the bottom up, and counts only its own deletes", atEachStep(call, script, 2));

  it(
    "gives up after ten rounds or ten lost requests",
    scripted(async (talk, zk) => {
      const [round, loss] = [
        "getChildren /a; delete /a → NOTEMPTY;",
        "getChildren /a → lost; + 1000;",
      ];
      assert.equal(await talk.ends(call(zk), round.repeat(10)), "NOTEMPTY");
      assert.equal(await talk.ends(call(zk), loss.repeat(10)), "CONNECTIONLOSS");
    }),
  );

  it(
    "refuses /zookeeper also as the client's root",
    scripted(
      (_, zk) => assert.rejects(zk.deleteTree("/"), /BADARGUMENTS for \/ \(delete\)/),
      { root: "/zookeeper" },
    ),
  );
});
