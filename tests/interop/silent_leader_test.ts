// A silent leader beside real Java servers (quorum.md 7.12 and 7.14).

import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";
import { eventually } from "../support/until.ts";

const skip = javaUnavailable() ?? false;
const ASKS = "the leader is silent: asking the voters who leads";

async function withMembers(kinds, options, story) {
  const mixed = await MixedEnsemble.lay(kinds, options);
  await using(mixed, async () => {
    const last = kinds.length - (options.observers?.length ?? 0);
    await mixed.startFirst(last, ...mixed.sids.filter((sid) => sid !== last));
    await mixed.serving();
    await mixed.lead(last);
    await story(mixed);
  });
}

const epochAt = async (mixed, sid) => {
  const zk = mixed.client([sid]);
  return (await zk.set("/", "").finally(() => zk.close())).mzxid >> 32n;
};

for (const java of rows(["3.4.14", "3.5.10", "3.6.4", "3.9.5"], ["3.9.5"])) {
  it(
    `zkpeers keep their clients when a Java leader of ${java} freezes, also beside a Java follower`,
    { skip },
    () =>
      withMembers([java, OURS, java, OURS], {
        observers: [4],
        settings: { syncLimit: "8" },
      }, async (mixed) => {
        const clients = [2, 4].map((sid) => mixed.client([sid], { timeoutMs: 20_000 }));
        for (const zk of clients) await zk.set("/", "");
        await mixed.align("/level");
        const states = [];
        for (const zk of clients) zk.onStateChange((state) => states.push(state));
        mixed.pause(3);
        // A write would close its connection, because that leader has logged no moves.
        await Promise.all(clients.map((zk) => zk.sync()));
        assert.deepEqual(states, []);
        await mixed.kill(3);
      }),
  );

  it(
    `the questions of a follower and an observer do not unseat a paused Java leader of ${java}`,
    { skip },
    () =>
      withMembers([OURS, java, java, OURS], { observers: [4] }, async (mixed) => {
        const epoch = await epochAt(mixed, 1);
        mixed.pause(3);
        await eventually(() => [1, 4].every((sid) => mixed.server(sid).log().includes(ASKS)), ASKS);
        await wait(2500); // for two more questions
        mixed.resume(3);
        for (const sid of mixed.sids) assert.equal(await epochAt(mixed, sid), epoch);
      }),
  );

  it(
    `an observer leaves a silent Java leader of ${java} when the voters have a newer one`,
    { skip },
    () =>
      withMembers([java, java, java, OURS], {
        observers: [4],
        doors: true,
        settings: { syncLimit: "400", initLimit: "400" },
      }, async (mixed) => {
        const epoch = await epochAt(mixed, 4);
        mixed.pause(3);
        await eventually(() => mixed.server(4).log().includes(ASKS), ASKS);
        for (const sid of [1, 2]) mixed.sever(3, sid);
        const hasLeft = () => /a quorum follows server [12]/.test(mixed.server(4).log());
        await eventually(hasLeft, "the observer leaves", { limitMs: 60_000 });
        assert.equal(await epochAt(mixed, 4), epoch + 1n);
      }),
  );
}
