// A zkpeer follower extends a holder's session at a real Java leader, which takes each report as the
// new deadline (quorum.md 7.16). tests/system/peer/client_lease_test.ts has the same with the model
// of Java.

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { OpCode } from "../../lib/codec/txn/opcodes.ts";
import { RawClient } from "../support/clients/raw_client.ts";
import { createBody, frameOf } from "../support/safety/hazards.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";

const TIMEOUT_MS = 24_000;
const EPHEMERAL = 1;
const WATCH_NEWS = Uint8Array.of(0, 0, 0, 5, ...new TextEncoder().encode("/news"), 1);

async function logIn({ clientPort, host }, { sessionId = 0n, passwd = new Uint8Array(16) } = {}) {
  const client = await RawClient.open(clientPort, host);
  const request = { lastZxidSeen: 0n, timeOut: TIMEOUT_MS, sessionId, passwd };
  return { client, session: await client.login(request, null) };
}

for (const release of ["3.4.14", "3.9.5"]) {
  const title = `an event reaches a silent holder, and shortens no session, under Java ${release}`;
  it(title, { skip: javaUnavailable(release) ?? false }, async () => {
    const settings = { tickTime: "500", syncLimit: "20", maxSessionTimeout: `${TIMEOUT_MS}` };
    await using(await MixedEnsemble.lay([OURS, release, release], { settings }), async (mixed) => {
      await mixed.startAll();
      const leader = await mixed.leader();
      assert.notEqual(leader, 1);
      const zk = mixed.client([leader]);
      await zk.connected();
      const old = await logIn(mixed.seat(1));
      old.client.send(frameOf(1, OpCode.create, createBody("/lock", null, EPHEMERAL)));
      old.client.send(frameOf(2, OpCode.exists, WATCH_NEWS));
      await old.client.receive(2);

      // The client moves, and its old member notices nothing.
      await wait(0.48 * TIMEOUT_MS);
      const movedAt = performance.now();
      const moved = await logIn(mixed.seat(leader), old.session);
      await zk.create("/news");
      const isFree = async () => await zk.exists("/lock") === null;
      await mixed.eventually("the lock is free", 2 * TIMEOUT_MS, isFree);
      assert.ok(performance.now() - movedAt >= TIMEOUT_MS, "the move has given it a whole timeout");
      assert.equal((await old.client.drain()).length, 1, "the event");
      for (const { client } of [old, moved]) client.destroy();
    });
  });
}
