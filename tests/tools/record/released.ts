// Records what a release stores, with its own code: the folders of an ensemble, its backup, the data
// folder of `observe --changes`, and an export. Both observers end before the last writes.
// expected.json has what that release says about them. data_dirs.ts records richer data directories.
//
//   deno run -A tests/tools/record/released.ts CHECKOUT fixtures/released/VERSION.tar.gz

import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { hex } from "../../../lib/base/ids.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { exportedIn } from "../../support/data/exported.ts";
import { listOf } from "../../support/servers/observer.ts";
import { runCommand } from "../../support/servers/run_command.ts";
import { until } from "../../support/until.ts";

const [checkout, output] = process.argv.slice(2).map((path) => resolve(path));
const { connect, digestAcl, READ_ACL, startEnsemble, startServer } = await import(
  join(checkout, "mod.ts")
);
const zkpeer = ["run", "-A", "--no-check", join(checkout, "lib/cli/main.ts")];
const dir = mkdtempSync(join(tmpdir(), "zkpeer-released-"));
const backup = join(dir, "backup");
const settings = ["preAllocSize=8", "snapshotSizeFactor=-1"];
const ensemble = await startEnsemble({ dataDir: join(dir, "members"), settings });
const zk = connect(ensemble.connectString);
let count = 0;

async function write(): Promise<string> {
  const path = `/n${++count}`;
  await zk.create(path, new TextEncoder().encode(path));
  return hex((await zk.get(path)).stat.czxid);
}

async function observe(...args: string[]) {
  const command = [process.execPath, ...zkpeer, "observe", listOf(ensemble), "--changes", ...args];
  const child = startChild(command, { logFile: join(dir, `${count}${args[0]}.log`) });
  await until(() => child.log().includes("joined"), "an observer joins");
  return child;
}

/** Exports a subtree with each kind of data, an access list, an ephemeral and a used counter. */
async function exportSubtree() {
  await using server = await startServer();
  await using owner = connect(server.connectString);
  await owner.auth("digest", "ann:pw");
  const acl = [digestAcl("ann", "pw"), ...READ_ACL];
  const znodes = {
    "": null,
    "/text": "grüße\n",
    "/text/empty": "",
    "/bytes": Uint8Array.of(0, 255),
  };
  for (const [path, data] of Object.entries(znodes)) {
    await owner.create(`/app${path}`, data, { acl });
  }
  const nextJob = () => owner.create("/app/text/job-", null, { sequential: true });
  await owner.delete(await nextJob());
  const lasting = await exportedIn(owner, "/app");
  await owner.create("/app/ephemeral", null, { ephemeral: true });
  const shell = ["shell", "-s", server.connectString, "--auth", "ann:pw"];
  const command = [process.execPath, ...zkpeer, ...shell, "export", "/app", join(dir, "app.jsonl")];
  const { code, said } = await runCommand(command);
  if (code !== 0) throw new Error(said);
  return { znodes: lasting, nextName: await nextJob() };
}

const saved: string[] = [];
for (const history of ["history-001", "history-002"]) {
  const isLast = history === "history-002";
  // More than the leader remembers, so that a new history begins.
  if (isLast) await Promise.all(Array.from({ length: 510 }, () => zk.set("/n1", null)));
  else await write();
  const saver = await observe("--backup", backup);
  const reader = isLast ? await observe("--data-dir", join(dir, "kept")) : saver;
  await until(() => existsSync(join(backup, history, "covers.json")), "a snapshot");
  for (let i = 0; i < 3; i++) saved.push(await write());
  await until(() => [saver, reader].every((c) => c.log().includes(saved.at(-1))), "the last write");
  await reader.stop();
  saver.kill("SIGKILL");
  await saver.exited;
}
const missed = [await write(), await write()];
await zk.close();
await ensemble.stop();

const states = Object.fromEntries(saved.map((zxid) => {
  const args = [...zkpeer, "restore", backup, "--to", zxid, "--check"];
  return [zxid, execFileSync(process.execPath, args, { encoding: "utf8" }).split("\n")[0]];
}));
const exported = await exportSubtree();
writeFileSync(join(dir, "expected.json"), JSON.stringify({ states, missed, exported }, null, 2));
const names = ["backup", "kept", "members", "app.jsonl", "expected.json"];
const owner = ["--owner=0", "--group=0"];
execFileSync("tar", ["czf", output, ...owner, "-C", dir, ...names]);
rmSync(dir, { recursive: true });
