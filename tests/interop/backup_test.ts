// A backup of an ensemble of Java servers under load. A state from the middle of the load must be the
// one that a Java server has whose log was cut there, and each Java release must start on it.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { rangesIn } from "../../lib/tools/backup/contents.ts";
import { LogReader } from "../../lib/server/store/log/reader.ts";
import { filesOf, LOG, SNAPSHOT } from "../../lib/server/store/names.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { ErrorCode } from "../../lib/codec/txn/opcodes.ts";
import { connect, part } from "../../mod.ts";
import { clientOf, type Seen, seenBy, startJava } from "../support/data/data_dir.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable, prepare, RECENT_RELEASES } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { type Observer, startObserver } from "../support/servers/observer.ts";
import { doneOnce, fourTimes, unbroken, until } from "../support/until.ts";
import { runZkpeer } from "../support/servers/zkpeer_process.ts";

const RECENT = rows(RECENT_RELEASES, ["3.9.7"]);
const RELEASES = ["3.4.14", "3.6.4", ...RECENT];
/** Servers of 3.4 may have no snapshot before their first restart. */
const TRUST_EMPTY = "-Dzookeeper.snapshot.trust.empty=true";
const WRITES = 96;
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const disk = new HostDisk();

/** Removes everything above `zxid` from a copy of a member's data, as if it had ended there. */
function cut(dataDir: string, zxid: bigint): void {
  const dir = join(dataDir, "version-2");
  for (const file of [...filesOf(disk, dir, SNAPSHOT), ...filesOf(disk, dir, LOG)]) {
    if (file.zxid > zxid) rmSync(file.path);
  }
  const last = filesOf(disk, dir, LOG).at(-1);
  assert.ok(last, "the member has a log");
  const reader = new LogReader(disk, last.path);
  let record = reader.next();
  while (record !== null && record.zxid < zxid) record = reader.next();
  assert.equal(record?.zxid, zxid, "the member has logged this transaction");
  truncateSync(last.path, record?.end);
}

/** What clients see of a server of this release on `dir/data`. */
async function startedOn(version: string, dir: string, ...args: string[]): Promise<Seen> {
  const server = await startJava(await prepare(version), dir, args);
  const zk = await clientOf(server);
  const seen = await seenBy(zk);
  await zk.close();
  await server.stop();
  seen.delete("/zookeeper/config"); // a server's own, and new in 3.5
  seen.delete("/zookeeper"); // its stat counts that one
  return seen;
}

/** The digest in the snapshot that a Java server has written at its start, at `zxid`. */
function digestAt(dataDir: string, zxid: bigint): string {
  const file = join(dataDir, "version-2", `snapshot.${zxid.toString(16)}`);
  const { stdout, stderr } = runZkpeer("inspect", "snapshot", "--json", file);
  const digest = /"digest":"(0x[0-9a-f]+)"/.exec(stdout)?.[1];
  assert.ok(digest, stderr);
  return digest;
}

for (const version of rows([...RECENT, "3.4.14"], ["3.9.7"])) {
  const missing = [version, ...RELEASES].map((each) => javaUnavailable(each)).find(Boolean);
  const title = `restores a state in the middle of a load on Java ${version} as its servers had it`;
  it(title, { skip: missing ?? false }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-backup-java-"));
    const java = await ensemble([version, version, version], { dir });
    let observer: Observer | null = null;
    try {
      const backup = join(dir, "backup");
      const list = java.members.map((m) =>
        `${m.host}:${m.quorumPort}:${m.electionPort};${m.clientPort}`
      ).join(",");
      const leader = await java.leader() ?? 0;
      const others = java.members.filter(({ sid }) => sid !== leader);
      const zk = connect(fourTimes(others.map((m) => `${m.host}:${m.clientPort}`)).join(","));
      observer = await startObserver(dir, list, "--backup", backup);
      await zk.create("/n", null);
      const zxids: bigint[] = [];
      const load = async (from: number): Promise<void> => {
        for (let i = from; i < WRITES; i += 8) {
          const path = `/n/${i}`;
          const create = () => zk.create(path, bytes(`first ${i}`), { ephemeral: i % 5 === 0 });
          await doneOnce(create, ErrorCode.NODEEXISTS);
          if (i % 3 === 0) {
            await unbroken(() => zk.multi([part.set(path, bytes("x")), part.set("/n", null)]));
          }
          zxids.push((await unbroken(() => zk.set("/n", bytes(String(i))))).mzxid);
          if (i % 7 === 0) await doneOnce(() => zk.delete(path), ErrorCode.NONODE);
          if (i === WRITES / 2) await java.stop(leader, "SIGKILL");
        }
      };
      await Promise.all([0, 1, 2, 3, 4, 5, 6, 7].map(load));
      const last = zxids.reduce((a, b) => a > b ? a : b);
      const end = () => rangesIn(disk, backup).at(-1)?.last.zxid ?? 0n;
      await until(() => end() >= last, "the backup has every write");
      assert.equal((await observer.child.stop()).code, 0, observer.child.log());
      await zk.close();
      await java.stopAll();
      zxids.sort((a, b) => (a < b ? -1 : 1));
      const target = zxids[WRITES * 3 / 4];
      const place = join(dir, "place");
      cpSync(others[0].dataDir, join(place, "cut/data"), { recursive: true });
      cut(join(place, "cut/data"), target);
      const expected = await startedOn(RECENT[0], join(place, "cut"), TRUST_EMPTY);
      const digest = digestAt(join(place, "cut/data"), target);
      const restored = runZkpeer(
        ...["restore", backup, "--to", String(target), "--data-dir", join(place, "restored")],
        "--keep-sessions",
      );
      assert.equal(restored.code, 0, restored.stderr);
      assert.match(restored.stdout, new RegExp(`digest ${digest}\n`));
      for (const release of RELEASES) {
        const own = join(place, release);
        cpSync(join(place, "restored"), join(own, "data"), { recursive: true });
        assert.deepEqual(await startedOn(release, own), expected, release);
      }
    } finally {
      observer?.child.kill("SIGKILL"); // it has ended, unless the test fails
      await java.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  });
}
