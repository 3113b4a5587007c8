// Java members take the txns and syncs of moving sessions without logging each (quorum.md 7.17).

import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { RawClient } from "../support/clients/raw_client.ts";
import { runHere } from "../support/fakes/io.ts";
import { rows } from "../support/rows.ts";
import { createBody, frameOf } from "../support/safety/hazards.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { SUPPORTED_RELEASES } from "../support/servers/java_dist.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { digestTrouble, equalTrees, logTrouble } from "../support/servers/trees.ts";

const MOVES = 40;
let created = 0;

/** One session goes round these members, and writes at each. Its old connections stay open. */
async function travel(mixed, sids) {
  let session = { sessionId: 0n, passwd: new Uint8Array(16) };
  const clients = [];
  for (let i = 0; i <= MOVES; i++) {
    const { clientPort, host } = mixed.seat(sids[i % sids.length]);
    const client = await RawClient.open(clientPort, host);
    clients.push(client);
    session = await client.login({ ...session, lastZxidSeen: 0n, timeOut: 30_000 }, null);
    client.send(frameOf(1, OpCode.create, createBody(`/n${created++}`)));
    const [reply] = await client.receive(1);
    assert.deepEqual([...reply.subarray(12, 16)], [0, 0, 0, 0], `the write after move ${i}`);
  }
  for (const client of clients) client.destroy();
}

/** The lines that Java's log gains while a session moves between the two zkpeers. */
async function linesOfTravel(mixed) {
  const lines = () => mixed.server(1).log().split("\n");
  const before = lines().length;
  await travel(mixed, [2, 3]);
  await mixed.align(`/level${created}`);
  return lines().slice(before);
}

for (const java of rows(SUPPORTED_RELEASES, ["3.4.14", "3.10.0"])) {
  it(`ZooKeeper ${java} follows and leads zkpeers whose clients move`, {
    skip: javaUnavailable(java) ?? false,
  }, async () => {
    const mixed = await MixedEnsemble.lay([java, OURS, OURS]);
    await using(mixed, async () => {
      await mixed.start(2, 3);
      await mixed.serving([2, 3]);
      await mixed.start(1);
      await mixed.serving();
      const following = await linesOfTravel(mixed);
      assert.ok(following.length < MOVES / 2, following.join("\n"));
      await travel(mixed, [1, 2, 3]);

      // It reads the moves from its own log, and then has the longest history.
      const behind = 5 - await mixed.leader();
      await mixed.stop(behind);
      await mixed.persist([1], "/only-two");
      await mixed.stop(...mixed.sids.filter((sid) => mixed.isRunning(sid)));
      const log = readdirSync(mixed.versionDir(1)).find((name) => name.startsWith("log."));
      const { out } = await runHere(["inspect", "log", join(mixed.versionDir(1), log)]);
      assert.equal(out.match(/ moveSession/g).length, 2 * MOVES);
      assert.doesNotMatch(out, / error OK/);
      await mixed.start(1, behind);
      await mixed.serving([1, behind]);
      await mixed.start(5 - behind);
      await mixed.serving();
      assert.equal(await mixed.leader(), 1);

      const leading = await linesOfTravel(mixed);
      assert.ok(leading.length < MOVES / 2, leading.join("\n"));
      assert.equal((await equalTrees(mixed)).has(`/n${created - 1}`), true);
      assert.deepEqual([...await digestTrouble(mixed), ...logTrouble(mixed)], []);
    });
  });
}
