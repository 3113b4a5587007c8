// When the client repeats its own work, and when it gives up.

import assert from "node:assert/strict";
import { it } from "node:test";
import { Connection } from "../../lib/client/connection.ts";
import { cleanUp, pause, persistently, retried } from "../../lib/client/retry.ts";
import { ErrorCode, ZkError } from "../../lib/host/wiring/client.ts";
import { outcomeOf, scripted } from "./dialogue.ts";

const test = (title, story) =>
  it(title, scripted(story, { Client: Connection, timeoutMs: 3000, connectWithinMs: 500 }));
const failing = (name) => Promise.reject(new ZkError(ErrorCode[name], null));

test("work is repeated only for errors of the connection or the session", async (talk, conn) => {
  const passing = /^(CONNECTIONLOSS|OPERATIONTIMEOUT|SESSION(EXPIRED|MOVED)|NOTREADONLY|THROTTLED)/;
  for (const name in ErrorCode) {
    const call = retried(conn, (isRepeat) => isRepeat ? "repeated" : failing(name));
    assert.equal(await talk.ends(call, "+ 10"), passing.test(name) ? "repeated" : name);
  }
});

test("pauses double up to a second, and end with the client", async (talk, conn) => {
  const times = [];
  const call = retried(conn, () => times.push(talk.clock.mono) && failing("THROTTLEDOP"));
  const long = outcomeOf(pause(conn, 9000));
  assert.equal(await talk.ends(call, "! lost; + 4300"), "waits");
  assert.deepEqual(times, [0, 10, 30, 70, 150, 310, 630, 1270, 2270, 3270, 4270]);
  assert.equal(long.now, "waits");
  conn.close();
  assert.equal(await talk.ends(call), "THROTTLEDOP");
});

test("only bounded work ends when no server is reached in time", async (talk, conn) => {
  talk.greet = () => null;
  await talk.play("! lost");
  const start = (isBounded) =>
    outcomeOf(retried(conn, () => failing("THROTTLEDOP"), { isBounded }));
  const [bounded, unbounded] = [start(true), start(false)];
  await talk.pass(510);
  assert.deepEqual([bounded.now, unbounded.now], ["CONNECTIONLOSS", "waits"]);
});

test(
  "background work reports each new refusal, and ends with another error",
  async (talk, conn) => {
    const refusals = ["NOAUTH", "NOAUTH", "NONODE"];
    const work = () => refusals.length > 0 ? failing(refusals.shift()) : Promise.reject("bug");
    assert.equal(await talk.ends(persistently(conn, work, conn.linkEnded), "+ 3000"), "bug");
    const aborted = persistently(conn, () => failing("NOAUTH"), AbortSignal.abort());
    assert.equal(await talk.ends(aborted), "NOAUTH");
    assert.deepEqual(talk.errors.splice(0), ["NOAUTH", "NONODE"]);
  },
);

test(
  "a clean-up lets its caller go when the session is lost, and continues",
  async (talk, conn) => {
    const start = () => cleanUp(conn, () => conn.connected().then(() => failing("NOAUTH")));
    assert.equal(await talk.ends(start()), "NOAUTH");
    talk.greet = () => null;
    talk.hangUp();
    const first = start();
    assert.equal(await talk.ends(first, "+ 2999"), "waits");
    assert.deepEqual([await talk.ends(first, "+ 1"), await talk.ends(start())], [
      undefined,
      undefined,
    ]);
    talk.greet = () => ({});
    await talk.pass(2000);
    assert.deepEqual(talk.errors.splice(0), ["NOAUTH", "NOAUTH"]);
    conn.abandon();
    assert.equal(await talk.ends(start()), undefined);
  },
);
