// An ensemble of Java servers is made anew while a backup and --changes are down, and reaches a later
// zxid of the same epoch. Its leader then offers both a DIFF. Afterwards the old state is restored.

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { it } from "node:test";
import { historiesOf, readCovers } from "../../lib/tools/backup/histories.ts";
import { HostDisk } from "../../lib/host/disk/disk.ts";
import { startChild } from "../../lib/host/launch/child.ts";
import { readState } from "../../lib/host/wiring/saved_state.ts";
import { connect } from "../../mod.ts";
import { rows } from "../support/rows.ts";
import { javaUnavailable } from "../support/servers/java.ts";
import { ensemble } from "../support/servers/java_ensemble.ts";
import { startObserver } from "../support/servers/observer.ts";
import { zkpeerCommand } from "../support/servers/zkpeer.ts";
import { runZkpeer } from "../support/servers/zkpeer_process.ts";
import { eventually, fourTimes, unbroken, until } from "../support/until.ts";

const disk = new HostDisk();

/** The clients' znodes in the newest state of a history. */
async function namesIn(path: string): Promise<string[]> {
  const { signal } = new AbortController();
  const { tree } = await readState(path, { cwd: "/", note: () => {}, signal });
  const names = [];
  tree.forEachChild(tree.get("/"), (name) => name === "zookeeper" || names.push(name));
  return names.sort();
}

const OLD = ["a", "b", "c"];
const NEW = ["p", "q", "r", "s", "t", "u"];

for (const version of rows(["3.4.14", "3.5.10", "3.9.6", "3.10.0"], ["3.5.10"])) {
  const title = `observers do not continue into another history of Java ${version}`;
  it(title, { skip: javaUnavailable(version) ?? false }, async () => {
    const dir = mkdtempSync(join(tmpdir(), "zkpeer-other-history-"));
    const java = await ensemble([version, version], { dir });
    const list = java.members.map((m) =>
      `${m.host}:${m.quorumPort}:${m.electionPort};${m.clientPort}`
    ).join(",");
    const backup = join(dir, "backup");
    const changes = ["--changes", "--data-dir", join(dir, "kept")];
    const children = [];
    const observe = async (...args) => {
      const observer = await startObserver(mkdtempSync(join(dir, "run-")), list, ...args);
      children.push(observer.child);
      return observer.child;
    };
    const create = async (names) => {
      const zk = connect(fourTimes([java.connectString]).join(","));
      await unbroken(() => zk.get("/"));
      for (const name of names) await zk.create(`/${name}`, null);
      await zk.close();
    };
    const saved = async (count, names) => {
      const begun = () => historiesOf(disk, backup).filter((h) => readCovers(disk, h).from);
      await until(() => begun().length === count, `history ${count} begins`);
      const isSaved = async () => String(await namesIn(backup)) === String(names);
      await eventually(isSaved, `the backup has ${names}`);
    };
    const replaceData = async (from = null) => {
      for (const { sid, dataDir } of java.members) {
        await java.stop(sid, "SIGKILL");
        rmSync(join(dataDir, "version-2"), { recursive: true });
        if (from !== null) cpSync(from, dataDir, { recursive: true });
      }
      await Promise.all(java.members.map(({ sid }) => java.start(sid)));
    };
    try {
      const [saver, reader] = await Promise.all([observe("--backup", backup), observe(...changes)]);
      await create(OLD);
      await saved(1, OLD);
      await until(() => reader.log().includes('"/c"'), "the last change");
      await Promise.all([saver.stop(), reader.stop()]);

      await replaceData();
      await create(NEW);
      for (const [code, why] of [[1, /made anew/], [3, /has another history/]]) {
        const logFile = join(dir, `ends-with-${code}.log`);
        const child = startChild([...zkpeerCommand(), "observe", list, ...changes], { logFile });
        children.push(child);
        await until(() => child.exit() !== null, "the changes end");
        assert.equal(child.exit().code, code, child.log());
        assert.match(child.log(), why);
        assert.doesNotMatch(child.log(), /^\{/m);
      }
      await observe("--backup", backup);
      await saved(2, NEW);
      const check = () => runZkpeer("restore", backup, "--to", "latest", "--check").code;
      assert.equal(check(), 5);

      const [first, out] = [join(backup, "history-001"), join(dir, "restored")];
      assert.equal(runZkpeer("restore", first, "--to", "latest", "--data-dir", out).code, 0);
      await replaceData(out);
      await create(["d"]);
      await saved(3, [...OLD, "d"]);
      assert.equal(check(), 0);

      // Now the ensemble has a lower epoch than the running backup.
      await replaceData();
      await saved(4, []);
      assert.equal(check(), 5);
    } finally {
      for (const child of children) child.kill("SIGKILL");
      await java.stopAll();
      rmSync(dir, { recursive: true, force: true });
    }
  });
}
