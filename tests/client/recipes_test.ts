// The requests of locks, registrations and caches, step by step. dialogue.ts explains scripts.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ErrorCode, READ_ACL } from "../../lib/host/wiring/client.ts";
import { atEachStep, outcomeOf, scripted } from "./dialogue.ts";

const OWN = "*lock-0000000005";
const JOINS = `create /l/*lock- flags=3 → path=/l/${OWN}`;
const FIRST = `getChildren /l → names=${OWN}`;
const HOLDS = `multi check /l/${OWN}; getData /l/${OWN}; getData /l/${OWN} watch`;

describe("a contender", () => {
  const contends = (title, script, result, call = "lock", options = {}) =>
    it(
      title,
      atEachStep((zk, signal) => zk[call]("/l", { ...options, ...signal }), script, result),
    );
  contends(
    "watches only the nearest earlier number, and reads the line again after each event",
    `${JOINS}; getChildren /l → names=b0000000003,a0000000009,${OWN},z0000000001
     getData /l/b0000000003 watch; + 100; ! deleted /l/b0000000003
     getChildren /l → THROTTLEDOP; + 10; getChildren /l → names=${OWN},z0000000001
     getData /l/z0000000001 watch → THROTTLEDOP; + 10; getChildren /l → names=${OWN},z0000000001
     getData /l/z0000000001 watch → NONODE
     getChildren /l → names=0000000001x,1,${OWN}; ${HOLDS}`,
  );
  contends(
    "asks again if the check of its znode does not get through",
    `${JOINS}; ${FIRST}; multi check /l/${OWN} → lost
     multi check /l/${OWN}; getData /l/${OWN} → THROTTLEDOP; + 20; ${HOLDS}`,
  );
  contends(
    "that only tries leaves the line, whose parents are containers with its access list",
    `create /l/*lock- flags=3 perms=1 → NONODE; createContainer /l flags=4 perms=1
     create /l/*lock- flags=3 perms=1 → path=/l/${OWN}; ${FIRST},0000000004; delete /l/${OWN}`,
    null,
    "tryLock",
    { acl: READ_ACL },
  );
  for (const number of ["2147483647", "-2147483648"]) {
    const script = `${JOINS}; delete /l/${OWN}`.replaceAll("0000000005", number);
    contends(`refuses the number ${number}, which gives no order`, script, "BADARGUMENTS");
  }
  for (const [call, mark, blocker] of [["readLock", "READ", 0], ["writeLock", "WRIT", 1]]) {
    const names = ["x-__WRIT__0000000001", "x-__READ__0000000002"];
    const script = `${JOINS}; ${FIRST},${names}; getData /l/${names[blocker]} watch`;
    const title = `of ${call} waits for ${names[blocker]}`;
    contends(title, script.replaceAll("lock-", `__${mark}__`), "waits", call);
  }
  const marks = { elect: "latch-", readLock: "__READ__", writeLock: "__WRIT__" };
  for (const [call, mark] of Object.entries(marks)) {
    const script = `${JOINS}; ${FIRST}; ${HOLDS}`.replaceAll("lock-", mark);
    contends(`of ${call} has Curator's mark ${mark}`, script, undefined, call);
  }
  contends(
    "that has just left is not named as the leader",
    `getChildren /l → names=0000000001; getData /l/0000000001 → NONODE
     getChildren /l → NONODE`,
    null,
    "leader",
  );

  it(
    "that is refused has its caller in the stack",
    scripted(async (talk, zk) => {
      for (const call of ["lock", "tryLock"]) {
        const theCaller = async () => await zk[call]("/l");
        const outcome = outcomeOf(theCaller());
        await talk.play("create /l/*lock- flags=3 → NOAUTH");
        assert.match(outcome.error.stack, /theCaller/);
      }
    }),
  );

  it(
    "joins the line again when its znode is gone",
    scripted(async (talk, zk) => {
      const again = `delete /l/${OWN} → NONODE; ${JOINS}`;
      const script = `${JOINS}; getChildren /l → names=0000000001,0000000002; ${again}; ${FIRST}
      multi check /l/${OWN} → NONODE; getData /l/${OWN} → NONODE; ${again}; ${FIRST}; ${HOLDS}`;
      assert.equal((await talk.ends(zk.lock("/l"), script)).isHeld, true);
    }),
  );
});

