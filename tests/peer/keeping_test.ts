// A member keeps its clients through an election, and closes them when in doubt (quorum.md 7.12).
// Clients that move unseen are in the seeds of the simulator (lib/sim/leader_changes.ts).

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Fault } from "../../lib/base/errors.ts";
import { QUORUM_PORT } from "../../lib/sim/cluster.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { held, HeldClients, LOST, OBSERVER_OF_FOLLOWER, TIMEOUT_MS } from "./held_clients.ts";

const closedFor = (reason) => ({ kept: 0, closed: 1, [reason]: 1 });
const CHANGEABLE = {
  spares: 1,
  settings: { reconfigEnabled: "true", standaloneEnabled: "false", skipACL: "yes" },
};

/** The leader dies when the others have the `count` writes of `send`, and before it commits them. */
async function diesBeforeCommit(sim, count, send) {
  const { leader, others } = sim;
  await sim.sleep(100);
  const last = leader.peer.tree.lastZxid + BigInt(count);
  for (const node of others) node.storage.hold();
  const result = send();
  await sim.until(() => others.every(({ peer }) => peer.store.appended === last));
  leader.crash();
  for (const node of others) node.storage.release();
  return await result;
}

describe("a member whose leader dies", () => {
  it(
    "answers from the history: each stat is that of its moment, and an error stays an error",
    held(async (sim) => {
      const zk = await sim.at(sim.others[0]);
      await zk.create("/a");
      const [first, between, refused, second] = await diesBeforeCommit(sim, 3, () =>
        Promise.all([
          zk.set("/a", "1"),
          zk.getText("/a"),
          zk.create("/a").catch(({ code }) => code),
          zk.set("/a", "22"),
        ]));
      assert.deepEqual([first.version, between, second.version], [1, "1", 2]);
      assert.equal(refused, ErrorCode.NODEEXISTS);
      assert.deepEqual(sim.holds.get(sim.others[0]), { kept: 1, closed: 0 });
    }),
  );

  it(
    "forwards a write again with the logins that it came with",
    held(async (sim) => {
      const [owner, zk] = [await sim.at(sim.leader), await sim.at(sim.others[0])];
      await owner.auth("digest", "admin:secret");
      await owner.create("/a", "", { acl: [{ perms: 31, id: { scheme: "auth", id: "" } }] });
      sim.leader.pause();
      const set = assert.rejects(zk.set("/a", ""), { code: ErrorCode.NOAUTH });
      await zk.auth("digest", "admin:secret");
      sim.leader.crash();
      await set;
    }),
  );

  it(
    "answers a client that closes its session",
    held(async (sim) => {
      let losses = 0;
      const zk = await sim.at(sim.others[0], { onLost: () => losses += 1 });
      const { sessionId } = zk;
      await diesBeforeCommit(sim, 1, () => zk.close());
      assert.deepEqual(
        [losses, sim.cluster.leader().peer.tree.sessions.has(sessionId)],
        [0, false],
      );
    }),
  );

  it(
    "keeps logins, ephemerals and watches, as the next leader and as its follower",
    held(async (sim) => {
      const clients = await Promise.all(sim.others.map((node) => sim.at(node)));
      const acl = [{ perms: 31, id: { scheme: "auth", id: "" } }];
      for (const [i, zk] of clients.entries()) {
        await zk.auth("digest", `user${i}:secret`);
        await zk.create(`/own${i}`, "", { acl, ephemeral: true });
        await zk.exists("/news", true);
      }
      sim.leader.crash();
      await sim.sleep(3 * TIMEOUT_MS);
      for (const [i, zk] of clients.entries()) await zk.set(`/own${i}`, "still mine");
      await assert.rejects(clients[0].get("/own1"), { code: ErrorCode.NOAUTH });
      await clients[0].create("/news");
      await sim.sleep(100);
      for (const { seen } of clients) assert.deepEqual(seen, ["event 1 /news"]);
    }),
  );

  it(
    "lets the session of a silent client expire",
    held(async (sim) => {
      const clients = await Promise.all(sim.others.map((node) => sim.at(node)));
      for (const zk of clients) sim.cutOff(zk);
      sim.leader.crash();
      await sim.sleep(TIMEOUT_MS + 1500);
      assert.equal(sim.cluster.leader().peer.tree.sessions.size, 0);
    }),
  );

  // The new leader has begun to count the timeout before the member joins it.
  const LAST_SIGNS = {
    "a read that the old leader has not heard of": async (sim, zk) => {
      await zk.exists("/");
      sim.leader.crash();
    },
    "a write that was lost with its report": async (sim, zk) => {
      sim.cluster.internet.cut(zk.server.host, sim.leader.host);
      zk.create("/a").catch(() => {});
      await sim.sleep(300);
      sim.leader.crash();
    },
  };
  for (const [sign, dieAfter] of Object.entries(LAST_SIGNS)) {
    it(
      `joins the next leader late, and reports a session with ${sign}`,
      held(async (sim) => {
        const node = sim.cluster.nodes.at(-1);
        const zk = await sim.at(node);
        const { sessionId } = zk;
        await sim.sleep(1000);
        await dieAfter(sim, zk);
        sim.cutOff(zk);
        await sim.sleep(10);
        node.pause();
        await sim.sleep(1200);
        node.resume();
        await sim.until(() => sim.holds.has(node));
        assert.deepEqual(sim.holds.get(node), { kept: 1, closed: 0 });
        await sim.sleep(TIMEOUT_MS - 100);
        const { sessions } = sim.cluster.leader().peer.tree;
        assert.ok(sessions.has(sessionId), "the timeout counts from the report");
        await sim.sleep(1500);
        assert.ok(!sessions.has(sessionId), "a silent session still expires");
      }, { observers: 1 }),
    );
  }

  it(
    "does not count as serving meanwhile",
    held(async (sim) => {
      const [node, other] = sim.others;
      const zk = await sim.at(node);
      other.pause();
      sim.leader.crash();
      await sim.sleep(100);
      assert.match(node.peer.operator.word("srvr", null), /not currently serving/);
      const late = sim.client({ connectWithinMs: 500 }, [node]);
      await assert.rejects(late.exists("/"), LOST);
      other.resume();
      await zk.create("/a");
      assert.deepEqual(zk.seen, []);
      const gauges = new Map(node.peer.hold.gauges());
      assert.deepEqual(
        [gauges.get("hold_kept_clients"), gauges.get("hold_closed_timeout")],
        [1, 0],
      );
    }),
  );

  it(
    "counts its clients as not_serving if a fault ends it meanwhile",
    held(async (sim) => {
      const [node, other] = sim.others;
      await sim.at(node);
      other.pause();
      sim.leader.crash();
      await sim.sleep(100);
      const { peer } = node;
      node.proc.run(() => peer.fatal(new Fault("DISK", "the disk is gone")));
      assert.equal(new Map(peer.hold.gauges()).get("hold_closed_not_serving"), 1);
    }),
  );

  it(
    "reads only a little of a client that sends much meanwhile, and the rest afterwards",
    held(async (sim) => {
      const zk = await sim.at(sim.others[0]);
      await zk.create("/a");
      sim.others[1].pause();
      sim.leader.crash();
      await sim.sleep(10);
      const sets = Array.from({ length: 50 }, () => zk.set("/a", new Uint8Array(20_000)));
      await sim.sleep(100);
      sim.others[1].resume();
      assert.equal((await Promise.all(sets)).at(-1).version, 50);
    }),
  );
});

