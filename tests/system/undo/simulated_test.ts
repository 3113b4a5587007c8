// An undo beside other clients, in the simulator. tests/soak runs more seeds.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ZkError } from "../../../lib/client/errors.ts";
import { OPEN_ACL } from "../../../lib/client/values.ts";
import { ErrorCode } from "../../../lib/codec/txn/opcodes.ts";
import { holdAcl } from "../../../lib/tools/undo/hold.ts";
import { verdictOf } from "../../../lib/tools/undo/outcome.ts";
import { simulated } from "../../client/sim_clients.ts";
import { runUndo, savedIn, undoWith } from "../../undo/undo_seeds.ts";

it("an undo that reports success has brought everything back, under seeds", async () => {
  const verdicts = new Set();
  for (let seed = 1; seed <= 24; seed++) {
    const { wrong, verdict } = await runUndo(seed);
    assert.deepEqual(wrong, [], `seed ${seed}`);
    verdicts.add(verdict);
  }
  assert.ok(verdicts.has("restored") && verdicts.has("not restored"));
});

describe("an undo", () => {
  const ITEM = "/app/item-0000000000";
  const story = (title, work) =>
    it(
      title,
      simulated(async (sim) => {
        const app = sim.client({}, [sim.cluster.leader()]);
        await app.create("/app");
        await app.create(ITEM, "saved");
        await app.create("/app/config", "saved");
        await work(sim, app, savedIn(sim, "/app"));
      }),
    );
  /** A client whose calls of this name wait, so that others come first. */
  const slowAt = (sim, call) => {
    const zk = sim.client();
    const real = zk[call].bind(zk);
    zk[call] = (...args) => sim.sleep(500, sim.procOf(zk)).then(() => real(...args));
    return zk;
  };
  const reasons = ({ differences }) => differences.map(({ why, path }) => `${why} ${path}`);

  story("compares again if a write comes between plan and overwrite", async (sim, app, znodes) => {
    await app.set("/app/config", "wrong");
    const rounds = [];
    const planned = () => void (rounds.push(0) === 1 && app.set("/app/config", "later"));
    await undoWith(slowAt(sim, "set"), znodes, { overwrites: true, planned });
    assert.equal(rounds.length, 2);
  });

  story("does not overwrite a live ephemeral", async (sim, app, znodes) => {
    await app.delete("/app/config");
    await app.create("/app/config", "mine", { ephemeral: true });
    const outcome = await undoWith(sim.client(), znodes, { overwrites: true });
    assert.deepEqual(reasons(outcome), ["ephemeral /app/config"]);
    assert.equal(await app.getText("/app/config"), "mine");
  });

  story("names a saved parent that is now an ephemeral", async (sim, app, znodes) => {
    await app.deleteTree("/app");
    await app.create("/app", "", { ephemeral: true });
    await assert.rejects(undoWith(sim.client(), znodes), /ephemeral \(\/app\); delete it first/);
  });

  story("does not create a consumed item again in its next round", async (sim, app, znodes) => {
    await app.deleteTree("/app");
    await app.create("/app");
    const zk = sim.client();
    let isFirst = true;
    const progress = (what) => {
      if (what !== "creating znodes" || !isFirst) return;
      isFirst = false;
      sim.reconnect(zk);
    };
    const interrupted = () => app.delete(ITEM);
    const outcome = await undoWith(zk, znodes, { progress, interrupted });
    assert.deepEqual(reasons(outcome), [`consumed ${ITEM}`]);
    assert.equal(verdictOf(outcome.differences), "restored");
  });

  // What else happens while the answer to its multi is lost, and what the undo then says.
  const LOST_ANSWERS = {
    "a consumer takes one item": [true, (app) => app.delete(ITEM), [`consumed ${ITEM}`]],
    "consumers take all": [
      true,
      (app) => Promise.all([ITEM, "/app/config"].map((path) => app.delete(path))),
      ["unanswered /app/config", `unanswered ${ITEM}`],
    ],
    "the multi was lost too": [false, () => {}, []],
    "the multi was lost, and a lock was taken": [
      false,
      async (app) => app.delete(await app.create("/app/lock")),
      [],
    ],
  };
  for (const [what, [isApplied, meanwhile, expected]] of Object.entries(LOST_ANSWERS)) {
    story(`creates no znode twice after a lost answer: ${what}`, async (sim, app, znodes) => {
      await Promise.all([ITEM, "/app/config"].map((path) => app.delete(path)));
      const zk = sim.client();
      const real = zk.transaction.bind(zk);
      zk.transaction = async (parts) => {
        if (!parts.some(({ record }) => record.path === ITEM)) return await real(parts);
        zk.transaction = real;
        if (isApplied) await real(parts);
        await meanwhile(app);
        throw new ZkError(ErrorCode.CONNECTIONLOSS, null);
      };
      assert.deepEqual(reasons(await undoWith(zk, znodes)), expected);
      await app.sync();
      assert.equal((await app.children("/app")).length, 2 - expected.length);
    });
  }

  story("notices that the accident goes on", async (sim, app, znodes) => {
    await app.deleteTree("/app");
    const progress = (what) => what === "setting access lists" && app.deleteTree("/app");
    const outcome = await undoWith(slowAt(sim, "multi"), znodes, { progress });
    assert.equal(verdictOf(outcome.differences), "not restored");
  });

  story("notices that its work was deleted and made anew", async (sim, app, znodes) => {
    await app.delete("/app/config");
    const progress = (what) =>
      what === "creating znodes" && app.delete("/app/config").then(() => app.create("/app/config"));
    const outcome = await undoWith(slowAt(sim, "multi"), znodes, { progress });
    assert.deepEqual(reasons(outcome), ["deleted /app/config"]);
  });

  story("sees a deletion that its server does not have yet", async (sim, app, znodes) => {
    const { internet, nodes } = sim.cluster;
    const leader = sim.cluster.leader();
    const follower = nodes.find((node) => node !== leader);
    const zk = sim.client({}, [follower]);
    await zk.auth("digest", "zkpeer-restore:pw");
    internet.cut(leader.host, follower.host);
    await app.delete("/app/config");
    sim.sleep(500).then(() => internet.heal(leader.host, follower.host));
    await undoWith(zk, znodes);
    await app.sync();
    assert.equal(await app.getText("/app/config"), "saved");
  });

  story("that keeps lists does not open a secret unfinished znode", async (sim, _app, znodes) => {
    const zk = sim.client();
    await zk.auth("digest", "zkpeer-restore:pw");
    await zk.setAcl("/app/config", holdAcl(null, true));
    await assert.rejects(undoWith(zk, znodes, { keepsLists: true }), /must not become open/);
    await zk.setAcl("/app/config", holdAcl(null, false));
    await undoWith(zk, znodes, { keepsLists: true });
  });

  story("does not send large znodes in one request that is too long", async (sim, app) => {
    for (const name of "abc") await app.create(`/app/${name}`, new Uint8Array(400_000));
    const znodes = savedIn(sim, "/app");
    await app.deleteTree("/app");
    const outcome = await undoWith(sim.client(), znodes, { interrupted: assert.fail });
    assert.equal(verdictOf(outcome.differences), "restored");
  });

  story("only releases an unfinished znode that lacks nothing", async (sim, app, znodes) => {
    const zk = sim.client();
    await zk.auth("digest", "zkpeer-restore:pw");
    await zk.setAcl("/app/config", holdAcl(null, false));
    await undoWith(zk, znodes);
    await app.sync();
    const { acl, stat } = await app.getAcl("/app/config");
    assert.deepEqual([acl, stat.aversion], [OPEN_ACL, 2]);
  });
});
