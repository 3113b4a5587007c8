// Sequence counters that run out in an ensemble with Java: who names them, and whether the advice of
// the manual helps kazoo's locks.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { it } from "node:test";
import { promisify } from "node:util";
import { digestIdOf } from "../../lib/server/auth/mod.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { SnapshotWriter } from "../../lib/server/store/snapshot/writer.ts";
import { curatorCommand, installed as curator } from "../support/clients/curator.ts";
import { installed, kazooCommand } from "../support/clients/kazoo.ts";
import { acl, bytes, deletePart, Script } from "../support/data/tree_txns.ts";
import { runHere } from "../support/fakes/io.ts";
import { startChild } from "../support/servers/child.ts";
import { freePorts, javaUnavailable } from "../support/servers/java.ts";
import { MixedEnsemble, OURS } from "../support/servers/mixed_ensemble.ts";
import { startObserver } from "../support/servers/observer.ts";
import { addressesOf, WITHOUT_FLUSHES } from "../support/status.ts";
import { eventually } from "../support/until.ts";

const LOCK = "/locks/jobs";
const HIGH = "high counter: /idle has used 93 % ";
const FULL = `full counter: ${LOCK} has no sequence numbers left`;

function writeSnapshot(dir: string, counters = { "/idle": 2_000_000_000, [LOCK]: 2147483646 }) {
  const script = new Script();
  script.create("/locks");
  for (const [path, cversion] of Object.entries(counters)) {
    script.create(path, { data: bytes("mine"), acl: acl(15) });
    script.create(`${path}/gone`, { cversion });
    script.apply(deletePart(`${path}/gone`));
  }
  mkdirSync(dir, { recursive: true });
  SnapshotWriter.writeNow(new HostDisk(), dir, script.tree, { digest: false, lastZxid: false });
}

it("counters from a Java leader are named, and the manual's reset gives a lock one holder again", {
  skip: javaUnavailable("3.9.6") ?? installed.why ?? false,
}, async () => {
  const [port] = await freePorts(1);
  const settings = {
    "admin.enableServer": "true",
    "admin.serverPort": `${port}`,
    "DigestAuthenticationProvider.superDigest": digestIdOf("super:pw"),
  };
  const mixed = await MixedEnsemble.lay(["3.9.6", "3.9.6", { version: OURS, settings }], {
    settings: WITHOUT_FLUSHES,
  });
  let observer;
  try {
    for (const sid of [1, 2]) writeSnapshot(mixed.versionDir(sid));
    await mixed.start(1, 2);
    await mixed.serving([1, 2]);
    await mixed.start(3);
    const logged = (text) => eventually(() => mixed.server(3).log().includes(text), text);
    await logged("nears its end path=/idle counter=2000000000 left=147483647");
    const hosts = addressesOf(mixed);
    observer = await startObserver(mixed.dir, hosts, "--top", "--every", "1");
    const observed = (text) => eventually(() => observer.child.log().includes(text), text);
    const top = async () =>
      (await runHere(["top", hosts, "--admin-port", `${port}`, "--auth", "super:pw"])).out;
    await observed(HIGH);
    assert.ok((await top()).includes(HIGH));

    const zk = mixed.client([3]);
    await zk.delete(await zk.create(`${LOCK}/last`));
    await logged(`repeat a number under a Java leader path=${LOCK}`);
    await observed(FULL);
    assert.ok((await top()).includes(FULL));

    const manual = readFileSync(new URL("../../docs/operate/top.md", import.meta.url), "utf8");
    const [, reset] = /```python\n([^]*?)```/.exec(manual);
    const [python, ...words] = kazooCommand(installed.dir, "kazoo_counter.py", hosts, LOCK, reset);
    const { stdout } = await promisify(execFile)(python, words);
    assert.deepEqual(stdout.trimEnd().split("\n"), [
      "holders: 2",
      "[NotEmptyError(), RuntimeInconsistency()]",
      `[True, '${LOCK}']`,
      "kept: True",
      "holders: 1 0000000000",
      "refused: log in with the right ADMIN",
    ]);
    await observed("error NOTEMPTY");
    await zk.sync("/");
    assert.deepEqual((await top()).match(/(?<=^\w+ counter: )\S+/gm), ["/idle"]);
  } finally {
    await observer?.child.stop();
    await mixed.close();
    rmSync(mixed.dir, { recursive: true });
  }
});

it("under a zkpeer leader, kazoo's and Curator's locks fail at a full counter, and do not retry", {
  skip: curator.why ?? installed.why ?? false,
}, async () => {
  const mixed = await MixedEnsemble.lay([OURS, OURS, OURS], { settings: WITHOUT_FLUSHES });
  let contender;
  try {
    for (const sid of mixed.sids) writeSnapshot(mixed.versionDir(sid), { "/lock": 2147483647 });
    await mixed.startAll();
    const hosts = addressesOf(mixed);
    const [python, ...words] = kazooCommand(installed.dir, "kazoo_counter.py", hosts, "/lock", "");
    await assert.rejects(promisify(execFile)(python, words), /BadArgumentsError/);
    contender = startChild(curatorCommand(curator.dir, "CuratorContender", hosts, mixed.dir), {
      logFile: `${mixed.dir}/curator.log`,
    });
    await eventually(() => /BadArguments for \/lock\//.test(contender.log()), "Curator's error");
    assert.doesNotMatch(contender.log(), /held lock/);
  } finally {
    await contender?.stop();
    await mixed.close();
    rmSync(mixed.dir, { recursive: true });
  }
});
