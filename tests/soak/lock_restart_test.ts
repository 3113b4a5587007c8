// `zkpeer lock` while the members of a Java ensemble restart one by one.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { startChild } from "../../lib/host/launch/child.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble } from "../support/servers/mixed_ensemble.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { until } from "../support/until.ts";

const JOB = "echo running; until [ -e over ]; do sleep 0.1; done";

it("a rolling restart ends only the job without --outlive-breaks", {
  skip: javaUnavailable() ?? false,
}, async () => {
  const ensemble = await MixedEnsemble.lay(["3.9.6", "3.9.6", "3.9.6"], {
    settings: { maxSessionTimeout: "60000" },
  });
  const { dir, seats, sids } = ensemble;
  const hosts = seats.map(({ host, clientPort }) => `${host}:${clientPort}`).join();
  const jobs = [];
  const job = (...args) => {
    const lock = [...zkpeerCommand(), "lock", "-s", hosts, ...args, "--", "sh", "-c", JOB];
    jobs.push(startChild(lock, { cwd: dir, logFile: join(dir, `job${jobs.length}.log`) }));
    return jobs.at(-1);
  };
  try {
    await ensemble.startAll();
    const [kept, plain] = [job("/kept", "--outlive-breaks"), job("/plain")];
    await until(() => jobs.every((one) => one.log() === "running\n"));
    const next = job("/kept");
    const leader = await ensemble.leader();
    for (const sid of [...sids.filter((one) => one !== leader), leader]) {
      await ensemble.stop(sid);
      await ensemble.start(sid);
      await ensemble.serving();
    }
    assert.equal((await plain.exited).code, 76);
    assert.deepEqual([kept.exit(), kept.log(), next.log()], [null, "running\n", ""]);
    writeFileSync(join(dir, "over"), "");
    assert.deepEqual([(await kept.exited).code, (await next.exited).code], [0, 0]);
  } finally {
    await Promise.all(jobs.map((one) => one.stop()));
    await ensemble.close();
  }
  rmSync(dir, { recursive: true, force: true });
});
