// How the client comes back after troubles that last, in virtual time.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Moves } from "../../lib/server/requests/moves.ts";
import {
  CREATOR_ACL,
  ErrorCode,
  OPEN_ACL,
  part,
  READ_ACL,
  textOf,
} from "../../lib/host/wiring/client.ts";
import { next } from "./calls.ts";
import { reaches, simulated, TIMEOUT_MS } from "./sim_clients.ts";

const READ_ONLY = {
  settings: {
    "readonlymode.enabled": "true",
    localSessionsEnabled: "true",
    localSessionsUpgradingEnabled: "true",
  },
};

const follower = (sim) => sim.cluster.nodes.find((node) => node !== sim.cluster.leader());

function separate(sim, one, how = "separate") {
  for (const { host } of sim.cluster.nodes) {
    if (host !== one.host) sim.cluster.internet[how](one.host, host);
  }
}

/** Makes the zxid higher than a new ensemble reaches soon. */
const writeMuch = (zk) => Promise.all(Array.from({ length: 500 }, () => zk.set("/", null)));

describe("after the servers have lost their data, a client", () => {
  it(
    "with renewSession registers again, and its tokens begin anew",
    simulated(async (sim) => {
      const zk = sim.client({ renewSession: true });
      await zk.register("/services/a", "here");
      await writeMuch(zk);
      const before = await zk.lock("/l");
      sim.loseData();
      await reaches(zk, "connected");
      await sim.sleep(500);
      assert.equal(await zk.getText("/services/a"), "here");
      assert.ok((await zk.lock("/l")).token < before.token);
    }),
  );

  it(
    "without renewSession learns that its session is over",
    simulated(async (sim) => {
      const zk = sim.client();
      await writeMuch(zk);
      sim.loseData();
      await reaches(zk, "closed");
      await assert.rejects(zk.get("/"), /SESSIONEXPIRED: .*renewSession/);
    }),
  );

  it(
    "reports a new znode that has the zxid of the old one",
    simulated(async (sim) => {
      const made = async (data) => (await sim.client().createWithStat("/a", data)).stat.mzxid;
      const zxid = await made("old");
      const zk = sim.client({ renewSession: true });
      const [cache, data, told] = [await zk.cache("/a"), zk.watchData("/a"), []];
      cache.onChange(({ type, znode }) => told.push(`${type} ${textOf(znode.data)}`));
      await Promise.all([next(data), writeMuch(zk)]);
      sim.cutOff(zk);
      sim.loseData();
      assert.equal(await made("new"), zxid);
      sim.reconnect(zk);
      assert.equal(textOf((await next(data)).data), "new");
      await sim.sleep(500);
      assert.deepEqual(told, ["deleted old", "created new"]);
    }),
  );
});

describe("a client with renewSession", () => {
  it(
    "keeps its session while the whole ensemble is down",
    simulated(async (sim) => {
      const zk = sim.client({ renewSession: true });
      await zk.create("/e", "", { ephemeral: true });
      const { sessionId } = zk;
      for (const node of sim.cluster.nodes) node.crash();
      await sim.sleep(10 * TIMEOUT_MS);
      for (const node of sim.cluster.nodes) node.start();
      assert.equal((await zk.exists("/e")).ephemeralOwner, sessionId);
      assert.equal(zk.sessionId, sessionId);
    }),
  );

  it(
    "does not move to one server of another ensemble while its own is down",
    simulated(async (sim) => {
      const [own, ...others] = sim.cluster.nodes;
      const zk = sim.client({ renewSession: true }, [own, others[0]]);
      await writeMuch(zk);
      const { sessionId } = zk;
      sim.cutOff(zk);
      sim.loseData();
      own.crash();
      sim.reconnect(zk);
      await sim.sleep(10 * TIMEOUT_MS);
      assert.deepEqual([zk.state, zk.sessionId], ["lost", sessionId]);
      own.start();
      await reaches(zk, "connected");
    }),
  );

  // With local sessions, such a member opens a session and answers reads without its leader.
  it(
    "never reads from a member that lags and still serves",
    simulated(async (sim) => {
      const [leader, lagging] = [sim.cluster.leader(), follower(sim)];
      const zk = sim.client({ renewSession: true }, [lagging, leader]);
      await zk.create("/a", "old");
      await sim.sleep(100);
      sim.cluster.internet.cut(leader.host, lagging.host);
      await zk.set("/a", "new");
      const { sessionId } = zk;
      sim.cluster.internet.separate(sim.hostOf(zk), leader.host);
      await reaches(zk, "lost");
      const read = zk.getText("/a");
      await sim.sleep(5 * TIMEOUT_MS);
      assert.deepEqual([zk.state, zk.sessionId], ["lost", sessionId]);
      sim.cluster.internet.heal(leader.host, lagging.host);
      assert.equal(await read, "new");
    }, { settings: { ...READ_ONLY.settings, syncLimit: "400" } }),
  );
});

