// What the client and its recipes do when one thing goes wrong, in virtual time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { UNREAD_EVENTS_MAX } from "../../../lib/client/watches.ts";
import { CREATOR_ACL, ErrorCode, OPEN_ACL, part, textOf } from "../../../lib/host/wiring/client.ts";
import { events, next } from "../../client/calls.ts";
import { reaches, simulated, TIMEOUT_MS } from "../../client/sim_clients.ts";

async function expire(sim, zk) {
  sim.cutOff(zk);
  await sim.sleep(2 * TIMEOUT_MS);
  sim.reconnect(zk);
}

describe("a client", () => {
  it(
    "fails a call with CONNECTIONLOSS while it closes, and with SESSIONEXPIRED afterwards",
    simulated(async (sim) => {
      const zk = sim.client();
      await zk.connected();
      await Promise.all([
        zk.close(),
        assert.rejects(zk.get("/"), { code: ErrorCode.CONNECTIONLOSS }),
      ]);
      await assert.rejects(zk.get("/"), { code: ErrorCode.SESSIONEXPIRED });
    }),
  );

  it(
    "reports suspended and lost by its own clock, and closed after the expiry",
    simulated(async (sim) => {
      const zk = sim.client();
      const watch = zk.watch("/");
      await watch.ready;
      const [states, began] = [[], sim.world.now];
      zk.onStateChange((state) => states.push([state, Math.round(sim.world.now - began)]));
      await expire(sim, zk);
      assert.deepEqual(states, [["suspended", 2000], ["lost", 3000]]);
      await assert.rejects(watch.next(), { code: ErrorCode.SESSIONEXPIRED });
      assert.equal(zk.state, "closed");
      await assert.rejects(zk.get("/a"), /SESSIONEXPIRED: .*renewSession \(getData \/a\)/);
    }),
  );

  it(
    "renews its session on request, with its login and its watches",
    simulated(async (sim) => {
      const zk = sim.client({ renewSession: true });
      await zk.auth("digest", "ann:pw");
      await zk.create("/own", "1", { acl: CREATOR_ACL });
      const [watch, old] = [zk.watch("/own"), zk.sessionId];
      await watch.ready;
      await expire(sim, zk);
      await zk.set("/own", "2");
      assert.notEqual(zk.sessionId, old);
      assert.deepEqual(await events(watch, 2), ["missed /own", "changed /own"]);
    }),
  );

  it(
    "gives the value that was written while it had no connection",
    simulated(async (sim) => {
      const zk = sim.client();
      const data = zk.watchData("/a");
      await next(data);
      sim.deafen(zk);
      await sim.client().create("/a", "new");
      await reaches(zk, "suspended");
      sim.reconnect(zk);
      assert.equal(textOf((await next(data)).data), "new");
    }),
  );

  it(
    "goes on after exceptions in listeners, and reports them",
    simulated(async (sim) => {
      const zk = sim.client({ onEvent: () => assert.fail("event") });
      zk.onStateChange(() => assert.fail("state"));
      zk.onStateChange(() => Promise.reject(new Error("later")));
      await reaches(zk, "connected");
      await Promise.all([zk.exists("/a", true), zk.create("/a"), zk.get("/a")]);
      assert.deepEqual(sim.errors.splice(0).map(({ message }) => message), [
        "state",
        "later",
        "event",
      ]);
    }),
  );

  it(
    "never sends a call that was aborted while it waited, and keeps the order of the others",
    simulated(async (sim) => {
      const zk = sim.client();
      const stop = new AbortController();
      const aborted = zk.create("/never", "", { signal: stop.signal });
      const first = zk.create("/a");
      const second = new Promise((done) => zk.onStateChange(() => done(zk.create("/a/b"))));
      stop.abort(new Error("no more"));
      await assert.rejects(aborted, /no more/);
      assert.deepEqual([await first, await second, await zk.exists("/never")], [
        "/a",
        "/a/b",
        null,
      ]);
    }),
  );

  it(
    "fails recipes and watches too when no server is reached",
    simulated(async (sim) => {
      const zk = sim.client({ connectWithinMs: 500 });
      sim.cutOff(zk);
      const calls = [
        zk.lock("/l"),
        zk.cache("/"),
        zk.register("/r"),
        zk.watch("/").next(),
        zk.watchData("/").next(),
      ];
      await Promise.all(
        calls.map((call) => assert.rejects(call, /CONNECTIONLOSS.*not connected to/)),
      );
    }),
  );

  it(
    "finds its protected znode after the reply was lost",
    simulated(async (sim) => {
      const zk = sim.client();
      await zk.create("/q");
      sim.deafen(zk);
      const created = zk.create("/q/n-", "", { sequential: true, protect: true });
      await reaches(zk, "suspended");
      sim.reconnect(zk);
      assert.deepEqual([(await created).slice("/q/".length)], await zk.children("/q"));
    }),
  );

  it(
    "gives up a protected create that the server always hangs up on",
    simulated(async (sim) => {
      const created = sim.client().create("/n-", new Uint8Array(1 << 20), { protect: true });
      await assert.rejects(created, { code: ErrorCode.CONNECTIONLOSS });
    }),
  );

  it(
    "replaces too many unread events by one that says so",
    simulated(async (sim) => {
      const zk = sim.client();
      const watch = zk.watch("/");
      const parts = Array(UNREAD_EVENTS_MAX / 16).fill(part.set("/", null));
      for (let i = 0; i < 16; i++) await zk.transaction(parts);
      await zk.set("/", null);
      await zk.create("/a");
      assert.deepEqual(await events(watch, 2), ["missed /", "children /"]);
    }),
  );
});

