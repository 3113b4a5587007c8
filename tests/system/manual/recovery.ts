// Runs the commands of the pages on recovery, beside an ensemble with a backup.

import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { main } from "../../../lib/cli/main.ts";
import { startChild } from "../../../lib/host/launch/child.ts";
import { connect, startEnsemble } from "../../../mod.ts";
import { fakeIo, runHere } from "../../support/fakes/io.ts";
import type { Sample } from "../../support/samples.ts";
import { listOf } from "../../support/servers/observer.ts";
import { zkpeerCommand } from "../../support/servers/zkpeer.ts";
import { eventually, until } from "../../support/until.ts";

/** Both streams of a command, in the order in which a terminal shows them. */
function terminal(dir: string) {
  let text = "";
  const stream = () => ({ write: (data) => void (text += data) });
  const io = { ...fakeIo({ HOME: dir }, dir), stdout: stream(), stderr: stream() };
  return { io, text: () => text };
}

/** Runs the command of a sample, and compares its exit code and its output. */
export async function assertRuns(sample: Sample, code: number, dir: string, names = {}) {
  const { io, text } = terminal(dir);
  const ended = await main(sample.args(names), io);
  assert.equal(ended, code, text());
  sample.assertShows(text(), { names });
  return text();
}

/** So that two transactions do not have the same time, which would change the words. */
export function nextMillisecond(): Promise<void> {
  const now = Date.now();
  return until(() => Date.now() > now + 1);
}

/** Its leader never sends missed transactions, so each restart of the backup leaves a gap. */
export async function besideEnsemble(work): Promise<void> {
  const dir = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "zkpeer-manual-")));
  const backup = join(dir, "backup");
  try {
    await using ensemble = await startEnsemble({ settings: ["forceSnapshotSync=true"] });
    await using zk = connect(ensemble.connectString);
    await zk.create("/prod");
    let histories = 0;

    /** Runs `zkpeer backup` until it has saved what `write` does. Resolves to its output. */
    const backingUp = async (write: () => Promise<unknown>): Promise<string> => {
      const args = ["backup", listOf(ensemble), backup, "--keep", "30d"];
      const logFile = join(dir, `backup-${histories}.log`);
      const child = startChild([...zkpeerCommand(), ...args], { logFile });
      try {
        const covers = join(backup, `history-00${++histories}/covers.json`);
        const hasSnapshot = () =>
          fs.existsSync(covers) && fs.readFileSync(covers, "utf8").includes("snapshot.");
        await until(hasSnapshot, "the first snapshot is complete");
        await nextMillisecond();
        await write();
        const { mzxid } = await zk.set("/prod", null);
        const check = ["restore", backup, "--to", String(mzxid), "--check"];
        await eventually(async () => (await runHere(check)).code === 0, "the backup has all");
      } finally {
        await child.stop();
      }
      return child.log();
    };
    const names = { [backup]: "/backup", [ensemble.members[0].connectString]: "zk1:2181" };
    await work({ dir, ensemble, zk, names, backingUp });
  } finally {
    fs.rmSync(dir, { recursive: true });
  }
}
