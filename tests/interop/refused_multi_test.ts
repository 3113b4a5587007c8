// A Java leader may send a refused multi in a DIFF after it has applied it, and changed its parts
// (quorum.md 7.3). A member that has kept the client answers from that txn.

import assert from "node:assert/strict";
import { join } from "node:path";
import { it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { filesOf, LOG } from "../../lib/server/store/names.ts";
import { decodeTxn } from "../../lib/codec/txn/txn.ts";
import { ErrorCode, part } from "../../mod.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, RECENT_RELEASES } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { using } from "../support/servers/secured.ts";

function* txnsIn(dir) {
  const disk = new HostDisk();
  for (const { path } of filesOf(disk, dir, LOG)) {
    const reader = new LogReader(disk, path);
    for (let next = reader.next(); next !== null; next = reader.next()) yield decodeTxn(next.entry);
  }
}

for (const release of rows(["3.9.5", ...RECENT_RELEASES], ["3.9.5"])) {
  const skip = javaUnavailable(release) ?? false;
  it(`a refused multi in a DIFF of ${release} has the codes of its answer`, { skip }, async () => {
    await using(await MixedEnsemble.lay([OURS, release, release]), async (mixed) => {
      await mixed.start(2, 3);
      await mixed.serving([2, 3]);
      const zk = mixed.client([2]);
      await zk.create("/first");
      await mixed.start(1);
      await mixed.serving();
      await mixed.stop(1);
      for (let i = 0; i < 20; i++) {
        await zk.multi([part.create("/never"), part.check("/", 99), part.delete("/first")])
          .catch(() => {});
      }
      await mixed.start(1);
      await mixed.serving();
      const answers = [...txnsIn(join(mixed.seat(1).dir, "data/version-2"))]
        .filter(({ body }) => body.kind === "multi")
        .map(({ body }) => body.parts.map(({ body }) => body.record.err ?? ErrorCode.OK).join());
      const { OK, BADVERSION, RUNTIMEINCONSISTENCY } = ErrorCode;
      assert.deepEqual([...new Set(answers)], [[OK, BADVERSION, RUNTIMEINCONSISTENCY].join()]);
    });
  });
}
