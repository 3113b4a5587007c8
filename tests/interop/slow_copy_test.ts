// A bare quorum comes to serve although the snapshot for its Java voter outlasts initLimit.

import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";

const SETTINGS = { tickTime: "500", initLimit: "6", syncLimit: "5" };
const MEGABYTES = 30;
/** The copy takes two and a half times initLimit. */
const BYTES_PER_MS = 4000;

/** Holds the bytes from `leader` to `learner` back whenever they are ahead of the rate. */
function throttle(made, leader, learner) {
  let due = 0;
  return {
    in() {},
    out({ length }) {
      due = Math.max(due, performance.now() - 20) + length / BYTES_PER_MS;
      made.cut(leader, learner);
      setTimeout(() => made.heal(), Math.max(0, due - performance.now()));
    },
  };
}

describe("a snapshot that outlasts initLimit", { skip: javaUnavailable() ?? false }, () => {
  for (const java of rows(["3.4.14", "3.6.4", "3.9.5"], ["3.6.4"])) {
    it(`founds an epoch, while a second voter of ${java} waits for it`, async (t) => {
      let isSlow = false;
      const made = await MixedEnsemble.lay([java, java, OURS, OURS], {
        settings: { ...SETTINGS, initLimit: "60", syncLimit: "60" },
        doors: true,
        quorumTap: (from, to) => isSlow && from === 1 ? throttle(made, to, from) : undefined,
      });
      t.after(() => made.close().then(() => rmSync(made.dir, { recursive: true })));
      const quorum = [1, 2, 3];
      await made.start(...quorum);
      await made.serving(quorum);
      const zk = made.client([3]);
      for (let i = 0; i < MEGABYTES; i++) await zk.create(`/${i}`, new Uint8Array(1e6));
      await zk.close();
      await made.align("/last");
      await made.stop(...quorum);

      // An unknown leader of this epoch may have cut its log.
      writeFileSync(join(made.versionDir(1), "acceptedEpoch"), "9");
      made.configure(SETTINGS);
      isSlow = true;
      await made.start(...quorum);
      assert.deepEqual(await made.serving(quorum, 90_000), ["follower", "follower", "leader"]);
      assert.match(made.server(3).log(), /sid=1 from=0x[1-9]\w+ by=snap/);
      assert.equal((await made.client([1]).children("/")).length, MEGABYTES + 2);
    });
  }
});