describe("a held lock", () => {
  const held = (options, story) =>
    scripted(async (talk, zk) => {
      await story(talk, await talk.ends(zk.lock("/l", options), `${JOINS}; ${FIRST}; ${HOLDS}`));
    });

  it(
    "is checked six times in a session timeout, until its one release",
    held({}, async (talk, lock) => {
      await talk.play("+ 4999");
      await talk.play(`+ 1; multi check /l/${OWN}; + 4999`);
      await talk.play(`! changed /l/${OWN}; getData /l/${OWN} watch`);
      await talk.play(`+ 1; multi check /l/${OWN} → THROTTLEDOP`);
      await talk.ends(Promise.all([lock.release(), lock.release()]), `delete /l/${OWN}; + 20000`);
      assert.equal(lock.signal.reason.name, "AbortError");
    }),
  );

  it(
    "ends exactly with its lease, which a new server may shorten",
    held({ outliveBreaks: true }, async (talk, lock) => {
      talk.greet = () => ({ timeOut: 4000 });
      await talk.begin("! lost; + 1949");
      assert.equal(lock.isHeld, true);
      talk.clock.mono += 1;
      assert.equal(lock.isHeld, false);
    }),
  );

  it(
    "ends when its session has another id",
    held({ outliveBreaks: true }, async (talk, lock) => {
      talk.greet = () => ({ sessionId: 9n });
      await talk.begin("! lost");
      assert.equal(lock.signal.reason.code, ErrorCode.SESSIONEXPIRED);
    }),
  );
});

describe("a registration", () => {
  const [CREATE, LOOK] = ["create /r data=1 flags=1", "exists /r watch"];
  const ASKS_OWNER = "multi check /; exists /r";
  const call = (zk, options) => zk.register("/r", "1", options);
  const registered = (story) =>
    scripted(async (talk, zk) => {
      const stop = new AbortController();
      const own = await talk.ends(call(zk, { signal: stop.signal }), `${CREATE}; ${LOOK}; ${LOOK}`);
      stop.abort(); // It aborts only the wait.
      await story(talk, own);
    });

  for (
    const [title, script, result] of [
      [
        "takes the znode of a lost reply",
        `${CREATE} → lost; ${CREATE} → NODEEXISTS; ${LOOK}; ${LOOK}`,
      ],
      ["waits for another session", `${CREATE}; ${LOOK} → ephemeralOwner=6`, "waits"],
      ["deletes nothing after a refusal", `${CREATE} → NOAUTH`, "NOAUTH"],
      [
        "does not write to the znode of another session",
        `${CREATE} → NODEEXISTS; ${ASKS_OWNER} → ephemeralOwner=6; ${LOOK} → ephemeralOwner=6
         ! deleted /r; ${LOOK} → NONODE; ${CREATE}; ${LOOK}; ${LOOK}`,
      ],
    ]
  ) it(title, atEachStep(call, script, result));

  it(
    "deletes a znode that it may not read only if it has created it",
    scripted(async (talk, zk) => {
      for (
        const script of [
          `${CREATE}; ${LOOK} → NOAUTH; delete /r`,
          `${CREATE} → NODEEXISTS; ${ASKS_OWNER} → NOAUTH`,
        ]
      ) {
        assert.equal(await talk.ends(call(zk), script), "NOAUTH");
      }
    }),
  );

  it(
    "deletes its znode after an abort, and after giving up",
    scripted(async (talk, zk) => {
      const stop = new AbortController();
      outcomeOf(call(zk, { signal: stop.signal }));
      await talk.begin();
      stop.abort();
      await talk.play(`${CREATE}; ${ASKS_OWNER}; delete /r`);
      const script = `${`${CREATE} → lost; + 1000;`.repeat(10)} ${ASKS_OWNER} → NONODE`;
      assert.equal(await talk.ends(call(zk), script), "CONNECTIONLOSS");
    }),
  );

  it(
    "writes in turn, and returns with the last data that was not refused",
    registered(async (talk, own) => {
      await assert.rejects(own.set(5), /set: data must be/);
      const sets = ["2", "3"].map((data) => outcomeOf(own.set(data)));
      await talk.play(`${ASKS_OWNER}; setData /r data=2 → NONODE
      ${`${ASKS_OWNER}; setData /r data=3 → THROTTLEDOP; + 1000;`.repeat(10)}
      ! deleted /r; ${LOOK} → NONODE; create /r data=2 flags=1; ${LOOK}`);
      assert.deepEqual(sets.map(({ now }) => now), [undefined, "THROTTLEDOP"]);
    }),
  );

  it(
    "deletes its znode once, and does not return",
    registered(async (talk, own) => {
      await talk.ends(own[Symbol.asyncDispose](), `${ASKS_OWNER}; delete /r; ! deleted /r`);
      assert.equal(await talk.ends(own.close()), undefined);
    }),
  );

  it(
    "reports the end of its session",
    registered(async (talk, own) => {
      await talk.play("! expired");
      assert.deepEqual([own.signal.aborted, talk.errors.splice(0)], [true, ["SESSIONEXPIRED"]]);
    }),
  );
});

