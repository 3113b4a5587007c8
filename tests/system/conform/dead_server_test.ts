// A server can be dead behind an open port: it is frozen, or a forwarder such as that of a container
// still accepts its connections.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { it } from "node:test";
import { conformServer } from "../../../lib/host/wiring/conform.ts";
import { startServer } from "../../../mod.ts";
import { until } from "../../support/until.ts";

/** The case's create, which has an access list, and the login with which a clean-up begins. */
const [CASE, CLEAN_UP] = [/create-1(-alone)?\/a.*world/s, /digest.*zkpeer-conform:/s];

/**
 * Tests create/1, which the file allows to fail in any way but a crash. The server dies at the
 * request that matches `deadly`, and comes back by itself after `awayFor` connections.
 */
async function testDying({ isFrozen, deadly = CASE, awayFor = Infinity, restarts }) {
  await using server = await startServer({ settings: ["forceSync=no"] });
  const sockets = new Set();
  let [away, deaths, restartCount] = [0, 0, 0];
  const forwarder = createServer((client) => {
    const behind = connect(server.port, "127.0.0.1");
    sockets.add(client);
    for (const socket of [client, behind]) socket.on("error", () => {});
    client.on("close", () => (sockets.delete(client), behind.destroy()));
    behind.pipe(client, { end: !isFrozen });
    if (away > 0 && --away > 0 && !isFrozen) return client.destroy();
    client.on("data", (bytes) => {
      if (deadly.test(bytes) && (deaths++ === 0 || restarts)) away = awayFor;
      if (away === 0) behind.write(bytes);
      else if (!isFrozen) client.destroy();
    });
  });
  await once(forwarder.listen(0, "127.0.0.1"), "listening");
  const folder = mkdtempSync(`${tmpdir()}/zkpeer-dead-`);
  writeFileSync(`${folder}/known.txt`, "create/1 [flaky]\n");
  try {
    const results = await conformServer(`127.0.0.1:${forwarder.address().port}`, {
      only: ["create/1"],
      as: "3.9.6",
      waitMs: 1000,
      expect: `${folder}/known.txt`,
      restart: restarts ? () => void (away = 0, restartCount++) : undefined,
    });
    await until(() => sockets.size === 0, "the kit closes its connections, so that it can exit");
    return { ...results, restartCount };
  } finally {
    for (const socket of sockets) socket.destroy();
    forwarder.close();
    rmSync(folder, { recursive: true });
  }
}

/** These runs only wait, so they run at the same time. */
const inBothWays = (plans) =>
  Promise.all(
    plans.flatMap((plan) => [true, false].map((isFrozen) => testDying({ ...plan, isFrozen }))),
  );

it("a server that stays dead after a case or in the clean-up cannot be judged", async () => {
  for (const { hasPassed, trouble } of await inBothWays([{}, { deadly: CLEAN_UP }])) {
    assert.deepEqual([hasPassed, trouble], [false, "the server was gone at the end"]);
  }
});

it("a dead server is started again, and the case that kills it has crashed", async () => {
  for (const { hasPassed, changes, restartCount } of await inBothWays([{ restarts: true }])) {
    assert.match(changes.join("\n"), /create\/1 fails in a new way: the tested program crashes/);
    assert.deepEqual([hasPassed, restartCount], [false, 2]);
  }
});

it("a server that is away for a moment, as in an election, has not crashed", async () => {
  const runs = [{ isFrozen: true, awayFor: 8 }, { isFrozen: false, awayFor: 14 }].map(testDying);
  for (const { hasPassed, text } of await Promise.all(runs)) assert.ok(hasPassed, text());
});
