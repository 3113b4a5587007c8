// Two voters with `oraclePath`, one a Java server and one ours. The survivor whose file says so
// leads alone; the other one comes back and follows it.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import { connect } from "../../mod.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { unbroken } from "../support/until.ts";

const JAVA = "3.9.6";
const skip = javaUnavailable(JAVA) ?? false;
const SETTINGS = { tickTime: "500", initLimit: "20", syncLimit: "6", maxSessionTimeout: "10000" };

describe("an ensemble of a Java server and ours with an oracle", { skip }, () => {
  for (const survivor of [1, 2]) {
    const who = survivor === 1 ? "the Java server" : "ours";
    it(`goes on with ${who} alone, and the other one follows when it is back`, async () => {
      const dir = mkdtempSync(join(tmpdir(), "zkpeer-oracle-"));
      const oracle = (sid) => join(dir, `oracle-${sid}`);
      const specs = [JAVA, OURS].map((version, i) => (
        { version, sid: i + 1, settings: { oraclePath: oracle(i + 1) } }
      ));
      for (const sid of [1, 2]) writeFileSync(oracle(sid), "0");
      const mixed = await MixedEnsemble.lay(specs, { dir, settings: SETTINGS });
      const clientOf = (sid) => {
        const { host, clientPort } = mixed.seat(sid);
        return connect(`${host}:${clientPort}`, { timeoutMs: 30_000 });
      };
      try {
        await mixed.start(1, 2);
        await mixed.serving([1, 2]);
        const zk = clientOf(survivor);
        await zk.create("/both", null);
        const other = 3 - survivor;
        await mixed.kill(other);
        writeFileSync(oracle(survivor), "1");
        await unbroken(() => zk.set("/both", new TextEncoder().encode("alone")));
        await mixed.start(other);
        assert.deepEqual(await mixed.serving([other]), ["follower"]);
        const back = clientOf(other);
        await back.sync("/");
        assert.equal(new TextDecoder().decode((await back.get("/both")).data), "alone");
        await Promise.all([zk.close(), back.close()]);
      } finally {
        await mixed.close();
        rmSync(dir, { recursive: true, force: true });
      }
    });
  }
});