describe("a lock", () => {
  it(
    "is given up in time at a follower that is cut off and still answers pings",
    simulated(async (sim) => {
      const leader = sim.cluster.leader();
      const follower = sim.cluster.nodes.find((node) => node !== leader);
      const zk = sim.client({}, [follower]);
      const lock = await zk.lock("/l");
      await sim.sleep(5 * TIMEOUT_MS);
      assert.equal(lock.isHeld, true);
      sim.cluster.internet.cut(follower.host, leader.host);
      await sim.client({}, [leader]).lock("/l");
      assert.match(lock.signal.reason.message, /no quorum has confirmed/);
    }, { settings: { syncLimit: "40" } }),
  );

  it(
    "knows at once after a pause that it is not held",
    simulated(async (sim) => {
      const zk = sim.client();
      const lock = await zk.lock("/l");
      sim.procOf(zk).pause();
      const { token } = await sim.client().lock("/l");
      assert.deepEqual([lock.signal.aborted, lock.isHeld, token > lock.token], [
        false,
        false,
        true,
      ]);
    }),
  );

  it(
    "aborts its signal when its znode is deleted, and before its client closes",
    simulated(async (sim) => {
      const zk = sim.client();
      const [one, two] = [await zk.lock("/one"), await zk.lock("/two")];
      await zk.delete(one.path);
      await sim.sleep(50);
      assert.equal(one.signal.reason.code, ErrorCode.NONODE);
      zk.close();
      assert.equal(two.signal.aborted, true);
      await two.release();
    }),
  );

  it(
    "keeps others out after a lost connection until its holder has released it",
    simulated(async (sim) => {
      const zk = sim.client();
      const lock = await zk.lock("/l", { data: "first" });
      const second = sim.client().lock("/l");
      sim.reconnect(zk);
      await sim.sleep(2 * TIMEOUT_MS);
      assert.deepEqual([lock.isHeld, await zk.leader("/l")], [false, "first"]);
      await lock.release();
      assert.equal((await second).isHeld, true);
    }),
  );

  it(
    "lets readers in together, and no later reader before a waiting writer",
    simulated(async (sim) => {
      const zk = sim.client();
      const readers = [await zk.readLock("/rw"), await zk.readLock("/rw")];
      const order = [];
      const later = ["writeLock", "readLock"].map(async (call) => {
        const lock = await zk[call]("/rw");
        order.push(call);
        await lock.release();
      });
      await sim.sleep(1000);
      assert.deepEqual(order, []);
      await Promise.all([...readers.map((lock) => lock.release()), ...later]);
      assert.deepEqual(order, ["writeLock", "readLock"]);
    }),
  );
});

it(
  "a registration waits for the znode of another session, and never deletes it",
  simulated(async (sim) => {
    const [old, zk] = [sim.client(), sim.client()];
    await old.register("/r", "old");
    const stop = new AbortController();
    sim.sleep(500).then(() => stop.abort(new Error("too long")));
    const before = await old.exists("/r");
    await assert.rejects(zk.register("/r", "new", { signal: stop.signal }), /too long/);
    await sim.sleep(500);
    assert.deepEqual(await old.exists("/r"), before);
    old.abandon();
    await zk.register("/r", "new");
    assert.equal(await zk.getText("/r"), "new");
  }),
);

it(
  "a registration writes its data to a znode that its session has already",
  simulated(async (sim) => {
    const zk = sim.client();
    await zk.create("/r", "old", { ephemeral: true });
    await zk.register("/r", "new");
    assert.equal(await zk.getText("/r"), "new");
  }),
);

it(
  "a cache has a subtree wholly, or names its top as unreadable",
  simulated(async (sim) => {
    const ann = sim.client();
    await ann.auth("digest", "ann:pw");
    await ann.create("/c/u/a/x", "", { parents: true });
    const cache = await sim.client().cache("/c");
    const after = async (acl, created) => {
      await ann.setAcl("/c/u", acl);
      await ann.create(created);
      await sim.sleep(500);
      return [[...cache].map(([path]) => path).sort().join(" "), ...cache.unreadable];
    };
    assert.deepEqual(await after(CREATOR_ACL, "/c/u/b"), ["/c", "/c/u"]);
    assert.deepEqual(await after(CREATOR_ACL, "/c/u/b/y"), ["/c", "/c/u"]);
    assert.deepEqual(await after(OPEN_ACL, "/c/u/d"), [
      "/c /c/u /c/u/a /c/u/a/x /c/u/b /c/u/b/y /c/u/d",
    ]);
  }),
);

it(
  "recipes, streams and deleteTree refuse a path that no znode can have",
  simulated(async (sim) => {
    await sim.client().create("/app/a", "", { parents: true });
    const zk = sim.client({ root: "/app" });
    const calls = "deleteTree lock elect leader cache register watch watchData watchChildren";
    for (const call of calls.split(" ")) {
      for (const path of ["/a/", "a", ""]) {
        const refusal = { code: ErrorCode.BADARGUMENTS, operation: call, path };
        await assert.rejects(async () => await zk[call](path), refusal);
      }
    }
  }),
);

it(
  "a lock says that the client's root is missing",
  simulated(async (sim) => {
    await assert.rejects(sim.client({ root: "/app" }).lock("/l"), /root \/app does not exist/);
  }),
);