describe("a client that accepts read-only servers", () => {
  it(
    "leaves one for a server with a quorum",
    simulated(async (sim) => {
      const alone = follower(sim);
      separate(sim, alone);
      await sim.sleep(10_000);
      const zk = sim.client({ readOnly: true }, [sim.cluster.leader(), alone]);
      await zk.connected();
      assert.equal(zk.session.isReadOnly, true);
      await reaches(zk, "connected");
      await zk.create("/a");
    }, READ_ONLY),
  );

  it(
    "reads with a new session when the quorum is lost",
    simulated(async (sim) => {
      const alone = follower(sim);
      const zk = sim.client({ readOnly: true, renewSession: true }, [alone]);
      await zk.register("/r", "here");
      separate(sim, alone);
      await reaches(zk, "lost");
      assert.equal(await zk.getText("/r"), "here");
      separate(sim, alone, "join");
      await sim.sleep(10 * TIMEOUT_MS);
      assert.equal((await zk.exists("/r")).ephemeralOwner, zk.sessionId);
    }, READ_ONLY),
  );

  it(
    "does not take the protected ephemeral of a session that it has given up",
    simulated(async (sim) => {
      const leader = sim.cluster.leader();
      const others = sim.cluster.nodes.filter((node) => node !== leader);
      const zk = sim.client({ readOnly: true, renewSession: true }, [leader]);
      await zk.create("/q");
      await zk.create("/e", "", { ephemeral: true }); // makes the session global
      sim.deafen(zk);
      const created = zk.create("/q/n-", "", { ephemeral: true, protect: true });
      await sim.sleep(100);
      for (const node of others) node.crash();
      await reaches(zk, "suspended");
      sim.reconnect(zk);
      await reaches(zk, "connected");
      for (const node of others) node.start();
      assert.equal((await zk.exists(await created)).ephemeralOwner, zk.sessionId);
    }, READ_ONLY),
  );
});

describe("a call in flight at a break", () => {
  const broken = async (sim, options) => {
    const zk = sim.client(options);
    await zk.create("/a", "data");
    sim.deafen(zk);
    const calls = [zk.getText("/a"), zk.children("/a"), zk.set("/a", "data")];
    reaches(zk, "suspended").then(() => sim.reconnect(zk));
    const results = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
    return [...results, (await zk.exists("/a")).version];
  };
  const { CONNECTIONLOSS } = ErrorCode;

  it(
    "fails by default",
    simulated(async (sim) => {
      assert.deepEqual(await broken(sim, {}), [CONNECTIONLOSS, CONNECTIONLOSS, CONNECTIONLOSS, 1]);
    }),
  );

  it(
    "is repeated with retryReads, unless it writes",
    simulated(async (sim) => {
      assert.deepEqual(await broken(sim, { retryReads: true }), ["data", [], CONNECTIONLOSS, 1]);
    }),
  );

  it(
    "is not repeated for ever if it causes the break",
    simulated(async (sim) => {
      const read = sim.client({ retryReads: true }).get("/".padEnd(1 << 20, "a"));
      await assert.rejects(read, { code: CONNECTIONLOSS });
    }),
  );
});

describe("after a refusal that an operator mends", () => {
  const operatorOf = async (sim) => {
    const ann = sim.client();
    await ann.auth("digest", "ann:pw");
    return ann;
  };
  const reported = (sim) => sim.errors.splice(0).map(({ code }) => code);

  it(
    "a registration returns, and has reported NOAUTH once",
    simulated(async (sim) => {
      const ann = await operatorOf(sim);
      const registration = await sim.client().register("/s/a", "here");
      for (let round = 0; round < 2; round++) {
        await ann.setAcl("/s", [...CREATOR_ACL, ...READ_ACL]);
        await ann.delete("/s/a");
        await sim.sleep(10_000);
        await ann.setAcl("/s", OPEN_ACL);
        await sim.sleep(2000);
        assert.deepEqual([await ann.getText("/s/a"), registration.signal.aborted], ["here", false]);
        assert.deepEqual(reported(sim), [ErrorCode.NOAUTH]);
      }
    }),
  );

  it(
    "a registration returns when its root does",
    simulated(async (sim) => {
      const zk = sim.client();
      await zk.create("/app");
      await sim.client({ root: "/app" }).register("/a", "here");
      await zk.transaction([part.delete("/app/a"), part.delete("/app")]);
      await sim.sleep(2000);
      await zk.create("/app");
      await sim.sleep(2000);
      assert.deepEqual([await zk.getText("/app/a"), reported(sim)], ["here", [ErrorCode.NONODE]]);
    }),
  );

  it(
    "a cache has its subtree again",
    simulated(async (sim) => {
      const [ann, zk] = [await operatorOf(sim), sim.client()];
      await zk.create("/c/a", "", { parents: true });
      const cache = await zk.cache("/c");
      await ann.setAcl("/c", CREATOR_ACL);
      await ann.create("/c/b");
      await sim.sleep(5000);
      assert.deepEqual([cache.size, ...cache.unreadable, ...reported(sim)], [
        0,
        "/c",
        ErrorCode.NOAUTH,
      ]);
      await ann.setAcl("/c", OPEN_ACL);
      await sim.sleep(2000);
      assert.deepEqual([cache.children("/c"), cache.unreadable.size], [["a", "b"], 0]);
    }),
  );
});

describe("a protected create finds its znode on a server that lags", () => {
  const story = simulated(async (sim) => {
    const zk = sim.client();
    await zk.create("/q");
    // The create is proposed, but no server has applied it when the client asks again.
    for (const { storage } of sim.cluster.nodes) storage.hold();
    const created = zk.create("/q/n-", "", { sequential: true, protect: true });
    await sim.sleep(100);
    sim.reconnect(zk);
    await reaches(zk, "connected");
    await sim.sleep(100);
    for (const { storage } of sim.cluster.nodes) storage.release();
    assert.deepEqual([(await created).slice("/q/".length)], await zk.children("/q"));
    assert.match(await created, /-0{10}$/, "it keeps its number");
  });

  it("and holds the requests of a client that has moved", story);

  // Java does not hold them, so the client must wait by itself.
  it("and answers such a client at once", async () => {
    const { holdRequests } = Moves.prototype;
    Moves.prototype.holdRequests = () => {};
    await story().finally(() => Moves.prototype.holdRequests = holdRequests);
  });
});
