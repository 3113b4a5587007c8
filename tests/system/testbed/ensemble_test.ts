// Orders to an ensemble in the process of the test, and what clients notice of them.

import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { startEnsemble } from "../../../mod.ts";
import { clientOf } from "../../testbed/testbed_client.ts";
import { unbroken } from "../../support/until.ts";

const EPHEMERAL = 1;

describe("an ensemble", () => {
  let ensemble;
  before(async () => void (ensemble = await startEnsemble()));
  after(() => ensemble.stop());

  it("loses its leader, then its quorum, and is repaired", async () => {
    const { zk, states } = clientOf(ensemble);
    await zk.create("/kept", null, EPHEMERAL);
    const first = ensemble.state().leader;
    const { leader, members } = await ensemble.loseLeader();
    assert.ok(leader !== null && leader !== first);
    assert.equal(members[first - 1].role, "stopped");
    assert.equal((await ensemble.loseLeader()).leader, null);
    const healed = await ensemble.heal();
    assert.deepEqual(healed.members.map(({ role }) => role).sort(), [
      "follower",
      "follower",
      "leader",
    ]);
    assert.notEqual(await unbroken(() => zk.exists("/kept")), null);
    assert.equal(states.includes("expired"), false);
    await zk.close();
  });

  it("replaces a leader whose disk is full", async () => {
    const { leader: full } = ensemble.state();
    const { leader } = await ensemble.fillDisk(full);
    assert.notEqual(leader, full);
    await ensemble.heal();
  });

  it("keeps its leader and its clients while time moves forward", async () => {
    const { zk, states } = clientOf(ensemble, { timeoutMs: 4000 });
    await zk.create("/alive", null, EPHEMERAL);
    const { leader } = ensemble.state();
    const day = 24 * 3_600_000;
    assert.equal((await ensemble.forward(day)).leader, leader);
    assert.notEqual(await zk.exists("/alive"), null);
    assert.deepEqual(states, ["connecting", "connected"]);
    await zk.close();
  });

  it("serves only read-only clients without a quorum", async () => {
    const { leader, members } = await ensemble.goReadOnly();
    assert.equal(leader, null);
    assert.deepEqual(members.map(({ role }) => role), ["read-only", "read-only", "read-only"]);
    const { zk } = clientOf(ensemble, { readOnly: true });
    assert.notEqual(await unbroken(() => zk.exists("/")), null);
    await assert.rejects(zk.create("/refused"), /NOTREADONLY/);
    await zk.close();
    assert.notEqual((await ensemble.heal()).leader, null);
  });
});