describe("a member closes a client", () => {
  it(
    "at once with maxClientHoldTime=0",
    held(async (sim) => {
      const zk = await sim.at(sim.others[0]);
      sim.leader.crash();
      await sim.sleep(10);
      assert.deepEqual([zk.seen, sim.holds.size], [["suspended"], 0]);
    }, { settings: { maxClientHoldTime: "0" } }),
  );

  it(
    "after maxClientHoldTime, or a quarter of its own timeout",
    held(async (sim) => {
      const [node] = sim.others;
      const [hasty, patient] = [await sim.at(node, { timeoutMs: 2000 }), await sim.at(node)];
      sim.isolate(node);
      await sim.sleep(520);
      assert.deepEqual([hasty.seen, patient.seen], [["suspended"], []]);
      await sim.sleep(400);
      assert.deepEqual(patient.seen, ["suspended"]);
      assert.deepEqual(sim.holds.get(node), { kept: 0, closed: 2, timeout: 2 });
    }, { settings: { maxClientHoldTime: "900" } }),
  );

  it("within 0.5 s if the leader has not heard the member for long", async () => {
    for (const options of [{}, { kinds: ["zkpeer", "3.9", "3.9"] }, OBSERVER_OF_FOLLOWER]) {
      await new HeldClients(options).run(async (sim) => {
        const node = sim.cluster.nodes.at(options.observers ? -1 : 0);
        const zk = await sim.at(node, { timeoutMs: 5000 });
        await sim.sleep(1000);
        for (const { host } of sim.cluster.nodes) sim.cluster.internet.cut(node.host, host);
        await sim.until(() => node.peer.server === null);
        await sim.sleep(500);
        assert.deepEqual([zk.seen, sim.holds.get(node)], [["suspended"], closedFor("timeout")]);
      });
    }
  });

  it(
    "within 0.5 s if the leader was silent for long, and no quorum looks for the next",
    held(async (sim) => {
      const zk = await sim.at(sim.others[0], { timeoutMs: 8000 });
      for (const node of [sim.leader, sim.others[1]]) node.pause();
      await sim.until(() => sim.others[0].peer.server === null);
      await sim.sleep(500);
      assert.deepEqual(
        [zk.seen, sim.holds.get(sim.others[0])],
        [["suspended"], closedFor("timeout")],
      );
    }),
  );

  it(
    "when the others still follow a leader that it cannot hear",
    held(async (sim) => {
      const [node] = sim.others;
      await sim.at(node);
      sim.cluster.internet.separate(node.host, sim.leader.host);
      await sim.sleep(1500);
      assert.deepEqual(sim.holds.get(node), closedFor("same_epoch"));
    }),
  );

  it(
    "when it hears the leader, but cannot reach its quorum port",
    held(async (sim) => {
      const [{ internet }, [node]] = [sim.cluster, sim.others];
      await sim.at(node);
      const port = { host: sim.leader.host, port: QUORUM_PORT };
      internet.block(node.host, port, "drop");
      internet.breakTo(node.host, port);
      await sim.sleep(300);
      assert.deepEqual(sim.holds.get(node), closedFor("same_epoch"));
    }),
  );

  it(
    "when it has missed an epoch",
    held(async (sim) => {
      const [node] = sim.others;
      await sim.at(node);
      await sim.missEpoch(node);
      await sim.allServe();
      assert.deepEqual(sim.holds.get(node), closedFor("skipped_epoch"));
    }, { settings: { tickTime: "2000" } }),
  );

  it(
    "without the events and replies of txns that are rolled back",
    held(async (sim) => {
      const [{ internet }, [node, ...rest], { leader }] = [sim.cluster, sim.others, sim];
      const zk = await sim.at(node);
      await zk.exists("/a", true);
      await sim.sleep(100);
      for (const { host } of rest) internet.cut(leader.host, host);
      const create = assert.rejects(zk.create("/a"), LOST);
      await sim.sleep(50);
      const repair = sim.isolate(node);
      leader.crash();
      for (const { host } of rest) internet.breakBetween(leader.host, host);
      for (const { host } of rest) internet.heal(leader.host, host);
      await sim.until(() => sim.cluster.leader() !== null);
      repair();
      await create;
      assert.equal(await zk.exists("/a"), null);
      assert.deepEqual(zk.seen, ["suspended", "connected"]);
      assert.deepEqual(sim.holds.get(node), closedFor("tree_replaced"));
    }, { voters: 5, seed: 2 }),
  );

  it(
    "whose replies would not fit, and keeps the others",
    held(async (sim) => {
      const [node] = sim.others;
      const [greedy, modest] = [await sim.at(node), await sim.at(node)];
      // These replies are copies, and their znode is too new for the server to foresee their size.
      const reads = Array(35).fill({ get: "/new" });
      const asked = () => [
        greedy.create("/new", new Uint8Array(30_000)),
        ...Array.from({ length: 20 }, () => greedy.readMany(reads)),
        greedy.set("/", ""),
      ];
      await assert.rejects(diesBeforeCommit(sim, 2, () => Promise.all(asked())), LOST);
      await modest.create("/a");
      assert.deepEqual(sim.holds.get(node), { kept: 1, closed: 1, too_much_output: 1 });
      await greedy.exists("/"); // its move is an open request until then
      assert.equal(node.peer.server.inspection.outstanding, 0);
    }),
  );

  it(
    "when it becomes a leader that serves no clients",
    held(async (sim) => {
      await Promise.all(sim.others.map((node) => sim.at(node)));
      sim.leader.crash();
      await sim.until(() => sim.cluster.leader() !== null);
      assert.deepEqual(sim.holds.get(sim.cluster.leader()), closedFor("not_serving"));
    }, { settings: { leaderServes: "no" } }),
  );

  it(
    "when it turns read-only",
    held(async (sim) => {
      const [node] = sim.others;
      await sim.at(node, { timeoutMs: 40_000 });
      sim.isolate(node);
      await sim.until(() => node.peer.server?.role === "read-only");
      assert.deepEqual(sim.holds.get(node), closedFor("not_serving"));
    }, { settings: { "readonlymode.enabled": "true", tickTime: "2000" } }),
  );

  it(
    "when a reconfig removes it",
    held(async (sim) => {
      const [kept] = [await sim.at(sim.others[0]), await sim.at(sim.leader)];
      await kept.reconfig({ remove: [sim.leader.sid] }).catch(({ code }) =>
        assert.equal(code, LOST.code)
      );
      await sim.sleep(10);
      assert.deepEqual(sim.holds.get(sim.leader), closedFor("not_serving"));
    }, CHANGEABLE),
  );

  it(
    "when it hears during an election that it was removed",
    held(async (sim) => {
      const [node] = sim.others;
      const [operator] = [await sim.at(sim.leader), await sim.at(node)];
      const repair = sim.isolate(node);
      await operator.reconfig({ remove: [node.sid] });
      repair();
      await sim.until(() => sim.holds.has(node));
      assert.deepEqual(sim.holds.get(node), closedFor("not_serving"));
    }, CHANGEABLE),
  );

  it(
    "when it stops",
    held(async (sim) => {
      const [node] = sim.others;
      await sim.at(node);
      sim.isolate(node);
      await sim.sleep(100);
      node.stop();
      assert.deepEqual(sim.holds.get(node), closedFor("not_serving"));
    }),
  );
});
