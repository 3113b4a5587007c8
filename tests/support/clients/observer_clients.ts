// Real clients of a zkpeer observer keep their connections and locks while Java voters restart.

import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import { startChild } from "../servers/child.ts";
import { freePorts, javaUnavailable } from "../servers/java.ts";
import { MixedEnsemble, OURS } from "../servers/mixed_ensemble.ts";
import { startObserver } from "../servers/observer.ts";
import { using } from "../servers/secured.ts";
import { eventually } from "../until.ts";
import { curatorCommand, installed as curator } from "./curator.ts";
import { installed as kazoo, kazooCommand } from "./kazoo.ts";
import { lineWith, Samples } from "../samples.ts";

const VOTERS = [1, 2, 3];
const LISTED = 4;

/** Starts the observer. Returns its process and the address for its clients. */
async function startOfKind(kind, mixed) {
  if (kind === "listed") {
    await mixed.start(LISTED);
    await mixed.serving([LISTED]);
    const { host, clientPort, server } = mixed.seat(LISTED);
    return { child: server, address: `${host}:${clientPort}` };
  }
  const { host, dir } = mixed.seat(1);
  const address = `${host}:${await freePorts(1, host)}`;
  const args = [join(dir, "zoo.cfg"), "--client-port", address, "--log-level", "info"];
  return { child: (await startObserver(mixed.dir, ...args)).child, address };
}

/** The znodes of the latch and of the lock, as the voters have them. */
async function claimsIn(mixed) {
  await using zk = mixed.client(VOTERS);
  await zk.sync();
  return [await zk.children("/latch"), await zk.children("/kazoo")];
}

/**
 * `kind`: "listed" has a server line, and "unlisted" is `zkpeer observe`. With `writes`, each
 * restart is followed by a write. Without, the epochs are empty, as in an ensemble that only keeps
 * locks.
 */
export function testRollingRestarts({ kind, java, rounds, writes }) {
  const skip = javaUnavailable(java) ?? curator.why ?? kazoo.why ?? false;
  const title =
    `at the ${kind} observer, Curator and kazoo hold through ${rounds} rolling restart(s) ` +
    `of Java ${java}, ${writes ? "with" : "without"} writes`;
  it(title, { skip }, async () => {
    const members = [java, java, java, ...kind === "listed" ? [OURS] : []];
    const mixed = await MixedEnsemble.lay(members, { observers: [LISTED] });
    const children = [];
    const states = () => children.slice(1).map(({ log }) => log().match(/(?<=^state: ).*/gm));
    await using(mixed, async () => {
      try {
        await mixed.start(...VOTERS);
        await mixed.serving(VOTERS);
        const { child: observer, address } = await startOfKind(kind, mixed);
        children.push(observer);
        for (
          const command of [
            curatorCommand(curator.dir, "CuratorLatch", address),
            kazooCommand(kazoo.dir, "kazoo_holder.py", address),
          ]
        ) {
          children.push(
            startChild(command, { logFile: join(mixed.dir, `${children.length}.log`) }),
          );
        }
        await eventually(
          () => states().every((seen) => seen?.includes("holds")),
          () => `${states()}`,
          { limitMs: 120_000 },
        );
        const before = [states(), await claimsIn(mixed)];
        const holds = () => observer.log().match(/clients have waited for a leader.*/g) ?? [];
        for (let round = 1; round <= rounds; round++) {
          const leader = await mixed.leader();
          for (const sid of [...VOTERS.filter((sid) => sid !== leader), leader]) {
            await mixed.stop(sid);
            await mixed.start(sid);
            await mixed.serving([sid]);
            if (writes) await mixed.persist(VOTERS, `/round-${round}-${sid}`);
          }
          await eventually(() => holds().length >= round, observer.log);
          assert.match(holds().at(-1), /kept=2 closed=0/, observer.log());
        }
        assert.deepEqual([states(), await claimsIn(mixed)], before, observer.log());
        if (kind === "unlisted") {
          new Samples("docs/operate/observer_for_clients.md").sample("have waited")
            .assertShows(lineWith(observer.log(), "kept=2"), { varying: [/(?<=Ms=)\d+/g] });
        }
      } finally {
        await Promise.all(children.map((child) => child.stop()));
      }
    });
  });
}
