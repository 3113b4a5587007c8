// Local sessions at a leader, as Java 3.9.5 answers them: an ephemeral that may not be created is an
// error of the request, or in a multi an error of its part. A standalone server has no local sessions.

import assert from "node:assert/strict";
import { it } from "node:test";
import { connect, ErrorCode, part, startEnsemble } from "../../mod.ts";
import { Story } from "./file_story.ts";

const EPHEMERAL = 1;
const NO_EFFECT = "localSessionsEnabled has no effect on a server that stands alone";

it("a multi with an ephemeral in a local session fails part by part, with -120 for the create", async () => {
  await using ensemble = await startEnsemble({
    members: 1,
    settings: ["localSessionsEnabled=true"],
  });
  await using zk = connect(ensemble.connectString);
  await assert.rejects(zk.create("/e", null, EPHEMERAL), {
    code: ErrorCode.EPHEMERALONLOCALSESSION,
  });
  const parts = [
    part.create("/p", null),
    part.create("/e", null, EPHEMERAL),
    part.create("/q", null),
  ];
  const errors = (await zk.multi(parts)).map(({ record }) => record.err);
  assert.deepEqual(errors, [0, ErrorCode.EPHEMERALONLOCALSESSION, ErrorCode.RUNTIMEINCONSISTENCY]);
  assert.equal(await zk.exists("/p"), null);
});

for (
  const [role, isEnabled, warns] of [
    ["standalone", true, true],
    ["standalone", false, false],
    ["follower", true, false],
  ]
) {
  const claim = warns ? "warns" : "does not warn";
  it(`a ${role} server with localSessionsEnabled=${isEnabled} ${claim} that it has no effect`, () => {
    const story = new Story(1, role, { localSessionsEnabled: String(isEnabled) });
    const { nodes } = story.cluster;
    for (const node of nodes) node.start();
    assert.ok(story.world.runFor(60_000, () => nodes.every(({ peer }) => peer?.server)));
    assert.equal(story.count(NO_EFFECT), Number(warns));
  });
}
