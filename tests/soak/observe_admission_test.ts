// An observer admits nobody whom Java members refuse.

import assert from "node:assert/strict";
import { join } from "node:path";
import { before, describe, it } from "node:test";
import {
  outcomeOf,
  startObserver,
  testAdmission,
  testWitnesses,
} from "../support/clients/observer_admission.ts";
import { freePorts, javaUnavailable, prepare, startServer } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";

describe("beside a member of Java 3.9.5", { skip: javaUnavailable("3.9.5") ?? false }, () => {
  let dist;
  before(async () => void (dist = await prepare("3.9.5")));
  const start = (options, jvmArgs) => startServer(dist, { ...options, jvmArgs });
  testAdmission(start, false);
  testWitnesses(start);
});

for (const kind of ["3.4.14", "3.5.10", "3.6.4", "3.10.0", OURS]) {
  const skip = kind === OURS ? false : javaUnavailable(kind) ?? false;
  it(`an observer believes each voter of ${kind}, but no listed observer`, { skip }, async () => {
    const options = { observers: [3], settings: { localSessionsEnabled: "true" } };
    await using(await MixedEnsemble.lay([kind, kind, kind], options), async (mixed) => {
      await mixed.startAll();
      // This list numbers the members wrongly, and does not say which one observes.
      const list = mixed.seats.toReversed()
        .map(({ host, quorumPort, electionPort }) => `${host}:${quorumPort}:${electionPort}`);
      for (const { sid, host, clientPort } of mixed.seats) {
        const [own] = await freePorts(1);
        const words = [
          ...[list.join(), "--client-port", `${own}`, "--ask", `${host}:${clientPort}`],
          ...["--set", "tickTime=500"],
        ];
        const observer = startObserver(words, join(mixed.dir, `observer-${sid}.log`));
        const outcome = await outcomeOf(observer).finally(() => observer.stop());
        assert.match(outcome, sid === 3 ? /^waits .*is not a voter/s : /^joins /);
      }
    });
  });
}
