// A Java leader whose log has a hole between two epochs sends a DIFF with that hole (quorum.md 6.11).
// Only a failed request follows the hole here, so the DIFF has no digest that could show it.

import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { it } from "node:test";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { eventually, unbroken } from "../support/until.ts";

const JAVA = "3.9.6";
const SESSION_MS = 300_000;
const settings = {
  maxSessionTimeout: String(SESSION_MS),
  // By default, a leader reads its log for a learner only if that is small beside its snapshot.
  snapshotSizeFactor: "0",
};

/** Server 3 leads, and its log lacks /missed. Server 1 is down, and has its data from before that. */
async function makeHole(mixed) {
  const copy = `${mixed.dir}/before`;
  mixed.configure({ forceSnapshotSync: "true" });
  await mixed.startAll();
  // One session does everything, because the txn of a new one has a digest. As with `fourTimes`, a
  // long list of one server shortens the wait for a Java server that starts and does not answer.
  const client = mixed.client(Array(60).fill(2), { timeoutMs: SESSION_MS });
  await mixed.makes(client, "/first");
  await mixed.align("/before");
  await mixed.stop(1, 3);
  cpSync(mixed.versionDir(1), copy, { recursive: true });
  await mixed.start(1);
  await mixed.makes(client, "/missed");
  await mixed.stop(1);
  mixed.wipe(1);
  cpSync(copy, mixed.versionDir(1), { recursive: true });

  await mixed.stop(2);
  await mixed.start(2);
  mixed.configure({ forceSnapshotSync: "false" });
  await mixed.start(3);
  assert.deepEqual(await mixed.serving([2, 3]), ["leader", "follower"]);
  await mixed.become(2, JAVA);
  assert.deepEqual(await mixed.serving([2, 3]), ["follower", "leader"]);
  await assert.rejects(unbroken(() => client.delete("/none")), { code: ErrorCode.NONODE });
  return client;
}

for (const [kind, outcome] of [[JAVA, "keeps it"], [OURS, "repairs it"]]) {
  const title =
    `${kind} serves a tree that lacks the hole's znode, and ${outcome} at the next write`;
  it(title, { skip: javaUnavailable(JAVA) ?? false }, async () => {
    const mixed = await MixedEnsemble.lay([JAVA, JAVA, JAVA], { settings });
    const znodes = async (sid) => Number((await mixed.gauges(sid)).get("znode_count"));
    try {
      const client = await makeHole(mixed);
      await mixed.become(1, kind);
      await mixed.serving([1]);
      assert.equal(await znodes(1), await znodes(3) - 1);

      await mixed.makes(client, "/after");
      if (kind === OURS) await eventually(() => /by=snap/.test(mixed.server(1).log()), "a SNAP");
      const reader = mixed.client([1]);
      await unbroken(() => reader.get("/after"));
      assert.equal(await reader.exists("/missed") !== null, kind === OURS);
      assert.equal(await mixed.leader(), 3);
    } finally {
      await mixed.close();
    }
    rmSync(mixed.dir, { recursive: true });
  });
}
