// `zkpeer status --watch` raises no false alarm.

import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { it } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { fakeIo, runHere } from "../support/fakes/io.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { addressesOf, becomes } from "../support/status.ts";

it(
  "status stays healthy during ten minutes of ordinary load",
  { skip: javaUnavailable() ?? false },
  async () => {
    const mixed = await MixedEnsemble.lay([OURS, "3.8.7", "3.9.5"], {
      settings: { snapCount: "5000" },
    });
    try {
      await mixed.startAll();
      await mixed.persist(mixed.sids, "/load");
      await becomes(addressesOf(mixed), "healthy");
      const over = AbortSignal.timeout(600_000);
      let writes = 0;
      const load = mixed.sids.map(async (sid) => {
        await using zk = mixed.client([sid]);
        for (; !over.aborted; await wait(150)) {
          const path = await zk.create("/load/n", "x".repeat(500), { sequential: true });
          await Promise.all([
            zk.get(path),
            zk.set(path, "y"),
            zk.children("/load"),
            zk.delete(path),
          ]);
          writes += 3;
        }
      });
      const args = ["status", addressesOf(mixed), "--admin-port", "0", "--watch", "--json"];
      const [{ out }] = await Promise.all([runHere(args, fakeIo({}, "/", false, over)), ...load]);
      const looks = out.trim().split("\n").map((line) => JSON.parse(line));
      console.log(`${looks.length} looks, ${writes} writes`);
      assert.deepEqual(looks.flatMap(({ findings }) => findings), []);
      assert.ok(looks.length > 300 && writes > 5000);
    } finally {
      await mixed.close();
      rmSync(mixed.dir, { recursive: true });
    }
  },
);
