// A restored snapshot has no members in /zookeeper/config. Java's followers write them again after
// their sync, but its leader does not.

import assert from "node:assert/strict";
import { mkdirSync, rmSync } from "node:fs";
import { it } from "node:test";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { Script } from "../support/data/tree_txns.ts";
import { runHere } from "../support/fakes/io.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble } from "../support/servers/mixed_ensemble.ts";
import { startObserver } from "../support/servers/observer.ts";
import { addressesOf, WITHOUT_FLUSHES } from "../support/status.ts";

it("observe finds the members although a Java leader with restored data names none", {
  skip: javaUnavailable("3.9.6") ?? false,
}, async () => {
  const mixed = await MixedEnsemble.lay(["3.9.6", "3.9.6"], { settings: WITHOUT_FLUSHES });
  let observer;
  try {
    const script = new Script();
    script.create("/restored");
    for (const dir of [1, 2].map((sid) => mixed.versionDir(sid))) {
      mkdirSync(dir, { recursive: true });
      SnapshotWriter.writeNow(new HostDisk(), dir, script.tree, { digest: false, lastZxid: false });
    }
    await mixed.start(1, 2);
    await mixed.serving([1, 2]);
    assert.equal(await mixed.client([2]).getText("/zookeeper/config"), "");
    const [follower, leader] = addressesOf(mixed).split(",");

    const { code, err } = await runHere(["observe", leader]);
    assert.equal(code, 2);
    assert.match(err, /names no members in \/zookeeper\/config.*name a follower too/s);

    // A client draws its first server, so this one nearly always asks the leader first.
    observer = await startObserver(mixed.dir, [...Array(50).fill(leader), follower].join(","));
  } finally {
    await observer?.child.stop();
    await mixed.close();
    rmSync(mixed.dir, { recursive: true });
  }
});