describe("a cache of /c with b, a and a/x", () => {
  const TOP = "getData /c → numChildren=2";
  const OPENS = `addWatch /c mode=1; ${TOP}; getChildren /c → names=b,a; getData /c/b
    getData /c/a → numChildren=1; getChildren /c/a → names=x; getData /c/a/x`;
  const cached = (story) =>
    scripted(async (talk, zk) => await story(talk, await talk.ends(zk.cache("/c"), OPENS)));

  it("reads level by level", atEachStep((zk, options) => zk.cache("/c", options), OPENS));

  const B = "! changed /c/b; getData /c/b";
  for (
    const [script, changes, children = "a,b", unreadable = ""] of [
      [`${B} → cversion=1`, ""],
      [`${B} → mzxid=1`, "changed /c/b"],
      [`${B} → THROTTLEDOP; + 10; getData /c/b → mtime=1`, "changed /c/b"],
      [`${B} → czxid=1`, "deleted /c/b,created /c/b"],
      [`${B} → ctime=1`, "deleted /c/b,created /c/b"],
      [`! created /c/d; getData /c/d; ${TOP}`, "created /c/d", "a,b,d"],
      [`! created /c/d; getData /c/d → NONODE; ${TOP}`, ""],
      [`! deleted /c/b; getData /c/b → NONODE; ${TOP}`, "deleted /c/b", "a"],
      [`! created /c; ${TOP}`, ""],
      [`${B} → NOAUTH; ${B} → NONODE`, "deleted /c/b", "a"],
      [
        `${B} → NOAUTH; ! created /c/b/y/z; ! changed /c/a; getData /c/a`,
        "deleted /c/b",
        "a",
        "/c/b",
      ],
      ["! changed /c/a; getData /c/a → NOAUTH", "deleted /c/a,deleted /c/a/x", "b", "/c/a"],
      [`${B} → NOAUTH; ! lost; getData /c`, "deleted /c/b,deleted /c/a/x,deleted /c/a", ""],
      [
        `! changed /c; ! changed /c/a; getData /c → lost; ${TOP}; ${TOP}; getChildren /c → names=b
         getData /c/b`,
        "deleted /c/a/x,deleted /c/a",
        "b",
      ],
    ]
  ) {
    it(
      `reports [${changes}] after ${script.split("\n")[0]}`,
      cached(async (talk, cache) => {
        const told = [];
        cache.onChange(({ type, path }) => told.push(`${type} ${path}`));
        await talk.play(script);
        const lists = [told, cache.children("/c"), [...cache.unreadable], cache.children("/")];
        assert.deepEqual(lists.map(String), [changes, children, unreadable, ""]);
      }),
    );
  }

  it(
    "keeps nothing below a top that it may not read, until it may",
    cached(async (talk, cache) => {
      await talk.play(`! changed /c/a; ! changed /c; ! changed /c/b; getData /c/a
      getData /c → NOAUTH; getData /c/b`);
      assert.deepEqual([cache.size, talk.errors.splice(0)], [0, ["NOAUTH"]]);
      await talk.play("+ 1000; getData /c");
      assert.deepEqual([cache.size, cache.unreadable.size], [1, 0]);
    }),
  );

  it(
    "removes its watch when it is closed or fails to open",
    cached(async (talk, cache) => {
      assert.throws(() => cache.onChange(null), /onChange: listener must be/);
      await talk.begin("! changed /c");
      await talk.ends(cache[Symbol.asyncDispose](), "getData /c; removeWatches /c type=3");
      const script = "addWatch /c mode=1; getData /c → NOAUTH; removeWatches /c type=3";
      assert.equal(await talk.ends(talk.zk.cache("/c"), script), "NOAUTH");
    }),
  );

  it(
    "reports the end of its session",
    cached(async (talk, cache) => {
      await talk.play("! expired");
      assert.deepEqual([cache.signal.aborted, talk.errors.splice(0)], [true, ["SESSIONEXPIRED"]]);
    }),
  );
});
