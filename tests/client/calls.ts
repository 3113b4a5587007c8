// Each call of the client with its right result. The same cases run against the simulated ensemble
// and against Java servers. A row is the first release that has the call, a title, and the test.
// The test gets a client with an empty root of its own, and a function that connects another one.

import assert from "node:assert/strict";
import {
  CreateMode,
  CREATOR_ACL,
  digestAcl,
  ErrorCode,
  OPEN_ACL,
  part,
  Perm,
  textOf,
  TransactionError,
  WatchType,
} from "../../lib/host/wiring/client.ts";

export const next = async (stream) => (await stream.next()).value;

export async function events(watch, count) {
  const seen = [];
  while (seen.length < count) seen.push(Object.values(await next(watch)).join(" "));
  return seen;
}

/** Lets the client finish the requests that it sends by itself, one after another. */
async function roundTrips(zk) {
  for (let count = 0; count < 3; count++) await zk.exists("/");
}

export const CALLS = [
  ["3.4", "strings are stored as UTF-8", async (zk) => {
    await zk.create("/s", "héllo");
    assert.deepEqual([...(await zk.get("/s")).data], [104, 195, 169, 108, 108, 111]);
    await zk.set("/s", "☃", { version: 0 });
    assert.equal(await zk.getText("/s"), "☃");
    await assert.rejects(zk.delete("/s", { version: 0 }), {
      code: ErrorCode.BADVERSION,
      path: "/s",
      operation: "delete",
      message: "BADVERSION for /s (delete)",
    });
  }],
  ["3.4", "named options and CreateMode choose the kind of znode", async (zk) => {
    const path = await zk.create("/e-", null, { ephemeral: true, sequential: true });
    assert.equal(path, "/e-0000000000");
    await zk.create("/f", null, CreateMode.ephemeral);
    for (const one of [path, "/f"]) {
      assert.equal((await zk.exists(one)).ephemeralOwner, zk.sessionId);
    }
    const { children, stat } = await zk.childrenWithStat("/");
    assert.deepEqual([children.sort(), stat.numChildren], [["e-0000000000", "f"], 2]);
  }],
  ["3.4", "a login as a string is that user", async (zk, other) => {
    await zk.auth("digest", "ann:pw");
    await zk.create("/own", "secret", { acl: CREATOR_ACL });
    assert.deepEqual((await zk.getAcl("/own")).acl, [digestAcl("ann", "pw", Perm.ALL)]);
    const stranger = other();
    await assert.rejects(stranger.get("/own"), { code: ErrorCode.NOAUTH });
    assert.equal((await zk.setAcl("/own", OPEN_ACL, { version: 0 })).aversion, 1);
    await stranger.sync();
    assert.equal(await stranger.getText("/own"), "secret");
  }],
  ["3.4", "parents are created, and a tree is deleted", async (zk) => {
    await Promise.all(
      ["/a/b/c", "/a/b/d", "/ab"].map((path) => zk.create(path, "x", { parents: true })),
    );
    assert.deepEqual([await zk.deleteTree("/a"), await zk.deleteTree("/a")], [4, 0]);
    assert.deepEqual(await zk.children("/"), ["ab"]);
  }],
  ["3.4", "deleteTree deletes nothing if it may not list a znode", async (zk) => {
    await zk.create("/a/open/x", null, { parents: true });
    await zk.create("/a/shut", null, { acl: [digestAcl("ann", "pw")] });
    await assert.rejects(zk.deleteTree("/a"), { code: ErrorCode.NOAUTH, path: "/a/shut" });
    assert.notEqual(await zk.exists("/a/open/x"), null);
  }],
  ["3.4", "a failed transaction rejects and names its part", async (zk) => {
    const parts = [part.create("/t", "1"), part.set("/t", "2", { version: 5 }), part.delete("/t")];
    const error = await zk.transaction(parts).catch((error) => error);
    assert.ok(error instanceof TransactionError);
    assert.deepEqual([error.index, error.code, error.path, error.operation], [
      1,
      ErrorCode.BADVERSION,
      "/t",
      "setData",
    ]);
    const done = await zk.transaction([
      parts[0],
      part.set("/t", "2"),
      part.create("/t/", "", { sequential: true }),
    ]);
    assert.deepEqual(done.map(({ path, stat }) => [path, stat?.version]), [["/t", undefined], [
      "/t",
      1,
    ], ["/t/0000000000", undefined]]);
  }],
  ["3.4", "watchData and watchChildren follow a znode through its life", async (zk) => {
    const [data, names] = [zk.watchData("/w"), zk.watchChildren("/w")];
    assert.deepEqual([await next(data), await next(names)], [null, null]);
    await zk.create("/w", "one");
    assert.deepEqual([textOf((await next(data)).data), await next(names)], ["one", []]);
    await zk.transaction([part.set("/w", "two"), part.create("/w/c")]);
    assert.deepEqual([textOf((await next(data)).data), await next(names)], ["two", ["c"]]);
    await zk.transaction([part.delete("/w/c"), part.delete("/w")]);
    assert.deepEqual([await next(data), await next(names)], [null, null]);
    await zk.close();
    assert.equal((await data.next()).done, true);
  }],
  ["3.4", "a closed stream costs neither the connection nor the watch of another", async (zk) => {
    const [first, second, names] = [zk.watchData("/"), zk.watchData("/"), zk.watchChildren("/")];
    await Promise.all([first, second, names].map(next));
    const states = [];
    zk.onStateChange((state) => states.push(state));
    for (const [closed, data] of [[first, "1"], [names, "2"]]) {
      closed.close();
      await roundTrips(zk);
      await zk.set("/", data);
      assert.equal(textOf((await next(second)).data), data);
    }
    assert.deepEqual(states, []);
  }],
  ["3.4", "the empty path does not lead out of the root", async (zk) => {
    for (const call of ["children", "get", "exists", "getAcl", "countDescendants", "addWatch"]) {
      await assert.rejects(zk[call](""), /BADARGUMENTS: the path is empty/);
    }
    await assert.rejects(zk.readMany([{ children: "" }]), /the path is empty/);
    await zk.sync("");
  }],
  ["3.4", "a request above 1 MiB fails with its size and the name of the limit", async (zk) => {
    await assert.rejects(zk.set("/", new Uint8Array(1 << 20)), {
      code: ErrorCode.CONNECTIONLOSS,
      message: /a request of 10486\d\d bytes .* jute\.maxbuffer/,
    });
    await zk.set("/", new Uint8Array(1_000_000));
  }],
  ["3.4", "the stack of an error has the caller", async (zk) => {
    const calls = [
      () => zk.get("/no"),
      () => zk.set("/no", ""),
      () => zk.delete("/no"),
      () => zk.create("/no/a", "", { protect: true }),
      () => zk.getAcl("/no"),
      () => zk.transaction([part.delete("/no")]),
      () => zk.register("/"),
      () => zk.watchData("/shut").next(),
    ];
    await zk.create("/shut", "", { acl: [digestAcl("ann", "pw")] });
    for (const call of calls) {
      await assert.rejects(async function theCaller() {
        await call();
      }, { stack: /^ZkError: [A-Z]+ for [^]*theCaller .*calls\.ts/ });
    }
  }],
  ["3.4", "a lock has Curator's name, and passes on with a higher token", async (zk, other) => {
    const first = await zk.lock("/locks/a", { data: "first" });
    assert.match(first.path, /^\/locks\/a\/_c_\w{8}(-\w{4}){3}-\w{12}-lock-\d{10}$/);
    const second = other().lock("/locks/a").then((
      lock,
    ) => [first.isHeld, lock.token > first.token]);
    for await (const line of zk.watchChildren("/locks/a")) if (line.length === 2) break;
    assert.equal(await zk.leader("/locks/a"), "first");
    await first[Symbol.asyncDispose]();
    assert.deepEqual(await second, [false, true]);
  }],
  ["3.4", "a registration returns with its newest data, until it is closed", async (zk) => {
    const registration = await zk.register("/services/a", "one");
    await registration.set("two");
    await zk.delete("/services/a");
    for await (const znode of zk.watchData("/services/a")) if (znode !== null) break;
    assert.equal(await zk.getText("/services/a"), "two");
    await registration.close();
    assert.equal(await zk.exists("/services/a"), null);
    await assert.rejects(zk.register("/services"), /a persistent znode has this path/);
  }],
  ["3.5", "containers and znodes with a TTL are created and end", async (zk) => {
    assert.equal((await zk.createWithStat("/plain", "abc")).stat.dataLength, 3);
    await zk.create("/ttl", null, { ttlMs: 1 });
    await zk.create("/box", null, { container: true });
    await zk.delete(await zk.create("/box/a"));
    for await (const names of zk.watchChildren("/")) if (names.length === 1) break;
    assert.deepEqual(await zk.children("/"), ["plain"]);
  }],
  ["3.5", "watches are checked and removed", async (zk) => {
    await zk.get("/", { watch: true });
    assert.equal(await zk.hasWatches("/"), true);
    await zk.removeWatches("/");
    assert.equal(await zk.hasWatches("/"), false);
    assert.equal((await zk.getConfig()).stat.numChildren, 0);
  }],
  ["3.5", "a closed stream takes its watch from the server, but not the user's", async (zk) => {
    const has = () =>
      Promise.all([WatchType.data, WatchType.children].map((type) => zk.hasWatches("/", { type })));
    const glance = async () => {
      for await (const _ of zk.watchData("/")) break;
      for await (const _ of zk.watchChildren("/")) break;
      await roundTrips(zk);
    };
    await glance();
    assert.deepEqual(await has(), [false, false]);
    await zk.get("/", { watch: true });
    await glance();
    assert.deepEqual(await has(), [true, false]);
    await zk.set("/", "fires");
    await zk.children("/", { watch: true });
    await glance();
    assert.deepEqual(await has(), [false, true]);
  }],
  ["3.6", "a stream that is closed beside a cache leaves it its watch", async (zk) => {
    for await (const _ of zk.watchData("/")) break;
    const cache = await zk.cache("/");
    for await (const _ of zk.watchChildren("/")) break;
    await roundTrips(zk);
    await Promise.all([new Promise((done) => cache.onChange(done)), zk.create("/a")]);
    cache.close();
    assert.equal(await zk.hasWatches("/"), false);
  }],
  ["3.6", "watchChildren beside a cache sees children that it may not read", async (zk) => {
    const acl = [digestAcl("ann", "pw")];
    const names = zk.watchChildren("/");
    await next(names);
    const cache = await zk.cache("/");
    for (const all of [["a"], ["a", "b"]]) {
      await zk.create(`/${all.at(-1)}`, "", { acl });
      assert.deepEqual(await next(names), all);
    }
    await Promise.all([new Promise((done) => cache.onChange(done)), zk.create("/c")]);
  }],
  ["3.6", "a watch gets one event for a child, whatever else watches its path", async (zk) => {
    const flat = zk.watch("/");
    await flat.ready;
    await zk.cache("/");
    await next(zk.watchChildren("/"));
    await zk.create("/a");
    await zk.set("/", "");
    assert.deepEqual(await events(flat, 2), ["children /", "changed /"]);
  }],
  ["3.6", "several znodes are counted, listed and read at once", async (zk) => {
    await zk.create("/a/e", "x", { ephemeral: true, parents: true });
    assert.deepEqual([await zk.countDescendants("/"), await zk.ephemerals()], [2, ["/a/e"]]);
    const [one, two, three] = await zk.readMany([{ get: "/a/e" }, { get: "/no" }, {
      children: "/a",
    }]);
    assert.deepEqual([textOf(one.data), two.error.message, three.children], [
      "x",
      "NONODE for /no (getData)",
      ["e"],
    ]);
  }],
  ["3.6", "watches of all kinds on one path do not disturb each other", async (zk) => {
    await zk.create("/w");
    const deep = zk.watch("/w", { recursive: true });
    const [flat, data] = [zk.watch("/w"), zk.watchData("/w")];
    await next(data);
    await zk.set("/w", "1");
    await next(data);
    await zk.create("/w/a");
    await zk.delete("/w/a");
    assert.deepEqual(await events(deep, 3), ["changed /w", "created /w/a", "deleted /w/a"]);
    assert.deepEqual(await events(flat, 3), ["changed /w", "children /w", "children /w"]);
    await zk.get("/w", { watch: true });
    await zk.create("/w/b");
    assert.deepEqual((await events(deep, 2)).sort(), ["created /w/b", "missed /w"]);
    deep.close();
    flat.close();
    await zk.set("/w", "2");
    assert.equal(textOf((await next(data)).data), "2");
  }],
  ["3.6", "the last reader takes its watch from the server", async (zk) => {
    const watch = zk.watch("/", { recursive: true });
    await watch.ready;
    assert.equal(await zk.hasWatches("/"), true);
    await watch.return();
    assert.equal(await zk.hasWatches("/"), false);
  }],
  ["3.6", "a cache has the subtree, reports changes and names what it may not read", async (zk) => {
    await zk.create("/c/a/b", "1", { parents: true });
    await zk.create("/c/shut", "", { acl: [digestAcl("ann", "pw")] });
    const cache = await zk.cache("/c");
    assert.deepEqual([cache.size, cache.children("/c"), [...cache.unreadable]], [3, ["a"], [
      "/c/shut",
    ]]);
    const changed = new Promise((done) => cache.onChange(done));
    await zk.set("/c/a/b", "2");
    assert.deepEqual(await changed, {
      type: "changed",
      path: "/c/a/b",
      znode: await zk.get("/c/a/b"),
    });
    await assert.rejects(zk.cache("/c/shut"), { code: ErrorCode.NOAUTH });
  }],
  ["3.7", "whoAmI names the logins", async (zk) => {
    await zk.auth("digest", "ann:pw");
    assert.deepEqual((await zk.whoAmI()).filter(({ scheme }) => scheme !== "ip"), [{
      scheme: "digest",
      user: "ann",
    }]);
  }],
];
