// `zkpeer observe` as a child process, and the transactions of a member's log to compare it with.

import assert from "node:assert/strict";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { type Child, startChild } from "../../../lib/host/launch/child.ts";
import type { EmbeddedEnsemble } from "../../../mod.ts";
import { runZkpeer } from "./zkpeer_process.ts";
import { until } from "../until.ts";
import { zkpeerCommand } from "./zkpeer.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));

export interface Observer {
  readonly child: Child;
  /** The zxid at which it joined first. */
  readonly from: bigint;
  /** The changes that it has printed. */
  changes(): Record<string, unknown>[];
  /** Resolves when the change at `zxid` is printed. */
  reached(zxid: bigint): Promise<void>;
}

/** The members as the arguments of `zkpeer observe` name them. */
export function listOf(ensemble: EmbeddedEnsemble): string {
  const { members } = ensemble.members[0].peer.config.membership;
  return [...members.values()].map(({ addresses: [{ host, quorumPort, electionPort }] }) =>
    `${host}:${quorumPort}:${electionPort}`
  ).join(",");
}

const joined = /joined server \d+ \(.*\) as observer \d+, zxid (0x[0-9a-f]+)/;

/** Starts an observer with its output and temporary folder in `dir`; resolves when it has joined. */
export async function startObserver(dir: string, ...args: string[]): Promise<Observer> {
  const logFile = join(dir, "observer.log");
  const child = startChild([...zkpeerCommand(), "observe", ...args], {
    logFile,
    cwd: root,
    env: { TMPDIR: dir },
  });
  await until(() => joined.test(child.log()) || child.exit() !== null, "the observer joins");
  assert.equal(child.exit(), null, child.log());
  const changes = () =>
    child.log().split("\n").slice(0, -1).filter((line) => line.startsWith("{"))
      .map((line): Record<string, unknown> => JSON.parse(line));
  return {
    child,
    from: BigInt(joined.exec(child.log())?.[1] ?? 0),
    changes,
    reached: (zxid) => {
      const name = `"zxid":"0x${zxid.toString(16)}"`;
      return until(() => child.log().includes(name) || child.exit() !== null, `change ${name}`);
    },
  };
}

/** The transactions after `from` in a member's log, in the form of changes with data. */
export function loggedAfter(from: bigint, dataDir: string): Record<string, unknown>[] {
  const { code, stdout, stderr } = runZkpeer("inspect", "log", "--json", dataDir);
  assert.equal(code, 0, stderr);
  return stdout.split("\n").filter((line) => line !== "").map((line) => {
    const { file: _file, at: _at, ...txn } = JSON.parse(line);
    return txn;
  }).filter((txn) => BigInt(txn.zxid) > from);
}
